/* The fields of Service: its endpoints, and how the proxy uses them. Health checks and
 * breakers are in kind_service_health.c. */
#include "model/kinds/kind_service.h"
#include "model/kinds/ca_bundle.h"

#include "model/formats/endpoint_address.h"
#include "model/formats/endpoint_url.h"
#include "model/kinds/kind_type.h"
#include "model/schema/schema_internal.h"
#include "model/schema/schema_macros.h"
#include "pki/certificate.h"

extern const struct schema service_health_schema, service_breaker_schema,
    service_outlier_schema, service_panic_schema;
extern const struct schema service_bulkhead_schema;

static const char *const protocols[] = {"http/1.1", "h2", "auto", NULL};
static const char *const balances[] = {"p2c-ewma", "round-robin", "least-request",
                                       "random",   "hash",        NULL};
static const char *const hash_bys[] = {"header", "cookie", "path", "source", NULL};
static const char *const localities[] = {"prefer", "strict", "none", NULL};
static const char *const concurrency_modes[] = {"none", "gradient2", "fixed", NULL};
static const char *const dns_types[] = {"a-aaaa", "srv", NULL};
static const char *const verifies[] = {"full", "chain", "none", NULL};
static const char *const tls_versions[] = {"1.2", "1.3", NULL};
static const char *const proxy_protocols[] = {"none", "v1", "v2", NULL};

static const struct field endpoint_fields[] = {
    STRING(1, struct endpoint_spec, name, "name", .required = true,
           .help = "Name of the endpoint, unique within the Service."),
    ADDRESS(2, struct endpoint_spec, address, "address", .required = true,
            .convert = endpoint_url_convert, .check = endpoint_address_is_valid,
            .value_format = endpoint_address_format,
            .expected = "host:port (an IPv6 zone such as %eth0 is not supported), "
                        "or " ENDPOINT_ADDRESS_UNIX_EXPECTED,
            .help = "Address of the endpoint: host:port, an http(s) URL, or unix:/PATH."),
    REF(3, struct endpoint_spec, region, "region", KIND_REGION,
        .help = "Region of the endpoint. Required once two Regions exist."),
    STRING(4, struct endpoint_spec, zone, "zone", .help = "Zone within the region."),
    NUMBER(5, struct endpoint_spec, weight, "weight", .initial = "1", .min = 0, .max = 1000,
           .help =
               "Relative share of requests. With 0, the endpoint gets no new requests."),
    MAP(STRING, 6, struct endpoint_spec, labels, "labels",
        .help = "Labels that `gwctl health` shows and can select by."),
    END,
};
SCHEMA(endpoint_schema, struct endpoint_spec, "endpoint", .noun = "endpoint",
       .fields = endpoint_fields);

static const struct field dns_fields[] = {
    HOST(1, struct service_dns, name, "name", .required = true, .help = "Name to resolve."),
    PORT(2, struct service_dns, port, "port",
         .help = "Port of the endpoints. Required unless type is srv."),
    CHOICE(3, struct service_dns, type, "type", .values = dns_types, .initial = "a-aaaa",
           .help = "Record types to query."),
    REF(4, struct service_dns, region, "region", KIND_REGION,
        .help = "Region of the endpoints. Required once two Regions exist."),
    DURATION(5, struct service_dns, min_ttl_ms, "minTtl", .initial = "5s", .min = 100,
             .max = 86400000, .help = "Shortest time before the name is resolved again."),
    DURATION(6, struct service_dns, max_ttl_ms, "maxTtl", .initial = "60s", .min = 100,
             .max = 86400000, .help = "Longest time before the name is resolved again."),
    NUMBER(7, struct service_dns, weight, "weight", .initial = "1", .min = 0, .max = 1000,
           .help = "Weight of each resolved address."),
    END,
};

static void check_dns(struct decode *decode, const void *object, const struct value *value)
{
    const struct service_dns *dns = object;
    if (dns->port == 0 && dns->type != DNS_SRV)
        decode_error(decode, value, NULL, "required",
                     "port is required unless type is srv");
    if (dns->min_ttl_ms > dns->max_ttl_ms)
        decode_error(decode, value, "minTtl", "out_of_bounds", "is larger than maxTtl");
}
SCHEMA(dns_schema, struct service_dns, "dns", .noun = "dns", .fields = dns_fields,
       .check = check_dns);

static const struct field hash_fields[] = {
    CHOICE(1, struct service_hash, by, "by", .values = hash_bys, .initial = "header",
           .help = "The part of the request that is hashed."),
    TOKEN(2, struct service_hash, name, "name", .help = "Name of the header or cookie."),
    SHARE(3, struct service_hash, bounded_load, "boundedLoad", .initial = "125%",
          .min = 10000, .max = 100000,
          .help = "Limit on an endpoint's load, relative to the average."),
    END,
};

