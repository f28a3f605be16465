/* The messages of the gRPC health checking protocol, grpc.health.v1. No I/O; any thread. */
#ifndef GW_NODE_HEALTH_GRPC_HEALTH_H
#define GW_NODE_HEALTH_GRPC_HEALTH_H

#include "net/http/http_response.h"

/* Makes `request` a Check call for `service` (empty: the whole server); its scheme and host
 * stay as they are. The request borrows `body`, which is filled here. */
void grpc_health_request(struct slice service, struct buffer *body,
                         struct http_request *request);
/* GW_OK if the complete response reports SERVING. Otherwise `err` describes the
 * response. */
enum result grpc_health_check_response(const struct http_response *response,
                                       struct error *err);

#endif
