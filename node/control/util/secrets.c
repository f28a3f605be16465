/* A resource is not shared before it is applied, so its content is changed in place. */
#include "node/control/util/secrets.h"

#include "model/formats/units.h"
#include "model/kinds/secret_header.h"
#include "model/schema/content.h"
#include "node/control/util/file_stamp.h"
#include "pki/certificate.h"
#include "pki/chain.h"
#include "pki/key.h"
#include "pki/keyfile.h"
#include "pki/random.h"

#include <stdio.h>

struct slice secret_location(const struct resource *resource, const char *path,
                             char out[256])
{
    int size = snprintf(out, 256, "%.*s/%s", SLICE_ARG(resource->key), path);

    return slice_of(out, size < 256 ? (size_t)size : 255);
}

enum result secrets_read(const struct secret_keys *keys, const struct resource *resource,
                         const char *path, const struct blob *blob, struct buffer *marks,
                         struct buffer *out, struct error *err)
{
    char place[256], file[4200];
    bool is_old;

    switch (blob->form) {
    case BLOB_INLINE:
        return buffer_append_slice(out, blob->value)
                   ? GW_OK
                   : error_set(err, GW_NO_MEMORY, "out of memory");
    case BLOB_SEALED:
        return secret_open(keys, secret_location(resource, path, place), blob->value, out,
                           &is_old, err);
    case BLOB_NODE_FILE:
        snprintf(file, sizeof file, "%.*s", SLICE_ARG(blob->value));
        if (marks != NULL)
            file_stamp_note(marks, file);
        if (keyfile_read_named(file, NODE_FILE_PRIVATE, out->limit - 1, out, err) != GW_OK)
            return err->code;
        return content_normalize_secret(out)
                   ? GW_OK
                   : error_set(err, GW_NO_MEMORY, "out of memory");
    default:
        return error_set(err, GW_INVALID, "there is no content");
    }
}

/* --- the previous resource ------------------------------------------------ */

struct finding {
    const char *path;
    const struct blob *found;
};

static void find(void *context, const char *path, const struct field *field,
                 struct blob *blob)
{
    struct finding *finding = context;

    (void)field;
    if (strcmp(path, finding->path) == 0)
        finding->found = blob;
}

/* Casting away const is safe: a walk writes only if its visitor does. */
static void *spec_of(const struct resource *resource)
{
    union {
        const void *in;
        void *out;
    } spec = {resource->spec};
    return spec.out;
}

void secrets_each(const struct resource *resource, blob_fn visit, void *context)
{
    if (kind_has_secrets(resource->kind))
        schema_blobs(kind_schema(resource->kind), spec_of(resource), "spec", visit,
                     context);
}

static const struct blob *blob_before(const struct resource *old, const char *path,
                                      int form)
{
    struct finding finding = {.path = path};

    if (old != NULL)
        secrets_each(old, find, &finding);
    return finding.found != NULL && finding.found->form == form ? finding.found : NULL;
}

bool secrets_is_unchanged(const struct resource *old, const char *path,
                          const struct blob *blob)
{
    const struct blob *before = blob_before(old, path, blob->form);

    return before != NULL && slice_equal(before->value, blob->value);
}

bool secrets_is_owned(const struct secret_author *author, const struct blob *blob)
{
    return blob->form == BLOB_SEALED && author->operator_name.size > 0 &&
           (slice_equal(secret_owner(blob->value), author->operator_name) ||
            table_get(&author->supplied, blob->value) != NULL);
}

struct naming {
    const struct resource *old;
    struct slice file;
};

static void find_new_file(void *context, const char *path, const struct field *field,
                          struct blob *blob)
{
    struct naming *naming = context;

    if (field->type != FIELD_SECRET || blob->form != BLOB_NODE_FILE ||
        blob->value.size == 0)
        return;
    if (!secrets_is_unchanged(naming->old, path, blob))
        naming->file = blob->value;
}

struct slice secrets_newly_sent_file(const struct resource *old,
                                     const struct resource *resource)
{
    struct naming naming = {.old = old};

    if (resource->kind != KIND_CERTIFICATE) /* its key stays in the node */
        secrets_each(resource, find_new_file, &naming);
    return naming.file;
}

/* --- settling ------------------------------------------------------------- */

struct settling {
    const struct secret_keys *keys;
    struct resource *resource;
    const struct resource *old;
    int32_t item;
    struct secret_author *author;
    struct diagnostics *diagnostics;
};

/* A secret as the change has it. */
struct submission {
    struct slice plain;
    struct slice owner;
    char origin[SECRET_FINGERPRINT_SIZE];
    bool is_stored; /* from an export, the history or a patched object */
    bool is_private_key;
};

