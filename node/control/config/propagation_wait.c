/* With `?wait=MS`, the response to a write is delayed until all live nodes serve the
 * change. `&waitFor=region` limits that to one region.
 *
 * The set of nodes is fixed at the time of the write. A node that was already down causes
 * no delay. A node that fails during the wait is still waited for, and is reported as a
 * laggard at the timeout. The change is committed in either case. */
#include "node/control/config/propagation_wait.h"

#include "node/control/cluster/members.h"
#include "node/control/core/request.h"

#define WAIT_MAX_MS 60000

struct propagation_state {
    struct list_link
        laggards; /* struct request: waiting for other nodes to serve a revision */
};

static struct propagation_state *propagation_state(const struct control *control);

bool propagation_wait_read(struct request *request)
{
    struct slice text;

    if (!request_query(request, "wait", &text))
        return true;
    if (!slice_parse_u64(text, &request->wait_ms)) {
        request_fail(request, GW_MALFORMED,
                     "invalid wait '%.*s': expected a number of milliseconds",
                     SLICE_ARG(text));
        return false;
    }
    if (request->wait_ms > WAIT_MAX_MS)
        request->wait_ms = WAIT_MAX_MS;
    if (!request_query(request, "waitFor", &text) || slice_equal(text, SLICE("all")))
        return true;
    if (!slice_equal(text, SLICE("region"))) {
        request_fail(request, GW_MALFORMED,
                     "invalid waitFor '%.*s': expected region or all", SLICE_ARG(text));
        return false;
    }
    if (request_query(request, "region", &request->wait_region))
        return true;
    /* The region is that of the node that received the request. It is forwarded with it. */
    request->wait_region =
        arena_copy(&request->arena, slice_from_string(request->control->region));
    request->query = arena_printf(&request->arena, "%.*s&region=%s",
                                  SLICE_ARG(request->query), request->control->region);
    return true;
}

static bool is_waited_for(const struct member_line *line, struct slice region)
{
    if (!line->is_reachable || line->node == NULL || nodes_is_witness(line->node))
        return false;
    return region.size == 0 || slice_equal(slice_from_string(line->node->region), region);
}

static const struct member_line *line_of(const struct member_list *list, uint64_t id)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->lines[i].id == id)
            return &list->lines[i];
    }
    return NULL; /* the node was removed meanwhile */
}

/* Returns the names of the nodes that do not serve the revision, as "us-1, ap-1". */
static struct slice name_laggards(struct request *request, const struct member_list *list)
{
    struct slice names = {0};

    for (size_t i = 0; i < request->awaited_count; i++) {
        const struct member_line *line = line_of(list, request->awaited[i]);
        if (line == NULL || line->node == NULL ||
            (line->has_status && line->served >= request->wait_revision))
            continue;
        names = names.size == 0
                    ? arena_copy(&request->arena, slice_from_string(line->node->name))
                    : arena_printf(&request->arena, "%.*s, %s", SLICE_ARG(names),
                                   line->node->name);
    }
    return names;
}

static bool all_serve(const struct request *request, const struct member_list *list)
{
    for (size_t i = 0; i < request->awaited_count; i++) {
        const struct member_line *line = line_of(list, request->awaited[i]);
        if (line != NULL && (!line->has_status || line->served < request->wait_revision))
            return false;
    }
    return true;
}

static void propagation_wait_check(struct control *control)
{
    struct list_link ready;
    struct list_link *first;
    struct member_list list;

    if (list_is_empty(&propagation_state(control)->laggards))
        return;
    members_gather(control, &list);
    list_init(&ready);
    list_each (&propagation_state(control)->laggards, link) {
        struct request *request = container_of(link, struct request, lag_link);
        if (all_serve(request, &list) || control_now_ms(control) >= request->deadline_ms) {
            list_remove(link);
            list_append(&ready, link);
        }
    }
    while ((first = list_take_first(&ready)) != NULL) {
        struct request *request = container_of(first, struct request, lag_link);
        request->laggards = name_laggards(request, &list);
        request->next(request);
    }
}

void propagation_wait_start(struct request *request, uint64_t revision, request_fn next)
{
    struct control *control = request->control;
    struct member_list list;

    if (request->wait_ms != 0)
        request->awaited = arena_zalloc(&request->arena, PEER_MAX * sizeof(uint64_t));
    if (request->awaited == NULL) {
        next(request);
        return;
    }
    members_gather(control, &list);
    for (size_t i = 0; i < list.count; i++) {
        if (is_waited_for(&list.lines[i], request->wait_region))
            request->awaited[request->awaited_count++] = list.lines[i].id;
    }
    request->next = next;
    request->wait_revision = revision;
    request->deadline_ms = control_now_ms(control) + request->wait_ms;
    list_append(&propagation_state(control)->laggards, &request->lag_link);
    propagation_wait_check(control);
}

static enum result on_open(struct control *control, struct error *err)
{
    (void)err;
    list_init(&propagation_state(control)->laggards);
    return GW_OK;
}

static void on_tick(struct control *control, uint64_t now_ms)
{
    (void)now_ms;
    propagation_wait_check(control);
}

static struct control_module propagation_wait_module = {
    .name = "propagation_wait",
    .order = ORDER_PROPAGATION_WAIT,
    .state_size = sizeof(struct propagation_state),
    .open = on_open,
    .tick = on_tick,
    .after_view = propagation_wait_check,
    .on_served = propagation_wait_check,
};
CONTROL_MODULE(propagation_wait_module);

static struct propagation_state *propagation_state(const struct control *control)
{
    return control_module_state(control, &propagation_wait_module);
}
