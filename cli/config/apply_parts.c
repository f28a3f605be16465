/* An apply in several transactions. Only what differs from the cluster is sent, so the same
 * command resumes after a failure. A failed allocation ends gwctl (main.c), so none is
 * checked here. */
#include "cli/config/apply_parts.h"

#include "base/time.h"
#include "cli/config/apply_check.h"
#include "cli/core/pages.h"
#include "cli/core/progress.h"
#include "cli/core/submit.h"
#include "model/source/rollout.h"

#include <openssl/sha.h>
#include <stdlib.h>

#define LARGE_TIMEOUT_MS 60000

/* Upper bounds of what is added to each object. */
#define REQUEST_OVERHEAD 256 /* its precondition or its delete */
#define STORED_OVERHEAD  112 /* its times and author */
#define SEALED_OVERHEAD  128

/* Small enough for a node to check, commit and compile within about a second. */
static const struct rollout_size usual_part = {
    .objects = 20000, .stored_bytes = 6u << 20, .request_bytes = 12u << 20};
/* The leader's limits, less room for the message and for the JSON around the objects. */
static const struct rollout_size largest_part = {.objects = CHANGE_ITEMS_MAX,
                                                 .stored_bytes = (8u << 20) - 4096,
                                                 .request_bytes =
                                                     VALUE_DOCUMENT_MAX - 16384};

struct parts {
    const struct invocation *invocation;
    /* For requests: without the options that this file implements itself. */
    struct invocation plain;
    struct files *files;
    struct rollout rollout;
    struct rollout_size *sizes; /* of each item of the change */
    uint64_t *item_revisions;   /* of each item as read or applied; 0: it does not exist */
    uint64_t revision;          /* that was read, then that of the last part applied */
    uint32_t *sent;             /* the items under "objects" of the last request */
    size_t sent_count;
    struct buffer extra; /* JSON: the results for objects that the leader added */
    char request_id[2 * SHA256_DIGEST_LENGTH + 1];
};

static const struct value *document_of(const struct parts *parts, uint32_t index)
{
    return parts->files->source.objects[parts->files->change.items[index].place - 1].root;
}

/* The leader seals an inline secret, and stores it in base64. */
static void add_sealing(void *context, const char *path, const struct field *field,
                        struct blob *blob)
{
    struct rollout_size *size = context;

    (void)path;
    if (field->type == FIELD_SECRET && blob->form == BLOB_INLINE)
        size->stored_bytes += blob->value.size / 3 + SEALED_OVERHEAD;
}

/* Allocates the arrays of `parts`, and fills in the size and revision of each item. */
static void measure(struct parts *parts)
{
    struct change *change = &parts->files->change;
    struct buffer bytes;
    struct json_writer writer;

    parts->sizes = arena_alloc(&change->arena, change->count * sizeof *parts->sizes);
    parts->item_revisions = arena_alloc(&change->arena, change->count * sizeof(uint64_t));
    parts->sent = arena_alloc(&change->arena, change->count * sizeof *parts->sent);
    buffer_init(&bytes, 0);
    for (uint32_t i = 0; i < change->count; i++) {
        const struct change_item *item = &change->items[i];
        struct rollout_size *size = &parts->sizes[i];
        *size = (struct rollout_size){1, RESOURCE_KEY_MAX, REQUEST_OVERHEAD};
        parts->item_revisions[i] = item->stored == NULL ? 0 : item->stored->mod_revision;
        if (item->resource == NULL ||
            (item->action == CHANGE_UNCHANGED && item->kind != KIND_LISTENER))
            continue;
        buffer_reset(&bytes);
        resource_pack(&bytes, item->resource);
        size->stored_bytes = item->resource->key.size + bytes.size + STORED_OVERHEAD;
        schema_blobs(kind_schema(item->kind), (void *)(uintptr_t)item->resource->spec,
                     "spec", add_sealing, size);
        buffer_reset(&bytes);
        json_writer_init(&writer, &bytes, false);
        value_emit(&writer, document_of(parts, i));
        size->request_bytes += bytes.size;
    }
    buffer_deinit(&bytes);
}

/* ---- requests ---- */

static void emit_name(struct json_writer *writer, const struct change_item *item)
{
    json_write_text(writer, "kind", slice_from_string(kind_name(item->kind)));
    json_write_text(writer, "name", item->name);
}

static void emit_put(struct parts *parts, struct json_writer *writer, uint32_t index)
{
    value_emit(writer, document_of(parts, index));
    parts->sent[parts->sent_count++] = index;
}

