/* Where a page does not say which part is its own content, this looks for it.
 *
 * Content is prose: blocks long enough to be sentences, and not made of links. First what is hidden
 * goes, then what stands beside the content by its class (shares, cookies), then all outside the
 * part that the page calls its content, unless replies are there. A step is not taken if it would
 * leave less than half of the prose, but what styles hide stays only if a script may show it. From
 * the body the search then goes down as long as one child has nearly all the prose. What it passes
 * by are headers and menus, and its lists of links go.
 *
 * A page with little prose, an index or a form, is left as it is. */
#include "text/parse/html.h"

#include "base/scan.h"
#include "text/clean.h"

#include <assert.h>
#include <string.h>

#define BLOCK_MIN 80        /* bytes of a block that may be sentences */
#define PROSE_MIN 300       /* of a page whose content is looked for */
#define MENU_MIN 3          /* links of a paragraph that is a menu */
#define LOST_PERCENT_MAX 25 /* of the prose may be left out without a warning */
#define LOST_WHY "it is hidden or beside the content: print the page to PDF to keep what it shows"
#define MOST(prose) ((prose) / 10 * 7)

/* An element that is shown, before those in it. */
struct content_node {
    GumboNode *node;
    size_t parent; /* index; SIZE_MAX: none */
    size_t end;    /* index behind the last one in it */
    size_t text;   /* bytes without blanks */
    size_t links;  /* of these, in links */
    size_t prose;
    unsigned anchors;          /* links in it */
    bool is_hidden, is_beside; /* the latter by its class */
};

struct finder {
    struct buf parts; /* array of struct content_node */
    unsigned links;
};

/* Words of classes, cut at hyphens, underscores and capitals. The first kind stands beside the
 * content only if it is made of links: a sidebar may hold facts, and a menu the dishes. */
static const char *const places[] = { "banner",  "footer", "masthead", "menu",
                                      "sidebar", "teaser", "toolbar",  "widget" };
static const char *const beside[] = {
    "ad",       "ads",        "advert",      "advertisement", "breadcrumb", "breadcrumbs",
    "consent",  "cookie",     "cookies",     "gdpr",          "modal",      "nav",
    "navbar",   "navigation", "newsletter",  "outbrain",      "pager",      "pagination",
    "popup",    "promo",      "recommended", "related",       "share",      "sharing",
    "signup",   "social",     "sponsor",     "sponsored",     "subscribe",  "taboola",
    "trending",
};

struct class_words {
    size_t all;
    size_t places;
    size_t beside;
};

static struct class_words count_words(const char *name)
{
    struct class_words words = { .all = 0 };
    for (const char *p = name; *p != '\0';) {
        size_t len = 0;
        while ((p[len] | 0x20) >= 'a' && (p[len] | 0x20) <= 'z' &&
               (len == 0 || p[len] >= 'a' || p[len - 1] < 'a')) {
            len++;
        }
        words.all += len > 0;
        words.places += WORD_IS_AMONG(slice_make(p, len), places);
        words.beside += WORD_IS_AMONG(slice_make(p, len), beside);
        p += len > 0 ? len : 1;
    }
    return words;
}

static bool is_one_of(const GumboNode *element, const char *tags)
{
    return line_is_one_of(slice_from_str(gumbo_normalized_tagname(element->v.element.tag)), tags);
}

/* An id of many words, or of a section, is that of its heading. */
static bool is_beside(const struct content_node *part)
{
    const char *class = html__attribute(part->node, "class");
    if (!is_one_of(part->node, "div section aside header ul ol dl table td p form")) {
        return false;
    }
    bool is_section = html__is(part->node, GUMBO_TAG_SECTION) || strstr(class, "sect") != NULL;
    struct class_words of_class = count_words(class);
    struct class_words of_id = count_words(html__attribute(part->node, "id"));
    if (is_section || of_id.all > 2) {
        of_id = (struct class_words){ .all = 0 };
    }
    return of_class.beside + of_id.beside > 0 ||
           (of_class.places + of_id.places > 0 && part->links * 3 >= part->text);
}

