/* The admin API server: authenticates each request and dispatches it to its route. The
 * UNIX socket is protected by its file mode, and the TLS port by tokens and client
 * certificates (rbac.h). Each route names the lowest role that may call it.
 *
 * The bodies of all requests in progress share one byte limit, so that many large ones
 * cannot exhaust the node's memory. Above the limit, a request gets 429. */
#include "base/log.h"
#include "base/time.h"
#include "net/socket/listener.h"
#include "node/control/core/admin_routes.h"
#include "node/control/core/ports.h"
#include "node/control/inspect/dashboard.h"
#include "node/control/keys/credentials.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define REQUESTS_MAX             512
#define SUBJECT_MAX              4096
#define UNAUTHENTICATED_BODY_MAX (16u << 10)

static bool path_matches(const struct request *request, const char *path)
{
    struct slice rest = slice_from_string(path);
    struct slice part;
    size_t i = 0;

    while (slice_next(&rest, '/', &part)) {
        if (i == request->part_count)
            return false;
        if (!slice_equal(part, SLICE("*")) && !slice_equal(part, request->parts[i]))
            return false;
        i++;
    }
    return i == request->part_count;
}

/* Returns false after it has rejected the request. */
static bool is_allowed(struct request *request, enum least least)
{
    const enum least has = (enum least)(request->rights.role + LEAST_VIEWER);

    if (least != LEAST_NONE && has >= least)
        return true;
    request->control->requests_refused++;
    request_fail(request, GW_FORBIDDEN,
                 "%.*s %.*s requires the role %s, but your role is %s",
                 SLICE_ARG(request->method), SLICE_ARG(request->path),
                 least == LEAST_NONE ? "(none is allowed)"
                                     : admin_role_name((enum admin_role)(least - 1)),
                 admin_role_name(request->rights.role));
    return false;
}

/* Returns false after it has rejected the request. */
static bool is_query_valid(struct request *request)
{
    const struct query_rules rules = admin_route_query_rules(request->route);
    struct error err = ERROR_NONE;
    struct diagnostics warnings;
    struct json_writer writer;

    if (request->query.size == 0)
        return true;
    diagnostics_init(&warnings);
    const enum result result = query_check(&rules, request->query, &warnings, &err);
    /* The node that the client called adds the warnings, whatever the leader's version. */
    if (warnings.count != 0 && request->forwarded == NULL) {
        json_writer_init(&writer, &request->out, false);
        diagnostics_emit(&warnings, &writer, true);
        if (!request->out.failed)
            request->query_warnings =
                arena_copy(&request->arena, buffer_slice(&request->out));
        buffer_reset(&request->out);
    }
    diagnostics_deinit(&warnings);
    if (result != GW_OK)
        request_fail_error(request, &err);
    return result == GW_OK;
}

static void dispatch(struct request *request)
{
    size_t used = 0;

    admin_route_each (route) {
        if (!path_matches(request, route->path))
            continue;
        if (!slice_equal(request->method, slice_from_string(route->method))) {
            used += (size_t)snprintf(request->allow + used, sizeof request->allow - used,
                                     "%s%s", used == 0 ? "" : ", ", route->method);
            continue;
        }
        request->allow[0] = '\0';
        request->route = route;
        if (!is_allowed(request, route->least) || !is_query_valid(request))
            return;
        if (route->is_safe || slice_equal(request->method, SLICE("GET")) ||
            request_passes_quarantine(request))
            route->run(request);
        return;
    }
    if (used != 0)
        request_fail(request, GW_METHOD_NOT_ALLOWED, "'%.*s' allows %s, not %.*s",
                     SLICE_ARG(request->path), request->allow, SLICE_ARG(request->method));
    else
        request_fail(request, GW_NOT_FOUND, "unknown admin API path '%.*s'",
                     SLICE_ARG(request->path));
}

static void refuse(struct http_server_request *request, enum result code,
                   const char *sentence)
{
    struct buffer body;
    struct error err;
    struct http_field fields[2] = {
        {SLICE("content-type"), SLICE("application/problem+json")}};
    size_t count = 1;

    if (code == GW_UNAUTHORISED)
        fields[count++] = (struct http_field){SLICE("www-authenticate"), SLICE("Bearer")};
    if (code == GW_LIMIT)
        fields[count++] = (struct http_field){SLICE("retry-after"), SLICE("1")};
    error_set(&err, code, "%s", sentence);
    buffer_init(&body, 4096);
    unsigned status = problem_write(&body, &err, NULL);
    http_server_reply(request, status, fields, count, buffer_slice(&body));
    buffer_deinit(&body);
}

/* Authenticates the client and finds its rights. If `login_throttle` is not NULL, an
 * address that has sent too many wrong tokens is rejected, whatever token it sends. */
static enum result authenticate(const struct control *control,
                                const struct http_server_request *request,
                                struct login_throttle *login_throttle,
                                struct rbac *ret_rights, struct error *err)
{
    struct admin_client admin_client = {
        .is_local = request->transport == STREAM_UNIX,
        .identity = request->identity,
        .address = request->peer.size == 0 ? NULL : &request->peer};
    struct slice header = http_server_request_field(request, SLICE("authorization"));
    const struct catalog *catalog =
        control->visible == NULL ? NULL : &control->visible->catalog;
    const uint64_t now_ms = control_now_ms(control);
    struct buffer subject;

