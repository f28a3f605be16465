/* /v1/cluster: the members and the leader. Any node responds from its own view, even
 * without a quorum. */
#include "node/control/cluster/quarantine.h"
#include "node/control/cluster/upgrade.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/node_status.h"
#include "node/control/doctor/doctor_api_types.h"
#include "node/control/doctor/findings.h"
#include "pki/base64.h"

#include <stdlib.h>

static void emit_leader(struct json_writer *writer, const struct control *control)
{
    const struct node_entry *leader = nodes_by_id(&control->nodes, control_leader(control));

    if (leader != NULL)
        json_write_cstring(writer, leader->name);
    else if (control_leader(control) != 0)
        json_write_u64_string(writer, control_leader(control));
    else
        json_write_null(writer);
}

static bool is_stale(const struct control *control)
{
    return control_leader(control) == 0;
}

/* Without a leader the response is this node's last known state, and a header gives its
 * age. */
static void reply(struct request *request)
{
    request->is_stale = is_stale(request->control);
    request->quarantined = quarantine_names(request);
    request_reply(request, 200, buffer_slice(&request->out));
}

static uint64_t revision_of(const struct control *control)
{
    return control->visible == NULL ? 0 : control->visible->catalog.revision;
}

static void emit_seal_key(struct json_writer *writer, const struct control *control)
{
    uint8_t key[SEAL_PUBLIC_SIZE];
    struct buffer text;

    seal_public_key(&control->key, key);
    buffer_init(&text, 256);
    base64_encode(&text, slice_of(key, sizeof key));
    json_write_string(writer, buffer_slice(&text));
    buffer_deinit(&text);
}

static void cluster_status(struct request *request)
{
    const struct control *control = request->control;
    struct findings *findings = findings_collect(request->control);
    struct json_writer writer;

    if (findings == NULL) {
        request_fail(request, GW_NO_MEMORY, "collect the findings");
        return;
    }
    const struct member_list *list = &findings->members;
    unsigned majority = list->voters / 2 + 1;
    json_writer_init(&writer, &request->out, false);
    json_write_object(&writer);
    json_write_key(&writer, "clusterId");
    json_write_cstring(&writer, control->options.identity.cluster_id);
    json_write_key(&writer, "revision");
    json_write_u64_string(&writer, revision_of(control));
    json_write_key(&writer, "term");
    json_write_u64(&writer, control->view == NULL ? 0 : control->view->replica.term);
    json_write_key(&writer, "leader");
    emit_leader(&writer, control);
    json_write_key(&writer, "health");
    json_write_cstring(&writer, findings_health(findings));
    json_write_key(&writer, "memberHealth");
    json_write_cstring(&writer, list->health);
    json_write_key(&writer, "quorum");
    json_write_object(&writer);
    json_write_key(&writer, "have");
    json_write_u64(&writer, list->have);
    json_write_key(&writer, "of");
    json_write_u64(&writer, list->voters);
    json_write_key(&writer, "tolerates");
    json_write_u64(&writer, list->have > majority ? list->have - majority : 0);
    json_write_object_end(&writer);
    json_write_key(&writer, "members");
    members_emit(&writer, list);
    json_write_key(&writer, "sealKey");
    emit_seal_key(&writer, control);
    /* An older leader cannot open a secret that names its owner. */
    if (request->rights.role == ADMIN_OPERATOR && upgrade_leader_knows(control, 7)) {
        json_write_key(&writer, "sealFor");
        json_write_string(&writer, rbac_operator_name(&request->rights));
    }
    json_write_key(&writer, "clusterName");
    json_write_cstring(&writer, control->nodes.cluster_name);
    json_write_key(&writer, "stale");
    json_write_bool(&writer, is_stale(control));
    findings_emit(&writer, findings);
    json_write_object_end(&writer);
    free(findings);
    reply(request);
}

static void cluster_members(struct request *request)
{
    const struct control *control = request->control;
    struct member_list list;
    struct json_writer writer;

    members_gather(control, &list);
    request_begin_own(request, &writer);
    json_write_key(&writer, "members");
    members_emit(&writer, &list);
    json_write_object_end(&writer);
    reply(request);
}

static void cluster_leader(struct request *request)
{
    const struct control *control = request->control;
    const struct node_entry *leader = nodes_by_id(&control->nodes, control_leader(control));
    struct json_writer writer;

    if (control_leader(control) == 0) {
        request_fail_no_quorum(request);
        return;
    }
    json_writer_init(&writer, &request->out, false);
    json_write_object(&writer);
    json_write_key(&writer, "id");
    json_write_u64_string(&writer, control_leader(control));
    json_write_key(&writer, "name");
    json_write_cstring(&writer, leader == NULL ? "" : leader->name);
    json_write_key(&writer, "term");
    json_write_u64(&writer, control->view->replica.term);
    json_write_object_end(&writer);
    request_reply(request, 200, buffer_slice(&request->out));
}

