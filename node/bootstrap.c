#include "node/bootstrap.h"

#include "base/time.h"
#include "net/socket/listener.h"
#include "node/overrides.h"
#include "node/setup/defaults.h"
#include "pki/ca_history.h"
#include "pki/keyfile.h"
#include "pki/token.h"
#include "raft/fsm/node_record.h"
#include "store/records.h"

#include <errno.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#define TOKEN_FILE_MAX 16384
#define NEXT_TOKEN                                                                        \
    "next: run 'gwctl cluster token create' on a member and put its output in the token " \
    "file"

/* ---- the token file ---- */

/* The caller wipes `text` and `ret_token`. */
static enum result read_token(const char *path, uint64_t wait_ms, struct buffer *text,
                              struct token *ret_token, struct error *err)
{
    const uint64_t deadline_ms = time_monotonic_ms() + wait_ms;

    for (;;) {
        *err = ERROR_NONE;
        buffer_reset(text);
        if (keyfile_read_text(path, TOKEN_FILE_MAX, text, err) == GW_OK &&
            token_parse(buffer_slice(text), ret_token, err) == GW_OK)
            return GW_OK;
        if (time_monotonic_ms() >= deadline_ms)
            return error_wrap(err, "cannot use the join token file '%s'", path);
        nanosleep(&(struct timespec){.tv_nsec = 100 * 1000000L}, NULL);
    }
}

static enum result add_next(struct error *err, enum result code, const char *next)
{
    const struct error cause = *err;

    if (strstr(cause.text, "next: ") != NULL)
        return err->code = code;
    return error_set(err, code, "%s; %s", cause.text, next);
}

/* ---- a directory that holds a node ---- */

/* A member needs no token, so a file that is missing or unreadable is not an error. */
static enum result check_token(const struct arguments *arguments,
                               const struct identity_file *identity, struct error *err)
{
    const char *data_dir = arguments->node.data_dir;
    struct error ignored = ERROR_NONE;
    struct buffer text;
    struct token token;
    bool is_ours = true;

    buffer_init(&text, 0);
    const bool is_foreign =
        read_token(arguments->join_token_file, 0, &text, &token, &ignored) == GW_OK &&
        ca_history_find(data_dir, token.ca_sha256, &is_ours, &ignored) == GW_OK && !is_ours;
    buffer_wipe(&text);
    token_wipe(&token);
    if (!is_foreign)
        return GW_OK;
    return error_set(err, GW_FOREIGN,
                     "the token in '%s' is for another cluster: '%s' holds node '%s' of "
                     "cluster %s; next: to join the token's cluster, move the contents of "
                     "the data directory away and start again; to stay in this cluster, "
                     "delete the token file",
                     arguments->join_token_file, data_dir, identity->name,
                     identity->cluster_id);
}

/* A store that does not open is reported by the start that follows. */
static enum result check_cluster_name(const struct offline_options *options,
                                      struct error *err)
{
    struct error ignored = ERROR_NONE;
    struct cluster_record cluster;
    struct record record;
    struct env *env;
    struct txn *txn;

    if (env_open(&(struct env_options){.dir = options->data_dir}, &env, &ignored) != GW_OK)
        return GW_OK;
    if (env_begin_read(env, &txn) == GW_OK) {
        if (record_get(txn, CLUSTER_KEY, &record) == GW_OK &&
            cluster_record_unpack(record.value, &cluster) &&
            !slice_equal(cluster.name, slice_from_string(options->cluster)))
            error_set(err, GW_FOREIGN,
                      "'%s' holds a node of cluster '%.*s', not '%s'; next: remove "
                      "--cluster, or choose an empty directory with --data-dir",
                      options->data_dir, SLICE_ARG(cluster.name), options->cluster);
        txn_abort(txn);
    }
    env_close(env);
    return err->code;
}

static enum result check_existing(const struct arguments *arguments,
                                  const struct identity_file *identity, bool is_hot_restart,
                                  struct error *err)
{
    const struct offline_options *options = &arguments->node;

