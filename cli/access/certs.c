/* gwctl seal, and certs list, check and set: the certificates of listeners and services.
 * gwctl parses the stored chains itself, since a chain is not secret. */
#include "base/time.h"
#include "cli/core/client.h"
#include "cli/core/files.h"
#include "cli/core/options.h"
#include "cli/core/output.h"
#include "cli/core/submit.h"
#include "model/formats/units.h"
#include "model/schema/content.h"
#include "pki/certificate.h"
#include "pki/chain.h"
#include "pki/key.h"
#include "pki/keyfile.h"
#include "pki/pem.h"
#include "pki/secret.h"

#include <stdio.h>
#include <unistd.h>

#define DAY_MS   86400000ull
#define FILE_MAX (1u << 20)

/* --- seal ----------------------------------------------------------------- */

/* Reads the file, or standard input. Returns false and sets *ret_exit after printing an
 * error. */
static bool read_input(const char *path, struct buffer *out, int *ret_exit)
{
    struct error err;
    ssize_t size;

    if (path != NULL && strcmp(path, "-") != 0) {
        *ret_exit = keyfile_read(path, FILE_MAX, out, &err) == GW_OK
                        ? EXIT_OK
                        : fail_error(&err, NULL);
        return *ret_exit == EXIT_OK;
    }
    for (;;) {
        char *room = buffer_reserve(out, 4096);
        size = room == NULL ? -1 : read(STDIN_FILENO, room, 4096);
        if (size <= 0)
            break;
        buffer_commit(out, (size_t)size);
    }
    *ret_exit =
        size == 0 ? EXIT_OK : fail(GW_INVALID, NULL, "standard input is larger than 1 MiB");
    return size == 0;
}

static int run_seal(struct invocation *invocation)
{
    const char *path = invocation->argument_count > 0 ? invocation->arguments[0] : NULL;
    const char *owner = option_value(invocation, "--for");
    struct seal_target target;
    struct buffer plain, text;
    struct error err;
    int exit_code;

    if (owner != NULL && !name_is_valid(slice_from_string(owner)))
        return fail(GW_USAGE, "gwctl admins list",
                    "invalid --for '%s': expected the name of an Admin", owner);
    buffer_init(&plain, FILE_MAX);
    buffer_init(&text, 0);
    if (read_input(path, &plain, &exit_code) &&
        files_seal_key(invocation, &target, &exit_code)) {
        if (!content_normalize_secret(&plain))
            exit_code = fail(GW_NO_MEMORY, NULL, "out of memory");
        else if (secret_give_to(target.key,
                                slice_from_string(owner != NULL ? owner : target.owner),
                                buffer_slice(&plain), &text, &err) != GW_OK)
            exit_code = fail_error(&err, NULL);
        else if (invocation->output == OUTPUT_JSON)
            printf("{\"sealed\": \"%.*s\"}\n", SLICE_ARG(buffer_slice(&text)));
        else
            printf("%.*s\n", SLICE_ARG(buffer_slice(&text)));
    }
    buffer_wipe(&plain);
    buffer_deinit(&text);
    return exit_code;
}

/* --- list and check ------------------------------------------------------- */

struct certificate_info {
    const struct value *spec;
    struct chain chain;
    uint64_t from_ms, until_ms;
    int64_t days_left;
    const char *status; /* "ok", "due", "expired", "managed" or "unknown" (a nodeFile) */
};

static const char *form_of(const struct value *content)
{
    static const char *const forms[] = {"sealed", "nodeFile", "inline", NULL};

    for (size_t i = 0; forms[i] != NULL; i++)
        if (value_get(content, forms[i]) != NULL)
            return forms[i];
    return "none";
}

static void inspect(const struct value *item, uint64_t within_ms,
                    struct certificate_info *ret)
{
    struct error err;
    uint64_t now_ms = time_wall_ms(), warn_ms = 14 * DAY_MS;

