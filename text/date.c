/* A text is read as fields, which are runs of digits or of letters. Each field gets a letter for
 * what it may be, and a date is a sequence of such letters from the list of shapes. */
#include "text/date.h"

#include "base/scan.h"
#include "base/utf8.h"

#include <string.h>

#define FIELDS_MAX 3
#define GAP_BYTES_MAX 3 /* between two fields of a date */
#define WORD_BYTES_MAX 12
#define VERSION_PARTS 4

enum field_kind {
    FIELD_YEAR = 'Y',
    FIELD_SMALL = 'N', /* one or two digits */
    FIELD_MONTH = 'M',
    FIELD_QUARTER = 'Q',
    FIELD_COMPACT = 'C', /* eight digits */
    FIELD_OTHER = '?',
};

struct date_field {
    size_t begin, end;
    enum field_kind kind;
    unsigned value;
};

/* Returns the length of the Latin letter at `at`, or 0. */
static size_t letter_len(struct slice text, size_t at)
{
    if (at >= text.len) {
        return 0;
    }
    const struct utf8_step step = utf8_step(text.data + at, text.len - at);
    const uint32_t folded = step.kind == UTF8_CHAR ? utf8_fold(step.code) : 0;
    return folded >= 'a' && folded <= 'z' ? step.len : 0;
}

/* Returns the word in lower case without accents, or an empty one if it is too long. */
static struct slice fold_word(struct slice word, char room[WORD_BYTES_MAX])
{
    size_t len = 0;
    for (size_t at = 0; at < word.len;) {
        const size_t step = letter_len(word, at);
        if (step == 0 || len == WORD_BYTES_MAX) {
            return slice_make(room, 0);
        }
        room[len++] = (char)utf8_fold(utf8_step(word.data + at, step).code);
        at += step;
    }
    return slice_make(room, len);
}

unsigned date_month(struct slice word)
{
    static const char *const names[] = {
        "january jan januar janvier janv enero ene",
        "february feb februar fevrier fevr febrero",
        "march mar marz maerz mrz mars marzo",
        "april apr avril avr abril abr",
        "may mai mayo",
        "june jun juni juin junio",
        "july jul juli juillet juil julio",
        "august aug aout agosto",
        "september sep sept septembre septiembre",
        "october oct oktober okt octobre octubre",
        "november nov novembre noviembre",
        "december dec dezember dez decembre diciembre dic",
    };
    char room[WORD_BYTES_MAX];
    const struct slice folded = fold_word(word, room);
    for (unsigned i = 0; folded.len >= 3 && i < 12; i++) {
        /* Every cell of a large sheet comes here. Only January has two first letters. */
        if ((room[0] == names[i][0] || (i == 0 && room[0] == 'e')) &&
            line_is_one_of(folded, names[i])) {
            return i + 1;
        }
    }
    return 0;
}

/* --- fields --------------------------------------------------------------------------------- */

/* Reads the digits at `at`, and returns where they end. Nine digits or more give UINT32_MAX. */
static size_t read_digits(struct slice text, size_t at, unsigned *value)
{
    const size_t begin = at;
    *value = 0;
    for (; at < text.len && char_is_digit(text.data[at]); at++) {
        *value = at - begin < 8 ? *value * 10 + (unsigned)(text.data[at] - '0') : UINT32_MAX;
    }
    return at;
}

static bool is_year(unsigned value)
{
    return value >= 1900 && value <= 2099;
}

static size_t word_end(struct slice text, size_t at)
{
    for (size_t step; (step = letter_len(text, at)) > 0;) {
        at += step;
    }
    return at;
}

static struct date_field read_number(struct slice text, size_t at)
{
    static const char *const ordinals[] = { "st", "nd", "rd", "th", "er" };
    struct date_field f = { .begin = at, .kind = FIELD_OTHER };
    f.end = read_digits(text, at, &f.value);
    const size_t digits = f.end - at;
    if (digits <= 2) {
        const struct slice ending = slice_make(text.data + f.end, word_end(text, f.end) - f.end);
        f.end += ending.len > 0 && WORD_IS_AMONG(ending, ordinals) ? ending.len : 0;
        f.kind = FIELD_SMALL;
    } else if (digits == 4 && is_year(f.value)) {
        f.kind = FIELD_YEAR;
    } else if (digits == 8 && is_year(f.value / 10000)) {
        f.kind = FIELD_COMPACT;
    }
    return f;
}

