/* A key is something that a request must have to match a route: a literal at the start of
 * the path or inside it, a header value or a query value. A route may have several keys. It
 * is listed under the one with the fewest routes so far, which is the one that tells it
 * apart. Keys ignore case and are cut at a fixed size; that only selects more routes.
 *
 * Checking a header condition has a side effect: it records that the request has that
 * header in another spelling (match_state.h). The index counts the spellings of each name,
 * and selects all routes for such a request. It does the same for a request that has more
 * keys than a cursor holds. */
#include "node/runtime_config/router/route_index.h"

#include "node/runtime_config/router/radix.h"
#include "node/runtime_config/router/regex_literals.h"

#define KEY_BYTES 256u
#define KEYS_MAX  16u

/* The first byte of a key in INDEX_FIELDS. */
enum {
    KEY_HEADER = 'h',   /* name=value */
    KEY_QUERY = 'q',    /* name=value, decoded */
    KEY_SPELLING = 's', /* counts the conditions with this header name */
    KEY_CGI_NAME = 'c', /* counts them over all spellings (fields_same_cgi_name) */
};

struct key {
    enum index_tree tree;
    size_t size;
    char text[KEY_BYTES];
};

struct keys {
    struct key items[KEYS_MAX];
    size_t count;
};

static struct slice key_slice(const struct key *key)
{
    return slice_of(key->text, key->size);
}

static void key_append(struct key *key, struct slice text)
{
    const size_t size =
        text.size < KEY_BYTES - key->size ? text.size : KEY_BYTES - key->size;

    if (size > 0)
        memcpy(key->text + key->size, text.data, size);
    key->size += size;
}

static void key_start(struct key *key, char type, struct slice name)
{
    key->tree = INDEX_FIELDS;
    key->text[0] = type;
    key->size = 1;
    key_append(key, name);
    for (size_t i = 1; type != KEY_QUERY && i < key->size; i++) {
        const char byte = regex_literals_fold(key->text[i]);
        const bool is_kept = type != KEY_CGI_NAME || (byte >= 'a' && byte <= 'z') ||
                             (byte >= '0' && byte <= '9');
        key->text[i] = is_kept ? byte : '-';
    }
}

static void key_of_field(struct key *key, char type, struct slice name, struct slice value)
{
    key_start(key, type, name);
    key_append(key, SLICE("="));
    key_append(key, value);
}

/* --- changing --- */

/* False: a regex among the conditions may reach a limit. No later key may then skip it. */
static bool add_condition_keys(struct keys *keys, char type,
                               const struct condition *conditions, uint32_t count)
{
    struct regex_literals literals;

    for (uint32_t i = 0; i < count; i++) {
        const struct condition *condition = &conditions[i];
        if (condition->type == CONDITION_REGEX) {
            regex_literals_find(pattern_text(condition->pattern), &literals);
            if (!literals.is_simple)
                return false;
        } else if (condition->type == CONDITION_EXACT && keys->count < KEYS_MAX) {
            key_of_field(&keys->items[keys->count++], type, condition->name,
                         condition->text);
        }
    }
    return true;
}

/* In the order in which the search checks them. */
static void find_keys(const struct router_route *route, struct keys *keys)
{
    const struct conditions_of_route *conditions = &route->details->conditions;
    struct regex_literals literals;

    keys->count = 0;
    if (route->path_type == ROUTE_PATH_REGEX) {
        regex_literals_find(pattern_text(route->pattern), &literals);
        for (size_t i = 0; i < literals.count; i++) {
            const struct regex_literal *literal = &literals.items[i];
            struct key *key = &keys->items[keys->count++];
            key->tree = literal->is_at_start ? INDEX_PATH_STARTS : INDEX_PATH_INFIXES;
            key->size = 0;
            key_append(key, slice_of(literal->text, literal->size));
        }
        if (!literals.is_simple)
            return;
    }
    if (add_condition_keys(keys, KEY_HEADER, conditions->headers, conditions->header_count))
        add_condition_keys(keys, KEY_QUERY, conditions->query, conditions->query_count);
}

static uint32_t count_of(const struct route_index *index, const struct key *key)
{
    const struct radix_node *node = radix_find(index->trees[key->tree], key_slice(key));

    return node == NULL ? 0 : node->count;
}

static const struct candidate_list *routes_of(const struct route_index *index,
                                              const struct key *key)
{
    const struct radix_node *node = radix_find(index->trees[key->tree], key_slice(key));

    return node == NULL ? NULL : node->values[KEY_ROUTES];
}

/* With a NULL `candidate`, only the count changes. */
static bool change_key(struct route_index *index, const struct key *key,
                       const struct candidate *candidate, bool is_added)
{
    struct radix_node *node = radix_edit(&index->trees[key->tree], key_slice(key));

    if (node == NULL)
        return false;
    struct candidate_list *list = node->values[KEY_ROUTES];
    if (candidate != NULL && !candidate_list_change(&list, candidate, is_added))
        return false;
    node->values[KEY_ROUTES] = list;
    node->count = is_added ? node->count + 1 : node->count - 1;
    if (!is_added)
        radix_prune(&index->trees[key->tree], key_slice(key));
    return true;
}

