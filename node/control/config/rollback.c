/* POST /v1/rollback: commits an earlier state as a new revision. The target is {"to": R},
 * or by default the state before the last change. "kind" and "name" limit it to one object.
 *
 * The change is computed from the history on the thread pool. It is then validated like any
 * write, and proposed only if the configuration has not changed meanwhile. The history
 * holds only resources, so members, tokens, bans and health verdicts are not rolled
 * back. */
#include "node/control/config/rollback.h"

#include "node/control/config/apply.h"
#include "node/control/config/config_api_types.h"
#include "node/control/config/propagation_wait.h"
#include "node/control/config/rewind.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"

#include <stdio.h>
#include <stdlib.h>

static const struct body_fields rollback_form = {
    .fields = {{"to", BODY_FIELD_TEXT | BODY_FIELD_NUMBER,
                "The revision to return to (default: the one before the last change)."},
               {"kind", BODY_FIELD_TEXT, "With name: roll back only this object."},
               {"name", BODY_FIELD_TEXT},
               {"message", BODY_FIELD_TEXT, "The reason for the change, for the history."}},
    .refusal = GW_MALFORMED,
    .may_be_missing = true};

struct rollback {
    struct job job;
    struct request *request;
    struct catalog_version *catalog_version;
    bool has_to;
    uint64_t to;
    struct slice key; /* empty: everything */
    struct slice message;
    bool is_too_large;
    struct error err;
};

static void rollback_free(struct rollback *rollback)
{
    catalog_version_unref(rollback->catalog_version);
    free(rollback);
}

/* A rollback does not restore a Consumer's revoked keys or undo `disabled`. A deleted
 * Consumer (`now` is NULL) is restored disabled and without keys. Returns false when out of
 * memory. */
static bool keep_revocations(struct resource *resource, const struct resource *now)
{
    static const struct consumer_spec deleted = {.disabled = true};
    struct arena *arena = resource_arena(resource);

    if (arena == NULL)
        return false;
    const struct consumer_spec *kept = consumer_keep_revocations(
        arena, resource->consumer, now == NULL ? &deleted : now->consumer);
    if (kept == NULL)
        return false;
    resource->consumer = kept;
    return true;
}

/* Omits objects that already have their old value. Also omits Admins, because a rollback
 * must not restore a revoked token. */
static void write_body(struct rollback *rollback, struct change *change)
{
    struct buffer *out = &rollback->request->prepared;
    const struct catalog *catalog = &rollback->catalog_version->catalog;
    size_t kept = 0;
    struct json_writer writer;

    /* A separate pass, so that a failure leaves the list of items intact. */
    for (size_t i = 0; i < change->count; i++) {
        const struct change_item *item = &change->items[i];
        if (item->kind == KIND_CONSUMER && item->resource != NULL &&
            !keep_revocations(item->resource,
                              catalog_get(catalog, item->kind, item->name))) {
            error_set(&rollback->err, GW_NO_MEMORY, "roll back Consumer '%.*s'",
                      SLICE_ARG(item->name));
            return;
        }
    }
    for (size_t i = 0; i < change->count; i++) {
        struct change_item *item = &change->items[i];
        const struct resource *now = catalog_get(catalog, item->kind, item->name);
        bool is_same =
            item->kind == KIND_ADMIN ||
            (item->resource == NULL ? now == NULL
                                    : now != NULL && resource_equal(now, item->resource));
        if (is_same)
            resource_unref(item->resource);
        else
            change->items[kept++] = *item;
    }
    change->count = kept;
    change->message = rollback->message.size != 0
                          ? rollback->message
                          : arena_printf(&change->arena, "rollback to revision %llu",
                                         (unsigned long long)rollback->to);
    buffer_reset(out);
    json_writer_init(&writer, out, false);
    change_emit(&writer, change);
    rollback->is_too_large = kept > CHANGE_ITEMS_MAX || out->size > VALUE_DOCUMENT_MAX;
}

/* Runs on the thread pool. */
static void rollback_run(struct job *job)
{
    struct rollback *rollback = job->owner;
    struct env *env = rollback->request->control->env;
    struct change change;

    if (!rollback->has_to && rewind_last(env, rollback->catalog_version, rollback->key,
                                         &rollback->to, &rollback->err) != GW_OK)
        return;
    if (rewind_change(env, rollback->catalog_version, rollback->to, rollback->key, &change,
                      &rollback->err) == GW_OK)
        write_body(rollback, &change);
    change_deinit(&change);
}

