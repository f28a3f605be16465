/* In a status message, "findings" is [more, [[severity, condition, object, fact, next],
 * ...]]. Nodes of older versions skip the key. */
#include "node/control/doctor/findings.h"

#include "base/time.h"
#include "base/unpack.h"
#include "node/control/core/node_status.h"
#include "node/control/doctor/findings_state.h"

#include <stdio.h>
#include <stdlib.h>

#define STATUS_KEY         "findings"
#define FIELDS_PER_FINDING 5
#define STATUS_OVERHEAD    32 /* bytes for the key and the array headers */
#define REUSE_FACTOR       50
#define REUSE_MAX_US       900000

static void run_cluster_checks(struct findings *findings)
{
#define CLUSTER_CHECK(function) function(findings);
#define NODE_CHECK(function)
#include "node/control/doctor/findings_checks.h"
#undef CLUSTER_CHECK
#undef NODE_CHECK
}

static void run_node_checks(struct findings *findings)
{
#define CLUSTER_CHECK(function)
#define NODE_CHECK(function) function(findings);
#include "node/control/doctor/findings_checks.h"
#undef CLUSTER_CHECK
#undef NODE_CHECK
}

static int by_severity(const void *a, const void *b)
{
    const struct finding *left = a, *right = b;
    const int order = strcmp(left->object, right->object);

    if (left->severity != right->severity)
        return (int)left->severity - (int)right->severity;
    return order != 0 ? order : strcmp(left->fact, right->fact);
}

static struct findings *findings_new(struct control *control)
{
    struct findings *findings = calloc(1, sizeof *findings);

    if (findings == NULL)
        return NULL;
    findings->control = control;
    members_gather(control, &findings->members);
    return findings;
}

static void pack_finding(struct buffer *out, const struct finding *finding)
{
    pack_array(out, FIELDS_PER_FINDING);
    pack_u64(out, finding->severity);
    pack_text(out, slice_from_string(finding->condition));
    pack_text(out, slice_from_string(finding->object));
    pack_text(out, slice_from_string(finding->fact));
    pack_text(out, slice_from_string(finding->next));
}

/* A status message is sent for each revision, and the node checks can take milliseconds. So
 * their result is reused for REUSE_FACTOR times as long as they took. NULL: no memory. */
static const struct findings *own_findings(struct control *control)
{
    struct findings_state *state = findings_state(control);
    const uint64_t began_us = time_monotonic_us();

    if (state->own != NULL && began_us < state->own_until_us)
        return state->own;
    free(state->own);
    state->own = findings_new(control);
    if (state->own == NULL || node_status_awaits_first_contact(control))
        return state->own;
    run_node_checks(state->own);
    qsort(state->own->items, state->own->count, sizeof state->own->items[0], by_severity);
    const uint64_t reuse_us = (time_monotonic_us() - began_us) * REUSE_FACTOR;
    state->own_until_us = began_us + (reuse_us < REUSE_MAX_US ? reuse_us : REUSE_MAX_US);
    return state->own;
}

/* Appends the keys to this node's status message. Call it last: it fills only the space
 * that is left. */
static void findings_pack(struct control *control, struct buffer *status)
{
    const struct findings *findings = own_findings(control);
    size_t count = 0, size = 0;
    struct buffer items;

    buffer_init(&items, 0);
    for (; findings != NULL && count < findings->count; count++, size = items.size) {
        pack_finding(&items, &findings->items[count]);
        if (items.failed || status->size + items.size + STATUS_OVERHEAD > status->limit)
            break;
    }
    pack_text(status, SLICE(STATUS_KEY));
    pack_array(status, 2);
    pack_u64(status, findings == NULL ? 0 : findings->more + findings->count - count);
    pack_array(status, count);
    if (size > 0)
        buffer_append(status, items.data, size);
    buffer_deinit(&items);
}

static bool read_text(struct unpack_reader *reader, char *out, size_t size)
{
    struct slice text;

    if (!unpack_read_string(reader, &text))
        return false;
    snprintf(out, size, "%.*s", SLICE_ARG(text));
    return true;
}