    if (options->name != NULL && strcmp(options->name, identity->name) != 0)
        return error_set(err, GW_FOREIGN,
                         "'%s' holds node '%s', not '%s'; next: remove --name to start "
                         "that node, or choose an empty directory with --data-dir",
                         options->data_dir, identity->name, options->name);
    if (arguments->join_token_file != NULL &&
        check_token(arguments, identity, err) != GW_OK)
        return err->code;
    if (options->cluster != NULL && !is_hot_restart)
        return check_cluster_name(options, err);
    return GW_OK;
}

/* ---- an empty directory ---- */

static void take_setting(const char **option, struct arena *arena, struct slice value)
{
    if (value.size > 0)
        *option = arena_string(arena, value);
}

/* Completes `options` from the file of --config, which the node will run with. */
static enum result take_config(const char *path, struct offline_options *options,
                               struct arena *arena, struct error *err)
{
    struct diagnostics diagnostics;
    struct settings settings;

    diagnostics_init(&diagnostics);
    enum result result = settings_load(path, true, NULL, &settings, &diagnostics, err);
    diagnostics_deinit(&diagnostics);
    if (result != GW_OK)
        return add_next(err, GW_INVALID, "next: correct the file of --config");
    overrides_apply(options, &settings);
    const struct settings_document *document = &settings.document;
    if (options->name == NULL)
        take_setting(&options->name, arena, document->node.name);
    else if (document->node.name.size > 0 &&
             !slice_equal(document->node.name, slice_from_string(options->name)))
        result = error_set(err, GW_INVALID,
                           "--name '%s' differs from node.name in '%s'; next: remove one",
                           options->name, path);
    take_setting(&options->region, arena, document->node.region);
    take_setting(&options->zone, arena, document->node.zone);
    take_setting(&options->peer, arena, document->peer.advertise);
    take_setting(&options->peer_listen, arena, document->peer.listen);
    take_setting(&options->admin, arena, document->admin.listen);
    take_setting(&options->health, arena, document->health.listen);
    settings_deinit(&settings);
    return result;
}

/* Binds all ports at once, which also finds two options that name the same port. */
static enum result check_ports(const struct offline_options *options, struct error *err)
{
    char peer_listen[DIRECTORY_ADDRESS];
    const struct {
        const char *option, *address;
    } ports[] = {{options->peer_listen != NULL ? "--peer-listen" : "--peer",
                  directory_peer_listen(options, peer_listen)},
                 {"--admin", directory_admin(options)},
                 {"--health", directory_health(options)}};
    int fds[sizeof ports / sizeof ports[0]];
    size_t count = 0;

    while (count < sizeof ports / sizeof ports[0] &&
           listener_open_fd(slice_from_string(ports[count].address), &fds[count], err) ==
               GW_OK)
        count++;
    if (err->code != GW_OK) {
        const struct error cause = *err;
        error_set(err, GW_FAILED, "%s (option %s)", cause.text, ports[count].option);
    }
    while (count > 0)
        close(fds[--count]);
    return err->code;
}

static enum result explain_join_failure(struct error *err)
{
    switch (err->code) {
    case GW_IO:
        return GW_IO;
    case GW_CONFLICT:
        return add_next(err, GW_FAILED,
                        "next: choose another --name or --peer, or add --replace if this "
                        "node replaces a member that lost its data");
    case GW_UNAUTHORISED:
    case GW_FORBIDDEN:
    case GW_NOT_FOUND:
        return add_next(err, GW_FAILED, NEXT_TOKEN);
    default:
        return add_next(err, GW_FAILED,
                        "next: check that the cluster has a leader and that its peer "
                        "addresses are reachable from here, then start again");
    }
}

static enum result join(const struct arguments *arguments, struct offline_options options,
                        struct offline_made *ret_made, struct error *err)
{
    char peer[DIRECTORY_ADDRESS];
    struct buffer text;
    struct token token;

    buffer_init(&text, 0);
    if (read_token(arguments->join_token_file, options.wait_ms, &text, &token, err) !=
        GW_OK)
        add_next(err, GW_FAILED, NEXT_TOKEN);
    else if (options.peer == NULL && defaults_peer(&token, peer, err) == GW_OK)
        options.peer = peer;
    options.token = slice_trim(buffer_slice(&text));
    if (err->code == GW_OK && check_ports(&options, err) == GW_OK &&
        offline_join(&options, ret_made, err) != GW_OK)
        explain_join_failure(err);
    buffer_wipe(&text);
    token_wipe(&token);
    return err->code;
}

