/* PDF. A file draws letters and lines at places, in any order. The work is divided so:
 *     pdf_page.c     reads a page:
 *       pdf_layer.c    switches off what lies in hidden layers
 *       pdf_drawing.c  its lines and areas, and which text is hidden
 *       pdf_glyph.c    its letters, with pdf_script.c, pdf_strike.c and pdf_tag.c
 *       pdf_word.c     letters become words; pdf_form.c adds what was filled in
 *       pdf_row.c      words become rows
 *       pdf_block.c    the file's own order shows its paragraphs
 *     table/         finds tables and their cells
 *     pdf_margin.c   tells headers and footers from the text
 *     pdf_layout.c   finds the order of reading, with pdf_column.c, pdf_segment.c, pdf_contents.c
 *     pdf_heading.c  finds the headings that the file declares, with pdf_outline.c
 *     pdf_flow.c     makes paragraphs, headings and lists of the lines, with the sizes of the fonts
 *                    (pdf_font.c) and the file's words (pdf_vocabulary.c)
 * At most 25 pages are in memory at a time, whatever the file's length. */
#include "base/mem.h"
#include "extract/about.h"
#include "extract/kind.h"
#include "extract/letter.h"
#include "extract/ocr/scan.h"
#include "extract/pdf/pdf_attachment.h"
#include "extract/pdf/pdf_layout.h"
#include "extract/pdf/pdf_margin.h"
#include "text/styled.h"

#include <string.h>

/* Readers accept some bytes before the file's mark; so did Acrobat. */
#define MARK_WITHIN_BYTES 1024
#define FIRST_LOOK_PAGES 20            /* for the sizes of the fonts */
#define KEPT_PAGE_BYTES_MAX (2u << 20) /* a larger one of them is read twice */
#define WINDOW (2 * PDF_MARGIN_PAGES + 1)
#define ABOUT_BYTES_MAX 8192
#define ARENA_BYTES_MAX (64u << 20)

struct pdf {
    struct pdf_source source;
    FPDF_FORMFILLINFO form_info;
    struct markup *out;
    struct arena arena;
    struct pdf_file file;
    struct pdf_page *window[WINDOW];         /* the page that is read is in the middle */
    struct pdf_page *kept[FIRST_LOOK_PAGES]; /* from the first look, until their turn */
    uint32_t damaged;
    struct scan *scan;
    bool was_ocr; /* the page before */
    bool has_text;
    bool has_hidden_text;
};

bool kind__is_pdf(struct slice bytes)
{
    size_t len = bytes.len < MARK_WITHIN_BYTES ? bytes.len : MARK_WITHIN_BYTES;
    const char *mark = len == 0 ? NULL : memmem(bytes.data, len, "%PDF-", 5);
    if (mark == NULL || mark == bytes.data) {
        return mark != NULL;
    }
    /* A text may speak of the mark. In a PDF file an object follows it. */
    len = bytes.len - (size_t)(mark - bytes.data);
    return memmem(mark, len < MARK_WITHIN_BYTES ? len : MARK_WITHIN_BYTES, " 0 obj", 6) != NULL;
}

void pdf__start(void)
{
    static bool is_ready;
    if (!is_ready) {
        FPDF_InitLibrary();
        is_ready = true;
    }
}

enum shoal_err pdf__open(struct slice bytes, FPDF_DOCUMENT *out, struct errbuf *why)
{
    pdf__start();
    *out = FPDF_LoadMemDocument64(bytes.data, bytes.len, NULL);
    if (*out != NULL) {
        return SHOAL_OK;
    }
    switch (FPDF_GetLastError()) {
    case FPDF_ERR_PASSWORD:
        return err_set(why, SHOAL_EDENIED, "it needs a password: save a copy without one");
    case FPDF_ERR_SECURITY:
        return err_set(why, SHOAL_EDENIED,
                       "it is encrypted in a way that only its own program "
                       "knows: print it to a new PDF file");
    default:
        return err_set(why, SHOAL_EPARSE,
                       "damaged: this PDF file has no readable table of its "
                       "parts; it may be cut off");
    }
}

