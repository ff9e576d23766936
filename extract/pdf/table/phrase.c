#include "base/scan.h"
#include "extract/letter.h"
#include "extract/pdf/table/draft.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

/* Sizes between two cells, at least. Columns of numbers are often set very close. */
#define TEXT_GAP 0.72f
#define NUMBER_GAP 0.37f
#define CELL_GAP 0.42f /* before a text that is aligned with its column */
#define ALIGNED 0.03f  /* sizes between two edges that are one */
#define WIDER 1.3f     /* than the blanks of a line, which are all alike */

/* --- what a phrase is ------------------------------------------------------------------------- */

static bool is_currency(uint32_t c)
{
    return c == '$' || (c >= 0xA2 && c <= 0xA5) || (c >= 0x20A0 && c < 0x20D0);
}

static bool is_dash(uint32_t c)
{
    return c == '-' || c == 0x2212 || (c >= 0x2012 && c <= 0x2015);
}

static bool is_blank_mark(struct slice text)
{
    static const char *const marks[] = { "n/a", "na", "n.a.", "n.a", "(na)", "(x)", "(z)", "(d)",
                                         "(s)", "nd", "n.d.", "nil", "x",    "ns",  "nr" };
    return WORD_IS_AMONG(text, marks);
}

static bool is_year(struct slice text)
{
    return text.len >= 4 && (memcmp(text.data, "19", 2) == 0 || memcmp(text.data, "20", 2) == 0) &&
           isdigit((unsigned char)text.data[2]) && isdigit((unsigned char)text.data[3]) &&
           (text.len == 4 || strchr("0123456789.,", text.data[4]) == NULL);
}

enum phrase_kind table_phrase__kind(struct slice text)
{
    size_t digits = 0;
    size_t zeros = 0;
    size_t letters = 0;
    bool is_range = false;
    bool begins_with_letter = false;
    uint32_t last = 0;
    for (struct slice rest = text; rest.len > 0;) {
        const uint32_t c = letter__take(&rest);
        const bool is_letter = c < 0x80 ? isalpha((int)c) != 0
                                        : c >= 0xC0 && (c < 0x2000 || c >= 0x2E80);
        begins_with_letter = begins_with_letter || (is_letter && digits == 0);
        is_range = is_range || (letter__is_digit(last) && (is_dash(c) || c == '/' || c == '+'));
        digits += letter__is_digit(c);
        zeros += c == '0';
        letters += is_letter;
        last = c;
    }
    if (digits == 0 && letters == 0 && text.len > 0 &&
        (memchr(text.data, '%', text.len) != NULL || is_currency(letter__last(text)))) {
        return PHRASE_LABEL;
    }
    if (digits == 0) {
        return letters == 0 || is_blank_mark(text) ? PHRASE_BLANK : PHRASE_TEXT;
    }
    if (letters > 3 || letters > digits) {
        return PHRASE_TEXT;
    }
    const bool is_unit = zeros >= 3 && (zeros == digits || /* "($000)", "(1,000)" */
                                        (zeros + 1 == digits && text.data[0] == '(' &&
                                         memchr(text.data, '1', text.len) != NULL));
    return is_range || is_unit || letters > 1 || begins_with_letter || is_year(text)
               ? PHRASE_LABEL
               : PHRASE_NUMBER;
}

bool table_phrase__is_amount(const struct pdf_piece *p)
{
    struct slice text = p->text;
    for (size_t i = 1; i + 2 < text.len; i++) {
        const unsigned char *c = (const void *)(text.data + i);
        if ((*c == '.' || *c == ',') && isdigit(c[-1]) && isdigit(c[1]) && isdigit(c[2])) {
            return table_phrase__kind(text) != PHRASE_TEXT;
        }
    }
    return table_phrase__kind(text) == PHRASE_NUMBER &&
           (is_currency(letter__last(text)) || is_currency(letter__take(&text)));
}

static bool is_bullet(struct slice text)
{
    const uint32_t c = letter__take(&text);
    return text.len == 0 && (c == LETTER_BULLET || c == 0x2023 || c == 0x2043 || c == 0x27A2 ||
                             c == 0x25AA || c == 0x25CF || c == 0x25E6 || c == 0x25A0);
}