/* Makes a quarter of the field if it is the first word of "second quarter". */
static void read_quarter(struct slice text, struct date_field *f)
{
    static const char *const ordinals[] = {
        "first 1st erste ersten erstes premier 1er primer",
        "second 2nd zweite zweiten zweites deuxieme segundo",
        "third 3rd dritte dritten drittes troisieme tercer",
        "fourth 4th vierte vierten viertes quatrieme cuarto",
    };
    char room[WORD_BYTES_MAX];
    const size_t end = f->end < text.len ? word_end(text, f->end + 1) : f->end;
    if (end == f->end || text.data[f->end] != ' ' ||
        !line_is_one_of(fold_word(slice_make(text.data + f->end + 1, end - f->end - 1), room),
                        "quarter quartal trimestre")) {
        return;
    }
    const struct slice word = slice_make(text.data + f->begin, f->end - f->begin);
    for (unsigned i = 0; i < 4; i++) {
        if (line_is_one_of(char_is_digit(word.data[0]) ? word : fold_word(word, room),
                           ordinals[i])) {
            *f = (struct date_field){ f->begin, end, FIELD_QUARTER, 3 * i + 1 };
            return;
        }
    }
}

static struct date_field read_word(struct slice text, size_t at)
{
    struct date_field f = { .begin = at, .end = word_end(text, at), .kind = FIELD_OTHER };
    const struct slice word = slice_make(text.data + at, f.end - at);
    const bool is_fiscal = word.len == 2 && line_begins(word, "fy");
    const size_t digits_begin = f.end + (is_fiscal && f.end < text.len && text.data[f.end] == ' ');
    unsigned number = 0;
    const size_t digits = read_digits(text, digits_begin, &number) - digits_begin;
    if (word.len == 1 && line_begins(word, "q") && digits == 1 && number >= 1 && number <= 4) {
        return (struct date_field){ at, f.end + 1, FIELD_QUARTER, 3 * number - 2 };
    }
    if (is_fiscal && (digits == 2 || (digits == 4 && is_year(number)))) {
        return (struct date_field){ at, digits_begin + digits, FIELD_YEAR,
                                    digits == 2 ? 2000 + number : number };
    }
    f.value = date_month(word);
    f.kind = f.value > 0 ? FIELD_MONTH : FIELD_OTHER;
    return f;
}

static bool next_field(struct slice text, size_t at, struct date_field *out)
{
    while (at < text.len && !char_is_digit(text.data[at]) && letter_len(text, at) == 0) {
        at += utf8_step(text.data + at, text.len - at).len;
    }
    if (at >= text.len) {
        return false;
    }
    *out = char_is_digit(text.data[at]) ? read_number(text, at) : read_word(text, at);
    read_quarter(text, out);
    return true;
}

/* Reads the fields that follow fields[0] closely, and spells the kinds of all into `shape`. */
static void read_shape(struct slice text, struct date_field *fields, char shape[FIELDS_MAX + 1])
{
    static const char *const fillers[] = { "de", "del", "of" };
    size_t len = 1;
    size_t at = fields[0].end;
    struct date_field f;
    shape[0] = (char)fields[0].kind;
    while (len < FIELDS_MAX && next_field(text, at, &f) && f.begin - at <= GAP_BYTES_MAX) {
        if (!WORD_IS_AMONG(slice_make(text.data + f.begin, f.end - f.begin), fillers)) {
            shape[len] = (char)f.kind;
            fields[len++] = f;
        }
        at = f.end;
    }
    shape[len] = '\0';
}

/* --- dates ---------------------------------------------------------------------------------- */

/* Returns the one sign that joins two numbers of a date, or NUL. Chinese and Japanese join them by
 * a character of three bytes. */
static char joint(struct slice text, const struct date_field *f)
{
    const size_t len = f[1].begin - f[0].end;
    const char sign = text.data[f[0].end];
    if (len == 3 && utf8_is_ideograph(utf8_step(text.data + f[0].end, len).code)) {
        return '-';
    }
    return len == 1 && (sign == '-' || sign == '_' || sign == '.' || sign == '/') ? sign : '\0';
}

/* Without the name of a month, numbers are a date only if they are joined as those of dates are. */
static bool is_joined(struct slice text, const struct date_field *f, const char *shape)
{
    if (shape[1] == '\0' || strpbrk(shape, "MQ") != NULL) {
        return true;
    }
    const char sign = joint(text, f);
    if (shape[2] != '\0') {
        return sign != '\0' && sign == joint(text, f + 1);
    }
    const struct date_field *month = &f[shape[0] == FIELD_YEAR];
    const bool is_ideograph = f[1].begin - f[0].end == 3;
    return sign != '\0' && sign != '.' && (month->end - month->begin == 2 || is_ideograph);
}

