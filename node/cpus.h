/* The worker count for `workers: auto`: the CPUs that this process may use, according to
 * its affinity and the CPU quotas of its cgroup and all ancestors (version 1 or 2). It is
 * read at start and on SIGHUP, so a changed quota takes effect at the next SIGHUP.
 * Blocking; one thread. */
#ifndef GW_NODE_CPUS_H
#define GW_NODE_CPUS_H

#include <stdint.h>

#define CPUS_UNLIMITED UINT64_MAX

unsigned cpus_usable(void);

/* The smallest CPU quota, in thousandths of a CPU. `root` is prepended to /proc and to the
 * cgroup mount points; it is "" except in tests. */
uint64_t cpus_share(const char *root);
/* Pure. Rounds a fraction of a CPU up, so that the whole quota can be used. Returns at
 * least 1. */
unsigned cpus_of(unsigned by_affinity, uint64_t share);

#endif
