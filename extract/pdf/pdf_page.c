#include "extract/pdf/pdf_page.h"

#include "base/mem.h"
#include "extract/ocr/scan.h"
#include "extract/pdf/pdf_attachment.h"
#include "extract/pdf/pdf_block.h"
#include "extract/pdf/pdf_figure.h"
#include "extract/pdf/pdf_form.h"
#include "extract/pdf/pdf_link.h"
#include "extract/pdf/pdf_strike.h"
#include "extract/pdf/table/table.h"

#include <string.h>

#define LETTERS_MAX 1000000
#define ARENA_BYTES_MAX (512u << 20)
#define LOST_LETTERS_MIN 20 /* for a warning; fewer are spacers, bullets and ornaments */

struct page_reader {
    struct pdf_page *page;
    FPDF_PAGE pdfium;
    struct pdf_drawing drawing;
    struct pdf_glyphs glyphs;
    struct buf words; /* struct pdf_word */
};

/* --- words ------------------------------------------------------------------------------------ */

static enum shoal_err read_glyphs(struct pdf_source *source, struct page_reader *r,
                                  struct errbuf *why)
{
    FPDF_TEXTPAGE text = FPDFText_LoadPage(r->pdfium);
    if (text == NULL) {
        return err_set(why, SHOAL_EPARSE, "page %u is damaged", r->page->number);
    }
    const int letters = FPDFText_CountChars(text);
    struct pdf_tags tags;
    enum shoal_err rc = pdf_tags__read(r->pdfium, &source->tag_children, &tags);
    if (letters > LETTERS_MAX) {
        rc = err_set(why, SHOAL_ETOOBIG, "page %u has %d letters; %d are read", r->page->number,
                     letters, LETTERS_MAX);
    }
    rc = rc == SHOAL_OK ? pdf_glyphs__read(text, &r->drawing, &tags, &r->glyphs) : rc;
    pdf_tags__release(&tags);
    FPDFText_ClosePage(text);
    return rc;
}

/* Old fonts give letters numbers and no names. Most have the usual numbers, but some count as the
 * letters came up, and "the quick" is "Wkh txlfn". In any language of Latin letters eight of them
 * are more than half of a text. */
static bool is_readable(const struct pdf_glyphs *glyphs)
{
    size_t letters = 0;
    size_t usual = 0;
    if (2 * glyphs->unreadable > glyphs->letters) {
        return false;
    }
    for (size_t i = 0; i < glyphs->len && 2 * glyphs->doubtful > glyphs->letters; i++) {
        const uint32_t c = glyphs->list[i].unicode;
        letters += c >= 'a' && c <= 'z';
        usual += c < 0x80 && strchr("etaoinsr", (char)c) != NULL;
    }
    return 100 * usual >= 45 * letters;
}

static enum shoal_err read_words(struct page_reader *r)
{
    struct pdf_page *page = r->page;
    size_t glyphs[PDF_TURNS] = { 0 };
    for (size_t i = 0; i < r->glyphs.len; i++) {
        glyphs[r->glyphs.list[i].turn]++;
    }
    pdf_word__add_typed_rules(&r->glyphs, &r->drawing);
    pdf_strike__add_annotations(r->pdfium, &r->drawing);
    enum shoal_err rc = r->drawing.lines.failed;
    for (unsigned turn = 0; turn < PDF_TURNS && rc == SHOAL_OK; turn++) {
        struct pdf_rules *rules = &page->rules[turn];
        if (glyphs[turn] > 0) {
            rc = pdf_rules__make(&r->drawing, turn, &page->arena, rules);
            rc = rc == SHOAL_OK ? pdf_strike__find(&r->glyphs, turn, rules) : rc;
        }
    }
    return rc == SHOAL_OK ? pdf_word__read(&r->glyphs, page->rules, &page->arena, &r->words) : rc;
}

static unsigned find_main_turn(const struct buf *words, unsigned shown_turn)
{
    const struct pdf_word *list = (const void *)words->data;
    size_t letters[PDF_TURNS] = { 0 };
    unsigned main_turn = shown_turn;
    for (size_t i = 0; i < words->len / sizeof(*list); i++) {
        letters[list[i].turn] += list[i].letters;
    }
    for (unsigned turn = 0; turn < PDF_TURNS; turn++) {
        main_turn = letters[turn] > letters[main_turn] ? turn : main_turn;
    }
    return main_turn;
}

