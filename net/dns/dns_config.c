/* Like the C library, these parsers skip lines that they do not understand. */
#include "net/dns/dns_config.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#define NDOTS_MAX       15
#define NAME_LENGTH_MAX 253

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

static bool next_word(struct slice *text, struct slice *ret_word)
{
    size_t start = 0;

    while (start < text->size && is_blank(text->data[start]))
        start++;
    size_t end = start;
    while (end < text->size && !is_blank(text->data[end]))
        end++;
    if (end == start)
        return false;
    *ret_word = slice_sub(*text, start, end - start);
    *text = slice_from(*text, end);
    return true;
}

static struct slice cut_at(struct slice text, char mark)
{
    const size_t at = slice_find_byte(text, mark);

    return at == SIZE_MAX ? text : slice_sub(text, 0, at);
}

/* Returns the line without its comment. */
static bool next_line(struct slice *text, struct slice *ret_line)
{
    if (text->size == 0)
        return false;
    const struct slice line = cut_at(*text, '\n');
    *text = slice_from(*text, line.size + (line.size < text->size));
    *ret_line = cut_at(cut_at(line, '#'), ';');
    return true;
}

struct slice dns_config_strip_root(struct slice name)
{
    return name.size > 0 && name.data[name.size - 1] == '.'
               ? slice_sub(name, 0, name.size - 1)
               : name;
}

static void set_search(struct dns_config *config, struct slice domains)
{
    struct slice domain;
    size_t used = 0;

    config->search[0] = '\0';
    while (next_word(&domains, &domain) && used + domain.size + 2 <= sizeof config->search)
        used += (size_t)snprintf(config->search + used, sizeof config->search - used,
                                 "%.*s ", SLICE_ARG(domain));
}

static void set_options(struct dns_config *config, struct slice options)
{
    const struct slice prefix = SLICE("ndots:");
    struct slice option;
    uint64_t ndots;

    while (next_word(&options, &option))
        if (slice_starts_with(option, prefix) &&
            slice_parse_u64(slice_from(option, prefix.size), &ndots))
            config->ndots = ndots > NDOTS_MAX ? NDOTS_MAX : (unsigned)ndots;
}

void dns_config_parse(struct dns_config *config, struct slice text, const char *host_name,
                      const char *local_domain, const char *options)
{
    const char *dot = strchr(host_name, '.');
    struct slice line, keyword;

    config->ndots = 1;
    set_search(config, slice_from_string(dot == NULL ? "" : dot + 1));
    while (next_line(&text, &line)) {
        if (!next_word(&line, &keyword))
            continue;
        if (slice_equal(keyword, SLICE("search")) || slice_equal(keyword, SLICE("domain")))
            set_search(config, line);
        else if (slice_equal(keyword, SLICE("options")))
            set_options(config, line);
    }
    if (local_domain != NULL)
        set_search(config, slice_from_string(local_domain));
    if (options != NULL)
        set_options(config, slice_from_string(options));
}

bool dns_config_candidate(const struct dns_config *config, const char *name, unsigned index,
                          char out[DNS_NAME_SIZE])
{
    const struct slice bare = dns_config_strip_root(slice_from_string(name));
    const bool is_absolute = name[bare.size] == '.';
    struct slice domains = slice_from_string(is_absolute ? "" : config->search), domain;
    unsigned dots = 0;

    for (size_t i = 0; i < bare.size; i++)
        dots += name[i] == '.';
    const bool is_bare_first = dots >= config->ndots;
    snprintf(out, DNS_NAME_SIZE, "%.*s", SLICE_ARG(bare));
    if (is_bare_first && index-- == 0)
        return true;
    while (next_word(&domains, &domain)) {
        domain = dns_config_strip_root(domain);
        if (domain.size == 0 || bare.size + 1 + domain.size > NAME_LENGTH_MAX)
            continue;
        if (index-- == 0) {
            out[bare.size] = '.';
            memcpy(out + bare.size + 1, domain.data, domain.size);
            out[bare.size + 1 + domain.size] = '\0';
            return true;
        }
    }
    return !is_bare_first && index == 0;
}

bool dns_config_parse_ip(struct slice text, struct dns_record *ret_record)
{
    char string[INET6_ADDRSTRLEN];

    if (text.size >= sizeof string)
        return false;
    memcpy(string, text.data, text.size);
    string[text.size] = '\0';
    *ret_record = (struct dns_record){.type = DNS_RECORD_A};
    if (inet_pton(AF_INET, string, ret_record->address) == 1)
        return true;
    ret_record->type = DNS_RECORD_AAAA;
    return inet_pton(AF_INET6, string, ret_record->address) == 1;
}

bool dns_config_next_host(struct slice *text, struct slice name,
                          struct dns_record *ret_record)
{
    struct slice line, ip, alias;

    name = dns_config_strip_root(name);
    while (next_line(text, &line)) {
        if (!next_word(&line, &ip))
            continue;
        while (next_word(&line, &alias))
            if (slice_equal_nocase(dns_config_strip_root(alias), name) &&
                dns_config_parse_ip(ip, ret_record))
                return true;
    }
    return false;
}
