/* gwd.yaml is decoded by the same schema code as resources. One table provides decoding,
 * defaults, bounds and errors with positions.
 *
 * The table needs field numbers although settings are never packed. In return, this file
 * needs no parser. */
#include "node/settings.h"

#include "base/log.h"
#include "model/formats/units.h"
#include "model/kinds/kind_cluster.h"
#include "model/schema/schema_macros.h"
#include "node/cpus.h"
#include "pki/certificate.h"
#include "pki/keyfile.h"

#define SETTINGS_BYTES_MAX (1u << 20)

static bool is_workers(struct slice text)
{
    uint64_t n;
    return slice_equal(text, SLICE("auto")) ||
           (slice_parse_u64(text, &n) && n >= 1 && n <= SETTINGS_WORKERS_MAX);
}

static bool is_mode(struct slice text)
{
    if (text.size != 4 || text.data[0] != '0')
        return false;
    for (size_t i = 1; i < 4; i++) {
        if (text.data[i] < '0' || text.data[i] > '7')
            return false;
    }
    return true;
}

static const struct field node_fields[] = {
    STRING(1, struct settings_node, name, "name",
           .help = "The node's name. It must match the data directory's identity."),
    STRING(2, struct settings_node, region, "region", .check = name_is_valid,
           .expected = "a name of a-z, 0-9 and '-'",
           .help = "The region that the node runs in."),
    STRING(3, struct settings_node, zone, "zone", .check = name_is_valid,
           .expected = "a name of a-z, 0-9 and '-'",
           .help = "The availability zone within the region."),
    END,
};
SCHEMA(node_schema, struct settings_node, "node", .fields = node_fields);

static const struct field peer_fields[] = {
    BIND(1, struct settings_peer, listen, "listen", .initial = ":7000",
         .help = "The address to listen on for other nodes."),
    ADDRESS(2, struct settings_peer, advertise, "advertise",
            .help = "The address that other nodes connect to."),
    LIST(ADDRESS, 3, struct settings_peer, seeds, "seeds",
         .help = "Peer addresses to try while a member does not respond at its recorded "
                 "address."),
    END,
};
SCHEMA(peer_schema, struct settings_peer, "peer", .fields = peer_fields);

static const struct field admin_fields[] = {
    BIND(1, struct settings_admin, listen, "listen", .initial = "127.0.0.1:7001",
         .help = "The address of the admin API (TLS)."),
    LIST(HOST, 2, struct settings_admin, names, "names", .check = certificate_name_is_valid,
         .expected = "a host name or an IP address",
         .help = "Extra host names and IP addresses for the node's certificate."),
    STRING(3, struct settings_admin, socket, "socket",
           .help =
               "The path of the admin socket (default: admin.sock in the data directory)."),
    STRING(4, struct settings_admin, socket_mode, "socketMode", .initial = "0660",
           .check = is_mode, .expected = "four octal digits, such as \"0660\"",
           .help =
               "The socket's file mode. Any user that can open it is an administrator."),
    END,
};
SCHEMA(admin_schema, struct settings_admin, "admin", .fields = admin_fields);

static const struct field health_fields[] = {
    BIND(1, struct settings_health, listen, "listen", .initial = "127.0.0.1:7002",
         .help = "The address that serves /livez, /readyz and /metrics (plain HTTP)."),
    {.name = "metricsFrom",
     .number = 2,
     .type = FIELD_CIDR,
     .shape = FIELD_LIST,
     .offset = offsetof(struct settings_health, metrics_from),
     .item_size = sizeof(struct cidr),
     .initial = "[127.0.0.0/8, \"::1\"]",
     .help = "The networks that may read /metrics."},
    END,
};
SCHEMA(health_schema, struct settings_health, "health", .fields = health_fields);

static const struct field listen_fields[] = {
    BIND(1, struct settings_listen, listen, "listen",
         .help = "The address to listen on. Without it the server is off."),
    END,
};
SCHEMA(listen_schema, struct settings_listen, "listen", .fields = listen_fields);

static bool is_ip(struct slice text)
{
    struct cidr cidr;
    return slice_find_byte(text, '/') == SIZE_MAX && cidr_parse(text, &cidr);
}

