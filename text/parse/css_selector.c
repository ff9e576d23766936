/* Selectors. A selector is cut into its compounds once, and these are matched from their text. */
#include "base/scan.h"
#include "text/parse/css.h"
#include "text/parse/html.h"

#define NAME_BYTES_MAX 200
#define NESTING_MAX 4 /* of :not() and :is() */
#define ID_WEIGHT (1u << 16)
#define CLASS_WEIGHT (1u << 8)
#define COMBINATORS " \t\r\n\f>+~"

/* "p", "#id", ".class", "[attribute]" or ":pseudo(argument)" */
struct simple_selector {
    char kind; /* its first character; '<' for a tag; '?' for what is not known */
    struct slice name;
    struct slice argument;
    char room[NAME_BYTES_MAX]; /* for the name without escapes */
};

/* --- names ------------------------------------------------------------------------------------ */

/* FNV-1a. It ignores case, as tags do. */
uint32_t css__key(char kind, struct slice name)
{
    uint32_t key = 2166136261u ^ (unsigned char)kind;
    for (size_t i = 0; i < name.len; i++) {
        key = (key * 16777619u) ^ ((unsigned char)name.data[i] | 0x20u);
    }
    return (key * 16777619u) >> 1 | 1u << 31;
}

struct slice css__tag_name(const GumboNode *element)
{
    GumboStringPiece tag = element->v.element.original_tag;
    if (element->v.element.tag != GUMBO_TAG_UNKNOWN || tag.length < 2) {
        return slice_from_str(gumbo_normalized_tagname(element->v.element.tag));
    }
    gumbo_tag_from_original_text(&tag);
    return slice_make(tag.data, tag.length);
}

struct slice css__take_word(struct slice *rest)
{
    size_t begin = 0;
    while (begin < rest->len && char_is_space(rest->data[begin])) {
        begin++;
    }
    size_t end = begin;
    while (end < rest->len && !char_is_space(rest->data[end])) {
        end++;
    }
    const struct slice word = slice_make(rest->data + begin, end - begin);
    *rest = line_from(*rest, end);
    return word;
}

static bool is_in_name(char c)
{
    return ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || char_is_digit(c) || c == '-' || c == '_' ||
           c == '\\' || (c & 0x80) != 0;
}

static void take_name(struct slice *rest, struct simple_selector *out)
{
    size_t len = 0;
    size_t at = 0;
    for (; at < rest->len && is_in_name(rest->data[at]) && len < NAME_BYTES_MAX; at++) {
        if (rest->data[at] == '\\' && at + 1 < rest->len && hex_value(rest->data[++at]) >= 0) {
            out->kind = '?'; /* a character by its number */
        }
        out->room[len++] = rest->data[at];
    }
    out->name = slice_make(out->room, len);
    *rest = line_from(*rest, at);
}

/* *rest is not empty, and gets shorter. */
static void take_simple(struct slice *rest, struct simple_selector *out)
{
    const char first = rest->data[0];
    out->kind = is_in_name(first) ? '<' : first != '\0' && strchr("#.[:*", first) ? first : '?';
    out->name = out->argument = SLICE_LIT("");
    *rest = line_from(*rest, out->kind != '<');
    if (first == '[') {
        out->argument = css__take(rest, "]");
        return;
    }
    take_name(rest, out);
    if (slice_begins(*rest, "(")) {
        *rest = line_from(*rest, 1);
        out->argument = css__take(rest, ")");
    }
}

/* --- reading ---------------------------------------------------------------------------------- */

static bool has_selectors(const struct simple_selector *s)
{
    return s->kind == ':' && line_is_one_of(s->name, "not is where");
}

static bool is_pseudo_element(const struct simple_selector *s)
{
    return s->kind == ':' &&
           (s->name.len == 0 || line_is_one_of(s->name, "before after first-line first-letter"));
}

/* Returns the specificity of the weightiest selector in the list. */
static uint32_t weigh(struct slice list, unsigned depth)
{
    uint32_t most = 0;
    while (list.len > 0 && depth < NESTING_MAX) {
        uint32_t sum = 0;
        for (struct slice text = css__take(&list, ","); text.len > 0;) {
            struct simple_selector s;
            if (strchr(COMBINATORS, text.data[0]) != NULL) {
                text = line_from(text, 1);
                continue;
            }
            take_simple(&text, &s);
            if (has_selectors(&s)) {
                sum += line_is(s.name, "where") ? 0 : weigh(s.argument, depth + 1);
            } else if (s.kind != '*') {
                sum += s.kind == '#' ? ID_WEIGHT : s.kind == '<' ? 1 : CLASS_WEIGHT;
            }
        }
        most = sum > most ? sum : most;
    }
    return most;
}

