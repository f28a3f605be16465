/* The passphrase-protected cluster key file that `gwctl cluster keys export` writes. scrypt
 * derives a key from the passphrase (32 MiB, about 100 ms). AES-256-GCM encrypts the
 * cluster key with it and authenticates the file's other fields. Blocking; any thread. */
#ifndef GW_PKI_PASSPHRASE_H
#define GW_PKI_PASSPHRASE_H

#include "pki/seal.h"

#define PASSPHRASE_MIN       8
#define PASSPHRASE_FILE_MAX  4096
#define PASSPHRASE_NAME_SIZE 64

struct passphrase_about {
    char cluster_id[PASSPHRASE_NAME_SIZE];
    char key_name[PASSPHRASE_NAME_SIZE]; /* seal_key_name */
};

/* Appends the file's text. GW_INVALID: a passphrase of fewer than PASSPHRASE_MIN bytes. */
enum result passphrase_wrap(struct slice passphrase, const struct seal_key *key,
                            const char *cluster_id, uint64_t now_ms, struct buffer *out,
                            struct error *err);
/* GW_MALFORMED: not a key file. GW_DAMAGED: the file was altered. GW_NEWER: a newer format.
 * GW_UNAUTHORISED: wrong passphrase. */
enum result passphrase_unwrap(struct slice text, struct slice passphrase,
                              struct seal_key *ret_key, struct passphrase_about *ret_about,
                              struct error *err);
/* Whether `text` starts like the output of passphrase_wrap(). */
bool passphrase_is_key_file(struct slice text);

#endif