    *ret = (struct certificate_info){.spec = value_get(item, "spec"), .status = "unknown"};
    if (value_get(ret->spec, "internal") != NULL)
        ret->status = "managed"; /* each node issues and renews its own */
    if (chain_from_pem(value_text(value_get(ret->spec, "chain"), "inline"), &ret->chain,
                       &err) != GW_OK)
        return;
    duration_parse(value_text(ret->spec, "warnBefore"), &warn_ms);
    if (within_ms != 0)
        warn_ms = within_ms;
    certificate_validity(ret->chain.items[0], &ret->from_ms, &ret->until_ms);
    ret->days_left = ((int64_t)ret->until_ms - (int64_t)now_ms) / (int64_t)DAY_MS;
    ret->status = ret->until_ms <= now_ms             ? "expired"
                  : ret->until_ms - now_ms <= warn_ms ? "due"
                                                      : "ok";
}

struct name_sink {
    struct json_writer *writer;
    struct buffer *text;
};

static void add_name(void *owner, struct slice name)
{
    struct name_sink *name_sink = owner;

    if (name_sink->writer != NULL)
        json_write_string(name_sink->writer, name);
    if (name_sink->text != NULL)
        buffer_printf(name_sink->text, "%s%.*s", name_sink->text->size > 0 ? "," : "",
                      SLICE_ARG(name));
}

/* Lists the configured hosts, or else the names in the certificate. */
static void collect_hosts(const struct certificate_info *certificate_info,
                          struct name_sink *name_sink)
{
    const struct value *hosts = value_get(certificate_info->spec, "hosts");

    for (const struct value *host = hosts == NULL ? NULL : hosts->first; host != NULL;
         host = host->next)
        add_name(name_sink, host->text);
    if ((hosts == NULL || hosts->count == 0) && certificate_info->chain.count > 0)
        certificate_each_name(certificate_info->chain.items[0], add_name, name_sink);
}

static void emit_instant(struct json_writer *writer, const char *key, uint64_t ms)
{
    char text[TIME_TEXT_SIZE];

    json_write_key(writer, key);
    if (ms == 0) {
        json_write_null(writer);
        return;
    }
    time_format(ms, text);
    json_write_cstring(writer, text);
}

static void emit_content(struct json_writer *writer, const char *key,
                         const struct value *content)
{
    struct slice sealed = value_text(content, "sealed");

    json_write_key(writer, key);
    if (content == NULL) {
        json_write_null(writer);
        return;
    }
    json_write_object(writer);
    json_write_key(writer, "form");
    json_write_cstring(writer, form_of(content));
    json_write_key(writer, "fingerprint");
    if (secret_is_stored(sealed))
        json_write_string(writer, slice_sub(sealed, 0, SECRET_FINGERPRINT_SIZE - 1));
    else
        json_write_null(writer);
    json_write_object_end(writer);
}

static void emit_one(struct json_writer *writer, const struct value *item,
                     const struct certificate_info *certificate_info)
{
    const struct value *metadata = value_get(item, "metadata");
    char fingerprint[CHAIN_FINGERPRINT_SIZE], issuer[256] = "";

    chain_fingerprint(&certificate_info->chain, fingerprint);
    if (certificate_info->chain.count > 0)
        certificate_issuer_name(certificate_info->chain.items[0], issuer, sizeof issuer);
    json_write_object(writer);
    json_write_key(writer, "name");
    json_write_string(writer, value_text(metadata, "name"));
    json_write_key(writer, "status");
    json_write_cstring(writer, certificate_info->status);
    json_write_key(writer, "hosts");
    json_write_array(writer);
    collect_hosts(certificate_info, &(struct name_sink){.writer = writer});
    json_write_array_end(writer);
    emit_instant(writer, "notBefore", certificate_info->from_ms);
    emit_instant(writer, "notAfter", certificate_info->until_ms);
    json_write_key(writer, "daysLeft");
    if (certificate_info->chain.count > 0)
        json_write_i64(writer, certificate_info->days_left);
    else
        json_write_null(writer);
    json_write_key(writer, "issuer");
    json_write_cstring(writer, issuer);
    json_write_key(writer, "fingerprint");
    json_write_cstring(writer, fingerprint);
    emit_content(writer, "chain", value_get(certificate_info->spec, "chain"));
    emit_content(writer, "key", value_get(certificate_info->spec, "key"));
    emit_content(writer, "ocsp", value_get(certificate_info->spec, "ocsp"));
    json_write_key(writer, "updatedAt");
    json_write_string(writer, value_text(metadata, "updatedAt"));
    json_write_object_end(writer);
}

