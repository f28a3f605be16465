/* Orders the regions first, then the nodes of each. An answer has few records, so a
 * selection sort is cheap enough for every query. */
#include "node/steer/pick.h"

enum standing { STANDING_POOR, STANDING_LAST, STANDING_GOOD };

#define RANK_OTHERS (STEER_CONFIG_FAILOVER + 1u)

struct place { /* a region with candidates */
    struct slice name;
    uint32_t region; /* in the steering config, or GEO_MAP_NONE */
    uint32_t weight, rank;
    uint64_t total, best; /* of its candidates' weights */
    bool is_done;         /* already picked, or excluded */
};

struct candidate {
    uint8_t node, place;
    uint32_t weight;
    bool is_done;
};

struct selection {
    struct place places[NODE_TABLE_NODES];
    struct candidate items[NODE_TABLE_NODES];
    unsigned place_count, count;
    unsigned regions; /* regions that take part */
};

const struct node_table_port *node_table_port(const struct node_table_node *node,
                                              struct slice listener)
{
    for (unsigned i = 0; i < node->port_count; i++)
        if (slice_equal(slice_from_string(node->ports[i].listener), listener))
            return &node->ports[i];
    return NULL;
}

static enum standing standing_of(const struct steer_config *steer_config,
                                 const struct node_table *node_table,
                                 const struct node_table_node *node)
{
    uint32_t region = steer_config_region(steer_config, slice_from_string(node->region));

    if (node->is_heard ? !node->is_ready : !node_table->is_stranded)
        return STANDING_POOR;
    return node->share == 0 || node->weight == 0 || node->open == 0 ||
                   steer_config_weight(steer_config, region) == 0
               ? STANDING_LAST
               : STANDING_GOOD;
}

static uint32_t rank_of(const struct steer_config *steer_config, uint32_t home,
                        uint32_t region)
{
    if (home == GEO_MAP_NONE || home == region)
        return 0;
    const struct steer_config_region *from = &steer_config->regions[home];
    for (uint32_t i = 0; region != GEO_MAP_NONE && i < from->failover_count; i++)
        if (from->failover[i] == region)
            return i + 1;
    return RANK_OTHERS;
}

static unsigned place_of(struct selection *field, const struct steer_config *steer_config,
                         uint32_t home, struct slice region)
{
    unsigned i = 0;

    while (i < field->place_count && !slice_equal(field->places[i].name, region))
        i++;
    if (i == field->place_count) {
        uint32_t at = steer_config_region(steer_config, region);
        uint32_t weight = steer_config_weight(steer_config, at);
        field->places[field->place_count++] =
            (struct place){.name = region,
                           .region = at,
                           .weight = weight == 0 ? 1 : weight,
                           .rank = rank_of(steer_config, home, at)};
    }
    return i;
}

/* Collects the nodes of the best available health class, whatever their address family. If
 * only a broken node has IPv6, a client is better off with no IPv6 address. A NULL `rng`
 * makes all regions take part. */
static void gather(struct selection *field, const struct steer_config *steer_config,
                   const struct node_table *node_table, uint32_t home, enum pick_for what,
                   struct slice listener, struct rng *rng)
{
    enum standing standings[NODE_TABLE_NODES], best = STANDING_POOR;

    for (size_t i = 0; i < node_table->count; i++) {
        const struct node_table_node *node = &node_table->nodes[i];
        standings[i] = standing_of(steer_config, node_table, node);
        bool counts = node->ip4_count + node->ip6_count > 0 &&
                      (what != PICK_PORT || node_table_port(node, listener) != NULL);
        if (counts && standings[i] > best)
            best = standings[i];
    }
    field->place_count = field->count = field->regions = 0;
    for (size_t i = 0; i < node_table->count; i++) {
        const struct node_table_node *node = &node_table->nodes[i];
        bool has = what == PICK_IP4   ? node->ip4_count > 0
                   : what == PICK_IP6 ? node->ip6_count > 0
                                      : node_table_port(node, listener) != NULL;
        if (!has || standings[i] != best)
            continue;
        uint32_t weight = best == STANDING_GOOD ? (uint32_t)node->weight * node->share : 1u;
        unsigned before = field->place_count;
        unsigned at = place_of(field, steer_config, home, slice_from_string(node->region));
        if (at == before) {
            field->places[at].is_done = rng != NULL && best == STANDING_GOOD &&
                                        node->open < 100 &&
                                        rng_below(rng, 100) >= node->open;
            field->regions += !field->places[at].is_done;
        }
        if (field->places[at].is_done)
            continue;
        field->places[at].total += weight;
        if (weight > field->places[at].best)
            field->places[at].best = weight;
        field->items[field->count++] =
            (struct candidate){.node = (uint8_t)i, .place = (uint8_t)at, .weight = weight};
    }
}

/* The nearest remaining region. Ties are broken by a weighted draw. */
static struct place *next_place(struct selection *field, struct rng *rng)
{
    uint64_t total = 0;
    uint32_t rank = UINT32_MAX;