/* A response reports only on the Listeners of its request. The last part, which waits for
 * the nodes, therefore repeats the others where there is room. */
static void repeat_listeners(struct parts *parts, struct json_writer *writer,
                             const struct change *last_part)
{
    const struct change *change = &parts->files->change;
    size_t bytes = writer->buffer->size + last_part->count * REQUEST_OVERHEAD;
    size_t count = last_part->count;

    for (uint32_t i = 0; i < change->count; i++) {
        const struct change_item *item = &change->items[i];
        if (item->kind != KIND_LISTENER || item->resource == NULL ||
            change_find(last_part, item->kind, item->name) != NULL)
            continue;
        bytes += parts->sizes[i].request_bytes;
        if (bytes > largest_part.request_bytes || ++count > largest_part.objects)
            return;
        emit_put(parts, writer, i);
    }
}

static void emit_precondition(const struct parts *parts, struct json_writer *writer,
                              uint32_t index)
{
    json_write_object(writer);
    emit_name(writer, &parts->files->change.items[index]);
    json_write_key(writer, "revision");
    json_write_u64_string(writer, parts->item_revisions[index]);
    json_write_object_end(writer);
}

/* An object is pruned only as it was read: its labels may have changed since. --if-revision
 * also covers every object that is sent, including the repeated Listeners. */
static void emit_preconditions(const struct parts *parts, struct json_writer *writer,
                               size_t part)
{
    const struct rollout *rollout = &parts->rollout;

    json_write_key(writer, "preconditions");
    json_write_array(writer);
    for (size_t i = rollout_part_start(rollout, part); i < rollout->ends[part]; i++)
        if (parts->files->change.items[rollout->items[i]].resource == NULL)
            emit_precondition(parts, writer, rollout->items[i]);
    if (option_value(parts->invocation, "--if-revision") != NULL)
        for (size_t i = 0; i < parts->sent_count; i++)
            emit_precondition(parts, writer, parts->sent[i]);
    json_write_array_end(writer);
}

static void write_body(struct parts *parts, size_t part, bool is_final, struct buffer *body)
{
    const struct rollout *rollout = &parts->rollout;
    const struct change *change = &parts->files->change;
    const char *message = option_value(parts->invocation, "--message");
    struct change own;
    struct json_writer writer;

    change_init(&own);
    rollout_part_change(rollout, change, part, &own);
    parts->sent_count = 0;
    json_writer_init(&writer, body, false);
    json_write_object(&writer);
    json_write_key(&writer, "objects");
    json_write_array(&writer);
    for (size_t i = rollout_part_start(rollout, part); i < rollout->ends[part]; i++)
        if (change->items[rollout->items[i]].resource != NULL)
            emit_put(parts, &writer, rollout->items[i]);
    if (is_final)
        repeat_listeners(parts, &writer, &own);
    json_write_array_end(&writer);
    json_write_key(&writer, "delete");
    json_write_array(&writer);
    for (size_t i = 0; i < own.count; i++) {
        if (own.items[i].resource != NULL)
            continue;
        json_write_object(&writer);
        emit_name(&writer, &own.items[i]);
        json_write_object_end(&writer);
    }
    json_write_array_end(&writer);
    emit_preconditions(parts, &writer, part);
    if (message != NULL)
        json_write_text(&writer, "message", slice_from_string(message));
    json_write_object_end(&writer);
    change_deinit(&own);
}

/* With --request-id, each part has an id that depends on its content. NULL without. */
static const char *derive_request_id(struct parts *parts, struct slice body)
{
    const char *given = option_value(parts->invocation, "--request-id");
    uint8_t hash[SHA256_DIGEST_LENGTH];
    struct buffer both;

    if (given == NULL)
        return NULL;
    buffer_init(&both, 0);
    buffer_printf(&both, "%s\n%.*s", given, SLICE_ARG(body));
    SHA256((const unsigned char *)both.data, both.size, hash);
    buffer_deinit(&both);
    slice_to_hex(slice_of(hash, sizeof hash), parts->request_id);
    return parts->request_id;
}

/* GW_OK: there is a response, of any status. */
static enum result send_part(struct parts *parts, struct client *client, size_t part,
                             bool is_dry, struct admin_reply *ret_response,
                             struct error *err)
{
    const bool is_final = !is_dry && part + 1 == parts->rollout.part_count;
    struct submission submission;