static void add_row(struct output_table *table, const struct value *item,
                    const struct certificate_info *certificate_info)
{
    struct slice sealed = value_text(value_get(certificate_info->spec, "key"), "sealed");
    char until[TIME_TEXT_SIZE] = "-", days[24] = "-";
    struct buffer text;

    if (certificate_info->chain.count > 0) {
        time_format(certificate_info->until_ms, until);
        snprintf(days, sizeof days, "%lld", (long long)certificate_info->days_left);
    }
    buffer_init(&text, 0);
    collect_hosts(certificate_info, &(struct name_sink){.text = &text});
    output_cell(table, value_text(value_get(item, "metadata"), "name"));
    output_cell(table, slice_from_string(certificate_info->status));
    output_cell(table, slice_from_string(days));
    output_cell(table, slice_from_string(until));
    output_cell(table, text.size == 0 ? SLICE("-") : buffer_slice(&text));
    buffer_reset(&text);
    buffer_printf(&text, "%s", form_of(value_get(certificate_info->spec, "key")));
    if (secret_is_stored(sealed))
        buffer_printf(&text, " %.*s", SECRET_FINGERPRINT_SIZE - 1, sealed.data);
    output_cell(table, buffer_slice(&text));
    buffer_deinit(&text);
}

/* Prints all certificates, or with `is_check` those that are due or expired. Returns the
 * number of the latter. */
static size_t print_list(const struct invocation *invocation, const struct value *root,
                         uint64_t within_ms, bool is_check)
{
    static const char *const headings[] = {"NAME",  "STATUS", "DAYS-LEFT",
                                           "UNTIL", "HOSTS",  "KEY"};
    bool is_table = invocation->output == OUTPUT_TABLE || invocation->output == OUTPUT_WIDE;
    const struct value *items = value_get(root, "items");
    struct output_table table;
    struct buffer json;
    struct arena arena;
    struct error err;
    struct json_writer writer;
    size_t due = 0, rows = 0;

    arena_init(&arena, 0, 0);
    buffer_init(&json, 0);
    output_table_init(&table, headings, 6);
    json_writer_init(&writer, &json, false);
    json_write_object(&writer);
    json_write_key(&writer, "revision");
    json_write_string(&writer, value_text(root, "revision"));
    json_write_key(&writer, "stale");
    json_write_bool(&writer, slice_equal(value_text(root, "stale"), SLICE("true")));
    json_write_key(&writer, "items");
    json_write_array(&writer);
    for (const struct value *item = items == NULL ? NULL : items->first; item != NULL;
         item = item->next) {
        struct certificate_info certificate_info;
        inspect(item, within_ms, &certificate_info);
        bool is_due = strcmp(certificate_info.status, "due") == 0 ||
                      strcmp(certificate_info.status, "expired") == 0;
        due += is_due;
        if (is_due || !is_check) {
            rows++;
            emit_one(&writer, item, &certificate_info);
            add_row(&table, item, &certificate_info);
            if (invocation->output == OUTPUT_NAME)
                printf("certificate/%.*s\n",
                       SLICE_ARG(value_text(value_get(item, "metadata"), "name")));
        }
        chain_deinit(&certificate_info.chain);
    }
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    const struct value *tree = json_read(&arena, buffer_slice(&json), &err);
    bool is_printed = invocation->output == OUTPUT_NAME ||
                      (tree != NULL && output_tree(invocation, tree));
    if (!is_printed && is_table && (rows > 0 || !is_check))
        output_table_print(&table);
    else
        buffer_deinit(&table.cells);
    buffer_deinit(&json);
    arena_deinit(&arena);
    return due;
}

