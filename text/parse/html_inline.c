/* What a page shows without saying it in words: where a link leads, what a picture shows, that a
 * number stands raised or a word is struck out.
 *
 * The target of a link is kept behind its text when the text does not say it: an address elsewhere,
 * a file, or any when the text is only "here". Links within a site lead to other pages of it, which
 * are of no use in the text, and a site has them in every sentence.
 *
 * An alternative text stands in place of the picture. It is kept unless it only names the kind of
 * picture, or the file. */
#include "text/parse/html.h"

#include "base/hash.h"
#include "base/scan.h"
#include "text/clean.h"
#include "text/shown_text.h"
#include "text/styled.h"

#include <string.h>
#include <strings.h>

#define TARGET_BYTES_MAX 300 /* nobody reads a longer one */
#define USUAL_MIN 20         /* links to one site */
#define MARK_BYTES_MAX 6     /* of a footnote's mark, "[12]" */
#define LINKED_WORDS_MIN                                                    \
    4 /* of a picture's text within a link; those of buttons and badges are \
         shorter */

static struct slice text_since(const struct html_walk *w, size_t begin)
{
    return begin < w->raw.len ? slice_make(w->raw.data + begin, w->raw.len - begin)
                              : slice_make(NULL, 0);
}

static struct slice trimmed(struct slice s)
{
    return line_strip(s, " \t\r\n\f.,;:!()[]\"'");
}

/* --- links ---------------------------------------------------------------------------------- */

/* Is the text of the link one that stands for its target alone? */
static bool points_only(struct slice text)
{
    static const char *const words[] = {
        "here",
        "click here",
        "this",
        "this link",
        "this page",
        "link",
        "download",
        "hier",
        "ici",
        "aqu\xC3\xAD",
        "aqui",
        "qui",
        "tutaj",
        "zde",
        "h\xC3\xA4r",
        "her",
        "\xD0\xB7\xD0\xB4\xD0\xB5\xD1\x81\xD1\x8C" /* Russian */,
        "\xE3\x81\x93\xE3\x81\xA1\xE3\x82\x89" /* Japanese */,
        "\xE8\xBF\x99\xE9\x87\x8C" /* Chinese */,
        "\xE6\xAD\xA4\xE5\xA4\x84",
    };
    return WORD_IS_AMONG(text, words);
}

/* The address without what nobody says of it: "https://www.", the last slash, a mail's subject. */
static struct slice spoken(struct slice target)
{
    const char *query = memchr(target.data, '?', target.len);
    if (query != NULL && target.len > 7 && strncasecmp(target.data, "mailto:", 7) == 0) {
        target.len = (size_t)(query - target.data);
    }
    static const char *const prefixes[] = { "https://", "http://", "mailto:", "tel:", "www." };
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++) {
        size_t len = strlen(prefixes[i]);
        if (target.len > len && strncasecmp(target.data, prefixes[i], len) == 0) {
            target = slice_make(target.data + len, target.len - len);
        }
    }
    target.len -= target.len > 0 && target.data[target.len - 1] == '/';
    return target;
}

struct slice html__host(struct slice address)
{
    const char *colon = memchr(address.data, ':', address.len);
    size_t scheme = colon == NULL ? 0 : (size_t)(colon - address.data);
    if (scheme < 3 || scheme > 5 || address.len < scheme + 4 || memcmp(colon, "://", 3) != 0) {
        return slice_make(NULL, 0);
    }
    struct slice rest = spoken(address);
    size_t len = 0;
    while (len < rest.len && strchr("/?#:", rest.data[len]) == NULL) {
        len++;
    }
    return slice_make(rest.data, len);
}

static bool begins_with(struct slice s, const char *prefix)
{
    return s.len > strlen(prefix) && strncasecmp(s.data, prefix, strlen(prefix)) == 0;
}

void html__count_link(struct html_hosts *hosts, const char *target)
{
    struct slice host = html__host(trimmed(slice_from_str(target)));
    const uint64_t hash = hash64(host.data, host.len);
    size_t i = 0;
    while (i < hosts->len && hosts->list[i].hash != hash) {
        i++;
    }
    if (host.len == 0 || i == HTML_HOSTS_MAX) {
        return;
    }
    hosts->len += i == hosts->len;
    hosts->list[i].hash = hash;
    hosts->list[i].links++;
}

/* Is it the page's own site, or one that it refers to again and again, as to a dictionary? */
static bool is_usual(const struct html_walk *w, struct slice host)
{
    const uint64_t hash = hash64(host.data, host.len);
    for (size_t i = 0; i < w->hosts->len; i++) {
        if (w->hosts->list[i].hash == hash) {
            return w->hosts->list[i].links >= USUAL_MIN || slice_equal(host, w->host);
        }
    }
    return slice_equal(host, w->host);
}

