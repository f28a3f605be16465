/* The login form takes a code from `gwctl dashboard` and works without JavaScript. The
 * printed URL has the code in its fragment, which browsers do not send, so it appears in no
 * log. */
#include "node/control/inspect/dashboard.h"

#include "base/time.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/inspect/dashboard_session.h"

#include <stdio.h>

#define SENT_MAX 512 /* of a login form's value */

/* Only script and style files from this origin are allowed, so markup that is injected
 * through a name has no effect. */
#define POLICY                                                                          \
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "         \
    "connect-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'; " \
    "require-trusted-types-for 'script'; trusted-types 'none'"

static const struct http_field guards[] = {
    {SLICE("content-security-policy"), SLICE(POLICY)},
    {SLICE("x-content-type-options"), SLICE("nosniff")},
    {SLICE("referrer-policy"), SLICE("no-referrer")},
    {SLICE("cross-origin-opener-policy"), SLICE("same-origin")},
    {SLICE("cross-origin-resource-policy"), SLICE("same-origin")},
};
#define GUARDS (sizeof guards / sizeof guards[0])

/* Cookies are not scoped by port, so nodes at one address need different cookie names. */
static void cookie_name(const struct control *control, char out[64])
{
    snprintf(out, 64, "__Host-gw-%.8s-%llu", control->options.identity.cluster_id,
             (unsigned long long)control->options.identity.node_id);
}

static struct slice cookie_of(const struct control *control,
                              const struct http_server_request *request)
{
    struct slice rest = http_server_request_field(request, SLICE("cookie")), part;
    char name[64];

    cookie_name(control, name);
    while (slice_next(&rest, ';', &part)) {
        part = slice_trim(part);
        size_t equals = slice_find_byte(part, '=');
        if (equals != SIZE_MAX &&
            slice_equal(slice_sub(part, 0, equals), slice_from_string(name)))
            return slice_from(part, equals + 1);
    }
    return SLICE("");
}

/* Returns the Admin for "admin:NAME", or NULL. */
static const struct resource *admin_of(const struct control *control, struct slice actor)
{
    const struct slice prefix = SLICE("admin:");

    return control->visible == NULL || !slice_starts_with(actor, prefix)
               ? NULL
               : catalog_get(&control->visible->catalog, KIND_ADMIN,
                             slice_from(actor, prefix.size));
}

static bool still_hold(struct dashboard_credentials grounds, const struct resource *admin,
                       const struct http_server_request *request)
{
    if (admin == NULL)
        return grounds.revision == 0;
    return grounds.revision == admin->mod_revision &&
           (grounds.expires_ms == 0 || time_wall_ms() < grounds.expires_ms) &&
           rbac_may_come_from(admin->admin,
                              request->peer.size == 0 ? NULL : &request->peer);
}

bool dashboard_rights(const struct control *control,
                      const struct http_server_request *request, struct rbac *ret_rights)
{
    struct dashboard_credentials grounds;
    const char *actor =
        dashboard_session_find(dashboard_state(control), cookie_of(control, request),
                               control_now_ms(control), &grounds);

    if (actor == NULL ||
        !still_hold(grounds, admin_of(control, slice_from_string(actor)), request))
        return false;
    *ret_rights = (struct rbac){.role = ADMIN_VIEWER};
    snprintf(ret_rights->actor, sizeof ret_rights->actor, "%s", actor);
    return true;
}

/* ---- browser permissions ---- */

static bool is_dashboard_read(const struct http_server_request *request)
{
    static const char *const looks[] = {
        "/v1/live",     "/v1/cluster/status", "/v1/regions",
        "/v1/breakers", "/v1/health",         "/v1/doctor",
        "/v1/events",   "/v1/version",        "/v1/resources/route"};
    const struct slice breaker = SLICE("/v1/breakers/");

    if (slice_equal(request->method, SLICE("POST")))
        return slice_equal(request->path, SLICE("/v1/explain"));
    if (!slice_equal(request->method, SLICE("GET")))
        return false;
    for (size_t i = 0; i < sizeof looks / sizeof looks[0]; i++)
        if (slice_equal(request->path, slice_from_string(looks[i])))
            return true;
    return slice_starts_with(request->path, breaker);
}

/* Only the browser can set this header: "same-origin", or "none" for a URL that the user
 * typed. */
