/* Collects problems, and prints them in the style of a compiler. */
#include "model/value/diagnostics.h"

#include "base/escape.h"
#include "model/formats/password_mask.h"
#include "model/value/value.h"

#include <stdio.h>

void diagnostics_init(struct diagnostics *diagnostics)
{
    *diagnostics = (struct diagnostics){.errors = 0};
    arena_init(&diagnostics->arena, 0, 0);
    table_init(&diagnostics->seen);
}

void diagnostics_deinit(struct diagnostics *diagnostics)
{
    if (diagnostics == NULL)
        return;
    table_deinit(&diagnostics->seen);
    arena_deinit(&diagnostics->arena);
}

static void add(struct diagnostics *diagnostics, const struct problem *place,
                bool is_warning, const char *code, struct slice message)
{
    size_t kept_warnings =
        diagnostics->warnings < WARNINGS_MAX ? diagnostics->warnings : WARNINGS_MAX;
    size_t kept_errors = diagnostics->count - kept_warnings;
    if (is_warning ? diagnostics->warnings++ >= WARNINGS_MAX
                   : (diagnostics->errors++, kept_errors >= DIAGNOSTICS_MAX))
        return;
    struct problem *problem =
        arena_grow(&diagnostics->arena, (void **)&diagnostics->items, &diagnostics->count,
                   &diagnostics->capacity, sizeof *problem);
    if (problem == NULL)
        return;
    if (place != NULL) {
        *problem = *place;
        problem->file = arena_copy(&diagnostics->arena, place->file);
        problem->object = arena_copy(&diagnostics->arena, place->object);
        problem->path = arena_copy(&diagnostics->arena, place->path);
        /* A hint may quote a part of the value, in which no password can be recognised. */
        const bool may_show_password = slice_find_byte(place->hint, '\'') != SIZE_MAX &&
                                       password_mask_is_needed(message);
        problem->hint =
            arena_copy(&diagnostics->arena, may_show_password ? SLICE("") : place->hint);
    }
    problem->is_warning = is_warning;
    problem->code = arena_copy(&diagnostics->arena, slice_from_string(code));
    problem->message = arena_copy(&diagnostics->arena, message);
}

static void add_printed(struct diagnostics *diagnostics, const struct problem *place,
                        bool is_warning, const char *code, const char *format, va_list args)
{
    char text[1024];
    int size = vsnprintf(text, sizeof text, format, args);
    if (size < 0)
        size = 0;
    if ((size_t)size >= sizeof text)
        size = (int)sizeof text - 1;
    add(diagnostics, place, is_warning, code,
        password_mask(slice_of(text, (size_t)size), text, sizeof text));
}

void diagnostics_add(struct diagnostics *diagnostics, const struct problem *place,
                     const char *code, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    add_printed(diagnostics, place, place != NULL && place->is_warning, code, format, args);
    va_end(args);
}

void diagnostics_warn_once(struct diagnostics *diagnostics, const struct problem *place,
                           struct slice key, const char *code, const char *format, ...)
{
    if (table_get(&diagnostics->seen, key) != NULL)
        return;
    struct slice copy = arena_copy(&diagnostics->arena, key);
    if (copy.data == NULL || !table_put(&diagnostics->seen, copy, diagnostics))
        return;
    va_list args;
    va_start(args, format);
    add_printed(diagnostics, place, true, code, format, args);
    va_end(args);
}

void diagnostics_promote_warnings(struct diagnostics *diagnostics)
{
    for (size_t i = 0; i < diagnostics->count; i++)
        diagnostics->items[i].is_warning = false;
    diagnostics->errors += diagnostics->warnings;
    diagnostics->warnings = 0;
}

/* Returns the line without its line break. */
static struct slice line_of(struct slice text, uint32_t line)
{
    while (line > 1) {
        size_t end = slice_find_byte(text, '\n');
        if (end == SIZE_MAX)
            return (struct slice){NULL, 0};
        text = slice_from(text, end + 1);
        line--;
    }
    size_t end = slice_find_byte(text, '\n');
    if (end != SIZE_MAX)
        text.size = end;
    if (text.size > 0 && text.data[text.size - 1] == '\r')
        text.size--;
    return text;
}

/* Columns count code points. A control character becomes a space, because an escape would
 * move the text away from its underline. */
static void print_source(struct buffer *out, const struct problem *problem,
                         struct slice text)
{
    struct slice line = line_of(text, problem->line);
    if (line.data == NULL)
        return;
    char shown[400];
    line = password_mask(line, shown, sizeof shown);
    buffer_printf(out, "%5u | ", problem->line);
    uint32_t columns = 0;
    for (; line.size > 0; columns++) {
        const struct escape_character next = escape_first_character(line);
        buffer_append_slice(out, next.point == ESCAPE_INVALID ? SLICE("?")
                                 : next.is_control            ? SLICE(" ")
                                                   : slice_sub(line, 0, next.size));
        line = slice_from(line, next.size);
    }
    if (problem->column == 0 || problem->column > columns + 1) {
        buffer_append_byte(out, '\n');
        return;
    }
    buffer_printf(out, "\n      | %*s", (int)problem->column - 1, "");
    uint32_t room = columns >= problem->column ? columns - problem->column + 1 : 1;
    uint32_t width = problem->width == 0 ? 1 : problem->width;
    buffer_append_byte(out, '^');
    for (uint32_t i = 1; i < width && i < room; i++)
        buffer_append_byte(out, '~');
    buffer_append_byte(out, '\n');
}

