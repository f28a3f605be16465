/* Content coding negotiation with Accept-Encoding (RFC 9110 §12.5.3). Any thread. */
#ifndef GW_HTTP_CODING_H
#define GW_HTTP_CODING_H

#include "base/slice.h"

/* Whether an Accept-Encoding value accepts `coding` (lower case), by name or by "*", with a
 * weight above 0. An empty value accepts nothing. */
bool coding_is_accepted(struct slice accepted, struct slice coding);

#endif
