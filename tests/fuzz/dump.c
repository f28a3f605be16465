/* Fuzzes dump verification, which must not read out of bounds. Checksums reject most
 * random inputs, so the stored corpus covers the code behind them. */
#include "store/dump.h"

#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *bytes = exact_copy(data, size);
    struct dump_header header;

    if (dump_check(slice_of(bytes, size), &header) == GW_OK)
        CHECK(header.label.index >= header.state.applied);
    free(bytes);
    return 0;
}
