/* The msgpack encoding of a forwarded admin request and of its response. */
#include "node/control/core/request_internal.h"

#include "base/unpack.h"

#define HEAD_FIELD_MAX 4096

/* Packs the client's rights, for the leader to enforce: its role ("operator"), its
 * kinds ("route service") and its address. */
static void pack_rights(struct buffer *out, const struct request *request)
{
    struct buffer kinds;

    buffer_init(&kinds, 1024);
    for (int kind = 0; kind < KIND_COUNT; kind++)
        if ((request->rights.kinds >> kind & 1) != 0)
            buffer_printf(&kinds, "%s%s", kinds.size == 0 ? "" : " ",
                          kind_key((enum kind)kind));
    pack_text(out, slice_from_string(admin_role_name(request->rights.role)));
    pack_text(out, buffer_slice(&kinds));
    pack_text(out, request->source);
    buffer_deinit(&kinds);
}

static bool read_rights(struct unpack_reader *reader, struct request *request)
{
    struct rbac *rights = &request->rights;
    struct slice role, kinds, word;

    if (!unpack_read_string(reader, &role) || !unpack_read_string(reader, &kinds) ||
        !unpack_read_string(reader, &request->source))
        return false;
    rights->role = slice_equal(role, SLICE("admin"))      ? ADMIN_ADMIN
                   : slice_equal(role, SLICE("operator")) ? ADMIN_OPERATOR
                                                          : ADMIN_VIEWER;
    rights->kinds = 0;
    while (slice_next(&kinds, ' ', &word)) {
        enum kind kind = kind_by_name(word);
        rights->kinds |= kind == KIND_NONE ? 0 : 1u << kind;
    }
    return true;
}

void request_encode(const struct request *request, struct buffer *out)
{
    buffer_append_byte(out, PEER_RPC_ADMIN_REQUEST);
    pack_array(out, 13); /* nodes of stored format 6 read the first 12 */
    pack_text(out, request->method);
    pack_text(out, request->path);
    pack_text(out, request->query);
    pack_text(out, request->if_match);
    pack_text(out, request->if_none_match);
    pack_text(out, request->idempotency_key);
    pack_text(out, request->content_type);
    pack_text(out, request->actor);
    pack_bytes(out, request->body);
    pack_rights(out, request);
    pack_u64(out, request->is_from_format_6_gwctl);
}

bool request_decode(struct request *request, struct slice payload)
{
    struct slice *const fields[] = {
        &request->method,       &request->path,          &request->query,
        &request->if_match,     &request->if_none_match, &request->idempotency_key,
        &request->content_type, &request->actor,         &request->body};
    struct unpack_reader reader;
    uint64_t is_from_format_6_gwctl = 0;
    size_t count;

    unpack_reader_init(&reader, slice_from(payload, 1));
    if (!unpack_read_array(&reader, &count) || count < 9)
        return false;
    for (size_t i = 0; i < 9; i++) {
        if (!unpack_read_string(&reader, fields[i]) ||
            (i < 8 && fields[i]->size > HEAD_FIELD_MAX))
            return false;
    }
    /* Nodes older than stored format 5 have only one admin role and send no rights.
     * From format 5 on, no such node is a member, so a request without rights gets
     * none. */
    const uint64_t format = request->control->nodes.format;
    if (count == 9 && format != 0 && format < 5)
        request->rights = (struct rbac){ADMIN_ADMIN, RBAC_ALL_KINDS, ""};
    else if (count < 12 || !read_rights(&reader, request))
        return false;
    if (count > 12 && !unpack_read_u64(&reader, &is_from_format_6_gwctl))
        return false;
    request->is_from_format_6_gwctl = is_from_format_6_gwctl != 0;
    return request->body.size <= CONTROL_BODY_MAX;
}

void request_response_encode(struct buffer *out, unsigned status, const char *etag,
                             uint64_t revision, struct slice laggards, struct slice body)
{
    pack_array(out, 5);
    pack_u64(out, status);
    pack_text(out, slice_from_string(etag));
    pack_u64(out, revision);
    pack_bytes(out, body);
    pack_text(out, laggards);
}

bool request_response_decode(struct slice payload, struct request_response *ret_response)
{
    struct request_response response = {0};
    struct unpack_reader reader;
    size_t count;

    unpack_reader_init(&reader, payload);
    if (!unpack_read_array(&reader, &count) || count < 4 ||
        !unpack_read_u64(&reader, &response.status) ||
        !unpack_read_string(&reader, &response.etag) ||
        !unpack_read_u64(&reader, &response.revision) ||
        !unpack_read_string(&reader, &response.body) ||
        (count > 4 && !unpack_read_string(&reader, &response.laggards)) ||
        (response.status != 0 && (response.status < 200 || response.status > 599)))
        return false;
    *ret_response = response;
    return true;
}
