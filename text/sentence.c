/* Where a sentence ends is decided at three kinds of places:
 *
 *   stop    . ! ? and the ellipsis: the sentence ends when a blank and a word that can begin one
 *           follow, and the word before is no abbreviation
 *   full    the full stops of scripts that set no blank behind them: the sentence ends
 *   line    a line's end: the sentence ends when the line, or the next one, is a block of its own,
 *           or when the next one does not go on with it
 *
 * Abbreviations are of three classes: some never end a sentence ("Dr."), some not before a digit
 * ("No. 5"), and the rest only before a word that often begins one ("the U.S. The"), since a
 * capital alone says nothing there ("the U.S. Army").
 *
 * German writes an ordinal with a point, and the noun behind it with a capital. Such a number is
 * known by the article before it ("im 3. Stock") or by the month behind it ("ab 1. Mai"). */
#include "text/sentence.h"

#include "base/scan.h"
#include "base/utf8.h"
#include "text/date.h"

#include <stdint.h>
#include <string.h>
#include <strings.h>
#include <utf8proc.h>

#define WORD_BYTES_MAX 12  /* of an abbreviation or a starter; longer words are neither */
#define THAI_BYTES_MIN 120 /* of a sentence: 40 letters */
#define DATE_BYTES_MAX 20  /* of a month and a year */
#define ITEM_DIGITS_MAX 3  /* "12." opens a list item, "1999." does not */

/* In lower case, with blanks around each word. */
static const char never_end[] = " e.g i.e cf vs mr mrs ms dr prof st gen col capt lt rev hon gov "
                                "sen rep mt messrs viz esp incl approx resp z.b d.h bzw vgl ";
static const char no_end_before_digit[] =
    " no nos nr fig figs eq eqs vol p pp ch chap sec sect art "
    "ca ver v jan feb mar apr jun jul aug sep sept oct nov "
    "dec tab ex abs ";
static const char may_end[] = " etc al inc ltd co corp jr sr bros dept est ave blvd rd ph.d usw ";
static const char starters[] =
    " the a an it this that these those he she they we you i in on at if when but and however for "
    "to there see as with by from its his her their our my after before no yes what how why who "
    "where while since also then thus each all some most many one use please note ";
static const char german_articles[] =
    " der die das dem den des am im vom zum zur beim jeden jedem ";
static const char german_periods[] = " januar februar märz april mai juni juli august september "
                                     "oktober november dezember quartal halbjahr ";

struct glyph {
    uint32_t code;
    size_t len; /* 0 at the end of the text */
};

static struct glyph glyph_at(struct slice text, size_t at)
{
    if (at >= text.len) {
        return (struct glyph){ .code = 0 };
    }
    if ((unsigned char)text.data[at] < 0x80) {
        return (struct glyph){ .code = (unsigned char)text.data[at], .len = 1 };
    }
    struct utf8_step step = utf8_step(text.data + at, text.len - at);
    return (struct glyph){ .code = step.kind == UTF8_CHAR ? step.code : 0xFFFD, .len = step.len };
}

static bool is_digit(uint32_t code)
{
    return code >= '0' && code <= '9';
}

static bool is_letter(uint32_t code)
{
    return (code | 0x20) >= 'a' && (code | 0x20) <= 'z';
}

static bool is_stop(uint32_t code)
{
    return code == '.' || code == '!' || code == '?' || code == 0x2026 || code == 0x203C ||
           (code >= 0x2047 && code <= 0x2049);
}

/* Ideographic, half-width and full-width stops, dandas, Arabic, Urdu, Burmese, Khmer, Ethiopic and
 * Armenian ones. */
static bool is_full_stop(uint32_t code)
{
    static const uint32_t stops[] = { 0x3002, 0xFF61, 0xFF01, 0xFF1F, 0x964,  0x965, 0x61F,
                                      0x6D4,  0x104B, 0x17D4, 0x17D5, 0x1362, 0x589 };
    for (size_t i = 0; code >= 0x589 && i < sizeof(stops) / sizeof(stops[0]); i++) {
        if (stops[i] == code) {
            return true;
        }
    }
    return false;
}

/* What may stand between a stop and the blank: quotes, brackets, Markdown's marks of emphasis. */
static bool is_closer(uint32_t code)
{
    if (code < 0x80) {
        return code != 0 && strchr("\"')]}*_`", (int)code) != NULL;
    }
    utf8proc_category_t c = utf8proc_category((utf8proc_int32_t)code);
    return c == UTF8PROC_CATEGORY_PE || c == UTF8PROC_CATEGORY_PF;
}

