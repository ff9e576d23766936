#include "extract/office/xlsx_format.h"

#include "base/slice.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define TOKENS_MAX 64
#define SECTIONS_MAX 4   /* above zero; below; zero; text */
#define DAYS_MAX 2958466 /* until the year 10000 */
#define DAYS_TO_1904 1462
#define DECIMALS_MAX 15

const char *xlsx_format__of_number(long number)
{
    static const struct {
        long number;
        const char *format;
    } formats[] = {
        { 0, "General" },
        { 1, "0" },
        { 2, "0.00" },
        { 3, "#,##0" },
        { 4, "#,##0.00" },
        { 9, "0%" },
        { 10, "0.00%" },
        { 11, "0.00E+00" },
        { 14, "yyyy-mm-dd" },
        { 15, "d-mmm-yy" },
        { 16, "d-mmm" },
        { 17, "mmm-yy" },
        { 18, "h:mm AM/PM" },
        { 19, "h:mm:ss AM/PM" },
        { 20, "h:mm" },
        { 21, "h:mm:ss" },
        { 22, "yyyy-mm-dd h:mm" },
        { 37, "#,##0" },
        { 38, "#,##0" },
        { 39, "#,##0.00" },
        { 40, "#,##0.00" },
        { 41, "#,##0" },
        { 42, "#,##0" },
        { 43, "#,##0.00" },
        { 44, "#,##0.00" },
        { 45, "mm:ss" },
        { 46, "[h]:mm:ss" },
        { 47, "mm:ss.0" },
        { 48, "0.0E+0" },
    };
    for (size_t i = 0; i < sizeof(formats) / sizeof(formats[0]); i++) {
        if (formats[i].number == number) {
            return formats[i].format;
        }
    }
    /* These follow the language in China, Japan and Korea. */
    if (number == 32 || number == 33) {
        return "h:mm:ss";
    }
    return (number >= 27 && number <= 31) || number == 36 || (number >= 50 && number <= 58)
               ? "yyyy-mm-dd"
               : NULL;
}

/* --- the words of a format -------------------------------------------------------------------- */

enum token_kind {
    LITERAL,
    DIGIT, /* 0, # or ? */
    POINT,
    COMMA,
    PERCENT,
    EXPONENT,
    DATE,     /* a run of y, m, d, h or s */
    ELAPSED,  /* [h] */
    HALF_DAY, /* AM/PM */
    GENERAL,
};

struct token {
    enum token_kind kind;
    struct slice text;
};

struct format_tokens {
    struct token all[TOKENS_MAX];
    size_t len;
    bool has_date;
    bool has_general;
};

static void add(struct format_tokens *t, enum token_kind kind, const char *text, size_t len)
{
    if (t->len < TOKENS_MAX) {
        t->all[t->len++] = (struct token){ kind, slice_make(text, len) };
    }
    t->has_date = t->has_date || kind == DATE || kind == ELAPSED;
    t->has_general = t->has_general || kind == GENERAL;
}

/* "[$EUR-407]" is a currency, "[h]" hours beyond a day; colours and conditions show nothing. */
static size_t read_bracket(struct format_tokens *t, const char *at, const char *end)
{
    const char *close = memchr(at, ']', (size_t)(end - at));
    if (close == NULL) {
        return (size_t)(end - at);
    }
    if (at[1] == '$') {
        size_t len = strcspn(at + 2, "-]");
        add(t, LITERAL, at + 2, len);
    } else if (strchr("hHmMsS", at[1]) != NULL && (at[2] == ']' || at[2] == at[1])) {
        add(t, ELAPSED, at + 1, (size_t)(close - at) - 1);
    }
    return (size_t)(close - at) + 1;
}

static size_t character_len(const char *at, const char *end)
{
    size_t len = 1;
    while (at + len < end && ((unsigned char)at[len] & 0xC0) == 0x80) {
        len++;
    }
    return len;
}

