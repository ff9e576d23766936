#include "extract/letter.h"
#include "extract/pdf/pdf_text.h"
#include "extract/pdf/table/draft.h"
#include "text/parse/table_head.h"

#include <stdlib.h>
#include <string.h>

#define HEAD_LINES_MAX 60 /* Each turned name may have a line of its own. */
#define UNRULED_LINES_MAX 7
#define TITLE_LINES_MAX 4
#define NAME_BYTES_MAX 100

/* --- what a line is --------------------------------------------------------------------------- */

static bool has_stub(const struct table_line *line)
{
    return line->phrases->first == 0;
}

static bool is_label(const struct table_phrase *p)
{
    return p != NULL && letter__last(p->piece.text) == ':';
}

/* Tells whether a line, not the first, has only a stub and stands clear of the one above. */
static bool is_group_title(const struct table_draft *d, size_t index)
{
    const struct table_line *line = &d->lines[index];
    return line->len == 1 && has_stub(line) && line->y - line[-1].y > 0.85f * d->lines->size;
}

/* "(1) (2) (3)" under the names. */
static bool numbers_columns(const struct table_line *line)
{
    long last = 0;
    for (size_t i = 0; i < line->len; i++) {
        const struct slice text = line->phrases[i].piece.text;
        long number = 0;
        for (size_t k = 0; k < text.len && text.len <= 4; k++) {
            const bool is_digit = letter__is_digit((unsigned char)text.data[k]);
            number = is_digit ? 10 * number + (text.data[k] - '0') : number;
        }
        if (i == 0 ? number < 1 || number > 2 : number != last + 1) {
            return false;
        }
        last = number;
    }
    return line->len > 2;
}

static bool has_numbers(const struct table_line *line)
{
    const size_t numbers = table_line__count(line, PHRASE_NUMBER);
    const size_t blanks = table_line__count(line, PHRASE_BLANK);
    const size_t cells = line->len - has_stub(line);
    return (numbers > 0 && 3 * (numbers + blanks) >= cells && !numbers_columns(line)) ||
           (blanks == cells && cells > 0 && has_stub(line) &&
            strchr("#(", line->phrases[1].piece.text.data[0]) == NULL &&
            (cells > 1 || line->phrases[1].piece.text.data[0] == '-'));
}

static bool is_record(const struct table_line *line)
{
    return has_stub(line) && has_numbers(line);
}

/* Names of columns may be numbers, but hardly such as "12.5" or "1,204". */
static bool has_measures(const struct table_line *line)
{
    for (const struct table_phrase *p = line->phrases; p < line->phrases + line->len; p++) {
        const struct slice text = p->piece.text;
        if (p->first > 0 && p->kind == PHRASE_NUMBER &&
            (memchr(text.data, '.', text.len) != NULL || memchr(text.data, ',', text.len) != NULL ||
             (text.len > 4 && letter__is_digit(letter__last(text)) &&
              memchr(text.data, '^', text.len) == NULL &&
              memchr(text.data, ' ', text.len) == NULL))) {
            return true;
        }
    }
    return false;
}

static bool is_numeric(const struct table_draft *d, size_t from)
{
    size_t numeric = 0;
    size_t full = 0;
    for (size_t i = from; i < d->lines_len; i++) {
        numeric += has_numbers(&d->lines[i]);
        full += d->lines[i].len > 1;
    }
    return numeric > 0 && 2 * numeric >= full;
}

static bool is_bolder(const struct table_draft *d, size_t line)
{
    size_t bold = 0;
    for (size_t i = line + 1; i < d->lines_len; i++) {
        bold += table_line__is_bold(&d->lines[i]);
    }
    return table_line__is_bold(&d->lines[line]) && 2 * bold < d->lines_len - line - 1;
}

/* --- where the head ends ---------------------------------------------------------------------- */

/* Does a row of data begin here, perhaps under the titles of groups? */
static bool begins_data(const struct table_draft *d, size_t line)
{
    while (line + 1 < d->lines_len && d->lines[line].len == 1 && has_stub(&d->lines[line])) {
        line++;
    }
    return is_record(&d->lines[line]);
}

/* Returns the next line with a rule above it across the table, or the number of lines. Accountants
 * draw it only under the names of the numbers. */
static size_t next_rule(const struct table_draft *d, size_t line)
{
    for (line++; line < d->lines_len; line++) {
        const size_t ruled = d->lines[line].ruled;
        if (ruled == d->columns_len ||
            (ruled + 1 == d->columns_len && !table_draft__is_ruled(d, line, 0) &&
             begins_data(d, line))) {
            break;
        }
    }
    return line;
}

