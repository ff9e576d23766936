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
typedef struct fpdf_pageobjectmark_t__ *FPDF_PAGEOBJECTMARK;
typedef struct fpdf_annotation_t__ *FPDF_ANNOTATION;
typedef struct fpdf_bookmark_t__ *FPDF_BOOKMARK;
typedef struct fpdf_bitmap_t__ *FPDF_BITMAP;
typedef struct fpdf_dest_t__ *FPDF_DEST;
typedef struct fpdf_link_t__ *FPDF_LINK;
typedef struct fpdf_action_t__ *FPDF_ACTION;
typedef struct fpdf_attachment_t__ *FPDF_ATTACHMENT;
typedef struct fpdf_clippath_t__ *FPDF_CLIPPATH;
typedef struct fpdf_form_handle_t__ *FPDF_FORMHANDLE;
typedef const struct fpdf_pathsegment_t__ *FPDF_PATHSEGMENT;
typedef struct fpdf_structelement_t__ *FPDF_STRUCTELEMENT;
typedef struct fpdf_structtree_t__ *FPDF_STRUCTTREE;
/* Shoal sets none of the callbacks, of which PDFium has fewer than this. */
typedef struct {
    int version;
    void *callbacks[64];
} FPDF_FORMFILLINFO;
typedef struct {
    float x1, y1, x2, y2, x3, y3, x4, y4;
} FS_QUADPOINTSF;
typedef struct {
    float a, b, c, d, e, f;
} FS_MATRIX;
typedef struct {
    float left, top, right, bottom;
} FS_RECTF;

#define FPDF_ERR_PASSWORD 4
#define FPDF_ERR_SECURITY 5
#define FPDF_PAGEOBJ_TEXT 1
#define FPDF_PAGEOBJ_PATH 2
#define FPDF_PAGEOBJ_IMAGE 3
#define FPDF_PAGEOBJ_FORM 5
#define FPDF_SEGMENT_LINETO 0
#define FPDF_SEGMENT_MOVETO 2
#define FPDF_TEXTRENDERMODE_FILL 0
#define FPDF_TEXTRENDERMODE_STROKE 1
#define FPDF_TEXTRENDERMODE_INVISIBLE 3
#define FPDF_ANNOT_FREETEXT 3
#define FPDF_ANNOT_STRIKEOUT 12
#define FPDF_ANNOT_FILEATTACHMENT 17
#define FPDF_ANNOT_WIDGET 20
#define FPDF_ANNOT_FLAG_HIDDEN 2
#define FPDF_ANNOT_FLAG_NOVIEW 32
#define FPDF_FORMFIELD_CHECKBOX 2
#define FPDF_FORMFIELD_RADIOBUTTON 3
#define FPDF_FORMFIELD_COMBOBOX 4
#define FPDF_FORMFIELD_LISTBOX 5
#define FPDF_FORMFIELD_TEXTFIELD 6
#define FPDF_FORMFLAG_TEXT_PASSWORD (1 << 13)
#define FORMTYPE_NONE 0
#define FORMTYPE_XFA_FULL 2
#define PDFACTION_URI 3

/* For pictures of pages. */
#define FPDFBitmap_Gray 1
#define FPDFBitmap_BGRx 3
#define FPDF_ANNOT 1
FPDF_DOCUMENT FPDF_CreateNewDocument(void);
FPDF_PAGE FPDFPage_New(FPDF_DOCUMENT document, int index, double width, double height);
float FPDF_GetPageWidthF(FPDF_PAGE page);
float FPDF_GetPageHeightF(FPDF_PAGE page);
FPDF_BITMAP FPDFBitmap_CreateEx(int width, int height, int format, void *pixels, int stride);
void FPDFBitmap_Destroy(FPDF_BITMAP bitmap);
int FPDFImageObj_GetImagePixelSize(FPDF_PAGEOBJECT image, unsigned *width, unsigned *height);
void FPDF_RenderPageBitmap(FPDF_BITMAP bitmap, FPDF_PAGE page, int x, int y, int width, int height,
                           int rotate, int flags);

/* For layers. */
#define FPDFBitmap_BGRA 4
#define FPDF_FILLMODE_WINDING 2
int FPDFBitmap_FillRect(FPDF_BITMAP bitmap, int x, int y, int width, int height,
                        unsigned long colour);
