#include "extract/pdf/pdf_word.h"

#include "extract/letter.h"
#include "extract/pdf/pdf_script.h"
#include "text/styled.h"

#include <string.h>

#define LEADER_DOTS 5
#define RULE_DASHES 6
#define SMALLER 0.85f  /* than its word: a raised or lowered letter */
#define SAME_LINE 0.5f /* sizes between two baselines */
#define WORD_BYTES_MAX (16u << 20)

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

/* Some programs raise and lower letters by half a size or more, and make them only a little
 * smaller. Text of less than half the size stands beside an initial. */
static bool is_far_script(float shift, float size, float other_size)
{
    const float large = pdf_max(size, other_size);
    const float small = pdf_min(size, other_size);
    return small < 0.95f * large && small >= 0.5f * large && fabsf(shift) > 0.3f * large &&
           fabsf(shift) < 0.7f * large;
}

bool pdf_word__share_line(float shift, float size, float other_size)
{
    return fabsf(shift) < SAME_LINE * pdf_max(size, other_size) ||
           is_far_script(shift, size, other_size);
}

/* --- rows of dots and dashes ------------------------------------------------------------------ */

static bool is_dot(uint32_t c)
{
    return c == '.' || c == 0x2026 || c == 0xB7 || c == 0x2024 || c == 0x30FB;
}

static bool is_dash(uint32_t c)
{
    return c == '-' || c == '_' || c == '=' || c == 0x2014 || c == 0x2500 || c == 0x2550;
}

/* Counts the glyphs of one kind from the first on, which are at most `gap` sizes apart. */
static size_t count_run(const struct pdf_glyph *g, size_t len, bool (*is_of_kind)(uint32_t),
                        float gap)
{
    size_t n = 0;
    while (n < len && is_of_kind(g[n].unicode) &&
           (n == 0 || (g[n].turn == g->turn && fabsf(g[n].y - g->y) < 0.2f * g->size &&
                       g[n].x0 - g[n - 1].x1 < gap * g->size))) {
        n++;
    }
    return n;
}

/* Returns the glyphs of a dot leader from the first on, or 0. */
static size_t count_leader(const struct pdf_glyph *g, size_t len)
{
    const size_t n = count_run(g, len, is_dot, 0.9f);
    return n >= LEADER_DOTS || (n >= 3 && g[1].unicode == 0x2026) ? n : 0;
}

void pdf_word__add_typed_rules(const struct pdf_glyphs *glyphs, struct pdf_drawing *drawing)
{
    for (size_t i = 0; i < glyphs->len; i++) {
        const struct pdf_glyph *g = &glyphs->list[i];
        const size_t n = count_run(g, glyphs->len - i, is_dash, 0.2f);
        if (n >= RULE_DASHES) {
            /* It is put above the height at which a line would strike the dashes. */
            const float y = g->unicode == '_' ? g->y + 0.3f * g->size : g->y - 0.55f * g->size;
            const struct pdf_box line = { g->x0, y, g[n - 1].x1, y };
            pdf_drawing__add_line(drawing, pdf_box__turn(line, g->turn, 0));
            i += n - 1;
        }
    }
}

/* --- one word --------------------------------------------------------------------------------- */

static bool belongs_to_word(const struct pdf_word *w, const struct pdf_glyph *g,
                            const struct pdf_rules *rules)
{
    const float size = pdf_max(w->size, g->size);
    const float gap = g->x0 - w->x1;
    /* PDFium takes a large step up or down for the end of a line. */
    const bool is_step = fabsf(gap) < 0.1f * size &&
                         is_far_script(g->y - g[-1].y, g->size, g[-1].size);
    if ((g->follows_blank && !is_step) || g[-1].unicode == LETTER_SOFT_HYPHEN ||
        w->turn != g->turn || w->tag.cell != g->tag.cell ||
        !pdf_word__share_line(w->y - g->y, w->size, g->size) || gap >= PDF_WORD_GAP * size ||
        (gap <= -size && g->x0 != g[-1].x0)) {
        return false;
    }
    const bool may_part = g->begins_object || gap > 0.1f * size;
    return !may_part || !pdf_rules__part(&rules[g->turn], w->x1 - 0.5f, g->x0 + 0.5f, g->y, size);
}

