/* Fuzzes queries to the DNS steering server. Every response must be readable by an
 * independent parser, match the query, fit its size limit, and be of little use for
 * amplification.
 *
 * The first byte holds flags: 1 for TCP, 2 for over the rate limit, 4 for an IPv6
 * source. */
#include "node/steer/zone.h"

#include "tests/fuzz/fuzz.h"
#include "tests/lib/dns_reader.h"

static struct steer_config steer_config = {.ttl_s = 20, .answers = 4, .serial = 7};
static struct steer_config_region regions[2] = {{.weight = 100}, {.weight = 50}};
static struct node_table node_table;

static void set_up(void)
{
    struct geo_map_item items[] = {{{.address = {10, 1}, .bits = 16}, 0},
                                   {{.address = {10, 1, 2}, .bits = 24}, 1},
                                   {{.address = {0xfd}, .is_v6 = 1, .bits = 8}, 1}};

    arena_init(&steer_config.arena, 0, 0);
    regions[0].name = SLICE("eu");
    regions[1].name = SLICE("us");
    steer_config.regions = regions;
    steer_config.region_count = 2;
    CHECK(geo_map_build(&steer_config.arena, items, 3, &steer_config.nearest));
    CHECK(domain_parse(SLICE("gw.test"), &steer_config.zone));
    CHECK(domain_parse(SLICE("ops.gw.test"), &steer_config.contact));
    CHECK(domain_parse(SLICE("ns1.gw.test"), &steer_config.nameservers[0]));
    steer_config.nameserver_count = 1;
    for (node_table.count = 0; node_table.count < 4; node_table.count++) {
        struct node_table_node *node = &node_table.nodes[node_table.count];
        snprintf(node->name, sizeof node->name, "n%zu", node_table.count);
        snprintf(node->region, sizeof node->region,
                 node_table.count % 2 == 0 ? "eu" : "us");
        snprintf(node->ports[0].listener, 64, "https");
        node->ports[0].port = 443;
        node->is_heard = node->is_ready = node->has_dns = true;
        node->weight = node->share = node->open = 100;
        node->ip4_count = node->ip6_count = node->port_count = 1;
        node->ip4[0][0] = 10;
        node->ip4[0][3] = (uint8_t)node_table.count;
        node->ip6[0][0] = 0xfd;
        node->ip6[0][15] = (uint8_t)node_table.count;
    }
}

static void check_answer(const char *message, size_t size, const struct zone_call *call,
                         const uint8_t *reply, size_t reply_size, enum zone_result result)
{
    static struct dns_reading reading;

    CHECK(dns_read(reply, reply_size, &reading));
    CHECK((reading.flags & 0x8080) == 0x8000);
    CHECK(memcmp(reply, message, 2) == 0);
    CHECK(reading.questions <= 1);
    if (reading.questions == 1) {
        size_t end = 12;
        while (message[end] != 0)
            end += (uint8_t)message[end] + 1u;
        CHECK(memcmp(reply + 12, message + 12, end + 5 - 12) == 0);
    }
    CHECK(result != ZONE_ANSWERED || reading.counts[0] > 0);
    CHECK(result == ZONE_ANSWERED || reading.counts[0] == 0);
    CHECK(!call->is_short || reading.counts[0] == 0);
    CHECK(call->is_tcp || reply_size <= DNS_RESPONSE_DATAGRAM_MAX);
    CHECK(call->is_tcp || reply_size <= 512 || reading.has_edns);
    CHECK(reply_size + 28 <= 5 * (size + 28));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t address[16] = {10, 1, 2, 3};
    static struct rng rng;
    enum zone_result result;

    if (size == 0)
        return 0;
    if (node_table.count == 0)
        set_up();
    rng_init(&rng, 1); /* the same input does the same */
    char *message = exact_copy(data + 1, size - 1);
    uint8_t *reply = malloc(ZONE_REPLY_BYTES);
    CHECK(reply != NULL);
    const struct zone_call call = {.message = slice_of(message, size - 1),
                                   .address = address,
                                   .is_tcp = (data[0] & 1) != 0,
                                   .is_short = (data[0] & 2) != 0,
                                   .is_v6 = (data[0] & 4) != 0};
    size_t reply_size =
        zone_answer(&steer_config, &node_table, &call, &rng, reply, &result);
    if (reply_size == 0)
        CHECK(result == ZONE_IGNORED);
    else
        check_answer(message, size - 1, &call, reply, reply_size, result);
    free(reply);
    free(message);
    return 0;
}
