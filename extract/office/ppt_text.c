#include "extract/office/ppt_text.h"

#include "extract/office/binary.h"
#include "extract/office/run.h"

#define TEXT_BYTES_MAX (16u << 20)
#define LEVELS 5

enum text_record {
    SLIDE_PERSIST = 1011,
    TEXT_UTF16 = 4000,
    TEXT_STYLE = 4001,
    TEXT_BYTES = 4008,
};

enum text_type { TITLE = 0, BODY = 1, CENTRED_TITLE = 6, HALF_BODY = 7, QUARTER_BODY = 8 };

bool ppt_record__next(struct ppt_record *r)
{
    if (r->rest.len < 8) {
        return false;
    }
    r->instance = binary__u16(r->rest, 0) >> 4;
    r->type = binary__u16(r->rest, 2);
    r->data = binary__part(r->rest, 8, binary__u32(r->rest, 4));
    r->rest = binary__from(r->rest, 8 + r->data.len);
    return true;
}

struct slice ppt_record__find(struct slice records, uint32_t type)
{
    for (struct ppt_record r = { .rest = records }; ppt_record__next(&r);) {
        if (r.type == type) {
            return r.data;
        }
    }
    return slice_make("", 0);
}

bool ppt_text__is_title(struct slice records)
{
    return binary__u32(records, 8) == TITLE || binary__u32(records, 8) == CENTRED_TITLE;
}

/* --- formats ---------------------------------------------------------------------------------- */

/* Characters with one format. A mask says which of its fields are there. */
struct text_span {
    size_t end; /* the character behind it */
    unsigned value;
    struct slice rest; /* the spans behind it */
};

/* Its value is the depth of ppt_text__read(). */
static void next_paragraphs(struct text_span *span, bool has_bullets)
{
    static const uint32_t short_fields[] = { 0xF,    0x80,   0x10,   0x40,  0x20,  0x20,  0x800,
                                             0x1000, 0x2000, 0x4000, 0x100, 0x400, 0x8000 };
    const uint32_t level = binary__u16(span->rest, 4);
    const uint32_t mask = binary__u32(span->rest, 6);
    size_t at = 10;
    has_bullets = (mask & 1) != 0 ? (binary__u16(span->rest, at) & 1) != 0 : has_bullets;
    for (size_t i = 0; i < sizeof(short_fields) / sizeof(short_fields[0]); i++) {
        at += (mask & short_fields[i]) != 0 ? 2 : 0; /* a colour counts twice */
    }
    at += (mask & 0x100000) != 0 ? 2 + 4 * (size_t)binary__u16(span->rest, at) : 0; /* tab stops */
    at += 2 *
          (size_t)(((mask & 0x10000) != 0) + ((mask & 0xE0000) != 0) + ((mask & 0x200000) != 0));
    span->end = span->rest.len == 0 ? SIZE_MAX : span->end + binary__u32(span->rest, 0);
    span->value = has_bullets ? 1 + (level < LEVELS ? level : 0) : 0;
    span->rest = binary__from(span->rest, at);
}

static unsigned font_at(const struct buf *fonts, struct slice data, size_t at)
{
    const unsigned *list = (const void *)fonts->data;
    return binary__u16(data, at) < fonts->len / sizeof(*list) ? list[binary__u16(data, at)] : 0;
}

/* Its value is a format of run.h. *symbols_out is the font of signs in the private use area. */
static void next_characters(struct text_span *span, const struct buf *fonts, unsigned *symbols_out)
{
    enum { FONT = 0x10000, SIZE = 0x20000, COLOUR = 0x40000, POSITION = 0x80000 };
    enum { ASIAN_FONT = 0x200000, ANSI_FONT = 0x400000, SYMBOL_FONT = 0x800000 };
    const uint32_t mask = binary__u32(span->rest, 4);
    size_t at = (mask & 0xFFFF) != 0 ? 10 : 8;
    span->value = (mask & FONT) != 0 ? font_at(fonts, span->rest, at) : 0;
    at += 2 *
          (size_t)(((mask & FONT) != 0) + ((mask & ASIAN_FONT) != 0) + ((mask & ANSI_FONT) != 0));
    *symbols_out = (mask & SYMBOL_FONT) != 0 ? font_at(fonts, span->rest, at) : 0;
    at += 2 *
          (size_t)(((mask & SYMBOL_FONT) != 0) + ((mask & SIZE) != 0) + 2 * ((mask & COLOUR) != 0));
    if ((mask & POSITION) != 0) {
        const int16_t height = (int16_t)binary__u16(span->rest, at);
        span->value |= height > 0 ? STYLED_RAISED : height < 0 ? STYLED_LOWERED : 0;
        at += 2;
    }
    span->end = span->rest.len == 0 ? SIZE_MAX : span->end + binary__u32(span->rest, 0);
    span->rest = binary__from(span->rest, at);
}