    if (!admin_client.is_local && header.data != NULL &&
        !rbac_read_bearer(header, &admin_client.token))
        return error_set(err, GW_UNAUTHORISED,
                         "invalid Authorization header: expected 'Bearer TOKEN'");
    if (login_throttle != NULL && admin_client.token.data != NULL &&
        !login_throttle_may_try(login_throttle, admin_client.address, now_ms))
        return error_set(
            err, GW_LIMIT,
            "too many wrong tokens came from this address: try again in a moment");
    buffer_init(&subject, SUBJECT_MAX);
    if (http_server_request_subject(request, &subject))
        admin_client.subject = buffer_slice(&subject);
    enum result result = rbac_find(catalog, &admin_client, time_wall_ms(), ret_rights, err);
    if (login_throttle != NULL && result == GW_UNAUTHORISED &&
        admin_client.token.data != NULL)
        login_throttle_note(login_throttle, admin_client.address, now_ms);
    buffer_deinit(&subject);
    return result;
}

static bool is_still_authorized(const struct control *control,
                                const struct http_server_request *request)
{
    struct error err = ERROR_NONE;
    struct rbac rights;

    return !request->is_gone &&
           (authenticate(control, request, NULL, &rights, &err) == GW_OK ||
            dashboard_rights(control, request, &rights));
}

/* An unauthenticated client may only send a login, of at most UNAUTHENTICATED_BODY_MAX
 * bytes, and such a small body needs no check. A larger limit reveals that a token is
 * valid, so the check counts as a login attempt. */
static size_t body_limit_of(const struct http_server_request *request, void *owner)
{
    struct control *control = owner;
    struct error err = ERROR_NONE;
    struct rbac rights;

    return authenticate(control, request, &control->login_throttle, &rights, &err) == GW_OK
               ? CONTROL_BODY_MAX
               : UNAUTHENTICATED_BODY_MAX;
}

static void handle(struct http_server_request *call, void *owner)
{
    struct control *control = owner;
    struct error err = ERROR_NONE;
    struct rbac rights;

    enum result result =
        authenticate(control, call, &control->login_throttle, &rights, &err);
    if (dashboard_serve(control, call, result == GW_OK))
        return;
    if (result == GW_UNAUTHORISED && dashboard_rights(control, call, &rights))
        result = GW_OK;
    if (result != GW_OK) {
        control->requests_refused++;
        refuse(call, err.code, err.text);
        return;
    }
    if (dashboard_forbids(call)) {
        control->requests_refused++;
        refuse(call, GW_FORBIDDEN,
               "a browser may only read what the dashboard shows: use gwctl for other "
               "requests");
        return;
    }
    if (control->request_count >= REQUESTS_MAX ||
        control->body_bytes + call->body.size > CONTROL_BODIES_MAX) {
        control->requests_refused++;
        refuse(call, GW_LIMIT, "too many requests are in progress: try again in a moment");
        return;
    }
    struct request *request = request_from_http(control, call, &rights);
    if (request == NULL)
        refuse(call, GW_NO_MEMORY, "accept the request");
    else
        dispatch(request);
}

/* A socket that another user's gwd left behind cannot be probed by connecting. In the data
 * directory it is known to be stale, because this process holds the store's lock. */
static void remove_stale_socket(const struct control_options *options)
{
    char path[PATH_MAX];
    struct stat info;

    snprintf(path, sizeof path, "%s/admin.sock", options->data_dir);
    if (strcmp(path, options->admin_socket) == 0 && lstat(path, &info) == 0 &&
        S_ISSOCK(info.st_mode) && info.st_uid != geteuid())
        unlink(path);
}

static enum result admin_dispatch_open(struct control *control, struct error *err)
{
    const struct http_server_config config = {.handler = handle,
                                              .owner = control,
                                              .body_limit = UNAUTHENTICATED_BODY_MAX,
                                              .body_limit_of = body_limit_of,
                                              .server_name = "quorumgate"};
    struct tls_context *tls = NULL;
    int fd;

    control->is_still_authorized = is_still_authorized;
    if (http_server_open(control->loop, &config, &control->admin, err) != GW_OK)
        return error_wrap(err, "open the admin API");
    remove_stale_socket(&control->options);
    if (ports_open(&control->options, PORT_ADMIN_SOCKET, &fd, err) != GW_OK ||
        http_server_listen(control->admin, fd, NULL, err) != GW_OK)
        return error_wrap(err, "open the admin socket '%s'", control->options.admin_socket);
    if (control->options.admin_listen[0] == '\0')
        return GW_OK;
    if (credentials_admin_tls(control->credentials, &tls, err) != GW_OK)
        return error_wrap(err, "open the admin port");
    if (ports_open(&control->options, PORT_ADMIN, &fd, err) == GW_OK)
        http_server_listen(control->admin, fd, tls, err);
    tls_context_unref(tls);
    if (err->code != GW_OK)
        return error_wrap(err, "open the admin port '%s'", control->options.admin_listen);
    return GW_OK;
}

static void handle_forwarded(struct control *control, struct member_forwarded *forwarded)
{
    struct request *request = request_from_forwarded(control, forwarded);

    if (request != NULL)
        dispatch(request);
}

static void on_stop(struct control *control)
{
    if (control->admin != NULL)
        http_server_close(control->admin, NULL, NULL);
}

static const struct peer_handler peer_handlers[] = {
    {PEER_RPC_ADMIN_REQUEST, handle_forwarded},
    {0},
};

static struct control_module admin_module = {
    .name = "admin",
    .order = ORDER_ADMIN,
    .listen = admin_dispatch_open,
    .stop = on_stop,
    .peer_handlers = peer_handlers,
};
CONTROL_MODULE(admin_module);
