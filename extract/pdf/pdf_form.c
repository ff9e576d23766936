#include "extract/pdf/pdf_form.h"

#include "base/scan.h"
#include "extract/letter.h"
#include "extract/pdf/pdf_word.h"

#define VALUE_BYTES_MAX (16u << 20)
#define LABEL_WORDS_MAX 5000 /* of a page, among which the label of a field is looked for */
#define SIZE_PT 10.0f
#define FIELD_VALUE (-1)
#define TYPED_TEXT (-2)

struct form_reader {
    FPDF_FORMHANDLE form;
    FPDF_ANNOTATION annotation;
    struct buf utf16;
    struct buf value;
};

/* `what` is FIELD_VALUE, TYPED_TEXT or the index of an option. */
static unsigned long get_text(const struct form_reader *r, int what, void *out, unsigned long size)
{
    return what == FIELD_VALUE  ? FPDFAnnot_GetFormFieldValue(r->form, r->annotation, out, size)
           : what == TYPED_TEXT ? FPDFAnnot_GetStringValue(r->annotation, "Contents", out, size)
                                : FPDFAnnot_GetOptionLabel(r->form, r->annotation, what, out, size);
}

static void append_text(struct form_reader *r, int what)
{
    const unsigned long len = get_text(r, what, NULL, 0);
    if (len > 2 && buf_reserve(&r->utf16, len) == SHOAL_OK) {
        (void)get_text(r, what, r->utf16.data, len);
        buf_append_str(&r->value, r->value.len > 0 ? ", " : "");
        letter__append_utf16(&r->value, slice_make(r->utf16.data, len));
    }
}

/* A box shows the appearance that its state names. One without a state shows its value. */
static bool is_ticked(const struct form_reader *r)
{
    static const char off[] = { 'O', 0, 'f', 0, 'f', 0, 0, 0 };
    char state[sizeof(off)] = { 0 };
    unsigned long len = FPDFAnnot_GetStringValue(r->annotation, "AS", state, sizeof(state));
    len = len > 2 ? len : get_text(r, FIELD_VALUE, state, sizeof(state));
    return len > 2 && memcmp(state, off, sizeof(off)) != 0;
}

static void read_field(struct form_reader *r)
{
    const int type = FPDFAnnot_GetFormFieldType(r->form, r->annotation);
    if (type == FPDF_FORMFIELD_CHECKBOX || type == FPDF_FORMFIELD_RADIOBUTTON) {
        buf_append_str(&r->value, is_ticked(r) ? "☒" : "☐");
        return;
    }
    const bool is_choice = type == FPDF_FORMFIELD_COMBOBOX || type == FPDF_FORMFIELD_LISTBOX;
    const int options = is_choice ? FPDFAnnot_GetOptionCount(r->form, r->annotation) : 0;
    for (int i = 0; i < options; i++) {
        if (FPDFAnnot_IsOptionSelected(r->form, r->annotation, i)) {
            append_text(r, i);
        }
    }
    const bool is_text = type == FPDF_FORMFIELD_TEXTFIELD &&
                         (FPDFAnnot_GetFormFieldFlags(r->form, r->annotation) &
                          FPDF_FORMFLAG_TEXT_PASSWORD) == 0;
    if (is_text || (is_choice && r->value.len == 0)) {
        append_text(r, FIELD_VALUE);
    }
}

/* Appends the word, on the baseline of the nearest text that stands beside its field. */
static enum shoal_err append_beside(struct buf *words, struct pdf_word word, struct pdf_box field)
{
    const struct pdf_word *list = (const void *)words->data;
    const float own = word.y;
    float nearest = INFINITY;
    for (size_t i = 0; i < words->len / sizeof(word) && i < LABEL_WORDS_MAX; i++) {
        const float distance = pdf_max(list[i].x0 - field.x1, field.x0 - list[i].x1);
        if (list[i].turn == word.turn && fabsf(list[i].y - own) < 0.6f * word.size &&
            distance < nearest) {
            nearest = distance;
            word.y = list[i].y;
            word.tag = list[i].tag;
        }
    }
    return buf_append(words, &word, sizeof(word));
}

