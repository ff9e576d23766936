/* RTF, which WordPad, old Word and many programs for letters write.
 *
 * Text is bytes in the code page of its font, and numbers of Unicode behind which stand bytes for
 * readers that do not know it. Properties hold until their group ends. A group may be a place of
 * its own: a table of fonts, a footnote, a picture; what is not known is left out. */
#include "base/mem.h"
#include "base/scan.h"
#include "extract/about.h"
#include "extract/attachment.h"
#include "extract/encoding.h"
#include "extract/grid.h"
#include "extract/kind.h"
#include "extract/letter.h"
#include "extract/office/margins.h"
#include "extract/office/rtf_token.h"
#include "extract/office/run.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define GROUPS_MAX 1000
#define TEXT_BYTES_MAX (64u << 20)
#define FONTS_MAX 4096
#define STYLES_MAX 4096
#define CELLS_MAX 64
#define TICK_DEFAULT 25
#define BOLD_HEADING_LEVEL 6

/* Where a group's text goes. */
enum rtf_place {
    IN_TEXT,
    IN_NOTE,
    IN_MARKER, /* of a list's item: "1." */
    IN_LINK,   /* HYPERLINK "https://..." */
    IN_MARGIN, /* a header or a footer */
    IN_FONTS,
    IN_STYLES,
    IN_TITLE,
    IN_AUTHOR,
    IN_KEYWORDS,
    IN_NOTHING,
    PLACES,
};

struct rtf_group {
    enum rtf_place place;
    int code_page;
    long fallback;         /* bytes behind a number of Unicode that stand for it */
    unsigned format;       /* see run.h */
    bool is_link;          /* the text of one */
    bool is_not_html;      /* Its text only stands in for HTML. */
    size_t picture_digits; /* from 1; 0: it is no picture */
};

struct rtf {
    struct markup *out;
    struct rtf_group groups[GROUPS_MAX];
    size_t depth; /* of the present group */
    struct buf texts[PLACES];
    struct buf bytes; /* not yet decoded */
    long skip;        /* bytes of a fallback still to come */
    uint32_t high;    /* first half of a pair of surrogates; 0: none */
    int code_page;
    int fonts[FONTS_MAX]; /* their code pages; 0: that of the file */
    unsigned symbol_fonts[FONTS_MAX];
    struct buf decoded;
    struct margins margins;
    size_t embedded;
    bool is_html;      /* Outlook has wrapped a mail in RTF, after [MS-OXRTFEX]. */
    bool is_check_box; /* the field under way */
    long tick;         /* its \ffres */
    long default_tick;
    unsigned char styles[STYLES_MAX]; /* levels of headings */
    long font;                        /* in the table that is read */
    long style;
    /* The paragraph. */
    unsigned heading;
    size_t bold;
    unsigned level; /* of a list */
    bool in_table;
    size_t link_begin;
    unsigned notes_len;
    struct buf notes; /* each a line */
    /* The table. */
    struct grid grid;
    bool has_rows;
    bool in_row;
    enum grid_cell kinds[CELLS_MAX]; /* as the row was defined */
    size_t kinds_len;
    size_t cells_len;
    enum grid_cell kind;
    enum shoal_err rc;
};

/* --- letters ---------------------------------------------------------------------------------- */

static struct rtf_group *present_group(struct rtf *r)
{
    return &r->groups[r->depth];
}

static void put_text(struct rtf *r, struct slice text)
{
    const struct rtf_group *group = present_group(r);
    struct buf *to = &r->texts[group->place];
    const size_t before = to->len;
    if (r->is_html) {
        buf_append(to, text.data, group->is_not_html ? 0 : text.len);
        return;
    }
    const bool is_shown = group->place == IN_TEXT || group->place == IN_NOTE ||
                          group->place == IN_MARGIN;
    run__warn_if_hidden(r->out, is_shown ? group->format : 0, text);
    run__append(to, group->format & (is_shown ? ~0u : RUN_HIDDEN | RUN_DELETED), text);
    r->bold += (group->format & RUN_BOLD) != 0 && group->place == IN_TEXT ? to->len - before : 0;
}

