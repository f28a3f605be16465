/* The limit on a client certificate's subject and names. */
#include "node/proxy/client_info/client_cert.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <openssl/x509v3.h>

/* The size of x-forwarded-client-cert for a URI of `size` bytes; 0: it is rejected. */
static size_t client_cert_header_size(EVP_PKEY *key, size_t size)
{
    char name[2 * CLIENT_CERT_BYTES];
    X509 *certificate = X509_new();

    snprintf(name, sizeof name, "URI:%0*d", (int)size, 0);
    X509_EXTENSION *names = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, name);
    assert_int_equal(X509_add_ext(certificate, names, -1), 1);
    X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_ASC,
                               (const unsigned char *)"client", -1, -1, 0);
    X509_gmtime_adj(X509_getm_notBefore(certificate), 0);
    X509_gmtime_adj(X509_getm_notAfter(certificate), 60);
    X509_set_pubkey(certificate, key);
    assert_true(X509_sign(certificate, key, EVP_sha256()) > 0);
    struct client_cert *client_cert = client_cert_new(certificate);
    const size_t header_size = client_cert == NULL ? 0 : client_cert->header.size;
    client_cert_free(client_cert);
    X509_EXTENSION_free(names);
    X509_free(certificate);
    return header_size;
}

static void a_client_certificate_must_fit_its_header(void **state)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    const size_t longest = CLIENT_CERT_BYTES - (client_cert_header_size(key, 1) - 1);

    (void)state;
    assert_int_equal(client_cert_header_size(key, longest), CLIENT_CERT_BYTES);
    assert_int_equal(client_cert_header_size(key, longest + 1), 0);
    EVP_PKEY_free(key);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_client_certificate_must_fit_its_header),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
