/* Each vertical rule, and each place where fewer lines have text than on both sides of it, may be a
 * border. The borders that the lines speak against are then taken away, one at a time. */
#include "base/order.h"
#include "extract/pdf/table/draft.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define BORDERS_MAX ((size_t)4 * PDF_TABLE_COLUMNS_MAX)
#define HEAD_LINES 8     /* so far down a name may stand over several columns */
#define OVERHANG_PT 1.5f /* by which text may reach over a border */

struct table_border {
    float x;
    float length; /* of its rule; 0: it is a gap */
    /* What the lines say. */
    size_t between;  /* lines with a phrase in the columns on both sides */
    size_t values;   /* those of them with a value on its right */
    size_t close;    /* those of them with little more than a blank there */
    size_t crossing; /* lines with a phrase across it, but for names above */
    size_t covered;  /* the same with these names, and with titles */
    size_t pierced;  /* lines with a phrase that its rule runs through */
    size_t left;     /* phrases in the column on its left */
};

struct table_borders {
    struct table_border list[BORDERS_MAX + 1]; /* The last one only counts the last column. */
    size_t len;
};

struct phrase_edge {
    float x;
    int step; /* 1 where a phrase begins, -1 where one ends */
};

static int compare_edges(const void *a, const void *b)
{
    return pdf_order(((const struct phrase_edge *)a)->x, ((const struct phrase_edge *)b)->x);
}

static int compare_borders(const void *a, const void *b)
{
    return pdf_order(((const struct table_border *)a)->x, ((const struct table_border *)b)->x);
}

/* --- candidates ------------------------------------------------------------------------------- */

static void add_rules(const struct table_draft *d, struct table_borders *b)
{
    const struct pdf_rule_list *v = &d->rules->vertical;
    for (size_t i = pdf_rules__from(v, d->box.x0 + 1); i < v->len && b->len < BORDERS_MAX; i++) {
        const struct pdf_rule *r = &v->rules[i];
        const float length = pdf_min(r->to, d->box.y1) - pdf_max(r->from, d->box.y0);
        if (r->at > d->box.x1 - 1 || length < 0.8f * d->lines[0].size) {
            continue;
        }
        if (b->len > 0 && r->at - b->list[b->len - 1].x < OVERHANG_PT) {
            b->list[b->len - 1].length += length;
        } else {
            b->list[b->len++] = (struct table_border){ .x = r->at, .length = length };
        }
    }
}

static enum shoal_err add_gaps(const struct table_draft *d, struct table_borders *b)
{
    size_t len = 0;
    for (size_t i = 0; i < d->lines_len; i++) {
        len += 2 * d->lines[i].len;
    }
    struct phrase_edge *edges = arena_array(d->arena, len, sizeof(*edges));
    if (edges == NULL) {
        return SHOAL_ENOMEM;
    }
    len = 0;
    for (const struct table_line *line = d->lines; line < d->lines + d->lines_len; line++) {
        for (size_t k = 0; k < line->len; k++) {
            edges[len++] = (struct phrase_edge){ line->phrases[k].piece.x0, 1 };
            edges[len++] = (struct phrase_edge){ line->phrases[k].piece.x1, -1 };
        }
    }
    qsort(edges, len, sizeof(*edges), compare_edges);
    const size_t rules = b->len;
    size_t rule = 0;
    for (size_t i = 1; i < len && b->len < BORDERS_MAX; i++) {
        while (rule < rules && b->list[rule].x < edges[i - 1].x - OVERHANG_PT) {
            rule++;
        }
        const bool has_rule = rule < rules && b->list[rule].x < edges[i].x + OVERHANG_PT;
        if (edges[i - 1].step < 0 && edges[i].step > 0 && !has_rule) {
            b->list[b->len++] = (struct table_border){ .x = (edges[i - 1].x + edges[i].x) / 2 };
        }
    }
    qsort(b->list, b->len, sizeof(b->list[0]), compare_borders);
    return SHOAL_OK;
}

/* --- what the lines say ----------------------------------------------------------------------- */

