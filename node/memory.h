/* The memory that this process may use, and the memory that it uses. Any thread; keeps no
 * state. */
#ifndef GW_NODE_MEMORY_H
#define GW_NODE_MEMORY_H

#include <stdint.h>

/* The least of physical memory, the cgroup limits and `ulimit -d`; 0: unknown. Reads files,
 * so call it only at start. */
uint64_t memory_available_bytes(void);
/* Excludes file-backed pages, such as the database's, which the kernel can reclaim. Takes
 * microseconds, so it may be called once a second. 0: unknown. */
uint64_t memory_used_bytes(void);

#endif
