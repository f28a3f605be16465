/* opendir(3) for programs with threads. The thread sanitizer sees neither the descriptor
 * that opendir makes nor those that libuv closes, and takes the next use of such a number
 * for a race; one that open makes it knows as new. */
#ifndef GW_BASE_DIR_H
#define GW_BASE_DIR_H

#include <dirent.h>
#include <fcntl.h>
#include <stddef.h>
#include <unistd.h>

/* NULL: see errno. Ended by closedir. */
static inline DIR *dir_open(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *folder = fd < 0 ? NULL : fdopendir(fd);

    if (folder == NULL && fd >= 0)
        close(fd);
    return folder;
}

#endif
