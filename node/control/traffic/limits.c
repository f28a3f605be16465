/* /v1/limits: the rate limits in force and the Consumers' quotas. For one client it adds
 * the usage, the owner of a strict limit, and the part of the limit that each node may use.
 * Clients are counted by a hash, so they can be looked up but not listed. Each node is
 * asked for its own part ('P'). That needs no quorum, and a node that does not respond is
 * listed without one. */
#include "base/time.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"
#include "node/control/publish/publish.h"
#include "node/control/traffic/calendar_quotas.h"
#include "node/policy/limits/shared_counters.h"
#include "raft/fsm/quotas.h"

#include <string.h>

#define ROWS_MAX 1000
#define WAIT_MS  500
#define UNKNOWN  UINT32_MAX

struct row {
    const struct rate_limit_plan *limit; /* borrowed from the runtime config */
    struct slice client;                 /* empty: no specific client */
    uint64_t key, burst;
    struct rate rate;
    uint32_t parts[PEER_MAX]; /* indexed like the survey's `nodes` */
};
struct survey { /* in the request's arena */
    struct request *request;
    struct runtime_config *runtime; /* owned reference */
    struct slice policy, key;       /* as asked for; empty: any */
    struct nodes nodes;
    struct quota_record record;
    uint64_t region; /* hash of this node's region */
    unsigned calls_out;
    bool is_truncated;
    uint32_t count;
    struct row rows[ROWS_MAX];
};

/* NULL: this node has no workers. */
static const struct shared_counters *shared_counters_of(const struct control *control)
{
    return !control->has_side || control->side.quotas == NULL
               ? NULL
               : container_of((uintptr_t)control->side.quotas, struct shared_counters,
                              quotas);
}

/* ---- selection ---- */

static bool is_asked_for(const struct survey *survey, const struct rate_limit_plan *limit,
                         struct slice route)
{
    struct slice bare = slice_from(limit->name, slice_find_byte(limit->name, '/') + 1);
    struct cidr address;

    if (survey->policy.size > 0 && !slice_equal(survey->policy, limit->name) &&
        !slice_equal(survey->policy, bare))
        return false;
    if (survey->key.size == 0)
        return true;
    if (limit->key == KEY_ROUTE)
        return slice_equal(survey->key, route);
    return limit->key != KEY_CLIENT_IP || cidr_parse(survey->key, &address);
}

static void take_own_rate(const struct control *control, struct row *row)
{
    const struct resource *resource =
        row->limit->key != KEY_CONSUMER || control->visible == NULL
            ? NULL
            : catalog_get(&control->visible->catalog, KIND_CONSUMER, row->client);

    if (resource == NULL || resource->consumer->rate_limit == NULL)
        return;
    row->rate = resource->consumer->rate_limit->rate;
    row->burst = rate_rule_of(&row->rate, resource->consumer->rate_limit->burst).burst;
}

static void add_row(struct survey *survey, const struct rate_limit_plan *limit,
                    struct slice route)
{
    const struct control *control = survey->request->control;
    struct row row = {.limit = limit,
                      .client = limit->key == KEY_ROUTE ? route : survey->key,
                      .rate = {.count = limit->count, .per_ms = limit->per_ms},
                      .burst = limit->rule.burst};

    row.key =
        rate_limit_key(limit, (enum limit_key)limit->key, row.client, control->side.quotas);
    for (uint32_t i = 0; i < survey->count; i++)
        if (survey->rows[i].key == row.key)
            return;
    take_own_rate(control, &row);
    for (unsigned i = 0; i < PEER_MAX; i++)
        row.parts[i] = UNKNOWN;
    survey->is_truncated = survey->count == ROWS_MAX;
    if (!survey->is_truncated)
        survey->rows[survey->count++] = row;
}

static bool gather_plan(void *context, const struct plan *plan)
{
    struct survey *survey = context;
    const struct plan_policy *policy = plan->policy;

    for (uint32_t i = 0; i < policy->rate_limit_count; i++)
        if (is_asked_for(survey, &policy->rate_limits[i], plan->route))
            add_row(survey, &policy->rate_limits[i], plan->route);
    return !survey->is_truncated;
}

static bool has_parts(const struct row *row)
{
    return row->limit->is_shared && row->client.size > 0;
}

static bool is_regional(const struct row *row)
{
    return (row->limit->shared.kind & QUOTA_REGIONAL) != 0;
}

/* ---- response ---- */

