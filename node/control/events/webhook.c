/* Each event is read when it is sent, in its own transaction. Events that a Webhook
 * does not subscribe to are skipped in batches. */
#include "node/control/events/webhook.h"

#include "base/log.h"
#include "base/time.h"
#include "base/unpack.h"
#include "model/catalog/config_limits.h"
#include "net/http/http_client.h"
#include "node/control/core/node_status.h"
#include "node/control/core/outgoing_secrets.h"
#include "node/control/core/request.h"
#include "node/control/events/events.h"
#include "node/control/util/secrets.h"
#include "pki/key.h"
#include "raft/fsm/events.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <stdlib.h>

#define HOOKS_MAX     CONFIG_WEBHOOKS_MAX
#define LOOK_MAX      256 /* events per batch */
#define FRESH_MS      60000
#define RETRY_MS      1000
#define RETRY_MAX_MS  300000
#define FORMAT_FAILED 5
#define REQUEST_BYTES (512u << 10)

struct hook {
    struct webhooks *webhooks;
    char name[64];
    uint64_t next;     /* the next event to send; 0: unknown */
    uint64_t revision; /* of the Webhook at the last attempt */
    unsigned tries;
    uint64_t due_ms;
    struct http_transfer *transfer; /* NULL: no request is in flight */
    struct webhook_state state;
    bool is_seen;
    bool is_failing; /* a failure event was recorded, and no delivery has succeeded since */
};

struct webhooks {
    struct control *control;
    struct http_client client;
    struct webhook_counts counts;
    struct hook hooks[HOOKS_MAX]; /* an entry without a name is free */
    bool is_leading, is_stopped;
};

/* ---- requests ---- */

void webhook_sign(struct slice secret, uint64_t at_s, struct slice body, struct buffer *out)
{
    unsigned char mac[EVP_MAX_MD_SIZE];
    char hex[2 * EVP_MAX_MD_SIZE + 1];
    unsigned size = 0;
    struct buffer text;

    buffer_init(&text, 0);
    buffer_printf(&text, "%llu.", (unsigned long long)at_s);
    buffer_append_slice(&text, body);
    if (text.failed ||
        HMAC(EVP_sha256(), secret.data, (int)secret.size, (const unsigned char *)text.data,
             text.size, mac, &size) == NULL)
        out->failed = true;
    slice_to_hex(slice_of(mac, size), hex);
    buffer_printf(out, "t=%llu,v1=%s", (unsigned long long)at_s, hex);
    buffer_deinit(&text);
}

static void write_body(const struct control *control, const struct event *event,
                       struct buffer *body)
{
    struct json_writer writer;

    json_writer_init(&writer, body, false);
    json_write_object(&writer);
    json_write_text(&writer, "cluster", slice_from_string(control->nodes.cluster_name));
    events_emit(&writer, event);
    json_write_object_end(&writer);
}

/* Writes the configured headers and the signature. Neither may reach another origin, which
 * could replay a signed event. */
static bool write_secret_headers(const struct control *control,
                                 const struct resource *resource, struct slice body,
                                 struct buffer *out, struct error *err)
{
    const struct webhook_spec *spec = resource->webhook;
    struct buffer secret;

    if (!outgoing_headers(control, resource, "spec.headers", spec->headers.items,
                          spec->headers.count, out, err))
        return false;
    if (spec->secret.form == BLOB_NONE)
        return true;
    buffer_init(&secret, SECRET_MAX);
    const bool ok =
        outgoing_secret(control, resource, "spec.secret", &spec->secret, &secret, err);
    buffer_append_slice(out, SLICE("gw-signature: "));
    webhook_sign(buffer_slice(&secret), time_wall_ms() / 1000, body, out);
    buffer_append_slice(out, SLICE("\r\n"));
    buffer_wipe(&secret);
    return ok;
}

/* ---- outcomes ---- */

static const struct resource *object_of(const struct control *control, const char *name)
{
    return control->visible == NULL ? NULL
                                    : catalog_get(&control->visible->catalog, KIND_WEBHOOK,
                                                  slice_from_string(name));
}