static size_t column_at(const struct table_borders *b, float x)
{
    size_t low = 0;
    LOWER_BOUND(low, b->len, b->list[low].x < x);
    return low;
}

static void place(const struct table_borders *b, struct table_phrase *p)
{
    const float overhang = pdf_min(OVERHANG_PT, (p->piece.x1 - p->piece.x0) / 2);
    p->first = column_at(b, p->piece.x0 + overhang);
    p->last = column_at(b, pdf_max(p->piece.x0 + overhang, p->piece.x1 - overhang));
}

static void count(struct table_draft *d, struct table_borders *b)
{
    for (size_t i = 0; i <= b->len; i++) {
        b->list[i] = (struct table_border){ .x = b->list[i].x, .length = b->list[i].length };
    }
    for (size_t i = 0; i < d->lines_len; i++) {
        const struct table_line *line = &d->lines[i];
        for (size_t k = 0; k < line->len; k++) {
            struct table_phrase *p = &line->phrases[k];
            place(b, p);
            b->list[p->first].left += p->first == p->last;
            if (k > 0 && p[-1].last + 1 == p->first) {
                b->list[p[-1].last].between++;
                b->list[p[-1].last].close += p->piece.x0 - p[-1].piece.x1 < 1.3f * p->piece.size;
                b->list[p[-1].last].values += p->kind != PHRASE_TEXT;
            }
            for (size_t c = p->first; c < p->last; c++) {
                const bool is_name = i < HEAD_LINES && b->list[c].between == 0 && p->first > 0;
                const bool is_title = line->len == 1 && p->first == 0;
                b->list[c].covered++;
                b->list[c].pierced += pdf_rules__part(d->rules, b->list[c].x - 1, b->list[c].x + 1,
                                                      p->piece.y, p->piece.size);
                b->list[c].crossing += !is_name && !is_title;
            }
        }
    }
}

/* Returns the border to take away for a column without text, or b->len. */
static size_t find_empty(const struct table_borders *b)
{
    for (size_t c = 0; c <= b->len && b->len > 0; c++) {
        if (b->list[c].left > 0) {
            continue;
        }
        if (c == 0 || c == b->len) {
            return c - (c > 0);
        }
        const struct table_border *left = &b->list[c - 1];
        const struct table_border *right = &b->list[c];
        if (left->length != right->length) {
            return left->length < right->length ? c - 1 : c;
        }
        return left->covered > right->covered ? c - 1 : c;
    }
    return b->len;
}

/* Returns the border that the most lines cross, if more cross it than speak for it; or b->len. */
static size_t find_crossed(const struct table_borders *b)
{
    size_t worst = b->len;
    for (size_t i = 0; i < b->len; i++) {
        const struct table_border *g = &b->list[i];
        const bool is_crossed = g->length > 0 ? g->crossing > 3 * g->between + 3 ||
                                                    g->pierced > g->between + 1
                                              : g->crossing > g->between;
        if (is_crossed && (worst == b->len || g->crossing > b->list[worst].crossing)) {
            worst = i;
        }
    }
    return worst;
}

/* Returns a gap that parts no line, as that between a name and its numbers does; or b->len. Within
 * the cells of a grid a gap must part most lines, since justified text has wide blanks. */
static size_t find_needless(const struct table_draft *d, const struct table_borders *b)
{
    size_t rules = 0;
    for (size_t i = 0; i < b->len; i++) {
        rules += b->list[i].length > (d->box.y1 - d->box.y0) / 2;
    }
    for (size_t k = 1; k <= b->len; k++) {
        const size_t i = k % b->len; /* The stub often has no name, so its border comes last. */
        const struct table_border *g = &b->list[i];
        const size_t fuller = g->left > g[1].left ? g->left : g[1].left;
        const bool is_doubted = g->crossing > 0 || g->close > 0 || g->left < 2 || g[1].left < 2;
        const bool is_weak = rules > 0 && (is_doubted || g->covered > 0) &&
                             2 * g->values <= g->between &&
                             (g->between < 3 || 2 * g->between < fuller);
        const bool is_rare = rules > 1 && (g->between < 2 || 4 * g->between < fuller) &&
                             (is_doubted || i > 0);
        const bool is_blank = g->between == 1 && fuller > 2 && (g->crossing > 0 || g->close > 0) &&
                              (g->left == 1 || g[1].left == 1);
        if (g->length == 0 && (g->between == 0 || is_weak || is_rare || is_blank)) {
            return i;
        }
    }
    return b->len;
}

