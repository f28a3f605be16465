#include "model/password_mask.h"

#include <ctype.h>

#define SEARCHED_MAX 4096 /* bytes; a line of JSON may be a whole file */

/* These two return the password in a word, or an empty slice. A password may contain '/'
 * and '@'. */

static struct slice password_after_scheme(struct slice rest)
{
    size_t colon = SIZE_MAX, at = 0;

    for (size_t i = 0; i < rest.size; i++) {
        if (rest.data[i] == '/' && (colon == SIZE_MAX || at > 0))
            break;
        if (rest.data[i] == ':' && colon == SIZE_MAX)
            colon = i;
        if (rest.data[i] == '@')
            at = i;
    }
    return at > colon ? slice_sub(rest, colon + 1, at - colon - 1) : SLICE("");
}

static struct slice password_without_scheme(struct slice word)
{
    static const char *const not_users[] = {"mailto", "email", "unix"};
    const struct slice user = slice_sub(word, 0, slice_find_byte(word, ':'));

    /* A path, or a regular expression such as "(?:a|b)@example", has no user. */
    if (user.size == 0 || slice_find_byte(user, '/') != SIZE_MAX ||
        !isalnum((unsigned char)user.data[user.size - 1]))
        return SLICE("");
    for (size_t i = 0; i < sizeof not_users / sizeof *not_users; i++)
        if (slice_ends_with(user, slice_from_string(not_users[i])))
            return SLICE("");
    const struct slice password = password_after_scheme(word);
    const bool has_host = user.size + password.size + strlen(":@") < word.size;
    return has_host ? password : SLICE("");
}

/* Overwrites the part of `copy` that was copied from `password`, a part of `text`. */
static void overwrite(char *copy, size_t size, struct slice text, struct slice password)
{
    if (password.size == 0)
        return;
    const size_t start = (size_t)(password.data - text.data);
    for (size_t i = start; i < start + password.size && i < size; i++)
        copy[i] = '*';
}

struct slice password_mask(struct slice text, char *out, size_t capacity)
{
    const size_t size = slice_sub(text, 0, capacity).size;

    if (size > 0)
        memmove(out, text.data, size);
    text = slice_sub(text, 0, SEARCHED_MAX);
    for (size_t start = 0, end; start < size; start = end + 1) {
        for (end = start; end < text.size && strchr(" \t\"", text.data[end]) == NULL;)
            end++;
        struct slice word = slice_sub(text, start, end - start);
        size_t scheme_end = slice_find(word, SLICE("://"));
        if (scheme_end == SIZE_MAX)
            overwrite(out, size, text, password_without_scheme(word));
        for (; scheme_end != SIZE_MAX; scheme_end = slice_find(word, SLICE("://"))) {
            word = slice_from(word, scheme_end + strlen("://"));
            overwrite(out, size, text, password_after_scheme(word));
        }
    }
    return slice_of(out, size);
}
