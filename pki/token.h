/* Join tokens: `gwj1.` followed by base64url of a binary value. Any thread.
 *
 * The value is: CA SHA-256 (32 bytes), ID (8), secret (32), peer count (1), each peer as a
 * length (1) and "host:port", then the first 8 bytes of the SHA-256 of all that. The
 * checksum only detects copying errors. The secret authenticates the joining node, and the
 * cluster stores only its hash. */
#ifndef GW_PKI_TOKEN_H
#define GW_PKI_TOKEN_H

#include "base/buffer.h"
#include "base/error.h"

#define TOKEN_PEERS_MAX   16
#define TOKEN_PEER_SIZE   256
#define TOKEN_SECRET_SIZE 32
#define TOKEN_HASH_SIZE   32
#define TOKEN_ID_SIZE     17 /* 8 bytes as hex, NUL */

struct token {
    char id[TOKEN_ID_SIZE];
    uint8_t secret[TOKEN_SECRET_SIZE];
    uint8_t ca_sha256[32];
    size_t peer_count;
    char peers[TOKEN_PEERS_MAX][TOKEN_PEER_SIZE]; /* "host:port" */
};

/* Generates a random ID and secret. Add peers with token_add_peer(). */
void token_make(struct token *token, const uint8_t *ca_sha256);
/* Returns false if the token is full, or if `peer` is empty or too long. */
bool token_add_peer(struct token *token, struct slice peer);
/* Appends the text form. */
enum result token_format(const struct token *token, struct buffer *out, struct error *err);
/* Ignores surrounding white space. Fails with GW_MALFORMED and a message. */
enum result token_parse(struct slice text, struct token *ret_token, struct error *err);
/* The hash that is replicated: SHA-256 of a label and the secret. */
void token_hash(const uint8_t *secret, uint8_t *out);
/* Compares in constant time. */
bool token_hash_equal(const uint8_t *a, const uint8_t *b);
void token_wipe(struct token *token);

#endif
