#include "node/control/publish/tls_handover.h"

#include "base/unpack.h"
#include "node/control/core/hot_restart_state.h"
#include "node/control/publish/publish.h"

/* Borrowed from the first control plane that began a hot restart. That one is freed only
 * when the process exits, because the workers may still use its runtime config. */
static struct tls_contexts *kept;

void tls_handover_open(struct control *control)
{
    struct publish *publish = publish_state(control);

    tls_contexts_init(&publish->own_maker);
    publish->maker = kept != NULL ? kept : &publish->own_maker;
}

static enum result check_listeners(struct control *control, const struct table *tolerated,
                                   struct error *err)
{
    struct publish *publish = publish_state(control);
    const struct catalog *catalog = &control->visible->catalog;

    for (size_t i = 0; i < publish->listener_count; i++) {
        const char *name = publish->listeners[i].name;
        const struct resource *listener =
            catalog_get(catalog, KIND_LISTENER, slice_from_string(name));
        if (listener == NULL || listener->listener->tls == NULL ||
            tls_contexts_check_listener(publish->maker, catalog, listener, tolerated,
                                        err) == GW_OK)
            continue;
        const struct error cause = *err;
        return error_set(err, GW_FAILED,
                         "hot restart refused: Listener '%s' would lose TLS content that "
                         "the old process serves: %.700s; next: correct the file and send "
                         "SIGUSR2 again, or stop and start gwd",
                         name, cause.text);
    }
    return GW_OK;
}

enum result tls_handover_check(struct control *control, struct error *err)
{
    struct unpack_reader reader;
    struct table tolerated;
    struct slice name;
    bool is_complete = true;

    /* An old process that sent no state would lose the content too when it resumes. */
    if (!hot_restart_state_is_new_process() || !hot_restart_state_knows_peers())
        return GW_OK;
    table_init(&tolerated);
    unpack_reader_init(&reader, hot_restart_state_unusable_certificates());
    while (is_complete && unpack_read_string(&reader, &name))
        is_complete = table_put(&tolerated, name, control); /* any value but NULL */
    const enum result result = is_complete ? check_listeners(control, &tolerated, err)
                                           : error_set(err, GW_NO_MEMORY, "out of memory");
    table_deinit(&tolerated);
    return result;
}

void tls_handover_close(struct control *control)
{
    struct tls_contexts *maker = publish_state(control)->maker;

    if (maker == NULL)
        return;
    secret_keys_wipe(&maker->certificates.keys); /* each compile sets them again */
    if (!control->is_handing_over)
        return;
    kept = maker;
    tls_certificates_each_unusable(&maker->certificates,
                                   hot_restart_state_add_unusable_certificate);
}

void tls_handover_deinit(struct control *control)
{
    struct publish *publish = publish_state(control);

    if (kept == &publish->own_maker)
        kept = NULL;
    tls_contexts_deinit(&publish->own_maker);
}
