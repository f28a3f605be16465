/* Paged lists. The first page fixes the revision, and the node rebuilds that revision from
 * its history for the others. A failed allocation ends gwctl (main.c), so none is checked
 * here. */
#include "cli/core/pages.h"

#include "cli/core/progress.h"

#define PAGE_OBJECTS 5000
#define PAGE_BYTES   (4u << 20)
#define STARTS_MAX   3
#define HTTP_GONE    410

struct position {
    size_t limit, count;
    unsigned starts;
    char revision[24];
    char after[RESOURCE_KEY_MAX]; /* empty: at the start */
    bool is_done;
};

static void add_parameter(struct buffer *target, const char *key, const char *value)
{
    if (value == NULL || value[0] == '\0')
        return;
    buffer_printf(target, "&%s=", key);
    target_encode(target, slice_from_string(value));
}

static void write_target(struct buffer *target, const struct invocation *invocation,
                         const struct pages_query *query, const struct position *position)
{
    buffer_printf(target, "/v1/resources/%s?limit=%zu&maxBytes=%u",
                  query->kind == KIND_NONE ? "all" : kind_key(query->kind), position->limit,
                  PAGE_BYTES);
    if (invocation->stale)
        add_parameter(target, "consistency", "stale");
    if (query->view != NULL)
        add_parameter(target, query->view, "true");
    /* An empty value is sent too, so that the node validates it. */
    if (query->selector != NULL) {
        buffer_append_slice(target, SLICE("&selector="));
        target_encode(target, slice_from_string(query->selector));
    }
    if (query->revision != NULL) {
        buffer_append_slice(target, SLICE("&revision="));
        target_encode(target, slice_from_string(query->revision));
    } else if (position->after[0] != '\0') {
        add_parameter(target, "revision", position->revision);
    }
    add_parameter(target, "continue", position->after);
}

/* Checks a page and moves the position past it. */
static int advance(struct position *position, const struct value *page)
{
    const struct value *items = value_get(page, "items");
    const struct slice revision = value_text(page, "revision");
    const struct slice after = value_text(page, "continue");

    if (items == NULL || items->type != VALUE_LIST || revision.size == 0 ||
        revision.size >= sizeof position->revision ||
        after.size >= sizeof position->after ||
        (after.size > 0 && slice_equal(after, slice_from_string(position->after))))
        return fail(GW_FAILED, "check the endpoint",
                    "invalid response: not a page of a list");
    if (position->after[0] != '\0' &&
        !slice_equal(revision, slice_from_string(position->revision)))
        return fail(GW_FAILED, "run the command again",
                    "invalid response: a page is of revision '%.*s', expected '%s'",
                    SLICE_ARG(revision), position->revision);
    snprintf(position->revision, sizeof position->revision, "%.*s", SLICE_ARG(revision));
    snprintf(position->after, sizeof position->after, "%.*s", SLICE_ARG(after));
    position->count += items->count;
    position->is_done = after.size == 0;
    return EXIT_OK;
}

static int start_again(struct position *position)
{
    if (++position->starts == STARTS_MAX)
        return fail(GW_CONFLICT, "try again, or keep more history (Cluster spec.history)",
                    "the list's revision left the history before its last page, %d times: "
                    "the configuration changes too quickly",
                    STARTS_MAX);
    position->after[0] = '\0';
    position->count = 0;
    return EXIT_OK;
}

int pages_read(const struct invocation *invocation, const struct pages_query *query,
               pages_fn take, void *owner)
{
    struct position position = {.limit = PAGE_OBJECTS};
    struct client *client = NULL;
    struct buffer target;

    int exit_code = client_open(invocation, &client);
    buffer_init(&target, 0);
    while (exit_code == EXIT_OK && !position.is_done) {
        const bool is_first = position.after[0] == '\0';
        struct error err = ERROR_NONE;
        struct admin_reply page;

        buffer_reset(&target);
        write_target(&target, invocation, query, &position);
        progress_show("reading the cluster's objects: %zu", position.count);
        const struct admin_request request = {.method = "GET",
                                              .target = buffer_slice(&target)};
        if (client_request_json(client, &request, &page, &err) != GW_OK) {
            /* Nodes of stored format 6 ignore maxBytes. */
            if (err.code == GW_TOO_LARGE && position.limit > 1)
                position.limit = (position.limit + 15) / 16;
            else
                exit_code = fail_error(&err, CLIENT_UNREACHABLE_ADVICE);
            continue;
        }
        if (page.status == HTTP_GONE && !is_first && query->revision == NULL)
            exit_code = start_again(&position);
        else if (page.status >= 300)
            exit_code = response_fail(invocation, &page);
        else if ((exit_code = advance(&position, page.root)) == EXIT_OK)
            exit_code = take(owner, &page, is_first);
        admin_reply_free(&page);
    }
    buffer_deinit(&target);
    client_close(client);
    return exit_code;
}