static bool has_rule_beside(const struct table_draft *d, const struct table_phrase *p)
{
    return pdf_rules__between(&d->rules->vertical, d->box.x0 + 1, d->box.x1 - 1,
                              p->piece.y - 0.3f * p->piece.size) != NULL;
}

/* Does the line have a name over several columns, which the next line tells apart? */
static bool has_group(const struct table_draft *d, size_t line)
{
    const struct table_line *above = &d->lines[line];
    for (size_t i = 0; i < above->len && line + 1 < d->lines_len; i++) {
        struct table_phrase *p = &above->phrases[i];
        const struct table_phrase before = *p;
        if (p->first + 1 < d->columns_len && has_rule_beside(d, p)) {
            (void)table_draft__widen(d, above, p);
        }
        size_t below = 0;
        for (size_t c = p->first; c <= p->last; c++) {
            bool has_name = false;
            for (size_t k = line + 1; k < next_rule(d, line + 1) && k < line + 6; k++) {
                has_name = has_name || table_line__at(&d->lines[k], c) != NULL;
            }
            below += has_name;
        }
        const bool is_group = below > 1 && (p->first > 0 || p->last > 1);
        *p = before;
        if (is_group) {
            return true;
        }
    }
    return false;
}

static bool has_data(const struct table_draft *d, size_t begin, size_t end)
{
    size_t records = 0;
    for (size_t i = begin; i < end; i++) {
        const struct table_line *line = &d->lines[i];
        const bool is_plain = table_line__is_bold(d->lines) && !table_line__is_bold(line);
        if (i > 0 && has_stub(line) &&
            (has_measures(line) || (has_numbers(line) && (begin > 0 || is_plain)))) {
            return true;
        }
        records += is_record(line);
    }
    return records > 1;
}

/* Counts the columns that have no name in the first lines. */
static size_t count_unnamed(const struct table_draft *d, size_t lines)
{
    bool is_named[PDF_TABLE_COLUMNS_MAX] = { false };
    size_t unnamed = d->columns_len;
    for (const struct table_line *line = d->lines; line < d->lines + lines; line++) {
        for (size_t i = 0; i < line->len; i++) {
            for (size_t c = line->phrases[i].first; c <= line->phrases[i].last; c++) {
                unnamed -= !is_named[c];
                is_named[c] = true;
            }
        }
    }
    return unnamed;
}

/* Does the band under the head give more names, or their units? */
static bool continues_head(const struct table_draft *d, size_t begin, size_t end)
{
    bool has_stubs = false;
    bool has_values = false;
    bool has_names = false;
    for (size_t i = begin; i < end; i++) {
        has_stubs = has_stubs || has_stub(&d->lines[i]);
        has_values = has_values || has_numbers(&d->lines[i]);
        has_names = has_names || d->lines[i].len > 1;
    }
    if (end == d->lines_len || end > HEAD_LINES_MAX || !has_names || has_data(d, begin, end)) {
        return false;
    }
    bool was_named = false;
    for (size_t i = 0; i < begin; i++) {
        was_named = was_named || has_stub(&d->lines[i]);
    }
    if (was_named && has_stubs && !is_bolder(d, begin) && !numbers_columns(&d->lines[begin]) &&
        !is_numeric(d, end)) {
        return false;
    }
    bool is_grouped = false;
    for (size_t i = begin; i > 0 && !is_grouped && (i == begin || d->lines[i].ruled == 0); i--) {
        is_grouped = has_group(d, i - 1);
    }
    return is_grouped || numbers_columns(&d->lines[begin]) ||
           (!has_values && is_numeric(d, end) &&
            (!has_stubs || count_unnamed(d, begin) > 1 ||
             (is_bolder(d, begin) && table_line__is_bold(d->lines))));
}

/* Returns 0 if no rule ends the head. */
static size_t find_ruled_end(const struct table_draft *d)
{
    size_t end = next_rule(d, 0);
    if (end == d->lines_len || end > HEAD_LINES_MAX || has_data(d, 0, end)) {
        return 0;
    }
    size_t whole = 0;
    for (size_t i = 0; i < end; i++) {
        whole += has_stub(&d->lines[i]) && d->lines[i].len == d->columns_len;
    }
    if (2 * end > d->lines_len && whole > 2 && !is_numeric(d, end)) {
        return 0; /* It is the rule above a last row. */
    }
    while (continues_head(d, end, next_rule(d, end))) {
        end = next_rule(d, end);
    }
    return end - (end > 1 && is_group_title(d, end - 1) && is_label(d->lines[end - 1].phrases));
}

