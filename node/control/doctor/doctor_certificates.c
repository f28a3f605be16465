/* Findings about certificates that expire soon, have expired or are not valid yet by this
 * node's clock: those of Listeners and Services, their CAs, and the node's own. Also about
 * Certificates of Listeners that this node cannot read. */
#include "base/time.h"
#include "net/tls/tls_server.h"
#include "net/tls/tls_upstream.h"
#include "node/control/doctor/findings.h"
#include "node/control/keys/credentials.h"
#include "node/control/keys/expiry.h"
#include "node/control/publish/publish.h"
#include "node/control/traffic/service_state.h"

#include <stdio.h>

#define DAY_MS     UINT64_C(86400000)
#define CA_WARN_MS (30 * DAY_MS)

struct use {
    enum severity severity; /* if the certificate is not valid */
    const char *condition;
    const char *what;   /* begins the sentence; may be empty */
    const char *effect; /* ends it */
};

/* Returns false, and adds nothing, if the certificate is valid. */
static bool report_invalid(struct findings *findings, const struct use *use,
                           struct validity validity, const char *object, const char *next)
{
    const enum validity_state state = validity_at(validity, time_wall_ms());
    const bool is_expired = state == VALIDITY_EXPIRED;
    char at[TIME_TEXT_SIZE];

    if (state == VALIDITY_VALID)
        return false;
    time_format(is_expired ? validity.until_ms : validity.from_ms, at);
    findings_add(findings, use->severity, use->condition, object,
                 is_expired ? next : "check the node's clock, or replace the certificate",
                 "%s%s %s: %s", use->what,
                 is_expired ? "expired at" : "is not valid yet, not before", at,
                 use->effect);
    return true;
}

struct certificate_texts {
    char object[80], next[160];
};

static struct certificate_texts texts_of(struct slice name)
{
    struct certificate_texts texts;

    snprintf(texts.object, sizeof texts.object, "certificate/%.*s", SLICE_ARG(name));
    snprintf(texts.next, sizeof texts.next, "gwctl certs set %.*s --chain FILE --key FILE",
             SLICE_ARG(name));
    return texts;
}

static void check_certificate(struct findings *findings, const struct use *use,
                              struct slice name, struct validity validity)
{
    if (validity_at(validity, time_wall_ms()) == VALIDITY_VALID)
        return;
    const struct certificate_texts texts = texts_of(name);
    report_invalid(findings, use, validity, texts.object, texts.next);
}

static void check_ca(struct findings *findings, const struct use *use, const char *kind,
                     struct slice name, struct validity validity)
{
    char object[80];

    if (validity_at(validity, time_wall_ms()) == VALIDITY_VALID)
        return;
    snprintf(object, sizeof object, "%s/%.*s", kind, SLICE_ARG(name));
    report_invalid(findings, use, validity, object, "apply it with a valid CA certificate");
}

static void check_served(void *owner, struct slice name, struct validity validity)
{
    static const struct use use = {SEVERITY_CRITICAL, "certificate_invalid", "",
                                   "clients refuse it"};

    check_certificate(owner, &use, name, validity);
}

static void check_listener(struct findings *findings,
                           const struct runtime_config_listener *listener)
{
    static const struct use use = {SEVERITY_CRITICAL, "certificate_invalid",
                                   "its tls.clientCa ", "client certificates are refused"};

    tls_server_each_validity(listener->tls, check_served, findings);
    check_ca(findings, &use, "listener", listener->name,
             tls_server_client_ca_validity(listener->tls));
}

void doctor_check_service_certificates(struct findings *findings,
                                       const struct target_service *service)
{
    const bool is_used = service_is_used(service);
    struct use use = {is_used ? SEVERITY_CRITICAL : SEVERITY_NOTICE,
                      is_used ? "certificate_invalid" : "unused_certificate_invalid", "",
                      "upstreams refuse it as a client certificate"};
    uint64_t until_ms;

    check_certificate(findings, &use, tls_upstream_certificate(service->tls, &until_ms),
                      tls_upstream_validity(service->tls));
    use.what = "its tls.ca ";
    use.effect = "TLS handshakes with its endpoints fail";
    check_ca(findings, &use, "service", service->name,
             tls_upstream_ca_validity(service->tls));
}

