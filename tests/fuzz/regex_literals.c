/* Fuzzes the literals that index regex routes: a subject that PCRE2 matches has them all.
 * The input is a regex, a newline and a subject. */
#include "node/runtime_config/router/regex_literals.h"

#include "node/runtime_config/router/pattern.h"
#include "tests/fuzz/fuzz.h"

static void check_literals(const struct regex_literals *literals, char *subject,
                           size_t size)
{
    for (size_t i = 0; i < size; i++)
        subject[i] = regex_literals_fold(subject[i]);
    for (size_t i = 0; i < literals->count; i++) {
        const struct regex_literal *literal = &literals->items[i];
        const size_t at =
            slice_find(slice_of(subject, size), slice_of(literal->text, literal->size));
        CHECK(literal->is_at_start ? at == 0 : at != SIZE_MAX);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const size_t end = slice_find_byte(slice_of((const char *)data, size), '\n');
    struct regex_literals literals;
    struct pattern *pattern;
    struct error err;

    if (end == SIZE_MAX)
        return 0;
    const size_t subject_size = size - end - 1;
    char *regex = exact_copy(data, end),
         *subject = exact_copy(data + end + 1, subject_size);
    if (pattern_new(slice_of(regex, end), &pattern, &err) == GW_OK) {
        regex_literals_find(slice_of(regex, end), &literals);
        if (literals.count > 0 &&
            pattern_match(pattern, slice_of(subject, subject_size), NULL) == PATTERN_MATCH)
            check_literals(&literals, subject, subject_size);
        pattern_free(pattern);
    }
    free(regex);
    free(subject);
    return 0;
}
