/* How a page looks: which of its text a viewer does not show, and which it strikes or raises.
 *
 * Only the outermost node of a hidden part is marked, so that html_fold.c can show it again. Where
 * the look cannot be told without a layout or a missing sheet, the text counts as shown. The tree
 * may still be of any depth, so nothing here recurses. */
#include "base/scan.h"
#include "text/parse/css.h"
#include "text/parse/html.h"
#include "text/styled.h"

#include <stdlib.h>

#define FAR_PIXELS (-999) /* So far to the left or up, nothing reaches the window. */
#define WHITE 0xFFFFFFu
#define COLOUR_UNKNOWN UINT32_MAX
#define COLOUR_NONE (UINT32_MAX - 1)

/* What an element hands down to those in it. */
struct look {
    uint32_t ink;
    uint32_t ground;
    bool is_invisible;
    bool has_no_size;
    bool has_effect;
};

struct open_element {
    GumboNode *node;
    unsigned next; /* child to come */
    struct look look;
    bool is_blank; /* It keeps its place, but nothing in it is shown. */
    struct css_keys keys;
};

struct looker {
    struct css_cascade cascade;
    struct open_element *path; /* from the root */
    size_t len;
    size_t cap;
};

/* --- values ----------------------------------------------------------------------------------- */

/* "#fff", "#ffffff" */
static uint32_t read_hex_colour(struct slice digits)
{
    uint32_t colour = 0;
    for (size_t i = 0; i < digits.len; i++) {
        const int digit = hex_value(digits.data[i]);
        if (digit < 0) {
            return COLOUR_UNKNOWN;
        }
        colour = digits.len == 3 ? colour << 8 | (uint32_t)digit * 0x11
                                 : colour << 4 | (uint32_t)digit;
    }
    return digits.len == 3 || digits.len == 6 ? colour : COLOUR_UNKNOWN;
}

/* "255, 255, 255)", "0 0 0 / 0)" */
static uint32_t read_rgb_colour(struct slice text)
{
    uint32_t colour = 0;
    for (unsigned i = 0; text.len > 0; i++) {
        const double number = css__length(css__take(&text, ", /)"));
        while (text.len > 0 && strchr(", /", text.data[0]) != NULL) {
            text = line_from(text, 1);
        }
        if (i == 3) {
            return number == 0 ? COLOUR_NONE : number >= 1 ? colour : COLOUR_UNKNOWN;
        }
        if (!(number >= 0 && number <= UINT8_MAX)) {
            return COLOUR_UNKNOWN;
        }
        colour = colour << 8 | (uint32_t)number;
    }
    return colour;
}

static uint32_t read_colour(struct slice value, uint32_t inherited)
{
    if (value.len == 0 || line_is(value, "inherit")) {
        return inherited;
    }
    if (value.data[0] == '#') {
        return read_hex_colour(line_from(value, 1));
    }
    if (line_begins(value, "rgb") && css__find(value, " ") == value.len) {
        (void)line_take(&value, '(');
        return read_rgb_colour(line_trim(value));
    }
    if (line_is(value, "transparent") || line_is(value, "none")) {
        return COLOUR_NONE;
    }
    return line_is(value, "white") ? WHITE : line_is(value, "black") ? 0 : COLOUR_UNKNOWN;
}

/* Also reads the shorthand, as in "0/0 serif". */
static bool has_no_size(struct slice value, bool inherited)
{
    const struct slice size = css__take(&value, "/ ");
    const bool is_relative = size.len == 0 || line_is(size, "inherit") ||
                             line_ends_with_any(size, "%") ||
                             (size.len > 2 && char_is_digit(size.data[size.len - 3]) &&
                              line_is(line_from(size, size.len - 2), "em"));
    return css__length(size) == 0 || (is_relative && inherited);
}

/* "rect(top, right, bottom, left)" */
static bool clips_all(struct slice value)
{
    if (!line_begins(value, "rect(")) {
        return false;
    }
    value = line_trim(line_from(value, strlen("rect(")));
    const double top = css__length(css__take(&value, ", "));
    value = line_trim(value);
    (void)css__take(&value, ", ");
    value = line_trim(value);
    return css__length(css__take(&value, ", ")) <= top;
}

static bool has_no_room(const GumboNode *element, const struct slice *of)
{
    const bool is_cut = line_is(of[CSS_OVERFLOW], "hidden") || line_is(of[CSS_OVERFLOW], "clip");
    if (!is_cut || of[CSS_ROOM].len > 0) {
        return false;
    }
    /* Sizes bind neither a line's parts nor a table's. */
    const bool has_box = of[CSS_DISPLAY].len > 0
                             ? line_is_one_of(of[CSS_DISPLAY], "block inline-block flex grid")
                             : html__is_block(element) && !html__is(element, GUMBO_TAG_TD) &&
                                   !html__is(element, GUMBO_TAG_TH) &&
                                   !html__is(element, GUMBO_TAG_TR);
    return has_box && (css__length(of[CSS_HEIGHT]) == 0 || css__length(of[CSS_MAX_HEIGHT]) == 0 ||
                       css__length(of[CSS_WIDTH]) == 0 || css__length(of[CSS_MAX_WIDTH]) == 0);
}