struct value *pages_copy(struct arena *arena, const struct value *value)
{
    struct value *copy = value_scalar(arena, value->text, value->quoted);

    copy->type = value->type;
    copy->is_number = value->is_number;
    copy->key = value->key.size > 0 ? arena_copy(arena, value->key) : SLICE("");
    for (const struct value *child = value->first; child != NULL; child = child->next)
        value_append(copy, pages_copy(arena, child));
    return copy;
}

void pages_merge(struct admin_reply *whole, const struct admin_reply *page, const char *key)
{
    struct value *list = value_get(whole->root, key);

    if (whole->root == NULL) {
        whole->status = page->status;
        whole->root = value_new(&whole->arena, VALUE_MAP);
        memcpy(whole->revision, page->revision, sizeof whole->revision);
        memcpy(whole->lag, page->lag, sizeof whole->lag);
    }
    for (const struct value *member = page->root->first; member != NULL;
         member = member->next) {
        if (slice_equal(member->key, SLICE("continue")))
            continue;
        struct value *copy = pages_copy(&whole->arena, member);
        if (list == NULL || !slice_equal(member->key, list->key)) {
            value_set(whole->root, copy->key, copy);
            continue;
        }
        for (struct value *item = copy->first, *next; item != NULL; item = next) {
            next = item->next;
            value_append(list, item);
        }
    }
}

static int collect(void *owner, const struct admin_reply *page, bool is_first)
{
    if (is_first) {
        admin_reply_free(owner);
        admin_reply_init(owner);
    }
    pages_merge(owner, page, "items");
    return EXIT_OK;
}

int pages_collect(const struct invocation *invocation, const struct pages_query *query,
                  struct admin_reply *ret_response)
{
    admin_reply_init(ret_response);
    const int exit_code = pages_read(invocation, query, collect, ret_response);
    if (exit_code != EXIT_OK)
        admin_reply_free(ret_response);
    return exit_code;
}

int pages_decode(const struct admin_reply *page, pages_resource_fn take, void *owner)
{
    int exit_code = EXIT_OK;

    for (const struct value *item = value_get(page->root, "items")->first;
         item != NULL && exit_code == EXIT_OK; item = item->next) {
        struct diagnostics diagnostics;
        diagnostics_init(&diagnostics);
        struct resource *resource = resource_decode(item, SLICE(""), 0, &diagnostics);
        if (resource == NULL)
            exit_code = fail(GW_FAILED, "use a gwctl that is as new as the nodes",
                             "cannot decode the cluster's '%.*s/%.*s': %.*s",
                             SLICE_ARG(value_text(item, "kind")),
                             SLICE_ARG(value_text(value_get(item, "metadata"), "name")),
                             SLICE_ARG(diagnostics_first(&diagnostics)));
        else
            exit_code = take(owner, item, resource);
        resource_unref(resource);
        diagnostics_deinit(&diagnostics);
    }
    return exit_code;
}

static int add_to_catalog(void *owner, const struct value *item, struct resource *resource)
{
    slice_parse_u64(value_text(value_get(item, "metadata"), "revision"),
                    &resource->mod_revision);
    return catalog_put(owner, resource) ? EXIT_OK
                                        : fail(GW_NO_MEMORY, NULL, "out of memory");
}

static int decode_page(void *owner, const struct admin_reply *page, bool is_first)
{
    struct catalog *catalog = owner;

    if (is_first)
        catalog_deinit(catalog);
    slice_parse_u64(value_text(page->root, "revision"), &catalog->revision);
    return pages_decode(page, add_to_catalog, catalog);
}

int pages_catalog(const struct invocation *invocation, const char *revision,
                  struct catalog *ret_catalog)
{
    catalog_init(ret_catalog);
    return pages_read(invocation,
                      &(struct pages_query){.kind = KIND_NONE, .revision = revision},
                      decode_page, ret_catalog);
}
