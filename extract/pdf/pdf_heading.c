#include "extract/pdf/pdf_heading.h"

#include "base/scan.h"
#include "base/scope.h"
#include "extract/letter.h"
#include "extract/pdf/pdf_block.h"
#include "extract/pdf/pdf_segment.h"

#define FIRST_BLOCK (1u << 30) /* above the numbers of other blocks */

/* The page's words stand in the file's order. A piece from right to left counts as one word. */
struct page_word {
    const struct pdf_drawn *in;
    const struct pdf_word *word;
    size_t begin, end; /* in `letters` */
};

struct page_text {
    struct page_word *words, *end;
    struct slice letters; /* squeezed, as the titles of an outline are */
    float size;
    uint32_t block;
};

static bool begins_piece(const struct page_text *t, const struct page_word *w)
{
    return w == t->words || w == t->end || w->in != w[-1].in;
}

/* Makes the words [first, end) a heading. The rest of a block that they stand in is a new one. */
static void declare(struct page_text *t, const struct page_word *first, const struct page_word *end,
                    unsigned level)
{
    const uint32_t old = end[-1].in->piece->block;
    t->block += 2;
    for (const struct page_word *w = first; w < end; w++) {
        struct pdf_piece *p = w->in->piece;
        p->heading = level;
        p->heading_words = p->is_right_to_left ? p->words_len : p->heading_words + 1;
        p->block = t->block;
    }
    for (const struct page_word *w = end; w < t->end && old > 0; w++) {
        w->in->piece->block = w->in->piece->block == old ? t->block + 1 : w->in->piece->block;
    }
}

/* Returns the first word of a heading whose title begins with `w`, or NULL if the title stands
 * within a line. A number that the title lacks may precede it: "3.1", "A", "Chapter 3". A title
 * that has its number may lack the word before that. */
static const struct page_word *find_first(const struct page_text *t, const struct page_word *w)
{
    const struct page_word *first = begins_piece(t, w) ? w : NULL;
    const bool has_number = w->end - w->begin == 1 || pdf_segment__has_digit(w->word->text);
    for (const struct page_word *at = w; at > t->words && at[-1].in->row == w->in->row;) {
        at--;
        const struct slice number = slice_make(t->letters.data + at->begin, w->begin - at->begin);
        if (number.len > PDF_OUTLINE_NUMBER_BYTES || at->in->piece->heading > 0) {
            break;
        }
        const bool is_number = pdf_segment__has_digit(number) || number.len == 1 ||
                               (has_number && at + 1 == w) ||
                               line_ends_with_any(w[-1].word->text, ".:)");
        first = begins_piece(t, at) && is_number ? at : first;
    }
    return first;
}

/* Returns how much the words [first, end) look like a heading; 0: they are mere text. */
static float weigh(const struct page_text *t, const struct page_word *first,
                   const struct page_word *end, bool is_printed)
{
    const struct pdf_word *a = first->word, *z = end[-1].word;
    const bool is_whole = begins_piece(t, end);
    const bool stands_out = z->is_bold || z->size > 1.05f * t->size;
    const bool may_end = is_whole || end->word->font != z->font ||
                         line_ends_with_any(z->text, ".:");
    if (first->in->piece->heading > 0 || end[-1].in->piece->heading > 0 || !may_end ||
        fabsf(z->y - a->y) > 2 * PDF_PITCH_MAX * z->size ||
        (!stands_out && letter__is_lower((unsigned char)a->text.data[0]) && !is_whole) ||
        (is_printed && !(is_whole && (stands_out || pdf_segment__has_digit(a->text))))) {
        return 0;
    }
    return z->size * (z->is_bold ? 1.2f : 1) * (is_whole ? 1.5f : 1);
}

/* Declares the most prominent place of the page that has the entry's title, if there is one. */
static bool find_title(struct page_text *t, const struct pdf_outline_entry *e, bool is_printed)
{
    const struct page_word *best = NULL, *best_end = NULL;
    float most = 0;
    for (const struct page_word *w = t->words; w < t->end; w++) {
        if (t->letters.len - w->begin < e->title.len ||
            t->letters.data[w->begin] != e->title.data[0] ||
            memcmp(t->letters.data + w->begin, e->title.data, e->title.len) != 0) {
            continue;
        }
        const struct page_word *first = find_first(t, w), *end = w;
        while (end < t->end && end->end <= w->begin + e->title.len &&
               (end->begin < w->begin + e->title.len || !begins_piece(t, end))) {
            end++;
        }
        const bool fits = first != NULL && end > w && end[-1].end == w->begin + e->title.len;
        const float weight = fits ? weigh(t, first, end, is_printed) : 0;
        if (weight > most) {
            most = weight, best = first, best_end = end;
        }
    }
    if (best != NULL) {
        declare(t, best, best_end, e->level);
    }
    return best != NULL;
}

