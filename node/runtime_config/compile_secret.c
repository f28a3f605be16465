/* Opens the secrets of request headers, each once per runtime config however many Routes
 * use it. */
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

/* The problem is that of the secret's resource, not of the Route that is being compiled. */
static void report(struct compile *compile, const struct resource *resource,
                   const char *path, const char *cause)
{
    const struct slice subject = compile->subject;

    compile->subject = arena_printf(&compile->scratch, "%s/%.*s", kind_name(resource->kind),
                                    SLICE_ARG(resource->name));
    unreadable_note(compile, true, path, cause);
    compile->subject = subject;
}

/* *ret_value stays NULL if the secret cannot be used. False: out of memory. */
static bool open_secret(struct compile *compile, const struct resource *resource,
                        const char *path, const struct blob *blob,
                        const struct template **ret_value)
{
    struct slice content, value;
    struct buffer text;
    struct error err = ERROR_NONE;

    if (compile_open(compile, resource, path, blob, &content, &err) != GW_OK) {
        report(compile, resource, path, err.text);
        return true;
    }
    buffer_init(&text, 0);
    const bool is_valid = secret_header_value(content, &text, &value);
    if (is_valid)
        *ret_value = literal_of(&compile->runtime->arena, value);
    else
        report(compile, resource, path, SECRET_HEADER_EXPECTED);
    buffer_wipe(&text);
    return !is_valid || *ret_value != NULL;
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
        opened = arena_zalloc(&compile->runtime->arena, sizeof *opened);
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
