/* gwctl cluster certs list and rotate. A rotation is requested once and then polled, until
 * every live node has its new certificate. A CA rotation is polled until no node trusts the
 * old CA. */
#include "base/time.h"
#include "cli/core/client.h"
#include "cli/core/confirm.h"
#include "cli/core/context.h"
#include "cli/core/output.h"
#include "cli/core/progress.h"
#include "pki/certificate.h"

#include <stdio.h>
#include <unistd.h>

#define ROTATE         SLICE("/v1/cluster/certs/rotate")
#define PAUSE_US       100000
#define ROTATE_WAIT_MS 60000
#define NAMES_SIZE     512
#define PEM_MAX        (256u << 10)
#define BLOCKED_MS     5000 /* give up when only unreachable nodes remain for this long */

static bool is_true(const struct value *root, const char *key)
{
    return slice_equal(value_text(root, key), SLICE("true"));
}

static struct slice or_dash(struct slice text)
{
    return text.size == 0 ? SLICE("-") : text;
}

static void print_certs(const struct invocation *invocation, const struct value *root)
{
    static const char *const headings[] = {"NAME",  "STATUS",    "STATE", "DAYS-LEFT",
                                           "UNTIL", "AUTHORITY", "SERIAL"};
    const struct value *items = value_get(root, "items");
    struct output_table table;

    if (invocation->output != OUTPUT_NAME)
        output_table_init(&table, headings, 7);
    for (const struct value *item = items != NULL ? items->first : NULL; item != NULL;
         item = item->next) {
        bool is_ca = slice_equal(value_text(item, "kind"), SLICE("ca"));
        struct slice name = is_ca ? SLICE("(authority)") : value_text(item, "node");
        if (invocation->output == OUTPUT_NAME) {
            printf("%.*s\n", SLICE_ARG(name));
            continue;
        }
        /* A CA shows its own fingerprint, which the rows of the nodes refer to. */
        struct slice authority = value_text(item, is_ca ? "fingerprint" : "issuer");
        output_cell(&table, name);
        output_cell(&table, value_text(item, "status"));
        output_cell(&table, or_dash(value_text(item, "state")));
        output_cell(&table, or_dash(value_text(item, "daysLeft")));
        output_cell(&table, or_dash(value_text(item, "notAfter")));
        output_cell(&table, or_dash(invocation->output == OUTPUT_WIDE || authority.size < 16
                                        ? authority
                                        : slice_sub(authority, 0, 16)));
        output_cell(&table, or_dash(value_text(item, "serial")));
    }
    if (invocation->output != OUTPUT_NAME)
        output_table_print(&table);
}

