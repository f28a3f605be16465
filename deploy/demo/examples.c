/* The examples that the demo can show. */
#include "deploy/demo/demo.h"

#include <string.h>

#define HELLO(number) .variable = "GW_UP" number, .before = "", .after = ""
#define ADDRESS(name) .variable = name, .before = "127.0.0.1:", .after = ""

static const struct example known_examples[] = {
    {.name = "demo",
     .route_host = "demo.example",
     .route_path = "/hello",
     .upstream_count = 3,
     .upstreams = {{"hello-1", "hello", HELLO("1")},
                   {"hello-2", "hello", HELLO("2")},
                   {"next-1", "hello-next", HELLO("3")}}},
    {.name = "shop",
     .properties = "shop.sh",
     .has_tls = true,
     .route_host = "shop.example",
     .route_path = "/api/catalog",
     .upstream_count = 10,
     .upstreams = {{"cat-eu-1", "catalog", ADDRESS("GW_CAT_EU_1")},
                   {"cat-eu-2", "catalog", ADDRESS("GW_CAT_EU_2")},
                   {"cat-us-1", "catalog", ADDRESS("GW_CAT_US_1")},
                   {"cart-eu-1", "cart", ADDRESS("GW_CART_EU_1")},
                   {"cart-us-1", "cart", ADDRESS("GW_CART_US_1")},
                   {"next-eu-1", "cart-next", ADDRESS("GW_NEXT_EU_1")},
                   {"checkout",
                    "checkout",
                    "GW_CHECKOUT_PORT",
                    "",
                    "",
                    {{"--tls-cert", "certs/checkout.pem"},
                     {"--tls-key", "certs/checkout.key"}}},
                   {"issuer",
                    NULL,
                    "GW_JWKS",
                    "http://127.0.0.1:",
                    "/jwks",
                    {{"--file", "jwks.json"}}},
                   /* These accept notifications and discard them. */
                   {.name = "oncall",
                    .variable = "GW_WEBHOOK",
                    .before = "http://127.0.0.1:",
                    .after = "/hook"},
                   {.name = "collector",
                    .variable = "GW_OTLP",
                    .before = "http://127.0.0.1:",
                    .after = ""}}},
};

const struct example *example_find(const char *name)
{
    for (size_t i = 0; i < sizeof known_examples / sizeof *known_examples; i++)
        if (strcmp(known_examples[i].name, name) == 0)
            return &known_examples[i];
    return NULL;
}