/* Records one failure event until a delivery succeeds: that event may be dropped too. */
static void record_failure_event(struct hook *hook, const char *why)
{
    struct control *control = hook->webhooks->control;
    char object[80], message[EVENT_TEXT_LIMIT];

    if (hook->is_failing || control->nodes.format < FORMAT_FAILED)
        return;
    snprintf(object, sizeof object, "webhook/%s", hook->name);
    snprintf(message, sizeof message,
             "event %llu was dropped, and later ones may be too: %.400s",
             (unsigned long long)hook->next, why);
    hook->is_failing =
        events_record(control, &(struct event){.type = EVENT_WEBHOOK_FAILED,
                                               .object = slice_from_string(object),
                                               .value = SLICE("dropped"),
                                               .message = slice_from_string(message)});
}

static void record_attempt(struct webhook_state *state, bool is_sent, const char *why)
{
    state->sent += is_sent;
    state->failures += !is_sent;
    state->failures_in_row = is_sent ? 0 : state->failures_in_row + 1;
    snprintf(state->last_error, sizeof state->last_error, "%s", is_sent ? "" : why);
}

/* The status decides: a 2xx counts even if the rest of the response is broken. */
static void on_outcome(void *owner, const struct http_outcome *outcome)
{
    struct hook *hook = owner;
    const bool is_sent = outcome->status / 100 == 2;
    const char *why = outcome->error;
    struct webhooks *webhooks = hook->webhooks;
    const struct resource *resource = object_of(webhooks->control, hook->name);
    uint64_t now_ms = control_now_ms(webhooks->control), wait_ms = RETRY_MS;

    hook->transfer = NULL;
    record_attempt(&hook->state, is_sent, why);
    if (is_sent) {
        webhooks->counts.sent++;
        hook->is_failing = false;
    } else if (resource != NULL && hook->tries < (unsigned)resource->webhook->retries) {
        for (unsigned i = 0; i < hook->tries && wait_ms < RETRY_MAX_MS; i++)
            wait_ms *= 2;
        if (wait_ms > RETRY_MAX_MS)
            wait_ms = RETRY_MAX_MS;
        hook->due_ms =
            now_ms +
            (wait_ms > outcome->retry_after_ms ? wait_ms : outcome->retry_after_ms);
        if (hook->tries++ == 0)
            log_event(LOG_WARN, "control", "webhook fails, tried again",
                      LOG_STR("name", hook->name), LOG_STR("why", why),
                      LOG_MESSAGE("a webhook delivery failed and will be retried"));
        webhooks->counts.retried++;
        return;
    } else {
        webhooks->counts.dropped++;
        hook->state.dropped++;
        log_event(LOG_ERROR, "control", "webhook fails, event dropped",
                  LOG_STR("name", hook->name), LOG_U64("event", hook->next),
                  LOG_STR("why", why),
                  LOG_MESSAGE("a webhook delivery failed, and the event was dropped"));
        record_failure_event(hook, why);
    }
    hook->next++;
    hook->tries = 0;
    hook->due_ms = now_ms + (is_sent ? 0 : outcome->retry_after_ms);
}

static void send_event(struct hook *hook, const struct resource *resource,
                       const struct event *event)
{
    const struct control *control = hook->webhooks->control;
    const struct http_transfer_options options = {.url = resource->webhook->url,
                                                  .timeout_ms =
                                                      resource->webhook->timeout_ms,
                                                  .done = on_outcome,
                                                  .owner = hook};
    struct buffer body, secret_headers;
    struct error err = ERROR_NONE;
    char headers[160];

    snprintf(headers, sizeof headers,
             "user-agent: " HTTP_USER_AGENT
             "\r\ncontent-type: application/json\r\ngw-event: %s\r\n",
             event_type_name(event->type));
    buffer_init(&body, REQUEST_BYTES);
    buffer_init(&secret_headers, REQUEST_BYTES);
    write_body(control, event, &body);
    if (write_secret_headers(control, resource, buffer_slice(&body), &secret_headers,
                             &err)) {
        const struct http_request request = {.method = SLICE("POST"),
                                             .headers = slice_from_string(headers),
                                             .secret_headers =
                                                 buffer_slice(&secret_headers),
                                             .body = buffer_slice(&body),
                                             .keeps_alive = true};
        if (body.failed || secret_headers.failed)
            error_set(&err, GW_NO_MEMORY, "out of memory");
        else
            hook->transfer =
                http_client_start(&hook->webhooks->client, &request, &options, &err);
    }
    buffer_wipe(&secret_headers);
    buffer_deinit(&body);
    if (hook->transfer == NULL)
        on_outcome(hook, &(struct http_outcome){.error = err.text});
}

