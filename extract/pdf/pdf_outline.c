#include "extract/pdf/pdf_outline.h"

#include "base/buf.h"
#include "base/order.h"
#include "base/scan.h"
#include "base/scope.h"
#include "extract/letter.h"

#include <assert.h>
#include <stdbool.h>
#include <stdlib.h>

#define TITLE_BYTES_MAX 512

size_t pdf_outline__squeeze(struct slice text, char *out, size_t size)
{
    size_t len = 0;
    for (size_t i = 0; i < text.len; i++) {
        unsigned char c = (unsigned char)text.data[i];
        if (c == 0xE2 && i + 2 < text.len && ((unsigned char)text.data[i + 1] & 0xFE) == 0x80) {
            i += 2; /* U+2000 to U+207F: punctuation */
            continue;
        }
        bool is_upper = c >= 'A' && c <= 'Z';
        if (is_upper || (c >= 'a' && c <= 'z') || letter__is_digit(c) || c >= 0x80) {
            if (len == size) {
                return size;
            }
            out[len++] = (char)(is_upper ? c | 0x20 : c);
        }
    }
    return len;
}

enum shoal_err pdf_outline__add(struct pdf_outline *o, uint32_t page, unsigned level,
                                struct slice text, struct arena *arena)
{
    char title[TITLE_BYTES_MAX];
    const size_t len = pdf_outline__squeeze(text, title, sizeof(title));
    if (len == 0 || len == sizeof(title) || o->len == PDF_OUTLINE_MAX) {
        return SHOAL_OK;
    }
    o->entries = o->len > 0 ? o->entries : arena_array(arena, PDF_OUTLINE_MAX, sizeof(*o->entries));
    const char *copy = arena_strndup(arena, title, len);
    if (copy == NULL || o->entries == NULL) {
        return SHOAL_ENOMEM;
    }
    o->entries[o->len] = (struct pdf_outline_entry){ page, (uint32_t)o->len, level,
                                                     slice_make(copy, len) };
    o->len++;
    return SHOAL_OK;
}

static enum shoal_err add_entry(FPDF_DOCUMENT document, FPDF_BOOKMARK bookmark, unsigned level,
                                struct arena *arena, struct pdf_outline *out)
{
    char utf16[2 * TITLE_BYTES_MAX] = { 0 };
    FPDF_DEST place = FPDFBookmark_GetDest(document, bookmark);
    int page = place == NULL ? -1 : FPDFDest_GetDestPageIndex(document, place);
    unsigned long need = FPDFBookmark_GetTitle(bookmark, utf16, sizeof(utf16));
    if (page < 0 || need > sizeof(utf16)) {
        return SHOAL_OK;
    }
    SCOPED(buf_release) struct buf text = buf_make(2 * sizeof(utf16));
    letter__append_utf16(&text, slice_make(utf16, sizeof(utf16)));
    return pdf_outline__add(out, (uint32_t)page + 1, level, buf_slice(&text), arena);
}

static int compare_pages(const void *a, const void *b)
{
    const struct pdf_outline_entry *p = a;
    const struct pdf_outline_entry *q = b;
    return p->page != q->page ? (p->page > q->page) - (p->page < q->page)
                              : (p->order > q->order) - (p->order < q->order);
}

/* Some programs nest an entry in the one before it by mistake. But a table of contents has no
 * chapters of its own, and no letter of a glossary or an index lies in another. */
static bool is_false_parent(const struct pdf_outline_entry *parent,
                            const struct pdf_outline_entry *child)
{
    static const char contents[] = "contents tableofcontents inhalt inhaltsverzeichnis sommaire "
                                   "tabledesmatières contenido tabladecontenidos";
    const struct slice a = parent->title;
    const struct slice b = child->title;
    return (parent->order == 0 && line_is_one_of(a, contents)) ||
           (a.len == 1 && b.len == 1 && a.data[0] >= 'a' && b.data[0] > a.data[0]);
}

/* Lifts the entries within a false parent to its level. They are still in the outline's order. */
static void mend_levels(struct pdf_outline *outline)
{
    struct {
        const struct pdf_outline_entry *entry;
        unsigned level; /* that the file gives it */
    } parents[PDF_OUTLINE_LEVELS];
    size_t depth = 0;
    for (struct pdf_outline_entry *e = outline->entries; e < outline->entries + outline->len; e++) {
        while (depth > 0 && parents[depth - 1].level >= e->level) {
            depth--;
        }
        assert(depth < PDF_OUTLINE_LEVELS);
        parents[depth].entry = e;
        parents[depth].level = e->level;
        if (depth > 0) {
            const struct pdf_outline_entry *parent = parents[depth - 1].entry;
            e->level -= parents[depth - 1].level - parent->level + is_false_parent(parent, e);
        }
        depth++;
    }
}

/* Walks without recursion, and for so many steps only: a damaged outline may run in circles. */
enum shoal_err pdf_outline__read(FPDF_DOCUMENT document, struct arena *arena,
                                 struct pdf_outline *out)
{
    FPDF_BOOKMARK parents[PDF_OUTLINE_LEVELS];
    size_t depth = 0;
    FPDF_BOOKMARK at = FPDFBookmark_GetFirstChild(document, NULL);
    for (size_t steps = 0; at != NULL && steps < PDF_OUTLINE_MAX; steps++) {
        TRY(add_entry(document, at, (unsigned)depth + 1, arena, out));
        FPDF_BOOKMARK child = depth + 1 < PDF_OUTLINE_LEVELS
                                  ? FPDFBookmark_GetFirstChild(document, at)
                                  : NULL;
        if (child != NULL) {
            assert(depth < PDF_OUTLINE_LEVELS);
            parents[depth++] = at;
            at = child;
            continue;
        }
        at = FPDFBookmark_GetNextSibling(document, at);
        while (at == NULL && depth > 0) {
            at = FPDFBookmark_GetNextSibling(document, parents[--depth]);
        }
    }
    if (out->len > 0) {
        mend_levels(out);
        qsort(out->entries, out->len, sizeof(*out->entries), compare_pages);
    }
    return SHOAL_OK;
}

size_t pdf_outline__first(const struct pdf_outline *outline, uint32_t page)
{
    size_t begin = 0;
    LOWER_BOUND(begin, outline->len, outline->entries[begin].page < page);
    return begin;
}

/* The page may have a number before the title ("3.1 Scope"), or "Chapter 3." */
static bool is_title_of(struct slice title, struct slice squeezed)
{
    const size_t before = squeezed.len - title.len;
    return title.len <= squeezed.len && before <= PDF_OUTLINE_NUMBER_BYTES &&
           (before == 0 || title.len > 2) &&
           memcmp(squeezed.data + before, title.data, title.len) == 0;
}

bool pdf_outline__has(const struct pdf_outline *outline, uint32_t page, struct slice text)
{
    char room[TITLE_BYTES_MAX];
    const struct slice squeezed = slice_make(room, pdf_outline__squeeze(text, room, sizeof(room)));
    for (size_t i = pdf_outline__first(outline, page);
         i < outline->len && outline->entries[i].page == page; i++) {
        if (is_title_of(outline->entries[i].title, squeezed)) {
            return true;
        }
    }
    return false;
}
