/* Each entry also updates the "_dns" marker, by which readers detect changes. */
#include "node/control/discovery/resolver_write.h"

#include "base/time.h"
#include "base/unpack.h"
#include "node/control/discovery/discover.h"
#include "node/control/discovery/discover_record.h"
#include "node/control/discovery/resolver.h"
#include "raft/fsm/system.h"

#include <string.h>

#define SET_MAX 4096

struct draft {
    struct system_item items[RESOLVER_BATCH + 1];
    size_t count;
};

static void add(struct draft *draft, struct slice key, uint64_t revision, bool is_delete,
                struct slice value)
{
    draft->items[draft->count++] = (struct system_item){.key = key,
                                                        .expected_mod_revision = revision,
                                                        .is_delete = is_delete,
                                                        .value = value};
}

static enum result propose(struct control *control, struct txn *txn, struct draft *draft,
                           control_call_fn done, void *owner)
{
    const struct command_header header = {.wall_ms = time_wall_ms()};
    struct record mark = {.mod_revision = 0};
    struct buffer command;

    if (draft->count == 0)
        return GW_NOT_FOUND;
    record_get(txn, DISCOVER_KEY, &mark);
    add(draft, DISCOVER_KEY, mark.mod_revision, false, SLICE("\x01"));
    buffer_init(&command, 0);
    resolver_state(control)->is_writing =
        system_encode(&command, &header, draft->items, draft->count) &&
        control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0, done, owner);
    buffer_deinit(&command);
    return resolver_state(control)->is_writing ? GW_OK : GW_NO_MEMORY;
}

/* ---- new results ---- */

/* False: the data is malformed, or the sender does not hold the lease. */
static bool draft_sets(const struct control *control, struct txn *txn, uint64_t from,
                       struct slice sets, struct draft *draft)
{
    struct unpack in = unpack_init(sets);
    uint32_t count = unpack_array_max(&in, 2 * RESOLVER_BATCH);
    struct discover_key parts;
    struct discover_set set;

    for (uint32_t i = 0; i + 1 < count; i += 2) {
        struct record record = {.value = {"", 0}};
        struct slice key = unpack_text(&in, DISCOVER_KEY_SIZE);
        struct slice value = unpack_bytes(&in, SET_MAX);
        if (in.failed || !discover_key_parse(key, &parts) ||
            !discover_set_unpack(value, &set) ||
            (set.count == 0 && control->nodes.format < DISCOVER_EMPTY_FORMAT) ||
            resolver_leases_of(&resolver_state(control)->leases, parts.region) != from)
            return false;
        record_get(txn, key, &record);
        if (!slice_equal(record.value, value))
            add(draft, key, record.mod_revision, false, value);
    }
    return unpack_done(&in);
}

enum result resolver_write(struct control *control, uint64_t from, struct slice sets,
                           control_call_fn done, void *owner)
{
    struct draft draft = {.count = 0};
    enum result result;
    struct txn *txn;

    if (!control_is_leader(control))
        return GW_NOT_LEADER;
    if (resolver_state(control)->is_writing || env_begin_read(control->env, &txn) != GW_OK)
        return GW_AGAIN;
    if (draft_sets(control, txn, from, sets, &draft))
        result = propose(control, txn, &draft, done, owner);
    else
        result = GW_FORBIDDEN;
    txn_abort(txn);
    return result;
}

static void answer(struct control *control, struct member_forwarded *forwarded,
                   enum result result)
{
    struct buffer out;

    buffer_init(&out, 64);
    pack_array(&out, 1);
    pack_u64(&out, (uint64_t)result);
    control_respond(control, forwarded, buffer_slice(&out));
    buffer_deinit(&out);
}

static void written(struct control_call *call)
{
    resolver_state(call->control)->is_writing = false;
    answer(call->control, call->owner, call->member.result);
    control_call_free(call);
}

/* Handles the results from a region's resolver ('S'). */
static void resolver_told(struct control *control, struct member_forwarded *forwarded)
{
    struct slice sets = slice_from(buffer_slice(&forwarded->payload), 1);
    enum result result = resolver_write(control, forwarded->from, sets, written, forwarded);

    if (result != GW_OK)
        answer(control, forwarded, result);
}

