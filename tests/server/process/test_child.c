/* A child is watched and stopped, also on a kernel that has neither pidfd_open nor close_range. */
#include "base/thread.h"
#include "server/process/child.h"
#include "tests/support/dir.h"
#include "tests/support/until.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

/* The number of a descriptor that the test leaves open across exec. */
#define STRAY_FD 77

/* The first life ends at once. The second looks for the stray descriptor, and stays. */
static const char script[] = "cd \"$0\"; [ -e first ] || { : >first; exit; };"
                             "[ ! -e /proc/self/fd/77 ] || : >stray;"
                             "trap ': >stopped; exit' TERM; : >second;"
                             "while :; do sleep 0.05; done";

struct child_fixture {
    bool is_old_kernel;
    char dir[512];
    struct child *child;
    enum shoal_err rc;
};

/* The filter holds for the calling thread and for those that it starts. */
static bool refuse_calls_after_linux_4_18(void)
{
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, SYS_pidfd_send_signal, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    const struct sock_fprog program = { .len = sizeof(steps) / sizeof(steps[0]), .filter = steps };
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program, 0, 0) == 0;
}

static void start_child(void *arg)
{
    struct child_fixture *f = arg;
    const char *const argv[] = { "sh", "-c", script, f->dir, NULL };
    f->rc = f->is_old_kernel && !refuse_calls_after_linux_4_18()
                ? SHOAL_EUNSUPPORTED
                : child_start("test", "/bin/sh", argv, SLICE_LIT("note"), clock_real(), &f->child,
                              NULL);
}

static bool has_written(const struct child_fixture *f, const char *name)
{
    char path[600];
    (void)snprintf(path, sizeof(path), "%s/%s", f->dir, name);
    return access(path, F_OK) == 0;
}

static void check_two_lives(bool is_old_kernel)
{
    struct child_fixture f = { .is_old_kernel = is_old_kernel };
    struct thread starter = { 0 };
    assert_int_equal(test_dir_make(f.dir, sizeof(f.dir)), 0);
    assert_int_equal(fcntl(STDERR_FILENO, F_DUPFD, STRAY_FD), STRAY_FD);
    assert_int_equal(thread_start(&starter, "starter", start_child, &f, NULL), SHOAL_OK);
    thread_join(&starter);
    assert_int_equal(f.rc, SHOAL_OK);
    until(has_written(&f, "second"));
    child_stop(f.child);
    assert_true(has_written(&f, "stopped"));
    assert_false(has_written(&f, "stray"));
    assert_int_equal(close(STRAY_FD), 0);
    test_dir_remove(f.dir);
}

static void test_a_child_that_ends_is_started_again(void **state)
{
    (void)state;
    check_two_lives(false);
}

static void test_an_old_kernel_makes_no_difference(void **state)
{
    (void)state;
    check_two_lives(true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_child_that_ends_is_started_again),
        cmocka_unit_test(test_an_old_kernel_makes_no_difference),
    };
    return cmocka_run_group_tests_name("child", tests, NULL, NULL);
}
