/* Finds and masks passwords in URLs and addresses. */
#include "model/formats/password_mask.h"

#include <ctype.h>

#define SEARCHED_MAX 4096 /* bytes of one URL; a line of JSON may be a whole file */
#define CUT_MIN      32   /* bytes after "USER:" that cannot be a mistyped port */

static bool is_one_of(char byte, const char *set)
{
    return byte != '\0' && strchr(set, byte) != NULL;
}

/* Returns `text` up to its closing quote. A quote is part of the text unless a delimiter
 * follows it. A mask therefore never crosses the end of a JSON string. */
static struct slice until_closing_quote(struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '\\')
            i++;
        else if (text.data[i] == '\n' ||
                 (is_one_of(text.data[i], "'\"") &&
                  (i + 1 == text.size || is_one_of(text.data[i + 1], " \t\r\n,:;)]}"))))
            return slice_sub(text, 0, i);
    }
    return text;
}

/* Returns the password of USER:PASSWORD@HOST, or an empty slice. A password may contain '/'
 * and '@'. */
static struct slice password_of_authority(struct slice rest)
{
    size_t colon = SIZE_MAX, at = 0;

    for (size_t i = 0; i < rest.size; i++) {
        if (rest.data[i] == '/' && (colon == SIZE_MAX || at > colon))
            break;
        if (rest.data[i] == ':' && colon == SIZE_MAX)
            colon = i;
        if (rest.data[i] == '@')
            at = i;
    }
    return at > colon ? slice_sub(rest, colon + 1, at - colon - 1) : SLICE("");
}

static bool starts_with_port(struct slice text)
{
    size_t size = 0;

    while (size < text.size && isdigit((unsigned char)text.data[size]))
        size++;
    return size > 0 && size <= 5 &&
           (size == text.size || !isalnum((unsigned char)text.data[size]));
}

/* Finds a password that does not end in `word`: it has a space or a quote, or the message
 * was cut before the '@'. `rest` starts at `word` and goes on to the end of the text. */
static struct slice password_beyond_word(struct slice word, struct slice rest)
{
    const size_t colon = slice_find_byte(word, ':');

    if (colon == SIZE_MAX || colon + 1 == word.size || word.data[0] == '[' ||
        slice_find_byte(word, '/') < colon || slice_ends_with(word, SLICE(":")) ||
        starts_with_port(slice_from(word, colon + 1)))
        return SLICE("");
    rest = until_closing_quote(slice_sub(rest, 0, SEARCHED_MAX));
    const struct slice password = password_of_authority(rest);
    if (password.size > 0)
        return password;
    const struct slice cut = slice_from(slice_sub(rest, 0, word.size), colon + 1);
    return cut.size >= CUT_MIN && slice_find_byte(cut, '/') == SIZE_MAX &&
                   slice_find_byte(cut, ':') == SIZE_MAX
               ? cut
               : SLICE("");
}

static struct slice password_after_scheme(struct slice word, struct slice rest)
{
    const struct slice password = password_of_authority(slice_sub(word, 0, SEARCHED_MAX));

    return password.size > 0 ? password : password_beyond_word(word, rest);
}

static struct slice password_without_scheme(struct slice word, struct slice rest,
                                            bool is_quoted)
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
    const struct slice password = password_of_authority(word);
    if (password.size == 0)
        return is_quoted ? password_beyond_word(word, rest) : password;
    const bool has_host = user.size + password.size + strlen(":@") < word.size;
    return has_host ? password : SLICE("");
}

/* Overwrites the part of `copy` that was copied from `password`, a part of `text`. */
static bool overwrite(char *copy, size_t size, struct slice text, struct slice password)
{
    if (password.size == 0)
        return false;
    const size_t start = (size_t)(password.data - text.data);
    for (size_t i = start; i < start + password.size && i < size; i++)
        copy[i] = '*';
    return true;
}

/* Returns whether `text` has a password. `copy` holds its first `size` bytes. */
static bool overwrite_all(char *copy, size_t size, struct slice text)
{
    bool is_found = false;

    for (size_t start = 0, end; start < text.size; start = end + 1) {
        for (end = start; end < text.size && !is_one_of(text.data[end], " \t\n\"");)
            end++;
        struct slice word = slice_sub(text, start, end - start);
        size_t scheme_end = slice_find(word, SLICE("://"));
        const bool is_quoted =
            start == 0 || text.data[start - 1] == '"' || text.data[start] == '\'';
        if (scheme_end == SIZE_MAX)
            is_found |= overwrite(
                copy, size, text,
                password_without_scheme(word, slice_from(text, start), is_quoted));
        for (; scheme_end != SIZE_MAX; scheme_end = slice_find(word, SLICE("://"))) {
            word = slice_from(word, scheme_end + strlen("://"));
            is_found |=
                overwrite(copy, size, text,
                          password_after_scheme(word, slice_from(text, end - word.size)));
        }
    }
    return is_found;
}

struct slice password_mask(struct slice text, char *out, size_t capacity)
{
    const size_t size = slice_sub(text, 0, capacity).size;

    if (size > 0)
        memmove(out, text.data, size);
    overwrite_all(out, size, slice_sub(text, 0, size + SEARCHED_MAX));
    return slice_of(out, size);
}

bool password_mask_is_needed(struct slice text)
{
    return overwrite_all(NULL, 0, slice_sub(text, 0, SEARCHED_MAX));
}
