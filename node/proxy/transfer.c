/* A system call for each, with as little as can be between two of them.
 *
 * Kernels that guard against speculation leave the processor without its return
 * addresses, so each function that is returned from after a system call is mispredicted.
 * Hence the instruction itself, in the loop. Sanitizers must see the calls: they get the
 * libc's, as other processors do. */
#include "node/proxy/transfer.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#if defined(__x86_64__) && !defined(GW_SANITIZED)
/* System V AMD64 ABI, A.2.1. */
static inline ssize_t call(long number, const struct transfer *transfer, int flags)
{
    register long fourth __asm__("r10") = flags;
    register long address __asm__("r8") = 0;
    register long address_size __asm__("r9") = 0;

    __asm__ volatile("syscall"
                     : "+a"(number)
                     : "D"((long)transfer->fd), "S"(transfer->data), "d"(transfer->size),
                       "r"(fourth), "r"(address), "r"(address_size)
                     : "rcx", "r11", "memory");
    return number;
}
#else
static inline ssize_t call(long number, const struct transfer *transfer, int flags)
{
    ssize_t moved = number == SYS_sendto
                        ? send(transfer->fd, transfer->data, transfer->size, flags)
                        : recv(transfer->fd, transfer->data, transfer->size, flags);
    return moved < 0 ? -errno : moved;
}
#endif

static inline void move(long number, struct transfer *transfer, int flags)
{
    do
        transfer->result = transfer->fd < 0 ? -EAGAIN : call(number, transfer, flags);
    while (transfer->result == -EINTR);
}

unsigned transfer_receive(struct transfer *transfers, unsigned count, char *room,
                          size_t room_size)
{
    unsigned done = 0;

    for (size_t used = 0; done < count && transfers[done].size <= room_size - used;
         done++) {
        transfers[done].data = room + used;
        move(SYS_recvfrom, &transfers[done], MSG_DONTWAIT);
        if (transfers[done].result > 0)
            used += (size_t)transfers[done].result;
    }
    return done;
}

void transfer_send(struct transfer *transfers, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        move(SYS_sendto, &transfers[i], MSG_DONTWAIT | MSG_NOSIGNAL);
}
