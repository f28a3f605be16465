/* Gives the resolver a hosts file of the test's own, and no name server. */
#ifndef GW_TESTS_LIB_HOSTS_H
#define GW_TESTS_LIB_HOSTS_H

#include "net/dns/dns_resolver.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* Creates a file in memory and writes its path. It lasts as long as the process. */
static inline int hosts_new_file(char path[32], const char *text)
{
    const int fd = memfd_create("test", MFD_CLOEXEC);

    if (fd < 0 || write(fd, text, strlen(text)) != (ssize_t)strlen(text))
        abort();
    snprintf(path, 32, "/proc/self/fd/%d", fd);
    return fd;
}

/* May be called again to replace the contents. */
static inline void hosts_use(const char *text)
{
    static char path[32];
    static int fd = -1;
    char other[32];

    if (fd < 0) {
        fd = hosts_new_file(path, text);
        dns_resolver_configure(&(struct dns_sources){"127.0.0.1:1", path, "/dev/null"});
        return;
    }
    const int next = hosts_new_file(other, text);
    dup2(next, fd);
    close(next);
}

#endif