    if (is_final)
        submit_init(&submission, &parts->plain, "POST", SLICE("/v1/apply"));
    else
        submit_init_waiting(&submission, &parts->plain, "POST", SLICE("/v1/apply"), NULL);
    if (is_dry)
        submit_add_query(&submission, "dryRun", SLICE("true"));
    write_body(parts, part, is_final, &submission.body);
    const struct slice body = buffer_slice(&submission.body);
    const struct admin_request request = {
        .method = "POST",
        .target = buffer_slice(&submission.target),
        .body = body,
        .request_id = is_dry ? NULL : derive_request_id(parts, body),
        .hold_ms = submission.wait_ms};
    progress_show("%s part %zu of %zu; %zu of %zu objects done",
                  is_dry ? "checking" : "applying", part + 1, parts->rollout.part_count,
                  rollout_part_start(&parts->rollout, part), parts->rollout.item_count);
    const enum result result = client_request_json(client, &request, ret_response, err);
    submit_deinit(&submission);
    return result;
}

/* ---- responses ---- */

/* Whether only the leader can find this problem, and applying the earlier parts cannot
 * resolve it. */
static bool is_lasting(struct slice code)
{
    static const char *const codes[] = {"format",        "bad_content",     "other_cluster",
                                        "member_region", "no_witness",      "unknown_field",
                                        "bad_value",     "unsafe_node_file"};

    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++)
        if (slice_equal(code, slice_from_string(codes[i])))
            return true;
    return false;
}

static bool is_known(const struct diagnostics *diagnostics, const struct problem *problem)
{
    for (size_t i = 0; i < diagnostics->count; i++)
        if (diagnostics->items[i].is_warning == problem->is_warning &&
            slice_equal(diagnostics->items[i].message, problem->message))
            return true;
    return false;
}

/* Adds the response's problems to those of the files, at the places of their objects.
 * Without `takes_all`, only those that do not depend on the other parts. */
static void take_diagnostics(struct parts *parts, const struct admin_reply *response,
                             bool takes_all)
{
    struct diagnostics *into = &parts->files->diagnostics, found;
    char code[64];

    diagnostics_init(&found);
    diagnostics_read(&found, value_get(response->root, "errors"), false);
    diagnostics_read(&found, value_get(response->root, "warnings"), true);
    for (size_t i = 0; i < found.count; i++) {
        struct problem problem = found.items[i];
        if ((!takes_all && !is_lasting(problem.code)) || is_known(into, &problem))
            continue;
        if (problem.item > 0 && (size_t)problem.item <= parts->sent_count)
            problem.item = parts->files->change.items[parts->sent[problem.item - 1]].place;
        snprintf(code, sizeof code, "%.*s", SLICE_ARG(problem.code));
        diagnostics_add(into, &problem, code, "%.*s", SLICE_ARG(problem.message));
    }
    diagnostics_deinit(&found);
}

/* Only the leader can tell that a sealed secret is unchanged. */
static void take_actions(struct parts *parts, const struct admin_reply *response,
                         bool repeats_listeners)
{
    const struct value *objects = value_get(response->root, "objects");
    struct json_writer writer;

    for (const struct value *object = objects == NULL ? NULL : objects->first;
         object != NULL; object = object->next) {
        struct change_item *item = files_find_item(parts->files, object);
        if (item == NULL) {
            json_writer_init(&writer, &parts->extra, false);
            value_emit(&writer, object);
            buffer_append_byte(&parts->extra, '\n');
        } else if (item->action == CHANGE_CHANGED &&
                   !(repeats_listeners && item->kind == KIND_LISTENER) &&
                   slice_equal(value_text(object, "action"), SLICE("unchanged"))) {
            item->action = CHANGE_UNCHANGED;
        }
    }
}

/* A rejection while nothing has been applied. EXIT_OK: other parts will resolve it. */
static int report_rejection(struct parts *parts, const struct admin_reply *response,
                            size_t part)
{
    const struct value *errors = value_get(response->root, "errors");

    if (response->status != 422 || errors == NULL || errors->count == 0)
        return response_fail(parts->invocation, response);
    take_diagnostics(parts, response, part == 0);
    if (part > 0 && !diagnostics_failed(&parts->files->diagnostics))
        return EXIT_OK;
    files_print_diagnostics(parts->files, parts->invocation);
    return EXIT_INVALID;
}

static int report_interruption(const struct parts *parts, size_t part, enum result result,
                               struct slice cause)
{
    return fail(
        result, "run the same command again: it continues with what is left",
        "part %zu of %zu failed, and the %zu before it stay applied (revision %llu): "
        "%.*s",
        part + 1, parts->rollout.part_count, part, (unsigned long long)parts->revision,
        SLICE_ARG(cause));
}

