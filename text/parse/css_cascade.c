/* The cascade. As in browsers, rules are filed under one key of the element that they select, and
 * a filter of the ancestors' keys rejects most of those before they are matched. */
#include "base/scan.h"
#include "text/parse/css.h"
#include "text/parse/html.h"

#define BUCKETS 1024
#define STEPS_MAX 100'000'000 /* bytes compared and rules passed: about a second */
#define DECLARATIONS_MAX 64   /* of one rule; browsers' own sheets have a dozen */

/* A rank is these bits, then the specificity, and the rule's number in the low half. */
#define RANK_IMPORTANT (1ull << 63)
#define RANK_INLINE (1ull << 62)
#define RANK_UNLAYERED (1ull << 61)
#define SPECIFICITY_MAX ((1u << 28) - 1)

struct css_rule {
    struct css_rule *next; /* in its bucket */
    struct css_selector selector;
    const struct css_declaration *declarations;
    size_t len;
    uint64_t rank;
    enum css_truth holds;
};

/* The best declarations so far: of the rules that hold, and of those that may. */
struct contest {
    struct css_values *sure;
    uint64_t ranks[CSS_PROPERTIES];
    uint64_t doubtful_ranks[CSS_PROPERTIES];
};

/* --- filing rules ----------------------------------------------------------------------------- */

static void *copy_of(struct parse_heap *heap, const void *bytes, size_t len)
{
    return memcpy(parse_heap__alloc(heap, len), bytes, len);
}

static void add_rule(void *arg, struct slice selectors, struct slice text,
                     struct css_context context)
{
    struct css_cascade *c = arg;
    struct css_declaration list[DECLARATIONS_MAX];
    struct css_rule rule = { .holds = context.holds };
    c->lacks_sheets |= selectors.len == 0;
    while (rule.len < DECLARATIONS_MAX && css__next_declaration(&text, &list[rule.len])) {
        rule.len++;
    }
    if (rule.len == 0) {
        return;
    }
    if (c->buckets == NULL) {
        c->buckets = parse_heap__alloc(c->heap, BUCKETS * sizeof(struct css_rule *));
        c->steps_left = STEPS_MAX;
    }
    rule.declarations = copy_of(c->heap, list, rule.len * sizeof(*list));
    while (selectors.len > 0) {
        struct css_compound compounds[CSS_COMPOUNDS_MAX];
        struct css_selector *s = &rule.selector;
        s->compounds = compounds;
        if (css__read_selector(css__take(&selectors, ","), s)) {
            s->compounds = copy_of(c->heap, compounds, s->len * sizeof(*compounds));
            rule.rank = (context.is_layered ? 0 : RANK_UNLAYERED) |
                        (uint64_t)(s->specificity & SPECIFICITY_MAX) << 32 | (++c->len + 1);
            rule.next = c->buckets[s->key % BUCKETS];
            c->buckets[s->key % BUCKETS] = copy_of(c->heap, &rule, sizeof(rule));
        }
    }
}

void css_cascade__add(struct css_cascade *c, char *sheet, enum css_truth holds)
{
    const struct slice text = slice_from_str(sheet);
    css__blank_comments(sheet, text.len);
    css__read_rules(text, (struct css_context){ .holds = holds }, add_rule, c);
}

/* --- the values of an element ----------------------------------------------------------------- */

static void enter(struct contest *c, struct css_declaration d, uint64_t rank, enum css_truth holds)
{
    rank |= d.is_important ? RANK_IMPORTANT : 0;
    if (!c->sure->has_any) { /* Most elements have no declaration, and are spared this. */
        *c = (struct contest){ .sure = c->sure };
        *c->sure = (struct css_values){ .has_any = true };
    }
    if (holds == CSS_YES && rank >= c->ranks[d.property]) {
        c->ranks[d.property] = rank;
        c->sure->of[d.property] = d.value;
    }
    /* A rule that may hide an element raises no doubt that another one does. */
    const bool may_show = d.property > CSS_DISPLAY ||
                          (d.property == CSS_DISPLAY && !line_is(d.value, "none"));
    if (holds == CSS_MAYBE && may_show && rank > c->doubtful_ranks[d.property]) {
        c->doubtful_ranks[d.property] = rank;
    }
}

