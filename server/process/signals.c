#include "server/process/signals.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stddef.h>
#include <unistd.h>

/* The handler writes a byte for each wish that is not there yet, so the pipe never fills. */
static int wishes[2];
static atomic_bool wants_end;
static atomic_bool wants_reload;
static atomic_uint seconds_to_stop;

static void write_wish(enum signals_wish wish)
{
    const int saved = errno;
    const char byte = (char)wish;
    const ssize_t n = write(wishes[1], &byte, 1);
    (void)n; /* an empty pipe takes a byte */
    errno = saved;
}

static void on_end(int number)
{
    if (atomic_exchange(&wants_end, true)) {
        _exit(128 + number);
    }
    (void)alarm(atomic_load(&seconds_to_stop));
    write_wish(SIGNALS_END);
}

/* The log may be what blocks. */
static void on_overdue(int number)
{
    static const char text[] = "shoald: the clean stop took too long; exiting without it\n";
    struct pollfd log = { .fd = STDERR_FILENO, .events = POLLOUT };
    (void)number;
    if (poll(&log, 1, 0) == 1) {
        const ssize_t n = write(log.fd, text, sizeof(text) - 1);
        (void)n; /* The exit code says it too. */
    }
    _exit(1);
}

static void on_reload(int number)
{
    (void)number;
    if (!atomic_exchange(&wants_reload, true)) {
        write_wish(SIGNALS_RELOAD);
    }
}

enum shoal_err signals_take(unsigned stop_seconds, struct errbuf *why)
{
    struct sigaction action = { .sa_handler = on_end, .sa_flags = SA_RESTART };
    sigemptyset(&action.sa_mask);
    if (pipe2(wishes, O_CLOEXEC) != 0) {
        return err_errno(why, errno, "cannot make a pipe");
    }
    atomic_store(&seconds_to_stop, stop_seconds);
    (void)sigaction(SIGTERM, &action, NULL);
    (void)sigaction(SIGINT, &action, NULL);
    action.sa_handler = on_overdue;
    (void)sigaction(SIGALRM, &action, NULL);
    action.sa_handler = on_reload;
    (void)sigaction(SIGHUP, &action, NULL);
    sigset_t reload; /* A child process begins with it blocked (child.h). */
    sigemptyset(&reload);
    sigaddset(&reload, SIGHUP);
    (void)pthread_sigmask(SIG_UNBLOCK, &reload, NULL);
    (void)signal(SIGPIPE, SIG_IGN); /* a peer that went away shows at the write */
    (void)signal(SIGXFSZ, SIG_IGN); /* so does a file that may grow no further (ulimit -f) */
    return SHOAL_OK;
}

bool signals_want_end(void)
{
    return atomic_load(&wants_end);
}

/* What was a terminal answers with EIO once it is closed; what never was one, with another error.
 */
static bool has_lost_terminal(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (isatty(fd) != 1 && errno == EIO) {
            return true;
        }
    }
    return false;
}

enum signals_wish signals_await(int ms)
{
    char byte;
    struct pollfd fd = { .fd = wishes[0], .events = POLLIN };
    /* In poll(), since ThreadSanitizer keeps a signal back from a thread that is in read(). */
    if (poll(&fd, 1, ms) != 1 || read(wishes[0], &byte, 1) != 1) {
        return SIGNALS_NONE;
    }
    if (byte == (char)SIGNALS_RELOAD) {
        atomic_store(&wants_reload, false); /* a later one is another wish */
    }
    return byte == (char)SIGNALS_RELOAD && !has_lost_terminal() ? SIGNALS_RELOAD : SIGNALS_END;
}