/* Does the path end in a file that is no page, "larch.zip", and that the text does not name? */
static bool is_file(struct slice text, struct slice target)
{
    static const char *const pages[] = { ".html", ".htm",   ".md",       ".php", ".asp", ".aspx",
                                         ".jsp",  ".xhtml", ".markdown", ".rst", ".txt" };
    const char *slash = memrchr(target.data, '/', target.len);
    size_t begin = slash == NULL ? 0 : (size_t)(slash - target.data) + 1;
    struct slice name = slice_make(target.data + begin, target.len - begin);
    const char *dot = memrchr(name.data, '.', name.len);
    size_t len = dot == NULL ? 0 : (size_t)(name.data + name.len - dot);
    return len > 2 && len < 9 && memmem(text.data, text.len, name.data, name.len) == NULL &&
           memchr(name.data, '?', name.len) == NULL && memchr(name.data, '#', name.len) == NULL &&
           memchr(name.data, ':', name.len) == NULL && !WORD_IS_AMONG(slice_make(dot, len), pages);
}

/* The target of a link may be escaped where its text is not, and the case of a host does not count.
 */
static bool says_target(struct slice text, struct slice target)
{
    struct slice said = spoken(target);
    if (memmem(text.data, text.len, said.data, said.len) != NULL) {
        return true;
    }
    const size_t host_len = html__host(target).len;
    text = spoken(text);
    for (size_t i = 0; said.len > 0 && text.len > 0; i++) {
        if (!shown_text_take_address_byte(&text, &said, i < host_len)) {
            return false;
        }
    }
    return said.len == 0;
}

static bool is_kept(const struct html_walk *w, struct slice shown, struct slice target)
{
    const struct slice text = trimmed(shown);
    if (target.len == 0 || target.len > TARGET_BYTES_MAX || target.data[0] == '#' ||
        begins_with(target, "javascript:") || begins_with(target, "data:") || text.len == 0 ||
        says_target(line_trim(shown), target)) {
        return false;
    }
    if (points_only(text) || begins_with(target, "mailto:") || begins_with(target, "tel:")) {
        return true;
    }
    struct slice host = html__host(target);
    return host.len > 0 ? !is_usual(w, host) : is_file(text, target);
}

struct html_link html__link_begin(struct html_walk *w, const char *target)
{
    const struct html_link link = { line_trim(slice_from_str(target)), w->raw.len, w->blocks };
    w->links += link.target.len > 0;
    return link;
}

void html__link_end(struct html_walk *w, struct html_link link)
{
    const struct slice target = link.target;
    w->links -= target.len > 0;
    if (w->blocks != link.block || w->names > 0 || w->pre > 0 || w->links > 0 ||
        !is_kept(w, text_since(w, link.begin), target)) {
        return;
    }
    bool is_address = begins_with(target, "mailto:") || begins_with(target, "tel:");
    buf_append_str(&w->raw, " (");
    const struct slice shown = is_address ? spoken(target) : target;
    for (size_t i = 0; i < shown.len; i++) {
        const unsigned char c = (unsigned char)shown.data[i];
        if (w->is_markdown && (c <= ' ' || c > '~' || strchr("\"<>[\\]^`{|}", c) != NULL)) {
            buf_printf(&w->raw, "%%%02X", c); /* CommonMark makes a valid address of it. */
        } else {
            buf_append_char(&w->raw, (char)c);
        }
    }
    buf_append_char(&w->raw, ')');
}

/* --- pictures ------------------------------------------------------------------------------- */

static bool is_file_name(struct slice text)
{
    static const char *const endings[] = { ".png", ".jpg", ".jpeg", ".gif", ".svg", ".webp" };
    for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]); i++) {
        size_t len = strlen(endings[i]);
        if (text.len >= len && strncasecmp(text.data + text.len - len, endings[i], len) == 0) {
            return true;
        }
    }
    const char *hyphen = memchr(text.data, '-', text.len);
    size_t rest = hyphen == NULL ? 0 : (size_t)(text.data + text.len - hyphen - 1);
    bool has_signs = memchr(text.data, '_', text.len) != NULL ||
                     (rest > 0 && memchr(hyphen + 1, '-', rest) != NULL);
    return has_signs && memchr(text.data, ' ', text.len) == NULL;
}

static bool says_something(const struct html_walk *w, struct slice alt)
{
    static const char *const kinds[] = { "image", "photo",  "picture",   "logo", "icon",
                                         "img",   "avatar", "thumbnail", "bild", "foto" };
    const char *last = alt.len == 0 ? NULL : memrchr(alt.data, ' ', alt.len);
    struct slice word = last == NULL
                            ? alt
                            : slice_make(last + 1, (size_t)(alt.data + alt.len - last - 1));
    return alt.len > 1 && !WORD_IS_AMONG(word, kinds) && !is_file_name(alt) &&
           (w->links == 0 || shown_text_count_words(alt) >= LINKED_WORDS_MIN);
}

