/* A name is compared with the zone's name label by label. Records are generated, not
 * stored. */
#include "node/steer/zone.h"

#define STEADY_TTL_S         3600 /* of SOA and NS, which seldom change */
#define TYPE_META            128  /* types from here on are meta-types and query types */
#define SERVER_ADDRESSES_MAX 8    /* addresses of a nameserver's name */

const char *const zone_result_names[ZONE_RESULTS] = {"answer",   "nodata",    "nxdomain",
                                                     "refused",  "formerr",   "notimp",
                                                     "servfail", "truncated", "ignored"};

struct lookup {
    const struct steer_config *steer_config;
    const struct node_table *node_table;
    const struct zone_call *call;
    const struct dns_query *dns_query;
    struct dns_response *reply;
    struct rng *rng;
};

/* ---- records ---- */

static struct dns_response_authority authority_of(const struct lookup *lookup)
{
    const struct steer_config *steer_config = lookup->steer_config;
    struct dns_response_authority authority = {.contact = steer_config->contact,
                                               .serial = steer_config->serial,
                                               .refresh_s = 3600,
                                               .retry_s = 600,
                                               .expire_s = 86400,
                                               .negative_s = steer_config->ttl_s};

    authority.server = steer_config->zone;
    if (steer_config->nameserver_count > 0)
        authority.server = steer_config->nameservers[0];
    for (size_t i = 0; steer_config->nameserver_count == 0 && i < lookup->node_table->count;
         i++)
        if (lookup->node_table->nodes[i].has_dns &&
            domain_prepend(&authority.server,
                           slice_from_string(lookup->node_table->nodes[i].name)))
            break;
    return authority;
}

static void node_addresses(const struct lookup *lookup, const struct node_table_node *node)
{
    bool is_v6 = lookup->dns_query->type == TYPE_AAAA;

    for (unsigned i = 0; i < (is_v6 ? node->ip6_count : node->ip4_count); i++)
        dns_response_address(lookup->reply, &lookup->dns_query->name,
                             lookup->steer_config->ttl_s,
                             is_v6 ? node->ip6[i] : node->ip4[i], is_v6);
}

/* Uses the client subnet if the query has one, else the source address. */
static uint32_t home_of(const struct lookup *lookup)
{
    const struct dns_query *dns_query = lookup->dns_query;
    const struct subnet *subnet = &dns_query->subnet;
    const struct zone_call *call = lookup->call;
    uint8_t scope;

    if (!dns_query->has_subnet || subnet->bits == 0)
        return geo_map_find(&lookup->steer_config->nearest, call->address, call->is_v6, 128,
                            &scope);
    return geo_map_find(&lookup->steer_config->nearest, subnet->address,
                        subnet->family == 2, subnet->bits, &lookup->reply->scope);
}

static void gateways(const struct lookup *lookup)
{
    const struct node_table *node_table = lookup->node_table;
    bool is_v6 = lookup->dns_query->type == TYPE_AAAA;
    struct pick picks[STEER_CONFIG_ANSWERS];

    size_t count = pick_nodes(lookup->steer_config, node_table, home_of(lookup),
                              is_v6 ? PICK_IP6 : PICK_IP4, (struct slice){NULL, 0},
                              lookup->steer_config->answers, lookup->rng, picks);
    for (size_t i = 0; i < count; i++) {
        const struct node_table_node *node = &node_table->nodes[picks[i].node];
        dns_response_address(
            lookup->reply, &lookup->dns_query->name, lookup->steer_config->ttl_s,
            is_v6 ? node->ip6[picks[i].address] : node->ip4[picks[i].address], is_v6);
    }
}

/* Omits the targets' addresses, which a client can query separately. A response much larger
 * than its query would be useful for amplification attacks. */
static void services(const struct lookup *lookup, struct slice listener)
{
    const struct node_table *node_table = lookup->node_table;
    struct pick picks[STEER_CONFIG_ANSWERS];

    size_t count = pick_nodes(lookup->steer_config, node_table, home_of(lookup), PICK_PORT,
                              listener, lookup->steer_config->answers, lookup->rng, picks);
    for (size_t i = 0; i < count; i++) {
        const struct node_table_node *node = &node_table->nodes[picks[i].node];
        struct dns_response_service service = {.priority = picks[i].priority,
                                               .weight = picks[i].weight,
                                               .port =
                                                   node_table_port(node, listener)->port,
                                               .target = lookup->steer_config->zone};
        if (domain_prepend(&service.target, slice_from_string(node->name)))
            dns_response_service(lookup->reply, &lookup->dns_query->name,
                                 lookup->steer_config->ttl_s, &service);
    }
}

