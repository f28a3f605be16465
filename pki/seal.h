/* Authenticated encryption ("sealing") of secrets. Any thread.
 *
 * A secret leaves the process only encrypted with AES-256-GCM, under a key derived from the
 * cluster key. The caller's associated data (record key and version) prevents moving a
 * sealed value to another record. Clients seal to a public X25519 key derived from the
 * cluster key, using an ephemeral key pair, HKDF-SHA256 over both public keys, and
 * AES-256-GCM.
 *
 * Blob format: version (1), kind ('S' or 'P'), a 12-byte nonce or a 32-byte ephemeral key,
 * the ciphertext, and a 16-byte tag. The version and kind are authenticated too. With
 * random 96-bit nonces, a key is safe for 2^32 blobs [SP 800-38D 8.3]. */
#ifndef GW_PKI_SEAL_H
#define GW_PKI_SEAL_H

#include "base/buffer.h"
#include "base/error.h"

#define SEAL_KEY_SIZE    32
#define SEAL_PUBLIC_SIZE 32
/* What sealing adds at most. */
#define SEAL_OVERHEAD 50

struct seal_key {
    uint8_t bytes[SEAL_KEY_SIZE];
};

#define SEAL_NAME_SIZE 17

/* A name for the key that reveals nothing about it. `out` holds SEAL_NAME_SIZE bytes. */
void seal_key_name(const struct seal_key *key, char *out);
void seal_key_generate(struct seal_key *key);
void seal_key_wipe(struct seal_key *key);
/* The file cluster.key: hex and a newline, mode 0600. Other content reads as GW_DAMAGED. */
enum result seal_key_write(const char *path, const struct seal_key *key, struct error *err);
enum result seal_key_read(const char *path, struct seal_key *ret_key, struct error *err);

/* Append the blob to `out`. */
enum result seal_bytes(const struct seal_key *key, struct slice associated,
                       struct slice plain, struct buffer *out, struct error *err);
/* Appends the plaintext. GW_MALFORMED: not a sealed blob. GW_DAMAGED: wrong key or
 * associated data, or an altered blob. Nothing is appended on failure. */
enum result seal_open(const struct seal_key *key, struct slice associated,
                      struct slice blob, struct buffer *out, struct error *err);

/* Derives an independent key for a label such as "ticket/2026-01-02T00" (HKDF-SHA256). */
void seal_derive(const struct seal_key *key, const char *label, void *out, size_t size);

/* The public half that clients seal to; `out` holds SEAL_PUBLIC_SIZE. */
void seal_public_key(const struct seal_key *key, uint8_t *out);
/* Append the blob. GW_INVALID for a public key of low order. */
enum result seal_to_public(const uint8_t *public_key, struct slice associated,
                           struct slice plain, struct buffer *out, struct error *err);
/* As seal_open, for what seal_to_public made. */
enum result unseal_from_public(const struct seal_key *key, struct slice associated,
                               struct slice blob, struct buffer *out, struct error *err);

#endif
