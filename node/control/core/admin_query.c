/* Only the exact spelling of a name is honoured, and only values that every released
 * version reads the same way. A write is forwarded with its query string unchanged, and the
 * leader may run an older version. */
#include "node/control/core/admin_query.h"

#include <ctype.h>

#define SHOWN_MAX     64 /* bytes of a client's text in a message */
#define FOLDED_MAX    128
#define LONG_NAME_MIN 7 /* names of this length may be two edits away, shorter ones one */

#define SHOWN(text) SLICE_ARG(slice_sub(text, 0, SHOWN_MAX))

struct query_item {
    struct slice text, name, value;
};

static bool next_item(struct slice *rest, struct query_item *ret_item)
{
    if (!slice_next(rest, '&', &ret_item->text))
        return false;
    const size_t equals = slice_find_byte(ret_item->text, '=');
    ret_item->name = slice_sub(ret_item->text, 0, equals);
    ret_item->value =
        equals == SIZE_MAX ? SLICE("") : slice_from(ret_item->text, equals + 1);
    return true;
}

bool query_find(struct slice query, const char *name, struct slice *ret_value)
{
    struct query_item item;

    while (next_item(&query, &item)) {
        if (slice_equal(item.name, slice_from_string(name))) {
            *ret_value = item.value;
            return true;
        }
    }
    return false;
}

const struct query_parameter *
query_declared(const struct query_parameter *const *parameters, struct slice name)
{
    for (; parameters != NULL && *parameters != NULL; parameters++)
        if (slice_equal(name, slice_from_string((*parameters)->name)))
            return *parameters;
    return NULL;
}

/* Keeps the letters and digits of the percent-decoded text, in lower case. */
static struct slice fold(struct slice text, char out[FOLDED_MAX])
{
    size_t size = 0;

    for (size_t i = 0; i < text.size && size < FOLDED_MAX; i++) {
        uint8_t byte = (uint8_t)text.data[i], decoded;
        if (byte == '%' && slice_from_hex(slice_sub(text, i + 1, 2), &decoded, 1)) {
            byte = decoded;
            i += 2;
        }
        if (byte < 0x80 && isalnum(byte))
            out[size++] = (char)tolower(byte);
    }
    return slice_of(out, size);
}

static bool is_decodable(struct slice value)
{
    uint8_t byte;

    for (size_t i = 0; i < value.size; i++)
        if (value.data[i] == '%' &&
            (!slice_from_hex(slice_sub(value, i + 1, 2), &byte, 1) || byte == 0))
            return false;
    return true;
}

/* Older versions read every value but "false" and "0" as true, "False" and "no" too. */
static bool is_flag_off(struct slice value)
{
    return slice_equal(value, SLICE("false")) || slice_equal(value, SLICE("0"));
}

static bool is_flag_on(struct slice value)
{
    static const char *const words[] = {"", "true", "1", "yes", "on"};

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (slice_equal_nocase(value, slice_from_string(words[i])))
            return true;
    return false;
}

/* Also matches `dry`, `isDryRun`, `mode=dry-run` and `x=1;dryRun=true`. */
static bool resembles_dry_run(const struct query_item *item)
{
    char name_text[FOLDED_MAX], whole_text[FOLDED_MAX];
    const struct slice name = fold(item->name, name_text);

    return slice_starts_with(name, SLICE("dry")) ||
           slice_distance(name, SLICE("dryrun"), 2) != SIZE_MAX ||
           slice_find(fold(item->text, whole_text), SLICE("dryrun")) != SIZE_MAX;
}

static const char *find_near_miss(const struct query_rules *rules, struct slice name)
{
    char given_text[FOLDED_MAX], known_text[FOLDED_MAX];
    const struct slice given = fold(name, given_text);
    const char *nearest = NULL;
    size_t least = SIZE_MAX;

    for (size_t i = 0; rules->parameters != NULL && rules->parameters[i] != NULL; i++) {
        const char *candidate = rules->parameters[i]->name;
        const struct slice known = fold(slice_from_string(candidate), known_text);
        const size_t distance =
            slice_distance(given, known, known.size >= LONG_NAME_MIN ? 2 : 1);
        if (distance < least) {
            least = distance;
            nearest = candidate;
        }
    }
    return nearest;
}

static enum result check_known(const struct query_rules *rules, struct slice query,
                               const struct query_parameter *parameter, struct slice value,
                               struct error *err)
{
    struct slice first = value;

