/* Converted: what an operator's converter has made of a file, as blocks with pages.
 *
 * The converter has inferred its tables, so each is unconfirmed until its totals or its running
 * balance confirm it. The title and the metadata are those that Shoal's own reader finds, so that
 * filters treat converted files like all others. Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_CONVERTED_CONVERTED_H
#define SHOAL_EXTRACT_CONVERTED_CONVERTED_H

#include "extract/markup.h"

/* A kind_convert() for the types and the input of extract/conversion.h. SHOAL_EPROTO: the reply is
 * no conversion. SHOAL_EPARSE: the converter has not read the file, or found no text. */
SHOAL_MUST_CHECK enum shoal_err converted__read(struct slice input, const char *type,
                                                struct markup *out, struct errbuf *why);

#endif
