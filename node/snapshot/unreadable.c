#include "node/snapshot/unreadable.h"

#include "node/snapshot/snapshot_private.h"

void unreadable_note(struct compile *compile, bool is_secret, const char *field,
                     const char *cause)
{
    struct snapshot *snapshot = compile->snapshot;

    compile_warn(compile, "%s: %s", field, cause);
    if (snapshot->unreadable_count == UNREADABLE_MAX)
        return;
    const struct unreadable entry = {arena_copy(&snapshot->arena, compile->subject),
                                     arena_printf(&snapshot->arena, "%s: %s", field, cause),
                                     is_secret};
    if (entry.object.data != NULL && entry.cause.data != NULL)
        snapshot->unreadable[snapshot->unreadable_count++] = entry;
}

const struct unreadable *unreadable_at(const struct snapshot *snapshot, uint32_t index)
{
    return index < snapshot->unreadable_count ? &snapshot->unreadable[index] : NULL;
}
