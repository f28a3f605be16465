/* Defaults for a new node, taken from the machine. Used once, when the data directory is
 * created. Blocking. */
#ifndef GW_NODE_SETUP_DEFAULTS_H
#define GW_NODE_SETUP_DEFAULTS_H

#include "node/setup/directory.h"
#include "pki/token.h"

#define DEFAULTS_REGION    "default"
#define DEFAULTS_NAME_SIZE 64

/* Makes a valid node name of a host name's first label. Returns `out`. */
const char *defaults_name_from(const char *host_name, char out[DEFAULTS_NAME_SIZE]);
/* The same for this machine's host name. */
const char *defaults_name(char out[DEFAULTS_NAME_SIZE]);
/* The local address that routes to one of the token's peers, with port 7000. */
enum result defaults_peer(const struct token *token, char out[DIRECTORY_ADDRESS],
                          struct error *err);

#endif
