/* The CA's key is sealed before it is written to the store, and the join token's secret is
 * stored only as a hash. Key files are readable only by their owner. */
#include "node/setup/new_cluster.h"

#include "model/formats/units.h"
#include "pki/keyfile.h"

#include <stdio.h>

#define PEM_MAX (256u << 10)

void new_cluster_init(struct new_cluster *new_cluster,
                      const struct offline_options *options, struct offline_made *made,
                      uint64_t now_ms)
{
    memset(new_cluster, 0, sizeof *new_cluster);
    memset(made, 0, sizeof *made);
    new_cluster->options = options;
    new_cluster->made = made;
    new_cluster->now_ms = now_ms;
    made->node_id = FOUNDER_ID;
    snprintf(made->name, sizeof made->name, "%.63s", options->name);
    buffer_init(&new_cluster->ca_pem, PEM_MAX);
    buffer_init(&new_cluster->node_pem, PEM_MAX);
    buffer_init(&new_cluster->admin_pem, PEM_MAX);
    buffer_init(&new_cluster->sealed_key, PEM_MAX);
}

void new_cluster_deinit(struct new_cluster *new_cluster)
{
    certificate_free(new_cluster->ca);
    certificate_free(new_cluster->node);
    certificate_free(new_cluster->admin);
    key_free(new_cluster->ca_key);
    key_free(new_cluster->node_key);
    key_free(new_cluster->admin_key);
    buffer_deinit(&new_cluster->ca_pem);
    buffer_deinit(&new_cluster->node_pem);
    buffer_deinit(&new_cluster->admin_pem);
    buffer_deinit(&new_cluster->sealed_key);
    seal_key_wipe(&new_cluster->key);
    token_wipe(&new_cluster->token);
}

static enum result load_ca(struct new_cluster *new_cluster, struct error *err)
{
    const struct offline_options *options = new_cluster->options;
    struct buffer certificate, key;

    buffer_init(&certificate, PEM_MAX);
    buffer_init(&key, PEM_MAX);
    if (keyfile_read(options->ca_certificate, PEM_MAX, &certificate, err) == GW_OK &&
        keyfile_read(options->ca_key, PEM_MAX, &key, err) == GW_OK &&
        certificate_from_pem(buffer_slice(&certificate), &new_cluster->ca, err) == GW_OK &&
        key_from_pem(buffer_slice(&key), &new_cluster->ca_key, err) == GW_OK)
        certificate_check_ca(new_cluster->ca, new_cluster->ca_key, err);
    buffer_deinit(&certificate);
    buffer_wipe(&key);
    return err->code == GW_OK ? GW_OK : error_wrap(err, "--ca-cert, --ca-key");
}

static enum result make_authority(struct new_cluster *new_cluster, struct error *err)
{
    const struct offline_options *options = new_cluster->options;
    struct buffer key_pem;

    if ((options->ca_certificate == NULL) != (options->ca_key == NULL))
        return error_set(err, GW_USAGE, "--ca-cert and --ca-key must be given together");
    if (!new_cluster->has_key)
        seal_key_generate(&new_cluster->key);
    identity_make_cluster_id(new_cluster->made->cluster_id);
    if (options->ca_certificate != NULL) {
        if (load_ca(new_cluster, err) != GW_OK)
            return err->code;
    } else if (key_generate(&new_cluster->ca_key, err) != GW_OK ||
               certificate_make_ca(new_cluster->ca_key, new_cluster->made->cluster_id,
                                   new_cluster->now_ms, &new_cluster->ca, err) != GW_OK) {
        return err->code;
    }
    buffer_init(&key_pem, PEM_MAX);
    if (certificate_to_pem(new_cluster->ca, &new_cluster->ca_pem, err) == GW_OK &&
        key_to_pem(new_cluster->ca_key, &key_pem, err) == GW_OK)
        seal_bytes(&new_cluster->key, SLICE("_ca/1"), buffer_slice(&key_pem),
                   &new_cluster->sealed_key, err);
    buffer_wipe(&key_pem);
    return err->code;
}

static enum result sign(struct new_cluster *new_cluster, const struct identity *subject,
                        const struct certificate_names *names, EVP_PKEY **ret_key,
                        X509 **ret_certificate, struct buffer *pem, struct error *err)
{
    if (key_generate(ret_key, err) != GW_OK ||
        certificate_sign(new_cluster->ca, new_cluster->ca_key, *ret_key, subject, names, 0,
                         new_cluster->now_ms, ret_certificate, err) != GW_OK)
        return err->code;
    return certificate_to_pem(*ret_certificate, pem, err);
}

static enum result make_certificates(struct new_cluster *new_cluster, struct error *err)
{
    struct identity node = {.kind = IDENTITY_NODE, .node_id = FOUNDER_ID};
    struct identity admin = {.kind = IDENTITY_ADMIN, .name = IDENTITY_FOUNDER};
    struct slice items[8];
    const struct certificate_names names = {items,
                                            directory_names(new_cluster->options, items)};

    snprintf(node.cluster_id, sizeof node.cluster_id, "%.32s",
             new_cluster->made->cluster_id);
    snprintf(admin.cluster_id, sizeof admin.cluster_id, "%.32s",
             new_cluster->made->cluster_id);
    if (sign(new_cluster, &node, &names, &new_cluster->node_key, &new_cluster->node,
             &new_cluster->node_pem, err) != GW_OK)
        return err->code;
    return sign(new_cluster, &admin, NULL, &new_cluster->admin_key, &new_cluster->admin,
                &new_cluster->admin_pem, err);
}