static size_t read_token(struct format_tokens *t, const char *at, const char *end)
{
    static const char *const halves[] = { "AM/PM", "A/P" };
    size_t left = (size_t)(end - at);
    if (*at == '"') {
        const char *close = memchr(at + 1, '"', left - 1);
        size_t len = close == NULL ? left - 1 : (size_t)(close - at) - 1;
        add(t, LITERAL, at + 1, len);
        return len + 1 + (close != NULL);
    }
    if ((*at == '\\' || *at == '_' || *at == '*') && left > 1) {
        size_t len = character_len(at + 1, end);
        if (*at == '\\') {
            add(t, LITERAL, at + 1, len);
        }
        return len + 1; /* a blank as wide as a character, or one that fills the cell */
    }
    if (*at == '[') {
        return read_bracket(t, at, end);
    }
    if (left >= 7 && strncasecmp(at, "General", 7) == 0) {
        add(t, GENERAL, at, 7);
        return 7;
    }
    for (size_t i = 0; i < 2; i++) {
        size_t len = strlen(halves[i]);
        if (left >= len && strncasecmp(at, halves[i], len) == 0) {
            add(t, HALF_DAY, at, len);
            return len;
        }
    }
    if ((*at == 'E' || *at == 'e') && left > 1 && (at[1] == '+' || at[1] == '-')) {
        add(t, EXPONENT, at, 2);
        return 2;
    }
    if (strchr("yYmMdDhHsS", *at) != NULL) {
        size_t len = 1;
        while (len < left && (at[len] | 0x20) == (*at | 0x20)) {
            len++;
        }
        add(t, DATE, at, len);
        return len;
    }
    size_t len = character_len(at, end);
    enum token_kind kind = strchr("0#?", *at) != NULL ? DIGIT
                           : *at == '.'               ? POINT
                           : *at == ','               ? COMMA
                           : *at == '%'               ? PERCENT
                                                      : LITERAL;
    add(t, kind, at, len);
    return len;
}

/* Splits at the semicolons that stand in no quotes or brackets. */
static size_t find_sections(const char *format, struct slice out[SECTIONS_MAX])
{
    size_t len = 0;
    const char *begin = format;
    const char *at = format;
    for (;; at++) {
        if (*at == '\0' || *at == ';') {
            assert(len < SECTIONS_MAX);
            out[len++] = slice_make(begin, (size_t)(at - begin));
            begin = at + 1;
            if (*at == '\0' || len == SECTIONS_MAX) {
                return len;
            }
        } else if (*at == '"' || *at == '[') {
            const char *close = strchr(at + 1, *at == '"' ? '"' : ']');
            at = close == NULL ? at + strlen(at) - 1 : close;
        } else if (*at == '\\' && at[1] != '\0') {
            at++;
        }
    }
}

/* --- numbers ---------------------------------------------------------------------------------- */

static void write_general(double value, struct buf *out)
{
    buf_printf(out, "%.15g", value);
}

struct number_shape {
    size_t whole;     /* digits before the point */
    size_t zeros;     /* of them those that are always shown */
    int decimals;     /* at most */
    int decimals_min; /* always */
    int scale;        /* powers of ten to multiply by */
    bool has_groups;
    bool has_exponent;
    bool has_fraction; /* "# ?/?" */
};

static struct number_shape measure(const struct format_tokens *t)
{
    struct number_shape s = { .whole = 0 };
    bool after_point = false;
    for (size_t i = 0; i < t->len; i++) {
        const struct token *token = &t->all[i];
        bool digit_follows = i + 1 < t->len && t->all[i + 1].kind == DIGIT;
        if (token->kind == DIGIT && !s.has_exponent) {
            bool is_zero = token->text.data[0] == '0';
            s.whole += !after_point;
            s.zeros += !after_point && (is_zero || s.zeros > 0);
            s.decimals += after_point && s.decimals < DECIMALS_MAX;
            s.decimals_min = after_point && is_zero ? s.decimals : s.decimals_min;
        } else if (token->kind == POINT) {
            after_point = true;
        } else if (token->kind == COMMA && s.whole > 0) {
            s.has_groups = s.has_groups || (digit_follows && !after_point);
            s.scale -= digit_follows ? 0 : 3;
        } else if (token->kind == PERCENT) {
            s.scale += 2;
        } else if (token->kind == EXPONENT) {
            s.has_exponent = true;
        } else if (slice_is(token->text, "/")) {
            s.has_fraction = true;
        }
    }
    return s;
}