static void emit_parts(struct json_writer *writer, const struct survey *survey,
                       const struct row *row)
{
    char text[UNIT_TEXT_SIZE];

    json_write_key(writer, "nodes");
    json_write_array(writer);
    for (size_t i = 0; has_parts(row) && i < survey->nodes.count; i++) {
        const struct node_entry *node = &survey->nodes.items[i];
        if (nodes_is_witness(node) ||
            (is_regional(row) && !slice_equal(slice_from_string(node->region),
                                              runtime_config_node_region(survey->runtime))))
            continue;
        share_print(row->parts[i] / (QUOTA_WHOLE / 10000), text);
        json_write_object(writer);
        json_write_text(writer, "name", slice_from_string(node->name));
        json_write_key(writer, "part");
        json_write_cstring(writer, row->parts[i] == UNKNOWN ? NULL : text);
        json_write_object_end(writer);
    }
    json_write_array_end(writer);
}

static const char *owner_of(const struct survey *survey, const struct row *row)
{
    const struct quota_record *record = &survey->record;
    uint64_t region = is_regional(row) ? survey->region : 0;
    const bool is_strict = (row->limit->shared.kind & QUOTA_STRICT) != 0;
    uint32_t range =
        has_parts(row) && is_strict ? quota_range_of(record, region, row->key) : UINT32_MAX;
    const struct node_entry *node =
        range == UINT32_MAX ? NULL
                            : nodes_by_id(&survey->nodes, record->ranges[range].owner);

    return node == NULL ? NULL : node->name;
}

/* Emits the usage of the burst, or of the region's share of it, as known to this node. */
static void emit_usage(struct json_writer *writer, const struct survey *survey,
                       const struct row *row)
{
    const struct usage_table *table = &shared_counters_of(survey->request->control)->usage;
    const struct consumer_rate own = {.rule = rate_rule_of(&row->rate, (int64_t)row->burst),
                                      .count = row->rate.count};
    struct usage_rule rule = rate_limit_usage_rule(row->limit, &own);
    const uint64_t key =
        rate_limit_key(row->limit, (enum limit_key)row->limit->key, row->client, NULL);
    const struct usage_time time = {usage_clock_ns(), time_wall_ms()};

    if (row->client.size == 0)
        return;
    if (!usage_table_apply_share(table, &rule, row->limit->cost))
        rule.rate.burst = 0;
    const struct bucket bucket = usage_table_get(table, &rule, key, time);
    const uint64_t used = (bucket_level_ns(&bucket, time.now_ns) + bucket.interval_ns - 1) /
                          bucket.interval_ns;
    json_write_key(writer, "used");
    json_write_u64(writer, used);
    json_write_key(writer, "remaining");
    json_write_u64(writer, used < rule.rate.burst ? rule.rate.burst - used : 0);
}

static void emit_row(struct json_writer *writer, const struct survey *survey,
                     const struct row *row)
{
    const struct rate_limit_plan *limit = row->limit;
    char text[UNIT_TEXT_SIZE];

    json_write_object(writer);
    json_write_text(writer, "policy", limit->name);
    rate_print(row->rate, text);
    json_write_text(writer, "rate", slice_from_string(text));
    json_write_key(writer, "burst");
    json_write_u64(writer, row->burst);
    json_write_key(writer, "scope");
    json_write_cstring(writer, !limit->is_shared  ? "node"
                               : is_regional(row) ? "region"
                                                  : "cluster");
    json_write_key(writer, "strict");
    json_write_bool(writer, (limit->shared.kind & QUOTA_STRICT) != 0);
    json_write_key(writer, "mode");
    json_write_cstring(writer, limit->is_dry_run ? "dry-run" : "enforce");
    json_write_key(writer, "by");
    json_write_cstring(writer, limit_keys[limit->key]);
    json_write_text(writer, "key", row->client);
    json_write_key(writer, "owner");
    json_write_cstring(writer, owner_of(survey, row));
    emit_usage(writer, survey, row);
    emit_parts(writer, survey, row);
    json_write_object_end(writer);
}

static void emit_leases(struct json_writer *writer, const struct quota_record *record)
{
    const struct quota_times times = quota_times_of(record);

    json_write_key(writer, "leases");
    json_write_object(writer);
    json_write_key(writer, "ownershipMs");
    json_write_u64(writer, times.lease_ms);
    json_write_key(writer, "grantMs");
    json_write_u64(writer, times.grant_ms);
    json_write_key(writer, "changing");
    json_write_bool(writer, record->ownership_ms.used != record->ownership_ms.kept ||
                                record->grant_ms.used != record->grant_ms.kept);
    json_write_object_end(writer);
}

