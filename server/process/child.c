#include "server/process/child.h"

#include "base/disk.h"
#include "base/job.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/old_glibc.h"
#include "base/thread.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define PAUSE_MS_FIRST 500
/* A child that lived so long did well: the pauses begin anew. */
#define DID_WELL_MS 60000
/* How often a child is looked at where there is no pidfd_open, as before Linux 5.3. */
#define LOOK_MS 50
/* Room for an address in a socket's path (sun_path, unix(7)). */
#define IPC_PATH_MAX 100
/* The note is a file in memory, and the child's standard input. It is known by these seals. */
#define NOTE_SEALS (F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL)

struct child {
    const struct clock *clock;
    char name[32];
    char program[DISK_PATH_MAX];
    char *argv[CHILD_ARGS_MAX + 1]; /* owned */
    struct job job;
    uint64_t pause_ms; /* before the next start */
    int wake[2]; /* a byte written to wake[1] ends the watching */
    int note_fd;
    struct mutex mutex;
    pid_t pid; /* guarded by mutex; 0: no child runs */
};

/* Waits for the child's end or a wish to stop. True when the wish came first. */
static bool watch(const struct child *c, int pid_fd)
{
    struct pollfd fds[2] = { { .fd = c->wake[0], .events = POLLIN },
                             { .fd = pid_fd, .events = POLLIN } };
    int n;
    do {
        n = poll(fds, 2, pid_fd >= 0 ? -1 : LOOK_MS);
    } while (n < 0 && errno == EINTR);
    return (fds[0].revents & POLLIN) != 0;
}

static pid_t spawn(const struct child *c)
{
    pid_t parent = getpid();
    pid_t pid = fork();
    if (pid != 0) {
        return pid;
    }
    /* Between fork and exec only what a signal handler might call. */
    sigset_t blocked;
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGHUP);
    (void)sigprocmask(SIG_SETMASK, &blocked, NULL);
    (void)dup2(c->note_fd, STDIN_FILENO);
    (void)fcntl(STDIN_FILENO, F_SETFD, 0); /* dup2 does nothing if the note was there already. */
    (void)setpgid(0, 0);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)dup2(open("/dev/null", O_WRONLY), STDOUT_FILENO); /* ours says when *we* are ready */
    closefrom(STDERR_FILENO + 1); /* It needs no close_range, which came with Linux 5.9. */
    if (getppid() == parent) {    /* else it died before the line above */
        execv(c->program, c->argv);
    }
    _exit(127);
}

/* The child is left for reap(), so that its id cannot go to another process yet. */
static bool has_ended(pid_t pid)
{
    siginfo_t info = { .si_pid = 0 };
    return waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid != 0;
}

static void end(pid_t pid, int pid_fd)
{
    struct pollfd fd = { .fd = pid_fd, .events = POLLIN }; /* poll() passes over -1 */
    (void)kill(pid, SIGTERM);
    for (int waited_ms = 0; !has_ended(pid); waited_ms += LOOK_MS) {
        if (waited_ms >= CHILD_STOP_MS) {
            (void)kill(pid, SIGKILL);
            return;
        }
        (void)poll(&fd, 1, LOOK_MS);
    }
}

static void reap(const struct child *c, pid_t pid, bool wanted)
{
    int status = 0;
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    if (wanted) {
        return;
    }
    if (WIFSIGNALED(status)) {
        log_error("child process was killed", LOG_STR("child", c->name),
                  LOG_I64("signal", WTERMSIG(status)));
    } else {
        log_error("child process ended", LOG_STR("child", c->name),
                  LOG_I64("exit_code", WEXITSTATUS(status)));
    }
}

/* One life of the child. True when it was asked to end. */
static bool live(struct child *c)
{
    mutex_lock(&c->mutex); /* A child that may have read an older note must get the signal. */
    const pid_t pid = spawn(c);
    c->pid = pid < 0 ? 0 : pid;
    mutex_unlock(&c->mutex);
    if (pid < 0) {
        struct errbuf why;
        enum shoal_err rc = err_errno(&why, errno, "fork");
        log_error("child process cannot be started", LOG_STR("child", c->name), LOG_ERR(rc, &why));
        return false;
    }
    int pid_fd = (int)syscall(SYS_pidfd_open, pid, 0);
    bool wanted = false;
    while (!wanted && !has_ended(pid)) {
        wanted = watch(c, pid_fd);
    }
    if (wanted) {
        end(pid, pid_fd);
    }
    mutex_lock(&c->mutex);
    c->pid = 0;
    mutex_unlock(&c->mutex);
    reap(c, pid, wanted);
    if (pid_fd >= 0) {
        close(pid_fd);
    }
    return wanted;
}

