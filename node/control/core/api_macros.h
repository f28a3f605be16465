/* Macros for the tables that describe admin routes, their parameters and their bodies.
 * Include it from .c files only. */
#ifndef GW_NODE_CONTROL_CORE_API_MACROS_H
#define GW_NODE_CONTROL_CORE_API_MACROS_H

#include "node/control/core/admin_routes.h"

#define PARAMETER(variable, ...) const struct query_parameter variable = {__VA_ARGS__}
#define HEADERS(...)             .headers = ((const struct query_parameter *const[]){__VA_ARGS__, NULL})
#define QUERY(...)               .query = ((const struct query_parameter *const[]){__VA_ARGS__, NULL})

#define PROPERTIES(...) .properties = ((const struct api_property[]){__VA_ARGS__, {NULL}})
#define TYPE(variable, title, text, ...) \
    const struct api_type variable = {.name = title, .help = text, PROPERTIES(__VA_ARGS__)}
#define NULLABLE_TYPE(variable, title, text, ...) \
    const struct api_type variable = {            \
        .name = title, .help = text, .is_nullable = true, PROPERTIES(__VA_ARGS__)}
/* Properties that types include. It has no name of its own. */
#define PART(variable, ...) const struct api_type variable = {PROPERTIES(__VA_ARGS__)}
#define FORM_TYPE(variable, title, source) \
    const struct api_type variable = {.name = title, .form = &(source)}

/* clang-format off */
#define STRING(...)       {.type = "string", .name = __VA_ARGS__}
#define TIME(...)         {.type = "string", .format = "date-time", .name = __VA_ARGS__}
#define INTEGER(...)      {.type = "integer", .format = "int64", .name = __VA_ARGS__}
#define BOOLEAN(...)      {.type = "boolean", .name = __VA_ARGS__}
#define OBJECT(of, ...)   {.object = &(of), .name = __VA_ARGS__}
#define OBJECTS(of, ...)  {.object = &(of), .is_list = true, .name = __VA_ARGS__}
#define INCLUDE(of)       {.object = &(of), .name = ""}
/* clang-format on */

#define LIST       .is_list = true
#define MAP        .is_map = true
#define OPTIONAL   .is_optional = true
#define NULLABLE   .is_nullable = true
#define HELP(text) .help = (text)

#endif
