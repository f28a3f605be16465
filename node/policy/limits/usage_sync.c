/* A report is "Qu", then [life, sequence, clock, items]. Its response is [life, clock]. A
 * node of the previous release sends an empty response, and is then sent no usage. */
#include "node/policy/limits/usage_sync.h"

#include "base/injected_bug.h"
#include "resilience/quota/quota.h"

#include <stdlib.h>
#include <string.h>

#define GAP_NS       (5 * NS_IN_MS) /* between reports; at least 1 ms for each peer */
#define PING_NS      NS_IN_SECOND
#define PING_SOON_NS (20 * NS_IN_MS) /* until a peer's clock is known well */
#define PING_SAMPLES 3u
#define LAG_MAX_NS   (500 * NS_IN_MS)
#define LAG_SPAN_NS  (250 * NS_IN_MS)
#define DRIFT        1000u /* clocks differ by at most 1/1,000 */
#define PEER_REPORTS 128u  /* the most that may await a response */
#define PEER_BYTES   (1u << 20)
/* A checkpoint is dated when the leader proposes it. It is read as this much older, so that
 * the delay to the leader and small clock skew add no usage. */
#define CHECKPOINT_SLACK_NS (5 * NS_IN_SECOND)
#define DOMAIN_OF_REST      2u /* the regions without a quotaShare */

struct usage_peer {
    uint64_t node;
    uint64_t domains[USAGE_SCOPES];
    /* When this node's clock showed `local_ns`, the peer's showed at most `remote_ns`. */
    uint64_t life, local_ns, remote_ns;
    uint32_t samples;
    uint64_t heard_life, heard_sequence;
    uint64_t covered; /* by checkpoints */
    uint64_t sent_ns;
    uint32_t reports_out;
    size_t bytes_out;
    bool is_silent; /* its last report got no response */
};

struct usage_sync {
    struct usage_sync_options options;
    uint64_t domains[USAGE_SCOPES];
    struct usage_peer peers[USAGE_NODES];
    uint32_t peer_count;
    uint64_t sequence, covered;
    uint64_t reported_ns;
    uint64_t delays_ns[2],
        delays_since_ns; /* the longest in this span and the one before */
    struct usage_backlog backlog;
    struct usage_counts counts;
    struct usage_item items[USAGE_ITEMS], chosen[USAGE_ITEMS];
};

static void name_domains(const struct usage_member *member, uint64_t domains[USAGE_SCOPES])
{
    domains[USAGE_NODE] = member->node << 2;
    domains[USAGE_REGION] = member->region << 2 | 1;
    domains[USAGE_SHARE] =
        member->share == QUOTA_BY_DEMAND ? DOMAIN_OF_REST : member->region << 2 | 3;
    domains[USAGE_CLUSTER] = 0;
}

static bool has_domain(const uint64_t domains[USAGE_SCOPES], uint64_t domain)
{
    for (unsigned i = 0; i < USAGE_SCOPES; i++) {
        if (domains[i] == domain)
            return true;
    }
    return false;
}

struct usage_sync *usage_sync_new(const struct usage_sync_options *options)
{
    struct usage_sync *sync = calloc(1, sizeof *sync);

    if (sync == NULL)
        return NULL;
    sync->options = *options;
    sync->sequence = options->sequence;
    name_domains(&(struct usage_member){options->node, 0, QUOTA_BY_DEMAND}, sync->domains);
    usage_backlog_init(&sync->backlog);
    return sync;
}

void usage_sync_free(struct usage_sync *sync)
{
    if (sync == NULL)
        return;
    usage_backlog_deinit(&sync->backlog);
    free(sync);
}

/* ---- members ---- */

static struct usage_peer *peer_of(struct usage_sync *sync, uint64_t node)
{
    for (uint32_t i = 0; i < sync->peer_count; i++) {
        if (sync->peers[i].node == node)
            return &sync->peers[i];
    }
    return NULL;
}

static bool is_first_of_region(const struct usage_member *members, uint32_t at)
{
    for (uint32_t i = 0; i < at; i++) {
        if (members[i].region == members[at].region)
            return false;
    }
    return true;
}