static size_t count_text(const char *text)
{
    size_t len = 0;
    for (; *text != '\0'; text++) {
        len += (unsigned char)*text > ' ';
    }
    return len;
}

/* Adds the element and what lies in it. *own: text of the block around it, not in links. */
static size_t look_at(struct finder *f, GumboNode *node, size_t parent, size_t *own)
{
    size_t at = f->parts.len / sizeof(struct content_node);
    bool is_link = html__is(node, GUMBO_TAG_A) && html__attribute(node, "href")[0] != '\0';
    struct content_node part = { .node = node, .parent = parent, .anchors = is_link };
    bool is_block = html__is_block(node);
    size_t block = 0;
    buf_append(&f->parts, &part, sizeof(part));
    f->links += is_link;
    for (unsigned i = 0; i < html__children(node) && f->parts.failed == SHOAL_OK; i++) {
        GumboNode *child = node->v.element.children.data[i];
        if (child->type == GUMBO_NODE_ELEMENT &&
            (!html__is_left_out(child) || !html__is_furniture(child))) {
            size_t inner = look_at(f, child, at, is_block ? &block : own);
            if (f->parts.failed != SHOAL_OK) {
                break; /* there is no such part */
            }
            const struct content_node *of_child = &(
                (const struct content_node *)(const void *)f->parts.data)[inner];
            part.text += of_child->text;
            part.links += of_child->links;
            part.prose += of_child->prose;
            part.anchors += of_child->anchors;
        } else if (child->type == GUMBO_NODE_TEXT) {
            size_t len = count_text(child->v.text.text);
            part.text += len;
            part.links += f->links > 0 ? len : 0;
            *(is_block ? &block : own) += f->links > 0 ? 0 : len;
        }
    }
    f->links -= is_link;
    part.prose += block >= BLOCK_MIN ? block : 0;
    part.end = f->parts.len / sizeof(part);
    part.is_beside = !(node->parse_flags & HTML_IS_KEPT) && is_beside(&part);
    part.is_hidden = html__is_left_out(node);
    if (f->parts.failed == SHOAL_OK) {
        ((struct content_node *)(void *)f->parts.data)[at] = part;
    }
    return at;
}

/* --- choices -------------------------------------------------------------------------------- */

static void drop(struct content_node *parts, size_t at)
{
    const struct content_node gone = parts[at];
    parts[at].node->v.element.children.length *= gone.is_hidden; /* That may hold a formula. */
    for (size_t i = at; i != SIZE_MAX; i = parts[i].parent) {
        assert(parts[i].text >= gone.text && parts[i].prose >= gone.prose);
        parts[i].text -= gone.text;
        parts[i].links -= gone.links;
        parts[i].prose -= gone.prose;
    }
}

/* Drops what is hidden, or else what stands beside the content, if `least` of the prose is left. */
static void drop_marked(struct content_node *parts, bool hidden, size_t least)
{
    size_t left = parts[0].prose;
    for (size_t i = 0; i < parts[0].end;) {
        const bool is_marked = parts[i].is_hidden || (!hidden && parts[i].is_beside);
        left -= is_marked ? parts[i].prose : 0;
        i = is_marked ? parts[i].end : i + 1;
    }
    for (size_t i = 0; i < parts[0].end; i = parts[i].text == 0 ? parts[i].end : i + 1) {
        const bool is_marked = hidden ? parts[i].is_hidden : parts[i].is_beside;
        const bool is_never_shown = (parts[i].node->parse_flags & HTML_IS_UNSEEN) &&
                                    !(parts[0].node->parse_flags & HTML_HAS_SCRIPT);
        if (is_marked && (left >= least || (hidden && (parts[i].prose == 0 || is_never_shown)))) {
            drop(parts, i);
        } else if (is_marked && hidden) {
            parts[i].node->parse_flags |= HTML_IS_KEPT;
            parts[i].is_hidden = false;
        }
    }
}

static size_t count_content(const struct content_node *parts, const GumboNode *content)
{
    for (size_t i = 0; i < parts[0].end; i = parts[i].prose == 0 ? parts[i].end : i + 1) {
        if (parts[i].node == content) {
            return parts[i].prose;
        }
    }
    return 0;
}

