/* Document: plain text in sections under their headings. parse/ makes one from HTML, Markdown or
 * plain text, and chunk/ cuts it into the pieces that are embedded.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_DOCUMENT_H
#define SHOAL_TEXT_DOCUMENT_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>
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

#define PAGE_BOX_UNITS 10000 /* in the width, and in the height, of a page */

/* A rectangle on a page as a viewer shows it, from the upper left corner. */
struct page_box {
    uint32_t page; /* from 1 */
    uint16_t left;
    uint16_t top;
    uint16_t right;
    uint16_t bottom;
    /* Where its text ends; it begins where that of the box before ends. In a document the ends
     * ascend within a block, and only their ratios count. In a span see document_spans(). */
    uint32_t end;
};

/* Where in the source file something stands. */
struct place {
    uint32_t page;      /* from 1; 0: unknown, or the file has no pages */
    uint32_t line;      /* from 1; 0: unknown */
    bool is_ocr;        /* OCR has read the page. */
    uint32_t first_box; /* The block fills these of document.boxes. */
    uint32_t boxes_len;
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
    struct page_box *boxes; /* ask document_spans() */
    struct group *groups;   /* by begin */
    size_t groups_len;
};

/* "md", "markdown" and "text/markdown"; "htm", "html", "xhtml" and "text/html"; "txt", "text" and
 * "text/plain"; parameters after ';' are ignored. SHOAL_EUNSUPPORTED for another word. */
SHOAL_MUST_CHECK enum shoal_err document_format_parse(struct slice word, enum document_format *out,
                                                      struct errbuf *why);

/* Where the byte at `offset` of document.text stands in the source. O(log n). */
struct place document_place(const struct document *document, size_t offset);
/* Whether OCR has read any of document.text[begin..end). */
bool document_has_ocr(const struct document *document, size_t begin, size_t end);

#define DOCUMENT_BLOCK_BOXES_MAX 4096
#define DOCUMENT_SPANS_MAX 256 /* more than a chunk has words */
#define DOCUMENT_BOXES_MAX 64

/* Cuts document.text[begin..end) into *spans*, and returns their number. A span is a line or a row
 * with its rectangle, or the text of one page with an empty rectangle; `end` counts from `begin`.
 * Text without a page has page 0. There is no span if all is such text, and none beyond the limit.
 *
 * The parser adds and drops a few bytes of a block, so its lines are found only within about as
 * many. */
size_t document_spans(const struct document *document, size_t begin, size_t end,
                      struct page_box out[DOCUMENT_SPANS_MAX]);
/* Whether the text [begin, end) has enough of the span [from, to) to be sure that it stands there.
 */
bool page_span_overlaps(size_t from, size_t to, size_t begin, size_t end);
bool page_box_is_empty(struct page_box box);

/* Writes the rectangles of the spans, and returns their number. Those below one another share one.
 * Those beyond the limit widen the last one if they are on its page, and else are left out. */
size_t page_boxes_merge(const struct page_box *spans, size_t len,
                        struct page_box out[DOCUMENT_BOXES_MAX]);
bool page_box_is_valid(struct page_box box);

#endif
