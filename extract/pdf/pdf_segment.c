#include "extract/pdf/pdf_segment.h"

#include "base/scan.h"
#include "extract/letter.h"
#include "extract/pdf/table/draft.h"
#include "text/shown_text.h"

#define LABEL_WORDS_MAX 5
#define LABEL_BYTES_MAX 60
#define BLOCK_ROWS_MAX 40 /* of a letterhead or of totals; this also bounds the work */
#define ADDRESS_ROWS_MAX 8
#define SIDE_PIECES_MAX 8
#define NAME_ROWS_MAX 5 /* from the names of columns to their first numbers */
#define WIDER 1.3f      /* than the distance of the lines before */
#define APART 2.1f      /* sizes between two baselines: a blank line stands between them */

/* --- pieces and rows -------------------------------------------------------------------------- */

size_t pdf_segment__label(struct slice text)
{
    for (size_t i = 1; i < text.len && i < LABEL_BYTES_MAX; i++) {
        if (text.data[i] == ':' && (i + 1 == text.len || text.data[i + 1] == ' ')) {
            return shown_text_count_words(slice_make(text.data, i)) <= LABEL_WORDS_MAX ? i + 1 : 0;
        }
    }
    return 0;
}

bool pdf_segment__has_digit(struct slice text)
{
    while (text.len > 0) {
        if (letter__is_digit(letter__take(&text))) {
            return true;
        }
    }
    return false;
}

static bool is_text(const struct pdf_piece *p)
{
    return table_phrase__kind(p->text) == PHRASE_TEXT;
}

static const struct pdf_piece *last_of(const struct pdf_row *row)
{
    return &row->pieces[row->len - 1];
}

static bool is_apart(const struct pdf_row *row)
{
    return row->y - row[-1].y > APART * pdf_min(row->pieces->size, row[-1].pieces->size);
}

bool pdf_segment__is_sum(const struct pdf_row *row)
{
    const bool has_sign = row->len == 3 && row->pieces[1].text.len <= 3 &&
                          !pdf_segment__has_digit(row->pieces[1].text);
    return (row->len == 2 || has_sign) && is_text(row->pieces) &&
           table_phrase__is_amount(last_of(row));
}

static bool is_item(const struct pdf_row *row)
{
    const struct pdf_piece *p = row->pieces;
    const bool has_two_sums = row->len == 4 && is_text(p) && table_phrase__is_amount(p + 1) &&
                              is_text(p + 2) && p[2].x0 - p[1].x1 > p[1].x0 - p->x1;
    return row->len > 2 && !pdf_segment__is_sum(row) && !has_two_sums &&
           (table_phrase__is_amount(last_of(row)) || table_phrase__is_amount(last_of(row) - 1));
}

/* --- cuts across ------------------------------------------------------------------------------ */

bool pdf_segment__names_items(const struct pdf_row *rows, size_t len)
{
    size_t names = 0;
    for (const struct pdf_piece *p = rows->pieces; p <= last_of(rows); p++) {
        if (pdf_segment__has_digit(p->text)) {
            return false;
        }
        names += is_text(p);
    }
    for (size_t i = 1; i < len && i <= NAME_ROWS_MAX && names > 2; i++) {
        if (is_item(&rows[i]) || pdf_segment__is_sum(&rows[i]) ||
            (rows[i].len == rows->len && is_text(rows[i].pieces) && !is_text(last_of(&rows[i])))) {
            return true;
        }
    }
    return len == 1 && names > 3; /* The rule under the names may be the last one. */
}

