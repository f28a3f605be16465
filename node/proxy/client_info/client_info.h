/* What is known of a client's connection: its Listener, addresses and certificate. All
 * HTTP/2 streams of the connection share it. The worker's thread only. */
#ifndef GW_NODE_PROXY_CLIENT_INFO_CLIENT_INFO_H
#define GW_NODE_PROXY_CLIENT_INFO_CLIENT_INFO_H

#include "base/list.h"
#include "node/proxy/client_info/client_cert.h"
#include "node/proxy/io/conn_tls.h"
#include "node/proxy/worker/revocation.h"
#include "node/proxy/worker/worker_listener.h"

#define PEER_IP_SIZE 48

struct client_info {
    struct worker_listener *listener; /* borrowed */
    struct conn *conn;                /* borrowed */
    struct client_cert *client_cert;  /* NULL: it has sent none */
    uint8_t ip[16];                   /* network order */
    bool is_ip6;
    uint8_t end_reason; /* enum reason, if the gateway ends the connection */
    uint16_t port;
    uint8_t ip_text_size;
    char ip_text[PEER_IP_SIZE];
    /* The address that it connected to, if a PROXY protocol header gave one. */
    bool has_target, target_is_ip6;
    uint16_t target_port;
    uint8_t target[16];
    /* Upstream connections that only this client may use (struct upstream_conn). */
    struct list_link kept;
    struct revocation_mark revocation;
    uint64_t trust_id; /* of the client CAs that it was last checked against; 0: none */
    /* Takes the place of `client_cert` while the Listener asks for no certificate. */
    struct client_cert *unused_client_cert;
};

static inline struct slice client_info_ip(const struct client_info *peer)
{
    return slice_of(peer->ip_text, peer->ip_text_size);
}

static inline bool client_info_is_secure(const struct client_info *peer)
{
    return conn_is_secure(peer->conn);
}

/* ${cert.subject}; empty without a certificate. */
static inline struct slice client_info_subject(const struct client_info *peer)
{
    return peer->client_cert == NULL ? (struct slice){NULL, 0} : peer->client_cert->subject;
}

/* Whether it is another gateway of the cluster, which relays requests to this one. */
static inline bool client_info_is_relay(const struct client_info *peer)
{
    return peer->listener->config->is_relay;
}

#endif
