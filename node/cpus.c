/* /proc/self/cgroup gives the process's path in each cgroup hierarchy, and
 * /proc/self/mountinfo gives where a hierarchy is mounted and which part of it. Inside a
 * container the path may be the host's, of which the mount shows only the end. A file that
 * cannot be read imposes no limit. */
#include "node/cpus.h"

#include "base/slice.h"

#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_SIZE 4096

struct hierarchy {
    bool is_v2, is_found;
    char path[PATH_SIZE];  /* of the process in the hierarchy */
    char mount[PATH_SIZE]; /* the mount point; `top` is the cgroup mounted there */
    char top[PATH_SIZE];
};

static bool has_word(const char *list, const char *word)
{
    struct slice rest = slice_from_string(list), one;

    while (slice_next(&rest, ',', &one))
        if (slice_equal(one, slice_from_string(word)))
            return true;
    return false;
}

static FILE *open_file(const char *root, const char *path)
{
    char full[2 * PATH_SIZE];
    int size = snprintf(full, sizeof full, "%s%s", root, path);

    return size < 0 || (size_t)size >= sizeof full ? NULL : fopen(full, "re");
}

/* Parses "0::/a/b" (version 2) or "4:cpu,cpuacct:/a/b" (version 1). */
static bool find_path(const char *root, struct hierarchy *hierarchy)
{
    char line[PATH_SIZE];
    FILE *file = open_file(root, "/proc/self/cgroup");
    bool is_found = false;

    while (file != NULL && !is_found && fgets(line, sizeof line, file) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        char *names = strchr(line, ':');
        char *path = names == NULL ? NULL : strchr(names + 1, ':');
        if (path == NULL)
            continue;
        *names++ = *path++ = '\0';
        is_found = hierarchy->is_v2 ? strcmp(line, "0") == 0 && names[0] == '\0'
                                    : has_word(names, "cpu");
        if (is_found)
            snprintf(hierarchy->path, sizeof hierarchy->path, "%s", path);
    }
    if (file != NULL)
        fclose(file);
    return is_found;
}

/* "31 23 0:26 /top /sys/fs/cgroup rw,relatime - cgroup2 cgroup2 rw", with any number of
 * optional fields before the dash. */
static bool find_mount(const char *root, struct hierarchy *hierarchy)
{
    char line[2 * PATH_SIZE], top[PATH_SIZE], mount[PATH_SIZE], type[64],
        options[PATH_SIZE];
    FILE *file = open_file(root, "/proc/self/mountinfo");
    bool is_found = false;

    while (file != NULL && !is_found && fgets(line, sizeof line, file) != NULL) {
        char *dash = strstr(line, " - ");
        if (dash == NULL || sscanf(line, "%*s %*s %*s %4095s %4095s", top, mount) != 2 ||
            sscanf(dash, " - %63s %*s %4095s", type, options) != 2)
            continue;
        is_found = hierarchy->is_v2
                       ? strcmp(type, "cgroup2") == 0
                       : strcmp(type, "cgroup") == 0 && has_word(options, "cpu");
        if (is_found) {
            snprintf(hierarchy->top, sizeof hierarchy->top, "%s", top);
            snprintf(hierarchy->mount, sizeof hierarchy->mount, "%s", mount);
        }
    }
    if (file != NULL)
        fclose(file);
    return is_found;
}

/* Version 2 has "50000 100000" or "max 100000". Version 1 has two files, and -1 for no
 * limit. */
static uint64_t share_of(const char *root, const char *directory, bool is_v2)
{
    char path[2 * PATH_SIZE], text[128] = "";
    long long quota = -1, period = 0;
    const char *const names[] = {is_v2 ? "cpu.max" : "cpu.cfs_quota_us",
                                 is_v2 ? NULL : "cpu.cfs_period_us"};

    for (int i = 0; i < 2 && names[i] != NULL; i++) {
        snprintf(path, sizeof path, "%s/%s", directory, names[i]);
        FILE *file = open_file(root, path);
        if (file == NULL)
            return CPUS_UNLIMITED;
        bool has_line = fgets(text, sizeof text, file) != NULL;
        fclose(file);
        if (!has_line || (is_v2    ? sscanf(text, "%lld %lld", &quota, &period) != 2
                          : i == 0 ? sscanf(text, "%lld", &quota) != 1
                                   : sscanf(text, "%lld", &period) != 1))
            return CPUS_UNLIMITED;
    }
    if (quota <= 0 || period <= 0)
        return CPUS_UNLIMITED;
    return ((uint64_t)quota * 1000 + (uint64_t)period - 1) / (uint64_t)period;
}

static uint64_t share_in(const char *root, bool is_v2)
{
    static struct hierarchy hierarchy;
    char directory[2 * PATH_SIZE];
    uint64_t share = CPUS_UNLIMITED;

    memset(&hierarchy, 0, sizeof hierarchy);
    hierarchy.is_v2 = is_v2;
    if (!find_path(root, &hierarchy) || !find_mount(root, &hierarchy))
        return share;
    const char *below = hierarchy.path;
    size_t top = strcmp(hierarchy.top, "/") == 0 ? 0 : strlen(hierarchy.top);
    if (strncmp(below, hierarchy.top, top) == 0 &&
        (below[top] == '/' || below[top] == '\0'))
        below += top;
    else
        below = ""; /* the path is outside the mount: use the mount's root */
    snprintf(directory, sizeof directory, "%s%s", hierarchy.mount, below);
    for (size_t least = strlen(hierarchy.mount);;) {
        uint64_t here = share_of(root, directory, is_v2);
        share = here < share ? here : share;
        char *slash = strrchr(directory, '/');
        if (slash == NULL || strlen(directory) <= least)
            return share;
        *slash = '\0';
    }
}

uint64_t cpus_share(const char *root)
{
    uint64_t v1 = share_in(root, false), v2 = share_in(root, true);

    return v1 < v2 ? v1 : v2;
}

unsigned cpus_of(unsigned by_affinity, uint64_t share)
{
    uint64_t by_share = share == CPUS_UNLIMITED ? by_affinity : (share + 999) / 1000;
    uint64_t count = by_share < by_affinity ? by_share : by_affinity;

    return count == 0 ? 1 : (unsigned)count;
}

unsigned cpus_usable(void)
{
    cpu_set_t set;
    int count = sched_getaffinity(0, sizeof set, &set) == 0 ? CPU_COUNT(&set) : 1;

    return cpus_of((unsigned)count, cpus_share(""));
}
