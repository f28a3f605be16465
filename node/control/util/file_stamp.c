/* The stamps are a sequence of "path\0time size inode mode owner group\0", one for each
 * file. */
#include "node/control/util/file_stamp.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

static void describe(const char *path, char *out, size_t size)
{
    struct stat info;

    if (stat(path, &info) != 0)
        snprintf(out, size, "none");
    else
        snprintf(out, size, "%lld.%09ld %lld %llu %o %u %u", (long long)info.st_mtim.tv_sec,
                 info.st_mtim.tv_nsec, (long long)info.st_size,
                 (unsigned long long)info.st_ino, (unsigned)info.st_mode,
                 (unsigned)info.st_uid, (unsigned)info.st_gid);
}

void file_stamp_note(struct buffer *marks, const char *path)
{
    char text[128];

    describe(path, text, sizeof text);
    buffer_append(marks, path, strlen(path) + 1);
    buffer_append(marks, text, strlen(text) + 1);
}

bool file_stamp_has_changed(const struct buffer *marks)
{
    const char *at = marks->data, *end = marks->data + marks->size;
    char text[128];

    while (at != NULL && at < end) {
        const char *known = at + strlen(at) + 1;
        describe(at, text, sizeof text);
        if (strcmp(known, text) != 0)
            return true;
        at = known + strlen(known) + 1;
    }
    return false;
}