void *FPDFBitmap_GetBuffer(FPDF_BITMAP bitmap);
int FPDFBitmap_GetStride(FPDF_BITMAP bitmap);
int FPDF_PageToDevice(FPDF_PAGE page, int x, int y, int width, int height, int rotate,
                      double page_x, double page_y, int *device_x, int *device_y);
int FPDF_DeviceToPage(FPDF_PAGE page, int x, int y, int width, int height, int rotate, int device_x,
                      int device_y, double *page_x, double *page_y);
int FPDFPageObj_GetIsActive(FPDF_PAGEOBJECT object, int *out);
int FPDFPageObj_SetIsActive(FPDF_PAGEOBJECT object, int is_active);
int FPDFPageObj_CountMarks(FPDF_PAGEOBJECT object);
FPDF_PAGEOBJECTMARK FPDFPageObj_GetMark(FPDF_PAGEOBJECT object, unsigned long index);
int FPDFPageObj_AddExistingMark(FPDF_PAGEOBJECT object, FPDF_PAGEOBJECTMARK mark);
int FPDFPageObjMark_GetName(FPDF_PAGEOBJECTMARK mark, void *out, unsigned long size,
                            unsigned long *len_out);
FPDF_PAGEOBJECT FPDFPageObj_CreateNewRect(float x, float y, float width, float height);
int FPDFPageObj_SetFillColor(FPDF_PAGEOBJECT object, unsigned red, unsigned green, unsigned blue,
                             unsigned alpha);
int FPDFPath_SetDrawMode(FPDF_PAGEOBJECT path, int fill, int stroke);
void FPDFPage_InsertObject(FPDF_PAGE page, FPDF_PAGEOBJECT object);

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
int FPDF_GetPageBoundingBox(FPDF_PAGE page, FS_RECTF *out);
int FPDFPage_GetRotation(FPDF_PAGE page);

int FPDFPageObj_GetType(FPDF_PAGEOBJECT object);
int FPDFPageObj_GetBounds(FPDF_PAGEOBJECT object, float *left, float *bottom, float *right,
                          float *top);
int FPDFPageObj_GetMatrix(FPDF_PAGEOBJECT object, FS_MATRIX *out);
void FPDFPageObj_Transform(FPDF_PAGEOBJECT object, double a, double b, double c, double d, double e,
                           double f);
int FPDFPageObj_GetFillColor(FPDF_PAGEOBJECT object, unsigned *red, unsigned *green, unsigned *blue,
                             unsigned *alpha);
int FPDFPageObj_GetStrokeWidth(FPDF_PAGEOBJECT object, float *out);
int FPDFPageObj_SetStrokeWidth(FPDF_PAGEOBJECT object, float width);
int FPDFPageObj_HasTransparency(FPDF_PAGEOBJECT object);
int FPDFPageObj_GetMarkedContentID(FPDF_PAGEOBJECT object);
FPDF_CLIPPATH FPDFPageObj_GetClipPath(FPDF_PAGEOBJECT object);
int FPDFClipPath_CountPaths(FPDF_CLIPPATH clip);
int FPDFClipPath_CountPathSegments(FPDF_CLIPPATH clip, int path);
FPDF_PATHSEGMENT FPDFClipPath_GetPathSegment(FPDF_CLIPPATH clip, int path, int index);
int FPDFFormObj_CountObjects(FPDF_PAGEOBJECT form);
FPDF_PAGEOBJECT FPDFFormObj_GetObject(FPDF_PAGEOBJECT form, unsigned long index);
int FPDFTextObj_GetTextRenderMode(FPDF_PAGEOBJECT text);
int FPDFTextObj_SetTextRenderMode(FPDF_PAGEOBJECT text, int mode);
int FPDFPath_GetDrawMode(FPDF_PAGEOBJECT path, int *fill, int *stroke);
int FPDFPath_CountSegments(FPDF_PAGEOBJECT path);
FPDF_PATHSEGMENT FPDFPath_GetPathSegment(FPDF_PAGEOBJECT path, int index);
int FPDFPathSegment_GetType(FPDF_PATHSEGMENT segment);
int FPDFPathSegment_GetPoint(FPDF_PATHSEGMENT segment, float *x, float *y);

