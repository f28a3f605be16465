/* Asks of a call that nobody makes what exchange_begin.c asks of a real one: bans,
 * addresses, who calls, whether he may, maintenance. Nothing is counted or sent. Any
 * thread. */
#ifndef GW_NODE_PROXY_FILTERS_FORESEE_H
#define GW_NODE_PROXY_FILTERS_FORESEE_H

#include "node/snapshot/foresight.h"

void foresee(struct foresight *sight);

#endif
