/* Compiles authentication and authorization: Consumers, JWT key sets and each route's
 * checks. Only the gateway may write an identity header, so the client's own is removed on
 * every route, even on routes without authentication. */
#include "node/runtime_config/runtime_config_internal.h"

static void warn_consumers(void *context, const char *text)
{
    compile_warn(context, "%s", text);
}

enum result compile_consumers(struct compile *compile, struct error *err)
{
    compile->subject = SLICE("Consumer");
    compile->consumers =
        consumers_build(&compile->runtime->arena, compile->catalog,
                        compile->options->no_quorum_ms, warn_consumers, compile);
    return compile->consumers != NULL ? GW_OK
                                      : error_set(err, GW_NO_MEMORY, "compile consumers");
}

enum result compile_open(void *context, const struct resource *resource, const char *path,
                         const struct blob *blob, struct slice *ret_content,
                         struct error *err)
{
    const struct compile *compile = context;
    const struct compile_files *files = compile->options->files;

    if (blob->form == BLOB_INLINE) {
        *ret_content = blob->value;
        return GW_OK;
    }
    return files == NULL
               ? error_set(err, GW_NOT_FOUND, "this node cannot read files")
               : files->open(files->owner, resource, path, blob, ret_content, err);
}

static void find_keys(struct compile *compile, const struct resource *resource,
                      struct key_set *set)
{
    const struct compile_keys *keys = compile->options->keys;
    const struct blob *own = &resource->jwks->keys;
    struct slice text = SLICE("");
    struct error err = ERROR_NONE;
    enum result result;

    if (own->form == BLOB_NONE && keys != NULL)
        result = keys->get(keys->owner, resource, &set->jwks, &set->wanted, &err);
    else if (own->form == BLOB_NONE)
        result = error_set(&err, GW_NOT_FOUND, "this node does not fetch keys");
    else if ((result = compile_open(compile, resource, "spec.keys", own, &text, &err)) ==
             GW_OK)
        result = jwks_from_json(text, &set->jwks, &err);
    if (result == GW_OK)
        return;
    set->jwks = NULL;
    compile_warn(compile, "no keys, so all tokens are rejected: %s", err.text);
}

enum result compile_key_sets(struct compile *compile, struct error *err)
{
    struct runtime_config *runtime = compile->runtime;
    struct arena *arena = &runtime->arena;
    const struct resource *resource;

    runtime->key_sets =
        arena_zalloc(arena, (catalog_count(compile->catalog, KIND_JWKS) + 1) *
                                sizeof *runtime->key_sets);
    if (runtime->key_sets == NULL)
        return error_set(err, GW_NO_MEMORY, "compile keys");
    catalog_each(compile->catalog, KIND_JWKS, resource)
    {
        const struct jwks_spec *spec = resource->jwks;
        struct key_set *set = &runtime->key_sets[runtime->key_set_count++];
        compile->subject =
            arena_printf(&compile->scratch, "Jwks/%.*s", SLICE_ARG(resource->name));
        set->name = arena_copy(arena, resource->name);
        set->issuer = arena_copy(arena, spec->issuer);
        set->leeway_ms = spec->leeway_ms;
        for (size_t i = 0; i < spec->algorithms.count; i++)
            set->algorithms |= 1u << jwt_algorithm_of(spec->algorithms.items[i]);
        if (set->name.data == NULL || set->issuer.data == NULL)
            return error_set(err, GW_NO_MEMORY, "compile keys");
        find_keys(compile, resource, set);
    }
    return GW_OK;
}
