/* Converts the content of a secret to a header value. */
#include "model/kinds/secret_header.h"

#include "base/text.h"
#include "model/formats/units.h"

bool secret_header_value(struct slice content, struct buffer *text, struct slice *ret_value)
{
    struct error err;

    buffer_reset(text);
    if (text_append_normalized(text, content, &err) != GW_OK)
        return false;
    *ret_value = text_trim(buffer_slice(text));
    return ret_value->size > 0 && header_value_is_valid(*ret_value);
}
