/* Every lookup compares all 64 entries, so its duration reveals nothing about them. */
#include "node/control/inspect/dashboard_session.h"

#include "pki/random.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <stdio.h>

static void make(struct dashboard_ticket *passes, struct slice actor,
                 struct dashboard_credentials grounds, uint64_t now_ms, uint64_t life_ms,
                 char secret[DASHBOARD_SECRET_SIZE])
{
    struct dashboard_ticket *place = &passes[0];

    for (size_t i = 1; i < DASHBOARD_SESSIONS_MAX; i++)
        if (passes[i].until_ms < place->until_ms)
            place = &passes[i];
    random_hex(secret, (DASHBOARD_SECRET_SIZE - 1) / 2);
    SHA256((const unsigned char *)secret, DASHBOARD_SECRET_SIZE - 1, place->hash);
    snprintf(place->actor, sizeof place->actor, "%.*s", SLICE_ARG(actor));
    place->grounds = grounds;
    place->until_ms = now_ms + life_ms;
}

/* Returns the index, or DASHBOARD_SESSIONS_MAX. */
static size_t find(const struct dashboard_ticket *passes, struct slice secret,
                   uint64_t now_ms)
{
    uint8_t hash[DASHBOARD_HASH_SIZE];
    size_t found = DASHBOARD_SESSIONS_MAX;

    if (secret.size != DASHBOARD_SECRET_SIZE - 1)
        return found;
    SHA256((const unsigned char *)secret.data, secret.size, hash);
    for (size_t i = 0; i < DASHBOARD_SESSIONS_MAX; i++)
        if (CRYPTO_memcmp(passes[i].hash, hash, sizeof hash) == 0 &&
            now_ms < passes[i].until_ms)
            found = i;
    return found;
}

void dashboard_code_make(struct dashboard_sessions *sessions, struct slice actor,
                         struct dashboard_credentials grounds, uint64_t now_ms,
                         char code[DASHBOARD_SECRET_SIZE])
{
    make(sessions->codes, actor, grounds, now_ms, DASHBOARD_CODE_MS, code);
}

const char *dashboard_code_take(struct dashboard_sessions *sessions, struct slice code,
                                uint64_t now_ms, struct dashboard_credentials *ret_grounds)
{
    size_t i = find(sessions->codes, code, now_ms);

    if (i == DASHBOARD_SESSIONS_MAX) {
        sessions->refused++;
        return NULL;
    }
    sessions->codes[i].until_ms = 0;
    *ret_grounds = sessions->codes[i].grounds;
    return sessions->codes[i].actor;
}

void dashboard_session_begin(struct dashboard_sessions *sessions, struct slice actor,
                             struct dashboard_credentials grounds, uint64_t now_ms,
                             char cookie[DASHBOARD_SECRET_SIZE])
{
    make(sessions->sessions, actor, grounds, now_ms, DASHBOARD_SESSION_MS, cookie);
    sessions->begun++;
}

const char *dashboard_session_find(const struct dashboard_sessions *sessions,
                                   struct slice cookie, uint64_t now_ms,
                                   struct dashboard_credentials *ret_grounds)
{
    size_t i = find(sessions->sessions, cookie, now_ms);

    if (i == DASHBOARD_SESSIONS_MAX)
        return NULL;
    *ret_grounds = sessions->sessions[i].grounds;
    return sessions->sessions[i].actor;
}

void dashboard_session_end(struct dashboard_sessions *sessions, struct slice cookie,
                           uint64_t now_ms)
{
    size_t i = find(sessions->sessions, cookie, now_ms);

    if (i != DASHBOARD_SESSIONS_MAX)
        sessions->sessions[i].until_ms = 0;
}