static bool is_cross_origin(const struct http_server_request *request)
{
    struct slice site = http_server_request_field(request, SLICE("sec-fetch-site"));

    return site.size != 0 && !slice_equal(site, SLICE("same-origin")) &&
           !slice_equal(site, SLICE("none"));
}

bool dashboard_forbids(const struct http_server_request *request)
{
    bool is_browser =
        http_server_request_field(request, SLICE("sec-fetch-site")).size != 0 ||
        http_server_request_field(request, SLICE("origin")).size != 0 ||
        http_server_request_field(request, SLICE("cookie")).size != 0;

    return is_browser && (is_cross_origin(request) || !is_dashboard_read(request));
}

/* ---- files ---- */

static const struct dashboard_file *file_named(const char *name)
{
    for (size_t i = 0; i < dashboard_file_count; i++)
        if (strcmp(dashboard_files[i].name, name) == 0)
            return &dashboard_files[i];
    return NULL;
}

static void send_file(struct http_server_request *request, unsigned status,
                      const struct dashboard_file *file)
{
    struct http_field fields[GUARDS + 3];
    struct slice etag = slice_from_string(file->etag);
    bool is_known =
        status == 200 &&
        slice_equal(http_server_request_field(request, SLICE("if-none-match")), etag);

    memcpy(fields, guards, sizeof guards);
    fields[GUARDS] =
        (struct http_field){SLICE("content-type"), slice_from_string(file->type)};
    fields[GUARDS + 1] =
        (struct http_field){SLICE("cache-control"),
                            status == 200 ? SLICE("private, no-cache") : SLICE("no-store")};
    fields[GUARDS + 2] = (struct http_field){SLICE("etag"), etag};
    http_server_reply(request, is_known ? 304 : status, fields,
                      status == 200 ? GUARDS + 3 : GUARDS + 2,
                      is_known ? SLICE("") : file->content);
}

/* Redirects to the dashboard, and sets or clears the cookie. */
static void redirect(struct http_server_request *request, struct slice cookie)
{
    struct http_field fields[GUARDS + 3];
    size_t count = GUARDS;

    memcpy(fields, guards, sizeof guards);
    fields[count++] = (struct http_field){SLICE("location"), SLICE("/ui/")};
    fields[count++] = (struct http_field){SLICE("cache-control"), SLICE("no-store")};
    if (cookie.size != 0)
        fields[count++] = (struct http_field){SLICE("set-cookie"), cookie};
    http_server_reply(request, 303, fields, count, SLICE(""));
}

/* ---- login ---- */

static bool read_code(const struct http_server_request *request, char out[SENT_MAX])
{
    struct slice rest = request->body, part;

    while (slice_next(&rest, '&', &part))
        if (slice_starts_with(part, SLICE("code=")))
            return http_server_request_decode(slice_from(part, 5), out, SENT_MAX);
    return false;
}

static void log_in(struct control *control, struct http_server_request *request)
{
    struct dashboard_sessions *sessions = dashboard_state(control);
    uint64_t now_ms = control_now_ms(control);
    char code[SENT_MAX], secret[DASHBOARD_SECRET_SIZE], name[64], cookie[256];
    struct dashboard_credentials grounds = {0};

    const char *actor =
        !is_cross_origin(request) && read_code(request, code)
            ? dashboard_code_take(sessions, slice_trim(slice_from_string(code)), now_ms,
                                  &grounds)
            : NULL;
    if (actor == NULL) {
        send_file(request, 403, file_named("refused.html"));
        return;
    }
    dashboard_session_begin(sessions, slice_from_string(actor), grounds, now_ms, secret);
    cookie_name(control, name);
    snprintf(cookie, sizeof cookie,
             "%s=%s; Path=/; Secure; HttpOnly; SameSite=Strict; Max-Age=%llu", name, secret,
             DASHBOARD_SESSION_MS / 1000);
    redirect(request, slice_from_string(cookie));
}

static void log_out(struct control *control, struct http_server_request *request)
{
    char name[64], cookie[160];

    dashboard_session_end(dashboard_state(control), cookie_of(control, request),
                          control_now_ms(control));
    cookie_name(control, name);
    snprintf(cookie, sizeof cookie,
             "%s=; Path=/; Secure; HttpOnly; SameSite=Strict; Max-Age=0", name);
    redirect(request, slice_from_string(cookie));
}

