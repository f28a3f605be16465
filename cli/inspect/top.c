/* gwctl top: live traffic by node, route and service. Each endpoint is polled for its own
 * counters, and rates come from the difference between two polls. Routes and services are
 * summed over the nodes that respond. Latencies are interpolated within histogram buckets,
 * which limits their precision. */
#include "base/cluster/cluster_size.h"
#include "base/table.h"
#include "cli/core/client.h"
#include "cli/core/output.h"
#include "cli/core/terminal.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define NODES_MAX CLUSTER_MEMBERS_MAX
#define SHOWN     10 /* the busiest routes and services */
#define BUCKETS   14
#define ONCE_US   1000000
#define PAUSE_US  2000000

/* Upper bounds of the buckets. Longer durations count as the last bound. */
static const double bounds_ms[BUCKETS] = {1,   2.5, 5,    10,   25,   50,    100,
                                          250, 500, 1000, 2500, 5000, 10000, 10000};

struct flow {
    struct slice name, region;
    double requests, failed; /* per second */
    double durations[BUCKETS];
};

struct flows {
    struct flow *items; /* in the arena */
    size_t count, capacity;
    struct table by_name; /* name -> index + 1 */
};

struct view {
    struct arena arena;
    struct flows nodes, routes, services;
};

static uint64_t number(const struct value *map, const char *key)
{
    uint64_t value = 0;
    slice_parse_u64(value_text(map, key), &value);
    return value;
}

/* ---- rates ---- */

static struct flow *flow_of(struct view *view, struct flows *flows, struct slice name)
{
    size_t place = (size_t)(uintptr_t)table_get(&flows->by_name, name);

    if (place > 0)
        return &flows->items[place - 1];
    if (flows->count == flows->capacity) {
        size_t capacity = flows->capacity == 0 ? 64 : 2 * flows->capacity;
        struct flow *items = arena_zalloc(&view->arena, capacity * sizeof *items);
        if (items == NULL)
            return NULL;
        if (flows->count > 0)
            memcpy(items, flows->items, flows->count * sizeof *items);
        flows->items = items;
        flows->capacity = capacity;
    }
    struct flow *flow = &flows->items[flows->count];
    flow->name = arena_copy(&view->arena, name);
    if (!table_put(&flows->by_name, flow->name, (void *)(uintptr_t)(flows->count + 1)))
        return NULL;
    flows->count++;
    return flow;
}

/* The counters of a restarted node start from 0. */
static double delta(uint64_t now, uint64_t before)
{
    return (double)(now >= before ? now - before : now);
}

static void add(struct flow *flow, const struct value *now, const struct value *before,
                double seconds)
{
    const struct value *new = value_get(now, "durations"), *old;
    const struct value *item = new == NULL ? NULL : new->first;

    old = value_get(before, "durations");
    old = old == NULL ? NULL : old->first;
    flow->requests += delta(number(now, "requests"), number(before, "requests")) / seconds;
    flow->failed += delta(number(now, "failed"), number(before, "failed")) / seconds;
    for (size_t i = 0; i < BUCKETS && item != NULL; i++, item = item->next) {
        uint64_t count = 0, was = 0;
        slice_parse_u64(item->text, &count);
        if (old != NULL)
            slice_parse_u64(old->text, &was);
        flow->durations[i] += delta(count, was) / seconds;
        old = old == NULL ? NULL : old->next;
    }
}

/* Rows keep their order between polls, so both lists are walked together. */
static void add_all(struct view *view, struct flows *flows, struct flow *node,
                    const char *key, const struct value *now, const struct value *before,
                    double seconds)
{
    const struct value *list = value_get(now, key), *old = value_get(before, key);
    const struct value *was = old == NULL ? NULL : old->first;

    for (const struct value *item = list == NULL ? NULL : list->first; item != NULL;
         item = item->next) {
        bool is_same =
            was != NULL && slice_equal(value_text(item, "name"), value_text(was, "name"));
        struct flow *flow = flow_of(view, flows, value_text(item, "name"));
        if (flow != NULL)
            add(flow, item, is_same ? was : NULL, seconds);
        if (node != NULL)
            add(node, item, is_same ? was : NULL, seconds);
        was = was == NULL ? NULL : was->next;
    }
}

static void add_node(struct view *view, const struct value *now, const struct value *before)
{
    struct flow *node = flow_of(view, &view->nodes, value_text(now, "node"));
    double seconds = delta(number(now, "atMs"), number(before, "atMs")) / 1000;

    if (node == NULL)
        return;
    node->region = arena_copy(&view->arena, value_text(now, "region"));
    if (seconds <= 0)
        return;
    add_all(view, &view->routes, node, "routes", now, before, seconds);
    add_all(view, &view->services, NULL, "services", now, before, seconds);
}

