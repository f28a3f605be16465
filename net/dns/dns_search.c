/* ares_getaddrinfo() is not used: it does not tell which family failed, it waits for an
 * AAAA query that the server drops, and it cannot look up SRV records. */
#include "net/dns/dns_search.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* How long one family is awaited once the other has answered (RFC 8305 §3). A gets time for
 * a retransmission, because many hosts have no IPv6 route. */
#define AAAA_DELAY_MS 100
#define A_DELAY_MS    1500
/* How long AAAA is awaited after NXDOMAIN for A. */
#define NO_NAME_DELAY_MS 250

enum { QUERY_A, QUERY_AAAA, QUERIES }; /* an SRV query takes the place of A */

struct query {
    struct search *search; /* NULL: the search has moved on */
    enum dns_record_type type;
    bool is_pending;
    struct dns_result *found; /* owned; NULL while pending, or when out of memory */
};

struct search {
    struct dns_client *client;
    struct dns_config config;
    char name[DNS_NAME_SIZE], candidate[DNS_NAME_SIZE];
    unsigned next_candidate;
    bool is_srv, is_refresh, is_sending;
    struct dns_result *known;
    struct query *queries[QUERIES];
    enum dns_status worst; /* of the candidates so far */
    uv_timer_t delay;
    dns_search_fn report;
    void *owner;
};

static void try_next_candidate(struct search *search);

static enum dns_status result_of(const struct query *query)
{
    if (query == NULL)
        return DNS_NO_DATA;
    if (query->is_pending)
        return DNS_TIMEOUT;
    return query->found == NULL ? DNS_FAILED : query->found->result;
}

static bool is_pending(const struct query *query)
{
    return query != NULL && query->is_pending;
}

/* A pending query frees itself when it ends. */
static void drop_queries(struct search *search)
{
    uv_timer_stop(&search->delay);
    for (size_t i = 0; i < QUERIES; i++) {
        struct query *query = search->queries[i];
        search->queries[i] = NULL;
        if (is_pending(query)) {
            query->search = NULL;
        } else if (query != NULL) {
            dns_result_unref(query->found);
            free(query);
        }
    }
}

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

/* Takes `found`. */
static void finish(struct search *search, struct dns_result *found)
{
    drop_queries(search);
    search->report(search->owner, found, true);
    dns_result_unref(found);
    dns_result_unref(search->known);
    uv_close((uv_handle_t *)&search->delay, on_closed);
}

static bool has_known(const struct search *search)
{
    return search->known != NULL && search->known->count > 0;
}

static bool is_known_source(const struct search *search)
{
    return search->known != NULL && strcmp(search->known->source, search->candidate) == 0;
}

/* Builds the result of a candidate that has records. */
static struct dns_result *merge(const struct search *search)
{
    const struct dns_result *known = search->known;
    struct dns_result *found = dns_result_new(DNS_OK);
    bool ok = true;

    if (found == NULL)
        return NULL;
    memcpy(found->source, search->candidate, sizeof found->source);
    found->ttl_s = UINT32_MAX;
    for (size_t i = 0; ok && i < QUERIES; i++) {
        const struct query *query = search->queries[i];
        bool *is_unknown = i == QUERY_A ? &found->is_ip4_unknown : &found->is_ip6_unknown;
        if (result_of(query) == DNS_OK) {
            ok = dns_result_add_all(found, query->found, 0);
            if (query->found->ttl_s < found->ttl_s)
                found->ttl_s = query->found->ttl_s;
        } else if (result_of(query) > DNS_NO_NAME && is_known_source(search)) {
            ok = dns_result_add_all(found, known, (uint16_t)query->type);
            *is_unknown = i == QUERY_A ? known->is_ip4_unknown : known->is_ip6_unknown;
        } else if (result_of(query) > DNS_NO_NAME) {
            *is_unknown = !has_known(search);
        }
    }
    if (ok)
        return found;
    dns_result_unref(found);
    return NULL;
}

