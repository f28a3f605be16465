/* The internal CA, which signs Certificates that have `spec.internal`.
 *
 * The CA is the Certificate resource named INTERNAL_CA_NAME, so its key is sealed,
 * replicated, backed up and resealed like any other. Leaf certificates are not stored: each
 * node signs its own in memory (tls_contexts.c), which needs no leader and no quorum.
 *
 * Any thread. */
#ifndef GW_NODE_CONTROL_UTIL_INTERNAL_CA_H
#define GW_NODE_CONTROL_UTIL_INTERNAL_CA_H

#include "model/catalog/change.h"
#include "pki/chain.h"
#include "pki/secret.h"

/* Adds a new CA to `change` if the change needs one and `before` has none. The key is in
 * clear text: call secrets_seal_change() next. */
enum result internal_ca_provide(struct change *change, const struct catalog *before,
                                uint64_t now_ms, struct error *err);
/* Reports a change that leaves internal Certificates in `after` without a usable CA. */
void internal_ca_check(const struct catalog *after, const struct change *change,
                       struct diagnostics *diagnostics);
/* Makes a key and a certificate for `spec`, signed by the CA of `ca_chain` and `ca_key`.
 * It is valid both at `now_ms` and by the cluster's time, which is `correction_ms` later.
 * The caller owns both results, also after a failure. */
enum result internal_ca_issue(const struct chain *ca_chain, EVP_PKEY *ca_key,
                              const struct certificate_spec *spec, uint64_t now_ms,
                              int64_t correction_ms, struct chain *ret_chain,
                              EVP_PKEY **ret_key, struct error *err);

#endif
