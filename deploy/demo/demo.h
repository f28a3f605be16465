/* State and types shared by the demo's files: options, nodes and upstreams. Main thread
 * only. */
#ifndef DEPLOY_DEMO_DEMO_H
#define DEPLOY_DEMO_DEMO_H

#include "deploy/demo/ports.h"
#include "deploy/demo/process.h"
#include "deploy/demo/traffic.h"

#include <limits.h>
#include <stdio.h>

enum {
    NODES_MAX = 7,
    UPSTREAMS_MAX = 10,
    ATTEMPTS = 4,
    START_MS = 30000, /* per step; long enough for a busy machine */
};

struct node_role {
    const char *name, *region;
};
extern const struct node_role node_roles[NODES_MAX];

struct upstream_role {
    const char *name;
    const char *service; /* NULL: a helper server, not an upstream; those come last */
    /* The example's environment variable, set to `before`, the port and `after`. */
    const char *variable, *before, *after;
    struct {
        const char *option, *name; /* a file that the `properties` program creates */
    } files[2];                    /* optional */
};
/* An example: the upstreams that it needs, and the request to send. */
struct example {
    const char *name;
    const char *properties; /* the program that creates its files; NULL: none */
    bool has_tls;           /* it has a Listener named https */
    const char *route_host, *route_path;
    size_t upstream_count;
    struct upstream_role upstreams[UPSTREAMS_MAX];
};
/* Returns NULL if no example has that name. */
const struct example *example_find(const char *name);

struct node {
    struct port proxy, tls, peer, admin, health;
    pid_t pid; /* 0: not known to be running */
    char directory[PATH_MAX], log[PATH_MAX], socket[PATH_MAX];
    struct traffic traffic;
};

struct upstream {
    struct port port;
    pid_t pid;
    char log[PATH_MAX];
};

struct demo {
    /* command-line options */
    const char *bin, *examples;
    const struct example *example;
    long long for_ms; /* 0: until stopped */
    size_t nodes;
    bool json;

    char gwd[PATH_MAX], gwctl[PATH_MAX], upstream[PATH_MAX], yaml[PATH_MAX],
        running[PATH_MAX];
    char work[PATH_MAX - 64]; /* temporary directory; empty: none */
    char log[PATH_MAX], token[PATH_MAX];
    char properties[PATH_MAX]; /* a program; empty: none */
    struct node node[NODES_MAX];
    struct upstream up[UPSTREAMS_MAX];
    FILE *people;
};
extern struct demo demo;

long long now_ms(void);
/* Prints a line for people: to stdout, or to stderr with --json. */
void say(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Formats a path or other short text. Exits if it does not fit. */
void text(char *out, size_t size, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Runs a gwctl command; the arguments end with NULL. */
bool gwctl(char *output, size_t size, const char *const arguments[]);

/* cluster.c: start_all creates a temporary directory; end_all removes everything. */
bool start_all(bool usual);
void end_all(void);
/* Records which child processes have exited. Returns the last node among them, or NULL. */
struct node *reap(int *ret_status);
/* Whether a log reports a port in use, in which case the demo tries again. */
bool log_says_in_use(const char *path);

/* output.c. */
void show_log(const char *path);
void write_running(void);
void remove_running(void);
void print_json(void);
size_t leader(void); /* the leader's index; 0 if the cluster reports none */
void print_for_people(size_t leading, long long took_ms);
void print_counts(const char *when);

#endif
