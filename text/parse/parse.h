/* Parse: HTML, Markdown or plain text to a document of blocks (text/document.h).
 *
 * Kept: headings, paragraphs, lists, tables, preformatted text, formulas, the targets of links that
 * the text does not say, alternative texts of pictures. Left out of HTML: script, style,
 * navigation, forms, what is hidden. White space is cleaned: one blank between words, one line a
 * block, except in preformatted text and where the lines mean something (lines.h). Bytes that are
 * no UTF-8 become U+FFFD, control characters blanks.
 *
 * A row of a table carries the names of its columns ("App: Mail | Size: 17 MB"); without names the
 * cells stand between bars.
 * Settings at the top of the source (front matter) are no text but metadata.
 *
 * Where a page says which part is its own content (<main>), the rest is left out. A table without
 * columns is taken for layout, and its cells for blocks.
 *
 * Input is untrusted: its size and number of blocks are bounded, and so are the memory and the
 * CPU time of the parsers. What lies beyond is an error, never a crash or silence. Elements that
 * are nested too deeply are read as if they stood side by side.
 *
 * This directory is a library of its own. Only shoal-extract links it, so that foreign text is
 * parsed in the sandbox alone (extract/parser/pool.h).
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_PARSE_PARSE_H
#define SHOAL_TEXT_PARSE_PARSE_H

#include "base/arena.h"
#include "text/document.h"

/* All of *out lies in the arena, or for DOCUMENT_BLOCKS in the source, with the errors of
 * document_decode(). SHOAL_ETOOBIG over a bound; SHOAL_ENOMEM (the arena's ceiling
 * counts). A document without text gives no block and is no error. After success `why` has a
 * warning if hidden text or much of a web page is left out, and else is as it was. */
SHOAL_MUST_CHECK enum shoal_err document_parse(struct slice source, enum document_format format,
                                               struct arena *arena, struct document *out,
                                               struct errbuf *why);

#endif