/* --- rows ------------------------------------------------------------------------------------- */

/* The height of letters that are pictures differs from line to line with the letters that are in
 * it. Words of about the height that most have are given this very one. */
static void even_sizes(struct pdf_word *words, size_t len)
{
    struct pdf_vote vote = { 0, 0 };
    for (size_t i = 0; i < len && words[0].is_picture; i++) {
        pdf_word__vote(&vote, (struct pdf_vote){ roundf(2 * words[i].size) / 2, words[i].letters });
    }
    for (size_t i = 0; i < len && words[0].is_picture; i++) {
        const bool is_usual = fabsf(words[i].size - vote.value) < 0.35f * vote.value;
        words[i].size = is_usual ? vote.value : words[i].size;
    }
}

static bool follows(const struct pdf_rules *rules, const struct pdf_word *a,
                    const struct pdf_word *b)
{
    const float size = pdf_max(a->size, b->size);
    return a->turn == b->turn && pdf_word__share_line(a->y - b->y, a->size, b->size) &&
           b->x0 - a->x1 > -PDF_WORD_GAP * size && pdf_piece__joins(rules, a, b);
}

static enum shoal_err make_rows(struct pdf_page *page, unsigned turn, const struct pdf_word *words,
                                size_t len)
{
    const struct pdf_rules *rules = &page->rules[turn];
    struct buf pieces;
    buf_init(&pieces, ARENA_BYTES_MAX);
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0, end = 1; i < len && rc == SHOAL_OK; i = end++) {
        if (words[i].turn != turn) {
            continue;
        }
        while (end < len && follows(rules, &words[end - 1], &words[end])) {
            end++;
        }
        struct pdf_piece piece;
        rc = pdf_piece__make(words + i, end - i, &page->arena, &piece);
        if (rc == SHOAL_OK && pieces.len > 0) {
            struct pdf_piece *last = (struct pdf_piece *)(void *)(pieces.data + pieces.len) - 1;
            piece.is_stacked = fabsf(piece.x0 - last->x0) < 1 &&
                               piece.y > last->y + piece.size / 2 &&
                               piece.y < last->y + PDF_PITCH_MAX * piece.size;
            last->is_stacked |= piece.is_stacked;
        }
        rc = rc == SHOAL_OK ? buf_append(&pieces, &piece, sizeof(piece)) : rc;
    }
    struct pdf_piece *kept = arena_alloc(&page->arena, pieces.len);
    if (rc == SHOAL_OK && kept != NULL && pieces.len > 0) {
        memcpy(kept, pieces.data, pieces.len);
        rc = pdf_rows__make(kept, pieces.len / sizeof(*kept), rules, pdf_piece__joins, &page->arena,
                            &page->turns[turn]);
        rc = rc == SHOAL_OK ? pdf_blocks__mark(&page->turns[turn], &page->arena) : rc;
    }
    buf_release(&pieces);
    return kept == NULL ? SHOAL_ENOMEM : rc;
}

static enum shoal_err arrange(struct page_reader *r, const struct pdf_links *links)
{
    struct pdf_page *page = r->page;
    struct pdf_word *words = arena_alloc(&page->arena, r->words.len);
    const size_t len = r->words.len / sizeof(*words);
    if (words == NULL || len == 0) {
        return words == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    }
    memcpy(words, r->words.data, r->words.len);
    even_sizes(words, len);
    enum shoal_err rc = pdf_links__place(links, words, len, &page->arena);
    for (unsigned turn = 0; turn < PDF_TURNS && rc == SHOAL_OK; turn++) {
        rc = make_rows(page, turn, words, len);
    }
    rc = rc == SHOAL_OK ? pdf_figures__take(page, &r->drawing) : rc;
    for (unsigned i = 0; i < PDF_TURNS && rc == SHOAL_OK; i++) {
        rc = pdf_table__find_regions(page->turns, (page->turn + i) % PDF_TURNS, page->rules,
                                     &page->arena);
    }
    page->body_end = page->turns[page->turn].len;
    return rc;
}