FPDF_STRUCTTREE FPDF_StructTree_GetForPage(FPDF_PAGE page);
void FPDF_StructTree_Close(FPDF_STRUCTTREE tree);
int FPDF_StructTree_CountChildren(FPDF_STRUCTTREE tree);
FPDF_STRUCTELEMENT FPDF_StructTree_GetChildAtIndex(FPDF_STRUCTTREE tree, int index);
unsigned long FPDF_StructElement_GetType(FPDF_STRUCTELEMENT element, void *out, unsigned long size);
int FPDF_StructElement_CountChildren(FPDF_STRUCTELEMENT element);
FPDF_STRUCTELEMENT FPDF_StructElement_GetChildAtIndex(FPDF_STRUCTELEMENT element, int index);
int FPDF_StructElement_GetChildMarkedContentID(FPDF_STRUCTELEMENT element, int index);

int FPDFPage_GetAnnotCount(FPDF_PAGE page);
FPDF_ANNOTATION FPDFPage_GetAnnot(FPDF_PAGE page, int index);
void FPDFPage_CloseAnnot(FPDF_ANNOTATION annotation);
int FPDFAnnot_GetSubtype(FPDF_ANNOTATION annotation);
int FPDFAnnot_GetFlags(FPDF_ANNOTATION annotation);
int FPDFAnnot_GetRect(FPDF_ANNOTATION annotation, FS_RECTF *out);
int FPDFAnnot_GetAttachmentPoints(FPDF_ANNOTATION annotation, size_t index, FS_QUADPOINTSF *out);
unsigned long FPDFAnnot_GetStringValue(FPDF_ANNOTATION annotation, const char *key, void *out,
                                       unsigned long size);

int FPDF_GetFormType(FPDF_DOCUMENT document);
FPDF_FORMHANDLE FPDFDOC_InitFormFillEnvironment(FPDF_DOCUMENT document, FPDF_FORMFILLINFO *info);
void FPDFDOC_ExitFormFillEnvironment(FPDF_FORMHANDLE form);
int FPDFAnnot_GetFormFieldType(FPDF_FORMHANDLE form, FPDF_ANNOTATION annotation);
int FPDFAnnot_GetFormFieldFlags(FPDF_FORMHANDLE form, FPDF_ANNOTATION annotation);
unsigned long FPDFAnnot_GetFormFieldValue(FPDF_FORMHANDLE form, FPDF_ANNOTATION annotation,
                                          void *out, unsigned long size);
int FPDFAnnot_GetOptionCount(FPDF_FORMHANDLE form, FPDF_ANNOTATION annotation);
int FPDFAnnot_IsOptionSelected(FPDF_FORMHANDLE form, FPDF_ANNOTATION annotation, int index);
unsigned long FPDFAnnot_GetOptionLabel(FPDF_FORMHANDLE form, FPDF_ANNOTATION annotation, int index,
                                       void *out, unsigned long size);

int FPDFDoc_GetAttachmentCount(FPDF_DOCUMENT document);
FPDF_ATTACHMENT FPDFDoc_GetAttachment(FPDF_DOCUMENT document, int index);
unsigned long FPDFAttachment_GetName(FPDF_ATTACHMENT attachment, void *out, unsigned long size);
int FPDFAttachment_GetFile(FPDF_ATTACHMENT attachment, void *out, unsigned long size,
                           unsigned long *len_out);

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
FPDF_PAGEOBJECT FPDFText_GetTextObject(FPDF_TEXTPAGE text, int index);
int FPDFText_HasUnicodeMapError(FPDF_TEXTPAGE text, int index);
int FPDFText_IsGenerated(FPDF_TEXTPAGE text, int index);
double FPDFText_GetFontSize(FPDF_TEXTPAGE text, int index);
int FPDFText_GetFontWeight(FPDF_TEXTPAGE text, int index);
unsigned long FPDFText_GetFontInfo(FPDF_TEXTPAGE text, int index, void *name, unsigned long size,
                                   int *flags);
int FPDFText_GetLooseCharBox(FPDF_TEXTPAGE text, int index, FS_RECTF *out);
int FPDFText_GetMatrix(FPDF_TEXTPAGE text, int index, FS_MATRIX *out);
int FPDFText_GetCharOrigin(FPDF_TEXTPAGE text, int index, double *x, double *y);

#endif