/* ---- scheduling ---- */

/* Where to start if no node knows the position: the Webhook is new, or all nodes were
 * down. */
static uint64_t first_event(struct txn *txn, const struct resource *resource, uint64_t last)
{
    const uint64_t since_ms = time_wall_ms() - FRESH_MS;
    struct event event;
    uint64_t next = last + 1;

    for (unsigned i = 0; i < LOOK_MAX && next > 1; i++, next--) {
        if (event_get(txn, next - 1, &event) != GW_OK || event.wall_ms < since_ms ||
            event.index <= resource->create_revision)
            break;
    }
    return next;
}

static void next_event(struct hook *hook, const struct resource *resource)
{
    struct webhooks *webhooks = hook->webhooks;
    uint64_t first, last;
    struct txn *txn;

    if (env_begin_read(webhooks->control->env, &txn) != GW_OK)
        return;
    if (events_range(txn, &first, &last) == GW_OK) {
        if (hook->next == 0)
            hook->next = first_event(txn, resource, last);
        if (hook->next < first) {
            webhooks->counts.dropped += first - hook->next;
            hook->state.dropped += first - hook->next;
            hook->next = first;
        }
        for (unsigned i = 0; i < LOOK_MAX && last != 0 && hook->next <= last; i++) {
            struct event event;
            if (event_get(txn, hook->next, &event) == GW_OK &&
                webhook_wants(resource->webhook,
                              slice_from_string(event_type_name(event.type)),
                              event.region)) {
                send_event(hook, resource, &event);
                break;
            }
            hook->next++;
        }
    }
    txn_abort(txn);
}

/* A transfer holds the address of its hook, so hooks never move. */
#define each_hook(webhooks, hook) \
    (struct hook *hook = (webhooks)->hooks; hook < (webhooks)->hooks + HOOKS_MAX; hook++)

/* Returns NULL if there are too many Webhooks. */
static struct hook *hook_of(struct webhooks *webhooks, struct slice name)
{
    struct hook *room = NULL;

    for
        each_hook(webhooks, hook)
        {
            if (slice_equal(slice_from_string(hook->name), name))
                return hook;
            if (hook->name[0] == '\0' && room == NULL)
                room = hook;
        }
    if (room == NULL || name.size == 0 || name.size >= sizeof room->name)
        return NULL;
    *room = (struct hook){.webhooks = webhooks};
    memcpy(room->name, name.data, name.size);
    return room;
}

static void forget_unseen(struct webhooks *webhooks)
{
    for
        each_hook(webhooks, hook)
        {
            if (hook->is_seen || hook->name[0] == '\0')
                continue;
            http_client_cancel(hook->transfer);
            *hook = (struct hook){.webhooks = webhooks};
        }
}

static void clear_seen(struct webhooks *webhooks)
{
    for
        each_hook(webhooks, hook) hook->is_seen = false;
}

static void cancel_all(struct webhooks *webhooks)
{
    for
        each_hook(webhooks, hook)
        {
            http_client_cancel(hook->transfer);
            hook->transfer = NULL;
            hook->tries = 0;
            hook->due_ms = 0;
        }
}

static void lead(struct webhooks *webhooks, uint64_t now_ms)
{
    const struct catalog_version *visible = webhooks->control->visible;
    const struct resource *resource;

    if (visible == NULL)
        return;
    const struct resource *first_excess =
        config_limits_first_excess(&visible->catalog, KIND_WEBHOOK, HOOKS_MAX);
    clear_seen(webhooks);
    catalog_each(&visible->catalog, KIND_WEBHOOK, resource)
    {
        if (config_limits_is_excess(resource, first_excess))
            continue;
        struct hook *hook = hook_of(webhooks, resource->name);
        if (hook == NULL)
            continue;
        hook->is_seen = true;
        if (hook->revision != resource->mod_revision) { /* the edit may have fixed it */
            hook->revision = resource->mod_revision;
            hook->due_ms = now_ms;
        }
        if (hook->transfer == NULL && now_ms >= hook->due_ms)
            next_event(hook, resource);
    }
    forget_unseen(webhooks);
}

