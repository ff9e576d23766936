/* Document: HTML, Markdown or plain text to sections of plain text under their headings.
 *
 * Kept: headings, paragraphs, lists, tables, preformatted text, formulas, the targets of links that
 * the text does not say, alternative texts of pictures. Left out of HTML: script, style,
 * navigation, forms, what is hidden. White space is cleaned: one blank between words, one line a
 * block, except in preformatted text and where the lines mean something (lines.h). Bytes that are
 * no UTF-8 become U+FFFD, control characters blanks.
 *
 * A row of a table carries the names of its columns ("App: Mail | Size: 17 MB"); without names the
 * cells stand between bars. A heading without text of its own is text of the section above it.
 * Settings at the top of the source (front matter) are no text but metadata.
 *
 * Where a page says which part is its own content (<main>), the rest is left out. A table without
 * columns is taken for layout, and its cells for blocks.
 *
 * Input is untrusted: its size and number of sections are bounded, and so are the memory and the
 * CPU time of the parsers. What lies beyond is an error, never a crash or silence. Elements that
 * are nested too deeply are read as if they stood side by side.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_DOCUMENT_H
#define SHOAL_TEXT_DOCUMENT_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"

#include <stddef.h>
#include <stdint.h>

#define DOCUMENT_BYTES_MAX (64u << 20)
#define DOCUMENT_DEPTH_MAX 400 /* of nested elements */
#define DOCUMENT_SECTIONS_MAX 100000
#define DOCUMENT_HEADING_BYTES_MAX 512 /* of a heading path; a longer one is cut at a character */

enum document_format { DOCUMENT_TEXT, DOCUMENT_MARKDOWN, DOCUMENT_HTML };

struct section {
    struct slice heading; /* path from the top, "Storage > Log > Sync"; empty above the first one */
    size_t head;          /* where its heading lines begin; `begin` when there are none */
    size_t begin;         /* of its text in document.text, heading lines not included */
    size_t end;
};

/* Where in the source file something stands. */
struct place {
    uint32_t page; /* from 1; 0: unknown, or the file has no pages */
    uint32_t line; /* from 1; 0: unknown */
};

/* From byte `begin` of the text on, up to the next mark. Each newline of the text is one of the
 * file. */
struct place_mark {
    size_t begin;
    struct place place;
};

/* A list, a table or code: blocks that mean little without the line before them. */
struct group {
    size_t begin; /* in document.text */
    size_t end;
    size_t intro_begin; /* the sentence before it, and a table's caption; empty: none */
    size_t intro_end;
    size_t outer; /* index of the group it lies in; SIZE_MAX: none */
    enum group_kind { GROUP_LIST, GROUP_TABLE, GROUP_CODE } kind;
};

struct document {
    struct slice title; /* <title>, else the first heading of the top level; may be empty */
    struct slice text; /* the whole, UTF-8: heading lines and sections in order, blank lines between
                          blocks */
    struct slice metadata;    /* a JSON object: "author", "date", "tags" (an array), "description",
                                 "language", as far as the document says them; empty: none */
    struct section *sections; /* in order, not overlapping; only those with text */
    size_t sections_len;
    struct place_mark *places; /* in order; ask document_place() */
    size_t places_len;
    struct group *groups; /* by begin */
    size_t groups_len;
};

/* "md", "markdown" and "text/markdown"; "htm", "html", "xhtml" and "text/html"; "txt", "text" and
 * "text/plain"; parameters after ';' are ignored. SHOAL_EUNSUPPORTED for another word. */
SHOAL_MUST_CHECK enum shoal_err document_format_parse(struct slice word, enum document_format *out,
                                                      struct errbuf *why);

/* All of *out lies in the arena. SHOAL_ETOOBIG over a bound; SHOAL_ENOMEM (the arena's ceiling
 * counts). A document without text gives no section and is no error. */
SHOAL_MUST_CHECK enum shoal_err document_parse(struct slice source, enum document_format format,
                                               struct arena *arena, struct document *out,
                                               struct errbuf *why);

/* Where the byte at `offset` of document.text stands in the source. O(log n). */
struct place document_place(const struct document *document, size_t offset);

#endif
