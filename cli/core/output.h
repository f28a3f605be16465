/* Output formats: tables, names, JSON and YAML on standard output. */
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
/* Adds a cell that joins a list, as output_join() does. */
void output_cell_list(struct output_table *table, const struct value *items,
                      const char *key);
void output_table_print(struct output_table *table); /* also frees the table */
/* Prints the text at `key` of each item on its own line, for -o name. */
void output_names(const struct value *items, const char *key);
/* Prints each object as "route/shop" on its own line, for -o name. */
void output_objects(enum kind kind, const struct value *items);
/* Appends the text at `key` of each item, comma-separated; the item itself if `key` is
 * NULL. */
void output_join(struct buffer *out, const struct value *items, const char *key);

/* Print a value as indented JSON or as YAML, with the same keys in the same order. */
void output_json(const struct value *value);
void output_yaml(const struct value *value);
/* Appends what output_yaml() prints. */
void output_yaml_text(struct buffer *out, const struct value *value);
/* Prints the value with -o json or -o yaml. Otherwise prints nothing and returns false. */
bool output_tree(const struct invocation *invocation, const struct value *value);
/* Formats milliseconds as "41s", "3m", "2h" or "5d"; "?" for an empty text. */
void output_age(struct slice milliseconds, char out[24]);
/* Like output_age(), for a gw-lag header: "14953ms" becomes "14s". */
void output_lag(const char *lag, char out[24]);

#endif
