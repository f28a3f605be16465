/* Creates credentials for tests. */
#ifndef GW_TESTS_UNIT_NET_TLS_CREDENTIALS_H
#define GW_TESTS_UNIT_NET_TLS_CREDENTIALS_H

#include "base/time.h"
#include "net/tls/tls_credential.h"
#include "pki/certificate.h"
#include "pki/key.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define CREDENTIAL_DAYS 30

/* A self-signed certificate for one or two names. It is not in the cache. */
static inline struct tls_credential *credential_of(EVP_PKEY *key, const char *one,
                                                   const char *two, uint64_t warn_before_ms)
{
    const struct slice names[] = {slice_from_string(one),
                                  slice_from_string(two == NULL ? "" : two)};
    struct tls_credential *credential = NULL;
    struct chain chain = {.count = 1};
    struct error err = ERROR_NONE;
    struct buffer pem;

    buffer_init(&pem, 0);
    assert_int_equal(certificate_self_signed(
                         key, &(struct certificate_names){names, two == NULL ? 1 : 2},
                         CREDENTIAL_DAYS, time_wall_ms(), &chain.items[0], &err),
                     GW_OK);
    assert_int_equal(key_to_pem(key, &pem, &err), GW_OK);
    const struct tls_server_certificate certificate = {.name = names[0],
                                                       .chain = &chain,
                                                       .key = key,
                                                       .key_pem = buffer_slice(&pem),
                                                       .warn_before_ms = warn_before_ms};
    assert_int_equal(tls_credential_new(&certificate, false, &credential, &err), GW_OK);
    chain_deinit(&chain);
    buffer_deinit(&pem);
    return credential;
}

#endif
