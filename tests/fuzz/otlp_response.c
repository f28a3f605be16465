/* Fuzzes the body of a collector's response, read both as protobuf and as JSON. */
#include "node/control/util/otlp_response.h"

#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *body = exact_copy(data, size);
    struct otlp_partial_success partial;

    otlp_response_read(SLICE("application/x-protobuf"), slice_of(body, size), &partial);
    CHECK(partial.rejected_spans <= INT64_MAX && strlen(partial.message) <= size);
    otlp_response_read(SLICE("application/json"), slice_of(body, size), &partial);
    CHECK(strlen(partial.message) <= size);
    free(body);
    return 0;
}
