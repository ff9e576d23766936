/* Formulas, each once, on one line: "A = π r^2".
 *
 * A page may hold a formula several times: as MathML for those who listen, as spans or a picture
 * for those who look, as TeX for the script that made these. The MathML is the one that is read; it
 * is often hidden. Where there is none, the TeX or the picture's text stands as it is. */
#include "base/scan.h"
#include "text/parse/html.h"

#include "text/clean.h"

#include <string.h>

/* Classes of what KaTeX, MathJax, MediaWiki and LaTeXML put around all forms of a formula. */
static const char frames[] =
    "katex MathJax MathJax_Display MathJax_SVG MathJax_CHTML mjx-chtml mwe-math-element";
/* Classes of pictures whose text is the formula. */
static const char pictures[] =
    "mwe-math-fallback-image-inline mwe-math-fallback-image-display tex latex math";

static bool has_class(const GumboNode *element, const char *classes)
{
    static const char blanks[] = " \t\r\n\f";
    const char *value = html__attribute(element, "class");
    for (const char *p = value + strspn(value, blanks); *p != '\0'; p += strspn(p, blanks)) {
        size_t word = strcspn(p, blanks);
        if (line_is_one_of(slice_make(p, word), classes)) {
            return true;
        }
        p += word;
    }
    return false;
}

static bool is_named(const GumboNode *node, const char *name)
{
    if (node->type != GUMBO_NODE_ELEMENT) {
        return false;
    }
    GumboStringPiece tag = node->v.element.original_tag;
    gumbo_tag_from_original_text(&tag);
    return line_is(slice_make(tag.data, tag.length), name);
}

/* --- MathML --------------------------------------------------------------------------------- */

static void put_node(const GumboNode *node, struct buf *out);

static void put_children(const GumboNode *node, struct buf *out)
{
    for (unsigned i = 0; i < html__children(node); i++) {
        put_node(html__child(node, i), out);
    }
}

/* The n-th element within, not counting white space; NULL: there are fewer. */
static const GumboNode *argument(const GumboNode *node, unsigned n)
{
    for (unsigned i = 0; i < html__children(node); i++) {
        const GumboNode *child = html__child(node, i);
        if (child->type == GUMBO_NODE_ELEMENT && n-- == 0) {
            return child;
        }
    }
    return NULL;
}

static bool is_simple(struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        unsigned char c = (unsigned char)text.data[i];
        if (c < 0x80 && !(c >= '0' && c <= '9') && !((c | 0x20) >= 'a' && (c | 0x20) <= 'z') &&
            c != '.') {
            return false;
        }
    }
    return true;
}

/* An argument, in brackets unless it is one word. */
static void put_argument(const GumboNode *node, unsigned n, struct buf *out)
{
    const GumboNode *child = argument(node, n);
    struct buf text;
    buf_init(&text, out->max);
    if (child != NULL) {
        put_node(child, &text);
    }
    while (text.len > 0 && text.data[text.len - 1] == ' ') {
        text.len--;
    }
    bool simple = is_simple(buf_slice(&text));
    buf_append_str(out, simple ? "" : "(");
    buf_append_slice(out, buf_slice(&text));
    buf_append_str(out, simple ? "" : ")");
    out->failed = out->failed != SHOAL_OK ? out->failed : text.failed;
    buf_release(&text);
}

