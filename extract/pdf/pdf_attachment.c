#include "extract/pdf/pdf_attachment.h"

#include "base/mem.h"
#include "extract/attachment.h"
#include "extract/letter.h"

#define NAME_BYTES_MAX 1024
#define FILE_BYTES_MAX (256u << 20)

/* Returns whether the file was read. */
static bool write_file(FPDF_ATTACHMENT file, struct markup *out)
{
    char utf16[NAME_BYTES_MAX] = { 0 };
    struct buf text;
    buf_init(&text, (size_t)2 * NAME_BYTES_MAX);
    (void)FPDFAttachment_GetName(file, utf16, sizeof(utf16));
    letter__append_utf16(&text, slice_make(utf16, sizeof(utf16)));
    const char *name = buf_cstr(&text) == NULL ? "" : buf_cstr(&text);
    unsigned long len = 0;
    const bool fits = FPDFAttachment_GetFile(file, NULL, 0, &len) && len <= FILE_BYTES_MAX;
    char *bytes = fits ? mem_alloc(len + 1) : NULL;
    bool is_read = false;
    if (bytes != NULL && FPDFAttachment_GetFile(file, bytes, len, &len)) {
        is_read = attachment__write(out, name, NULL, slice_make(bytes, len)) == SHOAL_OK;
    } else {
        markup_warn(out, "the attached file \"%s\" is not read: save it, and ingest it itself",
                    name);
    }
    mem_free(bytes);
    buf_release(&text);
    return is_read;
}

bool pdf_attachment__write(FPDF_DOCUMENT document, struct markup *out)
{
    const int len = FPDFDoc_GetAttachmentCount(document);
    bool is_read = false;
    for (int i = 0; i < len && markup_is_wanted(out); i++) {
        is_read |= write_file(FPDFDoc_GetAttachment(document, i), out);
    }
    return is_read;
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
