/* gwd.yaml: the settings of this node alone. They are never replicated, and are checked
 * against the data directory's identity.
 *
 * The file is read at start and on SIGHUP. If it is invalid at a reload, the old settings
 * stay in force. The schema code in model/ decodes it, so errors have a line, a column and
 * "did you mean". Main thread. */
#ifndef GW_NODE_SETTINGS_H
#define GW_NODE_SETTINGS_H

#include "model/formats/types.h"
#include "model/schema/schema.h"
#include "model/value/diagnostics.h"
#include "pki/identity.h"

#define SETTINGS_WORKERS_MAX 256
#define SETTINGS_SEEDS_MAX   32

enum settings_io { SETTINGS_IO_AUTO, SETTINGS_IO_EPOLL, SETTINGS_IO_URING };
enum settings_disk_error { DISK_ERROR_SERVE, DISK_ERROR_EXIT };

struct settings_node {
    uint64_t set;
    struct slice name, region, zone;
};
struct settings_peer {
    uint64_t set;
    struct slice listen, advertise;
    ARRAY(struct slice) seeds;
};
struct settings_admin {
    uint64_t set;
    struct slice listen;
    ARRAY(struct slice) names;
    struct slice socket; /* empty: admin.sock in the data directory */
    struct slice socket_mode;
};
struct settings_health {
    uint64_t set;
    struct slice listen;
    ARRAY(struct cidr) metrics_from;
};
struct settings_listen { /* of dns and agentCheck */
    uint64_t set;
    struct slice listen;
};
struct settings_entry {
    uint64_t set;
    ARRAY(struct slice) addresses;
    struct rate capacity;
    int64_t weight;
};
struct settings_store {
    uint64_t set;
    uint64_t map_size, min_free;
};
struct settings_drain {
    uint64_t set;
    uint64_t delay_ms, wait_ms;
};
struct settings_backup {
    uint64_t set;
    uint64_t every_ms;
    struct slice dir;
    int64_t keep;
};
struct settings_node_files {
    uint64_t set;
    ARRAY(struct slice) directories; /* not set: any */
};
#define SETTINGS_NODE_FILES_DIRECTORIES 1 /* the field's number */
struct settings_tls {
    uint64_t set;
    int64_t cached_certificates;
};
struct settings_log {
    uint64_t set;
    int level, format; /* indexes into the schema's lists; see settings_log_level */
};

/* The document, as the schema fills it. */
struct settings_document {
    uint64_t set;
    struct settings_node node;
    struct settings_peer peer;
    struct settings_admin admin;
    struct settings_health health;
    struct settings_listen dns, agent_check;
    struct settings_entry entry;
    struct slice workers;
    int io; /* enum settings_io */
    ARRAY(struct pair) listeners;
    int fence; /* -1: use the Cluster's */
    int on_disk_error;
    struct settings_store store;
    struct settings_drain drain;
    struct settings_backup backup;
    struct settings_log log;
    struct settings_node_files node_files;
    struct settings_tls tls;
};

/* Describes struct settings_document. */
extern const struct schema settings_schema;

struct settings {
    struct arena arena; /* owns all strings of the document */
    struct settings_document document;
    unsigned workers; /* with `auto` resolved; see cpus.h */
    unsigned socket_mode;
};

/* Reads `path`. GW_INVALID: `diagnostics` holds the problems. It also receives warnings. A
 * missing file gives the defaults, or GW_NOT_FOUND if `required` is set. A NULL `identity`
 * skips the check against it. The caller frees the result with settings_deinit. */
enum result settings_load(const char *path, bool required,
                          const struct identity_file *identity,
                          struct settings *ret_settings, struct diagnostics *diagnostics,
                          struct error *err);
/* The same from a string, for tests and tools. */
enum result settings_read(struct slice file, struct slice text,
                          const struct identity_file *identity,
                          struct settings *ret_settings, struct diagnostics *diagnostics,
                          struct error *err);
void settings_deinit(struct settings *settings);

/* enum log_level and enum log_format of base/log.h. */
int settings_log_level(const struct settings *settings);
int settings_log_format(const struct settings *settings);

#endif
