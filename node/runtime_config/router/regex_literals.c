/* A literal is a run of characters outside all groups, none of which has a quantifier. A
 * wrong literal would hide a route, so only listed syntax is accepted: a regex with any
 * other has no literals. Literals after a repeated group are left out, so that a request
 * which makes that group reach a limit is still rejected. */
#include "node/runtime_config/router/regex_literals.h"

#include "model/formats/regex_token.h"

static bool is_one_of(char byte, const char *set)
{
    return byte != '\0' && strchr(set, byte) != NULL;
}

static size_t skip_set(struct slice text, size_t at, const char *set)
{
    while (at < text.size && is_one_of(text.data[at], set))
        at++;
    return at;
}

/* Whether PCRE2 certainly ends the class where the scanner did. */
static bool is_known_class(struct slice text)
{
    for (size_t at = 1; at + 1 < text.size; at++) {
        if (text.data[at] == '\\') {
            if (is_one_of(text.data[++at], "QEcpPN"))
                return false;
        } else if (slice_starts_with(slice_from(text, at), SLICE("[:"))) {
            at = skip_set(text, at + 2, "^abcdefghijklmnopqrstuvwxyz");
            if (!slice_starts_with(slice_from(text, at++), SLICE(":]")))
                return false;
        }
    }
    return true;
}

/* (?m) changes what '^' means, and (?x) what white space and '#' mean. */
static bool is_known(const struct regex_token *token, struct slice rest)
{
    const struct slice text = token->text;

    switch (token->type) {
    case REGEX_LITERAL:
        return token->is_quoted || text.data[0] != '{';
    case REGEX_CLASS:
        return is_known_class(text);
    case REGEX_OPEN:
        return text.size == 1 ||
               (skip_set(text, 2, "insJU-") == text.size && rest.size > 0 &&
                (is_one_of(rest.data[0], ":=!<>") || slice_starts_with(rest, SLICE("P<"))));
    case REGEX_SETTING:
        return slice_starts_with(text, SLICE("(?")) &&
               skip_set(text, 2, "insJU-") == text.size - 1;
    case REGEX_OTHER:
        return text.size == 1 || (text.size == 2 && is_one_of(text.data[1], "dDwWsSbBAzZ"));
    default:
        return true;
    }
}

static void end_run(struct regex_literals *literals, struct regex_literal *run)
{
    if (run->size > 0 && literals->is_simple && literals->count < REGEX_LITERALS_MAX)
        literals->items[literals->count++] = *run;
    run->size = 0;
    run->is_at_start = false;
}

/* False: the regex has unknown syntax, or alternatives outside all groups. */
static bool scan(struct slice regex, struct regex_literals *literals)
{
    struct regex_scanner scanner = {.rest = regex};
    struct regex_literal run = {.size = 0};
    enum regex_token_type previous = REGEX_SETTING;
    struct regex_token token;
    size_t size_before = 0; /* of the run, before the previous token */
    bool is_first = true;
    int depth = 0;

    for (; (token = regex_token_next(&scanner)).type != REGEX_END; previous = token.type) {
        if (!is_known(&token, scanner.rest) || (token.type == REGEX_BAR && depth == 0) ||
            (token.type == REGEX_QUANTIFIER && previous == REGEX_SETTING))
            return false;
        if (token.type == REGEX_SETTING)
            continue;
        depth += (token.type == REGEX_OPEN) - (token.type == REGEX_CLOSE);
        if (token.type == REGEX_LITERAL && depth == 0) {
            if (run.size + token.byte_count > sizeof run.text)
                end_run(literals, &run);
            size_before = run.size;
            for (size_t i = 0; i < token.byte_count; i++)
                run.text[run.size++] = regex_literals_fold(token.bytes[i]);
        } else {
            if (token.type == REGEX_QUANTIFIER && run.size > 0)
                run.size = size_before;
            end_run(literals, &run);
            if (token.type == REGEX_QUANTIFIER && previous == REGEX_CLOSE &&
                token.text.data[0] != '?')
                literals->is_simple = false;
            run.is_at_start = is_first && (slice_equal(token.text, SLICE("^")) ||
                                           slice_equal(token.text, SLICE("\\A")));
        }
        is_first = false;
    }
    end_run(literals, &run);
    return depth == 0;
}

void regex_literals_find(struct slice regex, struct regex_literals *ret_literals)
{
    ret_literals->count = 0;
    ret_literals->is_simple = true;
    /* Verbs such as (*ACCEPT) and (*UTF) change what the rest means. */
    if (slice_find(regex, SLICE("(*")) != SIZE_MAX || !scan(regex, ret_literals)) {
        ret_literals->count = 0;
        ret_literals->is_simple = false;
    }
}
