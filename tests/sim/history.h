/* The history of client operations, and the checks that one order explains it.
 *
 * Registers are single keys that all clients read, write and compare-and-set. Each
 * register's history must be linearizable (linear.c). Multi-key transactions and reads
 * are replayed in the order of the revisions that they returned: every read must match
 * the replayed state, and no revision may be older than one known when the operation
 * began. Values are unique: each is the number of the operation that wrote it. */
#ifndef GW_TESTS_SIM_HISTORY_H
#define GW_TESTS_SIM_HISTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define NO_OPERATION      SIZE_MAX
#define HISTORY_REGISTERS 3
#define HISTORY_KEYS      4 /* of multi-key transactions */

enum operation_kind {
    OPERATION_OWN, /* the client's own key, at a revision expected */
    OPERATION_READ,
    OPERATION_WRITE,
    OPERATION_CAS,
    OPERATION_MULTI_READ,
    OPERATION_MULTI_WRITE
};
enum operation_end { OPERATION_OPEN, OPERATION_DONE, OPERATION_FAILED, OPERATION_VOID };

struct operation {
    enum operation_kind kind;
    enum operation_end end;
    int client;
    unsigned keys;     /* a register's number, or bits of keys */
    uint64_t sequence; /* of the session; 0: a read */
    uint64_t asked_us, answered_us;
    uint64_t known;    /* highest acknowledged revision when it began */
    uint64_t expected; /* CAS: the value; and its revision */
    uint64_t expected_revision;
    uint64_t value; /* READ: what was seen */
    uint64_t revision;
    uint64_t seen[HISTORY_KEYS]; /* MULTI_READ: values */
};

struct history {
    struct operation *items; /* a value is its operation's index + 1 */
    size_t count, capacity;
};

size_t history_begin(struct history *history, const struct operation *operation);
/* Describes the first result that no order explains, or returns NULL. `ret_undecided`
 * counts the registers whose search was too expensive. */
const char *history_judge(const struct history *history, uint64_t *ret_undecided);
void history_deinit(struct history *history);

/* linear.c: checks a register's operations, given in the order in which they began.
 * `operations` are indices into the history. */
enum linear_verdict { LINEAR_YES, LINEAR_NO, LINEAR_TOO_HARD };
enum linear_verdict linear_judge(const struct history *history, const size_t *operations,
                                 size_t count);

#endif