static void nameservers(const struct lookup *lookup)
{
    const struct steer_config *steer_config = lookup->steer_config;
    unsigned told = 0;

    for (size_t i = 0; i < steer_config->nameserver_count; i++)
        dns_response_nameserver(lookup->reply, &steer_config->zone, STEADY_TTL_S,
                                &steer_config->nameservers[i]);
    for (size_t i = 0; steer_config->nameserver_count == 0 && i < lookup->node_table->count;
         i++) {
        struct domain server = steer_config->zone;
        if (lookup->node_table->nodes[i].has_dns && told < STEER_CONFIG_NAMESERVERS &&
            domain_prepend(&server, slice_from_string(lookup->node_table->nodes[i].name)))
            told += dns_response_nameserver(lookup->reply, &steer_config->zone,
                                            STEADY_TTL_S, &server);
    }
}

/* All nodes serve the same zone, so any of them can stand for any of these names. */
static void answering_nodes(const struct lookup *lookup)
{
    unsigned told = 0;

    for (int heard = 1; heard >= 0 && told == 0; heard--) {
        for (size_t i = 0; i < lookup->node_table->count && told < SERVER_ADDRESSES_MAX;
             i++) {
            const struct node_table_node *node = &lookup->node_table->nodes[i];
            if (!node->has_dns || node->is_heard < heard)
                continue;
            node_addresses(lookup, node);
            told++;
        }
    }
}

/* ---- names ---- */

static bool wants_address(const struct lookup *lookup)
{
    return lookup->dns_query->type == TYPE_A || lookup->dns_query->type == TYPE_AAAA;
}

static void apex(const struct lookup *lookup)
{
    const struct dns_response_authority authority = authority_of(lookup);

    if (wants_address(lookup))
        gateways(lookup);
    else if (lookup->dns_query->type == TYPE_NS)
        nameservers(lookup);
    else if (lookup->dns_query->type == TYPE_SOA)
        dns_response_authority(lookup->reply, SECTION_ANSWER, &lookup->steer_config->zone,
                               STEADY_TTL_S, &authority);
}

/* A label such as "_https" that is followed by "_tcp". */
static bool service_name(const struct lookup *lookup, struct slice label)
{
    struct slice listener = slice_from(label, 1);

    if (label.size < 2 || label.data[0] != '_')
        return false;
    for (size_t i = 0; i < lookup->node_table->count; i++) {
        if (node_table_port(&lookup->node_table->nodes[i], listener) != NULL) {
            if (lookup->dns_query->type == TYPE_SRV)
                services(lookup, listener);
            return true;
        }
    }
    return false;
}

static bool is_nameserver(const struct lookup *lookup)
{
    for (size_t i = 0; i < lookup->steer_config->nameserver_count; i++)
        if (domain_equal(&lookup->steer_config->nameservers[i], &lookup->dns_query->name))
            return true;
    return false;
}

/* False: there is no such name. */
static bool below(const struct lookup *lookup)
{
    const struct node_table *node_table = lookup->node_table;
    struct domain rest, zone;
    struct slice label, next;

    domain_split(&lookup->dns_query->name, &label, &rest);
    if (domain_equal(&rest, &lookup->steer_config->zone)) {
        for (size_t i = 0; i < node_table->count; i++) {
            if (slice_equal(slice_from_string(node_table->nodes[i].name), label)) {
                if (wants_address(lookup))
                    node_addresses(lookup, &node_table->nodes[i]);
                return true;
            }
        }
        if (slice_equal(label, SLICE("_tcp")))
            return true; /* an empty non-terminal (RFC 8020) */
    } else if (domain_split(&rest, &next, &zone) && slice_equal(next, SLICE("_tcp")) &&
               domain_equal(&zone, &lookup->steer_config->zone)) {
        return service_name(lookup, label);
    }
    if (!is_nameserver(lookup))
        return false;
    if (wants_address(lookup))
        answering_nodes(lookup);
    return true;
}

