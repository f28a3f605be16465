/* One configuration write, from the request to the log entry. It is decoded, compared with
 * a catalog and validated, then encoded as one transaction. The proposer drives it, on the
 * control thread or, for the check, on the thread pool. */
#ifndef GW_NODE_CONTROL_CONFIG_WRITE_H
#define GW_NODE_CONTROL_CONFIG_WRITE_H

#include "base/list.h"
#include "model/catalog/change.h"
#include "node/control/core/rbac.h"
#include "node/control/util/catalog_version.h"
#include "node/control/util/job.h"
#include "pki/secret.h"
#include "raft/member/member.h"

#define WRITE_ENCODED_MAX (8u << 20)
#define WRITE_REGIONS_MAX 32

enum write_type {
    WRITE_APPLY, /* body of POST /v1/apply */
    WRITE_PUT,   /* a whole object */
    WRITE_PATCH, /* RFC 7396 merge patch */
    WRITE_DELETE
};

struct write;
typedef void (*write_done_fn)(struct write *write);

struct write {
    struct list_link link;
    /* Input: set by the owner, borrowed until `done`. */
    enum write_type type;
    struct slice body;
    enum kind kind; /* of PUT, PATCH, DELETE */
    struct slice name;
    bool has_prune;
    struct slice prune; /* selector */
    bool is_from_format_6_gwctl;
    bool dry_run;
    bool is_strict;  /* warnings are errors */
    bool is_restore; /* a rollback */
    bool has_if_revision, has_if_match, if_none_match;
    uint64_t if_revision;
    uint64_t if_match; /* modRevision */
    /* The change was computed for this revision, and fails with GW_AGAIN at any other. */
    bool has_only_at;
    uint64_t only_at;
    bool is_rotation;     /* re-seal secrets that use the old cluster key */
    struct slice message; /* the reason, if the body has none */
    /* The write names revisions, which entries in flight do not have yet. A check that
     * finds revisions in the body returns GW_AGAIN. */
    bool needs_visible;
    bool has_client;
    uint8_t client[16];
    struct slice actor;
    struct slice audit;        /* the actor with its source; empty: same as `actor` */
    const struct rbac *rights; /* of the author; NULL: the cluster itself */
    void *owner;
    write_done_fn done;

    /* Output. */
    enum result result;
    struct error err;
    struct diagnostics diagnostics; /* errors of GW_INVALID, and warnings */
    struct change change;           /* with every item's action */
    size_t changed_count;
    uint64_t revision;
    uint64_t mod_revision; /* of the object, after a no-op PUT or PATCH */
    struct buffer detail;  /* the command's result: see command_detail_unpack */

    /* Private to the proposer. */
    struct member_request call;
    uint64_t base_revision; /* of the catalog that it was checked against */
    bool is_on_tentative;   /* that catalog included entries in flight */
    bool rests_on_state;    /* the body is valid, so the result depends on the state */
    struct buffer command;
    struct member_region regions[WRITE_REGIONS_MAX]; /* in `arena` */
    size_t region_count;
    uint64_t format; /* the stored format */
    struct secret_keys keys;
    bool has_keys; /* false in tests: secrets are not sealed */
    struct slice
        cluster_name; /* as `init --cluster` gave it, in `arena`; empty: not known */
    struct arena arena;
    uint64_t wall_ms;
    bool is_session_known; /* a repeated request: actions are derived from revisions */
    bool is_noop;          /* not proposed, but completed in order with those in flight */
    bool is_call_out;
    unsigned tries;
};

void write_init(struct write *write);
void write_deinit(struct write *write);
/* Clears the output for another attempt. */
void write_reset(struct write *write);
/* Checks the write against `base` and fills its result, diagnostics, change and command. If
 * the write is to be proposed, `base` gets the change and becomes tentative. Otherwise
 * `base` is unchanged. */
void write_check(struct write *write, struct catalog_version *base);

#endif
