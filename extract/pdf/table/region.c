/* Tables that rules or tags show are taken out of a page before its columns are looked for, since
 * their cells may look like columns of prose. */
#include "extract/pdf/pdf_segment.h"
#include "extract/pdf/table/draft.h"

#include <stdlib.h>
#include <string.h>

#define TOUCH_PT 3.5f /* The two lines of a double rule are nearer. */
#define SAME_WIDTH_PT 5.0f
#define WIDTH_MIN_PT 60.0f
#define PROSE_ROWS_MIN 8
#define TRIES_MAX 400    /* regions of a page; beyond them only alignment shows tables */
#define TURNED_GAP 1.45f /* sizes between the lines of a turned cell, at most */

struct region_finder {
    struct pdf_rows *turns;
    unsigned turn;
    const struct pdf_rules *all_rules;
    const struct pdf_rules *rules; /* of the turn */
    struct arena *arena;
    struct buf rows;   /* struct pdf_row: the parts of the rows within a region */
    struct buf pieces; /* struct pdf_piece: of a table that is tried */
    struct buf tables; /* struct pdf_piece: in place of those that were found */
    size_t tries;
};

/* --- turned text in cells --------------------------------------------------------------------- */

static bool is_turned_into(const struct region_finder *f, const struct pdf_piece *p, unsigned turn,
                           struct pdf_box region)
{
    const struct pdf_box b = pdf_box__turn(pdf_piece__box(p), turn, f->turn);
    return !p->is_taken && p->table == NULL &&
           pdf_box__has(region, (b.x0 + b.x1) / 2, (b.y0 + b.y1) / 2);
}