/* Finds the key that fewest elements have. False: the compound selects no element. */
static bool find_key(struct slice compound, uint32_t *key)
{
    *key = 0;
    while (compound.len > 0) {
        struct simple_selector s;
        take_simple(&compound, &s);
        if (is_pseudo_element(&s)) {
            return false;
        }
        if (s.kind == '#' || s.kind == '.' || s.kind == '<') {
            *key = css__key(s.kind, s.name);
        }
    }
    return true;
}

bool css__read_selector(struct slice text, struct css_selector *out)
{
    *out = (struct css_selector){ .compounds = out->compounds, .specificity = weigh(text, 0) };
    for (char combinator = ' '; text.len > 0;) {
        const size_t len = css__find(text, COMBINATORS);
        if (len == 0) {
            combinator = char_is_space(text.data[0]) ? combinator : text.data[0];
            text = line_from(text, 1);
            continue;
        }
        if (out->ancestor_key == 0 && (combinator == ' ' || combinator == '>')) {
            out->ancestor_key = out->key;
        }
        if (out->len == CSS_COMPOUNDS_MAX || !find_key(slice_make(text.data, len), &out->key)) {
            return false;
        }
        out->compounds[out->len++] = (struct css_compound){ slice_make(text.data, len),
                                                            combinator };
        combinator = ' ';
        text = line_from(text, len);
    }
    return out->len > 0;
}

/* --- matching --------------------------------------------------------------------------------- */

struct selector_walk {
    size_t *steps_left;
    unsigned depth;
};

static bool take_steps(struct selector_walk m, size_t steps)
{
    *m.steps_left -= steps < *m.steps_left ? steps : *m.steps_left;
    return *m.steps_left > 0;
}

/* Returns the element before (-1) or behind (1) this one in its parent, or NULL. */
static const GumboNode *sibling(struct selector_walk m, const GumboNode *element, int direction)
{
    const GumboNode *parent = element->parent;
    for (unsigned i = (unsigned)element->index_within_parent + (unsigned)direction;
         i < html__children(parent) && take_steps(m, 1); i += (unsigned)direction) {
        if (html__child(parent, i)->type == GUMBO_NODE_ELEMENT) {
            return html__child(parent, i);
        }
    }
    return NULL;
}

static const char *read_attribute(struct selector_walk m, const GumboNode *element,
                                  const char *name)
{
    const GumboVector *all = &element->v.element.attributes;
    const GumboAttribute *a = gumbo_get_attribute(all, name);
    (void)take_steps(m, all->length + (a == NULL ? 0 : strlen(a->value)));
    return a == NULL ? NULL : a->value;
}

static bool has_word(const char *words, struct slice word)
{
    for (struct slice rest = slice_from_str(words); rest.len > 0;) {
        if (slice_equal(css__take_word(&rest), word)) {
            return true;
        }
    }
    return false;
}

/* "open", "lang|=en", "href^='#'" */
static enum css_truth attribute_matches(struct selector_walk m, struct slice text,
                                        const GumboNode *e)
{
    struct simple_selector s = { .kind = '[' };
    take_name(&text, &s);
    if (s.kind == '?' || s.name.len == NAME_BYTES_MAX) {
        return CSS_MAYBE;
    }
    s.room[s.name.len] = '\0';
    const char *found = read_attribute(m, e, s.room);
    text = line_trim(text);
    if (found == NULL || text.len == 0) {
        return css__truth(found != NULL);
    }
    const char test = text.data[0];
    struct slice flags = line_trim(line_from(text, test == '=' ? 1 : 2));
    const struct slice wanted = line_strip(css__take(&flags, " "), "\"'");
    const struct slice value = slice_from_str(found);
    const bool fits = wanted.len > 0 && wanted.len <= value.len;
    const bool begins = fits && memcmp(value.data, wanted.data, wanted.len) == 0;
    switch (flags.len > 0 ? '?' : test) {
    case '=': return css__truth(slice_equal(value, wanted));
    case '~': return css__truth(fits && has_word(found, wanted));
    case '^': return css__truth(begins);
    case '|': return css__truth(begins && (found[wanted.len] == '\0' || found[wanted.len] == '-'));
    case '*': return css__truth(fits && memmem(found, value.len, wanted.data, wanted.len) != NULL);
    case '$':
        return css__truth(fits && slice_equal(line_from(value, value.len - wanted.len), wanted));
    default: return CSS_MAYBE;
    }
}

