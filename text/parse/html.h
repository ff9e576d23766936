/* HTML: a tree of elements to headings and blocks. Private to the room.
 *
 *   html.c          parses, and finds where the content is
 *   html_look.c     marks what its styles hide, strike or raise, with css.h
 *   html_flatten.c  bounds the depth of the tree
 *   html_fold.c     unfolds what a click would show
 *   html_walk.c     goes through the content and puts blocks together
 *   html_inline.c   links, pictures, raised and struck text, words in angle brackets
 *   html_form.c     ticks and values of forms
 *   html_formula.c  formulas
 *   html_table.c    tables: rows of cells, or a page's layout
 *   html_place.c    where in the source a node stands
 *   html_skip.c     what is left out */
#ifndef SHOAL_TEXT_PARSE_HTML_H
#define SHOAL_TEXT_PARSE_HTML_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "text/parse/block_writer.h"
#include "text/parse/parse_heap.h"

#include <gumbo.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>

/* Puts what the source says into the writer. is_whole: it is no page of the web, so nothing stands
 * beside its content. SHOAL_ENOMEM; SHOAL_ETOOBIG too large to parse. After success `why` may have
 * a warning. */
SHOAL_MUST_CHECK enum shoal_err html_put(struct slice source, bool is_whole, struct block_writer *o,
                                         struct errbuf *why);

#define HTML_HOSTS_MAX 64
#define HTML_STYLES_WARNING "its style sheets are too large, so hidden text may be read"

/* Bits of a node's parse_flags. */
#define HTML_IS_KEPT (1 << 12)      /* It is content, whatever hides it. */
#define HTML_IS_UNSEEN (1 << 13)    /* A viewer shows nothing of this element or text. */
#define HTML_SHOWS_TEXT (1 << 14)   /* only for html_look.c */
#define HTML_HAS_SCRIPT (1 << 15)   /* of the root */
#define HTML_LACKS_STYLES (1 << 16) /* of the root: not all rules were applied */
#define HTML_STYLE_SHIFT 17         /* The element's style (styled.h) stands above. */

/* --- within these files --------------------------------------------------------------------- */

/* The sites that a page links to, and how often; the first ones it names. */
struct html_hosts {
    struct {
        uint64_t hash; /* of its name */
        unsigned links;
    } list[HTML_HOSTS_MAX];
    size_t len;
};

struct html_walk {
    struct block_writer *writer;
    /* Emptied by setting len, so that a failure stays known. */
    struct buf raw;   /* text of the block under way, not yet clean */
    struct buf label; /* "Tip", "term": stands before the next block */
    struct buf line;  /* scratch: a clean block */
    unsigned breaks;  /* <br> since the last text */
    unsigned names;   /* > 0: the text becomes a name (heading, term, column): words alone */
    unsigned links;   /* that the text lies in */
    unsigned style;   /* of the text (styled.h); `raw` is resolved before it is cleaned */
    size_t blocks;    /* ended so far */
    struct html_hosts *hosts;
    const struct buf *stand_ins; /* of the raw HTML under way, in order; NULL: none */
    unsigned depth;              /* of the recursion */
    uint64_t cpu_end_ns;         /* for parsing raw HTML */
    struct slice host;           /* of the page's own address; empty: unknown */
    struct buf caption;          /* of the picture under way */
    unsigned flat;               /* > 0: blocks are words of one line (heading, cell) */
    unsigned cells;              /* > 0: line ends part the things in a cell */
    unsigned pre;                /* > 0: white space stands */
    bool is_placed;              /* the HTML's own lines are not those of the file */
    bool is_markdown;            /* each <br> ends a line of the source */
    bool has_unseen;             /* raw HTML had text that a viewer does not show */
    struct place place;          /* of the text under way */
    enum shoal_err failed;       /* of buffers that are gone */
};

static inline void html__keep_error(struct html_walk *w, const struct buf *b)
{
    w->failed = w->failed != SHOAL_OK ? w->failed : b->failed;
}

/* An element in the raw HTML of a Markdown file that stands for a node of the Markdown. */
struct html_stand_in {
    size_t offset; /* of its tag */
    void (*walk)(struct html_walk *w, void *node);
    void *node;
};

/* Prepares the buffers of a walk. Its end releases them, and returns its first error. */
void html__walk_begin(struct html_walk *w);
SHOAL_MUST_CHECK enum shoal_err html__walk_end(struct html_walk *w);
/* Parses HTML that begins with <body>, and goes on through it. */
void html__walk_raw(struct html_walk *w, struct slice source, const struct buf *stand_ins);
/* Cleans raw words into w->line, which has lines where breaks part them. */
void html__clean_words(struct html_walk *w, struct slice rest);
void html__break(struct html_walk *w);
/* The text is one clean line. */
void html__heading(struct html_walk *w, unsigned level, struct slice text);

