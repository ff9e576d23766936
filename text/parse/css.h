/* CSS: what style sheets say about whether text is shown, struck or raised. Private to the room,
 * except for css_reduce().
 *
 *   css.c           rules and declarations
 *   css_media.c     media queries
 *   css_selector.c  selectors
 *   css_cascade.c   the values that hold for an element
 *
 * The viewer is a desktop browser before its first script runs. What depends on anything else, such
 * as the pointer, or on syntax that is not known here, may or may not hold. Such a rule can show
 * text, but never hides any.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_PARSE_CSS_H
#define SHOAL_TEXT_PARSE_CSS_H

#include "base/buf.h"
#include "base/slice.h"
#include "text/parse/parse_heap.h"

#include <gumbo.h>
#include <stdint.h>

/* Appends the rules of a sheet that concern its text, as one line that is safe within <style>.
 * Errors stay in out->failed. */
void css_reduce(struct slice sheet, struct buf *out);

/* --- within the room -------------------------------------------------------------------------- */

/* In this order, the lesser of two is their conjunction. */
enum css_truth { CSS_NO, CSS_MAYBE, CSS_YES };

static inline enum css_truth css__and(enum css_truth a, enum css_truth b)
{
    return a < b ? a : b;
}

static inline enum css_truth css__or(enum css_truth a, enum css_truth b)
{
    return a > b ? a : b;
}

static inline enum css_truth css__not(enum css_truth a)
{
    return (enum css_truth)(CSS_YES - a);
}

static inline enum css_truth css__truth(bool holds)
{
    return holds ? CSS_YES : CSS_NO;
}

enum css_property {
    CSS_DECORATION,
    CSS_ALIGN,
    CSS_DISPLAY, /* From here on, a rule that may hold makes the value unknown. */
    CSS_VISIBILITY,
    CSS_OPACITY,
    CSS_FONT_SIZE,
    CSS_COLOUR,
    CSS_BACKGROUND,
    CSS_POSITION,
    CSS_LEFT,
    CSS_TOP,
    CSS_INDENT,
    CSS_CLIP,
    CSS_OVERFLOW,
    CSS_WIDTH,
    CSS_HEIGHT,
    CSS_MAX_WIDTH,
    CSS_MAX_HEIGHT,
    CSS_ROOM, /* From here on, several properties share one, and it only counts that one is set. */
    CSS_MOTION, /* animations and transitions */
    CSS_EFFECT, /* pictures, shadows and outlines, which show letters of any colour */
    CSS_PROPERTIES
};

struct css_declaration {
    enum css_property property;
    bool is_important;
    struct slice value;
};

/* Where a rule stands. */
struct css_context {
    enum css_truth holds;
    bool is_layered;
    unsigned depth;
};

/* `selectors` is empty for an @import, whose rules are not known. */
typedef void css_take_rule(void *arg, struct slice selectors, struct slice declarations,
                           struct css_context context);

/* Overwrites comments with blanks. All else here takes text without them. */
void css__blank_comments(char *text, size_t len);
/* Returns the offset of the first of `stops` outside strings and brackets, or the length. Stops
 * are white space, brackets and the signs ! + , / ; < > ~ */
size_t css__find(struct slice text, const char *stops);
/* Takes what stands before the next of `stops` off *rest, with that stop. It comes trimmed. */
struct slice css__take(struct slice *rest, const char *stops);
void css__read_rules(struct slice sheet, struct css_context context, css_take_rule *take,
                     void *arg);
/* Takes declarations off *rest up to the next one of a css_property. False: there is none. */
bool css__next_declaration(struct slice *rest, struct css_declaration *out);
/* Reads a number, or a length in pixels. A relative one counts from the usual size of a font. Any
 * other value gives NAN. */
double css__length(struct slice value);

enum css_truth css__media_holds(struct slice queries);

/* --- selectors -------------------------------------------------------------------------------- */

#define CSS_COMPOUNDS_MAX 16

struct css_compound {
    struct slice text;
    char combinator; /* to the one before: ' ', '>', '+' or '~' */
};

struct css_selector {
    struct css_compound *compounds;
    unsigned len;
    uint32_t specificity;
    uint32_t key;          /* an element that it matches has this one; 0: any may match */
    uint32_t ancestor_key; /* the same for one of that element's ancestors */
};

/* Returns the key of an id ('#'), a class ('.') or a tag ('<'). It is never 0. */
uint32_t css__key(char kind, struct slice name);
struct slice css__tag_name(const GumboNode *element);
/* Takes the next of the words that white space separates off *rest. It is empty at the end. */
struct slice css__take_word(struct slice *rest);
/* out->compounds has room for CSS_COMPOUNDS_MAX. False: it selects no element. */
bool css__read_selector(struct slice text, struct css_selector *out);
/* Counts its work in *steps_left, and gives CSS_MAYBE once these are used up. */
enum css_truth css__matches(const struct css_selector *selector, const GumboNode *element,
                            size_t *steps_left);

/* --- the cascade ------------------------------------------------------------------------------ */

#define CSS_FILTER_WORDS 16

/* A Bloom filter of the keys that an element and its ancestors have. */
struct css_keys {
    uint64_t words[CSS_FILTER_WORDS];
};

/* The rules of a page. It begins zeroed except for the heap, in which it lies. */
struct css_cascade {
    struct parse_heap *heap;
    struct css_rule **buckets; /* by key; NULL: it has no rule */
    uint32_t len;
    size_t steps_left; /* At 0, no rule holds for certain any more. */
    bool lacks_sheets; /* The page names some that are not in it. */
};

struct css_values {
    struct slice of[CSS_PROPERTIES]; /* empty: not declared; "?": not known */
    bool has_any;                    /* Else `of` is not set. */
};

/* Within parse_heap__run(). The sheet is changed, and must last. */
void css_cascade__add(struct css_cascade *cascade, char *sheet, enum css_truth holds);
/* `keys` has those of the ancestors, and gets those of the element. */
void css_cascade__find(struct css_cascade *cascade, const GumboNode *element, struct css_keys *keys,
                       struct css_values *out);

#endif
