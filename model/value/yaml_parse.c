/* YAML into the document tree, from libyaml's events.
 *
 * Events are used instead of libyaml's documents, so that depth and alias expansion are
 * limited while the text is read. An alias is a copy of its anchor's node. Types come from
 * the schema, so the standard tags have no effect and other tags are rejected. The tree
 * takes about 130 bytes for each node. */
#include "base/table.h"
#include "model/value/yaml_diagnose.h"

/* What the aliases of one text may expand to. A longer text may have more nodes. */
#define ALIAS_NODES_PER_BYTE 4
#define ALIAS_NODES_MAX      2000000
#define ALIAS_BYTES_MAX      ((size_t)64 << 20)

#define STANDARD_TAG "tag:yaml.org,2002:"

/* The key of a merge entry. Its address distinguishes it from a quoted "<<". */
static const char merge_key[] = "<<";

struct open_node {
    struct value *node;
    struct text_position bracket; /* line 0: block style */
};

struct reader {
    struct arena *arena;
    struct syntax_error *error;
    struct table anchors;
    size_t alias_nodes, alias_nodes_max, alias_bytes;
    struct value *documents;
    struct open_node stack[VALUE_DEPTH_MAX];
    unsigned depth;
    struct value *key; /* of the open map, waiting for its value */
    struct yaml_history history;
};

static struct text_position position_of(const struct value *node)
{
    return (struct text_position){node->line, node->column};
}

static struct value *new_node(struct reader *reader, enum value_type type, yaml_mark_t mark)
{
    struct value *node = value_new(reader->arena, type);

    if (node == NULL) {
        syntax_fail_no_memory(reader->error);
        return NULL;
    }
    node->line = yaml_position(mark).line;
    node->column = yaml_position(mark).column;
    return node;
}

/* Adds a finished or just opened node to its parent. */
static bool attach(struct reader *reader, struct value *node)
{
    if (reader->depth == 0) {
        if (node->type != VALUE_NULL)
            value_append(reader->documents, node);
        return true;
    }
    struct value *parent = reader->stack[reader->depth - 1].node;
    if (parent->type == VALUE_MAP && reader->key == NULL) {
        reader->key = node;
        return node->type == VALUE_SCALAR || node->type == VALUE_NULL ||
               syntax_fail(reader->error, position_of(node), "bad_key",
                           "a key cannot be a list or a map: put text that starts with '[' "
                           "or '{' in quotes, and render templates first");
    }
    if (parent->type == VALUE_MAP) {
        const struct value *key = reader->key;
        const bool is_merge = !key->quoted && slice_equal(key->text, SLICE("<<"));
        node->key = is_merge ? slice_from_string(merge_key) : key->text;
        node->key_line = key->line;
        node->key_column = key->column;
        reader->key = NULL;
    }
    value_append(parent, node);
    return true;
}

static bool check_tag(struct reader *reader, const struct value *node,
                      const yaml_char_t *tag)
{
    static const char *const harmless[] = {"str", "int", "float", "bool",
                                           "map", "seq", "null",  "merge"};
    const struct slice text = slice_from_string((const char *)tag);
    const bool is_standard = slice_starts_with(text, SLICE(STANDARD_TAG));
    const struct slice name = slice_from(text, is_standard ? strlen(STANDARD_TAG) : 0);

    for (size_t i = 0; is_standard && i < sizeof harmless / sizeof *harmless; i++)
        if (slice_equal(name, slice_from_string(harmless[i])))
            return true;
    return tag == NULL ||
           syntax_fail(reader->error, position_of(node), "tag",
                       "unsupported tag '%s%.*s': %s", is_standard ? "!!" : "",
                       SLICE_ARG(slice_sub(name, 0, 80)),
                       slice_equal(name, SLICE("binary"))
                           ? "write a binary body as {base64: ...}"
                           : "put a value that starts with '!' in quotes");
}

static bool add_node(struct reader *reader, struct value *node, const yaml_char_t *tag,
                     const yaml_char_t *anchor)
{
    if (anchor != NULL) {
        const struct slice name =
            arena_copy(reader->arena, slice_from_string((const char *)anchor));
        if (name.data == NULL || !table_put(&reader->anchors, name, node))
            return syntax_fail_no_memory(reader->error);
    }
    return check_tag(reader, node, tag) && attach(reader, node);
}

