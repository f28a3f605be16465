/* Keeps the first UNREADABLE_MAX read failures, and adds a warning for each failure. */
#include "node/runtime_config/unreadable.h"

#include "node/runtime_config/runtime_config_internal.h"

void unreadable_note(struct compile *compile, bool is_secret, const char *field,
                     const char *cause)
{
    struct runtime_config *runtime = compile->runtime;

    compile_warn(compile, "%s: %s", field, cause);
    if (runtime->unreadable_count == UNREADABLE_MAX)
        return;
    const struct unreadable entry = {arena_copy(&runtime->arena, compile->subject),
                                     arena_printf(&runtime->arena, "%s: %s", field, cause),
                                     is_secret};
    if (entry.object.data != NULL && entry.cause.data != NULL)
        runtime->unreadable[runtime->unreadable_count++] = entry;
}

const struct unreadable *unreadable_at(const struct runtime_config *runtime, uint32_t index)
{
    return index < runtime->unreadable_count ? &runtime->unreadable[index] : NULL;
}
