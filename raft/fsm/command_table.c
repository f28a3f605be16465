/* The table of commands, and the commands on the cluster, nodes and tokens.
 *
 * Each command validates everything before it writes, so a rejected command changes
 * nothing. Values read from the transaction are valid only until it writes, so anything
 * needed later is packed before the first write. */
#include "raft/fsm/bans.h"
#include "raft/fsm/drills.h"
#include "raft/fsm/events.h"
#include "raft/fsm/history_trim.h"
#include "raft/fsm/joining.h"
#include "raft/fsm/quotas.h"
#include "raft/fsm/refusal.h"
#include "raft/fsm/regions.h"
#include "raft/fsm/system.h"
#include "raft/fsm/tombstones.h"
#include "raft/fsm/transaction.h"
#include "raft/fsm/usage.h"
#include "raft/fsm/verdicts.h"

#include <stdio.h>

/* Refusal and event texts in this file are replicated state: see raft/fsm/refusal.h. */

/* --- nodes --- */

/* `name` and `region` must be copies or point into the command. */
static enum result note_member(struct command_context *call, struct slice name,
                               struct slice region, const char *what)
{
    char object[NODE_NAME_LIMIT + 8];
    int size = snprintf(object, sizeof object, "node/%.*s", SLICE_ARG(name));

    return events_note(call, &(struct event){.type = EVENT_MEMBER_CHANGE,
                                             .object = slice_of(object, (size_t)size),
                                             .region = region,
                                             .value = slice_from_string(what),
                                             .actor = call->header->actor});
}

/* Searches for another node with the same name or peer address. Two nodes behind one
 * address would keep taking each other's links. */
struct twin_search {
    const struct node_record *node;
    uint64_t named, addressed; /* node ids; 0: none */
};

static bool match_duplicate(void *owner, struct slice key, const struct record *record)
{
    struct twin_search *search = owner;
    struct node_record other;

    (void)key;
    if (!node_record_unpack(record->value, &other) || other.id == search->node->id)
        return true;
    if (slice_equal(other.name, search->node->name))
        search->named = other.id;
    if (other.peer.size > 0 && slice_equal(other.peer, search->node->peer))
        search->addressed = other.id;
    return search->named == 0 && search->addressed == 0;
}

/* Writes a rejection if another node has the same name or address, and reports that in
 * *ret_has_twin. */
static enum result refuse_duplicate(struct command_context *call,
                                    const struct node_record *node, bool *ret_has_twin)
{
    struct twin_search search = {.node = node};
    enum result result = record_walk(call->txn, NODE_PREFIX, match_duplicate, &search);

    *ret_has_twin = search.named != 0 || search.addressed != 0;
    if (result != GW_OK || !*ret_has_twin)
        return result;
    if (search.named != 0)
        return command_refuse(
            call, GW_CONFLICT,
            "a node named '%.*s' exists (id %llu); choose another name or remove it",
            SLICE_ARG(node->name), (unsigned long long)search.named);
    return command_refuse(
        call, GW_CONFLICT,
        "peer address '%.*s' is that of node %llu; give this node one of its own",
        SLICE_ARG(node->peer), (unsigned long long)search.addressed);
}

static bool stop_at_first(void *owner, struct slice key, const struct record *record)
{
    (void)key;
    (void)record;
    *(bool *)owner = true;
    return false;
}

/* Once any Region is defined, a node's region must be one of them. */
static enum result region_is_known(struct txn *txn, struct slice region, bool *ret_is_known)
{
    bool has_regions = false;
    struct record record;
    char key[ENV_KEY_LIMIT];
    enum result result = record_walk(txn, SLICE("region/"), stop_at_first, &has_regions);

    *ret_is_known = !has_regions;
    if (result != GW_OK || !has_regions)
        return result;
    int size = snprintf(key, sizeof key, "region/%.*s", SLICE_ARG(region));
    result = record_get(txn, slice_of(key, (size_t)size), &record);
    *ret_is_known = result == GW_OK;
    return result == GW_NOT_FOUND ? GW_OK : result;
}

static enum result put_node(struct command_context *call, const struct node_record *node)
{
    char key[NODE_KEY_SIZE];
    struct buffer out;
    enum result result = GW_NO_MEMORY;