/* Findings do not make a node unready: a failed Service or an expired certificate is the
 * same on every node, and would take all of them out of the load balancer. */
static void reply_with_readiness(struct request *request)
{
    struct findings *findings = findings_collect(request->control);
    struct buffer why;
    struct slice rest, line;
    struct json_writer writer;

    buffer_init(&why, 4096);
    bool ready = control_is_ready(request->control, &why);
    json_writer_init(&writer, &request->out, false);
    json_write_object(&writer);
    json_write_key(&writer, "ready");
    json_write_bool(&writer, ready);
    json_write_key(&writer, "reasons");
    json_write_array(&writer);
    rest = buffer_slice(&why);
    while (slice_next(&rest, '\n', &line))
        json_write_string(&writer, line);
    json_write_array_end(&writer);
    json_write_key(&writer, "node");
    json_write_cstring(&writer, request->control->options.identity.name);
    if (findings != NULL)
        findings_emit(&writer, findings);
    json_write_object_end(&writer);
    free(findings);
    buffer_deinit(&why);
    request_reply(request, ready ? 200 : 503, buffer_slice(&request->out));
}

static void cluster_ready(struct request *request)
{
    request_at_node(request, reply_with_readiness);
}

#ifndef GW_COMMIT
#define GW_COMMIT "unknown"
#endif

static void cluster_version(struct request *request)
{
    request_reply(
        request, 200,
        SLICE("{\"version\":\"" CONTROL_VERSION "\",\"commit\":\"" GW_COMMIT "\"}"));
}

/* ---- admin routes ---- */

/* clang-format off */
static TYPE(api_member, "Member", NULL,
     STRING("id"),
     STRING("name"),
     STRING("region"),
     STRING("zone"),
     STRING("role"),
     STRING("state"),
     STRING("problem", OPTIONAL),
     STRING("revision", NULLABLE, HELP("The revision that it serves.")),
     INTEGER("lag", NULLABLE, HELP("Log entries behind the most advanced member.")),
     INTEGER("lastSeenMs", NULLABLE),
     STRING("peer"),
     STRING("admin"),
     STRING("version"));

static TYPE(api_quorum, "Quorum", NULL,
     INTEGER("have", HELP("Available voters.")),
     INTEGER("of", HELP("All voters.")),
     INTEGER("tolerates", HELP("How many more voters may fail.")));

static TYPE(api_cluster_status, "ClusterStatus", "The cluster as this node sees it.",
     INCLUDE(api_stamp),
     STRING("clusterId"),
     STRING("clusterName"),
     INTEGER("term"),
     STRING("leader", NULLABLE),
     STRING("health"),
     STRING("memberHealth"),
     OBJECT(api_quorum, "quorum"),
     OBJECTS(api_member, "members"),
     STRING("sealKey", NULLABLE, HELP("The public key for sealed values, in base64.")),
     STRING("sealFor", OPTIONAL,
            HELP("For an operator: the owner to name in the values that it seals.")),
     INCLUDE(api_findings));

static TYPE(api_readiness, "Readiness",
     "Whether the node is ready. The status is 503 if it is not.",
     BOOLEAN("ready"),
     STRING("reasons", LIST),
     STRING("node"),
     OBJECTS(api_finding, "findings", OPTIONAL),
     INTEGER("more", OPTIONAL));

static TYPE(api_version, "Version", "The node's version.", STRING("version"), STRING("commit"));

static TYPE(api_member_list, "MemberList", "The members.", INCLUDE(api_stamp),
     OBJECTS(api_member, "members"));

static TYPE(api_leader, "Leader", "The leader.", STRING("id"), STRING("name"), INTEGER("term"));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/cluster/status", LEAST_VIEWER, cluster_status,
     "getClusterStatus", "Get the status of the cluster.",
     .responses = {{200, &api_cluster_status}}},
    {"GET", "v1/cluster/members", LEAST_VIEWER, cluster_members,
     "listMembers", "List the members.",
     .responses = {{200, &api_member_list}}},
    {"GET", "v1/cluster/leader", LEAST_VIEWER, cluster_leader,
     "getLeader", "Get the leader.",
     .responses = {{200, &api_leader}}},
    {"GET", "v1/ready", LEAST_VIEWER, cluster_ready,
     "getReadiness", "Check whether a node is ready.",
     QUERY(&param_node),
     .responses = {{200, &api_readiness}, {503, &api_readiness}}},
    {"GET", "v1/version", LEAST_VIEWER, cluster_version,
     "getVersion", "Get this node's version.",
     .responses = {{200, &api_version}}},
    {0},
};
/* clang-format on */

static struct control_module cluster_status_module = {
    .name = "cluster_status",
    .routes = admin_routes,
};
CONTROL_MODULE(cluster_status_module);