static void check_hash(struct decode *decode, const void *object, const struct value *value)
{
    const struct service_hash *hash = object;
    bool wants_name = hash->by == HASH_HEADER || hash->by == HASH_COOKIE;
    if (wants_name && hash->name.size == 0)
        decode_error(decode, value, NULL, "required",
                     "name is required to hash by header or cookie");
}
SCHEMA(hash_schema, struct service_hash, "hash", .fields = hash_fields,
       .check = check_hash);

static const struct field sticky_fields[] = {
    TOKEN(1, struct service_sticky, cookie, "cookie", .required = true,
          .help = "Cookie name. Services that share one each append a suffix."),
    DURATION(2, struct service_sticky, ttl_ms, "ttl", .initial = "1h",
             .help = "Lifetime of the cookie. With 0s it is a session cookie."),
    BOOL(3, struct service_sticky, secure, "secure", .initial = "true",
         .help = "Set the cookie's Secure attribute."),
    END,
};
SCHEMA(sticky_schema, struct service_sticky, "sticky", .fields = sticky_fields);

static const struct field slow_start_fields[] = {
    DURATION(1, struct slow_start, for_ms, "for", .initial = "30s", .min = 0,
             .max = 3600000, .help = "Duration of the slow start; 0s disables it."),
    SHARE(2, struct slow_start, from, "from", .initial = "10%", .min = 0, .max = 10000,
          .help = "Share of its weight that an endpoint starts with."),
    END,
};
SCHEMA(slow_start_schema, struct slow_start, "slowStart", .fields = slow_start_fields);

static const struct field retry_budget_fields[] = {
    SHARE(1, struct retry_budget, ratio, "ratio", .initial = "20%", .min = 0, .max = 10000,
          .help = "Limit on retries in flight, as a share of the requests in flight."),
    NUMBER(2, struct retry_budget, floor, "floor", .initial = "3", .min = 0, .max = 1000,
           .help = "Number of retries in flight that is always allowed on a node. If "
                   "unset, the default applies to each worker."),
    END,
};
SCHEMA(retry_budget_schema, struct retry_budget, "retryBudget",
       .fields = retry_budget_fields);

static const struct field concurrency_fields[] = {
    CHOICE(1, struct service_concurrency, mode, "mode", .values = concurrency_modes,
           .initial = "none",
           .help = "How the limit on requests in flight per node is set: gradient2 adapts "
                   "it to latency, and fixed uses max."),
    NUMBER(2, struct service_concurrency, min, "min", .initial = "20", .min = 1,
           .max = 1000000, .help = "Lower bound of the limit."),
    NUMBER(3, struct service_concurrency, max, "max", .initial = "200", .min = 1,
           .max = 1000000,
           .help = "Upper bound of the limit. With mode fixed, this is the limit."),
    NUMBER(4, struct service_concurrency, window, "window", .initial = "600", .min = 10,
           .max = 100000,
           .help = "Length of the long-term latency average, in 250ms samples."),
    END,
};
SCHEMA(concurrency_schema, struct service_concurrency, "concurrency",
       .fields = concurrency_fields);

static const struct field pool_fields[] = {
    NUMBER(1, struct service_pool, connections, "connections", .initial = "0", .min = 0,
           .max = 1000000,
           .help = "Limit on connections per endpoint and node; 0 means no limit."),
    DURATION(2, struct service_pool, idle_ms, "idle", .initial = "60s", .min = 0,
             .max = 86400000,
             .help = "How long an idle connection is kept; 0s means no limit."),
    NUMBER(3, struct service_pool, requests, "requests", .initial = "0", .min = 0,
           .max = 1000000000,
           .help = "Limit on requests per connection; 0 means no limit."),
    NUMBER(4, struct service_pool, endpoint_in_flight, "endpointInFlight", .initial = "0",
           .min = 0, .max = 1000000,
           .help = "Limit on requests in flight per endpoint and node; 0 means no limit."),
    SIZE(5, struct service_pool, stream_window, "streamWindow", .initial = "16MiB",
         .min = 128 << 10, .max = 1 << 30, .format = 7,
         .help = "Largest HTTP/2 window for a response from a distant endpoint."),
    END,
};
SCHEMA(pool_schema, struct service_pool, "pool", .fields = pool_fields);

