/* All tokens are compared by hash, each in constant time. The duration reveals the
 * number of tokens, but nothing about their values. There are few Admins, so a scan is
 * enough. */
#include "node/control/core/rbac.h"

#include "base/time.h"
#include "model/formats/endpoint_address.h"
#include "node/control/util/secrets.h"
#include "node/policy/cidr_set.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <stdio.h>

/* Returns NULL if the Admin has no valid token with that hash. */
static const struct admin_token *token_of(const struct admin_spec *spec,
                                          const uint8_t *hash, uint64_t wall_ms)
{
    const struct admin_token *found = NULL;

    for (size_t i = 0; i < spec->tokens.count; i++) {
        uint8_t stored[SHA256_DIGEST_LENGTH];
        bool is_same =
            slice_from_hex(spec->tokens.items[i].sha256, stored, sizeof stored) &&
            CRYPTO_memcmp(stored, hash, sizeof stored) == 0;
        if (is_same && admin_token_is_good(&spec->tokens.items[i], wall_ms))
            found = &spec->tokens.items[i];
    }
    return found;
}

static const struct resource *find_token(const struct catalog *catalog, struct slice token,
                                         uint64_t wall_ms,
                                         const struct admin_token **ret_token)
{
    const struct resource *resource, *found = NULL;
    uint8_t hash[SHA256_DIGEST_LENGTH];

    if (catalog == NULL || token.size == 0)
        return NULL;
    SHA256((const unsigned char *)token.data, token.size, hash);
    catalog_each(catalog, KIND_ADMIN, resource)
    {
        const struct admin_token *match = token_of(resource->admin, hash, wall_ms);
        if (match != NULL) {
            found = resource;
            *ret_token = match;
        }
    }
    return found;
}

/* Returns "ann" for gw://CLUSTER/admin/ann. Empty if the certificate names no Admin. */
static struct slice given_name(const struct admin_client *admin_client)
{
    return admin_client->identity != NULL && admin_client->identity->kind == IDENTITY_ADMIN
               ? slice_from_string(admin_client->identity->name)
               : SLICE("");
}

static const struct resource *find_certificate(const struct catalog *catalog,
                                               const struct admin_client *admin_client)
{
    const struct resource *resource;
    struct slice name = given_name(admin_client);

    if (catalog == NULL || admin_client->subject.size == 0 ||
        (admin_client->identity != NULL && admin_client->identity->kind == IDENTITY_NODE))
        return NULL;
    catalog_each(catalog, KIND_ADMIN, resource)
    {
        for (size_t i = 0; i < resource->admin->certificates.count; i++) {
            struct slice listed = resource->admin->certificates.items[i];
            if (slice_equal(listed, admin_client->subject) ||
                (name.size > 0 && slice_equal(listed, name)))
                return resource;
        }
    }
    return NULL;
}

bool rbac_may_come_from(const struct admin_spec *spec, const struct address *address)
{
    struct arena arena;

    if (spec->sources.count == 0)
        return true;
    arena_init(&arena, 0, 0);
    const struct cidr_set *set =
        cidr_set_build(&arena, spec->sources.items, spec->sources.count);
    bool is_in =
        set != NULL && address != NULL && cidr_set_has_sockaddr(set, &address->any);
    arena_deinit(&arena);
    return is_in;
}

static uint32_t kinds_of(const struct admin_spec *spec)
{
    uint32_t kinds = 0;

    for (size_t i = 0; i < spec->kinds.count; i++) {
        enum kind kind = kind_by_name(spec->kinds.items[i]);
        kinds |= kind == KIND_NONE ? 0 : 1u << kind;
    }
    return spec->kinds.count == 0 ? RBAC_ALL_KINDS : kinds;
}

/* `token` is NULL if the client authenticated with a certificate. */
static enum result grant(const struct resource *resource,
                         const struct admin_client *admin_client,
                         const struct admin_token *token, struct rbac *ret_rights,
                         struct error *err)
{
    if (!rbac_may_come_from(resource->admin, admin_client->address))
        return error_set(err, GW_FORBIDDEN,
                         "Admin/%.*s may not connect from this address: see its sources",
                         SLICE_ARG(resource->name));
    *ret_rights = (struct rbac){.role = (enum admin_role)resource->admin->role,
                                .kinds = kinds_of(resource->admin)};
    if (token != NULL) {
        snprintf(ret_rights->token_id, sizeof ret_rights->token_id, "%.*s",
                 SLICE_ARG(token->id));
        if (token->expires.size > 0)
            time_parse(token->expires, &ret_rights->expires_ms);
    }
    snprintf(ret_rights->actor, sizeof ret_rights->actor, "admin:%.*s",
             SLICE_ARG(resource->name));
    return GW_OK;
}

enum result rbac_find(const struct catalog *catalog,
                      const struct admin_client *admin_client, uint64_t wall_ms,
                      struct rbac *ret_rights, struct error *err)
{
    struct slice name = given_name(admin_client);