/* --- the text --------------------------------------------------------------------------------- */

struct ppt_text {
    struct slice characters;
    size_t width; /* bytes of each */
    size_t len;
    struct slice styles;
    bool has_bullets;
};

static struct ppt_text find_text(struct slice records)
{
    struct ppt_text t = { .characters = { "", 0 }, .width = 1, .styles = { "", 0 } };
    struct ppt_record r = { .rest = records };
    (void)ppt_record__next(&r);
    const uint32_t type = binary__u32(r.data, 0);
    t.has_bullets = type == BODY || type == HALF_BODY || type == QUARTER_BODY;
    while (ppt_record__next(&r) && r.type != PPT_TEXT_HEADER && r.type != SLIDE_PERSIST) {
        if (r.type == TEXT_UTF16 || r.type == TEXT_BYTES) {
            t.characters = r.data;
            t.width = r.type == TEXT_UTF16 ? 2 : 1;
        } else if (r.type == TEXT_STYLE) {
            t.styles = r.data;
        }
    }
    t.len = t.characters.len / t.width;
    return t;
}

static uint32_t character_at(const struct ppt_text *t, size_t at)
{
    return at >= t->len    ? '\r'
           : t->width == 1 ? binary__u8(t->characters, at)
                           : binary__u16(t->characters, 2 * at);
}

/* Appends the character, or the two halves of one, and returns how many it took. */
static size_t put_character(const struct ppt_text *t, size_t at, unsigned format, unsigned symbols,
                            struct buf *to)
{
    uint16_t units[] = { (uint16_t)character_at(t, at), (uint16_t)character_at(t, at + 1) };
    const size_t len = (units[0] & 0xFC00) == 0xD800 && (units[1] & 0xFC00) == 0xDC00 ? 2 : 1;
    units[0] = units[0] == '\v' ? '\n' : units[0] < ' ' ? ' ' : units[0];
    if (units[0] >> 8 == 0xF0 && symbols != 0) {
        format = (format & ~RUN_FONT) | symbols;
    }
    run__append_utf16(to, format, slice_make(units, 2 * len));
    return len;
}

enum shoal_err ppt_text__read(struct slice records, const struct buf *fonts,
                              void (*take)(void *arg, unsigned depth, struct slice text), void *arg)
{
    const struct ppt_text t = find_text(records);
    struct text_span paragraphs = { .rest = t.styles };
    while (paragraphs.end <= t.len) { /* the formats of characters follow those of paragraphs */
        next_paragraphs(&paragraphs, t.has_bullets);
    }
    struct text_span characters = { .rest = paragraphs.rest };
    unsigned symbols = 0;
    struct buf text;
    paragraphs = (struct text_span){ .rest = t.styles };
    buf_init(&text, TEXT_BYTES_MAX);
    for (size_t at = 0; at <= t.len;) {
        while (paragraphs.end <= at) {
            next_paragraphs(&paragraphs, t.has_bullets);
        }
        while (characters.end <= at) {
            next_characters(&characters, fonts, &symbols);
        }
        if (character_at(&t, at) != '\r') {
            at += put_character(&t, at, characters.value, symbols, &text);
            continue;
        }
        styled_resolve(&text, 0);
        take(arg, paragraphs.value, buf_slice(&text));
        text.len = 0;
        at++;
    }
    const enum shoal_err rc = text.failed;
    buf_release(&text);
    return rc;
}
