#include "rag/ingest/documents_named.h"

#include "base/glob.h"
#include "base/scan.h"
#include "rag/ingest/documents_head.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_term.h"

#include <string.h>

/* All steps of writing out the braces of a glob take at most so many bytes. */
#define EXPANDED_BYTES_MAX 8192

/* --- by name -------------------------------------------------------------------------------- */

enum shoal_err documents_only(struct slice document, const struct filter *filter,
                              struct arena *arena, const struct filter **out)
{
    return filter_build(WHERE_ALL(WHERE_IS(PAYLOAD_DOCUMENT, document), WHERE(filter)), arena, out);
}

static enum shoal_err read_names(const struct query_records *found, struct arena *arena,
                                 struct slice *out, size_t *len)
{
    *len = 0;
    for (size_t i = 0; i < found->len; i++) {
        SCOPED(json_free) struct json_doc *doc = NULL;
        struct passage_payload payload;
        TRY(payload_parse(found->records[i].payload, &doc));
        TRY(payload_read(json_root(doc), arena, &payload));
        out[*len] = payload.document;
        *len += out[*len].len > 0;
    }
    return SHOAL_OK;
}

struct slice document_file(struct slice id)
{
    const char *slash = memrchr(id.data, '/', id.len);
    return slash == NULL ? id : slice_make(slash + 1, (size_t)(id.data + id.len - slash - 1));
}

/* --- by path ---------------------------------------------------------------------------------- */

/* Appends a line for each choice of the first innermost braces. Returns false if there are none. */
static bool expand_braces(struct slice line, struct buf *out)
{
    const char *close = memchr(line.data, '}', line.len);
    const char *open = close == NULL ? NULL : memrchr(line.data, '{', (size_t)(close - line.data));
    for (const char *at = open; open != NULL && at < close;) {
        const int len = (int)strcspn(at + 1, ",}");
        (void)buf_printf(out, "%.*s%.*s%.*s\n", (int)(open - line.data), line.data, len, at + 1,
                         (int)(line.data + line.len - close - 1), close + 1);
        at += len + 1;
    }
    return open != NULL;
}

enum shoal_err documents_glob(struct slice glob, const struct filter *filter, struct arena *arena,
                              const struct filter **out, struct errbuf *why)
{
    const bool is_inverted = line_begins(glob, "!");
    char line[GLOB_BYTES_MAX - sizeof("**/")];
    SCOPED(buf_release) struct buf queue = buf_make(EXPANDED_BYTES_MAX);
    SCOPED(buf_release) struct buf patterns = buf_make(arena->max);
    glob = line_from(glob, is_inverted);
    (void)buf_printf(&queue, "%.*s\n", (int)glob.len, glob.data);
    for (size_t at = 0; at < queue.len && glob.len < sizeof(line);) {
        struct slice next = slice_make(line, line_end(buf_slice(&queue), at) - at);
        memcpy(line, queue.data + at, next.len);
        line[next.len] = '\0';
        at += next.len + 1;
        next = line_from(next, line_begins(next, "./") ? 2 : 0);
        if (!expand_braces(next, &queue)) {
            (void)buf_printf(&patterns, "%s%s\n", line[0] == '/' ? "" : "**/", next.data);
        }
    }
    if (glob.len >= sizeof(line) || queue.failed == SHOAL_ETOOBIG) {
        return err_set(why, SHOAL_EINVAL, "the glob is too long");
    }
    TRY(queue.failed);
    TRY(patterns.failed);
    const struct filter_term fits = WHERE_ANY(WHERE_GLOB(PAYLOAD_DOCUMENT, buf_slice(&patterns)),
                                              WHERE_IS(PAYLOAD_DOCUMENT, glob));
    return filter_build(WHERE_ALL(is_inverted ? WHERE_NONE(fits) : fits, WHERE(filter)), arena,
                        out);
}

/* The first chunks of documents that have the name as their source, or as the end of their path. */
static enum shoal_err match_end(struct slice name, const struct filter *filter, struct arena *arena,
                                const struct filter **out)
{
    SCOPED(buf_release) struct buf glob = buf_make(arena->max);
    name = line_from(name, line_begins(name, "./") ? 2 : 0);
    /* The second pattern takes back the folders that have the name. */
    if (2 * name.len < GLOB_BYTES_MAX - sizeof("**/") && lines_count_ends(name) == 0) {
        (void)buf_append_str(&glob, "**/");
        for (size_t i = 0; i < name.len; i++) {
            (void)buf_append(&glob, "\\", strchr("*?[\\ ", name.data[i]) != NULL);
            (void)buf_append_char(&glob, name.data[i]);
        }
    }
    TRY(buf_append_str(&glob, "\n!*/"));
    return filter_build(WHERE_ALL(WHERE_EQUALS(PAYLOAD_CHUNK, 0), WHERE(filter),
                                  WHERE_ANY(WHERE_GLOB(PAYLOAD_DOCUMENT, buf_slice(&glob)),
                                            WHERE_IS(PAYLOAD_SOURCE, name))),
                        arena, out);
}

enum shoal_err documents_resolve(const struct collection *c, const struct query_context *ctx,
                                 const struct filter *filter, struct slice *name,
                                 struct errbuf *why)
{
    struct shard_scroll q = { .limit = 2, .what = { .with_payload = true } };
    struct documents_head head;
    struct query_records found;
    struct slice names[2];
    size_t len = 0;
    TRY(documents_head_fetch(c, ctx, name, 1, &head, why));
    if (head.is_there || name->len == 0 || memchr(name->data, '\0', name->len) != NULL) {
        return SHOAL_OK;
    }
    TRY(match_end(*name, filter, ctx->arena, &q.filter));
    TRY(query_scroll(c, ctx, &q, &found, why));
    TRY(read_names(&found, ctx->arena, names, &len));
    if (len > 1 && !slice_equal(names[0], names[1])) {
        return err_set(why, SHOAL_EINVAL, "give more of the path, which fits `%.*s`, `%.*s`%s",
                       (int)names[0].len, names[0].data, (int)names[1].len, names[1].data,
                       found.has_next ? " and others" : "");
    }
    *name = len > 0 ? names[0] : *name;
    return SHOAL_OK;
}
