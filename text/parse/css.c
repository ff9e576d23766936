#include "text/parse/css.h"

#include "base/scan.h"
#include "base/scope.h"

#include <math.h>

#define DEPTH_MAX 8         /* of rules in one another */
#define VALUE_BYTES_MAX 200 /* a longer value is a picture */
#define FONT_PIXELS 16

/* --- syntax ----------------------------------------------------------------------------------- */

/* Returns the offset of the last byte of the string that begins at `at`. */
static size_t string_end(struct slice text, size_t at)
{
    const char quote = text.data[at];
    for (at++; at < text.len && text.data[at] != quote && text.data[at] != '\n'; at++) {
        at += text.data[at] == '\\';
    }
    return at;
}

/* Returns the bytes of the comment that the text begins with, or of a mark that HTML or XML has
 * around a sheet. */
static size_t comment_len(struct slice text)
{
    static const char *const marks[] = { "<!--", "-->", "<![CDATA[", "]]>" };
    if (slice_begins(text, "/*")) {
        const char *end = memmem(text.data + 2, text.len - 2, "*/", 2);
        return end == NULL ? text.len : (size_t)(end - text.data) + 2;
    }
    for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
        if (marks[i][0] == text.data[0] && slice_begins(text, marks[i])) {
            return strlen(marks[i]);
        }
    }
    return 0;
}

void css__blank_comments(char *text, size_t len)
{
    for (size_t at = 0; at < len; at++) {
        const char c = text[at];
        if (c == '"' || c == '\'') {
            at = string_end(slice_make(text, len), at);
        } else if (c == '\\') {
            at++;
        } else if (c == '/' || c == '<' || c == ']' ||
                   (c == '-' && at + 1 < len && text[at + 1] == '-')) {
            memset(text + at, ' ', comment_len(slice_make(text + at, len - at)));
        }
    }
}

size_t css__find(struct slice text, const char *stops)
{
    static const bool is_sign[UINT8_MAX + 1] = {
        ['\t'] = true, ['\n'] = true, ['\f'] = true, ['\r'] = true, [' '] = true, ['!'] = true,
        ['"'] = true,  ['\''] = true, ['('] = true,  [')'] = true,  ['+'] = true, [','] = true,
        ['/'] = true,  [';'] = true,  ['<'] = true,  ['>'] = true,  ['['] = true, ['\\'] = true,
        [']'] = true,  ['{'] = true,  ['}'] = true,  ['~'] = true,
    };
    size_t depth = 0;
    for (size_t at = 0; at < text.len; at++) {
        const char c = text.data[at];
        if (!is_sign[(unsigned char)c]) {
            continue;
        }
        for (const char *stop = stops; depth == 0 && *stop != '\0'; stop++) {
            if (*stop == c) {
                return at;
            }
        }
        if (c == '"' || c == '\'') {
            at = string_end(text, at);
        }
        at += c == '\\';
        depth += c == '(' || c == '[' || c == '{';
        depth -= depth > 0 && (c == ')' || c == ']' || c == '}');
    }
    return text.len;
}

struct slice css__take(struct slice *rest, const char *stops)
{
    const struct slice taken = slice_make(rest->data, css__find(*rest, stops));
    *rest = line_from(*rest, taken.len + 1);
    return line_trim(taken);
}

double css__length(struct slice value)
{
    static const struct {
        const char *name;
        double pixels;
    } units[] = {
        { "", 1 },           { "px", 1 },         { "pt", 4.0 / 3 },     { "in", 96 },
        { "cm", 96 / 2.54 }, { "mm", 96 / 25.4 }, { "em", FONT_PIXELS }, { "rem", FONT_PIXELS }
    };
    const bool is_negative = slice_begins(value, "-");
    double number = 0;
    double scale = 0; /* of the last digit behind the point */
    size_t at = is_negative;
    for (; at < value.len && (char_is_digit(value.data[at]) || value.data[at] == '.'); at++) {
        const int digit = value.data[at] - '0';
        scale = digit < 0 ? 1 : scale / 10;
        number = digit < 0 ? number : scale == 0 ? 10 * number + digit : number + scale * digit;
    }
    if (at == (size_t)is_negative) {
        return NAN;
    }
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        if (line_is(line_from(value, at), units[i].name)) {
            return (is_negative ? -number : number) * units[i].pixels;
        }
    }
    return number == 0 ? 0 : NAN;
}

