/* Passphrase input. It never comes from an argument or the environment, which other users
 * can see. */
#include "pki/passphrase.h"

#include "base/text.h"
#include "cli/core/passphrase.h"
#include "pki/key.h"
#include "pki/keyfile.h"

#include <fcntl.h>
#include <stdio.h>
#include <termios.h>
#include <unistd.h>

#define LINE_MAX_BYTES 1024

static bool prompt_hidden(const char *prompt, struct buffer *out)
{
    struct termios old, quiet;
    char line[LINE_MAX_BYTES];
    FILE *terminal = fopen("/dev/tty", "r+e");
    bool is_read = false;

    if (terminal == NULL)
        return false;
    int fd = fileno(terminal);
    fputs(prompt, terminal);
    fflush(terminal);
    if (tcgetattr(fd, &old) == 0) {
        quiet = old;
        quiet.c_lflag &= ~(tcflag_t)ECHO;
        tcsetattr(fd, TCSAFLUSH, &quiet);
        is_read = fgets(line, sizeof line, terminal) != NULL;
        tcsetattr(fd, TCSAFLUSH, &old);
    }
    fputc('\n', terminal);
    fclose(terminal);
    if (is_read)
        buffer_append(out, line, strcspn(line, "\n"));
    explicit_bzero(line, sizeof line);
    return is_read;
}

static int prompt_passphrase(bool twice, struct buffer *passphrase)
{
    struct buffer again;
    int exit_code = EXIT_OK;

    if (!prompt_hidden("Passphrase: ", passphrase))
        return fail(GW_USAGE, "run the command again with --passphrase-file FILE",
                    "there is no terminal to ask for a passphrase");
    buffer_init(&again, LINE_MAX_BYTES);
    if (twice && (!prompt_hidden("Repeat the passphrase: ", &again) ||
                  !slice_equal(buffer_slice(&again), buffer_slice(passphrase))))
        exit_code =
            fail(GW_INVALID, "run the command again", "the passphrases do not match");
    buffer_wipe(&again);
    return exit_code;
}

static void append_first_line(struct buffer *out, struct slice text)
{
    buffer_append_slice(out, slice_sub(text, 0, slice_find_byte(text, '\n')));
}

/* A file of random bytes is not text, so it is left as it is. */
static void append_passphrase(struct buffer *passphrase, struct slice file)
{
    struct buffer normal;
    struct error ignored;

    buffer_init(&normal, 0);
    const bool is_text = text_append_normalized(&normal, file, &ignored) == GW_OK &&
                         slice_is_utf8(buffer_slice(&normal));
    append_first_line(passphrase, is_text ? buffer_slice(&normal) : file);
    buffer_wipe(&normal);
}

/* `verbatim` (may be NULL) receives the bytes of the file up to its first LF. */
static int read_passphrase(const struct invocation *invocation, bool twice,
                           struct buffer *passphrase, struct buffer *verbatim)
{
    const char *file = option_value(invocation, "--passphrase-file");
    struct error err = ERROR_NONE;
    struct buffer text;
    char chunk[256];
    size_t size;

    if (file == NULL)
        return prompt_passphrase(twice, passphrase);
    buffer_init(&text, 0);
    if (strcmp(file, "-") == 0) {
        while ((size = fread(chunk, 1, sizeof chunk, stdin)) > 0)
            buffer_append(&text, chunk, size);
    } else if (keyfile_read(file, 64u << 10, &text, &err) != GW_OK) {
        buffer_wipe(&text);
        return fail_error(&err, "write the passphrase into a file, mode 0600");
    }
    append_passphrase(passphrase, buffer_slice(&text));
    if (verbatim != NULL)
        append_first_line(verbatim, buffer_slice(&text));
    buffer_wipe(&text);
    explicit_bzero(chunk, sizeof chunk);
    return EXIT_OK;
}

int passphrase_read(const struct invocation *invocation, bool twice,
                    struct buffer *passphrase)
{
    return read_passphrase(invocation, twice, passphrase, NULL);
}

/* The file's checksum covers its exact bytes, so the spaces and blank lines that an editor
 * or a mail program added are removed. */
static enum result read_key_file(const char *path, struct buffer *out, struct error *err)
{
    struct buffer text;
    struct slice line;

    buffer_init(&text, 0);
    const enum result result = keyfile_read_text(path, PASSPHRASE_FILE_MAX, &text, err);
    for (struct slice rest = buffer_slice(&text); text_next_line(&rest, &line);)
        if (text_trim(line).size > 0)
            buffer_printf(out, "%.*s\n", SLICE_ARG(text_trim(line)));
    buffer_deinit(&text);
    return result;
}

/* A gwctl of stored format 6 includes a file's CR or byte order mark in the passphrase. */
static enum result unwrap(struct slice text, struct slice passphrase, struct slice verbatim,
                          struct seal_key *ret_key, struct passphrase_about *ret_about,
                          struct error *err)
{
    const enum result result = passphrase_unwrap(text, passphrase, ret_key, ret_about, err);

    if (result != GW_UNAUTHORISED || verbatim.size == 0 ||
        slice_equal(passphrase, verbatim))
        return result;
    *err = ERROR_NONE;
    return passphrase_unwrap(text, verbatim, ret_key, ret_about, err);
}

int passphrase_open(const struct invocation *invocation, const char *file,
                    struct seal_key *ret_key, struct passphrase_about *ret_about)
{
    struct passphrase_about about;
    struct buffer text, passphrase, verbatim;
    struct error err = ERROR_NONE;
    char why[512];

    buffer_init(&text, 0);
    buffer_init(&passphrase, LINE_MAX_BYTES);
    buffer_init(&verbatim, LINE_MAX_BYTES);
    int exit_code = EXIT_OK;
    if (read_key_file(file, &text, &err) != GW_OK)
        exit_code = fail_error(
            &err, "gwctl cluster keys export FILE, while the cluster is running");
    else
        exit_code = read_passphrase(invocation, false, &passphrase, &verbatim);
    if (exit_code == EXIT_OK &&
        unwrap(buffer_slice(&text), buffer_slice(&passphrase), buffer_slice(&verbatim),
               ret_key, &about, &err) != GW_OK) {
        snprintf(why, sizeof why, "%s", err.text);
        error_set(&err, err.code, "'%s' %s", file, why);
        const struct slice given = buffer_slice(&passphrase);
        exit_code = fail_error(
            &err,
            err.code == GW_UNAUTHORISED && text_trim(given).size < given.size
                ? "remove the spaces around the passphrase, unless they are part of it"
                : "run the command again with the right file and passphrase");
    } else if (exit_code == EXIT_OK && ret_about != NULL) {
        *ret_about = about;
    }
    buffer_wipe(&passphrase);
    buffer_wipe(&verbatim);
    buffer_deinit(&text);
    return exit_code;
}
