/* The node files that Routes and Policies read. Each is an object that records the outcome
 * of reading it. Every compile hashes the content that the node has cached for each, and
 * rebuilds the users of those whose outcome differs. */
#include "node/runtime_config/runtime_config_internal.h"

#include "base/hash.h"

struct shared_file {
    struct blob blob;
    const char *field;    /* of the object's resource; NULL: it is a response body */
    struct slice content; /* only of a response body */
    uint64_t digest;      /* of the content or the error */
};

static enum result read_file(struct compile *compile, const struct resource *resource,
                             const struct shared_file *file, struct slice *ret_content,
                             struct error *err)
{
    const struct compile_files *files = compile->options->files;

    if (file->field != NULL)
        return compile_open(compile, resource, file->field, &file->blob, ret_content, err);
    return files == NULL ? error_set(err, GW_NOT_FOUND, "this node cannot read files")
                         : files->read(files->owner, file->blob.value, ret_content, err);
}

/* *ret_content is valid until the next read, and empty after an error. */
static uint64_t digest_of(struct compile *compile, const struct resource *resource,
                          const struct shared_file *file, struct slice *ret_content)
{
    struct error err = ERROR_NONE;

    if (read_file(compile, resource, file, ret_content, &err) == GW_OK)
        return hash_stable(*ret_content);
    *ret_content = SLICE("");
    return hash_stable_seeded(slice_from_string(err.text), 1);
}

bool shared_files_has_changed(struct compile *compile, const struct compiled *object)
{
    const struct shared_file *file = compiled_value(object);
    struct slice content;

    return digest_of(compile, object->resource, file, &content) != file->digest;
}

static enum result build_file(struct compile *compile, const void *source,
                              const void **ret_value, struct error *err)
{
    const struct shared_file *from = source;
    struct arena *arena = compile_arena(compile);
    struct shared_file *file = arena_zalloc(arena, sizeof *file);
    struct slice content;

    if (file == NULL)
        return error_set(err, GW_NO_MEMORY, "read a file");
    file->blob.form = BLOB_NODE_FILE;
    file->blob.value = arena_copy(arena, from->blob.value);
    file->digest = digest_of(compile, compile->object->resource, from, &content);
    if (from->field != NULL)
        file->field = arena_string(arena, slice_from_string(from->field));
    else
        file->content = arena_copy(arena, content);
    *ret_value = file;
    return file->blob.value.data == NULL ||
                   (file->field == NULL && file->content.data == NULL)
               ? error_set(err, GW_NO_MEMORY, "read a file")
               : GW_OK;
}

/* NULL: out of memory. */
static const struct shared_file *depend_on(struct compile *compile,
                                           const struct resource *resource,
                                           const struct shared_file *file)
{
    const struct slice key = arena_printf(&compile->scratch, "%c%d%.*s", COMPILED_FILE,
                                          file->field != NULL, SLICE_ARG(file->blob.value));
    struct compiled *object;
    struct error err;

    if (key.data != NULL &&
        shared_objects_get(compile, key, resource, build_file, file, &object, &err) ==
            GW_OK &&
        compiled_hold_object(compile->object, object))
        return compiled_value(object);
    compile->is_out_of_memory = true;
    return NULL;
}

enum result shared_files_read_body(struct compile *compile, struct slice path,
                                   struct slice *ret_content, struct error *err)
{
    const struct shared_file wanted = {.blob = {.form = BLOB_NODE_FILE, .value = path}};
    const struct shared_file *file = depend_on(compile, NULL, &wanted);

    if (file == NULL)
        return error_set(err, GW_NO_MEMORY, "read a file");
    const enum result result = read_file(compile, NULL, file, ret_content, err);
    *ret_content = file->content;
    return result;
}

enum result shared_files_open(void *context, const struct resource *resource,
                              const char *path, const struct blob *blob,
                              struct slice *ret_content, struct error *err)
{
    struct compile *compile = context;

    if (blob->form == BLOB_NODE_FILE &&
        depend_on(compile, resource, &(struct shared_file){.blob = *blob, .field = path}) ==
            NULL)
        return error_set(err, GW_NO_MEMORY, "read a file");
    const enum result result =
        compile_open(compile, resource, path, blob, ret_content, err);
    compile->is_out_of_memory |= result == GW_NO_MEMORY;
    return result;
}
