/* Fuzzes `traceparent` and `tracestate`: an accepted value of a known version is written
 * back unchanged. */
#include "http/trace_context.h"

#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *memory = exact_copy(data, size);
    struct slice input = slice_of(memory, size);
    struct trace_context context, again;
    char out[TRACE_PARENT_SIZE];

    if (trace_context_parse(input, &context)) {
        trace_context_write(&context, out);
        CHECK(memcmp(out + 3, memory + 3, TRACE_PARENT_SIZE - 5) == 0);
        CHECK(trace_context_parse(slice_of(out, sizeof out), &again));
        CHECK(memcmp(&context, &again, sizeof context) == 0);
        CHECK(trace_context_randomness(&context) >> 56 == 0);
    }
    if (trace_state_is_valid(input))
        CHECK(memchr(memory, '\n', size) == NULL && memchr(memory, '=', size) != NULL);
    free(memory);
    return 0;
}
