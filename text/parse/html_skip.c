#include "base/scan.h"
#include "text/clean.h"
#include "text/parse/html.h"

#include <string.h>
#include <strings.h>

/* Classes that mark navigation in what documentation is made with: DocBook, Sphinx, MkDocs,
 * Doxygen, MediaWiki. */
static const char *const classes[] = {
    "navheader",       "navfooter",       "toc",           "list-of-tables",
    "list-of-figures", "navbar",          "nav",           "navigation",
    "navpath",         "breadcrumb",      "breadcrumbs",   "sphinxsidebar",
    "related",         "headerlink",      "anchor-link",   "skip-link",
    "visually-hidden", "sr-only",         "screen-reader", "mw-editsection",
    "noprint",         "toctree-wrapper", "printfooter"
};

static const char *const roles[] = { "navigation", "search", "menu", "menubar", "contentinfo" };

static bool has_class_of_navigation(const char *value)
{
    static const char blanks[] = " \t\r\n\f";
    for (const char *p = value + strspn(value, blanks); *p != '\0'; p += strspn(p, blanks)) {
        size_t len = strcspn(p, blanks);
        if (WORD_IS_AMONG(slice_make(p, len), classes)) {
            return true;
        }
        p += len;
    }
    return false;
}

/* Buttons that send the page to somebody are links to these. */
static bool is_share_target(const char *target)
{
    static const char *const parts[] = { "sharer.php",
                                         "/share?",
                                         "/intent/tweet",
                                         "/sharearticle",
                                         "/pin/create",
                                         "/submit?url",
                                         "api.whatsapp.com/send",
                                         "whatsapp://",
                                         "mailto:?",
                                         "/sharing/share-offsite" };
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]) && target[0] != '#'; i++) {
        if (strcasestr(target, parts[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static bool attribute_leaves_out(const GumboAttribute *a)
{
    if (strcmp(a->name, "href") == 0) {
        return is_share_target(a->value);
    }
    if (strcmp(a->name, "aria-hidden") == 0) {
        return strcasecmp(a->value, "true") == 0;
    }
    if (strcmp(a->name, "role") == 0) {
        return WORD_IS_AMONG(slice_from_str(a->value), roles);
    }
    return strcmp(a->name, "class") == 0 && has_class_of_navigation(a->value);
}

/* Deeper than `depth` there is prose for certain: forms do not nest so. */
static bool has_prose(const GumboNode *node, unsigned depth)
{
    for (unsigned i = 0; i < html__children(node); i++) {
        const GumboNode *child = html__child(node, i);
        if (child->type == GUMBO_NODE_ELEMENT) {
            GumboTag tag = child->v.element.tag;
            if (depth == 0 || tag == GUMBO_TAG_P || tag == GUMBO_TAG_PRE ||
                (tag >= GUMBO_TAG_H1 && tag <= GUMBO_TAG_H6) || has_prose(child, depth - 1)) {
                return true;
            }
        }
    }
    return false;
}

bool html__has_prose(const GumboNode *node)
{
    return has_prose(node, DOCUMENT_DEPTH_MAX);
}

static bool tag_leaves_out(const GumboNode *element)
{
    static const bool is_skipped[GUMBO_TAG_LAST] = {
        [GUMBO_TAG_SCRIPT] = 1,   [GUMBO_TAG_STYLE] = 1,    [GUMBO_TAG_TEMPLATE] = 1,
        [GUMBO_TAG_NOSCRIPT] = 1, [GUMBO_TAG_NOFRAMES] = 1, [GUMBO_TAG_NOEMBED] = 1,
        [GUMBO_TAG_HEAD] = 1,     [GUMBO_TAG_TITLE] = 1,    [GUMBO_TAG_NAV] = 1,
        [GUMBO_TAG_FOOTER] = 1,   [GUMBO_TAG_BUTTON] = 1,   [GUMBO_TAG_DATALIST] = 1,
        [GUMBO_TAG_IFRAME] = 1,   [GUMBO_TAG_OBJECT] = 1,   [GUMBO_TAG_VIDEO] = 1,
        [GUMBO_TAG_AUDIO] = 1,    [GUMBO_TAG_CANVAS] = 1,   [GUMBO_TAG_SVG] = 1,
    };
    /* Some servers wrap the whole page in a form. */
    return html__is(element, GUMBO_TAG_FORM)
               ? !html__has_prose(element) && !html__is_filled_in(element)
               : is_skipped[element->v.element.tag];
}

bool html__is_left_out(const GumboNode *element)
{
    const GumboVector *attributes = &element->v.element.attributes;
    GumboTag tag = element->v.element.tag;
    if (tag == GUMBO_TAG_HTML || tag == GUMBO_TAG_BODY || (element->parse_flags & HTML_IS_KEPT)) {
        return false; /* whatever hides them until a script has run */
    }
    if ((element->parse_flags & HTML_IS_UNSEEN) || tag_leaves_out(element)) {
        return true;
    }
    for (unsigned i = 0; i < attributes->length; i++) {
        if (attribute_leaves_out(attributes->data[i])) {
            return true;
        }
    }
    return false;
}

bool html__is_furniture(const GumboNode *element)
{
    const struct slice role = slice_from_str(html__attribute(element, "role"));
    return (tag_leaves_out(element) && !html__is(element, GUMBO_TAG_NOSCRIPT)) ||
           WORD_IS_AMONG(role, roles) || slice_is(role, "dialog");
}

/* A hidden formula is read, and what stands in for it is not. */
static bool has_unseen(const GumboNode *node, bool is_within)
{
    is_within |= (node->parse_flags & (HTML_IS_UNSEEN | HTML_IS_KEPT)) == HTML_IS_UNSEEN;
    if (node->type != GUMBO_NODE_ELEMENT) {
        return is_within && node->type == GUMBO_NODE_TEXT &&
               clean_says_something(slice_from_str(node->v.text.text));
    }
    for (unsigned i = 0; i < html__children(node); i++) {
        if (has_unseen(html__child(node, i), is_within)) {
            return !html__is(node, GUMBO_TAG_MATH) && !html__is_furniture(node);
        }
    }
    return false;
}

bool html__has_unseen(const GumboNode *node)
{
    return has_unseen(node, false);
}

bool html__is_main(const GumboNode *element)
{
    const GumboAttribute *role = gumbo_get_attribute(&element->v.element.attributes, "role");
    return element->v.element.tag == GUMBO_TAG_MAIN ||
           (role != NULL && strcasecmp(role->value, "main") == 0);
}