void html__image(struct html_walk *w, struct slice alt)
{
    alt = trimmed(alt);
    if (w->names == 0 && says_something(w, alt) &&
        (w->caption.len == 0 ||
         memmem(w->caption.data, w->caption.len, alt.data, alt.len) == NULL)) {
        buf_append_char(&w->raw, ' ');
        buf_append_slice(&w->raw, alt);
        buf_append_char(&w->raw, ' ');
    }
}

/* A picture whose caption says the same is not described twice. */
void html__figure(struct html_walk *w, const GumboNode *node)
{
    w->caption.len = 0;
    /* Within a line the caption is read but once, whatever lies in whatever. */
    for (unsigned i = 0; i < html__children(node) && w->flat == 0; i++) {
        if (html__is(html__child(node, i), GUMBO_TAG_FIGCAPTION)) {
            html__flat(w, html__child(node, i), &w->caption);
        }
    }
    html__walk_children(w, node);
    w->caption.len = 0;
}

/* --- raised text ---------------------------------------------------------------------------- */

static bool has_link(const GumboNode *node)
{
    for (unsigned i = 0; i < html__children(node); i++) {
        const GumboNode *child = html__child(node, i);
        if (html__is(child, GUMBO_TAG_A) || has_link(child)) {
            return true;
        }
    }
    return false;
}

void html__raised(struct html_walk *w, const GumboNode *node)
{
    size_t begin = w->raw.len;
    size_t block = w->blocks;
    html__walk_children(w, node);
    if (w->blocks != block || (w->links == 0 && !has_link(node))) {
        return;
    }
    size_t len = 0;
    for (size_t i = begin; i < w->raw.len; i++) {
        len += (unsigned char)w->raw.data[i] >= ' ';
    }
    if (len <= MARK_BYTES_MAX) {
        w->raw.len = begin; /* a footnote's mark */
    }
}

unsigned html__style(const GumboNode *element)
{
    const unsigned style = (unsigned)element->parse_flags >> HTML_STYLE_SHIFT;
    switch (element->v.element.tag) {
    case GUMBO_TAG_DEL: /* fall through */
    case GUMBO_TAG_S:   /* fall through */
    case GUMBO_TAG_STRIKE: return style | STYLED_STRUCK;
    case GUMBO_TAG_SUP: return style | STYLED_RAISED;
    case GUMBO_TAG_SUB: return style | STYLED_LOWERED;
    default: return style;
    }
}

/* --- words in angle brackets ---------------------------------------------------------------- */

/* Is there an end tag of the element's own? An element that another's end closed has that one's. */
static bool has_end(const GumboNode *node)
{
    GumboStringPiece begin = node->v.element.original_tag;
    GumboStringPiece end = node->v.element.original_end_tag;
    gumbo_tag_from_original_text(&begin);
    gumbo_tag_from_original_text(&end);
    return begin.length == end.length && strncasecmp(begin.data, end.data, end.length) == 0;
}

/* "key" in a sample of XML: neither the element of a page's script ("my-menu") nor a component's
 * ("Tabs"). */
static bool is_sample(const struct html_walk *w, GumboStringPiece tag)
{
    for (size_t i = 1; i + 1 < tag.length; i++) {
        if (tag.data[i] < 'a' || tag.data[i] > 'z') {
            return false;
        }
    }
    return w->is_markdown;
}

bool html__is_placeholder(const struct html_walk *w, const GumboNode *node)
{
    static const char *const elements[] = { "<picture>", "<slot>", "<dialog>", "<search>" };
    GumboStringPiece tag = node->v.element.original_tag;
    return node->v.element.tag == GUMBO_TAG_UNKNOWN &&
           node->v.element.tag_namespace == GUMBO_NAMESPACE_HTML && tag.length > 2 &&
           tag.data[tag.length - 2] != '/' && memchr(tag.data, '=', tag.length) == NULL &&
           !WORD_IS_AMONG(slice_make(tag.data, tag.length), elements) &&
           (!has_end(node) || is_sample(w, tag));
}

void html__placeholder(struct html_walk *w, const GumboNode *node)
{
    GumboStringPiece tag = node->v.element.original_tag;
    GumboStringPiece end = node->v.element.original_end_tag;
    buf_append(&w->raw, tag.data, tag.length);
    html__walk_children(w, node);
    if (has_end(node)) {
        buf_append(&w->raw, end.data, end.length);
    }
}