/* Puts the digits of the whole part where the format has places for them, the last in the last:
 * "000-00" shows 12345 as "123-45". */
static void write_whole(const struct format_tokens *t, size_t *at, const struct number_shape *s,
                        struct slice digits, struct buf *out)
{
    size_t places = s->whole;
    size_t zeros = s->zeros;
    for (; *at < t->len && places > 0; (*at)++) {
        const struct token *token = &t->all[*at];
        if (token->kind != DIGIT) {
            if (token->kind == LITERAL) {
                buf_append_slice(out, token->text);
            }
            continue;
        }
        size_t n = places == s->whole && digits.len > places ? digits.len - places + 1 : 1;
        for (size_t i = 0; i < n; i++) {
            size_t left = places == s->whole ? places + n - 1 - i : places;
            if (digits.len >= left) {
                buf_append_char(out, digits.data[digits.len - left]);
            } else if (places <= zeros) {
                buf_append_char(out, '0');
            } else {
                continue;
            }
            if (s->has_groups && left > 1 && left % 3 == 1) {
                buf_append_char(out, ',');
            }
        }
        places--;
    }
}

static void write_number(const struct format_tokens *t, double value, struct buf *out)
{
    struct number_shape s = measure(t);
    char text[400];
    if (s.has_fraction || !isfinite(value) || fabs(value) > 1e300) {
        write_general(value, out);
        return;
    }
    if (s.has_exponent) {
        snprintf(text, sizeof(text), "%.*E", s.decimals, value);
        buf_append_str(out, text);
        return;
    }
    /* Excel rounds a half away from zero, and printf() to the even digit. */
    value *= pow(10, s.scale);
    value = fabs(value) * pow(10, s.decimals) < 1e12 ? nextafter(value, 2 * value) : value;
    snprintf(text, sizeof(text), "%.*f", s.decimals, value);
    size_t whole = strcspn(text, ".");
    size_t end = strlen(text);
    while (end > whole + 1 + (size_t)s.decimals_min && text[end - 1] == '0') {
        end--;
    }
    struct slice digits = slice_make(text, whole == 1 && text[0] == '0' ? 0 : whole);
    size_t at = 0;
    while (at < t->len && t->all[at].kind != DIGIT && t->all[at].kind != POINT) {
        if (t->all[at].kind == LITERAL) {
            buf_append_slice(out, t->all[at].text);
        }
        at++;
    }
    write_whole(t, &at, &s, digits, out);
    if (end > whole + 1) {
        buf_append(out, text + whole, end - whole);
    }
    for (; at < t->len; at++) {
        if (t->all[at].kind == LITERAL || t->all[at].kind == PERCENT) {
            buf_append_slice(out, t->all[at].text);
        }
    }
}

/* --- dates ------------------------------------------------------------------------------------ */

struct moment {
    long day; /* the serial number */
    int year, month, day_of_month;
    long second; /* of the day */
    double fraction;
};

/* From days to a date of the Gregorian calendar; the years begin in March, so that leap days are
 * last. http://howardhinnant.github.io/date_algorithms.html#civil_from_days */
static void find_date(struct moment *m)
{
    long days = m->day - (m->day < 61 ? 25568 : 25569) + 719468; /* Excel has a 29 February 1900 */
    long era = days / 146097;
    long of_era = days - era * 146097;
    long year = (of_era - of_era / 1460 + of_era / 36524 - of_era / 146096) / 365;
    long of_year = of_era - (365 * year + year / 4 - year / 100);
    long month = (5 * of_year + 2) / 153;
    m->day_of_month = (int)(of_year - (153 * month + 2) / 5 + 1);
    m->month = (int)(month < 10 ? month + 3 : month - 9);
    m->year = (int)(year + era * 400 + (m->month <= 2));
    assert(m->month >= 1 && m->month <= 12 && m->day_of_month >= 1 && m->day_of_month <= 31);
}

