/* A table without rules is a run of rows with several pieces. Rows of one piece may stand between
 * them: titles of groups, and lines of cells that wrap. Prose, captions and wide gaps end it. */
#include "extract/letter.h"
#include "extract/pdf/pdf_segment.h"
#include "extract/pdf/table/draft.h"

#include <string.h>
#include <strings.h>

/* Sizes between two baselines. */
#define ROW_DISTANCE_MAX 4.0f
#define HEAD_DISTANCE_MAX 2.3f
#define LINE_DISTANCE_MAX 1.5f
#define HEAD_ROWS_MAX 8
#define DESCRIPTION_ROWS_MAX 8
#define BETWEEN_ROWS_MAX 3 /* of one piece, between a head and its first numbers */
#define TITLES_MAX 4       /* rows in a row that have only a stub */

/* The blanks of a justified line may be wide, but all are equally wide. */
static bool is_justified(const struct pdf_row *row)
{
    const struct pdf_piece *p = row->pieces;
    size_t equal = 0;
    size_t lower = 0;
    for (size_t i = 1; i < row->len; i++) {
        const float gap = p[i].x0 - p[i - 1].x1;
        equal += gap < 3 * p->size && fabsf(gap - (p[1].x0 - p->x1)) < 0.12f * p->size &&
                 table_phrase__kind(p[i].text) == PHRASE_TEXT;
        lower += table_phrase__begins_lower(p[i].text);
    }
    return row->len > 3 && 3 * equal >= 2 * (row->len - 1) && lower > 0;
}

/* "4", "3.2.1": the number of a section, or of a line. */
static bool is_ordinal(struct slice text)
{
    size_t len = 0;
    while (len < text.len &&
           (letter__is_digit((unsigned char)text.data[len]) || text.data[len] == '.')) {
        len++;
    }
    return len == text.len && (len < 4 || memchr(text.data, '.', len) != NULL);
}

size_t table_row__cells(const struct pdf_row *row)
{
    const struct pdf_piece *p = row->pieces;
    const bool is_item = row->len == 2 && table_phrase__kind(p[1].text) == PHRASE_TEXT &&
                         (table_phrase__is_marker(p->text) || is_ordinal(p->text)) &&
                         p[1].x0 - p->x1 < 4 * p->size;
    if (is_item || is_justified(row) || (row->len == 2 && table_row__is_caption(row))) {
        return 1;
    }
    /* Numbers may stand so close that they are one piece. */
    size_t numbers = 0;
    for (size_t i = 1; i < p->words_len && row->len == 1; i++) {
        const struct pdf_word *w = &p->words[i];
        numbers += w->x0 - w[-1].x1 > 0.45f * w->size &&
                   table_phrase__kind(w->text) == PHRASE_NUMBER &&
                   table_phrase__kind(w[-1].text) == PHRASE_NUMBER;
    }
    return numbers > 1 ? numbers + 1 : row->len;
}

