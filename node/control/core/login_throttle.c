/* Each address hashes to one slot. It evicts another address from that slot only if
 * that one would expire sooner. With more addresses than slots, some are forgotten
 * early, which does not make a token guessable. */
#include "node/control/core/login_throttle.h"

#include "base/hash.h"

#define EACH_MS 1000u

static uint64_t key_of(const struct address *address)
{
    struct slice bytes = SLICE("");

    if (address == NULL)
        return 1;
    if (address->any.sa_family == AF_INET)
        bytes = slice_of(&address->ip4.sin_addr, 4);
    else if (IN6_IS_ADDR_V4MAPPED(&address->ip6.sin6_addr))
        bytes = slice_of(address->ip6.sin6_addr.s6_addr + 12, 4);
    else
        bytes = slice_of(&address->ip6.sin6_addr, 8);
    uint64_t key = hash_keyed(bytes);
    return key == 0 ? 1 : key;
}

bool login_throttle_may_try(struct login_throttle *login_throttle,
                            const struct address *address, uint64_t now_ms)
{
    uint64_t key = key_of(address);
    const struct login_throttle_place *place =
        &login_throttle->places[key % LOGIN_THROTTLE_PLACES];
    bool may = place->key != key || place->due_ms <= now_ms ||
               place->due_ms - now_ms <= (LOGIN_THROTTLE_BURST - 1) * EACH_MS;

    login_throttle->limited_total += !may;
    return may;
}

void login_throttle_note(struct login_throttle *login_throttle,
                         const struct address *address, uint64_t now_ms)
{
    uint64_t key = key_of(address);
    struct login_throttle_place *place =
        &login_throttle->places[key % LOGIN_THROTTLE_PLACES];

    login_throttle->wrong_total++;
    if (place->key != key) {
        if (place->due_ms > now_ms + EACH_MS)
            return; /* the other address has more failures */
        *place = (struct login_throttle_place){.key = key};
    }
    place->due_ms = (place->due_ms > now_ms ? place->due_ms : now_ms) + EACH_MS;
}
