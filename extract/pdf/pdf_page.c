#include "extract/pdf/pdf_page.h"

#include "base/mem.h"
#include "extract/letter.h"
#include "extract/ocr/scan.h"
#include "extract/pdf/pdf_link.h"
#include "extract/pdf/pdf_word.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#define LETTERS_MAX 1000000
#define ARENA_BYTES_MAX (512u << 20)
#define ADVANCE_MAX 0.8f /* sizes: all Chinese characters are equally wide, too, and wider */
#define SAME_ROW 0.35f   /* sizes between the lines that two pieces stand on */

struct pdf_reading {
    struct pdf_page *page;
    struct pdf_words_of_page words;
    struct pdf_links links;
};

/* --- pieces ----------------------------------------------------------------------------------- */

static bool belongs_to_piece(const struct pdf_word *a, const struct pdf_word *b)
{
    float size = fmaxf(a->size, b->size);
    float gap = pdf_word__gap(a->is_right_to_left, a->x0, a->x1, b->x0, b->x1);
    return a->turn == b->turn && fabsf(a->y - b->y) < PDF_SAME_LINE * size &&
           gap < PDF_PIECE_GAP * size && gap > -PDF_WORD_GAP * size;
}

/* Has it letters that only a typewriter's font makes equally wide? */
static bool has_uneven_letters(struct slice text)
{
    bool has_odd = false;
    bool has_usual = false;
    for (size_t i = 0; i < text.len; i++) {
        char c = text.data[i];
        has_odd = has_odd || (c != '\0' && strchr("iljtfrmwIMW.,:;|'()[]{}/-", c) != NULL);
        has_usual = has_usual || (c != '\0' && strchr("abdeghknopquvxyz0123456789", c) != NULL);
    }
    return has_odd && has_usual;
}

/* Gives the last word under each link its address, unless the text says that already. */
static void place_links(struct pdf_reading *r)
{
    const char *last = NULL;
    for (size_t i = r->words.len; i > 0 && r->links.len > 0; i--) {
        struct pdf_word *w = &r->words.words[i - 1];
        const char *link = w->turn == 0
                               ? pdf_links__at(&r->links, (w->x0 + w->x1) / 2, -w->y + w->size / 4)
                               : NULL;
        if (link != NULL && link != last) {
            w->link = link;
        }
        last = link;
    }
}

static bool says_address(struct slice text, const char *address)
{
    const char *place = strstr(address, "://");
    struct slice name = slice_from_str(place == NULL ? address : place + 3);
    name.len -= name.len > 0 && name.data[name.len - 1] == '/';
    return name.len > 0 && memmem(text.data, text.len, name.data, name.len) != NULL;
}

/* " (address)" */
static size_t write_address(char *out, const char *address)
{
    size_t len = strlen(address);
    memcpy(out, " (", 2);
    memcpy(out + 2, address, len);
    out[len + 2] = ')';
    return len + 3;
}

/* The words with the addresses of their links behind them. */
static struct slice join_words(const struct pdf_reading *r, const struct pdf_word *words,
                               size_t len)
{
    struct slice text = slice_make(r->words.text + words[0].begin,
                                   words[len - 1].end - words[0].begin);
    size_t more = 0;
    for (size_t i = 0; i < len; i++) {
        more += words[i].link == NULL ? 0 : strlen(words[i].link) + 3;
    }
    char *all = more == 0 ? NULL : arena_alloc(&r->page->arena, text.len + more);
    if (all == NULL) {
        return text;
    }
    size_t at = 0;
    for (size_t i = 0; i < len; i++) {
        size_t word = words[i].end - words[i].begin;
        all[at] = ' ';
        at += i > 0;
        bool has_address = words[i].link != NULL && !says_address(text, words[i].link);
        const char *begin = r->words.text + words[i].begin;
        size_t end = has_address && word > 1 &&
                     strchr(".,;:", begin[word - 1]) != NULL; /* a sign */
        memcpy(all + at, begin, word - end);
        at += word - end;
        at += has_address ? write_address(all + at, words[i].link) : 0;
        memcpy(all + at, begin + word - end, end);
        at += end;
    }
    assert(at <= text.len + more);
    return slice_make(all, at);
}

static struct pdf_piece make_piece(const struct pdf_reading *r, const struct pdf_word *words,
                                   size_t len)
{
    struct pdf_piece p = { .text = join_words(r, words, len),
                           .x0 = words[0].x0,
                           .x1 = words[0].x1,
                           .is_right_to_left = words[0].is_right_to_left };
    struct pdf_vote advance = { 0, 0 };
    size_t letters = 0;
    size_t bold = 0;
    for (size_t i = 0; i < len; i++) {
        p.x0 = fminf(p.x0, words[i].x0);
        p.x1 = fmaxf(p.x1, words[i].x1);
        if (words[i].size > p.size) {
            p.size = words[i].size;
            p.y = words[i].y;
        }
        pdf_word__vote(&advance, words[i].advance);
        letters += words[i].letters;
        bold += words[i].is_bold ? words[i].letters : 0;
    }
    p.is_bold = 4 * bold > 3 * letters;
    bool is_even = 4 * advance.count > 3 * letters && advance.value < ADVANCE_MAX &&
                   has_uneven_letters(p.text);
    p.advance = is_even ? advance.value * p.size : 0;
    return p;
}