static void decode(struct rtf *r)
{
    char bytes[LETTER_BYTES_MAX];
    char label[16];
    if (r->bytes.len == 0) {
        return;
    }
    snprintf(label, sizeof(label), "cp%d", present_group(r)->code_page);
    if ((present_group(r)->format & RUN_FONT) != 0) {
        for (size_t i = 0; i < r->bytes.len; i++) {
            buf_append(&r->decoded, bytes, letter__put(bytes, (unsigned char)r->bytes.data[i]));
        }
    } else if (!encoding_append(buf_slice(&r->bytes), slice_from_str(label), &r->decoded)) {
        const size_t before = r->decoded.len;
        (void)encoding_append(buf_slice(&r->bytes), SLICE_LIT("cp1252"), &r->decoded);
        if (r->decoded.len - before != r->bytes.len) { /* It has more than ASCII. */
            markup_warn(r->out, "the code page %d is unknown, so letters may be wrong",
                        present_group(r)->code_page);
        }
    }
    put_text(r, buf_slice(&r->decoded));
    buf_reset(&r->decoded);
    buf_reset(&r->bytes);
}

static void put_letter(struct rtf *r, uint32_t letter)
{
    char bytes[LETTER_BYTES_MAX];
    decode(r);
    put_text(r, slice_make(bytes, letter__put(bytes, letter)));
}

/* A font's name ends with a semicolon. */
static void end_font(struct rtf *r)
{
    decode(r);
    if (r->font >= 0 && r->font < FONTS_MAX) {
        r->symbol_fonts[r->font] = run__font(line_trim(buf_slice(&r->texts[IN_FONTS])));
    }
    buf_reset(&r->texts[IN_FONTS]);
}

static void put_byte(struct rtf *r, char byte)
{
    if (r->skip > 0) {
        r->skip--;
    } else if (present_group(r)->place == IN_FONTS && byte == ';') {
        end_font(r);
    } else if (present_group(r)->place != IN_NOTHING) {
        buf_append_char(&r->bytes, byte);
    } else if (present_group(r)->picture_digits > 0) {
        present_group(r)->picture_digits++;
    }
}

/* Numbers above 32767 are written as negative ones, and those above 65535 as two. */
static void put_unicode(struct rtf *r, long number)
{
    uint32_t letter = (uint32_t)(number < 0 ? number + 65536 : number);
    r->skip = present_group(r)->fallback;
    if (letter >= 0xD800 && letter < 0xDC00) {
        r->high = letter;
        return;
    }
    if (r->high != 0 && letter >= 0xDC00 && letter < 0xE000) {
        letter = 0x10000 + ((r->high - 0xD800) << 10) + (letter - 0xDC00);
    }
    r->high = 0;
    put_letter(r, letter);
}

/* --- paragraphs ------------------------------------------------------------------------------- */

static void end_table(struct rtf *r)
{
    if (r->has_rows && r->rc == SHOAL_OK) {
        r->rc = grid__write(&r->grid, r->out, slice_make(NULL, 0), GRID_LOOK);
    }
    r->has_rows = false;
    r->in_row = false;
}

static void end_paragraph(struct rtf *r)
{
    decode(r);
    struct buf *to = &r->texts[IN_TEXT];
    if (r->in_table) {
        buf_append_char(to, '\n');
        return;
    }
    styled_resolve(to, 0);
    struct slice text = line_trim(buf_slice(to));
    struct slice marker = line_trim(buf_slice(&r->texts[IN_MARKER]));
    end_table(r);
    bool is_bold = r->bold >= text.len && marker.len == 0 && heading_style_fits(text);
    if (text.len > 0 && (r->heading > 0 || is_bold)) {
        unsigned level = r->heading > 0 ? r->heading : BOLD_HEADING_LEVEL;
        markup_heading(r->out, level < 6 ? level : 6, text);
        markup_style(r->out, STYLE(0, r->heading), r->heading == 0);
    } else if (text.len > 0 && marker.len > 0) {
        bool is_bullet = letter__last(marker) >= 0x80 || marker.len == 1;
        markup_item(r->out, r->level + 1, is_bullet ? SLICE_LIT("") : marker, text);
    } else {
        markup_paragraph(r->out, text);
    }
    markup_paragraphs(r->out, &r->notes);
    buf_reset(to);
    buf_reset(&r->texts[IN_MARKER]);
    r->bold = 0;
    r->link_begin = 0;
}