    buffer_init(&out, 0);
    node_record_pack(&out, node);
    if (!out.failed)
        result = record_put(call->txn, node_record_key(node->id, key), buffer_slice(&out),
                            call->index);
    buffer_deinit(&out);
    return result;
}

static enum result put_token(struct command_context *call, const struct token_record *token)
{
    char key[TOKEN_ID_LIMIT + 8];
    struct buffer out;
    enum result result = GW_NO_MEMORY;

    buffer_init(&out, 0);
    token_record_pack(&out, token);
    if (!out.failed)
        result = record_put(call->txn, token_record_key(token->id, key), buffer_slice(&out),
                            call->index);
    buffer_deinit(&out);
    return result;
}

static bool token_is_valid(const struct token_record *token)
{
    return token->id.size > 0 && token->id.size <= TOKEN_ID_LIMIT &&
           node_role_is_known(token->role);
}

static bool node_is_valid(const struct node_record *node)
{
    return node->name.size > 0 && node->region.size > 0 &&
           (node->role.size == 0 || node_role_is_known(node->role));
}

static enum result apply_cluster_create(struct command_context *call)
{
    struct unpack in = unpack_init(call->body);
    struct cluster_record cluster;
    struct ca_record ca;
    struct node_record node;
    struct token_record token;
    struct record record;
    struct slice cluster_bytes, ca_bytes, node_bytes, token_bytes = {"", 0};
    enum result result;

    unpack_array(&in, 4);
    cluster_bytes = unpack_bytes(&in, 65536);
    ca_bytes = unpack_bytes(&in, 1u << 20);
    node_bytes = unpack_bytes(&in, 65536);
    bool has_token = !unpack_nil(&in);
    if (has_token)
        token_bytes = unpack_bytes(&in, 65536);
    if (!unpack_done(&in) || !cluster_record_unpack(cluster_bytes, &cluster) ||
        !ca_record_unpack(ca_bytes, &ca) || !node_record_unpack(node_bytes, &node) ||
        !node_is_valid(&node) || node.id == 0 ||
        (has_token &&
         (!token_record_unpack(token_bytes, &token) || !token_is_valid(&token))))
        return command_malformed(call);
    result = record_get(call->txn, CLUSTER_KEY, &record);
    if (result == GW_OK)
        return command_refuse(call, GW_CONFLICT, "the cluster exists already");
    if (result != GW_NOT_FOUND)
        return result;
    result = record_put(call->txn, CLUSTER_KEY, cluster_bytes, call->index);
    if (result == GW_OK)
        result = record_put(call->txn, CA_KEY, ca_bytes, call->index);
    if (result == GW_OK)
        result = put_node(call, &node);
    if (result == GW_OK && has_token)
        result = put_token(call, &token);
    return result;
}

/* The node that `node` replaces must exist under the same name. */
static enum result refuse_replacing(struct command_context *call,
                                    const struct node_record *node, bool *ret_refused)
{
    struct record record;
    struct node_record old;
    char key[NODE_KEY_SIZE];
    enum result result = record_get(call->txn, node_record_key(node->id, key), &record);

    *ret_refused = result == GW_NOT_FOUND ||
                   (result == GW_OK && (!node_record_unpack(record.value, &old) ||
                                        !slice_equal(old.name, node->name)));
    if (result != GW_OK && result != GW_NOT_FOUND)
        return result;
    if (!*ret_refused)
        return GW_OK;
    return command_refuse(call, GW_CONFLICT, "node %llu is not '%.*s' any more: try again",
                          (unsigned long long)node->id, SLICE_ARG(node->name));
}

struct former_search {
    struct slice name;
    uint64_t ids[8];
    size_t count;
};

static bool match_former(void *owner, struct slice key, const struct record *record)
{
    struct former_search *search = owner;
    struct node_record former;

    (void)key;
    if (node_record_unpack(record->value, &former) &&
        slice_equal(former.name, search->name))
        search->ids[search->count++] = former.id;
    return search->count < sizeof search->ids / sizeof search->ids[0];
}

