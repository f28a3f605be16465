/* Control-plane modules. A feature describes its life cycle, notifications, admin routes
 * and peer messages in one struct control_module, and registers it with CONTROL_MODULE().
 * The core calls the hooks and does not know the feature by name.
 *
 * Modules register from constructors, before main(). Nothing refers to a file that only
 * registers a module, so a program that runs a node links gw_control_modules (the whole
 * archive). The registry is read-only afterwards. All hooks run on the control thread. */
#ifndef GW_NODE_CONTROL_CORE_MODULE_H
#define GW_NODE_CONTROL_CORE_MODULE_H

#include "base/buffer.h"
#include "base/error.h"
#include "node/control/core/module_order.h"
#include "node/control/core/peer_message.h"

struct admin_route;
struct control;
struct member_request;
struct member_line;
struct member_options;
struct member_view;

/* How a change of the node records affects this node. */
struct nodes_change {
    bool has_moved; /* to another region or zone */
    bool has_witness_role_changed;
};

/* Only `name` is required. Hooks run in module order, unless a comment says otherwise. */
struct control_module {
    const char *name; /* unique */
    enum module_order order;
    /* The size of the module's state. It is zeroed before `open` and freed after `deinit`.
     * See control_module_state(). */
    size_t state_size;
    const struct admin_route *routes;         /* ends with {0} */
    const struct peer_handler *peer_handlers; /* ends with {0} */

    /* Start-up, in this sequence. An error ends the start. */

    /* The store is not open yet. */
    enum result (*open)(struct control *control, struct error *err);
    /* The store is open, and the node records are read. */
    void (*load)(struct control *control);
    /* The workers run. ORDER_PUBLISH gives them the stored configuration. */
    enum result (*prepare)(struct control *control, struct error *err);
    /* Before the Raft member starts. */
    enum result (*start)(struct control *control, struct error *err);
    /* The Raft member runs. */
    enum result (*listen)(struct control *control, struct error *err);
    /* Nothing can fail any more: a hot restart takes over the traffic here. */
    void (*take_over)(struct control *control);
    /* `control->is_started` is set, and the loop is about to run. */
    void (*on_started)(struct control *control);

    /* Timers. `now_ms` is monotonic. */

    void (*tick)(struct control *control, uint64_t now_ms); /* every 200 ms */
    void (*tick_1s)(struct control *control, uint64_t now_ms);
    void (*tick_2s)(struct control *control, uint64_t now_ms);

    /* The Raft member. It is opened at the start, and again after a full disk. */

    enum result (*configure_member)(struct control *control, struct member_options *options,
                                    struct error *err);
    void (*on_member_open)(struct control *control);
    /* Returns true after it has posted `call` back with an error. In reverse order. */
    bool (*rejects_call)(struct control *control, struct member_request *call);
    /* Returns true if the finished `call` is the module's own and not a control_call. */
    bool (*claims_call)(struct control *control, struct member_request *call);

    /* Notifications. */

    /* `control->view` is new. `old` is NULL for the first view. */
    void (*on_view)(struct control *control, const struct member_view *old);
    /* The entries that the new view reports as visible have been handled. */
    void (*after_view)(struct control *control);
    /* `control->nodes` has other records. on_commit follows. */
    void (*on_nodes_changed)(struct control *control, const struct nodes_change *change);
    /* More committed entries are visible in the store. */
    void (*on_commit)(struct control *control);
    /* `control->visible` is a new catalog. */
    void (*on_catalog)(struct control *control);
    /* `control->visible` covers more entries, whether or not they changed the catalog. */
    void (*on_catalog_advanced)(struct control *control);
    /* All workers serve another revision. */
    void (*on_served)(struct control *control);
    void (*on_workers_changed)(struct control *control);
    void (*on_quarantine_end)(struct control *control);
    void (*on_reload)(struct control *control);    /* gwd.yaml was read again */
    void (*on_drain)(struct control *control);     /* SIGTERM or SIGINT */
    void (*on_hand_over)(struct control *control); /* a hot restart begins */

    /* Contributions to the node's status. */

    /* Returns false if the node is not ready, after control_add_unready_reason(). */
    bool (*is_ready)(const struct control *control, struct buffer *why);
    /* Appends exactly `status_keys` msgpack keys and values to the status message. */
    void (*pack_status)(struct control *control, struct buffer *status);
    unsigned status_keys;
    /* Fills the module's fields of this node's line in the member list. */
    void (*describe_self)(const struct control *control, struct member_line *line);

    /* Shutdown, in this sequence, each in reverse module order. These hooks also run after
     * a failed start, for every module whose turn to `open` had come. */

    /* Stops taking new work, and closes ports and handles. The Raft member still runs. */
    void (*stop)(struct control *control);
    /* All member calls have returned. The loop runs until it is idle after this hook. */
    void (*on_member_closed)(struct control *control);
    /* No job or call is pending. The store is still open. */
    void (*close)(struct control *control);
    /* The workers have ended. Frees what they could still use. */
    void (*deinit)(struct control *control);

    /* Set by the registry. */
    struct control_module *next, *previous;
    size_t index;
};

/* Modules sorted by `order`, then by name, so that the link order has no effect. */
struct module_registry {
    struct control_module *first, *last;
    size_t count;
};

extern struct module_registry control_modules;

/* Borrows `module` for the life of the registry. */
void module_registry_add(struct module_registry *registry, struct control_module *module);
/* Returns GW_CONFLICT if two modules have the same name or handle the same peer message,
 * or if two routes can match the same request or have the same operation ID. */
enum result module_registry_check(const struct module_registry *registry,
                                  struct error *err);
/* Returns NULL if no module handles messages of this type. */
const struct peer_handler *
module_registry_peer_handler(const struct module_registry *registry, uint8_t type);

/* Allocates the zeroed state of all modules. Returns false when out of memory. */
bool control_module_states_init(struct control *control);
void control_module_states_deinit(struct control *control);
void *control_module_state(const struct control *control,
                           const struct control_module *module);

/* Registers the struct control_module `variable`. Write it at file scope. */
#define CONTROL_MODULE(variable)                                       \
    __attribute__((constructor)) static void register_##variable(void) \
    {                                                                  \
        module_registry_add(&control_modules, &(variable));            \
    }                                                                  \
    _Static_assert(true, "takes the semicolon")

#define control_module_each(module)                                                   \
    for (const struct control_module *module = control_modules.first; module != NULL; \
         module = module->next)

/* Calls `hook` of every module that has it, with the remaining arguments. */
#define CONTROL_NOTIFY(hook, ...)            \
    do {                                     \
        control_module_each (notified) {     \
            if (notified->hook != NULL)      \
                notified->hook(__VA_ARGS__); \
        }                                    \
    } while (0)

#endif
