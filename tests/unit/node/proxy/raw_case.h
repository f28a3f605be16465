/* Reads the corpus of raw requests one case at a time, for any parser test.
 * bad_input.txt describes its own format. */
#ifndef GW_TESTS_UNIT_NODE_PROXY_RAW_CASE_H
#define GW_TESTS_UNIT_NODE_PROXY_RAW_CASE_H

#include <ctype.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define RAW_TEXT_MAX ((size_t)256 << 10)

struct raw_case {
    char section[32], title[128];
    char name[180]; /* both, for messages */
    int statuses[8];
    unsigned status_count;
    bool is_closed, is_half;
    char *send;
    size_t send_size;
    char *want; /* of the upstream */
    size_t want_size;
    bool may_be_unfinished;
};

static char *raw_put(char *at, const char *data, size_t size)
{
    memcpy(at, data, size);
    return at + size;
}

/* {NAME} and {TEXT*N}. */
static size_t raw_expand(const char *from, size_t size, char *out)
{
    static const struct {
        const char *name, *text;
    } names[] = {
        {"GET", "GET / HTTP/1.1\\r\\nHost: a.example"},
        {"POST", "POST / HTTP/1.1\\r\\nHost: a.example"},
        {"TE", "Transfer-Encoding: chunked"},
        {"NEXT", "GET /smuggled HTTP/1.1\\r\\nHost: a.example\\r\\n\\r\\n"},
    };
    char *at = out;
    for (const char *c = from, *end = from + size; c < end;) {
        const char *close = *c == '{' ? memchr(c, '}', (size_t)(end - c)) : NULL;
        if (close == NULL) {
            *at++ = *c++;
            continue;
        }
        const char *star = memrchr(c, '*', (size_t)(close - c));
        if (star != NULL) {
            for (unsigned long n = strtoul(star + 1, NULL, 10); n > 0; n--)
                at = raw_put(at, c + 1, (size_t)(star - c) - 1);
        } else {
            size_t length = (size_t)(close - c) - 1, i = 0;
            while (i < 4 && (strlen(names[i].name) != length ||
                             memcmp(names[i].name, c + 1, length) != 0))
                i++;
            assert_true(i < 4);
            at = raw_put(at, names[i].text, strlen(names[i].text));
        }
        c = close + 1;
    }
    return (size_t)(at - out);
}

static size_t raw_unescape(const char *from, size_t size, char *out)
{
    char *at = out;
    for (const char *c = from, *end = from + size; c < end; c++) {
        if (*c != '\\') {
            *at++ = *c;
            continue;
        }
        char digits[3] = {0};
        c++;
        switch (*c) {
        case 'r':
            *at++ = '\r';
            break;
        case 'n':
            *at++ = '\n';
            break;
        case 't':
            *at++ = '\t';
            break;
        case 'x':
            digits[0] = c[1];
            digits[1] = c[2];
            *at++ = (char)strtoul(digits, NULL, 16);
            c += 2;
            break;
        default:
            *at++ = *c;
            break;
        }
    }
    return (size_t)(at - out);
}

static void raw_append(char **text, size_t *size, const char *line, bool has_end,
                       const char *end)
{
    static char expanded[RAW_TEXT_MAX], raw[RAW_TEXT_MAX];
    size_t length = raw_expand(line, strlen(line), expanded);
    length = raw_unescape(expanded, length, raw);
    if (has_end)
        length = (size_t)(raw_put(raw + length, end, strlen(end)) - raw);
    *text = realloc(*text, *size + length + 1);
    memcpy(*text + *size, raw, length);
    *size += length;
    (*text)[*size] = '\0';
}

static void raw_trim(char *to, size_t room, const char *from)
{
    snprintf(to, room, "%s", from + strspn(from, " "));
    for (size_t size = strlen(to); size > 0 && to[size - 1] == ' ';)
        to[--size] = '\0';
}

static void raw_title(struct raw_case *one, char *line)
{
    char *section = strtok(line, "|"), *title = strtok(NULL, "|");
    raw_trim(one->section, sizeof one->section, section);
    raw_trim(one->title, sizeof one->title, title);
    snprintf(one->name, sizeof one->name, "RFC %s %s", one->section, one->title);
    for (char *word = strtok(strtok(NULL, "|"), " "); word != NULL;
         word = strtok(NULL, " ")) {
        if (isdigit((unsigned char)word[0]))
            one->statuses[one->status_count++] = atoi(word);
        else if (strcmp(word, "close") == 0)
            one->is_closed = true;
        else if (strcmp(word, "half") == 0)
            one->is_half = true;
        else
            assert_true(strcmp(word, "open") == 0 || strcmp(word, "none") == 0);
    }
}

/* The next case, to be freed; false at the end of the file. */
static bool raw_case_read(FILE *file, struct raw_case *one)
{
    char *line = NULL;
    size_t room = 0;
    ssize_t size;
    memset(one, 0, sizeof *one);
    raw_append(&one->want, &one->want_size, "", false, "");
    raw_append(&one->send, &one->send_size, "", false, "");
    while ((size = getline(&line, &room, file)) > 0) {
        if (line[size - 1] == '\n')
            line[--size] = '\0';
        if (line[0] == '#' || (size == 0 && one->name[0] == '\0'))
            continue;
        if (size == 0)
            break;
        if (strncmp(line, ">-", 2) == 0)
            raw_append(&one->send, &one->send_size, line + (size > 2 ? 3 : 2), false, "");
        else if (line[0] == '>')
            raw_append(&one->send, &one->send_size, line + (size > 1 ? 2 : 1), true,
                       "\r\n");
        else if (strcmp(line, "< unfinished") == 0)
            one->may_be_unfinished = true;
        else if (line[0] == '<')
            raw_append(&one->want, &one->want_size, line + 2, true, "\n");
        else
            raw_title(one, line);
    }
    free(line);
    return one->name[0] != '\0';
}

static void raw_case_free(struct raw_case *one)
{
    free(one->send);
    free(one->want);
}

/* Opens a file in this header's directory. */
static FILE *raw_open(const char *name)
{
    char path[1024];
    snprintf(path, sizeof path, GW_SOURCE "tests/unit/node/proxy/%s", name);
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    return file;
}

#endif