/* Tells whether comments outside the content have prose, or a paragraph however short. A count of
 * comments has neither, and a form only asks for one. */
static bool has_replies(const struct content_node *parts, const GumboNode *content)
{
    for (size_t i = 0, end = 0; i < parts[0].end;) {
        const struct content_node *part = &parts[i];
        const bool is_around = (part->node->parse_flags & HTML_IS_KEPT) != 0;
        const bool is_passed = part->node == content || part->is_hidden ||
                               part->text == part->links ||
                               (!is_around && html__is(part->node, GUMBO_TAG_FORM));
        if (i >= end && !is_around &&
            strcasestr(html__attribute(part->node, "class"), "comment") != NULL) {
            end = part->end;
        }
        const bool is_text = part->prose > 0 || html__is(part->node, GUMBO_TAG_P);
        if (!is_passed && i < end && is_text) {
            return true;
        }
        i = is_passed ? part->end : i + 1;
    }
    return false;
}

/* Empties the element if most of its text are links, or else what is so in it; not where there is
 * prose, nor a paragraph that only says where something is. */
static void drop_links(struct content_node *parts, size_t at)
{
    bool is_paragraph = html__is(parts[at].node, GUMBO_TAG_P) && parts[at].anchors < MENU_MIN;
    if (parts[at].prose > 0 || parts[at].text == 0 || is_paragraph) {
        return;
    }
    if (parts[at].links * 2 >= parts[at].text) {
        drop(parts, at);
        return;
    }
    for (size_t child = at + 1; child < parts[at].end; child = parts[child].end) {
        drop_links(parts, child);
    }
}

/* Goes down to where the prose is, and clears what lies beside the way. Where the prose stands in
 * the page itself, and not in one of its parts, all of it is content. */
static void clear_way(struct content_node *parts)
{
    size_t total = parts[0].prose;
    for (size_t at = 0; at != SIZE_MAX;) {
        size_t next = SIZE_MAX;
        for (size_t child = at + 1; child < parts[at].end; child = parts[child].end) {
            bool has_most = parts[child].prose >= MOST(total) &&
                            !is_one_of(parts[child].node, "p ul ol dl li dd pre blockquote");
            next = has_most ? child : next;
        }
        for (size_t child = at + 1; next != SIZE_MAX && child < parts[at].end;
             child = parts[child].end) {
            if (child != next) {
                drop_links(parts, child);
            }
        }
        at = next;
    }
}

enum shoal_err html__clear(GumboNode *page, bool has_main, const GumboNode **content,
                           struct errbuf *why)
{
    struct finder f = { .links = 0 };
    buf_init(&f.parts, SIZE_MAX / 2);
    for (GumboNode *up = (*content)->parent; up != NULL; up = up->parent) {
        up->parse_flags |= HTML_IS_KEPT;
    }
    look_at(&f, page, SIZE_MAX, &(size_t){ 0 });
    struct content_node *parts = (void *)f.parts.data;
    if (f.parts.failed == SHOAL_OK && parts[0].prose >= PROSE_MIN) {
        const size_t all = parts[0].prose;
        drop_marked(parts, true, all / 2);
        drop_marked(parts, false, all / 2 > PROSE_MIN ? all / 2 : PROSE_MIN);
        const bool is_elsewhere = count_content(parts, *content) < all / 2 ||
                                  has_replies(parts, *content);
        *content = is_elsewhere ? page : *content;
        const size_t lost = 100 * (all - count_content(parts, *content)) / all;
        if (lost > LOST_PERCENT_MAX) {
            (void)err_set(why, SHOAL_OK, "%zu %% of its prose is left out, as " LOST_WHY, lost);
        }
        if (!has_main && !is_elsewhere) {
            clear_way(parts);
        }
    } else if (f.parts.failed == SHOAL_OK && has_replies(parts, *content)) {
        *content = page;
    }
    enum shoal_err rc = f.parts.failed;
    buf_release(&f.parts);
    return rc;
}
