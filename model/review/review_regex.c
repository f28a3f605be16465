/* Review of a regex that is matched against the normal form of paths. A flaw is an error if
 * every match needs the flawed part, and a warning if the regex can match without it. */
#define PCRE2_CODE_UNIT_WIDTH 8
#include "model/review/review_match.h"

#include "http/fields.h"
#include "http/path_reading.h"
#include "model/formats/match_form.h"
#include "model/formats/regex_token.h"

#include <pcre2.h>

struct flaw {
    const char *cause; /* NULL: none */
    const char *hint;
    bool is_fatal;
};

static const struct {
    const char *text, *cause, *hint;
} impossible[] = {
    {"?", "a path ends before '?'", "match parameters with a Route's match.query"},
    {"#", "clients do not send '#' and what follows it", "a literal '#' is %23"},
    {"://", "it is matched against the path alone, with repeated slashes merged",
     "leave out the scheme and the host; a URL inside a path has ':/'"},
    {"//", "repeated slashes are merged before matching", "write a single slash"},
    {"/./", "dot segments are resolved before matching", "remove the dot segment"},
    {"/../", "dot segments are resolved before matching", "remove the dot segment"},
};

static bool has_non_ascii(struct slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if ((unsigned char)text.data[i] >= 0x80 ||
            (slice_starts_with(slice_from(text, i), SLICE("\\x")) && i + 2 < text.size &&
             strchr("89abcdefABCDEF{", text.data[i + 2]) != NULL))
            return true;
    return false;
}

static bool has_escape(struct slice text, const char *letters)
{
    for (size_t i = 0; i + 1 < text.size; i++)
        if (text.data[i] == '\\' && strchr(letters, text.data[++i]) != NULL)
            return true;
    return false;
}

/* Classes and escapes such as \s see one byte of "%C3%BC" at a time. */
static struct flaw find_class_flaw(struct slice text)
{
    const bool allows_escapes =
        slice_starts_with(text, SLICE("[^")) || slice_find_byte(text, '%') != SIZE_MAX;

    if (has_non_ascii(text) || (has_escape(text, "p") && !allows_escapes))
        return (struct flaw){.cause = "non-ASCII characters are percent-encoded in a path, "
                                      "so a character class does not match them",
                             .hint = "write alternatives such as (?:ä|ö), or [^/]+"};
    if (!allows_escapes &&
        (slice_find_byte(text, ' ') != SIZE_MAX || has_escape(text, "sh")))
        return (struct flaw){.cause = "a space is %20 in a path, so a character class does "
                                      "not match it",
                             .hint = "write %20 outside the class, as in (?:[a-z]|%20)"};
    return (struct flaw){.cause = NULL};
}

/* A class such as [?] or [?&], which is meant for a query. `scanner` stands after it. */
static struct flaw find_query_class_flaw(struct slice text, struct regex_scanner scanner)
{
    const struct slice members = slice_sub(text, 1, text.size - 2);
    const bool has_mark = slice_find_byte(members, '?') != SIZE_MAX;

    for (size_t i = 0; i < members.size; i++)
        if (strchr("?#&\\", members.data[i]) == NULL)
            return find_class_flaw(text);
    if (!has_mark && slice_find_byte(members, '#') == SIZE_MAX)
        return find_class_flaw(text);
    const size_t row = has_mark ? 0 : 1;
    return (struct flaw){impossible[row].cause, impossible[row].hint,
                         slice_find_byte(members, '&') == SIZE_MAX &&
                             slice_find(members, SLICE("\\\\")) == SIZE_MAX &&
                             !regex_token_is_optional(scanner)};
}

/* Whether the literals from `scanner` on spell `text`, and none of them is optional. */
static bool spells(struct regex_scanner scanner, const char *text)
{
    for (; *text != '\0'; text++) {
        const struct regex_token token = regex_token_next(&scanner);
        if (token.type != REGEX_LITERAL || token.bytes[0] != *text)
            return false;
    }
    return !regex_token_is_optional(scanner);
}

/* `scanner` stands before a literal. */
static struct flaw find_literal_flaw(struct regex_scanner scanner)
{
    for (size_t i = 0; i < sizeof impossible / sizeof *impossible; i++)
        if (spells(scanner, impossible[i].text))
            return (struct flaw){impossible[i].cause, impossible[i].hint, true};
    const int byte =
        regex_token_next(&scanner).bytes[0] == '%' ? regex_token_read_escape(&scanner) : -1;
    if (byte > 0 && fields_is((char)byte, FIELDS_UNRESERVED))
        return (struct flaw){
            "escapes of letters, digits and -._~ are decoded before matching",
            "write the character itself", !regex_token_is_optional(scanner)};
    return (struct flaw){.cause = NULL};
}

static bool is_start_anchor(const struct regex_token *token)
{
    return token->type == REGEX_OTHER &&
           (slice_equal(token->text, SLICE("^")) || slice_equal(token->text, SLICE("\\A")));
}

