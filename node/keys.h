/* Checks that the keys and certificates in a data directory belong to its node. Runs once,
 * before any traffic is served. Main thread; blocking. */
#ifndef GW_NODE_KEYS_H
#define GW_NODE_KEYS_H

#include "pki/identity.h"

/* GW_DAMAGED: a file is missing or unreadable. GW_FOREIGN: it belongs to another node or
 * cluster. The message names the file and the next step. An expired certificate is only
 * logged: peers reject it, but the node still serves traffic. */
enum result keys_check(const char *data_dir, const struct identity_file *identity,
                       uint64_t now_ms, struct error *err);

#endif
