/* Converts internationalised domain names with libidn2. */
#include "model/formats/idn.h"

#include <idn2.h>

static bool needs_conversion(struct slice host)
{
    for (size_t i = 0; i < host.size; i++)
        if ((unsigned char)host.data[i] >= 0x80)
            return slice_find_byte(host, '\0') == SIZE_MAX;
    return false;
}

struct slice idn_to_ascii(struct arena *arena, struct slice host)
{
    const size_t wildcard_size = slice_starts_with(host, SLICE("*.")) ? 2 : 0;
    char *ascii = NULL;

    if (!needs_conversion(host))
        return host;
    const char *name = arena_string(arena, slice_from(host, wildcard_size));
    if (name == NULL ||
        idn2_to_ascii_8z(name, &ascii, IDN2_NFC_INPUT | IDN2_NONTRANSITIONAL) != IDN2_OK)
        return host;
    const struct slice converted =
        arena_printf(arena, "%.*s%s", (int)wildcard_size, host.data, ascii);
    idn2_free(ascii);
    return converted.data != NULL ? converted : host;
}
