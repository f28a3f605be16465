/* Session affinity: a request's position on a split, its key for hash balancing, and the
 * endpoint that its sticky cookie names.
 *
 * These are read once, while the request head is in the read buffer, and kept in the
 * exchange. New cookies are sent with the response. The worker's thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_AFFINITY_H
#define GW_NODE_PROXY_EXCHANGE_AFFINITY_H

#include "http/h1_write.h"
#include "node/runtime_config/runtime_config.h"

struct exchange;

struct affinity {
    bool has_key;
    uint64_t key;           /* for hash balancing */
    uint64_t sticky_id;     /* of the endpoint the cookie names; 0: none */
    bool has_sticky_cookie; /* under the name that the service sets */
    uint64_t split_point;   /* the client's position on every split */
    bool sets_split_point;  /* the client has no such cookie yet */
};

/* Chooses the plan's service: that of the first split whose `when` matches, or else by
 * weight according to `splitBy`. Returns NULL if no split has weight. `query` is NULL for
 * a connection that is not HTTP; then only the address is used. */
const struct service_handle *affinity_service(struct exchange *exchange,
                                              const struct route_query *query,
                                              struct slice client_ip);
/* The service of the first split whose `when` holds, or NULL if no split matches. */
const struct service_handle *affinity_service_by_condition(const struct plan *plan,
                                                           const struct route_query *query);
/* Reads the hash key and the sticky cookie, once the service is known. `query` may be
 * NULL. */
void affinity_read(struct exchange *exchange, const struct route_query *query,
                   struct slice client_ip);
/* The same for the Service of a subrequest. */
void affinity_read_for(const struct target_service *target, const struct route_query *query,
                       struct slice client_ip, struct affinity *affinity);
/* Writes the Set-Cookie header lines, if any. */
void affinity_write(struct h1_write *out, const struct exchange *exchange);

#endif
