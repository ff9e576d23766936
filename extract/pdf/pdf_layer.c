/* Marked content and forms can lie in a layer. A page with neither is not rendered. PDFium ignores
 * the layer of an annotation. */
#include "extract/pdf/pdf_layer.h"

#include "base/buf.h"
#include "base/scope.h"
#include "extract/pdf/pdf_drawing.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define SIDE_PIXELS 1024 /* of the page */
#define CELL_PIXELS 4    /* of the square that stands for a mark */
#define CELLS (SIDE_PIXELS / CELL_PIXELS)
#define BYTES_MAX (256u << 20)

struct layer_mark {
    FPDF_PAGEOBJECTMARK handle;
    bool is_off;
};

struct layer_walk {
    FPDF_PAGE page;
    int len;            /* of the page's own objects */
    struct buf marks;   /* struct layer_mark, sorted once all are found */
    struct buf off;     /* objects that marks switch off */
    FPDF_BITMAP bitmap; /* of the last rendering; may be NULL */
    bool has_forms;
    bool has_text;
    bool is_out_of_memory;
};

/* --- objects ---------------------------------------------------------------------------------- */

/* NULL stands for the page. */
static int count_in(const struct layer_walk *w, FPDF_PAGEOBJECT form, unsigned depth)
{
    if (form == NULL) {
        return w->len;
    }
    const bool is_form = FPDFPageObj_GetType(form) == FPDF_PAGEOBJ_FORM;
    return is_form && depth <= PDF_DRAWING_DEPTH_MAX ? FPDFFormObj_CountObjects(form) : 0;
}

static FPDF_PAGEOBJECT object_in(const struct layer_walk *w, FPDF_PAGEOBJECT form, int index)
{
    return form == NULL ? FPDFPage_GetObject(w->page, index)
                        : FPDFFormObj_GetObject(form, (unsigned long)index);
}

typedef void object_visitor(struct layer_walk *w, FPDF_PAGEOBJECT object, void *arg);

static void visit(struct layer_walk *w, FPDF_PAGEOBJECT form, unsigned depth, object_visitor *see,
                  void *arg)
{
    const int len = count_in(w, form, depth);
    for (int i = 0; i < len; i++) {
        FPDF_PAGEOBJECT object = object_in(w, form, i);
        see(w, object, arg);
        visit(w, object, depth + 1, see, arg);
    }
}

static void activate_all(const struct layer_walk *w, FPDF_PAGEOBJECT form, bool is_active)
{
    for (int i = count_in(w, form, 0); i-- > 0;) {
        (void)FPDFPageObj_SetIsActive(object_in(w, form, i), is_active);
    }
}

static void switch_off(struct layer_walk *w, FPDF_PAGEOBJECT object, void *)
{
    w->has_text |= FPDFPageObj_GetType(object) == FPDF_PAGEOBJ_TEXT;
    buf_append(&w->off, (const void *)&object, sizeof(FPDF_PAGEOBJECT));
}

/* --- rendering -------------------------------------------------------------------------------- */

struct pixel_box {
    int x;
    int y;
    int width;
    int height;
};

static struct pixel_box pixels_of(const struct layer_walk *w, FS_RECTF r)
{
    int x[2] = { 0 };
    int y[2] = { 0 };
    (void)FPDF_PageToDevice(w->page, 0, 0, SIDE_PIXELS, SIDE_PIXELS, 0, r.left, r.top, x, y);
    (void)FPDF_PageToDevice(w->page, 0, 0, SIDE_PIXELS, SIDE_PIXELS, 0, r.right, r.bottom, x + 1,
                            y + 1);
    const struct pdf_box b = pdf_box__of(
        (FS_RECTF){ (float)x[0], -(float)y[0], (float)x[1], -(float)y[1] });
    const float left = pdf_min(pdf_max(b.x0 - 1, 0), SIDE_PIXELS - 1);
    const float top = pdf_min(pdf_max(b.y0 - 1, 0), SIDE_PIXELS - 1);
    return (struct pixel_box){ (int)left, (int)top,
                               (int)pdf_max(pdf_min(b.x1 + 1, SIDE_PIXELS) - left, 1),
                               (int)pdf_max(pdf_min(b.y1 + 1, SIDE_PIXELS) - top, 1) };
}

