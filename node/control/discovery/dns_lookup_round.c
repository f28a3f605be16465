/* A round frees itself after the callback of its last lookup. */
#include "node/control/discovery/dns_lookup_round.h"

#include "base/hash.h"
#include "net/dns/dns_resolver.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct host {
    struct dns_lookup_round *round;
    struct dns_lookup *lookup;      /* NULL: not pending */
    const char *target;             /* borrowed from `targets`; NULL without SRV */
    struct discover_address common; /* what all of its addresses share */
};

struct dns_lookup_round {
    uv_loop_t *loop;
    const struct discover_set *before;
    discover_found_fn found; /* NULL: cancelled */
    void *owner;
    struct dns_lookup_round **slot;
    unsigned pending; /* lookups, and one more while they are being started */
    struct dns_lookup *srv_lookup;
    struct dns_result *srv; /* owned copy of the SRV result, or NULL */
    struct discover_finding finding;
    struct discover_targets targets;
    struct host hosts[DISCOVER_TARGETS_MAX];
    unsigned host_count;
};

/* Keeps the worst result and the smallest TTL. Returns whether `found` has new records. */
static bool note_result(struct dns_lookup_round *round, const struct dns_result *found)
{
    static const enum discover_result results[DNS_RESULTS] = {
        [DNS_OK] = DISCOVER_OK,
        [DNS_NO_DATA] = DISCOVER_NOT_FOUND,
        [DNS_NO_NAME] = DISCOVER_NOT_FOUND,
        [DNS_TIMEOUT] = DISCOVER_TIMEOUT,
        [DNS_FAILED] = DISCOVER_FAILED,
        [DNS_MALFORMED] = DISCOVER_MALFORMED};
    const enum discover_result result =
        found == NULL ? DISCOVER_FAILED : results[found->result];

    if (result > round->finding.result)
        round->finding.result = result;
    if (found == NULL || found->result != DNS_OK)
        return false;
    if (found->ttl_s < round->finding.ttl_s)
        round->finding.ttl_s = found->ttl_s;
    return true;
}

static void release(struct dns_lookup_round *round)
{
    if (--round->pending > 0)
        return;
    if (round->found != NULL) {
        *round->slot = NULL;
        round->finding.dropped = round->finding.set.dropped + round->targets.dropped;
        round->found(round->owner, &round->finding);
    }
    dns_result_unref(round->srv);
    free(round);
}

static void add_address(const struct host *host, const struct dns_record *record)
{
    struct discover_address address = host->common;

    address.is_ip6 = record->type == DNS_RECORD_AAAA;
    memcpy(address.bytes, record->address, sizeof address.bytes);
    discover_set_add(&host->round->finding.set, &address);
    host->round->finding.has_answer = true;
}

/* Uses the addresses that came with the SRV response. Returns whether there were any. */
static bool take_additional(const struct host *host)
{
    struct dns_lookup_round *round = host->round;
    bool has_any = false;

    for (size_t i = 0; round->srv != NULL && i < round->srv->count; i++) {
        const struct dns_record *record = &round->srv->records[i];
        if (record->type == DNS_RECORD_SRV || strcasecmp(record->target, host->target) != 0)
            continue;
        add_address(host, record);
        if (record->ttl_s < round->finding.ttl_s)
            round->finding.ttl_s = record->ttl_s;
        has_any = true;
    }
    return has_any;
}

/* The target's own records come first: an additional section may be incomplete. */
static void take_addresses(const struct host *host, const struct dns_result *found)
{
    struct dns_lookup_round *round = host->round;
    struct discover_set *set = &round->finding.set;
    const bool has_failed = found == NULL || found->result > DNS_NO_NAME;

    if ((found == NULL || found->result != DNS_OK) && take_additional(host))
        return;
    if (note_result(round, found))
        for (size_t i = 0; i < found->count; i++)
            add_address(host, &found->records[i]);
    /* The cluster's record may know more than this node's cache. */
    if (has_failed || found->is_ip4_unknown)
        discover_set_keep(set, round->before, host->common.target, false);
    if (has_failed || found->is_ip6_unknown)
        discover_set_keep(set, round->before, host->common.target, true);
}

