#include "node/control/core/admin_forms.h"

#define REQUIRED     .is_required = true
#define MEMBER_ROLES .values = "auto voter standby witness"

const struct form ban_form = {
    .fields = {{"cidr", FORM_TEXT, "An IP address or a prefix.", REQUIRED},
               {"for", FORM_TEXT, "The duration of the ban, 30d at most.", REQUIRED},
               {"reason", FORM_TEXT, REQUIRED}},
    .refusal = GW_INVALID};

const struct form breaker_form = {
    .fields = {{"reason", FORM_TEXT, "Required for trip and close."},
               {"for", FORM_TEXT, "Required for trip and close: how long, 24h at most."}},
    .refusal = GW_INVALID,
    .may_be_missing = true};

const struct form certs_rotate_form = {
    .fields = {{"ca", FORM_FLAG, "Replace the cluster's CA too."},
               {"csr", FORM_TEXT, "With ca: a PEM request for a new admin certificate."}},
    .refusal = GW_INVALID,
    .may_be_missing = true};

const struct form drill_form = {
    .fields = {{"kind", FORM_TEXT, REQUIRED,
                .values =
                    "evacuate partition oneway kill-leader disk-stall blackhole restore"},
               {"region", FORM_TEXT, "The target of the drill."},
               {"for", FORM_TEXT, "The duration, from 1s to 10m."},
               {"dryRun", FORM_FLAG, "Return the plan without running it."},
               {"detach", FORM_FLAG, "Keep running when no client polls the drill."}},
    .refusal = GW_INVALID};

const struct form explain_header_form = {
    .fields = {{"name", FORM_TEXT}, {"value", FORM_TEXT}}, .refusal = GW_MALFORMED};

const struct form explain_form = {
    .fields = {{"method", FORM_TEXT, "The request method (default: GET)."},
               {"url", FORM_TEXT, REQUIRED},
               {"headers", FORM_LIST, .item = &explain_header_form},
               {"listener", FORM_TEXT, "The Listener that receives the request."},
               {"from", FORM_TEXT, "The client's IP address."},
               {"region", FORM_TEXT, "It has no effect."}},
    .refusal = GW_MALFORMED};

const struct form fault_form = {
    .fields = {{"kind", FORM_TEXT, REQUIRED, .values = "link store upstream"},
               {"node", FORM_TEXT, "The node on which the fault is injected."},
               {"peer", FORM_TEXT, "For link: the other node (default: all)."},
               {"direction", FORM_TEXT, "For link.", .values = "in out both"},
               {"delay", FORM_TEXT, "For store: the delay of each batch, 10s at most."},
               {"service", FORM_TEXT, "For upstream."},
               {"endpoint", FORM_TEXT, "For upstream (default: all)."},
               {"for", FORM_TEXT, "The duration, 10m at most.", REQUIRED},
               {"reason", FORM_TEXT}},
    .refusal = GW_INVALID};

const struct form health_form = {
    .fields = {{"service", FORM_TEXT, REQUIRED},
               {"endpoint", FORM_TEXT, REQUIRED},
               {"state", FORM_TEXT, REQUIRED, .values = "up down drain auto"},
               {"reason", FORM_TEXT, "Required unless the state is auto."},
               {"for", FORM_TEXT, "How long the state is held (default: 24h)."}},
    .refusal = GW_INVALID};

const struct form keys_export_form = {
    .fields = {{"publicKey", FORM_TEXT, "The X25519 key to encrypt to, in base64.",
                REQUIRED}},
    .refusal = GW_INVALID};

const struct form log_level_form = {
    .fields = {{"module", FORM_TEXT, "A module's name, or all.", REQUIRED},
               {"level", FORM_TEXT, REQUIRED, .values = "debug info warn error"},
               {"for", FORM_TEXT, "How long the level applies, 24h at most."}},
    .refusal = GW_MALFORMED};

const struct form member_role_form = {
    .fields = {{"role", FORM_TEXT, REQUIRED, MEMBER_ROLES}}, .refusal = GW_INVALID};

const struct form region_form = {
    .fields = {{"over", FORM_TEXT, "For drain: the duration of the ramp, 24h at most."},
               {"force", FORM_FLAG, "Proceed even if that is not safe."},
               {"dryRun", FORM_FLAG, "Check the change without applying it."}},
    .refusal = GW_INVALID,
    .may_be_missing = true};

const struct form rollback_form = {
    .fields = {{"to", FORM_TEXT | FORM_NUMBER,
                "The revision to return to (default: the one before the last change)."},
               {"kind", FORM_TEXT, "With name: roll back only this object."},
               {"name", FORM_TEXT},
               {"message", FORM_TEXT, "The reason for the change, for the history."}},
    .refusal = GW_MALFORMED,
    .may_be_missing = true};

const struct form token_form = {
    .fields = {{"role", FORM_TEXT, "The new member's role (default: auto).", MEMBER_ROLES},
               {"ttl", FORM_TEXT, "How long the token is valid (default: 1h)."},
               {"uses", FORM_TEXT | FORM_NUMBER, "How many nodes may join (default: 1)."}},
    .refusal = GW_INVALID,
    .may_be_missing = true};

const struct form transfer_form = {
    .fields = {{"to", FORM_TEXT, "The node that should become the leader."},
               {"from", FORM_TEXT, "The node that should give up the leadership."}},
    .refusal = GW_MALFORMED,
    .may_be_missing = true};
