#include "extract/pdf/pdf_glyph.h"

#include "base/hash.h"
#include "base/mem.h"
#include "extract/letter.h"
#include "extract/office/run.h"
#include "extract/pdf/pdf_script.h"

#include <string.h>

#define BOLD_WEIGHT 600
#define FONT_NAME_BYTES 128
#define LOOK_BACK 200    /* glyphs of a line */
#define COVERED 0.8f     /* of the height of its line hides a letter */
#define TOUCH 0.08f      /* sizes between two letters, at most */
#define SPACING_MAX 0.3f /* sizes between the letters of a word */
#define SPACED_LETTERS_MIN 5
#define ASKEW PDF_TURNS
#define ASKEW_BYTES_MAX (16u << 20)

/* What the glyphs of one text object share. */
struct text_object {
    FPDF_PAGEOBJECT handle;
    unsigned symbol_font; /* see run__font() */
    bool has_dingbats;
    unsigned turn;
    float size;
    uint32_t font;
    struct pdf_tag tag;
    bool is_bold;
    bool is_hidden;
    const struct pdf_mask *masks;
    size_t masks_len;
};

struct glyph_reader {
    FPDF_TEXTPAGE text;
    const struct pdf_drawing *drawing;
    const struct pdf_tags *tags;
    struct pdf_glyphs *out;
    struct text_object object;
    bool is_new_object;
    bool follows_blank;
    bool has_typed_blank; /* among the blanks since the last glyph */
};

/* A scanned page may be askew by a few degrees. */
static unsigned find_turn(float a, float b)
{
    if (fabsf(b) < 0.1f * fabsf(a)) {
        return a > 0 ? 0 : 2;
    }
    return fabsf(a) >= 0.1f * fabsf(b) ? ASKEW : b > 0 ? 1 : 3;
}

static bool has_bold_name(const char *font)
{
    static const char *const names[] = { "bold", "black", "heavy", "cmbx" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcasestr(font, names[i]) != NULL) {
            return true;
        }
    }
    return false;
}

/* A file writes "ABCDEF+Wingdings2-Regular" for "Wingdings 2". */
static unsigned symbol_font(const char *name)
{
    static const char *const fonts[][2] = {
        { "Wingdings2", "Wingdings 2" }, { "Wingdings 2", "Wingdings 2" },
        { "Wingdings3", "Wingdings 3" }, { "Wingdings 3", "Wingdings 3" },
        { "Wingdings", "Wingdings" },    { "Webdings", "Webdings" },
        { "Symbol", "Symbol" },
    };
    for (size_t i = 0; i < sizeof(fonts) / sizeof(fonts[0]); i++) {
        if (strncmp(name, fonts[i][0], strlen(fonts[i][0])) == 0) {
            return run__font(slice_from_str(fonts[i][1]));
        }
    }
    return 0;
}

static void enter_object(struct glyph_reader *r, int index)
{
    FPDF_PAGEOBJECT handle = FPDFText_GetTextObject(r->text, index);
    struct text_object *o = &r->object;
    if (handle == o->handle) {
        return;
    }
    FS_MATRIX m = { 1, 0, 0, 1, 0, 0 };
    char font[FONT_NAME_BYTES] = "";
    int flags = 0;
    const float size = (float)FPDFText_GetFontSize(r->text, index);
    (void)FPDFText_GetMatrix(r->text, index, &m);
    (void)FPDFText_GetFontInfo(r->text, index, font, sizeof(font), &flags);
    o->handle = handle;
    const char *name = strchr(font, '+') == NULL ? font : strchr(font, '+') + 1;
    o->font = (uint32_t)hash64(name, strlen(name));
    o->symbol_font = symbol_font(name);
    o->has_dingbats = strstr(font, "dings") != NULL;
    o->turn = size < 0 ? find_turn(-m.a, -m.b) : find_turn(m.a, m.b);
    o->size = fabsf(size) * hypotf(m.c, m.d);
    o->tag = pdf_tags__of(r->tags, handle);
    o->is_bold = FPDFText_GetFontWeight(r->text, index) >= BOLD_WEIGHT || has_bold_name(font);
    o->is_hidden = pdf_drawing__hides(r->drawing, handle);
    o->masks = pdf_drawing__masks(r->drawing, handle, &o->masks_len);
    r->is_new_object = true;
}

static bool is_blank(uint32_t c)
{
    return c == ' ' || c == 0xA0 || c == '\r' || c == '\n' || c == '\t' ||
           (c >= 0x2000 && c < 0x200C) || c == 0x202F || c == 0x3000 || c == 0xF020;
}

