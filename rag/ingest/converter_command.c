#include "rag/ingest/converter_command.h"

#include "base/disk.h"
#include "base/old_glibc.h"
#include "base/scan.h"
#include "base/scope.h"
#include "base/wait.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define POLL_MS 20
#define VARIABLES_MAX 32

struct command_run {
    const struct converter_job *job;
    const char *name;
    uint64_t deadline_ns;
    struct buf *out;
};

/* The child leads a process group, so that its own children end with it. */
static pid_t spawn(const struct converter *v, const char *dir, const char *path, int output)
{
    static const char *const wanted[] = { "PATH=", "HOME=", "LANG=", "LC_", "TESSDATA_PREFIX=" };
    char temporary[PATH_MAX + 64];
    char *environment[VARIABLES_MAX + 1] = { temporary };
    struct converter command = *v;
    sigset_t none;
    size_t len = 1;
    (void)snprintf(temporary, sizeof(temporary), "TMPDIR=%s", dir);
    for (char **entry = environ; *entry != NULL; entry++) {
        for (size_t i = 0; i < sizeof(wanted) / sizeof(wanted[0]) && len < VARIABLES_MAX; i++) {
            if (line_begins(slice_from_str(*entry), wanted[i])) {
                environment[len++] = *entry;
            }
        }
    }
    command.words[command.words_len] = path;
    sigemptyset(&none);
    const pid_t parent = getpid();
    const pid_t pid = fork();
    if (pid != 0) {
        return pid;
    }
    const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    if (dup2(output, STDOUT_FILENO) >= 0 && dup2(null, STDIN_FILENO) >= 0 &&
        dup2(null, STDERR_FILENO) >= 0 && setsid() >= 0 && chdir(dir) == 0 &&
        sigprocmask(SIG_SETMASK, &none, NULL) == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 &&
        getppid() == parent) {
        closefrom(STDERR_FILENO + 1);
        execve(command.words[0], (char *const *)command.words, environment);
    }
    _exit(127);
}

/* Reads until the child has ended, which is left to be reaped. */
static enum shoal_err await_child(struct command_run *c, pid_t pid, int fd, struct errbuf *why)
{
    struct pollfd output = { .fd = fd, .events = POLLIN };
    while (!c->job->all->is_stopping && clock_mono_ns(c->job->ctx->clock) < c->deadline_ns) {
        char block[BUFSIZ];
        siginfo_t end = { .si_pid = 0 };
        if (waitid(P_PID, (id_t)pid, &end, WEXITED | WNOHANG | WNOWAIT) != 0) {
            return err_errno(why, errno, "it cannot be waited for");
        }
        const int ready = wait_poll(&output, 1, end.si_pid != 0 ? 0 : POLL_MS);
        const ssize_t got = ready > 0 ? read(fd, block, sizeof(block)) : 0;
        output.fd = ready > 0 && got == 0 ? -1 : output.fd;
        if (got > 0) {
            TRY_PREFIX(buf_append(c->out, block, (size_t)got), why, "its output");
        } else if (end.si_pid != 0) {
            return end.si_code == CLD_EXITED && end.si_status == 0
                       ? SHOAL_OK
                       : err_set(why, SHOAL_EIO, "it ended with %s %d",
                                 end.si_code == CLD_EXITED ? "exit code" : "signal", end.si_status);
        }
    }
    return err_set(why, SHOAL_ETIMEOUT, "it did not finish in time");
}

static enum shoal_err run_in(struct command_run *c, const char *dir, struct errbuf *why)
{
    char path[PATH_MAX + 64];
    int ends[2];
    (void)snprintf(path, sizeof(path), "%s/%s", dir, c->name);
    FILE *file = fopen(path, "wbxe");
    const bool is_written = file != NULL && fwrite(c->job->bytes.data, 1, c->job->bytes.len,
                                                   file) == c->job->bytes.len;
    if (file == NULL || fclose(file) != 0 || !is_written || pipe2(ends, O_CLOEXEC) != 0) {
        return err_errno(why, errno, "its file cannot be written");
    }
    const pid_t pid = spawn(c->job->converter, dir, path, ends[1]);
    enum shoal_err rc = pid < 0 ? err_errno(why, errno, "it cannot be started") : SHOAL_OK;
    (void)close(ends[1]);
    if (pid > 0) {
        rc = await_child(c, pid, ends[0], why);
        (void)kill(pid, SIGKILL); /* It may not lead its group yet. */
        (void)kill(-pid, SIGKILL);
        (void)wait_child(pid, NULL);
    }
    (void)close(ends[0]);
    return rc;
}

enum shoal_err converter__run_command(const struct converter_job *job, const char *name,
                                      uint64_t deadline_ns, struct buf *out, struct errbuf *why)
{
    struct command_run c = { job, name, deadline_ns, out };
    const struct disk *disk = disk_real();
    char made[PATH_MAX + 32];
    char dir[PATH_MAX];
    (void)snprintf(made, sizeof(made), "%s/shoal-XXXXXX", job->all->dir);
    if ((mkdir(job->all->dir, 0700) != 0 && errno != EEXIST) || mkdtemp(made) == NULL ||
        realpath(made, dir) == NULL) {
        return err_errno(why, errno, "its directory cannot be made");
    }
    const enum shoal_err rc = run_in(&c, dir, why);
    return disk->remove_tree(disk->arg, dir, NULL) == SHOAL_OK
               ? rc
               : err_set(why, SHOAL_EIO, "its files cannot be removed");
}
