/* Fuzzes CIDR lists, as in a denyList: accepted prefixes round-trip through printing,
 * and the compiled set contains exactly their addresses. */
#include "node/policy/cidr_set.h"

#include "model/formats/units.h"
#include "tests/fuzz/fuzz.h"

#define LINES_MAX 64u

/* In 128 bits: IPv4 is ::ffff:0:0/96, which ::/0 holds too (cidr_set_test.c). */
static void widen(const uint8_t *address, bool is_v6, uint8_t out[16])
{
    static const uint8_t mapped[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

    memcpy(out, is_v6 ? address : mapped, is_v6 ? 16 : 12);
    if (!is_v6)
        memcpy(out + 12, address, 4);
}

static bool has(const struct cidr *cidrs, size_t count, const uint8_t *address, bool is_v6)
{
    uint8_t wanted[16], prefix[16];

    widen(address, is_v6, wanted);
    for (size_t i = 0; i < count; i++) {
        unsigned bits = cidrs[i].bits + (cidrs[i].is_v6 ? 0u : 96u), bit = 0;
        widen(cidrs[i].address, cidrs[i].is_v6, prefix);
        while (bit < bits &&
               ((wanted[bit / 8] ^ prefix[bit / 8]) >> (7 - bit % 8) & 1) == 0)
            bit++;
        if (bit == bits)
            return true;
    }
    return false;
}

/* Both ends of each prefix, and what lies beside them. */
static void probe(const struct cidr_set *set, const struct cidr *cidrs, size_t count,
                  const struct cidr *from)
{
    uint8_t address[16];
    const int size = from->is_v6 ? 16 : 4;

    for (int kind = 0; kind < 4; kind++) {
        memcpy(address, from->address, sizeof address);
        for (int bit = from->bits; kind >= 2 && bit < size * 8; bit++)
            address[bit / 8] |= (uint8_t)(0x80 >> (bit % 8));
        int step = kind == 1 ? -1 : kind == 3 ? 1 : 0;
        for (int i = size - 1; step != 0 && i >= 0; i--) {
            address[i] = (uint8_t)(address[i] + step);
            if (address[i] != (step < 0 ? 0xff : 0))
                break;
        }
        CHECK(cidr_set_has(set, address, from->is_v6) ==
              has(cidrs, count, address, from->is_v6));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct cidr cidrs[LINES_MAX], again;
    char *copy = exact_copy(data, size);
    struct slice rest = slice_of(copy, size), line;
    struct arena arena;
    size_t count = 0;

    while (count < LINES_MAX && slice_next(&rest, '\n', &line)) {
        char text[64];
        if (!cidr_parse(line, &cidrs[count]))
            continue;
        CHECK(cidrs[count].bits <= (cidrs[count].is_v6 ? 128 : 32));
        cidr_print(&cidrs[count], text);
        CHECK(cidr_parse(slice_from_string(text), &again));
        CHECK(memcmp(&again, &cidrs[count], sizeof again) == 0);
        count++;
    }
    arena_init(&arena, 0, 0);
    const struct cidr_set *set = cidr_set_build(&arena, cidrs, count);
    CHECK(set != NULL && set->count <= count);
    for (size_t i = 0; i < count; i++)
        probe(set, cidrs, count, &cidrs[i]);
    arena_deinit(&arena);
    free(copy);
    return 0;
}