/* An operator between two things has blanks around it. */
static void put_operator(struct slice text, struct buf *out)
{
    static const char *const between[] = {
        "=",
        "<",
        ">",
        "+",
        "-",
        "\xE2\x88\x92",
        "\xC2\xB1",
        "\xC3\x97",
        "\xE2\x8B\x85",
        "\xE2\x89\xA4",
        "\xE2\x89\xA5",
        "\xE2\x89\xA0",
        "\xE2\x89\x88",
        "\xE2\x86\x92",
        "\xE2\x88\x88",
        "\xE2\x87\x92",
        "\xE2\x89\xA1",
        "\xE2\x88\xBC",
        "\xE2\x88\x9D",
        "\xE2\x88\xAA",
        "\xE2\x88\xA9",
        "\xE2\x8A\x82",
        ":=",
    }; /* minus, plus-minus, times, dot, comparisons, arrows, sets */
    bool is_between = out->len > 0 && strchr("(=+-, [{", out->data[out->len - 1]) == NULL;
    for (size_t i = 0; i < sizeof(between) / sizeof(between[0]); i++) {
        if (is_between && slice_is(text, between[i])) {
            buf_append_char(out, ' ');
            buf_append_slice(out, text);
            buf_append_char(out, ' ');
            return;
        }
    }
    buf_append_slice(out, text);
    buf_append_str(out, slice_is(text, ",") || slice_is(text, ";") ? " " : "");
}

/* A name, a number or an operator: a leaf. Names of several letters stand apart. */
static void put_leaf(const GumboNode *node, struct buf *out)
{
    struct buf text;
    buf_init(&text, out->max);
    for (unsigned i = 0; i < html__children(node); i++) {
        const GumboNode *child = html__child(node, i);
        if (child->type != GUMBO_NODE_ELEMENT) {
            clean_line(slice_from_str(child->v.text.text), &text);
        }
    }
    struct slice said = buf_slice(&text);
    bool is_invisible = said.len == 3 && memcmp(said.data, "\xE2\x81", 2) == 0; /* U+2061.. */
    bool is_word = said.len > 1 && is_simple(said) && !(said.data[0] >= '0' && said.data[0] <= '9');
    if (html__is(node, GUMBO_TAG_MO) && !is_invisible) {
        put_operator(said, out);
    } else if (!is_invisible) {
        bool apart = is_word && out->len > 0 && is_simple(slice_make(out->data + out->len - 1, 1));
        buf_append_str(out, apart ? " " : "");
        buf_append_slice(out, said);
        buf_append_str(out, is_word ? " " : "");
    }
    out->failed = out->failed != SHOAL_OK ? out->failed : text.failed;
    buf_release(&text);
}

static void put_table(const GumboNode *table, struct buf *out)
{
    buf_append_char(out, '(');
    for (unsigned i = 0; argument(table, i) != NULL; i++) {
        const GumboNode *row = argument(table, i);
        buf_append_str(out, i > 0 ? "; " : "");
        for (unsigned k = 0; argument(row, k) != NULL; k++) {
            buf_append_str(out, k > 0 ? ", " : "");
            put_children(argument(row, k), out);
        }
    }
    buf_append_char(out, ')');
}

/* Elements whose arguments have signs between them. Behind sums and limits there is a blank. */
static const struct {
    const char *name;
    const char *signs[3]; /* before each argument; NULL: there are no more */
} shapes[] = {
    { "msup", { "", "^" } },
    { "msub", { "", "_" } },
    { "msubsup", { "", "_", "^" } },
    { "mfrac", { "", "/" } },
    { "munder", { "", "_" } },
    { "munderover", { "", "_", "^" } },
    { "mover", { "" } },
    { "mroot", { "\xE2\x88\x9A" } } /* the root sign */,
};

static void put_node(const GumboNode *node, struct buf *out)
{
    if (node->type != GUMBO_NODE_ELEMENT) {
        return; /* white space between elements */
    }
    for (size_t i = 0; i < sizeof(shapes) / sizeof(shapes[0]); i++) {
        if (is_named(node, shapes[i].name)) {
            for (unsigned k = 0; k < 3 && shapes[i].signs[k] != NULL; k++) {
                buf_append_str(out, shapes[i].signs[k]);
                put_argument(node, k, out);
            }
            buf_append_str(out, shapes[i].name[1] == 'u' ? " " : "");
            return;
        }
    }
    if (html__is(node, GUMBO_TAG_MI) || html__is(node, GUMBO_TAG_MN) ||
        html__is(node, GUMBO_TAG_MO) || html__is(node, GUMBO_TAG_MS) ||
        html__is(node, GUMBO_TAG_MTEXT)) {
        put_leaf(node, out);
    } else if (is_named(node, "msqrt")) {
        buf_append_str(out, "\xE2\x88\x9A(");
        put_children(node, out);
        buf_append_char(out, ')');
    } else if (is_named(node, "mtable")) {
        put_table(node, out);
    } else if (!is_named(node, "annotation") && !is_named(node, "annotation-xml")) {
        put_children(node, out);
    }
}

