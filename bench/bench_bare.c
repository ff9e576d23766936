/* The least that a server can do: what the machine itself adds to a served search.
 *
 *     bench_bare file:///DIR COLLECTION DIM QUERIES EF
 *
 * Listens on the loopback address and prints `ready port=`. One connection after the other: it
 * reads a request, searches in process for the next row of the file QUERIES, and sends an answer of
 * the usual length without points, which bench_server takes. It parses nothing, and writes nothing
 * down. Ends with a signal. */
#include "bench/files.h"
#include "client/shoal.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define BODY_LEN 540
#define K 10

struct searches {
    struct shoal *db;
    const char *collection;
    struct mapping queries;
    size_t at; /* the byte of the next */
    struct shoal_search search;
};

static _Noreturn void die(const char *what)
{
    perror(what);
    exit(1);
}

static int listen_anywhere(void)
{
    struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t len = sizeof(at);
    const int on = 1;
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) != 0 ||
        bind(fd, (struct sockaddr *)&at, len) != 0 || listen(fd, 1) != 0 ||
        getsockname(fd, (struct sockaddr *)&at, &len) != 0) {
        die("listen");
    }
    (void)printf("ready port=%u\n", ntohs(at.sin_port));
    (void)fflush(stdout);
    return fd;
}

static void search_next(struct searches *s)
{
    struct shoal_hits *hits = NULL;
    char why[SHOAL_WHY_MAX];
    s->search.vector = (const void *)(s->queries.data + s->at);
    s->at = (s->at + s->search.dim * sizeof(float)) % s->queries.len;
    if (shoal_search(s->db, s->collection, &s->search, &hits, why) != 0) {
        (void)fprintf(stderr, "search: %s\n", why);
        exit(1);
    }
    shoal_hits_free(hits);
}

static void answer_all(int fd, struct searches *s)
{
    static char request[1 << 16];
    char answer[2 * BODY_LEN];
    const int len = snprintf(answer, sizeof(answer),
                             "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%-*s", BODY_LEN,
                             BODY_LEN, "{\"result\":{\"points\":[]}}");
    for (ssize_t n; (n = read(fd, request, sizeof(request))) > 0;) {
        if (request[n - 1] != '}') {
            continue; /* its body has not ended */
        }
        search_next(s);
        if (write(fd, answer, (size_t)len) != len) {
            die("write");
        }
    }
}

int main(int argc, char **argv)
{
    if (argc != 6) {
        (void)fputs("bench_bare file:///DIR COLLECTION DIM QUERIES EF\n", stderr);
        return 2;
    }
    char why[SHOAL_WHY_MAX];
    struct searches s = { .collection = argv[2],
                          .queries = map_file(argv[4]),
                          .search = { .dim = (uint32_t)strtoul(argv[3], NULL, 10),
                                      .limit = K,
                                      .ef = (uint32_t)strtoul(argv[5], NULL, 10) } };
    if (shoal_open(argv[1], NULL, &s.db, why) != 0) {
        (void)fprintf(stderr, "%s: %s\n", argv[1], why);
        return 1;
    }
    const int listening = listen_anywhere();
    for (;;) {
        const int fd = accept4(listening, NULL, NULL, SOCK_CLOEXEC);
        if (fd < 0) {
            die("accept");
        }
        answer_all(fd, &s);
        (void)close(fd);
    }
}