static size_t find_unruled_end(struct table_draft *d)
{
    const struct table_line *lines = d->lines;
    size_t end = 1;
    if (is_numeric(d, 1)) {
        bool was_named = has_stub(lines);
        for (; end < d->lines_len && !has_numbers(&lines[end]); end++) {
            const bool is_named = has_stub(&lines[end]) && lines[end].len > 1;
            if (is_named && table_line__count(&lines[end], PHRASE_NUMBER) > 0 &&
                !numbers_columns(&lines[end])) {
                break;
            }
            if (is_named && was_named &&
                (table_line__is_bold(lines)
                     ? !table_line__is_bold(&lines[end])
                     : lines[end].y - lines[end - 1].y > 1.5f * lines->size)) {
                break;
            }
            was_named = was_named || is_named;
        }
        while (end > 1 && is_group_title(d, end - 1)) {
            end--;
        }
        if (end <= UNRULED_LINES_MAX && end < d->lines_len) {
            return end;
        }
    }
    end = has_group(d, 0) || (lines->len == 1 && !has_stub(lines)) ? 2 : 1;
    table_draft__find_rows(d, 0, d->lines_len);
    while (end < d->lines_len && !lines[end].begins_row && lines[end].ruled == 0 &&
           !(has_stub(&lines[end]) && has_measures(&lines[end]))) {
        end++;
    }
    return end < d->lines_len ? end : 0;
}

/* --- is it a head? ---------------------------------------------------------------------------- */

static size_t count_bytes(const struct table_draft *d, size_t begin, size_t end, size_t column)
{
    size_t bytes = 0;
    for (size_t i = begin; i < end; i++) {
        const struct table_phrase *p = table_line__at(&d->lines[i], column);
        bytes += p == NULL ? 0 : p->piece.text.len;
    }
    return bytes;
}

/* Do the first lines have a label with its value, in a column that is mostly labels? */
static bool has_labels(const struct table_draft *d, size_t end)
{
    for (size_t c = 0; c + 1 < d->columns_len; c++) {
        size_t cells = 0;
        size_t labels = 0;
        bool has_pair = false;
        for (size_t i = 0; i < d->lines_len; i++) {
            const struct table_phrase *p = table_line__at(&d->lines[i], c);
            cells += p != NULL;
            if (is_label(p)) {
                const struct table_phrase *value = table_line__at(&d->lines[i], c + 1);
                labels++;
                has_pair = has_pair || (i < end && value != NULL && !is_label(value));
            }
        }
        if (has_pair && labels > 1 && 2 * labels > cells) {
            return true;
        }
    }
    return false;
}

/* The name of a column is not set as code, even if its cells are. */
static bool explains_code(const struct table_line *line)
{
    return line->len == 2 && table_phrase__is_even(line->phrases) &&
           table_phrase__is_prose(&line->phrases[1]);
}

/* Tells whether a cell of the first line is also a common value of its column, as no name is. */
static bool has_common_value(const struct table_draft *d, size_t end)
{
    for (size_t c = 1; c < d->columns_len; c++) {
        const struct table_phrase *own = table_line__at(d->lines, c);
        size_t cells = 0;
        size_t same = 0;
        for (size_t i = end; i < d->lines_len && own != NULL; i++) {
            const struct table_phrase *p = table_line__at(&d->lines[i], c);
            cells += p != NULL;
            same += p != NULL && slice_equal(p->piece.text, own->piece.text);
        }
        if (same > 1 && 2 * same >= cells && own->kind != PHRASE_BLANK && own->piece.text.len > 1) {
            return true;
        }
    }
    return false;
}

/* Describes the first lines for table_head.h. */
static struct head_evidence gather_evidence(const struct table_draft *d, size_t end)
{
    const struct table_line *first = d->lines;
    const size_t last = d->columns_len - 1;
    const size_t name = count_bytes(d, 0, end, last);
    struct head_evidence e = {
        .prior = HEAD_COMMON,
        .columns = d->columns_len,
        .is_marked = first->phrases->piece.words->tag.is_head &&
                     first->phrases[first->len - 1].piece.words->tag.is_head,
        .is_bolder = is_bolder(d, end - 1),
        .is_over_numbers = is_numeric(d, end),
        .has_measures = is_record(first) && has_measures(first),
        .is_record = has_common_value(d, end),
        .is_unfit = name > NAME_BYTES_MAX,
    };
    e.is_ruled_off = d->lines[end].ruled > 0 && next_rule(d, end) > end + 2 &&
                     (e.is_over_numbers || next_rule(d, end) + 1 >= d->lines_len);
    e.is_title = first->len == 1 && end == 1 && (e.is_bolder || has_stub(first));
    e.is_field = has_labels(d, end) ||
                 (has_stub(first) && first->len > 1 && !table_line__is_bold(first) &&
                  (last == 1 || !e.is_over_numbers) && is_label(first->phrases) &&
                  !is_label(&first->phrases[1]));
    for (size_t i = 0; i < end && i < 2; i++) {
        e.is_record |= is_record(&d->lines[i]) &&
                       (has_measures(&d->lines[i]) || !has_measures(&d->lines[end]));
    }
    size_t rows = 0;
    for (size_t i = end; i < d->lines_len; i++) {
        rows += d->lines[i].begins_row;
    }
    e.is_short = 2 * name * rows < count_bytes(d, end, d->lines_len, last) && !explains_code(first);
    return e;
}