void rollback_fail_too_large(struct request *request)
{
    const unsigned long long to = request->rollback_to;

    request_fail(
        request, GW_TOO_LARGE,
        "the rollback to revision %llu exceeds one transaction: apply an export of "
        "that revision. Unlike a rollback, this restores revoked keys and Admins, "
        "and deletes newer objects only with --prune; "
        "next: gwctl export --revision %llu | gwctl apply -f -",
        to, to);
}

static void begin_at_leader(struct request *request);

static void rollback_done(struct job *job)
{
    struct rollback *rollback = job->owner;
    struct request *request = rollback->request;
    uint64_t revision = rollback->catalog_version->catalog.revision;
    struct error err = rollback->err;

    /* A rollback to R covers every object. Undoing a change leaves other objects alone. */
    bool is_exact = rollback->has_to && rollback->key.size == 0;
    const bool is_too_large = rollback->is_too_large;

    request->rollback_to = rollback->to;
    rollback_free(rollback);
    if (err.code == GW_AGAIN)
        request_try_again(request, begin_at_leader);
    else if (err.code != GW_OK)
        request_fail_error(request, &err);
    else if (is_too_large)
        rollback_fail_too_large(request);
    else if (request->prepared.failed)
        request_fail(request, GW_NO_MEMORY, "roll back");
    else
        apply_at_revision(request, buffer_slice(&request->prepared), revision, is_exact,
                          begin_at_leader);
}

static bool read_key(struct rollback *rollback, struct slice kind_text, struct slice name,
                     struct error *err)
{
    char key[RESOURCE_KEY_MAX];
    enum kind kind = kind_by_name(kind_text);

    if (kind_text.size == 0 && name.size == 0)
        return true;
    if (kind == KIND_NONE || name.size == 0 || !resource_key(kind, name, key)) {
        error_set(err, GW_MALFORMED,
                  "invalid kind '%.*s' and name '%.*s': expected both, or neither",
                  SLICE_ARG(kind_text), SLICE_ARG(name));
        return false;
    }
    rollback->key = arena_copy(&rollback->request->arena, slice_from_string(key));
    if (rollback->key.size == 0) { /* an empty key would select every object */
        error_set(err, GW_NO_MEMORY, "roll back");
        return false;
    }
    return true;
}

static bool read_request(struct rollback *rollback, struct error *err)
{
    struct request *request = rollback->request;
    const struct value *body =
        body_fields_read(&rollback_form, &request->arena, request->body, err);

    if (body == NULL)
        return false;
    const struct value *to = value_get(body, "to");
    rollback->has_to = to != NULL && to->type != VALUE_NULL;
    if (rollback->has_to && !slice_parse_u64(to->text, &rollback->to)) {
        error_set(err, GW_MALFORMED, "invalid to '%.*s': expected a revision",
                  SLICE_ARG(to->text));
        return false;
    }
    rollback->message = value_text(body, "message");
    return read_key(rollback, value_text(body, "kind"), value_text(body, "name"), err);
}

static void begin(struct request *request)
{
    struct rollback *rollback = calloc(1, sizeof *rollback);
    struct error err = ERROR_NONE;

    if (rollback == NULL) {
        request_fail(request, GW_NO_MEMORY, "roll back");
        return;
    }
    rollback->request = request;
    if (!read_request(rollback, &err)) {
        free(rollback);
        request_fail_error(request, &err);
        return;
    }
    rollback->catalog_version = catalog_version_ref(request->control->visible);
    job_start(&rollback->job, request->control->loop, rollback_run, rollback_done,
              rollback);
}

/* Only a leader that has applied all entries knows which change is the last. */
static void begin_at_leader(struct request *request)
{
    request->is_stale = false;
    request_linearize(request, begin);
}

static void rollback_post(struct request *request)
{
    if (propagation_wait_read(request))
        request_at_leader(request, begin_at_leader);
}

/* ---- admin routes ---- */

/* clang-format off */
static FORM_TYPE(api_rollback_request, "RollbackRequest", rollback_form);

static const struct admin_route admin_routes[] = {
    {"POST", "v1/rollback", LEAST_OPERATOR, rollback_post,
     "rollback", "Return to an earlier revision.",
     QUERY(WRITE_QUERY, &param_prune),
     HEADERS(&param_idempotency_key),
     .body = &api_rollback_request, .responses = {{200, &api_apply_result}}},
    {0},
};
/* clang-format on */

static struct control_module rollback_module = {
    .name = "rollback",
    .routes = admin_routes,
};
CONTROL_MODULE(rollback_module);
