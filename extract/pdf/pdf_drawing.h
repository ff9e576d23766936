/* What a PDF file's page paints besides letters: lines, filled areas and pictures. They show where
 * the cells of a table are, and which text nobody can see.
 *
 * All boxes are in the frame of turn 0. Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_DRAWING_H
#define SHOAL_EXTRACT_PDF_PDF_DRAWING_H

#include "base/buf.h"
#include "base/err.h"
#include "extract/pdf/pdf_box.h"

/* A page with more is a map or a plot. Further lines are ignored, and the text stays whole. */
#define PDF_DRAWING_LINES_MAX 50000
#define PDF_DRAWING_DEPTH_MAX 32   /* of forms in one another */
#define PDF_DRAWING_MARKS_MAX 1000 /* squares, and slants */

/* A box that hides some letters of a text object: those in it, or those beyond a clip. */
struct pdf_mask {
    FPDF_PAGEOBJECT text;
    struct pdf_box line; /* the box of the text */
    struct pdf_box box;
    bool is_clip;
};

/* A subpath that is painted, or a picture. */
struct pdf_shape {
    struct pdf_box box;
    float straight;  /* the length of its level and upright segments */
    float slanted;   /* and of the others */
    unsigned slants; /* their number */
    bool has_curve;
    bool is_closed; /* It is filled, or ends where it begins. A filled line counts as open. */
    bool is_stroked;
};

struct pdf_drawing {
    struct buf shapes;   /* struct pdf_shape, in the order of drawing */
    struct buf lines;    /* thin boxes: straight strokes, and visible edges of filled rectangles */
    struct buf squares;  /* small stroked ones, which may be check boxes */
    struct buf slants;   /* the boxes of short slanted strokes, which may be ticks */
    struct buf pictures; /* their boxes; the strips of one picture are joined */
    struct buf hidden;   /* text objects, sorted by their address */
    struct buf masks;    /* struct pdf_mask, sorted in the same way */
};

/* Call it before FPDFText_LoadPage(): it mends text objects that PDFium would skip. *out ends with
 * pdf_drawing__release(), also after a failure. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_drawing__read(FPDF_PAGE page, struct pdf_box visible,
                                                  struct pdf_drawing *out);
void pdf_drawing__release(struct pdf_drawing *drawing);
void pdf_drawing__add_line(struct pdf_drawing *drawing, struct pdf_box line);
/* Text is hidden if it is off the page, clipped away, covered, not painted, or in the colour of its
 * background. Unpainted text on a picture is the recognised text of a scan, and is not hidden. */
bool pdf_drawing__hides(const struct pdf_drawing *drawing, FPDF_PAGEOBJECT text);
/* Returns the masks of a text object. */
const struct pdf_mask *pdf_drawing__masks(const struct pdf_drawing *drawing, FPDF_PAGEOBJECT text,
                                          size_t *len);

#endif