/* Drops the record of an excluded node with this name, which has rejoined with a new id. */
static enum result forget_former(struct command_context *call, struct slice name)
{
    struct former_search search = {.name = name};
    char key[NODE_KEY_SIZE];
    enum result result = record_walk(call->txn, FORMER_PREFIX, match_former, &search);

    for (size_t i = 0; result == GW_OK && i < search.count; i++)
        result =
            record_delete(call->txn, former_record_key(search.ids[i], key), call->index);
    return result;
}

#define FORMAT_INHERITED_ROLE 7

/* What a joining node inherits from the node that it replaces. */
struct inheritance {
    char role[16], zone[NODE_NAME_LIMIT + 1];
};

/* The predecessor is the node that is replaced, or one that a recovery excluded. If the
 * cluster has no record of it, the joining node may only ask to stay a witness or a
 * standby. */
static enum result read_inheritance(struct command_context *call,
                                    const struct node_record *node,
                                    struct inheritance *inheritance)
{
    struct former_search search = {.name = node->name};
    struct node_record old = {.role = SLICE("auto"), .zone = SLICE("")};
    struct record record;
    char key[NODE_KEY_SIZE];
    enum result result = record_walk(call->txn, FORMER_PREFIX, match_former, &search);

    if (result == GW_OK && (node->id != 0 || search.count > 0)) {
        result = record_get(call->txn,
                            node->id != 0 ? node_record_key(node->id, key)
                                          : former_record_key(search.ids[0], key),
                            &record);
        if (result == GW_OK && !node_record_unpack(record.value, &old))
            result = GW_DAMAGED;
    } else if (slice_equal(node->role, SLICE("witness")) ||
               slice_equal(node->role, SLICE("standby"))) {
        old.role = node->role;
    }
    if (result != GW_OK)
        return result;
    snprintf(inheritance->role, sizeof inheritance->role, "%.*s", SLICE_ARG(old.role));
    if (slice_equal(old.region, node->region))
        snprintf(inheritance->zone, sizeof inheritance->zone, "%.*s", SLICE_ARG(old.zone));
    return GW_OK;
}

static enum result apply_node_join(struct command_context *call)
{
    struct unpack in = unpack_init(call->body);
    struct slice token_id, hash, node_bytes;
    struct node_record node;
    struct token_record token;
    struct buffer copy;
    char key[NODE_KEY_SIZE];
    const char *why;
    bool is_known, has_twin;
    enum result result, code;

    unpack_array(&in, 3);
    token_id = unpack_text(&in, TOKEN_ID_LIMIT);
    hash = unpack_bytes(&in, TOKEN_HASH_SIZE);
    node_bytes = unpack_bytes(&in, 65536);
    if (!unpack_done(&in) || !node_record_unpack(node_bytes, &node) ||
        !node_is_valid(&node))
        return command_malformed(call);
    const uint64_t replaced = node.id;
    const struct joining_request wish = {token_id, hash, call->header->wall_ms,
                                         replaced != 0};
    result = joining_check(call->txn, &wish, &token, &code, &why);
    if (result != GW_OK)
        return result;
    if (code != GW_OK)
        return command_refuse(call, code, "%s", why);
    if (replaced != 0) {
        result = refuse_replacing(call, &node, &has_twin);
        if (result != GW_OK || has_twin)
            return result;
    }
    result = refuse_duplicate(call, &node, &has_twin);
    if (result != GW_OK || has_twin)
        return result;
    result = region_is_known(call->txn, node.region, &is_known);
    if (result != GW_OK)
        return result;
    if (!is_known)
        return command_refuse(call, GW_INVALID,
                              "region '%.*s' is not defined; apply a Region first",
                              SLICE_ARG(node.region));

    struct inheritance inheritance = {"", ""};
    if (call->format >= FORMAT_INHERITED_ROLE &&
        (result = read_inheritance(call, &node, &inheritance)) != GW_OK)
        return result;

