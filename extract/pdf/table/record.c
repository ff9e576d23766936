/* A band is one row if the table has a rule under each row. Other bands are cut into rows: a line
 * begins one unless its distance, its words or its empty cells show that it continues a row. */
#include "extract/letter.h"
#include "extract/pdf/table/draft.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

/* Sizes between two baselines. */
#define OVERLAPPING 0.85f /* one of them is centred beside a cell of two lines */
#define WRAPPED_MAX 1.7f
#define LOOSER 1.14f /* rows that are this much farther apart than lines show where they begin */
#define DISTANCES_MAX 256

struct row_finder {
    const struct table_draft *d;
    float row_distance; /* the usual one above a line that has a stub and more; 0: not known */
    /* The last phrase of each column in the row under way, or NULL. */
    const struct table_phrase *open[PDF_TABLE_COLUMNS_MAX];
    bool is_stub_lower; /* that row's stub begins in lower case */
};

static bool has_stub(const struct table_line *line)
{
    return line->phrases->first == 0;
}

static size_t count_values(const struct table_line *line)
{
    return table_line__count(line, PHRASE_NUMBER) + table_line__count(line, PHRASE_LABEL) +
           table_line__count(line, PHRASE_BLANK);
}

static int compare_floats(const void *a, const void *b)
{
    return pdf_order(*(const float *)a, *(const float *)b);
}

static float find_row_distance(const struct table_draft *d, size_t begin, size_t end)
{
    float distances[DISTANCES_MAX];
    size_t len = 0;
    for (size_t i = begin + 1; i < end && len < DISTANCES_MAX; i++) {
        const struct table_line *line = &d->lines[i];
        if (has_stub(line) && line->len > 1 && line->ruled == 0) {
            distances[len++] = line->y - line[-1].y;
        }
    }
    qsort(distances, len, sizeof(distances[0]), compare_floats);
    return len == 0 ? 0 : distances[(len - 1) / 2];
}

/* --- does a line continue the row? ------------------------------------------------------------ */

static bool ends_open(struct slice text)
{
    static const char *const ends[] = { ",",   "-",   "\xC2\xAD", "/",   "&",   " and", " or",
                                        " of", " in", " for",     " to", " by", " the", " with" };
    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++) {
        const size_t len = strlen(ends[i]);
        if (text.len > len && memcmp(text.data + text.len - len, ends[i], len) == 0) {
            return true;
        }
    }
    return false;
}

/* Was there no room for the first word of `below` behind `above`? */
static bool is_full(const struct table_draft *d, const struct table_phrase *above,
                    const struct table_phrase *below)
{
    const struct draft_column *c = &d->columns[above->first];
    const struct pdf_word *word = below->piece.words;
    return above->piece.x1 - c->x0 + word->x1 - word->x0 + 0.3f * word->size > c->x1 - c->x0;
}

static bool has_leader(const struct table_phrase *p)
{
    return p->piece.words[p->piece.words_len - 1].has_leader;
}

/* "Programs:", also with the mark of a footnote behind it. */
static bool introduces(struct slice text)
{
    const char *colon = memrchr(text.data, ':', text.len);
    const size_t rest = colon == NULL ? 0 : text.len - (size_t)(colon - text.data);
    return rest == 1 || (rest > 1 && rest < 7 && memchr(colon, '^', rest) != NULL);
}

/* Keys and names of one word may be in lower case. Such a stub begins a row if the next cell begins
 * with a capital, and one of the two would have had room on the line above. */
static bool begins_anew(const struct row_finder *f, const struct table_line *line)
{
    const struct table_phrase *stub = line->phrases;
    const struct table_phrase *above = line->len > 1 ? f->open[stub[1].first] : NULL;
    return above != NULL && stub->piece.words_len == 1 && f->open[0]->piece.words_len == 1 &&
           stub[1].kind == PHRASE_TEXT && isupper((unsigned char)stub[1].piece.text.data[0]) &&
           !(is_full(f->d, f->open[0], stub) && is_full(f->d, above, &stub[1]));
}

static bool continues_stub(const struct row_finder *f, const struct table_line *line,
                           const struct table_line *next, bool is_tight)
{
    const struct table_phrase *above = f->open[0];
    const struct table_phrase *stub = line->phrases;
    if (has_leader(above) || introduces(above->piece.text) ||
        above->piece.is_bold != stub->piece.is_bold) {
        return false;
    }
    const bool is_lower = table_phrase__begins_lower(stub->piece.text) && !f->is_stub_lower &&
                          (is_tight || !begins_anew(f, line));
    const bool is_remark = stub->piece.text.data[0] == '(' && above->piece.text.data[0] != '(';
    if (is_lower || is_remark || (above->kind == PHRASE_TEXT && ends_open(above->piece.text))) {
        return true;
    }
    /* A wrapped name has a hanging indent. Under the title of a group the next row has it too. */
    const float indent = stub->piece.x0 - above->piece.x0;
    const bool is_group = indent > 1 && next != NULL && has_stub(next) &&
                          fabsf(next->phrases->piece.x0 - stub->piece.x0) < 1;
    const bool was_alone = line[-1].len == 1 && has_stub(&line[-1]);
    if (is_tight) {
        return !(is_group && was_alone && line->len > 1);
    }
    if (!is_full(f->d, above, stub) || above->piece.words_len < 2 || introduces(stub->piece.text) ||
        !(was_alone || line->len == 1) || indent < -1) {
        return false;
    }
    const bool is_title = line->len == 1 && next != NULL && has_stub(next) &&
                          next->phrases->piece.x0 > stub->piece.x0 + 1;
    return indent > 1 ? !is_group : above->piece.words_len > 2 && !is_title;
}