static size_t find_pieces(const struct pdf_reading *r, unsigned turn, struct pdf_piece *out)
{
    size_t len = 0;
    for (size_t i = 0; i < r->words.len;) {
        size_t end = i + 1;
        while (end < r->words.len &&
               belongs_to_piece(&r->words.words[end - 1], &r->words.words[end])) {
            end++;
        }
        if (r->words.words[i].turn == turn) {
            out[len++] = make_piece(r, &r->words.words[i], end - i);
        }
        i = end;
    }
    return len;
}

/* The height of letters that are pictures differs from line to line with the letters that are in
 * it. Lines of about the height that most have are given this very one. */
static void even_sizes(const struct pdf_reading *r, struct pdf_piece *pieces, size_t len)
{
    struct pdf_vote vote = { 0, 0 };
    if (r->words.len == 0 || !r->words.words[0].is_picture) {
        return;
    }
    for (size_t i = 0; i < len; i++) {
        pdf_word__vote(&vote,
                       (struct pdf_vote){ roundf(2 * pieces[i].size) / 2, pieces[i].text.len });
    }
    for (size_t i = 0; i < len; i++) {
        bool is_usual = fabsf(pieces[i].size - vote.value) < 0.35f * vote.value;
        pieces[i].size = is_usual ? vote.value : pieces[i].size;
    }
}

/* --- rows ------------------------------------------------------------------------------------- */

static int compare_heights(const void *a, const void *b)
{
    const struct pdf_piece *p = a;
    const struct pdf_piece *q = b;
    return p->y != q->y ? (p->y > q->y) - (p->y < q->y) : (p->x0 > q->x0) - (p->x0 < q->x0);
}

static int compare_sides(const void *a, const void *b)
{
    const struct pdf_piece *p = a;
    const struct pdf_piece *q = b;
    return (p->x0 > q->x0) - (p->x0 < q->x0);
}

/* Puts together what was drawn in another order than it stands, and drops what was drawn twice, as
 * shadows and poor man's bold are. */
static size_t join_pieces(struct arena *arena, struct pdf_piece *pieces, size_t len)
{
    size_t kept = 1;
    for (size_t i = 1; i < len; i++) {
        struct pdf_piece *a = &pieces[kept - 1];
        const struct pdf_piece *b = &pieces[i];
        float size = fmaxf(a->size, b->size);
        if (slice_equal(a->text, b->text) && b->x0 - a->x0 < PDF_WORD_GAP * size) {
            continue;
        }
        size_t both = a->text.len + 1 + b->text.len;
        char *text = b->x0 - a->x1 < PDF_PIECE_GAP * size && a->is_bold == b->is_bold
                         ? arena_alloc(arena, both)
                         : NULL;
        if (text == NULL) {
            pieces[kept++] = *b;
            continue;
        }
        const struct pdf_piece *first = a->is_right_to_left ? b : a;
        const struct pdf_piece *second = a->is_right_to_left ? a : b;
        memcpy(text, first->text.data, first->text.len);
        text[first->text.len] = ' ';
        memcpy(text + first->text.len + 1, second->text.data, second->text.len);
        a->text = slice_make(text, both);
        a->x1 = fmaxf(a->x1, b->x1);
        a->size = size;
        a->advance = a->advance == b->advance ? a->advance : 0;
    }
    return kept;
}

static void make_rows(struct pdf_page *page, struct pdf_piece *pieces, size_t len)
{
    qsort(pieces, len, sizeof(*pieces), compare_heights);
    for (size_t i = 0; i < len;) {
        size_t end = i + 1;
        while (end < len &&
               pieces[end].y - pieces[i].y < SAME_ROW * fminf(pieces[i].size, pieces[end].size)) {
            end++;
        }
        qsort(pieces + i, end - i, sizeof(*pieces), compare_sides);
        page->rows[page->rows_len++] = (struct pdf_row){ .pieces = pieces + i,
                                                         .len = join_pieces(&page->arena,
                                                                            pieces + i, end - i),
                                                         .y = pieces[i].y };
        i = end;
    }
}

