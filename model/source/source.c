/* Loads, resolves and decodes resource files, and maps problems to positions in them. */
#include "model/source/source.h"

#include "base/text.h"
#include "model/catalog/resource_list.h"
#include "model/schema/content.h"
#include "model/schema/schema_empty.h"
#include "model/schema/spelling.h"
#include "pki/certificate.h"
#include "pki/chain.h"
#include "pki/key.h"
#include "pki/random.h"

#include <stdio.h>

#define SEALED_TO_NOBODY SLICE("AA==")

void source_init(struct source *source)
{
    *source = (struct source){.file_count = 0};
    arena_init(&source->arena, 16 << 10, 0);
}

void source_deinit(struct source *source)
{
    if (source != NULL)
        arena_deinit(&source->arena);
}

/* Messages quote lines of the text as the parser saw it. The parser reports a text that
 * cannot be converted. */
static struct slice copy_normalized(struct arena *arena, struct slice text)
{
    struct buffer normal;
    struct error ignored;

    buffer_init(&normal, 0);
    if (!text_is_normal(text) && text_append_normalized(&normal, text, &ignored) == GW_OK)
        text = buffer_slice(&normal);
    text = text.size > 0 ? arena_copy(arena, text) : SLICE("");
    buffer_deinit(&normal);
    return text;
}

bool source_add(struct source *source, struct slice file, struct slice text,
                struct diagnostics *diagnostics)
{
    struct source_file *entry =
        arena_grow(&source->arena, (void **)&source->files, &source->file_count,
                   &source->file_capacity, sizeof *entry);
    if (entry == NULL)
        return false;
    entry->name = arena_copy(&source->arena, file);
    entry->text = copy_normalized(&source->arena, text);
    if (entry->text.data == NULL)
        return false;
    struct slice name = entry->name;
    struct value *documents = yaml_read(&source->arena, name, entry->text, diagnostics);
    struct value roots = {.type = VALUE_LIST};
    if (documents == NULL || !resource_list_flatten(&roots, documents, name, diagnostics))
        return false;
    for (struct value *v = roots.first; v != NULL; v = v->next) {
        struct source_object *object =
            arena_grow(&source->arena, (void **)&source->objects, &source->object_count,
                       &source->object_capacity, sizeof *object);
        if (object == NULL)
            return false;
        *object = (struct source_object){
            .file = name,
            .root = v,
            .kind = kind_by_name(value_text(v, "kind")),
            .name = value_text(value_get(v, "metadata"), "name"),
        };
    }
    return true;
}

bool source_substitute(struct source *source, const struct environment *environment,
                       struct diagnostics *diagnostics)
{
    bool ok = true;
    for (size_t i = 0; i < source->object_count; i++) {
        struct source_object *object = &source->objects[i];
        ok = environment_substitute(environment, &source->arena, object->file, object->root,
                                    diagnostics) &&
             ok;
        object->name = value_text(value_get(object->root, "metadata"), "name");
    }
    return ok;
}

/* --- content ---------------------------------------------------------------------- */

struct loading {
    struct source *source;
    const struct source_object *object;
    source_read_fn read;
    void *context;
    const struct environment *environment;
    struct diagnostics *diagnostics;
    bool is_secrets; /* load secrets; otherwise load the other content */
    source_seal_fn seal;
    bool failed;
};

static void load_error(struct loading *loading, const struct value *at, const char *text)
{
    struct problem place = {
        .file = loading->object->file,
        .line = at->line,
        .column = at->column,
        .width = (uint32_t)at->text.size,
    };
    diagnostics_add(loading->diagnostics, &place, "bad_content", "%s", text);
    loading->failed = true;
}

/* Reports an invalid key, or one that belongs to another certificate, before it is sent. */
static bool check_key(struct loading *loading, const struct value *entry,
                      struct slice plain)
{
    const struct value *spec = value_get(loading->object->root, "spec");
    struct slice pem = value_text(value_get(spec, "chain"), "inline");
    struct chain chain = {{NULL}, 0};
    EVP_PKEY *key = NULL;
    struct error err;