/* Makes the lines of one turned cell an upright word in the middle of their box. */
static enum shoal_err add_turned_cell(struct region_finder *f, struct pdf_box box, unsigned turn,
                                      const struct pdf_piece *first, struct buf *text)
{
    struct pdf_word *word = arena_alloc(f->arena, sizeof(*word));
    struct pdf_piece piece;
    box = pdf_box__turn(box, turn, f->turn);
    if (word == NULL || text->failed != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    *word = *first->words;
    word->text = slice_make(arena_strndup(f->arena, text->data, text->len), text->len);
    word->x0 = box.x0 + 0.1f * word->size;
    word->x1 = box.x1 - 0.1f * word->size;
    word->y = (box.y0 + box.y1) / 2 + 0.3f * word->size;
    word->link = NULL;
    if (word->text.data == NULL || pdf_piece__make(word, 1, f->arena, &piece) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    return buf_append(&f->pieces, &piece, sizeof(piece));
}

/* Takes the turned piece, and the lines under it in its cell. */
static enum shoal_err take_turned_cell(struct region_finder *f, unsigned turn, size_t row,
                                       struct pdf_piece *first, struct pdf_box region,
                                       struct buf *taken)
{
    const struct pdf_rows *rows = &f->turns[turn];
    const struct pdf_piece *last = NULL;
    struct pdf_box box = pdf_piece__box(first);
    struct buf text;
    buf_init(&text, 16u << 20);
    for (;
         row < rows->len && (last == NULL || rows->list[row].y - last->y < TURNED_GAP * last->size);
         row++) {
        for (size_t i = 0; i < rows->list[row].len; i++) {
            struct pdf_piece *p = &rows->list[row].pieces[i];
            const bool is_next = last != NULL && p->x0 < last->x1 && last->x0 < p->x1 &&
                                 is_turned_into(f, p, turn, region) &&
                                 pdf_rules__between(&f->all_rules[turn].horizontal, last->y - 1,
                                                    p->y - 0.5f * p->size,
                                                    (p->x0 + p->x1) / 2) == NULL;
            if (p == first || is_next) {
                buf_append_str(&text, last == NULL ? "" : "\n");
                buf_append_slice(&text, p->text);
                buf_append(taken, &p, sizeof(p));
                box = pdf_box__union(box, pdf_piece__box(p));
                p->is_taken = true;
                last = p;
            }
        }
    }
    const enum shoal_err rc = add_turned_cell(f, box, turn, first, &text);
    buf_release(&text);
    return rc;
}

static enum shoal_err take_turned(struct region_finder *f, struct pdf_box region, struct buf *taken)
{
    enum shoal_err rc = SHOAL_OK;
    for (unsigned turn = 0; turn < PDF_TURNS; turn++) {
        const struct pdf_rows *rows = &f->turns[turn];
        for (size_t r = 0; r < rows->len && turn != f->turn; r++) {
            for (size_t i = 0; i < rows->list[r].len && rc == SHOAL_OK; i++) {
                struct pdf_piece *p = &rows->list[r].pieces[i];
                if (is_turned_into(f, p, turn, region)) {
                    rc = take_turned_cell(f, turn, r, p, region, taken);
                }
            }
        }
    }
    return rc;
}

/* --- trying a region -------------------------------------------------------------------------- */

static enum shoal_err add_table(struct region_finder *f, const struct pdf_table *t)
{
    const struct pdf_piece *first = (const void *)f->pieces.data;
    struct pdf_piece piece = *first;
    struct buf text;
    buf_init(&text, 1u << 30);
    for (size_t i = 0; i < t->rows * t->columns; i++) {
        buf_append_slice(&text, t->cells[i]);
        buf_append_char(&text, ' ');
    }
    piece.x0 = t->box.x0;
    piece.x1 = t->box.x1;
    piece.y = t->box.y0 + 0.8f * first->size;
    piece.advance = 0;
    piece.block = 0;
    piece.is_taken = false;
    piece.table = t;
    const enum shoal_err rc = buf_keep(&text, f->arena, &piece.text);
    return rc != SHOAL_OK ? rc : buf_append(&f->tables, &piece, sizeof(piece));
}

/* Rules also frame a page, and part its columns. */
static bool frames_prose(const struct region_finder *f, const struct pdf_row *rows, size_t len)
{
    struct pdf_columns c;
    if (len < PROSE_ROWS_MIN || !pdf_columns__find(rows, len, f->rules, &c) ||
        5 * (c.end - c.begin) < 3 * len) {
        return false;
    }
    size_t rules = 0; /* Those of a header and a footer cross the gutter; a table has more. */
    for (size_t i = 1; i < len; i++) {
        rules += pdf_rules__between(&f->rules->horizontal, rows[i - 1].y, rows[i].y, c.gutter) !=
                 NULL;
    }
    return rules <= 2;
}

/* Tells whether a table with guessed cells is largely blocks of prose, as in a brochure. */
static bool holds_prose(const struct region_finder *f, const struct pdf_table *t)
{
    const struct pdf_piece *pieces = (const void *)f->pieces.data;
    size_t prose = 0, bytes = 0;
    for (size_t i = 0; i < f->pieces.len / sizeof(*pieces); i++) {
        prose += pieces[i].block > 0 ? pieces[i].text.len : 0;
        bytes += pieces[i].text.len;
    }
    return !t->is_drawn && 5 * prose > 2 * bytes;
}

/* Tries the pieces of the rows that are still free, and the turned text within the region. */
static enum shoal_err try_rows(struct region_finder *f, const struct pdf_row *rows, size_t len,
                               struct pdf_box region, enum pdf_evidence evidence, uint32_t tag)
{
    struct buf taken; /* pointers to pieces */
    if (evidence != PDF_BY_TAGS && frames_prose(f, rows, len)) {
        return SHOAL_OK;
    }
    buf_init(&taken, 1u << 30);
    buf_reset(&f->pieces);
    for (const struct pdf_row *row = rows; row < rows + len; row++) {
        for (struct pdf_piece *p = row->pieces; p < row->pieces + row->len; p++) {
            if (!p->is_taken && p->table == NULL &&
                (evidence != PDF_BY_TAGS || p->words->tag.table == tag)) {
                buf_append(&f->pieces, p, sizeof(*p));
                buf_append(&taken, &p, sizeof(p));
            }
        }
    }
    const size_t upright = f->pieces.len;
    struct pdf_table *table = NULL;
    enum shoal_err rc = take_turned(f, region, &taken);
    if (taken.failed != SHOAL_OK || f->pieces.failed != SHOAL_OK) {
        rc = SHOAL_ENOMEM;
    }
    if (rc == SHOAL_OK && 2 * upright > f->pieces.len) {
        rc = pdf_table__make((const void *)f->pieces.data, f->pieces.len / sizeof(struct pdf_piece),
                             f->rules, evidence, f->arena, &table);
    }
    table = table != NULL && evidence != PDF_BY_TAGS && holds_prose(f, table) ? NULL : table;
    struct pdf_piece *const *pieces = (const void *)taken.data;
    for (size_t i = 0; i < taken.len / sizeof(*pieces); i++) {
        pieces[i]->is_taken = table != NULL;
    }
    buf_release(&taken);
    return table == NULL ? rc : add_table(f, table);
}

/* The outer cells of a head with round corners have no rules. Alignment finds that table whole. */
static bool lacks_outer_cells(const struct region_finder *f, const struct pdf_row *head)
{
    const struct pdf_rows *all = &f->turns[f->turn];
    for (size_t i = 0; i < all->len; i++) {
        if (all->list[i].pieces + 1 == head->pieces && all->list[i].len == head->len + 2) {
            return pdf_segment__names_items(all->list + i, all->len - i);
        }
    }
    return false;
}

/* Rules of one width may run through several blocks. Those that stand side by side are no table. */
static enum shoal_err try_segments(struct region_finder *f, const struct pdf_row *rows, size_t len,
                                   struct pdf_box region, enum pdf_evidence evidence)
{
    for (size_t at = 0, end = 0; at < len; at = end) {
        end = at + pdf_segment__end(rows + at, len - at, f->rules);
        struct pdf_columns sides = { .begin = at, .end = end };
        const bool is_cut = end - at < len;
        const bool is_grid = evidence == PDF_BY_GRID;
        /* The rules around a letterhead or totals say nothing about their cells. */
        if ((is_cut && !is_grid && !pdf_segment__names_items(rows + at, end - at)) ||
            ((is_cut || !is_grid) && pdf_segment__find_sides(rows, len, &sides))) {
            continue;
        }
        if (!lacks_outer_cells(f, rows + at)) {
            TRY(try_rows(f, rows + at, end - at, region, evidence, 0));
        }
    }
    return SHOAL_OK;
}

/* Collects the parts of the page's rows between two places. */
static struct pdf_rows rows_between(struct region_finder *f, float x0, float x1)
{
    const struct pdf_rows *all = &f->turns[f->turn];
    f->tries++;
    buf_reset(&f->rows);
    for (size_t i = 0; i < all->len; i++) {
        const struct pdf_row part = pdf_row__part(&all->list[i], x0, x1);
        if (part.len > 0) {
            buf_append(&f->rows, &part, sizeof(part));
        }
    }
    return (struct pdf_rows){ (void *)f->rows.data, f->rows.len / sizeof(struct pdf_row) };
}

/* Returns the first row from `at` on that stands below a height. */
static size_t row_below(struct pdf_rows rows, size_t at, float y)
{
    while (at < rows.len && rows.list[at].y - 0.3f * rows.list[at].pieces->size < y) {
        at++;
    }
    return at;
}

/* Rules often leave out the stub. Returns where it begins if names stand on the left of the
 * region's numbers, and else the region's own left side. */
static float find_stub(const struct region_finder *f, struct pdf_box region)
{
    const struct pdf_rows *all = &f->turns[f->turn];
    size_t rows = 0;
    size_t named = 0;
    float left = region.x0;
    for (size_t i = row_below(*all, 0, region.y0); i < all->len && all->list[i].y < region.y1;
         i++) {
        const struct pdf_row part = pdf_row__part(&all->list[i], region.x0, region.x1);
        const struct pdf_piece *p = part.pieces;
        if (part.len == 0 || table_phrase__kind(p[part.len - 1].text) == PHRASE_TEXT) {
            continue;
        }
        rows++;
        if (p > all->list[i].pieces && !p[-1].is_taken && fabsf(p[-1].y - p->y) < 0.2f * p->size &&
            table_phrase__kind(p->text) != PHRASE_TEXT && !table_phrase__begins_lower(p[-1].text)) {
            named++;
            left = pdf_min(left, p[-1].x0 - 1);
        }
    }
    return 3 * named > 2 * rows ? left : region.x0;
}

/* Rows that belong to a table already must not let another one grow over them. */
static void grow(const struct region_finder *f, struct pdf_rows rows, size_t *begin, size_t *end)
{
    size_t low = *begin;
    size_t high = *end;
    while (low > 0 && !rows.list[low - 1].pieces->is_taken) {
        low--;
    }
    while (high < rows.len && !rows.list[high].pieces->is_taken) {
        high++;
    }
    *begin -= low;
    *end -= low;
    table_rows__grow(rows.list + low, high - low, f->rules, begin, end);
    *begin += low;
    *end += low;
}

/* --- grids ------------------------------------------------------------------------------------ */

static size_t find_root(size_t *parents, size_t i)
{
    while (parents[i] != i) {
        parents[i] = parents[parents[i]];
        i = parents[i];
    }
    return i;
}

static bool has_inner_rule(const struct region_finder *f, const struct pdf_row *row,
                           struct pdf_box grid)
{
    return pdf_rules__between(&f->rules->vertical, grid.x0 + SAME_WIDTH_PT, grid.x1 - SAME_WIDTH_PT,
                              row->y - 0.3f * row->pieces->size) != NULL;
}

/* A frame may hold a title, notes and prose besides the table. */
static bool is_outside_cells(const struct region_finder *f, const struct pdf_row *row,
                             struct pdf_box grid)
{
    const struct pdf_piece *p = row->pieces;
    const bool is_title = table_row__is_caption(row) && row->len <= 3;
    return is_title || (!has_inner_rule(f, row, grid) &&
                        (table_row__cells(row) < 2 || p->x1 - p->x0 > 0.6f * (grid.x1 - grid.x0)));
}

static bool is_prose(const struct region_finder *f, const struct pdf_row *row, struct pdf_box grid)
{
    return table_row__is_caption(row) ||
           (is_outside_cells(f, row, grid) && is_outside_cells(f, row + 1, grid) &&
            is_outside_cells(f, row + 2, grid) && row[1].pieces->words_len > 8);
}

static enum shoal_err try_grid(struct region_finder *f, struct pdf_box grid)
{
    grid.x0 = find_stub(f, grid);
    const struct pdf_rows rows = rows_between(f, grid.x0, grid.x1);
    const size_t first = row_below(rows, 0, grid.y0);
    const size_t last = row_below(rows, first, grid.y1);
    enum shoal_err rc = f->rows.failed;
    for (size_t next = first; next < last && rc == SHOAL_OK;) {
        size_t begin = next;
        while (begin < last && is_outside_cells(f, &rows.list[begin], grid)) {
            begin++;
        }
        size_t end = begin;
        size_t ruled = 0;
        while (end < last &&
               (end == begin || end + 2 >= last || has_inner_rule(f, &rows.list[end], grid) ||
                !is_prose(f, &rows.list[end], grid))) {
            ruled += has_inner_rule(f, &rows.list[end++], grid);
        }
        next = end;
        while (end > begin && is_outside_cells(f, &rows.list[end - 1], grid)) {
            end--;
        }
        if (ruled == 0) {
            continue;
        }
        struct pdf_box region = grid;
        region.y0 = begin == first ? grid.y0 : rows.list[begin - 1].y;
        region.y1 = end == last ? grid.y1 : rows.list[end - 1].y;
        if (begin == first && end == last) {
            grow(f, rows, &begin, &end);
        }
        rc = try_segments(f, rows.list + begin, end - begin, region, PDF_BY_GRID);
    }
    return rc;
}

static int compare_areas(const void *a, const void *b)
{
    const struct pdf_box *p = a;
    const struct pdf_box *q = b;
    return pdf_order((q->x1 - q->x0) * (q->y1 - q->y0), (p->x1 - p->x0) * (p->y1 - p->y0));
}

/* A grid is a set of rules that touch one another. */
static void join_rules(const struct pdf_rules *rules, size_t *parents, struct pdf_box *boxes)
{
    const struct pdf_rule_list *h = &rules->horizontal;
    const struct pdf_rule_list *v = &rules->vertical;
    for (size_t i = 0; i < h->len + v->len; i++) {
        parents[i] = i;
        boxes[i] = PDF_BOX_NONE;
    }
    for (size_t i = 0; i < h->len; i++) {
        const struct pdf_rule *a = &h->rules[i];
        for (size_t k = pdf_rules__from(v, a->from - TOUCH_PT);
             k < v->len && v->rules[k].at <= a->to + TOUCH_PT && !a->marks_text; k++) {
            const struct pdf_rule *b = &v->rules[k];
            if (a->at < b->from - TOUCH_PT || a->at > b->to + TOUCH_PT) {
                continue;
            }
            const size_t root = find_root(parents, i);
            const size_t other = find_root(parents, h->len + k);
            const struct pdf_box both = pdf_box__union(boxes[root], boxes[other]);
            parents[other] = root;
            boxes[other] = PDF_BOX_NONE;
            boxes[root] = pdf_box__union(both, (struct pdf_box){ a->from, b->from, a->to, b->to });
        }
    }
}

static enum shoal_err find_grids(struct region_finder *f)
{
    const size_t rules = f->rules->horizontal.len + f->rules->vertical.len;
    size_t *parents = arena_array(f->arena, rules, sizeof(*parents));
    struct pdf_box *boxes = arena_array(f->arena, rules, sizeof(*boxes));
    if (parents == NULL || boxes == NULL) {
        return SHOAL_ENOMEM;
    }
    join_rules(f->rules, parents, boxes);
    size_t len = 0;
    for (size_t i = 0; i < rules; i++) {
        const struct pdf_box b = boxes[i];
        const struct pdf_rule_list *v = &f->rules->vertical;
        if (b.x1 - b.x0 > WIDTH_MIN_PT / 2 &&
            pdf_rules__from(v, b.x0 + SAME_WIDTH_PT) < pdf_rules__from(v, b.x1 - SAME_WIDTH_PT)) {
            boxes[len++] = b;
        }
    }
    qsort(boxes, len, sizeof(*boxes), compare_areas);
    for (size_t i = len; i > 0 && f->tries < TRIES_MAX; i--) {
        TRY(try_grid(f, boxes[i - 1])); /* A table comes before the frame around it. */
    }
    return SHOAL_OK;
}

/* --- rules of one width ----------------------------------------------------------------------- */

static bool is_as_wide(const struct pdf_rule *a, const struct pdf_rule *b)
{
    return !b->marks_text && fabsf(a->from - b->from) < SAME_WIDTH_PT &&
           fabsf(a->to - b->to) < SAME_WIDTH_PT;
}

/* Returns 1 for rows of a table, -1 for other text, and 0 if they may be either. */
static int judge_band(const struct pdf_row *rows, size_t len, const struct pdf_rule *rule)
{
    if (len > 0 && rows[len - 1].len == 1 && rule->at - rows[len - 1].y > 6 * rows->pieces->size) {
        return -1; /* The rule under them is that of the page's footer. */
    }
    size_t full = 0;
    size_t wide = 0;
    for (const struct pdf_row *row = rows; row < rows + len; row++) {
        const struct pdf_piece *p = row->pieces;
        const bool is_full = table_row__cells(row) > 1;
        if (p->is_taken || p->table != NULL || table_row__is_caption(row) ||
            p->x0 < rule->from - 2 * p->size || p[row->len - 1].x1 > rule->to + 2 * p->size ||
            (row > rows && row->y - row[-1].y > 6 * p->size)) {
            return -1;
        }
        full += is_full;
        wide += !is_full && p[row->len - 1].x1 - p->x0 > 0.7f * (rule->to - rule->from) &&
                p->x0 < rule->from + 0.15f * (rule->to - rule->from);
    }
    if (full == 0) {
        return len > 2 || wide > 1 ? -1 : 0;
    }
    return 4 * wide > full + 1 || (wide > 0 && len > 4 * full) ? -1 : 1;
}

/* Tries each run of bands between the rules that are as wide as the rule `top`. */
static enum shoal_err try_stack(struct region_finder *f, size_t top, bool *is_used)
{
    const struct pdf_rule_list *h = &f->rules->horizontal;
    const struct pdf_rule *rule = &h->rules[top];
    const struct pdf_rows rows = rows_between(f, rule->from - 1, rule->to + 1);
    struct pdf_box region = { rule->from, rule->at, rule->to, rule->at };
    size_t at = row_below(rows, 0, rule->at);
    size_t begin = at;
    size_t end = at;
    enum shoal_err rc = f->rows.failed;
    for (size_t i = top + 1; i <= h->len && rc == SHOAL_OK && rows.len > 0; i++) {
        if (i < h->len && !is_as_wide(rule, &h->rules[i])) {
            continue;
        }
        const size_t next = i < h->len ? row_below(rows, at, h->rules[i].at) : at;
        const int verdict = i < h->len ? judge_band(rows.list + at, next - at, &h->rules[i]) : -1;
        const bool is_name = verdict == 0 && next > at &&
                             rows.list[at].pieces->x0 > (3 * rule->from + rule->to) / 4 &&
                             rows.list[at].pieces->x0 + rows.list[at].pieces->x1 >
                                 rule->from + rule->to + 0.1f * (rule->to - rule->from);
        if (verdict < 0 && end > begin && find_stub(f, region) == region.x0) {
            grow(f, rows, &begin, &end);
            rc = try_segments(f, rows.list + begin, end - begin, region, PDF_BY_RULES);
        }
        if (i < h->len && (verdict < 0 || (verdict == 0 && end == begin && !is_name))) {
            begin = end = next;
            region.y0 = h->rules[i].at;
        } else if (verdict > 0 || is_name) {
            end = next;
            region.y1 = h->rules[i].at;
        }
        is_used[i] = true;
        at = next;
    }
    return rc;
}

static enum shoal_err find_stacks(struct region_finder *f)
{
    const struct pdf_rule_list *h = &f->rules->horizontal;
    bool *is_used = arena_array(f->arena, h->len + 1, sizeof(*is_used));
    enum shoal_err rc = is_used == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    while (rc == SHOAL_OK && f->tries < TRIES_MAX) {
        size_t widest = h->len;
        float width = WIDTH_MIN_PT;
        for (size_t i = 0; i < h->len; i++) {
            const struct pdf_rule *r = &h->rules[i];
            if (!is_used[i] && !r->marks_text && r->to - r->from > width) {
                widest = i;
                width = r->to - r->from + SAME_WIDTH_PT;
            }
        }
        if (widest == h->len) {
            break;
        }
        is_used[widest] = true;
        rc = try_stack(f, widest, is_used);
    }
    return rc;
}

/* --- tags ------------------------------------------------------------------------------------- */

static enum shoal_err find_tagged(struct region_finder *f)
{
    const struct pdf_rows *rows = &f->turns[f->turn];
    enum shoal_err rc = SHOAL_OK;
    for (uint32_t done = 0; rc == SHOAL_OK && f->tries++ < TRIES_MAX;) {
        uint32_t tag = UINT32_MAX;
        struct pdf_columns span = { .begin = 0 };
        for (const struct pdf_row *row = rows->list; row < rows->list + rows->len; row++) {
            for (const struct pdf_piece *p = row->pieces; p < row->pieces + row->len; p++) {
                const uint32_t own = p->words->tag.table;
                if (!p->is_taken && own > done && own < tag) {
                    tag = own;
                    span.begin = (size_t)(row - rows->list);
                }
                span.end = own == tag ? (size_t)(row - rows->list) + 1 : span.end;
            }
        }
        if (tag == UINT32_MAX) {
            break;
        }
        /* Word processors lay out a whole letterhead as a table. */
        const size_t len = span.end - span.begin;
        if (pdf_segment__end(rows->list + span.begin, len, f->rules) == len &&
            !pdf_segment__find_sides(rows->list, rows->len, &span)) {
            rc = try_rows(f, rows->list, rows->len, PDF_BOX_NONE, PDF_BY_TAGS, tag);
        }
        done = tag;
    }
    return rc;
}

/* --- the page --------------------------------------------------------------------------------- */

enum shoal_err pdf_table__find_regions(struct pdf_rows *turns, unsigned turn,
                                       const struct pdf_rules *rules, struct arena *arena)
{
    struct region_finder f = {
        .turns = turns, .turn = turn, .all_rules = rules, .rules = &rules[turn], .arena = arena
    };
    if (turns[turn].len < 2) {
        return SHOAL_OK;
    }
    buf_init(&f.rows, 1u << 30);
    buf_init(&f.pieces, 1u << 30);
    buf_init(&f.tables, 1u << 30);
    enum shoal_err rc = find_grids(&f);
    rc = rc == SHOAL_OK ? find_tagged(&f) : rc;
    rc = rc == SHOAL_OK ? find_stacks(&f) : rc;
    if (rc == SHOAL_OK && f.tables.len > 0) {
        rc = pdf_rows__renew(turns, turn, &f.tables, rules, arena);
    }
    buf_release(&f.rows);
    buf_release(&f.pieces);
    buf_release(&f.tables);
    return rc;
}