/* The ground is transparent, so that white is paint too. */
static bool render(struct layer_walk *w, struct pixel_box box)
{
    FPDFBitmap_Destroy(w->bitmap);
    w->bitmap = FPDFBitmap_CreateEx(box.width, box.height, FPDFBitmap_BGRA, NULL, 0);
    w->is_out_of_memory |= w->bitmap == NULL;
    if (w->bitmap != NULL) {
        (void)FPDFBitmap_FillRect(w->bitmap, 0, 0, box.width, box.height, 0);
        FPDF_RenderPageBitmap(w->bitmap, w->page, -box.x, -box.y, SIDE_PIXELS, SIDE_PIXELS, 0, 0);
    }
    return w->bitmap != NULL;
}

static bool is_painted(const struct layer_walk *w, struct pixel_box box)
{
    const uint8_t *pixels = FPDFBitmap_GetBuffer(w->bitmap);
    const size_t stride = (size_t)FPDFBitmap_GetStride(w->bitmap);
    for (int y = box.y; y < box.y + box.height; y++) {
        for (int x = box.x; x < box.x + box.width; x++) {
            if (pixels[(size_t)y * stride + 4 * (size_t)x + 3] != 0) {
                return true;
            }
        }
    }
    return false;
}

static bool paints(struct layer_walk *w, FS_RECTF bounds)
{
    const struct pixel_box box = pixels_of(w, bounds);
    return !render(w, box) ||
           is_painted(w, (struct pixel_box){ .width = box.width, .height = box.height });
}

/* --- marked content --------------------------------------------------------------------------- */

static int compare_marks(const void *a, const void *b)
{
    const uintptr_t p = (uintptr_t)((const struct layer_mark *)a)->handle;
    const uintptr_t q = (uintptr_t)((const struct layer_mark *)b)->handle;
    return (p > q) - (p < q);
}

static void note_marks(struct layer_walk *w, FPDF_PAGEOBJECT object, void *)
{
    static const char layer[] = { 'O', 0, 'C', 0, 0, 0 };
    w->has_forms |= FPDFPageObj_GetType(object) == FPDF_PAGEOBJ_FORM;
    for (int i = FPDFPageObj_CountMarks(object); i-- > 0;) {
        const struct layer_mark mark = { .handle = FPDFPageObj_GetMark(object, (unsigned long)i) };
        char name[sizeof(layer)] = "";
        unsigned long len = 0;
        if (FPDFPageObjMark_GetName(mark.handle, name, sizeof(name), &len) &&
            memcmp(name, layer, sizeof(layer)) == 0) {
            buf_append(&w->marks, &mark, sizeof(mark));
        }
    }
}

static void obey_marks(struct layer_walk *w, FPDF_PAGEOBJECT object, void *)
{
    for (int i = FPDFPageObj_CountMarks(object); i-- > 0;) {
        const struct layer_mark wanted = { .handle = FPDFPageObj_GetMark(object,
                                                                         (unsigned long)i) };
        const struct layer_mark *mark = bsearch(
            &wanted, w->marks.data, w->marks.len / sizeof(wanted), sizeof(wanted), compare_marks);
        if (mark != NULL && mark->is_off) {
            switch_off(w, object, NULL);
            visit(w, object, 1, switch_off, NULL);
            return;
        }
    }
}

static struct pixel_box cell_of(size_t number)
{
    return (struct pixel_box){ (int)(number % CELLS) * CELL_PIXELS + 1,
                               (int)(number / CELLS) * CELL_PIXELS + 1, CELL_PIXELS - 2,
                               CELL_PIXELS - 2 };
}

