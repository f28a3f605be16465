/* Free loopback ports, held until the process that needs them starts.
 *
 * Another process could take a port just after it was found free. So the port stays
 * bound (but not listening, so that an early client is refused rather than left hanging)
 * until ports_release. What remains of the race is the moment between release and the
 * child's own bind; the demo then starts again with other ports. */
#ifndef DEPLOY_DEMO_PORTS_H
#define DEPLOY_DEMO_PORTS_H

#include <stdbool.h>

struct port {
    int number;
    int held; /* descriptor, or -1 */
};

/* Reserves port `wished` of 127.0.0.1 if it is free, and otherwise or for 0 any port.
 * Returns false if no port is free. */
bool ports_hold(struct port *port, int wished);

void ports_release(struct port *port);

/* Whether the port accepts connections. */
bool ports_answers(int number);

#endif
