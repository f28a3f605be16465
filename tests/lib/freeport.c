/* freeport N FROM SIZE: prints the first N free loopback TCP ports among the SIZE ports
 * from FROM. Each end-to-end test has its own block below the kernel's ephemeral range
 * and goes through it once (tests/lib/cluster.sh), so a port that is assigned but not
 * yet bound is never assigned twice. */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

int main(int argc, char **argv)
{
    int wanted = argc > 1 ? atoi(argv[1]) : 0;
    int from = argc > 3 ? atoi(argv[2]) : 0;
    int size = argc > 3 ? atoi(argv[3]) : 0;

    if (wanted < 1 || from < 1 || size < 1 || from + size > 65536) {
        fprintf(stderr, "usage: freeport N FROM SIZE\n");
        return 2;
    }
    for (int port = from; wanted > 0 && port < from + size; port++) {
        struct sockaddr_in address = {.sin_family = AF_INET,
                                      .sin_addr = {htonl(INADDR_LOOPBACK)},
                                      .sin_port = htons((unsigned short)port)};
        int fd = socket(AF_INET, SOCK_STREAM, 0);
        if (fd < 0)
            return 1;
        if (bind(fd, (struct sockaddr *)&address, sizeof address) == 0) {
            printf("%d\n", port);
            wanted--;
        }
        close(fd);
    }
    return wanted > 0;
}