bool table_row__is_caption(const struct pdf_row *row)
{
    static const char *const numbered[] = { "table",   "tableau", "tabelle", "tabla",
                                            "tabella", "tabela",  "tabel",   "tab.",
                                            "figure",  "fig.",    "exhibit", "table:" };
    static const char *const notes[] = { "source:", "sources:", "note:", "notes:", "quelle:" };
    const struct pdf_piece *p = row->pieces;
    const struct slice word = p->words->text;
    for (size_t i = 0; i < sizeof(numbered) / sizeof(numbered[0]) && p->words_len > 1; i++) {
        if (word.len == strlen(numbered[i]) && strncasecmp(word.data, numbered[i], word.len) == 0) {
            const struct slice number = p->words[1].text;
            return table_phrase__kind(number) != PHRASE_TEXT || number.len <= 2 ||
                   letter__is_digit((unsigned char)number.data[number.len - 2]);
        }
    }
    for (size_t i = 0; i < sizeof(notes) / sizeof(notes[0]); i++) {
        if (word.len == strlen(notes[i]) && strncasecmp(word.data, notes[i], word.len) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_typed_rule(const struct pdf_row *row)
{
    return row->pieces->words->is_rule && row->pieces[row->len - 1].words->is_rule;
}

static bool has_table(const struct pdf_row *row)
{
    for (size_t i = 0; i < row->len; i++) {
        if (row->pieces[i].table != NULL) {
            return true;
        }
    }
    return false;
}

static float distance(const struct pdf_row *above, const struct pdf_row *below)
{
    return (below->y - above->y) / pdf_min(above->pieces->size, below->pieces->size);
}

static float right_of(const struct pdf_row *row)
{
    return row->pieces[row->len - 1].x1;
}

/* Counts the gaps of `model` that a piece of the row covers. */
static size_t count_covered(const struct pdf_row *row, const struct pdf_row *model)
{
    size_t covered = 0;
    size_t at = 0;
    for (size_t i = 1; i < model->len; i++) {
        while (at < row->len && row->pieces[at].x1 < model->pieces[i].x0 + 1) {
            at++;
        }
        covered += at < row->len && row->pieces[at].x0 < model->pieces[i - 1].x1 - 1;
    }
    return covered;
}

/* Is a row of one piece a line of text, rather than a part of the table that `model` is a row of?
 */
static bool is_text(const struct pdf_row *row, const struct pdf_row *model)
{
    const float width = right_of(model) - model->pieces->x0;
    const bool is_wide = right_of(row) - row->pieces->x0 > 0.6f * width;
    return row->pieces->size > 1.15f * model->pieces->size ||
           (is_wide && (model->len == 1 || count_covered(row, model) > 0) &&
            row->pieces->x0 < model->pieces->x1);
}

/* Tells whether a row of one piece is two cells that nearly touch, in the columns of `model`. */
static bool has_close_cells(const struct pdf_row *row, const struct pdf_row *model)
{
    const struct pdf_piece *p = row->pieces;
    if (row->len > 1 || model->len != 2 || fabsf(p->x0 - model->pieces->x0) > 1) {
        return false;
    }
    for (size_t i = 1; i < p->words_len; i++) {
        if (table_phrase__has_cell_at(p, i, model->pieces[1].x0)) {
            return true;
        }
    }
    return false;
}

static bool has_numbers(const struct pdf_row *row)
{
    const struct pdf_piece *last = &row->pieces[row->len - 1];
    return row->len > 1 &&
           (table_phrase__kind(last->text) == PHRASE_NUMBER || table_phrase__is_amount(last));
}

/* Does a row of several pieces go on with the table? After a gap, words over numbers begin anew. */
static bool fits(const struct pdf_row *row, const struct pdf_row *model, float gap)
{
    const struct pdf_piece *last = &row->pieces[row->len - 1];
    if (has_numbers(model) && gap > HEAD_DISTANCE_MAX && row->len > 1 && !has_numbers(row) &&
        table_phrase__kind(last->text) != PHRASE_BLANK &&
        table_phrase__kind(last[-1].text) != PHRASE_NUMBER) {
        return false;
    }
    return model->len < 2 || count_covered(row, model) + 1 < model->len ||
           count_covered(model, row) + 1 < row->len;
}

/* Is the row of one piece the end of a cell in the row above? */
static bool ends_cell(const struct pdf_row *row, const struct pdf_row *model)
{
    const struct pdf_piece *p = row->pieces;
    return row->len == 1 && distance(row - 1, row) < LINE_DISTANCE_MAX &&
           count_covered(row, model) == 0 && p->size > 0.9f * model->pieces->size &&
           (p->x0 > model->pieces->x1 || table_phrase__begins_lower(p->text));
}

/* Tells whether the next row of several pieces has numbers in the columns of `model`. */
static bool has_next_item(const struct pdf_row *rows, size_t len, const struct pdf_row *model)
{
    const struct pdf_row *row = rows;
    while (row + 1 < rows + len && row < rows + DESCRIPTION_ROWS_MAX && row->len == 1) {
        row++;
    }
    return row->len > 3 && row->len + 1 >= model->len && has_numbers(row) &&
           count_covered(row, model) == 0;
}

/* Tells whether `head` has names, and no stub, over the numbers of `body`. */
static bool is_head_of(const struct pdf_row *head, const struct pdf_row *body)
{
    return head->len > 1 && !has_numbers(head) && has_numbers(body) && body->len >= head->len &&
           head->pieces->x0 > body->pieces->x1 && count_covered(body, head) == 0;
}

/* A head is narrower than its table, and often smaller. So a line under it, such as a unit or the
 * name of a group, is compared with the first row of numbers. Returns that row, or else `model`. */
static const struct pdf_row *find_body(const struct pdf_row *rows, size_t len,
                                       const struct pdf_row *model)
{
    const struct pdf_row *row = rows;
    while (row + 1 < rows + len && row < rows + BETWEEN_ROWS_MAX && row->len == 1) {
        row++;
    }
    return is_head_of(model, row) ? row : model;
}

/* Returns the row behind a table that has the row `model`, and reaches to `end` at least. */
static size_t grow_down(const struct pdf_row *rows, size_t len, const struct pdf_row *model,
                        size_t end)
{
    size_t titles = 0;
    float gap = 0;
    for (size_t i = end; i < len && titles <= TITLES_MAX; i++) {
        const struct pdf_row *row = &rows[i];
        gap = pdf_max(gap, distance(row - 1, row));
        /* The description of an item may have many lines, a note, and room for more. */
        const bool is_described = has_next_item(row, len - i, model);
        if (gap > (is_described ? 1.5f : 1) * ROW_DISTANCE_MAX || has_table(row) ||
            (table_row__is_caption(row) && !is_described)) {
            break;
        }
        if (is_typed_rule(row)) {
            end = end == i ? i + 1 : end;
        } else if (table_row__cells(row) > 1) {
            if (!fits(row, model, gap)) {
                break;
            }
            model = row->len >= model->len || has_numbers(row) ? row : model;
            end = i + 1;
            titles = 0;
            gap = 0;
        } else if (has_close_cells(row, model)) {
            end = i + 1;
            titles = 0;
            gap = 0;
        } else if (is_text(row, find_body(row, len - i, model))) {
            break;
        } else if (end == i && ends_cell(row, model)) {
            end = i + 1;
        } else {
            titles += !is_described && row->pieces->x0 < model->pieces->x1;
        }
    }
    return end;
}

/* Is the row of one piece a name over some columns, rather than a title over the table? */
static bool is_name(const struct pdf_row *row, struct pdf_box table, const struct pdf_rules *rules)
{
    const struct pdf_piece *p = row->pieces;
    const float width = table.x1 - table.x0;
    const float middle = (p->x0 + p->x1) / 2;
    const struct pdf_rule *rule = pdf_rules__between(&rules->horizontal, p->y, row[1].y, middle);
    if (rule != NULL) {
        return rule->from > table.x0 + 0.1f * width && p->x0 > rule->from - p->size;
    }
    return p->x0 > table.x0 + 0.2f * width && middle > table.x0 + 0.56f * width &&
           p->x1 < table.x1 + p->size && p->size < 1.1f * row[1].pieces->size;
}

static bool has_names(const struct pdf_row *row, const struct pdf_row *model, struct pdf_box table)
{
    if (has_table(row) || table_row__is_caption(row)) {
        return false;
    }
    return row->len > 1 && (row->len > 2 || table_row__cells(row) > 1) &&
           count_covered(model, row) + 1 < row->len &&
           row->pieces->x1 - row->pieces->x0 < 0.5f * (table.x1 - table.x0);
}

/* Returns the row of the head that such lines part from the numbers at `begin`, or `begin`. */
static size_t find_parted_head(const struct pdf_row *rows, size_t begin, size_t end)
{
    const struct pdf_row *body = &rows[begin];
    while (body + 1 < rows + end && body->len == 1) {
        body++;
    }
    for (size_t i = begin; i > 0 && begin - i <= BETWEEN_ROWS_MAX; i--) {
        const struct pdf_row *row = &rows[i - 1];
        if (has_table(row) || distance(row, row + 1) > ROW_DISTANCE_MAX) {
            break;
        }
        if (row->len > 1) {
            return i < begin && is_head_of(row, body) ? i - 1 : begin;
        }
        if (is_text(row, body) || table_row__is_caption(row)) {
            break;
        }
    }
    return begin;
}

static size_t grow_up(const struct pdf_row *rows, size_t begin, size_t end,
                      const struct pdf_rules *rules)
{
    const struct pdf_box table = pdf_rows__box(rows + begin, end - begin);
    const struct pdf_row *model = &rows[begin];
    for (size_t i = begin; i < end; i++) {
        model = rows[i].len > model->len ? &rows[i] : model;
    }
    for (begin = find_parted_head(rows, begin, end); begin > 0; begin--) {
        const struct pdf_row *row = &rows[begin - 1];
        const bool is_wrapped = ((begin > 1 && distance(row - 1, row) < LINE_DISTANCE_MAX &&
                                  has_names(row - 1, model, table)) ||
                                 distance(row, row + 1) < 0.85f) &&
                                !is_text(row, model);
        if (distance(row, row + 1) > HEAD_DISTANCE_MAX + (row->len > 2 || is_wrapped ? 0.8f : 0) ||
            has_table(row) || table_row__is_caption(row)) {
            break;
        }
        if (!has_names(row, model, table) && !is_typed_rule(row) && !has_close_cells(row, model) &&
            (row->len > 1 || !(is_wrapped || is_name(row, table, rules)))) {
            break;
        }
    }
    return begin;
}

void table_rows__grow(const struct pdf_row *rows, size_t len, const struct pdf_rules *rules,
                      size_t *begin, size_t *end)
{
    size_t model = *end - 1;
    while (model > *begin && table_row__cells(&rows[model]) < 2) {
        model--;
    }
    *begin = grow_up(rows, *begin, *end, rules);
    /* Rules may frame the head alone, and a total may stand under the last one. But notes and text
     * stand there too. */
    bool is_head = *end - *begin <= HEAD_ROWS_MAX;
    for (size_t i = *begin; i < *end; i++) {
        is_head = is_head &&
                  !(has_numbers(&rows[i]) && rows[i].pieces->x0 < rows[model].pieces->x1);
    }
    bool has_more = false;
    for (size_t i = *end; i < len && i < *end + 3; i++) {
        has_more = has_more || (has_numbers(&rows[i]) && rows[i].len + 1 >= rows[model].len);
    }
    if (*end < len && (is_head || (has_more && has_numbers(&rows[model]) &&
                                   distance(&rows[*end - 1], &rows[*end]) < HEAD_DISTANCE_MAX))) {
        const bool is_apart = is_head && has_numbers(&rows[*end]) &&
                              distance(&rows[*end - 1], &rows[*end]) < 1.5f * ROW_DISTANCE_MAX;
        const size_t grown = grow_down(rows, len, &rows[is_apart ? *end : model], *end + is_apart);
        *end = has_more || grown > *end + 2 ? grown : *end;
    }
}

static enum shoal_err make(const struct pdf_row *rows, size_t len, const struct pdf_rules *rules,
                           struct arena *arena, struct pdf_table **out)
{
    size_t pieces_len = 0;
    for (size_t i = 0; i < len; i++) {
        pieces_len += rows[i].len;
    }
    struct pdf_piece *pieces = arena_array(arena, pieces_len, sizeof(*pieces));
    if (pieces == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0, at = 0; i < len; at += rows[i++].len) {
        memcpy(pieces + at, rows[i].pieces, rows[i].len * sizeof(*pieces));
    }
    return pdf_table__make(pieces, pieces_len, rules, PDF_BY_ALIGNMENT, arena, out);
}

enum shoal_err pdf_table__find_aligned(const struct pdf_row *rows, size_t len,
                                       const struct pdf_rules *rules, struct arena *arena,
                                       struct pdf_table_rows *out)
{
    *out = (struct pdf_table_rows){ .begin = len, .end = len };
    for (size_t i = 0, used = 0; i < len;) {
        if (table_row__cells(&rows[i]) < 2 || has_table(&rows[i])) {
            i++;
            continue;
        }
        const size_t end = i + pdf_segment__end(rows + i, grow_down(rows, len, &rows[i], i + 1) - i,
                                                rules);
        if (end == i + 1) {
            used = i = end;
            continue;
        }
        const size_t begin = used + grow_up(rows + used, i - used, end - used, rules);
        out->sides = (struct pdf_columns){ .begin = begin, .end = end };
        if (pdf_segment__find_sides(rows, len, &out->sides)) {
            out->begin = out->sides.begin;
            out->end = out->sides.end;
            return SHOAL_OK;
        }
        const enum shoal_err rc = make(rows + begin, end - begin, rules, arena, &out->table);
        if (rc != SHOAL_OK || out->table != NULL) {
            out->begin = begin;
            out->end = end;
            return rc;
        }
        used = i = end;
    }
    return SHOAL_OK;
}
