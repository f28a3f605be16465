/* The names of the resource kinds, and lookup by name. */
#include "model/schema/kind.h"

static const struct {
    const char *name, *word, *plural;
} kinds[KIND_COUNT] = {
#define X(constant, word, name, plural) {name, #word, plural},
    GW_KINDS(X)
#undef X
};

const char *kind_name(enum kind kind)
{
    return kind < KIND_COUNT ? kinds[kind].name : "none";
}

const char *kind_key(enum kind kind)
{
    return kind < KIND_COUNT ? kinds[kind].word : "none";
}

enum kind kind_by_name(struct slice name)
{
    for (int i = 0; i < KIND_COUNT; i++)
        if (slice_equal_nocase(name, slice_from_string(kinds[i].word)) ||
            slice_equal_nocase(name, slice_from_string(kinds[i].plural)))
            return (enum kind)i;
    return KIND_NONE;
}

const char *kind_suggest(struct slice name)
{
    char lower[32];
    if (name.size > sizeof lower)
        return NULL;
    for (size_t i = 0; i < name.size; i++) {
        char c = name.data[i];
        lower[i] = c >= 'A' && c <= 'Z' ? (char)(c | 0x20) : c;
    }
    const char *best = NULL;
    size_t nearest = 3;
    for (int i = 0; i < KIND_COUNT; i++) {
        size_t distance =
            slice_distance(slice_of(lower, name.size), slice_from_string(kinds[i].word), 2);
        if (distance < nearest) {
            nearest = distance;
            best = kinds[i].name;
        }
    }
    return best;
}
