/* The fields of Listener. */
#include "model/kinds/kind_listener.h"
#include "model/kinds/ca_bundle.h"

#include "base/table.h"
#include "model/kinds/kind_type.h"
#include "model/schema/schema_macros.h"
#include "pki/certificate.h"

static const char *const modes[] = {"http", "tcp", "tls-passthrough", NULL};
static const char *const protocols[] = {"h2", "http/1.1", NULL};
static const char *const unknown_names[] = {"first", "reject", NULL};
static const char *const tls_versions[] = {"1.2", "1.3", NULL};
static const char *const ciphers[] = {"modern", "compatible", NULL};
static const char *const client_auths[] = {"none", "optional", "required", NULL};
static const char *const proxy_protocols[] = {"none", "v1", "v2", "any", NULL};
static const char *const path_modes[] = {"preserve", "normalize", NULL};
static const char *const forwardeds[] = {"x-forwarded", "rfc7239", "both", "none", NULL};

static const struct field tls_fields[] = {
    REF_LIST(1, struct listener_tls, certificates, "certificates", KIND_CERTIFICATE,
             .required = true,
             .help = "Server certificates, selected by SNI and then by key type. The first "
                     "one is the default for unknown names."),
    CHOICE(2, struct listener_tls, unknown_name, "unknownName", .values = unknown_names,
           .initial = "first", .empty = EMPTY_NOT_NULL,
           .help = "For a server name without a certificate: use the first certificate, or "
                   "reject the handshake."),
    CHOICE(3, struct listener_tls, min_version, "minVersion", .values = tls_versions,
           .initial = "1.2", .empty = EMPTY_NOT_NULL,
           .help = "Lowest accepted TLS version."),
    CHOICE(
        4, struct listener_tls, ciphers, "ciphers", .values = ciphers, .initial = "modern",
        .help = "modern: AEAD with ECDHE; compatible: nothing weaker than AES-CBC-SHA2."),
    CHOICE(
        5, struct listener_tls, client_auth, "clientAuth", .values = client_auths,
        .initial = "none", .empty = EMPTY_NOT_NULL,
        .help =
            "Whether clients are asked for a certificate, and whether they must send one."),
    BLOB(6, struct listener_tls, client_ca, "clientCa", .empty = EMPTY_NOT_NULL,
         .check = certificate_is_pem, .value_format = ca_bundle_format,
         .expected = "certificates in PEM",
         .help = "CA certificates that verify client certificates."),
    BOOL(7, struct listener_tls, tickets, "tickets", .initial = "true",
         .help = "Enable TLS session tickets. All nodes share the ticket keys, which are "
                 "rotated every 12h."),
    END,
};

static void check_tls(struct decode *decode, const void *object, const struct value *value)
{
    const struct listener_tls *tls = object;
    if (tls->client_auth != CLIENT_AUTH_NONE && tls->client_ca.form == BLOB_NONE)
        decode_error(decode, value, "clientAuth", "required",
                     "clientAuth needs clientCa, the CAs that sign client certificates");
}
SCHEMA(tls_schema, struct listener_tls, "tls", .fields = tls_fields, .check = check_tls);

/* With the headers that the gateway adds, a header block must fit the output buffer
 * (WORKER_HEAD_BYTES) and the parser's field limit (HTTP_HEADERS_MAX). */
#define HEAD_MAX  (112 << 10)
#define LINES_MAX 240

static const struct field limits_fields[] = {
    SIZE(1, struct listener_limits, header_bytes, "headerBytes", .initial = "32KiB",
         .min = 1024, .max = HEAD_MAX,
         .help = "Limit on the total size of a request's header fields."),
    NUMBER(2, struct listener_limits, header_count, "headerCount", .initial = "200",
           .min = 1, .max = LINES_MAX,
           .help = "Limit on the number of header fields in a request. HTTP/2 cookie "
                   "fields count as one."),
    SIZE(3, struct listener_limits, target_bytes, "targetBytes", .initial = "8KiB",
         .min = 64, .max = HEAD_MAX, .help = "Limit on the size of the request target."),
    SIZE(4, struct listener_limits, body_bytes, "bodyBytes", .initial = "10MiB",
         .help = "Limit on the size of a request body; 0B means no limit."),
    DURATION(5, struct listener_limits, header_timeout_ms, "headerTimeout",
             .initial = "60s", .min = 1, .max = 3600000,
             .help = "Time limit for receiving the request headers."),
    DURATION(6, struct listener_limits, idle_ms, "idle", .initial = "60s", .min = 1,
             .max = 86400000,
             .help = "How long a connection may be idle between requests."),
    SIZE(7, struct listener_limits, body_rate, "bodyRate", .initial = "16B",
         .help = "Lowest average rate of a request body, per second; 0B means no minimum."),
    DURATION(8, struct listener_limits, write_stall_ms, "writeStall", .initial = "60s",
             .min = 1, .max = 3600000,
             .help = "How long a client may go without reading any of a response."),
    NUMBER(9, struct listener_limits, connections, "connections", .initial = "0", .min = 0,
           .max = 10000000, .help = "Limit on connections per node; 0 means no limit."),
    NUMBER(10, struct listener_limits, address_connections, "addressConnections",
           .initial = "10000", .min = 0, .max = 10000000,
           .help = "Limit on connections per client address (per /64 for IPv6). Trusted "
                   "proxies are exempt."),
    RATE(11, struct listener_limits, address_handshakes, "addressHandshakes",
         .initial = "10000/10s",
         .help = "Limit on TLS handshakes per client. Trusted proxies are exempt."),
    DURATION(12, struct listener_limits, body_grace_ms, "bodyGrace", .min = 100,
             .max = 3600000, .format = 7,
             .help = "Time before bodyRate applies to a body (default: 50s, or 5s if "
                     "bodyRate is set)."),
    DURATION(13, struct listener_limits, half_close_ms, "halfClose", .initial = "1500ms",
             .min = 0, .max = 86400000, .format = 7,
             .help = "How long to wait for a response after an HTTP/1 client's FIN before "
                     "the request is cancelled; 0s never cancels."),
    DURATION(
        14, struct listener_limits, linger_ms, "linger", .initial = "30s", .min = 100,
        .max = 3600000, .format = 7,
        .help =
            "Longest time to discard the rest of a request body after an early response."),
    END,
};
SCHEMA(limits_schema, struct listener_limits, "limits", .fields = limits_fields);

