/* Addresses are sorted, so that a name server that rotates them causes no write. */
#include "net/dns/dns_known.h"

#include "base/list.h"
#include "base/table.h"
#include "net/dns/dns_config.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>

#define ADDRESSES_MAX   64
#define UNUSED_DAYS_MAX 7
#define DAY_MS          UINT64_C(86400000)

struct line {
    struct list_link link;
    size_t size;
    char text[]; /* with its newline */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct table lines;                           /* by their first word */
static struct list_link by_age = {&by_age, &by_age}; /* least recently changed first */
static size_t total_bytes;
static uint64_t version;

/* Returns the text before `separator`, and advances `rest` past it. */
static struct slice take_until(struct slice *rest, char separator)
{
    const size_t at = slice_find_byte(*rest, separator);
    const struct slice part = slice_sub(*rest, 0, at == SIZE_MAX ? rest->size : at);

    *rest = slice_from(*rest, at == SIZE_MAX ? rest->size : at + 1);
    return part;
}

static struct slice text_of(const struct line *line)
{
    return slice_of(line->text, line->size - 1);
}

static struct slice key_of(struct slice text)
{
    return take_until(&text, ' ');
}

static void remove_line(struct line *line)
{
    if (line == NULL)
        return;
    table_remove(&lines, key_of(text_of(line)));
    list_remove(&line->link);
    total_bytes -= line->size;
    version++;
    free(line);
}

static void put_line(struct slice text)
{
    struct line *old = table_get(&lines, key_of(text));

    if (text.size >= DNS_KNOWN_BYTES_MAX ||
        (old != NULL && slice_equal(text_of(old), text)))
        return;
    remove_line(old);
    list_each (&by_age, link) {
        if (total_bytes + text.size < DNS_KNOWN_BYTES_MAX)
            break;
        remove_line(container_of(link, struct line, link));
    }
    struct line *line = calloc(1, sizeof *line + text.size + 1);
    if (line == NULL)
        return;
    line->size = text.size + 1;
    memcpy(line->text, text.data, text.size);
    line->text[text.size] = '\n';
    if (!table_put(&lines, key_of(text_of(line)), line)) {
        free(line);
        return;
    }
    list_append(&by_age, &line->link);
    total_bytes += line->size;
    version++;
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp(a, b);
}

static void append_addresses(struct buffer *out, const struct dns_result *found)
{
    char texts[ADDRESSES_MAX][INET6_ADDRSTRLEN];
    size_t count = 0;

    for (size_t i = 0; i < found->count && count < ADDRESSES_MAX; i++) {
        const struct dns_record *record = &found->records[i];
        inet_ntop(record->type == DNS_RECORD_A ? AF_INET : AF_INET6, record->address,
                  texts[count++], INET6_ADDRSTRLEN);
    }
    qsort(texts, count, sizeof texts[0], compare_texts);
    for (size_t i = 0; i < count; i++)
        buffer_printf(out, " %s", texts[i]);
}

void dns_known_put(const char *key, const struct dns_result *found, uint64_t wall_ms)
{
    struct buffer text;

    if (strpbrk(key, " \n") != NULL)
        return;
    buffer_init(&text, 0);
    buffer_printf(&text, "%s %" PRIu64 " %s", key, wall_ms / DAY_MS, found->source);
    /* SRV records are in the cluster's store, so only their source is kept. */
    if (found->count > 0 && found->records[0].type != DNS_RECORD_SRV)
        append_addresses(&text, found);
    pthread_mutex_lock(&mutex);
    if (found->source[0] == '\0')
        remove_line(table_get(&lines, slice_from_string(key)));
    else if (!text.failed)
        put_line(buffer_slice(&text));
    pthread_mutex_unlock(&mutex);
    buffer_deinit(&text);
}

/* Returns NULL for an invalid line, or when out of memory. */
static struct dns_result *parse_line(struct slice text, uint64_t *ret_day)
{
    const struct slice key = take_until(&text, ' '), day = take_until(&text, ' ');
    const struct slice source = take_until(&text, ' ');

    if (key.size == 0 || !slice_parse_u64(day, ret_day) || source.size == 0 ||
        source.size >= DNS_NAME_SIZE)
        return NULL;
    struct dns_result *found = dns_result_new(DNS_TIMEOUT);
    if (found == NULL)
        return NULL;
    memcpy(found->source, source.data, source.size);
    found->is_ip4_unknown = found->is_ip6_unknown = true;
    while (text.size > 0) {
        struct dns_record record;
        if (!dns_config_parse_ip(take_until(&text, ' '), &record) ||
            !dns_result_add(found, &record)) {
            dns_result_unref(found);
            return NULL;
        }
    }
    return found;
}

struct dns_result *dns_known_get(const char *key)
{
    uint64_t day;

    pthread_mutex_lock(&mutex);
    const struct line *line = table_get(&lines, slice_from_string(key));
    struct dns_result *found = line == NULL ? NULL : parse_line(text_of(line), &day);
    pthread_mutex_unlock(&mutex);
    return found;
}

void dns_known_import(struct slice text, uint64_t wall_ms)
{
    pthread_mutex_lock(&mutex);
    list_each (&by_age, link) {
        remove_line(container_of(link, struct line, link));
    }
    while (text.size > 0) {
        const struct slice line = take_until(&text, '\n');
        uint64_t day = 0;
        struct dns_result *found = parse_line(line, &day);
        if (found != NULL && day + UNUSED_DAYS_MAX >= wall_ms / DAY_MS)
            put_line(line);
        dns_result_unref(found);
    }
    pthread_mutex_unlock(&mutex);
}

uint64_t dns_known_version(void)
{
    pthread_mutex_lock(&mutex);
    const uint64_t result = version;
    pthread_mutex_unlock(&mutex);
    return result;
}

void dns_known_export(struct buffer *out)
{
    pthread_mutex_lock(&mutex);
    list_each (&by_age, link) {
        const struct line *line = container_of(link, struct line, link);
        buffer_append(out, line->text, line->size);
    }
    pthread_mutex_unlock(&mutex);
}
