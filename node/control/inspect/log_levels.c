/* /v1/log: how much each module of a node writes. What is set here ends by itself, so a
 * level that somebody forgot fills no disk; gwd.yaml says what lasts. */
#include "base/log.h"
#include "base/time.h"
#include "model/formats/units.h"
#include "node/control/api/admin.h"
#include "node/control/core/admin_forms.h"
#include "node/control/events/events.h"

#define USUAL_MS 600000
#define MOST_MS  86400000

/* All but "audit", which nobody silences from afar. Every thread reads them. */
static struct log_module modules[] = {
    {"access_log"}, {"authority"}, {"backup"}, {"control"}, {"disk"},     {"drill"},
    {"faults"},     {"health"},    {"http"},   {"keyring"}, {"keys"},     {"live"},
    {"main"},       {"member"},    {"peers"},  {"proxy"},   {"resolver"}, {"steering"},
    {"tls"},        {"upkeep"},    {"watch"},  {NULL},
};

static void tell(struct request *request)
{
    const uint64_t now_ms = time_monotonic_ms();
    struct emit emit;

    request_begin_own(request, &emit);
    emit_key(&emit, "items");
    emit_array(&emit);
    for (const struct log_module *module = modules; module->name != NULL; module++) {
        emit_object(&emit);
        emit_key(&emit, "node");
        emit_cstring(&emit, request->control->options.identity.name);
        emit_key(&emit, "module");
        emit_cstring(&emit, module->name);
        emit_key(&emit, "level");
        emit_cstring(&emit, log_level_word(log_level_of(module->name)));
        emit_key(&emit, "leftMs");
        if (module->until_ms > now_ms)
            emit_u64(&emit, module->until_ms - now_ms);
        else
            emit_null(&emit);
        emit_object_end(&emit);
    }
    emit_array_end(&emit);
    emit_object_end(&emit);
    request_reply(request, 200, buffer_slice(&request->out));
}

static enum result set_levels(const struct value *body, struct error *err)
{
    const struct slice name = value_text(body, "module"), word = value_text(body, "level");
    uint64_t for_ms = USUAL_MS;
    int level = LOG_DEBUG;
    bool is_known = false;

    while (!slice_equal(word, slice_from_string(log_level_word((enum log_level)level))))
        if (++level > LOG_ERROR)
            return error_set(err, GW_INVALID,
                             "'%.*s' is no level: debug, info, warn or error",
                             SLICE_ARG(word));
    const struct slice time = value_text(body, "for");
    if (time.size > 0 && (!duration_parse(time, &for_ms) || for_ms > MOST_MS))
        return error_set(err, GW_INVALID, "'%.*s' is no duration of 24h at most",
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
        return error_set(err, GW_NOT_FOUND,
                         "there is no module '%.*s' to set. next: gwctl log level",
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
    events_tell_request(request);
    tell(request);
}

void log_levels_get(struct request *request)
{
    request_at_node(request, tell);
}

void log_levels_set(struct request *request)
{
    request_at_node(request, set);
}
