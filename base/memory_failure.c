#include "base/memory_failure.h"

#include <stddef.h>

static void (*on_failure)(void);

void memory_failure_set_handler(void (*handler)(void))
{
    on_failure = handler;
}

void memory_failure_report(void)
{
    if (on_failure != NULL)
        on_failure();
}
