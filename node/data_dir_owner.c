#include "node/data_dir_owner.h"

#include "base/dir.h"
#include "base/log.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

void data_dir_owner_warn(const char *data_dir)
{
    struct stat info;
    char next[512];

    if (geteuid() != 0 || stat(data_dir, &info) != 0 || info.st_uid == 0)
        return;
    snprintf(next, sizeof next,
             "run gwd as that user, or afterwards run: chown -R %u '%.400s'",
             (unsigned)info.st_uid, data_dir);
    log_event(
        LOG_WARN, "main", "running as root in another user's data directory",
        LOG_U64("owner", info.st_uid),
        LOG_STR("effect", "that user cannot read the files that this process creates"),
        LOG_STR("next", next),
        LOG_MESSAGE("gwd is running as root in a data directory that another user owns"));
}

void data_dir_owner_explain(const char *data_dir, struct error *err)
{
    struct error cause = *err;
    const struct dirent *entry;
    struct stat info;

    if (strstr(cause.text, "ermission denied") == NULL)
        return;
    DIR *folder = dir_open(data_dir);
    if (folder == NULL)
        return;
    char *next = strstr(cause.text, "; next: ");
    if (next != NULL)
        *next = '\0';
    while ((entry = readdir(folder)) != NULL) {
        if (fstatat(dirfd(folder), entry->d_name, &info, 0) != 0 ||
            !S_ISREG(info.st_mode) || info.st_uid == geteuid() ||
            faccessat(dirfd(folder), entry->d_name, R_OK | W_OK, AT_EACCESS) == 0)
            continue;
        error_set(err, cause.code,
                  "%s; '%s' belongs to user id %u; next: run gwd as that user, or run: "
                  "sudo chown -R %u '%s'",
                  cause.text, entry->d_name, (unsigned)info.st_uid, (unsigned)geteuid(),
                  data_dir);
        break;
    }
    closedir(folder);
}
