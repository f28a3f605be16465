/* Prints the findings of a response, in the same form for every command. */
#ifndef GW_CLI_CORE_FINDINGS_H
#define GW_CLI_CORE_FINDINGS_H

#include "model/value/value.h"

#include <stdio.h>

/* `findings` is the list, or NULL if the node is too old to send one. */
void findings_print(FILE *out, const struct value *findings, bool with_notices);
/* Whether one of them is a warning or critical. */
bool findings_need_attention(const struct value *findings);

#endif
