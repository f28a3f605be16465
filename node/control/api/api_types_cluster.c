/* Bodies of the routes that manage the cluster and its nodes. */
#include "node/control/core/api_macros.h"

/* clang-format off */

/* ---- status ---- */

static TYPE(finding, "Finding", "A problem that the cluster has detected.",
     STRING("severity"),
     STRING("object", NULLABLE),
     STRING("fact"),
     STRING("next", NULLABLE, HELP("What to do about it.")),
     STRING("condition", NULLABLE),
     STRING("nodes", LIST, HELP("The nodes that report it.")));

static PART(findings,
     OBJECTS(finding, "findings"),
     INTEGER("more", HELP("The number of findings that are not listed.")));

static TYPE(member, "Member", NULL,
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

static TYPE(quorum, "Quorum", NULL,
     INTEGER("have", HELP("Available voters.")),
     INTEGER("of", HELP("All voters.")),
     INTEGER("tolerates", HELP("How many more voters may fail.")));

TYPE(api_cluster_status, "ClusterStatus", "The cluster as this node sees it.",
     INCLUDE(api_stamp),
     STRING("clusterId"),
     STRING("clusterName"),
     INTEGER("term"),
     STRING("leader", NULLABLE),
     STRING("health"),
     STRING("memberHealth"),
     OBJECT(quorum, "quorum"),
     OBJECTS(member, "members"),
     STRING("sealKey", NULLABLE, HELP("The public key for sealed values, in base64.")),
     STRING("sealFor", OPTIONAL,
            HELP("For an operator: the owner to name in the values that it seals.")),
     INCLUDE(findings));

TYPE(api_doctor, "Findings", "Findings, worst first.", INCLUDE(api_stamp),
     INCLUDE(findings));

TYPE(api_readiness, "Readiness",
     "Whether the node is ready. The status is 503 if it is not.",
     BOOLEAN("ready"),
     STRING("reasons", LIST),
     STRING("node"),
     OBJECTS(finding, "findings", OPTIONAL),
     INTEGER("more", OPTIONAL));

TYPE(api_version, "Version", "The node's version.", STRING("version"), STRING("commit"));

/* ---- members ---- */

TYPE(api_member_list, "MemberList", "The members.", INCLUDE(api_stamp),
     OBJECTS(member, "members"));

TYPE(api_leader, "Leader", "The leader.", STRING("id"), STRING("name"), INTEGER("term"));

static PART(progress,
     BOOLEAN("done", HELP("If false, repeat the request until it is true.")),
     BOOLEAN("changed"),
     STRING("why", NULLABLE, HELP("What the change is waiting for.")),
     INCLUDE(api_warnings));

FORM_TYPE(api_member_role_request, "MemberRoleRequest", member_role_form);

TYPE(api_member_change, "MemberChange", "The progress of a membership change.",
     STRING("id"),
     STRING("name"),
     STRING("wanted"),
     STRING("role"),
     INCLUDE(progress));

FORM_TYPE(api_transfer_request, "TransferRequest", transfer_form);

TYPE(api_transfer, "Transfer", "The progress of a leadership transfer.",
     STRING("leader", NULLABLE),
     INCLUDE(progress));

FORM_TYPE(api_token_request, "JoinTokenRequest", token_form);

TYPE(api_new_token, "NewJoinToken", "The new join token. It is shown only once.",
     STRING("id"),
     STRING("token"),
     TIME("expires"),
     INCLUDE(api_warnings));

static TYPE(token, "JoinToken", NULL,
     STRING("id"),
     STRING("role"),
     TIME("expires"),
     INTEGER("usesLeft"),
     BOOLEAN("revoked"));

TYPE(api_token_list, "JoinTokenList", "The join tokens.", INCLUDE(api_stamp),
     OBJECTS(token, "items"));

static TYPE(member_version, "MemberVersion", NULL,
     STRING("id"),
     STRING("name"),
     STRING("state"),
     STRING("version"),
     INTEGER("protocol", NULLABLE),
     INTEGER("format", NULLABLE));

TYPE(api_upgrade, "Upgrade", "The state of a rolling upgrade.",
     INCLUDE(api_stamp),
     INTEGER("storedFormat"),
     INTEGER("targetFormat"),
     BOOLEAN("finalized"),
     BOOLEAN("changed"),
     STRING("why", NULLABLE, HELP("What prevents finalizing.")),
     STRING("brings", LIST, HELP("The features that finalizing enables.")),
     OBJECTS(member_version, "members"),
     INCLUDE(api_warnings));

/* ---- fault injection ---- */

FORM_TYPE(api_fault_request, "FaultRequest", fault_form);

TYPE(api_created, "Created", "The ID of the new item.", STRING("id"),
     INCLUDE(api_warnings));

static TYPE(fault, "Fault", NULL,
     STRING("id"),
     STRING("kind"),
     STRING("node", NULLABLE),
     STRING("peer", NULLABLE),
     STRING("direction", NULLABLE),
     STRING("delay", NULLABLE),
     STRING("service", NULLABLE),
     STRING("endpoint", NULLABLE),
     STRING("for", NULLABLE),
     TIME("at"),
     STRING("by", NULLABLE),
     STRING("reason", NULLABLE));

TYPE(api_fault_list, "FaultList", "The injected faults.", INCLUDE(api_stamp),
     OBJECTS(fault, "items"));

/* ---- certificates and keys ---- */

static TYPE(cert, "MemberCertificate", "A certificate of the cluster's CA or of a node.",
     STRING("kind", HELP("ca or node.")),
     STRING("node", NULLABLE),
     STRING("nodeId", NULLABLE),
     STRING("state", NULLABLE),
     STRING("status"),
     STRING("subject", NULLABLE),
     STRING("names", LIST, NULLABLE),
     STRING("serial", NULLABLE),
     TIME("notBefore", NULLABLE),
     TIME("notAfter", NULLABLE),
     INTEGER("daysLeft", NULLABLE),
     STRING("issuer", NULLABLE),
     STRING("fingerprint", NULLABLE));

TYPE(api_cert_list, "MemberCertificateList", "The certificates.", INCLUDE(api_stamp),
     OBJECTS(cert, "items"));

FORM_TYPE(api_certs_rotate_request, "CertificateRotationRequest", certs_rotate_form);

TYPE(api_certs_rotation, "CertificateRotation", "Whether a rotation was started.",
     BOOLEAN("changed"),
     STRING("ca", OPTIONAL, HELP("With ca: the new CA, in PEM.")),
     STRING("certificate", OPTIONAL, NULLABLE,
            HELP("With csr: the admin certificate, in PEM.")),
     INCLUDE(api_warnings));

static TYPE(member_keys, "MemberKeys", NULL,
     STRING("node"),
     STRING("state"),
     STRING("key", NULLABLE),
     STRING("otherKey", NULLABLE));

TYPE(api_key_status, "KeyStatus",
     "The name of the cluster key, and the keys that each member has.",
     INCLUDE(api_stamp),
     STRING("key"),
     STRING("rotation", NULLABLE, HELP("The phase of a rotation: taking or changing.")),
     OBJECTS(member_keys, "items"));

FORM_TYPE(api_keys_export_request, "KeyExportRequest", keys_export_form);

TYPE(api_key_export, "KeyExport", "The cluster's keys, encrypted to the given public key.",
     STRING("clusterId"),
     STRING("keyName"),
     STRING("sealed"),
     INCLUDE(api_warnings));

/* ---- one node ---- */

static TYPE(listener, "ListenerStatus", NULL,
     STRING("name"),
     STRING("bind", NULLABLE),
     STRING("address", NULLABLE, HELP("Where the caller can reach it.")),
     STRING("state", HELP("open or failed.")),
     STRING("error", NULLABLE));

TYPE(api_listener_list, "ListenerStatusList", "The Listeners of this node.",
     INCLUDE(api_stamp),
     STRING("node"),
     OBJECTS(listener, "items"));

TYPE(api_drain, "DrainStatus", "Whether the node is draining.",
     INCLUDE(api_stamp),
     STRING("node"),
     STRING("state", HELP("active, draining or drained.")),
     BOOLEAN("ready"),
     INTEGER("inFlight"),
     INCLUDE(api_warnings));

FORM_TYPE(api_log_level_request, "LogLevelRequest", log_level_form);

static TYPE(log_level, "LogLevel", NULL,
     STRING("node"),
     STRING("module"),
     STRING("level"),
     INTEGER("leftMs", NULLABLE, HELP("The time until the level reverts.")));

TYPE(api_log_level_list, "LogLevelList", "The log level of each module.",
     INCLUDE(api_stamp),
     OBJECTS(log_level, "items"),
     INCLUDE(api_warnings));

TYPE(api_dashboard_login, "DashboardLogin", "A single-use URL that logs a browser in.",
     STRING("url"),
     STRING("node"),
     TIME("expires"),
     INCLUDE(api_warnings));

const struct api_type api_snapshot = {.help = "A backup file.",
     .media_type = "application/octet-stream"};
const struct api_type api_metrics = {.help = "Metrics in the Prometheus text format.",
     .media_type = "text/plain"};
const struct api_type api_openapi = {.name = "OpenApiDocument", .help = "This document."};