/* Tells whether the rows above some names are neither more names nor items in the same columns. */
static bool is_letterhead(const struct pdf_row *rows, size_t len)
{
    size_t values = 0;
    for (const struct pdf_row *row = rows; row < rows + len; row++) {
        if (is_item(row) && row->len >= rows[len].len) {
            return false;
        }
        for (const struct pdf_piece *p = row->pieces; p <= last_of(row); p++) {
            const bool is_value = p > row->pieces && p[-1].x0 < rows[len].pieces->x1 &&
                                  !is_text(p) && p->text.len > strlen("2024-25");
            values += table_phrase__is_amount(p) || is_value ? 2 : pdf_segment__label(p->text) > 0;
        }
        values += pdf_segment__has_digit(row->pieces->text) &&
                  row->pieces->x0 < rows[len].pieces->x1;
    }
    /* The upper lines of a head have fewer names than the last. */
    return values > 1 || (len > 1 && rows->len > rows[len].len && is_apart(&rows[len]));
}

/* Tells whether the first row begins the totals under an item: its words are not where the item's
 * name is, and no further item follows. */
static bool begins_totals(const struct pdf_row *rows, size_t len, const struct pdf_row *item)
{
    if (!pdf_segment__is_sum(rows) || rows->pieces->x0 < item->pieces->x1 ||
        last_of(rows)->x1 < item->pieces[item->len / 2].x0) {
        return false;
    }
    for (const struct pdf_piece *p = item->pieces; p <= last_of(item); p++) {
        if (is_text(p) && (p < item->pieces + item->len / 2 || p->words_len > 1) &&
            fabsf(p->x0 - rows->pieces->x0) < p->size) {
            return false;
        }
    }
    for (size_t i = 1; i < len && !pdf_segment__names_items(rows + i, len - i); i++) {
        if (i > BLOCK_ROWS_MAX || (is_item(&rows[i]) && rows[i].pieces->x0 < item->pieces->x1)) {
            return false;
        }
    }
    return true;
}

static bool is_set_alike(const struct pdf_row *a, const struct pdf_row *b)
{
    return last_of(a)->is_bold == last_of(b)->is_bold && last_of(a)->size == last_of(b)->size;
}

/* Tells whether the rows are captions in a font of their own, and one value under each. */
static bool has_one_value(const struct pdf_row *rows, size_t len)
{
    size_t end = 2;
    while (end < len && rows[end].len == 1) {
        end++;
    }
    return end == len && rows->len > 1 && rows[1].len > 1 && !is_set_alike(rows, rows + 1);
}

/* Tells whether these rows are fields of a form, which a wider distance ends. They have labels with
 * colons, or captions above their values in a font that the next row has again. */
static bool ends_fields(const struct pdf_row *rows, size_t len)
{
    const struct pdf_row *next = &rows[len];
    if (len < 2 || pdf_segment__is_sum(next) ||
        next->y - next[-1].y < WIDER * (next[-1].y - next[-2].y)) {
        return false;
    }
    size_t labels = 0;
    bool has_head = false;
    bool has_captions = next->len > 1 && has_one_value(rows, len) && is_set_alike(rows, next);
    for (const struct pdf_row *row = rows; row <= next; row++) {
        for (const struct pdf_piece *p = row->pieces; p <= last_of(row); p++) {
            labels += row < next && row->len > 1 && pdf_segment__label(p->text) > 0;
            has_captions = has_captions && ((row > rows && row < next) || is_text(p));
        }
        has_head |= row->len > 1 && labels == 0;
    }
    return has_captions || (!has_head && labels > 1 && 2 * labels > len && is_apart(next));
}

/* Tells whether a row proves to be a head: it has only words, and the next row ends in a number. */
static bool is_new_head(const struct pdf_row *head)
{
    const struct pdf_piece *name = last_of(head);
    const struct pdf_piece *value = last_of(head + 1);
    bool is_head = head->len > 1 && head[1].len >= head->len && !is_text(value) &&
                   pdf_segment__has_digit(value->text) &&
                   (!is_set_alike(head, head + 1) || (head->len > 2 && is_item(head + 1))) &&
                   name->x0 < value->x1 && value->x0 < name->x1 &&
                   head->pieces->x0 < head[1].pieces->x1;
    for (const struct pdf_piece *p = head->pieces; p <= name && is_head; p++) {
        is_head = is_text(p) && !pdf_segment__has_digit(p->text);
    }
    return is_head;
}

