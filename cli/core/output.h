/* What people and scripts see on standard output: tables, JSON, YAML. */
#ifndef GW_CLI_CORE_OUTPUT_H
#define GW_CLI_CORE_OUTPUT_H

#include "base/buffer.h"
#include "cli/core/command.h"
#include "model/schema/kind.h"
#include "model/value/value.h"

/* A table: cells are copied, columns are as wide as their widest cell. */
#define OUTPUT_COLUMNS 12
struct output_table {
    struct buffer cells; /* each ended by NUL */
    size_t columns, rows;
    size_t widths[OUTPUT_COLUMNS];
};
void output_table_init(struct output_table *table, const char *const *headings,
                       size_t columns);
void output_cell(struct output_table *table, struct slice text);
/* A cell of several: of each that text, or itself where `key` is NULL. */
void output_cell_list(struct output_table *table, const struct value *items,
                      const char *key);
void output_table_print(struct output_table *table); /* and deinit */
/* That text of each item, a line each: what -o name asks for. */
void output_names(const struct value *items, const char *key);
/* The same of objects, as "route/shop". */
void output_objects(enum kind kind, const struct value *items);
/* Appends the texts of a list, with commas between them. */
void output_join(struct buffer *out, const struct value *items, const char *key);

/* The tree as JSON (indented) or YAML: the same keys in the same order. */
void output_json(const struct value *value);
void output_yaml(const struct value *value);
/* Appends what output_yaml() prints. */
void output_yaml_text(struct buffer *out, const struct value *value);
/* Prints as -o json or -o yaml ask; false when another format was asked for. */
bool output_tree(const struct invocation *invocation, const struct value *value);
/* "41s", "3m", "2h", "5d"; "?" for an empty text. */
void output_age(struct slice milliseconds, char out[24]);
/* The same of a gw-lag header: "15s" of "14953ms", "?" of none. */
void output_lag(const char *lag, char out[24]);

#endif
