#include "extract/office/run.h"

#include "base/scan.h"
#include "extract/letter.h"

#include <stdint.h>
#include <uchar.h>

#define PRIVATE_USE 0xF000u

enum symbol_font {
    FONT_SYMBOL = 0x100,
    FONT_WINGDINGS = 0x200,
    FONT_WINGDINGS_2 = 0x300,
    FONT_PICTURES = 0x400,
};

/* Adobe's encoding of Symbol, from 0x20 and from 0xA0 on. Pieces of large brackets are bars. */
static const char16_t symbol_low[] = u" !∀#∃%&∋()∗+,−./0123456789:;<=>?≅ΑΒΧΔΕΦΓΗΙϑΚΛΜΝΟ"
                                     u"ΠΘΡΣΤΥςΩΞΨΖ[∴]⊥_‾αβχδεφγηιϕκλμνοπθρστυϖωξψζ{|}∼";
static const char16_t symbol_high[] = u"€ϒ′≤⁄∞ƒ♣♦♥♠↔←↑→↓°±″≥×∝∂•÷≠≡≈…||↵"
                                      u"ℵℑℜ℘⊗⊕∅∩∪⊃⊇⊄⊂⊆∈∉∠∇®©™∏√⋅¬∧∨⇔⇐⇑⇒⇓"
                                      u"◊⟨®©™∑|||||||||||⟩∫⌠|⌡|||||||||";

/* The signs that answer a question or point somewhere. Other pictures become bullets. */
static const struct {
    enum symbol_font font;
    const char *codes;
    const char16_t *signs;
} dingbats[] = {
    { FONT_WINGDINGS, "\xFB\xFC\xFD\xFE\x78\xA8\x6F\x70\x71\x72", u"✗✓☒☑☒☐☐☐☐☐" },
    { FONT_WINGDINGS, "\x6C\x6D\xA1\xA4\x6E\xAB\x4A\x4B\x4C\x28\x2A", u"●○○◉■★☺☺☹☎✉" },
    { FONT_WINGDINGS, "\xDF\xE0\xE1\xE2\xE7\xE8\xE9\xEA\xEF\xF0\xF1\xF2\xF3", u"←→↑↓←→↑↓⇦⇨⇧⇩⇔" },
    { FONT_WINGDINGS, "\x81\x82\x83\x84\x85\x86\x87\x88\x89\x8A", u"①②③④⑤⑥⑦⑧⑨⑩" },
    { FONT_WINGDINGS, "\x8C\x8D\x8E\x8F\x90\x91\x92\x93\x94\x95", u"❶❷❸❹❺❻❼❽❾❿" },
    { FONT_WINGDINGS_2, "\x4F\x50\x51\x52\x53\x54\xA3\x2A", u"✗✓☒☑☒☒☐☐" },
};

unsigned run__font(struct slice name)
{
    if (!line_begins(name, "Wingdings") && !line_begins(name, "Webdings")) {
        return name.len == strlen("Symbol") && line_begins(name, "Symbol") ? FONT_SYMBOL : 0;
    }
    if (line_begins(name, "Wingdings 2")) {
        return FONT_WINGDINGS_2;
    }
    return name.len == strlen("Wingdings") ? FONT_WINGDINGS : FONT_PICTURES;
}

unsigned run__position(unsigned number)
{
    return number == 1 ? STYLED_RAISED : number == 2 ? STYLED_LOWERED : 0;
}

uint32_t run__sign(unsigned font, uint32_t letter)
{
    _Static_assert(sizeof(symbol_low) == 96 * sizeof(char16_t) &&
                       sizeof(symbol_high) == sizeof(symbol_low),
                   "each half has 95 signs");
    const uint32_t code = (letter & ~0xFFu) == PRIVATE_USE ? letter & 0xFF : letter;
    if (code <= ' ' || code > 0xFF || letter == 0xA0) {
        return code == 0xA0 ? ' ' : code;
    }
    if (font == FONT_SYMBOL && (code & 0x7F) >= ' ' && (code & 0x7F) < 0x7F) {
        return (code < 0x80 ? symbol_low : symbol_high)[(code & 0x7F) - ' '];
    }
    for (size_t i = 0; i < sizeof(dingbats) / sizeof(dingbats[0]); i++) {
        const char *found = dingbats[i].font == font ? strchr(dingbats[i].codes, (int)code) : NULL;
        if (found != NULL) {
            return dingbats[i].signs[found - dingbats[i].codes];
        }
    }
    return LETTER_BULLET;
}

void run__warn_if_hidden(struct markup *out, unsigned format, struct slice text)
{
    if ((format & (RUN_HIDDEN | RUN_DELETED)) == RUN_HIDDEN && !line_is_blank(text)) {
        markup_warn(out, STYLED_HIDDEN_WARNING);
    }
}

void run__append(struct buf *to, unsigned format, struct slice text)
{
    const unsigned style = (format & (RUN_POSITION | STYLED_STRUCK)) |
                           ((format & RUN_STRUCK_TWICE) != 0 ? STYLED_STRUCK : 0);
    if ((format & (RUN_HIDDEN | RUN_DELETED)) != 0) {
        return;
    }
    if ((format & RUN_FONT) == 0) {
        styled_append(to, style, text);
        return;
    }
    while (text.len > 0) {
        char bytes[LETTER_BYTES_MAX];
        const size_t len = letter__put(bytes, run__sign(format & RUN_FONT, letter__take(&text)));
        styled_append(to, style, slice_make(bytes, len));
    }
}

void run__append_utf16(struct buf *to, unsigned format, struct slice text)
{
    if ((format & ~RUN_BOLD) == 0) {
        letter__append_utf16(to, text);
        return;
    }
    struct buf utf8;
    buf_init(&utf8, to->max);
    letter__append_utf16(&utf8, text);
    run__append(to, format, buf_slice(&utf8));
    to->failed = to->failed == SHOAL_OK ? utf8.failed : to->failed;
    buf_release(&utf8);
}
