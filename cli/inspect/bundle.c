/* gwctl debug bundle: one node's state as a JSON file for support. It holds only what a
 * viewer may read, so it has no keys. More fields than the declared secrets are redacted,
 * because users also put tokens into headers, URLs and matches. A part that cannot be
 * fetched is replaced by the error, since a bundle is needed most when things fail. */
#include "base/time.h"
#include "cli/core/client.h"
#include "cli/core/credential_file.h"
#include "cli/core/progress.h"
#include "pki/keyfile.h"

#include <sys/stat.h>

static const struct {
    const char *name, *target;
} parts[] = {
    {"version", "/v1/version"},       {"node", "/v1/drain"},
    {"ready", "/v1/ready"},           {"doctor", "/v1/doctor"},
    {"status", "/v1/cluster/status"}, {"upgrade", "/v1/cluster/upgrade"},
    {"certs", "/v1/cluster/certs"},   {"faults", "/v1/cluster/faults"},
    {"regions", "/v1/regions"},       {"breakers", "/v1/breakers"},
    {"health", "/v1/health"},         {"bans", "/v1/bans"},
    {"drills", "/v1/drills"},         {"events", "/v1/events"},
    {"history", "/v1/history"},       {"log", "/v1/log"},
    {"metrics", "/v1/metrics"},
};

/* Fields of a resource whose values are redacted, at any depth. */
static const char *const redacted_fields[] = {
    "sealed",  "inline", "sha256", "scrypt", "bcrypt",   "tokens",
    "headers", "query",  "claims", "url",    "endpoint", "annotations"};

static bool is_sensitive(const struct value *value)
{
    for (size_t i = 0; i < sizeof redacted_fields / sizeof redacted_fields[0]; i++)
        if (slice_equal(value->key, slice_from_string(redacted_fields[i])))
            return true;
    /* The `when` of a split, and any path with a query. */
    return (value->type == VALUE_MAP && slice_equal(value->key, SLICE("when"))) ||
           (value->type == VALUE_SCALAR && slice_equal(value->key, SLICE("path")) &&
            slice_find_byte(value->text, '?') != SIZE_MAX);
}

static void redact(struct value *value, bool is_hidden)
{
    is_hidden |= is_sensitive(value);
    if (is_hidden && value->type == VALUE_SCALAR) {
        value->text = SLICE("(hidden)");
        value->quoted = true;
        value->is_number = false;
    }
    for (struct value *child = value->first; child != NULL; child = child->next)
        redact(child, is_hidden);
}

static void emit_part(struct json_writer *writer, struct client *client, const char *name,
                      const char *path, bool is_configuration)
{
    struct error err = ERROR_NONE;
    struct admin_reply response;
    char target[128];

    snprintf(target, sizeof target, "%s?consistency=stale", path);
    const struct admin_request request = {.method = "GET",
                                          .target = slice_from_string(target)};
    progress_show("fetching %s", name);
    json_write_key(writer, name);
    if (client_request(client, &request, &response, &err) != GW_OK) {
        json_write_cstring(writer, err.text);
        return;
    }
    if (response.root != NULL) {
        if (is_configuration)
            redact(response.root, false);
        value_emit(writer, response.root);
    } else {
        json_write_string(writer, is_configuration ? SLICE("cannot read the response")
                                                   : buffer_slice(&response.body));
    }
    admin_reply_free(&response);
}

static void emit_bundle(struct buffer *out, struct client *client)
{
    char now[TIME_TEXT_SIZE], path[64];
    struct json_writer writer;

    time_format(time_wall_ms(), now);
    json_writer_init(&writer, out, true);
    json_write_object(&writer);
    json_write_text(&writer, "at", slice_from_string(now));
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        emit_part(&writer, client, parts[i].name, parts[i].target, false);
    json_write_key(&writer, "resources");
    json_write_object(&writer);
    for (enum kind kind = 0; kind < KIND_COUNT; kind++) {
        snprintf(path, sizeof path, "/v1/resources/%s", kind_key(kind));
        emit_part(&writer, client, kind_key(kind), path, true);
    }
    json_write_object_end(&writer);
    json_write_object_end(&writer);
    buffer_append_byte(out, '\n');
    progress_clear();
}

static int run_debug_bundle(struct invocation *invocation)
{
    const char *file = option_value(invocation, "--out");
    struct error err = ERROR_NONE;
    struct client *client;
    struct admin_reply response;
    struct buffer out;
    struct stat info;

    /* The file is renamed into place, which would destroy a device or a link. */
    if (file == NULL || (lstat(file, &info) == 0 && !S_ISREG(info.st_mode)))
        return fail_help(invocation->command, "--out must name a regular file");
    int exit_code = credential_file_protect(file);
    if (exit_code != EXIT_OK)
        return exit_code;
    /* Fail early if no node is reachable or access is denied. */
    exit_code = client_get(invocation, SLICE("/v1/cluster/members"), &response);
    if (exit_code != EXIT_OK)
        return exit_code;
    const bool prints_summary = !invocation->quiet && !failure_is_document();
    if (prints_summary)
        response_print_age(&response, stdout);
    admin_reply_free(&response);
    exit_code = client_open(invocation, &client);
    if (exit_code != EXIT_OK)
        return exit_code;
    buffer_init(&out, ADMIN_REPLY_MAX);
    emit_bundle(&out, client);
    if (out.failed)
        exit_code = fail(GW_TOO_LARGE, "gwctl doctor", "the bundle is too large");
    else if (keyfile_write(file, buffer_slice(&out), 0600, &err) != GW_OK)
        exit_code = fail_error(&err, "choose another file");
    else if (prints_summary)
        printf("%s: %zu bytes; it contains names and addresses, but no secrets\n", file,
               out.size);
    buffer_deinit(&out);
    client_close(client);
    return exit_code;
}

static const struct option bundle_options[] = {
    {"--out", 0, "FILE", "Write the bundle to this JSON file (required)."},
    {0},
};

static const struct command commands[] = {
    {.words = "debug bundle",
     .summary = "Write a support bundle with secrets removed.",
     .options = bundle_options,
     .run = run_debug_bundle},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_INSPECT, 80);