static void report_problem(const struct settling *settling, const char *path,
                           const char *text)
{
    char object[96];

    snprintf(object, sizeof object, "%s/%.*s", kind_name(settling->resource->kind),
             SLICE_ARG(settling->resource->name));
    struct problem place = {.item = settling->item,
                            .path = slice_from_string(path),
                            .object = slice_from_string(object)};
    diagnostics_add(settling->diagnostics, &place, "bad_content", "%s %s: %s", object, path,
                    text);
}

/* Whether the stored text may be kept if the content is equal. If that were always allowed,
 * an operator could test guesses with a dry run, which reports "unchanged". A text without
 * an origin is always compared: nothing else shows that a file in git still matches it. */
static bool may_keep(const struct settling *settling, const struct submission *given,
                     struct slice stored)
{
    const struct slice operator_name = settling->author->operator_name;
    char origin[SECRET_FINGERPRINT_SIZE];

    if (given->is_stored || given->is_private_key)
        return true;
    if (operator_name.size ==
        0) /* an admin hands a secret over by sealing it for an operator */
        return given->owner.size == 0 || !settling->author->stores_owners ||
               slice_equal(given->owner, secret_owner(stored));
    if (!secret_has_origin(stored))
        return true;
    secret_origin(stored, origin);
    return slice_equal(secret_owner(stored), operator_name) ||
           strcmp(origin, given->origin) == 0;
}

/* Keeps the stored text if its content is equal, and sets *ret_is_kept. */
static void keep_same(const struct settling *settling, const char *path,
                      const struct submission *given, struct blob *blob, bool *ret_is_kept)
{
    const struct blob *old = blob_before(settling->old, path, BLOB_SEALED);
    struct buffer before;
    char place[256];
    struct error err;
    bool is_old = false;

    *ret_is_kept = false;
    if (old == NULL || !may_keep(settling, given, old->value))
        return;
    buffer_init(&before, SECRET_MAX);
    if (secret_open(settling->keys, secret_location(settling->resource, path, place),
                    old->value, &before, &is_old, &err) == GW_OK &&
        slice_equal(buffer_slice(&before), given->plain) &&
        !(is_old && settling->author->is_rotation)) {
        struct slice copy = resource_copy_text(settling->resource, old->value);
        *ret_is_kept = copy.data != NULL;
        if (*ret_is_kept)
            *blob = (struct blob){.form = BLOB_SEALED, .value = copy};
    }
    buffer_wipe(&before);
}

static void store(const struct settling *settling, const char *path,
                  const struct submission *given, struct blob *blob)
{
    struct buffer text;
    char place[256];
    struct error err;

    buffer_init(&text, 0);
    const struct seal_key *key = &settling->keys->key;
    const struct slice at = secret_location(settling->resource, path, place);
    const enum result result =
        settling->author->stores_owners && !given->is_private_key
            ? secret_store_owned(key, at, given->origin, given->owner, given->plain, &text,
                                 &err)
            : secret_store(key, at, given->plain, &text, &err);
    if (result == GW_OK) {
        struct slice copy = resource_copy_text(settling->resource, buffer_slice(&text));
        if (copy.data == NULL)
            error_set(&err, GW_NO_MEMORY, "out of memory");
        else
            *blob = (struct blob){.form = BLOB_SEALED, .value = copy};
        if (copy.data == NULL)
            report_problem(settling, path, "out of memory");
    } else {
        report_problem(settling, path, err.text);
    }
    buffer_deinit(&text);
}

static bool check_key(const struct settling *settling, const char *path, struct slice plain)
{
    const struct certificate_spec *spec = settling->resource->certificate;
    struct chain chain = {{NULL}, 0};
    struct error err = ERROR_NONE;
    EVP_PKEY *key = NULL;

    if (key_from_pem(plain, &key, &err) == GW_OK && spec->chain.form == BLOB_INLINE &&
        chain_from_pem(spec->chain.value, &chain, &err) == GW_OK &&
        !certificate_key_matches(chain.items[0], key))
        error_set(&err, GW_INVALID, "the key does not match the chain's first certificate");
    chain_deinit(&chain);
    key_free(key);
    if (err.code != GW_OK)
        report_problem(settling, path, err.text);
    return err.code == GW_OK;
}

static bool check_content(const struct settling *settling, const char *path,
                          const struct field *field, struct slice plain)
{
    char text[96];
    size_t count, wrong;

    if (field->type == FIELD_SECRET)
        return settling->resource->kind != KIND_CERTIFICATE ||
               check_key(settling, path, plain);
    if (strcmp(field->name, "denyList") == 0 &&
        (wrong = cidr_lines(plain, NULL, &count)) != 0)
        snprintf(text, sizeof text, "line %zu is neither an address nor a prefix", wrong);
    else if (field->check != NULL && !field->check(plain))
        snprintf(text, sizeof text, "it is not %s", field->expected);
    else
        return true;
    report_problem(settling, path, text);
    return false;
}