/* ---- output ---- */

static int compare_flows(const void *a, const void *b)
{
    const struct flow *one = a, *other = b;

    if (one->requests != other->requests)
        return one->requests < other->requests ? 1 : -1;
    return slice_compare(one->name, other->name);
}

static double quantile(const struct flow *flow, double share)
{
    double all = 0, below = 0;

    for (size_t i = 0; i < BUCKETS; i++)
        all += flow->durations[i];
    for (size_t i = 0; i < BUCKETS && all > 0; i++) {
        double from = i == 0 ? 0 : bounds_ms[i - 1], in = flow->durations[i];
        if (in > 0 && below + in >= share * all)
            return from + (bounds_ms[i] - from) * (share * all - below) / in;
        below += in;
    }
    return 0;
}

static void emit_decimal(struct json_writer *writer, const char *key, double value)
{
    char text[40];
    int size = snprintf(text, sizeof text, "%.1f", value);

    json_write_key(writer, key);
    json_write_raw(writer, slice_of(text, (size_t)size));
}

/* Emits the service's first breaker that is not closed, as "open@eu". */
static void emit_breaker(struct json_writer *writer, struct slice service,
                         const struct value *breakers)
{
    char text[160] = "closed";

    for (const struct value *item = breakers == NULL ? NULL : breakers->first; item != NULL;
         item = item->next) {
        if (!slice_equal(value_text(item, "service"), service) ||
            slice_equal(value_text(item, "state"), SLICE("closed")))
            continue;
        snprintf(text, sizeof text, "%.*s@%.*s", SLICE_ARG(value_text(item, "state")),
                 SLICE_ARG(value_text(item, "region")));
        break;
    }
    json_write_key(writer, "breaker");
    json_write_cstring(writer, text);
}

static void emit_flows(struct json_writer *writer, const char *key, struct flows *flows,
                       size_t shown, const struct value *breakers)
{
    bool are_nodes = strcmp(key, "nodes") == 0, are_services = strcmp(key, "services") == 0;

    if (flows->count > 1 && !are_nodes)
        qsort(flows->items, flows->count, sizeof *flows->items, compare_flows);
    json_write_key(writer, key);
    json_write_array(writer);
    for (size_t i = 0; i < flows->count && i < shown; i++) {
        const struct flow *flow = &flows->items[i];
        json_write_object(writer);
        json_write_text(writer, "name", flow->name);
        if (are_nodes)
            json_write_text(writer, "region", flow->region);
        emit_decimal(writer, "perSecond", flow->requests);
        emit_decimal(writer, "failedPerSecond", flow->failed);
        emit_decimal(writer, "p50Ms", quantile(flow, 0.5));
        emit_decimal(writer, "p99Ms", quantile(flow, 0.99));
        if (are_services)
            emit_breaker(writer, flow->name, breakers);
        json_write_object_end(writer);
    }
    json_write_array_end(writer);
}

static void print_table(const struct value *root, const char *key, const char *heading,
                        const char *more, const char *more_heading)
{
    const char *const headings[] = {heading,  "REQ/S",  "FAILED/S",
                                    "P50-MS", "P99-MS", more_heading};
    const char *const keys[] = {"name",  "perSecond", "failedPerSecond",
                                "p50Ms", "p99Ms",     more};
    const struct value *list = value_get(root, key);
    size_t columns = more == NULL ? 5 : 6;
    struct output_table table;

    output_table_init(&table, headings, columns);
    for (const struct value *item = list == NULL ? NULL : list->first; item != NULL;
         item = item->next)
        for (size_t i = 0; i < columns; i++)
            output_cell(&table, value_text(item, keys[i]));
    output_table_print(&table);
}

static void show(const struct invocation *invocation, struct view *view,
                 const struct value *breakers, bool is_once)
{
    struct error err = ERROR_NONE;
    struct buffer text;
    struct json_writer writer;

    buffer_init(&text, 0);
    json_writer_init(&writer, &text, false);
    json_write_object(&writer);
    emit_flows(&writer, "nodes", &view->nodes, NODES_MAX, NULL);
    emit_flows(&writer, "routes", &view->routes, SHOWN, NULL);
    emit_flows(&writer, "services", &view->services, SHOWN, breakers);
    json_write_object_end(&writer);
    const struct value *root = json_read(&view->arena, buffer_slice(&text), &err);
    if (root != NULL && !output_tree(invocation, root)) {
        if (!is_once && isatty(STDOUT_FILENO))
            terminal_control(STDOUT_FILENO, "\033[H\033[J");
        print_table(root, "nodes", "NODE", "region", "REGION");
        printf("\n");
        print_table(root, "routes", "ROUTE", NULL, NULL);
        printf("\n");
        print_table(root, "services", "SERVICE", "breaker", "BREAKER");
    }
    buffer_deinit(&text);
}