static bool is_valid(const struct date *d)
{
    return d->month >= 1 && d->month <= 12 && d->day <= 31;
}

static bool read_date(struct slice text, struct date_field first, struct date *out)
{
    /* The places of year, month and day among the fields; FIELDS_MAX: there is none. */
    static const struct {
        const char *shape;
        unsigned char year, month, day;
    } shapes[] = {
        { "YNN", 0, 1, 2 }, { "NNY", 2, 1, 0 }, { "NNY", 2, 0, 1 }, { "NMY", 2, 1, 0 },
        { "MNY", 2, 0, 1 }, { "YMN", 0, 1, 2 }, { "MY", 1, 0, 3 },  { "YM", 0, 1, 3 },
        { "QY", 1, 0, 3 },  { "YQ", 0, 1, 3 },  { "YN", 0, 1, 3 },  { "NY", 1, 0, 3 },
    };
    struct date_field f[FIELDS_MAX + 1] = { first };
    char shape[FIELDS_MAX + 1];
    read_shape(text, f, shape);
    for (size_t i = 0; i < sizeof(shapes) / sizeof(*shapes); i++) {
        const char *wanted = shapes[i].shape;
        const size_t len = strlen(wanted);
        *out = (struct date){ .year = f[shapes[i].year].value,
                              .month = f[shapes[i].month].value,
                              .day = f[shapes[i].day].value,
                              .is_quarter = strchr(wanted, FIELD_QUARTER) != NULL,
                              .begin = first.begin,
                              .end = f[len - 1].end };
        if (strncmp(shape, wanted, len) == 0 && is_valid(out) && is_joined(text, f, wanted)) {
            out->is_ambiguous = strcmp(wanted, "NNY") == 0 && joint(text, f) != '.' &&
                                out->day >= 1 && out->day <= 12;
            return true;
        }
    }
    *out = (struct date){ .year = first.value, .begin = first.begin, .end = first.end };
    if (first.kind != FIELD_COMPACT) {
        return first.kind == FIELD_YEAR;
    }
    out->year = first.value / 10000;
    out->month = first.value / 100 % 100;
    out->day = first.value % 100;
    return is_valid(out) && out->day > 0;
}

void date_print_key(uint32_t key, struct buf *out)
{
    const struct date d = { .year = key / 10000, .month = key / 100 % 100, .day = key % 100 };
    (void)buf_printf(out, "%u", d.year);
    if (d.month >= 1 && d.month <= 12) {
        (void)buf_printf(out, "-%02u", d.month);
    }
    if (is_valid(&d) && d.day >= 1) {
        (void)buf_printf(out, "-%02u", d.day);
    }
}

bool date_next(struct slice text, size_t from, struct date *out)
{
    for (struct date_field f; next_field(text, from, &f); from = f.end) {
        if (f.kind != FIELD_OTHER && read_date(text, f, out)) {
            return true;
        }
    }
    return false;
}

static int precision(const struct date *d)
{
    return (d->year > 0) + (d->month > 0) + (d->day > 0);
}

bool date_find(struct slice text, struct date *out)
{
    *out = (struct date){ .year = 0 };
    for (struct date d = { .end = 0 }; date_next(text, d.end, &d);) {
        if (precision(&d) >= precision(out)) {
            *out = d;
        }
    }
    return out->year > 0;
}

/* --- a whole text as a date ------------------------------------------------------------------ */

static bool is_weekday(struct slice text, const struct date_field *f)
{
    char room[WORD_BYTES_MAX];
    return f->kind == FIELD_OTHER && f->value == 0 && text.len - f->end >= strlen(" 1/1/25") &&
           line_is_one_of(fold_word(slice_make(text.data + f->begin, f->end - f->begin), room),
                          "monday tuesday wednesday thursday friday saturday sunday mon tue wed "
                          "thu fri sat sun montag dienstag mittwoch donnerstag freitag samstag "
                          "sonntag mo di mi do fr sa so lundi mardi mercredi jeudi vendredi samedi "
                          "dimanche lunes martes miercoles jueves viernes sabado domingo");
}

static unsigned days_of_month(const struct date *d)
{
    const bool is_leap = d->year % 4 == 0 && (d->year % 100 != 0 || d->year % 400 == 0);
    return d->month == 2 ? 28u + is_leap : 30 + (d->month + d->month / 8) % 2;
}

