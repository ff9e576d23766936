#include "client/http_port.h"

#include "base/resolver.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

static const char request[] = "GET /livez HTTP/1.0\r\n\r\n";
static const char answer[] = "HTTP/";

static bool answers(const struct addrinfo *at)
{
    const struct timeval wait = { .tv_usec = HTTP_PORT_WAIT_MS * 1000 };
    char begun[sizeof(answer)] = "";
    const int s = socket(at->ai_family, at->ai_socktype | SOCK_CLOEXEC, at->ai_protocol);
    if (s < 0) {
        return false;
    }
    (void)setsockopt(s, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof(wait)); /* for connect(), too */
    (void)setsockopt(s, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait));
    const bool came = connect(s, at->ai_addr, at->ai_addrlen) == 0 &&
                      send(s, request, strlen(request), MSG_NOSIGNAL) > 0 &&
                      recv(s, begun, strlen(answer), MSG_WAITALL) == (ssize_t)strlen(answer);
    (void)close(s);
    return came && strcmp(begun, answer) == 0;
}

bool http_port_is(const char *address)
{
    char host[256];
    struct addrinfo *found = NULL;
    bool is_http = false;
    const char *colon = strrchr(address, ':');
    if (colon == NULL || colon == address || (size_t)(colon - address) >= sizeof(host)) {
        return false;
    }
    const bool has_brackets = address[0] == '[' && colon[-1] == ']'; /* of IPv6 */
    (void)snprintf(host, sizeof(host), "%.*s", (int)(colon - address) - 2 * has_brackets,
                   address + has_brackets);
    if (resolver_lookup(host, colon + 1, &found) != 0) {
        return false;
    }
    for (const struct addrinfo *at = found; at != NULL && !is_http; at = at->ai_next) {
        is_http = answers(at);
    }
    freeaddrinfo(found);
    return is_http;
}
