#include "text/parse/html.h"

#include "base/scope.h"
#include "text/parse/html_cdata.h"
#include "text/styled.h"

#include <strings.h>

/* Text cannot grow by more than this: an invalid byte becomes three, and there are markers. */
#define RAW_BYTES_MAX (4 * (size_t)DOCUMENT_BYTES_MAX)

struct html_job {
    struct parse_heap *heap;
    struct slice source;
    bool is_page;
    GumboOutput *output;
};

static void *take_memory(void *heap, size_t size)
{
    return parse_heap__alloc(heap, size);
}

static void give_memory(void *heap, void *block)
{
    parse_heap__free(heap, block);
}

static void parse(void *arg)
{
    struct html_job *job = arg;
    GumboOptions options = kGumboDefaultOptions;
    options.allocator = take_memory;
    options.deallocator = give_memory;
    options.userdata = job->heap;
    options.max_errors = 0;
    job->output = gumbo_parse_with_options(&options, job->source.data, job->source.len);
    html__mark_look(job->heap, job->output->root, job->is_page);
    html__flatten(job->heap, job->output->root);
    html__unfold(job->heap, job->output->root);
}

/* What one look through the tree finds. */
struct found {
    const GumboNode *title;
    const GumboNode *heading; /* the first of the top level */
    const GumboNode *main;    /* the last one, and how many there are */
    const GumboNode *body;    /* of an article, by schema.org's name, in the same way */
    unsigned mains;
    unsigned bodies;
    bool is_article;   /* says the page */
    bool is_whole;     /* as for html_put() */
    bool has_script;   /* which may show what is hidden */
    unsigned unseen;   /* hidden elements around the one under way */
    struct slice host; /* of the page's own address */
    struct html_hosts *hosts;
};

/* <meta name="author" content="Ada">, also by "property", "http-equiv" or "itemprop". */
static void take_metadata(const GumboNode *node, struct metadata *to)
{
    static const char *const names[] = { "name", "property", "http-equiv", "itemprop" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        metadata__put(to, slice_from_str(html__attribute(node, names[i])),
                      slice_from_str(html__attribute(node, "content")));
    }
}

/* <link rel="canonical" href="..">, <base href="..">, <meta property="og:url" content="..">. */
static void take_host(const GumboNode *node, struct found *found)
{
    const char *address = "";
    if (strcasecmp(html__attribute(node, "property"), "og:type") == 0) {
        found->is_article = strcasecmp(html__attribute(node, "content"), "article") == 0;
    }
    if (html__is(node, GUMBO_TAG_BASE) ||
        strcasecmp(html__attribute(node, "rel"), "canonical") == 0) {
        address = html__attribute(node, "href");
    } else if (strcasecmp(html__attribute(node, "property"), "og:url") == 0) {
        address = html__attribute(node, "content");
    }
    if (found->host.len == 0) {
        found->host = html__host(slice_from_str(address));
    }
}

static void look_at(const GumboNode *node, struct found *found, struct block_writer *o)
{
    switch (node->v.element.tag) {
    case GUMBO_TAG_HTML:
        metadata__put(&o->metadata, SLICE_LIT("lang"),
                      slice_from_str(html__attribute(node, "lang")));
        break;
    case GUMBO_TAG_META: take_metadata(node, &o->metadata); /* fall through */
    case GUMBO_TAG_LINK:                                    /* fall through */
    case GUMBO_TAG_BASE: take_host(node, found); break;
    case GUMBO_TAG_TITLE:
        if (found->title == NULL && node->v.element.tag_namespace == GUMBO_NAMESPACE_HTML) {
            found->title = node;
        }
        break;
    case GUMBO_TAG_A: html__count_link(found->hosts, html__attribute(node, "href")); break;
    case GUMBO_TAG_H1:
        if (found->heading == NULL && found->unseen == 0 && !html__is_left_out(node)) {
            found->heading = node;
        }
        break;
    default: break;
    }
    if (found->unseen > 0 && !found->has_script) {
        return;
    }
    if (strcasecmp(html__attribute(node, "itemprop"), "articleBody") == 0) {
        found->bodies++;
        found->body = node;
    }
    if (html__is_main(node) && !html__is_left_out(node)) {
        found->mains++;
        found->main = node;
    }
}

static void look_through(const GumboNode *node, struct found *found, struct block_writer *o)
{
    if (node->type != GUMBO_NODE_ELEMENT) {
        return;
    }
    const bool is_unseen = (node->parse_flags & HTML_IS_UNSEEN) != 0;
    found->unseen += is_unseen;
    look_at(node, found, o);
    for (unsigned i = 0; i < html__children(node); i++) {
        look_through(html__child(node, i), found, o);
    }
    found->unseen -= is_unseen;
}