static void add_square(struct layer_walk *w, struct pixel_box cell, FPDF_PAGEOBJECTMARK mark)
{
    double x[2] = { 0 };
    double y[2] = { 0 };
    for (int i = 0; i < 2; i++) {
        (void)FPDF_DeviceToPage(w->page, 0, 0, SIDE_PIXELS, SIDE_PIXELS, 0, cell.x + i * cell.width,
                                cell.y + i * cell.height, x + i, y + i);
    }
    FPDF_PAGEOBJECT square = FPDFPageObj_CreateNewRect((float)x[0], (float)y[0],
                                                       (float)(x[1] - x[0]), (float)(y[1] - y[0]));
    (void)FPDFPageObj_SetFillColor(square, 0, 0, 0, UINT8_MAX);
    (void)FPDFPath_SetDrawMode(square, FPDF_FILLMODE_WINDING, 0);
    (void)FPDFPageObj_AddExistingMark(square, mark);
    FPDFPage_InsertObject(w->page, square);
}

/* Each mark gets a square, so that one rendering tries them all. The page keeps the squares, but
 * they end inactive. */
static void try_marks(struct layer_walk *w)
{
    struct layer_mark *marks = (void *)w->marks.data;
    size_t len = 1;
    qsort(marks, w->marks.len / sizeof(*marks), sizeof(*marks), compare_marks);
    for (size_t i = 1; i < w->marks.len / sizeof(*marks); i++) {
        if (marks[i].handle != marks[len - 1].handle) {
            marks[len++] = marks[i];
        }
    }
    w->marks.len = len * sizeof(*marks);
    for (size_t first = 0, count = 0; first < len; first += count) {
        const int before = FPDFPage_CountObjects(w->page);
        for (count = 0; first + count < len && count < (size_t)CELLS * CELLS; count++) {
            add_square(w, cell_of(count), marks[first + count].handle);
        }
        const struct pixel_box rows = { 0, 0, SIDE_PIXELS, cell_of(count - 1).y + CELL_PIXELS };
        const bool is_rendered = render(w, rows);
        for (size_t i = 0; i < count; i++) {
            marks[first + i].is_off = is_rendered && !is_painted(w, cell_of(i));
            (void)FPDFPageObj_SetIsActive(FPDFPage_GetObject(w->page, before + (int)i), false);
        }
    }
    visit(w, NULL, 0, obey_marks, NULL);
}

/* --- forms ------------------------------------------------------------------------------------ */

/* A form is a stream, and the dictionary of a stream is never compressed or encrypted. */
static bool may_have_forms(struct pdf_layers *layers)
{
    for (struct slice *rest = &layers->file; rest->len > 0 && !layers->has_forms;) {
        const char *key = memmem(rest->data, rest->len - 1, "/OC", 3);
        const size_t behind = key == NULL ? rest->len : (size_t)(key - rest->data) + 3;
        layers->has_forms = key != NULL && (key[3] == '<' || (unsigned char)key[3] <= ' ');
        *rest = slice_make(rest->data + behind, rest->len - behind);
    }
    return layers->has_forms;
}

/* The recognised text of a scan is not painted, but it lies in a layer like any other. */
static void paint_text(struct layer_walk *, FPDF_PAGEOBJECT object, void *unpainted)
{
    if (FPDFTextObj_GetTextRenderMode(object) == FPDF_TEXTRENDERMODE_INVISIBLE) {
        (void)FPDFTextObj_SetTextRenderMode(object, FPDF_TEXTRENDERMODE_FILL);
        buf_append(unpainted, (const void *)&object, sizeof(FPDF_PAGEOBJECT));
    }
}

