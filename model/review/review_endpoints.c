/* Reports an http:// endpoint of a Service that inherits TLS from the Cluster's defaults.
 */
#include "model/review/review.h"

void review_endpoint_urls(struct review *review)
{
    if (review->resource->kind != KIND_SERVICE)
        return;
    const struct service_spec *service = review->resource->service;
    for (size_t i = 0; i < service->endpoints.count; i++)
        if (service->endpoints.items[i].is_http_url &&
            catalog_settings(review->catalog)->defaults.service.tls != NULL)
            review_error(
                review, review_text(review, "spec.endpoints[%zu].address", i),
                "contradiction",
                "write host:port to use TLS, or move tls from the defaults to the "
                "Services that need it",
                "an http:// address contradicts the Cluster's defaults.service.tls");
}
