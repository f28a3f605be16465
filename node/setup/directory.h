/* Writes the files of a data directory that init and join have in common. Blocking; one
 * thread. */
#ifndef GW_NODE_SETUP_DIRECTORY_H
#define GW_NODE_SETUP_DIRECTORY_H

#include "node/setup/offline.h"
#include "pki/certificate.h"

#define DIRECTORY_PATH    4200
#define DIRECTORY_ADDRESS 300

/* Validates the options and creates the directory (0700). *ret_was_there: it already holds
 * this node and `if_needed` is set; `ret_made` is then filled. */
enum result directory_open(const struct offline_options *options,
                           struct offline_made *ret_made, bool *ret_was_there,
                           struct error *err);
/* Writes "DIR/NAME" to `out`, which holds DIRECTORY_PATH bytes. */
const char *directory_path(const struct offline_options *options, const char *name,
                           char *out);
enum result directory_write(const struct offline_options *options, const char *name,
                            struct slice bytes, unsigned mode, struct error *err);
enum result directory_write_key(const struct offline_options *options, const char *name,
                                EVP_PKEY *key, struct error *err);
/* Writes ca.pem and starts the CA history. */
enum result directory_write_ca(const struct offline_options *options, struct slice pem,
                               struct error *err);
enum result directory_write_settings(const struct offline_options *options,
                                     struct error *err);
/* Call it last: the identity file marks the directory as complete. */
enum result directory_write_identity(const struct offline_options *options,
                                     const struct offline_made *made, struct error *err);
const char *directory_peer(const struct offline_options *options);
const char *directory_admin(const struct offline_options *options);
const char *directory_health(const struct offline_options *options);
/* The peer port's listen address; the result may point into `out`. */
const char *directory_peer_listen(const struct offline_options *options,
                                  char out[DIRECTORY_ADDRESS]);
/* The default listen address for an advertised address: a loopback address itself, else
 * its port on all addresses. Returns `out`. */
const char *directory_default_listen(struct slice peer, char out[DIRECTORY_ADDRESS]);
/* Whether the host of "HOST:PORT" is a loopback address or localhost. */
bool directory_is_loopback(struct slice address);
/* The names for the node's certificate besides its identity. `out` holds 8. */
size_t directory_names(const struct offline_options *options, struct slice *out);

#endif
