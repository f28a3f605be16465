/* Each rule recognises one mistake and fills the error. The first that matches wins, and
 * the message of libyaml is the fallback. */
#include "model/value/yaml_diagnose.h"

struct failure {
    const char *problem, *context; /* libyaml's texts; never NULL */
    struct text_position at, context_at;
    struct slice text;
    struct slice before, after; /* the line of `at`, split there */
    const struct yaml_history *history;
    struct syntax_error *error;
};

struct text_position yaml_position(yaml_mark_t mark)
{
    return (struct text_position){(uint32_t)mark.line + 1, (uint32_t)mark.column + 1};
}

static bool found(const struct failure *failure, struct text_position at, const char *cause)
{
    return !syntax_fail(failure->error, at, "syntax", "%s", cause);
}

static bool has(const char *text, const char *part)
{
    return strstr(text, part) != NULL;
}

static struct slice rest_of_line(struct slice text, struct text_position at)
{
    text = slice_from(text, text_offset_of(text, at));
    return slice_sub(text, 0, slice_find_byte(text, '\n'));
}

static struct slice line_of(const struct failure *failure, uint32_t line)
{
    return rest_of_line(failure->text, (struct text_position){line, 1});
}

static uint32_t indent_of(struct slice line)
{
    uint32_t indent = 0;

    while (indent < line.size && line.data[indent] == ' ')
        indent++;
    return indent;
}

/* The last line before the error that is neither blank nor a comment; 0 if none. */
static uint32_t previous_line(const struct failure *failure)
{
    struct slice rest = failure->text, line;
    uint32_t previous = 0;

    for (uint32_t number = 1; number < failure->at.line && text_next_line(&rest, &line);
         number++) {
        line = slice_trim(line);
        if (line.size > 0 && line.data[0] != '#')
            previous = number;
    }
    return previous;
}

static bool has_key(struct slice line)
{
    return slice_find(line, SLICE(": ")) != SIZE_MAX || slice_ends_with(line, SLICE(":"));
}

static bool is_escape(const struct failure *failure)
{
    if (has(failure->problem, "invalid Unicode character escape"))
        return found(failure, failure->at,
                     "YAML has no surrogate pairs: write the character itself, or an "
                     "escape such as \\U0001F6A7");
    return (has(failure->problem, "escape char") || has(failure->problem, "hexdecimal")) &&
           found(failure, failure->at,
                 "invalid escape in double quotes: write \\\\ for a backslash, or use "
                 "single quotes");
}

/* A string that lacks its closing quote ends at the next string's opening quote. */
static bool is_unclosed_quote(const struct failure *failure)
{
    struct text_position start = failure->history->quote_start;

    if (failure->history->quote_end.line != failure->at.line) {
        if (!has(failure->context, "quoted scalar"))
            return false;
        start = failure->context_at;
    }
    return found(failure, start, "unclosed quote: add the closing quote");
}

static bool has_lookalike(const struct failure *failure, uint32_t number)
{
    const struct slice line = number > 0 ? line_of(failure, number) : SLICE("");
    char quote = '\0';

    for (size_t i = 0; i < line.size && (quote != '\0' || line.data[i] != '#'); i++) {
        const bool starts_word = i == 0 || strchr(" :-,[{", line.data[i - 1]) != NULL;
        if (quote != '\0' || !starts_word) {
            quote = line.data[i] == quote ? '\0' : quote;
            continue;
        }
        if (line.data[i] == '"' || line.data[i] == '\'')
            quote = line.data[i];
        const char *cause = syntax_lookalike(slice_from(line, i));
        if (cause != NULL)
            return found(failure,
                         (struct text_position){number, text_position_of(line, i).column},
                         cause);
    }
    return false;
}

static bool is_lookalike(const struct failure *failure)
{
    if (has(failure->context, "simple key"))
        return has_lookalike(failure, failure->context_at.line);
    return has_lookalike(failure, failure->at.line) ||
           (has(failure->problem, "mapping values") && !has_key(failure->before) &&
            !has_key(line_of(failure, previous_line(failure))) &&
            has_lookalike(failure, previous_line(failure)));
}