/* Recursive: html__flatten() bounds the depth. */
void html__walk(struct html_walk *w, const GumboNode *node);
void html__walk_children(struct html_walk *w, const GumboNode *node);
/* Ends the block under way and hands it to the writer. */
void html__flush(struct html_walk *w);
/* Appends the children's text to *out as one clean line. Only between blocks. */
void html__flat(struct html_walk *w, const GumboNode *node, struct buf *out);

/* The same for a cell of a table, which may have several lines. */
void html__cell(struct html_walk *w, const GumboNode *cell, struct buf *out);

/* A link whose text is being walked. */
struct html_link {
    struct slice target;
    size_t begin, block; /* raw.len and `blocks` before it */
};

/* Elements within a line. */
struct html_link html__link_begin(struct html_walk *w, const char *target);
void html__link_end(struct html_walk *w, struct html_link link);
void html__image(struct html_walk *w, struct slice alt);
void html__figure(struct html_walk *w, const GumboNode *node);
void html__raised(struct html_walk *w, const GumboNode *node);
/* Returns the style that the element adds to the text in it (styled.h). */
unsigned html__style(const GumboNode *element);
/* Puts the tick or the value of an <input>, a <select> or a <textarea>. */
void html__field(struct html_walk *w, const GumboNode *node);
/* Writes a check box that is no field, and what it holds. False: the element is another. */
bool html__drawn_box(struct html_walk *w, const GumboNode *node);
/* Has somebody typed into a field within the node, or ticked one? */
bool html__is_filled_in(const GumboNode *node);
/* Is it no element of HTML but a word in angle brackets, as manuals have them for what the reader
 * is to fill in? */
bool html__is_placeholder(const struct html_walk *w, const GumboNode *node);
void html__placeholder(struct html_walk *w, const GumboNode *node);
/* Puts the formula that the element is, in whatever form, and returns true; false: it is none. */
bool html__formula(struct html_walk *w, const GumboNode *node);

void html__count_link(struct html_hosts *hosts, const char *target);
/* "example.org" of "https://www.example.org/a"; empty when there is none. */
struct slice html__host(struct slice address);

void html__table(struct html_walk *w, const GumboNode *table);

/* The text to come begins with this node. */
void html__place(struct html_walk *w, const GumboNode *node);

/* Sets the flags that the styles give. A text that is not `is_page` stands on an unknown
 * background. Within parse_heap__run(), before all that changes the tree. */
void html__mark_look(struct parse_heap *heap, GumboNode *root, bool is_page);

/* Takes what is nested deeper than DOCUMENT_DEPTH_MAX out of what it lies in, so that all that
 * comes later may recurse. Within parse_heap__run(). */
void html__flatten(struct parse_heap *heap, GumboNode *root);

/* Makes the panels of accordions and tabs visible, with their labels. Within parse_heap__run(),
 * after html__flatten(). */
void html__unfold(struct parse_heap *heap, GumboNode *root);

/* Are there paragraphs, headings or code in it? */
bool html__has_prose(const GumboNode *node);
/* True for navigation, controls, and what a reader does not see. */
bool html__is_left_out(const GumboNode *element);
/* Is text of the content left out because a viewer does not show it? */
bool html__has_unseen(const GumboNode *node);
/* Does it begin and end lines? */
bool html__is_block(const GumboNode *element);
/* True for what is no text, and for what the page itself declares to be no content. */
bool html__is_furniture(const GumboNode *element);
/* Empties the elements of a web page that stand beside its content. *content is where the page says
 * that is, and may become the page. `why` may get a warning. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err html__clear(GumboNode *page, bool has_main,
                                            const GumboNode **content, struct errbuf *why);
/* Is it the element that holds the page's own content? */
bool html__is_main(const GumboNode *element);

static inline bool html__is(const GumboNode *node, GumboTag tag)
{
    return node->type == GUMBO_NODE_ELEMENT && node->v.element.tag == tag;
}

/* Returns "" if the element has no such attribute. The parser has put all names in lower case. */
static inline const char *html__attribute(const GumboNode *element, const char *name)
{
    for (unsigned i = 0; i < element->v.element.attributes.length; i++) {
        const GumboAttribute *a = element->v.element.attributes.data[i];
        if (a->name[0] == name[0] && strcmp(a->name, name) == 0) {
            return a->value;
        }
    }
    return "";
}

static inline const GumboNode *html__child(const GumboNode *node, unsigned i)
{
    return node->v.element.children.data[i];
}

static inline unsigned html__children(const GumboNode *node)
{
    return node->type == GUMBO_NODE_ELEMENT ? node->v.element.children.length : 0;
}

#endif