/* A run lasts as long as the child, which would die with the thread that has started it. */
static enum shoal_err keep_alive(void *arg, struct errbuf *why)
{
    struct child *c = arg;
    const uint64_t born_ms = clock_mono_ms(c->clock);
    (void)why;
    if (live(c)) {
        return SHOAL_OK;
    }
    if (clock_mono_ms(c->clock) - born_ms > DID_WELL_MS) {
        c->pause_ms = PAUSE_MS_FIRST;
    }
    log_info("child process is started again", LOG_STR("child", c->name),
             LOG_U64("after_ms", c->pause_ms));
    job_wake_in(&c->job, c->pause_ms);
    c->pause_ms = 2 * c->pause_ms < CHILD_PAUSE_MS_MAX ? 2 * c->pause_ms : CHILD_PAUSE_MS_MAX;
    return SHOAL_OK;
}

enum shoal_err child_set_note(struct child *c, struct slice note, struct errbuf *why)
{
    SCOPED_LOCK(&c->mutex);
    if (pwrite(c->note_fd, note.data, note.len, 0) != (ssize_t)note.len) {
        return err_errno(why, errno, "cannot write the note for a child process");
    }
    if (c->pid != 0) {
        (void)kill(c->pid, SIGHUP); /* It is not reaped yet. */
    }
    return SHOAL_OK;
}

bool child_read_note(void *out, size_t len)
{
    struct stat status;
    const int seals = fcntl(STDIN_FILENO, F_GET_SEALS);
    return seals >= 0 && (seals & NOTE_SEALS) == NOTE_SEALS && fstat(STDIN_FILENO, &status) == 0 &&
           status.st_size == (off_t)len && pread(STDIN_FILENO, out, len, 0) == (ssize_t)len;
}

static enum shoal_err open_note(struct child *c, struct slice note, struct errbuf *why)
{
    c->note_fd = memfd_create("note", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (c->note_fd < 0 || ftruncate(c->note_fd, (off_t)note.len) != 0 ||
        fcntl(c->note_fd, F_ADD_SEALS, NOTE_SEALS) != 0) {
        return err_errno(why, errno, "cannot make the note for a child process");
    }
    return child_set_note(c, note, why);
}

SCOPE_POINTER(struct child, child_stop);

enum shoal_err child_start(const char *name, const char *program, const char *const *argv,
                           struct slice note, const struct clock *clock, struct child **out,
                           struct errbuf *why)
{
    *out = NULL;
    SCOPED(child_stop) struct child *c = mem_calloc(1, sizeof(*c));
    TRY_ALLOC(c);
    c->clock = clock;
    snprintf(c->name, sizeof(c->name), "%s", name);
    snprintf(c->program, sizeof(c->program), "%s", program);
    c->wake[0] = c->wake[1] = c->note_fd = -1;
    mutex_init(&c->mutex);
    TRY(open_note(c, note, why));
    for (size_t i = 0; argv[i] != NULL; i++) {
        assert(i < CHILD_ARGS_MAX);
        c->argv[i] = mem_strdup(argv[i]);
        TRY_ALLOC(c->argv[i]);
    }
    if (pipe2(c->wake, O_CLOEXEC) != 0) {
        return err_errno(why, errno, "cannot make a pipe");
    }
    c->pause_ms = PAUSE_MS_FIRST;
    c->job = (struct job){ .name = "child", .run = keep_alive, .arg = c };
    TRY(job_start(&c->job, why));
    *out = TAKE(c);
    return SHOAL_OK;
}

void child_stop(struct child *c)
{
    if (c == NULL) {
        return;
    }
    if (c->wake[1] >= 0) {
        ssize_t n = write(c->wake[1], "", 1);
        (void)n; /* an empty pipe takes a byte */
    }
    job_stop(&c->job);
    for (size_t i = 0; i < CHILD_ARGS_MAX; i++) {
        mem_free(c->argv[i]);
    }
    if (c->wake[0] >= 0) {
        close(c->wake[0]);
        close(c->wake[1]);
    }
    if (c->note_fd >= 0) {
        close(c->note_fd);
    }
    mutex_release(&c->mutex);
    mem_free(c);
}

void child_url(const char *dir, const char *name, char out[CHILD_URL_MAX])
{
    const int n = snprintf(out, CHILD_URL_MAX, "ipc://%s/%s", dir, name);
    if (n < 0 || n >= IPC_PATH_MAX) {
        snprintf(out, CHILD_URL_MAX, "tcp://127.0.0.1:0");
    }
}
