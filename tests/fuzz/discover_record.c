/* Fuzzes the discovery records that nodes exchange: a decoded record encodes to the same
 * bytes, so equal sets have equal encodings. */
#include "node/control/discovery/discover_record.h"

#include "tests/fuzz/fuzz.h"

static void read_key(struct slice text)
{
    char copy[DISCOVER_KEY_SIZE];
    struct discover_key key;

    if (text.size < sizeof copy && discover_key_parse(text, &key))
        CHECK(slice_equal(discover_key_format(&key, copy), text));
}

static void read_set(struct slice bytes)
{
    struct discover_set set;
    struct buffer out;

    if (!discover_set_unpack(bytes, &set))
        return;
    CHECK(set.count <= DISCOVER_ADDRESSES_MAX);
    buffer_init(&out, 0);
    discover_set_pack(&out, &set);
    CHECK(slice_equal(buffer_slice(&out), bytes));
    buffer_deinit(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *bytes = exact_copy(data, size);

    read_key(slice_of(bytes, size));
    read_set(slice_of(bytes, size));
    free(bytes);
    return 0;
}
