/* NNG dials connections with TLS itself. It looks names up with AI_ADDRCONFIG and tries only the
 * first address, and has no option for either. So the linker sends its getaddrinfo here
 * (wire/CMakeLists.txt), and it gets the one address that the resolver has chosen. */
#include "base/resolver.h"

#include <unistd.h>

/* NOLINTBEGIN(*-reserved-identifier,cert-dcl*,*-identifier-naming,*-redundant-parentheses) */
__typeof__(getaddrinfo) __real_getaddrinfo, __wrap_getaddrinfo;

int __wrap_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                       struct addrinfo **out)
{
    if (host == NULL || port == NULL || hints == NULL || (hints->ai_flags & AI_ADDRCONFIG) == 0) {
        return __real_getaddrinfo(host, port, hints, out);
    }
    const int failed = resolver_lookup(host, port, out);
    if (failed != 0 || (*out)->ai_next == NULL) {
        return failed;
    }
    char numeric[NI_MAXHOST];
    const struct addrinfo *chosen = *out;
    const int fd = resolver_connect(*out, &chosen);
    if (fd >= 0) {
        (void)close(fd);
    }
    const int unnamed = getnameinfo(chosen->ai_addr, chosen->ai_addrlen, numeric, sizeof(numeric),
                                    NULL, 0, NI_NUMERICHOST);
    freeaddrinfo(*out);
    *out = NULL;
    return unnamed != 0 ? unnamed : resolver_lookup(numeric, port, out);
}
/* NOLINTEND(*-reserved-identifier,cert-dcl*,*-identifier-naming,*-redundant-parentheses) */
