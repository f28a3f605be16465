/* Single-use login codes for the dashboard, and the browser sessions that they start. A
 * browser cannot send a bearer token when it opens a URL, so it gets a cookie. Only hashes
 * of codes and cookies are kept, in memory, so they are valid only on this node and until
 * it stops. Time is an argument. Control thread only. */
#ifndef GW_NODE_CONTROL_INSPECT_DASHBOARD_SESSION_H
#define GW_NODE_CONTROL_INSPECT_DASHBOARD_SESSION_H

#include "base/slice.h"

#define DASHBOARD_SECRET_SIZE  65 /* 32 random bytes as hex */
#define DASHBOARD_HASH_SIZE    32
#define DASHBOARD_ACTOR_SIZE   160
#define DASHBOARD_SESSIONS_MAX 64 /* of each type; evicts the first to expire */
#define DASHBOARD_CODE_MS      (2u * 60 * 1000)
#define DASHBOARD_SESSION_MS   (8ull * 3600 * 1000) /* one work shift */

/* The credentials behind a login. A code or session does not outlast them. */
struct dashboard_credentials {
    uint64_t revision;   /* of the Admin; 0: there is none */
    uint64_t expires_ms; /* of the token, by the wall clock; 0: never */
};

struct dashboard_ticket {
    uint8_t hash[DASHBOARD_HASH_SIZE];
    char actor[DASHBOARD_ACTOR_SIZE];
    struct dashboard_credentials grounds;
    uint64_t until_ms; /* 0: free */
};

struct dashboard_sessions {
    struct dashboard_ticket codes[DASHBOARD_SESSIONS_MAX];
    struct dashboard_ticket sessions[DASHBOARD_SESSIONS_MAX];
    uint64_t begun, refused;
};

/* Creates a code for `actor` that can be used once within DASHBOARD_CODE_MS. */
void dashboard_code_make(struct dashboard_sessions *sessions, struct slice actor,
                         struct dashboard_credentials grounds, uint64_t now_ms,
                         char code[DASHBOARD_SECRET_SIZE]);
/* Consumes the code and returns its actor, or NULL if it is invalid. The result is valid
 * until the next dashboard_code_make(). */
const char *dashboard_code_take(struct dashboard_sessions *sessions, struct slice code,
                                uint64_t now_ms, struct dashboard_credentials *ret_grounds);
void dashboard_session_begin(struct dashboard_sessions *sessions, struct slice actor,
                             struct dashboard_credentials grounds, uint64_t now_ms,
                             char cookie[DASHBOARD_SECRET_SIZE]);
/* Returns the session's actor, or NULL if the session is unknown or has expired. */
const char *dashboard_session_find(const struct dashboard_sessions *sessions,
                                   struct slice cookie, uint64_t now_ms,
                                   struct dashboard_credentials *ret_grounds);
void dashboard_session_end(struct dashboard_sessions *sessions, struct slice cookie,
                           uint64_t now_ms);

#endif