/* Has the leader check each part against the present state. On EXIT_OK, *ret_response is
 * the response for the first. */
static int check_parts(struct parts *parts, struct client *client,
                       struct admin_reply *ret_response)
{
    int exit_code = EXIT_OK;

    for (size_t part = 0; part < parts->rollout.part_count && exit_code == EXIT_OK;
         part++) {
        struct error err = ERROR_NONE;
        struct admin_reply response;
        if (send_part(parts, client, part, true, &response, &err) != GW_OK) {
            error_wrap(&err, "nothing was applied; check part %zu", part + 1);
            return fail_error(&err, "gwctl cluster status");
        }
        if (response.status >= 300)
            exit_code = report_rejection(parts, &response, part);
        else
            take_diagnostics(parts, &response, parts->rollout.part_count == 1);
        if (response.status < 300 && option_value(parts->invocation, "--dry-run") != NULL)
            take_actions(parts, &response, false);
        admin_reply_free(part == 0 ? ret_response : &response);
        if (part == 0)
            *ret_response = response;
    }
    return exit_code;
}

static int take_response(struct parts *parts, const struct admin_reply *response,
                         size_t part)
{
    uint64_t revision = 0;

    if (response->status >= 300 && part == 0)
        return report_rejection(parts, response, part);
    if (response->status >= 300) {
        report_interruption(parts, part,
                            result_from_name(value_text(response->root, "code")),
                            value_text(response->root, "detail"));
        return response_exit_code(response);
    }
    slice_parse_u64(value_text(response->root, "revision"), &revision);
    /* A repeated request id returns the stored result and applies nothing. The later parts
     * must not build on such a part. */
    if (revision <= parts->revision &&
        slice_equal(value_text(response->root, "changed"), SLICE("true")))
        return fail(GW_CONFLICT, "run the command with a new --request-id",
                    "part %zu of %zu was applied under this --request-id at revision %llu, "
                    "and its objects have changed since",
                    part + 1, parts->rollout.part_count, (unsigned long long)revision);
    parts->revision = revision;
    take_diagnostics(parts, response, parts->rollout.part_count == 1);
    take_actions(parts, response, part > 0 && part + 1 == parts->rollout.part_count);
    for (size_t i = 0; i < parts->sent_count; i++)
        if (parts->files->change.items[parts->sent[i]].action != CHANGE_UNCHANGED)
            parts->item_revisions[parts->sent[i]] = revision;
    return EXIT_OK;
}

/* On EXIT_OK, *ret_response is the response for the last part. */
static int commit_parts(struct parts *parts, struct client *client,
                        struct admin_reply *ret_response)
{
    int exit_code = EXIT_OK;

    for (size_t part = 0; part < parts->rollout.part_count && exit_code == EXIT_OK;
         part++) {
        struct error err = ERROR_NONE;
        admin_reply_free(ret_response);
        if (send_part(parts, client, part, false, ret_response, &err) != GW_OK)
            return report_interruption(parts, part, err.code, slice_from_string(err.text));
        exit_code = take_response(parts, ret_response, part);
    }
    return exit_code;
}

/* Turns one part's response into that for the whole input. */
static void summarise(struct parts *parts, struct admin_reply *response)
{
    const struct change *change = &parts->files->change;
    struct slice extra = buffer_slice(&parts->extra), object;
    struct error ignored = ERROR_NONE;
    bool has_changed = false;
    struct buffer text;
    struct json_writer writer;

    buffer_init(&text, 0);
    json_writer_init(&writer, &text, false);
    json_write_object(&writer);
    json_write_key(&writer, "objects");
    json_write_array(&writer);
    for (size_t i = 0; i < change->count; i++) {
        json_write_object(&writer);
        emit_name(&writer, &change->items[i]);
        json_write_text(&writer, "action",
                        slice_from_string(change_action_name(change->items[i].action)));
        json_write_object_end(&writer);
        has_changed |= change->items[i].action != CHANGE_UNCHANGED;
    }
    while (slice_next(&extra, '\n', &object))
        json_write_raw(&writer, object);
    json_write_array_end(&writer);
    json_write_key(&writer, "changed");
    json_write_bool(&writer, has_changed);
    json_write_key(&writer, "warnings");
    diagnostics_emit(&parts->files->diagnostics, &writer, true);
    json_write_key(&writer, "parts");
    json_write_u64(&writer, parts->rollout.part_count);
    json_write_object_end(&writer);
    const struct value *summary =
        json_read(&response->arena, buffer_slice(&text), &ignored);
    buffer_deinit(&text);
    if (summary == NULL)
        exit(fail(GW_NO_MEMORY, NULL, "out of memory"));
    for (struct value *member = summary->first, *next; member != NULL; member = next) {
        next = member->next;
        value_set(response->root, member->key, member);
    }
}

