/* The credentials of a listener, in their configured order and by server name.
 *
 * An index is immutable, and shares what is unchanged with the index that it was derived
 * from. Any thread. A zeroed index is empty. */
#ifndef GW_NET_TLS_TLS_SNI_INDEX_H
#define GW_NET_TLS_TLS_SNI_INDEX_H

#include "base/cow/cow_map.h"
#include "net/tls/tls_credential.h"

#define TLS_SNI_CHOICE_MAX 4

/* The credentials for one name: the first of each key type. Borrowed from the index. */
struct tls_sni_choice {
    struct tls_credential *members[TLS_SNI_CHOICE_MAX];
    size_t count;
};

struct tls_sni_page;

struct tls_sni_index {
    struct tls_sni_page **pages; /* owned; they hold the references to the credentials */
    size_t count;                /* of credentials */
    struct cow_map hosts;
    struct tls_sni_choice fallback; /* for an unknown name, and without SNI */
};

/* Builds the index of at least one credential. False: out of memory. */
bool tls_sni_index_init(struct tls_sni_index *index, const struct tls_sni_index *previous,
                        struct tls_credential *const *credentials, size_t count);
void tls_sni_index_deinit(struct tls_sni_index *index);

/* Looks for an exact name, then for a wildcard. NULL: the name is unknown. */
const struct tls_sni_choice *tls_sni_index_find(const struct tls_sni_index *index,
                                                struct slice host);
struct tls_credential *tls_sni_index_at(const struct tls_sni_index *index, size_t position);
/* Returns the first position from `position` on whose credential has reached its
 * `warn_from_ms`, or the count. */
size_t tls_sni_index_next_due(const struct tls_sni_index *index, size_t position,
                              uint64_t wall_ms);

#endif
