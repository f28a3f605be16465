/* Which Certificate a client is shown: from the objects to a handshake in memory. */
#include "node/control/publish/tls_contexts.h"

#include "base/rng.h"
#include "base/time.h"
#include "net/tls/tls_server.h"
#include "node/control/util/internal_ca.h"
#include "pki/certificate.h"
#include "pki/key.h"
#include "tests/unit/node/object.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static struct catalog catalog;
static struct tls_contexts maker;
static struct error err;
static X509 *made[3];
static char pem_path[32], key_path[32];
static uint64_t last_revision;

static int begin(void **state)
{
    (void)state;
    catalog_init(&catalog);
    tls_contexts_init(&maker);
    strcpy(pem_path, "/tmp/tls_contexts.XXXXXX");
    assert_int_equal(close(mkstemp(pem_path)), 0);
    strcpy(key_path, "/tmp/tls_contexts.XXXXXX");
    assert_int_equal(close(mkstemp(key_path)), 0);
    return 0;
}

static int end(void **state)
{
    (void)state;
    unlink(pem_path);
    unlink(key_path);
    tls_contexts_deinit(&maker);
    catalog_deinit(&catalog);
    for (unsigned i = 0; i < 3; i++) {
        certificate_free(made[i]);
        made[i] = NULL;
    }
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

    certificate_free(made[n]);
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

/* Compiles the catalog's Listener. NULL: that failed. */
static struct tls_server *compile_listener(struct tls_contexts *contexts)
{
    struct tls_server *serve = NULL;

    tls_contexts_begin(contexts, &(struct secret_keys){0});
    return contexts->hooks.serve(contexts->hooks.owner, &catalog,
                                 catalog_any(&catalog, KIND_LISTENER), &serve,
                                 &err) == GW_OK
               ? serve
               : NULL;
}

/* Returns N if a handshake for the name proves the current cN, -1 if it fails, and -2 if it
 * proves another certificate. */
static int handshake(struct tls_server *serve, const char *host)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *client = SSL_new(context), *server = tls_server_session(serve);
    char name[64];
    BIO *one, *two;

    snprintf(name, sizeof name, "%s", host);
    SSL_set_tlsext_host_name(client, name);
    SSL_set_connect_state(client);
    BIO_new_bio_pair(&one, 0, &two, 0);
    SSL_set_bio(client, one, one);
    SSL_set_bio(server, two, two);
    for (int i = 0; i < 20 && SSL_do_handshake(client) != 1; i++)
        SSL_do_handshake(server);
    int shown = SSL_is_init_finished(client) ? -2 : -1;
    for (int i = 0; i < 3 && shown == -2; i++)
        if (made[i] != NULL && X509_cmp(SSL_get0_peer_certificate(client), made[i]) == 0)
            shown = i;
    SSL_free(client);
    SSL_free(server);
    SSL_CTX_free(context);
    ERR_clear_error();
    return shown;
}

