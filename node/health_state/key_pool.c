/* A block and a freed key both begin with a link to the next one. */
#include "node/health_state/key_pool.h"

#include <stdlib.h>

#define BLOCK_BYTES ((size_t)16 << 10)

struct key_pool_link {
    struct key_pool_link *next;
};
_Static_assert(KEY_POOL_STEP % sizeof(struct key_pool_link) == 0, "a key can hold a link");

static void push(struct key_pool_link **list, void *memory)
{
    struct key_pool_link *link = memory;

    link->next = *list;
    *list = link;
}

static void *pop(struct key_pool_link **list)
{
    struct key_pool_link *link = *list;

    *list = link->next;
    return link;
}

void key_pool_deinit(struct key_pool *pool)
{
    while (pool->blocks != NULL)
        free(pop(&pool->blocks));
    *pool = (struct key_pool){0};
}

/* A block is filled from its end. */
static char *take(struct key_pool *pool, size_t size_class)
{
    const size_t size = (size_class + 1) * KEY_POOL_STEP;

    if (pool->freed[size_class] != NULL)
        return pop(&pool->freed[size_class]);
    if (pool->left_bytes < size) {
        void *block = malloc(sizeof(struct key_pool_link) + BLOCK_BYTES);
        if (block == NULL)
            return NULL;
        push(&pool->blocks, block);
        pool->left_bytes = BLOCK_BYTES;
    }
    pool->left_bytes -= size;
    return (char *)(pool->blocks + 1) + pool->left_bytes;
}

char *key_pool_copy(struct key_pool *pool, struct slice key)
{
    const size_t size_class = key.size / KEY_POOL_STEP;
    char *copy =
        size_class < KEY_POOL_CLASSES ? take(pool, size_class) : malloc(key.size + 1);

    if (copy == NULL)
        return NULL;
    if (key.size > 0)
        memcpy(copy, key.data, key.size);
    copy[key.size] = '\0';
    return copy;
}

void key_pool_free(struct key_pool *pool, char *copy, size_t size)
{
    const size_t size_class = size / KEY_POOL_STEP;

    if (copy != NULL && size_class < KEY_POOL_CLASSES)
        push(&pool->freed[size_class], copy);
    else
        free(copy);
}
