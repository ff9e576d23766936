#include "rag/retrieve/spans.h"

#include "base/scan.h"
#include "text/overlap.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define SPAN_NUMBERS 6
#define SPAN_TEXT_MAX sizeof(",4294967295 4294967295 65535 65535 65535 65535")

void spans_put(struct json_writer *w, const struct page_box *spans, size_t len)
{
    char text[DOCUMENT_SPANS_MAX * SPAN_TEXT_MAX];
    size_t at = 0;
    if (len < 2) {
        return;
    }
    for (const struct page_box *s = spans; s < spans + len; s++) {
        at += (size_t)snprintf(text + at, sizeof(text) - at,
                               "%s%" PRIu32 " %" PRIu32 " %u %u %u %u", at > 0 ? "," : "", s->end,
                               s->page, s->left, s->top, s->right, s->bottom);
    }
    json_member_string(w, "spans", slice_make(text, at));
}

/* The spans of a passage, and which of them are quoted. */
struct quoted_spans {
    struct page_box list[DOCUMENT_SPANS_MAX];
    bool is_quoted[DOCUMENT_SPANS_MAX];
    size_t len;
    const struct page_box *first; /* that the first quote stands in; NULL: none was found */
};

/* Anybody may have written the payload, so they are read up to the first that is not valid. */
static void read_spans(const char *text, struct quoted_spans *out)
{
    for (; out->len < DOCUMENT_SPANS_MAX; out->len++) {
        unsigned long n[SPAN_NUMBERS];
        for (size_t i = 0; i < SPAN_NUMBERS; i++) {
            char *end = NULL;
            n[i] = strtoul(text, &end, 10);
            if (end == text || n[i] > (i < 2 ? UINT32_MAX : PAGE_BOX_UNITS)) {
                return;
            }
            text = end + (*end == ',');
        }
        out->list[out->len] = (struct page_box){ (uint32_t)n[1], (uint16_t)n[2], (uint16_t)n[3],
                                                 (uint16_t)n[4], (uint16_t)n[5], (uint32_t)n[0] };
        if (!page_box_is_valid(out->list[out->len])) {
            return;
        }
    }
}

/* A text that is a part of `own` counts where it stands, even if the same words stand before it. */
static bool mark_text(struct quoted_spans *s, struct slice own, struct slice text)
{
    const uintptr_t offset = (uintptr_t)text.data - (uintptr_t)own.data;
    const bool is_part = offset <= own.len && text.len <= own.len - offset;
    const char *found = is_part ? text.data : memmem(own.data, own.len, text.data, text.len);
    if (found == NULL) {
        return false;
    }
    const size_t begin = (size_t)(found - own.data);
    for (size_t i = 0; i < s->len; i++) {
        const size_t from = i > 0 ? s->list[i - 1].end : 0;
        if (page_span_overlaps(from, s->list[i].end, begin, begin + text.len)) {
            s->is_quoted[i] = true;
            s->first = s->first == NULL ? &s->list[i] : s->first;
        }
    }
    return true;
}

static void mark_quote(struct quoted_spans *s, struct slice own, struct slice quote)
{
    if (quote.len == 0 || mark_text(s, own, quote)) {
        return;
    }
    for (struct text_lines l = lines_of(quote); lines_next(&l);) {
        (void)mark_text(s, own, l.line);
    }
}

static struct passage_box box_of(struct page_box b)
{
    const double units = PAGE_BOX_UNITS;
    return (struct passage_box){ b.page, b.left / units, b.top / units, b.right / units,
                                 b.bottom / units };
}

/* Reads the passage's spans, if it has any, and gives the text that they count in. */
static enum shoal_err open_spans(const struct passage *p, struct arena *arena,
                                 struct quoted_spans *out, struct slice *own)
{
    *own = p->text;
    if (p->spans.len == 0 || p->end <= p->begin || p->end - p->begin > p->text.len) {
        return SHOAL_OK;
    }
    const char *text = arena_strndup(arena, p->spans.data, p->spans.len);
    if (text == NULL) {
        return SHOAL_ENOMEM;
    }
    read_spans(text, out);
    *own = line_from(p->text, p->text.len - (size_t)(p->end - p->begin));
    return SHOAL_OK;
}

enum shoal_err spans_narrow(struct passage *p, const struct slice *quotes, size_t len,
                            struct arena *arena)
{
    struct quoted_spans s = { .len = 0 };
    struct slice own;
    TRY(open_spans(p, arena, &s, &own));
    for (size_t i = 0; i < len && s.len > 0; i++) {
        mark_quote(&s, own, quotes[i]);
    }
    if (s.first == NULL) {
        return SHOAL_OK;
    }
    struct passage_box *boxes = arena_array(arena, s.len, sizeof(*boxes));
    if (boxes == NULL) {
        return SHOAL_ENOMEM;
    }
    p->page = s.first->page;
    p->boxes = boxes;
    p->boxes_len = 0;
    for (size_t i = 0; i < s.len; i++) {
        if (s.is_quoted[i] && !page_box_is_empty(s.list[i])) {
            boxes[p->boxes_len++] = box_of(s.list[i]);
        }
    }
    return SHOAL_OK;
}

/* Returns what the piece has of own[begin, end). Both lie in one text. */
static struct slice share_of(struct slice own, size_t begin, size_t end, struct slice piece)
{
    const char *from = own.data + (begin < own.len ? begin : own.len);
    const char *to = own.data + (end < own.len ? end : own.len);
    from = from > piece.data ? from : piece.data;
    to = to < piece.data + piece.len ? to : piece.data + piece.len;
    return slice_make(from, to > from ? (size_t)(to - from) : 0);
}

enum shoal_err spans_find_best_page(const struct passage *p, struct slice piece,
                                    struct slice keywords, struct arena *arena, uint64_t *page)
{
    struct quoted_spans s = { .len = 0 };
    struct slice own;
    TRY(open_spans(p, arena, &s, &own));
    struct overlap_text texts[DOCUMENT_SPANS_MAX];
    uint32_t pages[DOCUMENT_SPANS_MAX];
    size_t len = 0;
    for (size_t i = 0, begin = 0; i < s.len; i++) {
        if (i + 1 == s.len || s.list[i + 1].page != s.list[i].page) {
            texts[len] = (struct overlap_text){ { share_of(own, begin, s.list[i].end, piece) } };
            pages[len++] = s.list[i].page;
            begin = s.list[i].end;
        }
    }
    if (len < 2) {
        return SHOAL_OK;
    }
    float overlap[DOCUMENT_SPANS_MAX];
    TRY(overlap_measure(keywords, texts, len, arena, overlap, NULL));
    size_t best = 0;
    for (size_t i = 1; i < len; i++) {
        const bool wins_tie = pages[i] == *page && overlap[i] >= overlap[best];
        best = overlap[i] > overlap[best] || wins_tie ? i : best;
    }
    *page = pages[best];
    return SHOAL_OK;
}