/* `scanner` stands after '^'. */
static struct flaw find_start_flaw(struct regex_scanner scanner)
{
    const struct regex_token first = regex_token_next(&scanner);
    const bool is_end = first.type == REGEX_OTHER && first.text.data[0] == '$';

    if (is_end || (first.type == REGEX_LITERAL && first.bytes[0] != '/' &&
                   !regex_token_is_optional(scanner)))
        return (struct flaw){"it is matched against the path alone, which starts with '/'",
                             "start it with ^/", true};
    return (struct flaw){.cause = NULL};
}

static struct flaw find_flaw(struct slice regex)
{
    const bool is_single = !regex_token_has_alternatives(regex);
    struct regex_scanner scanner = {.rest = regex};
    struct flaw first = {.cause = NULL};
    int depth = 0;

    for (;;) {
        const struct regex_scanner before = scanner;
        const struct regex_token token = regex_token_next(&scanner);
        struct flaw flaw = {.cause = NULL};
        if (token.type == REGEX_END)
            return first;
        depth += (token.type == REGEX_OPEN) - (token.type == REGEX_CLOSE);
        if (is_start_anchor(&token))
            flaw = find_start_flaw(scanner);
        else if (token.type == REGEX_LITERAL)
            flaw = find_literal_flaw(before);
        else if (token.type == REGEX_CLASS)
            flaw = find_query_class_flaw(token.text, scanner);
        else if (token.type == REGEX_OTHER)
            flaw = find_class_flaw(token.text);
        flaw.is_fatal &= is_single && depth == 0;
        if (flaw.is_fatal)
            return flaw;
        if (first.cause == NULL)
            first = flaw;
    }
}

/* A star after a slash repeats the slash. */
static bool looks_like_glob(struct slice regex)
{
    return slice_find(regex, SLICE("/*/")) != SIZE_MAX ||
           (slice_ends_with(regex, SLICE("/*")) && regex.data[0] == '/');
}

/* Returns whether the regex has "{name}", which PCRE2 matches literally. */
static bool has_parameter(struct slice regex)
{
    struct regex_scanner scanner = {.rest = regex};
    struct regex_token token;

    while ((token = regex_token_next(&scanner)).type != REGEX_END)
        if (token.type == REGEX_LITERAL && !token.is_quoted && token.text.data[0] == '{')
            return true;
    return false;
}

/* Whether `letter` has case, and `regex` does not also have it in another case. PCRE2
 * supplies the Unicode tables. */
static bool lacks_other_case(struct review *review, struct slice regex, struct slice letter)
{
    const char *test =
        review_text(review, "^(?=.*(?=\\p{L&})(?!ß)%.*s)(?!.*(?!%.*s)(?i)%.*s)",
                    SLICE_ARG(letter), SLICE_ARG(letter), SLICE_ARG(letter));
    int error;
    PCRE2_SIZE offset;
    pcre2_code *code = pcre2_compile((PCRE2_SPTR)test, PCRE2_ZERO_TERMINATED,
                                     PCRE2_UTF | PCRE2_DOTALL, &error, &offset, NULL);
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    const bool is_lacking =
        code != NULL && data != NULL &&
        pcre2_match(code, (PCRE2_SPTR)regex.data, regex.size, 0, 0, data, NULL) >= 0;

    pcre2_match_data_free(data);
    pcre2_code_free(code);
    return is_lacking;
}

/* Returns a non-ASCII letter after "(?i)" or "(?i:" that matches in one case only. Empty:
 * there is none. */
static struct slice find_case_sensitive_letter(struct review *review, struct slice regex)
{
    struct regex_scanner scanner = {.rest = regex};
    struct regex_token token;
    bool is_caseless = false;

    while ((token = regex_token_next(&scanner)).type != REGEX_END) {
        const size_t flag = slice_find_byte(token.text, 'i');
        if (slice_starts_with(token.text, SLICE("(?")) && flag != SIZE_MAX &&
            token.text.data[2] != '#')
            is_caseless = flag < slice_find_byte(token.text, '-');
        if (!is_caseless || token.type != REGEX_LITERAL || token.byte_count == 1)
            continue;
        const struct slice letter =
            slice_from(token.text, token.text.size - token.byte_count);
        if (lacks_other_case(review, regex, letter))
            return letter;
    }
    return SLICE("");
}