static void end_cell(struct rtf *r)
{
    decode(r);
    if (!r->in_row) {
        grid__row(&r->grid);
        r->has_rows = true;
        r->in_row = true;
        r->cells_len = 0;
    }
    enum grid_cell kind = r->cells_len < r->kinds_len ? r->kinds[r->cells_len] : GRID_TEXT;
    styled_resolve(&r->texts[IN_TEXT], 0);
    grid__cell(&r->grid, kind, buf_slice(&r->texts[IN_TEXT]));
    r->cells_len++;
    buf_reset(&r->texts[IN_TEXT]);
    buf_reset(&r->texts[IN_MARKER]);
    r->bold = 0;
    r->link_begin = 0;
}

/* --- groups ----------------------------------------------------------------------------------- */

static void open_group(struct rtf *r)
{
    decode(r);
    r->skip = 0;
    if (r->depth + 1 == GROUPS_MAX) {
        r->rc = SHOAL_ETOOBIG;
        return;
    }
    r->groups[r->depth + 1] = r->groups[r->depth];
    r->depth++;
    present_group(r)->is_link = false;
    assert(r->depth < GROUPS_MAX);
}

static void end_note(struct rtf *r)
{
    styled_resolve(&r->texts[IN_NOTE], 0);
    struct slice text = line_trim(buf_slice(&r->texts[IN_NOTE]));
    if (text.len > 0) {
        r->notes_len++;
        buf_printf(&r->texts[IN_TEXT], "[%u]", r->notes_len);
        buf_printf(&r->notes, "[%u] %.*s\n", r->notes_len, (int)text.len, text.data);
    }
    buf_reset(&r->texts[IN_NOTE]);
}

/* Of a field, whose text follows: HYPERLINK "address". */
static void end_link(struct rtf *r)
{
    struct buf *link = &r->texts[IN_LINK];
    struct slice text = buf_part(&r->texts[IN_TEXT], r->link_begin,
                                 r->texts[IN_TEXT].len - r->link_begin);
    assert(r->link_begin <= r->texts[IN_TEXT].len);
    const char *begin = link->len == 0 ? NULL : memmem(link->data, link->len, "HYPERLINK \"", 11);
    if (begin != NULL && text.len > 0) {
        begin += 11;
        size_t left = (size_t)(link->data + link->len - begin);
        const char *end = memchr(begin, '"', left);
        size_t len = end == NULL ? left : (size_t)(end - begin);
        if (len > 0 && begin[0] != '#' && memmem(text.data, text.len, begin, len) == NULL) {
            buf_printf(&r->texts[IN_TEXT], " (%.*s)", (int)len, begin);
        }
    }
    buf_reset(link);
}

static void end_check_box(struct rtf *r)
{
    if (r->is_check_box && present_group(r)->place == IN_TEXT) {
        const long tick = r->tick == TICK_DEFAULT ? r->default_tick : r->tick;
        put_text(r, slice_from_str(tick != 0 ? RUN_TICKED : RUN_UNTICKED));
        r->is_check_box = false;
    }
}

static void end_style(struct rtf *r)
{
    struct slice name = line_trim(buf_slice(&r->texts[IN_STYLES]));
    if (name.len >= 9 && strncasecmp(name.data, "heading ", 8) == 0 && r->style >= 0 &&
        r->style < STYLES_MAX && letter__is_digit((unsigned char)name.data[8])) {
        r->styles[r->style] = (unsigned char)(name.data[8] - '0');
    }
    buf_reset(&r->texts[IN_STYLES]);
}

static void close_group(struct rtf *r)
{
    decode(r);
    r->skip = 0;
    if (r->depth == 0) {
        return;
    }
    enum rtf_place place = present_group(r)->place;
    if (present_group(r)->is_link) {
        end_link(r);
    }
    attachment__warn_picture(r->out, present_group(r)->picture_digits / 2);
    r->depth--;
    if (place == IN_STYLES) {
        end_style(r);
    }
    if (place == present_group(r)->place) {
        return;
    }
    if (place == IN_MARGIN) {
        styled_resolve(&r->texts[place], 0);
    }
    struct slice text = buf_slice(&r->texts[place]);
    switch (place) {
    case IN_LINK: end_check_box(r); break;
    case IN_MARGIN: margins__write(&r->margins, r->out, text); break;
    case IN_NOTE: end_note(r); break;
    case IN_TITLE: about__title(r->out, text); break;
    case IN_AUTHOR: about__author(r->out, text); break;
    case IN_KEYWORDS: about__keywords(r->out, text); break;
    default: break;
    }
    if (place != IN_TEXT && place != IN_MARKER && place != IN_LINK) {
        buf_reset(&r->texts[place]);
    }
}

