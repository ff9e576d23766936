/* The listening socket is made here and not by libmicrohttpd, which cannot say what was wrong. */
#include "server/front/http/http_conn.h"

#include "base/log.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define INBOX "/dev/fd/"
#define BACKLOG 1024
#define HOST_MAX 256
#define PORT_MAX 65535 /* getaddrinfo() cuts off what is over it */

/* "HOST:PORT", "[HOST]:PORT". */
static enum shoal_err split(const char *address, char *host, const char **port, struct errbuf *why)
{
    const char *colon = strrchr(address, ':');
    size_t len = colon == NULL ? 0 : (size_t)(colon - address);
    if (colon == NULL || colon[1] == '\0' || len == 0 || len >= HOST_MAX) {
        return err_set(why, SHOAL_EINVAL,
                       "\"%s\" is no address; give HOST:PORT, as in 127.0.0.1:6333", address);
    }
    if (address[0] == '[' && address[len - 1] == ']') {
        address++;
        len -= 2;
    }
    memcpy(host, address, len);
    host[len] = '\0';
    *port = colon + 1;
    if (strspn(*port, "0123456789") >= 5 && strtoul(*port, NULL, 10) > PORT_MAX) {
        return err_set(why, SHOAL_EINVAL, "%s: ports go up to %d", colon + 1, PORT_MAX);
    }
    return SHOAL_OK;
}

static enum shoal_err resolve(const char *address, struct addrinfo **out, struct errbuf *why)
{
    char host[HOST_MAX];
    const char *port = NULL;
    enum shoal_err rc = split(address, host, &port, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    int failed = port[strspn(port, "0123456789")] != '\0' ? EAI_NONAME
                                                          : resolver_lookup(host, port, out);
    if (failed != 0) {
        return err_set(why, SHOAL_EINVAL, "%s: %s", address, gai_strerror(failed));
    }
    return SHOAL_OK;
}

static enum shoal_err refuse(int error, const char *address, struct errbuf *why)
{
    if (error == EADDRINUSE) {
        return err_set(why, SHOAL_EBUSY,
                       "%s is in use by another process; stop it, or choose another port", address);
    }
    if (error == EACCES) {
        return err_set(why, SHOAL_EDENIED, "%s: this user may not listen there", address);
    }
    return err_errno(why, error, "%s", address);
}

static enum shoal_err print_name(int fd, char *out, size_t out_len, struct errbuf *why)
{
    struct sockaddr_storage name = { 0 };
    socklen_t len = sizeof(name);
    char host[INET6_ADDRSTRLEN];
    char port[8];
    if (getsockname(fd, (struct sockaddr *)&name, &len) != 0) {
        return err_errno(why, errno, "listening socket");
    }
    int failed = getnameinfo((struct sockaddr *)&name, len, host, sizeof(host), port, sizeof(port),
                             NI_NUMERICHOST | NI_NUMERICSERV);
    if (failed != 0) {
        return err_set(why, SHOAL_EIO, "listening socket: %s", gai_strerror(failed));
    }
    snprintf(out, out_len, name.ss_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host, port);
    return SHOAL_OK;
}

/* The server of folders has no port. It inherits an inbox (base/unix_socket.h). */
static enum shoal_err take_inbox(const char *address, struct listening *out, struct errbuf *why)
{
    const int fd = (int)strtol(address + strlen(INBOX), NULL, 10);
    int type = 0;
    socklen_t len = sizeof(type);
    if (getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &len) != 0 || type != SOCK_DGRAM ||
        fcntl(fd, F_SETFD, FD_CLOEXEC) != 0) {
        return err_set(why, SHOAL_EINVAL, "%s is no datagram socket; give HOST:PORT", address);
    }
    *out = (struct listening){ .fd = fd, .sockets = { fd }, .len = 1 };
    return SHOAL_OK;
}

enum shoal_err http__listen(const char *address, struct listening *out, char *printed,
                            size_t printed_len, struct errbuf *why)
{
    SCOPED(freeaddrinfo) struct addrinfo *all = NULL;
    if (slice_begins(slice_from_str(address), INBOX)) {
        (void)snprintf(printed, printed_len, "%s", address);
        return take_inbox(address, out, why);
    }
    TRY(resolve(address, &all, why));
    const int error = listening_open(out, all, BACKLOG);
    if (error != 0) {
        return refuse(error, address, why);
    }
    /* The printed address decides whether the port counts as local, so an outer one goes first. */
    for (size_t i = out->len; i-- > 0;) {
        if (print_name(out->sockets[i], printed, printed_len, why) != SHOAL_OK) {
            listening_close(out);
            return SHOAL_EIO;
        }
        if (strncmp(printed, "127.", 4) != 0 && strncmp(printed, "[::1]", 5) != 0) {
            break;
        }
    }
    return SHOAL_OK;
}
