#include "text/clause.h"

#include "base/scan.h"
#include "base/utf8.h"
#include "text/lines.h"
#include "text/parts.h"

#include <ctype.h>
#include <utf8proc.h>

#define LABEL_BYTES_MAX 16
#define TITLE_BYTES_MAX 160
#define PHRASE_BYTES_MAX 80
#define PARTICLE_BYTES_MAX 4 /* Titles leave such words in lower case: "of", "with". */

static int byte_at(struct slice text, size_t at)
{
    return at < text.len ? (unsigned char)text.data[at] : '\n';
}

static bool begins_upper(struct slice text)
{
    return text.len > 0 &&
           utf8proc_category((int32_t)utf8_step(text.data, text.len).code) == UTF8PROC_CATEGORY_LU;
}

static uint32_t dash_len(struct slice text)
{
    const bool is_long = line_begins(text, " – ") || line_begins(text, " — ");
    return is_long ? 5 : line_begins(text, " - ") ? 3 : 0;
}

static uint32_t take_parts(struct slice text, uint32_t at, struct clause_number *n)
{
    for (int last = 0, value; n->parts[0] < 40 && memchr("IVX", byte_at(text, at), 3);
         last = value) {
        value = text.data[at] == 'I' ? 1 : text.data[at] == 'V' ? 5 : 10;
        n->parts[0] = (uint16_t)(n->parts[0] + value - (last < value ? 2 * last : 0));
        n->depth = byte_at(text, ++at) == '.' || n->label.len > 0;
    }
    if (n->parts[0] == 0 && n->label.len > 0 && isupper(byte_at(text, at))) {
        n->parts[n->depth++] = (uint16_t)(text.data[at++] - 'A' + 1);
    }
    for (bool goes_on = n->parts[0] == 0; goes_on && isdigit(byte_at(text, at)); at += goes_on) {
        for (const uint32_t end = at + 3; at < end && isdigit(byte_at(text, at)); at++) {
            n->parts[n->depth] = (uint16_t)(10 * n->parts[n->depth] + text.data[at] - '0');
        }
        goes_on = ++n->depth < CLAUSE_DEPTH_MAX && byte_at(text, at) == '.' &&
                  isdigit(byte_at(text, at + 1));
    }
    n->depth -= n->depth == 2 && n->parts[1] == 0;
    return at;
}

struct clause_number clause_number(struct slice text)
{
    struct clause_number n = { .label = SLICE_LIT("") };
    uint32_t at = take_parts(text, 0, &n);
    if (n.depth == 0 && isupper(byte_at(text, 0)) && line_begins(line_from(text, 1), ". ")) {
        n.parts[n.depth++] = (uint16_t)(text.data[0] - 'A' + 1);
        n.is_letter = true;
        at = 1;
    } else if (n.depth == 0 && (begins_upper(text) || line_begins(text, "§"))) {
        for (at = 0; at < LABEL_BYTES_MAX && byte_at(text, at) > '9';) {
            at++;
        }
        n = (struct clause_number){ .label = slice_make(text.data, at) };
        at = take_parts(text, at + (byte_at(text, at) == ' '), &n);
    }
    n.has_stop = memchr(".):", byte_at(text, at), 3) != NULL;
    n.end = at + n.has_stop;
    const struct slice rest = line_from(text, n.end);
    n.rest = n.end + (dash_len(rest) > 0 ? dash_len(rest) : (uint32_t)line_indent(rest));
    const bool is_glued = (n.has_stop || n.depth > 1) && begins_upper(rest) && rest.len > 2 &&
                          isalpha(byte_at(rest, 1));
    n.depth = rest.len == 0 || n.rest > n.end || is_glued ? n.depth : 0;
    return n;
}

bool clause_is_sibling(const struct clause_number *a, const struct clause_number *b)
{
    return a->depth > 0 && a->depth == b->depth && a->is_letter == b->is_letter &&
           a->label.len == b->label.len &&
           strncasecmp(a->label.data, b->label.data, a->label.len) == 0 &&
           memcmp(a->parts, b->parts, (a->depth - 1) * sizeof(*a->parts)) == 0;
}

bool clause_is_within(const struct clause_number *n, const struct clause_number *outer)
{
    return outer->depth > 0 && outer->depth < n->depth && !outer->is_letter &&
           memcmp(outer->parts, n->parts, outer->depth * sizeof(*n->parts)) == 0;
}

/* A word has two letters, and they are most of what stands between two blanks. An ideograph counts
 * as two. The letters of formulas have codes of their own, as variants of a font. */
bool clause_has_word(struct slice text)
{
    size_t letters = 0, others = 0;
    for (size_t at = 0; at <= text.len;) {
        if (byte_at(text, at) <= ' ') {
            if (letters >= 2 && letters > others) {
                return true;
            }
            letters = others = 0;
            at++;
            continue;
        }
        const struct utf8_step step = utf8_step(text.data + at, text.len - at);
        const utf8proc_property_t *p = utf8proc_get_property((int32_t)step.code);
        const bool is_letter = p->category >= UTF8PROC_CATEGORY_LU &&
                               p->category <= UTF8PROC_CATEGORY_MC &&
                               p->decomp_type != UTF8PROC_DECOMP_TYPE_FONT;
        letters += is_letter ? (p->charwidth == 2 ? 2 : 1) : 0;
        others += !is_letter;
        at += step.len;
    }
    return false;
}

/* A full stop behind a single letter is that of an abbreviation: "U.S. Taxes". */
static bool ends_title(struct slice text, uint32_t at)
{
    const bool is_stop = text.data[at] == '.' && at > 1 && text.data[at - 2] != '.';
    return text.data[at] == '\n' || dash_len(line_from(text, at)) > 0 ||
           ((is_stop || text.data[at] == ':') && byte_at(text, at + 1) <= ' ');
}

struct clause_title clause_title(struct slice text)
{
    uint32_t at = 0;
    int balance = 1; /* A word in lower case outweighs three others. */
    bool is_lower = false;
    for (uint32_t word = 0; at < text.len && at <= TITLE_BYTES_MAX && !ends_title(text, at); at++) {
        if (text.data[at] == ' ') {
            word = at + 1;
            is_lower = text_lines_begins_lower(line_from(text, word));
            balance += !is_lower;
        }
        balance -= is_lower && at == word + PARTICLE_BYTES_MAX ? 3 : 0;
    }
    const struct slice title = slice_make(text.data, at);
    const uint32_t dash = dash_len(line_from(text, at));
    const bool is_titled = begins_upper(line_strip(title, "[")) && !is_lower && balance >= 0;
    const uint32_t rest = at + (dash > 0 ? dash - 1 : byte_at(text, at) != '\n');
    const bool is_alone = byte_at(text, is_titled ? rest : at) == '\n';
    const bool is_phrase = at <= PHRASE_BYTES_MAX / (is_alone ? 1 : 2) && !parts_has_stop(title) &&
                           !text_lines_begins_lower(title);
    if (at < 2 || at > TITLE_BYTES_MAX || line_ends_with_any(title, ",;") ||
        (!is_titled && !is_phrase) || !clause_has_word(title)) {
        return (struct clause_title){ .form = CLAUSE_UNTITLED };
    }
    return (struct clause_title){ is_titled ? CLAUSE_TITLED : CLAUSE_PHRASE, dash > 0 ? at : rest,
                                  rest + (rest < text.len), is_alone };
}
