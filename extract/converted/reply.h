/* Reply: the readers of the converters' JSON, for converted.c. Their errors are those of
 * converted__read(). Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_CONVERTED_REPLY_H
#define SHOAL_EXTRACT_CONVERTED_REPLY_H

#include "base/json/json.h"
#include "extract/markup.h"

#define REPLY_SCRATCH_BYTES_MAX (256U << 20U)

struct converter_reply {
    struct json_value root;
    struct document own;            /* the beginning of the file, as Shoal reads it; may be empty */
    struct json_value own_metadata; /* an object; `out` has it already, and the title */
    struct markup *out;
    struct arena *arena;
};

/* Appends a text as HTML, as Tika writes it too. A failure is kept in html->failed. */
void reply__escape(struct slice text, struct buf *html);

SHOAL_MUST_CHECK enum shoal_err docling__read(const struct converter_reply *reply,
                                              struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err tika__read(const struct converter_reply *reply, struct errbuf *why);

#endif
