/* The fields of Admin. Only hashes of tokens are stored, so the Raft log and backups
 * reveal no credentials. */
#include "model/kinds/kind_admin.h"

#include "base/time.h"
#include "model/kinds/kind_type.h"
#include "model/schema/schema_macros.h"

static const char *const roles[] = {"viewer", "operator", "admin", NULL};

static bool is_sha256(struct slice text)
{
    char bytes[32];

    return slice_from_hex(text, bytes, sizeof bytes);
}

static bool is_kind(struct slice text)
{
    return kind_by_name(text) != KIND_NONE;
}

static const struct field token_fields[] = {
    STRING(1, struct admin_token, id, "id", .required = true,
           .help = "Identifies this token among the Admin's tokens, and in the log."),
    STRING(2, struct admin_token, sha256, "sha256", .required = true, .check = is_sha256,
           .expected = "64 hex digits: printf %s TOKEN | sha256sum",
           .help = "SHA-256 of the token, in hex."),
    TIME(3, struct admin_token, expires, "expires", .empty = EMPTY_NOT_NULL,
         .help = "Time at which the token expires."),
    END,
};
SCHEMA(token_schema, struct admin_token, "token", .noun = "token", .fields = token_fields);

static const struct field fields[] = {
    CHOICE(1, struct admin_spec, role, "role", .initial = "viewer", .values = roles,
           .help = "viewer can read. operator can also write resources, breakers, health, "
                   "bans, regions and drills. admin can also manage members, Admins, keys "
                   "and snapshots."),
    STRUCT_LIST(2, struct admin_spec, tokens, "tokens", token_schema,
                .help = "Bearer tokens, sent as `authorization: Bearer TOKEN`. `gwctl "
                        "admins` creates them."),
    LIST(STRING, 3, struct admin_spec, certificates, "certificates",
         .empty = EMPTY_NOT_NULL,
         .help = "Subjects of client certificates, signed by the cluster's CA, that "
                 "authenticate this Admin."),
    LIST(CIDR, 4, struct admin_spec, sources, "sources", .empty = EMPTY_REJECTED,
         .help = "Client addresses that may use this Admin; default: any."),
    LIST(STRING, 5, struct admin_spec, kinds, "kinds", .check = is_kind,
         .empty = EMPTY_REJECTED, .expected = "a resource kind, such as Route",
         .help = "Kinds that this Admin may write; default: all that its role allows."),
    END,
};

PUBLIC_SCHEMA(admin_schema, struct admin_spec, "Admin", .fields = fields,
              .help = "A user of the admin API, with a role. Its name appears in the "
                      "history and in events.");

const char *admin_role_name(enum admin_role role)
{
    return roles[role];
}

bool admin_token_is_good(const struct admin_token *token, uint64_t wall_ms)
{
    uint64_t until_ms;

    return token->expires.size == 0 ||
           (time_parse(token->expires, &until_ms) && wall_ms < until_ms);
}

bool admin_is_usable(const struct admin_spec *spec, uint64_t wall_ms)
{
    bool has_any = spec->certificates.count > 0;

    for (size_t i = 0; i < spec->tokens.count; i++)
        has_any |= admin_token_is_good(&spec->tokens.items[i], wall_ms);
    return has_any && spec->role == ADMIN_ADMIN;
}

KIND_TYPE(admin, 5, KIND_WITHOUT_SECRETS, .summarize = NULL);
