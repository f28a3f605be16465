/* opendir(3) without false reports from the thread sanitizer. Any thread.
 *
 * The sanitizer sees neither the descriptor that opendir() creates nor those that libuv
 * closes, so it reports the reuse of such a number as a race. It does track descriptors
 * from open(). */
#ifndef GW_BASE_DIR_H
#define GW_BASE_DIR_H

#include <dirent.h>
#include <fcntl.h>
#include <stddef.h>
#include <unistd.h>

/* Returns NULL and sets errno on failure. Close the result with closedir(). */
static inline DIR *dir_open(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *folder = fd < 0 ? NULL : fdopendir(fd);

    if (folder == NULL && fd >= 0)
        close(fd);
    return folder;
}

#endif