static void on_addresses(void *owner, const struct dns_result *found, uint64_t valid_ms)
{
    struct host *host = owner;
    (void)valid_ms;

    host->lookup = NULL;
    if (host->round->found != NULL)
        take_addresses(host, found);
    release(host->round);
}

/* An IP address in place of a name needs no lookup. */
static bool add_literal(struct dns_lookup_round *round, const char *name,
                        struct discover_address address)
{
    address.is_ip6 = inet_pton(AF_INET6, name, address.bytes) == 1;
    if (!address.is_ip6 && inet_pton(AF_INET, name, address.bytes) != 1)
        return false;
    discover_set_add(&round->finding.set, &address);
    round->finding.has_answer = true;
    return true;
}

static bool has_addresses(const struct dns_lookup_round *round)
{
    return round->before != NULL && round->before->count > 0;
}

static void look_up_host(struct dns_lookup_round *round, const char *name, bool is_absolute,
                         struct discover_address common)
{
    char query[DNS_NAME_SIZE + 1];

    common.target = hash_stable(slice_from_string(name));
    if (add_literal(round, name, common))
        return;
    struct host *host = &round->hosts[round->host_count++];
    *host = (struct host){
        .round = round, .target = is_absolute ? name : NULL, .common = common};
    snprintf(query, sizeof query, "%s%s", name, is_absolute ? "." : "");
    host->lookup = dns_resolver_lookup(round->loop, slice_from_string(query),
                                       has_addresses(round) ? DNS_REFRESH : DNS_FRESH,
                                       on_addresses, host);
    if (host->lookup != NULL)
        round->pending++;
    else
        take_addresses(host, NULL);
}

/* A target is a fully qualified name, so the search list does not apply (RFC 2782). */
static void take_targets(struct dns_lookup_round *round, const struct dns_result *found)
{
    round->finding.is_withdrawn = found->count == 1 && found->records[0].target[0] == '\0';
    round->srv = dns_result_new(DNS_OK);
    if (round->srv != NULL && !dns_result_add_all(round->srv, found, 0))
        note_result(round, NULL);
    for (size_t i = 0; i < found->count; i++)
        if (found->records[i].type == DNS_RECORD_SRV &&
            found->records[i].target[0] != '\0' && found->records[i].port != 0)
            discover_targets_add(&round->targets, &found->records[i]);
    for (unsigned i = 0; i < round->targets.count; i++) {
        const struct discover_target *target = &round->targets.items[i];
        look_up_host(
            round, target->name, true,
            (struct discover_address){.port = target->port,
                                      .weight = target->weight,
                                      .tier = discover_targets_tier(&round->targets, i)});
    }
}

static void on_targets(void *owner, const struct dns_result *found, uint64_t valid_ms)
{
    struct dns_lookup_round *round = owner;
    (void)valid_ms;

    round->srv_lookup = NULL;
    if (note_result(round, found))
        take_targets(round, found);
    release(round);
}

bool dns_lookup_round(uv_loop_t *loop, const char *name, bool is_srv,
                      const struct discover_set *before, discover_found_fn found,
                      void *owner, struct dns_lookup_round **slot)
{
    struct dns_lookup_round *round = calloc(1, sizeof *round);

    if (round == NULL)
        return false;
    round->loop = loop;
    round->before = before;
    round->found = found;
    round->owner = owner;
    round->slot = slot;
    round->finding.ttl_s = UINT32_MAX;
    round->pending = 1;
    *slot = round;
    if (is_srv) {
        round->srv_lookup = dns_resolver_lookup(
            loop, slice_from_string(name),
            has_addresses(round) ? DNS_REFRESH_SRV : DNS_FRESH_SRV, on_targets, round);
        if (round->srv_lookup != NULL)
            round->pending++;
        else
            note_result(round, NULL);
    } else {
        look_up_host(round, name, false, (struct discover_address){.weight = 1});
    }
    release(round);
    return true;
}

void dns_lookup_round_cancel(struct dns_lookup_round *round)
{
    if (round == NULL)
        return;
    *round->slot = NULL;
    round->found = NULL;
    dns_resolver_cancel(round->srv_lookup);
    for (unsigned i = 0; i < round->host_count; i++)
        dns_resolver_cancel(round->hosts[i].lookup);
}