/* --- declarations ----------------------------------------------------------------------------- */

static const struct {
    const char *name;
    size_t len;
    enum css_property property;
} properties[] = {
#define PROPERTY(name, property)         \
    {                                    \
        name, sizeof(name) - 1, property \
    }
    PROPERTY("text-decoration", CSS_DECORATION),
    PROPERTY("text-decoration-line", CSS_DECORATION),
    PROPERTY("vertical-align", CSS_ALIGN),
    PROPERTY("display", CSS_DISPLAY),
    PROPERTY("visibility", CSS_VISIBILITY),
    PROPERTY("opacity", CSS_OPACITY),
    PROPERTY("font-size", CSS_FONT_SIZE),
    PROPERTY("font", CSS_FONT_SIZE),
    PROPERTY("color", CSS_COLOUR),
    PROPERTY("background", CSS_BACKGROUND),
    PROPERTY("background-color", CSS_BACKGROUND),
    PROPERTY("position", CSS_POSITION),
    PROPERTY("left", CSS_LEFT),
    PROPERTY("top", CSS_TOP),
    PROPERTY("text-indent", CSS_INDENT),
    PROPERTY("clip", CSS_CLIP),
    PROPERTY("overflow", CSS_OVERFLOW),
    PROPERTY("width", CSS_WIDTH),
    PROPERTY("height", CSS_HEIGHT),
    PROPERTY("max-width", CSS_MAX_WIDTH),
    PROPERTY("max-height", CSS_MAX_HEIGHT),
    PROPERTY("min-width", CSS_ROOM),
    PROPERTY("min-height", CSS_ROOM),
    PROPERTY("flex", CSS_ROOM),
    PROPERTY("flex-grow", CSS_ROOM),
    PROPERTY("padding-top", CSS_ROOM),
    PROPERTY("padding-bottom", CSS_ROOM),
    PROPERTY("animation", CSS_MOTION),
    PROPERTY("animation-name", CSS_MOTION),
    PROPERTY("transition", CSS_MOTION),
    PROPERTY("transition-property", CSS_MOTION),
    PROPERTY("background-image", CSS_EFFECT),
    PROPERTY("background-clip", CSS_EFFECT),
    PROPERTY("-webkit-background-clip", CSS_EFFECT),
    PROPERTY("-webkit-text-stroke", CSS_EFFECT),
    PROPERTY("-webkit-text-fill-color", CSS_EFFECT),
    PROPERTY("text-shadow", CSS_EFFECT),
    PROPERTY("box-shadow", CSS_EFFECT),
    PROPERTY("filter", CSS_EFFECT),
    PROPERTY("mix-blend-mode", CSS_EFFECT),
    PROPERTY("color-scheme", CSS_EFFECT),
#undef PROPERTY
};

static enum css_property find_property(struct slice name)
{
    for (size_t i = 0; i < sizeof(properties) / sizeof(properties[0]); i++) {
        if (properties[i].len == name.len && properties[i].name[0] == (name.data[0] | 0x20) &&
            line_is(name, properties[i].name)) {
            return properties[i].property;
        }
    }
    return CSS_PROPERTIES;
}

bool css__next_declaration(struct slice *rest, struct css_declaration *out)
{
    while (rest->len > 0) {
        struct slice text = css__take(rest, ";");
        out->property = find_property(line_trim(line_take(&text, ':')));
        if (out->property == CSS_PROPERTIES) {
            continue;
        }
        out->value = css__take(&text, "!");
        out->is_important = line_is(line_trim(text), "important");
        const bool is_unset = out->property >= CSS_ROOM &&
                              (line_is(out->value, "none") || css__length(out->value) == 0);
        if (out->value.len > 0 && !is_unset) {
            return true;
        }
    }
    return false;
}

/* --- rules ------------------------------------------------------------------------------------ */

struct rule_reader {
    css_take_rule *take;
    void *arg;
};

