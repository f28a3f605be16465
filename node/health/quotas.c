/* Owners of shared rate limits: confirms this node's ranges of keys, and assigns ranges
 * while the node leads (resilience/quota/quota.h). Until the stored format is 7, it also
 * asks for and grants parts of limits, as the previous release does. The modules listed in
 * usage_internal.h count the usage itself.
 *
 * Where no configured limit is shared, or the node is the only one, no owners are chosen.
 */
#include "node/health/usage_internal.h"

#include "base/hash.h"
#include "base/time.h"
#include "node/policy/limits/quota_client.h"
#include "node/policy/limits/shared_counters.h"
#include "raft/fsm/quotas.h"
#include "raft/fsm/usage.h"
#include "resilience/quota/quota_message.h"
#include "store/format.h"

#include <stdlib.h>
#include <unistd.h>

#define ASSIGN_MS    200 /* between checks for needed reassignments */
#define TIMEOUT_MS   1000
#define CALLS_MAX    32
#define FAILURES_MAX 3

struct quotas {
    struct shared_counters *shared_counters; /* borrowed */
    struct usage *usage;
    uint64_t format, format_index;
    struct quota_client *asker;
    struct quota_owner *owner;
    struct quota_lead lead;
    struct quota_record record; /* as of the last check */
    uint64_t start_ms;          /* of this process's floors; CLOCK_BOOTTIME */
    uint64_t led_term, part_asks;
    uint64_t standing_ms, dealt_ms, rested_ms;
    unsigned calls_out;
    unsigned failures;         /* in a row */
    uint64_t proposed_version; /* proposed; may still commit while this node leads */
    bool is_wanted, is_assigning;
    struct uv_poll_s wakeup;
    struct metric_cell *keys, *owned, *rejected, *asks;
};

static void on_wakeup(uv_poll_t *poll, int status, int events)
{
    struct quotas *quotas = container_of(poll, struct quotas, wakeup);
    struct health *health = poll->data;
    uint64_t count;
    ssize_t size = read(quotas->shared_counters->quotas.wakeup, &count, sizeof count);

    (void)size;
    (void)status;
    (void)events;
    health_soon(health);
}

static struct metric_cell *gauge(struct health *health, const char *name, const char *help)
{
    return metrics_gauge(health->options.metrics, name, help, (struct slice){NULL, 0}, -1);
}

bool quotas_open(struct health *health)
{
    struct shared_counters *shared_counters = health->options.shared_counters;

    if (shared_counters == NULL)
        return true;
    struct quotas *quotas = calloc(1, sizeof *quotas);
    if (quotas == NULL)
        return false;
    quotas->shared_counters = shared_counters;
    quotas->asker = quota_client_new(&shared_counters->quotas, health->options.node);
    quotas->owner = quota_owner_new(rng_next(&health->rng), QUOTA_KEYS);
    quotas->start_ms = time_boot_ms();
    quotas->usage = usage_open(health);
    if (quotas->asker == NULL || quotas->owner == NULL || quotas->usage == NULL ||
        uv_poll_init(&health->uv, &quotas->wakeup, shared_counters->quotas.wakeup) != 0) {
        usage_close(quotas->usage);
        quota_client_free(quotas->asker);
        quota_owner_free(quotas->owner);
        free(quotas);
        return false;
    }
    quotas->wakeup.data = health;
    uv_poll_start(&quotas->wakeup, UV_READABLE, on_wakeup);
    quotas->keys =
        gauge(health, "gw_shared_rate_keys",
              "Keys of strict limits for which this node requests grants from an owner.");
    quotas->owned = gauge(health, "gw_shared_rate_owned_keys",
                          "Keys of strict limits that this node owns.");
    quotas->asks = metrics_counter(health->options.metrics, "gw_shared_rate_asks_total",
                                   "Requests to the owners of strict limits.",
                                   (struct slice){NULL, 0}, -1);
    quotas->rejected =
        metrics_counter(health->options.metrics, "gw_shared_rate_overflows_total",
                        "Grant requests that an owner had no capacity to track.",
                        (struct slice){NULL, 0}, -1);
    health->quotas = quotas;
    cluster_view_read_nodes(health);
    cluster_view_read(health, false); /* before any worker needs it */
    return true;
}

static void wakeup_closed(uv_handle_t *handle)
{
    free(container_of((uv_poll_t *)handle, struct quotas, wakeup));
}

/* Workers continue with what they have: grants expire, and floors remain. */
void quotas_close(struct health *health)
{
    struct quotas *quotas = health->quotas;

    if (quotas == NULL)
        return;
    health->quotas = NULL;
    usage_close(quotas->usage);
    quota_client_free(quotas->asker);
    quota_owner_free(quotas->owner);
    uv_close((uv_handle_t *)&quotas->wakeup, wakeup_closed);
}