/* --- control words ---------------------------------------------------------------------------- */

static bool change_place(struct rtf *r, const char *word)
{
    static const struct {
        const char *word;
        enum rtf_place place;
    } places[] = {
        { "fonttbl", IN_FONTS },      { "stylesheet", IN_STYLES }, { "footnote", IN_NOTE },
        { "listtext", IN_MARKER },    { "pntext", IN_MARKER },     { "fldinst", IN_LINK },
        { "title", IN_TITLE },        { "author", IN_AUTHOR },     { "keywords", IN_KEYWORDS },
        { "colortbl", IN_NOTHING },   { "pict", IN_NOTHING },      { "object", IN_NOTHING },
        { "header", IN_MARGIN },      { "headerl", IN_MARGIN },    { "headerr", IN_MARGIN },
        { "headerf", IN_MARGIN },     { "footer", IN_MARGIN },     { "footerl", IN_MARGIN },
        { "footerr", IN_MARGIN },     { "footerf", IN_MARGIN },    { "info", IN_NOTHING },
        { "nonshppict", IN_NOTHING }, { "bkmkstart", IN_NOTHING }, { "bkmkend", IN_NOTHING },
        { "listtable", IN_NOTHING },  { "revtbl", IN_NOTHING },    { "annotation", IN_NOTHING },
        { "htmltag", IN_TEXT },       { "*", IN_NOTHING },
    };
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        if (strcmp(word, places[i].word) == 0) {
            /* "\*" stands before what old readers may not know; some of it is known here. */
            bool is_inner = present_group(r)->place == IN_NOTHING && places[i].place == IN_NOTHING;
            present_group(r)->place = is_inner ? IN_NOTHING : places[i].place;
            if (strcmp(word, "fldinst") == 0) {
                buf_reset(&r->texts[IN_LINK]);
            }
            return true;
        }
    }
    return false;
}

static bool put_sign(struct rtf *r, const char *word)
{
    static const struct {
        const char *word;
        uint32_t letter;
    } signs[] = { { "tab", '\t' },
                  { "line", '\n' },
                  { "~", ' ' },
                  { "_", '-' },
                  { "emdash", 0x2014 },
                  { "endash", 0x2013 },
                  { "bullet", 0x2022 },
                  { "lquote", 0x2018 },
                  { "rquote", 0x2019 },
                  { "ldblquote", 0x201C },
                  { "rdblquote", 0x201D },
                  { "emspace", ' ' },
                  { "enspace", ' ' } };
    for (size_t i = 0; i < sizeof(signs) / sizeof(signs[0]); i++) {
        if (strcmp(word, signs[i].word) == 0) {
            put_letter(r, signs[i].letter);
            return true;
        }
    }
    return false;
}

static int code_page_of(const struct rtf *r, long charset)
{
    static const struct {
        long charset;
        int code_page;
    } sets[] = { { 77, 10000 }, { 128, 932 },  { 129, 949 },  { 134, 936 },  { 136, 950 },
                 { 161, 1253 }, { 162, 1254 }, { 163, 1258 }, { 177, 1255 }, { 178, 1256 },
                 { 186, 1257 }, { 204, 1251 }, { 222, 874 },  { 238, 1250 }, { 255, 437 } };
    for (size_t i = 0; i < sizeof(sets) / sizeof(sets[0]); i++) {
        if (sets[i].charset == charset) {
            return sets[i].code_page;
        }
    }
    return r->code_page;
}

static void change_font(struct rtf *r, long number)
{
    if (present_group(r)->place == IN_FONTS) {
        r->font = number;
    } else if (number >= 0 && number < FONTS_MAX) {
        decode(r);
        present_group(r)->format &= ~RUN_FONT;
        present_group(r)->format |= r->symbol_fonts[number];
        present_group(r)->code_page = r->fonts[number] != 0 ? r->fonts[number] : r->code_page;
    }
}

