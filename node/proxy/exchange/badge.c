/* Quoting for x-forwarded-client-cert.
 *
 * A certificate's texts are its owner's. What could end a quoted value or a line, or
 * is not ASCII, is escaped, so that nobody gets a second element or header by a name
 * that he chose [Envoy's header of the same name: Hash, Subject, URI, DNS]. */
#include "node/proxy/exchange/badge.h"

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

/* What could be read in two ways names nobody. */
static bool keep_name(struct badge *badge, struct slice text, bool is_uri)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] <= ' ' || text.data[i] >= 0x7f)
            return true;
    if (text.size == 0)
        return true;
    char *copy = slice_to_string(text);
    for (char *at = copy; copy != NULL && !is_uri && *at != '\0'; at++)
        *at = *at >= 'A' && *at <= 'Z' ? (char)(*at | 0x20) : *at;
    badge->names[badge->name_count] =
        (struct badge_name){is_uri, slice_of(copy, copy == NULL ? 0 : text.size)};
    badge->name_count += copy != NULL;
    return copy != NULL;
}

static bool put_names(struct badge *badge, struct buffer *out, X509 *certificate)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    if (names == NULL)
        return true;
    badge->names = calloc((size_t)sk_GENERAL_NAME_num(names) + 1, sizeof *badge->names);
    bool fine = badge->names != NULL;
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
               put_quoted(out, is) && keep_name(badge, is, name->type == GEN_URI);
    }
    GENERAL_NAMES_free(names);
    return fine;
}

static bool put_header(struct badge *badge, struct buffer *out, X509 *certificate,
                       struct slice subject)
{
    uint8_t print[CERTIFICATE_SHA256_SIZE];
    bool fine = buffer_append_slice(out, SLICE("Hash="));

    certificate_sha256(certificate, print);
    for (size_t i = 0; fine && i < sizeof print; i++)
        fine = buffer_printf(out, "%02x", print[i]);
    return fine && buffer_append_slice(out, SLICE(";Subject=")) &&
           put_quoted(out, subject) && put_names(badge, out, certificate);
}

struct badge *badge_new(X509 *certificate)
{
    struct badge *badge = calloc(1, sizeof *badge);
    struct buffer subject, header;

    buffer_init(&subject, BADGE_BYTES);
    buffer_init(&header, BADGE_BYTES);
    if (badge != NULL && certificate_subject(certificate, &subject) &&
        put_header(badge, &header, certificate, buffer_slice(&subject))) {
        badge->subject = slice_of(slice_to_string(buffer_slice(&subject)), subject.size);
        badge->header = slice_of(slice_to_string(buffer_slice(&header)), header.size);
    }
    buffer_deinit(&subject);
    buffer_deinit(&header);
    ERR_clear_error();
    if (badge != NULL && badge->subject.data != NULL && badge->header.data != NULL)
        return badge;
    badge_free(badge);
    return NULL;
}

void badge_free(struct badge *badge)
{
    if (badge == NULL)
        return;
    free((void *)(uintptr_t)badge->subject.data);
    free((void *)(uintptr_t)badge->header.data);
    for (unsigned i = 0; i < badge->name_count; i++)
        free((void *)(uintptr_t)badge->names[i].text.data);
    free(badge->names);
    free(badge);
}
