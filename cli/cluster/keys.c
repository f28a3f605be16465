/* gwctl cluster keys export, import and rotate: the cluster key, which encrypts secrets. */
#include "cli/offline/keys.h"

#include "base/time.h"
#include "cli/core/client.h"
#include "cli/core/output.h"
#include "cli/core/passphrase.h"
#include "cli/core/progress.h"
#include "pki/base64.h"
#include "pki/identity.h"
#include "pki/key.h"
#include "pki/keyfile.h"
#include "pki/passphrase.h"

#include <stdio.h>
#include <unistd.h>

/* Fetches the key from a running cluster, encrypted to a random single-use key. */
static int fetch(const struct invocation *invocation, struct seal_key *ret_key,
                 char *ret_cluster_id)
{
    struct seal_key once;
    uint8_t public_key[SEAL_PUBLIC_SIZE];
    struct buffer body, blob, plain;
    struct client *client;
    struct admin_reply response;
    struct error err = ERROR_NONE;
    struct admin_request request = {.method = "POST",
                                    .target = SLICE("/v1/cluster/keys/export")};
    int exit_code = client_open(invocation, &client);

    if (exit_code != EXIT_OK)
        return exit_code;
    seal_key_generate(&once);
    seal_public_key(&once, public_key);
    buffer_init(&body, 1024);
    buffer_init(&blob, 1024);
    buffer_init(&plain, 1024);
    buffer_append_slice(&body, SLICE("{\"publicKey\":\""));
    base64_encode(&body, slice_of(public_key, sizeof public_key));
    buffer_append_slice(&body, SLICE("\"}"));
    request.body = buffer_slice(&body);
    if (client_request(client, &request, &response, &err) != GW_OK) {
        exit_code = fail_error(&err, "gwctl cluster status; without a quorum: gwctl "
                                     "cluster keys export FILE --data-dir DIR on a node");
    } else {
        if (response.status >= 300) {
            exit_code = response_fail(invocation, &response);
        } else if (!base64_decode(&blob, value_text(response.root, "sealed")) ||
                   unseal_from_public(&once, SLICE("keys/export"), buffer_slice(&blob),
                                      &plain, &err) != GW_OK ||
                   plain.size != sizeof ret_key->bytes) {
            exit_code = fail(GW_FAILED, "run the command again",
                             "cannot decrypt the key in the response");
        } else {
            memcpy(ret_key->bytes, plain.data, sizeof ret_key->bytes);
            snprintf(ret_cluster_id, IDENTITY_CLUSTER_SIZE, "%.*s",
                     SLICE_ARG(value_text(response.root, "clusterId")));
        }
        admin_reply_free(&response);
    }
    seal_key_wipe(&once);
    buffer_deinit(&body);
    buffer_deinit(&blob);
    buffer_wipe(&plain);
    client_close(client);
    return exit_code;
}

static void print_result(const struct invocation *invocation, const char *what,
                         const char *file, const char *cluster_id, const char *key_name)
{
    if (invocation->output == OUTPUT_JSON)
        printf("{\"file\":\"%s\",\"clusterId\":\"%s\",\"keyName\":\"%s\"}\n", file,
               cluster_id, key_name);
    else if (!invocation->quiet)
        printf("%s: key %s of cluster %s %s\n", file, key_name, cluster_id, what);
}

static int run_keys_export(struct invocation *invocation)
{
    const char *file = invocation->arguments[0];
    const char *data_dir = option_value(invocation, "--data-dir");
    char cluster_id[IDENTITY_CLUSTER_SIZE] = "", name[SEAL_NAME_SIZE];
    struct buffer passphrase, text;
    struct seal_key key;
    struct error err = ERROR_NONE;

    if (access(file, F_OK) == 0)
        return fail(GW_CONFLICT, "choose another file, or remove it",
                    "'%s' exists: refusing to overwrite it with a key", file);
    buffer_init(&passphrase, 1024);
    buffer_init(&text, PASSPHRASE_FILE_MAX);
    int exit_code = passphrase_read(invocation, true, &passphrase);
    if (exit_code == EXIT_OK && passphrase.size < PASSPHRASE_MIN)
        exit_code =
            fail(GW_INVALID, "choose a longer passphrase",
                 "the passphrase is too short: expected at least %d bytes", PASSPHRASE_MIN);
    if (exit_code == EXIT_OK && data_dir == NULL)
        exit_code = fetch(invocation, &key, cluster_id);
    else if (exit_code == EXIT_OK &&
             offline_key_read(data_dir, &key, cluster_id, &err) != GW_OK)
        exit_code = fail_error(&err, "give a node's data directory as --data-dir");
    if (exit_code == EXIT_OK) {
        seal_key_name(&key, name);
        if (passphrase_wrap(buffer_slice(&passphrase), &key, cluster_id, time_wall_ms(),
                            &text, &err) != GW_OK ||
            keyfile_write(file, buffer_slice(&text), 0600, &err) != GW_OK)
            exit_code = fail_error(&err, "choose another file");
        else
            print_result(
                invocation,
                "exported; store the file, its passphrase and the snapshots in separate "
                "places",
                file, cluster_id, name);
    }
    seal_key_wipe(&key);
    buffer_wipe(&passphrase);
    buffer_deinit(&text);
    return exit_code;
}

