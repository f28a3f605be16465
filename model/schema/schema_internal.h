/* Helpers for code that walks the schema tables. Private to model/. */
#ifndef GW_MODEL_SCHEMA_SCHEMA_INTERNAL_H
#define GW_MODEL_SCHEMA_SCHEMA_INTERNAL_H

#include "model/schema/schema.h"

#define ITEM_LABEL_SIZE 128

/* Decodes one field's scalar, list or map into `slot`. */
bool decode_field(struct decode *decode, const struct field *field,
                  const struct value *value, void *slot);
/* Writes the label of a list item, such as "endpoint cart-us-1", or an empty string. */
void item_label(const struct field *field, const void *item, char *label);
/* Decodes a VALUE_SCALAR into `slot`. */
bool decode_scalar(struct decode *decode, const struct field *field,
                   const struct value *value, void *slot);

/* These track the decoder's current path. Each push returns the length to pass to pop. */
size_t decode_path_push(struct decode *decode, const char *separator, struct slice name);
size_t decode_path_index(struct decode *decode, size_t index);
void decode_path_pop(struct decode *decode, size_t before);
/* "Service/cart endpoint cart-us-1: address" or "Route/x spec.timeout". */
#define WHERE_SIZE 512
void decode_where(const struct decode *decode, char *out, size_t size);
struct problem decode_place(const struct decode *decode, const struct value *value,
                            bool at_key);
/* Reports "WHERE: TEXT" at the current value, or at its key. Always returns false. */
bool decode_report(struct decode *decode, const struct value *value, bool at_key,
                   const char *code, const char *hint, const char *format, ...)
    __attribute__((format(printf, 6, 7)));
/* Reports a warning at the entry `key` of `value`. */
void decode_warning(struct decode *decode, const struct value *value, const char *key,
                    const char *code, const char *text);
/* Writes "did you mean 'NAME'?" to `out` and returns it. Returns NULL if `name` is NULL. */
const char *decode_suggestion(const char *name, char *out, size_t size);
/* Describes the values that the field's type accepts: "a duration such as ...". */
const char *decode_wanted(const struct field *field);
/* Outside templates "$${" is a literal "${". */
struct slice decode_unescape(struct arena *arena, struct slice text);
/* Reports each unknown variable. */
bool decode_check_template(struct decode *decode, const struct value *value);
struct slice decode_lower(struct arena *arena, struct slice text);

/* Appends " MIN to MAX." if the field has bounds. */
void field_bounds_print(const struct field *field, struct buffer *out);

/* Whether `word` is in the space-separated list `words`. */
bool has_word(const char *words, struct slice word);
/* The i-th text of a choice, or NULL. */
const char *choice_text(const struct field *field, int index);
/* Returns the canonical text of a scalar that is not a number, bool or choice. It may be
 * written to `out`, which holds UNIT_TEXT_SIZE bytes. */
struct slice scalar_text(const struct field *field, const void *slot, char *out);

#endif