static void reply(struct survey *survey)
{
    struct request *request = survey->request;
    const struct control *control = request->control;
    struct json_writer writer;

    request_begin_own(request, &writer);
    emit_leases(&writer, &survey->record);
    json_write_key(&writer, "quotas");
    json_write_array(&writer);
    if (control->visible != NULL && shared_counters_of(control) != NULL &&
        !calendar_quotas_emit(&writer, &control->visible->catalog,
                              &(struct quota_filter){survey->policy, survey->key},
                              &shared_counters_of(control)->usage, &request->arena))
        survey->is_truncated = true;
    json_write_array_end(&writer);
    json_write_key(&writer, "truncated");
    json_write_bool(&writer, survey->is_truncated);
    json_write_key(&writer, "items");
    json_write_array(&writer);
    for (uint32_t i = 0; i < survey->count; i++)
        emit_row(&writer, survey, &survey->rows[i]);
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    runtime_config_unref(survey->runtime);
    request_reply(request, 200, buffer_slice(&request->out));
}

/* ---- asking the nodes ---- */

static uint32_t part_here(const struct control *control, uint64_t key, uint64_t burst,
                          uint32_t kind)
{
    const struct quota_rule rule = {.rate = {.burst = burst}, .kind = kind};
    const struct shared_counters *shared_counters = shared_counters_of(control);
    struct usage_rule own = {.rate = {.interval_ns = 1, .burst = burst},
                             .scope = (kind & QUOTA_REGIONAL) != 0 ? USAGE_REGION
                                                                   : USAGE_CLUSTER};

    if (shared_counters == NULL)
        return 0;
    const enum token_mode mode = (kind & QUOTA_STRICT) != 0
                                     ? atomic_load(&shared_counters->tokens.mode)
                                     : TOKENS_LOCAL;
    if (mode == TOKENS_PARTS)
        return quota_table_usable(&shared_counters->quotas, &rule, key,
                                  time_boot_ms() * 1000000);
    if ((mode == TOKENS_LEASED && atomic_load(&shared_counters->tokens.is_cut_off)) ||
        !usage_table_apply_share(&shared_counters->usage, &own, 1))
        return 0;
    return own.scope == USAGE_SHARE ? atomic_load(&shared_counters->usage.share)
                                    : QUOTA_WHOLE;
}

/* The request has the key, burst and kind of each row. The response has one number per
 * row. */
static void limits_asked(struct control *control, struct member_forwarded *forwarded)
{
    struct unpack in = unpack_init(slice_from(buffer_slice(&forwarded->payload), 1));
    struct buffer out;

    buffer_init(&out, 0);
    for (uint32_t left = unpack_array_max(&in, ROWS_MAX * 3) / 3; left > 0; left--) {
        uint64_t key = unpack_u64(&in), burst = unpack_u64_max(&in, UINT32_MAX);
        uint32_t kind = (uint32_t)unpack_u64_max(&in, UINT32_MAX);
        pack_u64(&out, part_here(control, key, burst, kind));
    }
    control_respond(control, forwarded, unpack_done(&in) ? buffer_slice(&out) : SLICE(""));
    buffer_deinit(&out);
}

static void parts_came(struct control_call *call)
{
    struct survey *survey = call->owner;
    const struct node_entry *node = nodes_by_id(&survey->nodes, call->member.to);
    struct unpack in = unpack_init(buffer_slice(&call->member.reply));

    for (uint32_t i = 0; call->member.result == GW_OK && node != NULL && i < survey->count;
         i++) {
        uint32_t parts = (uint32_t)unpack_u64_max(&in, QUOTA_WHOLE);
        survey->rows[i].parts[node - survey->nodes.items] = in.failed ? UNKNOWN : parts;
    }
    control_call_free(call);
    if (--survey->calls_out == 0)
        reply(survey);
}

static void ask_nodes(struct survey *survey)
{
    struct control *control = survey->request->control;
    const struct node_entry *self =
        nodes_by_id(&survey->nodes, control->options.identity.node_id);
    bool is_needed = false;
    struct buffer payload;

    buffer_init(&payload, 0);
    buffer_append_byte(&payload, PEER_RPC_LIMIT_USAGE);
    pack_array(&payload, (size_t)survey->count * 3);
    for (uint32_t i = 0; i < survey->count; i++) {
        struct row *row = &survey->rows[i];
        pack_u64(&payload, row->key);
        pack_u64(&payload, row->burst);
        pack_u64(&payload, row->limit->shared.kind);
        is_needed |= has_parts(row);
        if (self != NULL)
            row->parts[self - survey->nodes.items] =
                part_here(control, row->key, row->burst, row->limit->shared.kind);
    }
    for (size_t i = 0; is_needed && !payload.failed && i < survey->nodes.count; i++)
        if (&survey->nodes.items[i] != self)
            survey->calls_out +=
                control_call(control, MEMBER_FORWARD, buffer_slice(&payload),
                             survey->nodes.items[i].id, WAIT_MS, parts_came, survey);
    buffer_deinit(&payload);
}