static const struct field entry_fields[] = {
    LIST(HOST, 1, struct settings_entry, addresses, "addresses", .check = is_ip,
         .expected = "an IP address",
         .help = "The IP addresses that DNS responses give for this node."),
    RATE(2, struct settings_entry, capacity, "capacity",
         .help = "The request rate that the node can handle, such as 5000/1s."),
    NUMBER(3, struct settings_entry, weight, "weight", .initial = "100", .min = 0,
           .max = 1000, .help = "The node's weight among the nodes of its region."),
    END,
};
SCHEMA(entry_schema, struct settings_entry, "entry", .fields = entry_fields);

static const struct field store_fields[] = {
    SIZE(1, struct settings_store, map_size, "mapSize", .initial = "8GiB", .min = 16 << 20,
         .max = INT64_MAX, .help = "The maximum size of the database (LMDB map size)."),
    SIZE(2, struct settings_store, min_free, "minFree", .initial = "512MiB",
         .help =
             "The free disk space that the node needs to be leader. 0 disables the check."),
    END,
};
SCHEMA(store_schema, struct settings_store, "store", .fields = store_fields);

static const struct field drain_fields[] = {
    DURATION(1, struct settings_drain, delay_ms, "delay", .initial = "5s",
             .help = "How long to keep accepting connections after SIGTERM."),
    DURATION(2, struct settings_drain, wait_ms, "wait", .initial = "30s",
             .help = "How long to wait for requests in flight."),
    END,
};
SCHEMA(drain_schema, struct settings_drain, "drain", .fields = drain_fields);

static const struct field backup_fields[] = {
    DURATION(1, struct settings_backup, every_ms, "every", .min = 1000,
             .max = 366ll * 24 * 3600 * 1000,
             .help = "The interval between backups. Required for backups."),
    STRING(2, struct settings_backup, dir, "dir",
           .help = "An existing directory to write to. Required for backups."),
    NUMBER(3, struct settings_backup, keep, "keep", .initial = "7", .min = 1, .max = 10000,
           .help = "How many of this node's backups to keep."),
    END,
};
SCHEMA(backup_schema, struct settings_backup, "backup", .fields = backup_fields);

static bool is_absolute(struct slice path)
{
    return slice_starts_with(path, SLICE("/"));
}

static const struct field node_files_fields[] = {
    LIST(STRING, SETTINGS_NODE_FILES_DIRECTORIES, struct settings_node_files, directories,
         "directories", .empty = EMPTY_NOT_NULL, .check = is_absolute,
         .expected = "an absolute path",
         .help = "The directories that a nodeFile must be in (default: any). An empty list "
                 "allows none."),
    END,
};
SCHEMA(node_files_schema, struct settings_node_files, "nodeFiles",
       .fields = node_files_fields);

static const struct field tls_fields[] = {
    NUMBER(1, struct settings_tls, cached_certificates, "cachedCertificates",
           .initial = "10000", .min = 1, .max = 1000000,
           .help = "How many certificates stay loaded. A handshake for another one waits "
                   "while it is loaded."),
    END,
};
SCHEMA(tls_schema, struct settings_tls, "tls", .fields = tls_fields);

static const char *const levels[] = {"info", "debug", "warn", "error", NULL};
static const char *const formats[] = {"json", "text", NULL};
static const struct field log_fields[] = {
    CHOICE(1, struct settings_log, level, "level", .initial = "info", .values = levels,
           .help = "The lowest severity that is logged."),
    CHOICE(2, struct settings_log, format, "format", .initial = "json", .values = formats,
           .help = "JSON lines, or key=value text."),
    END,
};
SCHEMA(log_schema, struct settings_log, "log", .fields = log_fields);