static void set_shares(struct usage_sync *sync, const struct usage_member *members,
                       uint32_t count)
{
    uint32_t rest = QUOTA_WHOLE, least = QUOTA_WHOLE, own = QUOTA_WHOLE;

    for (uint32_t i = 0; i < count; i++) {
        if (members[i].share != QUOTA_BY_DEMAND && is_first_of_region(members, i))
            rest -= members[i].share < rest ? members[i].share : rest;
    }
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t share =
            members[i].share == QUOTA_BY_DEMAND ? rest : members[i].share;
        if (share > 0 && share < least)
            least = share;
        if (members[i].node == sync->options.node)
            own = share;
    }
    atomic_store(&sync->options.table->least_share, least);
    atomic_store(&sync->options.table->share, own);
}

void usage_sync_members(struct usage_sync *sync, const struct usage_member *members,
                        uint32_t count)
{
    struct usage_peer peers[USAGE_NODES];
    uint32_t peer_count = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (members[i].node == sync->options.node) {
            name_domains(&members[i], sync->domains);
            continue;
        }
        /* The members rarely change, so a peer is usually at its previous index. */
        const struct usage_peer *known =
            peer_count < sync->peer_count && sync->peers[peer_count].node == members[i].node
                ? &sync->peers[peer_count]
                : peer_of(sync, members[i].node);
        peers[peer_count] =
            known != NULL ? *known : (struct usage_peer){.node = members[i].node};
        name_domains(&members[i], peers[peer_count++].domains);
    }
    memcpy(sync->peers, peers, peer_count * sizeof *peers);
    sync->peer_count = peer_count;
    atomic_store(&sync->options.table->nodes, peer_count + 1);
    set_shares(sync, members, count);
}

uint64_t usage_sync_domain(const struct usage_sync *sync, enum usage_scope scope)
{
    return sync->domains[scope];
}

/* ---- clocks ---- */

/* The earliest time of this node's clock at which the peer's can have shown `remote_ns`. */
static uint64_t earliest_ns(const struct usage_peer *peer, uint64_t remote_ns)
{
    if (remote_ns >= peer->remote_ns) {
        const uint64_t span_ns = remote_ns - peer->remote_ns;
        return peer->local_ns + span_ns - span_ns / DRIFT;
    }
    const uint64_t span_ns = peer->remote_ns - remote_ns;
    return span_ns >= peer->local_ns / 2 ? 0 : peer->local_ns - span_ns - span_ns / DRIFT;
}

static void read_clock(struct usage_peer *peer, uint64_t life, uint64_t remote_ns,
                       uint64_t sent_ns, uint64_t now_ns)
{
    if (peer->life != life)
        peer->samples = 0;
    /* Keep the tighter bound, unless the response disproves it: a virtual machine was
     * paused. */
    const uint64_t known_ns = peer->samples == 0 ? 0 : earliest_ns(peer, remote_ns);
    if (known_ns <= sent_ns || known_ns > now_ns) {
        peer->life = life;
        peer->local_ns = sent_ns;
        peer->remote_ns = remote_ns;
    }
    peer->samples += peer->samples < PING_SAMPLES;
}

static uint64_t gap_ns(const struct usage_sync *sync)
{
    return sync->peer_count * NS_IN_MS > GAP_NS ? sync->peer_count * NS_IN_MS : GAP_NS;
}

static void note_delay(struct usage_sync *sync, uint64_t delay_ns, uint64_t now_ns)
{
    uint64_t *delays_ns = sync->delays_ns;

    if (now_ns >= sync->delays_since_ns + LAG_SPAN_NS) {
        delays_ns[1] = now_ns >= sync->delays_since_ns + 2 * LAG_SPAN_NS ? 0 : delays_ns[0];
        delays_ns[0] = 0;
        sync->delays_since_ns = now_ns;
    }
    if (delay_ns > delays_ns[0])
        delays_ns[0] = delay_ns < LAG_MAX_NS ? delay_ns : LAG_MAX_NS;
    atomic_store(&sync->options.table->lag_ns,
                 (delays_ns[0] > delays_ns[1] ? delays_ns[0] : delays_ns[1]) +
                     gap_ns(sync) + NS_IN_MS);
}

/* ---- sending ---- */

static void send_report(struct usage_sync *sync, struct usage_peer *peer, uint32_t count,
                        uint64_t now_ns)
{
    struct buffer report;

    buffer_init(&report, 0);
    buffer_append_slice(&report, USAGE_REPORT_PREFIX);
    pack_array(&report, 4);
    pack_u64(&report, sync->options.life);
    pack_u64(&report, sync->sequence);
    pack_u64(&report, now_ns);
    usage_items_pack(&report, sync->chosen, count, now_ns);
    peer->sent_ns = now_ns;
    if (!report.failed &&
        sync->options.send(sync->options.owner, peer->node, buffer_slice(&report))) {
        peer->reports_out++;
        peer->bytes_out += report.size;
        sync->counts.reports++;
    }
    buffer_deinit(&report);
}