static void add_reported(struct findings *findings, uint64_t node_id)
{
    struct finding finding = {.reporters = findings->reporter};
    uint64_t more, severity;
    struct unpack_reader reader;
    size_t count;

    if (!peer_status_find(findings->control, node_id, SLICE(STATUS_KEY), &reader) ||
        !unpack_open_array(&reader, 2) || !unpack_read_u64(&reader, &more) ||
        !unpack_read_array(&reader, &count))
        return;
    findings->more += more;
    for (; count > 0; count--) {
        if (!unpack_open_array(&reader, FIELDS_PER_FINDING) ||
            !unpack_read_u64(&reader, &severity) || severity >= SEVERITY_COUNT ||
            !read_text(&reader, finding.condition, sizeof finding.condition) ||
            !read_text(&reader, finding.object, sizeof finding.object) ||
            !read_text(&reader, finding.fact, sizeof finding.fact) ||
            !read_text(&reader, finding.next, sizeof finding.next))
            return;
        finding.severity = (enum severity)severity;
        findings_insert(findings, &finding);
    }
}

struct findings *findings_collect(struct control *control)
{
    struct findings *findings = findings_new(control);

    if (findings == NULL)
        return NULL;
    if (node_status_awaits_first_contact(control)) {
        doctor_report_no_contact(findings);
        return findings;
    }
    if (member_problems_report_own_clone(findings))
        return findings;
    run_cluster_checks(findings);
    for (size_t i = 0; i < findings->members.count; i++) {
        const struct member_line *line = &findings->members.lines[i];
        findings->reporter = (struct member_set){0};
        member_set_add(&findings->reporter, i);
        if (line->id == control->options.identity.node_id)
            run_node_checks(findings);
        else if (line->is_reachable)
            add_reported(findings, line->id);
    }
    qsort(findings->items, findings->count, sizeof findings->items[0], by_severity);
    return findings;
}

/* A node that lags, or that recently reached a limit, is busy and not impaired. */
static bool degrades(const struct finding *finding)
{
    if (finding->severity != SEVERITY_WARNING)
        return finding->severity == SEVERITY_CRITICAL;
    return strcmp(finding->condition, "clock_skew") == 0 ||
           (slice_starts_with(slice_from_string(finding->object), SLICE("node/")) &&
            strcmp(finding->condition, "node_lagging") != 0 &&
            strcmp(finding->condition, "limit_reached") != 0);
}

const char *findings_health(const struct findings *findings)
{
    if (strcmp(findings->members.health, "ok") != 0)
        return findings->members.health;
    for (size_t i = 0; i < findings->count; i++)
        if (degrades(&findings->items[i]))
            return "degraded";
    return "ok";
}

const char *findings_severity_name(enum severity severity)
{
    static const char *const names[SEVERITY_COUNT] = {"critical", "warning", "notice"};

    return names[severity];
}

static void emit_finding(struct json_writer *writer, const struct findings *findings,
                         const struct finding *finding)
{
    json_write_object(writer);
    json_write_text(writer, "severity",
                    slice_from_string(findings_severity_name(finding->severity)));
    json_write_text(writer, "object", slice_from_string(finding->object));
    json_write_text(writer, "fact", slice_from_string(finding->fact));
    json_write_text(writer, "next", slice_from_string(finding->next));
    json_write_text(writer, "condition", slice_from_string(finding->condition));
    json_write_key(writer, "nodes");
    json_write_array(writer);
    for (size_t i = 0; i < findings->members.count; i++)
        if (member_set_has(&finding->reporters, i) &&
            findings->members.lines[i].node != NULL)
            json_write_cstring(writer, findings->members.lines[i].node->name);
    json_write_array_end(writer);
    json_write_object_end(writer);
}

void findings_emit(struct json_writer *writer, const struct findings *findings)
{
    json_write_key(writer, "findings");
    json_write_array(writer);
    for (size_t i = 0; i < findings->count; i++)
        emit_finding(writer, findings, &findings->items[i]);
    json_write_array_end(writer);
    json_write_key(writer, "more");
    json_write_u64(writer, findings->more);
}

static void on_deinit(struct control *control)
{
    struct findings_state *state = findings_state(control);

    free(state->own);
    free(state->review.findings);
    stored_review_deinit(&state->review.stored);
    findings_scan_deinit(&state->services);
}

static struct control_module findings_module = {
    .name = "findings",
    .order = ORDER_FINDINGS,
    .state_size = sizeof(struct findings_state),
    .pack_status = findings_pack,
    .status_keys = 1,
    .deinit = on_deinit,
};
CONTROL_MODULE(findings_module);

struct findings_state *findings_state(const struct control *control)
{
    return control_module_state(control, &findings_module);
}
