/* Which Certificate a client is shown: from the objects to a handshake in memory. */
#include "node/control/publish/tls_contexts.h"

#include "base/time.h"
#include "net/tls/tls_server.h"
#include "node/control/util/internal_ca.h"
#include "pki/certificate.h"
#include "pki/key.h"
#include "tests/unit/node/object.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

static struct catalog catalog;
static struct tls_contexts maker;
static struct error err;
static X509 *made[2];

static int begin(void **state)
{
    (void)state;
    catalog_init(&catalog);
    tls_contexts_init(&maker);
    return 0;
}

static int end(void **state)
{
    (void)state;
    tls_contexts_deinit(&maker);
    catalog_deinit(&catalog);
    certificate_free(made[0]);
    certificate_free(made[1]);
    return 0;
}

/* `{inline: "…"}`; takes the PEM. */
static void append_inline(struct buffer *text, struct buffer *pem)
{
    struct slice rest = buffer_slice(pem), line;

    buffer_printf(text, "{inline: \"");
    while (slice_next(&rest, '\n', &line))
        buffer_printf(text, "%.*s\\n", SLICE_ARG(line));
    buffer_printf(text, "\"}");
    buffer_deinit(pem);
}

/* Certificate cN, with a key of its own, made for two names. */
static void put_certificate(unsigned n, const char *one, const char *two, const char *more)
{
    struct slice names[] = {slice_from_string(one), slice_from_string(two)};
    struct buffer text, pem;
    EVP_PKEY *key;

    assert_int_equal(key_generate(&key, &err), GW_OK);
    assert_int_equal(certificate_self_signed(key, &(struct certificate_names){names, 2}, 30,
                                             time_wall_ms(), &made[n], &err),
                     GW_OK);
    buffer_init(&text, 0);
    buffer_printf(&text, GW "kind: Certificate\nmetadata: {name: c%u}\nspec: {chain: ", n);
    buffer_init(&pem, 0);
    assert_int_equal(certificate_to_pem(made[n], &pem, &err), GW_OK);
    append_inline(&text, &pem);
    buffer_printf(&text, ", key: ");
    buffer_init(&pem, 0);
    assert_int_equal(key_to_pem(key, &pem, &err), GW_OK);
    append_inline(&text, &pem);
    buffer_printf(&text, ", %s}\n", more);
    buffer_append_byte(&text, '\0');
    put_object(&catalog, text.data);
    buffer_deinit(&text);
    key_free(key);
}

/* Of a Listener with both: the one that a handshake for the name proves; -1: none. */
static int shown_for(const char *host)
{
    struct tls_server *serve = NULL;
    char name[64];
    BIO *one, *two;
    int shown = -1;

    put_object(&catalog, GW "kind: Listener\nmetadata: {name: l}\n"
                            "spec: {bind: ':8443', tls: {certificates: [c0, c1]}}\n");
    tls_contexts_begin(&maker, &(struct secret_keys){0});
    if (maker.hooks.serve(maker.hooks.owner, &catalog, catalog_any(&catalog, KIND_LISTENER),
                          &serve, &err) != GW_OK)
        return -1;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *client = SSL_new(context), *server = tls_server_session(serve);
    snprintf(name, sizeof name, "%s", host);
    SSL_set_tlsext_host_name(client, name);
    SSL_set_connect_state(client);
    BIO_new_bio_pair(&one, 0, &two, 0);
    SSL_set_bio(client, one, one);
    SSL_set_bio(server, two, two);
    for (int i = 0; i < 20 && SSL_do_handshake(client) != 1; i++)
        SSL_do_handshake(server);
    for (int i = 0; i < 2 && SSL_is_init_finished(client); i++)
        if (X509_cmp(SSL_get0_peer_certificate(client), made[i]) == 0)
            shown = i;
    SSL_free(client);
    SSL_free(server);
    SSL_CTX_free(context);
    ERR_clear_error();
    maker.hooks.unserve(serve);
    return shown;
}

static void a_client_is_shown_the_chain_of_its_name_and_proof_of_the_key(void **state)
{
    (void)state;
    put_certificate(0, "a.example", "b.example", "");
    put_certificate(1, "c.example", "d.example", "");
    assert_int_equal(shown_for("b.example"), 0);
    assert_int_equal(shown_for("c.example"), 1);
    assert_int_equal(shown_for("d.example"), 1);
}

static void with_hosts_it_is_shown_for_those_alone(void **state)
{
    (void)state;
    put_certificate(0, "a.example", "b.example", "");
    put_certificate(1, "c.example", "d.example", "hosts: [c.example]");
    assert_int_equal(shown_for("c.example"), 1);
    assert_int_equal(shown_for("d.example"), 0); /* as for an unknown name */
}

static void note_expiry(void *owner, struct slice name, uint64_t until_ms)
{
    (void)name;
    *(uint64_t *)owner = until_ms;
}

static void an_internal_certificate_is_issued_for_its_lifetime(void **state)
{
    const uint64_t hour_ms = 3600000, before_ms = time_wall_ms();
    struct tls_server *serve = NULL;
    struct change change;
    uint64_t until_ms = 0;

    (void)state;
    made[0] = made[1] = NULL;
    put_object(&catalog, GW "kind: Certificate\nmetadata: {name: c}\n"
                            "spec: {hosts: [a.example], internal: {lifetime: 2h}}\n");
    change_init(&change);
    assert_true(
        change_put(&change, resource_ref(catalog_any(&catalog, KIND_CERTIFICATE)), 1));
    assert_int_equal(internal_ca_provide(&change, &catalog, before_ms, &err), GW_OK);
    assert_true(catalog_apply(&catalog, &change, NULL, NULL));
    change_deinit(&change);
    put_object(&catalog, GW "kind: Listener\nmetadata: {name: l}\n"
                            "spec: {bind: ':8443', tls: {certificates: [c]}}\n");
    tls_contexts_begin(&maker, &(struct secret_keys){0});
    assert_int_equal(maker.hooks.serve(maker.hooks.owner, &catalog,
                                       catalog_any(&catalog, KIND_LISTENER), &serve, &err),
                     GW_OK);
    tls_server_each(serve, note_expiry, &until_ms);
    maker.hooks.unserve(serve);
    assert_in_range(until_ms, before_ms + 2 * hour_ms - 1000, time_wall_ms() + 2 * hour_ms);
    assert_false(tls_contexts_is_stale(&maker));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_client_is_shown_the_chain_of_its_name_and_proof_of_the_key, begin, end),
        cmocka_unit_test_setup_teardown(with_hosts_it_is_shown_for_those_alone, begin, end),
        cmocka_unit_test_setup_teardown(an_internal_certificate_is_issued_for_its_lifetime,
                                        begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
