/* The fields of Webhook. The event names repeat those of raft/fsm/events.h, which this
 * folder may not include. */
#include "model/kinds/kind_webhook.h"

#include "model/formats/url_format.h"
#include "model/kinds/kind_type.h"
#include "model/schema/schema_macros.h"

static bool is_event(struct slice name)
{
    static const char *const names[] = {"*",
                                        "leader-change",
                                        "member-change",
                                        "breaker-open",
                                        "ban",
                                        "anomaly",
                                        "breaker-closed",
                                        "endpoint-down",
                                        "endpoint-up",
                                        "drill",
                                        "region-state",
                                        "certificate-expiring",
                                        "config-applied",
                                        "divergence",
                                        "desired-nodes",
                                        "disk-low",
                                        "webhook-failed",
                                        NULL};

    for (size_t i = 0; names[i] != NULL; i++) {
        if (slice_equal(name, slice_from_string(names[i])))
            return true;
    }
    return false;
}

static const struct field fields[] = {
    URL(1, struct webhook_spec, url, "url", .required = true, .value_format = url_format,
        .help = "Where events are posted to, each by itself, as JSON."),
    LIST(STRING, 2, struct webhook_spec, events, "events", .initial = "['*']",
         .check = is_event,
         .expected =
             "*, leader-change, member-change, breaker-open, breaker-closed, "
             "endpoint-down, endpoint-up, region-state, config-applied, "
             "certificate-expiring, desired-nodes, ban, anomaly, divergence, disk-low, "
             "webhook-failed or drill",
         .help = "Which; * is all."),
    REF_LIST(3, struct webhook_spec, regions, "regions", KIND_REGION,
             .help = "Of which regions; default: all, and what has none."),
    SECRET(4, struct webhook_spec, secret, "secret", .empty = EMPTY_NOT_NULL,
           .help = "Signs: gw-signature has an HMAC-SHA256 of time and body."),
    SECRET_MAP(5, struct webhook_spec, headers, "headers", .help = "Sent along."),
    DURATION(6, struct webhook_spec, timeout_ms, "timeout", .initial = "5s", .min = 100,
             .max = 60000, .help = "Until it has answered."),
    NUMBER(7, struct webhook_spec, retries, "retries", .initial = "8", .min = 0, .max = 100,
           .help = "After 1 s, 2 s, and so on, 5 m at most; then it is dropped."),
    END,
};

PUBLIC_SCHEMA(webhook_schema, struct webhook_spec, "Webhook", .fields = fields,
              .help = "A receiver of events. Sent by the leader, in order, at least once.");

bool webhook_wants(const struct webhook_spec *webhook, struct slice type,
                   struct slice region)
{
    bool wants_type = false, wants_region = webhook->regions.count == 0;

    for (size_t i = 0; i < webhook->events.count; i++)
        wants_type |= slice_equal(webhook->events.items[i], SLICE("*")) ||
                      slice_equal(webhook->events.items[i], type);
    for (size_t i = 0; i < webhook->regions.count; i++)
        wants_region |= slice_equal(webhook->regions.items[i], region);
    return wants_type && wants_region;
}

static void summarize(const struct value *spec, struct buffer *out)
{
    buffer_append_slice(out, value_text(spec, "url"));
}

KIND_TYPE(webhook, 3, KIND_WITH_SECRETS, .summarize = summarize);
