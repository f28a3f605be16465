/* Fuzzes backup verification, which must not read out of bounds. Checksums reject most
 * random inputs, so the stored corpus covers the code behind them. */
#include "store/backup.h"

#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *bytes = exact_copy(data, size);
    struct backup backup;
    struct error err = ERROR_NONE;

    if (backup_check(slice_of(bytes, size), &backup, &err) == GW_OK)
        CHECK(backup.header.label.index >= backup.header.state.applied);
    free(bytes);
    return 0;
}
