/* XML: the elements of an XML file, one after the other, with the names that one reads in the
 * format's documentation: "w:p", "text:span", whatever prefix the file itself has for the
 * namespace.
 *
 * A file that declares entities is refused: no document needs them, and some are made to explode.
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_XML_H
#define SHOAL_EXTRACT_XML_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "extract/zip.h"

#include <stdbool.h>

#define XML_DEPTH_MAX 1000

struct xml;

/* Any may be NULL. A text may come in several pieces. */
struct xml_reader {
    void (*open)(void *arg, struct xml *xml, const char *name);
    void (*text)(void *arg, struct slice text);
    void (*close)(void *arg, const char *name);
    void *arg;
};

/* A file of an archive. Its name is told in front of what is wrong with it. The errors of
 * zip__read(), SHOAL_EPARSE, and what xml__stop() was given. */
SHOAL_MUST_CHECK enum shoal_err xml__read(struct zip *zip, const char *name,
                                          const struct xml_reader *reader, struct errbuf *why);
/* Reads a text in memory. SHOAL_EPARSE, SHOAL_ENOMEM, and what xml__stop() was given. */
SHOAL_MUST_CHECK enum shoal_err xml__read_text(struct slice text, const struct xml_reader *reader,
                                               struct errbuf *why);

/* The following are for open(), about the element that opens. */

/* Borrowed during the call; NULL when it has none of this name. */
const char *xml__get(const struct xml *xml, const char *name);
/* Returns whether the attribute has this value, or one that says "true" or 1. */
bool xml__is(const struct xml *xml, const char *name, const char *value);
bool xml__is_true(const struct xml *xml, const char *name);
/* Reads the attribute as strtol does. */
long xml__number(const struct xml *xml, const char *name, long if_missing);
/* Appends the text up to the next tag to `to`; text() is not called for it. */
void xml__gather(struct xml *xml, struct buf *to);
/* Leaves out the element with all in it; close() is not called. */
void xml__skip(struct xml *xml);
/* The same for the rest of the element that lies so many levels above. */
void xml__skip_outer(struct xml *xml, unsigned levels);
/* Ends the reading: SHOAL_OK for enough. */
void xml__stop(struct xml *xml, enum shoal_err rc);

#endif