/* What may stand before the first letter of a sentence. */
static bool is_opener(uint32_t code)
{
    if (code < 0x80) {
        return code != 0 && strchr("\"'([{*_`", (int)code) != NULL;
    }
    utf8proc_category_t c = utf8proc_category((utf8proc_int32_t)code);
    return c == UTF8PROC_CATEGORY_PS || c == UTF8PROC_CATEGORY_PI || code == 0xBF || code == 0xA1;
}

static size_t skip_blanks(struct slice text, size_t at)
{
    struct glyph g = glyph_at(text, at);
    while (g.len > 0 && utf8_is_blank(g.code)) {
        at += g.len;
        g = glyph_at(text, at);
    }
    return at;
}

static size_t skip_blanks_of_line(struct slice text, size_t at)
{
    struct glyph g = glyph_at(text, at);
    while (g.len > 0 && g.code != '\n' && utf8_is_blank(g.code)) {
        at += g.len;
        g = glyph_at(text, at);
    }
    return at;
}

static bool blank_or_end(struct slice text, size_t at)
{
    struct glyph g = glyph_at(text, at);
    return g.len == 0 || utf8_is_blank(g.code);
}

/* --- words ---------------------------------------------------------------------------------- */

static bool among(const char *list, struct slice word)
{
    char key[WORD_BYTES_MAX + 2];
    if (word.len == 0 || word.len > WORD_BYTES_MAX) {
        return false;
    }
    key[0] = ' ';
    for (size_t i = 0; i < word.len; i++) {
        char c = word.data[i];
        key[i + 1] = (char)(c >= 'A' && c <= 'Z' ? c + 0x20 : c);
    }
    key[word.len + 1] = ' ';
    return memmem(list, strlen(list), key, word.len + 2) != NULL;
}

/* The word that ends at `end`, opening brackets and quotes not included; empty when it is longer
 * than any abbreviation. */
static struct slice word_before(struct slice text, size_t begin, size_t end)
{
    size_t at = end;
    while (at > begin && !utf8_is_blank((unsigned char)text.data[at - 1]) &&
           !is_opener((unsigned char)text.data[at - 1])) {
        if (end - at > WORD_BYTES_MAX) {
            return slice_make(text.data + end, 0);
        }
        at--;
    }
    return slice_make(text.data + at, end - at);
}

/* "U.S", "a.m" or a lone letter: one letter between the points. */
static bool is_initials(struct slice word)
{
    for (size_t i = 0; i < word.len; i++) {
        bool good = i % 2 == 0 ? is_letter((unsigned char)word.data[i]) : word.data[i] == '.';
        if (!good) {
            return false;
        }
    }
    return word.len % 2 == 1;
}

/* A word of the list, and not an initial ("A. Smith"). */
static bool is_starter(struct slice text, size_t at)
{
    size_t end = at;
    while (end < text.len && is_letter((unsigned char)text.data[end])) {
        end++;
    }
    return blank_or_end(text, end) && among(starters, slice_make(text.data + at, end - at));
}

/* Does the number or letter before the point open the sentence, as in "1. Install it"? */
static bool is_ordinal(struct slice text, size_t begin, struct slice word)
{
    if (word.data != text.data + begin || word.len == 0 || word.len > ITEM_DIGITS_MAX) {
        return false;
    }
    for (size_t i = 0; i < word.len; i++) {
        if (!is_digit((unsigned char)word.data[i])) {
            return word.len == 1 && is_letter((unsigned char)word.data[0]);
        }
    }
    return true;
}

/* Is the word the day of a German date, as in "am 1. Mai 2026"? The month begins at `next`. */
static bool is_day(struct slice text, struct slice word, size_t next)
{
    struct date date;
    const size_t at = (size_t)(word.data - text.data);
    const size_t end = text.len - next < DATE_BYTES_MAX ? text.len : next + DATE_BYTES_MAX;
    return word.len > 0 && word.len <= 2 && is_digit((unsigned char)word.data[0]) &&
           date_next(slice_make(word.data, end - at), 0, &date) && date.begin == 0 && date.day > 0;
}

static struct slice word_at(struct slice text, size_t at)
{
    size_t end = at;
    struct glyph g = glyph_at(text, end);
    while (is_letter(g.code) || (g.code >= 0xC0 && g.code <= 0xFF)) {
        end += g.len;
        g = glyph_at(text, end);
    }
    return slice_make(text.data + at, end - at);
}

