/* /v1/log: the log level of each module on a node. A level set here expires, so a forgotten
 * one cannot fill the disk. Permanent levels are set in gwd.yaml. */
#include "base/log.h"
#include "base/time.h"
#include "model/formats/units.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"
#include "node/control/events/events.h"

#define USUAL_MS 600000
#define MOST_MS  86400000

static const struct body_fields log_level_form = {
    .fields = {{"module", BODY_FIELD_TEXT, "A module's name, or all.", .is_required = true},
               {"level", BODY_FIELD_TEXT, .is_required = true,
                .values = "debug info warn error"},
               {"for", BODY_FIELD_TEXT, "How long the level applies, 24h at most."}},
    .refusal = GW_MALFORMED};

/* All modules except "audit", which must not be silenced remotely. Every thread reads
 * them. */
static struct log_module modules[] = {
    {"access_log"}, {"authority"}, {"backup"}, {"control"}, {"disk"},     {"drill"},
    {"faults"},     {"health"},    {"http"},   {"keyring"}, {"keys"},     {"live"},
    {"main"},       {"member"},    {"peers"},  {"proxy"},   {"resolver"}, {"steering"},
    {"tls"},        {"upkeep"},    {"watch"},  {NULL},
};

static void reply_with_levels(struct request *request)
{
    const uint64_t now_ms = time_monotonic_ms();
    struct json_writer writer;

    request_begin_own(request, &writer);
    json_write_key(&writer, "items");
    json_write_array(&writer);
    for (const struct log_module *module = modules; module->name != NULL; module++) {
        json_write_object(&writer);
        json_write_key(&writer, "node");
        json_write_cstring(&writer, request->control->options.identity.name);
        json_write_key(&writer, "module");
        json_write_cstring(&writer, module->name);
        json_write_key(&writer, "level");
        json_write_cstring(&writer, log_level_name(log_level_of(module->name)));
        json_write_key(&writer, "leftMs");
        if (module->until_ms > now_ms)
            json_write_u64(&writer, module->until_ms - now_ms);
        else
            json_write_null(&writer);
        json_write_object_end(&writer);
    }
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    request_reply(request, 200, buffer_slice(&request->out));
}

static enum result set_levels(const struct value *body, struct error *err)
{
    const struct slice name = value_text(body, "module"), word = value_text(body, "level");
    uint64_t for_ms = USUAL_MS;
    int level = LOG_DEBUG;
    bool is_known = false;

    while (!slice_equal(word, slice_from_string(log_level_name((enum log_level)level))))
        if (++level > LOG_ERROR)
            return error_set(err, GW_INVALID,
                             "invalid level '%.*s': expected debug, info, warn or error",
                             SLICE_ARG(word));
    const struct slice time = value_text(body, "for");
    if (time.size > 0 && (!duration_parse(time, &for_ms) || for_ms > MOST_MS))
        return error_set(err, GW_INVALID, "invalid duration '%.*s': expected at most 24h",
                         SLICE_ARG(time));
    for (struct log_module *module = modules; module->name != NULL; module++) {
        if (!slice_equal(name, SLICE("all")) &&
            !slice_equal(name, slice_from_string(module->name)))
            continue;
        module->level = level;
        module->until_ms = time_monotonic_ms() + for_ms;
        is_known = true;
    }
    if (!is_known)
        return error_set(
            err, GW_NOT_FOUND,
            "there is no module '%.*s' whose level can be set; next: gwctl log level",
            SLICE_ARG(name));
    log_modules_set(modules);
    return GW_OK;
}

static void set(struct request *request)
{
    const struct value *body = request_form(request, &log_level_form);

    if (body == NULL)
        return;
    if (set_levels(body, &request->err) != GW_OK) {
        request_fail_error(request, &request->err);
        return;
    }
    events_record_request(request);
    reply_with_levels(request);
}

static void log_levels_get(struct request *request)
{
    request_at_node(request, reply_with_levels);
}

static void log_levels_set(struct request *request)
{
    request_at_node(request, set);
}

/* ---- admin routes ---- */

/* clang-format off */
static FORM_TYPE(api_log_level_request, "LogLevelRequest", log_level_form);

static TYPE(api_log_level, "LogLevel", NULL,
     STRING("node"),
     STRING("module"),
     STRING("level"),
     INTEGER("leftMs", NULLABLE, HELP("The time until the level reverts.")));

static TYPE(api_log_level_list, "LogLevelList", "The log level of each module.",
     INCLUDE(api_stamp),
     OBJECTS(api_log_level, "items"),
     INCLUDE(api_warnings));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/log", LEAST_VIEWER, log_levels_get,
     "listLogLevels", "List a node's log levels.",
     QUERY(&param_node),
     .responses = {{200, &api_log_level_list}}},
    {"POST", "v1/log", LEAST_OPERATOR, log_levels_set,
     "setLogLevel", "Set a log level for a limited time.",
     QUERY(&param_node), .is_safe = true,
     .body = &api_log_level_request, .responses = {{200, &api_log_level_list}}},
    {0},
};
/* clang-format on */

static struct control_module log_levels_module = {
    .name = "log_levels",
    .routes = admin_routes,
};
CONTROL_MODULE(log_levels_module);
