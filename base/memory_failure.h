/* One place to learn that a buffer, an arena or a table could not get memory. A short-lived
 * program can end there, instead of checking every append. A limit that is reached is not
 * such a failure. */
#ifndef GW_BASE_MEMORY_FAILURE_H
#define GW_BASE_MEMORY_FAILURE_H

/* Call it before any thread starts. Without a handler, the allocation just fails. */
void memory_failure_set_handler(void (*handler)(void));
/* Runs the handler, if there is one. Any thread. */
void memory_failure_report(void);

#endif
