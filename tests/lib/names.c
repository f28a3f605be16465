/* A name server on loopback: names PORT FILE. It reads the file for every query, so a
 * test changes records by rewriting it. See dns_server.h for the format. */
#include "tests/lib/dns_server.h"

int main(int argc, char **argv)
{
    static char zone[65536];
    struct dns_sockets sockets;

    if (argc < 3 || !dns_server_open(&sockets, (uint16_t)atoi(argv[1]))) {
        fprintf(stderr, "usage: names PORT FILE, of a free port\n");
        return 2;
    }
    for (;;) {
        struct pollfd polls[2] = {{sockets.udp, POLLIN, 0}, {sockets.tcp, POLLIN, 0}};
        if (poll(polls, 2, -1) <= 0)
            continue;
        FILE *file = fopen(argv[2], "re");
        size_t size = file == NULL ? 0 : fread(zone, 1, sizeof zone - 1, file);
        zone[size] = '\0';
        if (file != NULL)
            fclose(file);
        dns_server_step(&sockets, zone, 0);
    }
}
