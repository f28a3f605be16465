/* Opens TLS connections as fast as possible, with one GET on each.
 *
 *     handshakes PORT SECONDS THREADS [resume]
 *
 * With `resume` a thread presents the session of its last connection. Prints "result
 * DONE RESUMED ERRORS SECONDS P50 P99", times in microseconds. */
#include "tests/bench/sockets.h"

#include <openssl/ssl.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>

#define THREADS 64
#define SAMPLES 400000u

struct runner {
    pthread_t thread;
    uint64_t done, resumed, errors;
    SSL_SESSION *session; /* owned */
    uint32_t *us;         /* SAMPLES of them */
};

static struct sockaddr_in address;
static SSL_CTX *context;
static bool resumes;
static uint64_t ends_ns;

static int keep_session(SSL *tls, SSL_SESSION *session)
{
    struct runner *runner = SSL_get_app_data(tls);

    if (!resumes)
        return 0;
    SSL_SESSION_free(runner->session);
    runner->session = session;
    return 1;
}

/* Whether an answer came, as long as it said. */
static bool get(SSL *tls)
{
    static const char request[] = "GET / HTTP/1.1\r\nHost: bench.example\r\n\r\n";
    char answer[8192];
    size_t size = 0, wanted = 0;

    if (SSL_write(tls, request, sizeof request - 1) <= 0)
        return false;
    while (wanted == 0 || size < wanted) {
        const int got = SSL_read(tls, answer + size, (int)(sizeof answer - 1 - size));
        if (got <= 0)
            return false;
        size += (size_t)got;
        answer[size] = '\0';
        const char *end = strstr(answer, "\r\n\r\n");
        const char *length = strcasestr(answer, "\r\ncontent-length:");
        if (wanted == 0 && end != NULL && length != NULL)
            wanted = (size_t)(end + 4 - answer) + strtoul(length + 17, NULL, 10);
    }
    return true;
}

static bool call(struct runner *runner, bool *ret_resumed)
{
    /* Ended by a reset, so that no port is left waiting. */
    const struct linger linger = {.l_onoff = 1};
    const struct timeval patience = {.tv_sec = 3};
    bool is_good = false;

    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    if (fd < 0)
        return false;
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof linger);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    if (connect(fd, (struct sockaddr *)&address, sizeof address) == 0) {
        SSL *tls = SSL_new(context);
        SSL_set_app_data(tls, runner);
        SSL_set_fd(tls, fd);
        SSL_set_tlsext_host_name(tls, "bench.example");
        if (runner->session != NULL)
            SSL_set_session(tls, runner->session);
        is_good = SSL_connect(tls) == 1 && get(tls);
        *ret_resumed = SSL_session_reused(tls) == 1;
        SSL_set_shutdown(tls, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
        SSL_free(tls);
    }
    close(fd);
    return is_good;
}

static void *run(void *data)
{
    struct runner *runner = data;
    uint64_t started_ns;

    while ((started_ns = now_ns()) < ends_ns) {
        bool resumed = false;
        if (!call(runner, &resumed)) {
            runner->errors++;
            continue;
        }
        runner->resumed += resumed;
        if (runner->done < SAMPLES)
            runner->us[runner->done] = (uint32_t)((now_ns() - started_ns) / 1000);
        runner->done++;
    }
    return NULL;
}

int main(int argc, char **argv)
{
    static struct runner runners[THREADS];
    uint64_t done = 0, resumed = 0, errors = 0;
    size_t count = 0;

    if (argc < 4) {
        fprintf(stderr, "usage: handshakes PORT SECONDS THREADS [resume]\n");
        return 2;
    }
    int threads = atoi(argv[3]);
    threads = threads > THREADS ? THREADS : threads;
    resumes = argc > 4;
    address = loopback(atoi(argv[1]));
    signal(SIGPIPE, SIG_IGN);
    context = SSL_CTX_new(TLS_client_method());
    SSL_CTX_set_session_cache_mode(context, resumes ? SSL_SESS_CACHE_CLIENT |
                                                          SSL_SESS_CACHE_NO_INTERNAL
                                                    : SSL_SESS_CACHE_OFF);
    SSL_CTX_set1_groups_list(context, BENCH_GROUPS);
    SSL_CTX_sess_set_new_cb(context, keep_session);

    const uint64_t started_ns = now_ns();
    ends_ns = started_ns + (uint64_t)(atof(argv[2]) * 1e9);
    for (int i = 0; i < threads; i++) {
        runners[i].us = malloc(SAMPLES * sizeof *runners[i].us);
        if (runners[i].us == NULL ||
            pthread_create(&runners[i].thread, NULL, run, &runners[i]) != 0)
            return 1;
    }
    uint32_t *us = malloc((size_t)threads * SAMPLES * sizeof *us);
    if (us == NULL)
        return 1;
    for (int i = 0; i < threads; i++) {
        const struct runner *runner = &runners[i];
        pthread_join(runner->thread, NULL);
        const size_t samples = runner->done < SAMPLES ? runner->done : SAMPLES;
        memcpy(us + count, runner->us, samples * sizeof *us);
        count += samples;
        done += runner->done;
        resumed += runner->resumed;
        errors += runner->errors;
    }
    const double seconds = (double)(now_ns() - started_ns) / 1e9;
    qsort(us, count, sizeof *us, compare_us);
    printf("result %lu %lu %lu %.3f %u %u\n", done, resumed, errors, seconds,
           quantile(us, count, 0.5), quantile(us, count, 0.99));
    return 0;
}
