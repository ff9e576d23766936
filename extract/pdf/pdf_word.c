#include "extract/pdf/pdf_word.h"

#include "extract/letter.h"
#include "extract/pdf/pdf_accent.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#define BOLD_WEIGHT 600

struct letter {
    uint32_t unicode;
    unsigned turn;
    float x0;
    float x1;
    float y;
    float size;
    bool is_picture;
};

struct pdf_words {
    FPDF_TEXTPAGE pdfium;
    struct pdf_words_of_page *out;
    size_t text_len;
    bool in_word;
    uint32_t accent; /* the last letter, if it may be one */
};

/* --- letters ---------------------------------------------------------------------------------- */

/* A place on the page as it is when the text is turned upright. */
static void turn_place(unsigned turn, float x, float y, float *x_out, float *y_out)
{
    switch (turn) {
    case 0: *x_out = x, *y_out = -y; break;
    case 1: *x_out = y, *y_out = x; break;
    case 2: *x_out = -x, *y_out = y; break;
    default: *x_out = -y, *y_out = -x; break;
    }
}

/* False for text that is askew. A scanned page may be so by a few degrees. */
static bool find_turn(const FS_MATRIX *m, unsigned *out)
{
    if (fabsf(m->b) < 0.1f * fabsf(m->a)) {
        *out = m->a > 0 ? 0 : 2;
        return true;
    }
    *out = m->b > 0 ? 1 : 3;
    return fabsf(m->a) < 0.1f * fabsf(m->b);
}

static bool read_letter(const struct pdf_words *r, int index, uint32_t unicode, struct letter *out)
{
    FS_RECTF box;
    FS_MATRIX matrix;
    double x;
    double y;
    if (!FPDFText_GetLooseCharBox(r->pdfium, index, &box) ||
        !FPDFText_GetMatrix(r->pdfium, index, &matrix) ||
        !FPDFText_GetCharOrigin(r->pdfium, index, &x, &y) || !find_turn(&matrix, &out->turn)) {
        return false;
    }
    float scale = hypotf(matrix.c, matrix.d);
    float x0;
    float x1;
    float y0;
    float y1;
    float unused;
    out->unicode = unicode;
    out->size = (float)FPDFText_GetFontSize(r->pdfium, index) * scale;
    turn_place(out->turn, box.left, box.bottom, &x0, &y0);
    turn_place(out->turn, box.right, box.top, &x1, &y1);
    out->is_picture = 2 * out->size < fabsf(y1 - y0);
    if (out->is_picture) { /* brackets are higher than letters */
        bool is_bracket = unicode < 0x80 && strchr("()[]{}|/", (char)unicode) != NULL;
        out->size = fabsf(y1 - y0) * (is_bracket ? 0.75f : 1);
    }
    out->x0 = fminf(x0, x1);
    out->x1 = fmaxf(x0, x1);
    turn_place(out->turn, (float)x, (float)y, &unused, &out->y);
    return out->size > 0 && isfinite(out->size) && isfinite(out->x0) && isfinite(out->x1) &&
           isfinite(out->y);
}

/* What symbol fonts and typesetters put in place of ordinary characters. 0: nothing to read. */
static uint32_t plain_letter(uint32_t unicode)
{
    switch (unicode) {
    case 0x02: return LETTER_SOFT_HYPHEN; /* PDFium's sign for a hyphen at the end of a line */
    case 0x2010:                          /* fall through */
    case 0x2011: return '-';
    case 0x88:   /* of TeX's symbols */
    case 0xF0B7: /* fall through */
    case 0xF0A7: /* fall through */
    case 0xF0A8: /* fall through */
    case 0xF0D8: /* fall through */
    case 0xF0FC: return LETTER_BULLET;
    default: break;
    }
    bool is_private = (unicode >= 0xE000 && unicode < 0xF900) || unicode >= 0xF0000;
    bool is_control = unicode >= 0x7F && unicode < 0xA0;
    return is_private || is_control || unicode == LETTER_UNKNOWN || unicode == 0xFFFE ? 0 : unicode;
}

/* --- words ------------------------------------------------------------------------------------ */

void pdf_word__vote(struct pdf_vote *v, struct pdf_vote more)
{
    bool is_same = fabsf(v->value - more.value) < 0.01f;
    if (is_same || v->count < more.count) {
        v->count = is_same ? v->count + more.count : more.count - v->count;
        v->value = more.value;
    } else {
        v->count -= more.count;
    }
}

static bool is_bold(const struct pdf_words *r, int index)
{
    static const char *const names[] = { "bold", "black", "heavy", "cmbx" };
    char name[128] = "";
    int flags = 0;
    if (FPDFText_GetFontWeight(r->pdfium, index) >= BOLD_WEIGHT) {
        return true;
    }
    (void)FPDFText_GetFontInfo(r->pdfium, index, name, sizeof(name) - 1, &flags);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcasestr(name, names[i]) != NULL) {
            return true;
        }
    }
    return false;
}

float pdf_word__gap(bool is_right_to_left, float x0, float x1, float next_x0, float next_x1)
{
    return is_right_to_left ? x0 - next_x1 : next_x0 - x1;
}

static bool belongs_to_word(const struct pdf_word *w, const struct letter *l)
{
    float size = fmaxf(w->size, l->size);
    float gap = pdf_word__gap(w->is_right_to_left, w->x0, w->x1, l->x0, l->x1);
    return w->turn == l->turn && fabsf(w->y - l->y) < PDF_SAME_LINE * size &&
           gap < PDF_WORD_GAP * size && gap > -size;
}