static enum shoal_err add_word(struct form_reader *r, unsigned turn, struct arena *arena,
                               struct buf *words)
{
    FS_RECTF place;
    for (size_t i = 0; i < r->value.len; i++) {
        if ((unsigned char)r->value.data[i] < ' ') {
            r->value.data[i] = ' ';
        }
    }
    const struct slice value = line_trim(buf_slice(&r->value));
    if (value.len == 0 || !FPDFAnnot_GetRect(r->annotation, &place)) {
        return SHOAL_OK;
    }
    const struct pdf_box b = pdf_box__turn(pdf_box__of(place), 0, turn);
    if (!pdf_box__is_finite(b) || b.x1 - b.x0 < 1 || b.y1 - b.y0 < 1) {
        return SHOAL_OK; /* A field without an area is not shown. */
    }
    const float height = b.y1 - b.y0;
    const float size = pdf_min(SIZE_PT, height);
    const struct pdf_word word = {
        .text = slice_make(arena_strndup(arena, value.data, value.len), value.len),
        .letters = (uint32_t)value.len,
        .order = PDF_WORD_FILLED_IN,
        .turn = turn,
        .x0 = b.x0 + 0.5f,
        .x1 = pdf_min(b.x1 - 0.5f, b.x0 + 0.5f * size * (float)value.len),
        .y = height > 2.5f * size ? b.y0 + size : (b.y0 + b.y1) / 2 + 0.35f * size,
        .size = size,
    };
    return word.text.data == NULL ? SHOAL_ENOMEM : append_beside(words, word, b);
}

enum shoal_err pdf_form__read(FPDF_FORMHANDLE form, FPDF_PAGE page, unsigned turn,
                              struct arena *arena, struct buf *words)
{
    struct form_reader r = { .form = form };
    buf_init(&r.utf16, VALUE_BYTES_MAX);
    buf_init(&r.value, VALUE_BYTES_MAX);
    enum shoal_err rc = SHOAL_OK;
    const int len = FPDFPage_GetAnnotCount(page);
    for (int i = 0; i < len && rc == SHOAL_OK; i++) {
        r.annotation = FPDFPage_GetAnnot(page, i);
        const int type = FPDFAnnot_GetSubtype(r.annotation);
        const bool is_shown = (FPDFAnnot_GetFlags(r.annotation) &
                               (FPDF_ANNOT_FLAG_HIDDEN | FPDF_ANNOT_FLAG_NOVIEW)) == 0;
        buf_reset(&r.value);
        if (is_shown && type == FPDF_ANNOT_WIDGET && form != NULL) {
            read_field(&r);
        } else if (is_shown && type == FPDF_ANNOT_FREETEXT) {
            append_text(&r, TYPED_TEXT);
        }
        rc = r.utf16.failed != SHOAL_OK   ? r.utf16.failed
             : r.value.failed != SHOAL_OK ? r.value.failed
                                          : add_word(&r, turn, arena, words);
        FPDFPage_CloseAnnot(r.annotation);
    }
    buf_release(&r.utf16);
    buf_release(&r.value);
    return rc;
}

/* --- boxes that the page draws ---------------------------------------------------------------- */

static bool has_tick(const struct pdf_drawing *drawing, struct pdf_box square)
{
    const struct pdf_box *slants = (const void *)drawing->slants.data;
    size_t strokes = 0;
    for (size_t i = 0; i < drawing->slants.len / sizeof(*slants); i++) {
        const struct pdf_box b = slants[i];
        strokes += pdf_box__has(square, (b.x0 + b.x1) / 2, (b.y0 + b.y1) / 2);
    }
    return strokes >= 2;
}

enum shoal_err pdf_form__read_drawn(const struct pdf_drawing *drawing, unsigned turn,
                                    struct buf *words)
{
    const struct pdf_box *squares = (const void *)drawing->squares.data;
    const size_t len = drawing->squares.len / sizeof(*squares);
    size_t first_ticked = 0;
    while (first_ticked < len && !has_tick(drawing, squares[first_ticked])) {
        first_ticked++;
    }
    for (size_t i = 0; i < len && first_ticked < len; i++) {
        const struct pdf_box b = pdf_box__turn(squares[i], 0, turn);
        const struct pdf_word word = {
            .text = slice_from_str(has_tick(drawing, squares[i]) ? "☒" : "☐"),
            .letters = 1,
            .order = PDF_WORD_FILLED_IN,
            .turn = turn,
            .x0 = b.x0,
            .x1 = b.x1,
            .y = b.y1 - 0.1f * (b.y1 - b.y0),
            .size = pdf_min(b.y1 - b.y0, SIZE_PT),
        };
        (void)append_beside(words, word, b);
    }
    return words->failed;
}