static void report_to(struct usage_sync *sync, struct usage_peer *peer, uint32_t count,
                      uint64_t now_ns)
{
    uint32_t chosen = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (has_domain(peer->domains, sync->items[i].domain))
            sync->chosen[chosen++] = sync->items[i];
    }
    if (peer->is_silent || peer->reports_out >= PEER_REPORTS ||
        peer->bytes_out >= PEER_BYTES)
        sync->counts.dropped += chosen;
    else if (chosen > 0)
        send_report(sync, peer, chosen, now_ns);
}

/* Fills `items` from the table, and passes durable ones to the backlog. */
static uint32_t collect(struct usage_sync *sync, struct usage_time time)
{
    enum usage_scope scope;
    uint32_t count = 0;

    while (count < USAGE_ITEMS &&
           usage_table_next(sync->options.table, &sync->items[count], &scope)) {
        struct usage_item *item = &sync->items[count++];
        item->domain = sync->domains[scope];
        if (item->is_durable)
            usage_backlog_add(&sync->backlog, item, time);
    }
    return count;
}

static bool is_ping_due(const struct usage_peer *peer, uint64_t now_ns)
{
    const bool is_known = peer->samples == PING_SAMPLES || peer->is_silent;

    return peer->reports_out == 0 &&
           now_ns >= peer->sent_ns + (is_known ? PING_NS : PING_SOON_NS);
}

uint64_t usage_sync_turn(struct usage_sync *sync, bool is_shared, struct usage_time time)
{
    struct usage_table *table = sync->options.table;
    uint32_t count = 0;

    if (time.now_ns >= sync->reported_ns + gap_ns(sync)) {
        atomic_store(&table->has_rung, false);
        count = collect(sync, time);
    }
    if (count > 0) {
        sync->reported_ns = time.now_ns;
        sync->sequence++;
    }
    for (uint32_t i = 0; i < sync->peer_count; i++) {
        report_to(sync, &sync->peers[i], count, time.now_ns);
        if (is_shared && is_ping_due(&sync->peers[i], time.now_ns))
            send_report(sync, &sync->peers[i], 0, time.now_ns);
    }
    if (count == USAGE_ITEMS)
        atomic_store(&table->has_rung, true);
    return atomic_load(&table->has_rung) ? sync->reported_ns + gap_ns(sync) : 0;
}

void usage_sync_answered(struct usage_sync *sync, uint64_t from, uint64_t sent_ns,
                         size_t size, struct slice response, uint64_t now_ns)
{
    struct usage_peer *peer = peer_of(sync, from);
    uint64_t life, remote_ns;
    struct unpack_reader in;

    if (peer == NULL)
        return;
    peer->reports_out -= peer->reports_out > 0;
    peer->bytes_out -= size < peer->bytes_out ? size : peer->bytes_out;
    unpack_reader_init(&in, response);
    if (unpack_open_array(&in, 2) && unpack_read_u64(&in, &life) &&
        unpack_read_u64(&in, &remote_ns)) {
        peer->is_silent = false;
        read_clock(peer, life, remote_ns, sent_ns, now_ns);
    } else if (peer->reports_out == 0) {
        peer->is_silent = true;
    }
}

/* ---- receiving ---- */

static void take_items(struct usage_sync *sync, const struct usage_peer *peer,
                       uint64_t sequence, uint32_t count, struct usage_time time)
{
    for (uint32_t i = 0; i < count; i++) {
        struct usage_item *item = &sync->items[i];
        if (!has_domain(sync->domains, item->domain) || item->type == USAGE_RESERVATION ||
            (item->is_durable && sequence <= peer->covered &&
             !GW_INJECTED_BUG("usage-counted-twice")))
            continue;
        item->at_ns = earliest_ns(peer, item->at_ns);
        if (item->at_ns > time.now_ns || GW_INJECTED_BUG("usage-no-age"))
            item->at_ns = time.now_ns;
        usage_table_add(sync->options.table, item, time);
    }
}

void usage_sync_heard(struct usage_sync *sync, uint64_t from, struct slice report,
                      struct usage_time time, struct buffer *response)
{
    struct usage_peer *peer = peer_of(sync, from);
    uint64_t life, sequence, remote_ns;
    uint32_t count;
    struct unpack_reader in;

