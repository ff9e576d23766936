#include "extract/pdf/pdf_row.h"

#include "base/scope.h"
#include "extract/letter.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define ADVANCE_MAX 0.8f /* sizes: all Chinese characters are equally wide, too, and wider */
#define SAME_ROW 0.35f   /* sizes between the baselines of two pieces */

/* --- the text of a piece ---------------------------------------------------------------------- */

/* Its room was counted before. */
struct piece_text {
    char *data;
    size_t len;
    const struct pdf_word *words;
    size_t words_len;
};

static void put(struct piece_text *t, const char *bytes, size_t len)
{
    memcpy(t->data + t->len, bytes, len);
    t->len += len;
}

/* Leaves out the first `skipped` bytes. An address stands before the sign that ends the word. */
static void put_word(struct piece_text *t, const struct pdf_word *w, size_t skipped)
{
    struct slice rest = w->text;
    const uint32_t last = letter__last(slice_make(t->data, t->len));
    if (t->len > 0 && !(letter__is_unspaced(last) && letter__is_unspaced(letter__take(&rest)))) {
        put(t, " ", 1);
    }
    const struct slice text = slice_make(w->text.data + skipped, w->text.len - skipped);
    const bool has_address = w->link != NULL;
    const size_t sign = has_address && text.len > 1 &&
                        strchr(".,;:", text.data[text.len - 1]) != NULL;
    put(t, text.data, text.len - sign);
    if (has_address) {
        put(t, " (", 2);
        put(t, w->link, strlen(w->link));
        put(t, ")", 1);
    }
    put(t, text.data + text.len - sign, sign);
}

static bool is_latin(const struct pdf_word *w)
{
    size_t at = 0;
    while (at < w->text.len && !isalpha((unsigned char)w->text.data[at])) {
        at++;
    }
    return !w->is_right_to_left && at < w->text.len;
}

/* Writes words that run from left to right within a line that does not. The sign that follows them
 * in the text stands on their left. */
static void put_embedded(struct piece_text *t, const struct pdf_word *words, size_t len)
{
    const size_t sign = words->text.len > 1 && strchr(".,;:!?", words->text.data[0]) != NULL;
    for (size_t i = 0; i < len; i++) {
        put_word(t, &words[i], i == 0 ? sign : 0);
    }
    put(t, words->text.data, sign);
}

/* Fonts and PDFium mirror brackets or not, so their neighbours decide. */
static void mend_brackets(struct piece_text *t)
{
    for (size_t i = 0; i < t->len; i++) {
        const bool is_round = t->data[i] == '(' || t->data[i] == ')';
        const bool begins = i == 0 || t->data[i - 1] == ' ';
        const bool ends = i + 1 == t->len || strchr(" .,;:", t->data[i + 1]) != NULL;
        if (is_round && begins != ends) {
            t->data[i] = begins ? '(' : ')';
        }
    }
}

static void put_right_to_left(struct piece_text *t)
{
    for (size_t end = t->words_len; end > 0;) {
        size_t begin = end - 1;
        if (t->words[begin].is_right_to_left) {
            put_word(t, &t->words[--end], 0);
            continue;
        }
        for (size_t i = begin; i > 0 && !t->words[i - 1].is_right_to_left; i--) {
            begin = is_latin(&t->words[i - 1]) ? i - 1 : begin;
        }
        put_embedded(t, t->words + begin, end - begin);
        end = begin;
    }
    mend_brackets(t);
}

static void put_left_to_right(struct piece_text *t)
{
    for (size_t i = 0; i < t->words_len;) {
        size_t end = i + 1;
        while (end < t->words_len && t->words[i].is_right_to_left &&
               t->words[end].is_right_to_left) {
            end++;
        }
        for (size_t k = end; k > i; k--) {
            put_word(t, &t->words[k - 1], 0);
        }
        i = end;
    }
}

/* --- pieces ----------------------------------------------------------------------------------- */

bool pdf_piece__joins(const struct pdf_rules *rules, const struct pdf_word *a,
                      const struct pdf_word *b)
{
    const float size = pdf_max(a->size, b->size);
    return b->x0 - a->x1 < PDF_PIECE_GAP * size && !a->has_leader && a->tag.cell == b->tag.cell &&
           !pdf_rules__part(rules, a->x1 - 1, b->x0 + 1, a->y, size);
}

