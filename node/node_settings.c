/* Loads and reloads the node's own files, and derives the control plane's options from
 * them. */
#include "base/log.h"
#include "base/node_file.h"
#include "base/path_denylist.h"
#include "base/time.h"
#include "model/formats/units.h"
#include "model/kinds/kind_cluster.h"
#include "net/tls/tls_credential.h"
#include "node/cpus.h"
#include "node/keys.h"
#include "node/node.h"
#include "node/overrides.h"
#include "raft/fsm/fsm.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* When a cgroup has used up its CPU quota, the kernel stops all its threads for the rest of
 * the period, including the Raft member's. */
static unsigned within_share(unsigned workers)
{
    const unsigned most = cpus_of(workers, cpus_share(""));

    if (most < workers)
        log_event(LOG_WARN, "main", "more workers than the control group has CPUs",
                  LOG_U64("workers", workers), LOG_U64("cpus", most),
                  LOG_STR("effect", "one worker is started for each CPU"),
                  LOG_STR("next", "raise the cgroup's CPU quota and send SIGHUP"),
                  LOG_MESSAGE("the workers setting exceeds the cgroup's CPU quota"));
    return most;
}

static void print_diagnostics(const struct diagnostics *diagnostics)
{
    struct buffer out;

    buffer_init(&out, 1u << 20);
    diagnostics_print(diagnostics, &out, NULL, NULL);
    fwrite(out.data, 1, out.size, stderr);
    buffer_deinit(&out);
}

static bool make_binds(const struct settings *settings, struct bind_override **ret_binds)
{
    size_t count = settings->document.listeners.count;
    struct bind_override *binds = calloc(count + 1, sizeof *binds);

    if (binds == NULL)
        return false;
    for (size_t i = 0; i < count; i++) {
        binds[i].listener = settings->document.listeners.items[i].name;
        binds[i].bind = settings->document.listeners.items[i].value;
    }
    *ret_binds = binds;
    return true;
}

static void copy(char *out, size_t size, struct slice text)
{
    snprintf(out, size, "%.*s", SLICE_ARG(text));
}

/* A socket path in the settings is relative to the data directory. */
static void place_socket(struct node *node)
{
    struct slice path = node->settings.document.admin.socket;

    if (path.size == 0)
        path = SLICE("admin.sock");
    if (path.data[0] == '/')
        copy(node->admin_socket, sizeof node->admin_socket, path);
    else
        snprintf(node->admin_socket, sizeof node->admin_socket, "%.3500s/%.*s",
                 node->data_dir, SLICE_ARG(path));
}

/* A backup directory in the settings is relative to the data directory. */
static void place_backups(struct node *node)
{
    struct slice path = node->settings.document.backup.dir;

    if (path.size == 0)
        return;
    if (path.data[0] == '/')
        copy(node->backup_dir, sizeof node->backup_dir, path);
    else
        snprintf(node->backup_dir, sizeof node->backup_dir, "%.3500s/%.*s", node->data_dir,
                 SLICE_ARG(path));
}

/* admin.names, and the hosts of the node's addresses. The control plane renews a
 * certificate that lacks one of them, so the certificate follows a change of address. */
static void list_certificate_names(struct node *node)
{
    const struct settings_document *document = &node->settings.document;
    const struct slice addresses[] = {document->peer.advertise, document->admin.listen};
    size_t count = 0;

    for (; count < document->admin.names.count; count++)
        node->certificate_names[count] = document->admin.names.items[count];
    for (size_t i = 0; i < 2 && count < CERTIFICATE_MORE_NAMES_MAX; i++) {
        struct slice host;
        uint16_t port;
        if (host_port_parse(addresses[i], false, &host, &port) &&
            certificate_name_is_valid(host))
            node->certificate_names[count++] = host;
    }
    node->certificate_name_count = count;
}

enum result node_settings_load(struct node *node, struct error *err)
{
    char path[4200];
    struct diagnostics diagnostics;

