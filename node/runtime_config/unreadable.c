/* A failure stays with the compiled object that it occurred in. route_totals.c lists up to
 * UNREADABLE_MAX of them. */
#include "node/runtime_config/unreadable.h"

#include "node/runtime_config/runtime_config_internal.h"

void unreadable_note(struct compile *compile, bool is_secret, const char *field,
                     const char *cause)
{
    struct arena *arena = compile_arena(compile);
    struct unreadable *entry = arena_alloc(arena, sizeof *entry);
    struct attachment *attachment = NULL;

    compile_warn(compile, "%s: %s", field, cause);
    if (entry == NULL)
        return;
    *entry = (struct unreadable){arena_copy(arena, compile->subject),
                                 arena_printf(arena, "%s: %s", field, cause), is_secret};
    if (entry->object.data != NULL && entry->cause.data != NULL)
        attachment = compiled_attach(compile->object, ATTACHED_UNREADABLE);
    if (attachment != NULL)
        attachment->unreadable = entry;
}

const struct unreadable *unreadable_at(const struct runtime_config *runtime, uint32_t index)
{
    return index < runtime->unreadable_count ? &runtime->unreadable[index] : NULL;
}