uint64_t listener_body_grace_ms(const struct listener_limits *limits)
{
    if (limits->body_grace_ms != GW_ABSENT)
        return limits->body_grace_ms;
    return field_is_set(limits, 7) ? 5000 : 50000; /* 7: bodyRate */
}

static const struct field http2_fields[] = {
    NUMBER(1, struct listener_http2, streams, "streams", .initial = "100", .min = 1,
           .max = 100000, .help = "Limit on concurrent streams per connection."),
    SIZE(2, struct listener_http2, stream_window, "streamWindow", .initial = "64KiB",
         .min = 65535, .max = 0x7fffffff,
         .help = "Upload window of a stream. If unset, it grows for fast uploads."),
    SIZE(3, struct listener_http2, connection_window, "connectionWindow",
         .initial = "64MiB", .min = 65535, .max = 0x7fffffff,
         .help = "Upload window of a connection."),
    RATE(4, struct listener_http2, resets, "resets", .initial = "1000/10s",
         .help = "Streams a client may reset before the response is complete. If unset, "
                 "only rapid resets count."),
    RATE(5, struct listener_http2, control_frames, "controlFrames", .initial = "100/10s",
         .help = "Control frames a client may send."),
    END,
};
SCHEMA(http2_schema, struct listener_http2, "http2", .fields = http2_fields);

static const struct field https_redirect_fields[] = {
    LIST(PATTERN, 1, struct https_redirect, hosts, "hosts", .empty = EMPTY_WARNS,
         .help = "Hosts to redirect, exact or *.suffix (default: all)."),
    LIST(PATTERN, 2, struct https_redirect, except, "except",
         .help = "Hosts that stay on plain HTTP. The most specific name wins."),
    REF(3, struct https_redirect, listener, "listener", KIND_LISTENER,
        .help = "Redirect to the port that this TLS Listener binds on the node."),
    PORT(4, struct https_redirect, port, "port",
         .help = "Redirect to this port instead, as behind NAT (default: 443)."),
    END,
};

static void check_https_redirect(struct decode *decode, const void *object,
                                 const struct value *value)
{
    const struct https_redirect *redirect = object;
    if (redirect->listener.size > 0 && redirect->port != 0)
        decode_error(decode, value, "port", "not_allowed",
                     "set either listener or port, not both");
}
SCHEMA(https_redirect_schema, struct https_redirect, "httpsRedirect",
       .fields = https_redirect_fields, .check = check_https_redirect);

