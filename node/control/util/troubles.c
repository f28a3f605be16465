/* At most some dozens are wrong at a time, so a list that is walked will do. */
#include "node/control/util/troubles.h"

#include <stdio.h>

struct slice troubles_end(enum event_type type)
{
    switch (type) {
    case EVENT_CERTIFICATE_EXPIRING:
        return SLICE("renewed");
    case EVENT_DIVERGENCE:
        return SLICE("same");
    case EVENT_DISK_LOW:
        return SLICE("enough");
    default:
        return SLICE("");
    }
}

static size_t find(const struct troubles *troubles, enum event_type type,
                   struct slice object)
{
    size_t i = 0;

    while (i < troubles->count &&
           (troubles->items[i].type != type ||
            !slice_equal(slice_from_string(troubles->items[i].object), object)))
        i++;
    return i;
}

void troubles_recall(struct troubles *troubles, const struct event *event)
{
    size_t at = find(troubles, event->type, event->object);
    struct trouble *trouble = &troubles->items[at];

    if (troubles_end(event->type).size == 0 || event->object.size >= sizeof trouble->object)
        return;
    if (slice_equal(event->value, troubles_end(event->type))) {
        if (at < troubles->count)
            *trouble = troubles->items[--troubles->count];
        return;
    }
    if (at == TROUBLES_MAX)
        return;
    troubles->count += at == troubles->count;
    trouble->type = event->type;
    snprintf(trouble->object, sizeof trouble->object, "%.*s", SLICE_ARG(event->object));
    snprintf(trouble->value, sizeof trouble->value, "%.*s", SLICE_ARG(event->value));
}

bool troubles_are_news(const struct troubles *troubles, enum event_type type,
                       struct slice object, struct slice value)
{
    size_t at = find(troubles, type, object);

    if (at == troubles->count)
        return at < TROUBLES_MAX && !slice_equal(value, troubles_end(type));
    return !slice_equal(slice_from_string(troubles->items[at].value), value);
}
