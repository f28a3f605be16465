/* Process sandbox: disables core dumps, drops unneeded capabilities and system calls, and
 * prevents gaining privileges, however the node was started. */
#ifndef GW_NODE_SANDBOX_H
#define GW_NODE_SANDBOX_H

/* Call before starting a second thread. Threads inherit the sandbox, and so does the
 * process that SIGUSR2 starts. A step that the kernel rejects is skipped, so that the node
 * still serves. */
void sandbox_process(void);
/* Denies the calling thread new io_uring rings, and changes to existing ones. The main
 * thread cannot be denied them: it creates the rings of workers that SIGHUP adds, and the
 * process that SIGUSR2 starts inherits its filter. */
void sandbox_worker_thread(void);

#endif