/* Returns what symbol fonts and typesetters mean by a character, or 0 if nobody can tell. */
static uint32_t plain_letter(uint32_t c, const struct text_object *o)
{
    /* PDFium knows the names of Symbol's signs, but gives those of Wingdings as letters. */
    if (o->symbol_font != 0 && (c >> 8 == 0xF0 || (o->has_dingbats && c > ' ' && c <= 0xFF))) {
        const bool is_glyph_number = c >= 0x7F && c < 0xA0;
        return is_glyph_number ? LETTER_BULLET : run__sign(o->symbol_font, c);
    }
    switch (c) {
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
    const bool is_private = (c >= 0xE000 && c < 0xF900) || c >= 0xF0000;
    const bool is_control = c < ' ' || (c >= 0x7F && c < 0xA0);
    return is_private || is_control || c == LETTER_UNKNOWN || c == 0xFFFE
               ? 0
               : pdf_script__ideograph(c);
}

/* Printer drivers draw a letter again for each stripe of the page that it reaches into, and some
 * draw the "." of "1.9" after both digits. */
static void insert(struct pdf_glyphs *out, struct pdf_glyph g)
{
    struct pdf_glyph *end = out->list + out->len;
    const float near = 0.1f * g.size;
    for (struct pdf_glyph *p = end; p > out->list && end - p < LOOK_BACK; p--) {
        const struct pdf_glyph *left = p - 1;
        if (left->turn != g.turn || fabsf(left->y - g.y) > near) {
            break;
        }
        const bool is_ligature = left->order + 1 == g.order && !g.begins_object;
        if (left->unicode == g.unicode && fabsf(left->x0 - g.x0) < near && !is_ligature) {
            return;
        }
        if (left->x1 > g.x0 + near) {
            continue;
        }
        if (p == end || g.x1 > p->x0 + near || p->x0 - left->x1 > g.size) {
            break;
        }
        memmove(p + 1, p, (size_t)(end - p) * sizeof(*p));
        g.follows_blank = g.x0 - left->x1 > 1.5f * near;
        p[1].follows_blank = p[1].x0 - g.x1 > 1.5f * near;
        *p = g;
        out->len++;
        return;
    }
    out->list[out->len++] = g;
}

static void add_glyph(struct glyph_reader *r, int index, uint32_t unicode)
{
    const struct text_object *o = &r->object;
    FS_RECTF loose;
    double x;
    double y;
    if (!FPDFText_GetLooseCharBox(r->text, index, &loose) ||
        !FPDFText_GetCharOrigin(r->text, index, &x, &y)) {
        return;
    }
    const FS_RECTF origin = { (float)x, (float)y, (float)x, (float)y };
    const struct pdf_box box = pdf_box__turn(pdf_box__of(loose), 0, o->turn);
    struct pdf_glyph g = { .unicode = unicode,
                           .order = (uint32_t)index,
                           .turn = o->turn,
                           .x0 = box.x0,
                           .x1 = box.x1,
                           .y = pdf_box__turn(pdf_box__of(origin), 0, o->turn).y0,
                           .size = o->size,
                           .font = o->font,
                           .tag = o->tag,
                           .follows_blank = r->follows_blank,
                           .is_blank_guessed = r->follows_blank && !r->has_typed_blank,
                           .begins_object = r->is_new_object,
                           .is_bold = o->is_bold,
                           .is_picture = 2 * o->size < box.y1 - box.y0 };
    if (g.is_picture) { /* Brackets are higher than letters. */
        const bool is_bracket = unicode < 0x80 && strchr("()[]{}|/", (char)unicode) != NULL;
        g.size = (box.y1 - box.y0) * (is_bracket ? 0.75f : 1);
    }
    if (g.size > 0 && isfinite(g.size) && pdf_box__is_finite(box) && isfinite(g.y)) {
        insert(r->out, g);
        r->follows_blank = false;
        r->has_typed_blank = false;
        r->is_new_object = false;
    }
}

static void add_askew(struct glyph_reader *r, uint32_t unicode)
{
    char bytes[LETTER_BYTES_MAX];
    if (r->follows_blank && r->out->askew.len > 0) {
        buf_append_char(&r->out->askew, ' ');
    }
    buf_append(&r->out->askew, bytes, letter__put(bytes, unicode));
    r->follows_blank = false;
}

/* Masks cut a line only along its direction: printer drivers draw it in stripes, each with a part
 * of its height. A word that has begun is read to its end beyond a clip, since a cut number would
 * be wrong. */
static bool is_masked(const struct glyph_reader *r, int index)
{
    const struct text_object *o = &r->object;
    FS_RECTF loose;
    if (o->masks_len == 0 || o->turn == ASKEW ||
        !FPDFText_GetLooseCharBox(r->text, index, &loose)) {
        return false;
    }
    const struct pdf_box b = pdf_box__turn(pdf_box__of(loose), 0, o->turn);
    const float margin = (1 - COVERED) * (b.x1 - b.x0);
    for (const struct pdf_mask *m = o->masks; m < o->masks + o->masks_len; m++) {
        const struct pdf_box mask = pdf_box__turn(m->box, 0, o->turn);
        const struct pdf_box line = pdf_box__turn(m->line, 0, o->turn);
        const float height = pdf_min(mask.y1, line.y1) - pdf_max(mask.y0, line.y0);
        if (m->is_clip
                ? (r->follows_blank || r->is_new_object) && (b.x1 < mask.x0 || b.x0 > mask.x1)
                : mask.x0 <= b.x0 + margin && b.x1 - margin <= mask.x1 &&
                      height >= COVERED * (line.y1 - line.y0)) {
            return true;
        }
    }
    return false;
}

static void read_character(struct glyph_reader *r, int index, uint32_t unicode)
{
    const bool is_doubtful = FPDFText_HasUnicodeMapError(r->text, index) == 1;
    if (is_doubtful && unicode >= 0x0B && unicode <= 0x0F) {
        unicode += 0xFB00 - 0x0B; /* TeX's own fonts have "ff", "fi" and so on there. */
    }
    if (is_blank(unicode)) {
        r->follows_blank = true;
        r->has_typed_blank |= FPDFText_IsGenerated(r->text, index) != 1;
        return;
    }
    enter_object(r, index);
    if (r->object.is_hidden || is_masked(r, index)) {
        r->follows_blank |= !r->object.is_hidden;
        r->out->hidden++;
        return;
    }
    r->out->letters++;
    unicode = plain_letter(unicode, &r->object);
    r->out->unreadable += unicode == 0;
    r->out->doubtful += unicode != 0 && is_doubtful;
    if (unicode != 0 && r->object.turn == ASKEW) {
        add_askew(r, unicode);
    } else if (unicode != 0) {
        add_glyph(r, index, unicode);
    }
}

static float gap_before(const struct pdf_glyph *g)
{
    const bool is_beside = g->turn == g[-1].turn && fabsf(g->y - g[-1].y) < TOUCH * g->size;
    return is_beside ? (g->x0 - g[-1].x1) / g->size : INFINITY;
}

/* In the turned text of a form, PDFium infers blanks between letters that touch. Elsewhere
 * only an italic letter reaches across a blank. */
static void drop_false_blanks(struct pdf_glyph *list, size_t len)
{
    size_t guessed = 0, touching = 0;
    for (size_t i = 1; i < len; i++) {
        guessed += list[i].is_blank_guessed && isfinite(gap_before(&list[i]));
        touching += list[i].is_blank_guessed && fabsf(gap_before(&list[i])) < TOUCH;
    }
    for (size_t i = 1; i < len && touching >= SPACED_LETTERS_MIN && 3 * touching > guessed; i++) {
        list[i].follows_blank &= !list[i].is_blank_guessed || fabsf(gap_before(&list[i])) >= TOUCH;
    }
}

static bool is_letter(const struct pdf_glyph *g)
{
    return letter__is_lower(g->unicode) || letter__is_lower(g->unicode + 'a' - 'A');
}

/* Joins the letters of a word that is spaced out. They stand at equal, narrow distances, and the
 * file has no blanks between them. */
static void join_spaced_letters(struct pdf_glyph *list, size_t len)
{
    for (size_t first = 0, end = 1; end < len; first = end++) {
        const float gap = gap_before(&list[end]);
        while (end < len && gap < SPACING_MAX && list[end].is_blank_guessed &&
               list[end].font == list[first].font && is_letter(&list[end - 1]) &&
               is_letter(&list[end]) && fabsf(gap_before(&list[end]) - gap) < TOUCH) {
            end++;
        }
        for (size_t i = first + 1; i < end && end - first >= SPACED_LETTERS_MIN; i++) {
            list[i].follows_blank = false;
        }
    }
}

enum shoal_err pdf_glyphs__read(FPDF_TEXTPAGE text, const struct pdf_drawing *drawing,
                                const struct pdf_tags *tags, struct pdf_glyphs *out)
{
    struct glyph_reader r = { .text = text, .drawing = drawing, .tags = tags, .out = out };
    const int len = FPDFText_CountChars(text);
    *out = (struct pdf_glyphs){ .list = mem_calloc(len > 0 ? (size_t)len : 1, sizeof(*out->list)) };
    buf_init(&out->askew, ASKEW_BYTES_MAX);
    if (out->list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (int i = 0; i < len; i++) {
        const uint32_t unicode = FPDFText_GetUnicode(text, i);
        const bool is_high = unicode >= 0xD800 && unicode < 0xDC00 && i + 1 < len;
        const uint32_t low = is_high ? FPDFText_GetUnicode(text, i + 1) : 0;
        if (low >= 0xDC00 && low < 0xE000) { /* PDFium gives the halves of a UTF-16 pair. */
            read_character(&r, i++, 0x10000 + ((unicode - 0xD800) << 10) + (low - 0xDC00));
        } else {
            read_character(&r, i, unicode);
        }
    }
    drop_false_blanks(out->list, out->len);
    join_spaced_letters(out->list, out->len);
    pdf_script__turn_vertical(out->list, out->len);
    pdf_script__sort_right_to_left(out->list, out->len);
    return out->askew.failed;
}

void pdf_glyphs__release(struct pdf_glyphs *glyphs)
{
    mem_free(glyphs->list);
    buf_release(&glyphs->askew);
}
