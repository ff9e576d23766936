#include "text/document.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* --- formats -------------------------------------------------------------------------------- */

enum shoal_err document_format_parse(struct slice word, enum document_format *out,
                                     struct errbuf *why)
{
    static const struct {
        const char *word;
        enum document_format format;
    } words[] = {
        { "txt", DOCUMENT_TEXT },          { "text", DOCUMENT_TEXT },
        { "text/plain", DOCUMENT_TEXT },   { "md", DOCUMENT_MARKDOWN },
        { "markdown", DOCUMENT_MARKDOWN }, { "text/markdown", DOCUMENT_MARKDOWN },
        { "htm", DOCUMENT_HTML },          { "html", DOCUMENT_HTML },
        { "xhtml", DOCUMENT_HTML },        { "text/html", DOCUMENT_HTML },
    };
    const char *semicolon = word.len == 0 ? NULL : memchr(word.data, ';', word.len);
    size_t len = semicolon == NULL ? word.len : (size_t)(semicolon - word.data);
    while (len > 0 && word.data[len - 1] == ' ') {
        len--;
    }
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (strlen(words[i].word) == len && strncasecmp(words[i].word, word.data, len) == 0) {
            *out = words[i].format;
            return SHOAL_OK;
        }
    }
    return err_set(
        why, SHOAL_EUNSUPPORTED,
        "document type \"%.*s\" is not known; use text/plain, text/markdown or text/html",
        (int)(len < 64 ? len : 64), len == 0 ? "" : word.data);
}

/* --- places --------------------------------------------------------------------------------- */

/* Returns the first mark behind the offset. */
static size_t mark_after(const struct document *document, size_t offset)
{
    const struct place_mark *marks = document->places;
    size_t after = 0;
    for (size_t end = document->places_len; after < end;) {
        size_t middle = after + (end - after) / 2;
        if (marks[middle].begin <= offset) {
            after = middle + 1;
        } else {
            end = middle;
        }
    }
    return after;
}

bool document_has_ocr(const struct document *document, size_t begin, size_t end)
{
    const size_t after = mark_after(document, begin);
    for (size_t i = after - (after > 0);
         i < document->places_len && document->places[i].begin < end; i++) {
        if (document->places[i].place.is_ocr) {
            return true;
        }
    }
    return false;
}

bool page_box_is_valid(struct page_box b)
{
    return b.page > 0 && b.left <= b.right && b.right <= PAGE_BOX_UNITS && b.top <= b.bottom &&
           b.bottom <= PAGE_BOX_UNITS;
}

static size_t add_box(struct page_box *boxes, size_t len, struct page_box b)
{
    const int near = PAGE_BOX_UNITS / 40;
    struct page_box *last = len > 0 && boxes[len - 1].page == b.page ? &boxes[len - 1] : NULL;
    const bool is_below = last != NULL && b.top >= last->top && b.top <= last->bottom + near &&
                          abs(b.left - last->left) <= 2 * near;
    if (is_below || (last != NULL && len == DOCUMENT_BOXES_MAX)) {
        last->left = b.left < last->left ? b.left : last->left;
        last->top = b.top < last->top ? b.top : last->top;
        last->right = b.right > last->right ? b.right : last->right;
        last->bottom = b.bottom > last->bottom ? b.bottom : last->bottom;
    } else if (len < DOCUMENT_BOXES_MAX) {
        boxes[len++] = b;
    }
    return len;
}

size_t document_boxes(const struct document *document, size_t begin, size_t end,
                      struct page_box out[DOCUMENT_BOXES_MAX])
{
    const size_t after = mark_after(document, begin);
    size_t len = 0;
    uint32_t done = 0; /* A long block has several marks. */
    for (size_t i = after - (after > 0);
         i < document->places_len && document->places[i].begin < end; i++) {
        const struct place place = document->places[i].place;
        for (uint32_t k = 0; k < place.boxes_len && place.first_box >= done; k++) {
            len = add_box(out, len, document->boxes[place.first_box + k]);
        }
        done = place.boxes_len > 0 ? place.first_box + place.boxes_len : done;
    }
    return len;
}

struct place document_place(const struct document *document, size_t offset)
{
    const struct place_mark *marks = document->places;
    const size_t after = mark_after(document, offset);
    if (after == 0) {
        return (struct place){ .page = 0 };
    }
    struct place place = marks[after - 1].place;
    for (size_t i = marks[after - 1].begin; i < offset && place.line > 0; i++) {
        place.line += document->text.data[i] == '\n';
    }
    return place;
}