size_t pdf_segment__end(const struct pdf_row *rows, size_t len, const struct pdf_rules *rules)
{
    const struct pdf_row *item = NULL;
    for (size_t i = 1; i < len; i++) {
        const struct pdf_row *row = &rows[i];
        item = is_item(row - 1) && (item == NULL || row[-1].len >= item->len) ? row - 1 : item;
        if (item != NULL && begins_totals(row, len - i, item)) {
            return i;
        }
        if (i > BLOCK_ROWS_MAX) {
            continue;
        }
        const bool is_set_off = is_apart(row) ||
                                pdf_rules__between(&rules->horizontal, row[-1].y, row->y,
                                                   row->pieces->x1) != NULL;
        const bool is_head = i + 1 < len && (is_set_off || !is_set_alike(row - 1, row)) &&
                             is_new_head(row);
        const bool has_names = is_head || (is_set_off && pdf_segment__names_items(row, len - i));
        const bool has_body = i > NAME_ROWS_MAX || (i > 1 && is_new_head(row - 2));
        if ((item == NULL && ends_fields(rows, i)) || (has_names && is_letterhead(rows, i)) ||
            (is_head && (item == NULL ? has_body : !is_set_alike(row, row + 1)))) {
            return i;
        }
    }
    return len;
}

/* --- cuts down -------------------------------------------------------------------------------- */

/* The counts are of the pieces next to the gutter. */
struct segment_side {
    size_t lines;
    size_t labels; /* They end with a colon. */
    size_t pairs;  /* They begin with a label, and its value stands on the same side. */
    size_t values;
    size_t with_digits;
    uint32_t first, last; /* in the order of drawing */
};

static void add_line(struct segment_side *s, const struct pdf_row *part, const struct pdf_piece *p)
{
    const size_t label = pdf_segment__label(part->pieces->text);
    s->labels += letter__last(p->text) == ':';
    s->pairs += (label > 0 && (label < part->pieces->text.len ||
                               (part->len > 1 && letter__last(part->pieces[1].text) != ':'))) ||
                (part->len == 2 && is_text(part->pieces) &&
                 pdf_segment__has_digit(part->pieces[1].text) && !is_text(&part->pieces[1]));
    s->values += !is_text(p);
    s->with_digits += pdf_segment__has_digit(p->text);
    s->first = s->lines == 0 || p->words->order < s->first ? p->words->order : s->first;
    s->last = p->words->order > s->last ? p->words->order : s->last;
    s->lines++;
}

static bool crosses(const struct pdf_row *row, float gutter)
{
    for (const struct pdf_piece *p = row->pieces; p <= last_of(row); p++) {
        if (p->table != NULL || (p->x0 < gutter && p->x1 > gutter)) {
            return true;
        }
    }
    return false;
}

static bool is_record(const struct pdf_row *row)
{
    return is_item(row) ||
           (row->len > 2 && table_phrase__kind(last_of(row)->text) == PHRASE_NUMBER &&
            !is_text(last_of(row) - 1) && letter__last(last_of(row)[-1].text) != ':');
}

/* Some lines of an address have numbers among their words. The cells of a column are more alike. */
static bool is_address(const struct segment_side *s)
{
    return s->lines > 2 && s->with_digits > 0 && s->with_digits < s->lines &&
           3 * s->values < s->lines;
}

