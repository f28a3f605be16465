/* Review of `addresses`. A non-empty `allow` decides for every client, so `deny` and
 * `denyList` in the same section have no effect. That is an error if it admits a client
 * that the author denied, and a warning if the entry is only redundant. */
#include "model/review/review_match.h"

#include "model/formats/units.h"

#include <stdlib.h>

#define REPORTED_MAX 16 /* errors for one list */

#define HINT_SEPARATE                                                                   \
    "move the denied addresses to a separate Policy and name it in policies: a client " \
    "must pass every addresses section"

/* A prefix as IPv6. IPv4 is mapped to ::ffff:a.b.c.d, as it is for requests. */
struct prefix {
    uint8_t address[16];
    unsigned bits;
    const struct cidr *written;
};

struct allowed {
    struct prefix *items; /* sorted by address; none contains another */
    size_t count;
};

static struct prefix prefix_of(const struct cidr *cidr)
{
    struct prefix prefix = {.address = {[10] = 0xff, [11] = 0xff},
                            .bits = cidr->bits + (cidr->is_v6 ? 0u : 96u),
                            .written = cidr};

    memcpy(prefix.address + (cidr->is_v6 ? 0 : 12), cidr->address, cidr->is_v6 ? 16 : 4);
    return prefix;
}

static int compare_prefixes(const void *a, const void *b)
{
    const struct prefix *x = a, *y = b;
    const int order = memcmp(x->address, y->address, sizeof x->address);

    return order != 0 ? order : (int)x->bits - (int)y->bits;
}

static bool contains(const struct prefix *outer, const struct prefix *inner)
{
    const unsigned bytes = outer->bits / 8, rest = outer->bits % 8;

    return outer->bits <= inner->bits &&
           memcmp(outer->address, inner->address, bytes) == 0 &&
           (rest == 0 ||
            (outer->address[bytes] ^ inner->address[bytes]) >> (8 - rest) == 0);
}

/* Both lists can have 100,000 entries, too many to compare in pairs. `items` is NULL when
 * out of memory. */
static struct allowed sort_allowed(struct arena *arena,
                                   const struct addresses_policy *policy)
{
    struct prefix *items = arena_alloc(arena, policy->allow.count * sizeof *items);
    size_t kept = 0;

    if (items == NULL)
        return (struct allowed){.items = NULL};
    for (size_t i = 0; i < policy->allow.count; i++)
        items[i] = prefix_of(&policy->allow.items[i]);
    qsort(items, policy->allow.count, sizeof *items, compare_prefixes);
    for (size_t i = 0; i < policy->allow.count; i++)
        if (kept == 0 || !contains(&items[kept - 1], &items[i]))
            items[kept++] = items[i];
    return (struct allowed){items, kept};
}

static int compare_to_allowed(const void *denied, const void *allowed)
{
    return contains(allowed, denied) ? 0 : compare_prefixes(denied, allowed);
}

static void check_denied(struct review *review, const struct allowed *allowed,
                         const char *field, bool is_list, const struct cidr *denied,
                         size_t count)
{
    size_t reported = 0;

    for (size_t i = 0; i < count && reported < REPORTED_MAX; i++) {
        const struct prefix prefix = prefix_of(&denied[i]);
        const struct prefix *outer = bsearch(&prefix, allowed->items, allowed->count,
                                             sizeof prefix, compare_to_allowed);
        char denied_text[UNIT_TEXT_SIZE], allowed_text[UNIT_TEXT_SIZE];
        if (outer == NULL)
            continue;
        cidr_print(&denied[i], denied_text);
        cidr_print(outer->written, allowed_text);
        review_error(review, is_list ? review_text(review, "%s[%zu]", field, i) : field,
                     "no_effect", HINT_SEPARATE,
                     "'%s' is not denied: '%s' in allow contains it, and allow is checked "
                     "first",
                     denied_text, allowed_text);
        reported++;
    }
    if (count > 0 && reported == 0)
        review_warning(review, field, "no_effect",
                       "remove it; to deny a network except for some addresses and admit "
                       "all other clients, write authorize: {default: allow, rules: "
                       "[{sources: [EXCEPTION]}, {effect: deny, sources: [NETWORK]}]}",
                       "the list has no effect: allow admits its own addresses and denies "
                       "all others");
}

/* Returns false when out of memory. */
static bool check_deny_list(struct review *review, const struct allowed *allowed,
                            const struct blob *list)
{
    const char *field = "spec.addresses.denyList";
    size_t count = 0;

    /* The content is not known here, and may name an allowed address at any time. */
    if (list->form != BLOB_NONE && list->form != BLOB_INLINE)
        review_error(review, field, "no_effect", HINT_SEPARATE,
                     "the list is never used: allow is checked first, and an address in it "
                     "passes even if it is listed");
    if (list->form != BLOB_INLINE || cidr_lines(list->value, NULL, &count) != 0 ||
        count == 0)
        return true;
    struct cidr *denied = arena_alloc(review->scratch, count * sizeof *denied);
    if (denied == NULL)
        return false;
    cidr_lines(list->value, denied, &count);
    check_denied(review, allowed, field, false, denied, count);
    return true;
}

void review_addresses(struct review *review)
{
    const struct policy_spec *spec = resource_policy(review->resource);
    const struct addresses_policy *policy = spec != NULL ? spec->addresses : NULL;

    if (policy == NULL || policy->allow.count == 0 ||
        (policy->deny.count == 0 && policy->deny_list.form == BLOB_NONE))
        return;
    const struct allowed allowed = sort_allowed(review->scratch, policy);
    if (allowed.items != NULL)
        check_denied(review, &allowed, "spec.addresses.deny", true, policy->deny.items,
                     policy->deny.count);
    if (allowed.items == NULL || !check_deny_list(review, &allowed, &policy->deny_list))
        review_error(review, "spec.addresses", "no_memory", NULL, "out of memory");
}
