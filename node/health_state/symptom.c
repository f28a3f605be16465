/* Each field is read by itself, so a reader may see one result too few for a moment. */
#include "node/health_state/symptom.h"

#include "node/health_state/health_state_internal.h"

static uint16_t add_capped(uint16_t count, uint32_t more)
{
    return more > (uint32_t)(UINT16_MAX - count) ? UINT16_MAX : (uint16_t)(count + more);
}

void symptom_record_check(struct health_slot *endpoint, enum symptom symptom,
                          uint64_t now_ms)
{
    if (symptom == SYMPTOM_NONE) {
        /* A check that never failed cannot see what the requests fail on, such as TLS. */
        if (DETAIL_LOAD(endpoint, failed_checks) > 0)
            DETAIL_STORE(endpoint, failed_connects, 0);
        DETAIL_STORE(endpoint, failed_checks, 0);
        return;
    }
    DETAIL_STORE(endpoint, check_symptom, (uint8_t)symptom);
    DETAIL_STORE(endpoint, check_failed_ms, now_ms);
    DETAIL_STORE(endpoint, failed_checks,
                 add_capped(DETAIL_LOAD(endpoint, failed_checks), 1));
}

void symptom_record_requests(const struct health_outcomes *news, uint64_t now_ms)
{
    struct health_slot *endpoint = news->slot;
    const bool is_unreachable = news->bad > 0 && news->outcome == HEALTH_STATE_UNREACHABLE;

    if (endpoint->service == NULL || endpoint->is_route)
        return;
    /* The outcome of failures without a client is not known. */
    if (news->good > 0 || (news->bad > 0 && news->client != 0 && !is_unreachable)) {
        DETAIL_STORE(endpoint, failed_connects, 0);
        if (DETAIL_LOAD(endpoint, check_symptom) == SYMPTOM_CONNECT)
            DETAIL_STORE(endpoint, failed_checks, 0);
    }
    if (is_unreachable) {
        DETAIL_STORE(endpoint, connect_failed_ms, now_ms);
        DETAIL_STORE(endpoint, failed_connects,
                     add_capped(DETAIL_LOAD(endpoint, failed_connects), news->bad));
    }
}

void symptom_record_recovery(struct health_slot *slot, uint64_t now_ms)
{
    DETAIL_STORE(slot, recovered_ms, now_ms);
}

static bool is_recent(const struct health_slot *endpoint, uint64_t at_ms,
                      uint64_t within_ms, uint64_t now_ms)
{
    if (at_ms < DETAIL_LOAD(endpoint, recovered_ms) ||
        (endpoint->service != NULL && at_ms < DETAIL_LOAD(endpoint->service, recovered_ms)))
        return false;
    return at_ms >= now_ms || now_ms - at_ms <= within_ms;
}

enum symptom symptom_of(const struct health_slot *endpoint,
                        const struct symptom_rules *rules, uint64_t now_ms)
{
    const enum symptom checked = (enum symptom)DETAIL_LOAD(endpoint, check_symptom);
    uint32_t checks = DETAIL_LOAD(endpoint, failed_checks),
             requests = DETAIL_LOAD(endpoint, failed_connects);

    if (checks > 0 && !is_recent(endpoint, DETAIL_LOAD(endpoint, check_failed_ms),
                                 rules->check_ms, now_ms))
        checks = 0;
    if (requests > 0 && !is_recent(endpoint, DETAIL_LOAD(endpoint, connect_failed_ms),
                                   SYMPTOM_REQUEST_MS, now_ms))
        requests = 0;
    if (checks > 0 && (checked == SYMPTOM_CONNECT || checked == SYMPTOM_TLS) &&
        checks + requests >= SYMPTOM_CONNECTS)
        return checked;
    /* Workers record a failed handshake like a failed connect. */
    if (requests >= SYMPTOM_CONNECTS)
        return checks == 0 && rules->is_tls_unchecked ? SYMPTOM_TLS : SYMPTOM_CONNECT;
    return checks > 0 && checks >= rules->failed_checks ? checked : SYMPTOM_NONE;
}