static enum result read_record(const struct control *control,
                               struct quota_record *ret_record)
{
    struct txn *txn;
    enum result result = env_begin_read(control->env, &txn);

    if (result != GW_OK)
        return result;
    result = quotas_get(txn, ret_record);
    txn_abort(txn);
    return result;
}

static void limits_list(struct request *request)
{
    struct control *control = request->control;
    struct survey *survey = arena_zalloc(&request->arena, sizeof *survey);
    enum result result =
        survey == NULL ? GW_NO_MEMORY : read_record(control, &survey->record);

    if (result != GW_OK) {
        request_fail(request, result, "read the limits");
        return;
    }
    survey->request = request;
    survey->nodes = control->nodes;
    survey->key = SLICE("");
    request_query(request, "policy", &survey->policy);
    request_query(request, "key", &survey->key);
    if (publish_state(control)->current != NULL && control->has_side &&
        control->side.quotas != NULL) {
        survey->runtime = runtime_config_ref(publish_state(control)->current);
        survey->region = atomic_load(&control->side.quotas->region);
        runtime_config_each_plan(survey->runtime, gather_plan, survey);
    }
    if (survey->count == 0 && survey->policy.size > 0 &&
        (control->visible == NULL ||
         calendar_quotas_count(&control->visible->catalog,
                               &(struct quota_filter){survey->policy, survey->key}) == 0)) {
        runtime_config_unref(survey->runtime);
        request_fail(
            request, GW_NOT_FOUND, "no route has a rate limit '%.*s'%s; next: gwctl limits",
            SLICE_ARG(survey->policy), survey->key.size > 0 ? " with such a key" : "");
        return;
    }
    ask_nodes(survey);
    if (survey->calls_out == 0)
        reply(survey);
}

static const struct peer_handler peer_handlers[] = {
    {PEER_RPC_LIMIT_USAGE, limits_asked},
    {0},
};

/* ---- admin routes ---- */

/* clang-format off */
static PARAMETER(param_policy, "policy", QUERY_TEXT,
          "Only the limits of this Policy or Route.");
static PARAMETER(param_limit_key, "key", QUERY_TEXT, "Report the usage of this key.");

static TYPE(api_leases, "LimitLeases", NULL, INTEGER("ownershipMs"), INTEGER("grantMs"),
     BOOLEAN("changing"));

static TYPE(api_quota, "QuotaUsage", NULL,
     STRING("consumer"),
     STRING("per"),
     STRING("timeZone"),
     INTEGER("limit"),
     INTEGER("used"),
     INTEGER("remaining"),
     TIME("resetsAt"),
     STRING("warning", NULLABLE));

static TYPE(api_limit_part, "LimitPart", "A node's share of a limit.", STRING("name"),
     STRING("part", NULLABLE));

static TYPE(api_limit, "LimitUsage", NULL,
     STRING("policy"),
     STRING("rate"),
     INTEGER("burst"),
     STRING("scope"),
     BOOLEAN("strict"),
     STRING("mode"),
     STRING("by"),
     STRING("key", NULLABLE),
     STRING("owner", NULLABLE),
     INTEGER("used", OPTIONAL, HELP("Present if there is a key.")),
     INTEGER("remaining", OPTIONAL),
     OBJECTS(api_limit_part, "nodes"));

static TYPE(api_limit_list, "LimitList", "The rate limits and quotas in force.",
     INCLUDE(api_stamp),
     OBJECT(api_leases, "leases"),
     OBJECTS(api_quota, "quotas"),
     BOOLEAN("truncated"),
     OBJECTS(api_limit, "items"));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/limits", LEAST_VIEWER, limits_list,
     "listLimits", "List the rate limits and quotas.",
     QUERY(&param_policy, &param_limit_key),
     .responses = {{200, &api_limit_list}}},
    {0},
};
/* clang-format on */

static struct control_module limits_module = {
    .name = "limits",
    .routes = admin_routes,
    .peer_handlers = peer_handlers,
};
CONTROL_MODULE(limits_module);
