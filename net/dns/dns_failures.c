#include "net/dns/dns_failures.h"

#include "base/table.h"

#include <ctype.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct failure {
    enum dns_status result;
    char name[];
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct table failures; /* by name */

static void add(struct slice name, enum dns_status result)
{
    struct failure *failure = malloc(sizeof *failure + name.size);

    if (failure == NULL)
        return;
    failure->result = result;
    memcpy(failure->name, name.data, name.size);
    if (!table_put(&failures, slice_of(failure->name, name.size), failure))
        free(failure);
}

void dns_failures_set(const char *name, enum dns_status result)
{
    pthread_mutex_lock(&mutex);
    free(table_remove(&failures, slice_from_string(name)));
    if (result != DNS_OK)
        add(slice_from_string(name), result);
    pthread_mutex_unlock(&mutex);
}

enum dns_status dns_failures_get(struct slice name)
{
    char lower[DNS_NAME_SIZE];

    if (name.size >= sizeof lower)
        return DNS_OK;
    for (size_t i = 0; i < name.size; i++)
        lower[i] = (char)tolower((unsigned char)name.data[i]);
    pthread_mutex_lock(&mutex);
    const struct failure *failure = table_get(&failures, slice_of(lower, name.size));
    const enum dns_status result = failure == NULL ? DNS_OK : failure->result;
    pthread_mutex_unlock(&mutex);
    return result;
}
