#include "text/date_cell.h"

#include "base/scan.h"

#include <time.h>

#define DIGITS "0123456789"

bool date_cell_has_short_year(struct slice text, struct slice value)
{
    return value.len >= 4 && text.len > 0 &&
           memmem(text.data, text.len, value.data, 4) == nullptr &&
           memmem(text.data, text.len, value.data + 2, 2) != nullptr;
}

static struct slice skip(struct slice text, const char *chars)
{
    while (text.len > 0 && line_has_only(slice_make(text.data, 1), chars)) {
        text = line_from(text, 1);
    }
    return text;
}

struct slice date_cell_zone(struct slice text)
{
    const char *colon = text.len == 0 ? nullptr : memchr(text.data, ':', text.len);
    if (colon == nullptr) {
        return SLICE_LIT("");
    }
    const size_t at = (size_t)(colon - text.data);
    struct slice rest = skip(line_from(text, at), DIGITS ":.,");
    /* "22:00-02:00" is a shift. Programs write an offset behind seconds, a "T" or a blank. */
    const bool is_stamp = text.len - rest.len > at + strlen(":00") || (at > 2 && colon[-3] == 'T');
    if (line_begins(rest, "-") && !is_stamp && memchr(rest.data, ':', rest.len) != nullptr) {
        return SLICE_LIT("");
    }
    rest = line_trim(rest);
    struct slice behind = rest;
    const struct slice word = line_strip(line_take(&behind, ' '), ".");
    if (line_is(word, "am") || line_is(word, "pm") || line_is(word, "a.m") ||
        line_is(word, "p.m")) {
        rest = line_trim(behind);
    }
    /* Words such as "Uhr" and "hrs" are no zones. */
    return line_has_only(rest, DIGITS ":+-ABCDEFGHIJKLMNOPQRSTUVWXYZ") ? rest : SLICE_LIT("");
}

static int digits_at(struct slice text, size_t at, size_t len)
{
    int value = 0;
    for (size_t i = at; i < at + len && i < text.len; i++) {
        value = 10 * value + (char_is_digit(text.data[i]) ? text.data[i] - '0' : 0);
    }
    return value;
}

/* Reads "+2", "+02", "+0530" and "+05:30". */
static bool read_offset(struct slice text, int *minutes)
{
    struct slice rest = line_from(text, 1);
    struct slice hours = line_take(&rest, ':');
    if (hours.len == 4 && rest.len == 0) {
        rest = line_from(hours, 2);
        hours.len = 2;
    }
    *minutes = (text.data[0] == '-' ? -1 : 1) *
               (60 * digits_at(hours, 0, 2) + digits_at(rest, 0, 2));
    return hours.len >= 1 && hours.len <= 2 && (rest.len == 0 || rest.len == 2) &&
           line_has_only(hours, DIGITS) && line_has_only(rest, DIGITS) &&
           digits_at(hours, 0, 2) <= 14 && digits_at(rest, 0, 2) < 60;
}

static bool find_offset(struct slice zone, int *minutes)
{
    static const struct {
        const char *names;
        int hours;
    } zones[] = {
        { "Z UT UTC GMT WET", 0 }, { "CET MEZ WEST", 1 }, { "CEST MESZ EET", 2 }, { "EEST", 3 },
        { "JST KST", 9 },          { "AEST", 10 },        { "AEDT", 11 },         { "EDT", -4 },
        { "EST CDT", -5 },         { "MDT", -6 },         { "MST PDT", -7 },      { "PST", -8 },
    };
    for (size_t i = 0; i < sizeof(zones) / sizeof(*zones); i++) {
        if (line_is_one_of(zone, zones[i].names)) {
            *minutes = 60 * zones[i].hours;
            return true;
        }
    }
    zone = line_from(zone, line_begins(zone, "UTC") || line_begins(zone, "GMT") ? 3 : 0);
    return (line_begins(zone, "+") || line_begins(zone, "-")) && read_offset(zone, minutes);
}

int64_t date_cell_seconds(struct slice value)
{
    return timegm(&(struct tm){ .tm_year = digits_at(value, 0, 4) - 1900,
                                .tm_mon = digits_at(value, 5, 2) - 1,
                                .tm_mday = digits_at(value, 8, 2),
                                .tm_hour = digits_at(value, 11, 2),
                                .tm_min = digits_at(value, 14, 2),
                                .tm_sec = digits_at(value, 17, 2) });
}

bool date_cell_to_utc(struct slice value, struct slice zone, char out[static DATE_CELL_BYTES_MAX])
{
    int minutes = 0;
    struct tm utc;
    if (value.len < strlen("2025-03-04") || !find_offset(zone, &minutes)) {
        return false;
    }
    const time_t at = date_cell_seconds(value) - 60 * (int64_t)minutes;
    return gmtime_r(&at, &utc) != nullptr &&
           strftime(out, DATE_CELL_BYTES_MAX, at % 86400 == 0 ? "%F" : "%FT%T", &utc) > 0;
}