/* Counts only as far as one number asks: ":nth-child(3)". */
static enum css_truth place_matches(struct selector_walk m, const GumboNode *e, int direction,
                                    double place)
{
    if (!(place >= 1)) {
        return CSS_MAYBE;
    }
    unsigned found = 1;
    while (found <= place && (e = sibling(m, e, direction)) != NULL) {
        found++;
    }
    return css__truth(found == place);
}

static enum css_truth chain_matches(struct selector_walk m, const struct css_compound *compounds,
                                    unsigned len, const GumboNode *element);

static enum css_truth any_matches(struct selector_walk m, struct slice list,
                                  const GumboNode *element)
{
    enum css_truth truth = ++m.depth == NESTING_MAX ? CSS_MAYBE : CSS_NO;
    while (list.len > 0 && m.depth < NESTING_MAX) {
        struct css_compound compounds[CSS_COMPOUNDS_MAX];
        struct css_selector s = { .compounds = compounds };
        if (css__read_selector(css__take(&list, ","), &s)) {
            truth = css__or(truth, chain_matches(m, compounds, s.len, element));
        }
    }
    return truth;
}

static enum css_truth pseudo_matches(struct selector_walk m, const struct simple_selector *s,
                                     const GumboNode *e)
{
    if (has_selectors(s)) {
        const enum css_truth truth = any_matches(m, s->argument, e);
        return line_is(s->name, "not") ? css__not(truth) : truth;
    }
    if (line_is(s->name, "first-child") || line_is(s->name, "last-child")) {
        return place_matches(m, e, line_is(s->name, "first-child") ? -1 : 1, 1);
    }
    if (line_is(s->name, "nth-child") || line_is(s->name, "nth-last-child")) {
        return place_matches(m, e, line_is(s->name, "nth-child") ? -1 : 1,
                             css__length(s->argument));
    }
    return line_is(s->name, "root") ? css__truth(html__is(e, GUMBO_TAG_HTML)) : CSS_MAYBE;
}

static enum css_truth simple_matches(struct selector_walk m, const struct simple_selector *s,
                                     const GumboNode *e)
{
    switch (s->kind) {
    case '*': return CSS_YES;
    case '#': return css__truth(has_word(read_attribute(m, e, "id"), s->name));
    case '.': return css__truth(has_word(read_attribute(m, e, "class"), s->name));
    case '[': return attribute_matches(m, s->argument, e);
    case ':': return pseudo_matches(m, s, e);
    case '<': {
        const struct slice tag = css__tag_name(e);
        return css__truth(tag.len == s->name.len &&
                          strncasecmp(tag.data, s->name.data, tag.len) == 0);
    }
    default: return CSS_MAYBE;
    }
}

static enum css_truth chain_matches(struct selector_walk m, const struct css_compound *compounds,
                                    unsigned len, const GumboNode *element)
{
    const struct css_compound *last = &compounds[len - 1];
    enum css_truth own = CSS_YES;
    if (!take_steps(m, last->text.len)) {
        return CSS_MAYBE;
    }
    for (struct slice rest = last->text; rest.len > 0 && own != CSS_NO;) {
        struct simple_selector s;
        take_simple(&rest, &s);
        own = css__and(own, simple_matches(m, &s, element));
    }
    const bool goes_up = last->combinator == ' ' || last->combinator == '>';
    const bool goes_far = last->combinator == ' ' || last->combinator == '~';
    enum css_truth others = css__truth(len == 1);
    while (others<own && * m.steps_left> 0) {
        element = goes_up ? element->parent : sibling(m, element, -1);
        if (element == NULL || element->type != GUMBO_NODE_ELEMENT) {
            break;
        }
        others = css__or(others, chain_matches(m, compounds, len - 1, element));
        if (!goes_far) {
            break;
        }
    }
    return css__and(own, others);
}

enum css_truth css__matches(const struct css_selector *selector, const GumboNode *element,
                            size_t *steps_left)
{
    const enum css_truth truth = chain_matches((struct selector_walk){ .steps_left = steps_left },
                                               selector->compounds, selector->len, element);
    return *steps_left == 0 ? CSS_MAYBE : truth;
}