static void end_word(struct pdf_words *r)
{
    if (r->in_word) {
        r->out->words[r->out->len++].end = r->text_len;
        r->out->text[r->text_len++] = ' ';
        r->in_word = false;
    }
}

/* An exponent or the number of a footnote: "10" and a raised "2" are not 102. */
static bool is_raised(const struct pdf_word *w, const struct letter *l)
{
    return l->size < 0.85f * w->size && w->y - l->y > 0.15f * w->size;
}

static void begin_word(struct pdf_words *r, const struct letter *l, int index)
{
    assert(!r->in_word);
    const struct pdf_word *before = r->out->len > 0 ? &r->out->words[r->out->len - 1] : NULL;
    r->out->words[r->out->len] = (struct pdf_word){
        .begin = r->text_len,
        .turn = l->turn,
        .x0 = l->x0,
        .x1 = l->x1,
        .y = l->y,
        .size = l->size,
        .is_bold = is_bold(r, index),
        .is_picture = l->is_picture,
        .is_raised = before != NULL && before->turn == l->turn && is_raised(before, l) &&
                     before->y - l->y < PDF_SAME_LINE * before->size &&
                     l->x0 - before->x1 < PDF_PIECE_GAP * before->size,
        .is_right_to_left = letter__is_right_to_left(l->unicode),
    };
    r->in_word = true;
}

static void add_letter(struct pdf_words *r, const struct letter *l)
{
    assert(r->in_word);
    static const char *const joined[] = { "ff", "fi", "fl", "ffi", "ffl", "st", "st" };
    static const uint32_t raised[] = { 0x2070, 0xB9,   0xB2,   0xB3,   0x2074,
                                       0x2075, 0x2076, 0x2077, 0x2078, 0x2079 };
    struct pdf_word *w = &r->out->words[r->out->len];
    uint32_t unicode = l->unicode;
    if (letter__is_digit(unicode) && (w->is_raised || is_raised(w, l))) {
        unicode = raised[unicode - '0'];
    }
    uint32_t joined_accent = l->x0 < w->x1 ? pdf_accent__join(r->accent, unicode) : 0;
    if (joined_accent != 0 && w->letters > 0) {
        char accent[LETTER_BYTES_MAX];
        r->text_len -= letter__put(accent, r->accent);
        unicode = joined_accent;
    }
    r->accent = unicode;
    if (unicode >= 0xFB00 && unicode <= 0xFB06) {
        const char *letters = joined[unicode - 0xFB00];
        memcpy(r->out->text + r->text_len, letters, strlen(letters));
        r->text_len += strlen(letters);
    } else {
        r->text_len += letter__put(r->out->text + r->text_len, unicode);
    }
    pdf_word__vote(&w->advance, (struct pdf_vote){ (l->x1 - l->x0) / l->size, 1 });
    w->x0 = fminf(w->x0, l->x0);
    w->x1 = fmaxf(w->x1, l->x1);
    w->letters++;
    if (l->size > w->size) { /* it began with a raised letter */
        w->size = l->size;
        w->y = l->y;
    }
}

static void read_words(struct pdf_words *r, int letters)
{
    for (int i = 0; i < letters; i++) {
        struct letter letter;
        uint32_t unicode = FPDFText_GetUnicode(r->pdfium, i);
        bool is_doubtful = FPDFText_HasUnicodeMapError(r->pdfium, i) == 1;
        if (is_doubtful && unicode >= 0x0B && unicode <= 0x0F) {
            unicode += 0xFB00 - 0x0B; /* where TeX's own fonts have "ff", "fi" and so on */
        }
        if (unicode == ' ' || unicode == 0xA0 || unicode == '\r' || unicode == '\n' ||
            unicode == '\t' || (unicode >= 0x2000 && unicode < 0x200C) || unicode == 0x3000) {
            end_word(r);
            continue;
        }
        r->out->letters++;
        unicode = plain_letter(unicode);
        if (unicode < ' ') {
            r->out->unreadable++;
            continue;
        }
        r->out->doubtful += is_doubtful;
        if (!read_letter(r, i, unicode, &letter)) {
            continue;
        }
        if (r->in_word && !belongs_to_word(&r->out->words[r->out->len], &letter)) {
            end_word(r);
        }
        if (!r->in_word) {
            begin_word(r, &letter, i);
        }
        add_letter(r, &letter);
        if (unicode == LETTER_SOFT_HYPHEN) {
            end_word(r); /* the next letter stands on the next line */
        }
    }
    end_word(r);
}

/* --- all -------------------------------------------------------------------------------------- */

enum shoal_err pdf_word__read(FPDF_TEXTPAGE pdfium, int letters, struct arena *arena,
                              struct pdf_words_of_page *out)
{
    struct pdf_words r = { .pdfium = pdfium, .out = out };
    *out = (struct pdf_words_of_page){ .len = 0 };
    /* Each letter may be a word, which has a blank behind it. */
    out->text = arena_alloc(arena, (size_t)letters * (LETTER_BYTES_MAX + 1));
    out->words = arena_array(arena, (size_t)letters, sizeof(*out->words));
    if (out->text == NULL || out->words == NULL) {
        return SHOAL_ENOMEM;
    }
    read_words(&r, letters);
    assert(out->len <= (size_t)letters && r.text_len <= (size_t)letters * (LETTER_BYTES_MAX + 1));
    return SHOAL_OK;
}
