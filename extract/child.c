/* posix_spawn() does not copy the page tables of a server with much memory, as fork() does. */
#include "extract/child.h"

#include "base/log.h"
#include "base/old_glibc.h"
#include "base/sibling.h"
#include "base/wait.h"
#include "extract/extract.h"
#include "extract/pipe.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <spawn.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define ENVIRONMENT_MAX 8

/* What the loader, Tesseract and the sanitizers need; nothing else is the child's business. */
static void choose_environment(char *out[ENVIRONMENT_MAX + 1])
{
    static const char *const wanted[] = { "LD_LIBRARY_PATH=", "TESSDATA_PREFIX=", "ASAN_OPTIONS=",
                                          "UBSAN_OPTIONS=",   "LSAN_OPTIONS=",    "TSAN_OPTIONS=" };
    size_t len = 0;
    for (char **entry = environ; entry != NULL && *entry != NULL; entry++) {
        for (size_t i = 0; i < sizeof(wanted) / sizeof(wanted[0]) && len < ENVIRONMENT_MAX; i++) {
            if (strncmp(*entry, wanted[i], strlen(wanted[i])) == 0) {
                out[len++] = *entry;
            }
        }
    }
    out[len] = NULL;
}

/* Signals as a new program expects them: our threads block all, and a server ignores SIGPIPE.
 * A request to stop goes to a whole process group, while the server still finishes its requests. So
 * a worker does not hear it, and ends when its socket is closed. */
static int set_signals(posix_spawnattr_t *attributes, bool is_worker)
{
    sigset_t blocked;
    sigset_t ours;
    sigemptyset(&blocked);
    if (is_worker) {
        sigaddset(&blocked, SIGINT);
        sigaddset(&blocked, SIGTERM);
        sigaddset(&blocked, SIGHUP);
    }
    sigemptyset(&ours);
    sigaddset(&ours, SIGPIPE);
    sigaddset(&ours, SIGINT);
    sigaddset(&ours, SIGTERM);
    sigaddset(&ours, SIGXCPU);
    int rc = posix_spawnattr_setsigmask(attributes, &blocked);
    rc = rc != 0 ? rc : posix_spawnattr_setsigdefault(attributes, &ours);
    return rc != 0 ? rc
                   : posix_spawnattr_setflags(attributes,
                                              POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
}

static int spawn(char *const *arguments, int input, int output, pid_t *pid)
{
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    char *environment[ENVIRONMENT_MAX + 1];
    choose_environment(environment);
    int rc = posix_spawn_file_actions_init(&files);
    if (rc != 0) {
        return rc;
    }
    rc = posix_spawnattr_init(&attributes);
    if (rc != 0) {
        posix_spawn_file_actions_destroy(&files);
        return rc;
    }
    rc = set_signals(&attributes, input == output);
    rc = rc != 0 ? rc : posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);
    rc = rc != 0 ? rc : posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
    rc = rc != 0 ? rc : posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
    rc = rc != 0 ? rc : posix_spawn(pid, arguments[0], &files, &attributes, arguments, environment);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&files);
    return rc;
}

static const struct sibling shoal_extract = { .name = "shoal-extract",
                                              .does = "reads files",
                                              .variable = EXTRACT_VARIABLE };

enum shoal_err extract_check(struct errbuf *why)
{
    char program[PATH_MAX];
    return sibling_find(&shoal_extract, program, sizeof(program), why);
}

/* Texts are parsed by the program's smaller companion, NAME-text. A program that stands in for
 * shoal-extract has none, and gets the texts itself. */
static void prefer_text_program(char program[PATH_MAX])
{
    char smaller[PATH_MAX];
    const int len = snprintf(smaller, sizeof(smaller), "%s-text", program);
    if (len > 0 && len < PATH_MAX && access(smaller, X_OK) == 0) {
        memcpy(program, smaller, (size_t)len + 1);
    }
}

enum shoal_err child__start(const char *mode, const struct extract_source *source,
                            struct extract_child *out, struct errbuf *why)
{
    char program[PATH_MAX];
    char *arguments[] = { program, (char *)mode, NULL, NULL, NULL, NULL, NULL };
    int ends[2];
    TRY(sibling_find(&shoal_extract, program, sizeof(program), why));
    if (strcmp(mode, PIPE_VERSION_WORKER) == 0) {
        prefer_text_program(program);
    }
    if (source != NULL) {
        arguments[2] = (char *)(source->name != NULL ? source->name : "");
        arguments[3] = (char *)(source->type != NULL ? source->type : "");
        arguments[4] = (char *)extract_ocr(source->ocr);
        arguments[5] = (char *)(source->encoding != NULL ? source->encoding : "");
    }
    /* Writing to a socket, unlike to a pipe, can be done without the risk of SIGPIPE. */
    if ((source != NULL ? pipe2(ends, O_CLOEXEC)
                        : socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends)) != 0) {
        return err_errno(why, errno, "cannot make a pipe");
    }
    /* The copy lies above the standard descriptors, which the child replaces one by one. */
    int far_end = fcntl(ends[1], F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    int input = source != NULL ? source->fd : far_end;
    int problem = far_end < 0 ? errno : spawn(arguments, input, far_end, &out->pid);
    close(ends[1]);
    if (far_end >= 0) {
        close(far_end);
    }
    if (problem != 0) {
        close(ends[0]);
        return err_errno(why, problem, "cannot start %s", program);
    }
    out->pipe = ends[0];
    return SHOAL_OK;
}

int child__end(const struct extract_child *child)
{
    assert(child->pid > 0); /* kill() takes 0 and -1 for many processes */
    int status = 0;
    /* If the host program has reaped the child, its id may belong to another process by now. */
    if (waitpid(child->pid, &status, WNOHANG) == 0) {
        (void)kill(child->pid, SIGKILL);
        (void)wait_child(child->pid, &status);
    }
    close(child->pipe);
    return status;
}

enum shoal_err child__explain_death(int status, struct errbuf *why)
{
    if (WIFEXITED(status) && WEXITSTATUS(status) != 0) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "shoal-extract ended with exit code %d: it does not fit to this program, or "
                       "a library is missing",
                       WEXITSTATUS(status));
    }
    int signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    switch (signal) {
    case SIGXCPU: return err_set(why, SHOAL_ETOOBIG, "it takes too much work to read");
    case SIGBUS: return err_set(why, SHOAL_EIO, "it was cut short while it was read");
    case SIGHUP:
    case SIGINT:
    case SIGTERM: return err_set(why, SHOAL_EUNAVAILABLE, "its reader was stopped; repeat later");
    case SIGKILL: return err_set(why, SHOAL_ENOMEM, "the system ended its reader; memory is short");
    default: return err_set(why, SHOAL_EPARSE, "damaged: its reader crashed (signal %d)", signal);
    }
}

void child__warn_unconfined(void)
{
    static atomic_flag said = ATOMIC_FLAG_INIT;
    if (!atomic_flag_test_and_set(&said)) {
        log_warn("this kernel has no seccomp: files are read with weaker protection against those "
                 "that are made to do harm");
    }
}
