/* Records are stored consecutively in a ring of bytes, and none wraps around its end.
 * Offsets count all bytes ever written, so one comparison shows whether a record has been
 * overwritten. */
#include "node/observe/recent_errors.h"

#include "base/hash.h"

#include <pthread.h>
#include <stdlib.h>

struct answer {
    uint64_t id;    /* hashed */
    uint64_t begin; /* of its bytes */
    uint32_t id_size, size;
};

struct recent_errors {
    pthread_mutex_t lock;
    uint64_t written; /* bytes, including those skipped at the ring's end */
    uint64_t count;   /* responses ever recorded */
    struct answer answers[RECENT_ERRORS_ANSWERS];
    char bytes[RECENT_ERRORS_BYTES];
};

struct recent_errors *recent_errors_new(void)
{
    struct recent_errors *recall = calloc(1, sizeof *recall);

    if (recall != NULL)
        pthread_mutex_init(&recall->lock, NULL);
    return recall;
}

void recent_errors_free(struct recent_errors *recall)
{
    if (recall == NULL)
        return;
    pthread_mutex_destroy(&recall->lock);
    free(recall);
}

void recent_errors_put(struct recent_errors *recall, struct slice request_id,
                       struct slice about)
{
    size_t size = request_id.size + about.size;

    if (request_id.size == 0 || about.size == 0 || size > RECENT_ERRORS_BYTES)
        return;
    pthread_mutex_lock(&recall->lock);
    if (recall->written % RECENT_ERRORS_BYTES + size > RECENT_ERRORS_BYTES)
        recall->written += RECENT_ERRORS_BYTES - recall->written % RECENT_ERRORS_BYTES;
    char *out = recall->bytes + recall->written % RECENT_ERRORS_BYTES;
    memcpy(out, request_id.data, request_id.size);
    memcpy(out + request_id.size, about.data, about.size);
    recall->answers[recall->count++ % RECENT_ERRORS_ANSWERS] =
        (struct answer){.id = hash_stable(request_id),
                        .begin = recall->written,
                        .id_size = (uint32_t)request_id.size,
                        .size = (uint32_t)size};
    recall->written += size;
    pthread_mutex_unlock(&recall->lock);
}

static bool append_if(const struct recent_errors *recall, const struct answer *answer,
                      struct slice request_id, struct buffer *out)
{
    const char *bytes = recall->bytes + answer->begin % RECENT_ERRORS_BYTES;

    if (!slice_equal(slice_of(bytes, answer->id_size), request_id))
        return false;
    buffer_append_slice(out,
                        slice_of(bytes + answer->id_size, answer->size - answer->id_size));
    return true;
}

bool recent_errors_find(struct recent_errors *recall, struct slice request_id,
                        struct buffer *out)
{
    const uint64_t id = hash_stable(request_id);
    bool is_found = false;

    pthread_mutex_lock(&recall->lock);
    for (uint64_t i = recall->count, tries = RECENT_ERRORS_ANSWERS;
         i > 0 && tries > 0 && !is_found; i--, tries--) {
        const struct answer *answer = &recall->answers[(i - 1) % RECENT_ERRORS_ANSWERS];
        if (answer->begin + RECENT_ERRORS_BYTES < recall->written)
            break; /* overwritten, and so are all before it */
        is_found = answer->id == id && append_if(recall, answer, request_id, out);
    }
    pthread_mutex_unlock(&recall->lock);
    return is_found;
}
