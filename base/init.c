#include "base/init.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* A terminal sends the signal of a key to the child too, where a second one would end a clean stop.
 */
static bool is_from_keyboard(const siginfo_t *info)
{
    return info->si_code == SI_KERNEL && (info->si_signo == SIGINT || info->si_signo == SIGQUIT);
}

static _Noreturn void supervise(pid_t child, const sigset_t *taken)
{
    for (;;) {
        siginfo_t info;
        int status = 0;
        const int number = sigwaitinfo(taken, &info);
        if (number > 0 && number != SIGCHLD && !is_from_keyboard(&info)) {
            (void)kill(child, number);
        }
        for (pid_t ended; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
            if (ended == child) {
                _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
            }
        }
    }
}

/* A service manager names the process that its sockets are for (wire/activation.h). */
static enum shoal_err inherit_sockets(void)
{
    char pid[16];
    const char *owner = getenv("LISTEN_PID");
    (void)snprintf(pid, sizeof(pid), "%d", (int)getpid());
    return owner == NULL || strcmp(owner, "1") != 0 || setenv("LISTEN_PID", pid, 1) == 0
               ? SHOAL_OK
               : SHOAL_ENOMEM;
}

enum shoal_err init_if_first(struct errbuf *why)
{
    static const int numbers[] = { SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM };
    sigset_t taken;
    sigset_t before;
    if (getpid() != 1) {
        return SHOAL_OK;
    }
    (void)sigemptyset(&taken);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        (void)sigaddset(&taken, numbers[i]);
    }
    (void)signal(SIGCHLD, SIG_DFL); /* If it were ignored, the child's code would be lost. */
    (void)sigprocmask(SIG_BLOCK, &taken, &before);
    const pid_t child = fork();
    if (child < 0) {
        return err_errno(why, errno, "cannot start a process");
    }
    if (child > 0) {
        supervise(child, &taken);
    }
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return inherit_sockets();
}