static bool change_format(struct rtf *r, const struct rtf_token *token)
{
    static const struct {
        const char *word;
        struct run_style style;
    } words[] = {
        { "b", { RUN_BOLD, RUN_BOLD } },
        { "v", { RUN_HIDDEN, RUN_HIDDEN } },
        { "deleted", { RUN_DELETED, RUN_DELETED } },
        { "strike", { STYLED_STRUCK, STYLED_STRUCK } },
        { "striked", { RUN_STRUCK_TWICE, RUN_STRUCK_TWICE } },
        { "super", { RUN_POSITION, STYLED_RAISED } },
        { "sub", { RUN_POSITION, STYLED_LOWERED } },
        { "up", { STYLED_RAISED, STYLED_RAISED } },
        { "nosupersub", { RUN_POSITION, 0 } },
    };
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (strcmp(token->word, words[i].word) == 0) {
            struct run_style style = words[i].style;
            style.bits = token->number != 0 ? style.bits : 0;
            decode(r);
            present_group(r)->format = run_style__apply(style, present_group(r)->format);
            return true;
        }
    }
    return false;
}

/* These words stand in groups whose text is left out. */
static void note_object(struct rtf *r, const struct rtf_token *token)
{
    if (strcmp(token->word, "object") == 0) {
        r->embedded++;
    } else if (strcmp(token->word, "pict") == 0) {
        present_group(r)->picture_digits = 1;
    } else if (strcmp(token->word, "formfield") == 0) {
        r->is_check_box = false;
        r->tick = TICK_DEFAULT;
        r->default_tick = 0;
    } else if (strcmp(token->word, "fftype") == 0) {
        r->is_check_box = token->number == 1;
    } else if (strcmp(token->word, "ffres") == 0) {
        r->tick = token->number;
    } else if (strcmp(token->word, "ffdefres") == 0) {
        r->default_tick = token->number;
    }
}

static bool change_letters(struct rtf *r, const struct rtf_token *token)
{
    const char *word = token->word;
    if (strcmp(word, "u") == 0) {
        put_unicode(r, token->number);
    } else if (strcmp(word, "uc") == 0) {
        present_group(r)->fallback = token->number >= 0 && token->number < 10 ? token->number : 1;
    } else if (strcmp(word, "f") == 0) {
        change_font(r, token->number);
    } else if (strcmp(word, "fcharset") == 0 && r->font >= 0 && r->font < FONTS_MAX) {
        r->fonts[r->font] = code_page_of(r, token->number);
    } else if (strcmp(word, "ansicpg") == 0 && token->number > 0) {
        r->code_page = (int)token->number;
        present_group(r)->code_page = r->code_page;
    } else if (strcmp(word, "plain") == 0) {
        decode(r);
        present_group(r)->format = 0;
        present_group(r)->code_page = r->code_page;
    } else {
        return false;
    }
    return true;
}

static bool change_table(struct rtf *r, const char *word)
{
    if (strcmp(word, "trowd") == 0) {
        r->kinds_len = 0;
        r->kind = GRID_TEXT;
    } else if (strcmp(word, "clvmrg") == 0) {
        r->kind = GRID_ABOVE;
    } else if (strcmp(word, "clmrg") == 0) {
        r->kind = GRID_LEFT;
    } else if (strcmp(word, "cellx") == 0) {
        if (r->kinds_len < CELLS_MAX) {
            r->kinds[r->kinds_len++] = r->kind;
        }
        r->kind = GRID_TEXT;
    } else if (strcmp(word, "cell") == 0) {
        end_cell(r);
    } else if (strcmp(word, "row") == 0) {
        r->in_row = false;
    } else if (strcmp(word, "intbl") == 0) {
        r->in_table = true;
    } else {
        return false;
    }
    return true;
}