/* --- the page --------------------------------------------------------------------------------- */

static enum shoal_err read_page(struct pdf_source *source, struct scan *scan, struct page_reader *r,
                                struct errbuf *why)
{
    struct pdf_page *page = r->page;
    struct pdf_links links;
    FS_RECTF box = { 0, 0, 0, 0 };
    (void)FPDF_GetPageBoundingBox(r->pdfium, &box);
    page->box = pdf_box__of(box);
    page->shown_turn = (unsigned)FPDFPage_GetRotation(r->pdfium) % PDF_TURNS;
    enum shoal_err rc = pdf_layers__apply(&source->layers, r->pdfium, &page->has_hidden_text);
    rc = rc != SHOAL_OK ? rc : pdf_drawing__read(r->pdfium, page->box, &r->drawing);
    if (rc != SHOAL_OK || (rc = read_glyphs(source, r, why)) != SHOAL_OK ||
        (rc = read_words(r)) != SHOAL_OK ||
        (rc = pdf_links__read(source->document, r->pdfium, &page->arena, &links)) != SHOAL_OK ||
        (rc = buf_keep(&r->glyphs.askew, &page->arena, &page->askew)) != SHOAL_OK) {
        return rc;
    }
    page->has_hidden_text |= r->glyphs.hidden > 0;
    page->is_readable = is_readable(&r->glyphs);
    page->has_attachment = pdf_attachment__is_on(r->pdfium);
    page->lacks_letters = page->is_readable && r->glyphs.unreadable >= LOST_LETTERS_MIN;
    rc = scan__read(scan, r->pdfium, page, &r->drawing, r->glyphs.letters, &r->words, why);
    page->turn = find_main_turn(&r->words, page->shown_turn);
    if (rc == SHOAL_OK) {
        rc = pdf_form__read(source->form, r->pdfium, page->turn, &page->arena, &r->words);
    }
    rc = rc == SHOAL_OK ? pdf_form__read_drawn(&r->drawing, page->turn, &r->words) : rc;
    return rc == SHOAL_OK ? arrange(r, &links) : rc;
}

enum shoal_err pdf_page__read(struct pdf_source *source, uint32_t number, struct scan *scan,
                              struct pdf_page **out, struct errbuf *why)
{
    *out = NULL;
    struct page_reader r = { .page = mem_calloc(1, sizeof(*r.page)) };
    if (r.page == NULL) {
        return SHOAL_ENOMEM;
    }
    arena_init(&r.page->arena, ARENA_BYTES_MAX);
    buf_init(&r.words, ARENA_BYTES_MAX);
    r.page->number = number;
    r.pdfium = FPDF_LoadPage(source->document, (int)number - 1);
    const enum shoal_err rc = r.pdfium == NULL
                                  ? err_set(why, SHOAL_EPARSE, "page %u is damaged", number)
                                  : read_page(source, scan, &r, why);
    buf_release(&r.words);
    pdf_glyphs__release(&r.glyphs);
    pdf_drawing__release(&r.drawing);
    FPDF_ClosePage(r.pdfium);
    if (rc != SHOAL_OK) {
        pdf_page__free(r.page);
        return rc;
    }
    *out = r.page;
    return SHOAL_OK;
}

void pdf_page__free(struct pdf_page *page)
{
    if (page != NULL) {
        arena_release(&page->arena);
        mem_free(page);
    }
}

struct markup_box pdf_page__shown(const struct pdf_page *page, unsigned turn, struct pdf_box box)
{
    const struct pdf_box all = pdf_box__turn(page->box, 0, page->shown_turn);
    const struct pdf_box b = pdf_box__turn(box, turn, page->shown_turn);
    const float width = pdf_max(all.x1 - all.x0, 1);
    const float height = pdf_max(all.y1 - all.y0, 1);
    return (struct markup_box){ .page = page->number,
                                .left = (b.x0 - all.x0) / width,
                                .top = (b.y0 - all.y0) / height,
                                .right = (b.x1 - all.x0) / width,
                                .bottom = (b.y1 - all.y0) / height };
}