static const struct field tls_fields[] = {
    HOST(1, struct service_tls, sni, "sni", .empty = EMPTY_NOT_NULL,
         .help =
             "Server name to send and verify (default: the configured host or DNS name)."),
    CHOICE(2, struct service_tls, verify, "verify", .values = verifies, .initial = "full",
           .help = "full verifies the certificate chain and the name, chain verifies only "
                   "the chain, and none verifies nothing."),
    BLOB(3, struct service_tls, ca, "ca", .empty = EMPTY_NOT_NULL,
         .check = certificate_is_pem, .value_format = ca_bundle_format,
         .expected = "certificates in PEM",
         .help = "CA certificates that verify the endpoints (default: the system's)."),
    REF(4, struct service_tls, client_certificate, "clientCertificate", KIND_CERTIFICATE,
        .empty = EMPTY_NOT_NULL, .help = "Client certificate to present to the endpoints."),
    CHOICE(5, struct service_tls, min_version, "minVersion", .values = tls_versions,
           .initial = "1.2", .empty = EMPTY_NOT_NULL,
           .help = "Lowest accepted TLS version."),
    END,
};
SCHEMA(tls_schema, struct service_tls, "tls", .fields = tls_fields);

/* Everything but endpoints and dns, for both tables. */
#define COMMON_ROWS                                                                        \
    CHOICE(1, struct service_spec, protocol, "protocol", .values = protocols,              \
           .initial = "http/1.1",                                                          \
           .help = "HTTP version towards the endpoints. Without tls, h2 uses prior "       \
                   "knowledge. auto negotiates by ALPN and otherwise uses http/1.1."),     \
        CHOICE(4, struct service_spec, balance, "balance", .values = balances,             \
               .initial = "p2c-ewma", .help = "Load balancing algorithm."),                \
        DURATION(5, struct service_spec, ewma_decay_ms, "ewmaDecay", .initial = "10s",     \
                 .min = 100, .max = 3600000,                                               \
                 .help = "Decay time of the moving average of latency."),                  \
        SECTION(6, struct service_spec, hash, "hash", hash_schema,                         \
                .help = "Settings for `balance: hash`."),                                  \
        SECTION(7, struct service_spec, sticky, "sticky", sticky_schema,                   \
                .help =                                                                    \
                    "Session affinity: a cookie keeps a client on the same endpoint."),    \
        STRUCT(8, struct service_spec, slow_start, "slowStart", slow_start_schema,         \
               .help = "Increases the traffic to a new endpoint gradually."),              \
        CHOICE(9, struct service_spec, locality, "locality", .values = localities,         \
               .initial = "prefer", .empty = EMPTY_NOT_NULL,                               \
               .help = "prefer tries the node's zone, then its region, then the failover " \
                       "list. strict never leaves the region. none ignores location."),    \
        REF_LIST(10, struct service_spec, failover, "failover", KIND_REGION,               \
                 .help = "Overrides Region.failover."),                                    \
        STRUCT(11, struct service_spec, health, "health", service_health_schema,           \
               .help = "Active health checks."),                                           \
        STRUCT(12, struct service_spec, breaker, "breaker", service_breaker_schema,        \
               .help = "Circuit breakers of the Service and of each of its routes."),      \
        STRUCT(13, struct service_spec, outlier, "outlier", service_outlier_schema,        \
               .help = "Ejects endpoints that fail while others succeed."),                \
        STRUCT(14, struct service_spec, panic, "panic", service_panic_schema,              \
               .help = "What happens when too few of a region's endpoints are up."),       \
        STRUCT(15, struct service_spec, retry_budget, "retryBudget", retry_budget_schema,  \
               .help = "Limits how many retries may be in flight."),                       \
        STRUCT(16, struct service_spec, concurrency, "concurrency", concurrency_schema,    \
               .help = "Adaptive concurrency limit, per node."),                           \
        STRUCT(17, struct service_spec, bulkhead, "bulkhead", service_bulkhead_schema,     \
               .help =                                                                     \
                   "Limits on the Service's requests in flight and queued, per node."),    \
        STRUCT(18, struct service_spec, pool, "pool", pool_schema,                         \
               .help = "The pool of upstream connections."),                               \
        DURATION(19, struct service_spec, connect_timeout_ms, "connectTimeout",            \
                 .initial = "10s", .min = 1, .max = 600000,                                \
                 .help =                                                                   \
                     "Time limit for connecting. If unset, a request moves on to another " \
                     "endpoint after 1.1s."),                                              \
        DURATION(                                                                          \
            20, struct service_spec, drain_ms, "drain", .initial = "30s", .min = 0,        \
            .max = 86400000,                                                               \
            .help = "Time that requests to a removed or drained endpoint get to finish."), \
        CHOICE(21, struct service_spec, proxy_protocol, "proxyProtocol",                   \
               .values = proxy_protocols, .initial = "none",                               \
               .help = "Version of the PROXY protocol header to send at the start of "     \
                       "each connection."),                                                \
        SECTION(                                                                           \
            22, struct service_spec, tls, "tls", tls_schema, .empty = EMPTY_NOT_NULL,      \
            .help =                                                                        \
                "TLS towards the endpoints. If absent, connections are not encrypted."),   \
        BOOL(23, struct service_spec, buffer_requests, "bufferRequests",                   \
             .initial = "false", .format = 7,                                              \
             .help = "Read a request's whole body first, and send it with "                \
                     "Content-Length."),                                                   \
        END