/* Fills in all but the text, and returns the number of glyphs. */
static size_t measure_word(const struct pdf_glyph *g, size_t len, const struct pdf_rules *rules,
                           struct pdf_word *w)
{
    *w = (struct pdf_word){ .order = g->order,
                            .turn = g->turn,
                            .x0 = g->x0,
                            .x1 = g->x1,
                            .font = g->font,
                            .tag = g->tag,
                            .is_bold = g->is_bold,
                            .is_picture = g->is_picture };
    size_t n = 0;
    do {
        pdf_word__vote(&w->advance, (struct pdf_vote){ (g[n].x1 - g[n].x0) / g[n].size, 1 });
        w->x0 = pdf_min(w->x0, g[n].x0);
        w->x1 = pdf_max(w->x1, g[n].x1);
        if (g[n].size > w->size) {
            w->size = g[n].size;
            w->y = g[n].y;
        }
        n++;
    } while (n < len && belongs_to_word(w, &g[n], rules) && count_leader(g + n, len - n) == 0);
    w->letters = (uint32_t)n;
    w->is_rule = n >= RULE_DASHES && count_run(g, n, is_dash, PDF_WORD_GAP) == n;
    return n;
}

static unsigned find_style(const struct pdf_word *line, const struct pdf_glyph *g)
{
    const float height = (line->y - g->y) / line->size;
    const bool is_smaller = g->size < SMALLER * line->size ||
                            (!g->is_picture && g->size < line->size &&
                             is_far_script(line->y - g->y, line->size, g->size));
    return (g->is_struck ? STYLED_STRUCK : 0) | (is_smaller && height > 0.15f ? STYLED_RAISED : 0) |
           (is_smaller && height < -0.08f && !g->is_picture ? STYLED_LOWERED : 0);
}

/* Accents that a PDF file draws beside their letter, as TeX does with its own fonts: "J´erˆome".
 * Returns one letter for both; 0 when there is none such. */
static uint32_t join_accent(uint32_t accent, uint32_t letter)
{
    static const struct {
        uint32_t accent;
        const char *pairs; /* a letter without and with it, and so on */
    } accents[] = {
        { 0x60, "aàeèiìoòuùAÀEÈIÌOÒUÙ" },
        { 0xB4, "aáeéiíoóuúyýcćnńsśzźrŕlĺAÁEÉIÍOÓUÚYÝCĆNŃSŚZŹ" },
        { 0x2C6, "aâeêiîoôuûAÂEÊIÎOÔUÛ" },
        { 0x5E, "aâeêiîoôuûAÂEÊIÎOÔUÛ" },
        { 0x2DC, "aãnñoõAÃNÑOÕ" },
        { 0x7E, "aãnñoõAÃNÑOÕ" },
        { 0xA8, "aäeëiïoöuüyÿAÄEËIÏOÖUÜ" },
        { 0x2C7, "cčeěnňrřsšzždďtťlľCČEĚNŇRŘSŠZŽDĎTŤ" },
        { 0x2DA, "aåuůAÅUŮ" },
        { 0xB0, "aåuůAÅUŮ" },
        { 0xB8, "cçsşCÇSŞ" },
        { 0x2D8, "aăgğAĂGĞ" },
        { 0x2DD, "oőuűOŐUŰ" },
        { 0x2D9, "zżZŻeėIİ" },
    };
    letter = letter == 0x131 ? 'i' : letter; /* TeX takes the dot away first */
    for (size_t i = 0; i < sizeof(accents) / sizeof(accents[0]); i++) {
        struct slice rest = slice_from_str(accents[i].pairs);
        while (accents[i].accent == accent && rest.len > 0) {
            uint32_t plain = letter__take(&rest);
            uint32_t joined = letter__take(&rest);
            if (plain == letter) {
                return joined;
            }
        }
    }
    return 0;
}