/* --- where formulas are --------------------------------------------------------------------- */

typedef bool (*node_test)(const GumboNode *node);

static const GumboNode *find(const GumboNode *node, node_test is_wanted)
{
    for (unsigned i = 0; i < html__children(node); i++) {
        const GumboNode *child = html__child(node, i);
        const GumboNode *found = child->type == GUMBO_NODE_ELEMENT && is_wanted(child)
                                     ? child
                                     : find(child, is_wanted);
        if (found != NULL) {
            return found;
        }
    }
    return NULL;
}

static bool is_math(const GumboNode *node)
{
    return html__is(node, GUMBO_TAG_MATH);
}

static bool is_annotation(const GumboNode *node)
{
    return is_named(node, "annotation");
}

static bool is_picture(const GumboNode *node)
{
    return html__is(node, GUMBO_TAG_IMG) && html__attribute(node, "alt")[0] != '\0';
}

static bool is_tex_script(const GumboNode *node)
{
    return html__is(node, GUMBO_TAG_SCRIPT) &&
           strncmp(html__attribute(node, "type"), "math/tex", 8) == 0;
}

static void put_tex(struct html_walk *w, const char *tex)
{
    static const char style[] = "{\\displaystyle ";
    struct slice text = slice_from_str(tex);
    if (text.len > sizeof(style) && memcmp(text.data, style, sizeof(style) - 1) == 0) {
        text = slice_make(text.data + sizeof(style) - 1, text.len - sizeof(style));
    }
    buf_append_slice(&w->raw, text);
}

static void put_text_of(struct html_walk *w, const GumboNode *node)
{
    for (unsigned i = 0; i < html__children(node); i++) {
        if (html__child(node, i)->type != GUMBO_NODE_ELEMENT) {
            put_tex(w, html__child(node, i)->v.text.text);
        }
    }
}

static void put_math(struct html_walk *w, const GumboNode *math)
{
    struct buf text;
    buf_init(&text, w->raw.max);
    put_children(math, &text);
    const GumboNode *tex = text.len == 0 ? find(math, is_annotation) : NULL;
    buf_append_slice(&w->raw, buf_slice(&text));
    html__keep_error(w, &text);
    buf_release(&text);
    if (tex != NULL) {
        put_text_of(w, tex);
    }
}

/* MathJax puts the TeX behind what it made of it. */
static bool is_followed_by_tex(const GumboNode *node)
{
    for (unsigned i = (unsigned)node->index_within_parent + 1; i < html__children(node->parent);
         i++) {
        const GumboNode *next = html__child(node->parent, i);
        if (next->type == GUMBO_NODE_ELEMENT) {
            return is_tex_script(next);
        }
    }
    return false;
}

bool html__formula(struct html_walk *w, const GumboNode *node)
{
    if (is_math(node)) {
        put_math(w, node);
        return true;
    }
    if (is_tex_script(node)) {
        put_text_of(w, node);
        return true;
    }
    if (html__is(node, GUMBO_TAG_IMG) && has_class(node, pictures)) {
        put_tex(w, html__attribute(node, "alt"));
        return true;
    }
    bool is_frame = is_named(node, "mjx-container") || has_class(node, frames);
    if (!is_frame || html__has_prose(node)) {
        return false;
    }
    const GumboNode *math = find(node, is_math);
    const GumboNode *picture = math == NULL ? find(node, is_picture) : NULL;
    if (is_followed_by_tex(node)) {
        return true;
    }
    if (math != NULL) {
        put_math(w, math);
    } else if (picture != NULL) {
        put_tex(w, html__attribute(picture, "alt"));
    } else {
        return false; /* spans alone: read them */
    }
    return true;
}