static const struct field fields[] = {
    STRUCT_LIST(2, struct service_spec, endpoints, "endpoints", endpoint_schema,
                .help = "Static endpoints. They can be combined with dns."),
    STRUCT_LIST(3, struct service_spec, dns, "dns", dns_schema,
                .help = "DNS names that resolve to endpoints. The last result is kept if a "
                        "lookup fails."),
    COMMON_ROWS,
};
static const struct field defaults_fields[] = {COMMON_ROWS};

/* Reports each endpoint whose URL scheme contradicts the `tls` section. */
static void check_schemes(struct decode *decode, const struct service_spec *service,
                          const struct value *spec)
{
    const struct value *list = value_get(spec, "endpoints");
    const struct value *item = list != NULL ? list->first : NULL;
    const size_t outside = decode_path_push(decode, ".", SLICE("endpoints"));

    for (size_t i = 0; item != NULL && i < service->endpoints.count;
         item = item->next, i++) {
        const struct slice address = value_text(item, "address");
        const bool is_http = endpoint_url_is_http(address);
        const size_t before = decode_path_index(decode, i);
        service->endpoints.items[i].is_http_url = is_http;
        /* Adding `tls: {}` here would replace the CA and client certificate of the
         * Cluster's defaults. */
        if (endpoint_url_is_https(address) && service->tls == NULL)
            decode_error(
                decode, item, "address", "contradiction",
                "an https:// address needs TLS: add 'tls: {}' to the Service's spec");
        else if (is_http && service->tls != NULL)
            decode_error(decode, item, "address", "contradiction",
                         "an http:// address contradicts spec.tls, which applies to every "
                         "endpoint: write https://, or remove tls");
        decode_path_pop(decode, before);
    }
    decode_path_pop(decode, outside);
}

static void check(struct decode *decode, const void *object, const struct value *value)
{
    const struct service_spec *service = object;
    if (service->balance == BALANCE_HASH && service->hash == NULL)
        decode_error(decode, value, "balance", "required",
                     "'balance: hash' needs a hash section");
    /* `gwctl get --effective` prints both defaults, and its output can be applied. */
    if (service->bulkhead.in_flight == 0 && service->bulkhead.queue > 0 &&
        service->bulkhead.queue != SERVICE_BULKHEAD_QUEUE &&
        field_is_set(&service->bulkhead, 1) && field_is_set(&service->bulkhead, 2))
        decode_error(decode, value, "bulkhead", "not_allowed",
                     "a queue needs an inFlight limit");
    check_schemes(decode, service, value);
    struct table names;
    table_init(&names);
    for (size_t i = 0; i < service->endpoints.count; i++) {
        struct endpoint_spec *endpoint = &service->endpoints.items[i];
        if (table_get(&names, endpoint->name) != NULL)
            decode_error(decode, value, "endpoints", "duplicate_name",
                         "duplicate endpoint name '%.*s'", SLICE_ARG(endpoint->name));
        table_put(&names, endpoint->name, endpoint);
    }
    table_deinit(&names);
}

PUBLIC_SCHEMA(service_schema, struct service_spec, "Service", .fields = fields,
              .check = check, .help = "A group of interchangeable upstream endpoints.");
PUBLIC_SCHEMA(service_defaults_schema, struct service_spec, "service",
              .fields = defaults_fields);

struct service_spec service_effective(const struct service_spec *service,
                                      const struct service_spec *defaults)
{
    struct service_spec result = *service;
    if (defaults == NULL)
        return result;
    for (const struct field *field = defaults_fields; field->name != NULL; field++) {
        if (field_is_set(service, field->number) || !field_is_set(defaults, field->number))
            continue;
        /* The size of a field depends on its type. */
        size_t size = field->shape == FIELD_LIST      ? sizeof service->failover
                      : field->type == FIELD_STRUCT   ? field->item_size
                      : field->type == FIELD_SECTION  ? sizeof(void *)
                      : field->type == FIELD_BOOL     ? sizeof(bool)
                      : field->type == FIELD_DURATION ? sizeof(uint64_t)
                                                      : sizeof(int);
        memcpy((char *)&result + field->offset, (const char *)defaults + field->offset,
               size);
        result.set |= (uint64_t)1 << field->number;
    }
    return result;
}

static void summarize(const struct value *spec, struct buffer *out)
{
    const struct value *list = value_get(spec, "endpoints");

    buffer_printf(out, "%zu endpoints", list != NULL ? list->count : 0);
}

KIND_TYPE(service, 1, KIND_WITH_SECRETS, .summarize = summarize);