void diagnostics_print(const struct diagnostics *diagnostics, struct buffer *out,
                       diagnostics_text_fn text, void *context)
{
    size_t errors = 0, warnings = 0;
    for (size_t i = 0; i < diagnostics->count; i++) {
        const struct problem *problem = &diagnostics->items[i];
        if (!slice_is_empty(problem->file)) {
            escape_controls(out, problem->file, ESCAPE_ONE_LINE);
            if (problem->line > 0)
                buffer_printf(out, ":%u", problem->line);
            if (problem->line > 0 && problem->column > 0)
                buffer_printf(out, ":%u", problem->column);
            buffer_printf(out, ": ");
        }
        buffer_printf(out, "%s: ", problem->is_warning ? "warning" : "error");
        escape_controls(out, problem->message, ESCAPE_ONE_LINE);
        if (!slice_is_empty(problem->hint)) {
            buffer_printf(out, " (");
            escape_controls(out, problem->hint, ESCAPE_ONE_LINE);
            buffer_append_byte(out, ')');
        }
        buffer_append_byte(out, '\n');
        if (text != NULL && problem->line > 0) {
            struct slice content = text(context, problem->file);
            if (content.data != NULL)
                print_source(out, problem, content);
        }
        if (problem->is_warning)
            warnings++;
        else
            errors++;
    }
    if (diagnostics->errors > errors)
        buffer_printf(out, "and %zu more errors\n", diagnostics->errors - errors);
    if (diagnostics->warnings > warnings)
        buffer_printf(out, "and %zu more warnings\n", diagnostics->warnings - warnings);
}

void diagnostics_emit(const struct diagnostics *diagnostics, struct json_writer *writer,
                      bool warnings)
{
    json_write_array(writer);
    for (size_t i = 0; i < diagnostics->count; i++) {
        const struct problem *problem = &diagnostics->items[i];
        if (problem->is_warning != warnings)
            continue;
        char path[700];
        if (problem->item > 0)
            snprintf(path, sizeof path, "objects[%d]%s%.*s", problem->item - 1,
                     slice_is_empty(problem->path) ? "" : ".", SLICE_ARG(problem->path));
        else
            snprintf(path, sizeof path, "%.*s", SLICE_ARG(problem->path));
        json_write_object(writer);
        json_write_key(writer, "file");
        if (slice_is_empty(problem->file))
            json_write_null(writer);
        else
            json_write_string(writer, problem->file);
        json_write_key(writer, "line");
        json_write_u64(writer, problem->line);
        json_write_key(writer, "column");
        json_write_u64(writer, problem->column);
        json_write_key(writer, "object");
        json_write_string(writer, problem->object);
        json_write_key(writer, "path");
        json_write_cstring(writer, path);
        json_write_key(writer, "code");
        json_write_string(writer, problem->code);
        json_write_key(writer, "message");
        json_write_string(writer, problem->message);
        json_write_key(writer, "hint");
        json_write_string(writer, problem->hint);
        json_write_object_end(writer);
    }
    json_write_array_end(writer);
}

void diagnostics_read(struct diagnostics *diagnostics, const struct value *list,
                      bool warnings)
{
    if (list == NULL || list->type != VALUE_LIST)
        return;
    for (const struct value *v = list->first; v != NULL; v = v->next) {
        uint64_t line = 0, column = 0, item;
        slice_parse_u64(value_text(v, "line"), &line);
        slice_parse_u64(value_text(v, "column"), &column);
        struct problem problem = {
            .file = value_text(v, "file"),
            .line = line > UINT32_MAX ? 0 : (uint32_t)line,
            .column = column > UINT32_MAX ? 0 : (uint32_t)column,
            .object = value_text(v, "object"),
            .path = value_text(v, "path"),
            .hint = value_text(v, "hint"),
        };
        if (slice_starts_with(problem.path, SLICE("objects["))) {
            size_t end = slice_find_byte(problem.path, ']');
            if (end != SIZE_MAX &&
                slice_parse_u64(slice_sub(problem.path, 8, end - 8), &item) &&
                item < INT32_MAX) {
                problem.item = (int32_t)item + 1;
                problem.path = slice_from(problem.path, end + 1);
                if (problem.path.size > 0 && problem.path.data[0] == '.')
                    problem.path = slice_from(problem.path, 1);
            }
        }
        char code[64];
        snprintf(code, sizeof code, "%.*s", SLICE_ARG(value_text(v, "code")));
        struct slice message = value_text(v, "message");
        add(diagnostics, &problem, warnings, code,
            slice_is_empty(message) ? slice_from_string(code) : message);
    }
}

struct slice diagnostics_first(const struct diagnostics *diagnostics)
{
    for (size_t i = 0; i < diagnostics->count; i++)
        if (!diagnostics->items[i].is_warning)
            return diagnostics->items[i].message;
    return SLICE("");
}
