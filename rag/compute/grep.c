#include "rag/compute/grep.h"

#include "base/scan.h"
#include "base/scope.h"
#include "base/utf8.h"
#include "rag/compute/regex_face.h"
#include "rag/ingest/documents_lines.h"
#include "rag/ingest/documents_named.h"
#include "rag/retrieve/spans.h"
#include "rag/tables/table_list.h"

#include <inttypes.h>
#include <stdio.h>

#define PATTERN_BYTES_MAX 1024
#define PAGE_DOCUMENTS 128
#define BEGINNING_BYTES 32
#define SCRATCH_BYTES_MAX (1u << 30)
#define TIME_MAX_NS UINT64_C(10000000000)
/* The search of one line cannot be stopped, so its worst case is bounded: the line's bytes times
 * the expression's size. This many take seconds. */
#define LINE_STEPS_MAX (1u << 28)
#define BYTE_STEPS 16 /* the cost of reading and searching a byte (base/work.h) */

/* What comes next. An offset is these three with dots between them. */
struct grep_cursor {
    struct point_id document; /* its first chunk */
    uint32_t part;
    uint32_t lines; /* of the part, that were searched */
};

struct grep {
    const struct collection *collection;
    const struct query_context *ctx;
    const struct grep_query *query;
    struct regex_face *regex;
    size_t regex_size;
    struct grep_cursor at;
    const struct shard_record *head;               /* of the document that is searched */
    uint64_t content;                              /* its table_list_content(); 0: not known yet */
    uint32_t lines_read;                           /* of the part */
    struct document_line passed[GREP_CONTEXT_MAX]; /* a ring of the lines since the last kept one */
    uint32_t passed_len;
    uint32_t context_left; /* lines that are still to be kept behind a match */
    uint64_t bytes, stop_ns;
    bool is_paused;  /* The page ends before `at`. */
    bool is_skipped; /* The rest of the document is not wanted. */
    struct grep_page *out;
    enum shoal_err rc;
    struct errbuf *why;
};

static bool read_cursor(struct slice text, struct grep_cursor *out)
{
    uint32_t *const numbers[] = { &out->lines, &out->part };
    for (size_t i = 0; i < 2; i++) {
        const char *dot = memrchr(text.data, '.', text.len);
        const size_t at = dot == NULL ? 0 : (size_t)(dot - text.data);
        struct point_id n;
        if (dot == NULL || point_id_parse(line_from(text, at + 1), &n) != SHOAL_OK ||
            n.kind != POINT_ID_NUM || n.value.num > UINT32_MAX) {
            return false;
        }
        *numbers[i] = (uint32_t)n.value.num;
        text.len = at;
    }
    return point_id_parse(text, &out->document) == SHOAL_OK;
}

static enum shoal_err put_cursor(const struct grep_cursor *at, struct arena *arena,
                                 struct slice *out)
{
    char id[POINT_ID_TEXT_MAX];
    struct buf text;
    buf_init(&text, 2 * sizeof(id));
    (void)buf_append(&text, id, point_id_print(&at->document, id));
    (void)buf_printf(&text, ".%" PRIu32 ".%" PRIu32, at->part, at->lines);
    return buf_keep(&text, arena, out);
}

/* Every call gets ahead, however small its bounds are. */
static bool may_go_on(struct grep *g)
{
    g->out->is_stopped = g->bytes > 0 && (g->bytes >= g->query->bytes_max ||
                                          clock_mono_ns(g->ctx->clock) >= g->stop_ns);
    g->is_paused = g->out->is_stopped;
    return !g->is_paused;
}

/* Lists the matches within the part of a line that is shown. Each search may read all the rest of
 * that part, so together they have the bound of one line. */
static enum shoal_err keep_matches(const struct grep *g, struct slice line, struct slice shown,
                                   struct grep_line *out)
{
    struct offset_range list[GREP_WIDTH_MAX];
    const size_t first = (size_t)(shown.data - line.data);
    const size_t last = first + shown.len;
    size_t len = 0;
    for (size_t begin = first, end = last, steps = 0;
         begin < last && steps < LINE_STEPS_MAX && regex_face_find(g->regex, line, &begin, &end);
         end = last, steps += shown.len * g->regex_size) {
        list[len] = (struct offset_range){ begin - first, end - first };
        len += end > begin;
        begin = end > begin ? end : end + 1;
    }
    out->matches = arena_array(g->ctx->arena, len + 1, sizeof(*list));
    if (out->matches == NULL) {
        return SHOAL_ENOMEM;
    }
    memcpy(out->matches, list, len * sizeof(*list));
    out->matches_len = len;
    return SHOAL_OK;
}