    if (key_from_pem(plain, &key, &err) != GW_OK) {
        load_error(loading, entry, err.text);
        return false;
    }
    bool fits = pem.size == 0 || chain_from_pem(pem, &chain, &err) != GW_OK ||
                certificate_key_matches(chain.items[0], key);
    if (!fits)
        load_error(loading, entry,
                   "the private key does not match the first certificate of the chain");
    chain_deinit(&chain);
    key_free(key);
    return fits;
}

static void seal_content(struct loading *loading, struct value *entry, struct slice content)
{
    union {
        const char *in;
        char *out;
    } bytes = {content.data}; /* the bytes are in our arena and not shared */
    struct slice sealed = SEALED_TO_NOBODY;
    struct error err;

    if (loading->object->kind == KIND_CERTIFICATE && !check_key(loading, entry, content)) {
        random_wipe(bytes.out, content.size);
        return;
    }
    if (loading->seal != NULL &&
        !loading->seal(loading->context, &loading->source->arena, content, &sealed, &err))
        load_error(loading, entry, err.text);
    random_wipe(bytes.out, content.size);
    entry->key = SLICE("sealed");
    entry->text = sealed;
    entry->quoted = true;
}

/* Replaces {file} or {env} with the content. */
static void embed_content(struct loading *loading, const struct field *field,
                          struct value *entry, struct slice content)
{
    struct arena *arena = &loading->source->arena;
    const size_t invalid = text_find_invalid_utf8(content);
    struct error err;

    if (invalid != SIZE_MAX && !field->has_variables) {
        error_set(&err, GW_INVALID,
                  "line %u of the content is not UTF-8: save it as UTF-8 text, or convert "
                  "DER to PEM",
                  text_position_of(content, invalid).line);
        load_error(loading, entry, err.text);
        return;
    }
    content = invalid != SIZE_MAX ? content_to_base64(arena, content)
                                  : content_escape(arena, content);
    if (content.data == NULL) {
        load_error(loading, entry, "out of memory");
        return;
    }
    entry->key = invalid != SIZE_MAX ? SLICE("base64") : SLICE("inline");
    entry->text = content;
    entry->quoted = true;
}

static void load_blob(struct loading *loading, const struct field *field,
                      struct value *value)
{
    struct value *entry =
        value->type == VALUE_MAP && value->count == 1 ? value->first : NULL;
    if (entry == NULL || entry->type != VALUE_SCALAR)
        return; /* the decoder says what is wrong */
    bool is_file = slice_equal(entry->key, SLICE("file"));
    if (!is_file && !slice_equal(entry->key, SLICE("env")))
        return;
    if ((field->type == FIELD_SECRET) != loading->is_secrets)
        return;
    struct slice content = {NULL, 0};
    struct error err;
    if (is_file) {
        if (loading->read == NULL ||
            !loading->read(loading->context, &loading->source->arena, loading->object->file,
                           entry->text, &content, &err)) {
            load_error(loading, entry,
                       loading->read == NULL ? "cannot read files" : err.text);
            return;
        }
    } else {
        char *name = arena_string(&loading->source->arena, entry->text);
        const char *text =
            loading->environment == NULL || name == NULL
                ? NULL
                : loading->environment->get(loading->environment->context, name);
        if (text == NULL) {
            load_error(loading, entry, "this environment variable is not set");
            return;
        }
        content = arena_copy(&loading->source->arena, slice_from_string(text));
    }
    if (field->is_binary && content.size > 0 && content.data[0] == 0x30)
        content = content_to_base64(&loading->source->arena, content);
    const struct slice given = content;
    if (content_normalize(&loading->source->arena, field, &content, &err) != GW_OK) {
        load_error(loading, entry, err.text);
        return;
    }
    if (loading->is_secrets && content.data != given.data)
        random_wipe((void *)(uintptr_t)given.data, given.size);
    /* An empty file is a valid list, but not a valid secret. */
    if (content.size == 0 && field->empty >= EMPTY_NOT_NULL &&
        (!is_file || loading->is_secrets)) {
        load_error(loading, entry,
                   is_file ? "this file is empty" : "this environment variable is empty");
        return;
    }
    if (loading->is_secrets)
        seal_content(loading, entry, content);
    else
        embed_content(loading, field, entry, content);
}

