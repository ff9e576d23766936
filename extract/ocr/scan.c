#include "extract/ocr/scan.h"

#include "base/err_cause.h"
#include "extract/letter.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define ARENA_BYTES_MAX (256u << 20)
#define TYPED_LETTERS_MAX 400 /* of a scan: a stamp, a number, the line of a fax */
#define COVERED_MIN 0.4f      /* of a scan's area, by pictures */
#define FORMS_DEPTH_MAX 8

#define DPI 300.0f
#define OWN_DPI_MIN 190.0f /* of a scan that is drawn pixel for pixel */
#define OWN_DPI_MAX 410.0f
#define LONG_SIDE_MIN 2000.0f /* pixels; some programs give a page any size */
#define LONG_SIDE_MAX 5000.0f

/* Tesseract measures a line from the top of "l" to the bottom of "p", which is less than the font's
 * size. It errs by a fifth, and such a line must not become a heading. */
#define SIZE_OF_LINE 1.1f
#define SIZE_ERROR 0.22f
#define SIZES 128

void scan__init(struct scan *scan, uint32_t pages)
{
    *scan = (struct scan){ .document = { .pages = pages } };
    arena_init(&scan->arena, ARENA_BYTES_MAX);
}

void scan__release(struct scan *scan)
{
    arena_release(&scan->arena);
}

/* --- which pages ------------------------------------------------------------------------------ */

static bool has_picture(FPDF_PAGEOBJECT object, unsigned depth)
{
    const int type = FPDFPageObj_GetType(object);
    const int len = type == FPDF_PAGEOBJ_FORM && depth < FORMS_DEPTH_MAX
                        ? FPDFFormObj_CountObjects(object)
                        : 0;
    for (int i = 0; i < len; i++) {
        if (has_picture(FPDFFormObj_GetObject(object, (unsigned long)i), depth + 1)) {
            return true;
        }
    }
    return type == FPDF_PAGEOBJ_IMAGE;
}

static bool is_scan(FPDF_PAGE pdfium, const struct pdf_page *page, size_t letters)
{
    if (!page->is_readable || letters > TYPED_LETTERS_MAX) {
        return !page->is_readable;
    }
    const int len = FPDFPage_CountObjects(pdfium);
    float covered = 0;
    for (int i = 0; i < len; i++) {
        FPDF_PAGEOBJECT object = FPDFPage_GetObject(pdfium, i);
        FS_RECTF r;
        if (letters == 0 && FPDFPageObj_GetType(object) != FPDF_PAGEOBJ_TEXT) {
            return true; /* Letters may also be drawn as outlines. */
        }
        if (has_picture(object, 0) &&
            FPDFPageObj_GetBounds(object, &r.left, &r.bottom, &r.right, &r.top)) {
            covered += (r.right - r.left) * (r.top - r.bottom);
        }
    }
    return covered > COVERED_MIN * FPDF_GetPageWidthF(pdfium) * FPDF_GetPageHeightF(pdfium);
}

