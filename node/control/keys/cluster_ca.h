/* The cluster's certificate authority (CA). Its key is stored in a record, sealed with
 * the cluster key, and is decrypted only to sign. Any holder of the cluster key could
 * sign, but only the leader does. Control thread: a signature takes about 0.1 ms.
 *
 * A CA rotation has three steps. Each is a log entry, written once every member has
 * reported the previous step (raft/fsm/key_inventory.h):
 *
 *   _ca and _ca/next   nodes start to trust both; the old CA signs
 *   _ca and _ca/old    nodes trust both; the new CA signs, and nodes renew
 *   _ca                no node trusts the old CA */
#ifndef GW_NODE_CONTROL_KEYS_CLUSTER_CA_H
#define GW_NODE_CONTROL_KEYS_CLUSTER_CA_H

#include "node/control/core/control_internal.h"
#include "pki/certificate.h"

struct cluster_ca_subject {
    uint64_t id;
    struct slice peer, admin; /* "host:port" to name in the certificate; may be empty */
    struct slice names;       /* extra names, each after a space; may be empty */
};

/* Precedes `names` in a member's request. It follows the PEM, where an older leader
 * ignores it. The names give a holder of the cluster key no additional access. */
#define CLUSTER_CA_NAMES SLICE("names:")
struct slice cluster_ca_names_asked(struct slice request);

/* Signs a node's request (PEM). Appends the certificate and all trusted CAs, with the
 * signing CA first. Returns GW_MALFORMED or GW_INVALID for an invalid request. */
enum result cluster_ca_sign(const struct control *control,
                            const struct cluster_ca_subject *subject, struct slice request,
                            struct buffer *certificate_pem, struct buffer *ca_pem,
                            struct error *err);
/* Reads a CA from the record CA_KEY or CA_NEXT_KEY, and appends its certificate (PEM).
 * The caller owns the key. Returns GW_NOT_FOUND if there is no such record.
 * Thread-safe. */
enum result cluster_ca_read(const struct control *control, struct slice record_key,
                            struct buffer *ca_pem, EVP_PKEY **ret_key, struct error *err);
/* Creates a CA. Returns its record, for the caller to write, its certificate and its
 * key. */
enum result cluster_ca_make(const struct control *control, struct buffer *record,
                            struct buffer *ca_pem, EVP_PKEY **ret_key, struct error *err);
/* Signs an admin's certificate with the given CA certificate and key. Thread-safe. */
enum result cluster_ca_sign_admin(const struct control *control, struct slice ca_pem,
                                  EVP_PKEY *ca_key, struct slice name, EVP_PKEY *public_key,
                                  struct buffer *certificate_pem, struct error *err);
/* Appends the desired content of ca.pem: one or two certificates, the signing CA
 * first. */
enum result cluster_ca_bundle(struct txn *txn, struct buffer *pem);
/* On the leader: proposes the next step of a rotation. Returns false if there is no
 * step to take, or if a member is not ready for it. */
bool cluster_ca_step(struct control *control);
/* Checks at the start that the cluster key decrypts the stored CA. Returns GW_FOREIGN
 * if it does not. */
enum result cluster_ca_check_key(const struct control *control, struct error *err);

#endif