/* The chunk's digest does not cover a line with markup, or one that goes on in the next chunk. A
 * citation of it depends on the whole document. */
static enum shoal_err depend_on_document(struct grep *g, struct passage *p)
{
    if (g->content == 0) {
        SCOPED(arena_release) struct arena scratch = arena_make(g->ctx->arena->max);
        struct documents_head head = { .parts = 1 };
        TRY(documents_head_read(g->head->payload, &scratch, &head));
        g->content = table_list_content(&head);
    }
    p->digest.tables = (struct table_basis){ .reach = REACH_DOCUMENT, .content = g->content };
    return SHOAL_OK;
}

static enum shoal_err keep_line(struct grep *g, const struct document_line *line, size_t match)
{
    struct arena *arena = g->ctx->arena;
    struct grep_line *out = &g->out->lines[g->out->len++];
    const struct query_hit hit = { .id = line->chunk->id, .payload = line->chunk->payload };
    const size_t width = g->query->width > 0 ? g->query->width : GREP_WIDTH_MAX;
    const size_t lead = line->text.len > width ? width / 4 : match;
    struct slice shown = line_from(line->text,
                                   match > lead ? utf8_cut(line->text, match - lead) : 0);
    bool is_passage;
    out->is_cut_before = shown.len < line->text.len;
    out->is_cut_after = shown.len > width;
    shown.len = utf8_cut(shown, width);
    out->text = slice_make(arena_strndup(arena, shown.data, shown.len), shown.len);
    out->is_truncated = shown.len < line->text.len;
    out->is_approximate = line->is_approximate && line->number > 0;
    const enum shoal_err rc = out->text.data == NULL
                                  ? SHOAL_ENOMEM
                                  : passage_read(g->collection, &hit, arena, &out->in, &is_passage);
    out->in.line = line->number;
    if (rc != SHOAL_OK) {
        return rc;
    }
    out->source = g->query->highlights ? out->in.source : out->source;
    if (g->query->highlights && shown.len > 0 &&
        keep_matches(g, line->text, shown, out) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    /* A paragraph may go on in the next chunk, and then only its beginning is found in this one. */
    const struct slice beginning = slice_make(line->text.data,
                                              utf8_cut(line->text, BEGINNING_BYTES));
    const bool is_within = memmem(out->in.text.data, out->in.text.len, shown.data, shown.len) !=
                           NULL;
    if (!is_within && depend_on_document(g, &out->in) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    return spans_narrow(&out->in, is_within ? &out->text : &beginning, 1, arena);
}

static enum shoal_err keep_context(struct grep *g, const struct document_line *line)
{
    g->out->lines[g->out->len].is_context = true;
    return keep_line(g, line, 0);
}

static enum shoal_err keep_match(struct grep *g, const struct document_line *line, size_t match)
{
    g->context_left = g->query->is_first_only ? 0 : g->query->context;
    for (uint32_t n = g->passed_len < g->context_left ? g->passed_len : g->context_left; n > 0;
         n--) {
        if (keep_context(g, &g->passed[(g->passed_len - n) % GREP_CONTEXT_MAX]) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
    }
    g->passed_len = 0;
    return keep_line(g, line, match);
}

static bool search_line(void *arg, const struct document_line *line)
{
    struct grep *g = arg;
    size_t match = 0;
    size_t match_end = line->text.len;
    if (g->lines_read++ < g->at.lines) {
        g->passed[g->passed_len++ % GREP_CONTEXT_MAX] = *line;
        return true;
    }
    if (!may_go_on(g)) {
        return false;
    }
    if (g->query->is_regex && line->text.len > LINE_STEPS_MAX / g->regex_size) {
        g->rc = keep_line(g, line, 0);
        const struct slice id = g->out->lines[g->out->len - 1].in.document;
        g->rc = g->rc != SHOAL_OK
                    ? g->rc
                    : err_set(g->why, SHOAL_ETOOBIG,
                              "a line of %zu bytes is too long for this expression; make it "
                              "smaller, or filter out `%.*s`",
                              line->text.len, (int)id.len, id.data);
        return false;
    }
    g->bytes += line->text.len + 1;
    if (regex_face_find(g->regex, line->text, &match, &match_end)) {
        g->is_paused = g->out->len >= g->query->limit;
        g->is_skipped = g->query->is_first_only;
        g->rc = g->is_paused ? SHOAL_OK : keep_match(g, line, match);
    } else if (g->context_left > 0) {
        g->context_left--;
        g->rc = keep_context(g, line);
    } else {
        g->passed[g->passed_len++ % GREP_CONTEXT_MAX] = *line;
    }
    g->at.lines += !g->is_paused;
    return g->rc == SHOAL_OK && !g->is_paused && !g->is_skipped;
}

static enum shoal_err search_document(struct grep *g, const struct shard_record *first,
                                      struct arena *scratch)
{
    struct query_context ctx = *g->ctx;
    ctx.arena = scratch;
    if (point_id_compare(&first->id, &g->at.document) != 0) {
        g->at = (struct grep_cursor){ .document = first->id };
    }
    g->head = first;
    g->content = 0;
    g->is_skipped = false;
    g->context_left = 0;
    g->out->documents++;
    for (struct document_extent extent; may_go_on(g); g->at.lines = 0) {
        arena_reset(scratch);
        g->lines_read = g->passed_len = 0;
        const enum shoal_err rc = documents_read_lines(g->collection, &ctx, first, g->at.part,
                                                       search_line, g, &extent, g->why);
        g->bytes++; /* A part without lines is progress, too. */
        if (rc != SHOAL_OK || g->rc != SHOAL_OK) {
            return rc != SHOAL_OK ? rc : g->rc;
        }
        if (g->is_paused || g->is_skipped || g->at.part >= extent.parts - 1) {
            g->out->awaiting += extent.awaits_original;
            break;
        }
        g->at.part++;
    }
    return SHOAL_OK;
}

static enum shoal_err search_documents(struct grep *g, const struct filter *first_chunks)
{
    struct query_context ctx = *g->ctx;
    struct query_records page = { .has_next = true, .next = g->at.document };
    SCOPED(arena_release) struct arena heads = arena_make(SCRATCH_BYTES_MAX);
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    ctx.arena = &heads;
    while (page.has_next && !g->is_paused) {
        const struct point_id offset = page.next;
        const struct shard_scroll q = { .offset = &offset,
                                        .limit = PAGE_DOCUMENTS,
                                        .filter = first_chunks,
                                        .what = { .with_payload = true } };
        arena_reset(&heads);
        TRY(query_scroll(g->collection, &ctx, &q, &page, g->why));
        for (size_t i = 0; i < page.len && !g->is_paused; i++) {
            TRY(search_document(g, &page.records[i], &scratch));
        }
    }
    return SHOAL_OK;
}

enum shoal_err grep_documents(const struct collection *c, const struct query_context *ctx,
                              const struct grep_query *q, struct grep_page *out, struct errbuf *why)
{
    const uint64_t now_ns = clock_mono_ns(ctx->clock);
    const uint64_t half_left_ns = ctx->deadline_ns > now_ns ? (ctx->deadline_ns - now_ns) / 2 : 0;
    struct grep g = { .collection = c, .ctx = ctx, .query = q, .out = out, .why = why };
    const struct filter *first_chunks = NULL;
    char error[ERRBUF_TEXT_MAX];
    g.at.document = point_id_num(0);
    g.stop_ns = now_ns + (half_left_ns < TIME_MAX_NS ? half_left_ns : TIME_MAX_NS);
    if (q->pattern.len == 0 || q->pattern.len > PATTERN_BYTES_MAX ||
        memchr(q->pattern.data, '\n', q->pattern.len) != NULL) {
        return err_set(why, SHOAL_EINVAL, "pattern: must be one line of 1 to %d bytes",
                       PATTERN_BYTES_MAX);
    }
    if (q->offset.len > 0 && !read_cursor(q->offset, &g.at)) {
        return err_set(why, SHOAL_EINVAL, "offset: must be the \"next_offset\" of a page");
    }
    /* Beyond the limit there is room for the last context, and for the line that an error names. */
    *out = (struct grep_page){ .lines = arena_array(ctx->arena, q->limit + (2 * q->context) + 1,
                                                    sizeof(*out->lines)) };
    if (out->lines == NULL ||
        documents_beginnings(q->filter, ctx->arena, &first_chunks) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    g.regex = regex_face_new(q->pattern, q->is_regex, q->ignores_case, &g.regex_size, error,
                             sizeof(error));
    if (g.regex == NULL) {
        return err_set(why, SHOAL_EINVAL, "pattern: %s", error);
    }
    const enum shoal_err rc = search_documents(&g, first_chunks);
    regex_face_free(g.regex);
    if (ctx->stats != NULL) {
        atomic_fetch_add(&ctx->stats->work, BYTE_STEPS * g.bytes);
    }
    return rc == SHOAL_OK && g.is_paused ? put_cursor(&g.at, ctx->arena, &out->next) : rc;
}