/* Leaves in `pictures` those that show text. */
static enum shoal_err find_pasted(struct scan *scan, FPDF_PAGE pdfium, struct pdf_page *page,
                                  const struct buf *words, struct buf *pictures)
{
    struct pdf_box *boxes = (void *)pictures->data;
    size_t kept = 0;
    for (size_t i = 0; i < pictures->len / sizeof(*boxes); i++) {
        enum pasted_kind kind;
        if (pasted__classify(pdfium, page, words, boxes[i], &scan->seen, &kind) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
        page->has_figure |= kind == PASTED_FIGURE;
        boxes[kept] = boxes[i];
        kept += kind == PASTED_TEXT;
    }
    pictures->len = kept * sizeof(*boxes);
    return SHOAL_OK;
}

/* --- the picture ------------------------------------------------------------------------------ */

static void hide_text(FPDF_PAGEOBJECT object, unsigned depth)
{
    const int type = FPDFPageObj_GetType(object);
    const int len = type == FPDF_PAGEOBJ_FORM && depth < FORMS_DEPTH_MAX
                        ? FPDFFormObj_CountObjects(object)
                        : 0;
    for (int i = 0; i < len; i++) {
        hide_text(FPDFFormObj_GetObject(object, (unsigned long)i), depth + 1);
    }
    if (type == FPDF_PAGEOBJ_TEXT) {
        (void)FPDFTextObj_SetTextRenderMode(object, FPDF_TEXTRENDERMODE_INVISIBLE);
    }
}

/* Returns the pixels for a point. Any other resolution than a scan's own blurs it, which costs the
 * dots of numbers. */
static float find_scale(FPDF_PAGE pdfium, float width, float height)
{
    float own = 0;
    for (int i = 0; i < FPDFPage_CountObjects(pdfium); i++) {
        FPDF_PAGEOBJECT object = FPDFPage_GetObject(pdfium, i);
        unsigned across = 0;
        unsigned down = 0;
        FS_RECTF r;
        if (FPDFImageObj_GetImagePixelSize(object, &across, &down) &&
            FPDFPageObj_GetBounds(object, &r.left, &r.bottom, &r.right, &r.top)) {
            const float area = (r.right - r.left) * (r.top - r.bottom);
            own = area > COVERED_MIN * width * height
                      ? fmaxf(own, sqrtf((float)across * (float)down / area))
                      : own;
        }
    }
    const float long_side = fmaxf(width, height);
    const bool is_fine = 72 * own >= OWN_DPI_MIN && 72 * own <= OWN_DPI_MAX;
    return fminf(is_fine ? own : fmaxf(DPI / 72, LONG_SIDE_MIN / long_side),
                 LONG_SIDE_MAX / long_side);
}

static int pixels_of(float points, float scale)
{
    return (int)fminf(fmaxf(roundf(points * scale), 1), LONG_SIDE_MAX);
}

static enum shoal_err render(FPDF_PAGE pdfium, const struct pdf_page *page,
                             const struct buf *pasted, PIX **out)
{
    const float scale = find_scale(pdfium, FPDF_GetPageWidthF(pdfium), FPDF_GetPageHeightF(pdfium));
    const int width = pixels_of(FPDF_GetPageWidthF(pdfium), scale);
    const int height = pixels_of(FPDF_GetPageHeightF(pdfium), scale);
    for (int i = 0; page->is_readable && i < FPDFPage_CountObjects(pdfium); i++) {
        hide_text(FPDFPage_GetObject(pdfium, i), 0);
    }
    *out = tess.pixCreate(width, height, 8);
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    const int stride = 4 * tess.pixGetWpl(*out);
    memset(tess.pixGetData(*out), 0xFF, (size_t)stride * (size_t)height);
    const struct pdf_box *boxes = pasted == NULL ? NULL : (const void *)pasted->data;
    for (size_t i = 0; i < (pasted == NULL ? 1 : pasted->len / sizeof(*boxes)); i++) {
        const struct pdf_box b = pasted == NULL ? (struct pdf_box){ 0, 0, INFINITY, INFINITY }
                                                : pasted__pixels(page, boxes[i], scale);
        const int x = (int)fminf(fmaxf(b.x0, 0), (float)width - 1);
        const int y = (int)fminf(fmaxf(b.y0, 0), (float)height - 1);
        FPDF_BITMAP bitmap = FPDFBitmap_CreateEx(
            pixels_of(fminf(b.x1, (float)width) - (float)x, 1),
            pixels_of(fminf(b.y1, (float)height) - (float)y, 1), FPDFBitmap_Gray,
            (char *)tess.pixGetData(*out) + (ptrdiff_t)y * stride + x, stride);
        if (bitmap == NULL) {
            return SHOAL_ENOMEM;
        }
        FPDF_RenderPageBitmap(bitmap, pdfium, -x, -y, width, height, 0, 0);
        FPDFBitmap_Destroy(bitmap);
    }
    (void)tess.pixEndianByteSwap(*out); /* Leptonica keeps four pixels as one number. */
    return SHOAL_OK;
}

/* --- the words of OCR ------------------------------------------------------------------------- */

static bool is_near(float size, float usual)
{
    return fabsf(size - usual) <= SIZE_ERROR * usual;
}

/* Scans that follow typed pages take the size of their text, if they have about that. */
static void note_typed_size(struct scan *scan, const struct buf *typed)
{
    const struct pdf_word *words = (const void *)typed->data;
    struct pdf_vote vote = { 0, 0 };
    for (size_t i = 0; i < typed->len / sizeof(*words); i++) {
        pdf_word__vote(&vote, (struct pdf_vote){ words[i].size, words[i].letters });
    }
    scan->usual_size = vote.value;
}

/* Gives all lines of about the size that most have one and the same, also from page to page. */
static void even_sizes(struct scan *scan, struct ocr_page *read)
{
    size_t bytes[SIZES] = { 0 };
    size_t all = 0;
    for (const struct ocr_word *w = read->words; w < read->words + read->len; w++) {
        bytes[(size_t)fminf(2 * w->size + 0.5f, SIZES - 1)] += w->text.len;
        all += w->text.len;
    }
    size_t median = 0;
    for (size_t seen = bytes[0]; 2 * seen < all;) {
        seen += bytes[++median];
    }
    const float own = (float)median / 2;
    const bool is_as_before = is_near(own, scan->usual_size);
    scan->usual_size = is_as_before ? scan->usual_size : own;
    for (struct ocr_word *w = read->words; w < read->words + read->len; w++) {
        w->size = is_near(w->size, own) || is_near(w->size, scan->usual_size) ? scan->usual_size
                                                                              : w->size;
    }
}

static enum shoal_err recognise(struct scan *scan, FPDF_PAGE pdfium, const struct pdf_page *page,
                                struct arena *arena, struct ocr_page *out, struct errbuf *why)
{
    PIX *gray = NULL;
    *out = (struct ocr_page){ .len = 0 };
    enum shoal_err rc = scan->picture != NULL
                            ? scan->picture(scan->picture_arg, page->number, &gray, why)
                            : render(pdfium, page, scan->pasted, &gray);
    rc = rc == SHOAL_OK ? ocr_read(&scan->document, gray, arena, out, why) : rc;
    if (rc == SHOAL_OK && out->len > 0) {
        const float points = FPDF_GetPageWidthF(pdfium) / (float)tess.pixGetWidth(gray);
        for (struct ocr_word *w = out->words; w < out->words + out->len; w++) {
            w->x0 *= points;
            w->x1 *= points;
            w->y *= points;
            w->size *= points * SIZE_OF_LINE;
        }
        for (struct ocr_rule *r = out->rules; r < out->rules + out->rules_len; r++) {
            *r = (struct ocr_rule){ r->x0 * points, r->y0 * points, r->x1 * points,
                                    r->y1 * points };
        }
        even_sizes(scan, out);
    }
    tess.pixDestroy(&gray);
    if (rc == SHOAL_EPARSE) { /* The other pages may be fine. */
        out->warning = arena_strndup(arena, why->text, strlen(why->text));
        rc = out->warning == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    }
    return rc;
}

static enum shoal_err recognise_once(struct scan *scan, FPDF_PAGE pdfium, struct pdf_page *page,
                                     struct ocr_page *out, struct errbuf *why)
{
    for (size_t i = 0; i < scan->kept_len; i++) {
        if (scan->kept[i].number == page->number) {
            *out = scan->kept[i].read;
            return SHOAL_OK;
        }
    }
    const bool keeps = scan->kept_len < SCAN_KEPT_PAGES;
    TRY(recognise(scan, pdfium, page, keeps ? &scan->arena : &page->arena, out, why));
    if (keeps) {
        scan->kept[scan->kept_len++] = (struct scanned_page){ page->number, *out };
    }
    return SHOAL_OK;
}

/* --- as words of the page --------------------------------------------------------------------- */

/* Copies the text of a word. A hyphen at the end of a line becomes a soft one. */
static struct slice copy_text(struct slice text, bool ends_line, struct arena *arena)
{
    char *copy = arena_alloc(arena, text.len + LETTER_BYTES_MAX);
    if (copy == NULL) {
        return slice_make(NULL, 0);
    }
    memcpy(copy, text.data, text.len);
    if (ends_line && text.len > 1 && copy[text.len - 1] == '-') {
        text.len += letter__put(copy + text.len - 1, LETTER_SOFT_HYPHEN) - 1;
    }
    return slice_make(copy, text.len);
}

static enum shoal_err add_rules(const struct ocr_page *read, unsigned turn,
                                struct pdf_drawing *drawing, struct pdf_page *page)
{
    const struct pdf_box at = pdf_box__turn(page->box, 0, turn);
    for (const struct ocr_rule *r = read->rules; r < read->rules + read->rules_len; r++) {
        const struct pdf_box line = { at.x0 + r->x0, at.y0 + r->y0, at.x0 + r->x1, at.y0 + r->y1 };
        pdf_drawing__add_line(drawing, pdf_box__turn(line, turn, 0));
    }
    return drawing->lines.failed != SHOAL_OK
               ? drawing->lines.failed
               : pdf_rules__make(drawing, turn, &page->arena, &page->rules[turn]);
}

static enum shoal_err add_words(const struct ocr_page *read, bool is_pasted,
                                struct pdf_drawing *drawing, struct pdf_page *page, struct buf *to)
{
    const unsigned turn = (page->shown_turn + read->turn) % PDF_TURNS;
    const struct pdf_box upright = pdf_box__turn(page->box, 0, turn);
    for (size_t i = 0; i < read->len; i++) {
        const struct ocr_word *from = &read->words[i];
        const bool ends_line = i + 1 == read->len || from[1].line != from->line;
        struct pdf_word w = { .text = copy_text(from->text, ends_line, &page->arena),
                              .order = (uint32_t)i,
                              .turn = turn,
                              .x0 = upright.x0 + from->x0,
                              .x1 = upright.x0 + from->x1,
                              .y = upright.y0 + from->y,
                              .size = from->size,
                              .is_pasted = is_pasted };
        if (w.text.len == 0) {
            return SHOAL_ENOMEM;
        }
        for (struct slice rest = w.text; rest.len > 0; w.letters++) {
            w.is_right_to_left |= letter__is_right_to_left(letter__take(&rest));
        }
        buf_append(to, &w, sizeof(w));
    }
    return to->failed != SHOAL_OK || read->rules_len == 0 ? to->failed
                                                          : add_rules(read, turn, drawing, page);
}

/* --- all -------------------------------------------------------------------------------------- */

static enum shoal_err warn(struct scan *scan, struct pdf_page *page, const char *what,
                           const char *obstacle)
{
    const char *text = scan->last_warning.text;
    (void)err_set(&scan->last_warning, SHOAL_EPARSE, "%s%s%s", what,
                  obstacle == NULL ? "" : ", and ", obstacle == NULL ? "" : obstacle);
    page->warning = arena_strndup(&page->arena, text, strlen(text));
    return page->warning == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

enum shoal_err scan__read(struct scan *scan, FPDF_PAGE pdfium, struct pdf_page *page,
                          struct pdf_drawing *drawing, size_t letters, struct buf *words,
                          struct errbuf *why)
{
    static const char no_text[] = "OCR finds no text in it";
    static const char unreadable[] = "its fonts do not tell which letters they draw";
    struct ocr_page read;
    struct errbuf problem = { 0 };
    const bool is_typed = scan->picture == NULL && !is_scan(pdfium, page, letters);
    scan->pasted = is_typed ? &drawing->pictures : NULL;
    if (is_typed) {
        if (scan->usual_size == 0) {
            note_typed_size(scan, words);
        }
        const enum shoal_err rc = find_pasted(scan, pdfium, page, words, &drawing->pictures);
        if (rc != SHOAL_OK || drawing->pictures.len == 0) {
            return rc;
        }
    } else {
        buf_reset(&drawing->lines); /* OCR sees them too. */
    }
    const char *obstacle = ocr_obstacle();
    if (obstacle != NULL) {
        return warn(scan, page,
                    !page->is_readable ? unreadable
                    : words->len > 0   ? "it has a large picture that may hold text"
                                       : "it has only pictures",
                    obstacle);
    }
    enum shoal_err rc = recognise_once(scan, pdfium, page, &read, &problem);
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "page %u: %s", page->number, err_why(&problem, rc));
    }
    if (read.warning == NULL && read.len == 0 && (!page->is_readable || words->len == 0)) {
        read.warning = page->is_readable ? no_text : unreadable;
    }
    page->has_figure |= is_typed && read.len == 0 && read.warning == NULL;
    rc = read.warning == NULL ? SHOAL_OK : warn(scan, page, read.warning, NULL);
    if (read.warning == no_text) {
        scan->last_warning.detail.cause = ERR_CAUSE_NO_TEXT;
    }
    if (rc != SHOAL_OK || read.len == 0) {
        /* A file of one empty page is refused with this text, so it needs no warning. */
        page->warning = scan->document.pages == 1 && words->len == 0 ? NULL : page->warning;
        return rc;
    }
    if (!page->is_readable) {
        buf_reset(words);
    }
    page->is_readable = true;
    page->is_ocr = true;
    return add_words(&read, is_typed, drawing, page, words);
}