static const char *const fences[] = {"none", "minority", NULL};
static const char *const disk_errors[] = {"serve", "exit", NULL};
static const char *const io_backends[] = {"auto", "epoll", "io_uring", NULL};
static const struct field document_fields[] = {
    STRUCT(1, struct settings_document, node, "node", node_schema,
           .help = "The node's name and location."),
    STRUCT(2, struct settings_document, peer, "peer", peer_schema,
           .help = "Connections between nodes."),
    STRUCT(3, struct settings_document, admin, "admin", admin_schema,
           .help = "The admin API."),
    STRUCT(4, struct settings_document, health, "health", health_schema,
           .help = "Health and metrics."),
    STRUCT(5, struct settings_document, dns, "dns", listen_schema,
           .help = "The built-in DNS server that steers clients to nodes."),
    STRUCT(6, struct settings_document, agent_check, "agentCheck", listen_schema,
           .help = "The server for HAProxy's agent-check protocol."),
    STRUCT(7, struct settings_document, entry, "entry", entry_schema,
           .help = "How DNS steering and the agent check send clients to this node."),
    STRING(8, struct settings_document, workers, "workers", .initial = "auto",
           .check = is_workers, .expected = "auto, or 1 to 256",
           .help =
               "The number of worker threads, 1 to 256, or auto for one per usable CPU."),
    MAP(STRING, 9, struct settings_document, listeners, "listeners",
        .help = "Bind addresses by Listener name. They override the Listener's own on this "
                "node."),
    CHOICE(10, struct settings_document, fence, "fence", .values = fences,
           .help = "Overrides the Cluster's fence. With minority, a node without a quorum "
                   "is not ready."),
    CHOICE(11, struct settings_document, on_disk_error, "onDiskError", .initial = "serve",
           .values = disk_errors,
           .help =
               "Whether to keep serving or to exit after a write error on the Raft log."),
    STRUCT(12, struct settings_document, store, "store", store_schema,
           .help = "The database."),
    STRUCT(13, struct settings_document, drain, "drain", drain_schema,
           .help = "Graceful shutdown."),
    STRUCT(14, struct settings_document, backup, "backup", backup_schema,
           .help = "Periodic backups taken by this node."),
    STRUCT(15, struct settings_document, log, "log", log_schema,
           .help = "The log on standard error."),
    STRUCT(16, struct settings_document, node_files, "nodeFiles", node_files_schema,
           .empty = EMPTY_NOT_NULL,
           .help = "The files that resources may make this node read."),
    CHOICE(
        17, struct settings_document, io, "io", .initial = "auto", .values = io_backends,
        .help =
            "How workers read and write sockets. auto uses io_uring where it is available, "
            "and epoll elsewhere. With io_uring, the node does not start without it."),
    STRUCT(18, struct settings_document, tls, "tls", tls_schema,
           .help = "TLS on the node's Listeners."),
    END,
};
PUBLIC_SCHEMA(settings_schema, struct settings_document, "gwd.yaml",
              .fields = document_fields);

/* Checks what the schema cannot express: fields that must agree with each other or with the
 * identity. */
static void check_document(struct decode *decode, const struct value *root,
                           const struct settings_document *document,
                           const struct identity_file *identity)
{
    const struct value *node = value_get(root, "node");
    const struct value *listeners = value_get(root, "listeners");

    if (identity != NULL && document->node.name.size != 0 &&
        !slice_equal(document->node.name, slice_from_string(identity->name)))
        decode_error(decode, node, "name", "contradiction",
                     "node.name is '%.*s', but this data directory belongs to node '%s': "
                     "correct gwd.yaml, or start with the other node's directory",
                     SLICE_ARG(document->node.name), identity->name);

    if (document->admin.names.count > CERTIFICATE_MORE_NAMES_MAX)
        decode_error(decode, value_get(root, "admin"), "names", "bad_value",
                     "admin.names has %zu names; the maximum is %d",
                     document->admin.names.count, CERTIFICATE_MORE_NAMES_MAX);

    if (document->peer.seeds.count > SETTINGS_SEEDS_MAX)
        decode_error(decode, value_get(root, "peer"), "seeds", "bad_value",
                     "peer.seeds has %zu addresses; the maximum is %d",
                     document->peer.seeds.count, SETTINGS_SEEDS_MAX);

    const struct value *backup = value_get(root, "backup");
    if (backup != NULL &&
        (value_get(backup, "every") == NULL || value_get(backup, "dir") == NULL))
        decode_error(decode, backup, NULL, "missing",
                     "backup needs both every and dir, such as {every: 6h, dir: "
                     "/var/backups/quorumgate}");

    for (const struct value *item = listeners == NULL ? NULL : listeners->first;
         item != NULL; item = item->next) {
        struct slice host;
        uint16_t port;
        if (!host_port_parse(item->text, true, &host, &port))
            decode_error(decode, item, NULL, "bad_value",
                         "listeners.%.*s is '%.*s': expected an address and a port, such "
                         "as \"127.0.0.1:8080\" or \":8080\"",
                         SLICE_ARG(item->key), SLICE_ARG(item->text));
    }
}

