#include "extract/pdf/pdf_attachment.h"

#include "extract/letter.h"

#define NAME_BYTES_MAX 1024

void pdf_attachment__warn(FPDF_DOCUMENT document, struct markup *out)
{
    struct buf name;
    buf_init(&name, (size_t)2 * NAME_BYTES_MAX);
    const int len = FPDFDoc_GetAttachmentCount(document);
    for (int i = 0; i < len; i++) {
        char utf16[NAME_BYTES_MAX] = { 0 };
        (void)FPDFAttachment_GetName(FPDFDoc_GetAttachment(document, i), utf16, sizeof(utf16));
        buf_reset(&name);
        letter__append_utf16(&name, slice_make(utf16, sizeof(utf16)));
        markup_warn(out, "the attached file \"%.*s\" is not read: save it, and ingest it itself",
                    (int)name.len, name.len == 0 ? "" : name.data);
    }
    buf_release(&name);
}

bool pdf_attachment__is_on(FPDF_PAGE page)
{
    const int len = FPDFPage_GetAnnotCount(page);
    bool has_file = false;
    for (int i = 0; i < len && !has_file; i++) {
        FPDF_ANNOTATION annotation = FPDFPage_GetAnnot(page, i);
        has_file = FPDFAnnot_GetSubtype(annotation) == FPDF_ANNOT_FILEATTACHMENT;
        FPDFPage_CloseAnnot(annotation);
    }
    return has_file;
}
