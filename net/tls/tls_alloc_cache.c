/* A request needs three or four sizes, so the cache is a short array. Entries are evicted
 * in turn. */
#include "net/tls/tls_alloc_cache.h"

#include <malloc.h>
#include <openssl/crypto.h>
#include <stdlib.h>

#define SPARES         16u
#define SPARE_BYTES    ((size_t)32 << 10)
#define ROUNDING_BYTES 48u /* malloc rounds a size up by less than this */

static _Thread_local struct {
    bool is_on;
    unsigned count, next_out;
    struct spare {
        void *memory; /* owned */
        size_t size;
    } items[SPARES];
} spares;

static void *take(size_t size, const char *file, int line)
{
    (void)file, (void)line;
    for (unsigned i = spares.is_on ? spares.count : 0; i-- > 0;) {
        const struct spare spare = spares.items[i];
        if (spare.size >= size && spare.size - size < ROUNDING_BYTES) {
            spares.items[i] = spares.items[--spares.count];
            return spare.memory;
        }
    }
    return malloc(size);
}

static void *resize(void *memory, size_t size, const char *file, int line)
{
    return memory == NULL ? take(size, file, line) : realloc(memory, size);
}

static void give(void *memory, const char *file, int line)
{
    const size_t size = spares.is_on ? malloc_usable_size(memory) : 0;

    (void)file, (void)line;
    if (size == 0 || size > SPARE_BYTES) {
        free(memory);
        return;
    }
    if (spares.count == SPARES) {
        struct spare *out = &spares.items[spares.next_out++ % SPARES];
        free(out->memory);
        *out = spares.items[--spares.count];
    }
    spares.items[spares.count++] = (struct spare){memory, size};
}

void tls_alloc_cache_install(void)
{
#ifdef GW_SANITIZED /* the sanitizer must see every use after free */
    (void)resize, (void)give;
#else
    CRYPTO_set_mem_functions(take, resize, give);
#endif
}

bool tls_alloc_cache_use(bool is_on)
{
    const bool was_on = spares.is_on;

    spares.is_on = is_on;
    return was_on;
}

void tls_alloc_cache_end(void)
{
    spares.is_on = false;
    while (spares.count > 0)
        free(spares.items[--spares.count].memory);
}
