/* The format record is msgpack, like other records. The directory's mark is decimal text
 * (store/env.c). */
#include "store/format.h"

#include "base/unpack.h"
#include "store/records.h"

#include <stdio.h>

enum result format_get(struct txn *txn, uint64_t *ret_format)
{
    struct record record;
    enum result result = record_get(txn, FORMAT_KEY, &record);

    if (result == GW_NOT_FOUND) {
        *ret_format = FORMAT_OLDEST;
        return GW_OK;
    }
    if (result != GW_OK)
        return result;
    struct unpack in = unpack_init(record.value);
    unpack_array(&in, 2);
    unpack_u64(&in);
    uint64_t format = unpack_u64(&in);
    if (!unpack_done(&in) || format < FORMAT_OLDEST)
        return GW_DAMAGED;
    *ret_format = format;
    return GW_OK;
}

static enum result mark(struct txn *txn, uint64_t format)
{
    char text[24];
    int size = snprintf(text, sizeof text, "%llu", (unsigned long long)format);

    return txn_put(txn, ENV_META, SLICE("format"), slice_of(text, (size_t)size));
}

enum result format_put(struct txn *txn, uint64_t index, uint64_t format)
{
    struct buffer out;
    enum result result = GW_NO_MEMORY;

    buffer_init(&out, 0);
    pack_array(&out, 2);
    pack_u64(&out, 1);
    pack_u64(&out, format);
    if (!out.failed)
        result = record_put(txn, FORMAT_KEY, buffer_slice(&out), index);
    buffer_deinit(&out);
    return result == GW_OK ? mark(txn, format) : result;
}

enum result format_mark(struct txn *txn)
{
    uint64_t format;
    enum result result = format_get(txn, &format);

    return result == GW_OK ? mark(txn, format) : result;
}

const char *format_description(uint64_t format)
{
    static const char *const texts[] = {
        [1] = "the initial format",
        [2] = "messages in the history, exact rollback, certificate listing and rotation, "
              "records of key exports",
        [3] = "breakers that the cluster agrees on",
        [4] = "Consumers, authentication and authorisation",
        [5] = "cluster-wide rate limits, bans, administrators",
        [6] = "endpoint draining, drills that cut more than 16 links",
        [7] =
            "HTTPS redirects on Listeners, certificates from the internal CA, UNIX-socket "
            "endpoints, breakers of routes, fast recovery of breakers, and new settings "
            "for timeouts, paths and authentication"};

    return format >= FORMAT_OLDEST && format <= FORMAT_NEWEST ? texts[format] : NULL;
}