static void load(struct loading *loading, const struct schema *schema, struct value *map)
{
    if (map == NULL || map->type != VALUE_MAP)
        return;
    for (struct value *v = map->first; v != NULL; v = v->next) {
        const struct field *field = schema_field(schema, v->key, NULL);
        if (field == NULL)
            continue;
        bool is_blob = field->type == FIELD_BLOB || field->type == FIELD_SECRET;
        if (is_blob && field->shape == FIELD_ONE)
            load_blob(loading, field, v);
        else if (is_blob || field->takes_secrets)
            for (struct value *w = v->first; w != NULL; w = w->next)
                load_blob(loading, is_blob ? field : &schema_secret_value, w);
        else if (field->schema != NULL && field->shape == FIELD_ONE)
            load(loading, field->schema, v);
        else if (field->schema != NULL)
            for (struct value *w = v->first; w != NULL; w = w->next)
                load(loading, field->schema, w);
    }
}

static bool load_all(struct loading *loading)
{
    for (size_t i = 0; i < loading->source->object_count; i++) {
        loading->object = &loading->source->objects[i];
        const struct schema *schema = kind_schema(loading->object->kind);
        if (schema != NULL)
            load(loading, schema, value_get(loading->object->root, "spec"));
    }
    return !loading->failed;
}

bool source_load_content(struct source *source, source_read_fn read, void *context,
                         const struct environment *environment,
                         struct diagnostics *diagnostics)
{
    return load_all(&(struct loading){.source = source,
                                      .read = read,
                                      .context = context,
                                      .environment = environment,
                                      .diagnostics = diagnostics});
}

bool source_seal_secrets(struct source *source, source_read_fn read, source_seal_fn seal,
                         void *context, const struct environment *environment,
                         struct diagnostics *diagnostics)
{
    return load_all(&(struct loading){.source = source,
                                      .read = read,
                                      .context = context,
                                      .environment = environment,
                                      .diagnostics = diagnostics,
                                      .is_secrets = true,
                                      .seal = seal});
}

/* --- decoding and places -----------------------------------------------------------------
 */

bool source_decode(struct source *source, struct change *change,
                   struct diagnostics *diagnostics)
{
    size_t errors = diagnostics->errors;
    for (size_t i = 0; i < source->object_count; i++) {
        struct source_object *object = &source->objects[i];
        int32_t place = (int32_t)i + 1;
        const struct change_item *twin;
        change_decode_object(change, object->root, object->file, place, &twin, diagnostics);
        if (twin == NULL)
            continue;
        const struct source_object *first = &source->objects[twin->place - 1];
        struct problem at = {.item = place, .path = SLICE("metadata.name")};
        diagnostics_add(diagnostics, &at, "duplicate_object",
                        "%s/%.*s is given twice, first at %.*s:%u", kind_name(twin->kind),
                        SLICE_ARG(twin->name), SLICE_ARG(first->file), first->root->line);
    }
    source_locate(source, diagnostics);
    for (size_t i = 0; i < source->object_count; i++)
        spelling_canonicalize(&source->arena, kind_schema(source->objects[i].kind),
                              value_get(source->objects[i].root, "spec"));
    return diagnostics->errors == errors;
}