static void prune(struct table_draft *d, struct table_borders *b)
{
    for (;;) {
        count(d, b);
        size_t at = find_empty(b);
        at = at < b->len ? at : find_crossed(b);
        at = at < b->len ? at : find_needless(d, b);
        if (at == b->len) {
            return;
        }
        memmove(&b->list[at], &b->list[at + 1], (b->len-- - at) * sizeof(b->list[0]));
    }
}

/* --- phrases in their columns ----------------------------------------------------------------- */

static void measure(struct table_draft *d, const struct table_borders *b)
{
    d->columns_len = b->len + 1;
    for (size_t c = 0; c < d->columns_len; c++) {
        d->columns[c] = (struct draft_column){ .left = c == 0 ? -INFINITY : b->list[c - 1].x,
                                               .x0 = INFINITY,
                                               .x1 = -INFINITY,
                                               .is_ruled = c > 0 && b->list[c - 1].length > 0 };
    }
    for (const struct table_line *line = d->lines; line < d->lines + d->lines_len; line++) {
        for (const struct table_phrase *p = line->phrases; p < line->phrases + line->len; p++) {
            struct draft_column *c = &d->columns[p->first];
            c->x0 = p->first == p->last ? pdf_min(c->x0, p->piece.x0) : c->x0;
            c->x1 = p->first == p->last ? pdf_max(c->x1, p->piece.x1) : c->x1;
        }
    }
}

static bool is_centred(const struct draft_column *c, const struct pdf_word *word)
{
    return fabsf(word->x0 + word->x1 - c->x0 - c->x1) < 0.3f * word->size;
}

/* Is the blank before this word the gap between two cells that nearly touch? */
static bool is_cell_gap(const struct table_draft *d, const struct table_borders *b,
                        const struct table_line *line, const struct pdf_word *word)
{
    const struct pdf_word *before = word - 1;
    const size_t left = column_at(b, (before->x0 + before->x1) / 2);
    const size_t right = column_at(b, (word->x0 + word->x1) / 2);
    if (right == left + 1 && is_centred(&d->columns[left], before) &&
        is_centred(&d->columns[right], word) && !table_phrase__begins_lower(word->text)) {
        return true; /* Each name is centred over its own column. */
    }
    if (line->len == 1) { /* It is more often a title, so it needs better evidence. */
        const struct table_phrase *p = line->phrases;
        return right == p->first + 1 &&
               table_phrase__has_cell_at(&p->piece, (size_t)(word - p->piece.words),
                                         d->columns[right].x0);
    }
    const float near = 0.06f * word->size;
    if (line == d->lines && left + 1 < d->columns_len &&
        fabsf(before->x1 - d->columns[left].x1) < near && word->x0 > before->x1) {
        return true; /* A name ends where its numbers end. */
    }
    if (right != left + 1) {
        return false;
    }
    const bool is_wide = word->x0 - before->x1 > 0.42f * word->size &&
                         fabsf(word->advance.value - 0.6f) > 0.01f; /* of a typewriter */
    const bool is_value = table_phrase__kind(word->text) == PHRASE_NUMBER &&
                          word->x0 > d->columns[right].x0 - word->size &&
                          fabsf(word->x1 - d->columns[right].x1) < near;
    const bool is_aligned = fabsf(word->x0 - d->columns[right].x0) < near ||
                            fabsf(before->x1 - d->columns[left].x1) < near;
    return is_wide || is_value || (is_aligned && 2 * line->len > d->columns_len);
}

