/* gRPC content types, status codes, timeouts and message framing. */
#include "http/grpc.h"

#include <stdio.h>

bool grpc_is_call(struct slice content_type)
{
    static const struct slice name = {"application/grpc", sizeof("application/grpc") - 1};
    if (!slice_equal_nocase(slice_sub(content_type, 0, name.size), name))
        return false;
    struct slice rest = slice_from(content_type, name.size);
    return rest.size == 0 || rest.data[0] == '+' || rest.data[0] == ';' ||
           rest.data[0] == ' ';
}

unsigned grpc_status_of(unsigned http_status)
{
    switch (http_status) {
    case 400:
        return 13; /* INTERNAL */
    case 401:
        return 16; /* UNAUTHENTICATED */
    case 403:
        return 7; /* PERMISSION_DENIED */
    case 404:
        return 12; /* UNIMPLEMENTED */
    case 429:
    case 502:
    case 503:
    case 504:
        return 14; /* UNAVAILABLE */
    default:
        return 2; /* UNKNOWN */
    }
}

bool grpc_timeout(struct slice value, uint64_t *ret_ms)
{
    uint64_t count;
    if (value.size < 2 || value.size > 9 ||
        !slice_parse_u64(slice_sub(value, 0, value.size - 1), &count))
        return false;
    switch (value.data[value.size - 1]) {
    case 'H':
        *ret_ms = count * 3600000;
        return true;
    case 'M':
        *ret_ms = count * 60000;
        return true;
    case 'S':
        *ret_ms = count * 1000;
        return true;
    case 'm':
        *ret_ms = count;
        return true;
    case 'u':
        *ret_ms = (count + 999) / 1000;
        return true;
    case 'n':
        *ret_ms = (count + 999999) / 1000000;
        return true;
    default:
        return false;
    }
}

struct slice grpc_timeout_text(uint64_t ms, char out[GRPC_TIMEOUT_SIZE])
{
    static const struct {
        uint64_t ms;
        char unit;
    } units[] = {{1, 'm'}, {1000, 'S'}, {3600000, 'H'}};
    uint64_t most = 99999999; /* eight digits */
    unsigned i = 0;

    while (i < 2 && ms > most * units[i].ms)
        i++;
    uint64_t count = ms / units[i].ms + (ms % units[i].ms != 0);
    int size = snprintf(out, GRPC_TIMEOUT_SIZE, "%u%c",
                        (unsigned)(count < most ? count : most), units[i].unit);
    return slice_of(out, (size_t)size);
}

/* PROTOCOL-HTTP2.md, Length-Prefixed-Message: a flag of 0 or 1, then four bytes of length.
 */
#define PREFIX_BYTES 5

bool grpc_messages_fit(struct grpc_messages *messages, struct slice data,
                       uint64_t limit_bytes)
{
    while (data.size > 0 && !messages->is_unframed) {
        const uint8_t byte = (uint8_t)data.data[0];
        size_t used = 1;

        if (messages->prefix_bytes > 0) {
            messages->left_bytes = messages->left_bytes << 8 | byte;
            messages->prefix_bytes = (uint8_t)((messages->prefix_bytes + 1) % PREFIX_BYTES);
            if (messages->prefix_bytes == 0 && messages->left_bytes > limit_bytes)
                return false;
        } else if (messages->left_bytes > 0) {
            used =
                data.size < messages->left_bytes ? data.size : (size_t)messages->left_bytes;
            messages->left_bytes -= used;
        } else if (byte <= 1) {
            messages->prefix_bytes = 1;
        } else {
            messages->is_unframed = true;
            break;
        }
        data = slice_from(data, used);
    }
    if (!messages->is_unframed)
        return true;
    messages->left_bytes += data.size;
    return messages->left_bytes <= limit_bytes;
}
