/* The answer of the library without an engine to file:///dir, temporary:// and publication:. */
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

enum shoal_err backend_publication_open(const char *address, const struct shoal_options *options,
                                        const struct clock *clock, struct backend **out,
                                        struct errbuf *why)
{
    (void)address;
    (void)options;
    (void)clock;
    *out = NULL;
    return err_set(
        why, SHOAL_EUNSUPPORTED,
        "a publication needs the engine: link with libshoal-embedded instead of libshoal");
}
