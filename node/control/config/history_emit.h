/* Formats and filters history entries as JSON, for lists. Runs on the thread pool, except
 * for history_filter_read(). */
#ifndef GW_NODE_CONTROL_CONFIG_HISTORY_EMIT_H
#define GW_NODE_CONTROL_CONFIG_HISTORY_EMIT_H

#include "node/control/core/request.h"
#include "store/rewind.h"

#define HISTORY_CHANGES_MAX 1000 /* changes listed per revision; the rest are counted */

struct history_filter {
    enum kind kind;    /* KIND_NONE: any */
    struct slice name; /* empty: any */
};

/* Reads ?kind (which may be "all") and ?name. If they are invalid, fails the request and
 * returns false. */
bool history_filter_read(struct request *request, struct history_filter *ret_filter);
bool history_filter_takes(const struct history_filter *filter, struct slice key,
                          enum kind *ret_kind, struct slice *ret_name);
/* "created", "changed", "deleted". */
const char *history_action_name(enum history_action action);
/* Whether a packed entry has a change that matches the filter. */
bool history_matches(const struct history_filter *filter, struct slice packed);
/* Emits {"revision", "at", "by", "message", "changeCount", "changes": [{"kind", "name",
 * "action"}]}. `changes` lists only those that match the filter. */
void history_emit(struct json_writer *writer, uint64_t revision,
                  const struct history_filter *filter, struct slice packed);

#endif