/* Blanks paint nothing, and neither do the letters of a font that is missing or has no shapes. */
static void note_ink(struct layer_walk *, FPDF_PAGEOBJECT object, void *has_ink)
{
    FS_RECTF r = { 0, 0, 0, 0 };
    const int type = FPDFPageObj_GetType(object);
    (void)FPDFPageObj_GetBounds(object, &r.left, &r.bottom, &r.right, &r.top);
    *(bool *)has_ink |= type != FPDF_PAGEOBJ_FORM && r.right > r.left && r.top > r.bottom &&
                        FPDFTextObj_GetTextRenderMode(object) != FPDF_TEXTRENDERMODE_INVISIBLE;
}

/* Renders each form in `outer` alone. The objects in `outer` are inactive, before and after.
 * `bounds` are those of the outermost form. */
static void try_forms(struct layer_walk *w, FPDF_PAGEOBJECT outer, FS_RECTF bounds, unsigned depth)
{
    const int len = count_in(w, outer, depth);
    for (int i = 0; i < len; i++) {
        FPDF_PAGEOBJECT form = object_in(w, outer, i);
        bool has_ink = false;
        visit(w, form, depth + 1, note_ink, &has_ink);
        if (!has_ink) {
            continue;
        }
        if (outer == NULL) {
            (void)FPDFPageObj_GetBounds(form, &bounds.left, &bounds.bottom, &bounds.right,
                                        &bounds.top);
        }
        (void)FPDFPageObj_SetIsActive(form, true);
        if (paints(w, bounds)) {
            activate_all(w, form, false);
            try_forms(w, form, bounds, depth + 1);
            activate_all(w, form, true);
        } else {
            switch_off(w, form, NULL);
            visit(w, form, depth + 1, switch_off, NULL);
        }
        (void)FPDFPageObj_SetIsActive(form, false);
    }
}

/* --- the page --------------------------------------------------------------------------------- */

static void release_walk(struct layer_walk *w)
{
    buf_release(&w->marks);
    buf_release(&w->off);
    FPDFBitmap_Destroy(w->bitmap);
}

SCOPE_VALUE(struct layer_walk, release_walk);

enum shoal_err pdf_layers__apply(struct pdf_layers *layers, FPDF_PAGE page, bool *has_text)
{
    SCOPED(release_walk)
    struct layer_walk w = { .page = page,
                            .len = FPDFPage_CountObjects(page),
                            .marks = buf_make(BYTES_MAX),
                            .off = buf_make(BYTES_MAX) };
    SCOPED(buf_release) struct buf unpainted = buf_make(BYTES_MAX);
    *has_text = false;
    visit(&w, NULL, 0, note_marks, NULL);
    const bool tries_forms = w.has_forms && may_have_forms(layers);
    if (w.marks.len == 0 && !tries_forms) {
        return w.marks.failed;
    }
    activate_all(&w, NULL, false);
    if (w.marks.len > 0) {
        try_marks(&w);
    }
    if (tries_forms) {
        visit(&w, NULL, 0, paint_text, &unpainted);
        try_forms(&w, NULL, (FS_RECTF){ 0, 0, 0, 0 }, 0);
    }
    activate_all(&w, NULL, true);
    const FPDF_PAGEOBJECT *objects = (const void *)unpainted.data;
    for (size_t i = 0; i < unpainted.len / sizeof(FPDF_PAGEOBJECT); i++) {
        (void)FPDFTextObj_SetTextRenderMode(objects[i], FPDF_TEXTRENDERMODE_INVISIBLE);
    }
    objects = (const void *)w.off.data;
    for (size_t i = 0; i < w.off.len / sizeof(FPDF_PAGEOBJECT); i++) {
        (void)FPDFPageObj_SetIsActive(objects[i], false);
    }
    *has_text = w.has_text;
    const bool is_whole = !w.is_out_of_memory && w.marks.failed == SHOAL_OK &&
                          w.off.failed == SHOAL_OK && unpainted.failed == SHOAL_OK;
    return is_whole ? SHOAL_OK : SHOAL_ENOMEM;
}