static bool on_scalar(struct reader *reader, const yaml_event_t *event)
{
    const yaml_scalar_style_t style = event->data.scalar.style;
    const struct slice text = slice_of(event->data.scalar.value, event->data.scalar.length);
    const struct slice tag = slice_from_string((const char *)event->data.scalar.tag);
    struct value *node = new_node(reader, VALUE_SCALAR, event->start_mark);

    if (node == NULL)
        return false;
    node->quoted =
        style != YAML_PLAIN_SCALAR_STYLE || slice_equal(tag, SLICE(STANDARD_TAG "str"));
    if (!node->quoted && (text.size == 0 || slice_equal(text, SLICE("null")) ||
                          slice_equal(text, SLICE("~"))))
        node->type = VALUE_NULL;
    node->text = text.size > 0 ? arena_copy(reader->arena, text) : SLICE("");
    if (node->text.data == NULL)
        return syntax_fail_no_memory(reader->error);
    const char *lookalike = node->quoted ? NULL : syntax_lookalike_in_scalar(text);
    if (lookalike != NULL)
        return syntax_fail(reader->error, position_of(node), "syntax",
                           "%s, or quote the whole value if this is intended", lookalike);
    if ((style == YAML_SINGLE_QUOTED_SCALAR_STYLE ||
         style == YAML_DOUBLE_QUOTED_SCALAR_STYLE) &&
        event->end_mark.line > event->start_mark.line) {
        reader->history.quote_start = position_of(node);
        reader->history.quote_end = yaml_position(event->end_mark);
    }
    return add_node(reader, node, event->data.scalar.tag, event->data.scalar.anchor);
}

/* --- aliases and merge keys ---------------------------------------------------------- */

static bool count_expansion(struct reader *reader, const struct value *node, unsigned depth,
                            struct text_position at)
{
    reader->alias_bytes += node->key.size + node->text.size;
    if (++reader->alias_nodes > reader->alias_nodes_max)
        return syntax_fail(reader->error, at, "too_many_aliases",
                           "aliases expand to more than %zu nodes",
                           reader->alias_nodes_max);
    if (reader->alias_bytes > ALIAS_BYTES_MAX)
        return syntax_fail(reader->error, at, "too_many_aliases",
                           "aliases expand to more than %zu MiB", ALIAS_BYTES_MAX >> 20);
    if (depth == VALUE_DEPTH_MAX && (node->type == VALUE_LIST || node->type == VALUE_MAP))
        return syntax_fail_too_deep(reader->error, at);
    return true;
}

static struct value *expand(struct reader *reader, const struct value *node, unsigned depth,
                            struct text_position at)
{
    if (!count_expansion(reader, node, depth, at))
        return NULL;
    struct value *copy = arena_alloc(reader->arena, sizeof *copy);
    if (copy == NULL) {
        syntax_fail_no_memory(reader->error);
        return NULL;
    }
    *copy = *node;
    copy->first = copy->last = copy->next = NULL;
    copy->count = 0;
    for (const struct value *child = node->first; child != NULL; child = child->next) {
        struct value *child_copy = expand(reader, child, depth + 1, at);
        if (child_copy == NULL)
            return NULL;
        value_append(copy, child_copy);
    }
    return copy;
}

static bool on_alias(struct reader *reader, const yaml_event_t *event)
{
    const char *name = (const char *)event->data.alias.anchor;
    const struct value *target = table_get(&reader->anchors, slice_from_string(name));
    const struct text_position at = yaml_position(event->start_mark);

    if (target == NULL)
        return syntax_fail(reader->error, at, "unknown_alias",
                           "unknown alias '*%.60s': define the anchor earlier in the same "
                           "document, or put a value that starts with '*' in quotes",
                           name);
    for (unsigned i = 0; i < reader->depth; i++)
        if (reader->stack[i].node == target)
            return syntax_fail(reader->error, at, "alias_of_itself",
                               "alias '*%.60s' is inside its own anchor", name);
    struct value *copy = expand(reader, target, reader->depth, at);
    if (copy == NULL)
        return false;
    copy->line = at.line;
    copy->column = at.column;
    return attach(reader, copy);
}

/* Appends the entries from `entry` on whose keys are not in `keys`. */
static bool add_missing(struct reader *reader, struct value *map, struct table *keys,
                        struct value *entry)
{
    for (struct value *next; entry != NULL; entry = next) {
        next = entry->next;
        if (entry->key.data == merge_key || table_get(keys, entry->key) != NULL)
            continue;
        if (!table_put(keys, entry->key, entry))
            return syntax_fail_no_memory(reader->error);
        value_append(map, entry);
    }
    return true;
}

/* The map's own keys win, then those of earlier sources (yaml.org/type/merge.html). */
static bool merge(struct reader *reader, struct value *map, const struct value *entry)
{
    const struct text_position at = {entry->key_line, entry->key_column};
    struct value *own = map->first;
    struct table keys;

    table_init(&keys);
    map->first = map->last = NULL;
    map->count = 0;
    bool ok = add_missing(reader, map, &keys, own);
    const bool is_list = entry->type == VALUE_LIST;
    for (const struct value *source = is_list ? entry->first : entry; ok && source != NULL;
         source = is_list ? source->next : NULL) {
        if (source->type != VALUE_MAP) {
            ok = syntax_fail(reader->error, at, "bad_merge",
                             "the merge key '<<' takes a map or a list of maps, such as "
                             "*base or [*first, *second]");
            break;
        }
        /* The source may have an anchor, so its entries are not moved. */
        const struct value *copy = expand(reader, source, reader->depth, at);
        ok = copy != NULL && add_missing(reader, map, &keys, copy->first);
    }
    table_deinit(&keys);
    return ok;
}