bool review_match_regex_syntax(struct review *review, const char *field, struct slice regex,
                               bool is_path)
{
    static const struct {
        const char *start, *hint;
    } foreign[] = {
        {"~*", "write (?i) in place of nginx's '~*'"},
        {"~ ", "leave out nginx's '~'"},
        {"~^", "leave out nginx's '~'"},
        {"= ", "for nginx's '=', use exact in place of regex"},
        {"=/", "for nginx's '=', use exact in place of regex"},
        {"^~ ", "for nginx's '^~', use prefix in place of regex"},
        {"!~", "negate with a lookahead, as in ^(?!.*text)"},
        {"/^", "leave out the slashes around the regex"},
    };

    for (size_t i = 0; i < sizeof foreign / sizeof *foreign; i++)
        if (slice_starts_with(regex, slice_from_string(foreign[i].start))) {
            (is_path ? review_error : review_warning)(
                review, field, "literal_pattern", foreign[i].hint,
                "'%s' at the start of '%.*s' is a part of the regex, not a modifier",
                foreign[i].start, REVIEW_SHOWN(regex));
            return false;
        }
    return true;
}

bool review_match_regex(struct review *review, const char *field, struct slice regex)
{
    if (!review_match_regex_syntax(review, field, regex, true))
        return false;
    const struct flaw flaw = find_flaw(regex);
    const struct slice letter = find_case_sensitive_letter(review, regex);

    if (flaw.is_fatal)
        review_error(review, field, "never_matches", flaw.hint, "'%.*s' never matches: %s",
                     REVIEW_SHOWN(regex), flaw.cause);
    else if (flaw.cause != NULL)
        review_warning(review, field, "never_matches", flaw.hint,
                       "a part of '%.*s' never matches: %s", REVIEW_SHOWN(regex),
                       flaw.cause);
    else if (has_non_ascii(regex) &&
             match_form_regex(review->scratch, regex).data == regex.data)
        review_error(review, field, "never_matches",
                     "write them as escapes, such as %C3%BC",
                     "the non-ASCII characters in '%.*s' never match", REVIEW_SHOWN(regex));
    else if (looks_like_glob(regex))
        review_warning(review, field, "literal_pattern",
                       "write [^/]+ for one segment, or .* for any text",
                       "'/*' in '%.*s' repeats the slash and is not a wildcard",
                       REVIEW_SHOWN(regex));
    else if (has_parameter(regex))
        review_warning(review, field, "literal_pattern",
                       "write [^/]+ for one segment, or \\{ for a brace",
                       "'{' in '%.*s' is matched literally, not as a parameter",
                       REVIEW_SHOWN(regex));
    else if (letter.size > 0)
        review_warning(review, field, "never_matches", "write both cases, as in (?:ü|Ü)",
                       "(?i) applies to ASCII letters only, so '%.*s' in '%.*s' does not "
                       "match its other case",
                       SLICE_ARG(letter), REVIEW_SHOWN(regex));
    else
        return true;
    return false;
}

static bool is_percent_class(struct slice text)
{
    return slice_equal(text, SLICE("[%]")) || slice_equal(text, SLICE("[\\%]")) ||
           slice_equal(text, SLICE("[\\x25]"));
}

void review_match_regex_escapes(struct review *review, const char *field,
                                struct slice regex)
{
    struct regex_scanner scanner = {.rest = regex};
    struct regex_token token;

    while ((token = regex_token_next(&scanner)).type != REGEX_END) {
        if (token.type != REGEX_CLASS || !is_percent_class(token.text))
            continue;
        const int byte = regex_token_read_escape(&scanner);
        if (byte < 0)
            continue;
        const char *escape = review_text(review, "%%%02X", (unsigned)byte);
        const bool is_unreserved = fields_is((char)byte, FIELDS_UNRESERVED);
        if (!is_unreserved &&
            (path_reading_steps(slice_from_string(escape)) & PATH_DECODE_RESERVED) == 0)
            continue;
        review_warning(review, field, "literal_pattern",
                       is_unreserved
                           ? "write the character itself"
                           : review_text(review, "write %s without the brackets", escape),
                       "'%.*s' has the '%%' of %s in a character class, so that part does "
                       "not cover a path with a plain '%c'",
                       REVIEW_SHOWN(regex), escape, byte);
        return;
    }
}

uint32_t review_match_regex_groups(struct slice regex)
{
    int code;
    PCRE2_SIZE offset;
    uint32_t count = UINT32_MAX; /* if it is not known */
    pcre2_code *compiled =
        pcre2_compile((PCRE2_SPTR)regex.data, regex.size, 0, &code, &offset, NULL);

    if (compiled != NULL)
        pcre2_pattern_info(compiled, PCRE2_INFO_CAPTURECOUNT, &count);
    pcre2_code_free(compiled);
    return count;
}

struct slice review_match_regex_start(struct review *review, struct slice regex)
{
    struct regex_scanner scanner = {.rest = match_form_regex(review->scratch, regex)};
    char *start = arena_alloc(review->scratch, scanner.rest.size + 1);
    struct regex_token token = regex_token_next(&scanner);
    size_t size = 0;

    if (start == NULL || !is_start_anchor(&token) || regex_token_has_alternatives(regex))
        return SLICE("");
    while ((token = regex_token_next(&scanner)).type == REGEX_LITERAL &&
           !regex_token_is_optional(scanner))
        start[size++] = token.bytes[0];
    return slice_of(start, size);
}