    for (unsigned i = 0; i < field->place_count; i++)
        if (!field->places[i].is_done && field->places[i].rank < rank)
            rank = field->places[i].rank;
    for (unsigned i = 0; i < field->place_count; i++)
        if (!field->places[i].is_done && field->places[i].rank == rank)
            total += field->places[i].weight;
    uint64_t draw = total == 0 ? 0 : rng_below(rng, total);
    for (unsigned i = 0; i < field->place_count; i++) {
        struct place *place = &field->places[i];
        if (place->is_done || place->rank != rank)
            continue;
        if (draw < place->weight) {
            place->is_done = true;
            return place;
        }
        draw -= place->weight;
    }
    return NULL;
}

static struct candidate *next_node(struct selection *field, unsigned place, struct rng *rng)
{
    uint64_t total = 0;

    for (unsigned i = 0; i < field->count; i++)
        if (!field->items[i].is_done && field->items[i].place == place)
            total += field->items[i].weight;
    uint64_t draw = total == 0 ? 0 : rng_below(rng, total);
    for (unsigned i = 0; i < field->count; i++) {
        struct candidate *item = &field->items[i];
        if (item->is_done || item->place != place)
            continue;
        if (draw < item->weight) {
            item->is_done = true;
            return item;
        }
        draw -= item->weight;
    }
    return NULL;
}

static bool is_left_out(const struct candidate *item, const struct place *place,
                        struct rng *rng)
{
    return (uint64_t)item->weight * 2 < place->best &&
           rng_below(rng, place->best) >= item->weight;
}

static struct pick pick_of(const struct place *place, const struct candidate *item,
                           uint16_t priority)
{
    /* The region's weight, shared out among its nodes; SRV has 16 bits for it. */
    uint64_t weight = (uint64_t)place->weight * 60 * item->weight / place->total;

    return (struct pick){
        .node = item->node, .priority = priority, .weight = (uint16_t)(weight + 1)};
}

/* Fills the remaining answers with more addresses of the same nodes, round robin. A node's
 * addresses stay together, starting at a random one. */
static size_t spread(const struct node_table *node_table, enum pick_for what,
                     unsigned answers, struct rng *rng, struct pick *picks, size_t count)
{
    struct pick nodes[STEER_CONFIG_ANSWERS];
    unsigned wanted[STEER_CONFIG_ANSWERS] = {0}, has[STEER_CONFIG_ANSWERS], total = 0,
             before;
    size_t out = 0;

    memcpy(nodes, picks, count * sizeof *nodes);
    for (size_t i = 0; i < count; i++)
        has[i] = what == PICK_IP4 ? node_table->nodes[nodes[i].node].ip4_count
                                  : node_table->nodes[nodes[i].node].ip6_count;
    do {
        before = total;
        for (size_t i = 0; i < count && total < answers; i++) {
            if (wanted[i] < has[i]) {
                wanted[i]++;
                total++;
            }
        }
    } while (total > before && total < answers);
    for (size_t i = 0; i < count; i++) {
        unsigned first = (unsigned)rng_below(rng, has[i]);
        for (unsigned k = 0; k < wanted[i]; k++) {
            picks[out] = nodes[i];
            picks[out++].address = (uint8_t)((first + k) % has[i]);
        }
    }
    return out;
}

size_t pick_nodes(const struct steer_config *steer_config,
                  const struct node_table *node_table, uint32_t home, enum pick_for what,
                  struct slice listener, unsigned answers, struct rng *rng,
                  struct pick *ret_picks)
{
    struct selection field;
    struct candidate *spare = NULL; /* the first that was left out */
    uint16_t priority = 0, spare_priority = 0;
    uint32_t rank = 0;
    size_t count = 0;

    if (answers > STEER_CONFIG_ANSWERS)
        answers = STEER_CONFIG_ANSWERS;
    gather(&field, steer_config, node_table, home, what, listener, rng);
    if (field.count == 0) /* or those that take part have no such address */
        gather(&field, steer_config, node_table, home, what, listener, NULL);
    for (unsigned nth = 0; nth < field.regions && count < answers; nth++) {
        struct place *place = next_place(&field, rng);
        unsigned at = (unsigned)(place - field.places);
        unsigned limit =
            nth == 0 && field.regions > 1 && answers > 1 ? answers - 1 : answers;
        struct candidate *item;
        if (nth > 0 && place->rank != rank)
            priority++;
        rank = place->rank;
        while (count < limit && (item = next_node(&field, at, rng)) != NULL) {
            if (!is_left_out(item, place, rng)) {
                ret_picks[count++] = pick_of(place, item, priority);
            } else if (spare == NULL) {
                spare = item;
                spare_priority = priority;
            }
        }
    }
    /* Give the client a second address to try, even if that node is busy. */
    if (count == 1 && answers > 1 && spare != NULL)
        ret_picks[count++] = pick_of(&field.places[spare->place], spare, spare_priority);
    return what == PICK_PORT ? count
                             : spread(node_table, what, answers, rng, ret_picks, count);
}
