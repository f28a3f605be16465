/* Sends a dump (Raft snapshot) in pieces, with a sliding window and resumption.
 *
 * When libraft wants to send InstallSnapshot, the dump goes first, in our own messages on
 * the bulk link (raft/replica/wire_dump.h). The owner builds it and reads one piece at a
 * time off this thread. The receiver acknowledges its position. After a timeout or a
 * reported loss, sending resumes from there, which covers lost messages, lost links and
 * restarts of the receiver; up to one window is sent twice. Once the receiver has all
 * pieces, libraft's message follows on the consensus link with the dump's id.
 *
 * Workaround F suppresses libraft's retries meanwhile. A transfer without progress for
 * `transfer_ms` is aborted, and libraft starts another when it hears from the peer. */
#include "raft/replica/replica_internal.h"

#include "raft/replica/wire_dump.h"

#include <stdlib.h>

#define WINDOW_BYTES (2u << 20)

static uint64_t retry_ms(const struct replica *replica)
{
    return 3ull * replica->options.election_ms;
}

void dump_end(struct replica *replica, struct follower *follower, bool is_done)
{
    bool was_asked = follower->dump.is_asked;

    if (follower->transfer != 0 && !is_done)
        replica->counters.dump_aborts++;
    if (follower->transfer != 0)
        follower->caught_up = is_done ? raft_last_index(&replica->raft) : 0;
    follower->transfer = 0;
    follower->dump = (struct dump_out){0};
    free((void *)(uintptr_t)follower->install_conf.data);
    follower->install_conf = (struct slice){NULL, 0};
    if (was_asked && replica->options.dump_over != NULL)
        replica->options.dump_over(replica->options.owner, follower->id);
}

void dump_ask(struct replica *replica, struct follower *follower,
              const struct raft_install_snapshot *args)
{
    if (workaround_is_on(replica, WORKAROUND_TRANSFER) && follower->transfer != 0) {
        workaround_hit(replica, WORKAROUND_TRANSFER);
        return;
    }
    if (!follower->is_up)
        return;
    dump_end(replica, follower, false);
    follower->install_conf = conf_encode(&args->conf);
    if (follower->install_conf.data == NULL)
        return;
    follower->transfer = args->last_index;
    follower->install_term = args->term;
    follower->install_last_term = args->last_term;
    follower->install_conf_index = args->conf_index;
    follower->dump.progress_ms = follower->dump.said_ms = replica->now_ms;
    if (!replica->is_open)
        return;
    follower->dump.is_asked = true;
    replica->options.dump_wanted(replica->options.owner, follower->id);
}

/* A leader whose term has ended stops sending. */
static bool is_current(struct replica *replica, struct follower *follower)
{
    return !replica->is_halted && is_leading(replica) &&
           raft_current_term(&replica->raft) == follower->install_term;
}

/* Sends the InstallSnapshot that libraft asked for. */
static void send_install(struct replica *replica, struct follower *follower)
{
    struct wire_message message = {.raft.type = RAFT_INSTALL_SNAPSHOT,
                                   .dump = follower->dump.about.id};
    struct raft_install_snapshot *args = &message.raft.install_snapshot;

    if (!conf_decode(follower->install_conf, &args->conf))
        return;
    args->term = follower->install_term;
    args->last_index = follower->transfer;
    args->last_term = follower->install_last_term;
    args->conf_index = follower->install_conf_index;
    if (!follower->dump.was_installed)
        replica->counters.dumps_sent++;
    follower->dump.is_installing = follower->dump.was_installed = true;
    follower->dump.said_ms = replica->now_ms;
    send_message(replica, follower->id, &message);
    raft_configuration_close(&args->conf);
}

static bool has_window(const struct dump_out *dump)
{
    size_t bytes = 0;

    if (dump->next - dump->acked >= DUMP_WINDOW)
        return false;
    for (uint64_t i = dump->acked; i < dump->next; i++)
        bytes += dump->sizes[i % DUMP_WINDOW];
    return bytes < WINDOW_BYTES;
}

/* Reads and sends as many pieces as the window allows. A piece may arrive during the
 * request for it. */
static void push_on(struct replica *replica, struct follower *follower)
{
    struct dump_out *dump = &follower->dump;

    if (dump->is_pushing)
        return;
    dump->is_pushing = true;
    while (dump->is_ready && !dump->is_reading && follower->is_up &&
           replica->now_ms >= dump->wait_ms && dump->next < dump->about.count &&
           has_window(dump)) {
        dump->is_reading = true;
        replica->options.dump_read(replica->options.owner, follower->id, dump->next);
    }
    dump->is_pushing = false;
    if (dump->is_ready && !dump->is_installing && follower->is_up &&
        dump->acked == dump->about.count)
        send_install(replica, follower);
}

