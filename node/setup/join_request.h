/* A joining node's private key and certificate signing request.
 *
 * The cluster recognises a repeated join by its CSR and gives the same response again.
 * Saving both before the first attempt lets a node that crashed while joining finish the
 * join, although its name is taken and its token spent. Blocking; one thread. */
#ifndef GW_NODE_SETUP_JOIN_REQUEST_H
#define GW_NODE_SETUP_JOIN_REQUEST_H

#include "node/setup/directory.h"

/* Loads the request in options->request_file if it was made for the same name and peer
 * address (*ret_is_resumed), else makes one and saves it there. Without a request_file it
 * only makes one. The caller owns *ret_key, also after an error. */
enum result join_request_prepare(const struct offline_options *options, EVP_PKEY **ret_key,
                                 struct buffer *csr, bool *ret_is_resumed,
                                 struct error *err);
/* Empties the request file: the cluster has certainly not accepted the request. */
void join_request_discard(const struct offline_options *options);

#endif