/* --- lists and maps ------------------------------------------------------------------ */

static bool on_open(struct reader *reader, const yaml_event_t *event)
{
    const bool is_list = event->type == YAML_SEQUENCE_START_EVENT;
    struct value *node =
        new_node(reader, is_list ? VALUE_LIST : VALUE_MAP, event->start_mark);

    if (node == NULL)
        return false;
    if (reader->depth == VALUE_DEPTH_MAX)
        return syntax_fail_too_deep(reader->error, position_of(node));
    if (!(is_list ? add_node(reader, node, event->data.sequence_start.tag,
                             event->data.sequence_start.anchor)
                  : add_node(reader, node, event->data.mapping_start.tag,
                             event->data.mapping_start.anchor)))
        return false;
    struct text_position bracket = {0, 0};
    const bool is_flow = is_list
                             ? event->data.sequence_start.style == YAML_FLOW_SEQUENCE_STYLE
                             : event->data.mapping_start.style == YAML_FLOW_MAPPING_STYLE;
    /* The event ends after the bracket. In "[a: b]" the map has no bracket of its own. */
    if (is_flow && event->end_mark.index > event->start_mark.index)
        bracket = (struct text_position){yaml_position(event->end_mark).line,
                                         yaml_position(event->end_mark).column - 1};
    else if (is_flow && reader->depth > 0)
        bracket = reader->stack[reader->depth - 1].bracket;
    reader->stack[reader->depth++] = (struct open_node){node, bracket};
    return true;
}

static bool on_close(struct reader *reader)
{
    struct value *node = reader->stack[--reader->depth].node;

    if (node->type != VALUE_MAP)
        return true;
    if (!syntax_check_keys(reader->error, node))
        return false;
    for (const struct value *entry = node->first; entry != NULL; entry = entry->next)
        if (entry->key.data == merge_key)
            return merge(reader, node, entry);
    return true;
}

static bool on_event(struct reader *reader, const yaml_event_t *event)
{
    switch (event->type) {
    case YAML_SCALAR_EVENT:
        return on_scalar(reader, event);
    case YAML_ALIAS_EVENT:
        return on_alias(reader, event);
    case YAML_SEQUENCE_START_EVENT:
    case YAML_MAPPING_START_EVENT:
        return on_open(reader, event);
    case YAML_SEQUENCE_END_EVENT:
    case YAML_MAPPING_END_EVENT:
        return on_close(reader);
    case YAML_DOCUMENT_START_EVENT: /* an anchor is valid within its document */
        table_deinit(&reader->anchors);
        table_init(&reader->anchors);
        return true;
    default:
        return true;
    }
}

static bool read_events(struct reader *reader, yaml_parser_t *parser, struct slice text)
{
    for (bool is_done = false; !is_done;) {
        yaml_event_t event;
        if (!yaml_parser_parse(parser, &event)) {
            if (reader->depth > 0)
                reader->history.open_bracket = reader->stack[reader->depth - 1].bracket;
            yaml_diagnose(parser, &reader->history, text, reader->error);
            return false;
        }
        const bool ok = on_event(reader, &event);
        is_done = event.type == YAML_STREAM_END_EVENT;
        yaml_event_delete(&event);
        if (!ok)
            return false;
    }
    return true;
}

struct value *yaml_parse(struct arena *arena, struct slice text, struct syntax_error *error)
{
    const size_t nodes = VALUE_ALIAS_NODE_MAX + text.size * ALIAS_NODES_PER_BYTE;
    struct reader reader = {
        .arena = arena,
        .error = error,
        .alias_nodes_max = nodes < ALIAS_NODES_MAX ? nodes : ALIAS_NODES_MAX,
        .documents = value_new(arena, VALUE_LIST),
    };
    yaml_parser_t parser;

    if (reader.documents == NULL || !yaml_parser_initialize(&parser)) {
        syntax_fail_no_memory(error);
        return NULL;
    }
    table_init(&reader.anchors);
    /* libyaml asserts that there is an input, even for no bytes. */
    yaml_parser_set_input_string(
        &parser, (const unsigned char *)(text.data != NULL ? text.data : ""), text.size);
    const bool ok = read_events(&reader, &parser, text);
    table_deinit(&reader.anchors);
    yaml_parser_delete(&parser);
    return ok ? reader.documents : NULL;
}