static void tell_about(struct pdf *pdf, const char *tag,
                       void (*tell)(struct markup *out, struct slice text))
{
    char utf16[ABOUT_BYTES_MAX] = { 0 };
    unsigned long need = FPDF_GetMetaText(pdf->source.document, tag, utf16, sizeof(utf16));
    if (need <= 2 || need > sizeof(utf16)) {
        return;
    }
    struct buf text;
    buf_init(&text, 2 * sizeof(utf16));
    letter__append_utf16(&text, slice_make(utf16, sizeof(utf16)));
    tell(pdf->out, buf_slice(&text));
    buf_release(&text);
}

/* NULL in *out for a page that is damaged: the others may be fine. */
static enum shoal_err read_page(struct pdf *pdf, uint32_t number, struct pdf_page **out,
                                struct errbuf *why)
{
    *out = NULL;
    if (number > pdf->file.pages) {
        return SHOAL_OK;
    }
    for (size_t i = 0; i < FIRST_LOOK_PAGES; i++) {
        if (pdf->kept[i] != NULL && pdf->kept[i]->number == number) {
            *out = pdf->kept[i];
            pdf->kept[i] = NULL;
            return SHOAL_OK;
        }
    }
    enum shoal_err rc = pdf_page__read(&pdf->source, number, pdf->scan, out, why);
    return rc == SHOAL_EPARSE ? SHOAL_OK : rc;
}

static enum shoal_err look_at_pages(struct pdf *pdf, struct errbuf *why)
{
    uint32_t step = pdf->file.pages / FIRST_LOOK_PAGES + 1;
    for (uint32_t number = 1; number <= pdf->file.pages; number += step) {
        struct pdf_page *page;
        TRY(read_page(pdf, number, &page, why));
        if (page != NULL) {
            pdf_fonts__add(&pdf->file.fonts, page);
            pdf_vocabulary__add(&pdf->file.vocabulary, page);
        }
        if (page != NULL && page->arena.used <= KEPT_PAGE_BYTES_MAX) {
            pdf->kept[(number - 1) / step] = page;
        } else {
            pdf_page__free(page);
        }
    }
    pdf_fonts__finish(&pdf->file.fonts);
    return SHOAL_OK;
}

static enum shoal_err write_page(struct pdf *pdf, uint32_t number, struct pdf_layout *layout)
{
    struct pdf_page *page = pdf->window[PDF_MARGIN_PAGES];
    if (page == NULL) {
        pdf->damaged++;
        markup_warn_page(pdf->out, number, "it is damaged, and is not read");
        return SHOAL_OK;
    }
    if (page->warning != NULL) {
        markup_warn_page(pdf->out, number, page->warning);
    }
    if (page->has_hidden_text) {
        pdf->has_hidden_text = true;
        markup_warn_page(pdf->out, number, STYLED_HIDDEN_WARNING);
    }
    if (page->has_figure) {
        markup_warn_page(pdf->out, number, "the words in a figure are not read");
    }
    if (page->has_attachment) {
        markup_warn_page(pdf->out, number,
                         "an attached file is not read: save it, and ingest it itself");
    }
    if (!page->is_readable) {
        return SHOAL_OK;
    }
    if (page->lacks_letters) {
        markup_warn_page(pdf->out, number,
                         "a font does not tell which letters it draws, so they are left out");
    }
    if (page->is_ocr != pdf->was_ocr) { /* A block has one mark. */
        pdf_flow__end_block(layout->flow);
    }
    pdf->was_ocr = page->is_ocr;
    if (page->is_ocr) {
        markup_ocr_page(pdf->out, number);
    }
    pdf->has_text = pdf->has_text || page->turns[page->turn].len > 0 || page->askew.len > 0;
    pdf_margin__find(pdf->window, WINDOW, PDF_MARGIN_PAGES, pdf->file.fonts.size);
    return pdf_layout__read(layout, page);
}

