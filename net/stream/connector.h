/* Opens one TCP connection to a host that has several addresses (RFC 8305 §5).
 *
 * The next address is tried as soon as one fails, or after a short delay while the earlier
 * ones keep trying. The first socket that connects wins. A black-holed address so costs one
 * delay, not a timeout. There is no overall time limit: the owner cancels. Loop's thread.
 */
#ifndef GW_NET_STREAM_CONNECTOR_H
#define GW_NET_STREAM_CONNECTOR_H

#include "net/dns/address_lookup.h"

struct connector;

/* Runs exactly once, never inside another function of this module; the connector's memory
 * is free from then on. Takes `fd`, a non-blocking socket connected to address number
 * `connector->winner`. Without one, `fd` is -1 and `error` an errno value. */
typedef void (*connector_fn)(struct connector *connector, int fd, int error);

struct connector_attempt {
    union {
        struct sockaddr any;
        struct sockaddr_in6 ip6;
    } address;
    int fd; /* -1: not open */
    uv_poll_t poll;
};

/* The caller's memory. */
struct connector {
    void *owner;
    size_t winner;
    /* Private. */
    connector_fn done;
    uv_timer_t timer;
    uint64_t delay_ms;
    size_t count, next, open_count, handle_count;
    int fd, error;
    bool is_ending;
    struct connector_attempt attempts[ADDRESS_LOOKUP_MAX];
};

/* Copies `addresses`, of which there are 1 to ADDRESS_LOOKUP_MAX. The delay is chosen so
 * that every address is tried well within `timeout_ms`. */
void connector_start(struct connector *connector, uv_loop_t *loop,
                     const struct address *addresses, size_t count, uint64_t timeout_ms,
                     connector_fn done, void *owner);
/* The callback still runs, with ECANCELED. */
void connector_cancel(struct connector *connector);

#endif