    pack_array(response, 2);
    pack_u64(response, sync->options.life);
    pack_u64(response, time.now_ns);
    unpack_reader_init(&in, slice_from(report, USAGE_REPORT_PREFIX.size));
    if (peer == NULL || !unpack_open_array(&in, 4) || !unpack_read_u64(&in, &life) ||
        !unpack_read_u64(&in, &sequence) || !unpack_read_u64(&in, &remote_ns) ||
        !usage_items_read(&in, remote_ns, sync->items, &count))
        return;
    peer->is_silent = false;
    if (peer->life != life || peer->samples == 0) {
        /* Its clock is unknown, so the age of the report is too. */
        if (peer->reports_out < 2)
            send_report(sync, peer, 0, time.now_ns);
        return;
    }
    if (count == 0 || (peer->heard_life == life && sequence <= peer->heard_sequence))
        return;
    peer->heard_life = life;
    peer->heard_sequence = sequence;
    const uint64_t sent_ns = earliest_ns(peer, remote_ns);
    note_delay(sync, time.now_ns > sent_ns ? time.now_ns - sent_ns : 0, time.now_ns);
    take_items(sync, peer, sequence, count, time);
}

/* ---- checkpoints ---- */

void usage_sync_covered(struct usage_sync *sync, uint64_t node, uint64_t sequence)
{
    struct usage_peer *peer = peer_of(sync, node);

    if (peer != NULL)
        peer->covered = sequence;
    if (node != sync->options.node)
        return;
    sync->covered = sequence;
    if (sequence > sync->sequence)
        sync->sequence = sequence;
}

void usage_sync_absorb(struct usage_sync *sync, const struct usage_page *page,
                       struct usage_time time)
{
    const struct usage_time earlier = {time.now_ns - CHECKPOINT_SLACK_NS, time.wall_ms};

    for (uint32_t i = 0; i < page->count; i++) {
        const struct usage_row *row = &page->rows[i];
        if (row->type == USAGE_RESERVATION || !has_domain(sync->domains, row->domain))
            continue;
        struct bucket bucket = usage_row_bucket(row, earlier);
        if (row->type == USAGE_RATE) { /* only the level is lowered */
            bucket.start_ns += CHECKPOINT_SLACK_NS;
            bucket.touched_ns += CHECKPOINT_SLACK_NS;
        }
        usage_table_raise(sync->options.table, row->key, row->type, &bucket, time);
    }
}

struct usage_backlog *usage_sync_backlog(struct usage_sync *sync)
{
    return &sync->backlog;
}

const struct usage_batch *usage_sync_checkpoint(struct usage_sync *sync)
{
    if (sync->backlog.batch_count == 0 && sync->backlog.open.count > 0)
        usage_backlog_seal(&sync->backlog, ++sync->sequence);
    return usage_backlog_first(&sync->backlog);
}

bool usage_sync_save(struct usage_sync *sync, struct usage_time time, struct buffer *out)
{
    /* Bounded: after a hot restart the workers go on adding to the queue. */
    for (unsigned i = 0; i < USAGE_BACKLOG_BATCHES && collect(sync, time) == USAGE_ITEMS;
         i++) {
    }
    while (usage_backlog_seal(&sync->backlog, ++sync->sequence)) {
    }
    usage_backlog_save(&sync->backlog, sync->options.node, time, out);
    sync->options.table->has_saved = true;
    return sync->backlog.batch_count > 0;
}

bool usage_sync_load(struct usage_sync *sync, struct slice bytes, struct usage_time time)
{
    struct usage_table *table = sync->options.table;
    const bool is_good =
        usage_backlog_load(&sync->backlog, bytes, sync->options.node, sync->covered, time);

    list_each (&sync->backlog.batches, link) {
        const struct usage_batch *batch = container_of(link, struct usage_batch, link);
        if (batch->sequence > sync->sequence)
            sync->sequence = batch->sequence;
        /* After a failed hot restart, the table still holds this usage. */
        for (uint32_t i = 0; !table->has_saved && i < batch->count; i++) {
            if (batch->items[i].type != USAGE_RESERVATION)
                usage_table_add(table, &batch->items[i], time);
        }
    }
    return is_good;
}

struct usage_counts usage_sync_counts(const struct usage_sync *sync)
{
    return sync->counts;
}