static bool are_sides(const struct pdf_row *rows, size_t len, float gutter)
{
    struct segment_side left = { 0 };
    struct segment_side right = { 0 };
    size_t shared = 0;
    size_t colons = 0;
    bool has_titles = false;
    bool has_cells = false;
    for (const struct pdf_row *row = rows; row < rows + len; row++) {
        const struct pdf_row a = pdf_row__part(row, -INFINITY, gutter);
        const struct pdf_row b = pdf_row__part(row, gutter, INFINITY);
        if (crosses(row, gutter) || (a.len > 0 && b.len > 0 && (is_record(&a) || is_record(&b)))) {
            return false;
        }
        if (a.len > 0) {
            add_line(&left, &a, last_of(&a));
        }
        if (b.len > 0) {
            add_line(&right, &b, b.pieces);
            colons += pdf_segment__label(b.pieces->text) > 0;
        }
        shared += a.len > 0 && b.len > 0 && fabsf(last_of(&a)->y - b.y) < 0.1f * b.pieces->size;
        has_cells |= a.len > 1 || b.len > 1;
        has_titles |= left.lines == 1 && right.lines == 1 && left.labels + right.labels == 2;
    }
    if (len > 2 && rows->len < 4 && has_one_value(rows, len)) {
        return left.lines > 0 && right.lines > 1 && rows->pieces->x0 < gutter &&
               last_of(rows)->x0 > gutter;
    }
    if (has_titles) {
        return left.lines > 1 && right.lines > 1 && left.values < 2 && right.values < 2;
    }
    if (left.lines == 0 || 2 * left.labels > left.lines || 2 * right.values >= right.lines) {
        return false;
    }
    if (left.pairs == left.lines && right.pairs == right.lines) {
        return shared < len || len < 4 || colons > 0;
    }
    if (3 * right.pairs >= 2 * right.lines && 3 * colons >= 2 * right.lines) {
        return right.lines > 1;
    }
    if ((is_address(&left) && is_address(&right) && len <= ADDRESS_ROWS_MAX &&
         (!has_cells || colons > 1)) ||
        (!has_cells && 3 * left.pairs > left.lines && 3 * right.pairs > right.lines)) {
        return true;
    }
    if (is_address(&left) && right.lines > 2 &&
        (4 * shared < left.lines || (right.pairs == right.lines && shared < right.lines))) {
        return true;
    }
    /* A column of labels may be drawn before its values. Unlike an address it has no digits. */
    const bool is_drawn_apart = (left.last < right.first || right.last < left.first) &&
                                right.last != PDF_WORD_FILLED_IN;
    return is_drawn_apart && left.lines > 1 && right.lines > 1 &&
           (left.pairs > 0 || 2 * left.values < left.lines) &&
           (left.with_digits > 0 || 2 * shared < left.lines);
}

bool pdf_segment__find_sides(const struct pdf_row *rows, size_t len, struct pdf_columns *c)
{
    c->gutter = -INFINITY;
    for (const struct pdf_row *row = rows + c->begin; row < rows + c->end; row++) {
        if (row->len > SIDE_PIECES_MAX || c->end - c->begin > BLOCK_ROWS_MAX) {
            return false;
        }
        for (const struct pdf_piece *p = row->pieces; p <= last_of(row); p++) {
            const float gutter = p->x0 - 0.5f * p->size;
            if (gutter > c->gutter && are_sides(rows + c->begin, c->end - c->begin, gutter)) {
                c->gutter = gutter;
                c->is_right_to_left = p->is_right_to_left;
            }
        }
    }
    if (isinf(c->gutter)) {
        return false;
    }
    const float pitch = c->end > c->begin + 1 ? rows[c->end - 1].y - rows[c->end - 2].y : 0;
    while (c->begin > 0 && !is_apart(&rows[c->begin]) && !crosses(&rows[c->begin - 1], c->gutter)) {
        c->begin--;
    }
    const struct pdf_row *titles = c->begin > 0 ? &rows[c->begin - 1] : NULL;
    c->begin -= titles != NULL && titles->len == 2 && !crosses(titles, c->gutter) &&
                fabsf(titles->pieces[1].x0 - c->gutter) < titles->pieces->size;
    while (c->end < len && rows[c->end].len == 1 &&
           (!is_apart(&rows[c->end]) || rows[c->end].y - rows[c->end - 1].y < pitch + 1) &&
           !crosses(&rows[c->end], c->gutter)) {
        c->end++;
    }
    c->has_whole_lines = true;
    return true;
}