/* Is "Brimwood" the title "Brimwood - Townwiki" without the name of the site? */
static bool is_short_title(struct slice heading, struct slice title)
{
    static const char *const signs[] = { "-",           "|",        ":",  "/",
                                         "\xC2\xB7",    "\xC2\xBB", "::", "\xE2\x80\x93",
                                         "\xE2\x80\x94" }; /* dots, dashes */
    if (heading.len == 0 || title.len < heading.len + 3 ||
        memcmp(heading.data, title.data, heading.len) != 0 || title.data[heading.len] != ' ') {
        return false;
    }
    const char *sign = title.data + heading.len + 1;
    const char *end = memchr(sign, ' ', title.len - heading.len - 1);
    for (size_t i = 0; end != NULL && i < sizeof(signs) / sizeof(signs[0]); i++) {
        if (slice_is(slice_make(sign, (size_t)(end - sign)), signs[i])) {
            return true;
        }
    }
    return false;
}

static void put_title(struct html_walk *w, const struct found *found)
{
    struct buf heading;
    if (found->title == NULL) {
        return;
    }
    buf_init(&heading, RAW_BYTES_MAX);
    w->line.len = 0;
    html__flat(w, found->title, &w->line);
    if (found->heading != NULL) {
        w->names++;
        html__flat(w, found->heading, &heading);
        w->names--;
    }
    bool is_short = is_short_title(buf_slice(&heading), buf_slice(&w->line));
    block_writer_title(w->writer, is_short ? buf_slice(&heading) : buf_slice(&w->line));
    html__keep_error(w, &heading);
    buf_release(&heading);
}

static bool lies_in(const GumboNode *node, const GumboNode *outer)
{
    while (node != NULL && node != outer) {
        node = node->parent;
    }
    return node != NULL;
}

void html__walk_begin(struct html_walk *w)
{
    buf_init(&w->raw, RAW_BYTES_MAX);
    w->label = w->line = w->caption = w->raw;
}

enum shoal_err html__walk_end(struct html_walk *w)
{
    struct buf *const bufs[] = { &w->raw, &w->label, &w->line, &w->caption };
    for (size_t i = 0; i < sizeof(bufs) / sizeof(bufs[0]); i++) {
        html__keep_error(w, bufs[i]);
        buf_release(bufs[i]);
    }
    return w->failed;
}

void html__walk_raw(struct html_walk *w, struct slice source, const struct buf *stand_ins)
{
    struct parse_heap heap;
    struct found found = { .hosts = w->hosts };
    struct html_job job = { .heap = &heap, .source = source };
    const struct buf *outer = w->stand_ins;
    if (w->failed != SHOAL_OK) {
        return;
    }
    parse_heap__init(&heap, source.len);
    heap.cpu_end_ns = w->cpu_end_ns;
    w->failed = w->depth > 2 * DOCUMENT_DEPTH_MAX ? SHOAL_ETOOBIG
                                                  : parse_heap__run(&heap, parse, &job);
    if (w->failed == SHOAL_OK) {
        w->stand_ins = stand_ins;
        look_through(job.output->root, &found, w->writer);
        found.heading = NULL;
        put_title(w, &found);
        html__walk_children(w, html__child(job.output->root, 1)); /* behind the empty head */
        w->has_unseen |= html__has_unseen(job.output->root);
        w->stand_ins = outer;
    }
    parse_heap__release(&heap);
}

static enum shoal_err walk(const GumboNode *content, const struct found *found,
                           struct block_writer *o)
{
    struct html_walk w = {
        .writer = o, .is_placed = found->is_whole, .host = found->host, .hosts = found->hosts
    };
    html__walk_begin(&w);
    put_title(&w, found);
    if (found->heading != NULL && !lies_in(found->heading, content)) {
        html__walk(&w, found->heading);
    }
    html__walk(&w, content);
    html__flush(&w);
    return html__walk_end(&w);
}

enum shoal_err html_put(struct slice source, bool is_whole, struct block_writer *o,
                        struct errbuf *why)
{
    SCOPED(buf_release) struct buf escaped = buf_make(RAW_BYTES_MAX);
    source = html_cdata__escape(source, &escaped);
    TRY(escaped.failed);
    struct parse_heap heap;
    struct html_hosts hosts = { .len = 0 };
    struct found found = { .is_whole = is_whole, .hosts = &hosts };
    struct html_job job = { .heap = &heap, .source = source, .is_page = true };
    parse_heap__init(&heap, source.len);
    enum shoal_err rc = parse_heap__run(&heap, parse, &job);
    if (rc == SHOAL_ETOOBIG) {
        err_set(why, rc, "the HTML takes too much memory or time to parse; split it");
    }
    if (rc != SHOAL_OK) {
        goto done;
    }
    found.has_script = (job.output->root->parse_flags & HTML_HAS_SCRIPT) != 0;
    look_through(job.output->root, &found, o);
    const GumboNode *content = job.output->root;
    if (!found.is_whole) {
        content = found.bodies == 1 ? found.body : found.mains == 1 ? found.main : content;
        rc = html__clear(job.output->root, found.mains == 1 && !found.is_article, &content, why);
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
    if (job.output->root->parse_flags & HTML_LACKS_STYLES) {
        (void)err_set(why, SHOAL_OK, HTML_STYLES_WARNING);
    } else if (why != NULL && why->text[0] == '\0' && html__has_unseen(content)) {
        (void)err_set(why, SHOAL_OK, STYLED_HIDDEN_WARNING);
    }
    rc = walk(content, &found, o);
done:
    parse_heap__release(&heap);
    return rc;
}
