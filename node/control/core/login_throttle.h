/* Who tries tokens at the admin API: so many wrong ones at once from an address, then one a
 * second, and until then no token from there is looked at. A network of IPv6 counts as one.
 *
 * Tokens have 256 bits, so nobody finds one by trying; this keeps him from making work and
 * lines of log. Control thread. */
#ifndef GW_NODE_CONTROL_CORE_LOGIN_THROTTLE_H
#define GW_NODE_CONTROL_CORE_LOGIN_THROTTLE_H

#include "net/socket/address.h"

#define LOGIN_THROTTLE_BURST  20u
#define LOGIN_THROTTLE_PLACES 1024u

struct login_throttle_place {
    uint64_t key;    /* 0: free */
    uint64_t due_ms; /* when all is forgotten: a second for each wrong one */
};

struct login_throttle {
    struct login_throttle_place places[LOGIN_THROTTLE_PLACES];
    uint64_t wrong_total, limited_total;
};

/* False: he has to wait, and is counted. */
bool login_throttle_may_try(struct login_throttle *login_throttle,
                            const struct address *address, uint64_t now_ms);
/* His token was wrong. */
void login_throttle_note(struct login_throttle *login_throttle,
                         const struct address *address, uint64_t now_ms);

#endif
