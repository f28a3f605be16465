#include "node/control/config/secret_rights.h"

#include "node/control/config/secret_destinations.h"

/* Where the secrets of a Webhook or of the Cluster go. */
struct receiver {
    struct slice url;
    struct slice host; /* a Host header, as it is stored */
};

static struct receiver receiver_at(struct slice url, const struct secret_pair *headers,
                                   size_t count)
{
    struct receiver receiver = {url, SLICE("")};

    for (size_t i = 0; i < count; i++)
        if (slice_equal(headers[i].name, SLICE("host")))
            receiver.host = headers[i].value.value;
    return receiver;
}

static struct receiver receiver_of(const struct resource *resource)
{
    if (resource->kind == KIND_WEBHOOK)
        return receiver_at(resource->webhook->url, resource->webhook->headers.items,
                           resource->webhook->headers.count);
    const struct cluster_otlp *otlp =
        resource->kind == KIND_CLUSTER ? resource->cluster->telemetry.otlp : NULL;
    return otlp == NULL
               ? receiver_at(SLICE(""), NULL, 0)
               : receiver_at(otlp->endpoint, otlp->headers.items, otlp->headers.count);
}

static bool has_same_receiver(const struct resource *a, const struct resource *b)
{
    const struct receiver left = receiver_of(a), right = receiver_of(b);

    return slice_equal(left.url, right.url) && slice_equal(left.host, right.host);
}

struct placement {
    const struct secret_author *author;
    const struct change_item *item;
    bool is_rollback;
    bool is_refused;
    struct error *err;
};

static void check_placement(void *context, const char *path, const struct field *field,
                            struct blob *blob)
{
    struct placement *placement = context;
    const struct change_item *item = placement->item;

    if (placement->is_refused || field->type != FIELD_SECRET ||
        secrets_is_owned(placement->author, blob))
        return;
    /* A rollback restores the secret of a Webhook or the Cluster together with its URL. */
    if (placement->is_rollback && field != &schema_secret_value)
        return;
    if (!secrets_is_unchanged(item->stored, path, blob))
        error_set(placement->err, GW_FORBIDDEN,
                  "%s/%.*s %s: an operator may set only a secret that was sealed for it: "
                  "give the value as {file} or {env}, use gwctl seal --for %.*s, or ask an "
                  "admin",
                  kind_name(item->kind), SLICE_ARG(item->name), path,
                  SLICE_ARG(placement->author->operator_name));
    else if (!has_same_receiver(item->stored, item->resource))
        error_set(
            placement->err, GW_FORBIDDEN,
            "%s/%.*s %s: an operator may not change where a secret is sent unless it "
            "owns the secret: give the value again as {file} or {env}, or ask an admin",
            kind_name(item->kind), SLICE_ARG(item->name), path);
    else
        return;
    placement->is_refused = true;
}

enum result secret_rights_check(const struct secret_author *author,
                                const struct catalog *before, const struct change *change,
                                bool is_rollback, struct error *err)
{
    struct placement placement = {.author = author, .is_rollback = is_rollback, .err = err};

    if (author->operator_name.size == 0)
        return GW_OK;
    for (size_t i = 0; i < change->count && !placement.is_refused; i++) {
        const struct change_item *item = &change->items[i];
        placement.item = item;
        /* A private key never leaves the node. */
        if (item->resource != NULL && item->action != CHANGE_UNCHANGED &&
            item->kind != KIND_CERTIFICATE)
            secrets_each(item->resource, check_placement, &placement);
    }
    return placement.is_refused ? GW_FORBIDDEN
                                : secret_destinations_check(author, before, change, err);
}
