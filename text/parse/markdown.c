/* Markdown goes through HTML, because a Markdown file may hold HTML anywhere. libcmark's memory
 * calls have no argument, so the heap of the parse under way is a variable of the thread. */
#include "text/parse/markdown.h"

#include "base/scan.h"
#include "text/document.h"
#include "text/parse/markdown_directives.h"
#include "text/parse/markdown_math.h"
#include "text/parse/parse_heap.h"

#include <assert.h>
#include <cmark-gfm-core-extensions.h>
#include <cmark-gfm.h>
#include <pthread.h>
#include <string.h>
#include <strings.h>

/* Line ends become <br>, and these are lines only where they mean something (lines.h). */
#define OPTIONS                                                                               \
    (CMARK_OPT_UNSAFE | CMARK_OPT_VALIDATE_UTF8 | CMARK_OPT_SOURCEPOS | CMARK_OPT_FOOTNOTES | \
     CMARK_OPT_HARDBREAKS)

static _Thread_local struct parse_heap *current;

static void *mem_zeroed(size_t n, size_t size)
{
    size_t total = 0;
    bool overflow = __builtin_mul_overflow(n, size, &total);
    return parse_heap__alloc(current, overflow ? SIZE_MAX : total);
}

static void *mem_resized(void *block, size_t size)
{
    return parse_heap__realloc(current, block, size);
}

static void mem_given(void *block)
{
    parse_heap__free(current, block);
}

static cmark_mem memory = { mem_zeroed, mem_resized, mem_given };

/* Only this extension: those with marks within a line (strikethrough) keep them in a table that all
 * threads would write. */
static cmark_syntax_extension *tables;

static void find_tables(void)
{
    cmark_gfm_core_extensions_ensure_registered();
    tables = cmark_find_syntax_extension("table");
}

struct markdown_job {
    struct slice source;
    const char *html;
    bool is_deep;
};

static bool is_deep(cmark_node *root)
{
    cmark_iter *iter = cmark_iter_new(root);
    size_t depth = 0;
    bool deep = false;
    for (cmark_event_type e = cmark_iter_next(iter); e != CMARK_EVENT_DONE && !deep;
         e = cmark_iter_next(iter)) {
        cmark_node *node = cmark_iter_get_node(iter);
        bool is_leaf = cmark_node_first_child(node) == NULL;
        depth += e == CMARK_EVENT_ENTER && !is_leaf;
        depth -= e == CMARK_EVENT_EXIT && !is_leaf;
        deep = depth > DOCUMENT_DEPTH_MAX;
    }
    return deep;
}

/* --- words in angle brackets ---------------------------------------------------------------- */

/* "Set <name> to .." holds a word to fill in, and CommonMark an element of HTML. A tag without
 * attributes that nothing closes is the word, unless it is one that people leave open. */
#define SIBLINGS_MAX 200 /* how far the end tag is looked for */

/* "name" of "<name>"; empty for any other tag. */
static struct slice bare_name(const char *tag)
{
    static const char *const left_open[] = { "br", "hr", "wbr", "p",  "li", "td",
                                             "th", "tr", "dt",  "dd", "img" };
    struct slice name = slice_make(tag + 1, strcspn(tag + 1, " />\t\n"));
    return !WORD_IS_AMONG(name, left_open) && tag[0] == '<' && name.data[name.len] == '>'
               ? name
               : slice_make(NULL, 0);
}

static bool is_closed(cmark_node *node, struct slice name)
{
    for (size_t i = 0; i < SIBLINGS_MAX && node != NULL; i++, node = cmark_node_next(node)) {
        const char *tag = cmark_node_get_type(node) == CMARK_NODE_HTML_INLINE
                              ? cmark_node_get_literal(node)
                              : "";
        if (strncmp(tag, "</", 2) == 0 && strncasecmp(tag + 2, name.data, name.len) == 0) {
            return true;
        }
    }
    return node != NULL;
}

static void keep_placeholders(cmark_node *root)
{
    cmark_iter *iter = cmark_iter_new(root);
    while (cmark_iter_next(iter) != CMARK_EVENT_DONE) {
        cmark_node *node = cmark_iter_get_node(iter);
        if (cmark_node_get_type(node) != CMARK_NODE_HTML_INLINE) {
            continue;
        }
        struct slice name = bare_name(cmark_node_get_literal(node));
        if (name.len > 0 && !is_closed(node, name)) {
            cmark_node *text = cmark_node_new_with_mem(CMARK_NODE_TEXT, &memory);
            cmark_node_set_literal(text, cmark_node_get_literal(node));
            cmark_node_replace(node, text);
        }
    }
}

/* --- all ------------------------------------------------------------------------------------ */

static void convert(void *arg)
{
    struct markdown_job *job = arg;
    cmark_parser *parser = cmark_parser_new_with_mem(OPTIONS, &memory);
    cmark_parser_attach_syntax_extension(parser, tables);
    cmark_parser_feed(parser, job->source.data, job->source.len);
    cmark_node *root = cmark_parser_finish(parser);
    job->is_deep = is_deep(root);
    if (!job->is_deep) {
        keep_placeholders(root);
        job->html = cmark_render_html(root, OPTIONS, cmark_parser_get_syntax_extensions(parser));
    }
}

/* Rewrites what CommonMark does not know. The caller releases `out`, after a failure too. */
static enum shoal_err prepare(struct slice source, struct buf *out)
{
    struct buf opened;
    buf_init(&opened, 2 * source.len + 1);
    markdown__open_directives(source, &opened);
    buf_init(out, 2 * opened.len + 1);
    markdown__guard_math(buf_slice(&opened), out);
    const enum shoal_err rc = opened.failed != SHOAL_OK ? opened.failed : out->failed;
    buf_release(&opened);
    return rc;
}

enum shoal_err markdown__to_html(struct slice source, struct buf *out, struct errbuf *why)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct parse_heap heap;
    struct buf guarded;
    struct markdown_job job = { .html = NULL };
    assert(current == NULL);
    pthread_once(&once, find_tables);
    enum shoal_err rc = prepare(source, &guarded);
    if (rc != SHOAL_OK) {
        buf_release(&guarded);
        return rc;
    }
    job.source = buf_slice(&guarded);
    parse_heap__init(&heap, source.len);
    current = &heap;
    rc = parse_heap__run(&heap, convert, &job);
    current = NULL;
    if (rc == SHOAL_ETOOBIG) {
        err_set(why, rc, "the Markdown takes too much memory or time to parse; split it");
    }
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = job.is_deep ? err_set(why, SHOAL_ETOOBIG, "blocks are nested more than %d deep",
                               DOCUMENT_DEPTH_MAX)
                     : buf_append_str(out, job.html);
done:
    parse_heap__release(&heap);
    buf_release(&guarded);
    return rc;
}
