/* Converted: what an operator's converter has made of a file, as blocks with pages.
 *
 * The converter has inferred its tables, so each is unconfirmed until its totals or its running
 * balance confirm it. Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_CONVERTED_H
#define SHOAL_EXTRACT_CONVERTED_H

#include "extract/markup.h"

/* `type` begins with EXTRACT_CONVERTED. The errors are those of document_parse() and of `take`. */
SHOAL_MUST_CHECK enum shoal_err converted__read(struct slice text, const char *type,
                                                markup_take *take, void *arg, struct errbuf *why);

#endif
