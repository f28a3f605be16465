/* Opens the secrets of request headers, each once per snapshot however many Routes use it.
 */
#include "node/snapshot/snapshot_private.h"

#include "model/secret_header.h"

/* *ret_value stays NULL if the secret cannot be used. */
static bool open_secret(struct compile *compile, const struct resource *resource,
                        const char *path, const struct blob *blob,
                        const struct template **ret_value)
{
    struct arena *arena = &compile->snapshot->arena;
    struct slice content, value;
    struct error err = ERROR_NONE;

    if (compile_open(compile, resource, path, blob, &content, &err) == GW_OK) {
        if (secret_header_value(content, &value)) {
            const struct template_part literal = {.text = arena_copy(arena, value)};
            struct template_part *part = arena_alloc(arena, sizeof *part);
            if (part == NULL || literal.text.data == NULL)
                return false;
            *part = literal;
            *ret_value = template_of_parts(arena, part, 1);
            return *ret_value != NULL;
        }
        error_set(&err, GW_INVALID, SECRET_HEADER_EXPECTED);
    }
    const struct slice subject = compile->subject;
    compile->subject = arena_printf(&compile->scratch, "%s/%.*s", kind_name(resource->kind),
                                    SLICE_ARG(resource->name));
    unreadable_note(compile, true, path, err.text);
    compile->subject = subject;
    return true;
}

bool compile_secret_header(void *context, const struct resource *resource, bool is_added,
                           const struct pair *pair, const struct template **ret_value)
{
    struct opened {
        const struct blob *blob; /* its address is the key */
        const struct template *value;
    };
    struct compile *compile = context;
    struct opened *opened =
        table_get(&compile->secrets, slice_of(&pair->secret, sizeof(struct blob *)));

    if (opened == NULL) {
        const char *path =
            arena_string(&compile->scratch,
                         arena_printf(&compile->scratch, "spec.headers.request.%s.%.*s",
                                      is_added ? "add" : "set", SLICE_ARG(pair->name)));
        opened = arena_zalloc(&compile->snapshot->arena, sizeof *opened);
        if (path == NULL || opened == NULL)
            return false;
        opened->blob = pair->secret;
        if (!open_secret(compile, resource, path, pair->secret, &opened->value) ||
            !table_put(&compile->secrets, slice_of(&opened->blob, sizeof(struct blob *)),
                       opened))
            return false;
    }
    *ret_value = opened->value;
    return true;
}