/* Ends without new records. Only an answer removes the known ones. */
static void give_up(struct search *search, enum dns_status result)
{
    const struct dns_result *known = search->known;
    struct dns_result *found = dns_result_new(result);

    if (found != NULL && result > DNS_NO_NAME) {
        found->is_ip4_unknown = known == NULL || known->is_ip4_unknown;
        found->is_ip6_unknown = known == NULL || known->is_ip6_unknown;
    }
    if (found != NULL && result > DNS_NO_NAME && known != NULL) {
        memcpy(found->source, known->source, sizeof found->source);
        if (!dns_result_add_all(found, known, 0)) {
            dns_result_unref(found);
            found = NULL;
        }
    }
    finish(search, found);
}

/* Makes `name` the next candidate. Returns false if it is not among the remaining ones. */
static bool skip_to(struct search *search, struct slice name)
{
    char candidate[DNS_NAME_SIZE];

    for (unsigned i = search->next_candidate;
         dns_config_candidate(&search->config, search->name, i, candidate); i++) {
        if (slice_equal(slice_from_string(candidate), name)) {
            search->next_candidate = i;
            return true;
        }
    }
    return false;
}

/* A name with a known source continues only there. Otherwise, as in glibc, a timeout in a
 * search domain skips the other domains, but not the name as given. */
static bool continues_after_timeout(struct search *search)
{
    const struct slice given = dns_config_strip_root(slice_from_string(search->name));

    if (search->known != NULL && search->known->source[0] != '\0')
        return skip_to(search, slice_from_string(search->known->source));
    if (search->is_refresh)
        return false;
    return slice_equal(slice_from_string(search->candidate), given) ||
           skip_to(search, given);
}

/* The candidate has no records. As in glibc, the search continues after SERVFAIL. It stops
 * when the name that had the records fails: a later candidate would be another host. */
static void leave_candidate(struct search *search)
{
    const enum dns_status a = result_of(search->queries[QUERY_A]);
    const enum dns_status aaaa = result_of(search->queries[QUERY_AAAA]);
    /* NXDOMAIN for AAAA alone proves nothing (RFC 4074 §4.2). */
    const enum dns_status result = a == DNS_NO_NAME || a > aaaa ? a : aaaa;

    if (result > search->worst)
        search->worst = result;
    if ((result > DNS_NO_NAME && is_known_source(search)) ||
        (result == DNS_TIMEOUT && !continues_after_timeout(search)))
        give_up(search, result);
    else if (is_known_source(search)) {
        /* The known host is gone, whatever happens to the other candidates. */
        dns_result_unref(search->known);
        search->known = dns_result_new(result);
        try_next_candidate(search);
    } else
        try_next_candidate(search);
}

static bool has_records(const struct search *search)
{
    return result_of(search->queries[QUERY_A]) == DNS_OK ||
           result_of(search->queries[QUERY_AAAA]) == DNS_OK;
}

static void on_delay(uv_timer_t *timer)
{
    struct search *search = timer->data;

    if (!has_records(search)) {
        leave_candidate(search);
        return;
    }
    struct dns_result *found = merge(search);
    search->report(search->owner, found, false);
    dns_result_unref(found);
}

static void advance(struct search *search)
{
    const struct query *a = search->queries[QUERY_A], *aaaa = search->queries[QUERY_AAAA];

    if (search->is_sending)
        return;
    if (!is_pending(a) && !is_pending(aaaa)) {
        if (has_records(search))
            finish(search, merge(search));
        else
            leave_candidate(search);
    } else if (has_records(search)) {
        uv_timer_start(&search->delay, on_delay, is_pending(a) ? A_DELAY_MS : AAAA_DELAY_MS,
                       0);
    } else if (result_of(a) == DNS_NO_NAME) {
        uv_timer_start(&search->delay, on_delay, NO_NAME_DELAY_MS, 0);
    }
}

