/* The bodies of the admin API, as /openapi.json describes them. Read-only; any thread.
 *
 * Handlers write their responses by hand. tests/e2e/openapi_test.sh fails if a live
 * response has a key that is not described here. */
#ifndef GW_NODE_CONTROL_CORE_API_TYPES_H
#define GW_NODE_CONTROL_CORE_API_TYPES_H

#include "model/value/body_fields.h"

struct api_type;

struct api_property {
    const char *name; /* "": includes the properties of `object` */
    const char *type; /* a JSON type; NULL: `object` */
    const struct api_type *object;
    const char *format;
    bool is_list, is_map; /* of that type */
    bool is_optional, is_nullable;
    const char *help;
};

/* With neither `properties` nor `form`, a JSON body is an object with any keys. */
struct api_type {
    const char *name; /* in components.schemas; NULL if the body is not JSON */
    const char *help;
    const struct api_property *properties; /* the last has no name */
    const struct body_fields *form;
    const char *media_type; /* NULL: application/json */
    bool is_nullable;
    bool is_external; /* defined by model/catalog/schema_json.h */
};

#endif