    snprintf(path, sizeof path, "%s/identity", node->data_dir);
    enum result result = identity_file_read(path, &node->identity, err);
    if (result != GW_OK)
        return result;
    diagnostics_init(&diagnostics);
    result = settings_load(node->config, true, &node->identity, &node->settings,
                           &diagnostics, err);
    if (diagnostics.errors + diagnostics.warnings != 0)
        print_diagnostics(&diagnostics);
    if (diagnostics.errors != 0)
        err->text[0] = '\0'; /* already printed */
    diagnostics_deinit(&diagnostics);
    if (result == GW_NOT_FOUND)
        return error_set(err, GW_INVALID,
                         "'%s' does not exist; next: restore it, or write one with at "
                         "least node: {name, region}",
                         node->config);
    if (result != GW_OK)
        return result;
    node->overridden = overrides_apply(&node->arguments.node, &node->settings);
    const struct settings_document *document = &node->settings.document;
    copy(node->peer_listen, sizeof node->peer_listen, document->peer.listen);
    copy(node->peer_advertise, sizeof node->peer_advertise, document->peer.advertise);
    copy(node->admin_listen, sizeof node->admin_listen, document->admin.listen);
    copy(node->health_listen, sizeof node->health_listen, document->health.listen);
    copy(node->dns_listen, sizeof node->dns_listen, document->dns.listen);
    copy(node->agent_listen, sizeof node->agent_listen, document->agent_check.listen);
    list_certificate_names(node);
    place_socket(node);
    place_backups(node);
    node->path_denylist[0] = node->data_dir;
    node->path_denylist[1] = node->config;
    node->path_denylist[2] = node->backup_dir;
    node->path_denylist[3] = node->admin_socket;
    path_denylist_set(node->path_denylist);
    tls_credential_limit_cache((size_t)document->tls.cached_certificates);
    if (field_is_set(&document->node_files, SETTINGS_NODE_FILES_DIRECTORIES))
        node_file_limit(document->node_files.directories.items,
                        document->node_files.directories.count);
    host_port_outside(slice_from_string(node->admin_listen),
                      slice_from_string(node->peer_advertise), node->admin_advertise,
                      sizeof node->admin_advertise);
    log_configure((enum log_level)settings_log_level(&node->settings),
                  (enum log_format)settings_log_format(&node->settings),
                  node->identity.name);
    node->settings.workers = within_share(node->settings.workers);
    if (!make_binds(&node->settings, &node->binds))
        return error_set(err, GW_NO_MEMORY, "read the settings");
    return keys_check(node->data_dir, &node->identity, time_wall_ms(), err);
}

void node_settings_free(struct node *node)
{
    settings_deinit(&node->settings);
    free(node->binds);
    while (node->older != NULL) {
        struct older_settings *older = node->older;
        node->older = older->next;
        settings_deinit(&older->settings);
        free(older->binds);
        free(older);
    }
}

static struct control_entry entry_of(const struct settings *settings)
{
    const struct settings_entry *entry = &settings->document.entry;

    return (struct control_entry){.addresses = entry->addresses.items,
                                  .address_count = entry->addresses.count,
                                  .capacity = entry->capacity,
                                  .weight = entry->weight};
}

/* Reads and applies the files of -f in the background. */
static void start_files(struct node *node)
{
    const struct files_options options = {.paths = node->arguments.files,
                                          .path_count = node->arguments.file_count,
                                          .is_recursive = node->arguments.is_recursive,
                                          .data_dir = node->data_dir,
                                          .admin_socket = node->admin_socket,
                                          .cluster_id = node->identity.cluster_id,
                                          .node_name = node->identity.name};
    struct error err = ERROR_NONE;

    if (node->files != NULL)
        files_applier_reload(node->files);
    else if (options.path_count > 0 &&
             files_applier_open(&options, node->metrics, &node->files, &err) != GW_OK)
        log_event(LOG_ERROR, "main", "resource files not applied", LOG_STR("why", err.text),
                  LOG_STR("next", "send SIGHUP to try again"),
                  LOG_MESSAGE("the resource files could not be applied"));
}

static enum result files_status(void *owner, struct error *ret_status)
{
    struct node *node = owner;

    return files_applier_status(node->files, ret_status);
}

/* Handles SIGHUP. Other objects may borrow from the previous settings, so those are kept,
 * at a few kilobytes for each reload. */