static void go_back(struct replica *replica, struct follower *follower, uint64_t number)
{
    struct dump_out *dump = &follower->dump;

    if (dump->next > number || dump->is_installing)
        replica->counters.dump_resumes++;
    dump->acked = dump->next = number;
    dump->is_installing = false;
    dump->back_ms = dump->said_ms = replica->now_ms;
}

void replica_dump_ready(struct replica *replica, uint64_t to,
                        const struct dump_about *about)
{
    struct follower *follower = follower_of(replica, to);

    if (follower == NULL || !follower->dump.is_asked || follower->dump.is_ready)
        return;
    if (about == NULL || !is_current(replica, follower)) {
        dump_end(replica, follower, false);
        return;
    }
    follower->dump.about = *about;
    follower->dump.is_ready = true;
    follower->dump.progress_ms = follower->dump.said_ms = replica->now_ms;
    push_on(replica, follower);
}

void replica_dump_piece(struct replica *replica, uint64_t to,
                        const struct dump_piece *piece)
{
    struct follower *follower = follower_of(replica, to);
    struct wire_dump message = {.type = WIRE_DUMP_PIECE};
    struct buffer bytes;

    if (follower == NULL || !follower->dump.is_reading)
        return;
    follower->dump.is_reading = false;
    if (piece == NULL || !is_current(replica, follower)) {
        dump_end(replica, follower, false);
        return;
    }
    if (piece->number ==
        follower->dump.next) { /* unless a retransmission began meanwhile */
        message.term = follower->install_term;
        message.id = follower->dump.about.id;
        message.number = piece->number;
        message.count = follower->dump.about.count;
        message.rest_bytes = piece->rest_bytes;
        message.index = follower->transfer;
        message.label_term = follower->install_last_term;
        message.is_cut = piece->is_cut;
        message.bytes = piece->bytes;
        buffer_init(&bytes, 0);
        if (wire_dump_encode(&bytes, &message)) {
            replica->counters.dump_pieces_sent++;
            replica->counters.dump_bytes_sent += piece->bytes.size;
            send_bytes(replica, to, buffer_slice(&bytes), true);
        }
        buffer_deinit(&bytes);
        follower->dump.sizes[piece->number % DUMP_WINDOW] = piece->bytes.size;
        follower->dump.next++;
        follower->dump.said_ms = replica->now_ms;
    }
    push_on(replica, follower);
}

void dump_acked(struct replica *replica, struct follower *follower,
                const struct wire_dump *ack)
{
    struct dump_out *dump = &follower->dump;

    if (!dump->is_ready || ack->id != dump->about.id || ack->number > dump->about.count ||
        !is_current(replica, follower))
        return;
    dump->said_ms = replica->now_ms;
    if (ack->number > dump->acked) {
        if (dump->next < ack->number) { /* the receiver already had more */
            replica->counters.dump_resumes++;
            dump->next = ack->number;
        }
        dump->acked = ack->number;
        dump->progress_ms = replica->now_ms;
    }
    if (ack->is_full) {
        /* The receiver is out of space, and is polled until it has some. */
        dump->progress_ms = replica->now_ms;
        dump->wait_ms = replica->now_ms + retry_ms(replica);
        dump->acked = dump->next = ack->number;
        return;
    }
    /* Every piece after a lost one reports the loss, so react only once. A position below
     * the acknowledged one means that the receiver lost power. */
    bool is_lost = ack->number < dump->acked ||
                   (ack->is_lost && (ack->number < dump->next || dump->is_installing));
    if (is_lost && (dump->back_ms == 0 || ack->number != dump->acked ||
                    replica->now_ms - dump->back_ms >= retry_ms(replica) / 4))
        go_back(replica, follower, ack->number);
    push_on(replica, follower);
}

void dump_link_up(struct replica *replica, struct follower *follower)
{
    if (!follower->dump.is_ready)
        return;
    go_back(replica, follower, follower->dump.acked);
    push_on(replica, follower);
}

void dump_tick(struct replica *replica)
{
    for (unsigned i = 0; i < replica->peer_count; i++) {
        struct follower *follower = replica->peers[i];
        struct dump_out *dump = &follower->dump;

        if (follower->transfer == 0)
            continue;
        if (replica->now_ms - dump->progress_ms > replica->options.transfer_ms) {
            dump_end(replica, follower, false);
            continue;
        }
        if (!dump->is_ready || dump->is_reading)
            continue;
        if (replica->now_ms - dump->said_ms > retry_ms(replica))
            go_back(replica, follower, dump->acked);
        push_on(replica, follower);
    }
}
