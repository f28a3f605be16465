/* The state that all control-plane modules share, and the core's services to them. A
 * module keeps its own state elsewhere: see module.h. Control thread only. */
#ifndef GW_NODE_CONTROL_CORE_CONTROL_INTERNAL_H
#define GW_NODE_CONTROL_CORE_CONTROL_INTERNAL_H

#include "net/http/http_server.h"
#include "node/control/core/control.h"
#include "node/control/core/log_clock.h"
#include "node/control/core/login_throttle.h"
#include "node/control/core/module.h"
#include "node/control/util/catalog_version.h"
#include "node/control/util/job.h"
#include "node/control/util/nodes.h"
#include "pki/seal.h"
#include "raft/member/member.h"
#include "raft/rules/divergence.h"
#include "store/meta.h"

#define CONTROL_BODY_MAX   (16u << 20)
#define CONTROL_BODIES_MAX (64u << 20) /* the bodies of all requests in progress */
/* How long a request waits for a leader or an index before it fails with no_quorum. gwctl
 * then reports that within 3 s, also on a busy machine. */
#define CONTROL_WAIT_MS      2000
#define CONTROL_LONG_WAIT_MS 10000 /* for a large change, if there is a leader */
#define CONTROL_LARGE_BODY   (256u << 10)
#define CONTROL_WORKERS_MAX  256

/* A call to the Raft member, with the function that handles its result. */
struct control_call;
typedef void (*control_call_fn)(struct control_call *call);
struct control_call {
    struct member_request member;
    struct control *control;
    control_call_fn done;
    void *owner;
};

struct control {
    uv_loop_t *loop;
    struct control_options options;
    struct rng rng;
    void **module_states;                     /* owned; see control_module_state() */
    const struct control_module *last_opened; /* shutdown hooks start here */

    /* The data plane and the health thread. */
    struct control_data_plane side;
    bool has_side;
    struct control_health health;
    bool has_health, is_health_up;
    struct health_state *health_state;
    bool is_serving;          /* all workers have a configuration */
    uint64_t served_revision; /* the oldest revision that a worker serves */

    struct seal_key key;       /* the cluster key; see keys/keyring.h */
    struct seal_key other_key; /* the next or the previous key, during a rotation */
    bool has_other_key;

    /* The store and the Raft member. */
    struct env *env;
    struct meta_epoch epoch; /* of the data directory */
    struct member *member;   /* NULL before the start, and while it is being replaced */
    uint64_t member_life;    /* counts replacements; mail of an earlier member is ignored */
    struct mailbox mailbox;  /* receives the member's mail */
    struct member_view *view; /* the newest, owned; NULL before the first */
    uint64_t leader_changes;
    bool is_halted, is_disk_low, is_map_full;
    bool is_removed;              /* this node is no longer a member */
    struct divergence divergence; /* between this node's state and that of its peers */
    uint64_t quarantine_refused;

    /* The replicated state that is visible on this node. */
    uint64_t visible_index, visible_revision;
    struct catalog_version *visible; /* owned; NULL only before the first read */
    struct nodes nodes;
    struct log_clock moment;
    char region[64], zone[64]; /* of this node */

    /* The admin API and the status port. */
    struct http_server *admin, *status;
    struct list_link requests; /* struct request: all that are in progress */
    struct list_link waiting;  /* struct request: waiting for an index to be visible */
    size_t request_count, body_bytes;
    uint64_t requests_total, requests_refused, writes_total, forwards_total, joins_refused;
    struct login_throttle login_throttle;
    /* Whether the client of a streaming response would still be authorized now. */
    bool (*is_still_authorized)(const struct control *control,
                                const struct http_server_request *request);

    /* Services that a module creates and others use. Opaque; each may be NULL. */
    struct backup_schedule *schedule;
    struct cert_renew *cert_renew;
    struct credentials *credentials;
    struct discover *discover;
    struct jwks_fetch *jwks_fetch;
    struct steering *steering;
    struct traces *traces;
    struct webhooks *webhooks;

    /* The life cycle of the process. */
    uv_timer_t tick_timer, drain_timer;
    uv_signal_t term, interrupt, hangup;
    uint64_t started_ms;
    uint64_t ticked_ms; /* of the last tick, since `started_ms` */
    uint64_t drain_until_ms;
    bool has_handles; /* the mailbox, the timers and the signals need closing */
    bool is_started, is_draining, is_ending, is_handing_over, has_let_go;
    struct error end; /* why the loop ends */
};

uint64_t control_now_ms(const struct control *control); /* monotonic */
bool control_is_leader(const struct control *control);
/* Returns the leader's ID, or 0 if no leader is known. */
uint64_t control_leader(const struct control *control);
/* Returns this node's record, or NULL before it is visible here. */
const struct node_entry *control_self(const struct control *control);
/* A witness votes and stores the log, but serves no traffic. */
bool control_is_witness(const struct control *control);
/* How stale this node's state may be: the time since it last heard from a leader. */
uint64_t control_lag_ms(const struct control *control);
/* Sets `region` and `zone` from gwd.yaml, or else from this node's record. */
void control_update_location(struct control *control);
/* Stops the loop. `why` is the error text if `result` is not GW_OK. */
void control_end(struct control *control, enum result result, const char *why);

/* Opens and starts the Raft member. */
enum result control_start_member(struct control *control, struct error *err);
/* Posts a call to the member. `done` runs later, and must call control_call_free().
 * Returns false if there is no member or no memory. */
bool control_call(struct control *control, enum member_request_type type,
                  struct slice payload, uint64_t to, uint64_t timeout_ms,
                  control_call_fn done, void *owner);
void control_call_free(struct control_call *call);
/* Returns true if a module has rejected `call` and posted it back with an error. */
bool control_rejects_call(struct control *control, struct member_request *call);

/* Responds to a peer message, and frees it. The response is dropped if the member that
 * received the message is gone. */
void control_respond(struct control *control, struct member_forwarded *forwarded,
                     struct slice reply);
/* The same with the msgpack array [result, index]. */
void control_respond_index(struct control *control, struct member_forwarded *forwarded,
                           enum result result, uint64_t index);
/* A control_call_fn that responds with the call's result and index. `owner` is the peer
 * message. */
void control_respond_call(struct control_call *call);

#endif
