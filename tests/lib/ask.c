/* A small dig for end-to-end tests: sends one query to a name server.
 *
 *   ask 127.0.0.1:5353 gw.test A [tcp] [subnet=10.0.0.0/24] [edns=1232] [tries=3]
 *
 * Prints the response code, then a line per record: "gw.test 20 A 10.0.0.1". Exits 0 on
 * a response with any code, 1 if no response matches the query, and 2 on a usage error. */
#include "tests/lib/dns_reader.h"

#include <poll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

static bool read_all(int fd, uint8_t *out, size_t size)
{
    while (size > 0) {
        ssize_t count = read(fd, out, size);
        if (count <= 0)
            return false;
        out += count;
        size -= (size_t)count;
    }
    return true;
}

/* Returns 0 if no response arrived. */
static size_t ask(const struct sockaddr_in *server, bool is_tcp, const uint8_t *question,
                  size_t size, uint8_t *out, size_t room)
{
    const struct timeval limit = {.tv_sec = 1};
    int fd = socket(AF_INET, is_tcp ? SOCK_STREAM : SOCK_DGRAM, 0);
    uint8_t framed[700];
    size_t got = 0;

    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    if (connect(fd, (const struct sockaddr *)server, sizeof *server) == 0) {
        if (!is_tcp) {
            ssize_t count = send(fd, question, size, 0) < 0 ? 0 : recv(fd, out, room, 0);
            got = count > 0 ? (size_t)count : 0;
        } else {
            framed[0] = (uint8_t)(size >> 8);
            framed[1] = (uint8_t)size;
            memcpy(framed + 2, question, size);
            if (write(fd, framed, size + 2) > 0 && read_all(fd, framed, 2)) {
                got = dns_u16(framed);
                got = got <= room && read_all(fd, out, got) ? got : 0;
            }
        }
    }
    close(fd);
    return got;
}

int main(int argc, char **argv)
{
    static struct dns_reading reading;
    static uint8_t got[65536];
    struct sockaddr_in server = {.sin_family = AF_INET};
    struct dns_asking asking = {.edns = 1232};
    uint8_t question[600];
    char *colon = argc < 4 ? NULL : strrchr(argv[1], ':');
    bool is_tcp = false;
    int tries = 3;

    if (colon != NULL) {
        *colon = '\0';
        server.sin_port = htons((uint16_t)atoi(colon + 1));
    }
    if (colon == NULL || inet_pton(AF_INET, argv[1], &server.sin_addr) != 1) {
        fprintf(stderr, "usage: ask ADDRESS:PORT NAME TYPE [tcp] [subnet=PREFIX] "
                        "[edns=BYTES] [tries=N]\n");
        return 2;
    }
    asking.name = argv[2];
    asking.type = argv[3];
    for (int i = 4; i < argc; i++) {
        is_tcp |= strcmp(argv[i], "tcp") == 0;
        if (strncmp(argv[i], "subnet=", 7) == 0)
            asking.subnet = argv[i] + 7;
        if (strncmp(argv[i], "edns=", 5) == 0)
            asking.edns = (unsigned)atoi(argv[i] + 5);
        if (strncmp(argv[i], "tries=", 6) == 0)
            tries = atoi(argv[i] + 6);
    }
    asking.id = (uint16_t)(getpid() ^ time(NULL));
    size_t size = dns_ask(&asking, question);
    while (tries-- > 0) {
        size_t count = ask(&server, is_tcp, question, size, got, sizeof got);
        if (count == 0 || !dns_read(got, count, &reading) || reading.id != asking.id)
            continue;
        if (reading.code < 6)
            puts(dns_code_names[reading.code]);
        else
            printf("CODE%u\n", reading.code);
        if (reading.is_cut)
            puts("TRUNCATED");
        if (reading.subnet[0] != '\0')
            printf("subnet %s\n", reading.subnet);
        fputs(reading.sections[0], stdout);
        for (char *line = strtok(reading.sections[1], "\n"); line != NULL;
             line = strtok(NULL, "\n"))
            printf("authority %s\n", line);
        return 0;
    }
    return 1;
}