/* ---- polling ---- */

struct source {
    struct client *client;
    struct admin_reply last;
    bool has_last;
};

static bool fetch(struct client *client, struct slice target,
                  struct admin_reply *ret_response, struct error *err)
{
    const struct admin_request request = {.method = "GET", .target = target};

    if (client_request(client, &request, ret_response, err) != GW_OK)
        return false;
    if (ret_response->status < 300 && ret_response->root != NULL)
        return true;
    error_set(err, ret_response->status == 404 ? GW_NOT_FOUND : GW_FAILED,
              "a node responded with status %d to '%.*s'", ret_response->status,
              SLICE_ARG(target));
    admin_reply_free(ret_response);
    return false;
}

/* Returns how many nodes responded. Adds the traffic since the last poll to `view`, if
 * given. */
static size_t poll_nodes(struct source *sources, size_t count, struct view *view,
                         struct error *err)
{
    size_t responding = 0;

    for (size_t i = 0; i < count; i++) {
        struct admin_reply now;
        if (!fetch(sources[i].client, SLICE("/v1/traffic"), &now, err))
            continue;
        responding++;
        if (sources[i].has_last) {
            if (view != NULL)
                add_node(view, now.root, sources[i].last.root);
            admin_reply_free(&sources[i].last);
        }
        sources[i].last = now;
        sources[i].has_last = true;
    }
    return responding;
}

static int refresh(const struct invocation *invocation, struct source *sources,
                   size_t count, bool is_once)
{
    struct view view = {0};
    struct admin_reply breakers;
    struct error err = ERROR_NONE;
    bool has_breakers = false;

    arena_init(&view.arena, 0, 0);
    table_init(&view.nodes.by_name);
    table_init(&view.routes.by_name);
    table_init(&view.services.by_name);
    size_t responding = poll_nodes(sources, count, &view, &err);
    for (size_t i = 0; i < count && responding > 0 && !has_breakers; i++)
        has_breakers = fetch(sources[i].client, SLICE("/v1/breakers?consistency=stale"),
                             &breakers, &err);
    if (responding > 0)
        show(invocation, &view, has_breakers ? value_get(breakers.root, "breakers") : NULL,
             is_once);
    if (has_breakers)
        admin_reply_free(&breakers);
    table_deinit(&view.nodes.by_name);
    table_deinit(&view.routes.by_name);
    table_deinit(&view.services.by_name);
    arena_deinit(&view.arena);
    return responding > 0 ? EXIT_OK : fail_error(&err, "gwctl cluster status");
}

static int run_top(struct invocation *invocation)
{
    const bool is_once = option_value(invocation, "--once") != NULL;
    struct source sources[NODES_MAX] = {{0}};
    struct error err = ERROR_NONE;
    int exit_code = EXIT_OK;
    size_t count = 0;

    for (; count < NODES_MAX; count++) {
        exit_code = client_open(invocation, &sources[count].client);
        if (exit_code != EXIT_OK)
            break;
        if (!client_select_endpoint(sources[count].client, count)) {
            client_close(sources[count].client);
            break;
        }
    }
    if (exit_code == EXIT_OK && poll_nodes(sources, count, NULL, &err) == 0)
        exit_code = fail_error(
            &err, "check the endpoint, and that gwd is running: gwctl -e unix:PATH …");
    while (exit_code == EXIT_OK) {
        usleep(is_once ? ONCE_US : PAUSE_US);
        exit_code = refresh(invocation, sources, count, is_once);
        if (is_once || fflush(stdout) != 0)
            break;
    }
    for (size_t i = 0; i < count; i++) {
        if (sources[i].has_last)
            admin_reply_free(&sources[i].last);
        client_close(sources[i].client);
    }
    return exit_code;
}

static const struct option top_options[] = {
    {"--once", 0, NULL, "Measure for one second, print and exit."},
    {0},
};

static const struct command commands[] = {
    {.words = "top",
     .summary = "Show the live traffic of the given nodes, by route and service.",
     .options = top_options,
     .run = run_top},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_INSPECT, 60);
