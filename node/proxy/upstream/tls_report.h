/* Logs why TLS with an upstream failed, at most once in 10 s for an endpoint. Any worker.
 */
#ifndef GW_NODE_PROXY_UPSTREAM_TLS_REPORT_H
#define GW_NODE_PROXY_UPSTREAM_TLS_REPORT_H

struct endpoint;

void tls_report_failure(const struct endpoint *endpoint, const char *cause);

#endif