/* Has it letters that only a typewriter's font makes equally wide? */
static bool has_uneven_letters(struct slice text)
{
    bool has_odd = false;
    bool has_usual = false;
    for (size_t i = 0; i < text.len; i++) {
        char c = text.data[i];
        has_odd = has_odd || (c != '\0' && strchr("iljtfrmwIMW.,:;|'()[]{}/-", c) != NULL);
        has_usual = has_usual || (c != '\0' && strchr("abdeghknopquvxyz0123456789", c) != NULL);
    }
    return has_odd && has_usual;
}

enum shoal_err pdf_piece__make(const struct pdf_word *words, size_t len, struct arena *arena,
                               struct pdf_piece *out)
{
    assert(len > 0);
    struct pdf_piece p = { .words = words, .words_len = len, .x0 = words->x0, .x1 = words->x1 };
    struct pdf_vote advance = { 0, 0 };
    size_t letters = 0;
    size_t bold = 0;
    size_t right_to_left = 0;
    size_t bytes = 0;
    bool has_word = false;
    for (const struct pdf_word *w = words; w < words + len; w++) {
        p.x0 = pdf_min(p.x0, w->x0);
        p.x1 = pdf_max(p.x1, w->x1);
        if (p.size == 0 || (w->letters > 1 && (w->size > p.size || !has_word))) {
            has_word = w->letters > 1; /* A bullet or an initial may be larger than its line. */
            p.size = w->size;
            p.y = w->y;
        }
        pdf_word__vote(&advance, w->advance);
        letters += w->letters;
        bold += w->is_bold ? w->letters : 0;
        right_to_left += w->is_right_to_left ? w->letters : 0;
        bytes += 1 + w->text.len + (w->link == NULL ? 0 : strlen(w->link) + 3);
    }
    struct piece_text text = { arena_alloc(arena, bytes), 0, words, len };
    if (text.data == NULL) {
        return SHOAL_ENOMEM;
    }
    p.is_right_to_left = (words[len - 1].is_right_to_left ? 5 : 3) * right_to_left > letters;
    if (p.is_right_to_left) {
        put_right_to_left(&text);
    } else {
        put_left_to_right(&text);
    }
    assert(text.len <= bytes);
    p.text = slice_make(text.data, text.len);
    p.is_bold = 4 * bold > 3 * letters;
    const bool is_even = 4 * advance.count > 3 * letters && advance.value < ADVANCE_MAX &&
                         has_uneven_letters(p.text);
    p.advance = is_even ? advance.value * p.size : 0;
    *out = p;
    return SHOAL_OK;
}

struct pdf_box pdf_piece__box(const struct pdf_piece *p)
{
    return pdf_box__of_text(p->x0, p->x1, p->y, p->size);
}

/* --- rows ------------------------------------------------------------------------------------- */

static int compare_sides(const void *a, const void *b)
{
    return pdf_order(((const struct pdf_piece *)a)->x0, ((const struct pdf_piece *)b)->x0);
}

static int compare_heights(const void *a, const void *b)
{
    const int order = pdf_order(((const struct pdf_piece *)a)->y, ((const struct pdf_piece *)b)->y);
    return order != 0 ? order : compare_sides(a, b);
}

static enum shoal_err join_pieces(const struct pdf_piece *pieces, size_t len, struct arena *arena,
                                  struct pdf_piece *out)
{
    size_t words_len = 0;
    for (size_t i = 0; i < len; i++) {
        words_len += pieces[i].words_len;
    }
    struct pdf_word *words = arena_array(arena, words_len, sizeof(*words));
    if (words == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0, at = 0; i < len; at += pieces[i++].words_len) {
        memcpy(words + at, pieces[i].words, pieces[i].words_len * sizeof(*words));
    }
    return pdf_piece__make(words, words_len, arena, out);
}

