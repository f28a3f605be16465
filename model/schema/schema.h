/* Schema tables: one constant table of fields per struct, and the functions that walk
 * them.
 *
 * Each kind is described once, in model/kinds: the number, name, type, offset, default,
 * bounds and help of every field. Decoding, validation, JSON, msgpack, help and the
 * reference all derive from that. Any thread may walk the tables.
 *
 * Every struct begins with `uint64_t set`, in which bit n says that field number n was
 * given. An unset field holds its default or its absent value (model/formats/types.h),
 * so a reader needs `set` only where "absent" and "default" differ in meaning. */
#ifndef GW_MODEL_SCHEMA_SCHEMA_H
#define GW_MODEL_SCHEMA_SCHEMA_H

#include "base/json_write.h"
#include "model/formats/types.h"
#include "model/schema/kind.h"
#include "model/value/diagnostics.h"
#include "model/value/value.h"

enum field_type {
    FIELD_BOOL,     /* bool */
    FIELD_NUMBER,   /* int64_t */
    FIELD_DURATION, /* uint64_t, milliseconds */
    FIELD_SIZE,     /* uint64_t, bytes */
    FIELD_RATE,     /* struct rate */
    FIELD_SHARE,    /* uint32_t, hundredths of a percent */
    FIELD_STATUS,   /* uint16_t */
    FIELD_CIDR,     /* struct cidr */
    FIELD_PORT,     /* uint16_t */
    FIELD_CHOICE,   /* int: index in `values` */
    /* The types from here to FIELD_REF are stored as struct slice. */
    FIELD_STRING,
    FIELD_HOST,    /* lower case */
    FIELD_PATTERN, /* a host, or "*.suffix"; lower case */
    FIELD_ADDRESS, /* host:port */
    FIELD_BIND,    /* address:port, the address may be left out */
    FIELD_URL,
    FIELD_TIME,     /* RFC 3339, kept as text */
    FIELD_REGEX,    /* a valid PCRE2 pattern */
    FIELD_PATH,     /* begins with '/' */
    FIELD_TOKEN,    /* RFC 9110 token: header, cookie name */
    FIELD_HEADER,   /* a token in lower case */
    FIELD_METHOD,   /* a token in upper case */
    FIELD_TEMPLATE, /* may hold ${variables} of the request */
    FIELD_REF,      /* name of an object of kind `ref` */
    FIELD_BLOB,     /* struct blob */
    FIELD_SECRET,   /* struct blob */
    FIELD_STRUCT,   /* embedded struct: defaults apply when it is left out */
    FIELD_SECTION,  /* pointer to a struct: NULL when it is left out */
    FIELD_INLINE,   /* pointer to a struct whose fields are written in its parent; it
                       points to schema_usual() if none of them is given */
    FIELD_RESERVED, /* not implemented; using it is an error */
};

enum field_shape {
    FIELD_ONE,
    FIELD_LIST, /* ARRAY(item) */
    FIELD_MAP,  /* ARRAY(struct pair), or of struct secret_pair */
};

/* What an empty value means. The last three are for fields where it would weaken a check:
 * they reject null, and an environment variable that expands to nothing. */
enum field_empty {
    EMPTY_ALLOWED,  /* null is the same as leaving the field out */
    EMPTY_ENABLES,  /* of a section: null is the same as {} */
    EMPTY_NOT_NULL, /* [], {} and "" are explicit, and accepted */
    EMPTY_WARNS,    /* [] and "" get a warning */
    EMPTY_REJECTED, /* [], {}, "" and a list item "" are errors */
};

struct schema;

struct field {
    const char *name;
    uint8_t number; /* 1 to 63; the key in msgpack, so it never changes */
    uint8_t type;   /* enum field_type */
    uint8_t shape;  /* enum field_shape */
    uint8_t ref;    /* enum kind, of a FIELD_REF */
    uint32_t offset;
    uint32_t item_size;  /* of a list's items */
    const char *initial; /* the default, as YAML; NULL: none */
    int64_t min, max;    /* bounds of numbers, durations, sizes, shares; both 0: none */
    const char *const *values;   /* of a FIELD_CHOICE, or allowed strings; ends with NULL */
    const struct schema *schema; /* of structs */
    const char *required_unless; /* required if this sibling field is absent */
    bool required;
    bool is_binary;     /* content: a DER file is converted to base64 */
    bool has_variables; /* content: {inline} is a template; files are escaped */
    bool takes_secrets; /* string map: a value may be a secret instead */
    uint8_t empty;      /* enum field_empty */
    /* Turns another spelling of a text into the stored one, before it is checked. */
    struct slice (*convert)(struct arena *arena, struct slice text);
    const char *reserved;                  /* reserved values, separated by spaces */
    bool (*check)(struct slice text);      /* extra check of a string or of content */
    const char *expected;                  /* describes what `check` accepts */
    bool (*check_name)(struct slice name); /* checks a map's keys, in lower case */
    uint8_t format; /* the stored format that introduced the field; 0: every format */
    /* The stored format that a value needs, where only some values are new. `value` points
     * to the field's member, or to one item of a list. */
    uint64_t (*value_format)(const void *value);
    const char *help;
};

