/* Secrets in a change are sealed for their location, and stay unchanged if their content
 * does. */
#include "node/control/util/secrets.h"

#include "base/time.h"
#include "pki/certificate.h"
#include "pki/key.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

static struct error err;
static struct secret_keys keys;
static struct buffer chain_pem, key_pem;

static int setup(void **state)
{
    struct slice names[] = {SLICE("a.example.com")};
    struct certificate_names list = {names, 1};
    EVP_PKEY *key;
    X509 *x;

    (void)state;
    seal_key_generate(&keys.key);
    buffer_init(&chain_pem, 0);
    buffer_init(&key_pem, 0);
    assert_int_equal(key_generate(&key, &err), GW_OK);
    assert_int_equal(certificate_self_signed(key, &list, 9, time_wall_ms(), &x, &err),
                     GW_OK);
    certificate_to_pem(x, &chain_pem, &err);
    key_to_pem(key, &key_pem, &err);
    certificate_free(x);
    key_free(key);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    buffer_deinit(&chain_pem);
    buffer_deinit(&key_pem);
    return 0;
}

/* A Certificate with its key in this form. */
static struct change change_of(const char *name, const char *form, struct slice text)
{
    struct diagnostics diagnostics;
    struct change change;
    struct arena arena;
    struct buffer json;
    struct json_writer writer;

    arena_init(&arena, 0, 0);
    buffer_init(&json, 0);
    json_writer_init(&writer, &json, false);
    json_write_object(&writer);
    json_write_key(&writer, "objects");
    json_write_array(&writer);
    json_write_object(&writer);
    json_write_key(&writer, "apiVersion");
    json_write_cstring(&writer, "gw/v1");
    json_write_key(&writer, "kind");
    json_write_cstring(&writer, "Certificate");
    json_write_key(&writer, "metadata");
    json_write_object(&writer);
    json_write_key(&writer, "name");
    json_write_cstring(&writer, name);
    json_write_object_end(&writer);
    json_write_key(&writer, "spec");
    json_write_object(&writer);
    json_write_key(&writer, "chain");
    json_write_object(&writer);
    json_write_key(&writer, "inline");
    json_write_string(&writer, buffer_slice(&chain_pem));
    json_write_object_end(&writer);
    json_write_key(&writer, "key");
    json_write_object(&writer);
    json_write_key(&writer, form);
    json_write_string(&writer, text);
    json_write_object_end(&writer);
    json_write_object_end(&writer);
    json_write_object_end(&writer);
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    diagnostics_init(&diagnostics);
    change_init(&change);
    assert_true(
        change_decode(&change, json_read(&arena, buffer_slice(&json), &err), &diagnostics));
    diagnostics_deinit(&diagnostics);
    buffer_deinit(&json);
    arena_deinit(&arena);
    return change;
}

/* An object of this kind, its spec from what stands before and behind the text. */
static struct change change_with(const char *kind, const char *before, struct slice text,
                                 const char *behind)
{
    static char json[16384];
    struct diagnostics diagnostics;
    struct change change;
    struct arena arena;
    snprintf(json, sizeof json,
             "{\"objects\": [{\"apiVersion\": \"gw/v1\", \"kind\": \"%s\", "
             "\"metadata\": {\"name\": \"a\"}, \"spec\": %s%.*s%s}]}",
             kind, before, SLICE_ARG(text), behind);
    arena_init(&arena, 0, 0);
    diagnostics_init(&diagnostics);
    change_init(&change);
    assert_true(change_decode(&change, json_read(&arena, slice_from_string(json), &err),
                              &diagnostics));
    diagnostics_deinit(&diagnostics);
    arena_deinit(&arena);
    return change;
}

static struct slice key_text(const struct change *change)
{
    return change->items[0].resource->certificate->key.value;
}

/* Settles it; the errors. */
static size_t settle(struct change *change, const struct catalog *before, bool rotates)
{
    struct diagnostics diagnostics;

    diagnostics_init(&diagnostics);
    secrets_seal_change(&keys, change, before,
                        &(struct secret_author){.is_rotation = rotates}, &diagnostics);
    size_t errors = diagnostics.errors;
    diagnostics_deinit(&diagnostics);
    return errors;
}

