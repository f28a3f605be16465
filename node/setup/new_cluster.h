/* Creates a new cluster's key, its CA, the certificates of the first node and the first
 * admin, and the files that hold them. Shared by init and restore. Blocking; one thread. */
#ifndef GW_NODE_SETUP_NEW_CLUSTER_H
#define GW_NODE_SETUP_NEW_CLUSTER_H

#include "node/setup/directory.h"
#include "pki/seal.h"
#include "pki/token.h"
#include "raft/fsm/node_record.h"

#define FOUNDER_ID 1

/* The state that the steps share. Fields are owned unless marked. */
struct new_cluster {
    const struct offline_options *options; /* borrowed */
    struct offline_made *made;             /* borrowed */
    uint64_t now_ms;
    struct seal_key key;
    bool has_key; /* supplied rather than generated */
    EVP_PKEY *ca_key, *node_key, *admin_key;
    X509 *ca, *node, *admin;
    struct buffer ca_pem, node_pem, admin_pem, sealed_key;
    struct token token;
    uint8_t token_hash[TOKEN_HASH_SIZE];
    bool has_token;
};

/* The cluster's first records. Slices borrow from struct new_cluster. */
struct new_cluster_records {
    struct cluster_record cluster;
    struct ca_record ca;
    struct node_record founder;
    struct token_record token; /* if has_token */
};

/* Sets the node's name and ID in `made` immediately. */
void new_cluster_init(struct new_cluster *new_cluster,
                      const struct offline_options *options, struct offline_made *made,
                      uint64_t now_ms);
void new_cluster_deinit(struct new_cluster *new_cluster);
/* Generates the cluster's ID and keys, and signs the certificates. */
enum result new_cluster_make(struct new_cluster *new_cluster, struct error *err);
enum result new_cluster_records(struct new_cluster *new_cluster,
                                struct new_cluster_records *ret_records, struct error *err);
/* Writes all files. The identity comes last and marks the directory as complete. */
enum result new_cluster_write(struct new_cluster *new_cluster, struct error *err);
/* Removes a store left by a run that was interrupted before it wrote the identity. */
void new_cluster_remove_half(const struct offline_options *options);

#endif
