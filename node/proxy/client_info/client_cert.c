/* Builds x-forwarded-client-cert in Envoy's format: Hash, Subject, URI, DNS.
 *
 * The client controls the strings in its certificate. Bytes that could end a quoted value
 * or a line, and bytes outside ASCII, are escaped. So a crafted name cannot inject an
 * element or a header. */
#include "node/proxy/client_info/client_cert.h"

#include "base/buffer.h"
#include "pki/certificate.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdlib.h>

static bool put_quoted(struct buffer *out, struct slice text)
{
    bool fine = buffer_append_byte(out, '"');
    for (size_t i = 0; fine && i < text.size; i++) {
        unsigned char byte = (unsigned char)text.data[i];
        if (byte == '"' || byte == '\\')
            fine = buffer_append_byte(out, '\\') && buffer_append_byte(out, (char)byte);
        else if (byte < 0x20 || byte >= 0x7f)
            fine = buffer_printf(out, "%%%02X", byte);
        else
            fine = buffer_append_byte(out, (char)byte);
    }
    return fine && buffer_append_byte(out, '"');
}

/* Skips names that could be ambiguous: empty, or with spaces, control or non-ASCII
 * bytes. */
static bool keep_name(struct client_cert *client_cert, struct slice text, bool is_uri)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] <= ' ' || text.data[i] >= 0x7f)
            return true;
    if (text.size == 0)
        return true;
    char *copy = slice_to_string(text);
    for (char *at = copy; copy != NULL && !is_uri && *at != '\0'; at++)
        *at = *at >= 'A' && *at <= 'Z' ? (char)(*at | 0x20) : *at;
    client_cert->names[client_cert->name_count] =
        (struct client_cert_name){is_uri, slice_of(copy, copy == NULL ? 0 : text.size)};
    client_cert->name_count += copy != NULL;
    return copy != NULL;
}

static bool put_names(struct client_cert *client_cert, struct buffer *out,
                      X509 *certificate)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    if (names == NULL)
        return true;
    client_cert->names =
        calloc((size_t)sk_GENERAL_NAME_num(names) + 1, sizeof *client_cert->names);
    bool fine = client_cert->names != NULL;
    for (int i = 0; fine && i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        const ASN1_IA5STRING *text = name->type == GEN_URI
                                         ? name->d.uniformResourceIdentifier
                                     : name->type == GEN_DNS ? name->d.dNSName
                                                             : NULL;
        if (text == NULL)
            continue;
        struct slice is = slice_of((const char *)ASN1_STRING_get0_data(text),
                                   (size_t)ASN1_STRING_length(text));
        fine = buffer_append_slice(out, name->type == GEN_URI ? SLICE(";URI=")
                                                              : SLICE(";DNS=")) &&
               put_quoted(out, is) && keep_name(client_cert, is, name->type == GEN_URI);
    }
    GENERAL_NAMES_free(names);
    return fine;
}

static bool put_header(struct client_cert *client_cert, struct buffer *out,
                       X509 *certificate, struct slice subject)
{
    uint8_t print[CERTIFICATE_SHA256_SIZE];
    bool fine = buffer_append_slice(out, SLICE("Hash="));

    certificate_sha256(certificate, print);
    for (size_t i = 0; fine && i < sizeof print; i++)
        fine = buffer_printf(out, "%02x", print[i]);
    return fine && buffer_append_slice(out, SLICE(";Subject=")) &&
           put_quoted(out, subject) && put_names(client_cert, out, certificate);
}

struct client_cert *client_cert_new(X509 *certificate)
{
    struct client_cert *client_cert = calloc(1, sizeof *client_cert);
    struct buffer subject, header;

    buffer_init(&subject, CLIENT_CERT_BYTES);
    buffer_init(&header, CLIENT_CERT_BYTES);
    if (client_cert != NULL && certificate_subject(certificate, &subject) &&
        put_header(client_cert, &header, certificate, buffer_slice(&subject))) {
        client_cert->subject =
            slice_of(slice_to_string(buffer_slice(&subject)), subject.size);
        client_cert->header = slice_of(slice_to_string(buffer_slice(&header)), header.size);
    }
    buffer_deinit(&subject);
    buffer_deinit(&header);
    ERR_clear_error();
    if (client_cert != NULL && client_cert->subject.data != NULL &&
        client_cert->header.data != NULL)
        return client_cert;
    client_cert_free(client_cert);
    return NULL;
}

void client_cert_free(struct client_cert *client_cert)
{
    if (client_cert == NULL)
        return;
    free((void *)(uintptr_t)client_cert->subject.data);
    free((void *)(uintptr_t)client_cert->header.data);
    for (unsigned i = 0; i < client_cert->name_count; i++)
        free((void *)(uintptr_t)client_cert->names[i].text.data);
    free(client_cert->names);
    free(client_cert);
}