/* Contracts tag whole paragraphs as headings, and those stay text. */
static void find_tagged(struct page_text *t)
{
    for (const struct page_word *w = t->words, *end; w < t->end; w = end) {
        bool is_free = w->word->tag.level > 0 && begins_piece(t, w);
        for (end = w; end < t->end && end->word->tag.heading == w->word->tag.heading; end++) {
            is_free = is_free && end->in->piece->heading == 0;
        }
        const size_t bytes = end[-1].end - w->begin;
        if (is_free && bytes > 0 && bytes + (size_t)(end - w) <= PDF_HEADING_BYTES_MAX &&
            !line_ends_with_any(end[-1].word->text, ",;")) {
            declare(t, w, end, w->word->tag.level);
        }
    }
}

/* Parts each heading from the text that follows it in its piece. The piece of a table has the words
 * of its first text, which the table keeps too. */
static enum shoal_err cut(struct pdf_row *row, struct arena *arena)
{
    for (size_t i = 0; i < row->len; i++) {
        const struct pdf_piece p = row->pieces[i];
        if (p.heading == 0 || (p.heading_words >= p.words_len && p.table == NULL)) {
            continue;
        }
        struct pdf_piece *all = arena_array(arena, row->len + 1, sizeof(p));
        TRY_ALLOC(all);
        memcpy(all, row->pieces, i * sizeof(p));
        memcpy(all + i + 1, row->pieces + i, (row->len++ - i) * sizeof(p));
        row->pieces = all;
        const size_t words = p.heading_words < p.words_len ? p.heading_words : p.words_len;
        TRY(pdf_piece__make(p.words, words, arena, &all[i]));
        if (p.table == NULL) {
            TRY(pdf_piece__make(p.words + words, p.words_len - words, arena, &all[i + 1]));
        }
        all[i + 1].heading = all[i + 1].block = 0;
        all[i].heading = p.heading, all[i].block = p.block;
    }
    return SHOAL_OK;
}

static enum shoal_err read_text(const struct pdf_row *rows, size_t len, struct arena *arena,
                                struct page_text *t)
{
    size_t count, words = 0, bytes = 0;
    const struct pdf_drawn *all = pdf_blocks__order(rows, len, arena, &count);
    TRY_ALLOC(all);
    for (size_t i = 0; i < count; i++) {
        words += all[i].piece->words_len;
        bytes += all[i].piece->text.len;
    }
    char *letters = arena_alloc(arena, bytes + 1);
    TRY_ALLOC(letters);
    TRY_ALLOC(t->words = t->end = arena_array(arena, words, sizeof(*t->words)));
    size_t at = 0;
    for (const struct pdf_drawn *d = all; d < all + count; d++) {
        const struct pdf_piece *p = d->piece;
        for (size_t i = 0; i < (p->is_right_to_left ? 1 : p->words_len); i++) {
            const size_t begin = at;
            at += pdf_outline__squeeze(p->is_right_to_left ? p->text : p->words[i].text,
                                       letters + at, bytes - at);
            *t->end++ = (struct page_word){ d, &p->words[i], begin, at };
        }
    }
    t->letters = slice_make(letters, at);
    return SHOAL_OK;
}

enum shoal_err pdf_headings__mark(const struct pdf_flow *flow, struct pdf_outline *contents,
                                  struct pdf_row *rows, size_t len, struct arena *arena)
{
    const struct pdf_outline *marks = &flow->file->outline;
    const uint32_t page = flow->page->number;
    struct page_text t = { .size = flow->text_size, .block = FIRST_BLOCK };
    TRY(read_text(rows, len, arena, &t));
    for (size_t i = pdf_outline__first(marks, page);
         i < marks->len && marks->entries[i].page == page; i++) {
        find_title(&t, &marks->entries[i], false);
    }
    find_tagged(&t);
    for (size_t i = 0; i < contents->len; i++) {
        struct pdf_outline_entry *e = &contents->entries[i];
        if (e->page > 0 && page - e->page <= PDF_FRONT_PAGES_MAX && find_title(&t, e, true)) {
            e->page = 0;
        }
    }
    for (size_t i = 0; i < len; i++) {
        TRY(cut(&rows[i], arena));
    }
    return SHOAL_OK;
}