bool table_phrase__is_marker(struct slice text)
{
    struct slice rest = text;
    const uint32_t first = letter__take(&rest);
    const uint32_t last = letter__last(text);
    if (rest.len == 0) {
        return first == 'o' || first >= 0x80 || !isalnum((int)first);
    }
    size_t letters = 0;
    for (size_t i = 0; i < text.len; i++) {
        letters += isalpha((unsigned char)text.data[i]) && strchr("ivxIVX", text.data[i]) == NULL;
    }
    return text.len <= 7 && letters <= 1 &&
           (last == '.' || last == ')' || last == ']' || first == '^');
}

bool table_phrase__begins_lower(struct slice text)
{
    return letter__is_lower(letter__take(&text));
}

/* Returns by what share of the letters those of one width outnumber the others. */
static float evenness(const struct pdf_piece *piece)
{
    struct pdf_vote advance = { 0, 0 };
    size_t letters = 0;
    for (size_t i = 0; i < piece->words_len; i++) {
        pdf_word__vote(&advance, piece->words[i].advance);
        letters += piece->words[i].letters;
    }
    return letters == 0 ? 0 : (float)advance.count / (float)letters;
}

bool table_phrase__is_even(const struct table_phrase *p)
{
    return p->kind == PHRASE_TEXT && evenness(&p->piece) > 0.75f;
}

bool table_phrase__is_prose(const struct table_phrase *p)
{
    return p->kind == PHRASE_TEXT && !ispunct((unsigned char)p->piece.text.data[0]) &&
           evenness(&p->piece) < 0.5f;
}

bool table_phrase__has_cell_at(const struct pdf_piece *piece, size_t word, float x)
{
    const struct pdf_word *w = piece->words;
    const float gap = w[word].x0 - w[word - 1].x1;
    bool is_cell = fabsf(w[word].x0 - x) < ALIGNED * w[word].size && gap > CELL_GAP * w[word].size;
    for (size_t i = 1; i < piece->words_len && is_cell; i++) {
        is_cell = i == word || WIDER * (w[i].x0 - w[i - 1].x1) < gap;
    }
    return is_cell;
}

/* --- words to phrases ------------------------------------------------------------------------- */

static bool is_sign(struct slice text, bool (*is_it)(uint32_t))
{
    return is_it(letter__take(&text)) && text.len == 0;
}

static bool ends_number(uint32_t c)
{
    return c == '%' || c == ')' || c == '*';
}

static bool is_dots(struct slice text)
{
    return text.len == 0 || line_has_only(text, ".");
}

static bool joins_phrase(const struct pdf_rules *rules, const struct pdf_word *a,
                         const struct pdf_word *b)
{
    const float size = pdf_max(a->size, b->size);
    const float gap = (b->x0 - a->x1) / size;
    if (a->tag.cell != b->tag.cell || a->has_leader ||
        pdf_rules__part(rules, a->x1 - 1, b->x0 + 1, a->y, size)) {
        return false;
    }
    if (gap < NUMBER_GAP && !is_dots(a->text)) {
        return true;
    }
    const enum phrase_kind right = table_phrase__kind(b->text);
    if (is_sign(a->text, is_currency) && !a->follows_number && right != PHRASE_TEXT) {
        return true; /* Accountants set it at the left edge of its cell. */
    }
    if ((is_bullet(a->text) && right == PHRASE_TEXT && gap < 4) ||
        (is_sign(a->text, is_dash) && right == PHRASE_TEXT && gap < 1.5f) ||
        (is_sign(b->text, ends_number) && gap < 1)) {
        return true;
    }
    const bool are_values = right != PHRASE_TEXT && table_phrase__kind(a->text) != PHRASE_TEXT;
    return gap < TEXT_GAP && !is_sign(b->text, is_currency) &&
           !(are_values && right != PHRASE_BLANK && b->text.data[0] != '(');
}

