/* Encoding: the text of a document's bytes (base/encoding.h), with what its format declares and
 * what the user has named. A guess and damaged characters become warnings.
 *
 * Private to the room. Threads: one, since the setting is that of the process. */
#ifndef SHOAL_EXTRACT_ENCODING_H
#define SHOAL_EXTRACT_ENCODING_H

#include "base/encoding.h"
#include "extract/reader.h"

/* Of text that is not in UTF-8 and so needs a copy. */
#define ENCODING_TEXT_BYTES_MAX (512u << 20)

struct markup;

/* Begins a file. `given` is as in struct extract_source, may be empty, and outlives the reading. */
void encoding_setup(const char *given);
/* Appends the first encoding that was guessed or given since then, if there is one. */
void encoding_print_reader(char reader[READER_BYTES_MAX]);

/* Returns what source code declares in its first two lines: "# coding: latin-1", "@charset". */
struct slice encoding_of_source(struct slice bytes);

/* `declared`: a media type's or mail's charset, or empty. XML and HTML may also declare their own.
 * `room`, *text and the errors are as for encoding_decode(). */
SHOAL_MUST_CHECK enum shoal_err encoding_read(struct markup *out, struct slice bytes,
                                              struct slice declared, struct buf *room,
                                              struct slice *text, struct errbuf *why);

#endif