/* ---- what is in force ---- */

static uint64_t region_of(const char *name)
{
    return hash_stable(slice_from_string(name)) | 1; /* 0 is no region */
}

static uint32_t share_of(const struct health *health, const char *region)
{
    const struct runtime_config_settings *settings =
        health->runtime == NULL ? NULL : runtime_config_settings(health->runtime);

    for (uint32_t i = 0; settings != NULL && i < settings->quota_share_count; i++) {
        if (slice_equal(settings->quota_shares[i].region, slice_from_string(region)))
            return settings->quota_shares[i].parts;
    }
    return QUOTA_BY_DEMAND;
}

static uint32_t gather(const struct health *health, struct quota_node nodes[QUOTA_NODES])
{
    /* A node's id is the index of the entry that added it. */
    const uint64_t configured =
        health->quotas->is_wanted ? runtime_config_revision(health->runtime) : UINT64_MAX;
    uint32_t count = 0;

    for (size_t i = 0; i < health->node_count && count < QUOTA_NODES; i++) {
        if (!health->nodes[i].is_witness)
            nodes[count++] =
                (struct quota_node){health->nodes[i].id, region_of(health->nodes[i].region),
                                    share_of(health, health->nodes[i].region),
                                    health->nodes[i].id > configured};
    }
    return count;
}

/* Until there is a record, each node gets an equal part. */
static void set_parts(struct health *health, const struct quota_node *nodes, uint32_t count)
{
    struct quotas *quotas = health->quotas;
    struct quota_table *table = &quotas->shared_counters->quotas;
    const struct quota_member *member =
        quota_member_of(&quotas->record, health->options.node);
    uint32_t floor = member == NULL ? 0 : member->shared.used;
    uint32_t regional = member == NULL ? 0 : member->regional.used;
    uint64_t region = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (nodes[i].id == health->options.node)
            region = nodes[i].region;
    }
    if (quotas->record.version == 0) {
        floor = quota_first_part(nodes, count, health->options.node, false);
        regional = quota_first_part(nodes, count, health->options.node, true);
    }
    atomic_store(&table->region, region);
    atomic_store(&table->start_ms, quotas->record.version == 0 ? 0 : quotas->start_ms);
    atomic_store(&table->floor, floor);
    atomic_store(&table->regional, regional);
    quota_client_region(quotas->asker, region);
}

static void follow_cluster(struct health *health)
{
    struct quotas *quotas = health->quotas;
    const struct usage_cluster cluster = {
        .record = &quotas->record,
        .ranges = quotas->owner,
        .format = quotas->format,
        .format_index = quotas->format_index,
        .is_shared = health->runtime != NULL &&
                     (runtime_config_shares_rates(health->runtime) ||
                      runtime_config_settings(health->runtime)->has_calendar_quotas)};
    struct quota_node nodes[QUOTA_NODES];
    const uint32_t count = gather(health, nodes);

    usage_follow(quotas->usage, &cluster, nodes, count);
}

void quotas_read(struct health *health, struct txn *txn)
{
    struct quotas *quotas = health->quotas;
    struct quota_node nodes[QUOTA_NODES];
    struct quota_record record;
    struct record raised;
    uint64_t format;

    if (quotas == NULL || format_get(txn, &format) != GW_OK ||
        quotas_get(txn, &record) != GW_OK)
        return;
    quotas->is_wanted = format >= QUOTAS_FORMAT && health->runtime != NULL &&
                        runtime_config_shares_rates(health->runtime);
    quotas->shared_counters->quotas.times = quota_times_of(&record);
    if (quotas->record.version == 0 && record.version != 0) {
        quotas->start_ms += quotas->shared_counters->quotas.times.floor_ms;
        atomic_store(&quotas->shared_counters->quotas.has_owner, true);
    }
    if (record.version != quotas->record.version)
        quotas->standing_ms = 0; /* a new owner has its ranges confirmed at once */
    quotas->record = record;
    quotas->format = format;
    if (record_get(txn, FORMAT_KEY, &raised) == GW_OK)
        quotas->format_index = raised.mod_revision;
    set_parts(health, nodes, gather(health, nodes));
    quota_owner_record(quotas->owner, &record, health->options.node);
    follow_cluster(health);
    checkpoints_read(quotas->usage, txn);
}

/* ---- calls ---- */

