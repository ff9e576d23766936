/* Sibling: where another program of Shoal lies. The programs come together, so it lies near the one
 * that runs, or near the library that a program of somebody else has loaded.
 *
 * Threads: any. */
#ifndef SHOAL_BASE_SIBLING_H
#define SHOAL_BASE_SIBLING_H

#include "base/err.h"

#include <stddef.h>

/* Names the path of shoald, near which the other programs are looked for last. */
#define SIBLING_SHOALD_VARIABLE "SHOAL_SHOALD"

struct sibling {
    const char *name;     /* "shoal-extract" */
    const char *does;     /* "reads files", for whoever misses it */
    const char *variable; /* of the environment: its path, when it lies nowhere near */
};

/* SHOAL_EUNAVAILABLE: it is in none of the places. */
SHOAL_MUST_CHECK enum shoal_err sibling_find(const struct sibling *s, char *out, size_t size,
                                             struct errbuf *why);

#endif
