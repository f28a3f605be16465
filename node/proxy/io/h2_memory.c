/* The size classes are 32, 48, 64, 96, 128, 192 and so on up to 128 KiB, which wastes at
 * most a third. Larger allocations go to malloc. A header before each allocation holds its
 * size, and has 16 bytes for alignment. */
#include "node/proxy/io/h2_memory.h"

#include <stdlib.h>
#include <string.h>

/* The most free memory that is kept for reuse. */
#define KEPT_BYTES ((size_t)8 << 20)
#define HEADER     16u
#define LARGE      H2_MEMORY_SIZES /* the class of oversized allocations */

static size_t size_of(unsigned number)
{
    return (size_t)(number % 2 == 0 ? 32 : 48) << (number / 2);
}

/* The smallest size class that holds `size`. */
static unsigned size_class_of(size_t size)
{
    if (size <= 32)
        return 0;
    unsigned log2 =
        63u - (unsigned)__builtin_clzll(size - 1); /* 2^log2 < size <= 2^(log2+1) */
    unsigned number = 2 * (log2 - 5) + (size <= (size_t)3 << (log2 - 1) ? 1 : 2);
    return number < H2_MEMORY_SIZES ? number : LARGE;
}

/* The memory that an allocation of `size` bytes occupies. */
static size_t taken_by(unsigned number, size_t size)
{
    return number == LARGE ? size + HEADER : size_of(number);
}

static void *h2_malloc(size_t size, void *user_data)
{
    struct h2_memory *memory = user_data;
    if (size > SIZE_MAX - HEADER)
        return NULL;
    unsigned number = size_class_of(size + HEADER);
    char *chunk = NULL;
    if (number != LARGE && memory->free[number] != NULL) {
        chunk = memory->free[number];
        memcpy(&memory->free[number], chunk + HEADER, sizeof(void *));
        memory->kept_bytes -= size_of(number);
    } else {
        chunk = malloc(taken_by(number, size));
        if (chunk == NULL)
            return NULL;
        memory->allocated++;
    }
    memory->used_bytes += taken_by(number, size);
    memcpy(chunk, &number, sizeof number);
    uint64_t asked = size;
    memcpy(chunk + 8, &asked, sizeof asked);
    return chunk + HEADER;
}

static void h2_free(void *bytes, void *user_data)
{
    struct h2_memory *memory = user_data;
    unsigned number;
    uint64_t asked;
    if (bytes == NULL)
        return;
    char *chunk = (char *)bytes - HEADER;
    memcpy(&number, chunk, sizeof number);
    memcpy(&asked, chunk + 8, sizeof asked);
    memory->used_bytes -= taken_by(number, asked);
    if (number == LARGE || memory->kept_bytes + size_of(number) > KEPT_BYTES) {
        free(chunk);
        return;
    }
    memcpy(chunk + HEADER, &memory->free[number], sizeof(void *));
    memory->free[number] = chunk;
    memory->kept_bytes += size_of(number);
}

static void *h2_calloc(size_t count, size_t size, void *user_data)
{
    size_t all;
    if (__builtin_mul_overflow(count, size, &all))
        return NULL;
    void *bytes = h2_malloc(all, user_data);
    if (bytes != NULL)
        memset(bytes, 0, all);
    return bytes;
}

static void *h2_realloc(void *bytes, size_t size, void *user_data)
{
    unsigned number;
    uint64_t before;
    if (bytes == NULL)
        return h2_malloc(size, user_data);
    char *chunk = (char *)bytes - HEADER;
    memcpy(&number, chunk, sizeof number);
    memcpy(&before, chunk + 8, sizeof before);
    if (number != LARGE && size + HEADER <= size_of(number)) {
        uint64_t asked = size;
        memcpy(chunk + 8, &asked, sizeof asked);
        return bytes;
    }
    void *moved = h2_malloc(size, user_data);
    if (moved == NULL)
        return NULL;
    memcpy(moved, bytes, before < size ? before : size);
    h2_free(bytes, user_data);
    return moved;
}

void h2_memory_init(struct h2_memory *memory)
{
    *memory = (struct h2_memory){.calls = {.mem_user_data = memory,
                                           .malloc = h2_malloc,
                                           .free = h2_free,
                                           .calloc = h2_calloc,
                                           .realloc = h2_realloc}};
}

void h2_memory_deinit(struct h2_memory *memory)
{
    for (unsigned number = 0; number < H2_MEMORY_SIZES; number++) {
        char *chunk;
        while ((chunk = memory->free[number]) != NULL) {
            memcpy(&memory->free[number], chunk + HEADER, sizeof(void *));
            free(chunk);
        }
    }
    memory->kept_bytes = 0;
}
