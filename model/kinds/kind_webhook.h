/* Webhook: an HTTP receiver of cluster events. */
#ifndef GW_MODEL_KINDS_KIND_WEBHOOK_H
#define GW_MODEL_KINDS_KIND_WEBHOOK_H

#include "model/formats/types.h"

struct schema;

struct webhook_spec {
    uint64_t set;
    struct slice url;
    ARRAY(struct slice) events;  /* names of events, or "*" */
    ARRAY(struct slice) regions; /* empty: all */
    struct blob secret;          /* BLOB_NONE: not signed */
    ARRAY(struct secret_pair) headers;
    uint64_t timeout_ms;
    int64_t retries;
};

extern const struct schema webhook_schema;

/* Whether the Webhook subscribes to this event. `region` is empty if the event has none. */
bool webhook_wants(const struct webhook_spec *webhook, struct slice type,
                   struct slice region);

#endif
