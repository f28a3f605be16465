/* This node's certificate, its key and its trusted CAs, both in its data directory and
 * as its ports and links use them. cert_renew.h decides when they change.
 *
 * Credentials are replaced atomically on disk first, and then in memory. New
 * connections use the new ones and existing connections keep theirs, so no link drops
 * and no election is needed. Control thread only; files are written on the thread
 * pool. */
#ifndef GW_NODE_CONTROL_KEYS_CREDENTIALS_H
#define GW_NODE_CONTROL_KEYS_CREDENTIALS_H

#include "net/tls/tls.h"
#include "node/control/core/control_internal.h"
#include "raft/fsm/key_inventory.h"

struct credentials;
struct tls_upstream;
struct tls_server;

/* Borrowed until the next install. */
X509 *credentials_certificate(const struct credentials *credentials);
/* The signing CA comes first. */
const struct certificate_bundle *
credentials_authorities(const struct credentials *credentials);
struct slice credentials_authorities_pem(const struct credentials *credentials);
/* Fills the key inventory to report. It is borrowed until the next install. */
void credentials_inventory(const struct credentials *credentials,
                           struct key_inventory_record *ret_record);

/* Notes that this node's cluster keys have changed, so that they are reported. */
void credentials_note_keys(struct credentials *credentials);

/* The caller owns a reference of the context. */
enum result credentials_admin_tls(const struct credentials *credentials,
                                  struct tls_context **ret_tls, struct error *err);

/* The same, for connections over which gateways relay requests. */
enum result credentials_relay_tls(const struct credentials *credentials,
                                  struct tls_server **ret_serve,
                                  struct tls_upstream **ret_dial, struct error *err);

/* Only one install may run at a time. `done` runs later: with GW_OK once the
 * credentials are on disk and in use, or with an error if nothing has changed. */
typedef void (*credentials_fn)(struct control *control, const struct error *err);
/* Takes the key. The certificate must match the key, name this node and be signed by a
 * trusted CA. */
void credentials_install(struct credentials *credentials, EVP_PKEY *key,
                         struct slice certificate_pem, credentials_fn done);
/* Replaces ca.pem. */
void credentials_install_authorities(struct credentials *credentials, struct slice pem,
                                     credentials_fn done);

#endif