static bool count_header_names(struct route_index *index, const struct router_route *route,
                               bool is_added)
{
    struct key spelling, cgi_name;

    for (uint32_t i = 0; i < route->details->conditions.header_count; i++) {
        const struct slice name = route->details->conditions.headers[i].name;
        index->header_sizes |= UINT64_C(1) << name.size % 64;
        key_start(&spelling, KEY_SPELLING, name);
        key_start(&cgi_name, KEY_CGI_NAME, name);
        if (!change_key(index, &spelling, NULL, is_added) ||
            !change_key(index, &cgi_name, NULL, is_added))
            return false;
    }
    return true;
}

bool route_index_change(struct route_index *index, const struct candidate *candidate,
                        bool is_added)
{
    const struct key *chosen = NULL;
    struct keys keys;

    find_keys(candidate->route, &keys);
    for (size_t i = 0; i < keys.count; i++) {
        const struct key *key = &keys.items[i];
        if (is_added ? chosen == NULL || count_of(index, key) < count_of(index, chosen)
                     : candidate_list_has(routes_of(index, key), candidate))
            chosen = key;
    }
    index->has_query_keys |= candidate->route->details->conditions.query_count > 0;
    return candidate_list_change(&index->all, candidate, is_added) &&
           count_header_names(index, candidate->route, is_added) &&
           (chosen == NULL ? candidate_list_change(&index->unkeyed, candidate, is_added)
                           : change_key(index, chosen, candidate, is_added));
}

/* --- selecting; a function returns false if all routes must be selected --- */

static bool select_list(struct route_cursor *cursor, const struct candidate_list *list)
{
    if (list == NULL)
        return true;
    for (uint32_t i = 0; i < cursor->count; i++)
        if (cursor->positions[i].list == list)
            return true;
    if (cursor->count == ROUTE_CURSOR_LISTS)
        return false;
    const struct candidate_list *leaf = candidate_list_next_leaf(list, NULL);
    cursor->positions[cursor->count++] =
        (struct list_position){list, leaf->items, leaf->items + leaf->count};
    return true;
}

/* Selects the routes of each literal that `text` starts with. */
static bool select_literals(struct route_cursor *cursor, const struct radix_node *node,
                            struct slice text)
{
    for (size_t at = 0; node != NULL && node->label_size <= text.size - at;) {
        for (size_t i = 0; i < node->label_size; i++)
            if (node->text[i] != regex_literals_fold(text.data[at++]))
                return true;
        if (!select_list(cursor, node->values[KEY_ROUTES]))
            return false;
        node =
            at < text.size ? radix_child(node, regex_literals_fold(text.data[at++])) : NULL;
    }
    return true;
}

static bool select_by_path(struct route_cursor *cursor, const struct route_index *index,
                           struct slice path)
{
    const struct radix_node *infixes = index->trees[INDEX_PATH_INFIXES];

    for (size_t at = 0; infixes != NULL && at < path.size; at++)
        if (!select_literals(cursor, infixes, slice_from(path, at)))
            return false;
    return select_literals(cursor, index->trees[INDEX_PATH_STARTS], path);
}

static bool select_by_headers(struct route_cursor *cursor, const struct route_index *index,
                              const struct http_message *message)
{
    struct key key;

    for (size_t i = 0; i < message->header_count; i++) {
        const struct http_header *header = &message->headers[i];
        if ((index->header_sizes >> header->name.size % 64 & 1) == 0)
            continue;
        key_start(&key, KEY_CGI_NAME, header->name);
        const uint32_t count = count_of(index, &key);
        if (count == 0)
            continue;
        key_start(&key, KEY_SPELLING, header->name);
        if (key.size == KEY_BYTES || count_of(index, &key) != count)
            return false;
        key_of_field(&key, KEY_HEADER, header->name, header->value);
        if (!select_list(cursor, routes_of(index, &key)))
            return false;
    }
    return true;
}

static bool select_by_query(struct route_cursor *cursor, const struct route_index *index,
                            struct slice query)
{
    char name[KEY_BYTES], value[KEY_BYTES];
    struct slice encoded_name, encoded_value;
    struct key key;

    while (conditions_next_parameter(&query, &encoded_name, &encoded_value)) {
        key_of_field(&key, KEY_QUERY, conditions_decode(encoded_name, name, sizeof name),
                     conditions_decode(encoded_value, value, sizeof value));
        if (!select_list(cursor, routes_of(index, &key)))
            return false;
    }
    return true;
}

void route_cursor_init(struct route_cursor *cursor, const struct candidate_list *list)
{
    cursor->count = 0;
    select_list(cursor, list);
}

void route_index_select(const struct route_index *index, const struct route_query *query,
                        struct route_cursor *ret_cursor)
{
    route_cursor_init(ret_cursor, index->unkeyed);
    if (!select_by_path(ret_cursor, index, query->path) ||
        (query->message != NULL && !select_by_headers(ret_cursor, index, query->message)) ||
        (index->has_query_keys && !select_by_query(ret_cursor, index, query->query)))
        route_cursor_init(ret_cursor, index->all);
}

const struct candidate *route_cursor_next(struct route_cursor *cursor)
{
    struct list_position *first = cursor->positions;

    if (cursor->count == 0)
        return NULL;
    for (uint32_t i = 1; i < cursor->count; i++)
        if (candidate_compare(cursor->positions[i].at, first->at) < 0)
            first = &cursor->positions[i];
    const struct candidate *candidate = first->at++;
    if (first->at < first->end)
        return candidate;
    const struct candidate_list *leaf = candidate_list_next_leaf(first->list, candidate);
    if (leaf != NULL)
        *first =
            (struct list_position){first->list, leaf->items, leaf->items + leaf->count};
    else
        *first = cursor->positions[--cursor->count];
    return candidate;
}
