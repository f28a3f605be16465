/* Where accepted connections wait until it is known whose they are: two kinds of TLS come
 * to one port, and what they ask for by ALPN tells them apart before anybody begins TLS
 * with them. Nothing is taken from a connection: whoever gets it reads it from its first
 * byte.
 *
 * Who says nothing for FOYER_MS is not of the wanted kind, as is whoever waits longest when
 * there are more than FOYER_MAX. The loop's thread only. */
#ifndef GW_NET_STREAM_FOYER_H
#define GW_NET_STREAM_FOYER_H

#include "net/socket/loop.h"

#define FOYER_MAX 64u
#define FOYER_MS  2000u

/* Takes the descriptor. */
typedef void (*foyer_fn)(void *owner, int fd, bool is_wanted);

struct foyer {
    struct loop *loop;
    char mark[32]; /* the extension as it stands in the first message */
    size_t mark_size;
    foyer_fn known;
    void *owner;
    struct list_link waiting; /* who came first is first */
    unsigned count;
};

/* `protocol` as in ALPN: who offers it, and no other, is of the wanted kind. */
void foyer_init(struct foyer *foyer, struct loop *loop, const char *protocol,
                foyer_fn known, void *owner);
/* Takes the descriptor; `known` may be called at once. */
void foyer_take(struct foyer *foyer, int fd);
/* Who still waits is closed. Again is fine. */
void foyer_close(struct foyer *foyer);

#endif
