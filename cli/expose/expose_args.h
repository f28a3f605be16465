/* The arguments of `gwctl expose`, validated and in canonical form. */
#ifndef GW_CLI_EXPOSE_EXPOSE_ARGS_H
#define GW_CLI_EXPOSE_EXPOSE_ARGS_H

#include "base/arena.h"
#include "cli/core/command.h"

#define EXPOSE_UPSTREAMS_MAX 64

enum expose_tls { EXPOSE_TLS_UNSET, EXPOSE_TLS_NONE, EXPOSE_TLS_INTERNAL };
enum expose_scheme { EXPOSE_SCHEME_UNSET, EXPOSE_SCHEME_HTTP, EXPOSE_SCHEME_HTTPS };

struct expose_args {
    struct slice host;   /* lower case; IPv6 without brackets; may be "*.suffix" */
    struct slice prefix; /* "/", or a path without a trailing slash */
    bool is_any_host;    /* the host is "*" */
    bool is_ip;          /* the host is an IP address */
    struct slice upstreams[EXPOSE_UPSTREAMS_MAX]; /* distinct endpoint addresses */
    size_t upstream_count;
    enum expose_scheme scheme; /* of the upstreams */
    enum expose_tls tls;
    struct slice listen, http_listen; /* bind addresses; empty: not given */
    bool skips_redirect;              /* --http-listen none */
    bool strips_prefix;
    struct slice region; /* empty: not given */
};

/* Texts in the result borrow from `arena` and `invocation`. Fails with GW_USAGE. */
enum result expose_args_parse(struct arena *arena, const struct invocation *invocation,
                              struct expose_args *ret_args, struct error *err);
/* Returns "host:port", with brackets around an IPv6 address. */
struct slice expose_join_address(struct arena *arena, struct slice host, unsigned port);
/* Returns whether `host` is an IPv4 or IPv6 address. */
bool expose_is_ip(struct slice host);

#endif
