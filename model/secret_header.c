#include "model/secret_header.h"

#include "model/units.h"

static bool is_space(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

bool secret_header_value(struct slice content, struct slice *ret_value)
{
    const struct slice bom = SLICE("\xef\xbb\xbf");

    if (slice_starts_with(content, bom))
        content = slice_from(content, bom.size);
    while (content.size > 0 && is_space(content.data[0]))
        content = slice_from(content, 1);
    while (content.size > 0 && is_space(content.data[content.size - 1]))
        content.size--;
    *ret_value = content;
    return content.size > 0 && header_value_is_valid(content);
}
