/* A link is one TLS connection to a peer: the hello handshake, framing, the send queue
 * limit and the idle timeout.
 *
 * Both sides may dial; peers.c decides which of two connections is kept. Member thread
 * only. */
#ifndef GW_RAFT_TRANSPORT_LINK_H
#define GW_RAFT_TRANSPORT_LINK_H

#include "base/list.h"
#include "net/socket/loop.h"
#include "net/stream/stream.h"
#include "raft/transport/hello.h"

#define LINK_QUEUE_BYTES \
    (4u << 20) /* waiting for the kernel, beyond which Raft messages are dropped */
/* With more bytes than this queued, a consensus link takes only small messages. */
#define LINK_CONSENSUS_QUEUE (64u << 10)
#define LINK_SMALL_BYTES     4096
#define LINK_SILENCE_MS      3000 /* idle timeout */
#define LINK_PING_MS         500
#define LINK_HELLO_MS        10000 /* from connecting to the hello */
#define LINK_JOIN_MS         12000 /* from connecting to the join response */

struct link;

struct link_events {
    /* The peer's identity is verified. `hello` is borrowed. Return an error to reject
     * it. */
    enum result (*on_hello)(struct link *link, const struct hello *hello, void *owner,
                            struct error *err);
    /* After the hello. GW_MALFORMED closes the link. */
    enum result (*on_frame)(struct link *link, uint8_t type, struct slice body,
                            void *owner);
    /* Called once, as the last callback. The link is freed after it returns. */
    void (*on_closed)(struct link *link, const struct error *why, void *owner);
};

struct link {
    struct list_link member_link; /* the owner's */
    struct stream *stream;
    struct frame_reader reader;
    struct frame_writer writer;
    struct wheel_timer silence; /* also pings */
    struct loop *loop;
    const struct link_events *events;
    void *owner;
    struct hello ours;
    struct hello theirs;
    bool is_dialled; /* by this node */
    bool is_ready;   /* hellos exchanged */
    bool is_join;    /* gw-join: frames go to on_frame without a hello */
    bool is_closing;
    bool in_reader;
    uint64_t opened_ms, heard_ms, said_ms;
    unsigned mutes;    /* fault_direction bits in which frames are dropped */
    uint64_t peer_id;  /* expected when dialled (0: any node); known once ready */
    char address[272]; /* that was dialled */
    uint64_t bytes_in, bytes_out;
    struct error why;
};

/* Takes `fd`. `ours` is copied; its class is taken from the peer's hello. */
enum result link_accept(struct loop *loop, int fd, struct tls_context *tls,
                        const struct hello *ours, const struct link_events *events,
                        void *owner, struct link **ret_link, struct error *err);
enum result link_dial(struct loop *loop, struct slice address, uint64_t peer_id,
                      struct tls_context *tls, const struct hello *ours,
                      const struct link_events *events, void *owner, struct link **ret_link,
                      struct error *err);
/* Chooses the link for a Raft message, given the bytes queued on the consensus link.
 * Heartbeats and votes must not wait behind a large message or many small ones. */
enum peer_class link_class_for(size_t message_bytes, bool is_bulk, size_t waiting_bytes);
/* Returns GW_LIMIT if the queue is full, or GW_CLOSED. Nothing is queued in either case. */
enum result link_send(struct link *link, enum peer_frame type, struct slice head,
                      struct slice body);
size_t link_queued_bytes(const struct link *link);
/* on_closed follows in a later turn of the loop. */
void link_close(struct link *link, enum result code, const char *why);

#endif
