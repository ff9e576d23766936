#include "client/cli/folders/folder_port.h"

#include "base/unix_socket.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define HOST "127.0.0.1"
#define BACKLOG 1024
/* This file has HOST:PORT of the last console, in the directories of an index and of a server. */
#define LAST_ADDRESS "http"

/* While the server is being replaced, a client sees its connection closed. */
static void hand_over(void *arg)
{
    struct folder_port *p = arg;
    struct pollfd waiting = { .fd = p->listening.fd, .events = POLLIN };
    for (;;) {
        char inbox[DISK_PATH_MAX];
        (void)poll(&waiting, 1, -1);
        const char *dir = atomic_load(&p->server_dir);
        if (dir == NULL) {
            return;
        }
        const int fd = listening_accept(&p->listening, NULL, NULL);
        if (fd >= 0 && disk_join(inbox, sizeof(inbox), dir, FOLDER_INBOX) == SHOAL_OK) {
            (void)!unix_inbox_send(inbox, fd, NULL);
        }
        if (fd >= 0) {
            (void)close(fd);
        }
    }
}

static enum shoal_err listen_at(struct folder_port *p, const char *port, struct errbuf *why)
{
    SCOPED(freeaddrinfo) struct addrinfo *all = NULL;
    const int error = resolver_lookup(HOST, port, &all) == 0
                          ? listening_open(&p->listening, all, BACKLOG)
                          : EADDRNOTAVAIL;
    return error == 0 ? SHOAL_OK : err_errno(why, error, "cannot listen at " HOST);
}

static bool listen_as_before(struct folder_port *p, const char *dir)
{
    const struct disk *disk = disk_real();
    char path[DISK_PATH_MAX];
    SCOPED(buf_release) struct buf address = buf_make(FOLDER_ADDRESS_MAX);
    return disk_join(path, sizeof(path), dir, LAST_ADDRESS) == SHOAL_OK &&
           disk->read_whole(disk->arg, path, &address, NULL) == SHOAL_OK &&
           slice_begins(buf_slice(&address), HOST ":") && buf_cstr(&address) != NULL &&
           listen_at(p, address.data + strlen(HOST ":"), NULL) == SHOAL_OK;
}

static enum shoal_err remember(const struct folder_port *p, const char *dir, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char path[DISK_PATH_MAX];
    char address[FOLDER_ADDRESS_MAX];
    const int len = snprintf(address, sizeof(address), HOST ":%u", p->listening.port);
    TRY(disk_join(path, sizeof(path), dir, LAST_ADDRESS));
    return disk->write_whole(disk->arg, path, address, (size_t)len, why);
}

/* An index that has no address of its own yet takes that of the server's last console. */
static enum shoal_err listen_for_console(struct folder_port *p, const struct folder_session *s,
                                         struct errbuf *why)
{
    if (listen_as_before(p, s->dir)) {
        return SHOAL_OK;
    }
    if (!listen_as_before(p, s->address.dir)) {
        TRY(listen_at(p, "0", why));
        TRY(remember(p, s->address.dir, why));
    }
    return remember(p, s->dir, why);
}

enum shoal_err folder_port_serve(struct folder_port *p, const struct folder_session *session,
                                 bool is_console, struct errbuf *why)
{
    atomic_store(&p->server_dir, session->address.dir);
    if (p->url[0] != '\0') {
        return SHOAL_OK;
    }
    TRY(is_console ? listen_for_console(p, session, why) : listen_at(p, "0", why));
    TRY(thread_start(&p->acceptor, "port", hand_over, p, why));
    (void)snprintf(p->url, sizeof(p->url), "http://" HOST ":%u", p->listening.port);
    return SHOAL_OK;
}

void folder_port_close(struct folder_port *p)
{
    atomic_store(&p->server_dir, NULL);
    listening_stop(&p->listening);
    thread_join(&p->acceptor);
    listening_close(&p->listening);
}
