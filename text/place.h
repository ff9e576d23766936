/* Place: where in its file the text of a document stands, by page, line and rectangle.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_PLACE_H
#define SHOAL_TEXT_PLACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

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
    uint32_t first_box; /* The block fills these of places.boxes. */
    uint32_t boxes_len;
};

/* From byte `begin` of the text on, up to the next mark. Each newline of the text is one of the
 * file. */
struct place_mark {
    size_t begin;
    struct place place;
};

struct places {
    struct place_mark *marks; /* in order */
    struct page_box *boxes;
    size_t marks_len, boxes_len;
};

struct document;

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
/* Widens *box so that it holds `other` too. */
void page_box_add(struct page_box *box, struct page_box other);
bool page_box_is_valid(struct page_box box);

#endif
