/* Writes small PDF files for tests: lines of text at places, in Helvetica. */
#ifndef SHOAL_TESTS_EXTRACT_PDF_PDF_WRITER_H
#define SHOAL_TESTS_EXTRACT_PDF_PDF_WRITER_H

#include "base/buf.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#define PDF_OBJECTS_MAX 64

struct pdf_text {
    unsigned page; /* from 1, ascending */
    double x;      /* points from the left and from the bottom of a page of 612 x 792 */
    double y;
    double size;      /* below 0: bold */
    const char *text; /* as a string of PDF; NULL: a picture over the page */
};

struct pdf_file {
    const struct pdf_text *texts;
    size_t len;
    const char *info;    /* "/Title (..)"; may be NULL */
    const char *trailer; /* more entries of the trailer; may be NULL */
    const char *link;    /* where the last text of each page leads; may be NULL */
};

static inline void pdf_object(struct buf *out, size_t *places, unsigned number)
{
    places[number] = out->len;
    buf_printf(out, "%u 0 obj\n", number);
}

static inline size_t pdf_page(struct buf *out, size_t *places, const struct pdf_file *file,
                              size_t at, unsigned number)
{
    struct buf content;
    struct buf links;
    buf_init(&content, 1u << 20);
    buf_init(&links, 1u << 20);
    unsigned page = file->texts[at].page;
    for (; at < file->len && file->texts[at].page == page; at++) {
        const struct pdf_text *t = &file->texts[at];
        if (t->text == NULL) {
            buf_printf(&content, "q 612 0 0 792 0 0 cm /I Do Q\n");
        } else {
            buf_printf(&content, "BT /%s %g Tf %g %g Td (%s) Tj ET\n", t->size < 0 ? "B" : "F",
                       t->size < 0 ? -t->size : t->size, t->x, t->y, t->text);
        }
    }
    if (file->link != NULL) {
        const struct pdf_text *last = &file->texts[at - 1];
        buf_printf(&links,
                   "<< /Type /Annot /Subtype /Link /Rect [%g %g %g %g] /A << /S /URI /URI (%s) >> "
                   ">>",
                   last->x, last->y, last->x + 200, last->y + 10, file->link);
    }
    pdf_object(out, places, number);
    buf_printf(
        out,
        "<< /Type /Page /Parent 2 0 R /MediaBox [0 0 612 792] /Contents %u 0 R /Resources "
        "<< /Font << /F 3 0 R /B 4 0 R >> /XObject << /I 5 0 R >> >> /Annots [%.*s] >>\nendobj\n",
        number + 1, (int)links.len, links.data == NULL ? "" : links.data);
    pdf_object(out, places, number + 1);
    buf_printf(out, "<< /Length %zu >>\nstream\n", content.len);
    buf_append_slice(out, buf_slice(&content));
    buf_append_str(out, "\nendstream\nendobj\n");
    buf_release(&content);
    buf_release(&links);
    return at;
}

static inline void pdf_write(struct buf *out, const struct pdf_file *file)
{
    static const char *const fonts[] = { "Helvetica", "Helvetica-Bold" };
    size_t places[PDF_OBJECTS_MAX] = { 0 };
    unsigned next = 7;
    struct buf kids;
    buf_init(out, 1u << 24);
    buf_init(&kids, 1u << 16);
    buf_append_str(out, "%PDF-1.4\n");
    for (unsigned i = 0; i < 2; i++) {
        pdf_object(out, places, 3 + i);
        buf_printf(out,
                   "<< /Type /Font /Subtype /Type1 /BaseFont /%s /Encoding /WinAnsiEncoding >>\n"
                   "endobj\n",
                   fonts[i]);
    }
    pdf_object(out, places, 5);
    buf_append_str(out, "<< /Type /XObject /Subtype /Image /Width 1 /Height 1 /ColorSpace "
                        "/DeviceGray /BitsPerComponent 8 /Length 1 >>\nstream\n0\nendstream\n"
                        "endobj\n");
    pdf_object(out, places, 6);
    buf_printf(out, "<< %s >>\nendobj\n", file->info == NULL ? "" : file->info);
    for (size_t at = 0; at < file->len; next += 2) {
        buf_printf(&kids, "%u 0 R ", next);
        at = pdf_page(out, places, file, at, next);
    }
    pdf_object(out, places, 1);
    buf_append_str(out, "<< /Type /Catalog /Pages 2 0 R >>\nendobj\n");
    pdf_object(out, places, 2);
    buf_printf(out, "<< /Type /Pages /Count %u /Kids [%.*s] >>\nendobj\n", (next - 7) / 2,
               (int)kids.len, kids.data);
    size_t table = out->len;
    buf_printf(out, "xref\n0 %u\n0000000000 65535 f \n", next);
    for (unsigned i = 1; i < next; i++) {
        buf_printf(out, "%010zu 00000 n \n", places[i]);
    }
    buf_printf(out, "trailer\n<< /Size %u /Root 1 0 R /Info 6 0 R %s >>\nstartxref\n%zu\n%%%%EOF\n",
               next, file->trailer == NULL ? "" : file->trailer, table);
    buf_release(&kids);
}

#endif