static bool is_header_value(struct slice plain)
{
    struct buffer text;
    struct slice value;

    buffer_init(&text, 0);
    const bool is_valid = secret_header_value(plain, &text, &value);
    buffer_wipe(&text);
    return is_valid;
}

/* A header that was stored before is not checked again, so that it can be restored. */
static void seal(const struct settling *settling, const char *path,
                 const struct field *field, const struct submission *given,
                 struct blob *blob)
{
    const bool is_header = field == &schema_secret_value || field->shape == FIELD_MAP;
    struct secret_author *author = settling->author;
    bool is_kept = false;

    keep_same(settling, path, given, blob, &is_kept);
    if (!is_kept && is_header && !given->is_stored && !is_header_value(given->plain))
        report_problem(settling, path, SECRET_HEADER_EXPECTED);
    if (!is_kept)
        store(settling, path, given, blob);
    if (author->operator_name.size > 0 &&
        slice_equal(given->owner, author->operator_name) &&
        !table_put(&author->supplied, blob->value, author))
        report_problem(settling, path, "out of memory");
}

static void settle(void *context, const char *path, const struct field *field,
                   struct blob *blob)
{
    const struct settling *settling = context;
    bool is_clear = field->type == FIELD_SECRET && blob->form == BLOB_INLINE;
    bool is_old = false;
    struct buffer plain;
    struct error err = ERROR_NONE;
    char place[256];

    if (blob->form != BLOB_SEALED && !is_clear)
        return;
    buffer_init(&plain, SECRET_MAX);
    if (is_clear) {
        union {
            const char *in;
            char *out;
        } bytes = {blob->value.data};
        buffer_append_slice(&plain, blob->value);
        random_wipe(bytes.out, blob->value.size);
        blob->value = SLICE("");
        if (plain.failed)
            error_set(&err, GW_INVALID, "the secret is larger than 64 KiB");
    } else {
        secret_open(settling->keys, secret_location(settling->resource, path, place),
                    blob->value, &plain, &is_old, &err);
    }
    if (err.code != GW_OK) {
        /* An unchanged secret that no key decrypts does not block the rest of the
         * change. */
        if (!secrets_is_unchanged(settling->old, path, blob))
            report_problem(settling, path, err.text);
    } else if (check_content(settling, path, field, buffer_slice(&plain))) {
        struct submission given = {
            .plain = buffer_slice(&plain),
            .owner = is_clear ? settling->author->operator_name : secret_owner(blob->value),
            .is_stored = secret_is_stored(blob->value),
            .is_private_key = field->type == FIELD_SECRET &&
                              settling->resource->kind == KIND_CERTIFICATE};
        secret_origin(blob->value, given.origin);
        seal(settling, path, field, &given, blob);
    }
    buffer_wipe(&plain);
}

void secrets_seal_change(const struct secret_keys *keys, struct change *change,
                         const struct catalog *before, struct secret_author *author,
                         struct diagnostics *diagnostics)
{
    for (size_t i = 0; i < change->count; i++) {
        struct change_item *item = &change->items[i];
        if (item->resource == NULL || !kind_has_secrets(item->kind))
            continue;
        struct settling settling = {.keys = keys,
                                    .resource = item->resource,
                                    .old = catalog_get(before, item->kind, item->name),
                                    .item = item->place,
                                    .author = author,
                                    .diagnostics = diagnostics};
        secrets_each(item->resource, settle, &settling);
    }
}

/* --- rotation ------------------------------------------------------------- */

struct looking {
    const struct secret_keys *keys;
    const struct resource *resource;
    bool is_old;
};

static void look(void *context, const char *path, const struct field *field,
                 struct blob *blob)
{
    struct looking *looking = context;
    struct buffer plain;
    struct error err;
    char place[256];
    bool is_old = false;

    (void)field;
    if (blob->form != BLOB_SEALED)
        return;
    buffer_init(&plain, SECRET_MAX);
    if (secret_open(looking->keys, secret_location(looking->resource, path, place),
                    blob->value, &plain, &is_old, &err) == GW_OK)
        looking->is_old |= is_old;
    buffer_wipe(&plain);
}

bool secrets_of_are_old(const struct secret_keys *keys, const struct resource *resource)
{
    struct looking looking = {.keys = keys, .resource = resource};

    secrets_each(resource, look, &looking);
    return looking.is_old;
}

bool secrets_are_old(const struct secret_keys *keys, const struct catalog *catalog)
{
    const struct resource *resource;
    bool is_old = false;

    for (int kind = 0; kind < KIND_COUNT; kind++) {
        if (!kind_has_secrets((enum kind)kind))
            continue;
        catalog_each(catalog, kind, resource)
        {
            is_old = is_old || secrets_of_are_old(keys, resource);
        }
    }
    return is_old;
}