static void change_paragraph(struct rtf *r, const struct rtf_token *token)
{
    const char *word = token->word;
    if (strcmp(word, "par") == 0 || strcmp(word, "sect") == 0 || strcmp(word, "page") == 0) {
        if (present_group(r)->place == IN_TEXT) {
            end_paragraph(r);
        } else {
            put_letter(r, present_group(r)->place == IN_MARGIN ? '\n' : ' ');
        }
    } else if (present_group(r)->place == IN_MARGIN || present_group(r)->place == IN_MARKER ||
               present_group(r)->place == IN_NOTE) {
        return; /* these have properties of their own */
    } else if (strcmp(word, "pard") == 0) {
        r->heading = 0;
        r->level = 0;
        r->in_table = false;
    } else if (strcmp(word, "s") == 0) {
        r->style = token->number;
        bool is_known = token->number >= 0 && token->number < STYLES_MAX;
        r->heading = is_known && present_group(r)->place == IN_TEXT ? r->styles[token->number]
                                                                    : r->heading;
    } else if (strcmp(word, "outlinelevel") == 0 && present_group(r)->place == IN_TEXT) {
        r->heading = token->number >= 0 && token->number < 9 ? (unsigned)token->number + 1 : 0;
    } else if (strcmp(word, "ilvl") == 0) {
        r->level = token->number >= 0 && token->number < 9 ? (unsigned)token->number : 0;
    } else if (strcmp(word, "fldrslt") == 0) {
        present_group(r)->is_link = present_group(r)->place == IN_TEXT;
        r->link_begin = r->texts[IN_TEXT].len;
    }
}

static void read_word(struct rtf *r, const struct rtf_token *token)
{
    note_object(r, token);
    if (change_place(r, token->word) || (present_group(r)->place == IN_NOTHING)) {
        return;
    }
    if (change_format(r, token) || change_letters(r, token) || put_sign(r, token->word)) {
        return;
    }
    r->is_html = r->is_html || strcmp(token->word, "fromhtml") == 0;
    if (r->is_html) {
        decode(r);
        if (strcmp(token->word, "htmlrtf") == 0) {
            present_group(r)->is_not_html = token->number != 0;
        } else if (strcmp(token->word, "par") == 0) {
            put_letter(r, '\n');
        }
        return;
    }
    if (present_group(r)->place == IN_MARGIN && strcmp(token->word, "cell") == 0) {
        put_letter(r, '\n');
    } else if (present_group(r)->place == IN_MARGIN || !change_table(r, token->word)) {
        change_paragraph(r, token);
    }
}

/* --- the file --------------------------------------------------------------------------------- */

static enum shoal_err read_all(struct rtf *r, struct slice bytes)
{
    while (r->rc == SHOAL_OK && markup_is_wanted(r->out)) {
        struct rtf_token token = rtf_token__take(&bytes);
        switch (token.kind) {
        case RTF_OPEN: open_group(r); break;
        case RTF_CLOSE: close_group(r); break;
        case RTF_WORD: read_word(r, &token); break;
        case RTF_BYTE: put_byte(r, token.byte); break;
        default:
            if (r->is_html) {
                markup_html(r->out, buf_slice(&r->texts[IN_TEXT]));
                return r->texts[IN_TEXT].failed;
            }
            r->in_table = false;
            end_paragraph(r);
            end_table(r);
            return r->rc != SHOAL_OK ? r->rc : r->texts[IN_TEXT].failed;
        }
    }
    return r->rc;
}

bool kind__is_rtf(struct slice bytes)
{
    return bytes.len > 5 && memcmp(bytes.data, "{\\rtf", 5) == 0;
}

enum shoal_err kind__rtf(struct slice bytes, struct markup *out, struct errbuf *why)
{
    struct rtf *r = mem_calloc(1, sizeof(*r));
    if (r == NULL) {
        return SHOAL_ENOMEM;
    }
    r->out = out;
    r->code_page = 1252;
    r->groups[0] = (struct rtf_group){ .code_page = 1252, .fallback = 1 };
    for (size_t i = 0; i < PLACES; i++) {
        buf_init(&r->texts[i], TEXT_BYTES_MAX);
    }
    buf_init(&r->bytes, TEXT_BYTES_MAX);
    buf_init(&r->notes, TEXT_BYTES_MAX);
    buf_init(&r->decoded, TEXT_BYTES_MAX);
    margins__init(&r->margins);
    grid__init(&r->grid);
    enum shoal_err rc = read_all(r, bytes);
    attachment__warn_embedded(out, r->embedded);
    for (size_t i = 0; i < PLACES; i++) {
        buf_release(&r->texts[i]);
    }
    buf_release(&r->bytes);
    buf_release(&r->notes);
    buf_release(&r->decoded);
    margins__release(&r->margins);
    grid__release(&r->grid);
    mem_free(r);
    return rc == SHOAL_ETOOBIG ? err_set(why, rc,
                                         "its groups nest too deep, or a paragraph of it "
                                         "has no end")
                               : rc;
}
