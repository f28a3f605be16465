/* Fuzzes the saved addresses: what is exported is imported unchanged. */
#include "net/dns/dns_known.h"

#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *bytes = exact_copy((const char *)data, size);
    struct buffer first, second;

    buffer_init(&first, 0);
    buffer_init(&second, 0);
    dns_known_import(slice_of(bytes, size), 0);
    dns_result_unref(dns_known_get("adb"));
    dns_known_export(&first);
    dns_known_import(buffer_slice(&first), 0);
    dns_known_export(&second);
    CHECK(slice_equal(buffer_slice(&first), buffer_slice(&second)));
    buffer_deinit(&first);
    buffer_deinit(&second);
    free(bytes);
    return 0;
}
