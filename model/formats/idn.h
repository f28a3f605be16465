/* Internationalised domain names. Clients send them in their ASCII form. Any thread. */
#ifndef GW_MODEL_FORMATS_IDN_H
#define GW_MODEL_FORMATS_IDN_H

#include "base/arena.h"

/* Converts a name or "*.suffix" as browsers do (UTS #46, non-transitional): "büro.example"
 * becomes "xn--bro-hoa.example". Returns the input if it is ASCII or cannot be converted.
 */
struct slice idn_to_ascii(struct arena *arena, struct slice host);

#endif