/* As handshake(), for a Listener with c0 and c1. */
static int shown_for(const char *host)
{
    put_object(&catalog, GW "kind: Listener\nmetadata: {name: l}\n"
                            "spec: {bind: ':8443', tls: {certificates: [c0, c1]}}\n");
    struct tls_server *serve = compile_listener(&maker);
    if (serve == NULL)
        return -1;
    const int shown = handshake(serve, host);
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

/* Compiles Listener l, and returns how many Certificates that has read. */
static uint64_t serve_listener(bool succeeds)
{
    const uint64_t before = tls_credential_counts().created;
    struct tls_server *serve = compile_listener(&maker);

    assert_int_equal(serve != NULL, succeeds);
    maker.hooks.unserve(serve);
    return tls_credential_counts().created - before;
}

#define LISTENER(list)                                                    \
    GW "kind: Listener\nmetadata: {name: l}\nspec: {bind: ':8443', tls: " \
       "{certificates: " list "}}\n"

static void a_change_reads_only_the_certificate_that_it_concerns(void **state)
{
    (void)state;
    put_certificate(0, "a.example", "b.example", "");
    put_certificate(1, "c.example", "d.example", "");
    put_certificate(2, "e.example", "f.example", "");
    put_object(&catalog, LISTENER("[c0, c1]"));
    assert_int_equal(serve_listener(true), 2);
    assert_int_equal(serve_listener(true), 0);
    assert_false(tls_contexts_may_be_stale(&maker));
    put_object(&catalog, LISTENER("[c2, c0, c1]"));
    assert_int_equal(serve_listener(true), 1);
    put_certificate(1, "c.example", "g.example", "");
    assert_int_equal(serve_listener(true), 1);
    assert_int_equal(shown_for("g.example"), 1);
    assert_int_equal(shown_for("d.example"), 0);
}

static void change_at_random(struct rng *rng, unsigned which)
{
    static const char *const names[] = {"a.example", "b.example", "*.example", "a.test"};
    static const char *const listeners[] = {
        LISTENER("[c0, c1, c2]"), LISTENER("[c2, c1, c0]"),
        LISTENER("[c1, c2]"),     LISTENER("[c0]"),
        LISTENER("[c2, c0]"),     LISTENER("[c1, c0, c2], unknownName: reject")};
    const char *one = names[rng_below(rng, 4)], *two = names[rng_below(rng, 4)];
    char hosts[64] = "";

    if (rng_below(rng, 3) == 0)
        snprintf(hosts, sizeof hosts, "hosts: ['%s']", one);
    if (which < 3)
        put_certificate(which, one, two, hosts);
    else
        put_object(&catalog, listeners[rng_below(rng, 6)]);
}

static void random_changes_give_the_certificates_of_a_full_compile(void **state)
{
    static const char *const hosts[] = {"a.example", "b.example", "c.example", "a.test"};
    struct rng rng;

    (void)state;
    rng_init(&rng, 1);
    for (unsigned which = 0; which < 4; which++)
        change_at_random(&rng, which);
    for (unsigned step = 0; step < 60; step++) {
        struct tls_contexts fresh;
        for (uint64_t count = rng_below(&rng, 2) + 1; count > 0; count--)
            change_at_random(&rng, (unsigned)rng_below(&rng, 4));
        tls_contexts_init(&fresh);
        struct tls_server *full = compile_listener(&fresh);
        struct tls_server *derived = compile_listener(&maker);
        assert_true(full != NULL && derived != NULL);
        for (size_t i = 0; i < 4; i++) {
            const int expected = handshake(full, hosts[i]);
            assert_int_not_equal(expected, -2);
            assert_int_equal(handshake(derived, hosts[i]), expected);
        }
        maker.hooks.unserve(derived);
        fresh.hooks.unserve(full);
        tls_contexts_deinit(&fresh);
    }
}

#define MISSING(name)                                                  \
    GW "kind: Certificate\nmetadata: {name: " name "}\nspec: {chain: " \
       "{nodeFile: /missing/c.pem}, key: {nodeFile: /missing/c.key}}\n"

/* Expects one problem, or none if `certificate` is NULL. */
static void expect_problem(const char *certificate, bool is_left_out, const char *why)
{
    struct tls_problem problems[2];

    assert_int_equal(tls_contexts_problems(&maker, problems, 2), certificate != NULL);
    if (certificate == NULL)
        return;
    assert_string_equal(problems[0].listener, "l");
    assert_string_equal(problems[0].certificate, certificate);
    assert_int_equal(problems[0].is_left_out, is_left_out);
    assert_non_null(strstr(problems[0].why, why));
}

static void an_unusable_replacement_is_left_out_until_it_is_fixed(void **state)
{
    (void)state;
    put_certificate(0, "a.example", "b.example", "");
    put_certificate(1, "c.example", "d.example", "");
    assert_int_equal(shown_for("c.example"), 1);
    put_object(&catalog, MISSING("c1"));
    assert_int_equal(shown_for("a.example"), 0);
    assert_int_equal(shown_for("c.example"), 0); /* as for an unknown name */
    expect_problem("c1", true, "certificate 'c1': chain");
    put_certificate(1, "c.example", "d.example", "");
    assert_int_equal(serve_listener(true), 1);
    assert_int_equal(shown_for("c.example"), 1);
    expect_problem(NULL, false, NULL);
}

static void the_first_usable_certificate_is_the_default(void **state)
{
    (void)state;
    put_object(&catalog, MISSING("c0"));
    put_certificate(1, "c.example", "d.example", "");
    assert_int_equal(shown_for("a.example"), 1);
    put_object(&catalog, LISTENER("[c0, c1], unknownName: reject"));
    struct tls_server *serve = compile_listener(&maker);
    assert_int_equal(handshake(serve, "a.example"), -1);
    assert_int_equal(handshake(serve, "c.example"), 1);
    maker.hooks.unserve(serve);
}

static void a_listener_fails_without_a_usable_certificate_or_client_ca(void **state)
{
    (void)state;
    put_object(&catalog, MISSING("c0"));
    put_object(&catalog, MISSING("c1"));
    put_object(&catalog, LISTENER("[c0, c1]"));
    serve_listener(false);
    assert_non_null(strstr(err.text, "certificate 'c0': chain"));
    expect_problem(NULL, false, NULL);
    put_certificate(1, "c.example", "d.example", "");
    serve_listener(true);
    put_object(&catalog, LISTENER("[c0, c1], clientAuth: required, "
                                  "clientCa: {nodeFile: /missing/ca.pem}"));
    serve_listener(false);
    assert_non_null(strstr(err.text, "clientCa"));
}

static void the_hot_restart_check_accepts_only_tolerated_certificates(void **state)
{
    struct table tolerated;

    (void)state;
    put_certificate(0, "a.example", "b.example", "");
    put_object(&catalog, MISSING("c1"));
    put_object(&catalog, LISTENER("[c0, c1]"));
    const struct resource *listener = catalog_any(&catalog, KIND_LISTENER);
    table_init(&tolerated);
    tls_contexts_begin(&maker, &(struct secret_keys){0});
    assert_int_not_equal(
        tls_contexts_check_listener(&maker, &catalog, listener, &tolerated, &err), GW_OK);
    assert_non_null(strstr(err.text, "certificate 'c1': chain"));
    assert_true(table_put(&tolerated, SLICE("c1"), &maker));
    assert_int_equal(
        tls_contexts_check_listener(&maker, &catalog, listener, &tolerated, &err), GW_OK);
    table_deinit(&tolerated);
}

static void set_next_revision(enum kind kind, const char *name)
{
    const struct resource *resource = catalog_get(&catalog, kind, slice_from_string(name));

    ((struct resource *)(uintptr_t)resource)->mod_revision = ++last_revision;
}

static void put_service(const char *name, const char *tls)
{
    char text[256];

    snprintf(text, sizeof text,
             GW "kind: Service\nmetadata: {name: %s}\nspec: {endpoints: [{name: e, "
                "address: '127.0.0.1:1'}], tls: {%s}}\n",
             name, tls);
    put_object(&catalog, text);
    set_next_revision(KIND_SERVICE, name);
}

static struct tls_upstream *dial_service(const char *name)
{
    struct tls_upstream *upstream = NULL;
    const struct resource *service =
        catalog_get(&catalog, KIND_SERVICE, slice_from_string(name));

    assert_int_equal(maker.hooks.dial(maker.hooks.owner, &catalog, service->name,
                                      service->service, &upstream, &err),
                     GW_OK);
    return upstream;
}

static struct tls_upstream *upstream_of(const char *name, const char *tls)
{
    put_service(name, tls);
    struct tls_upstream *upstream = dial_service(name);
    assert_null(tls_upstream_failure(upstream));
    return upstream;
}

static const SSL_CTX *context_of(struct tls_upstream *upstream)
{
    SSL *session = tls_upstream_session(upstream, SLICE("a.example"));
    const SSL_CTX *context = SSL_get_SSL_CTX(session);

    SSL_free(session);
    return context;
}

static uint64_t begin_compile(void)
{
    tls_contexts_begin(&maker, &(struct secret_keys){0});
    return maker.hooks.dial_version(maker.hooks.owner, &catalog);
}

static void services_with_equal_settings_share_a_context(void **state)
{
    (void)state;
    begin_compile();
    struct tls_upstream *all[] = {upstream_of("a", "verify: none"),
                                  upstream_of("b", "verify: none"),
                                  upstream_of("c", "verify: none, sni: c.example"),
                                  upstream_of("d", "verify: none, minVersion: '1.3'")};
    assert_ptr_equal(all[0], all[1]);
    assert_ptr_equal(context_of(all[2]), context_of(all[0]));
    assert_int_not_equal(tls_upstream_key(all[2]), tls_upstream_key(all[0]));
    assert_ptr_not_equal(context_of(all[3]), context_of(all[0]));
    for (unsigned i = 0; i < 4; i++)
        tls_upstream_unref(all[i]);
}

static void only_its_own_client_certificate_changes_the_context_of_a_service(void **state)
{
    const char *tls = "verify: none, sni: a.example, clientCertificate: c0";

    (void)state;
    put_certificate(0, "a.example", "b.example", "");
    const uint64_t version = begin_compile();
    struct tls_upstream *first = upstream_of("a", tls);
    put_certificate(1, "c.example", "d.example", "");
    assert_int_equal(begin_compile(), version);
    struct tls_upstream *same = upstream_of("a", tls);
    assert_ptr_equal(same, first);
    put_certificate(0, "a.example", "b.example", "");
    assert_int_not_equal(begin_compile(), version);
    struct tls_upstream *renewed = upstream_of("a", tls);
    assert_int_not_equal(tls_upstream_key(renewed), tls_upstream_key(first));
    tls_upstream_unref(first);
    tls_upstream_unref(same);
    tls_upstream_unref(renewed);
}

/* `cause` is part of the expected failure; NULL: the Service must work. */
static void expect_service(const char *name, const char *cause)
{
    struct tls_upstream *upstream = dial_service(name);
    const char *failure = tls_upstream_failure(upstream);

    if (cause == NULL)
        assert_null(failure);
    else
        assert_true(failure != NULL && strstr(failure, cause) != NULL);
    tls_upstream_unref(upstream);
}

static void write_file(const char *path, struct slice text)
{
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    assert_int_equal(fwrite(text.data, 1, text.size, file), text.size);
    assert_int_equal(fclose(file), 0);
}

/* Writes a self-signed certificate and its key. */
static void write_pem(void)
{
    put_certificate(0, "a.example", "b.example", "");
    const struct certificate_spec *spec =
        catalog_get(&catalog, KIND_CERTIFICATE, SLICE("c0"))->certificate;
    write_file(pem_path, spec->chain.value);
    write_file(key_path, spec->key.value);
}

static void a_removed_file_is_reported_while_its_content_is_served(void **state)
{
    char text[256];

    (void)state;
    write_pem();
    snprintf(text, sizeof text,
             GW "kind: Certificate\nmetadata: {name: c}\nspec: {chain: "
                "{nodeFile: %s}, key: {nodeFile: %s}}\n",
             pem_path, key_path);
    put_object(&catalog, text);
    put_object(&catalog, LISTENER("[c]"));
    serve_listener(true);
    assert_int_equal(chmod(key_path, 0400), 0);
    assert_true(tls_contexts_is_stale(&maker));
    assert_int_equal(unlink(key_path), 0);
    serve_listener(true);
    expect_problem("c", false, "certificate 'c': key");
}

static const char *with_ca_file(void)
{
    static char tls[96];

    snprintf(tls, sizeof tls, "ca: {nodeFile: %s}", pem_path);
    return tls;
}

/* Adds so many Certificates and contexts that a compile does not check their files. The
 * caller releases the references. */
static void exceed_check_limit(struct tls_upstream **ret_held)
{
    char tls[64];

    begin_compile();
    for (unsigned i = 0; i <= TLS_CHECKED_BY_COMPILE_MAX; i++) {
        snprintf(tls, sizeof tls, "clientCertificate: missing%u", i);
        put_service("filler", tls);
        ret_held[i] = dial_service("filler");
    }
}

static void release_fillers(struct tls_upstream **held)
{
    for (unsigned i = 0; i <= TLS_CHECKED_BY_COMPILE_MAX; i++)
        tls_upstream_unref(held[i]);
}

static void check_removed_ca(void)
{
    write_pem();
    begin_compile();
    struct tls_upstream *first = upstream_of("a", with_ca_file());
    assert_int_equal(truncate(pem_path, 0), 0);
    begin_compile();
    put_service("b", with_ca_file());
    expect_service("b", "ca is empty");
    expect_service("a", NULL);
    begin_compile();
    expect_service("b", "ca is empty");
    expect_service("a", NULL);
    put_service("a", with_ca_file());
    expect_service("a", "ca is empty");
    write_pem();
    assert_true(tls_contexts_is_stale(&maker));
    begin_compile();
    expect_service("a", NULL);
    expect_service("b", NULL);
    tls_upstream_unref(first);
}

static void a_removed_ca_stays_only_for_unchanged_services(void **state)
{
    (void)state;
    check_removed_ca();
}

static void a_new_service_checks_its_ca_file_among_many_contexts(void **state)
{
    struct tls_upstream *held[TLS_CHECKED_BY_COMPILE_MAX + 1];

    (void)state;
    exceed_check_limit(held);
    check_removed_ca();
    release_fillers(held);
}

static void an_unusable_internal_ca_fails_the_services_of_its_certificates(void **state)
{
    struct change change;

    (void)state;
    put_object(&catalog, GW "kind: Certificate\nmetadata: {name: c}\n"
                            "spec: {hosts: [a.example], internal: {lifetime: 2h}}\n");
    change_init(&change);
    assert_true(
        change_put(&change, resource_ref(catalog_any(&catalog, KIND_CERTIFICATE)), 1));
    assert_int_equal(internal_ca_provide(&change, &catalog, time_wall_ms(), &err), GW_OK);
    assert_true(catalog_apply(&catalog, &change, NULL, NULL));
    change_deinit(&change);
    begin_compile();
    struct tls_upstream *first = upstream_of("a", "verify: none, clientCertificate: c");
    put_object(&catalog, GW
               "kind: Certificate\nmetadata: {name: " INTERNAL_CA_NAME "}\nspec: {chain: "
               "{nodeFile: /missing/c.pem}, key: {nodeFile: /missing/c.key}}\n");
    begin_compile();
    expect_service("a", "issue certificate 'c'");
    tls_upstream_unref(first);
}

/* Service a has failed, and a compile that began with `version` has read the missing file.
 */
static void expect_another_compile(uint64_t version)
{
    assert_true(tls_contexts_may_be_stale(&maker));
    assert_true(tls_contexts_is_stale(&maker));
    assert_int_not_equal(begin_compile(), version);
    expect_service("a", NULL);
    assert_false(tls_contexts_is_stale(&maker));
}

static void a_listener_that_finds_a_missing_file_repairs_its_services(void **state)
{
    struct tls_upstream *held[TLS_CHECKED_BY_COMPILE_MAX + 1];
    char text[256];

    (void)state;
    exceed_check_limit(held);
    snprintf(text, sizeof text,
             GW "kind: Certificate\nmetadata: {name: c}\nspec: {chain: "
                "{nodeFile: %s}, key: {nodeFile: %s}}\n",
             pem_path, key_path);
    put_object(&catalog, text);
    put_object(&catalog, LISTENER("[c]"));
    put_service("a", "verify: none, clientCertificate: c");
    const uint64_t version = begin_compile();
    struct tls_upstream *failed = dial_service("a");
    assert_non_null(tls_upstream_failure(failed));
    write_pem();
    serve_listener(true);
    expect_another_compile(version);
    tls_upstream_unref(failed);
    release_fillers(held);
}

static void a_service_that_finds_a_missing_ca_file_repairs_the_others(void **state)
{
    struct tls_upstream *held[TLS_CHECKED_BY_COMPILE_MAX + 1];

    (void)state;
    exceed_check_limit(held);
    put_service("a", with_ca_file());
    struct tls_upstream *failed = dial_service("a");
    assert_non_null(tls_upstream_failure(failed));
    write_pem();
    const uint64_t version = begin_compile();
    struct tls_upstream *second = upstream_of("b", with_ca_file());
    expect_another_compile(version);
    tls_upstream_unref(second);
    tls_upstream_unref(failed);
    release_fillers(held);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_client_is_shown_the_chain_of_its_name_and_proof_of_the_key, begin, end),
        cmocka_unit_test_setup_teardown(with_hosts_it_is_shown_for_those_alone, begin, end),
        cmocka_unit_test_setup_teardown(an_internal_certificate_is_issued_for_its_lifetime,
                                        begin, end),
        cmocka_unit_test_setup_teardown(
            a_change_reads_only_the_certificate_that_it_concerns, begin, end),
        cmocka_unit_test_setup_teardown(
            random_changes_give_the_certificates_of_a_full_compile, begin, end),
        cmocka_unit_test_setup_teardown(the_first_usable_certificate_is_the_default, begin,
                                        end),
        cmocka_unit_test_setup_teardown(
            a_listener_fails_without_a_usable_certificate_or_client_ca, begin, end),
        cmocka_unit_test_setup_teardown(
            the_hot_restart_check_accepts_only_tolerated_certificates, begin, end),
        cmocka_unit_test_setup_teardown(
            a_removed_file_is_reported_while_its_content_is_served, begin, end),
        cmocka_unit_test_setup_teardown(
            an_unusable_replacement_is_left_out_until_it_is_fixed, begin, end),
        cmocka_unit_test_setup_teardown(services_with_equal_settings_share_a_context, begin,
                                        end),
        cmocka_unit_test_setup_teardown(
            only_its_own_client_certificate_changes_the_context_of_a_service, begin, end),
        cmocka_unit_test_setup_teardown(a_removed_ca_stays_only_for_unchanged_services,
                                        begin, end),
        cmocka_unit_test_setup_teardown(
            a_new_service_checks_its_ca_file_among_many_contexts, begin, end),
        cmocka_unit_test_setup_teardown(
            an_unusable_internal_ca_fails_the_services_of_its_certificates, begin, end),
        cmocka_unit_test_setup_teardown(
            a_listener_that_finds_a_missing_file_repairs_its_services, begin, end),
        cmocka_unit_test_setup_teardown(
            a_service_that_finds_a_missing_ca_file_repairs_the_others, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