static void place_file(struct problem *place, struct slice file)
{
    memset(place, 0, sizeof *place);
    place->file = file;
    place->line = 1;
    place->column = 1;
}

enum result settings_read(struct slice file, struct slice text,
                          const struct identity_file *identity,
                          struct settings *ret_settings, struct diagnostics *diagnostics,
                          struct error *err)
{
    struct settings settings = {.socket_mode = 0660};
    arena_init(&settings.arena, 0, 0);

    struct value *documents = yaml_read(&settings.arena, file, text, diagnostics);
    if (documents == NULL)
        goto invalid;
    if (documents->count > 1) {
        struct problem place;
        place_file(&place, file);
        place.line = documents->first->next->line;
        diagnostics_add(diagnostics, &place, "many_documents",
                        "gwd.yaml must be one YAML document, but a second one begins here");
        goto invalid;
    }

    struct value empty = {.type = VALUE_MAP};
    const struct value *root = documents->first != NULL ? documents->first : &empty;
    struct decode decode = {.arena = &settings.arena,
                            .diagnostics = diagnostics,
                            .file = file,
                            .object = SLICE("gwd.yaml")};
    if (!schema_decode(&decode, &settings_schema, root, &settings.document))
        goto invalid;
    check_document(&decode, root, &settings.document, identity);
    if (diagnostics_failed(diagnostics))
        goto invalid;

    uint64_t workers;
    settings.workers = slice_parse_u64(settings.document.workers, &workers)
                           ? (unsigned)workers
                           : cpus_usable();
    if (settings.workers > SETTINGS_WORKERS_MAX)
        settings.workers = SETTINGS_WORKERS_MAX;
    settings.socket_mode = 0;
    for (size_t i = 0; i < settings.document.admin.socket_mode.size; i++)
        settings.socket_mode =
            settings.socket_mode * 8 +
            (unsigned)(settings.document.admin.socket_mode.data[i] - '0');
    *ret_settings = settings;
    return GW_OK;

invalid:
    arena_deinit(&settings.arena);
    return error_set(err, GW_INVALID, "read '%.*s': %.*s", SLICE_ARG(file),
                     SLICE_ARG(diagnostics_first(diagnostics)));
}

enum result settings_load(const char *path, bool required,
                          const struct identity_file *identity,
                          struct settings *ret_settings, struct diagnostics *diagnostics,
                          struct error *err)
{
    struct buffer text;
    buffer_init(&text, 0);

    enum result result = keyfile_read(path, SETTINGS_BYTES_MAX, &text, err);
    if (result == GW_NOT_FOUND && !required) {
        *err = ERROR_NONE;
        result = GW_OK;
    }
    if (result == GW_OK)
        result = settings_read(slice_from_string(path), buffer_slice(&text), identity,
                               ret_settings, diagnostics, err);
    buffer_deinit(&text);
    return result;
}

void settings_deinit(struct settings *settings)
{
    if (settings == NULL)
        return;
    arena_deinit(&settings->arena);
    memset(&settings->document, 0, sizeof settings->document);
}

int settings_log_level(const struct settings *settings)
{
    static const int by_choice[] = {LOG_INFO, LOG_DEBUG, LOG_WARN, LOG_ERROR};
    return by_choice[settings->document.log.level & 3];
}

int settings_log_format(const struct settings *settings)
{
    return settings->document.log.format == 0 ? LOG_JSON : LOG_TEXT;
}