/* Is the word a German ordinal whose noun begins at `next`? */
static bool is_german_ordinal(struct slice text, size_t begin, struct slice word, size_t next)
{
    if (word.len > ITEM_DIGITS_MAX || !line_has_only(word, "0123456789")) {
        return false;
    }
    const size_t at = (size_t)(word.data - text.data);
    const struct slice behind = word_at(text, next);
    const bool has_article = at > begin && among(german_articles, word_before(text, begin, at - 1));
    return among(german_periods, behind) ||
           (has_article && !among(german_articles, behind) && !is_starter(text, next));
}

/* --- stops ---------------------------------------------------------------------------------- */

/* "[2]" and "[2][3]" behind a stop cite for the sentence before them. */
static size_t skip_marks(struct slice text, size_t at)
{
    size_t end = at;
    for (size_t p = skip_blanks_of_line(text, at); p < text.len && text.data[p] == '[';) {
        size_t q = p + 1;
        while (q < text.len && is_digit((unsigned char)text.data[q])) {
            q++;
        }
        if (q == p + 1 || q == text.len || text.data[q] != ']') {
            break;
        }
        end = q + 1;
        p = skip_blanks_of_line(text, end);
    }
    return blank_or_end(text, end) ? end : at;
}

static bool can_begin(struct slice text, size_t at)
{
    struct glyph g = glyph_at(text, at);
    while (g.len > 0 && is_opener(g.code)) {
        at += g.len;
        g = glyph_at(text, at);
    }
    if (g.len == 0 || utf8_is_blank(g.code)) {
        return false;
    }
    if (g.code < 0x80) {
        return (g.code >= 'A' && g.code <= 'Z') || is_digit(g.code) ||
               strchr("$/<~@#%\\", (int)g.code) != NULL;
    }
    switch (utf8proc_category((utf8proc_int32_t)g.code)) {
    case UTF8PROC_CATEGORY_LL: /* fall through */
    case UTF8PROC_CATEGORY_PE: /* fall through */
    case UTF8PROC_CATEGORY_PF: /* fall through */
    case UTF8PROC_CATEGORY_PO: /* fall through */
    case UTF8PROC_CATEGORY_PD: return false;
    default: return true;
    }
}

/* Is the point at `stop` an abbreviation's, with the word at `next` behind it? */
static bool is_abbreviation(struct slice text, size_t begin, size_t stop, size_t next)
{
    struct slice word = word_before(text, begin, stop);
    if (is_ordinal(text, begin, word) || among(never_end, word) || is_day(text, word, next) ||
        is_german_ordinal(text, begin, word, next)) {
        return true;
    }
    if (among(no_end_before_digit, word) && is_digit(glyph_at(text, next).code)) {
        return true;
    }
    return (is_initials(word) || among(may_end, word)) && !is_starter(text, next);
}

/* Whether the sentence that began at `begin` ends with the stops at `at`. *after is behind them and
 * what closes with them, either way. */
static bool ends_at_stop(struct slice text, size_t begin, size_t at, size_t *after)
{
    size_t end = at;
    bool full = false;
    struct glyph g = glyph_at(text, at);
    while (g.len > 0 && (is_stop(g.code) || is_full_stop(g.code))) {
        full = full || is_full_stop(g.code);
        end += g.len;
        g = glyph_at(text, end);
    }
    bool lone_point = end == at + 1 && text.data[at] == '.';
    while (g.len > 0 && is_closer(g.code)) {
        end += g.len;
        g = glyph_at(text, end);
    }
    *after = end;
    if (full) {
        *after = skip_marks(text, end);
        return true;
    }
    if (!blank_or_end(text, end)) {
        return false;
    }
    size_t marked = skip_marks(text, end);
    size_t next = skip_blanks(text, marked);
    bool ends = next == text.len ||
                (can_begin(text, next) && !(lone_point && is_abbreviation(text, begin, at, next)));
    *after = ends ? marked : end;
    return ends;
}

/* --- lines ---------------------------------------------------------------------------------- */

bool sentence_block_begins(struct slice text, size_t at)
{
    struct glyph g = glyph_at(text, at);
    size_t end = at + g.len;
    if (g.code == '|') {
        return true;
    }
    if (g.code == '#' || is_digit(g.code)) {
        while (end < text.len &&
               (g.code == '#' ? text.data[end] == '#' : is_digit((unsigned char)text.data[end]))) {
            end++;
        }
        if (g.code == '#') {
            return end - at <= 6 && blank_or_end(text, end);
        }
        return end - at <= ITEM_DIGITS_MAX && end < text.len &&
               (text.data[end] == '.' || text.data[end] == ')') && blank_or_end(text, end + 1);
    }
    if (is_letter(g.code)) {
        return end < text.len && text.data[end] == ')' && blank_or_end(text, end + 1);
    }
    bool bullet = g.code == '-' || g.code == '*' || g.code == '+' || g.code == 0x2022 ||
                  g.code == 0x2023 || g.code == 0x25E6 || g.code == 0xB7;
    return bullet && blank_or_end(text, end);
}