static const char *next_of_import(enum result code)
{
    if (code == GW_LOCKED)
        return "stop gwd, then run the command again";
    return "import only restores a node's own, current key; to give this key to a new "
           "cluster, run gwctl cluster init --keys FILE with an empty --data-dir";
}

static int run_keys_import(struct invocation *invocation)
{
    const char *file = invocation->arguments[0];
    const char *data_dir = option_value(invocation, "--data-dir");
    struct passphrase_about about;
    struct seal_key key;
    struct error err = ERROR_NONE;

    if (data_dir == NULL)
        return fail(GW_USAGE, "gwctl cluster keys import FILE --data-dir DIR",
                    "--data-dir is required: a key is imported while gwd is stopped");
    int exit_code = passphrase_open(invocation, file, &key, &about);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (offline_key_write(data_dir, &key, &err) != GW_OK)
        exit_code = fail_error(&err, next_of_import(err.code));
    else
        print_result(invocation, "imported", file, about.cluster_id, about.key_name);
    seal_key_wipe(&key);
    return exit_code;
}

/* ---- rotation ---- */

#define PAUSE_US       100000
#define ROTATE_WAIT_MS 60000
#define BLOCKED_MS     5000 /* give up when a member is unreachable for this long */

/* Lists the unreachable members, which block the rotation. Returns their number. */
static size_t list_unreachable(const struct value *root, char *out, size_t size)
{
    const struct value *items = value_get(root, "items");
    size_t count = 0, used = 0;

    out[0] = '\0';
    for (const struct value *item = items != NULL ? items->first : NULL; item != NULL;
         item = item->next) {
        struct slice name = value_text(item, "node");
        if (!slice_equal(value_text(item, "state"), SLICE("unreachable")))
            continue;
        if (used + name.size + 3 < size)
            used += (size_t)snprintf(out + used, size - used, "%s%.*s",
                                     count == 0 ? "" : ", ", SLICE_ARG(name));
        count++;
    }
    return count;
}

static int run_keys_rotate(struct invocation *invocation)
{
    const uint64_t wait_ms =
        invocation->has_timeout ? invocation->timeout_ms : (uint64_t)ROTATE_WAIT_MS;
    const uint64_t deadline_ms = time_monotonic_ms() + wait_ms;
    uint64_t blocked_ms = 0;
    char down[512];
    struct admin_reply response;
    int exit_code = client_post(invocation, SLICE("/v1/cluster/keys/rotate"),
                                (struct slice){0}, &response);

    if (exit_code == EXIT_OK)
        admin_reply_free(&response);
    while (exit_code == EXIT_OK) {
        exit_code = client_get(invocation, SLICE("/v1/cluster/keys"), &response);
        if (exit_code != EXIT_OK)
            break;
        uint64_t now_ms = time_monotonic_ms();
        bool is_done = value_text(response.root, "rotation").size == 0;
        size_t unreachable = list_unreachable(response.root, down, sizeof down);
        blocked_ms = unreachable == 0 ? 0 : blocked_ms == 0 ? now_ms : blocked_ms;
        if (is_done && !output_tree(invocation, response.root) && !invocation->quiet)
            printf("cluster key %.*s is in force; keep earlier exports for earlier "
                   "snapshots, and export this key: gwctl cluster keys export FILE\n",
                   SLICE_ARG(value_text(response.root, "key")));
        else if (!is_done && blocked_ms != 0 && now_ms - blocked_ms >= BLOCKED_MS)
            exit_code =
                fail(GW_TIMEOUT,
                     "start the node, or gwctl cluster remove NODE if it is lost "
                     "permanently; the rotation continues automatically",
                     "every member must have the new key, and %s is unreachable", down);
        else if (!is_done && now_ms >= deadline_ms)
            exit_code =
                fail(GW_TIMEOUT, "run the command again: it waits for this rotation",
                     "the rotation continues, but did not finish within %llu ms",
                     (unsigned long long)wait_ms);
        admin_reply_free(&response);
        if (is_done)
            break;
        progress_pause(PAUSE_US, "waiting for every member to have the new key");
    }
    return exit_code;
}

static const struct option keys_options[] = {
    {"--passphrase-file", 0, "FILE",
     "Read the passphrase from the first line of FILE; - is standard input (default: "
     "prompt)."},
    {"--data-dir", 0, "DIR",
     "Use this data directory: required for import; export then needs no running cluster."},
    {0},
};

static const struct command commands[] = {
    {.words = "cluster keys export",
     .arguments = "FILE",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Export the cluster key, encrypted with a passphrase.",
     .options = keys_options,
     .run = run_keys_export},
    {.words = "cluster keys rotate",
     .summary = "Replace the cluster key on every node.",
     .run = run_keys_rotate},
    {.words = "cluster keys import",
     .arguments = "FILE",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Import an exported cluster key into a data directory.",
     .options = keys_options,
     .run = run_keys_import},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CLUSTER, 70);
