/* The answer of the library without an engine to file:///dir and temporary://. */
#include "client/backend.h"

enum shoal_err backend_embedded_open(const char *dir, const struct shoal_options *options,
                                     const struct clock *clock, struct backend **out,
                                     struct errbuf *why)
{
    (void)options;
    (void)clock;
    *out = NULL;
    return err_set(why, SHOAL_EUNSUPPORTED,
                   "%s needs the engine: link with libshoal-embedded instead of libshoal",
                   dir == NULL ? "temporary://" : "file:///DIR");
}
