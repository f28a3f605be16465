/* A derived index is compared with a linear search of its list, after random changes. */
#include "net/tls/tls_sni_index.h"

#include "base/rng.h"
#include "tests/unit/net/tls/credentials.h"

#include <stdio.h>

#define POOL     60u
#define HOSTS    40u
#define LIST_MAX 600u /* several pages */
#define YEAR_MS  (UINT64_C(365) * 86400000)

static struct tls_credential *pool[POOL], *list[LIST_MAX];
static size_t list_count;
static struct rng rng;

static const char *host_name(char out[32], unsigned number)
{
    snprintf(out, 32, number % 4 == 0 ? "*.h%u.example" : "h%u.example", number);
    return out;
}

static int set_up(void **state)
{
    EVP_PKEY *keys[] = {EVP_EC_gen("P-256"), EVP_RSA_gen(2048)};
    char one[32], two[32];

    (void)state;
    rng_init(&rng, 1);
    for (unsigned i = 0; i < POOL; i++)
        pool[i] = credential_of(keys[i % 5 == 0], host_name(one, i % HOSTS),
                                host_name(two, (unsigned)rng_below(&rng, HOSTS)),
                                i == 7 ? YEAR_MS : 0);
    key_free(keys[0]);
    key_free(keys[1]);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (unsigned i = 0; i < POOL; i++)
        tls_credential_unref(pool[i]);
    return 0;
}

static void change_list(size_t limit)
{
    const size_t at = rng_below(&rng, list_count), other = rng_below(&rng, list_count);
    const size_t item_size = sizeof(struct tls_credential *);
    const uint64_t action = rng_below(&rng, 4);
    struct tls_credential *old = list[at];

    if (action == 0 && list_count < limit) {
        memmove(&list[at + 1], &list[at], (list_count++ - at) * item_size);
        list[at] = pool[rng_below(&rng, POOL)];
    } else if (action == 1 && list_count > 1) {
        memmove(&list[at], &list[at + 1], (--list_count - at) * item_size);
    } else if (action == 2) {
        list[at] = list[other];
        list[other] = old;
    } else {
        list[at] = pool[rng_below(&rng, POOL)];
    }
}

static struct tls_sni_choice search_list(struct slice host)
{
    struct tls_sni_choice choice = {.count = 0};

    for (size_t i = 0; i < list_count; i++) {
        struct slice hosts = list[i]->hosts, name;
        bool is_chosen = false;
        while (tls_credential_next_host(&hosts, &name))
            is_chosen |= slice_equal(name, host);
        for (size_t j = 0; j < choice.count; j++)
            is_chosen &= choice.members[j]->key_type != list[i]->key_type;
        if (is_chosen)
            choice.members[choice.count++] = list[i];
    }
    return choice;
}

static void assert_matches_list(const struct tls_sni_index *index)
{
    size_t due = 0;
    char host[32];

    for (unsigned i = 0; i < HOSTS; i++) {
        const struct tls_sni_choice expected =
            search_list(slice_from_string(host_name(host, i)));
        host[0] = host[0] == '*' ? 'x' : 'H';
        const struct tls_sni_choice *found =
            tls_sni_index_find(index, slice_from_string(host));
        assert_int_equal(found == NULL, expected.count == 0);
        if (found != NULL)
            assert_memory_equal(found, &expected, sizeof expected);
    }
    assert_ptr_equal(index->fallback.members[0], list[0]);
    for (size_t i = 0; i < list_count; i++) {
        assert_ptr_equal(tls_sni_index_at(index, i), list[i]);
        if (list[i] != pool[7])
            continue;
        assert_int_equal(tls_sni_index_next_due(index, due, time_wall_ms()), i);
        due = i + 1;
    }
    assert_int_equal(tls_sni_index_next_due(index, due, time_wall_ms()), list_count);
}

static void change_and_compare(size_t count, size_t limit, unsigned rounds)
{
    struct tls_sni_index index = {.count = 0}, next;

    for (list_count = 0; list_count < count; list_count++)
        list[list_count] = pool[rng_below(&rng, POOL)];
    for (unsigned round = 0; round < rounds; round++) {
        for (uint64_t left = rng_below(&rng, 4); left > 0; left--)
            change_list(limit);
        assert_true(tls_sni_index_init(&next, &index, list, list_count));
        tls_sni_index_deinit(&index);
        index = next;
        assert_matches_list(&index);
    }
    tls_sni_index_deinit(&index);
}

static void a_derived_index_matches_a_short_list(void **state)
{
    (void)state;
    change_and_compare(20, 40, 2000);
}

static void a_derived_index_matches_a_list_of_several_pages(void **state)
{
    (void)state;
    change_and_compare(512, LIST_MAX, 100);
}

static void a_change_keeps_the_entries_of_other_names(void **state)
{
    struct tls_sni_index none = {.count = 0}, before, after;
    struct tls_credential *items[] = {pool[1], pool[2]};

    (void)state;
    assert_true(tls_sni_index_init(&before, &none, items, 1));
    assert_true(tls_sni_index_init(&after, &before, items, 2));
    assert_non_null(tls_sni_index_find(&after, SLICE("h2.example")));
    assert_ptr_equal(tls_sni_index_find(&after, SLICE("h1.example")),
                     tls_sni_index_find(&before, SLICE("h1.example")));
    tls_sni_index_deinit(&before);
    tls_sni_index_deinit(&after);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_derived_index_matches_a_short_list),
        cmocka_unit_test(a_derived_index_matches_a_list_of_several_pages),
        cmocka_unit_test(a_change_keeps_the_entries_of_other_names),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