static enum pdf_head judge(const struct table_draft *d, size_t end)
{
    static const enum pdf_head heads[] = {
        [HEAD_NONE] = PDF_HEAD_NONE, [HEAD_LIKELY] = PDF_HEAD_LIKELY, [HEAD_SURE] = PDF_HEAD_SURE
    };
    const struct head_evidence e = gather_evidence(d, end);
    return heads[table_head_judge(&e)];
}

/* --- names over several columns --------------------------------------------------------------- */

static float middle(const struct table_draft *d, size_t first, size_t last)
{
    return (d->columns[first].x0 + d->columns[last].x1) / 2;
}

static float phrase_middle(const struct table_phrase *p)
{
    return (p->piece.x0 + p->piece.x1) / 2;
}

/* Returns the first rule under a phrase that has names below it, or NULL. */
static const struct pdf_rule *rule_under(const struct table_draft *d, const struct table_phrase *p)
{
    const struct table_line *last = &d->lines[d->head_len - 1];
    last -= d->head_len > 1 && numbers_columns(last);
    return pdf_rules__between(&d->rules->horizontal, p->piece.y - 0.2f * p->piece.size,
                              last->y - 0.5f * last->size, phrase_middle(p));
}

/* Gives the phrase the widest run of columns in [low, high] over which it is centred. */
static void centre(const struct table_draft *d, struct table_phrase *p, size_t low, size_t high)
{
    const struct table_phrase own = *p;
    for (size_t first = low; first <= own.first; first++) {
        for (size_t last = own.last; last <= high; last++) {
            const float width = (d->columns[last].x1 - d->columns[first].x0) /
                                (float)(last - first + 1);
            if (last - first > p->last - p->first &&
                fabsf(middle(d, first, last) - phrase_middle(p)) < 0.3f * width) {
                p->first = first;
                p->last = last;
            }
        }
    }
}

/* "Men Women Men Women": does the name under this column stand under a later one again? */
static bool is_repeated(const struct table_draft *d, size_t column, size_t later)
{
    const struct table_phrase *a = table_line__at(&d->lines[d->head_len - 1], column);
    const struct table_phrase *b = table_line__at(&d->lines[d->head_len - 1], later);
    return a != NULL && b != NULL && slice_equal(a->piece.text, b->piece.text);
}

/* Names that stand over the same column of equal groups get these groups. */
static bool spread_over_groups(const struct table_draft *d, struct table_line *line)
{
    struct table_phrase *p = line->phrases + has_stub(line);
    const size_t len = line->len - has_stub(line);
    for (size_t width = 2; len > 1 && width * len < d->columns_len; width++) {
        const size_t begin = d->columns_len - width * len;
        bool fits = !is_repeated(d, begin, begin + 1);
        for (size_t c = begin; c + width < d->columns_len && fits; c++) {
            fits = is_repeated(d, c, c + width);
        }
        for (size_t i = 0; i < len && fits; i++) {
            fits = p[i].first >= begin + i * width && p[i].last < begin + (i + 1) * width;
        }
        for (size_t i = 0; i < len && fits; i++) {
            p[i].first = begin + i * width;
            p[i].last = p[i].first + width - 1;
        }
        if (fits) {
            return true;
        }
    }
    return false;
}

/* Names of different heights are centred beside one another. Has such a neighbour of the phrase one
 * of the columns [first, last]? */
static bool has_neighbour(const struct table_draft *d, const struct table_line *line,
                          const struct table_phrase *own, size_t first, size_t last)
{
    for (const struct table_line *l = d->lines; l < d->lines + d->head_len; l++) {
        for (size_t i = 0; i < l->len && fabsf(l->y - line->y) < 0.85f * line->size; i++) {
            const struct table_phrase *p = &l->phrases[i];
            if (l != line && p->last >= first && p->first <= last &&
                (p->last < own->first || p->first > own->last)) {
                return true;
            }
        }
    }
    return false;
}

