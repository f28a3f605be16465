/* Who may look at the dashboard from a browser: logins that a command made, each good for
 * one use, and the sessions that began with them.
 *
 * A browser cannot send a bearer token when somebody opens an address, so it is given a
 * cookie. Of codes and cookies only the hash is kept, in this node's memory: they are good
 * at this node alone, and until it stops. Time is an argument. */
#ifndef GW_NODE_CONTROL_INSPECT_DASHBOARD_SESSION_H
#define GW_NODE_CONTROL_INSPECT_DASHBOARD_SESSION_H

#include "base/slice.h"

#define DASHBOARD_SECRET_SIZE  65 /* 32 random bytes as hex */
#define DASHBOARD_HASH_SIZE    32
#define DASHBOARD_ACTOR_SIZE   160
#define DASHBOARD_SESSIONS_MAX 64 /* of each sort; above, the one that ends first goes */
#define DASHBOARD_CODE_MS      (2u * 60 * 1000)
#define DASHBOARD_SESSION_MS   (8ull * 3600 * 1000) /* a shift */

/* What let him in: a pass does not outlast it. */
struct dashboard_grounds {
    uint64_t revision;   /* of his Admin; 0: there is none */
    uint64_t expires_ms; /* of his token, by the wall clock; 0: never */
};

struct dashboard_pass {
    uint8_t hash[DASHBOARD_HASH_SIZE];
    char actor[DASHBOARD_ACTOR_SIZE];
    struct dashboard_grounds grounds;
    uint64_t until_ms; /* 0: free */
};

struct dashboard_sessions {
    struct dashboard_pass codes[DASHBOARD_SESSIONS_MAX];
    struct dashboard_pass sessions[DASHBOARD_SESSIONS_MAX];
    uint64_t begun, refused;
};

/* A code for `actor`, once, within DASHBOARD_CODE_MS. */
void dashboard_code_make(struct dashboard_sessions *sessions, struct slice actor,
                         struct dashboard_grounds grounds, uint64_t now_ms,
                         char code[DASHBOARD_SECRET_SIZE]);
/* Whose code it is, which is good no more after it; NULL: nobody's. Valid until the next
 * dashboard_code_make. */
const char *dashboard_code_take(struct dashboard_sessions *sessions, struct slice code,
                                uint64_t now_ms, struct dashboard_grounds *ret_grounds);
void dashboard_session_begin(struct dashboard_sessions *sessions, struct slice actor,
                             struct dashboard_grounds grounds, uint64_t now_ms,
                             char cookie[DASHBOARD_SECRET_SIZE]);
/* Whose session it is; NULL: nobody's, or it is over. */
const char *dashboard_session_find(const struct dashboard_sessions *sessions,
                                   struct slice cookie, uint64_t now_ms,
                                   struct dashboard_grounds *ret_grounds);
void dashboard_session_end(struct dashboard_sessions *sessions, struct slice cookie,
                           uint64_t now_ms);

#endif