static enum shoal_err split_line(struct table_draft *d, const struct table_borders *b,
                                 struct table_line *line)
{
    size_t more = 0;
    for (size_t i = 0; i < line->len; i++) {
        more += line->phrases[i].first < line->phrases[i].last ? line->phrases[i].piece.words_len
                                                               : 0;
    }
    if (more == 0 || d->evidence == PDF_BY_TAGS) {
        return SHOAL_OK;
    }
    struct table_phrase *out = arena_array(d->arena, line->len + more, sizeof(*out));
    size_t len = 0;
    if (out == NULL) {
        return SHOAL_ENOMEM;
    }
    for (const struct table_phrase *p = line->phrases; p < line->phrases + line->len; p++) {
        const struct pdf_word *words = p->piece.words;
        for (size_t i = 0, end = 1; i < p->piece.words_len; i = end++) {
            while (end < p->piece.words_len &&
                   (p->first == p->last || !is_cell_gap(d, b, line, &words[end]))) {
                end++;
            }
            if (pdf_piece__make(words + i, end - i, d->arena, &out[len].piece) != SHOAL_OK) {
                return SHOAL_ENOMEM;
            }
            out[len].kind = table_phrase__kind(out[len].piece.text);
            place(b, &out[len]);
            if (line == d->lines && i > 0 && out[len].first == out[len - 1].last &&
                out[len].first < out[len].last) {
                out[len].first++;
            }
            len++;
        }
    }
    if (line->len == 1 && len > 1) {
        /* The border was drawn without this cell, which may reach over it. */
        out->last = out->first;
    }
    line->phrases = out;
    line->len = len;
    return SHOAL_OK;
}

bool table_draft__is_ruled(const struct table_draft *d, size_t line, size_t column)
{
    assert(line > 0 && line < d->lines_len);
    const struct table_line *above = &d->lines[line - 1];
    const struct table_line *below = &d->lines[line];
    if (d->evidence == PDF_BY_TAGS) {
        return above->phrases->piece.words->tag.row != below->phrases->piece.words->tag.row;
    }
    return pdf_rules__between(&d->rules->horizontal, above->y - 0.3f * above->size + 0.01f,
                              below->y - 0.3f * below->size,
                              (d->columns[column].x0 + d->columns[column].x1) / 2) != NULL;
}

bool table_draft__widen(const struct table_draft *d, const struct table_line *line,
                        struct table_phrase *p)
{
    const float y = p->piece.y - 0.3f * p->piece.size;
    const struct pdf_rule_list *v = &d->rules->vertical;
    const struct draft_column *c = d->columns;
    size_t first = p->first;
    size_t last = p->last;
    while (first > 0 && pdf_rules__between(v, c[first - 1].x1 - 2, c[first].x0 + 2, y) == NULL) {
        first--;
    }
    while (last + 1 < d->columns_len &&
           pdf_rules__between(v, c[last].x1 - 2, c[last + 1].x0 + 2, y) == NULL) {
        last++;
    }
    if ((p > line->phrases && p[-1].last >= first) ||
        (p + 1 < line->phrases + line->len && p[1].first <= last)) {
        return false;
    }
    p->first = first;
    p->last = last;
    return true;
}

enum shoal_err table_draft__find_columns(struct table_draft *d)
{
    struct table_borders b = { .len = 0 };
    add_rules(d, &b);
    enum shoal_err rc = add_gaps(d, &b);
    if (rc != SHOAL_OK || b.len == BORDERS_MAX) {
        return rc;
    }
    prune(d, &b);
    if (b.len == 0 || b.len >= PDF_TABLE_COLUMNS_MAX) {
        return SHOAL_OK;
    }
    measure(d, &b);
    for (size_t i = 0; i < d->lines_len && rc == SHOAL_OK; i++) {
        rc = split_line(d, &b, &d->lines[i]);
        for (size_t c = 0; c < d->columns_len && i > 0; c++) {
            d->lines[i].ruled += table_draft__is_ruled(d, i, c);
        }
    }
    return rc;
}
