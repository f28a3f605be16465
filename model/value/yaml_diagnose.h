/* Finds the cause of a YAML syntax error. libyaml reports the token at which it gave up,
 * which is often on a later line than the mistake. */
#ifndef GW_MODEL_VALUE_YAML_DIAGNOSE_H
#define GW_MODEL_VALUE_YAML_DIAGNOSE_H

#include "model/value/syntax.h"

#include <yaml.h>

/* What was parsed before the error. A line of 0 means that there is none. */
struct yaml_history {
    struct text_position open_bracket; /* of the innermost open '[' or '{' */
    /* The last quoted scalar that spans several lines. */
    struct text_position quote_start, quote_end;
};

struct text_position yaml_position(yaml_mark_t mark);
/* Fills `error` for a parser that failed on `text`. */
void yaml_diagnose(const yaml_parser_t *parser, const struct yaml_history *history,
                   struct slice text, struct syntax_error *error);

#endif
