#include "wire/activation.h"

#include "base/mem.h"
#include "base/slice.h"
#include "base/thread.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

/* The manager's descriptors follow standard error. */
#define FIRST_FD 3

enum phase { PHASE_STARTING, PHASE_ACCEPTING, PHASE_STOPPED };

struct activation {
    const struct clock *clock;
    struct activation_socket sockets[ACTIVATION_PORTS]; /* without an owner: not lent */
    int stop_fd;
    struct mutex mutex;
    struct cond changed;
    /* guarded by mutex */
    enum phase phase;
    uint64_t seen_ms; /* when a connection was last accepted or found open */
};

union socket_name {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

/* Returns the local port of a socket of IPv4 or IPv6, and 0 for any other descriptor. */
static unsigned local_port(int fd, union socket_name *name)
{
    socklen_t len = sizeof(*name);
    *name = (union socket_name){ .v6 = { 0 } };
    if (getsockname(fd, &name->any, &len) != 0) {
        return 0;
    }
    if (name->any.sa_family == AF_INET6) {
        return ntohs(name->v6.sin6_port);
    }
    return name->any.sa_family == AF_INET ? ntohs(name->v4.sin_port) : 0;
}

static bool is_listening(int fd)
{
    int listens = 0;
    socklen_t len = sizeof(listens);
    return getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &len) == 0 && listens != 0;
}

/* --- taking ----------------------------------------------------------------------------------- */

static enum shoal_err take_socket(struct activation *a, int fd, struct activation_socket *s,
                                  struct errbuf *why)
{
    union socket_name name;
    char host[INET6_ADDRSTRLEN];
    const unsigned port = local_port(fd, &name);
    if (s->owner != NULL) {
        return err_set(why, SHOAL_EINVAL, "LISTEN_FDNAMES: two sockets are for the same API");
    }
    if (port == 0 || !is_listening(fd) ||
        getnameinfo(&name.any, sizeof(name), host, sizeof(host), NULL, 0, NI_NUMERICHOST) != 0) {
        return err_set(why, SHOAL_EINVAL,
                       "LISTEN_FDS: descriptor %d is no listening TCP socket; the unit needs "
                       "ListenStream=HOST:PORT and Accept=no",
                       fd);
    }
    if (fcntl(fd, F_SETFD, FD_CLOEXEC) != 0 || fcntl(fd, F_SETFL, O_NONBLOCK) != 0) {
        return err_errno(why, errno, "LISTEN_FDS: descriptor %d", fd);
    }
    *s = (struct activation_socket){ .owner = a, .fd = fd, .port = port };
    (void)snprintf(s->address, sizeof(s->address),
                   name.any.sa_family == AF_INET6 ? "[%s]:%u" : "%s:%u", host, port);
    return SHOAL_OK;
}

static enum shoal_err take_sockets(struct activation *a, long count, struct errbuf *why)
{
    const char *names = getenv("LISTEN_FDNAMES");
    if (count > ACTIVATION_PORTS) {
        return err_set(why, SHOAL_EINVAL,
                       "LISTEN_FDS: %ld sockets; give one for HTTP, and at most one more for NNG",
                       count);
    }
    names = names == NULL ? "" : names;
    for (int i = 0; i < count; i++) {
        const struct slice name = slice_make(names, strcspn(names, ":"));
        const bool is_nng = slice_is(name, "nng") || (i == 1 && !slice_is(name, "http"));
        names += name.len + (names[name.len] == ':' ? 1 : 0);
        TRY(take_socket(a, FIRST_FD + i, &a->sockets[is_nng ? ACTIVATION_NNG : ACTIVATION_HTTP],
                        why));
    }
    return SHOAL_OK;
}

static long read_number(const char *variable)
{
    const char *text = getenv(variable);
    return text == NULL ? 0 : strtol(text, NULL, 10);
}

enum shoal_err activation_take(const struct clock *clock, struct activation **out,
                               struct errbuf *why)
{
    const long count = read_number("LISTEN_FDS");
    *out = NULL;
    if (count <= 0 || read_number("LISTEN_PID") != getpid()) { /* They were for a parent. */
        return SHOAL_OK;
    }
    struct activation *a = mem_calloc(1, sizeof(*a));
    if (a == NULL) {
        return SHOAL_ENOMEM;
    }
    a->clock = clock;
    a->stop_fd = -1;
    mutex_init(&a->mutex);
    cond_init(&a->changed);
    enum shoal_err rc = take_sockets(a, count, why);
    if (rc == SHOAL_OK) {
        a->stop_fd = eventfd(0, EFD_CLOEXEC);
        rc = a->stop_fd < 0 ? err_errno(why, errno, "eventfd") : SHOAL_OK;
    }
    if (rc != SHOAL_OK) {
        activation_free(a);
        return rc;
    }
    *out = a;
    return SHOAL_OK;
}