static int list(struct invocation *invocation, uint64_t within_ms, bool is_check)
{
    struct admin_reply response;
    int exit_code = client_list(invocation, KIND_CERTIFICATE, &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    size_t due = print_list(invocation, response.root, within_ms, is_check);
    admin_reply_free(&response);
    if (!is_check)
        return EXIT_OK;
    if (due == 0 && !invocation->quiet && invocation->output == OUTPUT_TABLE)
        printf("no certificate expires soon\n");
    if (due > 0 && invocation->output != OUTPUT_JSON)
        fail(GW_FAILED, "gwctl certs set NAME --chain FILE --key FILE",
             "%zu certificate%s expired or will expire soon", due,
             due == 1 ? " has" : "s have");
    return due == 0 ? EXIT_OK : EXIT_DEGRADED;
}

static int run_certificates_list(struct invocation *invocation)
{
    return list(invocation, 0, false);
}

static int run_certificates_check(struct invocation *invocation)
{
    const char *within = option_value(invocation, "--within");
    uint64_t within_ms = 0;

    if (within != NULL && !duration_parse(slice_from_string(within), &within_ms))
        return fail(GW_USAGE, "gwctl certs check --within 14d",
                    "invalid --within '%s': expected a duration such as 14d", within);
    return list(invocation, within_ms, true);
}

/* --- set ------------------------------------------------------------------ */

/* In a merge patch, the other forms are set to null so that only the new one remains. */
static void emit_form(struct json_writer *writer, const char *key, const char *form,
                      struct slice text, bool is_merge)
{
    static const char *const forms[] = {"sealed", "nodeFile", "inline", NULL};

    json_write_key(writer, key);
    json_write_object(writer);
    for (size_t i = 0; forms[i] != NULL; i++) {
        bool is_form = strcmp(forms[i], form) == 0;
        if (!is_form && !is_merge)
            continue;
        json_write_key(writer, forms[i]);
        if (is_form)
            json_write_string(writer, text);
        else
            json_write_null(writer);
    }
    json_write_object_end(writer);
}

static void write_spec(struct json_writer *writer, struct slice chain, struct slice sealed,
                       bool is_merge)
{
    json_write_key(writer, "spec");
    json_write_object(writer);
    emit_form(writer, "chain", "inline", chain, is_merge);
    emit_form(writer, "key", "sealed", sealed, is_merge);
    if (is_merge) { /* drop the old certificate's OCSP staple */
        json_write_key(writer, "ocsp");
        json_write_null(writer);
        json_write_key(writer, "internal");
        json_write_null(writer);
    }
    json_write_object_end(writer);
}

/* Detects a key that does not match the chain before anything is sent. */
static enum result check_pair(struct slice chain_pem, struct slice key_pem,
                              struct error *err)
{
    struct chain chain = {{NULL}, 0};
    EVP_PKEY *key = NULL;

    *err = ERROR_NONE;
    if (chain_from_pem(chain_pem, &chain, err) == GW_OK &&
        key_from_pem(key_pem, &key, err) == GW_OK &&
        !certificate_key_matches(chain.items[0], key))
        error_set(err, GW_INVALID,
                  "the key does not match the first certificate of the chain");
    chain_deinit(&chain);
    key_free(key);
    if (err->code != GW_OK)
        err->code = GW_INVALID;
    return err->code;
}

static enum result read_pem(const char *path, struct buffer *out, struct error *err)
{
    struct buffer text;

    buffer_init(&text, 0);
    enum result result = keyfile_read_text(path, FILE_MAX, &text, err);
    if (result == GW_OK)
        result = pem_append_normalized(out, buffer_slice(&text), err);
    buffer_wipe(&text);
    return result;
}

static int send_pair(struct invocation *invocation, const char *name, struct slice chain,
                     struct slice sealed)
{
    char path[256];
    struct admin_reply response;
    struct submission submission;
    struct json_writer writer;
    int exit_code;

    snprintf(path, sizeof path, "/v1/resources/certificate/%.200s", name);
    submit_init(&submission, invocation, "PATCH", slice_from_string(path));
    json_writer_init(&writer, &submission.body, false);
    json_write_object(&writer);
    write_spec(&writer, chain, sealed, true);
    json_write_object_end(&writer);
    if (submit_send(&submission, &response, &exit_code) != GW_OK) {
        submit_deinit(&submission);
        return exit_code;
    }
    if (response.status != 404) {
        exit_code = submit_report(&submission, &response);
        submit_deinit(&submission);
        return exit_code;
    }
    submit_deinit(&submission);
    admin_reply_free(&response);
    submit_init(&submission, invocation, "POST", SLICE("/v1/apply"));
    json_writer_init(&writer, &submission.body, false);
    json_write_object(&writer);
    json_write_key(&writer, "objects");
    json_write_array(&writer);
    submit_emit_object(&writer, KIND_CERTIFICATE, name);
    write_spec(&writer, chain, sealed, false);
    json_write_object_end(&writer);
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    exit_code = submit_run(&submission);
    submit_deinit(&submission);
    return exit_code;
}

static int run_certificates_set(struct invocation *invocation)
{
    const char *name = invocation->arguments[0];
    const char *chain_path = option_value(invocation, "--chain");
    const char *key_path = option_value(invocation, "--key");
    struct seal_target target;
    struct buffer chain, key, sealed;
    struct error err = ERROR_NONE;
    int exit_code = submit_check_options(invocation);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (chain_path == NULL || key_path == NULL)
        return fail(GW_USAGE, "gwctl certs set NAME --chain FILE --key FILE",
                    "--chain and --key are both required");
    if (!name_is_valid(slice_from_string(name)))
        return fail(GW_INVALID, NULL, "invalid object name '%s'", name);
    buffer_init(&chain, FILE_MAX);
    buffer_init(&key, FILE_MAX);
    buffer_init(&sealed, 0);
    if (read_pem(chain_path, &chain, &err) != GW_OK ||
        read_pem(key_path, &key, &err) != GW_OK ||
        check_pair(buffer_slice(&chain), buffer_slice(&key), &err) != GW_OK)
        exit_code = fail_error(&err, NULL);
    else if (files_seal_key(invocation, &target, &exit_code))
        exit_code =
            secret_seal_for_cluster(target.key, buffer_slice(&key), &sealed, &err) == GW_OK
                ? send_pair(invocation, name, buffer_slice(&chain), buffer_slice(&sealed))
                : fail_error(&err, NULL);
    buffer_wipe(&key);
    buffer_deinit(&chain);
    buffer_deinit(&sealed);
    return exit_code;
}

static const struct option seal_options[] = {
    {"--for", 0, "ADMIN",
     "Let this operator use the secret (default: the Admin that runs the command)."},
    {0},
};

static const struct option certificates_check_options[] = {
    {"--within", 0, "DURATION",
     "Report certificates that expire within this time (default: each one's warnBefore)."},
    {0},
};

static const struct option certificates_set_options[] = {
    {"--chain", 0, "FILE", "Read the PEM chain, leaf first, from this file (required)."},
    {"--key", 0, "FILE",
     "Read the PEM private key from this file, and seal it before sending (required)."},
    OPTIONS_CHANGE,
    {0},
};

static const struct command commands[] = {
    {.words = "seal",
     .arguments = "[FILE|-]",
     .max_arguments = 1,
     .summary = "Encrypt a secret for the cluster, to store in git as {sealed: …}.",
     .options = seal_options,
     .run = run_seal},
    {.words = "certs list",
     .alias = "certs",
     .summary = "List the certificates of listeners and services.",
     .run = run_certificates_list},
    {.words = "certs check",
     .summary = "List the certificates that expire soon; exit 3 if there are any.",
     .options = certificates_check_options,
     .run = run_certificates_check},
    {.words = "certs set",
     .arguments = "NAME",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Set the chain and key of a Certificate.",
     .options = certificates_set_options,
     .run = run_certificates_set},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_ACCESS, 10);