/* A bar between blanks parts two cells of a row. */
static bool is_row(struct slice line)
{
    const char *bar = memmem(line.data, line.len, " |", 2);
    while (bar != NULL && !blank_or_end(line, (size_t)(bar - line.data) + 2)) {
        size_t next = (size_t)(bar - line.data) + 2;
        bar = memmem(line.data + next, line.len - next, " |", 2);
    }
    return bar != NULL;
}

/* Whether the sentence ends at the newline at it->at. An indented line goes on with an item. */
static bool ends_at_line(const struct sentence_iter *it)
{
    struct slice text = it->text;
    size_t at = it->at;
    size_t next = skip_blanks_of_line(text, at + 1);
    if (next == text.len || text.data[next] == '\n') {
        return true;
    }
    struct slice next_line = slice_make(text.data + at + 1, line_end(text, at + 1) - at - 1);
    if (sentence_block_begins(text, next) || is_row(next_line)) {
        return true;
    }
    if (it->is_block) {
        return next == at + 1;
    }
    const char *before = at == 0 ? NULL : memrchr(text.data, '\n', at);
    size_t begin = before == NULL ? 0 : (size_t)(before - text.data) + 1;
    return !text_lines_go_on(&it->lines, slice_make(text.data + begin, at - begin), next_line);
}

/* --- the iterator --------------------------------------------------------------------------- */

struct sentence_iter sentence_iter(struct slice text)
{
    return (struct sentence_iter){ .text = text };
}

/* The paragraph goes from `begin`, a line's begin, to an empty line. */
static void look_at_paragraph(struct sentence_iter *it, size_t begin)
{
    size_t end = line_end(it->text, begin);
    while (end < it->text.len) {
        size_t next = skip_blanks_of_line(it->text, end + 1);
        if (next == it->text.len || it->text.data[next] == '\n') {
            break;
        }
        end = line_end(it->text, next);
    }
    it->lines_end = end;
    it->lines = text_lines_of(slice_make(it->text.data + begin, end - begin));
}

/* Moves to the first byte of the next sentence; false when there is none. */
static bool find_begin(struct sentence_iter *it)
{
    struct glyph g = glyph_at(it->text, it->at);
    bool new_line = it->at == 0;
    size_t line = it->at;
    while (g.len > 0 && utf8_is_blank(g.code)) {
        it->at += g.len;
        new_line = new_line || g.code == '\n';
        line = g.code == '\n' ? it->at : line;
        g = glyph_at(it->text, it->at);
    }
    if (g.len > 0 && new_line) {
        size_t end = line_end(it->text, it->at);
        it->is_block = sentence_block_begins(it->text, it->at);
        it->is_row = is_row(slice_make(it->text.data + it->at, end - it->at));
    }
    if (g.len > 0 && it->at >= it->lines_end) {
        look_at_paragraph(it, line);
    }
    return g.len > 0;
}

/* Thai and Lao set blanks between sentences and clauses, not between words. */
static bool is_thai(uint32_t code)
{
    return code >= 0xE00 && code <= 0xEFF;
}

static bool ends_at_thai_blank(struct slice text, const struct sentence *s, size_t at)
{
    return at - s->begin >= THAI_BYTES_MIN && s->end >= 3 &&
           is_thai(glyph_at(text, s->end - 3).code) &&
           is_thai(glyph_at(text, skip_blanks_of_line(text, at)).code);
}

bool sentence_next(struct sentence_iter *it, struct sentence *out)
{
    if (!find_begin(it)) {
        return false;
    }
    *out = (struct sentence){ .begin = it->at, .end = it->at };
    for (struct glyph g = glyph_at(it->text, it->at); g.len > 0; g = glyph_at(it->text, it->at)) {
        if (!it->is_row && (is_stop(g.code) || is_full_stop(g.code))) {
            bool ends = ends_at_stop(it->text, out->begin, it->at, &it->at);
            out->end = it->at;
            if (ends) {
                return true;
            }
            continue;
        }
        if ((g.code == '\n' && (it->is_row || ends_at_line(it))) ||
            (g.code == ' ' && ends_at_thai_blank(it->text, out, it->at))) {
            return true;
        }
        it->at += g.len;
        if (!utf8_is_blank(g.code)) {
            out->end = it->at;
        }
    }
    return true;
}
