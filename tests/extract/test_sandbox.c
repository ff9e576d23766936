/* The sandbox: what a process can no longer do behind sandbox_enter(). */
#include "base/mem.h"
#include "extract/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define IS_SANITIZED 1
#else
#define IS_SANITIZED 0
#endif

#define MEMORY_MAX (64u << 20)

/* Each returns true when the deed was done. */

static bool opens(void)
{
    return open("/etc/passwd", O_RDONLY | O_CLOEXEC) >= 0;
}

static bool reads(void)
{
    char c;
    return read(STDOUT_FILENO, &c, 0) >= 0 || errno != EPERM;
}

static bool connects(void)
{
    return socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0) >= 0;
}

static bool forks(void)
{
    pid_t pid = fork();
    if (pid == 0) {
        _exit(0);
    }
    return pid > 0;
}

static bool runs_program(void)
{
    char *const arguments[] = { "true", NULL };
    execv("/bin/true", arguments); /* would end with 0: "not done" needs another code */
    return false;
}

static bool signals(void)
{
    return kill(getppid(), 0) == 0;
}

static bool makes_code(void)
{
    return mmap(NULL, 4096, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1,
                0) != MAP_FAILED;
}

static bool takes_memory(void)
{
    return mem_alloc(2 * (size_t)MEMORY_MAX) != NULL;
}

static bool computes(void)
{
    char *block = mem_alloc(MEMORY_MAX / 4);
    if (block == NULL) {
        return false;
    }
    memset(block, 1, MEMORY_MAX / 4);
    mem_free(block);
    return write(STDOUT_FILENO, "", 0) == 0;
}

#define DONE 10
#define NOT_DONE 11
#define NOT_ENTERED 12

static int run_inside(bool (*deed)(void), uint64_t cpu_s)
{
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        const struct sandbox config = { .reads_stdin = true,
                                        .memory_bytes = MEMORY_MAX,
                                        .cpu_s = cpu_s };
        bool is_complete = false;
        if (sandbox_enter(&config, &is_complete, NULL) != SHOAL_OK || !is_complete) {
            _exit(NOT_ENTERED);
        }
        _exit(deed() ? DONE : NOT_DONE);
    }
    int status = 0;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return status;
}

static void test_rights_are_gone(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        bool (*deed)(void);
        int code;
    } rows[] = {
        { "compute", computes, DONE },
        { "open a file", opens, NOT_DONE },
        { "read from another descriptor than its input", reads, NOT_DONE },
        { "make a socket", connects, NOT_DONE },
        { "fork", forks, NOT_DONE },
        { "run a program", runs_program, NOT_DONE },
        { "signal another process", signals, NOT_DONE },
        { "make code", makes_code, NOT_DONE },
        { "take much memory", takes_memory, NOT_DONE },
    };
    if (IS_SANITIZED) {
        skip(); /* its runtime needs what is taken away */
    }
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        int status = run_inside(rows[i].deed, 10);
        if (!WIFEXITED(status) || WEXITSTATUS(status) != rows[i].code) {
            fail_msg("%s: wait status %#x", rows[i].name, (unsigned)status);
        }
    }
}

static bool spins(void)
{
    for (;;) {
    }
    return true;
}

static void test_cpu_time_ends(void **state)
{
    (void)state;
    int status = run_inside(spins, 1);
    assert_true(WIFSIGNALED(status));
    assert_int_equal(WTERMSIG(status), SIGXCPU);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rights_are_gone),
        cmocka_unit_test(test_cpu_time_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