/* Appends the phrases of a piece. A typed rule is left out: it is among the rules. */
static enum shoal_err split(const struct table_draft *d, const struct pdf_piece *piece,
                            struct pdf_piece *out, size_t *len)
{
    const struct pdf_word *words = piece->words;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < piece->words_len && rc == SHOAL_OK;) {
        size_t end = i + 1;
        while (end < piece->words_len && !words[i].is_rule && !words[end].is_rule &&
               joins_phrase(d->rules, &words[end - 1], &words[end])) {
            end++;
        }
        size_t kept = end; /* A leader may have room for a few dots only. */
        while (kept > i && kept > 1 && is_dots(words[kept - 1].text) &&
               (words[kept - 1].text.len == 1 || table_phrase__kind(words->text) == PHRASE_TEXT)) {
            kept--;
        }
        if (!words[i].is_rule && kept > i) {
            rc = pdf_piece__make(words + i, kept - i, d->arena, &out[(*len)++]);
        }
        i = end;
    }
    return rc;
}

/* --- lines ------------------------------------------------------------------------------------ */

static uint32_t tagged_row(const struct table_draft *d, const struct pdf_piece *piece)
{
    return d->evidence == PDF_BY_TAGS ? piece->words->tag.row : 0;
}

static int compare_tagged_rows(const void *a, const void *b)
{
    const uint32_t p = ((const struct pdf_piece *)a)->words->tag.row;
    const uint32_t q = ((const struct pdf_piece *)b)->words->tag.row;
    return (p > q) - (p < q);
}

static enum shoal_err add_lines(struct table_draft *d, struct pdf_piece *pieces, size_t len)
{
    struct pdf_rows rows;
    struct table_phrase *phrases = arena_array(d->arena, len, sizeof(*phrases));
    if (phrases == NULL ||
        pdf_rows__make(pieces, len, d->rules, joins_phrase, d->arena, &rows) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (const struct pdf_row *row = rows.list; row < rows.list + rows.len; row++) {
        struct table_line line = { .phrases = phrases, .len = row->len, .y = row->y };
        for (size_t i = 0; i < row->len; i++) {
            const struct pdf_piece *p = &row->pieces[i];
            *phrases++ = (struct table_phrase){ .piece = *p, .kind = table_phrase__kind(p->text) };
            line.size = pdf_max(line.size, p->size);
            d->box = pdf_box__union(d->box, pdf_piece__box(p));
        }
        d->lines[d->lines_len++] = line;
    }
    return SHOAL_OK;
}

enum shoal_err table_draft__read(struct table_draft *d, const struct pdf_piece *pieces, size_t len)
{
    size_t words = 0;
    for (size_t i = 0; i < len; i++) {
        words += pieces[i].words_len;
    }
    struct pdf_piece *phrases = arena_array(d->arena, words, sizeof(*phrases));
    size_t phrases_len = 0;
    d->lines = arena_array(d->arena, words, sizeof(*d->lines));
    d->box = PDF_BOX_NONE;
    if (phrases == NULL || d->lines == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < len && rc == SHOAL_OK; i++) {
        rc = split(d, &pieces[i], phrases, &phrases_len);
    }
    if (rc == SHOAL_OK && d->evidence == PDF_BY_TAGS) {
        qsort(phrases, phrases_len, sizeof(*phrases), compare_tagged_rows);
    }
    for (size_t i = 0; i < phrases_len && rc == SHOAL_OK;) {
        size_t end = i + 1;
        while (end < phrases_len && tagged_row(d, &phrases[end]) == tagged_row(d, &phrases[i])) {
            end++;
        }
        rc = add_lines(d, phrases + i, end - i);
        i = end;
    }
    return rc;
}

const struct table_phrase *table_line__at(const struct table_line *line, size_t column)
{
    for (size_t i = 0; i < line->len && line->phrases[i].first <= column; i++) {
        if (line->phrases[i].first == column) {
            return &line->phrases[i];
        }
    }
    return NULL;
}

size_t table_line__count(const struct table_line *line, enum phrase_kind kind)
{
    size_t count = 0;
    for (size_t i = 0; i < line->len; i++) {
        count += line->phrases[i].first > 0 && line->phrases[i].kind == kind;
    }
    return count;
}

bool table_line__is_bold(const struct table_line *line)
{
    size_t bold = 0;
    for (size_t i = 0; i < line->len; i++) {
        bold += line->phrases[i].piece.is_bold;
    }
    return 3 * bold > 2 * line->len;
}
