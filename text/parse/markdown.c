/* libcmark's memory calls have no argument, so the heap of the parse under way is a variable of the
 * thread. */
#include "text/parse/markdown.h"

#include "base/scan.h"
#include "base/utf8.h"
#include "text/document.h"
#include "text/parse/markdown_directives.h"
#include "text/parse/markdown_math.h"
#include "text/parse/parse_heap.h"
#include "text/styled.h"

#include <assert.h>
#include <cmark-gfm-core-extensions.h>
#include <cmark-gfm.h>
#include <pthread.h>
#include <string.h>
#include <strings.h>

#define LINES_BEFORE 2 /* that cmark reads before the source */
#define OPTIONS \
    (CMARK_OPT_VALIDATE_UTF8 | CMARK_OPT_FOOTNOTES | CMARK_OPT_STRIKETHROUGH_DOUBLE_TILDE)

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

/* While cmark parses, it keeps the mark of `strikes` in a table that all threads share. */
static cmark_syntax_extension *tables, *strikes;
static pthread_mutex_t parser_lock = PTHREAD_MUTEX_INITIALIZER;

static void find_extensions(void)
{
    cmark_gfm_core_extensions_ensure_registered();
    tables = cmark_find_syntax_extension("table");
    strikes = cmark_find_syntax_extension("strikethrough");
}

struct markdown_job {
    struct slice source;
    struct slice prepared;                   /* Its lines are those of the source. */
    uint32_t *source_lines, *prepared_lines; /* see index_lines() */
    struct html_hosts hosts;
    cmark_node *root;
    bool is_deep;
};

/* Returns the number of lines, and behind it where each begins. */
static uint32_t *index_lines(struct slice text)
{
    uint32_t *index = mem_zeroed(lines_count_ends(text) + 2, sizeof(*index));
    for (struct text_lines l = lines_of(text); lines_next(&l); index[0]++) {
        index[l.number] = (uint32_t)(l.line.data - text.data);
    }
    return index;
}

static struct slice line_at(struct slice text, const uint32_t *index, size_t number)
{
    const size_t begin = number > 0 && number <= index[0] ? index[number] : text.len;
    return lines_peek(&(struct text_lines){ .rest = line_from(text, begin) });
}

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

/* --- words that cmark drops ----------------------------------------------------------------- */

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

/* cmark ends a row at the width of its head. The rest of the line goes into the last cell. */
static void keep_surplus(const struct markdown_job *job, cmark_node *row)
{
    struct slice rest = line_at(job->prepared, job->prepared_lines, markdown__line(row));
    size_t at = (size_t)(line_strip(rest, "> \t").data - rest.data) + 1;
    for (cmark_node *cell = cmark_node_first_child(row); cell != NULL && at < rest.len; at++) {
        cell = rest.data[at] == '|' && rest.data[at - 1] != '\\' ? cmark_node_next(cell) : cell;
    }
    rest = line_strip(line_from(rest, at), "| \t");
    if (rest.len == 0) {
        return;
    }
    cmark_parser *parser = cmark_parser_new_with_mem(OPTIONS, &memory);
    cmark_parser_feed(parser, "&#32;| ", strlen("&#32;| "));
    cmark_parser_feed(parser, rest.data, rest.len);
    cmark_node *words = cmark_node_first_child(cmark_parser_finish(parser));
    cmark_parser_free(parser);
    while (cmark_node_append_child(cmark_node_last_child(row), cmark_node_first_child(words))) {
    }
}