/* ---- the command ---- */

void apply_allow_large(struct invocation *invocation)
{
    if (!invocation->has_timeout)
        invocation->timeout_ms = LARGE_TIMEOUT_MS;
    invocation->retries_no_quorum = true;
}

static void make_plain(struct invocation *plain, const struct invocation *invocation)
{
    *plain = *invocation;
    plain->option_count = 0;
    for (int i = 0; i < invocation->option_count; i++)
        if (strcmp(invocation->options[i].option->name, "--wait") == 0)
            plain->options[plain->option_count++] = invocation->options[i];
    apply_allow_large(plain);
    plain->stale = false; /* what is compared and pruned must be current */
}

static int plan(struct parts *parts, const char *selector)
{
    struct error err = ERROR_NONE;
    struct catalog stored;

    int exit_code = pages_catalog(&parts->plain, NULL, &stored);
    if (exit_code == EXIT_OK)
        exit_code = apply_check(parts->invocation, parts->files, &stored, selector);
    if (exit_code == EXIT_OK) {
        progress_show("ordering %zu objects", parts->files->change.count);
        measure(parts);
        const struct rollout_input input = {.before = &stored,
                                            .change = &parts->files->change,
                                            .sizes = parts->sizes,
                                            .usual = usual_part,
                                            .most = largest_part};
        rollout_plan(&input, &parts->rollout, &err);
        progress_clear();
    }
    if (err.code != GW_OK) {
        error_wrap(&err, "nothing was applied");
        exit_code = fail_error(&err, NULL);
    }
    parts->revision = stored.revision;
    catalog_deinit(&stored);
    return exit_code;
}

static int execute(struct parts *parts, struct client *client,
                   struct admin_reply *ret_response)
{
    const struct invocation *invocation = parts->invocation;
    const bool is_dry = option_value(invocation, "--dry-run") != NULL;
    const size_t count = parts->rollout.part_count;
    const bool is_strict = option_value(invocation, "--strict") != NULL;
    const int exit_code = is_dry || is_strict || count > 1
                              ? check_parts(parts, client, ret_response)
                              : EXIT_OK;

    if (exit_code != EXIT_OK)
        return exit_code;
    /* The parts are sent without ?strict, because a later part may resolve a warning. */
    if (is_strict && parts->files->diagnostics.warnings > 0) {
        diagnostics_promote_warnings(&parts->files->diagnostics);
        files_print_diagnostics(parts->files, invocation);
        return EXIT_INVALID;
    }
    if (count > 1 && !invocation->quiet && !failure_is_document())
        fprintf(stderr,
                "%zu changes exceed one transaction: %s in %zu parts, not atomically\n",
                parts->rollout.item_count,
                is_dry ? "they would be applied" : "applying them", count);
    return is_dry ? EXIT_OK : commit_parts(parts, client, ret_response);
}

int apply_parts(const struct invocation *invocation, struct files *files,
                const char *selector)
{
    const uint64_t started_ms = time_monotonic_ms();
    struct parts parts = {.invocation = invocation, .files = files};
    struct client *client = NULL;
    struct admin_reply response;
    struct submission submission;

    make_plain(&parts.plain, invocation);
    buffer_init(&parts.extra, 0);
    admin_reply_init(&response);
    int exit_code = plan(&parts, selector);
    if (exit_code == EXIT_OK)
        exit_code = client_open(&parts.plain, &client);
    if (exit_code == EXIT_OK)
        exit_code = execute(&parts, client, &response);
    if (exit_code == EXIT_OK) {
        summarise(&parts, &response);
        response.elapsed_ms = time_monotonic_ms() - started_ms;
        files->diagnostics.count = files->diagnostics.warnings =
            0; /* the summary has them */
        submit_init(&submission, &parts.plain, "POST", SLICE("/v1/apply"));
        submission.files = files;
        exit_code = submit_report(&submission, &response);
        submit_deinit(&submission);
    } else {
        admin_reply_free(&response);
    }
    client_close(client);
    rollout_deinit(&parts.rollout);
    buffer_deinit(&parts.extra);
    return exit_code;
}
