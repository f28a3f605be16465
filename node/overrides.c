/* The file belongs to the operator, so it is edited as text at the positions that the YAML
 * parser reports. An edit counts only if the result parses and has the intended value. */
#include "node/overrides.h"

#include "base/text.h"
#include "node/setup/directory.h"
#include "pki/keyfile.h"

#include <errno.h>
#include <sys/stat.h>

#define FILE_MAX (1u << 20)

enum { REGION, ZONE, PEER_ADVERTISE, PEER_LISTEN, ADMIN_LISTEN, HEALTH_LISTEN, COUNT };

static const struct setting {
    const char *section, *key;
    size_t offset;
} table[COUNT] = {
    [REGION] = {"node", "region", offsetof(struct settings_document, node.region)},
    [ZONE] = {"node", "zone", offsetof(struct settings_document, node.zone)},
    [PEER_ADVERTISE] = {"peer", "advertise",
                        offsetof(struct settings_document, peer.advertise)},
    [PEER_LISTEN] = {"peer", "listen", offsetof(struct settings_document, peer.listen)},
    [ADMIN_LISTEN] = {"admin", "listen", offsetof(struct settings_document, admin.listen)},
    [HEALTH_LISTEN] = {"health", "listen",
                       offsetof(struct settings_document, health.listen)},
};

static struct slice value_of(const struct settings *settings, const struct setting *setting)
{
    struct slice value;

    memcpy(&value, (const char *)&settings->document + setting->offset, sizeof value);
    return value;
}

/* A new --peer moves the listen address too, unless the operator has chosen one. */
static const char *peer_listen_for(const struct offline_options *options,
                                   struct settings *settings)
{
    const struct settings_peer *stored = &settings->document.peer;
    char listen[DIRECTORY_ADDRESS];

    if (options->peer_listen != NULL || options->peer == NULL ||
        slice_equal(stored->advertise, slice_from_string(options->peer)))
        return options->peer_listen;
    directory_default_listen(stored->advertise, listen);
    if (!slice_equal(stored->listen, slice_from_string(listen)) &&
        !directory_is_loopback(stored->listen))
        return NULL;
    directory_default_listen(slice_from_string(options->peer), listen);
    return arena_string(&settings->arena, slice_from_string(listen));
}

unsigned overrides_apply(const struct offline_options *options, struct settings *settings)
{
    const char *const given[COUNT] = {[REGION] = options->region,
                                      [ZONE] = options->zone,
                                      [PEER_ADVERTISE] = options->peer,
                                      [PEER_LISTEN] = peer_listen_for(options, settings),
                                      [ADMIN_LISTEN] = options->admin,
                                      [HEALTH_LISTEN] = options->health};
    unsigned changed = 0;

    for (unsigned i = 0; i < COUNT; i++) {
        const struct slice value = slice_from_string(given[i]);
        if (given[i] == NULL || slice_equal(value, value_of(settings, &table[i])))
            continue;
        memcpy((char *)&settings->document + table[i].offset, &value, sizeof value);
        changed |= 1u << i;
    }
    return changed;
}

/* ---- editing the file ---- */

static size_t offset_of(struct slice text, uint32_t line, uint32_t column)
{
    return text_offset_of(text, (struct text_position){line, column});
}

/* Appends `text` with one setting replaced or added. `root` is the parsed `text`. */
static void append_edited(struct buffer *out, struct slice text, const struct value *root,
                          const struct setting *setting, struct slice value)
{
    const struct value *section = value_get(root, setting->section);
    const struct value *old = value_get(section, setting->key);
    size_t at = text.size;

    if (old != NULL) {
        at = offset_of(text, old->line, old->column);
        buffer_printf(out, "%.*s\"%.*s\"", (int)at, text.data, SLICE_ARG(value));
        at += old->text.size + (old->quoted ? 2 : 0);
    } else if (section != NULL && section->first != NULL) {
        const struct value *first = section->first;
        const size_t start = offset_of(text, section->line, section->column);
        at = offset_of(text, first->key_line, first->key_column);
        buffer_printf(out, "%.*s%s: \"%.*s\"", (int)at, text.data, setting->key,
                      SLICE_ARG(value));
        if (slice_starts_with(slice_from(text, start), SLICE("{")))
            buffer_printf(out, ", ");
        else
            buffer_printf(out, "\n%*s", (int)first->key_column - 1, "");
    } else {
        buffer_append_slice(out, text);
        buffer_printf(out, "%s%s: {%s: \"%.*s\"}\n",
                      text.size == 0 || slice_ends_with(text, SLICE("\n")) ? "" : "\n",
                      setting->section, setting->key, SLICE_ARG(value));
    }
    if (at < text.size)
        buffer_append_slice(out, slice_from(text, at));
}

static bool has_value(struct slice text, const struct setting *setting, struct slice value)
{
    struct error ignored = ERROR_NONE;
    struct diagnostics diagnostics;
    struct settings parsed;
    bool has = false;

    diagnostics_init(&diagnostics);
    if (settings_read(SLICE("gwd.yaml"), text, NULL, &parsed, &diagnostics, &ignored) ==
        GW_OK) {
        has = slice_equal(value_of(&parsed, setting), value);
        settings_deinit(&parsed);
    }
    diagnostics_deinit(&diagnostics);
    return has;
}

static bool edit(struct buffer *text, const struct setting *setting, struct slice value)
{
    struct diagnostics diagnostics;
    struct buffer edited;
    struct arena arena;

    arena_init(&arena, 0, 0);
    diagnostics_init(&diagnostics);
    buffer_init(&edited, FILE_MAX);
    const struct value *documents =
        yaml_read(&arena, SLICE("gwd.yaml"), buffer_slice(text), &diagnostics);
    if (documents != NULL)
        append_edited(&edited, buffer_slice(text), documents->first, setting, value);
    const bool is_done = documents != NULL && !edited.failed &&
                         has_value(buffer_slice(&edited), setting, value);
    buffer_deinit(text);
    *text = edited;
    diagnostics_deinit(&diagnostics);
    arena_deinit(&arena);
    return is_done;
}

enum result overrides_save(const char *path, const struct settings *settings,
                           unsigned changed, struct error *err)
{
    struct buffer text;
    struct stat info;

    if (lstat(path, &info) != 0)
        return error_set(err, GW_IO, "read '%s': %s", path, strerror(errno));
    if (!S_ISREG(info.st_mode))
        return error_set(err, GW_INVALID, "'%s' is not a regular file", path);
    buffer_init(&text, 0);
    enum result result = keyfile_read(path, FILE_MAX, &text, err);
    if (result == GW_OK && !text_is_normal_or_crlf(buffer_slice(&text)))
        result = text_normalize(&text, err);
    for (unsigned i = 0; result == GW_OK && i < COUNT; i++)
        if ((changed & 1u << i) != 0 &&
            !edit(&text, &table[i], value_of(settings, &table[i])))
            result = error_set(err, GW_INVALID, "cannot edit %s.%s in '%s'",
                               table[i].section, table[i].key, path);
    if (result == GW_OK)
        result = keyfile_write(path, buffer_slice(&text), info.st_mode & 0777, err);
    buffer_deinit(&text);
    return result;
}
