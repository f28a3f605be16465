/* What a node gives up, whoever started it and however: core dumps, capabilities and
 * system calls that it has no use for, and the means to gain any. */
#ifndef GW_NODE_SANDBOX_H
#define GW_NODE_SANDBOX_H

/* Before there is a second thread: these inherit it, and so does the program that USR2
 * starts. What the kernel refuses stays as it is, since a node is to serve. */
void sandbox_process(void);

#endif