static int run_certs_list(struct invocation *invocation)
{
    struct admin_reply response;
    int exit_code = client_get(invocation, SLICE("/v1/cluster/certs"), &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (!output_tree(invocation, response.root))
        print_certs(invocation, response.root);
    admin_reply_free(&response);
    return EXIT_OK;
}

/* Lists the nodes that still have an old certificate: the reachable ones if `is_up`, else
 * the unreachable ones. Returns their number. */
static size_t list_old_nodes(const struct value *root, bool is_up, char out[NAMES_SIZE])
{
    const struct value *items = value_get(root, "items");
    size_t count = 0, used = 0;

    out[0] = '\0';
    for (const struct value *item = items != NULL ? items->first : NULL; item != NULL;
         item = item->next) {
        struct slice status = value_text(item, "status"), name = value_text(item, "node");
        bool is_reachable = !slice_equal(value_text(item, "state"), SLICE("unreachable"));
        bool is_old = slice_equal(status, SLICE("due")) ||
                      slice_equal(status, SLICE("expired")) ||
                      slice_equal(status, SLICE("unknown"));
        if (name.size == 0 || !is_old || is_reachable != is_up)
            continue;
        if (used + name.size + 3 < NAMES_SIZE)
            used += (size_t)snprintf(out + used, NAMES_SIZE - used, "%s%.*s",
                                     count == 0 ? "" : ", ", SLICE_ARG(name));
        count++;
    }
    return count;
}

static void print_rotation(const struct invocation *invocation, const struct value *root,
                           bool changed)
{
    char names[NAMES_SIZE];

    if (output_tree(invocation, root))
        return;
    if (!invocation->quiet && !changed)
        printf("a rotation was already in progress, and is now complete\n");
    print_certs(invocation, root);
    if (list_old_nodes(root, false, names) != 0 && !invocation->quiet)
        printf("unreachable, and will renew their certificates when they return: %s\n",
               names);
}

static int rotate_certificates(struct invocation *invocation, uint64_t wait_ms)
{
    const uint64_t deadline_ms = time_monotonic_ms() + wait_ms;
    struct admin_reply response;
    char names[NAMES_SIZE];
    int exit_code = client_post(invocation, ROTATE, (struct slice){0}, &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    bool changed = is_true(response.root, "changed");
    admin_reply_free(&response);
    while (exit_code == EXIT_OK) {
        exit_code = client_get(invocation, SLICE("/v1/cluster/certs"), &response);
        if (exit_code != EXIT_OK)
            break;
        size_t left = list_old_nodes(response.root, true, names);
        if (left == 0)
            print_rotation(invocation, response.root, changed);
        else if (time_monotonic_ms() >= deadline_ms)
            exit_code =
                fail(GW_TIMEOUT, "gwctl cluster certs list",
                     "the rotation continues, but did not finish within %llu ms: %s",
                     (unsigned long long)wait_ms, names);
        admin_reply_free(&response);
        if (left == 0)
            break;
        progress_pause(PAUSE_US, "waiting for %s", names);
    }
    return exit_code;
}

/* ---- CA rotation ---- */

/* The context that this command uses. It is renewed as part of the rotation. */
struct renewal {
    struct arena arena;
    struct context context;
    bool has_context;
    EVP_PKEY *key;
    struct buffer key_pem, ca, certificate;
};

static void renewal_deinit(struct renewal *renewal)
{
    key_free(renewal->key);
    buffer_wipe(&renewal->key_pem);
    buffer_deinit(&renewal->ca);
    buffer_deinit(&renewal->certificate);
    arena_deinit(&renewal->arena);
}

/* Returns an exit code. The context of another cluster is left alone. */
static int renewal_init(struct renewal *renewal, const struct invocation *invocation)
{
    struct error why_not = ERROR_NONE;

    memset(renewal, 0, sizeof *renewal);
    arena_init(&renewal->arena, 0, 0);
    buffer_init(&renewal->key_pem, PEM_MAX);
    buffer_init(&renewal->ca, PEM_MAX);
    buffer_init(&renewal->certificate, PEM_MAX);
    const int exit_code =
        client_context(invocation, &renewal->arena, &renewal->context, &why_not);
    renewal->has_context = why_not.code == GW_OK;
    return exit_code;
}

/* The request body, with a certificate request if there is a context to renew. */
static enum result write_rotation(struct renewal *renewal, struct buffer *body,
                                  struct error *err)
{
    struct buffer csr;
    struct json_writer writer;

    buffer_init(&csr, PEM_MAX);
    if (key_generate(&renewal->key, err) == GW_OK &&
        key_to_pem(renewal->key, &renewal->key_pem, err) == GW_OK)
        certificate_request_make(renewal->key, SLICE("admin"), &csr, err);
    json_writer_init(&writer, body, false);
    json_write_object(&writer);
    json_write_key(&writer, "ca");
    json_write_bool(&writer, true);
    if (renewal->has_context) {
        json_write_key(&writer, "csr");
        json_write_string(&writer, buffer_slice(&csr));
    }
    json_write_object_end(&writer);
    buffer_deinit(&csr);
    return err->code;
}

/* The context trusts both CAs during the rotation, and only the new one afterwards. */
static void renew_context(struct renewal *renewal, bool is_done)
{
    struct certificate_bundle before = {0};
    struct buffer both;
    struct error err = ERROR_NONE;

    if (renewal->certificate.size == 0)
        return;
    buffer_init(&both, PEM_MAX);
    buffer_append_slice(&both, buffer_slice(&renewal->ca));
    if (!is_done &&
        certificate_bundle_from_pem(renewal->context.ca, &before, &err) == GW_OK)
        certificate_to_pem(before.items[0], &both, &err);
    certificate_bundle_deinit(&before);
    if (err.code == GW_OK)
        context_renew(&renewal->context, buffer_slice(&both),
                      buffer_slice(&renewal->certificate), buffer_slice(&renewal->key_pem),
                      &err);
    if (err.code != GW_OK)
        fprintf(stderr, "gwctl: context '%.*s' not renewed: %s\n",
                SLICE_ARG(renewal->context.name), err.text);
    buffer_deinit(&both);
}

static size_t count_authorities(const struct value *root)
{
    const struct value *items = value_get(root, "items");
    size_t count = 0;

    for (const struct value *item = items != NULL ? items->first : NULL; item != NULL;
         item = item->next)
        count += slice_equal(value_text(item, "kind"), SLICE("ca"));
    return count;
}

/* Polls once, and returns whether there is a response. During a rotation a node may present
 * a certificate that is not trusted yet, so a failure counts only at the deadline. */
static bool poll_certs(struct invocation *invocation, struct admin_reply *ret_response,
                       struct error *err)
{
    struct admin_request request = {.method = "GET", .target = SLICE("/v1/cluster/certs")};
    struct client *client;

    if (client_open(invocation, &client) != EXIT_OK)
        return false;
    bool seen = client_request(client, &request, ret_response, err) == GW_OK;
    client_close(client);
    if (seen && ret_response->status >= 300) {
        error_set(err, GW_UNREACHABLE, "%.*s",
                  SLICE_ARG(value_text(ret_response->root, "detail")));
        admin_reply_free(ret_response);
        return false;
    }
    return seen;
}

static int await_authority(struct invocation *invocation, uint64_t wait_ms)
{
    const uint64_t deadline_ms = time_monotonic_ms() + wait_ms;
    uint64_t blocked_ms = 0;
    char up[NAMES_SIZE], down[NAMES_SIZE];
    struct admin_reply response;

    for (;;) {
        struct error err = ERROR_NONE;
        uint64_t now_ms = time_monotonic_ms();
        if (poll_certs(invocation, &response, &err)) {
            size_t left = list_old_nodes(response.root, true, up),
                   unreachable = list_old_nodes(response.root, false, down);
            bool is_done = count_authorities(response.root) == 1 && left == 0;
            if (is_done)
                print_rotation(invocation, response.root, true);
            admin_reply_free(&response);
            if (is_done)
                return EXIT_OK;
            blocked_ms = left != 0 || unreachable == 0 ? 0
                         : blocked_ms == 0             ? now_ms
                                                       : blocked_ms;
            if (blocked_ms != 0 && now_ms - blocked_ms >= BLOCKED_MS)
                return fail(GW_TIMEOUT,
                            "start the node, or gwctl cluster remove NODE if it is lost "
                            "permanently; the rotation continues automatically",
                            "the old CA stays trusted until every member has stopped using "
                            "it, and %s is unreachable",
                            down);
            snprintf(err.text, sizeof err.text, "waiting for: %s", up);
        }
        if (now_ms >= deadline_ms)
            return fail(GW_TIMEOUT, "gwctl cluster certs list",
                        "the rotation continues, but did not finish within %llu ms: %s",
                        (unsigned long long)wait_ms, err.text);
        progress_pause(PAUSE_US, "%s", err.text);
    }
}

static int rotate_authority(struct invocation *invocation, uint64_t wait_ms)
{
    struct admin_reply response;
    struct buffer body;
    struct renewal renewal;
    struct error err = ERROR_NONE;
    int exit_code = confirm(
        invocation,
        "every node will switch to a new CA and stop trusting the old one: existing join "
        "tokens, and all admin contexts except this one, will stop working");

    if (exit_code != EXIT_OK)
        return exit_code;
    buffer_init(&body, PEM_MAX);
    exit_code = renewal_init(&renewal, invocation);
    if (exit_code == EXIT_OK && write_rotation(&renewal, &body, &err) != GW_OK)
        exit_code = fail_error(&err, NULL);
    if (exit_code == EXIT_OK)
        exit_code = client_post(invocation, ROTATE, buffer_slice(&body), &response);
    if (exit_code == EXIT_OK) {
        buffer_append_slice(&renewal.ca, value_text(response.root, "ca"));
        buffer_append_slice(&renewal.certificate, value_text(response.root, "certificate"));
        admin_reply_free(&response);
        renew_context(&renewal, false);
        exit_code = await_authority(invocation, wait_ms);
        if (exit_code == EXIT_OK)
            renew_context(&renewal, true);
        if (exit_code == EXIT_OK && !invocation->quiet &&
            invocation->output == OUTPUT_TABLE)
            printf("%s; other administrators must import a new admin.yaml, and join tokens "
                   "must be created again\n",
                   renewal.certificate.size > 0 ? "this context is renewed"
                                                : "no context was in use");
    }
    buffer_deinit(&body);
    renewal_deinit(&renewal);
    return exit_code;
}

static int run_certs_rotate(struct invocation *invocation)
{
    uint64_t wait_ms =
        invocation->has_timeout ? invocation->timeout_ms : (uint64_t)ROTATE_WAIT_MS;

    return option_value(invocation, "--ca") != NULL
               ? rotate_authority(invocation, wait_ms)
               : rotate_certificates(invocation, wait_ms);
}

static const struct option certs_options[] = {
    {"--ca", 0, NULL, "Replace the cluster CA too, and stop trusting the old one."},
    {0},
};

static const struct command commands[] = {
    {.words = "cluster certs list",
     .alias = "cluster certs",
     .summary = "List the cluster's own certificates.",
     .run = run_certs_list},
    {.words = "cluster certs rotate",
     .summary = "Issue a new key and certificate to every node.",
     .options = certs_options,
     .run = run_certs_rotate},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CLUSTER, 60);