void activation_free(struct activation *a)
{
    if (a == NULL) {
        return;
    }
    for (size_t i = 0; i < ACTIVATION_PORTS; i++) {
        if (a->sockets[i].owner != NULL) {
            (void)close(a->sockets[i].fd);
        }
    }
    if (a->stop_fd >= 0) {
        (void)close(a->stop_fd);
    }
    cond_release(&a->changed);
    mutex_release(&a->mutex);
    mem_free(a);
}

const struct activation_socket *activation_socket(const struct activation *a,
                                                  enum activation_port port)
{
    return a == NULL || a->sockets[port].owner == NULL ? NULL : &a->sockets[port];
}

/* --- accepting -------------------------------------------------------------------------------- */

int activation_accept(const struct activation_socket *s, struct sockaddr *name, socklen_t *len)
{
    struct activation *a = s->owner;
    int fd = -1;
    int error = ESHUTDOWN;
    mutex_lock(&a->mutex);
    while (a->phase == PHASE_STARTING) {
        cond_wait(&a->changed, &a->mutex);
    }
    if (a->phase == PHASE_ACCEPTING) {
        fd = accept4(s->fd, name, len, SOCK_CLOEXEC | SOCK_NONBLOCK);
        error = errno;
        a->seen_ms = clock_mono_ms(a->clock);
    }
    mutex_unlock(&a->mutex);
    errno = error;
    return fd;
}

int activation_stop_fd(const struct activation_socket *s)
{
    return s->owner->stop_fd;
}

void activation_start(struct activation *a)
{
    if (a == NULL) {
        return;
    }
    mutex_lock(&a->mutex);
    if (a->phase == PHASE_STARTING) {
        a->phase = PHASE_ACCEPTING;
        a->seen_ms = clock_mono_ms(a->clock);
        cond_broadcast(&a->changed);
    }
    mutex_unlock(&a->mutex);
}

/* --- stopping --------------------------------------------------------------------------------- */

static void stop(struct activation *a)
{
    a->phase = PHASE_STOPPED;
    cond_broadcast(&a->changed);
    (void)eventfd_write(a->stop_fd, 1); /* It fails only when its count is full. */
}

void activation_stop(struct activation *a)
{
    if (a == NULL) {
        return;
    }
    mutex_lock(&a->mutex);
    stop(a);
    mutex_unlock(&a->mutex);
}

static bool is_connection(const struct activation *a, int fd)
{
    union socket_name name;
    const unsigned port = local_port(fd, &name);
    return port != 0 &&
           (port == a->sockets[ACTIVATION_HTTP].port || port == a->sockets[ACTIVATION_NNG].port) &&
           !is_listening(fd);
}

/* Asks the kernel, because accepted sockets pass to HTTP, gRPC, NNG and TLS, which each close them
 * in their own way. If it cannot tell, there may be one. */
static bool has_connection(const struct activation *a)
{
    DIR *descriptors = opendir("/proc/self/fd");
    if (descriptors == NULL) {
        return true;
    }
    const struct dirent *entry = readdir(descriptors);
    while (entry != NULL &&
           (entry->d_name[0] == '.' || !is_connection(a, (int)strtol(entry->d_name, NULL, 10)))) {
        entry = readdir(descriptors);
    }
    const bool found = entry != NULL;
    (void)closedir(descriptors);
    return found;
}

bool activation_stop_if_idle(struct activation *a, uint64_t idle_ms)
{
    mutex_lock(&a->mutex);
    const uint64_t now_ms = clock_mono_ms(a->clock);
    const bool is_in_use = has_connection(a);
    a->seen_ms = is_in_use ? now_ms : a->seen_ms;
    const bool is_idle = !is_in_use && now_ms - a->seen_ms >= idle_ms;
    if (is_idle) {
        stop(a);
    }
    mutex_unlock(&a->mutex);
    return is_idle;
}
