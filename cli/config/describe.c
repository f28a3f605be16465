/* Collects and prints the live state of a resource for gwctl describe. */
#include "cli/config/describe.h"

#include "cli/core/findings.h"
#include "cli/core/output.h"
#include "cli/core/terminal.h"

#include <ctype.h>
#include <stdio.h>

#define NODE_TIMEOUT_MS 3000

struct collector {
    struct client *client;
    struct arena *arena; /* of the resource; owns all values */
    enum kind kind;
    struct slice name;
    struct value *status;
};

/* ---- requests ---- */

/* Returns the body of a 200 response. Otherwise returns NULL, and `err` says why. */
static struct value *get(struct client *client, struct arena *arena, struct slice target,
                         struct error *err)
{
    struct value *root = NULL;
    struct admin_reply response;

    if (client_request(client, &(struct admin_request){.method = "GET", .target = target},
                       &response, err) != GW_OK)
        return NULL;
    if (response.status == 200)
        root = json_read(arena, arena_copy(arena, buffer_slice(&response.body)), err);
    else
        error_set(err, GW_FAILED, "%.*s", SLICE_ARG(value_text(response.root, "detail")));
    admin_reply_free(&response);
    return root;
}

int describe_choose_consistency(struct invocation *invocation)
{
    struct admin_reply response;
    const int exit_code = client_get(invocation, SLICE("/v1/cluster/status"), &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (slice_equal(value_text(response.root, "health"), SLICE("no-quorum")))
        invocation->stale = true;
    admin_reply_free(&response);
    return EXIT_OK;
}

static void set_text(struct arena *arena, struct value *map, const char *key,
                     struct slice text)
{
    struct value *scalar = value_scalar(arena, arena_copy(arena, text), true);

    if (map != NULL && scalar != NULL)
        value_set(map, slice_from_string(key), scalar);
}

static struct value *new_entry(struct collector *collector, const char *key,
                               enum value_type type)
{
    struct value *entry = value_new(collector->arena, type);

    if (entry != NULL)
        value_set(collector->status, slice_from_string(key), entry);
    return entry;
}

/* Appends a shallow copy, since a value has only one parent. */
static void append_copy(struct arena *arena, struct value *parent,
                        const struct value *child)
{
    struct value *copy = value_new(arena, child->type);

    if (parent == NULL || copy == NULL)
        return;
    *copy = *child;
    copy->next = NULL;
    value_append(parent, copy);
}

static bool is_envelope(const struct value *entry)
{
    return slice_equal(entry->key, SLICE("revision")) ||
           slice_equal(entry->key, SLICE("stale"));
}

static struct value *state_on(struct collector *collector, const struct value *member)
{
    struct value *state = value_new(collector->arena, VALUE_MAP);
    const struct value *root = NULL;
    struct error err = ERROR_NONE;
    struct buffer target;

    buffer_init(&target, 0);
    buffer_printf(&target, "/v1/state/%s/", kind_name(collector->kind));
    target_encode(&target, collector->name);
    buffer_append_slice(&target, SLICE("?node="));
    target_encode(&target, value_text(member, "name"));
    if (slice_equal(value_text(member, "state"), SLICE("unreachable")))
        error_set(&err, GW_UNREACHABLE, "the node is unreachable");
    else
        root = get(collector->client, collector->arena, buffer_slice(&target), &err);
    buffer_deinit(&target);
    for (const struct value *entry = root == NULL ? NULL : root->first; entry != NULL;
         entry = entry->next)
        if (!is_envelope(entry))
            append_copy(collector->arena, state, entry);
    if (root == NULL) {
        set_text(collector->arena, state, "node", value_text(member, "name"));
        set_text(collector->arena, state, "region", value_text(member, "region"));
        set_text(collector->arena, state, "state", SLICE("unknown"));
        set_text(collector->arena, state, "error", slice_from_string(err.text));
    }
    return state;
}

/* Returns the list under `key` of a response. A failure is noted in the status. */
static const struct value *first_of(struct collector *collector, struct slice target,
                                    const char *key)
{
    struct error err = ERROR_NONE;
    const struct value *root = get(collector->client, collector->arena, target, &err);
    const struct value *list = value_get(root, key);

    if (root == NULL)
        set_text(collector->arena, collector->status, "error", slice_from_string(err.text));
    return list == NULL ? NULL : list->first;
}

static void add_nodes(struct collector *collector)
{
    struct value *nodes = new_entry(collector, "nodes", VALUE_LIST);

    for (const struct value *member =
             first_of(collector, SLICE("/v1/cluster/members"), "members");
         member != NULL && nodes != NULL; member = member->next) {
        /* A witness serves nothing, but it sends webhooks while it leads. */
        if (slice_equal(value_text(member, "role"), SLICE("witness")) &&
            collector->kind != KIND_WEBHOOK)
            continue;
        struct value *state = state_on(collector, member);
        if (state != NULL)
            value_append(nodes, state);
    }
}

/* Copies the item whose `name_key` is the resource's name to `key` of the status. */
static void copy_item(struct collector *collector, const struct value *item,
                      const char *name_key, const char *key)
{
    while (item != NULL && !slice_equal(value_text(item, name_key), collector->name))
        item = item->next;
    if (item == NULL)
        return;
    struct value *state = new_entry(collector, key, VALUE_MAP);
    for (const struct value *entry = item->first; entry != NULL; entry = entry->next)
        append_copy(collector->arena, state, entry);
}

static void add_region(struct collector *collector)
{
    copy_item(collector, first_of(collector, SLICE("/v1/regions"), "regions"), "name",
              "region");
}

static void add_quota(struct collector *collector)
{
    struct buffer target;

    buffer_init(&target, 0);
    buffer_append_slice(&target, SLICE("/v1/limits?key="));
    target_encode(&target, collector->name);
    copy_item(collector, first_of(collector, buffer_slice(&target), "quotas"), "consumer",
              "quota");
    buffer_deinit(&target);
}

/* Whether `object` is "KIND/NAME", or a part of it such as "service/NAME@REGION". */
static bool is_about(struct slice object, const char *kind, struct slice name)
{
    struct slice prefix;

    if (!slice_next(&object, '/', &prefix) ||
        !slice_equal_nocase(prefix, slice_from_string(kind)) ||
        !slice_starts_with(object, name))
        return false;
    return object.size == name.size || strchr("@/", object.data[name.size]) != NULL;
}

static void add_findings(struct collector *collector)
{
    struct value *findings = new_entry(collector, "findings", VALUE_LIST);

    for (const struct value *item = first_of(collector, SLICE("/v1/doctor"), "findings");
         item != NULL; item = item->next)
        if (collector->kind == KIND_CLUSTER ||
            is_about(value_text(item, "object"), kind_name(collector->kind),
                     collector->name))
            append_copy(collector->arena, findings, item);
}

static bool has_state_on_nodes(enum kind kind)
{
    return kind == KIND_SERVICE || kind == KIND_ROUTE || kind == KIND_LISTENER ||
           kind == KIND_CERTIFICATE || kind == KIND_JWKS || kind == KIND_WEBHOOK;
}

int describe_add_status(const struct invocation *invocation, enum kind kind,
                        struct admin_reply *resource)
{
    struct collector collector = {
        .arena = &resource->arena,
        .kind = kind,
        .name = value_text(value_get(resource->root, "metadata"), "name"),
        .status = value_get(resource->root, "status")};
    struct invocation brief = *invocation;

    if (collector.status == NULL) {
        collector.status = value_new(collector.arena, VALUE_MAP);
        if (collector.status == NULL || resource->root == NULL)
            return fail(GW_FAILED, "gwctl cluster status", "could not read the response");
        value_set(resource->root, SLICE("status"), collector.status);
    }
    if (!brief.has_timeout)
        brief.timeout_ms = NODE_TIMEOUT_MS;
    const int exit_code = client_open(&brief, &collector.client);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (has_state_on_nodes(kind))
        add_nodes(&collector);
    if (kind == KIND_REGION)
        add_region(&collector);
    if (kind == KIND_CONSUMER)
        add_quota(&collector);
    add_findings(&collector);
    client_close(collector.client);
    return EXIT_OK;
}

/* ---- printing ---- */

static struct slice text_of(const struct value *value)
{
    return value->type == VALUE_SCALAR ? value->text : SLICE("-");
}

/* "routeBreaker" becomes "ROUTE-BREAKER". */
static void write_heading(struct slice key, char out[32])
{
    size_t size = 0;

    for (size_t i = 0; i < key.size && size < 30; i++) {
        if (isupper((unsigned char)key.data[i]))
            out[size++] = '-';
        out[size++] = (char)toupper((unsigned char)key.data[i]);
    }
    out[size] = '\0';
}

/* Prints a list of maps that all have the same keys. */
static void print_table(const struct value *list)
{
    char texts[OUTPUT_COLUMNS][32];
    const char *headings[OUTPUT_COLUMNS] = {" "}; /* an empty first column indents */
    struct output_table table;
    size_t columns = 1;

    for (const struct value *cell = list->first->first;
         cell != NULL && columns < OUTPUT_COLUMNS; cell = cell->next, columns++) {
        write_heading(cell->key, texts[columns]);
        headings[columns] = texts[columns];
    }
    output_table_init(&table, headings, columns);
    for (const struct value *row = list->first; row != NULL; row = row->next) {
        const struct value *cell = row->first;
        output_cell(&table, SLICE(" "));
        for (size_t i = 1; i < columns; i++, cell = cell == NULL ? NULL : cell->next)
            output_cell(&table, cell == NULL ? SLICE("-") : text_of(cell));
    }
    output_table_print(&table);
}

static void print_entries(const struct value *entry)
{
    for (; entry != NULL; entry = entry->next) {
        if (entry->type == VALUE_SCALAR) {
            printf("   %.*s: %.*s\n", SLICE_ARG(entry->key),
                   SLICE_ARG(terminal_line(entry->text)));
        } else if (entry->first != NULL && entry->first->type == VALUE_MAP) {
            print_table(entry);
        } else if (entry->first != NULL) {
            printf("   %.*s:", SLICE_ARG(entry->key));
            for (const struct value *item = entry->first; item != NULL; item = item->next)
                printf(" %.*s", SLICE_ARG(terminal_line(text_of(item))));
            printf("\n");
        }
    }
}

/* Compares two values and the siblings that follow them. */
static bool are_equal(const struct value *a, const struct value *b)
{
    for (; a != NULL && b != NULL; a = a->next, b = b->next)
        if (a->type != b->type || !slice_equal(a->key, b->key) ||
            !slice_equal(a->text, b->text) || !are_equal(a->first, b->first))
            return false;
    return a == b;
}

/* Compares everything after the node's name, which includes its region. */
static bool have_same_state(const struct value *a, const struct value *b)
{
    return are_equal(value_get(a, "region"), value_get(b, "region"));
}

/* The nodes of a region that report the same state are printed once. */
static void print_nodes(const struct value *nodes)
{
    for (const struct value *node = nodes->first; node != NULL; node = node->next) {
        const struct value *region = value_get(node, "region"), *other = nodes->first;
        while (!have_same_state(other, node))
            other = other->next;
        if (other != node || region == NULL)
            continue;
        printf("\nstatus in region %.*s on %.*s", SLICE_ARG(text_of(region)),
               SLICE_ARG(value_text(node, "node")));
        for (other = node->next; other != NULL; other = other->next)
            if (have_same_state(other, node))
                printf(", %.*s", SLICE_ARG(value_text(other, "node")));
        printf(":\n");
        print_entries(region->next);
    }
}

void describe_print_status(const struct value *status)
{
    const struct value *findings = value_get(status, "findings");

    for (const struct value *entry = status->first; entry != NULL; entry = entry->next) {
        if (slice_equal(entry->key, SLICE("nodes"))) {
            print_nodes(entry);
        } else if (slice_equal(entry->key, SLICE("region")) ||
                   slice_equal(entry->key, SLICE("quota"))) {
            printf("\n%.*s status:\n", SLICE_ARG(entry->key));
            print_entries(entry->first);
        } else if (slice_equal(entry->key, SLICE("error"))) {
            printf("\nthe status is incomplete: %.*s\n",
                   SLICE_ARG(terminal_line(entry->text)));
        }
    }
    if (findings != NULL && findings->first != NULL)
        printf("\n");
    findings_print(stdout, findings, true);
}