struct decode;

struct schema_blank { /* an object with every default, made on first use */
    void *image;      /* atomic */
};

struct schema {
    const char *name; /* for help: "Route", "retry" */
    const char *noun; /* of a list's items in messages: "endpoint"; else NULL */
    size_t size;
    const struct field *fields; /* the last has no name */
    bool one_of;                /* exactly one field must be set */
    const char *help;
    struct schema_blank *blank;
    /* Checks that involve several fields. Reports with decode_error(). */
    void (*check)(struct decode *decode, const void *object, const struct value *value);
};

/* Describes a secret that is a value in a map with `takes_secrets`. */
extern const struct field schema_secret_value;

/* Whether the field with this number was given. `object` begins with `set`. */
static inline bool field_is_set(const void *object, unsigned number)
{
    uint64_t set;
    memcpy(&set, object, sizeof set);
    return set >> number & 1;
}

/* The struct that the member of a FIELD_INLINE points to. */
static inline void *field_inline(const void *slot)
{
    return *(void *const *)slot;
}

/* --- from a document ------------------------------------------------------ */

struct decode {
    struct arena *arena;             /* owns what the decoded struct points to */
    struct diagnostics *diagnostics; /* collects errors and warnings */
    struct slice file;
    struct slice object; /* "Route/catalog" */
    int32_t item;        /* as in struct problem */
    char path[512];      /* of the current value: "spec.match" */
    size_t path_size;
    char label[128];   /* of the current list item, "endpoint cart-us-1", or empty */
    size_t label_path; /* bytes of `path` that lead to that item */
    bool quiet;        /* no warnings */
    size_t holes;      /* number of fields that are unknown because of an error */
};

#define LIST_ITEMS_MAX 100000 /* of one list or map */

/* Fills `object` (schema->size bytes) from `value` and the defaults. Returns false if
 * there were errors. `object` then holds what could be decoded: its references can be
 * checked, and if `holes` is 0 it can be compared with other objects. */
bool schema_decode(struct decode *decode, const struct schema *schema,
                   const struct value *value, void *object);
/* For schema->check: reports an error at the entry `key` of `value`, or at `value`
 * itself. */
void decode_error(struct decode *decode, const struct value *value, const char *key,
                  const char *code, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
/* Fills `object` (schema->size bytes) with the defaults. */
void schema_defaults(const struct schema *schema, void *object);
/* Returns a shared, constant object that holds the defaults. */
const void *schema_usual(const struct schema *schema);

/* --- to JSON and msgpack --------------------------------------------------- */

/* Writes the fields that are set as JSON, with units in canonical form. With `effective`,
 * it also writes defaults. A secret in clear text is written as "(secret)". A sealed secret
 * is written as it is stored. */
void schema_emit(struct json_writer *writer, const struct schema *schema,
                 const void *object, bool effective);
/* Writes text that is not a template, escaping a literal "${" as "$${". */
void schema_emit_text(struct json_writer *writer, struct slice text);
/* One field's value, as schema_emit prints it. */
void schema_emit_field(struct json_writer *writer, const struct field *field,
                       const void *object, bool effective);
/* Writes the fields that are set as msgpack. Equal objects give equal bytes. */
void schema_pack(struct buffer *out, const struct schema *schema, const void *object);
/* The reverse of schema_pack(). Unknown field numbers, which come from a newer version,
 * are skipped and counted. Strings are copied into `arena`. */
enum result schema_unpack(struct arena *arena, const struct schema *schema,
                          struct slice bytes, void *object, size_t *ret_unknown,
                          struct error *err);
bool schema_equal(const struct schema *schema, const void *a, const void *b);

/* --- walking ---------------------------------------------------------------- */

/* Calls `visit` for every reference that is set, with its path. */
typedef void (*reference_fn)(void *context, const char *path, const char *label,
                             enum kind kind, struct slice name);
void schema_references(const struct schema *schema, const void *object, const char *path,
                       reference_fn visit, void *context);
/* Calls `visit` for all content and secrets that are set, which it may change. */
typedef void (*blob_fn)(void *context, const char *path, const struct field *field,
                        struct blob *blob);
void schema_blobs(const struct schema *schema, void *object, const char *path,
                  blob_fn visit, void *context);
/* Calls `visit` for every field that is set and needs a stored format above `format`. */
typedef void (*format_fn)(void *context, const char *path, uint64_t needed);
void schema_newer_fields(const struct schema *schema, const void *object, const char *path,
                         uint64_t format, format_fn visit, void *context);
/* Finds a field by name, also in inline structs. If `object` is not NULL, *object is
 * advanced to the struct that holds the field. */
const struct field *schema_field(const struct schema *schema, struct slice name,
                                 const void **object);
/* Writes the text of `gwctl schema` for the fields below `path` ("match.path", or
 * empty). Returns GW_NOT_FOUND for an unknown field. */
enum result schema_describe(const struct schema *schema, struct slice path,
                            struct buffer *out, struct error *err);
/* Appends the field's type as help shows it: "dur", "[host]", "http|tcp". */
void field_type_print(const struct field *field, struct buffer *out);

#endif