static void spread(const struct table_draft *d, struct table_line *line, struct table_phrase *p)
{
    const struct table_phrase *next = p + 1 < line->phrases + line->len ? p + 1 : NULL;
    const struct pdf_rule *rule = rule_under(d, p);
    size_t low = p > line->phrases ? p[-1].last + 1 : 1;
    size_t high = next != NULL && next->first > p->last ? next->first - 1
                  : next != NULL                        ? p->last
                                                        : d->columns_len - 1;
    low = low < p->first ? low : p->first;
    while (rule != NULL && low < p->first && middle(d, low, low) < rule->from) {
        low++;
    }
    while (rule != NULL && high > p->last && middle(d, high, high) > rule->to) {
        high--;
    }
    const bool is_shared = rule != NULL && ((next != NULL && phrase_middle(next) < rule->to) ||
                                            (p > line->phrases && p[-1].piece.x1 > rule->from));
    if (rule != NULL && !is_shared && rule->from > d->columns[0].x1 - 2) {
        p->first = low;
        p->last = high;
    } else if (p->first > 0 && (rule != NULL || p->first < p->last)) {
        while (next != NULL && high > p->last &&
               2 * middle(d, high, high) > phrase_middle(p) + phrase_middle(next) +
                                               1.5f * (d->columns[high].x1 - d->columns[high].x0)) {
            high--;
        }
        centre(d, p, low, high);
    }
}

static void spread_line(const struct table_draft *d, size_t index)
{
    struct table_line *line = &d->lines[index];
    const bool is_last = index + 1 == d->head_len;
    /* A remark below the rules of the names, such as a unit, is about all that it is centred on. */
    if (is_last && index > 0 && line->ruled > 0 && line->len == 1 && !has_stub(line) &&
        pdf_text__is_remark(line->phrases->piece.text)) {
        centre(d, line->phrases, 1, d->columns_len - 1);
        return;
    }
    if (!is_last && spread_over_groups(d, line)) {
        return;
    }
    for (struct table_phrase *p = line->phrases; p < line->phrases + line->len; p++) {
        const struct table_phrase own = *p;
        if (p->piece.words->turn != d->lines[d->lines_len - 1].phrases->piece.words->turn) {
            continue; /* A name is turned to fit one column. */
        }
        if (has_rule_beside(d, p) && table_draft__widen(d, line, p)) {
            /* Between two rules there may be several columns with their own wrapped names. */
            const bool is_cell = own.first < own.last || rule_under(d, p) != NULL || is_last ||
                                 d->columns[p->last].is_ruled;
            if (is_cell && !has_neighbour(d, line, &own, p->first, p->last) &&
                (p->first > 0 || own.first == 0 || d->columns[1].is_ruled)) {
                continue;
            }
            *p = own;
        }
        const struct table_phrase *above = index > 0 && line->ruled == 0
                                               ? table_line__at(line - 1, p->first)
                                               : NULL;
        const bool is_wrapped = above != NULL && above->last == above->first;
        if (!is_last && !is_wrapped) {
            spread(d, line, p);
            *p = has_neighbour(d, line, &own, p->first, p->last) ? own : *p;
        }
    }
}

/* A title begins over the stub, and runs on over other columns. */
static size_t count_title_lines(const struct table_draft *d)
{
    const struct table_line *line = d->lines;
    while (line < d->lines + TITLE_LINES_MAX && line + 3 < d->lines + d->lines_len &&
           has_stub(line) && line->phrases->last > 0 && 2 * line->len <= d->columns_len &&
           !has_numbers(line)) {
        line++;
    }
    return (size_t)(line - d->lines);
}

void table_draft__find_head(struct table_draft *d)
{
    d->title_len = count_title_lines(d);
    d->lines += d->title_len;
    d->lines_len -= d->title_len;
    size_t end = find_ruled_end(d);
    end = end > 0 ? end : find_unruled_end(d);
    table_draft__find_rows(d, end, d->lines_len);
    d->head = end == 0 ? PDF_HEAD_NONE : judge(d, end);
    d->head_len = d->head == PDF_HEAD_NONE ? 0 : end;
    table_draft__find_rows(d, d->head_len, d->lines_len);
    for (size_t i = 0; i < d->head_len; i++) {
        d->lines[i].begins_row = i == 0;
        spread_line(d, i);
    }
}
