/* Cluster identities. A certificate's identity is the URI in its subject alternative name:
 * gw://CLUSTERID/node/ID or gw://CLUSTERID/admin/NAME. The file DATA_DIR/identity records
 * which node a data directory belongs to. Any thread. */
#ifndef GW_PKI_IDENTITY_H
#define GW_PKI_IDENTITY_H

#include "base/error.h"

#include <openssl/types.h>

#define IDENTITY_CLUSTER_SIZE 33 /* 16 bytes as hex, NUL */
#define IDENTITY_NAME_SIZE    64
#define IDENTITY_URI_SIZE     128

/* The admin name in the cluster's first admin certificate (DATA_DIR/admin.yaml). */
#define IDENTITY_FOUNDER "init"

enum identity_kind { IDENTITY_NONE, IDENTITY_NODE, IDENTITY_ADMIN };

struct identity {
    enum identity_kind kind;
    char cluster_id[IDENTITY_CLUSTER_SIZE];
    uint64_t node_id;              /* of a node: never 0 */
    char name[IDENTITY_NAME_SIZE]; /* of an admin */
};

/* 16 random bytes as hex; `out` holds IDENTITY_CLUSTER_SIZE. */
void identity_make_cluster_id(char *out);
bool identity_is_cluster_id(struct slice text);
/* Whether the text is a valid admin name: 1 to 63 letters, digits or - _ . @ */
bool identity_is_name(struct slice text);

/* `out` holds IDENTITY_URI_SIZE. */
void identity_format(const struct identity *identity, char *out);
/* Strict: lower-case hex, a decimal id without leading zeros. */
bool identity_parse(struct slice uri, struct identity *ret_identity);
/* GW_FORBIDDEN unless the certificate has exactly one such URI. */
enum result identity_from_certificate(X509 *certificate, struct identity *ret_identity,
                                      struct error *err);
bool identity_equal(const struct identity *a, const struct identity *b);
/* "node 3" or "admin 'ann'", for messages. Valid until the thread's next call. */
const char *identity_describe(const struct identity *identity);

/* The content of DATA_DIR/identity, which init or join writes once. */
struct identity_file {
    char cluster_id[IDENTITY_CLUSTER_SIZE];
    uint64_t node_id;
    char name[IDENTITY_NAME_SIZE]; /* of the node */
};

enum result identity_file_write(const char *path, const struct identity_file *file,
                                struct error *err);
/* Fails with GW_NOT_FOUND, or with GW_DAMAGED if the content is invalid. */
enum result identity_file_read(const char *path, struct identity_file *ret_file,
                               struct error *err);

#endif
