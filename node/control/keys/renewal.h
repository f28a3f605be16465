/* Decides whether a node's certificate is due for renewal; credentials.h installs the
 * new one. Pure functions: wall time is an argument. */
#ifndef GW_NODE_CONTROL_KEYS_RENEWAL_H
#define GW_NODE_CONTROL_KEYS_RENEWAL_H

#include <stdbool.h>
#include <stdint.h>

enum renewal {
    RENEWAL_NONE,
    RENEWAL_AGE,       /* two thirds of its lifetime have passed */
    RENEWAL_RETIRED,   /* a rotation was requested */
    RENEWAL_AUTHORITY, /* the signing CA has changed */
    RENEWAL_NAMES      /* it lacks some of admin.names */
};

struct renewal_facts {
    uint64_t from_ms, until_ms; /* its validity, wall time */
    bool is_retired, lacks_names;
    bool is_signed; /* by the current signing CA */
};

enum renewal renewal_due(const struct renewal_facts *facts, uint64_t now_ms);
const char *renewal_text(enum renewal renewal);
/* How long to wait after the given number of failures in a row. */
uint64_t renewal_pause_ms(unsigned failures);

#endif