static uint64_t *word_of(struct css_keys *keys, uint32_t key)
{
    return &keys->words[key / 64 % CSS_FILTER_WORDS];
}

static void enter_rules(struct css_cascade *cascade, struct contest *c, const GumboNode *element,
                        struct css_keys *keys, uint32_t key)
{
    *word_of(keys, key) |= 1ull << key % 64;
    for (const struct css_rule *r = cascade->buckets[key % BUCKETS];
         r != NULL && cascade->steps_left > 0; r = r->next) {
        const uint32_t above = r->selector.ancestor_key;
        cascade->steps_left--;
        if (r->selector.key != key || (above != 0 && !(*word_of(keys, above) >> above % 64 & 1))) {
            continue;
        }
        const enum css_truth holds = css__and(
            r->holds, css__matches(&r->selector, element, &cascade->steps_left));
        for (size_t i = 0; i < r->len && holds != CSS_NO; i++) {
            enter(c, r->declarations[i], r->rank, holds);
        }
    }
}

/* Attributes of old HTML and of SVG stand for declarations below all rules. */
static void enter_attribute(struct contest *c, const GumboNode *element, const GumboAttribute *a)
{
    static const struct {
        const char *name;
        enum css_property property;
    } hints[] = { { "bgcolor", CSS_BACKGROUND },    { "background", CSS_EFFECT },
                  { "color", CSS_COLOUR },          { "display", CSS_DISPLAY },
                  { "visibility", CSS_VISIBILITY }, { "opacity", CSS_OPACITY },
                  { "font-size", CSS_FONT_SIZE },   { "text-decoration", CSS_DECORATION } };
    struct css_declaration d = { .property = CSS_DISPLAY, .value = SLICE_LIT("none") };
    if (strcmp(a->name, "style") == 0) {
        struct slice rest = slice_from_str(a->value);
        css__blank_comments((char *)a->value, rest.len);
        while (css__next_declaration(&rest, &d)) {
            enter(c, d, RANK_INLINE, CSS_YES);
        }
    } else if (strcmp(a->name, "hidden") == 0) {
        enter(c, d, 1, CSS_YES);
    }
    for (size_t i = 0; i < sizeof(hints) / sizeof(hints[0]); i++) {
        if (a->name[0] != hints[i].name[0] || strcmp(a->name, hints[i].name) != 0) {
            continue;
        }
        d = (struct css_declaration){ .property = hints[i].property,
                                      .value = line_trim(slice_from_str(a->value)) };
        if (a->name[0] == 'b' ||
            html__is(element, d.property == CSS_COLOUR ? GUMBO_TAG_FONT : GUMBO_TAG_UNKNOWN)) {
            enter(c, d, 1, CSS_YES);
        }
    }
}

void css_cascade__find(struct css_cascade *cascade, const GumboNode *element, struct css_keys *keys,
                       struct css_values *out)
{
    const GumboVector *attributes = &element->v.element.attributes;
    out->has_any = false;
    if (attributes->length == 0 && cascade->buckets == NULL) {
        return;
    }
    struct contest c;
    c.sure = out;
    for (unsigned i = 0; i < attributes->length; i++) {
        const GumboAttribute *a = attributes->data[i];
        const bool is_id = strcmp(a->name, "id") == 0;
        if (!is_id && strcmp(a->name, "class") != 0) {
            enter_attribute(&c, element, a);
        } else if (cascade->buckets != NULL) {
            for (struct slice rest = slice_from_str(a->value); rest.len > 0;) {
                enter_rules(cascade, &c, element, keys,
                            css__key(is_id ? '#' : '.', css__take_word(&rest)));
            }
        }
    }
    if (cascade->buckets == NULL) {
        return;
    }
    enter_rules(cascade, &c, element, keys, css__key('<', css__tag_name(element)));
    enter_rules(cascade, &c, element, keys, 0);
    for (size_t i = 0; i < CSS_PROPERTIES && out->has_any; i++) {
        if (c.doubtful_ranks[i] > c.ranks[i]) {
            out->of[i] = SLICE_LIT("?");
        }
    }
}