static struct buffer given(const struct seal_key *key, struct slice plain)
{
    uint8_t public_key[SEAL_PUBLIC_SIZE];
    struct buffer text;

    buffer_init(&text, 0);
    seal_public_key(key, public_key);
    assert_int_equal(secret_seal_for_cluster(public_key, plain, &text, &err), GW_OK);
    return text;
}

static void what_is_given_is_stored_for_its_place_alone(void **state)
{
    struct catalog before;
    struct buffer text = given(&keys.key, buffer_slice(&key_pem));
    struct change change = change_of("a", "sealed", buffer_slice(&text));

    (void)state;
    catalog_init(&before);
    assert_int_equal(settle(&change, &before, false), 0);
    assert_true(secret_is_stored(key_text(&change)));

    struct change moved = change_of("b", "sealed", key_text(&change));
    assert_int_equal(settle(&moved, &before, false), 1);
    change_deinit(&moved);

    struct change clear = change_of("a", "inline", buffer_slice(&key_pem));
    assert_int_equal(settle(&clear, &before, false), 0);
    assert_true(secret_is_stored(key_text(&clear)));
    /* The fingerprint is of the content. */
    assert_memory_equal(key_text(&clear).data, key_text(&change).data,
                        SECRET_FINGERPRINT_SIZE);
    change_deinit(&clear);
    change_deinit(&change);
    buffer_deinit(&text);
    catalog_deinit(&before);
}

static void the_same_content_again_is_no_change(void **state)
{
    struct catalog before;
    struct buffer text = given(&keys.key, buffer_slice(&key_pem));
    struct change first = change_of("a", "sealed", buffer_slice(&text));

    (void)state;
    catalog_init(&before);
    settle(&first, &before, false);
    assert_true(catalog_put(&before, first.items[0].resource));
    struct buffer again = given(&keys.key, buffer_slice(&key_pem));
    assert_false(slice_equal(buffer_slice(&text), buffer_slice(&again)));
    struct change second = change_of("a", "sealed", buffer_slice(&again));
    assert_int_equal(settle(&second, &before, false), 0);
    assert_true(resource_equal(first.items[0].resource, second.items[0].resource));
    change_deinit(&first);
    change_deinit(&second);
    buffer_deinit(&text);
    buffer_deinit(&again);
    catalog_deinit(&before);
}

static void a_rotation_seals_again_what_the_other_key_sealed(void **state)
{
    const struct secret_keys were = keys;
    struct catalog before;
    struct change first = change_of("a", "inline", buffer_slice(&key_pem));

    (void)state;
    catalog_init(&before);
    settle(&first, &before, false);
    assert_true(catalog_put(&before, first.items[0].resource));
    keys.other = keys.key;
    keys.has_other = true;
    seal_key_generate(&keys.key);
    assert_true(secrets_are_old(&keys, &before));

    struct change same = change_of("a", "sealed", key_text(&first));
    assert_int_equal(settle(&same, &before, false), 0);
    assert_true(slice_equal(key_text(&same), key_text(&first)));
    struct change turned = change_of("a", "sealed", key_text(&first));
    assert_int_equal(settle(&turned, &before, true), 0);
    assert_false(slice_equal(key_text(&turned), key_text(&first)));
    assert_true(catalog_put(&before, turned.items[0].resource));
    assert_false(secrets_are_old(&keys, &before));

    /* Once the old key is gone, what it sealed is of no use. */
    keys.has_other = false;
    struct catalog none;
    catalog_init(&none);
    struct change late = change_of("a", "sealed", key_text(&first));
    assert_int_equal(settle(&late, &none, false), 1);
    change_deinit(&first), change_deinit(&same), change_deinit(&turned);
    change_deinit(&late);
    catalog_deinit(&before);
    catalog_deinit(&none);
    keys = were;
}

static void a_key_of_another_certificate_is_refused(void **state)
{
    struct catalog before;
    struct buffer pem;
    EVP_PKEY *other;

    (void)state;
    catalog_init(&before);
    buffer_init(&pem, 0);
    assert_int_equal(key_generate(&other, &err), GW_OK);
    key_to_pem(other, &pem, &err);
    struct change change = change_of("a", "inline", buffer_slice(&pem));
    assert_int_equal(settle(&change, &before, false), 1);
    change_deinit(&change);
    change = change_of("a", "inline", SLICE("no key at all"));
    assert_int_equal(settle(&change, &before, false), 1);
    change_deinit(&change);
    key_free(other);
    buffer_deinit(&pem);
    catalog_deinit(&before);
}