static void write_date_part(const struct moment *m, char letter, size_t len, bool has_half,
                            struct buf *out)
{
    assert(m->second >= 0 && m->second < 86400);
    static const char *const months[] = { "January",   "February", "March",    "April",
                                          "May",       "June",     "July",     "August",
                                          "September", "October",  "November", "December" };
    static const char *const days[] = { "Saturday",  "Sunday",   "Monday", "Tuesday",
                                        "Wednesday", "Thursday", "Friday" };
    int hour = (int)(m->second / 3600);
    int width = len > 1 ? 2 : 1;
    switch (letter) {
    case 'y':
        if (len > 2) {
            buf_printf(out, "%04d", m->year);
        } else {
            buf_printf(out, "%02d", m->year % 100);
        }
        break;
    case 'm':
        if (len > 2) {
            buf_printf(out, "%.*s", len == 3 ? 3 : len == 5 ? 1 : 9, months[m->month - 1]);
        } else {
            buf_printf(out, "%0*d", width, m->month);
        }
        break;
    case 'd':
        if (len > 2) {
            buf_printf(out, "%.*s", len == 3 ? 3 : 9, days[m->day % 7]);
        } else {
            buf_printf(out, "%0*d", width, m->day_of_month);
        }
        break;
    case 'h': buf_printf(out, "%0*d", width, has_half ? (hour + 11) % 12 + 1 : hour); break;
    case 'M': buf_printf(out, "%0*d", width, (int)(m->second / 60 % 60)); break;
    default: buf_printf(out, "%0*d", width, (int)(m->second % 60)); break;
    }
}

/* "m" is minutes behind hours and before seconds. */
static char find_letter(const struct format_tokens *t, size_t at)
{
    char letter = (char)(t->all[at].text.data[0] | 0x20);
    if (letter != 'm' || t->all[at].text.len > 2) {
        return letter;
    }
    for (size_t i = at; i > 0; i--) {
        const struct token *before = &t->all[i - 1];
        if (before->kind == DATE || before->kind == ELAPSED) {
            return (before->text.data[0] | 0x20) == 'h' ? 'M' : 'm';
        }
    }
    for (size_t i = at + 1; i < t->len; i++) {
        if (t->all[i].kind == DATE) {
            return (t->all[i].text.data[0] | 0x20) == 's' ? 'M' : 'm';
        }
    }
    return 'm';
}

static void write_date(const struct format_tokens *t, double value, struct buf *out)
{
    struct moment m = { .day = (long)value };
    bool has_half = false;
    bool has_fraction = false;
    for (size_t i = 0; i < t->len; i++) {
        has_half = has_half || t->all[i].kind == HALF_DAY;
        has_fraction = has_fraction || t->all[i].kind == POINT;
    }
    double seconds = (value - (double)m.day) * 86400;
    m.second = (long)(has_fraction ? seconds + 1e-6 : seconds + 0.5);
    m.fraction = fmax(0, seconds - (double)m.second);
    if (m.second >= 86400) {
        m.second = 0;
        m.day++;
    }
    find_date(&m);
    for (size_t i = 0; i < t->len; i++) {
        const struct token *token = &t->all[i];
        if (token->kind == DATE) {
            write_date_part(&m, find_letter(t, i), token->text.len, has_half, out);
        } else if (token->kind == ELAPSED) {
            char letter = (char)(token->text.data[0] | 0x20);
            long all = m.day * 86400 + m.second;
            buf_printf(out, "%ld", letter == 'h' ? all / 3600 : letter == 'm' ? all / 60 : all);
        } else if (token->kind == HALF_DAY) {
            buf_append_str(out, m.second < 43200 ? "AM" : "PM");
        } else if (token->kind == DIGIT) {
            buf_printf(out, "%d", (int)(m.fraction * 10)); /* tenths; more are rare */
        } else {
            buf_append_slice(out, token->text);
        }
    }
}

/* --- all -------------------------------------------------------------------------------------- */

