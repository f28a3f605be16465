/* Rate limit for wrong tokens at the admin API. An address may send a burst of wrong
 * tokens, then one a second. While it is over the limit, its tokens are not checked.
 * An IPv6 network counts as one address.
 *
 * Tokens have 256 bits and cannot be guessed; the limit only bounds CPU time and log
 * lines. Control thread only. */
#ifndef GW_NODE_CONTROL_CORE_LOGIN_THROTTLE_H
#define GW_NODE_CONTROL_CORE_LOGIN_THROTTLE_H

#include "net/socket/address.h"

#define LOGIN_THROTTLE_BURST  20u
#define LOGIN_THROTTLE_PLACES 1024u

struct login_throttle_place {
    uint64_t key;    /* 0: free */
    uint64_t due_ms; /* when the slot expires: each wrong token adds a second */
};

struct login_throttle {
    struct login_throttle_place places[LOGIN_THROTTLE_PLACES];
    uint64_t wrong_total, limited_total;
};

/* Returns false, and counts the attempt, if the client must wait. */
bool login_throttle_may_try(struct login_throttle *login_throttle,
                            const struct address *address, uint64_t now_ms);
/* Records a wrong token from the client. */
void login_throttle_note(struct login_throttle *login_throttle,
                         const struct address *address, uint64_t now_ms);

#endif
