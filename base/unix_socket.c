#include "base/unix_socket.h"

#include "base/disk.h"
#include "base/scope.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdalign.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

#define SEND_SECONDS 10

/* --- paths ------------------------------------------------------------------------------------ */

enum shoal_err unix_path_open(struct unix_path *p, const char *path, struct errbuf *why)
{
    char dir[PATH_MAX];
    char pid[16] = ""; /* as /proc counts, which may be that of an outer pid namespace */
    const int room = (int)sizeof(p->address.sun_path);
    *p = (struct unix_path){ .address = { .sun_family = AF_UNIX } };
    if (snprintf(p->address.sun_path, (size_t)room, "%s", path) < room) {
        return SHOAL_OK;
    }
    const char *name = strrchr(path, '/');
    if (name == NULL || name - path >= PATH_MAX ||
        readlink("/proc/self", pid, sizeof(pid) - 1) < 0) {
        return err_errno(why, ENAMETOOLONG, "%s", path);
    }
    (void)snprintf(dir, sizeof(dir), "%.*s", (int)(name - path), path);
    p->dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (p->dir_fd < 0) {
        return err_errno(why, errno, "%s", dir);
    }
    p->holds_dir = true;
    if (snprintf(p->address.sun_path, (size_t)room, "/proc/%s/fd/%d%s", pid, p->dir_fd, name) >=
        room) {
        unix_path_close(p);
        return err_errno(why, ENAMETOOLONG, "%s", path);
    }
    return SHOAL_OK;
}

void unix_path_close(struct unix_path *p)
{
    if (p->holds_dir) {
        (void)close(p->dir_fd);
        p->holds_dir = false;
    }
}
SCOPE_VALUE(struct unix_path, unix_path_close);

/* --- inboxes ---------------------------------------------------------------------------------- */

/* A datagram has one byte and one descriptor. */
struct inbox_letter {
    struct msghdr message;
    struct iovec body;
    char byte;
    alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
};

static void letter_init(struct inbox_letter *l)
{
    *l = (struct inbox_letter){ .message = { .msg_iov = &l->body,
                                             .msg_iovlen = 1,
                                             .msg_control = l->control,
                                             .msg_controllen = sizeof(l->control) },
                                .body = { .iov_base = &l->byte, .iov_len = 1 } };
}

enum shoal_err unix_inbox_open(const char *path, int *out, struct errbuf *why)
{
    SCOPED(unix_path_close) struct unix_path p = { .holds_dir = false };
    *out = -1;
    TRY(unix_path_open(&p, path, why));
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return err_errno(why, errno, "%s", path);
    }
    (void)unlink(path); /* If a file stays, bind() says so. */
    /* The file is made with the mode of the socket. */
    if (fchmod(fd, DISK_FILE_MODE) != 0 ||
        bind(fd, (const struct sockaddr *)&p.address, sizeof(p.address)) != 0) {
        const int error = errno;
        (void)close(fd);
        return err_errno(why, error, "%s", path);
    }
    *out = fd;
    return SHOAL_OK;
}

enum shoal_err unix_inbox_send(const char *path, int fd, struct errbuf *why)
{
    const struct timeval wait = { .tv_sec = SEND_SECONDS };
    SCOPED(unix_path_close) struct unix_path p = { .holds_dir = false };
    struct inbox_letter l;
    TRY(unix_path_open(&p, path, why));
    letter_init(&l);
    l.message.msg_name = &p.address;
    l.message.msg_namelen = sizeof(p.address);
    struct cmsghdr *head = CMSG_FIRSTHDR(&l.message);
    *head = (struct cmsghdr){ .cmsg_len = CMSG_LEN(sizeof(fd)),
                              .cmsg_level = SOL_SOCKET,
                              .cmsg_type = SCM_RIGHTS };
    memcpy(CMSG_DATA(head), &fd, sizeof(fd));
    const int sender = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (sender < 0) {
        return err_errno(why, errno, "%s", path);
    }
    const bool is_sent = setsockopt(sender, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof(wait)) == 0 &&
                         sendmsg(sender, &l.message, MSG_NOSIGNAL) == 1;
    const int error = errno;
    (void)close(sender);
    return is_sent ? SHOAL_OK : err_errno(why, error, "%s", path);
}

int unix_inbox_receive(int inbox)
{
    struct inbox_letter l;
    int fd = -1;
    letter_init(&l);
    l.message.msg_controllen = CMSG_LEN(sizeof(fd)); /* The padding has room for a second. */
    if (recvmsg(inbox, &l.message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC) < 0) {
        return -1;
    }
    const struct cmsghdr *head = CMSG_FIRSTHDR(&l.message);
    if (head == NULL || head->cmsg_type != SCM_RIGHTS || head->cmsg_len != CMSG_LEN(sizeof(fd))) {
        errno = (l.message.msg_flags & MSG_CTRUNC) != 0 ? EMFILE : EBADMSG;
        return -1;
    }
    memcpy(&fd, CMSG_DATA(head), sizeof(fd));
    return fd;
}