static struct health_call *call_new(struct health *health, enum member_request_type type,
                                    int what, uint64_t to)
{
    struct health_call *call = calloc(1, sizeof *call);

    if (call == NULL)
        return NULL;
    member_request_init(&call->member, type, &health->mailbox);
    call->type = what;
    call->member.to = to;
    call->member.timeout_ms = TIMEOUT_MS;
    call->asked_ms = time_boot_ms();
    return call;
}

static void post(struct health *health, struct health_call *call)
{
    health->quotas->calls_out += health_call_post(health, call);
}

/* The leader confirms its leadership before it reports who owns which range. */
static void confirm(struct health *health, uint64_t node, uint64_t version,
                    struct member_forwarded *forwarded)
{
    struct quotas *quotas = health->quotas;
    struct health_call *call = NULL;

    if (health->is_leading && quotas->led_term == health->term &&
        (call = call_new(health, MEMBER_BARRIER, CALL_CONFIRM, 0)) != NULL) {
        quota_lead_heard(&quotas->lead, node, version, time_monotonic_ms());
        call->term = quotas->led_term;
        call->forwarded = forwarded;
        post(health, call);
    } else if (forwarded != NULL) {
        report_respond(health, forwarded, (struct slice){NULL, 0});
    }
}

static bool read_checkpoint_index(const struct health *health, uint64_t *ret_index)
{
    struct usage_mark mark;
    struct txn *txn;

    if (env_begin_read(health->options.env, &txn) != GW_OK)
        return false;
    const enum result result = usage_mark_get(txn, &mark);
    txn_abort(txn);
    *ret_index = mark.changed;
    return result == GW_OK;
}

static void take_confirmation(struct quotas *quotas, uint64_t version, uint64_t ranges,
                              uint64_t checkpoint, uint64_t asked_ms)
{
    const uint64_t now_ms = time_boot_ms();

    quota_owner_confirmed(quotas->owner, version, ranges, asked_ms, now_ms);
    quota_owner_checkpoint(quotas->owner, checkpoint, now_ms);
}

/* After the barrier, the leader's store has every committed reservation. */
static void confirmed(struct health *health, struct health_call *call)
{
    struct quotas *quotas = health->quotas;
    uint64_t node = call->forwarded == NULL ? health->options.node : call->forwarded->from;
    struct buffer reply;
    uint64_t checkpoint;

    if (call->member.result != GW_OK || !health->is_leading ||
        call->term != quotas->led_term || call->term != health->term ||
        !read_checkpoint_index(health, &checkpoint))
        return;
    uint64_t ranges =
        quota_lead_answer(&quotas->lead, &quotas->record, node, time_monotonic_ms());
    if (call->forwarded == NULL) {
        take_confirmation(quotas, quotas->record.version, ranges, checkpoint,
                          call->asked_ms);
        return;
    }
    buffer_init(&reply, 64);
    quota_confirmed_pack(&reply, quotas->record.version, ranges, checkpoint);
    report_respond(health, call->forwarded, buffer_slice(&reply));
    call->forwarded = NULL;
    buffer_deinit(&reply);
}

static void stand(struct health *health, uint64_t now_ms)
{
    struct quotas *quotas = health->quotas;

    if (now_ms < quotas->standing_ms + quotas->shared_counters->quotas.times.stand_ms ||
        health->leader == 0 || health->is_witness)
        return;
    quotas->standing_ms = now_ms;
    if (health->leader == health->options.node) {
        confirm(health, health->options.node, quotas->record.version, NULL);
        return;
    }
    struct health_call *call = call_new(health, MEMBER_FORWARD, CALL_STANDING, 0);
    if (call != NULL) {
        quota_standing_pack(&call->member.payload, quotas->record.version);
        post(health, call);
    }
}

/* ---- requesting and granting ---- */

/* Requests wait only if there is an owner to wait for. */
static void note_owner(struct quotas *quotas, bool has_answered)
{
    quotas->failures = has_answered ? 0 : quotas->failures + 1;
    atomic_store(&quotas->shared_counters->quotas.has_owner,
                 quotas->failures < FAILURES_MAX);
}

static void take_grants(struct health *health, const struct quota_grant *grants,
                        uint32_t count, uint64_t asked_ms)
{
    struct quotas *quotas = health->quotas;

    for (uint32_t i = 0; i < count; i++)
        quota_client_granted(quotas->asker, &grants[i], asked_ms, time_boot_ms());
    if (count > 0 && atomic_load(&quotas->shared_counters->quota_waiting) > 0)
        shared_zone_wake(&quotas->shared_counters->shared_zone, NULL);
}

