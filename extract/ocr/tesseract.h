/* What Shoal calls of Tesseract and of Leptonica, its library of pictures, as in their headers
 * capi.h and allheaders.h. They are loaded at run time, so Shoal builds and runs without them.
 *
 * Private to extract/ocr/. Threads: one in the whole process. */
#ifndef SHOAL_EXTRACT_OCR_TESSERACT_H
#define SHOAL_EXTRACT_OCR_TESSERACT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct tess_api TessBaseAPI;
typedef struct tess_iterator TessIterator; /* a TessResultIterator, which is a TessPageIterator */
typedef struct leptonica_pix PIX;
typedef struct leptonica_box BOX;
typedef struct leptonica_boxa BOXA;

enum { OEM_DEFAULT = 3 };
enum { PSM_OSD_ONLY = 0, PSM_AUTO = 3, PSM_SPARSE_TEXT = 11 };
enum { RIL_TEXTLINE = 2, RIL_WORD = 3 };
enum { L_SEVERITY_NONE = 6, L_ROTATE_AREA_MAP = 1, L_BRING_IN_WHITE = 1 };
enum { PIX_SRC = 0xC, L_SELECT_IF_BOTH = 6, L_SELECT_IF_LTE = 3 };

/* What each returns, its name, and its parameters. */
#define TESSERACT_FUNCTIONS(X)                                                                    \
    X(TessBaseAPI *, TessBaseAPICreate, void)                                                     \
    X(void, TessBaseAPIDelete, TessBaseAPI *)                                                     \
    X(int, TessBaseAPISetVariable, TessBaseAPI *, const char *name, const char *value)            \
    X(int, TessBaseAPIInit3, TessBaseAPI *, const char *directory, const char *languages)         \
    X(const char *, TessBaseAPIGetDatapath, TessBaseAPI *)                                        \
    X(void, TessBaseAPISetPageSegMode, TessBaseAPI *, int mode)                                   \
    X(void, TessBaseAPISetImage2, TessBaseAPI *, PIX *)                                           \
    X(void, TessBaseAPISetSourceResolution, TessBaseAPI *, int dpi)                               \
    X(int, TessBaseAPIRecognize, TessBaseAPI *, void *monitor)                                    \
    X(int, TessBaseAPIDetectOrientationScript, TessBaseAPI *, int *degrees, float *confidence,    \
      const char **script, float *script_confidence)                                              \
    X(void, TessBaseAPIClear, TessBaseAPI *)                                                      \
    X(TessIterator *, TessBaseAPIGetIterator, TessBaseAPI *)                                      \
    X(void, TessResultIteratorDelete, TessIterator *)                                             \
    X(int, TessResultIteratorNext, TessIterator *, int level)                                     \
    X(char *, TessResultIteratorGetUTF8Text, const TessIterator *, int level)                     \
    X(float, TessResultIteratorConfidence, const TessIterator *, int level)                       \
    X(const char *, TessResultIteratorWordFontAttributes, const TessIterator *, int *is_bold,     \
      int *is_italic, int *is_underlined, int *is_monospace, int *is_serif, int *is_smallcaps,    \
      int *points, int *font)                                                                     \
    X(int, TessPageIteratorIsAtBeginningOf, const TessIterator *, int level)                      \
    X(int, TessPageIteratorBoundingBox, const TessIterator *, int level, int *left, int *top,     \
      int *right, int *bottom)                                                                    \
    X(int, TessPageIteratorBaseline, const TessIterator *, int level, int *x0, int *y0, int *x1,  \
      int *y1)                                                                                    \
    X(void, TessDeleteText, const char *)                                                         \
    X(int, setMsgSeverity, int)                                                                   \
    X(int, pixReadHeaderMem, const uint8_t *, size_t, int *format, int *width, int *height,       \
      int *bits, int *samples, int *has_palette)                                                  \
    X(int, readHeaderMemTiff, const uint8_t *, size_t, int index, int *width, int *height,        \
      int *bits, int *samples, int *dpi, int *has_palette, int *format)                           \
    X(PIX *, pixReadMem, const uint8_t *, size_t)                                                 \
    X(PIX *, pixReadMemTiff, const uint8_t *, size_t, int index)                                  \
    X(PIX *, pixCreate, int width, int height, int depth)                                         \
    X(PIX *, pixCopy, PIX *into, const PIX *)                                                     \
    X(void, pixDestroy, PIX **)                                                                   \
    X(int, pixGetWidth, const PIX *)                                                              \
    X(int, pixGetHeight, const PIX *)                                                             \
    X(int, pixGetWpl, const PIX *)                                                                \
    X(uint32_t *, pixGetData, PIX *)                                                              \
    X(int, pixGetResolution, const PIX *, int *x_dpi, int *y_dpi)                                 \
    X(int, pixGetRankValue, PIX *, int step, float rank, uint32_t *value)                         \
    X(int, pixEndianByteSwap, PIX *)                                                              \
    X(PIX *, pixClipRectangle, PIX *, BOX *, BOX **clipped)                                       \
    X(PIX *, pixRemoveAlpha, PIX *)                                                               \
    X(PIX *, pixConvertTo8, PIX *, int keeps_palette)                                             \
    X(PIX *, pixInvert, PIX *into, PIX *)                                                         \
    X(PIX *, pixBackgroundNormSimple, PIX *, PIX *mask, PIX *gray)                                \
    X(PIX *, pixThresholdToBinary, PIX *, int threshold)                                          \
    X(PIX *, pixScaleGeneral, PIX *, float x, float y, float sharpening, int sharpening_width)    \
    X(PIX *, pixOpenBrick, PIX *into, PIX *, int width, int height)                               \
    X(PIX *, pixDilateBrick, PIX *into, PIX *, int width, int height)                             \
    X(PIX *, pixSubtract, PIX *into, PIX *, PIX *)                                                \
    X(int, pixSetMasked, PIX *, PIX *mask, uint32_t value)                                        \
    X(int, pixRasterop, PIX *, int x, int y, int width, int height, int operation, PIX *source,   \
      int source_x, int source_y)                                                                 \
    X(int, pixSetInRectArbitrary, PIX *, BOX *, uint32_t value)                                   \
    X(int, pixCountPixelsInRect, PIX *, BOX *, int *count, int *table)                            \
    X(BOX *, boxCreate, int x, int y, int width, int height)                                      \
    X(void, boxDestroy, BOX **)                                                                   \
    X(PIX *, pixCloseBrick, PIX *into, PIX *, int width, int height)                              \
    X(int, pixCombineMasked, PIX *, PIX *source, PIX *mask)                                       \
    X(PIX *, pixGammaTRC, PIX *into, PIX *, float gamma, int black, int white)                    \
    X(PIX *, pixFillClosedBorders, PIX *, int connectivity)                                       \
    X(PIX *, pixAnd, PIX *into, PIX *, PIX *)                                                     \
    X(PIX *, pixSelectBySize, PIX *, int width, int height, int connectivity, int which,          \
      int relation, int *is_changed)                                                              \
    X(PIX *, pixRotateOrth, PIX *, int quarters_clockwise)                                        \
    X(PIX *, pixRotate, PIX *, float radians_clockwise, int how, int fill, int width, int height) \
    X(int, pixFindSkewSweepAndSearch, PIX *, float *degrees, float *confidence,                   \
      int sweep_reduction, int search_reduction, float range, float step, float precision)        \
    X(BOXA *, pixConnCompBB, PIX *, int connectivity)                                             \
    X(int, boxaGetCount, BOXA *)                                                                  \
    X(int, boxaGetBoxGeometry, BOXA *, int index, int *x, int *y, int *width, int *height)        \
    X(void, boxaDestroy, BOXA **)

struct tesseract {
#define TESSERACT_MEMBER(result, name, ...) result (*(name))(__VA_ARGS__);
    TESSERACT_FUNCTIONS(TESSERACT_MEMBER)
#undef TESSERACT_MEMBER
};

/* It is valid after tesseract__load() has succeeded. */
extern struct tesseract tess;

/* It must be called before the sandbox is entered. False: no Tesseract 4.1 or later is installed.
 */
bool tesseract__load(void);

/* Gives an engine the data of a language from memory. It returns false if the data is of no use. */
bool tesseract__init(TessBaseAPI *api, const char *data, int len, const char *language);

#endif
