/* The stored format version. It is one replicated record for the whole cluster, so all
 * nodes switch at the same log entry. Programs of versions N and N-1 can run together. Data
 * that only N understands is written after `gwctl cluster upgrade finalize` has raised the
 * format.
 *
 *  1  the initial format
 *  2  messages and createRevisions in the history, so that a rollback is exact;
 *     COMMAND_SYSTEM: certificate reports, listing and rotation; key rotation
 *  3  COMMAND_VERDICTS: cluster-wide upstream health; regions, events, drills
 *  4  Consumers, and authentication Policies, which an older program would not enforce
 *  5  COMMAND_QUOTA, COMMAND_BAN: cluster-wide rate limits, bans; Admins
 *  6  ACT_DRAIN and its records: endpoint draining; drills of more than 16 faults
 *  7  fields and values that an older node would ignore, marked by `format` and
 *     `value_format` in the schema; DNS records without addresses;
 *     COMMAND_HISTORY_TRIM;
 *     breakers of routes: records and acts with the key SERVICE:ROUTE@REGION;
 *     probe series: has_series, probes_down and is_open_set in breaker rules, `cause` in
 *     records and in ACT_PROBED, is_unreachable in votes, ramp steps that end by time;
 *     COMMAND_USAGE: checkpoints of rate limits and quotas; tokens for strict limits
 *     also: region orders that a rescue suspends; a replacing node keeps role and zone
 *
 * The data directory also records the format, so an older program refuses to start. */
#ifndef GW_STORE_FORMAT_H
#define GW_STORE_FORMAT_H

#include "store/env.h"

#define FORMAT_OLDEST 1
#define FORMAT_NEWEST 7
#define FORMAT_KEY    SLICE("_format")

/* The newest format that this program reads and writes. It is FORMAT_NEWEST, except in test
 * programs that act as the previous version (tests/lib/previous.c). */
extern const uint64_t format_supported;

/* The format is 1 if none is recorded. */
enum result format_get(struct txn *txn, uint64_t *ret_format);
/* Records it and marks the directory. Write transactions only. */
enum result format_put(struct txn *txn, uint64_t index, uint64_t format);
/* Copies the recorded format to the directory's mark. Call it after installing a dump. */
enum result format_mark(struct txn *txn);
/* Describes what a format adds, for people. NULL for an unknown format. */
const char *format_description(uint64_t format);

#endif