    /* The token's slices borrow from the page that is about to change. */
    buffer_init(&copy, 0);
    token_record_pack(&copy, &token);
    if (copy.failed || !token_record_unpack(buffer_slice(&copy), &token)) {
        buffer_deinit(&copy);
        return GW_NO_MEMORY;
    }
    token.uses_left--;
    node.id = call->index;
    node.role = token.role; /* a token that names a role decides */
    if (inheritance.role[0] != '\0' &&
        (token.role.size == 0 || slice_equal(token.role, SLICE("auto"))))
        node.role = slice_from_string(inheritance.role);
    if (node.zone.size == 0)
        node.zone = slice_from_string(inheritance.zone);
    node.joined_ms = call->header->wall_ms;
    result = put_token(call, &token);
    if (result == GW_OK && replaced != 0)
        result = record_delete(call->txn, node_record_key(replaced, key), call->index);
    if (result == GW_OK)
        result = forget_former(call, node.name);
    if (result == GW_OK)
        result = put_node(call, &node);
    buffer_deinit(&copy);
    if (result == GW_OK)
        result = note_member(call, node.name, node.region,
                             replaced != 0 ? "replaced" : "joined");
    if (result == GW_OK)
        command_detail_pack(call->detail, &(struct command_detail){.number = node.id});
    return result;
}

static enum result apply_node_update(struct command_context *call)
{
    struct unpack in = unpack_init(call->body);
    struct node_record node, old;
    struct record record;
    char key[NODE_KEY_SIZE];
    struct buffer copy;
    bool is_known, has_twin = false;
    struct slice bytes;
    enum result result;

    unpack_array(&in, 1);
    bytes = unpack_bytes(&in, 65536);
    if (!unpack_done(&in) || !node_record_unpack(bytes, &node))
        return command_malformed(call);
    result = record_get(call->txn, node_record_key(node.id, key), &record);
    if (result == GW_NOT_FOUND)
        return command_refuse(call, GW_NOT_FOUND, "there is no node %llu",
                              (unsigned long long)node.id);
    if (result != GW_OK)
        return result;
    buffer_init(&copy, 0);
    buffer_append_slice(&copy, record.value);
    if (copy.failed || !node_record_unpack(buffer_slice(&copy), &old)) {
        buffer_deinit(&copy);
        return GW_DAMAGED;
    }
    /* The name, id and join time never change. An empty role keeps the old one. */
    node.name = old.name;
    node.joined_ms = old.joined_ms;
    if (node.role.size == 0)
        node.role = old.role;
    if (node.region.size == 0)
        node.region = old.region;
    if (!node_is_valid(&node)) {
        buffer_deinit(&copy);
        return command_malformed(call);
    }
    result = refuse_duplicate(call, &node, &has_twin);
    if (result != GW_OK || has_twin) {
        buffer_deinit(&copy);
        return result;
    }
    result = region_is_known(call->txn, node.region, &is_known);
    if (result == GW_OK && !is_known && !slice_equal(node.region, old.region))
        result = command_refuse(call, GW_INVALID,
                                "region '%.*s' is not defined; apply a Region first",
                                SLICE_ARG(node.region));
    else if (result == GW_OK)
        result = put_node(call, &node);
    if (result == GW_OK && call->answer->result == GW_OK &&
        !slice_equal(node.role, old.role)) {
        char what[32];
        snprintf(what, sizeof what, "role-%.*s", SLICE_ARG(node.role));
        result = note_member(call, node.name, node.region, what);
    }
    buffer_deinit(&copy);
    return result;
}

static enum result apply_node_remove(struct command_context *call)
{
    struct unpack in = unpack_init(call->body);
    struct node_record node;
    struct record record;
    char key[NODE_KEY_SIZE], name[NODE_NAME_LIMIT + 1], region[NODE_NAME_LIMIT + 1];
    uint64_t id;
    enum result result;

    unpack_array(&in, 1);
    id = unpack_u64(&in);
    if (!unpack_done(&in))
        return command_malformed(call);
    result = record_get(call->txn, node_record_key(id, key), &record);
    if (result == GW_NOT_FOUND)
        return command_refuse(call, GW_NOT_FOUND, "there is no node %llu",
                              (unsigned long long)id);
    if (result != GW_OK)
        return result;
    if (!node_record_unpack(record.value, &node))
        return GW_DAMAGED;
    memcpy(name, node.name.data, node.name.size); /* the page is about to change */
    size_t size = node.name.size;
    snprintf(region, sizeof region, "%.*s", SLICE_ARG(node.region));
    result = record_delete(call->txn, node_record_key(id, key), call->index);
    if (result == GW_OK)
        result = tombstone_remember(call->txn, call->index, id, slice_of(name, size));
    return result != GW_OK ? result
                           : note_member(call, slice_of(name, size),
                                         slice_from_string(region), "removed");
}

