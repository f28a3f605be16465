/* gwctl certs root, and a local copy of the internal CA's root certificate. */
#include "cli/core/internal_root.h"

#include "base/fd.h"
#include "base/hash.h"
#include "cli/core/client.h"
#include "model/kinds/kind_certificate.h"
#include "pki/certificate.h"
#include "pki/chain.h"
#include "pki/keyfile.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* The root is the last certificate of the CA's chain. */
static int fetch_root(const struct invocation *invocation, struct buffer *pem)
{
    struct chain chain = {{NULL}, 0};
    struct error err = ERROR_NONE;
    struct admin_reply response;
    int exit_code = client_list(invocation, KIND_CERTIFICATE, &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    const struct value *items = value_get(response.root, "items");
    const struct value *ca = items != NULL ? items->first : NULL;
    while (ca != NULL && !slice_equal(value_text(value_get(ca, "metadata"), "name"),
                                      SLICE(INTERNAL_CA_NAME)))
        ca = ca->next;
    if (ca == NULL)
        exit_code =
            fail(GW_NOT_FOUND, "gwctl expose HOST UPSTREAM --tls internal creates it",
                 "the cluster has no internal CA (Certificate '" INTERNAL_CA_NAME "')");
    else if (chain_from_pem(value_text(value_get(value_get(ca, "spec"), "chain"), "inline"),
                            &chain, &err) != GW_OK ||
             certificate_to_pem(chain.items[chain.count - 1], pem, &err) != GW_OK)
        exit_code = fail_error(&err, "gwctl get certificate " INTERNAL_CA_NAME " -o yaml");
    chain_deinit(&chain);
    admin_reply_free(&response);
    return exit_code;
}

static int run_certificates_root(struct invocation *invocation)
{
    struct buffer pem;

    buffer_init(&pem, 0);
    int exit_code = fetch_root(invocation, &pem);
    if (exit_code == EXIT_OK && invocation->output == OUTPUT_JSON) {
        struct buffer json;
        struct json_writer writer;
        buffer_init(&json, 0);
        json_writer_init(&writer, &json, true);
        json_write_object(&writer);
        json_write_text(&writer, "pem", buffer_slice(&pem));
        json_write_object_end(&writer);
        printf("%.*s\n", SLICE_ARG(buffer_slice(&json)));
        buffer_deinit(&json);
    } else if (exit_code == EXIT_OK) {
        fwrite(pem.data, 1, pem.size, stdout);
    }
    buffer_deinit(&pem);
    return exit_code;
}

/* The name depends on the content, so the roots of several clusters can coexist. */
static bool save_in_cache(struct slice pem, char *path, size_t size)
{
    const char *cache = getenv("XDG_CACHE_HOME"), *home = getenv("HOME");
    char directory[1024];
    struct error err;

    /* Under sudo, the user who runs curl could not read root's home directory. */
    if (getenv("SUDO_USER") != NULL)
        return false;
    if (cache != NULL && cache[0] == '/')
        snprintf(directory, sizeof directory, "%s", cache);
    else if (home != NULL && home[0] == '/')
        snprintf(directory, sizeof directory, "%s/.cache", home);
    else
        return false;
    mkdir(directory, 0700); /* a failure shows when the file is written */
    snprintf(path, size, "%s/gwctl", directory);
    mkdir(path, 0755);
    snprintf(path, size, "%s/gwctl/root-%08x.crt", directory, (unsigned)hash_stable(pem));
    return keyfile_write(path, pem, 0644, &err) == GW_OK;
}

static bool save_temporary(struct slice pem, char *path, size_t size)
{
    const char *directory = getenv("TMPDIR");

    snprintf(path, size, "%s/gwctl-root-XXXXXX.crt",
             directory != NULL && directory[0] == '/' ? directory : "/tmp");
    int fd = mkstemps(path, (int)strlen(".crt"));
    if (fd < 0)
        return false;
    bool is_saved = fchmod(fd, 0644) == 0 && fd_write_all(fd, pem);
    return close(fd) == 0 && is_saved;
}

int internal_root_save(const struct invocation *invocation, struct buffer *path)
{
    char file[1100];
    struct buffer pem;

    buffer_init(&pem, 0);
    int exit_code = fetch_root(invocation, &pem);
    if (exit_code == EXIT_OK && (save_in_cache(buffer_slice(&pem), file, sizeof file) ||
                                 save_temporary(buffer_slice(&pem), file, sizeof file)))
        buffer_printf(path, "%s", file);
    else if (exit_code == EXIT_OK)
        exit_code =
            fail(GW_IO, "gwctl certs root > root.crt",
                 "cannot save the root certificate as '%s': %s", file, strerror(errno));
    buffer_deinit(&pem);
    return exit_code;
}

static const struct command commands[] = {
    {.words = "certs root",
     .summary = "Print the root certificate of the internal CA as PEM.",
     .run = run_certificates_root},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_ACCESS, 20);