static const struct field fields[] = {
    BIND(1, struct listener_spec, bind, "bind", .required = true,
         .help = "Address and port, such as ':8443'. gwd.yaml can override it per node."),
    CHOICE(2, struct listener_spec, mode, "mode", .values = modes, .initial = "http",
           .help = "How connections are proxied. With tls-passthrough, Routes match on "
                   "hosts (SNI) only."),
    LIST(CHOICE, 3, struct listener_spec, protocols, "protocols", .values = protocols,
         .initial = "[h2, http/1.1]", .reserved = "h3",
         .help = "HTTP versions, in ALPN order. Without tls, h2 requires prior knowledge."),
    REF_LIST(4, struct listener_spec, regions, "regions", KIND_REGION,
             .empty = EMPTY_NOT_NULL,
             .help = "Regions whose nodes open this Listener (default: all)."),
    REF(5, struct listener_spec, service, "service", KIND_SERVICE,
        .help = "The Service that gets every connection. Only for mode tcp."),
    REF_LIST(
        6, struct listener_spec, policies, "policies", KIND_POLICY, .empty = EMPTY_NOT_NULL,
        .help = "Policies that apply after the Cluster's defaults and before the Route's."),
    SECTION(7, struct listener_spec, tls, "tls", tls_schema, .empty = EMPTY_NOT_NULL,
            .help = "TLS termination. If absent, the Listener does not terminate TLS."),
    CHOICE(8, struct listener_spec, proxy_protocol, "proxyProtocol",
           .values = proxy_protocols, .initial = "none",
           .help = "Accepted PROXY protocol version. The header is accepted only from "
                   "trustedProxies."),
    LIST(CIDR, 9, struct listener_spec, trusted_proxies, "trustedProxies",
         .help = "Addresses whose X-Forwarded-* and Forwarded headers are trusted. For "
                 "other clients, these headers are replaced."),
    CHOICE(10, struct listener_spec, forwarded, "forwarded", .values = forwardeds,
           .initial = "x-forwarded",
           .help = "Which forwarding headers are sent upstream: X-Forwarded-*, Forwarded "
                   "(RFC 7239), both or none."),
    DURATION(11, struct listener_spec, drain_ms, "drain", .initial = "30s", .min = 0,
             .max = 86400000,
             .help =
                 "Time that requests in flight get to finish when the Listener closes."),
    STRUCT(12, struct listener_spec, limits, "limits", limits_schema,
           .help = "Limits on request sizes, client timeouts and connections."),
    STRUCT(13, struct listener_spec, http2, "http2", http2_schema,
           .help = "Limits on HTTP/2 connections."),
    STRUCT_LIST(14, struct listener_spec, https_redirects, "httpsRedirects",
                https_redirect_schema, .empty = EMPTY_NOT_NULL, .format = 7,
                .help = "Redirect plain HTTP to HTTPS (308), before any Route is matched."),
    CHOICE(15, struct listener_spec, paths, "paths", .values = path_modes,
           .initial = "preserve", .format = 7,
           .help = "Forward the path as the client sent it, or in normal form."),
    REF_LIST(16, struct listener_spec, mandatory_policies, "mandatoryPolicies", KIND_POLICY,
             .empty = EMPTY_NOT_NULL, .format = 7,
             .help = "Policies that no Route can weaken or replace. They apply after the "
                     "Route's own."),
    END,
};

/* A host that two entries claim would leave one of them without effect. */
static void check_redirected_hosts(struct decode *decode,
                                   const struct listener_spec *listener,
                                   const struct value *value)
{
    struct table redirected;
    size_t catch_alls = 0;

    table_init(&redirected);
    for (size_t i = 0; i < listener->https_redirects.count; i++) {
        const struct https_redirect *redirect = &listener->https_redirects.items[i];
        catch_alls += redirect->hosts.count == 0;
        for (size_t k = 0; k < redirect->hosts.count; k++) {
            struct slice *host = &redirect->hosts.items[k];
            if (table_get(&redirected, *host) != NULL)
                decode_error(decode, value, "httpsRedirects", "duplicate_name",
                             "host '%.*s' is listed twice", SLICE_ARG(*host));
            table_put(&redirected, *host, host);
        }
    }
    for (size_t i = 0; i < listener->https_redirects.count; i++) {
        const struct https_redirect *redirect = &listener->https_redirects.items[i];
        for (size_t k = 0; k < redirect->except.count; k++)
            if (table_get(&redirected, redirect->except.items[k]) != NULL)
                decode_error(decode, value, "httpsRedirects", "duplicate_name",
                             "host '%.*s' is in both hosts and except",
                             SLICE_ARG(redirect->except.items[k]));
    }
    if (catch_alls > 1)
        decode_error(decode, value, "httpsRedirects", "duplicate_name",
                     "only one entry may omit hosts");
    table_deinit(&redirected);
}

static void check(struct decode *decode, const void *object, const struct value *value)
{
    const struct listener_spec *listener = object;
    if (listener->service.size > 0 && listener->mode != LISTENER_TCP)
        decode_error(decode, value, "service", "not_allowed",
                     "is only allowed with mode tcp");
    if (listener->proxy_protocol != PROXY_NONE && listener->trusted_proxies.count == 0)
        decode_error(decode, value, "proxyProtocol", "required",
                     "needs trustedProxies: list the addresses that send the PROXY header");
    if (listener->mode == LISTENER_TLS_PASSTHROUGH && listener->tls != NULL)
        decode_error(
            decode, value, "tls", "not_allowed",
            "is not allowed with mode tls-passthrough, where the upstream terminates TLS");
    if (listener->mode == LISTENER_TCP && listener->service.size == 0)
        decode_error(decode, value, NULL, "required", "mode tcp needs a service");
    if (listener->https_redirects.count > 0 &&
        (listener->mode != LISTENER_HTTP || listener->tls != NULL))
        decode_error(
            decode, value, "httpsRedirects", "not_allowed",
            "only a Listener with mode http and without tls can redirect to HTTPS");
    check_redirected_hosts(decode, listener, value);
}

PUBLIC_SCHEMA(listener_schema, struct listener_spec, "Listener", .fields = fields,
              .check = check,
              .help = "An address and port that accepts client connections.");

static void summarize(const struct value *spec, struct buffer *out)
{
    buffer_append_slice(out, value_text(spec, "bind"));
}

KIND_TYPE(listener, 1, KIND_WITH_SECRETS, .summarize = summarize);