static bool reload(void *owner, struct control_reload *ret_reload)
{
    struct node *node = owner;
    struct settings fresh;
    struct bind_override *binds;
    struct diagnostics diagnostics;
    struct error err = ERROR_NONE;

    start_files(node);
    diagnostics_init(&diagnostics);
    enum result result =
        settings_load(node->config, true, &node->identity, &fresh, &diagnostics, &err);
    if (diagnostics.errors + diagnostics.warnings != 0)
        print_diagnostics(&diagnostics);
    diagnostics_deinit(&diagnostics);
    struct older_settings *older = malloc(sizeof *older);
    if (result != GW_OK || older == NULL || !make_binds(&fresh, &binds)) {
        log_event(
            LOG_ERROR, "main", "settings kept as they were", LOG_STR("why", err.text),
            LOG_MESSAGE(
                "gwd.yaml could not be reloaded; the previous settings stay in force"));
        if (result == GW_OK)
            settings_deinit(&fresh);
        free(older);
        return false;
    }
    overrides_apply(&node->arguments.node, &fresh);
    *older = (struct older_settings){node->older, node->settings, node->binds};
    node->older = older;
    log_level_set((enum log_level)settings_log_level(&fresh));
    /* A compilation on the thread pool may still read the old ones. */
    node->binds = binds;
    node->settings = fresh;
    *ret_reload = (struct control_reload){.binds = binds,
                                          .bind_count = fresh.document.listeners.count,
                                          .entry = entry_of(&node->settings)};
    node_workers_change(node, within_share(fresh.workers));
    return true;
}

/* Only after a successful start, so that an address that does not work is never saved. A
 * file named by --config is never written. */
static void save_overrides(struct node *node)
{
    struct error err = ERROR_NONE;

    if (node->overridden == 0)
        return;
    if (node->arguments.config == NULL &&
        overrides_save(node->config, &node->settings, node->overridden, &err) == GW_OK)
        log_event(LOG_INFO, "main", "saved command-line settings",
                  LOG_STR("file", node->config),
                  LOG_MESSAGE("the command-line settings were saved in the settings file"));
    else
        log_event(LOG_WARN, "main", "command-line settings are in force but not saved",
                  LOG_STR("file", node->config),
                  LOG_STR("why", err.code != GW_OK
                                     ? err.text
                                     : "the file of --config is never written"),
                  LOG_STR("next", "keep the options, or put their values in the file"),
                  LOG_MESSAGE("the command-line settings are in force but were not saved"));
    node->overridden = 0;
}

static void started(void *owner)
{
    struct node *node = owner;

    save_overrides(node);
    bootstrap_finish(&node->bootstrap);
    node_notify("READY=1");
    hot_restart_ready(node->inherited_fd);
    node->inherited_fd = -1;
    start_files(node);
}

static void stopping(void *owner)
{
    (void)owner;
    node_notify("STOPPING=1");
}

struct control_options node_control_options(struct node *node)
{
    const struct settings_document *document = &node->settings.document;
    const bool has_seed_options = node->arguments.peer_seed_count > 0;

    return (struct control_options){
        .data_dir = node->data_dir,
        .identity = node->identity,
        .region = document->node.region,
        .zone = document->node.zone,
        .peer_listen = node->peer_listen,
        .peer_advertise = node->peer_advertise,
        .peer_seeds =
            has_seed_options ? node->arguments.peer_seeds : document->peer.seeds.items,
        .peer_seed_count =
            has_seed_options ? node->arguments.peer_seed_count : document->peer.seeds.count,
        .admin_listen = node->admin_listen,
        .admin_advertise = node->admin_advertise,
        .admin_names = node->certificate_names,
        .admin_name_count = node->certificate_name_count,
        .admin_socket = node->admin_socket,
        .admin_socket_mode = node->settings.socket_mode,
        .health_listen = node->health_listen,
        .metrics_from = document->health.metrics_from.items,
        .metrics_from_count = document->health.metrics_from.count,
        .dns_listen = node->dns_listen[0] != '\0' ? node->dns_listen : NULL,
        .agent_listen = node->agent_listen[0] != '\0' ? node->agent_listen : NULL,
        .entry = entry_of(&node->settings),
        .binds = node->binds,
        .bind_count = document->listeners.count,
        .fence = document->fence < 0                 ? CONTROL_FENCE_CLUSTER
                 : document->fence == FENCE_MINORITY ? CONTROL_FENCE_MINORITY
                                                     : CONTROL_FENCE_NONE,
        .exit_on_disk_error = document->on_disk_error == DISK_ERROR_EXIT,
        .map_size = document->store.map_size,
        .min_free = document->store.min_free,
        .backup_dir = node->backup_dir[0] != '\0' ? node->backup_dir : NULL,
        .backup_every_ms = document->backup.every_ms,
        .backup_keep = (uint64_t)document->backup.keep,
        .drain_delay_ms = (uint32_t)document->drain.delay_ms,
        .drain_wait_ms = (uint32_t)document->drain.wait_ms,
        .commands = cluster_commands,
        .command_count = cluster_command_count,
        .metrics = node->metrics,
        .reload = reload,
        .files_status = files_status,
        .owner = node,
        .started = started,
        .stopping = stopping};
}
