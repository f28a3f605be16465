/* A secret has 256 random bits, so a plain hash is enough: it cannot be guessed. */
#include "cli/core/credential.h"

#include "cli/core/output.h"
#include "cli/core/submit.h"
#include "model/formats/units.h"
#include "pki/base64.h"
#include "pki/random.h"

#include <openssl/sha.h>
#include <stdio.h>

void credential_generate(struct credential *credential, const char *prefix, uint64_t ttl_ms)
{
    uint8_t bytes[32], hash[SHA256_DIGEST_LENGTH];
    struct buffer text;

    *credential = (struct credential){.expires = ""};
    random_bytes(bytes, sizeof bytes);
    buffer_init(&text, sizeof credential->text);
    base64url_encode(&text, slice_of(bytes, sizeof bytes));
    int size = snprintf(credential->text, sizeof credential->text, "%s%.*s", prefix,
                        SLICE_ARG(buffer_slice(&text)));
    SHA256((const unsigned char *)credential->text, (size_t)size, hash);
    slice_to_hex(slice_of(hash, sizeof hash), credential->sha256);
    random_hex(credential->id, (sizeof credential->id - 1) / 2);
    if (ttl_ms > 0)
        time_format(time_wall_ms() + ttl_ms, credential->expires);
    random_wipe(bytes, sizeof bytes);
    random_wipe(text.data, text.size);
    buffer_deinit(&text);
}

void credential_wipe(struct credential *credential)
{
    random_wipe(credential, sizeof *credential);
}

void credential_emit(struct json_writer *writer, const struct credential *credential)
{
    json_write_object(writer);
    json_write_key(writer, "id");
    json_write_cstring(writer, credential->id);
    json_write_key(writer, "sha256");
    json_write_cstring(writer, credential->sha256);
    if (credential->expires[0] != '\0') {
        json_write_key(writer, "expires");
        json_write_cstring(writer, credential->expires);
    }
    json_write_object_end(writer);
}

bool credential_duration(const struct invocation *invocation, const char *option,
                         uint64_t otherwise_ms, uint64_t *ret_ms, int *ret_exit)
{
    const char *text = option_value(invocation, option);

    *ret_ms = otherwise_ms;
    if (text == NULL || duration_parse(slice_from_string(text), ret_ms))
        return true;
    *ret_exit = fail_help(invocation->command,
                          "invalid %s '%s': expected a duration such as 24h", option, text);
    return false;
}

int credential_get(const struct invocation *invocation, enum kind kind, const char *name,
                   struct admin_reply *ret_response)
{
    struct buffer target;

    buffer_init(&target, 1024);
    target_object(&target, kind, name);
    int exit_code = client_get(invocation, buffer_slice(&target), ret_response);
    buffer_deinit(&target);
    return exit_code;
}

/* Prints nothing on success: the caller prints the new credential. */
static int run(struct submission *submission, enum kind kind, const char *name, bool is_new)
{
    struct admin_reply response;
    int exit_code;

    if (submit_send(submission, &response, &exit_code) != GW_OK)
        return exit_code;
    if (response.status == 412)
        exit_code = is_new ? fail(GW_CONFLICT, "gwctl get KIND; or choose another name",
                                  "%s/%s already exists", kind_name(kind), name)
                           : fail(GW_CONFLICT, "run the command again",
                                  "%s/%s was changed concurrently", kind_name(kind), name);
    else if (response.status >= 300)
        exit_code = response_fail(submission->invocation, &response);
    admin_reply_free(&response);
    return exit_code;
}

int credential_create(const struct invocation *invocation, enum kind kind, const char *name,
                      struct slice spec, bool is_new)
{
    struct submission submission;
    struct json_writer writer;

    submit_init(&submission, invocation, "POST", SLICE("/v1/apply"));
    json_writer_init(&writer, &submission.body, false);
    json_write_object(&writer);
    json_write_key(&writer, "objects");
    json_write_array(&writer);
    submit_emit_object(&writer, kind, name);
    json_write_key(&writer, "spec");
    json_write_raw(&writer, spec);
    json_write_object_end(&writer);
    json_write_array_end(&writer);
    if (is_new)
        submit_emit_precondition(&writer, kind, name, SLICE("0"));
    json_write_object_end(&writer);
    int exit_code = run(&submission, kind, name, is_new);
    submit_deinit(&submission);
    return exit_code;
}

int credential_patch(const struct invocation *invocation, enum kind kind, const char *name,
                     const struct admin_reply *before, struct slice spec)
{
    struct buffer path;
    struct submission submission;

    buffer_init(&path, 1024);
    target_object(&path, kind, name);
    submit_init(&submission, invocation, "PATCH", buffer_slice(&path));
    submission.if_match = before->etag;
    buffer_printf(&submission.body, "{\"spec\":%.*s}", SLICE_ARG(spec));
    int exit_code = run(&submission, kind, name, false);
    submit_deinit(&submission);
    buffer_deinit(&path);
    return exit_code;
}

void credential_print(const struct invocation *invocation, const char *name,
                      const char *word, const struct credential *credential)
{
    struct error ignored = ERROR_NONE;
    struct buffer out;
    struct arena arena;
    struct json_writer writer;

    if (invocation->output != OUTPUT_JSON && invocation->output != OUTPUT_YAML) {
        printf("%s\n", credential->text);
        if (!invocation->quiet)
            fprintf(stderr, "%s %s of %s, %s%s; it is shown only once", word,
                    credential->id, name,
                    credential->expires[0] == '\0' ? "does not expire" : "valid until ",
                    credential->expires);
        return;
    }
    arena_init(&arena, 0, 0);
    buffer_init(&out, 0);
    json_writer_init(&writer, &out, false);
    json_write_object(&writer);
    json_write_key(&writer, "name");
    json_write_cstring(&writer, name);
    json_write_key(&writer, "id");
    json_write_cstring(&writer, credential->id);
    json_write_key(&writer, word);
    json_write_cstring(&writer, credential->text);
    json_write_text(&writer, "expires", slice_from_string(credential->expires));
    json_write_object_end(&writer);
    output_tree(invocation, json_read(&arena, buffer_slice(&out), &ignored));
    random_wipe(out.data, out.size);
    buffer_deinit(&out);
    arena_deinit(&arena);
}
