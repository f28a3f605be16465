/* What a node's own requests say about an endpoint, before any check or verdict does: it
 * refuses connections, it hangs, or it has just crashed.
 *
 * A suspicion only diverts requests that have another endpoint to go to. All workers share
 * one struct for each endpoint, and zeroed memory is a valid initial state. Updates are not
 * atomic as a whole: a race costs a request or a piece of evidence, and the next response
 * resets everything. Times are monotonic milliseconds. */
#ifndef GW_NODE_BALANCE_SUSPICION_H
#define GW_NODE_BALANCE_SUSPICION_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum hang_state {
    HANG_NONE,
    HANG_POSSIBLE,  /* a request is overdue; the next ones show whether it was alone */
    HANG_SUSPECTED, /* several are overdue: requests are diverted */
    HANG_CONFIRMED, /* and another endpoint served one of them in the usual time */
};

struct suspicion {
    _Atomic uint64_t refusing_until_ms; /* 0: it accepts connections */
    _Atomic uint64_t responded_ms;      /* to within a few dozen ms; 0: never */
    _Atomic uint32_t hang;              /* enum hang_state */
    /* Evidence since the last response. */
    _Atomic uint32_t overdue;      /* requests of a class with a known latency */
    _Atomic uint64_t new_classes;  /* a bit for each other class with an overdue request */
    _Atomic uint64_t client;       /* the client that sent all of them; 0: several did */
    _Atomic uint64_t suspected_ms; /* since when */
    _Atomic uint64_t confirmed_ms; /* the last time; outlasts the hang */
    _Atomic uint64_t trial_ms, resend_ms; /* the next of each is allowed from then on */
    _Atomic uint32_t trials;
    _Atomic uint32_t recoveries;     /* suspected hangs of the endpoint that have ended */
    _Atomic uint64_t parts_until_ms; /* it has entries in partial_hang.h until then */
    /* The latest series of resets. */
    _Atomic uint32_t resets;
    _Atomic uint64_t first_reset_ms, last_reset_ms;
};

/* ---- connections ---- */

static inline bool suspicion_is_refusing(const struct suspicion *suspicion, uint64_t now_ms)
{
    return atomic_load_explicit(&suspicion->refusing_until_ms, memory_order_relaxed) >
           now_ms;
}
/* A connect failed. Returns true if the endpoint was not known to refuse. */
bool suspicion_refused(struct suspicion *suspicion, uint64_t now_ms, uint64_t for_ms);
/* A connect succeeded. Returns true if that ends a suspicion. */
bool suspicion_connected(struct suspicion *suspicion);

/* A connection broke with a request in flight. */
void suspicion_reset(struct suspicion *suspicion, uint64_t now_ms);
/* Whether a request was reset within the last second. */
bool suspicion_is_resetting(const struct suspicion *suspicion, uint64_t now_ms);
/* Whether a request sent at `sent_ms` was one of several that were in flight when the
 * latest series of resets began. */
bool suspicion_lost_together(const struct suspicion *suspicion, uint64_t sent_ms);

/* ---- hangs ---- */

/* Overdue requests, of one endpoint or added up over several. */
struct hang_evidence {
    uint32_t overdue, endpoints;
    uint64_t new_classes;
    uint64_t client; /* 0: several */
};

static inline enum hang_state suspicion_hang(const struct suspicion *suspicion)
{
    return (enum hang_state)atomic_load_explicit(&suspicion->hang, memory_order_relaxed);
}
/* Whether a part of the endpoint's requests may have a suspicion of its own. */
static inline bool suspicion_has_parts(const struct suspicion *suspicion, uint64_t now_ms)
{
    return atomic_load_explicit(&suspicion->parts_until_ms, memory_order_relaxed) > now_ms;
}
/* If the whole endpoint has recovered since the last call, the part has probably recovered
 * too: its next request of any kind becomes a trial. */
void suspicion_follow_recovery(struct suspicion *part, const struct suspicion *endpoint);
/* Whether this client's requests avoid the endpoint. The overdue requests of one client
 * divert only that client. */
bool suspicion_is_hung_for(const struct suspicion *suspicion, uint64_t client);
/* Whether the endpoint has been suspected for so short a time that it may only be pausing.
 * A sticky session waits that long, because it loses its state if it moves. */
bool suspicion_may_be_pause(const struct suspicion *suspicion, uint64_t now_ms);
/* A response arrived, with any status. Returns the state that this ends. */
enum hang_state suspicion_responded(struct suspicion *suspicion, uint64_t now_ms);
/* A request is overdue. `new_class`: the hash of its class if the latency of that class is
 * unknown, else 0. Returns false if this adds nothing. */
bool suspicion_overdue(struct suspicion *suspicion, uint64_t client, uint64_t new_class,
                       uint64_t now_ms);
void suspicion_add_evidence(const struct suspicion *suspicion, struct hang_evidence *sum);
bool hang_evidence_suffices(const struct hang_evidence *evidence);
/* Starts to divert requests. Returns false if they are diverted already. */
bool suspicion_suspect(struct suspicion *suspicion, uint64_t client, uint64_t now_ms);
/* Returns false if the endpoint is not suspected. */
bool suspicion_confirm(struct suspicion *suspicion, uint64_t now_ms);
/* Whether a hang was confirmed at or after that time. */
static inline bool suspicion_was_hung_since(const struct suspicion *suspicion, uint64_t ms)
{
    return atomic_load_explicit(&suspicion->confirmed_ms, memory_order_relaxed) >= ms;
}

/* Whether the next request should go to the endpoint, to see if it responds. A request that
 * cannot be resent elsewhere may be lost, so its turn comes much later. */
bool suspicion_wants_trial(const struct suspicion *suspicion, bool can_resend,
                           uint64_t now_ms);
void suspicion_trial_began(struct suspicion *suspicion, uint64_t now_ms);
/* A trial began at another endpoint of the Service. */
void suspicion_postpone_trial(struct suspicion *suspicion, uint64_t now_ms);
/* Another endpoint of the Service has recovered, so this one may have too. */
void suspicion_hasten_trial(struct suspicion *suspicion, uint64_t now_ms);
/* Whether an overdue request may be resent elsewhere now. Until the hang is confirmed that
 * is allowed only now and then, because the requests may be slow anywhere. */
bool suspicion_take_resend(struct suspicion *suspicion, uint64_t now_ms);

#endif