static void report_expiring(void *owner, struct slice name, uint64_t until_ms)
{
    const struct certificate_texts texts = texts_of(name);
    const uint64_t wall_ms = time_wall_ms();

    if (until_ms > wall_ms)
        findings_add(owner, SEVERITY_WARNING, "certificate_expiring", texts.object,
                     texts.next, "expires in %llu days",
                     (unsigned long long)((until_ms - wall_ms) / DAY_MS));
}

static const struct use node_use = {SEVERITY_CRITICAL, "node_certificate_invalid",
                                    "its certificate ", "its peers refuse new connections"};
static const char node_next[] = "see docs/runbooks/expired-certificate.md";

static void check_cluster_ca(struct findings *findings)
{
    static const struct use use = {SEVERITY_CRITICAL, "node_certificate_invalid",
                                   "the cluster's CA certificate ",
                                   "nodes and admins cannot open new connections"};
    const struct validity validity = validity_of_certificate(
        credentials_authorities(findings->control->credentials)->items[0]);
    const uint64_t wall_ms = time_wall_ms();

    if (!report_invalid(findings, &use, validity, "cluster", node_next) &&
        validity.until_ms < wall_ms + CA_WARN_MS)
        findings_add(findings, SEVERITY_WARNING, "cluster_ca_expiring", "cluster",
                     "gwctl cluster certs rotate --ca",
                     "the cluster's CA certificate expires in %llu days",
                     (unsigned long long)((validity.until_ms - wall_ms) / DAY_MS));
}

static void check_credentials(struct findings *findings)
{
    const struct control *control = findings->control;
    char object[80];

    snprintf(object, sizeof object, "node/%s", control->options.identity.name);
    report_invalid(findings, &node_use,
                   validity_of_certificate(credentials_certificate(control->credentials)),
                   object, node_next);
    check_cluster_ca(findings);
}

static void report_problem(struct findings *findings, const struct tls_problem *problem)
{
    const struct certificate_texts texts =
        texts_of(slice_from_string(problem->certificate));

    if (problem->is_left_out)
        findings_add(findings, SEVERITY_CRITICAL, "certificate_unusable", texts.object,
                     "correct the file on that node, or apply the Certificate again",
                     "left out of Listener '%s': %s", problem->listener, problem->why);
    else
        findings_add(findings, SEVERITY_WARNING, "certificate_not_reloaded", texts.object,
                     "correct the cause on that node before it restarts",
                     "served from its last good content, which a restart loses: %s",
                     problem->why);
}

void doctor_check_certificates(struct findings *findings)
{
    const struct control *control = findings->control;
    const struct runtime_config *runtime = publish_state(control)->current;

    if (control->credentials != NULL)
        check_credentials(findings);
    if (runtime == NULL || control_is_witness(control))
        return;
    for (uint32_t i = 0; i < runtime_config_listener_count(runtime); i++)
        if (runtime_config_listener_at(runtime, i)->tls != NULL)
            check_listener(findings, runtime_config_listener_at(runtime, i));
    for (size_t i = 0; i < publish_state(control)->tls_problem_count; i++)
        report_problem(findings, &publish_state(control)->tls_problems[i]);
    expiry_each_due(control, time_wall_ms(), report_expiring, findings);
}

/* A node whose certificate has expired cannot connect to report that. Its last status
 * message may have the date. */
void doctor_check_peer_certificates(struct findings *findings)
{
    for (size_t i = 0; i < findings->members.count; i++) {
        const struct member_line *line = &findings->members.lines[i];
        char object[80];

        if (line->node == NULL || line->is_reachable)
            continue;
        snprintf(object, sizeof object, "node/%s", line->node->name);
        report_invalid(
            findings, &node_use,
            (struct validity){.until_ms =
                                  expiry_of_node_s(findings->control, line->id) * 1000},
            object, node_next);
    }
}
