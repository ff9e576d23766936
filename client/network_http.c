/* The answer of the library without an engine, and without libcurl, to http://HOST:PORT. */
#include "client/backend.h"

enum shoal_err backend_http_open(const char *url, struct backend **out, struct errbuf *why)
{
    *out = NULL;
    return err_set(why, SHOAL_EUNSUPPORTED,
                   "\"%s\" is a server's HTTP address, which needs libshoal-embedded; give "
                   "shoal://HOST:PORT, with the port of its --nng address (6334)",
                   url);
}
