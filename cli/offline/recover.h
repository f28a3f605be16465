/* Recovery after a permanent loss of quorum: inspects a survivor, and makes it the only
 * voter in a new epoch. Works on the data directory of a stopped node. Blocking; one
 * thread. */
#ifndef GW_CLI_OFFLINE_RECOVER_H
#define GW_CLI_OFFLINE_RECOVER_H

#include "base/cluster/cluster_size.h"
#include "base/error.h"

#define RECOVER_MEMBERS CLUSTER_MEMBERS_MAX

struct recover_member {
    uint64_t id;
    char name[64], peer[272];
    bool is_voter;
};

struct recover_facts {
    char cluster_id[40], name[64];
    uint64_t node_id, epoch;
    uint64_t term;            /* the newest this node has seen */
    uint64_t last, last_term; /* of the log; the survivor with the highest should recover */
    uint64_t applied, revision;
    struct recover_member
        members[RECOVER_MEMBERS]; /* the others, as this node knows them */
    size_t member_count;
    bool is_voter;
};

/* Writes nothing. Fails with GW_NOT_FOUND if this is not a node's directory, GW_LOCKED if
 * its gwd runs, or an error of the store such as GW_DAMAGED. */
enum result offline_recover_inspect(const char *data_dir, struct recover_facts *ret_facts,
                                    struct error *err);
/* Removes the other members. Keeps the whole log, because entries that are not known to be
 * committed may have been acknowledged. `ret_facts` describes the state before the
 * recovery, except for `epoch` and `revision`. */
enum result offline_recover(const char *data_dir, struct recover_facts *ret_facts,
                            struct error *err);

#endif