/* ---- unused records ---- */

struct search {
    const struct control *control;
    struct arena arena;
    struct table wanted; /* "srv/NAME" */
    struct draft *draft;
};

static bool has_region(const struct control *control, struct slice region)
{
    for (size_t i = 0; i < control->nodes.count; i++)
        if (slice_equal(slice_from_string(control->nodes.items[i].region), region))
            return true;
    return false;
}

#define TIDY_INTERVAL_MS 10000

static bool find_unwanted(void *owner, struct slice key, const struct record *record)
{
    struct search *search = owner;
    struct discover_key parts;

    if (discover_key_parse(key, &parts) && has_region(search->control, parts.region) &&
        table_get(&search->wanted,
                  slice_from(key, DISCOVER_PREFIX.size + parts.region.size + 1)) != NULL)
        return true;
    add(search->draft, arena_copy(&search->arena, key), record->mod_revision, true,
        (struct slice){"", 0});
    return search->draft->count < RESOLVER_BATCH;
}

static bool note_wanted(struct search *search)
{
    const struct resource *resource;
    bool is_whole = true;

    catalog_each(&search->control->visible->catalog, KIND_SERVICE, resource)
    {
        for (size_t i = 0; i < resource->service->dns.count; i++) {
            const struct service_dns *dns = &resource->service->dns.items[i];
            struct slice name =
                arena_printf(&search->arena, "%s/%.*s", dns->type == DNS_SRV ? "srv" : "a",
                             SLICE_ARG(dns->name));
            is_whole &= name.data != NULL && table_put(&search->wanted, name, search);
        }
    }
    return is_whole;
}

static void tidied(struct control_call *call)
{
    resolver_state(call->control)->is_writing = false;
    resolver_state(call->control)->tidied_nodes = 0; /* there may be more */
    control_call_free(call);
}

/* The comparison reads all Services and records. A new revision therefore causes one at
 * once only if it removed a name that this node resolves; a witness resolves none. */
static bool is_tidy_due(struct control *control)
{
    const struct resolver_state *resolver = resolver_state(control);

    return resolver->tidied_nodes != control->nodes.count ||
           (resolver->tidied_revision != control->visible->catalog.revision &&
            control_now_ms(control) >= resolver->tidied_ms + TIDY_INTERVAL_MS) ||
           resolver->tidied_names_removed != discover_names_removed(control->discover);
}

/* The catalog must be as new as the records. Otherwise the first result for a new Service
 * would be deleted. */
void resolver_tidy(struct control *control)
{
    struct resolver_state *resolver = resolver_state(control);
    struct search search = {.control = control};
    struct draft draft = {.count = 0};
    struct record_state state;
    struct txn *txn;

    if (resolver->is_writing || control->visible == NULL || resolver->read_index == 0 ||
        !is_tidy_due(control))
        return;
    if (env_begin_read(control->env, &txn) != GW_OK)
        return;
    if (record_state_get(txn, &state) == GW_OK &&
        state.revision == control->visible->catalog.revision) {
        arena_init(&search.arena, 0, 0);
        table_init(&search.wanted);
        search.draft = &draft;
        if (note_wanted(&search)) {
            resolver->tidied_revision = state.revision;
            resolver->tidied_nodes = control->nodes.count;
            resolver->tidied_ms = control_now_ms(control);
            resolver->tidied_names_removed = discover_names_removed(control->discover);
            record_walk(txn, DISCOVER_PREFIX, find_unwanted, &search);
            propose(control, txn, &draft, tidied, NULL);
        }
        table_deinit(&search.wanted);
        arena_deinit(&search.arena);
    }
    txn_abort(txn);
}

static const struct peer_handler peer_handlers[] = {
    {PEER_RPC_RESOLVED_NAMES, resolver_told},
    {0},
};

static struct control_module resolver_write_module = {
    .name = "resolver_write",
    .peer_handlers = peer_handlers,
};
CONTROL_MODULE(resolver_write_module);