/* ---- followers ---- */

static void follow(struct webhooks *webhooks)
{
    struct unpack_reader reader;
    size_t count;
    struct slice name;
    uint64_t next;

    if (!leader_status_find(webhooks->control, SLICE("hooks"), &reader) ||
        !unpack_read_array(&reader, &count))
        return;
    clear_seen(webhooks);
    for (;
         count > 1 && unpack_read_string(&reader, &name) && unpack_read_u64(&reader, &next);
         count -= 2) {
        struct hook *hook = hook_of(webhooks, name);
        if (hook == NULL)
            continue;
        hook->is_seen = true;
        hook->next = next;
    }
    forget_unseen(webhooks);
}

/* ---- life cycle ---- */

struct webhooks *webhooks_new(struct control *control)
{
    struct webhooks *webhooks = calloc(1, sizeof *webhooks);

    if (webhooks != NULL) {
        webhooks->control = control;
        http_client_init(&webhooks->client, control->loop);
    }
    return webhooks;
}

void webhooks_stop(struct webhooks *webhooks)
{
    if (webhooks == NULL)
        return;
    webhooks->is_stopped = true;
    cancel_all(webhooks);
    http_client_deinit(&webhooks->client);
}

void webhooks_free(struct webhooks *webhooks)
{
    free(webhooks);
}

void webhooks_tick(struct webhooks *webhooks, uint64_t now_ms)
{
    bool was_leading = webhooks->is_leading;

    if (webhooks->is_stopped)
        return;
    webhooks->is_leading = control_is_leader(webhooks->control);
    if (webhooks->is_leading) {
        lead(webhooks, now_ms);
        return;
    }
    if (was_leading)
        cancel_all(webhooks);
    follow(webhooks);
}

/* Writes a key and its value into this node's status. */
static void webhooks_pack(const struct webhooks *webhooks, struct buffer *status)
{
    size_t count = 0;

    for (size_t i = 0; webhooks != NULL && i < HOOKS_MAX; i++)
        count += webhooks->hooks[i].name[0] != '\0';
    pack_text(status, SLICE("hooks"));
    pack_array(status, 2 * count);
    for (size_t i = 0; count > 0 && i < HOOKS_MAX; i++) {
        if (webhooks->hooks[i].name[0] == '\0')
            continue;
        pack_text(status, slice_from_string(webhooks->hooks[i].name));
        pack_u64(status, webhooks->hooks[i].next);
    }
}

struct webhook_state webhooks_state(const struct webhooks *webhooks, struct slice name)
{
    for (size_t i = 0; webhooks != NULL && i < HOOKS_MAX; i++)
        if (slice_equal(slice_from_string(webhooks->hooks[i].name), name))
            return webhooks->hooks[i].state;
    return (struct webhook_state){0};
}

const struct webhook_counts *webhooks_counts(const struct webhooks *webhooks)
{
    return &webhooks->counts;
}

static enum result on_start(struct control *control, struct error *err)
{
    control->webhooks = webhooks_new(control);
    return control->webhooks != NULL ? GW_OK : error_set(err, GW_NO_MEMORY, "start");
}

static void on_tick(struct control *control, uint64_t now_ms)
{
    webhooks_tick(control->webhooks, now_ms);
}

static void pack_status(struct control *control, struct buffer *status)
{
    webhooks_pack(control->webhooks, status);
}

static void on_stop(struct control *control)
{
    webhooks_stop(control->webhooks);
}

static void on_close(struct control *control)
{
    webhooks_free(control->webhooks);
    control->webhooks = NULL;
}

static struct control_module webhook_module = {
    .name = "webhook",
    .order = ORDER_WEBHOOKS,
    .start = on_start,
    .tick = on_tick,
    .pack_status = pack_status,
    .status_keys = 1,
    .stop = on_stop,
    .close = on_close,
};
CONTROL_MODULE(webhook_module);