static struct css_context enter_at_rule(struct slice prelude, struct css_context context)
{
    if (line_begins(prelude, "@media")) {
        context.holds = css__and(context.holds,
                                 css__media_holds(line_from(prelude, strlen("@media"))));
    } else if (line_begins(prelude, "@layer")) {
        context.is_layered = true;
    } else {
        const bool is_condition = line_begins(prelude, "@supports") ||
                                  line_begins(prelude, "@container") ||
                                  line_begins(prelude, "@scope");
        context.holds = css__and(context.holds, is_condition ? CSS_MAYBE : CSS_NO);
    }
    return context;
}

/* A block has the declarations of `selectors`, and rules. A sheet is a block without selectors. */
static void read_block(const struct rule_reader *r, struct slice selectors, struct slice block,
                       struct css_context context)
{
    if (context.holds == CSS_NO || context.depth++ == DEPTH_MAX) {
        return;
    }
    struct slice declarations = block; /* since the last rule */
    const bool has_rules = selectors.len == 0 || memchr(block.data, '{', block.len) != NULL;
    while (has_rules && block.len > 0) {
        const size_t end = css__find(block, ";{");
        const struct slice prelude = line_trim(slice_make(block.data, end));
        const bool opens = end < block.len && block.data[end] == '{';
        const struct slice before = slice_make(declarations.data, declarations.len - block.len);
        block = line_from(block, end + 1);
        if (!opens) {
            if (line_begins(prelude, "@import")) {
                r->take(r->arg, SLICE_LIT(""), SLICE_LIT(""), context);
            }
            continue;
        }
        if (selectors.len > 0) {
            r->take(r->arg, selectors, before, context);
        }
        const struct slice inner = css__take(&block, "}");
        struct css_context nested = context; /* The outer selector is not matched. */
        nested.holds = selectors.len > 0 ? CSS_MAYBE : context.holds;
        if (line_begins(prelude, "@")) {
            read_block(r, selectors, inner, enter_at_rule(prelude, context));
        } else if (prelude.len > 0) {
            read_block(r, line_begins(prelude, "&:") ? selectors : prelude, inner, nested);
        }
        declarations = block;
    }
    if (selectors.len > 0) {
        r->take(r->arg, selectors, declarations, context);
    }
}

void css__read_rules(struct slice sheet, struct css_context context, css_take_rule *take, void *arg)
{
    read_block(&(struct rule_reader){ take, arg }, SLICE_LIT(""), sheet, context);
}

/* --- reducing --------------------------------------------------------------------------------- */

static const char *name_of(enum css_property property)
{
    size_t i = 0;
    while (properties[i].property != property) {
        i++;
    }
    return properties[i].name;
}

static void write_rule(void *arg, struct slice selectors, struct slice declarations,
                       struct css_context context)
{
    struct buf *out = arg;
    struct css_declaration d;
    if (selectors.len == 0) {
        buf_append_str(out, "@import;");
    }
    if (!css__next_declaration(&declarations, &d)) {
        return;
    }
    buf_append_str(out, context.holds == CSS_MAYBE ? "@supports{" : "");
    buf_append_str(out, context.is_layered ? "@layer{" : "");
    buf_append_slice(out, selectors);
    buf_append_char(out, '{');
    do {
        const struct slice value = d.value.len > VALUE_BYTES_MAX ? SLICE_LIT("url()") : d.value;
        buf_printf(out, "%s:%.*s%s;", name_of(d.property), (int)value.len, value.data,
                   d.is_important ? "!important" : "");
    } while (css__next_declaration(&declarations, &d));
    buf_append(out, "}}}", 1u + (context.holds == CSS_MAYBE) + context.is_layered);
}

void css_reduce(struct slice sheet, struct buf *out)
{
    SCOPED(buf_release) struct buf copy = buf_make(sheet.len + 1);
    const size_t begin = out->len;
    if (buf_append_slice(&copy, sheet) != SHOAL_OK) {
        out->failed = copy.failed;
        return;
    }
    css__blank_comments(copy.data, copy.len);
    css__read_rules(buf_slice(&copy), (struct css_context){ .holds = CSS_YES }, write_rule, out);
    for (size_t i = begin; i < out->len; i++) {
        if (out->data[i] == '<' || char_is_space(out->data[i])) {
            out->data[i] = ' ';
        }
    }
}
