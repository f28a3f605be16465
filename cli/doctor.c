/* doctor: what somebody should look at, worst first, each with what to do. */
#include "cli/client.h"
#include "cli/output.h"

#include <stdio.h>

int run_doctor(struct invocation *invocation)
{
    struct answer answer;
    int exit_code = client_get(invocation, SLICE("/v1/doctor"), &answer);

    if (exit_code != EXIT_OK)
        return exit_code;
    const struct value *findings = value_get(answer.root, "findings");
    bool ails = false;
    for (const struct value *item = findings == NULL ? NULL : findings->first; item != NULL;
         item = item->next)
        ails |= !slice_equal(value_text(item, "severity"), SLICE("notice"));
    if (!output_tree(invocation, answer.root)) {
        answer_tell_age(&answer, stdout);
        for (const struct value *item = findings == NULL ? NULL : findings->first;
             item != NULL; item = item->next)
            printf("%-8.*s %.*s: %.*s\n         next: %.*s\n",
                   SLICE_ARG(value_text(item, "severity")),
                   SLICE_ARG(value_text(item, "object")),
                   SLICE_ARG(value_text(item, "fact")),
                   SLICE_ARG(value_text(item, "next")));
        if (findings == NULL || findings->first == NULL)
            printf("nothing found\n");
        struct slice more = value_text(answer.root, "more");
        if (more.size > 0 && !slice_equal(more, SLICE("0")))
            printf("and %.*s more, none of them worse\n", SLICE_ARG(more));
    }
    answer_free(&answer);
    return ails ? EXIT_DEGRADED : EXIT_OK;
}