/* Has the line a value in a column in which the row has one? "(0.3)" under a number belongs to it.
 */
static bool repeats_value(const struct row_finder *f, const struct table_line *line)
{
    for (const struct table_phrase *p = line->phrases; p < line->phrases + line->len; p++) {
        const struct table_phrase *above = f->open[p->first];
        if (above != NULL && p->kind != PHRASE_TEXT && above->kind != PHRASE_TEXT &&
            !ends_open(above->piece.text)) {
            return true;
        }
    }
    return false;
}

static bool continues_row(const struct row_finder *f, const struct table_line *line,
                          const struct table_line *next)
{
    const float distance = line->y - line[-1].y;
    const struct table_phrase *last = &line->phrases[line->len - 1];
    /* The amount of an item may stand beside its second line. */
    const bool completes = !has_stub(line) && f->open[0] != NULL &&
                           2 * line->len < f->d->columns_len &&
                           last->first + 1 == f->d->columns_len && f->open[last->first] == NULL;
    if ((repeats_value(f, line) && !completes) || distance > WRAPPED_MAX * line->size) {
        return false;
    }
    if (distance < OVERLAPPING * line->size) {
        return true;
    }
    const bool is_tight = LOOSER * distance < f->row_distance;
    if (!has_stub(line)) {
        const bool is_loose = f->row_distance > 0 && distance > LOOSER * f->row_distance;
        size_t new_texts = 0;
        for (const struct table_phrase *p = line->phrases; p < line->phrases + line->len; p++) {
            new_texts += p->kind == PHRASE_TEXT && f->open[p->first] != NULL &&
                         !is_full(f->d, f->open[p->first], p);
        }
        const struct table_phrase *first = line->phrases;
        const struct table_phrase *above = f->open[first->first];
        const bool is_title = first->kind == PHRASE_TEXT && above != NULL &&
                              above->kind == PHRASE_NUMBER && first->piece.text.data[0] != '(' &&
                              !table_phrase__begins_lower(first->piece.text);
        return is_tight || (!is_loose && !is_title && (new_texts < 2 || new_texts < line->len));
    }
    return f->open[0] == NULL ? is_tight : continues_stub(f, line, next, is_tight);
}

static void cut_band(struct row_finder *f, struct table_line *lines, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        struct table_line *line = &lines[i];
        line->begins_row = i == 0 || !continues_row(f, line, i + 1 < len ? line + 1 : NULL);
        if (line->begins_row) {
            memset(f->open, 0, sizeof(f->open));
            f->is_stub_lower = has_stub(line) &&
                               table_phrase__begins_lower(line->phrases->piece.text);
        }
        for (size_t k = 0; k < line->len; k++) {
            f->open[line->phrases[k].first] = &line->phrases[k];
        }
    }
}

/* --- bands ------------------------------------------------------------------------------------ */

static size_t band_end(const struct table_draft *d, size_t at, size_t end)
{
    for (at++; at < end && d->lines[at].ruled == 0; at++) {
    }
    return at;
}

/* In a table with many rules a band is one row, unless it lists values line by line. */
static bool is_list(const struct table_draft *d, const struct table_line *lines, size_t len)
{
    size_t records = 0;
    size_t named = 0;
    size_t whole = 0;
    for (const struct table_line *line = lines; line < lines + len; line++) {
        const size_t values = count_values(line);
        const bool is_remark = line->phrases[line->len - 1].piece.text.data[0] == '(' &&
                               !has_stub(line);
        const bool is_lower = table_phrase__begins_lower(line->phrases->piece.text);
        const bool is_record = line->len > 1 && 2 * values >= line->len - has_stub(line) &&
                               !is_remark;
        records += is_record;
        named += is_record && line->phrases->kind == PHRASE_TEXT ? !is_lower : is_record;
        whole += line->len == d->columns_len && !is_lower;
    }
    const bool has_title = lines->len == 1 && has_stub(lines) && len > 1 && has_stub(&lines[1]) &&
                           records > 0 && !d->columns[1].is_ruled &&
                           (introduces(lines->phrases->piece.text) ||
                            lines->phrases->piece.is_bold != lines[1].phrases->piece.is_bold);
    return has_title || (records >= 2 && (named >= 2 || records > 2)) ||
           (whole == len && len > 2 && !d->columns[1].is_ruled);
}

void table_draft__find_rows(struct table_draft *d, size_t begin, size_t end)
{
    struct row_finder f = { .d = d, .row_distance = find_row_distance(d, begin, end) };
    size_t bands = 0;
    size_t longest = 0;
    size_t named = 0;
    for (size_t i = begin; i < end; bands++) {
        const size_t len = band_end(d, i, end) - i;
        longest = len > longest ? len : longest;
        i += len;
    }
    for (size_t i = begin; i < end; i++) {
        named += has_stub(&d->lines[i]) && d->lines[i].len > 1;
    }
    const bool has_rules = d->evidence == PDF_BY_GRID
                               ? bands > 2 || named <= bands || longest <= (bands == 2 ? 6 : 2)
                               : bands > 2 && 3 * longest < 2 * (end - begin);
    for (size_t i = begin; i < end;) {
        const size_t len = band_end(d, i, end) - i;
        if (d->evidence != PDF_BY_TAGS && (!has_rules || is_list(d, d->lines + i, len))) {
            cut_band(&f, d->lines + i, len);
        } else {
            for (size_t k = 0; k < len; k++) {
                d->lines[i + k].begins_row = k == 0;
            }
        }
        i += len;
    }
}
