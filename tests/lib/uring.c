/* Tests for io_uring, or runs a program without it.
 *
 *     uring probe               fails and prints the cause if io_uring is not available
 *     uring deny PROGRAM ARGS…  io_uring_setup fails with EPERM, as in a Docker container
 *     uring kill PROGRAM ARGS…  io_uring_register kills the process; libuv does not call it
 */
#include "node/proxy/io/io_ring.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

int main(int argc, char **argv)
{
    struct error err = ERROR_NONE;

    if (argc == 2 && strcmp(argv[1], "probe") == 0) {
        if (io_ring_probe(&err) == GW_OK)
            return 0;
        puts(err.text);
        return 1;
    }
    if (argc < 3) {
        fputs("usage: uring probe | uring deny|kill PROGRAM ARGS...\n", stderr);
        return 2;
    }
    const bool kills = strcmp(argv[1], "kill") == 0;
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K,
                 kills ? SYS_io_uring_register : SYS_io_uring_setup, 0, 1),
        BPF_STMT(BPF_RET | BPF_K,
                 kills ? SECCOMP_RET_KILL_PROCESS : SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    const struct sock_fprog filter = {sizeof steps / sizeof steps[0], steps};

    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0)
        execv(argv[2], argv + 2);
    perror("uring");
    return 2;
}
