/* /proc/self/cgroup names the cgroup: "0::/path" in version 2, "5:memory:/path" in version
 * 1. Its limit and those of all ancestors apply. In a container the path may not exist
 * below the mount; the mount's root is then the cgroup. */
#include "node/memory.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

static uint64_t read_limit(const char *mount, const char *path, const char *file,
                           uint64_t least)
{
    char name[4096];
    unsigned long long limit;
    snprintf(name, sizeof name, "%s%s/%s", mount, path, file);
    FILE *stream = fopen(name, "re");
    if (stream == NULL)
        return least;
    if (fscanf(stream, "%llu", &limit) == 1 &&
        limit < least) /* "max" does not parse as a number */
        least = limit;
    fclose(stream);
    return least;
}

static uint64_t walk_up(const char *mount, char *path, const char *file, uint64_t least)
{
    for (;;) {
        least = read_limit(mount, path, file, least);
        char *slash = strrchr(path, '/');
        if (slash == NULL)
            return least;
        *slash = '\0';
    }
}

uint64_t memory_available_bytes(void)
{
    const long pages = sysconf(_SC_PHYS_PAGES), size = sysconf(_SC_PAGESIZE);
    uint64_t least = pages > 0 && size > 0 ? (uint64_t)pages * (uint64_t)size : 0;
    char line[4096];

    struct rlimit data; /* private memory; RLIM_INFINITY is the largest number */
    if (getrlimit(RLIMIT_DATA, &data) == 0 && data.rlim_cur < least)
        least = data.rlim_cur;
    FILE *stream = fopen("/proc/self/cgroup", "re");
    if (stream == NULL)
        return least;
    while (least > 0 && fgets(line, sizeof line, stream) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        char *path = strstr(line, "::");
        if (path != NULL) {
            least = walk_up("/sys/fs/cgroup", path + 2, "memory.max", least);
        } else if ((path = strstr(line, ":memory:")) != NULL) {
            least =
                walk_up("/sys/fs/cgroup/memory", path + 8, "memory.limit_in_bytes", least);
        }
    }
    fclose(stream);
    return least;
}

uint64_t memory_used_bytes(void)
{
    unsigned long long resident, shared;
    char text[128];
    int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    ssize_t size = fd < 0 ? 0 : read(fd, text, sizeof text - 1);

    if (fd >= 0)
        close(fd);
    text[size < 0 ? 0 : size] = '\0';
    if (sscanf(text, "%*u %llu %llu", &resident, &shared) != 2 || shared > resident)
        return 0;
    return (resident - shared) * (uint64_t)sysconf(_SC_PAGESIZE);
}
