/* What Shoal calls of PDFium, whose package brings the library alone. As in its public headers;
 * https://pdfium.googlesource.com/pdfium/+/main/public/ explains each function.
 *
 * Private to the room's kind_pdf*.c. Threads: one in the whole process. */
#ifndef SHOAL_EXTRACT_PDF_PDFIUM_H
#define SHOAL_EXTRACT_PDF_PDFIUM_H

#include <stddef.h>

typedef struct fpdf_document_t__ *FPDF_DOCUMENT;
typedef struct fpdf_page_t__ *FPDF_PAGE;
typedef struct fpdf_textpage_t__ *FPDF_TEXTPAGE;
typedef struct fpdf_pageobject_t__ *FPDF_PAGEOBJECT;
typedef struct fpdf_annotation_t__ *FPDF_ANNOTATION;
typedef struct fpdf_bookmark_t__ *FPDF_BOOKMARK;
typedef struct fpdf_bitmap_t__ *FPDF_BITMAP;
typedef struct fpdf_dest_t__ *FPDF_DEST;
typedef struct fpdf_link_t__ *FPDF_LINK;
typedef struct fpdf_action_t__ *FPDF_ACTION;
typedef struct {
    float a, b, c, d, e, f;
} FS_MATRIX;
typedef struct {
    float left, top, right, bottom;
} FS_RECTF;

#define FPDF_ERR_PASSWORD 4
#define FPDF_ERR_SECURITY 5
#define FPDF_PAGEOBJ_IMAGE 3
#define FPDF_PAGEOBJ_FORM 5
#define FPDF_ANNOT_WIDGET 20
#define PDFACTION_URI 3
#define FLAT_NORMALDISPLAY 0
#define FLATTEN_SUCCESS 1

/* For extract/ocr/. */
#define FPDF_PAGEOBJ_TEXT 1
#define FPDF_TEXTRENDERMODE_INVISIBLE 3
#define FPDFBitmap_Gray 1
FPDF_DOCUMENT FPDF_CreateNewDocument(void);
FPDF_PAGE FPDFPage_New(FPDF_DOCUMENT document, int index, double width, double height);
float FPDF_GetPageWidthF(FPDF_PAGE page);
float FPDF_GetPageHeightF(FPDF_PAGE page);
int FPDF_GetPageBoundingBox(FPDF_PAGE page, FS_RECTF *out);
int FPDFPage_GetRotation(FPDF_PAGE page);
int FPDFPageObj_GetBounds(FPDF_PAGEOBJECT object, float *left, float *bottom, float *right,
                          float *top);
int FPDFFormObj_CountObjects(FPDF_PAGEOBJECT form);
FPDF_PAGEOBJECT FPDFFormObj_GetObject(FPDF_PAGEOBJECT form, unsigned long index);
int FPDFTextObj_SetTextRenderMode(FPDF_PAGEOBJECT text, int mode);
FPDF_BITMAP FPDFBitmap_CreateEx(int width, int height, int format, void *pixels, int stride);
void FPDFBitmap_Destroy(FPDF_BITMAP bitmap);
void FPDF_RenderPageBitmap(FPDF_BITMAP bitmap, FPDF_PAGE page, int x, int y, int width, int height,
                           int rotate, int flags);

void FPDF_InitLibrary(void);
FPDF_DOCUMENT FPDF_LoadMemDocument64(const void *bytes, size_t len, const char *password);
void FPDF_CloseDocument(FPDF_DOCUMENT document);
unsigned long FPDF_GetLastError(void);
int FPDF_GetPageCount(FPDF_DOCUMENT document);
/* UTF-16LE with its end; returns the bytes needed. */
unsigned long FPDF_GetMetaText(FPDF_DOCUMENT document, const char *tag, void *out,
                               unsigned long size);

FPDF_BOOKMARK FPDFBookmark_GetFirstChild(FPDF_DOCUMENT document, FPDF_BOOKMARK parent);
FPDF_BOOKMARK FPDFBookmark_GetNextSibling(FPDF_DOCUMENT document, FPDF_BOOKMARK bookmark);
unsigned long FPDFBookmark_GetTitle(FPDF_BOOKMARK bookmark, void *out, unsigned long size);
FPDF_DEST FPDFBookmark_GetDest(FPDF_DOCUMENT document, FPDF_BOOKMARK bookmark);
int FPDFDest_GetDestPageIndex(FPDF_DOCUMENT document, FPDF_DEST dest);

FPDF_PAGE FPDF_LoadPage(FPDF_DOCUMENT document, int index);
void FPDF_ClosePage(FPDF_PAGE page);
int FPDFPage_CountObjects(FPDF_PAGE page);
FPDF_PAGEOBJECT FPDFPage_GetObject(FPDF_PAGE page, int index);
int FPDFPageObj_GetType(FPDF_PAGEOBJECT object);
int FPDFPage_GetAnnotCount(FPDF_PAGE page);
FPDF_ANNOTATION FPDFPage_GetAnnot(FPDF_PAGE page, int index);
int FPDFAnnot_GetSubtype(FPDF_ANNOTATION annotation);
void FPDFPage_CloseAnnot(FPDF_ANNOTATION annotation);
int FPDFPage_Flatten(FPDF_PAGE page, int flag);

int FPDFLink_Enumerate(FPDF_PAGE page, int *at, FPDF_LINK *out);
int FPDFLink_GetAnnotRect(FPDF_LINK link, FS_RECTF *out);
FPDF_ACTION FPDFLink_GetAction(FPDF_LINK link);
unsigned long FPDFAction_GetType(FPDF_ACTION action);
unsigned long FPDFAction_GetURIPath(FPDF_DOCUMENT document, FPDF_ACTION action, void *out,
                                    unsigned long size);

FPDF_TEXTPAGE FPDFText_LoadPage(FPDF_PAGE page);
void FPDFText_ClosePage(FPDF_TEXTPAGE text);
int FPDFText_CountChars(FPDF_TEXTPAGE text);
unsigned int FPDFText_GetUnicode(FPDF_TEXTPAGE text, int index);
int FPDFText_HasUnicodeMapError(FPDF_TEXTPAGE text, int index);
double FPDFText_GetFontSize(FPDF_TEXTPAGE text, int index);
int FPDFText_GetFontWeight(FPDF_TEXTPAGE text, int index);
unsigned long FPDFText_GetFontInfo(FPDF_TEXTPAGE text, int index, void *name, unsigned long size,
                                   int *flags);
int FPDFText_GetLooseCharBox(FPDF_TEXTPAGE text, int index, FS_RECTF *out);
int FPDFText_GetMatrix(FPDF_TEXTPAGE text, int index, FS_MATRIX *out);
int FPDFText_GetCharOrigin(FPDF_TEXTPAGE text, int index, double *x, double *y);

#endif
