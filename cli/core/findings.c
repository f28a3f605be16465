/* Prints findings with their next steps. */
#include "cli/core/findings.h"

#include "cli/core/terminal.h"

static bool is_notice(const struct value *finding)
{
    return slice_equal(value_text(finding, "severity"), SLICE("notice"));
}

static void print_finding(FILE *out, const struct value *finding)
{
    const struct value *nodes = value_get(finding, "nodes");

    fprintf(out, "%-8.*s %.*s: %.*s\n", SLICE_ARG(value_text(finding, "severity")),
            SLICE_ARG(terminal_text(finding, "object")),
            SLICE_ARG(terminal_text(finding, "fact")));
    for (const struct value *node = nodes == NULL ? NULL : nodes->first; node != NULL;
         node = node->next)
        fprintf(out, "%s%.*s%s", node == nodes->first ? "         reported by: " : ", ",
                SLICE_ARG(node->text), node->next == NULL ? "\n" : "");
    fprintf(out, "         next: %.*s\n", SLICE_ARG(terminal_text(finding, "next")));
}

void findings_print(FILE *out, const struct value *findings, bool with_notices)
{
    for (const struct value *item = findings == NULL ? NULL : findings->first; item != NULL;
         item = item->next)
        if (with_notices || !is_notice(item))
            print_finding(out, item);
}

bool findings_need_attention(const struct value *findings)
{
    for (const struct value *item = findings == NULL ? NULL : findings->first; item != NULL;
         item = item->next)
        if (!is_notice(item))
            return true;
    return false;
}
