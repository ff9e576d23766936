#include "server/process/supervisor.h"

#include "base/log.h"
#include "base/thread.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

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

static void await_last_user(void *arg)
{
    struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_len = 1 };
    (void)arg;
    while (fcntl(users_fd, F_OFD_SETLKW, &lock) != 0 && errno == EINTR) {
    }
    (void)kill(getpid(), SIGTERM);
}

enum shoal_err supervisor_follow_users(struct errbuf *why)
{
    struct thread thread = { .started = false };
    const enum shoal_err rc = users_fd < 0
                                  ? SHOAL_OK
                                  : thread_start(&thread, "users", await_last_user, NULL, why);
    if (thread.started) { /* It may wait for longer than the process lives. */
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
