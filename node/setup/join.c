/* Joins a cluster: tries each peer of the token in turn until one gives a final response.
 * Every attempt repeats the same join request, so a lost response is harmless: the cluster
 * returns the same node ID again. */
#include "base/time.h"
#include "base/unpack.h"
#include "net/stream/blocking.h"
#include "node/setup/join_request.h"
#include "node/setup/replace.h"
#include "pki/seal.h"
#include "pki/token.h"
#include "raft/transport/hello.h"
#include "store/env.h"
#include "store/format.h"
#include "store/meta.h"

#include <stdio.h>
#include <time.h>
#include <unistd.h>

#define TRY_MS       5000
#define PAUSE_MS     300
#define DEFAULT_WAIT 10000
#define PEM_MAX      (256u << 10)

struct response { /* slices borrow the frame */
    bool ok;
    struct slice code, text;
    uint64_t id, epoch;
    struct slice certificate, ca, cluster_key, cluster_id, lineage;
};

static void encode_request(const struct offline_options *options, const struct token *token,
                           struct slice csr, struct buffer *out)
{
    char format[24], clock[24];
    int clock_size =
        snprintf(clock, sizeof clock, "%llu", (unsigned long long)time_wall_ms());
    int format_size =
        snprintf(format, sizeof format, "%llu", (unsigned long long)format_supported);
    const struct {
        const char *key;
        struct slice value;
    } fields[] = {
        {"token", slice_from_string(token->id)},
        {"secret", slice_of(token->secret, sizeof token->secret)},
        {"csr", csr},
        {"name", slice_from_string(options->name)},
        {"region", slice_from_string(options->region)},
        {"zone", slice_from_string(options->zone)},
        {"peer", slice_from_string(directory_peer(options))},
        {"admin", slice_from_string(directory_admin(options))},
        {"version", SLICE(OFFLINE_VERSION)},
        {"role", slice_from_string(options->role)},
        {"replace", options->replace ? SLICE("yes") : SLICE("")},
        {"format", slice_of(format, (size_t)format_size)},
        {"clock", slice_of(clock, (size_t)clock_size)},
    };
    size_t count = sizeof fields / sizeof fields[0];

    pack_map(out, count);
    for (size_t i = 0; i < count; i++) {
        pack_text(out, slice_from_string(fields[i].key));
        if (i == 1)
            pack_bytes(out, fields[i].value);
        else
            pack_text(out, fields[i].value);
    }
}

static bool decode_response(struct slice body, struct response *response)
{
    const struct {
        struct slice key;
        struct slice *out;
    } fields[] = {{SLICE("code"), &response->code},
                  {SLICE("text"), &response->text},
                  {SLICE("certificate"), &response->certificate},
                  {SLICE("ca"), &response->ca},
                  {SLICE("clusterKey"), &response->cluster_key},
                  {SLICE("clusterId"), &response->cluster_id},
                  {SLICE("lineage"), &response->lineage}};
    struct unpack_reader reader;
    size_t count;

    memset(response, 0, sizeof *response);
    unpack_reader_init(&reader, body);
    if (!unpack_read_map(&reader, &count))
        return false;
    for (size_t i = 0; i < count; i++) {
        struct slice key;
        bool ok = unpack_read_string(&reader, &key), taken = false;
        for (size_t f = 0; ok && f < sizeof fields / sizeof fields[0] && !taken; f++) {
            if (!slice_equal(key, fields[f].key))
                continue;
            ok = unpack_read_string(&reader, fields[f].out);
            taken = true;
        }
        if (ok && slice_equal(key, SLICE("ok")))
            ok = unpack_read_bool(&reader, &response->ok);
        else if (ok && slice_equal(key, SLICE("id")))
            ok = unpack_read_u64(&reader, &response->id);
        else if (ok && slice_equal(key, SLICE("epoch")))
            ok = unpack_read_u64(&reader, &response->epoch);
        else if (ok && !taken)
            ok = unpack_skip(&reader, NULL);
        if (!ok)
            return false;
    }
    return true;
}

/* Sends one frame and reads one. */
static enum result exchange(struct slice peer, struct tls_context *tls,
                            struct slice request, struct buffer *reply, bool *was_sent,
                            struct error *err)
{
    const uint64_t deadline_ms = time_monotonic_ms() + TRY_MS;
    struct blocking *connection = NULL;
    char head[FRAME_HEAD_SIZE];
    size_t wanted = FRAME_HEAD_SIZE;

