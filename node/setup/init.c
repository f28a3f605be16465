/* Creates the first node of a cluster: the cluster key, the CA, the node and admin
 * certificates, and the first log entries. */
#include "base/time.h"
#include "node/setup/new_cluster.h"
#include "raft/fsm/command.h"
#include "raft/fsm/system.h"
#include "raft/replica/conf.h"
#include "store/meta.h"
#include "store/store.h"

#include <stdio.h>
#include <stdlib.h>

/* Encodes the cluster's creation as one command. */
static enum result encode_creation(struct new_cluster *new_cluster, struct buffer *command,
                                   struct error *err)
{
    const struct command_header header = {.number = COMMAND_CLUSTER_CREATE,
                                          .wall_ms = new_cluster->now_ms,
                                          .actor = SLICE("init")};
    struct new_cluster_records records;

    if (new_cluster_records(new_cluster, &records, err) != GW_OK)
        return err->code;
    if (!cluster_create_encode(command, &header, &records.cluster, &records.ca,
                               &records.founder,
                               new_cluster->has_token ? &records.token : NULL))
        return error_set(err, GW_INVALID, "a name or an address is too long");
    return GW_OK;
}

/* A new cluster starts at the newest stored format that this program can write. */
static enum result encode_format(const struct new_cluster *new_cluster,
                                 struct buffer *command, struct error *err)
{
    const struct command_header header = {.wall_ms = new_cluster->now_ms,
                                          .actor = SLICE("init")};

    return format_encode(command, &header, format_supported)
               ? GW_OK
               : error_set(err, GW_NO_MEMORY, "create the first log entries");
}

static enum result make_store(struct new_cluster *new_cluster, struct error *err)
{
    const struct env_options env_options = {.dir = new_cluster->options->data_dir,
                                            .create = true};
    struct env *env = NULL;
    struct buffer command, format;
    struct slice conf = {0};
    struct txn *txn;

    buffer_init(&command, 0);
    buffer_init(&format, 0);
    if (encode_creation(new_cluster, &command, err) != GW_OK ||
        encode_format(new_cluster, &format, err) != GW_OK)
        goto out;
    conf = conf_encode_founder(FOUNDER_ID);
    if (conf.data == NULL) {
        error_set(err, GW_NO_MEMORY, "create the first Raft configuration");
        goto out;
    }
    if (env_open(&env_options, &env, err) != GW_OK)
        goto out;
    enum result result = env_begin_write(env, &txn);
    if (result == GW_OK)
        result = txn_end(
            txn, meta_cluster_put(txn, slice_from_string(new_cluster->made->cluster_id)));
    if (result != GW_OK) {
        error_set(err, result, "write the store: %s", result_text(result));
        goto out;
    }
    const struct store_entry entries[] = {
        {.term = 1, .type = RAFT_COMMAND, .bytes = buffer_slice(&command)},
        {.term = 1, .type = RAFT_COMMAND, .bytes = buffer_slice(&format)}};
    store_bootstrap(env, conf, entries, format_supported > FORMAT_OLDEST ? 2 : 1, err);
out:
    env_close(env);
    free((void *)(uintptr_t)conf.data);
    buffer_deinit(&command);
    buffer_deinit(&format);
    return err->code;
}

enum result offline_init(const struct offline_options *options,
                         struct offline_made *ret_made, struct error *err)
{
    struct offline_made made;
    struct new_cluster new_cluster;
    bool was_there;

    memset(&made, 0, sizeof made);
    *err = ERROR_NONE;
    if (directory_open(options, &made, &was_there, err) != GW_OK)
        return err->code;
    if (was_there) {
        *ret_made = made;
        return GW_OK;
    }
    new_cluster_init(&new_cluster, options, &made, time_wall_ms());
    if (options->cluster_key != NULL) {
        new_cluster.key = *options->cluster_key;
        new_cluster.has_key = true;
    }
    new_cluster_remove_half(options);
    if (new_cluster_make(&new_cluster, err) == GW_OK &&
        make_store(&new_cluster, err) == GW_OK &&
        new_cluster_write(&new_cluster, err) == GW_OK)
        *ret_made = made;
    new_cluster_deinit(&new_cluster);
    return err->code == GW_OK ? GW_OK : error_wrap(err, "create the cluster");
}
