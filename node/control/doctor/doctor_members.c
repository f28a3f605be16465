/* Findings about the quorum and the members, from the status messages of the peers. */
#include "base/time.h"
#include "node/control/doctor/findings.h"
#include "node/control/keys/expiry.h"
#include "node/control/traffic/cordon.h"

#include <stdio.h>

#define LAG_MAX 1000 /* log entries that a node may be behind for a moment */

void doctor_report_no_contact(struct findings *findings)
{
    const struct control_options *options = &findings->control->options;

    findings_add(
        findings, SEVERITY_CRITICAL, "no_contact", "cluster",
        "check that the cluster has a leader, and that the advertised address leads to "
        "the listen address (--peer, --peer-listen, firewall)",
        "no member has connected to the advertised address '%s' yet; this node listens on "
        "'%s' and has no configuration",
        options->peer_advertise, options->peer_listen);
}

/* Why TLS handshakes with a member fail, or NULL. Such a member is running, so the advice
 * must not be to remove it or to recover without it. */
static const char *handshake_failure(const struct control *control,
                                     const struct member_line *line)
{
    const struct member_view *view = control->view;

    for (unsigned i = 0; !line->is_reachable && view != NULL && i < view->peer_count; i++)
        if (view->peers[i].id == line->id && view->peers[i].handshake_failure[0] != '\0')
            return view->peers[i].handshake_failure;
    return NULL;
}

static const char handshake_next[] =
    "check the clock on this node and on the unreachable one (date -u, NTP); if both are "
    "right, see docs/runbooks/expired-certificate.md";

static const char *next_without_quorum(const struct findings *findings)
{
    const struct member_list *list = &findings->members;
    unsigned running = list->have;

    for (size_t i = 0; i < list->count; i++)
        running += list->lines[i].is_voter &&
                   handshake_failure(findings->control, &list->lines[i]) != NULL;
    if (running > list->have && running > list->voters / 2)
        return "TLS handshakes with other voters fail: check the clocks (date -u, NTP); if "
               "they are right, see docs/runbooks/expired-certificate.md";
    return "gwctl cluster members; if the others have new addresses, list them in "
           "peer.seeds in gwd.yaml and restart; if they are gone for good: gwctl cluster "
           "recover --inspect --data-dir D";
}

void doctor_check_quorum(struct findings *findings)
{
    const struct member_list *list = &findings->members;
    unsigned majority = list->voters / 2 + 1;

    if (control_leader(findings->control) == 0 || list->have < majority)
        findings_add(findings, SEVERITY_CRITICAL, "no_quorum", "cluster",
                     next_without_quorum(findings),
                     "no quorum: %u of %u voters are reachable; traffic is served with the "
                     "last configuration, and changes are refused",
                     list->have, list->voters);
    else if (list->have == majority && list->voters > 1)
        findings_add(
            findings, SEVERITY_WARNING, "quorum_at_risk", "cluster",
            "gwctl cluster members",
            "%u of %u voters are reachable: one more failure and changes are refused",
            list->have, list->voters);
    if (list->voters == 1 && findings->control->nodes.count > 2)
        findings_add(findings, SEVERITY_WARNING, "single_voter", "cluster",
                     "gwctl cluster role NODE auto",
                     "one voter for %zu nodes: if it fails, no changes are possible",
                     findings->control->nodes.count);
    else if (list->voters % 2 == 0 && list->voters > 0)
        findings_add(findings, SEVERITY_NOTICE, "even_voters", "cluster",
                     "gwctl cluster join with one more node, or gwctl cluster demote NODE",
                     "%u voters tolerate no more failures than %u would", list->voters,
                     list->voters - 1);
}

/* A halted member closes its links, so only the node itself knows the cause. */
static bool has_full_map(const struct control *control, uint64_t id)
{
    return id == control->options.identity.node_id && control->view != NULL &&
           control->view->halt_cause == GW_MAP_FULL;
}

static void report_unreachable(struct findings *findings, const struct member_line *line,
                               const char *object)
{
    const char *failure = handshake_failure(findings->control, line);
    char unseen[48] = "not seen since this node started";

    if (line->was_seen)
        snprintf(unseen, sizeof unseen, "not seen for %llu s",
                 (unsigned long long)line->seen_ms / 1000);
    if (failure != NULL)
        findings_add(findings, SEVERITY_WARNING, "node_unreachable", object, handshake_next,
                     "%s; the last connection failed: %s", unseen, failure);
    else
        findings_add(
            findings, SEVERITY_WARNING, "node_unreachable", object,
            "check its gwd process; if it is gone for good: gwctl cluster remove NODE",
            "%s", unseen);
}

void doctor_check_members(struct findings *findings)
{
    for (size_t i = 0; i < findings->members.count; i++) {
        const struct member_line *line = &findings->members.lines[i];
        char object[80], undrain[80];

        if (line->node == NULL)
            continue;
        snprintf(object, sizeof object, "node/%s", line->node->name);
        snprintf(undrain, sizeof undrain, "gwctl undrain %s", line->node->name);
        if (line->is_reachable && cordon_is_on(findings->control, line->id))
            findings_add(findings, SEVERITY_NOTICE, "node_drained", object, undrain,
                         "drained by an operator: no clients are directed to it");
        const uint64_t until_s = expiry_of_node_s(findings->control, line->id),
                       now_s = time_wall_ms() / 1000;
        if (until_s >
            now_s) /* a node whose certificate has expired is reported as unreachable */
            findings_add(findings, SEVERITY_CRITICAL, "node_certificate", object,
                         "gwctl cluster certs rotate; its log shows why the renewal failed",
                         "its certificate was not renewed, and expires in %llu days",
                         (unsigned long long)(until_s - now_s) / 86400);
        if (!line->is_reachable)
            report_unreachable(findings, line, object);
        else if (line->is_quarantined)
            findings_add(findings, SEVERITY_CRITICAL, "node_quarantined", object,
                         "stop it, and gwctl cluster join --replace",
                         "quarantined: its state differs from the majority's");
        else if (line->is_halted && has_full_map(findings->control, line->id))
            findings_add(findings, SEVERITY_CRITICAL, "node_halted", object,
                         "raise store.mapSize in gwd.yaml and restart it",
                         "its member halted at store.mapSize; it serves from memory");
        else if (line->is_halted)
            findings_add(findings, SEVERITY_CRITICAL, "node_halted", object,
                         "check its log, repair the disk, then restart it",
                         "its member halted after a disk error; it serves from memory");
        else if (line->is_low)
            findings_add(findings, SEVERITY_WARNING, "disk_low", object,
                         "free disk space for its data directory",
                         "low disk space: it cannot be the leader");
        else if (line->has_status && line->lag > LAG_MAX)
            findings_add(findings, SEVERITY_WARNING, "node_lagging", object,
                         "gwctl cluster members", "%llu log entries behind",
                         (unsigned long long)line->lag);
    }
}
