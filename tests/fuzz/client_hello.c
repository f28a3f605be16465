/* Fuzzes the TLS ClientHello parser. The result must not depend on how the input is
 * split, on trailing bytes or on record boundaries, and an accepted server name must be
 * valid. The first byte selects the split. */
#include "net/tls/client_hello.h"

#include "tests/fuzz/fuzz.h"

#define LIMIT 4096u

/* In pieces of at most `most` bytes, each in memory of its own size. */
static void read_in_pieces(struct client_hello *hello, struct slice input, size_t most)
{
    client_hello_init(hello, LIMIT);
    while (input.size > 0) {
        struct slice piece = slice_sub(input, 0, most);
        char *memory = exact_copy(piece.data, piece.size);
        client_hello_read(hello, slice_of(memory, piece.size));
        free(memory);
        input = slice_from(input, piece.size);
    }
}

static void check_same(const struct client_hello *a, const struct client_hello *b)
{
    CHECK(a->result == b->result && a->alert == b->alert);
    CHECK(slice_equal(client_hello_name(a), client_hello_name(b)));
}

/* What the records hold, put into records of `most` bytes. */
static size_t cut_again(struct slice input, size_t most, char *out)
{
    char *message = malloc(input.size);
    size_t size = 0, written = 0;
    while (input.size >= 5) {
        size_t record = (size_t)(uint8_t)input.data[3] << 8 | (uint8_t)input.data[4];
        struct slice body = slice_sub(input, 5, record);
        memcpy(message + size, body.data, body.size);
        size += body.size;
        input = slice_from(input, 5 + body.size);
    }
    for (size_t at = 0; at < size; at += most) {
        size_t part = size - at < most ? size - at : most;
        const char head[] = {22, 3, 1, (char)(part >> 8), (char)part};
        memcpy(out + written, head, sizeof head);
        memcpy(out + written + 5, message + at, part);
        written += 5 + part;
    }
    free(message);
    return written;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct client_hello whole, again;

    if (size < 2)
        return 0;
    size_t most = 1u + data[0];
    struct slice input = slice_of(data + 1, size - 1);
    read_in_pieces(&whole, input, input.size);
    read_in_pieces(&again, input, most);
    check_same(&whole, &again);
    CHECK((whole.alert != 0) ==
          (whole.result == CLIENT_HELLO_BAD || whole.result == CLIENT_HELLO_TOO_LARGE));
    CHECK(whole.result != CLIENT_HELLO_MORE || input.size <= LIMIT);
    if (whole.result != CLIENT_HELLO_DONE)
        return 0;
    CHECK(whole.seen <= input.size && whole.seen <= LIMIT);
    /* The end of the record may follow the message: `seen` counts it, so look for it. */
    size_t end = 1;
    do
        read_in_pieces(&again, slice_sub(input, 0, end), end);
    while (again.result == CLIENT_HELLO_MORE && ++end <= input.size);
    check_same(&whole, &again);
    CHECK(end <= whole.seen);
    struct slice name = client_hello_name(&whole);
    for (size_t i = 0; i < name.size; i++) {
        char c = name.data[i];
        CHECK((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_' ||
              (c == '.' && i > 0 && i + 1 < name.size && name.data[i - 1] != '.'));
    }
    char *out = malloc(end * 6);
    size_t cut = cut_again(slice_sub(input, 0, end), most, out);
    client_hello_init(&again, end * 6);
    client_hello_read(&again, slice_of(out, cut));
    check_same(&whole, &again);
    free(out);
    return 0;
}