static void keep_words(const struct markdown_job *job)
{
    cmark_iter *iter = cmark_iter_new(job->root);
    for (cmark_event_type e; (e = cmark_iter_next(iter)) != CMARK_EVENT_DONE;) {
        cmark_node *node = cmark_iter_get_node(iter);
        if (e == CMARK_EVENT_ENTER && strcmp(cmark_node_get_type_string(node), "table_row") == 0) {
            keep_surplus(job, node);
        }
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

/* --- code ------------------------------------------------------------------------------------- */

uint32_t markdown__line(cmark_node *node)
{
    int len = 0;
    int indent = 0;
    char sign = '\0';
    const int line = cmark_node_get_start_line(node) - LINES_BEFORE;
    return line > 0 ? (uint32_t)line + (cmark_node_get_fenced(node, &len, &indent, &sign) != 0) : 0;
}

/* cmark has taken the marks of quotations and lists off the beginning of the line. */
static struct slice as_written(const struct markdown_job *job, size_t number, struct slice line)
{
    const struct slice written = line_at(job->source, job->source_lines, number);
    const struct slice prepared = line_at(job->prepared, job->prepared_lines, number);
    const size_t marks = prepared.len - line.len;
    if (slice_equal(written, prepared) || !slice_equal(line_from(prepared, marks), line) ||
        !utf8_valid(written) || memchr(written.data, '\0', written.len) != NULL) {
        return line;
    }
    return line_from(written, marks + line_indent(written) - line_indent(prepared));
}

/* Only cmark knows for sure which lines are code, so prepare() may have rewritten some. */
static void restore_code(const struct markdown_job *job, cmark_node *node)
{
    if (cmark_node_get_type(node) != CMARK_NODE_CODE_BLOCK) {
        return;
    }
    const size_t before = markdown__line(node) - 1;
    char *code = NULL;
    size_t end = 0;
    for (struct text_lines l = lines_of(slice_from_str(cmark_node_get_literal(node)));
         lines_next(&l);) {
        const struct slice line = as_written(job, before + l.number, l.line);
        code = mem_resized(code, end + line.len + 2);
        memcpy(mempcpy(code + end, line.data, line.len), "\n", 2);
        end += line.len + 1;
    }
    cmark_node_set_literal(node, code == NULL ? "" : code);
    mem_given(code);
}

/* --- all -------------------------------------------------------------------------------------- */

/* cmark drops a footnote that nothing refers to. So a first paragraph refers to all. */
static void feed_references(cmark_parser *parser, struct slice source)
{
    for (struct text_lines l = lines_of(source); lines_next(&l);) {
        l.line = line_strip(l.line, "> \t");
        const char *end = line_begins(l.line, "[^") ? memchr(l.line.data, ']', l.line.len) : NULL;
        if (end != NULL && memchr(l.line.data, '\r', l.line.len) == NULL) {
            cmark_parser_feed(parser, l.line.data, (size_t)(end - l.line.data));
            cmark_parser_feed(parser, "], ", 3);
        }
    }
    cmark_parser_feed(parser, ".\n\n", 1 + LINES_BEFORE);
}

/* cmark allocates a node's text when it is first asked for, which the heap allows only here. */
static void finish_node(struct markdown_job *job, cmark_node *node)
{
    const char *target = cmark_node_get_url(node);
    if (cmark_node_get_type(node) == CMARK_NODE_LINK) {
        html__count_link(&job->hosts, target);
    }
    (void)cmark_node_get_literal(node);
    (void)cmark_node_get_fence_info(node);
    restore_code(job, node);
    for (node = cmark_node_first_child(node); node != NULL; node = cmark_node_next(node)) {
        finish_node(job, node);
    }
}

static void parse(void *arg)
{
    struct markdown_job *job = arg;
    cmark_parser *parser = cmark_parser_new_with_mem(OPTIONS, &memory);
    cmark_parser_attach_syntax_extension(parser, tables);
    cmark_parser_attach_syntax_extension(parser, strikes);
    feed_references(parser, job->prepared);
    cmark_parser_feed(parser, job->prepared.data, job->prepared.len);
    job->root = cmark_parser_finish(parser);
    cmark_node_unlink(cmark_node_first_child(job->root));
    job->source_lines = index_lines(job->source);
    job->prepared_lines = index_lines(job->prepared);
    keep_words(job);
    job->is_deep = is_deep(job->root);
    if (!job->is_deep) {
        finish_node(job, job->root);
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

enum shoal_err markdown__put(struct slice source, struct block_writer *out, struct errbuf *why)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct parse_heap heap;
    struct buf guarded;
    struct markdown_job job = { .source = source };
    assert(current == NULL);
    pthread_once(&once, find_extensions);
    enum shoal_err rc = prepare(source, &guarded);
    if (rc != SHOAL_OK) {
        buf_release(&guarded);
        return rc;
    }
    job.prepared = buf_slice(&guarded);
    parse_heap__init(&heap, source.len);
    current = &heap;
    pthread_mutex_lock(&parser_lock);
    rc = parse_heap__run(&heap, parse, &job);
    pthread_mutex_unlock(&parser_lock);
    current = NULL;
    if (rc == SHOAL_OK && !job.is_deep) {
        struct html_walk w = { .writer = out,
                               .is_placed = true,
                               .is_markdown = true,
                               .hosts = &job.hosts,
                               .cpu_end_ns = heap.cpu_end_ns };
        html__walk_begin(&w);
        markdown__walk(&w, job.root);
        rc = html__walk_end(&w);
        if (rc == SHOAL_OK && w.has_unseen) {
            (void)err_set(why, SHOAL_OK, STYLED_HIDDEN_WARNING);
        }
    }
    if (job.is_deep) {
        rc = err_set(why, SHOAL_ETOOBIG, "blocks are nested more than %d deep", DOCUMENT_DEPTH_MAX);
    } else if (rc == SHOAL_ETOOBIG) {
        err_set(why, rc, "the Markdown takes too much memory or time to parse; split it");
    }
    parse_heap__release(&heap);
    buf_release(&guarded);
    return rc;
}