static void request_floor(struct health *health,
                          const struct quota_lease_request *lease_request)
{
    struct quotas *quotas = health->quotas;

    if (lease_request->node == health->options.node) {
        quota_client_lend_floor(quotas->asker, &lease_request->ask, time_boot_ms());
        return;
    }
    struct health_call *call =
        quotas->calls_out >= CALLS_MAX
            ? NULL
            : call_new(health, MEMBER_FORWARD, CALL_FLOOR_REQUESTS, lease_request->node);
    if (call != NULL) {
        quota_asks_pack(&call->member.payload, QUOTA_FLOOR_REQUESTS, &lease_request->ask,
                        1);
        post(health, call);
    }
}

static uint32_t grant(struct health *health, const struct quota_ask *asks, uint32_t count,
                      struct quota_grant *grants)
{
    struct quotas *quotas = health->quotas;
    struct quota_lease_request floor_requests[QUOTA_NODES];
    uint64_t now_ms = time_boot_ms();
    uint32_t granted = 0;

    for (uint32_t i = 0; i < count && quotas->format < USAGE_FORMAT; i++) {
        if (!quota_owner_ask(quotas->owner, &asks[i], now_ms, &grants[granted]))
            continue;
        granted++;
        uint32_t lease_request_count = quota_owner_floor_requests(
            quotas->owner, asks[i].key, now_ms, floor_requests, QUOTA_NODES);
        for (uint32_t k = 0; k < lease_request_count; k++)
            request_floor(health, &floor_requests[k]);
    }
    return granted;
}

static void ask_owner(struct health *health, uint64_t owner, const struct quota_ask *asks,
                      uint32_t count, uint64_t asked_ms)
{
    struct quota_grant grants[QUOTA_ITEMS];

    if (owner == health->options.node) {
        uint32_t granted = grant(health, asks, count, grants);
        note_owner(health->quotas, granted > 0);
        take_grants(health, grants, granted, asked_ms);
        return;
    }
    struct health_call *call = call_new(health, MEMBER_FORWARD, CALL_GRANTS, owner);
    if (call == NULL)
        return;
    call->asked_ms = asked_ms;
    quota_asks_pack(&call->member.payload, QUOTA_ASKS, asks, count);
    post(health, call);
}

static uint64_t owner_of(const struct quota_record *record, const struct quota_ask *ask)
{
    uint32_t range = quota_range_of(record, ask->region, ask->key);

    return range == UINT32_MAX ? 0 : record->ranges[range].owner;
}

/* Sends one message to each owner. */
static void ask_all(struct health *health)
{
    struct quotas *quotas = health->quotas;
    struct quota_ask asks[QUOTA_ITEMS], same[QUOTA_ITEMS];
    uint64_t asked_ms = time_boot_ms();
    uint32_t count;

    do {
        count = quotas->calls_out >= CALLS_MAX
                    ? 0
                    : quota_client_take(quotas->asker, asked_ms, asks, QUOTA_ITEMS);
        quotas->part_asks += count;
        for (uint32_t left = count; left > 0;) {
            uint64_t owner = owner_of(&quotas->record, &asks[0]);
            uint32_t same_count = 0, kept = 0;
            for (uint32_t i = 0; i < left; i++) {
                if (owner_of(&quotas->record, &asks[i]) == owner)
                    same[same_count++] = asks[i];
                else
                    asks[kept++] = asks[i];
            }
            left = kept;
            if (owner != 0)
                ask_owner(health, owner, same, same_count, asked_ms);
        }
    } while (count == QUOTA_ITEMS);
}

/* ---- assigning ranges, while this node leads ---- */

static void assign_ranges(struct health *health)
{
    const struct command_header header = {.wall_ms = time_wall_ms()};
    struct quotas *quotas = health->quotas;
    struct quota_node nodes[QUOTA_NODES];
    struct quota_record next;
    uint64_t now_ms = time_monotonic_ms();

    if (!health->is_leading) {
        quotas->led_term = 0;
        return;
    }
    if (quotas->led_term != health->term) {
        quotas->led_term = health->term;
        quotas->is_assigning = false;
        quota_lead_begin(&quotas->lead, now_ms);
    }
    uint32_t count = gather(health, nodes);
    if (quotas->is_assigning && quotas->record.version >= quotas->proposed_version) {
        quotas->is_assigning = false;
        quota_lead_settled(&quotas->lead);
    }
    if (quotas->is_assigning || now_ms < quotas->dealt_ms + ASSIGN_MS ||
        (quotas->record.version == 0 && count < 2))
        return;
    quotas->dealt_ms = now_ms;
    if (!quota_lead_next(&quotas->lead, &quotas->record, nodes, count,
                         runtime_config_settings(health->runtime)->quota_leases, now_ms,
                         &next))
        return;
    struct health_call *call = call_new(health, MEMBER_PROPOSE, CALL_DEAL, 0);
    if (call != NULL && quotas_encode(&call->member.payload, &header, &next)) {
        call->term = quotas->led_term;
        quotas->is_assigning = true;
        quotas->proposed_version = next.version;
        post(health, call);
        return;
    }
    if (call != NULL)
        member_request_deinit(&call->member);
    free(call);
    quota_lead_settled(&quotas->lead);
}

