/* Nodes before format 7 skip a TRUSTED CERTIFICATE, and reject a bundle of nothing else. */
#include "model/kinds/ca_bundle.h"

#include "model/formats/types.h"

#define TRUSTED_FORMAT 7

uint64_t ca_bundle_format(const void *value)
{
    const struct blob *blob = value;

    if (blob->form != BLOB_INLINE ||
        slice_find(blob->value, SLICE("-----BEGIN TRUSTED CERTIFICATE-----")) == SIZE_MAX)
        return 0;
    return slice_find(blob->value, SLICE("-----BEGIN CERTIFICATE-----")) == SIZE_MAX
               ? TRUSTED_FORMAT
               : 0;
}
