/* Prints tables, JSON and YAML. */
#include "cli/core/output.h"

#include "base/escape.h"
#include "cli/core/terminal.h"
#include "model/value/syntax.h"

#include <stdio.h>

/* A YAML key without "? " has at most 1024 characters, and an escape takes six. */
#define IMPLICIT_KEY_MAX 170

void output_table_init(struct output_table *table, const char *const *headings,
                       size_t columns)
{
    memset(table, 0, sizeof *table);
    buffer_init(&table->cells, 0);
    table->columns = columns;
    for (size_t i = 0; i < columns; i++)
        output_cell(table, slice_from_string(headings[i]));
}

/* Returns the number of columns that a text takes: one for each UTF-8 character. */
static size_t width_of(struct slice text)
{
    size_t width = 0;

    for (size_t i = 0; i < text.size; i++)
        width += ((unsigned char)text.data[i] & 0xc0) != 0x80;
    return width;
}

void output_cell(struct output_table *table, struct slice text)
{
    size_t column = table->rows % table->columns;

    text = text.size == 0 ? SLICE("-") : terminal_line(text);
    if (width_of(text) > table->widths[column])
        table->widths[column] = width_of(text);
    buffer_append_slice(&table->cells, text);
    buffer_append_byte(&table->cells, '\0');
    table->rows++;
}

void output_join(struct buffer *out, const struct value *items, const char *key)
{
    for (const struct value *item = items != NULL ? items->first : NULL; item != NULL;
         item = item->next)
        buffer_printf(out, "%s%.*s", out->size > 0 ? "," : "",
                      SLICE_ARG(key == NULL ? item->text : value_text(item, key)));
}

void output_cell_list(struct output_table *table, const struct value *items,
                      const char *key)
{
    struct buffer text;

    buffer_init(&text, 0);
    output_join(&text, items, key);
    output_cell(table, buffer_slice(&text));
    buffer_deinit(&text);
}

void output_table_print(struct output_table *table)
{
    const char *at = table->cells.data;

    for (size_t i = 0; i < table->rows; i++) {
        size_t column = i % table->columns;
        bool is_last = column + 1 == table->columns;
        size_t pad = table->widths[column] - width_of(slice_from_string(at));
        printf("%s%*s%s", at, is_last ? 0 : (int)pad, "", is_last ? "\n" : "  ");
        at += strlen(at) + 1;
    }
    buffer_deinit(&table->cells);
}

void output_names(const struct value *items, const char *key)
{
    for (const struct value *item = items != NULL ? items->first : NULL; item != NULL;
         item = item->next)
        printf("%.*s\n", SLICE_ARG(value_text(item, key)));
}

void output_objects(enum kind kind, const struct value *items)
{
    for (const struct value *item = items != NULL ? items->first : NULL; item != NULL;
         item = item->next)
        printf("%s/%.*s\n", kind_key(kind),
               SLICE_ARG(value_text(value_get(item, "metadata"), "name")));
}

void output_json(const struct value *value)
{
    struct buffer text;
    struct json_writer writer;

    buffer_init(&text, 0);
    json_writer_init(&writer, &text, true);
    value_emit(&writer, value);
    fwrite(text.data, 1, text.size, stdout);
    putchar('\n');
    buffer_deinit(&text);
}

/* A plain scalar that every YAML reader takes for the same string. */
static bool is_plain(struct slice text)
{
    static const char *const words[] = {"null", "true", "false", "yes", "no",
                                        "on",   "off",  "y",     "n",   "~"};

    if (text.size == 0 || strchr("-?:,[]{}#&*!|>'\"%@` \t.=<", text.data[0]) != NULL ||
        text.data[text.size - 1] == ' ' || text.data[text.size - 1] == ':')
        return false;
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (slice_equal_nocase(text, slice_from_string(words[i])))
            return false;
    }
    if (escape_is_needed(text) || syntax_lookalike_in_scalar(text) != NULL)
        return false;
    bool is_number = true;
    for (size_t i = 0; i < text.size; i++) {
        unsigned char c = (unsigned char)text.data[i];
        if ((c == ':' && i + 1 < text.size && text.data[i + 1] == ' ') ||
            strchr(",[]{}", c) != NULL || (c == '#' && text.data[i - 1] == ' '))
            return false;
        is_number = is_number && strchr("0123456789.+-_eExXoOabcdefABCDEF:", c) != NULL;
    }
    return !is_number;
}

