/* Passphrases for exported cluster keys, read from a file or from the terminal. */
#ifndef GW_CLI_CORE_PASSPHRASE_H
#define GW_CLI_CORE_PASSPHRASE_H

#include "base/buffer.h"
#include "cli/core/command.h"

/* Reads the first line of --passphrase-file (- is standard input), or else prompts on the
 * terminal. `twice` asks for confirmation. The caller wipes the buffer. Returns an exit
 * code, after printing any error. */
int passphrase_read(const struct invocation *invocation, bool twice,
                    struct buffer *passphrase);
/* Decrypts the key in a file of `cluster keys export`. `ret_about` may be NULL. Returns an
 * exit code, after printing any error. */
struct seal_key;
struct passphrase_about;
int passphrase_open(const struct invocation *invocation, const char *file,
                    struct seal_key *ret_key, struct passphrase_about *ret_about);

#endif