/* Returns what the fields stand for, as "dmy", or NULL if they are no date in this order. */
static const char *name_fields(struct slice text, const struct date_field *f, const char *shape,
                               enum date_order order)
{
    static const char *const fixed[][2] = {
        { "YNN", "ymd" }, { "YMN", "ymd" }, { "NMY", "dmy" }, { "NMN", "dmy" }, { "MNY", "mdy" },
        { "MY", "my" },   { "NY", "my" },   { "YM", "ym" },   { "YN", "ym" },
    };
    for (size_t i = 0; i < sizeof(fixed) / sizeof(*fixed); i++) {
        if (strcmp(shape, fixed[i][0]) == 0) {
            return fixed[i][1];
        }
    }
    const char sign = joint(text, f);
    const bool is_short = strcmp(shape, "NNN") == 0;
    const bool is_padded = f[2].end - f[0].begin == strlen("22.02.25");
    if (!is_short && strcmp(shape, "NNY") != 0) {
        return strcmp(shape, "MN") == 0 && sign == '-' ? "my" : NULL;
    }
    if (sign == '.') { /* "3.10.12" is the number of a version. */
        return is_short && !is_padded                         ? NULL
               : order == DATE_MONTH_FIRST && f[1].value > 12 ? "mdy"
                                                              : "dmy";
    }
    if (is_short && sign != '/' && !is_padded) {
        return NULL; /* "3-1-12" is a score. */
    }
    if (order == DATE_YEAR_FIRST) {
        return is_short && sign == '-' ? "ymd" : NULL;
    }
    return order == DATE_DAY_FIRST ? "dmy" : "mdy";
}

bool date_parse(struct slice text, enum date_order order, struct date *out)
{
    struct date_field f[FIELDS_MAX] = { { 0 } };
    char shape[FIELDS_MAX + 1] = { 0 };
    if (!next_field(text, 0, f) || f->begin > 0 ||
        (is_weekday(text, f) && !next_field(text, f->end, f)) ||
        (f->kind == FIELD_OTHER && f->value == 0)) {
        return false;
    }
    read_shape(text, f, shape);
    const size_t len = strlen(shape);
    for (size_t i = 0; i < len && (len == 3 || shape[0] == FIELD_MONTH); i++) {
        shape[i] = f[i].value >= 1000 && f[i].value <= 9999 ? FIELD_YEAR : shape[i];
    }
    const struct slice rest = line_from(text, f[len - 1].end);
    if (len < 2 || (rest.len > 0 && !line_is_one_of(rest, ". 日 月")) ||
        !is_joined(text, f, shape)) {
        return false;
    }
    const char *names = name_fields(text, f, shape, order);
    *out = (struct date){ .end = text.len };
    for (size_t i = 0; names != NULL && names[i] != '\0'; i++) {
        const unsigned value = f[i].value;
        if (names[i] != 'y') {
            *(names[i] == 'm' ? &out->month : &out->day) = value;
        } else {
            out->year = f[i].end - f[i].begin == 2 ? 1950 + (value + 50) % 100 : value;
        }
    }
    return out->year >= 1000 && is_valid(out) && out->day <= days_of_month(out) &&
           (out->day > 0 || len == 2);
}

/* --- versions ------------------------------------------------------------------------------- */

size_t version_read(struct slice text, size_t at, struct version_number *out)
{
    size_t parts = 0;
    out->key = 0;
    do {
        unsigned value = 0;
        out->end = read_digits(text, at, &value);
        parts++;
        out->key |= (uint64_t)(value < UINT16_MAX ? value : UINT16_MAX)
                    << (16 * (VERSION_PARTS - parts));
        at = out->end + 1;
    } while (parts < VERSION_PARTS && at < text.len && text.data[at - 1] == '.' &&
             char_is_digit(text.data[at]));
    return parts;
}

bool version_find(struct slice text, struct version_number *out)
{
    static const char *const words[] = { "v",       "ver",     "version", "rev",    "revision",
                                         "edition", "release", "ausgabe", "fassung" };
    struct date_field before = { .end = 0 };
    struct date_field f;
    bool is_found = false;
    for (; next_field(text, before.end, &f); before = f) {
        struct date date;
        if (!char_is_digit(text.data[f.begin])) {
            continue;
        }
        if (read_date(text, f, &date)) {
            f.end = date.end;
            continue;
        }
        const struct slice word = slice_make(text.data + before.begin, before.end - before.begin);
        const bool is_named = WORD_IS_AMONG(word, words) && f.begin - before.end <= 2;
        struct version_number found = { .begin = is_named ? before.begin : f.begin };
        if (version_read(text, f.begin, &found) > 1 || is_named) {
            *out = found;
            is_found = true;
        }
        f.end = found.end;
    }
    return is_found;
}
