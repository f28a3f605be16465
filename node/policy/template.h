/* Templates: texts with ${variables} of the request, compiled once.  $${ is a literal ${.
 * Parsed when a runtime config is compiled, written per request with values that the caller
 * looks up. Plain data in the runtime config's arena. */
#ifndef GW_NODE_POLICY_TEMPLATE_H
#define GW_NODE_POLICY_TEMPLATE_H

#include "base/arena.h"
#include "base/error.h"

/* X(constant, name, takes a suffix) */
#define TEMPLATE_VARIABLES(X)                       \
    X(TEMPLATE_REGION, "region", false)             \
    X(TEMPLATE_ZONE, "zone", false)                 \
    X(TEMPLATE_NODE, "node", false)                 \
    X(TEMPLATE_REQUEST_ID, "request.id", false)     \
    X(TEMPLATE_CLIENT_IP, "client.ip", false)       \
    X(TEMPLATE_METHOD, "method", false)             \
    X(TEMPLATE_SCHEME, "scheme", false)             \
    X(TEMPLATE_HOST, "host", false)                 \
    X(TEMPLATE_PATH, "path", false)                 \
    X(TEMPLATE_QUERY, "query", false)               \
    X(TEMPLATE_ROUTE, "route", false)               \
    X(TEMPLATE_SERVICE, "service", false)           \
    X(TEMPLATE_CONSUMER, "consumer", false)         \
    X(TEMPLATE_CERT_SUBJECT, "cert.subject", false) \
    X(TEMPLATE_JWT, "jwt.", true)                   \
    X(TEMPLATE_HEADER, "header.", true)             \
    X(TEMPLATE_CAPTURE, "capture.", true)

enum template_variable {
    TEMPLATE_LITERAL,
#define X(constant, name, suffix) constant,
    TEMPLATE_VARIABLES(X)
#undef X
    /* Only made by the gateway itself, for redirects. */
    TEMPLATE_PORT,      /* ":8080" as in the request's Host, or nothing */
    TEMPLATE_QUERY_MARK /* "?query" or nothing */
};

struct template_part {
    uint8_t variable;  /* enum template_variable */
    uint8_t number;    /* of a capture */
    struct slice text; /* literal, or what follows "header." in lower case */
};

struct template
{
    const struct template_part *parts;
    uint32_t count;
    bool uses_captures;
};

/* Copies what it needs into the arena. GW_INVALID for an unknown variable. */
enum result template_compile(struct arena *arena, struct slice text,
                             const struct template **ret_template, struct error *err);
/* Builds a template from a copy of `parts`. NULL: out of memory. */
const struct template *template_of_parts(struct arena *arena,
                                         const struct template_part *parts, uint32_t count);

/* Returns the value of a variable part, borrowed until the next call. */
typedef struct slice (*template_value_fn)(void *context, const struct template_part *part);
/* Expands the template into `arena`. A single literal is returned without a copy. The data
 * is NULL when out of memory. */
struct slice template_write(const struct template *template, template_value_fn value,
                            void *context, struct arena *arena);

#endif