    if (admin_client->is_local) {
        *ret_rights = (struct rbac){ADMIN_ADMIN, RBAC_ALL_KINDS, "socket"};
        return GW_OK;
    }
    if (admin_client->token.data != NULL) {
        const struct admin_token *token = NULL;
        const struct resource *owner =
            find_token(catalog, admin_client->token, wall_ms, &token);
        if (owner != NULL)
            return grant(owner, admin_client, token, ret_rights, err);
        return error_set(err, GW_UNAUTHORISED,
                         "the token is unknown or has expired: gwctl admins rotate NAME");
    }
    const struct resource *owner = find_certificate(catalog, admin_client);
    if (owner != NULL)
        return grant(owner, admin_client, NULL, ret_rights, err);
    if (name.size == 0)
        return error_set(err, GW_UNAUTHORISED,
                         "a token or a client certificate of an admin of this cluster is "
                         "needed: gwctl context import D/admin.yaml");
    if (!slice_equal(name, SLICE(IDENTITY_FOUNDER)) ||
        (catalog != NULL && catalog_get(catalog, KIND_ADMIN, name) != NULL))
        return error_set(err, GW_UNAUTHORISED,
                         "Admin/%.*s does not list this certificate: it is no longer valid",
                         SLICE_ARG(name));
    *ret_rights = (struct rbac){ADMIN_ADMIN, RBAC_ALL_KINDS, ""};
    snprintf(ret_rights->actor, sizeof ret_rights->actor, "admin:%.*s", SLICE_ARG(name));
    return GW_OK;
}

bool rbac_read_bearer(struct slice header, struct slice *ret_token)
{
    const struct slice scheme = SLICE("Bearer ");

    if (header.size < scheme.size ||
        !slice_equal_nocase(slice_sub(header, 0, scheme.size), scheme))
        return false;
    *ret_token = slice_trim(slice_from(header, scheme.size));
    return true;
}

struct slice rbac_operator_name(const struct rbac *rights)
{
    const struct slice prefix = SLICE("admin:");

    if (rights == NULL || rights->role == ADMIN_ADMIN)
        return SLICE("");
    const struct slice actor = slice_from_string(rights->actor);
    return slice_starts_with(actor, prefix) ? slice_from(actor, prefix.size) : actor;
}

bool rbac_may_write(const struct rbac *rights, enum kind kind, struct error *err)
{
    if (kind == KIND_ADMIN && rights->role < ADMIN_ADMIN)
        error_set(err, GW_FORBIDDEN,
                  "an %s may not write Admins: that requires the role admin",
                  admin_role_name(rights->role));
    else if (rights->role < ADMIN_OPERATOR)
        error_set(err, GW_FORBIDDEN,
                  "a viewer may not write: that requires the role operator");
    else if ((rights->kinds >> kind & 1) == 0)
        error_set(err, GW_FORBIDDEN, "you may not write a %s: see the kinds of your Admin",
                  kind_name(kind));
    else
        return true;
    return false;
}

static struct slice log_file_of(const struct resource *resource)
{
    return resource != NULL && resource->kind == KIND_CLUSTER
               ? resource->cluster->telemetry.access_log.file
               : SLICE("");
}

static bool has_address(const struct resource *resource, struct slice address)
{
    for (size_t i = 0; resource != NULL && i < resource->service->endpoints.count; i++)
        if (slice_equal(resource->service->endpoints.items[i].address, address))
            return true;
    return false;
}

/* A UNIX socket often grants whatever its file permissions allow, as docker.sock does. */
static bool check_new_sockets(const struct resource *old, const struct resource *resource,
                              struct error *err)
{
    if (resource->kind != KIND_SERVICE)
        return true;
    for (size_t i = 0; i < resource->service->endpoints.count; i++) {
        const struct slice address = resource->service->endpoints.items[i].address;
        if (endpoint_address_is_unix(address) && !has_address(old, address)) {
            error_set(err, GW_FORBIDDEN,
                      "an operator may not add the UNIX socket '%.*s' to a Service: that "
                      "requires the role admin",
                      SLICE_ARG(address));
            return false;
        }
    }
    return true;
}

bool rbac_may_name_files(const struct rbac *rights, const struct resource *old,
                         const struct resource *resource, struct error *err)
{
    if (rights->role == ADMIN_ADMIN || resource == NULL)
        return true;
    if (!check_new_sockets(old, resource, err))
        return false;
    struct slice file = log_file_of(resource);
    if (file.size == 0 || slice_equal(file, log_file_of(old)))
        file = secrets_newly_sent_file(old, resource);
    if (file.size > 0)
        error_set(err, GW_FORBIDDEN,
                  "an operator may not have nodes write or send '%.*s': that requires the "
                  "role admin",
                  SLICE_ARG(file));
    return file.size == 0;
}

static size_t count_usable(const struct catalog *catalog, uint64_t wall_ms)
{
    const struct resource *resource;
    size_t count = 0;

    catalog_each(catalog, KIND_ADMIN, resource)
    {
        count += admin_is_usable(resource->admin, wall_ms);
    }
    return count;
}

enum result rbac_check_last(const struct catalog *before, const struct catalog *after,
                            uint64_t wall_ms, struct error *err)
{
    const struct slice founder = SLICE(IDENTITY_FOUNDER);
    bool is_founder_shut_out = catalog_get(before, KIND_ADMIN, founder) == NULL &&
                               catalog_get(after, KIND_ADMIN, founder) != NULL;

    if (catalog_get(before, KIND_ADMIN, founder) != NULL &&
        catalog_get(after, KIND_ADMIN, founder) == NULL)
        return error_set(
            err, GW_CONFLICT,
            "deleting Admin/%s would make the founder's certificate valid again; "
            "next: keep it without credentials: gwctl admins revoke %s",
            IDENTITY_FOUNDER, IDENTITY_FOUNDER);
    if (count_usable(after, wall_ms) > 0 ||
        (count_usable(before, wall_ms) == 0 && !is_founder_shut_out))
        return GW_OK;
    return error_set(err, GW_CONFLICT,
                     "the change would leave no Admin with the role admin and a valid "
                     "credential; next: gwctl admins create NAME --role admin");
}
