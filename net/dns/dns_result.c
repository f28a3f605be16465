/* A growing array of records with a reference count. */
#include "net/dns/dns_result.h"

#include <stdlib.h>

struct dns_result *dns_result_new(enum dns_status result)
{
    struct dns_result *found = calloc(1, sizeof *found);

    if (found == NULL)
        return NULL;
    atomic_init(&found->references, 1);
    found->result = result;
    return found;
}

bool dns_result_add(struct dns_result *found, const struct dns_record *record)
{
    if (found->count == DNS_RESULT_RECORDS_MAX)
        return true;
    if (found->count == found->capacity) {
        const size_t capacity = found->capacity == 0 ? 2 : 2 * found->capacity;
        struct dns_record *records = realloc(found->records, capacity * sizeof *records);
        if (records == NULL)
            return false;
        found->records = records;
        found->capacity = capacity;
    }
    found->records[found->count++] = *record;
    return true;
}

bool dns_result_add_all(struct dns_result *to, const struct dns_result *from, uint16_t type)
{
    for (size_t i = 0; i < from->count; i++)
        if ((type == 0 || from->records[i].type == type) &&
            !dns_result_add(to, &from->records[i]))
            return false;
    return true;
}

struct dns_result *dns_result_ref(struct dns_result *found)
{
    if (found != NULL)
        atomic_fetch_add_explicit(&found->references, 1, memory_order_relaxed);
    return found;
}

void dns_result_unref(struct dns_result *found)
{
    if (found == NULL ||
        atomic_fetch_sub_explicit(&found->references, 1, memory_order_acq_rel) != 1)
        return;
    free(found->records);
    free(found);
}

const char *dns_status_text(enum dns_status result)
{
    static const char *const texts[DNS_RESULTS] = {
        [DNS_OK] = "found",
        [DNS_NO_DATA] = "the name has no address",
        [DNS_NO_NAME] = "the name does not exist",
        [DNS_TIMEOUT] = "no name server responded",
        [DNS_FAILED] = "the name servers failed or are unreachable",
        [DNS_MALFORMED] = "invalid response from the name server"};

    return texts[result];
}