/* Reads the section that shows this value, and returns how many the format has. */
static size_t read_section(const char *format, double value, struct format_tokens *t)
{
    struct slice sections[SECTIONS_MAX];
    const size_t len = find_sections(format, sections);
    const size_t section = value < 0 && len > 1 ? 1 : value == 0 && len > 2 ? 2 : 0;
    const struct slice text = sections[slice_is(sections[section], "@") ? 0 : section];
    t->len = 0;
    t->has_date = t->has_general = false;
    for (const char *at = text.data; at < text.data + text.len;) {
        at += read_token(t, at, text.data + text.len);
    }
    return len;
}

static bool has_token(const struct format_tokens *t, enum token_kind kind)
{
    for (size_t i = 0; i < t->len; i++) {
        if (t->all[i].kind == kind) {
            return true;
        }
    }
    return false;
}

/* A clock alone may also hide the day of a moment. */
static bool is_duration(const struct format_tokens *t, double value)
{
    for (size_t i = 0; i < t->len; i++) {
        if (t->all[i].kind == DATE && strchr("ymd", find_letter(t, i)) != NULL) {
            return false;
        }
    }
    return has_token(t, ELAPSED) || (t->has_date && value < 366);
}

/* "000-00-0000" shows a code, but "# ##0" and "# ?/?" show amounts. */
static bool is_code(const struct format_tokens *t)
{
    for (size_t i = 1; i + 1 < t->len; i++) {
        if (slice_is(t->all[i].text, "-") && t->all[i - 1].kind == DIGIT &&
            t->all[i + 1].kind == DIGIT) {
            return true;
        }
    }
    return false;
}

void xlsx_format__exact(const char *format, double value, bool from_1904, struct buf *out,
                        struct input_cell *cell)
{
    struct format_tokens tokens;
    (void)read_section(format, 1, &tokens);
    if (is_duration(&tokens, value)) {
        cell->type = has_token(&tokens, HALF_DAY) ? CELL_TEXT : CELL_DURATION;
        write_general(round(value * 86400e3) / 3600e3, out);
    } else if (tokens.has_date) {
        cell->type = CELL_DATE;
        xlsx_format__write(value == floor(value) ? "yyyy-mm-dd" : "yyyy-mm-dd hh:mm:ss", value,
                           from_1904, out);
    } else if (has_token(&tokens, PERCENT)) {
        cell->type = CELL_NUMBER;
        cell->unit = SLICE_LIT("%");
        write_general(100 * value, out);
    } else if (!is_code(&tokens)) {
        cell->type = CELL_NUMBER;
        buf_printf(out, "%.*g", value == floor(value) && fabs(value) < 0x1p53 ? 16 : 15, value);
    }
}

void xlsx_format__write(const char *format, double value, bool from_1904, struct buf *out)
{
    struct format_tokens tokens;
    if (strcmp(format, "General") == 0) {
        write_general(value, out);
        return;
    }
    const size_t len = read_section(format, value, &tokens);
    if (tokens.has_date) {
        const bool is_span = is_duration(&tokens, value);
        const double days = is_span ? fabs(value) : value + (from_1904 ? DAYS_TO_1904 : 0);
        if (days >= 0 && days < DAYS_MAX) {
            buf_append_str(out, is_span && value < 0 && tokens.all->kind != LITERAL ? "-" : "");
            write_date(&tokens, days, out);
        } else {
            write_general(value, out);
        }
        return;
    }
    const bool has_digits = has_token(&tokens, DIGIT);
    const bool has_text = has_token(&tokens, LITERAL);
    if (len > 1 && !has_digits &&
        !tokens.has_general) { /* words in place of the number, or nothing */
        for (size_t i = 0; i < tokens.len && has_text; i++) {
            buf_append_slice(out, tokens.all[i].text);
        }
        return;
    }
    if (value < 0 && len == 1) {
        buf_append_char(out, '-');
    }
    if (has_digits) {
        write_number(&tokens, fabs(value), out);
    } else {
        write_general(fabs(value), out);
    }
}
