/* Records are stored consecutively in a ring of bytes, and none wraps around its end.
 * Offsets count all bytes ever written, so one comparison shows whether a record has been
 * overwritten. */
#include "node/observe/recent_errors.h"

#include "base/hash.h"

#include <pthread.h>
#include <stdlib.h>

struct record {
    uint64_t id;    /* hashed */
    uint64_t begin; /* of its bytes */
    uint32_t id_size, size;
};

struct recent_errors {
    pthread_mutex_t lock;
    uint64_t written; /* bytes, including those skipped at the ring's end */
    uint64_t count;   /* responses ever recorded */
    struct record records[RECENT_ERRORS_MAX];
    char bytes[RECENT_ERRORS_BYTES];
};

struct recent_errors *recent_errors_new(void)
{
    struct recent_errors *errors = calloc(1, sizeof *errors);

    if (errors != NULL)
        pthread_mutex_init(&errors->lock, NULL);
    return errors;
}

void recent_errors_free(struct recent_errors *errors)
{
    if (errors == NULL)
        return;
    pthread_mutex_destroy(&errors->lock);
    free(errors);
}

void recent_errors_put(struct recent_errors *errors, struct slice request_id,
                       struct slice about)
{
    size_t size = request_id.size + about.size;

    if (request_id.size == 0 || about.size == 0 || size > RECENT_ERRORS_BYTES)
        return;
    pthread_mutex_lock(&errors->lock);
    if (errors->written % RECENT_ERRORS_BYTES + size > RECENT_ERRORS_BYTES)
        errors->written += RECENT_ERRORS_BYTES - errors->written % RECENT_ERRORS_BYTES;
    char *out = errors->bytes + errors->written % RECENT_ERRORS_BYTES;
    memcpy(out, request_id.data, request_id.size);
    memcpy(out + request_id.size, about.data, about.size);
    errors->records[errors->count++ % RECENT_ERRORS_MAX] =
        (struct record){.id = hash_stable(request_id),
                        .begin = errors->written,
                        .id_size = (uint32_t)request_id.size,
                        .size = (uint32_t)size};
    errors->written += size;
    pthread_mutex_unlock(&errors->lock);
}

static bool append_if(const struct recent_errors *errors, const struct record *record,
                      struct slice request_id, struct buffer *out)
{
    const char *bytes = errors->bytes + record->begin % RECENT_ERRORS_BYTES;

    if (!slice_equal(slice_of(bytes, record->id_size), request_id))
        return false;
    buffer_append_slice(out,
                        slice_of(bytes + record->id_size, record->size - record->id_size));
    return true;
}

bool recent_errors_find(struct recent_errors *errors, struct slice request_id,
                        struct buffer *out)
{
    const uint64_t id = hash_stable(request_id);
    bool is_found = false;

    pthread_mutex_lock(&errors->lock);
    for (uint64_t i = errors->count, tries = RECENT_ERRORS_MAX;
         i > 0 && tries > 0 && !is_found; i--, tries--) {
        const struct record *record = &errors->records[(i - 1) % RECENT_ERRORS_MAX];
        if (record->begin + RECENT_ERRORS_BYTES < errors->written)
            break; /* overwritten, and so are all before it */
        is_found = record->id == id && append_if(errors, record, request_id, out);
    }
    pthread_mutex_unlock(&errors->lock);
    return is_found;
}
