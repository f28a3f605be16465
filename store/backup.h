/* The backup file that `gwctl snapshot save` and scheduled backups write. Pure functions;
 * any thread.
 *
 *     "gwbackup"
 *     header    {format, time, cluster, writer, size and checksum of the dump}
 *     8 bytes   checksum of everything before
 *     dump      see store/dump.h
 *
 * The header comes first, so it can be read without the dump and shows how much of a
 * truncated file is missing. Checksums detect damage but do not authenticate: write access
 * to the file allows writing any state. Secrets in the file are sealed. */
#ifndef GW_STORE_BACKUP_H
#define GW_STORE_BACKUP_H

#include "base/error.h"
#include "store/dump.h"

#define BACKUP_FORMAT 1

struct backup_about {
    uint64_t made_ms; /* wall */
    struct slice cluster_id, cluster_name;
    struct slice node, region, zone, peer, admin; /* of the writing node */
    struct slice version;                         /* of the program */
};

struct backup { /* slices borrow from the file */
    struct backup_about about;
    struct dump_header header;
    struct slice dump;
    uint64_t checksum; /* of the dump */
};

/* Appends what precedes `dump`. Returns false if a string is too long or memory runs
 * out. */
bool backup_head(struct buffer *out, const struct backup_about *about, struct slice dump);
/* Verifies the whole file. Fails with GW_MALFORMED (not a backup), GW_DAMAGED or GW_NEWER.
 * The message is meant to follow the file's name: "is truncated: ...". */
enum result backup_check(struct slice file, struct backup *ret_backup, struct error *err);

#endif
