/* gwctl consumers: Consumers and their API keys. A replaced key stays valid for an overlap
 * period, so that clients can switch to the new one. */
#include "cli/core/credential.h"
#include "cli/core/output.h"

#include <stdio.h>

#define KEY_PREFIX "gwk1."
#define OVERLAP_MS (24ull * 3600 * 1000)

/* ---- list ---- */

/* "k1, k2 until 2027-01-01T00:00:00Z" */
static void write_keys(struct buffer *out, const struct value *keys)
{
    buffer_reset(out);
    for (const struct value *key = keys != NULL ? keys->first : NULL; key != NULL;
         key = key->next) {
        struct slice expires = value_text(key, "expires");
        buffer_printf(out, "%s%.*s%s%.*s", out->size > 0 ? ", " : "",
                      SLICE_ARG(value_text(key, "id")), expires.size > 0 ? " until " : "",
                      SLICE_ARG(expires));
    }
}

static int run_consumers_list(struct invocation *invocation)
{
    static const char *const headings[] = {"NAME", "STATE", "GROUPS", "KEYS"};
    struct output_table table;
    struct admin_reply response;
    struct buffer text;
    int exit_code = client_list(invocation, KIND_CONSUMER, &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    const struct value *items = value_get(response.root, "items");
    if (invocation->output == OUTPUT_NAME) {
        output_objects(KIND_CONSUMER, items);
    } else if (!output_tree(invocation, response.root)) {
        buffer_init(&text, 0);
        output_table_init(&table, headings, 4);
        for (const struct value *item = items != NULL ? items->first : NULL; item != NULL;
             item = item->next) {
            const struct value *spec = value_get(item, "spec");
            output_cell(&table, value_text(value_get(item, "metadata"), "name"));
            output_cell(&table, slice_equal(value_text(spec, "disabled"), SLICE("true"))
                                    ? SLICE("disabled")
                                    : SLICE("enabled"));
            output_cell_list(&table, value_get(spec, "groups"), NULL);
            write_keys(&text, value_get(spec, "apiKeys"));
            output_cell(&table, buffer_slice(&text));
        }
        output_table_print(&table);
        buffer_deinit(&text);
    }
    admin_reply_free(&response);
    return EXIT_OK;
}

/* ---- keys ---- */

static int run_consumers_create(struct invocation *invocation)
{
    const char *name = invocation->arguments[0];
    struct credential credential;
    struct buffer spec;
    struct json_writer writer;

    credential_generate(&credential, KEY_PREFIX, 0);
    buffer_init(&spec, 0);
    json_writer_init(&writer, &spec, false);
    json_write_object(&writer);
    json_write_key(&writer, "apiKeys");
    json_write_array(&writer);
    credential_emit(&writer, &credential);
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    int exit_code =
        credential_create(invocation, KIND_CONSUMER, name, buffer_slice(&spec), true);
    if (exit_code == EXIT_OK)
        credential_print(invocation, name, "key", &credential);
    buffer_deinit(&spec);
    credential_wipe(&credential);
    return exit_code;
}

/* Emits the key with an expiry no later than `until`. */
static void emit_until(struct json_writer *writer, const struct value *key,
                       const char *until)
{
    struct slice expires = value_text(key, "expires");
    uint64_t own_ms, until_ms;
    bool is_sooner = expires.size > 0 && time_parse(expires, &own_ms) &&
                     time_parse(slice_from_string(until), &until_ms) && own_ms < until_ms;

    json_write_object(writer);
    for (const struct value *field = key->first; field != NULL; field = field->next) {
        if (slice_equal(field->key, SLICE("expires")))
            continue;
        json_write_key_slice(writer, field->key);
        json_write_string(writer, field->text);
    }
    json_write_key(writer, "expires");
    json_write_string(writer, is_sooner ? expires : slice_from_string(until));
    json_write_object_end(writer);
}

static bool is_expired(const struct value *key)
{
    uint64_t until_ms;

    return time_parse(value_text(key, "expires"), &until_ms) && until_ms <= time_wall_ms();
}

static int run_consumers_rotate(struct invocation *invocation)
{
    const char *name = invocation->arguments[0];
    char until[TIME_TEXT_SIZE];
    struct credential credential;
    struct admin_reply before;
    struct buffer spec;
    struct json_writer writer;
    uint64_t overlap_ms;
    int exit_code = EXIT_OK;

    if (!credential_duration(invocation, "--overlap", OVERLAP_MS, &overlap_ms, &exit_code))
        return exit_code;
    exit_code = credential_get(invocation, KIND_CONSUMER, name, &before);
    if (exit_code != EXIT_OK)
        return exit_code;
    time_format(time_wall_ms() + overlap_ms, until);
    credential_generate(&credential, KEY_PREFIX, 0);
    buffer_init(&spec, 0);
    json_writer_init(&writer, &spec, false);
    json_write_object(&writer);
    json_write_key(&writer, "apiKeys");
    json_write_array(&writer);
    credential_emit(&writer, &credential);
    const struct value *keys = value_get(value_get(before.root, "spec"), "apiKeys");
    for (const struct value *key = keys != NULL ? keys->first : NULL; key != NULL;
         key = key->next)
        if (overlap_ms > 0 && !is_expired(key))
            emit_until(&writer, key, until);
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    exit_code =
        credential_patch(invocation, KIND_CONSUMER, name, &before, buffer_slice(&spec));
    if (exit_code == EXIT_OK)
        credential_print(invocation, name, "key", &credential);
    if (exit_code == EXIT_OK && !invocation->quiet && keys != NULL && keys->count > 0)
        fprintf(stderr, "the other keys are valid until %s\n", until);
    buffer_deinit(&spec);
    admin_reply_free(&before);
    credential_wipe(&credential);
    return exit_code;
}

static int run_consumers_revoke(struct invocation *invocation)
{
    const char *name = invocation->arguments[0];
    const struct slice id = slice_from_string(invocation->arguments[1]);
    struct admin_reply before;
    struct buffer spec;
    struct json_writer writer;
    bool exists = false;
    int exit_code = credential_get(invocation, KIND_CONSUMER, name, &before);

    if (exit_code != EXIT_OK)
        return exit_code;
    buffer_init(&spec, 0);
    json_writer_init(&writer, &spec, false);
    json_write_object(&writer);
    json_write_key(&writer, "apiKeys");
    json_write_array(&writer);
    const struct value *keys = value_get(value_get(before.root, "spec"), "apiKeys");
    for (const struct value *key = keys != NULL ? keys->first : NULL; key != NULL;
         key = key->next) {
        if (slice_equal(value_text(key, "id"), id))
            exists = true;
        else
            value_emit(&writer, key);
    }
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    exit_code = exists ? credential_patch(invocation, KIND_CONSUMER, name, &before,
                                          buffer_slice(&spec))
                       : fail(GW_NOT_FOUND, "gwctl consumers list",
                              "Consumer/%s has no key '%.*s'", name, SLICE_ARG(id));
    if (exit_code == EXIT_OK && !invocation->quiet)
        printf("key %.*s of %s revoked\n", SLICE_ARG(id), name);
    buffer_deinit(&spec);
    admin_reply_free(&before);
    return exit_code;
}

/* ---- disable, enable ---- */

static int set_disabled(struct invocation *invocation, bool is_disabled)
{
    const char *name = invocation->arguments[0];
    struct admin_reply before;
    int exit_code = credential_get(invocation, KIND_CONSUMER, name, &before);

    if (exit_code != EXIT_OK)
        return exit_code;
    exit_code = credential_patch(invocation, KIND_CONSUMER, name, &before,
                                 is_disabled ? SLICE("{\"disabled\":true}")
                                             : SLICE("{\"disabled\":null}"));
    if (exit_code == EXIT_OK && !invocation->quiet)
        printf("consumer/%s %s\n", name, is_disabled ? "disabled" : "enabled");
    admin_reply_free(&before);
    return exit_code;
}

static int run_consumers_disable(struct invocation *invocation)
{
    return set_disabled(invocation, true);
}

static int run_consumers_enable(struct invocation *invocation)
{
    return set_disabled(invocation, false);
}

static const struct option consumers_rotate_options[] = {
    {"--overlap", 0, "DURATION", "Keep the other keys valid for this long (default: 24h)."},
    {0},
};

static const struct command commands[] = {
    {.words = "consumers list",
     .alias = "consumers",
     .summary = "List Consumers and the IDs of their API keys.",
     .run = run_consumers_list},
    {.words = "consumers create",
     .arguments = "NAME",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Create a Consumer, and print its API key once.",
     .run = run_consumers_create},
    {.words = "consumers rotate-key",
     .arguments = "NAME",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Add a new API key; the others expire after --overlap.",
     .options = consumers_rotate_options,
     .run = run_consumers_rotate},
    {.words = "consumers revoke-key",
     .arguments = "NAME ID",
     .min_arguments = 2,
     .max_arguments = 2,
     .summary = "Revoke one API key of a Consumer at once.",
     .run = run_consumers_revoke},
    {.words = "consumers disable",
     .arguments = "NAME",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Disable all credentials of a Consumer.",
     .run = run_consumers_disable},
    {.words = "consumers enable",
     .arguments = "NAME",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Re-enable a Consumer's credentials.",
     .run = run_consumers_enable},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_ACCESS, 40);