static void append_letters(struct buf *out, const struct pdf_glyph *g, size_t len)
{
    static const char *const ligatures[] = { "ff", "fi", "fl", "ffi", "ffl", "st", "st" };
    for (size_t i = 0; i < len; i++) {
        char bytes[LETTER_BYTES_MAX];
        uint32_t c = g[i].unicode;
        const bool is_overlaid = i + 1 < len && g[i + 1].x0 < (g[i].x0 + g[i].x1) / 2;
        const uint32_t accented = is_overlaid ? join_accent(c, g[i + 1].unicode) : 0;
        if (accented != 0) {
            c = accented;
            i++;
        }
        if (c < 0x80) {
            buf_append_char(out, (char)c);
        } else if (c >= 0xFB00 && c <= 0xFB06) {
            buf_append_str(out, ligatures[c - 0xFB00]);
        } else {
            buf_append(out, bytes, letter__put(bytes, c));
        }
    }
}

/* Writes the text of a word. `line` is the word whose baseline tells what is raised. Raised and
 * lowered letters are resolved here, and struck ones once their paragraph is whole. */
static void spell(struct buf *out, const struct pdf_glyph *g, size_t len,
                  const struct pdf_word *line)
{
    bool is_struck = false;
    for (size_t i = 0; i < len;) {
        const unsigned style = find_style(line, &g[i]);
        size_t end = i + 1;
        while (end < len && find_style(line, &g[end]) == style) {
            end++;
        }
        if (style != 0) {
            buf_append_char(out, (char)style);
        }
        append_letters(out, g + i, end - i);
        if (style != 0) {
            buf_append_char(out, (char)style);
        }
        is_struck = is_struck || g[i].is_struck;
        i = end;
    }
    if (!is_struck) {
        styled_resolve(out, 0);
    }
}

/* --- all words -------------------------------------------------------------------------------- */

static bool is_beside(const struct pdf_word *before, const struct pdf_glyph *g)
{
    return before != NULL && before->turn == g->turn && g->x0 > before->x0 &&
           pdf_word__share_line(before->y - g->y, before->size, pdf_min(g->size, before->size));
}

enum shoal_err pdf_word__read(struct pdf_glyphs *glyphs, const struct pdf_rules *rules,
                              struct arena *arena, struct buf *words)
{
    struct buf text;
    buf_init(&text, WORD_BYTES_MAX);
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < glyphs->len && rc == SHOAL_OK;) {
        struct pdf_glyph *g = &glyphs->list[i];
        struct pdf_word *list = (void *)words->data;
        struct pdf_word *before = words->len == 0 ? NULL : &list[words->len / sizeof(*list) - 1];
        before = is_beside(before, g) ? before : NULL;
        const size_t dots = count_leader(g, glyphs->len - i);
        if (dots > 0) {
            if (before != NULL) {
                before->has_leader = true;
            }
            i += dots;
            continue;
        }
        struct pdf_word w;
        const size_t len = measure_word(g, glyphs->len - i, rules, &w);
        const bool is_attached = before != NULL && w.size < SMALLER * before->size &&
                                 w.x0 - before->x1 < 0.6f * before->size;
        w.follows_number = before != NULL && w.x0 - before->x1 < 0.45f * w.size &&
                           letter__is_digit(letter__last(before->text));
        w.is_right_to_left = pdf_script__reverse_word(g, len);
        buf_reset(&text);
        spell(&text, g, len, is_attached ? before : &w);
        w.text = slice_make(arena_strndup(arena, text.data, text.len), text.len);
        rc = text.failed != SHOAL_OK ? text.failed
             : w.text.data == NULL   ? SHOAL_ENOMEM
                                     : buf_append(words, &w, sizeof(w));
        i += len;
    }
    buf_release(&text);
    return rc;
}
