/* The registry of commands: collects the tables of COMMANDS_REGISTER() in a fixed order. */
#include "base/arena.h"
#include "cli/core/command.h"

#include <stdlib.h>

static struct command_table *tables;

static bool is_before(const struct command_table *a, const struct command_table *b)
{
    if (a->section != b->section)
        return a->section < b->section;
    if (a->rank != b->rank)
        return a->rank < b->rank;
    return strcmp(a->commands[0].words, b->commands[0].words) < 0;
}

void command_register(struct command_table *table)
{
    struct command_table **link = &tables;

    while (*link != NULL && is_before(*link, table))
        link = &(*link)->next;
    table->next = *link;
    *link = table;
}

static void copy_as(struct command *entry, const struct command *command, const char *words)
{
    *entry = *command;
    entry->words = words;
    if (entry->arguments == NULL)
        entry->arguments = "";
}

const struct command *command_list(void)
{
    static struct arena arena;
    static struct command *list;
    size_t capacity = 1, count = 0;

    if (list != NULL)
        return list;
    for (const struct command_table *table = tables; table != NULL; table = table->next)
        capacity += 2 * table->count; /* each command may have an alias */
    arena_init(&arena, 0, 0);
    list = arena_zalloc(&arena, capacity * sizeof *list);
    if (list == NULL)
        exit(fail(GW_NO_MEMORY, NULL, "out of memory"));
    for (const struct command_table *table = tables; table != NULL; table = table->next) {
        for (size_t i = 0; i < table->count; i++) {
            const struct command *command = &table->commands[i];
            if (command->alias != NULL)
                copy_as(&list[count++], command, command->alias);
            copy_as(&list[count++], command, command->words);
        }
    }
    return list;
}