static enum shoal_err tidy_row(struct pdf_row *row, const struct pdf_rules *rules, pdf_joins *joins,
                               struct arena *arena)
{
    struct pdf_piece *p = row->pieces;
    size_t len = 1;
    qsort(p, row->len, sizeof(*p), compare_sides);
    for (size_t i = 1; i < row->len; i++) {
        if (!slice_equal(p[len - 1].text, p[i].text) ||
            p[i].x0 - p[len - 1].x0 >= PDF_WORD_GAP * pdf_min(p[i].size, p[i].x1 - p[i].x0)) {
            p[len++] = p[i];
        }
    }
    row->len = 0;
    for (size_t i = 0; i < len;) {
        size_t end = i + 1;
        while (end < len && p[end - 1].table == NULL && p[end].table == NULL &&
               !(p[end].is_stacked && p[end - 1].text.len > 2 * PDF_MARKER_BYTES) &&
               joins(rules, &p[end - 1].words[p[end - 1].words_len - 1], p[end].words)) {
            end++;
        }
        struct pdf_piece whole = p[i];
        if (end - i > 1 && join_pieces(p + i, end - i, arena, &whole) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
        p[row->len++] = whole;
        i = end;
    }
    return SHOAL_OK;
}

enum shoal_err pdf_rows__make(struct pdf_piece *pieces, size_t len, const struct pdf_rules *rules,
                              pdf_joins *joins, struct arena *arena, struct pdf_rows *out)
{
    *out = (struct pdf_rows){ .list = arena_array(arena, len, sizeof(*out->list)) };
    if (out->list == NULL) {
        return SHOAL_ENOMEM;
    }
    qsort(pieces, len, sizeof(*pieces), compare_heights);
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < len && rc == SHOAL_OK;) {
        const struct pdf_piece *widest = &pieces[i];
        size_t end = i + 1;
        for (; end < len &&
               pieces[end].y - widest->y < SAME_ROW * pdf_min(widest->size, pieces[end].size);
             end++) {
            const bool is_wider = pieces[end].x1 - pieces[end].x0 > widest->x1 - widest->x0;
            widest = is_wider && pieces[end].y - pieces[i].y < SAME_ROW * widest->size
                         ? &pieces[end]
                         : widest;
        }
        struct pdf_row *row = &out->list[out->len++];
        *row = (struct pdf_row){ .pieces = pieces + i, .len = end - i, .y = widest->y };
        rc = tidy_row(row, rules, joins, arena);
        i = end;
    }
    return rc;
}

struct pdf_box pdf_rows__box(const struct pdf_row *rows, size_t len)
{
    struct pdf_box box = PDF_BOX_NONE;
    for (size_t i = 0; i < len; i++) {
        for (size_t k = 0; k < rows[i].len; k++) {
            box = pdf_box__union(box, pdf_piece__box(&rows[i].pieces[k]));
        }
    }
    return box;
}

struct pdf_row pdf_row__part(const struct pdf_row *row, float x0, float x1)
{
    const struct pdf_piece *p = row->pieces;
    size_t begin = 0;
    while (begin < row->len && (p[begin].x0 + p[begin].x1) / 2 < x0) {
        begin++;
    }
    size_t end = begin;
    while (end < row->len && (p[end].x0 + p[end].x1) / 2 < x1) {
        end++;
    }
    struct pdf_row part = { .pieces = row->pieces + begin, .len = end - begin, .y = row->y };
    part.y = part.len > 0 && part.len < row->len ? part.pieces->y : part.y;
    return part;
}

enum shoal_err pdf_rows__renew(struct pdf_rows *turns, unsigned turn, struct buf *more,
                               const struct pdf_rules *rules, struct arena *arena)
{
    for (unsigned k = 0; k < PDF_TURNS; k++, turn = (turn + 1) % PDF_TURNS) {
        struct pdf_rows *rows = &turns[turn];
        for (size_t r = 0; r < rows->len; r++) {
            for (size_t i = 0; i < rows->list[r].len; i++) {
                if (!rows->list[r].pieces[i].is_taken) {
                    buf_append(more, &rows->list[r].pieces[i], sizeof(struct pdf_piece));
                }
            }
        }
        struct pdf_piece *pieces = arena_alloc(arena, more->len);
        const size_t len = more->len / sizeof(*pieces);
        if (pieces == NULL || more->failed != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
        if (len > 0) {
            memcpy(pieces, more->data, more->len);
        }
        buf_reset(more);
        TRY(pdf_rows__make(pieces, len, &rules[turn], pdf_piece__joins, arena, rows));
    }
    return SHOAL_OK;
}