/* ---- entry points ---- */

void quotas_turn(struct health *health)
{
    struct quotas *quotas = health->quotas;

    if (quotas == NULL)
        return;
    follow_cluster(health);
    usage_turn(quotas->usage);
    if (!quotas->is_wanted)
        return;
    assign_ranges(health);
    if (quotas->record.version == 0) {
        struct quota_node nodes[QUOTA_NODES];
        uint32_t count = gather(health, nodes);
        set_parts(health, nodes, count);
        /* A key that is dropped from the queue is added again by its next rejected
         * request. */
        if (time_monotonic_ms() >= quotas->rested_ms + ASSIGN_MS) {
            quotas->rested_ms = time_monotonic_ms();
            quota_client_rest(quotas->asker);
        }
        if (count > 1)
            stand(health, time_monotonic_ms());
    } else {
        stand(health, time_monotonic_ms());
        ask_all(health);
    }
    const struct usage *usage = quotas->usage;
    metric_set(quotas->asks, quotas->part_asks + usage->token_asks);
    metric_set(quotas->keys, quota_client_count(quotas->asker) +
                                 quotas->shared_counters->tokens.active_count);
    metric_set(quotas->owned,
               quota_owner_count(quotas->owner) + token_owner_count(usage->tokens));
    metric_set(quotas->rejected, quota_owner_turned_away(quotas->owner) +
                                     token_owner_overflows(usage->tokens));
}

void quotas_heard(struct health *health, struct member_forwarded *forwarded)
{
    struct quotas *quotas = health->quotas;
    struct quota_ask asks[QUOTA_ITEMS];
    struct quota_grant grants[QUOTA_ITEMS];
    enum quota_message type;
    struct buffer reply;
    uint64_t version;
    uint32_t count;

    if (quotas != NULL && usage_heard(quotas->usage, forwarded))
        return;
    health_soon(health);
    if (quotas == NULL || health->is_closing ||
        !quota_message_unpack(buffer_slice(&forwarded->payload), forwarded->from, &type,
                              &version, asks, &count)) {
        report_respond(health, forwarded, (struct slice){NULL, 0});
        return;
    }
    if (type == QUOTA_STANDING) {
        confirm(health, forwarded->from, version, forwarded);
        return;
    }
    buffer_init(&reply, 0);
    if (type == QUOTA_ASKS)
        quota_grants_pack(&reply, grants, grant(health, asks, count, grants));
    for (uint32_t i = 0; type == QUOTA_FLOOR_REQUESTS && i < count; i++)
        quota_client_lend_floor(quotas->asker, &asks[i], time_boot_ms());
    report_respond(health, forwarded, buffer_slice(&reply));
    buffer_deinit(&reply);
}

void quotas_returned(struct health *health, struct health_call *call)
{
    struct quotas *quotas = health->quotas;
    struct slice reply = buffer_slice(&call->member.reply);
    struct quota_grant grants[QUOTA_ITEMS];
    uint64_t version, ranges, checkpoint;
    uint32_t count;

    if (quotas == NULL)
        return;
    if (call->type >= CALL_REPORT) {
        usage_returned(quotas->usage, call);
        return;
    }
    quotas->calls_out--;
    if (call->type == CALL_CONFIRM)
        confirmed(health, call);
    if (call->type == CALL_STANDING && call->member.result == GW_OK &&
        quota_confirmed_unpack(reply, &version, &ranges, &checkpoint))
        take_confirmation(quotas, version, ranges, checkpoint, call->asked_ms);
    if (call->type == CALL_GRANTS) {
        bool is_good = call->member.result == GW_OK &&
                       quota_grants_unpack(reply, grants, &count) && count > 0;
        note_owner(quotas, is_good);
        if (is_good)
            take_grants(health, grants, count, call->asked_ms);
    }
    if (call->type == CALL_DEAL && call->term == quotas->led_term) {
        cluster_view_read(health, false);
        /* A proposal that may still commit is waited for, so that no node is told that it
         * owns a range that it may lose. */
        if (call->member.result == GW_CONFLICT || call->member.result == GW_MALFORMED)
            quotas->proposed_version = 0;
    }
}
