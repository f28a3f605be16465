/* Labels are free text, so a mistyped term would be a valid one that no label equals.
 * Negated, it would match every object, and --prune would delete them. */
#include "model/catalog/selector.h"

#define SHOWN_MAX 80
#define FORM      "expected name=value, name!=value, name or !name, joined by commas"

enum term_type { TERM_EQUAL, TERM_DIFFERENT, TERM_PRESENT, TERM_ABSENT };

struct term {
    enum term_type type;
    struct slice name, value;
};

static bool next_term(struct slice *rest, struct term *ret_term)
{
    struct slice text;

    if (rest->size == 0 || !slice_next(rest, ',', &text))
        return false;
    text = slice_trim(text);
    const size_t sign = slice_find_byte(text, '=');
    if (sign == SIZE_MAX) {
        const bool is_negated = slice_starts_with(text, SLICE("!"));
        *ret_term = (struct term){is_negated ? TERM_ABSENT : TERM_PRESENT,
                                  slice_trim(slice_from(text, is_negated)), SLICE("")};
        return true;
    }
    const bool is_negated = sign > 0 && text.data[sign - 1] == '!';
    const struct slice value = slice_from(text, sign + 1);
    *ret_term =
        (struct term){is_negated ? TERM_DIFFERENT : TERM_EQUAL,
                      slice_trim(slice_sub(text, 0, sign - is_negated)),
                      slice_trim(slice_from(value, slice_starts_with(value, SLICE("="))))};
    return true;
}

static bool has(struct slice text, const char *part)
{
    return slice_find(text, slice_from_string(part)) != SIZE_MAX;
}

static bool has_any(struct slice text, const char *bytes)
{
    for (; *bytes != '\0'; bytes++)
        if (slice_find_byte(text, *bytes) != SIZE_MAX)
            return true;
    return false;
}

/* Control characters, the no-break space, and U+2000 to U+203F: typographic quotes, dashes
 * and spaces. */
static bool has_lookalike(struct slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if ((unsigned char)text.data[i] < ' ')
            return true;
    return has(text, "\xc2\xa0") || has(text, "\xe2\x80");
}

/* Each find_*_mistake() returns the cause, or NULL. */
static const char *find_text_mistake(struct slice text)
{
    if (has_any(text, "\"`\\") || slice_starts_with(text, SLICE("'")) ||
        slice_ends_with(text, SLICE("'")))
        return "write names and values without quotes or backslashes";
    if (has_lookalike(text))
        return "it has a control character, or a typographic quote, dash or space";
    if (has_any(text, "()[]{}|"))
        return "sets and alternatives are not supported; use one selector for each value";
    if (has_any(text, "*?^") || slice_starts_with(text, SLICE("~")))
        return "patterns are not supported";
    if (has_any(text, "$"))
        return "it has a variable that was not replaced";
    if (has_any(text, "=!<>&;"))
        return "a term has an unknown operator, or a comma is missing";
    if (slice_starts_with(text, SLICE("+")))
        return "a '+' is not a space";
    return NULL;
}

static const char *find_term_mistake(const struct term *term)
{
    const char *mistake = find_text_mistake(term->name);

    if (mistake == NULL)
        mistake = find_text_mistake(term->value);
    if (mistake != NULL)
        return mistake;
    if (term->name.size == 0)
        return "a term has no label name";
    if (has_any(term->name, " +%"))
        return "a label name has a space, '+' or '%'";
    if (term->type == TERM_DIFFERENT && term->value.size == 0)
        return "the value after '!=' is empty";
    if ((term->type == TERM_DIFFERENT && has_any(term->value, " ")) ||
        has(term->value, " or ") || has(term->value, " and "))
        return "a value has a space, or a comma is missing";
    if (term->type != TERM_EQUAL && term->type != TERM_DIFFERENT &&
        has_any(term->name, ":"))
        return "':' is not an operator";
    return NULL;
}

static bool is_contradicted(const struct term *term, struct slice rest)
{
    struct term other;

    while (term->type == TERM_EQUAL && next_term(&rest, &other))
        if (other.type == TERM_EQUAL && slice_equal(other.name, term->name) &&
            !slice_equal(other.value, term->value))
            return true;
    return false;
}

enum result selector_check(struct slice selector, struct error *err)
{
    struct slice rest = slice_trim(selector);
    const char *mistake = NULL;
    struct term term;

    if (rest.size == 0 || slice_ends_with(rest, SLICE(",")))
        mistake = "a term is empty";
    while (mistake == NULL && next_term(&rest, &term)) {
        mistake = find_term_mistake(&term);
        if (mistake == NULL && is_contradicted(&term, rest))
            mistake = "all terms must hold, and a label cannot have two values";
    }
    if (mistake == NULL)
        return GW_OK;
    return error_set(err, GW_MALFORMED, "invalid selector '%.*s': %s; " FORM,
                     SLICE_ARG(slice_sub(selector, 0, SHOWN_MAX)), mistake);
}

bool selector_matches_labels(struct slice selector, const struct pair *labels, size_t count)
{
    struct term term;

    while (next_term(&selector, &term)) {
        const bool compares = term.type == TERM_EQUAL || term.type == TERM_DIFFERENT;
        bool is_found = false;
        for (size_t i = 0; i < count && !is_found; i++)
            is_found = slice_equal(labels[i].name, term.name) &&
                       (!compares || slice_equal(labels[i].value, term.value));
        if (is_found != (term.type == TERM_EQUAL || term.type == TERM_PRESENT))
            return false;
    }
    return true;
}

bool selector_matches(struct slice selector, const struct resource *resource)
{
    return selector_matches_labels(selector, resource->labels.items,
                                   resource->labels.count);
}
