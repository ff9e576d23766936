#include "extract/sandbox.h"

#include <assert.h>
#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define IS_SANITIZED true
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define IS_SANITIZED true
#endif
#endif
#ifndef IS_SANITIZED
#define IS_SANITIZED false
#endif

#if defined(__x86_64__)
#define MACHINE AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define MACHINE AUDIT_ARCH_AARCH64
#else
#error "say here which machine this is, as <linux/audit.h> names it"
#endif

#define FILTER_MAX 96
#define REFUSE (SECCOMP_RET_ERRNO | EPERM)

/* Memory, time, random numbers, locks, what abort() does, and writing into what is open. */
static const unsigned allowed[] = {
    SYS_brk,          SYS_munmap,        SYS_mremap,       SYS_madvise,
    SYS_futex,        SYS_clock_gettime, SYS_gettimeofday, SYS_getrandom,
    SYS_getpid,       SYS_gettid,        SYS_rt_sigaction, SYS_rt_sigprocmask,
    SYS_rt_sigreturn, SYS_sigaltstack,   SYS_sched_yield,  SYS_restart_syscall,
    SYS_sysinfo,      SYS_exit,          SYS_exit_group,   SYS_write,
};

struct syscall_filter {
    struct sock_filter steps[FILTER_MAX];
    unsigned short len;
};

static void add(struct syscall_filter *f, struct sock_filter step)
{
    assert(f->len < FILTER_MAX);
    f->steps[f->len++] = step;
}

static void load(struct syscall_filter *f, size_t offset)
{
    add(f, (struct sock_filter)BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)offset));
}

/* Skips `count` steps unless the loaded value passes the test (BPF_JEQ, BPF_JSET). */
static void unless(struct syscall_filter *f, uint16_t test, uint32_t value, uint8_t count)
{
    add(f, (struct sock_filter)BPF_JUMP((uint16_t)(BPF_JMP | test | BPF_K), value, 0, count));
}

static void answer(struct syscall_filter *f, uint32_t with)
{
    add(f, (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, with));
}

/* The lower half of an argument: descriptors, process ids and protections have no upper one. */
static size_t argument(size_t index)
{
    return offsetof(struct seccomp_data, args) + index * sizeof(uint64_t);
}

static void allow_with_first_argument(struct syscall_filter *f, unsigned call, uint32_t value)
{
    unless(f, BPF_JEQ, call, 4);
    load(f, argument(0));
    unless(f, BPF_JEQ, value, 1);
    answer(f, SECCOMP_RET_ALLOW);
    answer(f, REFUSE);
}

/* Memory may be had, but none that can be run. */
static void allow_memory(struct syscall_filter *f, unsigned call)
{
    unless(f, BPF_JEQ, call, 4);
    load(f, argument(2));
    unless(f, BPF_JSET, PROT_EXEC, 1);
    answer(f, REFUSE);
    answer(f, SECCOMP_RET_ALLOW);
}

static void make_filter(const struct sandbox *config, struct syscall_filter *f)
{
    load(f, offsetof(struct seccomp_data, arch));
    add(f, (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, MACHINE, 1, 0));
    answer(f, SECCOMP_RET_KILL_PROCESS);
    load(f, offsetof(struct seccomp_data, nr));
    for (size_t i = 0; i < sizeof(allowed) / sizeof(allowed[0]); i++) {
        unless(f, BPF_JEQ, allowed[i], 1);
        answer(f, SECCOMP_RET_ALLOW);
    }
    allow_with_first_argument(f, SYS_tgkill, (uint32_t)getpid());
    if (config->reads_stdin) {
        allow_with_first_argument(f, SYS_read, STDIN_FILENO);
    }
    allow_memory(f, SYS_mmap);
    allow_memory(f, SYS_mprotect);
    answer(f, REFUSE);
}

/* `grace` lies between the bound that sends a signal and the one that kills. */
static enum shoal_err limit(int resource, uint64_t value, uint64_t grace, const char *name,
                            struct errbuf *why)
{
    struct rlimit bound;
    if (getrlimit((__rlimit_resource_t)resource, &bound) != 0) {
        return err_errno(why, errno, "cannot read the limit of %s", name);
    }
    bound.rlim_max = value + grace < bound.rlim_max ? value + grace : bound.rlim_max;
    bound.rlim_cur = value < bound.rlim_max ? value : bound.rlim_max;
    if (setrlimit((__rlimit_resource_t)resource, &bound) != 0) {
        return err_errno(why, errno, "cannot limit %s", name);
    }
    return SHOAL_OK;
}

static enum shoal_err set_limits(const struct sandbox *config, struct errbuf *why)
{
    enum shoal_err rc = limit(RLIMIT_CPU, config->cpu_s, 5, "CPU time", why);
    if (rc != SHOAL_OK || IS_SANITIZED) {
        return rc;
    }
    rc = limit(RLIMIT_DATA, config->memory_bytes, 0, "memory", why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    static const struct {
        int resource;
        const char *name;
    } nothing_of[] = { { RLIMIT_NOFILE, "descriptors" },
                       { RLIMIT_NPROC, "processes" },
                       { RLIMIT_CORE, "core dumps" } };
    for (size_t i = 0; i < sizeof(nothing_of) / sizeof(nothing_of[0]) && rc == SHOAL_OK; i++) {
        rc = limit(nothing_of[i].resource, 0, 0, nothing_of[i].name, why);
    }
    return rc;
}

enum shoal_err sandbox_enter(const struct sandbox *config, bool *is_complete_out,
                             struct errbuf *why)
{
    *is_complete_out = true;
    enum shoal_err rc = set_limits(config, why);
    if (rc != SHOAL_OK || IS_SANITIZED) {
        return rc;
    }
    if (!config->keeps_stderr) {
        close(STDERR_FILENO);
    }
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) {
        return err_errno(why, errno, "cannot give up privileges");
    }
    struct syscall_filter filter = { .len = 0 };
    make_filter(config, &filter);
    const struct sock_fprog program = { .len = filter.len, .filter = filter.steps };
    *is_complete_out = prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program, 0, 0) == 0;
    return SHOAL_OK;
}