    if (!is_decodable(value))
        return error_set(err, GW_MALFORMED,
                         "invalid percent-encoding in the query parameter '%s': '%.*s'",
                         parameter->name, SHOWN(value));
    /* A list that ignores a selector is too long, and scripts delete what they list. */
    if (!rules->is_write && strcmp(parameter->name, "selector") != 0)
        return GW_OK;
    if (parameter->type == QUERY_FLAG && !is_flag_on(value) && !is_flag_off(value))
        return error_set(err, GW_MALFORMED,
                         "invalid value '%.*s' of the query parameter '%s': expected "
                         "%s=true or %s=false",
                         SHOWN(value), parameter->name, parameter->name, parameter->name);
    query_find(query, parameter->name, &first);
    if (parameter->type == QUERY_FLAG ? is_flag_on(first) != is_flag_on(value)
                                      : !slice_equal(first, value))
        return error_set(err, GW_MALFORMED,
                         "the query parameter '%s' is given twice, as '%.*s' and '%.*s'",
                         parameter->name, SHOWN(first), SHOWN(value));
    return GW_OK;
}

static enum result check_unknown(const struct query_rules *rules,
                                 const struct query_item *item,
                                 struct diagnostics *warnings, struct error *err)
{
    const char *meant = find_near_miss(rules, item->name);
    struct slice shown = item->name;

    if (resembles_dry_run(item)) {
        if (!resembles_dry_run(&(struct query_item){.text = shown, .name = shown}))
            shown = item->text;
        if (query_declared(rules->parameters, SLICE("dryRun")) != NULL)
            meant = "dryRun";
        else if (!slice_equal(item->name, SLICE("dryRun")) || !is_flag_off(item->value))
            return error_set(err, GW_MALFORMED, "unsupported query parameter '%.*s': %s",
                             SHOWN(shown),
                             rules->has_dry_run_in_body
                                 ? "for a dry run, put \"dryRun\": true in the request body"
                                 : "this operation has no dry run");
    }
    if (meant != NULL)
        return error_set(err, GW_MALFORMED,
                         "unknown query parameter '%.*s' (did you mean '%s'?)",
                         SHOWN(shown), meant);
    diagnostics_warn_once(warnings, &(struct problem){.is_warning = true}, item->name,
                          "unknown_parameter", "unknown query parameter '%.*s' was ignored",
                          SHOWN(item->name));
    return GW_OK;
}

/* The parameter that follows a ';' in `text`, as in "wait=all;dryRun=1". NULL if none. */
static const struct query_parameter *find_after_semicolon(const struct query_rules *rules,
                                                          struct slice text)
{
    const struct query_parameter *parameter = NULL;
    struct slice part;

    slice_next(&text, ';', &part);
    while (parameter == NULL && slice_next(&text, ';', &part))
        parameter = query_declared(rules->parameters,
                                   slice_sub(part, 0, slice_find_byte(part, '=')));
    return parameter;
}

enum result query_check(const struct query_rules *rules, struct slice query,
                        struct diagnostics *warnings, struct error *err)
{
    struct slice rest = query, unknown = {0}, strict;
    struct query_item item;

    while (next_item(&rest, &item)) {
        const struct query_parameter *parameter =
            query_declared(rules->parameters, item.name);
        const struct query_parameter *hidden =
            rules->is_write ? find_after_semicolon(rules, item.text) : NULL;
        enum result result = GW_OK;
        if (hidden != NULL) {
            result = error_set(err, GW_MALFORMED,
                               "invalid query '%.*s': write '&' before '%s', or %%3B for a "
                               "';' in a value",
                               SHOWN(item.text), hidden->name);
        } else if (parameter != NULL) {
            result = check_known(rules, query, parameter, item.value, err);
        } else if (rules->is_write && item.text.size != 0) {
            result = check_unknown(rules, &item, warnings, err);
            unknown = item.name;
        }
        if (result != GW_OK)
            return result;
    }
    if (unknown.data != NULL &&
        query_declared(rules->parameters, SLICE("strict")) != NULL &&
        query_find(query, "strict", &strict) && is_flag_on(strict))
        return error_set(err, GW_MALFORMED,
                         "unknown query parameter '%.*s': strict=true makes this an error",
                         SHOWN(unknown));
    return GW_OK;
}

void query_merge_warnings(struct buffer *out, struct slice body, struct slice warnings)
{
    /* Quotes inside JSON strings are escaped, so this can only match a key. */
    const struct slice key = SLICE(",\"warnings\":[");
    const size_t key_at = slice_find(body, key);

    if (key_at == SIZE_MAX) {
        buffer_append_slice(out, slice_sub(body, 0, body.size - 1));
        buffer_printf(out, "%s\"warnings\":%.*s}", body.size > 2 ? "," : "",
                      SLICE_ARG(warnings));
        return;
    }
    const struct slice rest = slice_from(body, key_at + key.size);
    buffer_append_slice(out, slice_sub(body, 0, key_at + key.size));
    buffer_append_slice(out, slice_sub(warnings, 1, warnings.size - 2));
    if (!slice_starts_with(rest, SLICE("]")))
        buffer_append_byte(out, ',');
    buffer_append_slice(out, rest);
}