static void one_sealed_to_another_cluster_says_so(void **state)
{
    struct seal_key other;
    struct catalog before;

    (void)state;
    catalog_init(&before);
    seal_key_generate(&other);
    struct buffer text = given(&other, buffer_slice(&key_pem));
    struct change change = change_of("a", "sealed", buffer_slice(&text));
    assert_int_equal(settle(&change, &before, false), 1);
    change_deinit(&change);
    change = change_of("a", "sealed", SLICE("what is this?"));
    assert_int_equal(settle(&change, &before, false), 1);
    change_deinit(&change);
    buffer_deinit(&text);
    catalog_deinit(&before);
}

static void opens_at(const char *path, const struct change *change, struct slice text)
{
    const struct resource *resource = change->items[0].resource;
    struct buffer plain;
    char place[256];
    bool is_old;

    buffer_init(&plain, SECRET_MAX);
    assert_int_equal(secret_open(&keys, secret_location(resource, path, place), text,
                                 &plain, &is_old, &err),
                     GW_OK);
    assert_true(slice_equal(buffer_slice(&plain), buffer_slice(&chain_pem)));
    buffer_deinit(&plain);
}

static void authorities_may_be_sealed_too(void **state)
{
    struct catalog before;
    struct buffer text = given(&keys.key, buffer_slice(&chain_pem));

    (void)state;
    catalog_init(&before);
    struct change change =
        change_with("Listener",
                    "{\"bind\": \"127.0.0.1:1\", \"tls\": {\"certificates\": [\"c\"], "
                    "\"clientAuth\": \"required\", \"clientCa\": {\"sealed\": \"",
                    buffer_slice(&text), "\"}}}");
    assert_int_equal(settle(&change, &before, false), 0);
    const struct blob *blob = &change.items[0].resource->listener->tls->client_ca;
    assert_true(secret_is_stored(blob->value));
    opens_at("spec.tls.clientCa", &change, blob->value);
    change_deinit(&change);

    change = change_with("Service",
                         "{\"endpoints\": [{\"name\": \"e\", \"address\": "
                         "\"127.0.0.1:1\"}], \"tls\": {\"ca\": {\"sealed\": \"",
                         buffer_slice(&text), "\"}}}");
    assert_int_equal(settle(&change, &before, false), 0);
    blob = &change.items[0].resource->service->tls->ca;
    assert_true(secret_is_stored(blob->value));
    opens_at("spec.tls.ca", &change, blob->value);
    change_deinit(&change);

    struct seal_key other;
    seal_key_generate(&other);
    struct buffer foreign = given(&other, buffer_slice(&chain_pem));
    change = change_with("Service",
                         "{\"endpoints\": [{\"name\": \"e\", \"address\": "
                         "\"127.0.0.1:1\"}], \"tls\": {\"ca\": {\"sealed\": \"",
                         buffer_slice(&foreign), "\"}}}");
    assert_int_equal(settle(&change, &before, false), 1);
    change_deinit(&change);
    buffer_deinit(&foreign);

    struct buffer none = given(&keys.key, SLICE("no certificate"));
    change = change_with("Service",
                         "{\"endpoints\": [{\"name\": \"e\", \"address\": "
                         "\"127.0.0.1:1\"}], \"tls\": {\"ca\": {\"sealed\": \"",
                         buffer_slice(&none), "\"}}}");
    assert_int_equal(settle(&change, &before, false), 1);
    change_deinit(&change);
    buffer_deinit(&none);
    buffer_deinit(&text);
    catalog_deinit(&before);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_given_is_stored_for_its_place_alone),
        cmocka_unit_test(the_same_content_again_is_no_change),
        cmocka_unit_test(a_rotation_seals_again_what_the_other_key_sealed),
        cmocka_unit_test(a_key_of_another_certificate_is_refused),
        cmocka_unit_test(one_sealed_to_another_cluster_says_so),
        cmocka_unit_test(authorities_may_be_sealed_too),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