/* ---- the message ---- */

static size_t refuse(const struct dns_query *dns_query, enum dns_response_code code,
                     enum zone_result result, uint8_t *out, enum zone_result *ret_result)
{
    *ret_result = result;
    return dns_response_error(dns_query, code, out);
}

static size_t answer(const struct lookup *lookup, enum zone_result *ret_result)
{
    const struct dns_query *dns_query = lookup->dns_query;
    const struct dns_response_authority authority = authority_of(lookup);
    struct dns_response *reply = lookup->reply;
    bool exists = true;

    if (lookup->call->is_short) {
        *ret_result = ZONE_CUT;
        return dns_response_cut(reply, true);
    }
    bool is_apex = domain_equal(&dns_query->name, &lookup->steer_config->zone);
    if (is_apex)
        apex(lookup);
    else
        exists = below(lookup);
    if (exists && dns_query->type == TYPE_ANY)
        dns_response_not_all(reply, &dns_query->name, STEADY_TTL_S);
    if (reply->is_full) {
        *ret_result = ZONE_CUT;
        return dns_response_cut(reply, true);
    }
    *ret_result = !exists                              ? ZONE_NO_NAME
                  : reply->counts[SECTION_ANSWER] == 0 ? ZONE_NO_DATA
                                                       : ZONE_ANSWERED;
    /* RFC 2308 §3: the SOA gives the negative caching TTL. */
    if (*ret_result != ZONE_ANSWERED)
        dns_response_authority(reply, SECTION_AUTHORITY, &lookup->steer_config->zone,
                               lookup->steer_config->ttl_s, &authority);
    return dns_response_end(reply, exists ? DNS_RESPONSE_FINE : DNS_RESPONSE_NO_NAME, true);
}

size_t zone_answer(const struct steer_config *steer_config,
                   const struct node_table *node_table, const struct zone_call *call,
                   struct rng *rng, uint8_t *out, enum zone_result *ret_result)
{
    struct dns_query dns_query;
    struct dns_response reply;
    const struct lookup lookup = {.steer_config = steer_config,
                                  .node_table = node_table,
                                  .call = call,
                                  .dns_query = &dns_query,
                                  .reply = &reply,
                                  .rng = rng};

    switch (dns_query_read(call->message, &dns_query)) {
    case DNS_QUERY_IGNORED:
        *ret_result = ZONE_IGNORED;
        return 0;
    case DNS_QUERY_MALFORMED:
        return refuse(&dns_query, DNS_RESPONSE_MALFORMED, ZONE_MALFORMED, out, ret_result);
    case DNS_QUERY_UNSUPPORTED:
        return refuse(&dns_query, DNS_RESPONSE_UNSUPPORTED, ZONE_UNSUPPORTED, out,
                      ret_result);
    case DNS_QUERY_NEWER:
        return refuse(&dns_query, DNS_RESPONSE_NEWER, ZONE_UNSUPPORTED, out, ret_result);
    case DNS_QUERY_FINE:
        break;
    }
    size_t room = call->is_tcp ? ZONE_REPLY_BYTES
                  : dns_query.room_bytes > DNS_RESPONSE_DATAGRAM_MAX
                      ? DNS_RESPONSE_DATAGRAM_MAX
                      : dns_query.room_bytes;
    dns_response_begin(&reply, call->message, &dns_query, out, room);
    if (steer_config == NULL || node_table->count == 0) {
        *ret_result = ZONE_FAILED;
        return dns_response_end(&reply, DNS_RESPONSE_FAILED, false);
    }
    if (dns_query.class != CLASS_INTERNET ||
        (dns_query.type >= TYPE_META && dns_query.type != TYPE_ANY &&
         dns_query.type < TYPE_META * 2) ||
        dns_query.type == TYPE_OPT ||
        domain_find(&dns_query.name, &steer_config->zone) == SIZE_MAX) {
        *ret_result = ZONE_REFUSED;
        return dns_response_end(&reply, DNS_RESPONSE_REFUSED, false);
    }
    return answer(&lookup, ret_result);
}