/* The files that the login page needs are served without authentication. */
static bool is_public_file(const char *name)
{
    return strcmp(name, "login.js") == 0 || strcmp(name, "page.css") == 0 ||
           strcmp(name, "icon.svg") == 0;
}

bool dashboard_serve(struct control *control, struct http_server_request *request,
                     bool is_known)
{
    const struct slice folder = SLICE("/ui/");
    const bool is_get = request->is_head || slice_equal(request->method, SLICE("GET"));
    char name[64];

    if (is_get && (slice_equal(request->path, SLICE("/")) ||
                   slice_equal(request->path, SLICE("/ui")))) {
        redirect(request, SLICE(""));
        return true;
    }
    if (!slice_starts_with(request->path, folder))
        return false;
    snprintf(name, sizeof name, "%.*s", SLICE_ARG(slice_from(request->path, folder.size)));
    if (!is_get) {
        if (strcmp(name, "login") == 0 && slice_equal(request->method, SLICE("POST")))
            log_in(control, request);
        else if (strcmp(name, "logout") == 0 &&
                 slice_equal(request->method, SLICE("POST")) && !is_cross_origin(request))
            log_out(control, request);
        else
            return false;
        return true;
    }
    struct rbac rights;
    is_known = is_known || dashboard_rights(control, request, &rights);
    const struct dashboard_file *file = file_named(name[0] == '\0' ? "index.html" : name);
    if (file != NULL && (is_known || is_public_file(name)))
        send_file(request, 200, file);
    else if (!is_known)
        send_file(request, 401, file_named("login.html"));
    else
        return false;
    return true;
}

static void dashboard_invite(struct request *request)
{
    struct control *control = request->control;
    const struct node_entry *self = control_self(control);
    char code[DASHBOARD_SECRET_SIZE], expires[TIME_TEXT_SIZE];
    struct buffer url;
    struct json_writer writer;

    if (request->call == NULL || control->options.admin_listen[0] == '\0') {
        request_fail(request, GW_NOT_FOUND,
                     "this node has no admin port for a browser: see admin.listen in "
                     "gwd.yaml, or ask another node");
        return;
    }
    const struct resource *admin = admin_of(control, request->actor);
    const struct dashboard_credentials grounds = {admin == NULL ? 0 : admin->mod_revision,
                                                  request->rights.expires_ms};
    dashboard_code_make(dashboard_state(control), request->actor, grounds,
                        control_now_ms(control), code);
    time_format(time_wall_ms() + DASHBOARD_CODE_MS, expires);
    buffer_init(&url, 1024);
    buffer_printf(&url, "https://%s/ui/#%s",
                  self != NULL && self->admin[0] != '\0' ? self->admin
                                                         : control->options.admin_listen,
                  code);
    json_writer_init(&writer, &request->out, false);
    json_write_object(&writer);
    json_write_key(&writer, "url");
    json_write_string(&writer, buffer_slice(&url));
    json_write_key(&writer, "node");
    json_write_cstring(&writer, control->options.identity.name);
    json_write_key(&writer, "expires");
    json_write_cstring(&writer, expires);
    json_write_object_end(&writer);
    buffer_deinit(&url);
    request_reply(request, 201, buffer_slice(&request->out));
}

/* ---- admin routes ---- */

/* clang-format off */
static TYPE(api_dashboard_login, "DashboardLogin", "A single-use URL that logs a browser in.",
     STRING("url"),
     STRING("node"),
     TIME("expires"),
     INCLUDE(api_warnings));

static const struct admin_route admin_routes[] = {
    {"POST", "v1/dashboard", LEAST_VIEWER, dashboard_invite,
     "createDashboardLogin", "Create a login URL for the dashboard.",
     .is_safe = true,
     .responses = {{201, &api_dashboard_login}}},
    {0},
};
/* clang-format on */

static struct control_module dashboard_module = {
    .name = "dashboard",
    .state_size = sizeof(struct dashboard_sessions),
    .routes = admin_routes,
};
CONTROL_MODULE(dashboard_module);

struct dashboard_sessions *dashboard_state(const struct control *control)
{
    return control_module_state(control, &dashboard_module);
}
