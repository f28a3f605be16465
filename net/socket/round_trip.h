/* The round-trip time of a TCP connection, as measured by the kernel. Any thread.
 *
 * This is a separate module because only <linux/tcp.h> has the minimum RTT, and it
 * conflicts with the headers that <uv.h> includes. */
#ifndef GW_NET_SOCKET_ROUND_TRIP_H
#define GW_NET_SOCKET_ROUND_TRIP_H

#include <stdint.h>

/* The minimum RTT of the last few minutes, in microseconds, which excludes queueing and
 * delayed acknowledgements. 0: unknown, or not a TCP socket. */
uint64_t round_trip_us(int fd);

#endif
