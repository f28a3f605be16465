/* Who tries tokens at the admin API: so many wrong ones at once from an address, then one a
 * second, and until then no token from there is looked at. A network of IPv6 counts as one.
 *
 * Tokens have 256 bits, so nobody finds one by trying; this keeps him from making work and
 * lines of log. Control thread. */
#ifndef GW_NODE_CONTROL_CORE_GUESSES_H
#define GW_NODE_CONTROL_CORE_GUESSES_H

#include "net/socket/address.h"

#define GUESSES_BURST  20u
#define GUESSES_PLACES 1024u

struct guesses_place {
    uint64_t key;    /* 0: free */
    uint64_t due_ms; /* when all is forgotten: a second for each wrong one */
};

struct guesses {
    struct guesses_place places[GUESSES_PLACES];
    uint64_t wrong_total, limited_total;
};

/* False: he has to wait, and is counted. */
bool guesses_may_try(struct guesses *guesses, const struct address *address,
                     uint64_t now_ms);
/* His token was wrong. */
void guesses_note(struct guesses *guesses, const struct address *address, uint64_t now_ms);

#endif