/* Upright text first; then each other direction, below all before it. */
static enum shoal_err arrange(struct pdf_reading *r)
{
    struct pdf_page *page = r->page;
    struct pdf_piece *pieces = arena_array(&page->arena, r->words.len, sizeof(*pieces));
    page->rows = arena_array(&page->arena, r->words.len, sizeof(*page->rows));
    if (pieces == NULL || page->rows == NULL) {
        return SHOAL_ENOMEM;
    }
    size_t words[4] = { 0 };
    unsigned main_turn = 0;
    for (size_t i = 0; i < r->words.len; i++) {
        words[r->words.words[i].turn]++;
    }
    for (unsigned turn = 1; turn < 4; turn++) {
        main_turn = words[turn] > words[main_turn] ? turn : main_turn;
    }
    float bottom = 0;
    for (unsigned i = 0; i < 4; i++) {
        size_t first = page->rows_len;
        size_t len = find_pieces(r, (main_turn + i) % 4, pieces);
        if (len == 0) {
            continue;
        }
        even_sizes(r, pieces, len);
        make_rows(page, pieces, len);
        pieces += len;
        float shift = first == 0 ? 0 : bottom + 1000 - page->rows[first].y;
        for (size_t row = first; row < page->rows_len; row++) {
            page->rows[row].y += shift;
            for (size_t p = 0; p < page->rows[row].len; p++) {
                page->rows[row].pieces[p].y += shift;
            }
        }
        bottom = page->rows[page->rows_len - 1].y;
    }
    assert(page->rows_len <= r->words.len);
    return SHOAL_OK;
}

/* --- the page --------------------------------------------------------------------------------- */

/* Old fonts give letters numbers and no names. Most have the usual numbers, but some count as the
 * letters came up, and "the quick" is "Wkh txlfn". In any language of Latin letters eight of them
 * are more than half of a text. */
static bool is_readable(const struct pdf_words_of_page *words)
{
    size_t letters = 0;
    size_t usual = 0;
    if (2 * words->unreadable > words->letters) {
        return false;
    }
    for (size_t i = 0; i < words->len && 2 * words->doubtful > words->letters; i++) {
        for (size_t at = words->words[i].begin; at < words->words[i].end; at++) {
            char c = words->text[at];
            letters += c >= 'a' && c <= 'z';
            usual += c != '\0' && strchr("etaoinsr", c) != NULL;
        }
    }
    return 100 * usual >= 45 * letters;
}

static enum shoal_err read_text(struct pdf_page *page, FPDF_TEXTPAGE pdfium, struct scan *scan,
                                FPDF_PAGE drawn, const struct pdf_links *links, struct errbuf *why)
{
    int letters = FPDFText_CountChars(pdfium);
    if (letters > LETTERS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "page %u has %d letters; %d are read", page->number,
                       letters, LETTERS_MAX);
    }
    struct pdf_reading r = { .page = page, .links = *links };
    enum shoal_err rc = letters <= 0 ? SHOAL_OK
                                     : pdf_word__read(pdfium, letters, &page->arena, &r.words);
    if (rc != SHOAL_OK) {
        return rc;
    }
    page->is_readable = is_readable(&r.words);
    rc = scan__read(scan, drawn, page, &r.words, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    page->letters = r.words.letters;
    place_links(&r);
    return r.words.len > 0 ? arrange(&r) : SHOAL_OK;
}

/* What people wrote into a form's fields is drawn beside the page; this makes it a part of it. */
static FPDF_PAGE load_page(FPDF_DOCUMENT document, int index)
{
    FPDF_PAGE page = FPDF_LoadPage(document, index);
    int len = page == NULL ? 0 : FPDFPage_GetAnnotCount(page);
    for (int i = 0; i < len; i++) {
        FPDF_ANNOTATION annotation = FPDFPage_GetAnnot(page, i);
        bool is_field = FPDFAnnot_GetSubtype(annotation) == FPDF_ANNOT_WIDGET;
        FPDFPage_CloseAnnot(annotation);
        if (is_field && FPDFPage_Flatten(page, FLAT_NORMALDISPLAY) == FLATTEN_SUCCESS) {
            FPDF_ClosePage(page);
            return FPDF_LoadPage(document, index);
        }
    }
    return page;
}

enum shoal_err pdf_page__read(FPDF_DOCUMENT document, uint32_t number, struct scan *scan,
                              struct pdf_page **out, struct errbuf *why)
{
    *out = NULL;
    struct pdf_page *page = mem_calloc(1, sizeof(*page));
    if (page == NULL) {
        return SHOAL_ENOMEM;
    }
    arena_init(&page->arena, ARENA_BYTES_MAX);
    page->number = number;
    page->is_readable = true;
    FPDF_PAGE pdfium = load_page(document, (int)number - 1);
    FPDF_TEXTPAGE text = pdfium == NULL ? NULL : FPDFText_LoadPage(pdfium);
    struct pdf_links links;
    enum shoal_err rc = text == NULL ? err_set(why, SHOAL_EPARSE, "page %u is damaged", number)
                                     : pdf_links__read(document, pdfium, &page->arena, &links);
    rc = rc == SHOAL_OK ? read_text(page, text, scan, pdfium, &links, why) : rc;
    if (text != NULL) {
        FPDFText_ClosePage(text);
    }
    if (pdfium != NULL) {
        FPDF_ClosePage(pdfium);
    }
    if (rc != SHOAL_OK) {
        pdf_page__free(page);
        return rc;
    }
    page->body_end = page->rows_len;
    *out = page;
    return SHOAL_OK;
}

void pdf_page__free(struct pdf_page *page)
{
    if (page != NULL) {
        arena_release(&page->arena);
        mem_free(page);
    }
}
