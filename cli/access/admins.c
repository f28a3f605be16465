/* gwctl admins: lists Admins and manages their tokens. Everything else is a field of the
 * Admin resource. */
#include "cli/core/context.h"
#include "cli/core/credential.h"
#include "cli/core/credential_file.h"
#include "cli/core/output.h"

#include "pki/identity.h"
#include "pki/key.h"

#include <stdio.h>

#define TTL_MS (90ull * 24 * 3600 * 1000)

/* ---- list ---- */

/* Returns when the last of the tokens expires. */
static struct slice last_expiry(const struct value *tokens)
{
    struct slice last = SLICE("-");

    for (const struct value *item = tokens != NULL ? tokens->first : NULL; item != NULL;
         item = item->next) {
        struct slice expires = value_text(item, "expires");
        if (expires.size == 0)
            return SLICE("never");
        if (last.size < 2 || slice_compare(expires, last) > 0)
            last = expires;
    }
    return last;
}

static int run_admins_list(struct invocation *invocation)
{
    static const char *const headings[] = {"NAME",         "ROLE",    "TOKENS", "EXPIRES",
                                           "CERTIFICATES", "SOURCES", "KINDS"};
    struct output_table table;
    struct admin_reply response;
    int exit_code = client_list(invocation, KIND_ADMIN, &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    const struct value *items = value_get(response.root, "items");
    if (invocation->output == OUTPUT_NAME) {
        output_objects(KIND_ADMIN, items);
    } else if (!output_tree(invocation, response.root)) {
        output_table_init(&table, headings, 7);
        for (const struct value *item = items != NULL ? items->first : NULL; item != NULL;
             item = item->next) {
            const struct value *spec = value_get(item, "spec");
            struct slice role = value_text(spec, "role");
            output_cell(&table, value_text(value_get(item, "metadata"), "name"));
            output_cell(&table, role.size == 0 ? SLICE("viewer") : role);
            output_cell_list(&table, value_get(spec, "tokens"), "id");
            output_cell(&table, last_expiry(value_get(spec, "tokens")));
            output_cell_list(&table, value_get(spec, "certificates"), NULL);
            output_cell_list(&table, value_get(spec, "sources"), NULL);
            output_cell_list(&table, value_get(spec, "kinds"), NULL);
        }
        output_table_print(&table);
    }
    admin_reply_free(&response);
    return EXIT_OK;
}

/* ---- create, rotate, revoke ---- */

static void write_tokens(struct json_writer *writer, const struct credential *credential)
{
    json_write_key(writer, "tokens");
    json_write_array(writer);
    credential_emit(writer, credential);
    json_write_array_end(writer);
}

/* Prints the token, or with --out writes a file for `context import`. */
static int output_token(struct invocation *invocation, const char *name,
                        const struct credential *credential)
{
    const char *path = option_value(invocation, "--out");
    struct error err = ERROR_NONE;
    struct context context;
    struct arena arena;
    struct buffer text;

    if (path == NULL) {
        credential_print(invocation, name, "token", credential);
        return EXIT_OK;
    }
    arena_init(&arena, 0, 0);
    buffer_init(&text, 0);
    if (context_load(invocation->context, &arena, &context, &err) == GW_OK &&
        context_format_token(&context, name, slice_from_string(credential->text), &text,
                             &err) == GW_OK &&
        credential_file_write(path, buffer_slice(&text), &err) == GW_OK &&
        !invocation->quiet && !credential_file_is_stdout(path))
        printf("context of %s written to %s; next: gwctl context import %s\n", name, path,
               path);
    buffer_wipe(&text);
    arena_deinit(&arena);
    return err.code == GW_OK ? EXIT_OK : fail_error(&err, "gwctl admins rotate NAME");
}

/* Checks --out before the cluster is changed, because a token is issued only once. */
static bool can_output_token(const struct invocation *invocation, const char *name,
                             int *ret_exit)
{
    const char *path = option_value(invocation, "--out");
    struct error err = ERROR_NONE;
    struct context context;
    struct arena arena;

    if (path == NULL)
        return true;
    arena_init(&arena, 0, 0);
    *ret_exit = client_context(invocation, &arena, &context, &err);
    if (*ret_exit == EXIT_OK &&
        (err.code != GW_OK || context_check_endpoints(&context, &err) != GW_OK)) {
        error_wrap(&err, "--out copies the endpoints and the CA of a context");
        *ret_exit = fail_error(&err, "gwctl context import DATA_DIR/admin.yaml");
    }
    if (*ret_exit == EXIT_OK)
        *ret_exit = credential_file_check(invocation, path, &context, name);
    arena_deinit(&arena);
    return *ret_exit == EXIT_OK;
}

static int run_admins_create(struct invocation *invocation)
{
    const char *name = invocation->arguments[0], *role = option_value(invocation, "--role");
    struct credential credential;
    struct buffer spec;
    struct json_writer writer;
    uint64_t ttl_ms;
    int exit_code = EXIT_OK;

    if (role == NULL || (strcmp(role, "viewer") != 0 && strcmp(role, "operator") != 0 &&
                         strcmp(role, "admin") != 0))
        return fail_help(invocation->command, "--role must be viewer, operator or admin");
    if (!credential_duration(invocation, "--ttl", TTL_MS, &ttl_ms, &exit_code) ||
        !can_output_token(invocation, name, &exit_code))
        return exit_code;
    credential_generate(&credential, ADMIN_TOKEN_PREFIX, ttl_ms);
    buffer_init(&spec, 0);
    json_writer_init(&writer, &spec, false);
    json_write_object(&writer);
    json_write_key(&writer, "role");
    json_write_cstring(&writer, role);
    write_tokens(&writer, &credential);
    json_write_object_end(&writer);
    exit_code = credential_create(invocation, KIND_ADMIN, name, buffer_slice(&spec), true);
    if (exit_code == EXIT_OK)
        exit_code = output_token(invocation, name, &credential);
    buffer_deinit(&spec);
    credential_wipe(&credential);
    return exit_code;
}

static int run_admins_rotate(struct invocation *invocation)
{
    const char *name = invocation->arguments[0];
    struct credential credential;
    struct admin_reply before;
    struct buffer spec;
    struct json_writer writer;
    uint64_t ttl_ms;
    int exit_code = EXIT_OK;

    if (!credential_duration(invocation, "--ttl", TTL_MS, &ttl_ms, &exit_code) ||
        !can_output_token(invocation, name, &exit_code))
        return exit_code;
    exit_code = credential_get(invocation, KIND_ADMIN, name, &before);
    if (exit_code != EXIT_OK)
        return exit_code;
    credential_generate(&credential, ADMIN_TOKEN_PREFIX, ttl_ms);
    buffer_init(&spec, 0);
    json_writer_init(&writer, &spec, false);
    json_write_object(&writer);
    write_tokens(&writer, &credential);
    json_write_object_end(&writer);
    exit_code =
        credential_patch(invocation, KIND_ADMIN, name, &before, buffer_slice(&spec));
    if (exit_code == EXIT_OK)
        exit_code = output_token(invocation, name, &credential);
    buffer_deinit(&spec);
    admin_reply_free(&before);
    credential_wipe(&credential);
    return exit_code;
}

/* The Admin is kept without credentials. That reserves its name, and allows revoking the
 * cluster's first certificate, which has no Admin resource. */
static int run_admins_revoke(struct invocation *invocation)
{
    const char *name = invocation->arguments[0];
    struct admin_reply before;
    int exit_code;

    if (strcmp(name, IDENTITY_FOUNDER) == 0) {
        exit_code = credential_create(invocation, KIND_ADMIN, name,
                                      SLICE("{\"role\":\"admin\"}"), false);
    } else {
        exit_code = credential_get(invocation, KIND_ADMIN, name, &before);
        if (exit_code != EXIT_OK)
            return exit_code;
        exit_code = credential_patch(invocation, KIND_ADMIN, name, &before,
                                     SLICE("{\"tokens\":null,\"certificates\":null}"));
        admin_reply_free(&before);
    }
    if (exit_code == EXIT_OK && !invocation->quiet)
        printf("admin/%s has no valid credentials any more\n", name);
    return exit_code;
}

#define OPTIONS_NEW_TOKEN                                                         \
    {"--ttl", 0, "DURATION", "Expire the token after this long (default: 90d)."}, \
    {                                                                             \
        "--out", 0, "FILE",                                                       \
            "Write a context file that holds the token, instead of printing it."  \
    }

static const struct option admins_create_options[] = {
    {"--role", 0, "ROLE", "Give this role: viewer, operator or admin (required)."},
    OPTIONS_NEW_TOKEN,
    {0},
};

static const struct option admins_rotate_options[] = {
    OPTIONS_NEW_TOKEN,
    {0},
};

static const struct command commands[] = {
    {.words = "admins list",
     .alias = "admins",
     .summary = "List Admins and their permissions.",
     .run = run_admins_list},
    {.words = "admins create",
     .arguments = "NAME",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Create an Admin, and print its token once.",
     .options = admins_create_options,
     .run = run_admins_create},
    {.words = "admins rotate",
     .arguments = "NAME",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Replace an Admin's tokens with a new one.",
     .options = admins_rotate_options,
     .run = run_admins_rotate},
    {.words = "admins revoke",
     .arguments = "NAME",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Revoke all tokens and certificates of an Admin.",
     .run = run_admins_revoke},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_ACCESS, 30);