static enum result create(struct bootstrap *bootstrap, const struct arguments *arguments,
                          struct arena *arena, struct error *err)
{
    const bool joins = arguments->join_token_file != NULL;
    struct offline_options options = arguments->node;
    struct offline_made made = {0};
    char name[DEFAULTS_NAME_SIZE];

    if (arguments->config != NULL &&
        take_config(arguments->config, &options, arena, err) != GW_OK)
        return err->code;
    if (options.name == NULL)
        options.name = defaults_name(name);
    if (options.region == NULL)
        options.region = DEFAULTS_REGION;
    options.request_file = bootstrap->lock.marker;
    if (data_dir_lock_begin(&bootstrap->lock, err) != GW_OK)
        return err->code;
    if (joins)
        join(arguments, options, &made, err);
    else if (check_ports(&options, err) == GW_OK)
        offline_init(&options, &made, err);
    if (err->code != GW_OK) {
        data_dir_lock_roll_back(&bootstrap->lock);
        return err->code;
    }
    data_dir_lock_commit(&bootstrap->lock);
    bootstrap->outcome = joins ? BOOTSTRAP_JOINED : BOOTSTRAP_FOUNDED;
    bootstrap->token_out = options.token_out;
    return GW_OK;
}

/* ---- the start ---- */

static enum result fail_no_node(const struct arguments *arguments, struct error *err)
{
    /* Without --data-dir, the command line is what is incomplete. */
    return error_set(err, arguments->has_data_dir ? GW_FOREIGN : GW_USAGE,
                     "'%s' is not a node's data directory (it has no identity file); next: "
                     "add --init to create a cluster or --join-token-file to join one, or "
                     "correct --data-dir",
                     arguments->node.data_dir);
}

enum result bootstrap_run(struct bootstrap *bootstrap, const struct arguments *arguments,
                          bool is_hot_restart, struct error *err)
{
    const char *data_dir = arguments->node.data_dir;
    const bool may_create =
        !is_hot_restart && (arguments->init || arguments->join_token_file != NULL);
    struct identity_file identity;
    char path[DIRECTORY_PATH];
    struct arena arena;

    *bootstrap = (struct bootstrap){.lock = DATA_DIR_LOCK_NONE};
    directory_path(&arguments->node, "identity", path);
    const bool has_identity = access(path, F_OK) == 0;
    if (!has_identity && !may_create && errno != EACCES)
        return fail_no_node(arguments, err);
    /* An existing node starts even where a directory cannot be locked: the store has a
     * lock of its own. */
    if (!is_hot_restart &&
        data_dir_lock_open(&bootstrap->lock, data_dir, may_create, err) != GW_OK &&
        (!has_identity || err->code == GW_LOCKED))
        return err->code;
    *err = ERROR_NONE;
    enum result result = identity_file_read(path, &identity, err);
    if (result == GW_OK) {
        if (bootstrap->lock.fd >= 0)
            data_dir_lock_commit(&bootstrap->lock);
        return check_existing(arguments, &identity, is_hot_restart, err);
    }
    if (result != GW_NOT_FOUND)
        return result;
    if (!may_create || bootstrap->lock.fd < 0)
        return fail_no_node(arguments, err);
    *err = ERROR_NONE;
    arena_init(&arena, 0, 0);
    result = create(bootstrap, arguments, &arena, err);
    arena_deinit(&arena);
    return result;
}

void bootstrap_finish(struct bootstrap *bootstrap)
{
    bootstrap->outcome = BOOTSTRAP_EXISTING;
    data_dir_lock_close(&bootstrap->lock);
}

void bootstrap_abort(struct bootstrap *bootstrap)
{
    if (bootstrap->outcome == BOOTSTRAP_FOUNDED) {
        data_dir_lock_roll_back(&bootstrap->lock);
        if (bootstrap->token_out != NULL)
            unlink(bootstrap->token_out);
    }
    bootstrap_finish(bootstrap);
}