enum result new_cluster_make(struct new_cluster *new_cluster, struct error *err)
{
    if (make_authority(new_cluster, err) == GW_OK)
        make_certificates(new_cluster, err);
    return err->code;
}

enum result new_cluster_records(struct new_cluster *new_cluster,
                                struct new_cluster_records *ret_records, struct error *err)
{
    const struct offline_options *options = new_cluster->options;
    uint8_t pin[CERTIFICATE_SHA256_SIZE];

    memset(ret_records, 0, sizeof *ret_records);
    if (options->token_out != NULL) {
        certificate_sha256(new_cluster->ca, pin);
        token_make(&new_cluster->token, pin);
        new_cluster->has_token = true;
        if (!token_add_peer(&new_cluster->token,
                            slice_from_string(directory_peer(options))))
            return error_set(err, GW_INVALID, "--peer is too long");
        token_hash(new_cluster->token.secret, new_cluster->token_hash);
        ret_records->token = (struct token_record){
            .id = slice_from_string(new_cluster->token.id),
            .hash = slice_of(new_cluster->token_hash, sizeof new_cluster->token_hash),
            .role = SLICE("auto"),
            .created_ms = new_cluster->now_ms,
            .expires_ms = new_cluster->now_ms + OFFLINE_TOKEN_TTL_MS,
            .uses_left = OFFLINE_TOKEN_USES};
    }
    ret_records->cluster = (struct cluster_record){
        .id = slice_from_string(new_cluster->made->cluster_id),
        .name =
            slice_from_string(options->cluster != NULL ? options->cluster : "quorumgate"),
        .epoch = 1,
        .created_ms = new_cluster->now_ms};
    ret_records->ca =
        (struct ca_record){.certificate = buffer_slice(&new_cluster->ca_pem),
                           .sealed_key = buffer_slice(&new_cluster->sealed_key)};
    ret_records->founder =
        (struct node_record){.id = FOUNDER_ID,
                             .name = slice_from_string(options->name),
                             .region = slice_from_string(options->region),
                             .zone = slice_from_string(options->zone),
                             .peer = slice_from_string(directory_peer(options)),
                             .admin = slice_from_string(directory_admin(options)),
                             .role = SLICE("auto"),
                             .version = SLICE(OFFLINE_VERSION),
                             .joined_ms = new_cluster->now_ms};
    return GW_OK;
}

/* Appends PEM text as a YAML block scalar under `key`. */
static void append_block(struct buffer *out, const char *key, struct slice pem)
{
    struct slice line;

    buffer_printf(out, "%s: |\n", key);
    while (slice_next(&pem, '\n', &line))
        buffer_printf(out, "  %.*s\n", SLICE_ARG(line));
}

static enum result write_admin(struct new_cluster *new_cluster, struct error *err)
{
    struct buffer out, key;
    char endpoint[600];

    host_port_outside(slice_from_string(directory_admin(new_cluster->options)),
                      slice_from_string(directory_peer(new_cluster->options)), endpoint,
                      sizeof endpoint);
    buffer_init(&out, PEM_MAX);
    buffer_init(&key, PEM_MAX);
    if (key_to_pem(new_cluster->admin_key, &key, err) == GW_OK) {
        buffer_printf(&out, "clusterId: \"%s\"\nendpoints: [\"https://%s\"]\n",
                      new_cluster->made->cluster_id, endpoint);
        append_block(&out, "ca", buffer_slice(&new_cluster->ca_pem));
        append_block(&out, "certificate", buffer_slice(&new_cluster->admin_pem));
        append_block(&out, "key", buffer_slice(&key));
        directory_write(new_cluster->options, "admin.yaml", buffer_slice(&out), 0600, err);
    }
    buffer_wipe(&key);
    buffer_wipe(&out);
    return err->code;
}

static enum result write_files(struct new_cluster *new_cluster, struct error *err)
{
    const struct offline_options *options = new_cluster->options;
    char path[DIRECTORY_PATH];

    if (seal_key_write(directory_path(options, "cluster.key", path), &new_cluster->key,
                       err) != GW_OK ||
        directory_write_ca(options, buffer_slice(&new_cluster->ca_pem), err) != GW_OK ||
        directory_write(options, "node.pem", buffer_slice(&new_cluster->node_pem), 0644,
                        err) != GW_OK ||
        directory_write_key(options, "node.key", new_cluster->node_key, err) != GW_OK ||
        write_admin(new_cluster, err) != GW_OK)
        return err->code;
    return directory_write_settings(options, err);
}

static enum result write_token(struct new_cluster *new_cluster, struct error *err)
{
    struct buffer text;

    if (!new_cluster->has_token)
        return GW_OK;
    buffer_init(&text, 65536);
    if (token_format(&new_cluster->token, &text, err) == GW_OK) {
        buffer_append_byte(&text, '\n');
        keyfile_write(new_cluster->options->token_out, buffer_slice(&text), 0600, err);
    }
    buffer_wipe(&text);
    return err->code;
}

enum result new_cluster_write(struct new_cluster *new_cluster, struct error *err)
{
    if (write_files(new_cluster, err) == GW_OK && write_token(new_cluster, err) == GW_OK)
        directory_write_identity(new_cluster->options, new_cluster->made, err);
    return err->code;
}

void new_cluster_remove_half(const struct offline_options *options)
{
    char path[DIRECTORY_PATH];

    remove(directory_path(options, "data.mdb", path));
    remove(directory_path(options, "lock.mdb", path));
}