void source_emit_objects(struct json_writer *writer, const struct source *source)
{
    json_write_object(writer);
    json_write_key(writer, "objects");
    json_write_array(writer);
    for (size_t i = 0; i < source->object_count; i++) {
        const struct source_object *object = &source->objects[i];
        schema_empty_expand(kind_schema(object->kind), value_get(object->root, "spec"));
        value_emit(writer, object->root);
    }
    json_write_array_end(writer);
}

static const struct source_object *object_of(const struct source *source,
                                             const struct problem *problem)
{
    if (problem->item > 0 && (size_t)problem->item <= source->object_count)
        return &source->objects[problem->item - 1];
    size_t slash = slice_find_byte(problem->object, '/');
    if (slash == SIZE_MAX)
        return NULL;
    enum kind kind = kind_by_name(slice_sub(problem->object, 0, slash));
    struct slice name = slice_from(problem->object, slash + 1);
    for (size_t i = 0; i < source->object_count; i++)
        if (source->objects[i].kind == kind && slice_equal(source->objects[i].name, name))
            return &source->objects[i];
    return NULL;
}

/* What concerns a key, rather than its value, is placed at the key. */
static bool is_about_key(struct slice code)
{
    static const char *const codes[] = {
        "unknown_field", "reserved",    "no_effect", "required",
        "one_of",        "not_allowed", NULL};
    for (size_t i = 0; codes[i] != NULL; i++)
        if (slice_equal(code, slice_from_string(codes[i])))
            return true;
    return false;
}

static size_t rank_of(const struct source *source, const struct problem *problem)
{
    size_t i = 0;
    while (i < source->file_count && !slice_equal(source->files[i].name, problem->file))
        i++;
    return i;
}

static bool stands_after(const struct source *source, const struct problem *a,
                         const struct problem *b)
{
    if (!slice_equal(a->file, b->file))
        return rank_of(source, a) > rank_of(source, b);
    if (a->line != b->line) /* an unknown line (0) sorts last */
        return a->line - 1 > b->line - 1;
    return a->column > b->column;
}

/* A stable sort in place. The problems are usually almost in order already. */
static void sort(const struct source *source, struct diagnostics *diagnostics)
{
    for (size_t i = 1; i < diagnostics->count; i++) {
        struct problem problem = diagnostics->items[i];
        size_t at = i;
        while (at > 0 && stands_after(source, &diagnostics->items[at - 1], &problem))
            at--;
        memmove(&diagnostics->items[at + 1], &diagnostics->items[at],
                (i - at) * sizeof problem);
        diagnostics->items[at] = problem;
    }
}

void source_locate(const struct source *source, struct diagnostics *diagnostics)
{
    for (size_t i = 0; i < diagnostics->count; i++) {
        struct problem *problem = &diagnostics->items[i];
        const struct source_object *object =
            problem->line > 0 ? NULL : object_of(source, problem);
        if (object == NULL)
            continue;
        const struct value *value = value_at(object->root, problem->path);
        bool at_key = value->key_line > 0 &&
                      (value->type != VALUE_SCALAR || is_about_key(problem->code));
        problem->file = object->file;
        problem->line = at_key ? value->key_line : value->line;
        problem->column = at_key ? value->key_column : value->column;
        problem->width = (uint32_t)(at_key ? value->key.size
                                           : value->text.size + (value->quoted ? 2 : 0));
    }
    sort(source, diagnostics);
}

static struct slice text_of(void *context, struct slice file)
{
    const struct source *source = context;
    for (size_t i = 0; i < source->file_count; i++)
        if (slice_equal(source->files[i].name, file))
            return source->files[i].text;
    return (struct slice){NULL, 0};
}

void source_print(const struct source *source, const struct diagnostics *diagnostics,
                  struct buffer *out)
{
    diagnostics_print(diagnostics, out, text_of, (void *)(uintptr_t)source);
    if (diagnostics->errors > 0)
        buffer_printf(out, "%zu error%s; nothing applied\n", diagnostics->errors,
                      diagnostics->errors == 1 ? "" : "s");
}