static bool is_target(const struct dns_result *found, size_t srv_count, const char *name)
{
    for (size_t i = 0; i < srv_count && name[0] != '\0'; i++)
        if (strcasecmp(found->records[i].target, name) == 0)
            return true;
    return false;
}

/* These addresses are optional, so an invalid additional section is not an error. */
static void add_target_addresses(struct dns_result *found, struct dns_answer *answer)
{
    const size_t srv_count = found->count;
    struct dns_record record;
    bool ok = dns_answer_seek_additional(answer);

    while (ok && dns_answer_next(answer, &record) == DNS_ANSWER_RECORD)
        if ((record.type == DNS_RECORD_A || record.type == DNS_RECORD_AAAA) &&
            is_target(found, srv_count, record.target))
            ok = dns_result_add(found, &record);
}

/* The TTL is the smallest in the message, which includes the CNAME chain. Nothing is taken
 * from a message that is malformed further down. */
static struct dns_result *parse(struct slice bytes, enum dns_record_type type)
{
    struct dns_result *found = dns_result_new(DNS_MALFORMED);
    enum dns_answer_step step;
    struct dns_answer answer;
    struct dns_record record;

    if (found == NULL || !dns_answer_open(&answer, bytes))
        return found;
    found->ttl_s = UINT32_MAX;
    while ((step = dns_answer_next(&answer, &record)) == DNS_ANSWER_RECORD) {
        if (record.ttl_s < found->ttl_s)
            found->ttl_s = record.ttl_s;
        if (record.type == type && !dns_result_add(found, &record)) {
            dns_result_unref(found);
            return NULL;
        }
    }
    if (step == DNS_ANSWER_END)
        found->result = found->count > 0 ? DNS_OK : DNS_NO_DATA;
    if (found->result == DNS_OK && type == DNS_RECORD_SRV)
        add_target_addresses(found, &answer);
    return found;
}

static void on_response(void *owner, enum dns_status result, struct slice bytes)
{
    struct query *query = owner;

    if (query->search == NULL) {
        free(query);
        return;
    }
    query->is_pending = false;
    query->found = result == DNS_OK ? parse(bytes, query->type) : dns_result_new(result);
    advance(query->search);
}

static void try_next_candidate(struct search *search)
{
    const size_t count = search->is_srv ? 1 : QUERIES;

    drop_queries(search);
    if (!dns_config_candidate(&search->config, search->name, search->next_candidate++,
                              search->candidate)) {
        give_up(search, search->worst);
        return;
    }
    search->is_sending = true; /* a query may end before dns_client_ask() returns */
    for (size_t i = 0; i < count; i++) {
        struct query *query = search->queries[i] = calloc(1, sizeof *query);
        if (query == NULL) {
            give_up(search, DNS_FAILED);
            return;
        }
        query->search = search;
        query->is_pending = true;
        query->type = search->is_srv ? DNS_RECORD_SRV
                      : i == QUERY_A ? DNS_RECORD_A
                                     : DNS_RECORD_AAAA;
        dns_client_ask(search->client, search->candidate, query->type, on_response, query);
    }
    search->is_sending = false;
    advance(search);
}

void dns_search_start(const struct dns_search_options *options, dns_search_fn report,
                      void *owner)
{
    struct search *search = calloc(1, sizeof *search);

    if (search == NULL) {
        report(owner, NULL, true);
        return;
    }
    search->client = options->client;
    search->config = *options->config;
    snprintf(search->name, sizeof search->name, "%s", options->name);
    search->is_srv = options->is_srv;
    search->is_refresh = options->is_refresh;
    search->known = dns_result_ref(options->known);
    search->worst = DNS_NO_DATA;
    search->report = report;
    search->owner = owner;
    uv_timer_init(options->loop, &search->delay);
    search->delay.data = search;
    try_next_candidate(search);
}
