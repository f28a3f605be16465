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
        .help = "URL that events are posted to as JSON, one event per request."),
    LIST(STRING, 2, struct webhook_spec, events, "events", .initial = "['*']",
         .check = is_event,
         .expected =
             "*, leader-change, member-change, breaker-open, breaker-closed, "
             "endpoint-down, endpoint-up, region-state, config-applied, "
             "certificate-expiring, desired-nodes, ban, anomaly, divergence, disk-low, "
             "webhook-failed or drill",
         .help = "Event types to send; * means all."),
    REF_LIST(3, struct webhook_spec, regions, "regions", KIND_REGION,
             .help = "Send only events of these regions (default: all events, including "
                     "those without a region)."),
    SECRET(4, struct webhook_spec, secret, "secret", .empty = EMPTY_NOT_NULL,
           .help = "Signing key. The gw-signature header then has an HMAC-SHA256 of the "
                   "time and the body."),
    SECRET_MAP(5, struct webhook_spec, headers, "headers",
               .help = "Headers to send with each request."),
    DURATION(6, struct webhook_spec, timeout_ms, "timeout", .initial = "5s", .min = 100,
             .max = 60000, .help = "Time limit of one delivery."),
    NUMBER(7, struct webhook_spec, retries, "retries", .initial = "8", .min = 0, .max = 100,
           .help = "Number of retries before the event is dropped. The delay starts at 1s "
                   "and doubles up to 5m."),
    END,
};

PUBLIC_SCHEMA(webhook_schema, struct webhook_spec, "Webhook", .fields = fields,
              .help = "An HTTP receiver of cluster events. The leader delivers them in "
                      "order, at least once.");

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