static bool is_tab(const struct failure *failure)
{
    return slice_starts_with(failure->after, SLICE("\t")) &&
           found(failure, failure->at, "tab character: YAML is indented with spaces");
}

static bool is_foreign_line(const struct failure *failure)
{
    const size_t offset = slice_find(failure->text, SLICE("\n<<<<<<< "));

    if (slice_starts_with(line_of(failure, failure->at.line), SLICE("```")))
        return found(failure, failure->at, "Markdown code fence: delete this line");
    return offset != SIZE_MAX && found(failure, text_position_of(failure->text, offset + 1),
                                       "merge conflict marker: resolve the conflict");
}

static bool needs_quotes(const struct failure *failure, struct text_position at, char first)
{
    return !syntax_fail(failure->error, at, "syntax",
                        "a value that starts with '%c' must be in quotes", first);
}

static bool is_unquoted_value(const struct failure *failure)
{
    const char next = failure->after.size > 0 ? failure->after.data[0] : '\n';
    const struct text_position bracket = failure->history->open_bracket;
    const size_t ipv6 = slice_find(line_of(failure, failure->at.line), SLICE("]:"));
    const struct slice token = rest_of_line(failure->text, failure->context_at);

    if (has(failure->context, "while scanning") && token.size > 0 &&
        failure->context_at.line == failure->at.line &&
        strchr("*&!|>", token.data[0]) != NULL)
        return needs_quotes(failure, failure->context_at, token.data[0]);
    if (has(failure->problem, "cannot start any token"))
        return needs_quotes(failure, failure->at, next);
    if (next == '{' && slice_ends_with(failure->before, SLICE("$")))
        return found(failure, failure->at,
                     "inside [] or {}, a value that contains ${...} must be in quotes");
    if (next != ':' || slice_starts_with(failure->after, SLICE(": ")))
        return false;
    if (ipv6 != SIZE_MAX)
        return found(failure, failure->at,
                     "an IPv6 address must be in quotes, as in \"[::1]:8080\"");
    return bracket.line > 0 && needs_quotes(failure, failure->at, next);
}

/* Whether the bracket that `text` starts with has a partner in its document. */
static bool is_closed(struct slice text)
{
    const char opening = text.data[0], closing = opening == '{' ? '}' : ']';
    size_t depth = 0;

    text = slice_sub(text, 0, slice_find(text, SLICE("\n---")));
    for (size_t i = 0; i < text.size; i++) {
        depth += text.data[i] == opening;
        if (text.data[i] == closing && --depth == 0)
            return true;
    }
    return false;
}

static bool is_in_brackets(const struct failure *failure)
{
    const struct text_position at = failure->history->open_bracket;

    if (at.line == 0)
        return false;
    const struct slice rest = slice_from(failure->text, text_offset_of(failure->text, at));
    if (rest.size == 0)
        return false;
    const char closing = rest.data[0] == '{' ? '}' : ']';
    if (!is_closed(rest))
        return !syntax_fail(failure->error, at, "syntax",
                            "unclosed bracket: add the closing '%c'", closing);
    return !syntax_fail(failure->error, failure->at, "syntax",
                        "expected ',' or '%c': add a missing comma, or put a value that "
                        "contains punctuation in quotes",
                        closing);
}

static bool found_missing_colon(const struct failure *failure, uint32_t number)
{
    const struct slice line = line_of(failure, number);

    return found(failure, (struct text_position){number, indent_of(line) + 1},
                 slice_starts_with(slice_trim(line), SLICE("-")) &&
                         !slice_starts_with(slice_trim(line), SLICE("- "))
                     ? "missing space after '-'"
                 : slice_find_byte(line, ':') != SIZE_MAX ? "missing space after ':'"
                                                          : "missing ':' after the key");
}