    if (blocking_connect(peer, tls, NULL, TRY_MS, &connection, err) != GW_OK)
        return err->code;
    *err = ERROR_NONE; /* an earlier attempt may have left an error */
    *was_sent = true;
    frame_head(head, PEER_JOIN, (uint32_t)request.size);
    if (blocking_write(connection, slice_of(head, sizeof head), deadline_ms, err) !=
            GW_OK ||
        blocking_write(connection, request, deadline_ms, err) != GW_OK)
        goto out;
    while (reply->size < wanted) {
        char bytes[4096];
        size_t size;
        size_t room =
            wanted - reply->size < sizeof bytes ? wanted - reply->size : sizeof bytes;
        if (blocking_read(connection, bytes, room, deadline_ms, &size, err) != GW_OK)
            goto out;
        if (size == 0) {
            error_set(err, GW_UNREACHABLE, "'%.*s' closed the connection", SLICE_ARG(peer));
            goto out;
        }
        buffer_append(reply, bytes, size);
        if (reply->size == FRAME_HEAD_SIZE && wanted == FRAME_HEAD_SIZE) {
            const unsigned char *h = (const unsigned char *)reply->data;
            uint32_t size_of_body =
                (uint32_t)h[0] << 24 | (uint32_t)h[1] << 16 | (uint32_t)h[2] << 8 | h[3];
            if (h[4] != PEER_JOIN || size_of_body == 0 ||
                size_of_body > peer_limits_join.max[PEER_JOIN]) {
                error_set(err, GW_MALFORMED, "'%.*s' does not speak the gw-join protocol",
                          SLICE_ARG(peer));
                goto out;
            }
            wanted += size_of_body;
        }
    }
    buffer_consume(reply, FRAME_HEAD_SIZE);
out:
    blocking_close(connection);
    return err->code;
}

/* Whether the error is transient. */
static bool is_transient(enum result result)
{
    return result == GW_UNREACHABLE || result == GW_TIMEOUT || result == GW_NO_QUORUM ||
           result == GW_NOT_LEADER || result == GW_AGAIN || result == GW_LIMIT ||
           result == GW_UNKNOWN_OUTCOME || result == GW_CLOSED || result == GW_IO;
}

static enum result request_join(const struct offline_options *options,
                                const struct token *token, struct tls_context *tls,
                                struct slice csr, struct buffer *request,
                                struct buffer *reply, struct response *response,
                                bool *was_sent, struct error *err)
{
    uint64_t deadline_ms =
        time_monotonic_ms() + (options->wait_ms != 0 ? options->wait_ms : DEFAULT_WAIT);

    for (;;) {
        for (size_t i = 0; i < token->peer_count; i++) {
            *err = ERROR_NONE;
            buffer_reset(reply);
            buffer_reset(request); /* each attempt states the current time */
            encode_request(options, token, csr, request);
            enum result result = exchange(slice_from_string(token->peers[i]), tls,
                                          buffer_slice(request), reply, was_sent, err);
            if (result == GW_OK) {
                if (!decode_response(buffer_slice(reply), response))
                    return error_set(err, GW_MALFORMED, "invalid join response from '%s'",
                                     token->peers[i]);
                if (response->ok)
                    return GW_OK;
                result = result_from_name(response->code);
                error_set(err, result, "%.*s", SLICE_ARG(response->text));
            }
            if (!is_transient(result))
                return result;
        }
        if (token->peer_count == 0)
            return error_set(err, GW_MALFORMED, "the token contains no peer address");
        if (time_monotonic_ms() >= deadline_ms)
            return err->code;
        nanosleep(&(struct timespec){.tv_nsec = PAUSE_MS * 1000000L}, NULL);
    }
}

static enum result make_store(const struct offline_options *options,
                              const struct offline_made *made,
                              const struct meta_epoch *epoch, struct error *err)
{
    const struct env_options env_options = {.dir = options->data_dir, .create = true};
    char path[DIRECTORY_PATH];
    struct env *env;
    struct txn *txn;

    remove(directory_path(options, "data.mdb", path));
    remove(directory_path(options, "lock.mdb", path));
    if (env_open(&env_options, &env, err) != GW_OK)
        return err->code;
    enum result result = env_begin_write(env, &txn);
    if (result == GW_OK) {
        result = meta_cluster_put(txn, slice_from_string(made->cluster_id));
        if (result == GW_OK)
            result = meta_epoch_put(txn, epoch);
        result = txn_end(txn, result);
    }
    if (result == GW_OK)
        result = env_sync(env);
    if (result != GW_OK)
        error_set(err, result, "write the store: %s", result_text(result));
    env_close(env);
    return err->code;
}

/* gwd.yaml belongs to the operator, so an existing one is kept when a node is replaced. */
static bool has_settings(const struct offline_options *options)
{
    char path[DIRECTORY_PATH];

    return options->replace && access(directory_path(options, "gwd.yaml", path), F_OK) == 0;
}

static enum result write_all(const struct offline_options *options,
                             const struct token *token, const struct response *response,
                             EVP_PKEY *key, const struct replaced *replaced,
                             struct offline_made *made, struct error *err)
{
    struct meta_epoch epoch = {.number = response->epoch != 0 ? response->epoch : 1};
    X509 *ca = NULL, *certificate = NULL;
    uint8_t hash[CERTIFICATE_SHA256_SIZE];
    struct seal_key cluster_key;
    char path[DIRECTORY_PATH];

