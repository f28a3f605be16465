/* Compiles Consumers and JWT key sets. No plan refers to either: a request finds them
 * through its runtime config. */
#include "node/policy/consumer_zones.h"
#include "node/runtime_config/lookup.h"
#include "node/runtime_config/runtime_config_internal.h"

static void warn_consumers(void *context, const char *text)
{
    compile_warn(context, "%s", text);
}

enum result compile_consumers(struct compile *compile, struct error *err)
{
    const struct runtime_config *previous = compile->previous;
    struct runtime_config *runtime = compile->runtime;
    const struct consumers_options options = {
        .no_quorum_ms = compile->options->no_quorum_ms,
        .rereads_zones =
            previous != NULL && consumer_zones_are_outdated(previous->consumers)};

    runtime->consumers = previous == NULL
                             ? consumers_new(NULL, NULL, compile->catalog, &options)
                             : consumers_new(previous->consumers, &previous->catalog,
                                             compile->catalog, &options);
    if (runtime->consumers == NULL)
        return error_set(err, GW_NO_MEMORY, "compile consumers");
    runtime->settings.has_calendar_quotas = consumers_have_quotas(runtime->consumers);
    compile->subject = SLICE("Consumer");
    consumers_each_warning(runtime->consumers, WARNINGS_MAX_KEPT, warn_consumers, compile);
    return GW_OK;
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

/* Keys that are part of an unchanged resource are not parsed again. That also keeps the
 * workers' caches of verified tokens valid. */
static bool reuse_keys(const struct compile *compile, const struct resource *resource,
                       struct key_set *set)
{
    const struct runtime_config *previous = compile->previous;
    const struct blob *own = &resource->jwks->keys;

    if (previous == NULL || (own->form != BLOB_INLINE && own->form != BLOB_SEALED) ||
        catalog_get(&previous->catalog, KIND_JWKS, resource->name) != resource)
        return false;
    struct jwks *jwks = lookup_key_set(previous, resource->name)->jwks;
    if (jwks != NULL)
        set->jwks = jwks_ref(jwks);
    return jwks != NULL;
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
        if (!reuse_keys(compile, resource, set))
            find_keys(compile, resource, set);
    }
    return GW_OK;
}
