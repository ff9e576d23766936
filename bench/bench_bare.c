/* The least that a server can do: what the machine itself adds to a served search.
 *
 *     bench_bare MICROSECONDS
 *
 * Listens on the loopback address and prints `ready port=`. One connection after the other: it
 * reads a request, keeps the core busy for as long as a search would, and sends an answer of that
 * length without points, which bench_server takes. It parses nothing. Ends with a signal. */
#include "base/clock.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define BODY_LEN 540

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

static void answer_all(int fd, uint64_t busy_ns)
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
        const uint64_t until_ns = clock_mono_ns(clock_real()) + busy_ns;
        while (clock_mono_ns(clock_real()) < until_ns) {
        }
        if (write(fd, answer, (size_t)len) != len) {
            die("write");
        }
    }
}

int main(int argc, char **argv)
{
    if (argc != 2) {
        (void)fputs("bench_bare MICROSECONDS\n", stderr);
        return 2;
    }
    const uint64_t busy_ns = (uint64_t)(strtod(argv[1], NULL) * 1e3);
    const int listening = listen_anywhere();
    for (;;) {
        const int fd = accept4(listening, NULL, NULL, SOCK_CLOEXEC);
        if (fd < 0) {
            die("accept");
        }
        answer_all(fd, busy_ns);
        (void)close(fd);
    }
}