static enum shoal_err write_pages(struct pdf *pdf, struct errbuf *why)
{
    struct pdf_flow flow;
    struct pdf_layout layout;
    pdf_flow__init(&flow, pdf->out, &pdf->file);
    pdf_layout__init(&layout, &flow);
    enum shoal_err rc = SHOAL_OK;
    for (uint32_t next = 1; next <= pdf->file.pages + PDF_MARGIN_PAGES; next++) {
        pdf_page__free(pdf->window[0]);
        memmove(pdf->window, pdf->window + 1, sizeof(pdf->window) - sizeof(pdf->window[0]));
        rc = read_page(pdf, next, &pdf->window[WINDOW - 1], why);
        if (pdf->window[WINDOW - 1] != NULL) {
            pdf_vocabulary__add(&pdf->file.vocabulary, pdf->window[WINDOW - 1]);
        }
        if (rc == SHOAL_OK && next > PDF_MARGIN_PAGES) {
            rc = write_page(pdf, next - PDF_MARGIN_PAGES, &layout);
        }
        if (rc != SHOAL_OK || !markup_is_wanted(pdf->out)) {
            break;
        }
    }
    pdf_layout__end(&layout);
    pdf_layout__release(&layout);
    pdf_flow__release(&flow);
    return rc;
}

static enum shoal_err name_lack_of_text(const struct pdf *pdf, struct errbuf *why)
{
    if (pdf->file.pages == 0 || pdf->damaged == pdf->file.pages) {
        return err_set(why, SHOAL_EPARSE, "damaged: none of its pages can be read");
    }
    if (pdf->scan->last_warning.code != SHOAL_OK) {
        return err_pass(why, &pdf->scan->last_warning);
    }
    return err_set(why, SHOAL_EPARSE, "%s",
                   pdf->has_hidden_text ? "a viewer shows none of its text"
                                        : "its pages are empty");
}

static enum shoal_err convert(struct pdf *pdf, struct errbuf *why)
{
    tell_about(pdf, "Title", about__title);
    tell_about(pdf, "Author", about__author);
    if (pdf->scan->picture == NULL) { /* The document of a picture was made just now. */
        tell_about(pdf, "CreationDate", about__date);
    }
    tell_about(pdf, "Keywords", about__keywords);
    if (FPDF_GetFormType(pdf->source.document) == FORMTYPE_XFA_FULL) {
        markup_warn(pdf->out, "its XFA form is not read: print it to a new PDF file");
    }
    TRY(look_at_pages(pdf, why));
    TRY(pdf_outline__read(pdf->source.document, &pdf->arena, &pdf->file.outline));
    TRY(write_pages(pdf, why));
    markup_page(pdf->out, pdf->file.pages); /* The last pages count, even if they have no text. */
    pdf->has_text |= pdf_attachment__write(pdf->source.document, pdf->out);
    return pdf->has_text ? SHOAL_OK : name_lack_of_text(pdf, why);
}

enum shoal_err pdf__convert(FPDF_DOCUMENT document, struct slice bytes, struct scan *scan,
                            struct markup *out, struct errbuf *why)
{
    struct pdf *pdf = mem_calloc(1, sizeof(*pdf));
    if (pdf == NULL) {
        return SHOAL_ENOMEM;
    }
    arena_init(&pdf->arena, ARENA_BYTES_MAX);
    pdf->source.document = document;
    pdf->source.layers.file = bytes;
    pdf->scan = scan;
    pdf->out = out;
    pdf->file.pages = scan->document.pages;
    if (FPDF_GetFormType(document) != FORMTYPE_NONE) {
        pdf->form_info.version = 1;
        pdf->source.form = FPDFDOC_InitFormFillEnvironment(document, &pdf->form_info);
    }
    enum shoal_err rc = convert(pdf, why);
    FPDFDOC_ExitFormFillEnvironment(pdf->source.form);
    for (size_t i = 0; i < FIRST_LOOK_PAGES; i++) {
        pdf_page__free(pdf->kept[i]);
    }
    for (size_t i = 0; i < WINDOW; i++) {
        pdf_page__free(pdf->window[i]);
    }
    arena_release(&pdf->arena);
    mem_free(pdf);
    return rc;
}

enum shoal_err kind__pdf(struct slice bytes, struct markup *out, struct errbuf *why)
{
    FPDF_DOCUMENT document;
    struct scan scan;
    TRY(pdf__open(bytes, &document, why));
    int pages = FPDF_GetPageCount(document);
    scan__init(&scan, pages > 0 ? (uint32_t)pages : 0);
    const enum shoal_err rc = pdf__convert(document, bytes, &scan, out, why);
    scan__release(&scan);
    FPDF_CloseDocument(document);
    return rc;
}