/* An element that moves is on its way to being shown. */
static bool is_blank(const GumboNode *element, const struct slice *of)
{
    const bool is_absolute = line_is(of[CSS_POSITION], "absolute") ||
                             line_is(of[CSS_POSITION], "fixed");
    const bool is_far = (is_absolute || line_is(of[CSS_POSITION], "relative")) &&
                        (css__length(of[CSS_LEFT]) <= FAR_PIXELS ||
                         css__length(of[CSS_TOP]) <= FAR_PIXELS);
    return of[CSS_MOTION].len == 0 &&
           (is_far || css__length(of[CSS_OPACITY]) == 0 ||
            css__length(of[CSS_INDENT]) <= FAR_PIXELS || (is_absolute && clips_all(of[CSS_CLIP])) ||
            has_no_room(element, of));
}

static unsigned style_of(const GumboNode *element, const struct slice *of)
{
    unsigned style = 0;
    for (struct slice rest = of[CSS_DECORATION]; rest.len > 0;) {
        style |= line_is(css__take_word(&rest), "line-through") ? STYLED_STRUCK : 0;
    }
    if (html__is(element, GUMBO_TAG_SPAN)) {
        style |= line_is(of[CSS_ALIGN], "super") ? STYLED_RAISED : 0;
        style |= line_is(of[CSS_ALIGN], "sub") ? STYLED_LOWERED : 0;
    }
    return style;
}

/* --- elements --------------------------------------------------------------------------------- */

static bool hides_text(struct look look)
{
    return look.is_invisible || look.has_no_size || (look.ink == COLOUR_NONE && !look.has_effect) ||
           (look.ink == look.ground && look.ink != COLOUR_UNKNOWN);
}

static void apply(struct open_element *e, const struct slice *of)
{
    struct look *look = &e->look;
    const bool is_placed = of[CSS_POSITION].len > 0 && !line_is(of[CSS_POSITION], "static");
    const uint32_t ground = read_colour(of[CSS_BACKGROUND], COLOUR_NONE);
    look->has_effect |= of[CSS_EFFECT].len > 0;
    look->ink = read_colour(of[CSS_COLOUR], look->ink);
    look->ground = ground != COLOUR_NONE ? ground : is_placed ? COLOUR_UNKNOWN : look->ground;
    if (of[CSS_EFFECT].len > 0) {
        look->ground = COLOUR_UNKNOWN;
    }
    /* No page is meant to be blank: a script shows it. */
    if (html__is(e->node, GUMBO_TAG_HTML) || html__is(e->node, GUMBO_TAG_BODY)) {
        look->ink = hides_text(*look) ? COLOUR_UNKNOWN : look->ink;
        return;
    }
    if (of[CSS_VISIBILITY].len > 0 && !line_is(of[CSS_VISIBILITY], "inherit")) {
        look->is_invisible = line_is(of[CSS_VISIBILITY], "hidden") ||
                             line_is(of[CSS_VISIBILITY], "collapse");
    }
    look->has_no_size = has_no_size(of[CSS_FONT_SIZE], look->has_no_size);
    e->is_blank = is_blank(e->node, of);
    e->node->parse_flags |= style_of(e->node, of) << HTML_STYLE_SHIFT;
    e->node->parse_flags |= line_is(of[CSS_DISPLAY], "none") ? HTML_IS_UNSEEN : 0;
}

static void enter(struct looker *l, GumboNode *node)
{
    if (l->len == l->cap) {
        l->cap *= 2;
        l->path = parse_heap__realloc(l->cascade.heap, l->path, l->cap * sizeof(*l->path));
    }
    struct open_element *e = &l->path[l->len++];
    struct css_values values;
    *e = (struct open_element){ .node = node, .look = e[-1].look, .keys = e[-1].keys };
    /* A link has the viewer's colour, and a sheet that is not here may give any background. */
    if (html__is(node, GUMBO_TAG_A)) {
        e->look.ink = COLOUR_UNKNOWN;
    }
    if (l->cascade.lacks_sheets || html__is(node, GUMBO_TAG_UNKNOWN) ||
        html__is(node, GUMBO_TAG_MARK) ||
        (l->cascade.len == 0 && e->look.ground != COLOUR_UNKNOWN &&
         html__attribute(node, "class")[0] != '\0')) {
        e->look.ground = COLOUR_UNKNOWN;
    }
    css_cascade__find(&l->cascade, node, &e->keys, &values);
    if (values.has_any) {
        apply(e, values.of);
    }
}

