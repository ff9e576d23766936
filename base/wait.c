#include "base/wait.h"

#include "base/pool_wait.h"

#include <errno.h>
#include <sys/wait.h>

/* Taking the slot back may change errno. */
static void end_wait(bool has_begun)
{
    const int error = errno;
    pool_wait_end(&has_begun);
    errno = error;
}

int wait_poll(struct pollfd *fds, nfds_t len, int timeout_ms)
{
    const bool has_begun = pool_wait_begin(POOL_WAIT_IDLE);
    const int ready = poll(fds, len, timeout_ms);
    end_wait(has_begun);
    return ready;
}

pid_t wait_child(pid_t pid, int *status)
{
    const bool has_begun = pool_wait_begin(POOL_WAIT_IDLE);
    pid_t ended = waitpid(pid, status, 0);
    while (ended < 0 && errno == EINTR) {
        ended = waitpid(pid, status, 0);
    }
    end_wait(has_begun);
    return ended;
}
