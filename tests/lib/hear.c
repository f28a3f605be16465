/* A receiver of webhooks and traces that records every request.
 *
 *   hear PORT FILE
 *
 * Each request's head and body go to FILE, followed by a line "--". The response status
 * is read from FILE.status (default: 200); "hang" means no response. It serves one
 * connection at a time, apart from those that hang. */
#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define REQUEST_MAX (8 << 20)

/* Returns the request's size once the body is complete, or 0 if it never is. */
static size_t read_request(int fd, char *bytes)
{
    size_t size = 0;

    for (;;) {
        ssize_t got = read(fd, bytes + size, REQUEST_MAX - size - 1);
        if (got <= 0)
            return 0;
        size += (size_t)got;
        bytes[size] = '\0';
        const char *end = strstr(bytes, "\r\n\r\n");
        const char *length = strstr(bytes, "content-length: ");
        if (end != NULL && length != NULL &&
            size >= (size_t)(end + 4 - bytes) + strtoul(length + 16, NULL, 10))
            return size;
    }
}

int main(int argc, char **argv)
{
    static char bytes[REQUEST_MAX];
    struct sockaddr_in address = {.sin_family = AF_INET};
    const int one = 1;

    signal(SIGPIPE, SIG_IGN);
    if (argc != 3)
        return 2;
    address.sin_port = htons((uint16_t)strtoul(argv[1], NULL, 10));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
    if (bind(listener, (const struct sockaddr *)&address, sizeof address) != 0 ||
        listen(listener, 64) != 0)
        return 1;
    for (;;) {
        int fd = accept(listener, NULL, NULL);
        char path[512], status[16] = "200";
        snprintf(path, sizeof path, "%s.status", argv[2]);
        FILE *file = fopen(path, "re");
        if (file != NULL) {
            if (fscanf(file, "%15s", status) != 1)
                snprintf(status, sizeof status, "200");
            fclose(file);
        }
        if (strcmp(status, "hang") == 0)
            continue; /* it is left open */
        size_t size = read_request(fd, bytes);
        if (size > 0) {
            file = fopen(argv[2], "ae");
            if (file != NULL) {
                fwrite(bytes, 1, size, file);
                fputs("\n--\n", file);
                fclose(file);
            }
            dprintf(fd, "HTTP/1.1 %s Heard\r\ncontent-length: 0\r\n\r\n", status);
        }
        close(fd);
    }
}