static void write_scalar(struct buffer *out, const struct value *value)
{
    struct slice text = value->text;

    if (value->type == VALUE_NULL)
        buffer_append_slice(out, SLICE("null"));
    else if ((value->is_number && !value->quoted) || is_plain(text))
        buffer_append_slice(out, text);
    else {
        /* JSON's quoting is YAML's double-quoted style. */
        struct buffer quoted;
        struct json_writer writer;
        buffer_init(&quoted, 0);
        json_writer_init(&writer, &quoted, false);
        json_write_string(&writer, text);
        buffer_append_slice(out, terminal_line(buffer_slice(&quoted)));
        buffer_deinit(&quoted);
    }
}

static void write_tree(struct buffer *out, const struct value *value, int indent,
                       bool on_line);

static void write_child(struct buffer *out, const struct value *child, int indent)
{
    bool is_nested =
        (child->type == VALUE_LIST || child->type == VALUE_MAP) && child->count > 0;

    if (!is_nested) {
        buffer_append_byte(out, ' ');
        write_tree(out, child, indent, true);
        return;
    }
    buffer_append_byte(out, '\n');
    /* A list is not indented below its key, as is usual in YAML. */
    write_tree(out, child, child->type == VALUE_LIST ? indent : indent + 2, false);
}

/* `on_line`: the first line is already indented. */
static void write_tree(struct buffer *out, const struct value *value, int indent,
                       bool on_line)
{
    const struct value *child;

    if (value->type == VALUE_MAP && value->count > 0) {
        for (child = value->first; child != NULL; child = child->next) {
            struct value key = {.type = VALUE_SCALAR, .text = child->key};
            buffer_printf(out, "%*s", on_line ? 0 : indent, "");
            on_line = false;
            const bool is_long = child->key.size > IMPLICIT_KEY_MAX;
            buffer_printf(out, "%s", is_long ? "? " : "");
            write_scalar(out, &key);
            if (is_long)
                buffer_printf(out, "\n%*s", indent, "");
            buffer_append_byte(out, ':');
            write_child(out, child, indent);
        }
    } else if (value->type == VALUE_LIST && value->count > 0) {
        for (child = value->first; child != NULL; child = child->next) {
            buffer_printf(out, "%*s- ", on_line ? 0 : indent, "");
            on_line = false;
            write_tree(out, child, indent + 2, true);
        }
    } else {
        if (value->type == VALUE_MAP)
            buffer_append_slice(out, SLICE("{}"));
        else if (value->type == VALUE_LIST)
            buffer_append_slice(out, SLICE("[]"));
        else
            write_scalar(out, value);
        buffer_append_byte(out, '\n');
    }
}

void output_yaml_text(struct buffer *out, const struct value *value)
{
    write_tree(out, value, 0, true);
}

void output_yaml(const struct value *value)
{
    struct buffer text;

    buffer_init(&text, 0);
    output_yaml_text(&text, value);
    fwrite(text.data, 1, text.size, stdout);
    buffer_deinit(&text);
}

bool output_tree(const struct invocation *invocation, const struct value *value)
{
    if (value == NULL ||
        (invocation->output != OUTPUT_JSON && invocation->output != OUTPUT_YAML))
        return false;
    if (invocation->output == OUTPUT_JSON)
        output_json(value);
    else
        output_yaml(value);
    return true;
}

void output_lag(const char *lag, char out[24])
{
    struct slice text = slice_from_string(lag);

    if (slice_ends_with(text, SLICE("ms")))
        text = slice_sub(text, 0, text.size - 2);
    output_age(text, out);
}

void output_age(struct slice milliseconds, char out[24])
{
    uint64_t ms;

    if (!slice_parse_u64(milliseconds, &ms))
        snprintf(out, 24, "?");
    else if (ms < 1000)
        snprintf(out, 24, "%llums", (unsigned long long)ms);
    else if (ms < 120000)
        snprintf(out, 24, "%llus", (unsigned long long)ms / 1000);
    else if (ms < 7200000)
        snprintf(out, 24, "%llum", (unsigned long long)ms / 60000);
    else if (ms < 172800000)
        snprintf(out, 24, "%lluh", (unsigned long long)ms / 3600000);
    else
        snprintf(out, 24, "%llud", (unsigned long long)ms / 86400000);
}
