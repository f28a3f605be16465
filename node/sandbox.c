/* A core dump would hold the cluster key and every unsealed secret, and assertions are
 * enabled. Only the soft limit is lowered, so `prlimit --pid P --core=unlimited` still
 * allows a dump.
 *
 * The seccomp filter is a deny list, because another libc or libuv may make system calls
 * that were never seen here. A supervisor's filter applies as well. The filter inspects no
 * arguments, so the kernel caches its results and does not run it for each call. */
#include "node/sandbox.h"

#include <errno.h>
#include <linux/audit.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Listeners may be added at any time, also on low ports. A node that runs as root may need
 * another user's directory or files. */
#define KEPT (1u << CAP_NET_BIND_SERVICE | 1u << CAP_DAC_OVERRIDE | 1u << CAP_FOWNER)

static void forgo_core_dumps(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_CORE, &limit) != 0)
        return;
    limit.rlim_cur = 0;
    setrlimit(RLIMIT_CORE, &limit);
}

static void drop_capabilities(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};

    if (syscall(SYS_capget, &header, sets) != 0)
        return;
    sets[0].effective &= KEPT;
    sets[0].permitted &= KEPT;
    sets[0].inheritable &= KEPT;
    sets[1] = (struct __user_cap_data_struct){0};
    syscall(SYS_capset, &header, sets);
}

#if defined(__x86_64__) || defined(__aarch64__)
#ifdef __x86_64__
#define ARCHITECTURE AUDIT_ARCH_X86_64
#else
#define ARCHITECTURE AUDIT_ARCH_AARCH64
#endif
#define X32_CALLS 0x40000000u /* the same system calls under other numbers */

#define LOAD(field)  BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define REFUSAL      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM)
#define REFUSE(call) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_##call, 0, 1), REFUSAL
/* Leaves the number of the system call in the accumulator. */
#define LOAD_NATIVE_CALL                                                          \
    LOAD(arch), BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ARCHITECTURE, 1, 0), REFUSAL, \
        LOAD(nr), BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, X32_CALLS, 0, 1), REFUSAL

static void add_filter(struct sock_filter *steps, unsigned short count)
{
    const struct sock_fprog filter = {count, steps};

    /* Without the flag, kernels before 5.16 slow a filtered process down against Spectre.
     */
    syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_SPEC_ALLOW, &filter);
}

/* Denies system calls that reach into other processes or the kernel, or that change the
 * process's view of the machine. */
static void filter_calls(void)
{
    struct sock_filter steps[] = {
        LOAD_NATIVE_CALL,
#ifndef GW_SANITIZED /* LeakSanitizer uses it to stop threads */
        REFUSE(ptrace),
#endif
        REFUSE(process_vm_readv),
        REFUSE(process_vm_writev),
        REFUSE(pidfd_getfd),
        REFUSE(bpf),
        REFUSE(perf_event_open),
        REFUSE(userfaultfd),
        REFUSE(add_key),
        REFUSE(request_key),
        REFUSE(keyctl),
        REFUSE(init_module),
        REFUSE(finit_module),
        REFUSE(delete_module),
        REFUSE(kexec_load),
        REFUSE(kexec_file_load),
        REFUSE(reboot),
        REFUSE(swapon),
        REFUSE(swapoff),
        REFUSE(mount),
        REFUSE(umount2),
        REFUSE(fsopen),
        REFUSE(open_tree),
        REFUSE(move_mount),
        REFUSE(pivot_root),
        REFUSE(chroot),
        REFUSE(unshare),
        REFUSE(setns),
        REFUSE(open_by_handle_at),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };

    add_filter(steps, sizeof steps / sizeof steps[0]);
}

void sandbox_worker_thread(void)
{
    struct sock_filter steps[] = {
        LOAD_NATIVE_CALL,
        REFUSE(io_uring_setup),
        REFUSE(io_uring_register),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };

    add_filter(steps, sizeof steps / sizeof steps[0]);
}
#else
void sandbox_worker_thread(void)
{
}

static void filter_calls(void)
{
}
#endif

void sandbox_process(void)
{
    forgo_core_dumps();
    drop_capabilities();
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    filter_calls();
}
