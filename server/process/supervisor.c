#include "server/process/supervisor.h"

#include "base/clock.h"
#include "base/folder_lock.h"
#include "base/log.h"
#include "base/thread.h"
#include "server/process/signals.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define LOOK_NS UINT64_C(100000000)

static atomic_uint_least64_t used_ms; /* when a command was last seen */
/* Both are immutable after supervisor_find. */
static char path[256];
static int users_fd = -1;

static int send_to(const struct sockaddr_un *to, socklen_t to_len, const char *state)
{
    const int s = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (s < 0) {
        return errno;
    }
    const ssize_t sent = sendto(s, state, strlen(state), MSG_NOSIGNAL, (const struct sockaddr *)to,
                                to_len);
    const int error = sent < 0 ? errno : 0;
    (void)close(s);
    return error;
}

void supervisor_find(void)
{
    const char *found = getenv("NOTIFY_SOCKET");
    if (found != NULL) {
        (void)snprintf(path, sizeof(path), "%s", found);
        (void)unsetenv("NOTIFY_SOCKET");
    }
    found = getenv("SHOAL_USERS_LOCK_FD");
    if (found != NULL) {
        const int fd = (int)strtol(found, NULL, 10);
        users_fd = fcntl(fd, F_SETFD, FD_CLOEXEC) == 0 ? fd : -1;
        (void)unsetenv("SHOAL_USERS_LOCK_FD");
    }
}

/* A command sets the file's time when it comes. */
static void follow_users(void *arg)
{
    const struct clock *clock = clock_real();
    char link[32];
    char file[PATH_MAX] = "";
    struct stat st = { 0 };
    (void)arg;
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", users_fd);
    const bool has_path = readlink(link, file, sizeof(file) - 1) > 0;
    for (;;) {
        const struct timespec before = st.st_mtim;
        if (fstat(users_fd, &st) != 0 || st.st_nlink == 0 ||
            (has_path && !folder_lock_is_at(users_fd, file))) {
            _exit(0);
        }
        if (folder_lock_held(users_fd, LOCK_USERS) != F_UNLCK ||
            before.tv_sec != st.st_mtim.tv_sec || before.tv_nsec != st.st_mtim.tv_nsec) {
            atomic_store(&used_ms, clock_mono_ms(clock));
        }
        if (folder_lock_held(users_fd, LOCK_STOP) != F_UNLCK && !signals_want_end()) {
            (void)kill(getpid(), SIGTERM);
        }
        clock_pause_until(clock, clock_mono_ns(clock) + LOOK_NS);
    }
}

bool supervisor_is_unused(uint64_t ms)
{
    return folder_lock_held(users_fd, LOCK_USERS) == F_UNLCK &&
           atomic_load(&used_ms) + ms <= clock_mono_ms(clock_real());
}

bool supervisor_shut_out_users(void)
{
    return folder_lock_set(users_fd, F_OFD_SETLK, LOCK_USERS, F_WRLCK);
}

enum shoal_err supervisor_follow_users(struct errbuf *why)
{
    struct thread thread = { .started = false };
    const enum shoal_err rc = users_fd < 0
                                  ? SHOAL_OK
                                  : thread_start(&thread, "users", follow_users, NULL, why);
    if (thread.started) { /* It runs as long as the process lives. */
        (void)pthread_detach(thread.t);
    }
    return rc;
}

bool supervisor_has_users_lock(void)
{
    return users_fd >= 0;
}

void supervisor_tell(const char *state)
{
    struct sockaddr_un to = { .sun_family = AF_UNIX };
    struct errbuf why = { 0 };
    if (path[0] == '\0') {
        return;
    }
    const size_t len = strlen(path);
    int error = ENAMETOOLONG;
    if (len < sizeof(to.sun_path)) {
        memcpy(to.sun_path, path, len);
        to.sun_path[0] = path[0] == '@' ? '\0' : path[0]; /* a name that is no file */
        error = send_to(&to, (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len), state);
    }
    if (error != 0) {
        const enum shoal_err rc = err_errno(&why, error, "%s", path);
        log_warn("the service manager was not told", LOG_STR("state", state), LOG_ERR(rc, &why));
    }
}
