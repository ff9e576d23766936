#include "text/place.h"

#include "base/order.h"
#include "text/document.h"

#include <stdlib.h>

/* The end of a line may be found so many bytes from where it is. */
#define SPAN_ERROR_BYTES 3

/* Returns the first mark behind the offset. */
static size_t mark_after(const struct document *document, size_t offset)
{
    const struct place_mark *marks = document->places.marks;
    size_t after = 0;
    LOWER_BOUND(after, document->places.marks_len, marks[after].begin <= offset);
    return after;
}

bool document_has_ocr(const struct document *document, size_t begin, size_t end)
{
    const size_t after = mark_after(document, begin);
    for (size_t i = after - (after > 0);
         i < document->places.marks_len && document->places.marks[i].begin < end; i++) {
        if (document->places.marks[i].place.is_ocr) {
            return true;
        }
    }
    return false;
}

bool page_box_is_valid(struct page_box b)
{
    return (b.page > 0 || page_box_is_empty(b)) && b.left <= b.right && b.right <= PAGE_BOX_UNITS &&
           b.top <= b.bottom && b.bottom <= PAGE_BOX_UNITS;
}

void page_box_add(struct page_box *box, struct page_box other)
{
    box->left = other.left < box->left ? other.left : box->left;
    box->top = other.top < box->top ? other.top : box->top;
    box->right = other.right > box->right ? other.right : box->right;
    box->bottom = other.bottom > box->bottom ? other.bottom : box->bottom;
}

static size_t add_box(struct page_box *boxes, size_t len, struct page_box b)
{
    const int near = PAGE_BOX_UNITS / 40;
    struct page_box *last = len > 0 && boxes[len - 1].page == b.page ? &boxes[len - 1] : NULL;
    const bool is_below = last != NULL && b.top >= last->top && b.top <= last->bottom + near &&
                          abs(b.left - last->left) <= 2 * near;
    if (is_below || (last != NULL && len == DOCUMENT_BOXES_MAX)) {
        page_box_add(last, b);
    } else if (len < DOCUMENT_BOXES_MAX) {
        boxes[len++] = b;
    }
    return len;
}

bool page_box_is_empty(struct page_box box)
{
    return box.right == 0 && box.bottom == 0;
}

size_t page_boxes_merge(const struct page_box *spans, size_t len,
                        struct page_box out[DOCUMENT_BOXES_MAX])
{
    size_t merged = 0;
    for (size_t i = 0; i < len; i++) {
        merged = page_box_is_empty(spans[i]) ? merged : add_box(out, merged, spans[i]);
    }
    return merged;
}

bool page_span_overlaps(size_t from, size_t to, size_t begin, size_t end)
{
    const size_t first = from > begin ? from : begin;
    const size_t last = to < end ? to : end;
    return first < last && (last - first > SPAN_ERROR_BYTES || 2 * (last - first) >= end - begin ||
                            last - first == to - from);
}

/* The spans of the text [begin, end), as far as they are found. */
struct span_list {
    size_t begin, end;
    struct page_box *list;
    size_t len;
};

static void add_span(struct span_list *s, struct page_box box, size_t from, size_t to)
{
    if (!page_span_overlaps(from, to, s->begin, s->end)) {
        return;
    }
    box.end = (uint32_t)((to < s->end ? to : s->end) - s->begin);
    struct page_box *last = s->len > 0 ? &s->list[s->len - 1] : NULL;
    if (last != NULL && last->page == box.page && page_box_is_empty(*last) &&
        page_box_is_empty(box)) {
        last->end = box.end;
    } else if (s->len < DOCUMENT_SPANS_MAX) {
        s->list[s->len++] = box;
    }
}

/* Divides the block [from, to) among its boxes, without the newlines behind it. */
static void add_block(struct span_list *s, const struct document *document, struct place place,
                      size_t from, size_t to)
{
    const struct page_box *boxes = &document->places.boxes[place.first_box];
    const uint64_t total = boxes[place.boxes_len - 1].end;
    while (to > from && document->text.data[to - 1] == '\n') {
        to--;
    }
    for (size_t k = 0, at = from; k < place.boxes_len && at < s->end; k++) {
        const size_t next = from + (size_t)((to - from) * (uint64_t)boxes[k].end / total);
        add_span(s, boxes[k], at, next);
        at = next;
    }
}

/* A long block has several marks. */
static bool share_block(const struct place_mark *a, const struct place_mark *b)
{
    return a->place.boxes_len > 0 && b->place.boxes_len > 0 &&
           a->place.first_box == b->place.first_box;
}

size_t document_spans(const struct document *document, size_t begin, size_t end,
                      struct page_box out[DOCUMENT_SPANS_MAX])
{
    const struct place_mark *marks = document->places.marks;
    struct span_list s = { .begin = begin, .end = end, .list = out };
    size_t i = mark_after(document, begin);
    if (i == 0 && document->places.marks_len > 0) {
        add_span(&s, (struct page_box){ .page = 0 }, 0, marks[0].begin);
    }
    i -= i > 0;
    while (i > 0 && share_block(&marks[i - 1], &marks[i])) {
        i--;
    }
    while (i < document->places.marks_len && marks[i].begin < end) {
        const struct place_mark *first = &marks[i++];
        while (i < document->places.marks_len && share_block(first, &marks[i])) {
            i++;
        }
        const size_t to = i < document->places.marks_len ? marks[i].begin : document->text.len;
        if (first->place.boxes_len > 0) {
            add_block(&s, document, first->place, first->begin, to);
        } else {
            add_span(&s, (struct page_box){ .page = first->place.page }, first->begin, to);
        }
    }
    return s.len == 1 && out[0].page == 0 ? 0 : s.len;
}

struct place document_place(const struct document *document, size_t offset)
{
    const struct place_mark *marks = document->places.marks;
    const size_t after = mark_after(document, offset);
    if (after == 0) {
        return (struct place){ .page = 0 };
    }
    struct place place = marks[after - 1].place;
    const char *text = document->text.data;
    uint32_t ends = 0;
    for (size_t i = place.line > 0 ? marks[after - 1].begin : offset; i < offset; i++) {
        ends += text[i] == '\n';
    }
    place.line += ends;
    return place;
}
