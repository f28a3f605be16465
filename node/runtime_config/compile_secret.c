/* Opens the secrets of request headers, while their section is compiled. */
#include "node/runtime_config/runtime_config_internal.h"

#include "model/kinds/secret_header.h"
#include "pki/key.h"

/* NULL: out of memory. */
static const struct template *literal_of(struct arena *arena, struct slice text)
{
    struct template_part *part = arena_zalloc(arena, sizeof *part);

    if (part == NULL || (part->text = arena_copy(arena, text)).data == NULL)
        return NULL;
    return template_of_parts(arena, part, 1);
}

/* *ret_value stays NULL if the secret cannot be used. False: out of memory. */
static bool open_secret(struct compile *compile, const struct resource *resource,
                        const char *path, const struct blob *blob,
                        const struct template **ret_value)
{
    struct slice content, value;
    struct buffer text;
    struct error err = ERROR_NONE;

    if (shared_files_open(compile, resource, path, blob, &content, &err) != GW_OK) {
        unreadable_note(compile, true, path, err.text);
        return true;
    }
    buffer_init(&text, 0);
    const bool is_valid = secret_header_value(content, &text, &value);
    if (is_valid)
        *ret_value = literal_of(compile_arena(compile), value);
    else
        unreadable_note(compile, true, path, SECRET_HEADER_EXPECTED);
    buffer_wipe(&text);
    return !is_valid || *ret_value != NULL;
}

bool compile_secret_header(void *context, const struct resource *resource, bool is_added,
                           const struct pair *pair, const struct template **ret_value)
{
    struct compile *compile = context;
    const struct slice path =
        arena_printf(&compile->scratch, "spec.headers.request.%s.%.*s",
                     is_added ? "add" : "set", SLICE_ARG(pair->name));

    *ret_value = NULL;
    return path.data != NULL &&
           open_secret(compile, resource, path.data, pair->secret, ret_value);
}