/* --- tokens --- */

static enum result apply_token_put(struct command_context *call)
{
    struct unpack in = unpack_init(call->body);
    struct token_record token;
    struct record record;
    char key[TOKEN_ID_LIMIT + 8];
    struct slice bytes;
    enum result result;

    unpack_array(&in, 1);
    bytes = unpack_bytes(&in, 65536);
    if (!unpack_done(&in) || !token_record_unpack(bytes, &token) || !token_is_valid(&token))
        return command_malformed(call);
    result = record_get(call->txn, token_record_key(token.id, key), &record);
    if (result == GW_OK)
        return command_refuse(call, GW_CONFLICT, "a token with this id exists");
    return result == GW_NOT_FOUND ? put_token(call, &token) : result;
}

static enum result apply_token_delete(struct command_context *call)
{
    struct unpack in = unpack_init(call->body);
    struct token_record token;
    struct record record;
    char key[TOKEN_ID_LIMIT + 8];
    struct buffer copy;
    struct slice id;
    enum result result;

    unpack_array(&in, 1);
    id = unpack_text(&in, TOKEN_ID_LIMIT);
    if (!unpack_done(&in))
        return command_malformed(call);
    result = record_get(call->txn, token_record_key(id, key), &record);
    if (result == GW_NOT_FOUND)
        return command_refuse(call, GW_NOT_FOUND, "there is no token '%.*s'",
                              SLICE_ARG(id));
    if (result != GW_OK)
        return result;
    buffer_init(&copy, 0);
    buffer_append_slice(&copy, record.value);
    if (copy.failed || !token_record_unpack(buffer_slice(&copy), &token)) {
        result = GW_DAMAGED;
    } else {
        token.revoked = true;
        result = put_token(call, &token);
    }
    buffer_deinit(&copy);
    return result;
}

static enum result apply_tick(struct command_context *call)
{
    if (!slice_is_empty(call->body))
        return command_malformed(call);
    enum result result = verdicts_tick(call);
    return result == GW_OK ? bans_tick(call) : result;
}

const struct command_type cluster_commands[] = {
    {COMMAND_TRANSACTION, "transaction", true, transaction_apply},
    {COMMAND_CLUSTER_CREATE, "cluster-create", false, apply_cluster_create},
    {COMMAND_NODE_JOIN, "node-join", false, apply_node_join},
    {COMMAND_NODE_UPDATE, "node-update", false, apply_node_update},
    {COMMAND_NODE_REMOVE, "node-remove", false, apply_node_remove},
    {COMMAND_TOKEN_PUT, "token-put", false, apply_token_put},
    {COMMAND_TOKEN_DELETE, "token-delete", false, apply_token_delete},
    {COMMAND_TICK, "tick", false, apply_tick},
    {COMMAND_SYSTEM, "system", false, system_apply, .since = 2},
    {COMMAND_FORMAT, "format", false, format_apply, .since = 2},
    {COMMAND_VERDICTS, "verdicts", false, verdicts_apply, .since = 3},
    {COMMAND_REGIONS, "regions", false, regions_apply, .since = 3},
    {COMMAND_EVENT, "event", false, event_apply, .since = 3},
    {COMMAND_DRILL, "drill", false, drill_apply, .since = 3},
    {COMMAND_QUOTA, "quota", false, quotas_apply, .since = QUOTAS_FORMAT},
    {COMMAND_BAN, "ban", false, bans_apply, .since = BANS_FORMAT},
    {COMMAND_USAGE, "usage", false, usage_apply, .since = USAGE_FORMAT},
    {COMMAND_HISTORY_TRIM, "history-trim", false, history_trim_apply,
     .since = HISTORY_TRIM_FORMAT},
};
const size_t cluster_command_count = sizeof cluster_commands / sizeof cluster_commands[0];