static bool is_colon(const struct failure *failure)
{
    if (has(failure->problem, "could not find expected ':'"))
        return found_missing_colon(failure, failure->context_at.line);
    if (!has(failure->problem, "mapping values are not allowed"))
        return false;
    if (has_key(failure->before))
        return found(failure, failure->at,
                     "a value that contains ': ' or ends with ':' must be in quotes");
    const uint32_t previous = previous_line(failure);
    return previous > 0 && !has_key(line_of(failure, previous)) &&
           indent_of(line_of(failure, previous)) >= indent_of(failure->before) &&
           found_missing_colon(failure, previous);
}

static bool has_closing_bracket_next(const struct failure *failure)
{
    return slice_starts_with(failure->after, SLICE("]")) ||
           slice_starts_with(failure->after, SLICE("}"));
}

/* A new line follows a complete document. Text on the same line is another mistake. */
static bool is_missing_separator(const struct failure *failure)
{
    return has(failure->problem, "expected <document start>") &&
           indent_of(failure->before) == failure->before.size &&
           !has_closing_bracket_next(failure) &&
           found(
               failure, failure->at,
               "text after the end of a document: separate resources with a line of '---'");
}

static bool is_indentation(const struct failure *failure)
{
    const uint32_t indent = indent_of(failure->before), previous = previous_line(failure);

    if (previous == 0 || failure->after.size == 0 ||
        (indent < failure->before.size && !has(failure->problem, "mapping values")))
        return false;
    if (indent == indent_of(line_of(failure, previous)))
        return !has_closing_bracket_next(failure) &&
               found(failure, failure->at,
                     indent > 0 ? "bad indentation: this line does not continue the map or "
                                  "list above it"
                                : "this line does not continue the map or list above it: "
                                  "indent it, or separate resources with a line of '---'");
    return !syntax_fail(failure->error,
                        (struct text_position){failure->at.line, indent + 1}, "syntax",
                        "bad indentation: this line is indented by %u and line %u by %u; "
                        "align the keys of a map, and the dashes of a list",
                        indent, previous, indent_of(line_of(failure, previous)));
}

static bool is_text_after_value(const struct failure *failure)
{
    const struct slice before = slice_trim(failure->before);

    if (has(failure->problem, "block sequence entries are not allowed"))
        return found(failure, failure->at,
                     "start a list on a new line, or put a value of '-' in quotes");
    if (has_closing_bracket_next(failure))
        return found(failure, failure->at, "closing bracket without an opening bracket");
    return before.size > 0 && strchr("\"']}", before.data[before.size - 1]) != NULL &&
           found(failure, failure->at,
                 "text after the closing quote or bracket: put the whole value in quotes");
}

void yaml_diagnose(const yaml_parser_t *parser, const struct yaml_history *history,
                   struct slice text, struct syntax_error *error)
{
    static bool (*const rules[])(const struct failure *) = {
        is_foreign_line,      is_escape,         is_unclosed_quote,   is_tab,
        is_lookalike,         is_unquoted_value, is_in_brackets,      is_colon,
        is_missing_separator, is_indentation,    is_text_after_value,
    };
    struct failure failure = {
        .problem = parser->problem != NULL ? parser->problem : "invalid YAML",
        .context = parser->context != NULL ? parser->context : "",
        .at = yaml_position(parser->problem_mark),
        .context_at = yaml_position(parser->context_mark),
        .text = text,
        .history = history,
        .error = error,
    };

    if (parser->error == YAML_MEMORY_ERROR) {
        syntax_fail_no_memory(error);
        return;
    }
    if (parser->error == YAML_READER_ERROR) {
        if (syntax_check_utf8(error, text))
            syntax_fail(error, text_position_of(text, parser->problem_offset), "syntax",
                        "control character U+%04X: delete it, or write \\u%04x in double "
                        "quotes",
                        (unsigned)parser->problem_value, (unsigned)parser->problem_value);
        return;
    }
    const struct slice line = line_of(&failure, failure.at.line);
    const size_t split = text_offset_of(line, (struct text_position){1, failure.at.column});
    failure.before = slice_sub(line, 0, split);
    failure.after = slice_from(line, split);
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
        if (rules[i](&failure))
            return;
    syntax_fail(error, failure.at, "syntax", "%s%s%s", failure.problem,
                *failure.context != '\0' ? " " : "", failure.context);
}
