/* Fuzzes targets, paths and hosts: normalization is idempotent, and no interpretation of
 * an accepted path has a dot segment. */
#include "http/uri.h"
#include "http/uri_path.h"

#include "http/fields.h"
#include "http/path_reading.h"
#include "tests/fuzz/fuzz.h"

static void check_no_dot_segment(struct slice path)
{
    CHECK(path.size > 0 && path.data[0] == '/');
    CHECK(slice_find(path, SLICE("/./")) == SIZE_MAX);
    CHECK(slice_find(path, SLICE("/../")) == SIZE_MAX);
    CHECK(!slice_ends_with(path, SLICE("/.")) && !slice_ends_with(path, SLICE("/..")));
}

static void fuzz_readings(struct slice path)
{
    const unsigned all = 2 * PATH_MERGE_SLASHES - 1, steps = path_reading_steps(path);
    char *out = exact_copy(path.data, path.size), *other = exact_copy(path.data, path.size);
    unsigned reading = 0;

    CHECK(steps == 0 || !uri_path_is_plain(path));
    if (path_reading_is_affordable(steps, path.size))
        do {
            const struct slice read = path_reading_apply(path, reading, out);
            check_no_dot_segment(read);
            CHECK(slice_starts_with(read, path_reading_fixed_start(path)));
        } while ((reading = path_reading_next(reading, steps)) != 0);
    /* The steps that path_reading_steps leaves out change nothing. */
    CHECK(slice_equal(path_reading_apply(path, all, out),
                      path_reading_apply(path, steps, other)));
    free(other);
    free(out);
}

static void fuzz_path(struct slice path)
{
    char *out = malloc(URI_PATH_CAPACITY(path.size)),
         *scratch = malloc(URI_PATH_CAPACITY(3 * path.size));
    struct slice normal, again;

    if (uri_path_normalise(path, out, &normal)) {
        CHECK(slice_find(normal, SLICE("//")) == SIZE_MAX);
        CHECK(uri_target_span(normal) == normal.size);
        fuzz_readings(normal);
        for (size_t i = 0; i < normal.size; i++) {
            uint64_t byte;
            CHECK((unsigned char)normal.data[i] < 0x80);
            if (normal.data[i] != '%')
                continue;
            CHECK(slice_parse_hex(slice_sub(normal, i + 1, 2), &byte) &&
                  i + 2 < normal.size);
            CHECK(byte != 0);
            CHECK(byte > 0x7f || !fields_is((char)byte, FIELDS_UNRESERVED));
        }
        CHECK(uri_path_normalise(normal, scratch, &again) && again.data == normal.data);
        if (path.size > 0 && !uri_path_has_dot_segment(path)) {
            fuzz_readings(uri_path_normalise_escapes(path, scratch));
            CHECK(uri_path_offset(path, normal.size) == path.size);
        }
    }
    free(out);
    free(scratch);
}

static void fuzz_host(struct slice authority)
{
    struct uri_host host, again;
    char lower[URI_HOST_MAX + 1];

    if (!uri_host_split(authority, &host))
        return;
    CHECK(host.host.size > 0 && host.host.size <= URI_HOST_MAX);
    struct slice low = uri_host_lower(host.host, lower);
    CHECK(slice_equal_nocase(low, host.host));
    CHECK(uri_host_split(low, &again) && slice_equal(again.host, low) && again.port == 0);
    CHECK(again.is_ipv6 == host.is_ipv6);
    again.port = host.port;
    CHECK(uri_host_equal(&host, &again, 80));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *memory = exact_copy(data, size);
    struct slice input = slice_of(memory, size);
    struct uri uri;

    fuzz_path(input);
    fuzz_host(input);
    if (uri_split(input, &uri)) {
        CHECK(uri.path.size > 0 && uri.path.data[0] == '/');
        CHECK(slice_find_byte(uri.path, '?') == SIZE_MAX);
        fuzz_path(uri.path);
        if (uri.scheme.size > 0)
            fuzz_host(uri.authority);
    }
    free(memory);
    return 0;
}
