/* One system call per transfer, with as little work as possible in between.
 *
 * A kernel's speculation mitigations clear the processor's return stack, so each function
 * return after a system call is mispredicted. The syscall instruction is therefore inlined
 * in the loop. Sanitizer builds must see the calls, so they use libc, as other
 * architectures do. */
#include "node/proxy/io/io_syscalls.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#if defined(__x86_64__) && !defined(GW_SANITIZED)
/* System V AMD64 ABI, A.2.1. */
static inline ssize_t raw_syscall(long number, int fd, void *what, size_t third, int flags)
{
    register long fourth __asm__("r10") = flags;
    register long address __asm__("r8") = 0;
    register long address_size __asm__("r9") = 0;

    __asm__ volatile("syscall"
                     : "+a"(number)
                     : "D"((long)fd), "S"(what), "d"(third), "r"(fourth), "r"(address),
                       "r"(address_size)
                     : "rcx", "r11", "memory");
    return number;
}
#else
static inline ssize_t raw_syscall(long number, int fd, void *what, size_t third, int flags)
{
    ssize_t moved = number == SYS_sendmsg  ? sendmsg(fd, what, (int)third)
                    : number == SYS_sendto ? send(fd, what, third, flags)
                                           : recv(fd, what, third, flags);
    return moved < 0 ? -errno : moved;
}
#endif

static inline ssize_t move(long number, int fd, void *what, size_t third, int flags)
{
    ssize_t result;

    do
        result = fd < 0 ? -EAGAIN : raw_syscall(number, fd, what, third, flags);
    while (result == -EINTR);
    return result;
}

unsigned transfer_receive(struct transfer *transfers, unsigned count, char *room,
                          size_t room_size)
{
    unsigned done = 0;

    for (size_t used = 0; done < count && transfers[done].size <= room_size - used;
         done++) {
        transfers[done].data = room + used;
        transfers[done].result = move(SYS_recvfrom, transfers[done].fd, room + used,
                                      transfers[done].size, MSG_DONTWAIT);
        if (transfers[done].result > 0)
            used += (size_t)transfers[done].result;
    }
    return done;
}

void transfer_send(struct transfer *transfers, unsigned count)
{
    const int flags = MSG_DONTWAIT | MSG_NOSIGNAL;

    for (struct transfer *one = transfers; one < transfers + count; one++) {
        struct iovec both[] = {{one->data, one->size}, one->tail};
        struct msghdr message = {.msg_iov = both, .msg_iovlen = 2};
        one->result = one->tail.iov_len == 0
                          ? move(SYS_sendto, one->fd, one->data, one->size, flags)
                          : move(SYS_sendmsg, one->fd, &message, flags, 0);
    }
}
