/* Fields that hold a PEM bundle of CA certificates. */
#ifndef GW_MODEL_KINDS_CA_BUNDLE_H
#define GW_MODEL_KINDS_CA_BUNDLE_H

#include <stdint.h>

/* The stored format that the bundle needs. `value` points to a struct blob. */
uint64_t ca_bundle_format(const void *value);

#endif