static void leave(struct looker *l)
{
    const struct open_element *e = &l->path[--l->len];
    GumboNode *node = e->node;
    const bool is_hidden = hides_text(e->look);
    /* A picture needs no ink. */
    if (!is_hidden || (html__is(node, GUMBO_TAG_IMG) && !e->look.is_invisible)) {
        node->parse_flags |= HTML_SHOWS_TEXT;
    }
    const bool shows_text = (node->parse_flags & HTML_SHOWS_TEXT) != 0;
    const bool is_cell = html__is(node, GUMBO_TAG_TD) || html__is(node, GUMBO_TAG_TH);
    const bool begins_hiding = e->is_blank || (!shows_text && !hides_text(e[-1].look));
    if (shows_text && e[-1].node != NULL) {
        e[-1].node->parse_flags |= HTML_SHOWS_TEXT;
    }
    if (begins_hiding && !is_cell) {
        node->parse_flags |= HTML_IS_UNSEEN;
        return;
    }
    for (unsigned i = 0; (begins_hiding || (is_hidden && shows_text)) && i < html__children(node);
         i++) {
        GumboNode *child = node->v.element.children.data[i];
        const bool is_hidden_cell = html__is(child, GUMBO_TAG_TD) || html__is(child, GUMBO_TAG_TH);
        if (is_hidden_cell && !(child->parse_flags & HTML_SHOWS_TEXT)) {
            for (unsigned k = 0; k < html__children(child); k++) {
                ((GumboNode *)child->v.element.children.data[k])->parse_flags |= HTML_IS_UNSEEN;
            }
        } else if (begins_hiding || !(child->parse_flags & HTML_SHOWS_TEXT)) {
            child->parse_flags |= HTML_IS_UNSEEN;
        }
    }
}

/* --- the page --------------------------------------------------------------------------------- */

/* Returns whether the node brings or names a style sheet. */
static bool read_sheet(struct css_cascade *cascade, const GumboNode *node, GumboNode *root)
{
    if (html__is(node, GUMBO_TAG_SCRIPT)) {
        const bool is_data = strcasestr(html__attribute(node, "type"), "json") != NULL;
        root->parse_flags |= is_data ? 0 : HTML_HAS_SCRIPT;
    } else if (html__is(node, GUMBO_TAG_LINK) &&
               strcasestr(html__attribute(node, "rel"), "stylesheet") != NULL) {
        cascade->lacks_sheets = true;
        return true;
    } else if (html__is(node, GUMBO_TAG_STYLE) && html__children(node) > 0 &&
               html__child(node, 0)->type == GUMBO_NODE_TEXT) {
        const enum css_truth holds = css__and(
            css__media_holds(slice_from_str(html__attribute(node, "media"))),
            html__is(node->parent, GUMBO_TAG_NOSCRIPT) ? CSS_MAYBE : CSS_YES);
        css_cascade__add(cascade, (char *)html__child(node, 0)->v.text.text, holds);
        return true;
    }
    return false;
}

/* Marks the tree anew. Returns whether it has read a sheet outside the head. */
static bool mark_tree(struct looker *l, GumboNode *root, const GumboNode *head, bool reads_sheets)
{
    bool has_late_sheet = false;
    enter(l, root);
    while (l->len > 1) {
        struct open_element *top = &l->path[l->len - 1];
        if (top->next == html__children(top->node)) {
            leave(l);
            continue;
        }
        GumboNode *child = top->node->v.element.children.data[top->next++];
        child->parse_flags &= HTML_IS_KEPT - 1; /* the parser's own flags */
        if (child->type == GUMBO_NODE_ELEMENT) {
            has_late_sheet |= reads_sheets && top->node != head &&
                              read_sheet(&l->cascade, child, root);
            enter(l, child);
        }
    }
    return has_late_sheet;
}

/* Most pages have their sheets in the head, and take one pass. */
void html__mark_look(struct parse_heap *heap, GumboNode *root, bool is_page)
{
    struct looker l = { .cascade.heap = heap, .len = 1, .cap = 16 };
    const GumboNode *head = NULL;
    l.path = parse_heap__alloc(heap, l.cap * sizeof(*l.path));
    l.path[0].look = (struct look){ .ink = COLOUR_UNKNOWN,
                                    .ground = is_page ? WHITE : COLOUR_UNKNOWN };
    for (unsigned i = 0; i < html__children(root); i++) {
        head = html__is(html__child(root, i), GUMBO_TAG_HEAD) ? html__child(root, i) : head;
    }
    for (unsigned i = 0; head != NULL && i < html__children(head); i++) {
        (void)read_sheet(&l.cascade, html__child(head, i), root);
    }
    if (mark_tree(&l, root, head, true)) {
        (void)mark_tree(&l, root, head, false);
    }
    root->parse_flags |= l.cascade.len > 0 && l.cascade.steps_left == 0 ? HTML_LACKS_STYLES : 0;
}