    made->node_id = response->id;
    snprintf(made->cluster_id, sizeof made->cluster_id, "%.*s",
             SLICE_ARG(response->cluster_id));
    snprintf(made->name, sizeof made->name, "%.63s", options->name);
    if (!identity_is_cluster_id(response->cluster_id) || response->id == 0 ||
        response->cluster_key.size != sizeof cluster_key.bytes ||
        response->lineage.size >= sizeof epoch.lineage)
        return error_set(err, GW_MALFORMED, "the cluster's join response is incomplete");
    snprintf(epoch.lineage, sizeof epoch.lineage, "%.*s", SLICE_ARG(response->lineage));
    memcpy(cluster_key.bytes, response->cluster_key.data, sizeof cluster_key.bytes);
    if (certificate_from_pem(response->ca, &ca, err) != GW_OK ||
        certificate_from_pem(response->certificate, &certificate, err) != GW_OK)
        goto out;
    certificate_sha256(ca, hash);
    if (memcmp(hash, token->ca_sha256, sizeof hash) != 0 ||
        !certificate_key_matches(certificate, key)) {
        error_set(err, GW_UNAUTHORISED,
                  "the cluster's CA does not match the CA in the token");
        goto out;
    }
    if (certificate_check_dates(certificate, time_wall_ms(), err) != GW_OK ||
        certificate_check_dates(ca, time_wall_ms(), err) != GW_OK) {
        error_wrap(err, "by this node's clock");
        goto out;
    }
    if (replaced->is_there && replaced_put_aside(options->data_dir, replaced, err) != GW_OK)
        goto out;
    if (make_store(options, made, &epoch, err) == GW_OK &&
        seal_key_write(directory_path(options, "cluster.key", path), &cluster_key, err) ==
            GW_OK &&
        directory_write_ca(options, response->ca, err) == GW_OK &&
        directory_write(options, "node.pem", response->certificate, 0644, err) == GW_OK &&
        directory_write_key(options, "node.key", key, err) == GW_OK &&
        (has_settings(options) || directory_write_settings(options, err) == GW_OK))
        directory_write_identity(options, made, err);
out:
    seal_key_wipe(&cluster_key);
    certificate_free(ca);
    certificate_free(certificate);
    return err->code;
}

/* A member ends its refusal of a token with advice. The callers add their own next step. */
static void remove_token_advice(struct error *err)
{
    char *advice = strstr(err->text, "; run gwctl cluster token create");

    if (advice != NULL)
        *advice = '\0';
}

/* A new token does not help against a wrong clock. The cause may come from OpenSSL or from
 * the leader, so only its text identifies it. */
static void add_clock_advice(struct error *err)
{
    static const char *const causes[] = {"certificate is not yet valid",
                                         "certificate has expired", "by this node's clock",
                                         "the clock of the joining node"};
    const struct error cause = *err;
    char now[TIME_TEXT_SIZE];

    for (size_t i = 0; i < sizeof causes / sizeof causes[0]; i++) {
        if (strstr(cause.text, causes[i]) == NULL)
            continue;
        time_format(time_wall_ms(), now);
        error_set(err, cause.code,
                  "%s; the local time is %s; next: check the clock of this machine against "
                  "the cluster's (date -u, NTP), then join again",
                  cause.text, now);
        return;
    }
}

enum result offline_join(const struct offline_options *given, struct offline_made *ret_made,
                         struct error *err)
{
    struct offline_options filled = *given;
    const struct offline_options *options = &filled;
    struct replaced replaced = {0};
    struct offline_made made;
    struct token token;
    struct tls_context *tls = NULL;
    struct buffer csr, request, reply;
    struct response response;
    EVP_PKEY *key = NULL;
    bool was_there, was_sent = false;

    memset(&made, 0, sizeof made);
    memset(&token, 0, sizeof token);
    *err = ERROR_NONE;
    if (given->replace && given->data_dir != NULL) {
        if (replaced_read(given->data_dir, &replaced, err) != GW_OK)
            return err->code;
        replaced_fill(&replaced, &filled);
    }
    if (directory_open(options, &made, &was_there, err) != GW_OK)
        return err->code;
    if (was_there) {
        *ret_made = made;
        return GW_OK;
    }
    buffer_init(&csr, PEM_MAX);
    buffer_init(&request, PEM_MAX);
    buffer_init(&reply, 1u << 20);
    if (token_parse(options->token, &token, err) == GW_OK &&
        join_request_prepare(options, &key, &csr, &was_sent, err) == GW_OK &&
        tls_context_join_client(token.ca_sha256, &tls, err) == GW_OK) {
        if (request_join(options, &token, tls, buffer_slice(&csr), &request, &reply,
                         &response, &was_sent, err) == GW_OK &&
            write_all(options, &token, &response, key, &replaced, &made, err) == GW_OK)
            *ret_made = made;
    }
    if (err->code != GW_OK && (!was_sent || !is_transient(err->code)))
        join_request_discard(options);
    tls_context_unref(tls);
    key_free(key);
    token_wipe(&token);
    buffer_deinit(&csr);
    buffer_wipe(&request);
    buffer_wipe(&reply);
    remove_token_advice(err);
    if (err->code != GW_OK)
        add_clock_advice(err);
    return err->code == GW_OK ? GW_OK : error_wrap(err, "join the cluster");
}
