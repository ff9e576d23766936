#include "server/rag/ingest/documents_cut.h"

#include "extract/extract.h"
#include "server/rag/ingest/documents_head.h"
#include "shard/state/op.h"
#include "text/parse/parse.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define METADATA_MAX (8u << 20)

/* --- metadata ------------------------------------------------------------------------------- */

/* The members that `but` has not; NULL: all. */
static void put_others(struct json_writer *w, struct json_value from, const struct json_value *but)
{
    struct slice key;
    struct json_value v;
    struct json_value other;
    for (struct json_iter it = json_iter(from); json_next(&it, &key, &v);) {
        if (but == NULL || !json_get_slice(*but, key, &other)) {
            json_key_slice(w, key);
            json_put_value(w, v);
        }
    }
}

enum shoal_err documents_merge(struct slice under, struct slice over, struct arena *arena,
                               struct slice *out)
{
    struct json_doc *docs[2] = { NULL, NULL };
    struct buf text;
    struct json_writer w;
    if (under.len == 0 || over.len == 0) {
        *out = under.len == 0 ? over : under;
        return SHOAL_OK;
    }
    enum shoal_err rc = json_parse(over, &docs[0], NULL);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = json_parse(under, &docs[1], NULL);
    if (rc != SHOAL_OK) {
        goto done;
    }
    buf_init(&text, METADATA_MAX);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    const struct json_value winner = json_root(docs[0]);
    put_others(&w, winner, NULL);
    put_others(&w, json_root(docs[1]), &winner);
    json_end_object(&w);
    rc = buf_keep(&text, arena, out);
done:
    json_free(docs[0]);
    json_free(docs[1]);
    return rc;
}

/* --- text ----------------------------------------------------------------------------------- */

struct document_piece {
    struct slice text;
    const char *type;
    uint32_t line;   /* of the file, with which it begins; 0: not known, or it says so itself */
    uint32_t number; /* from 0, of the pieces of this document */
};

/* Makes room behind the chunks that are there. */
static enum shoal_err append(struct document_in *d, const struct text_chunk *chunks, size_t len,
                             struct arena *arena)
{
    struct text_chunk *all = arena_array(arena, d->chunks_len + len, sizeof(*all));
    if (all == NULL) {
        return SHOAL_ENOMEM;
    }
    if (d->chunks_len > 0) {
        memcpy(all, d->chunks, d->chunks_len * sizeof(*all));
    }
    if (len > 0) {
        memcpy(all + d->chunks_len, chunks, len * sizeof(*all));
    }
    d->chunks = all;
    d->chunks_len += len;
    return SHOAL_OK;
}

static enum shoal_err cut(struct document_in *d, const struct document_piece *p,
                          struct arena *arena, struct errbuf *why)
{
    enum document_format format;
    struct document parsed;
    struct text_chunk *chunks;
    size_t len;
    enum shoal_err rc = document_format_parse(slice_from_str(p->type), &format, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = document_parse(p->text, format, arena, &parsed, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct chunk_config config = { .key = p->number == 0
                                                    ? d->key
                                                    : documents_key(d->key, p->number, arena) };
    if (config.key.data == NULL) {
        return SHOAL_ENOMEM;
    }
    rc = chunk_document(&parsed, &config, arena, &chunks, &len, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < len; i++) {
        chunks[i].begin += d->text_len;
        chunks[i].end += d->text_len;
        chunks[i].line += chunks[i].line > 0 && p->line > 0 ? p->line - 1 : 0;
    }
    d->text_len += parsed.text.len;
    d->title = d->title.len == 0 ? parsed.title : d->title;
    rc = documents_merge(parsed.metadata, d->metadata, arena, &d->metadata);
    return rc == SHOAL_OK ? append(d, chunks, len, arena) : rc;
}

/* --- files ---------------------------------------------------------------------------------- */

struct file_cutting {
    struct document_in *document;
    struct arena *arena;
};

static enum shoal_err on_part(void *arg, const struct extract_part *part, struct errbuf *why)
{
    struct file_cutting *c = arg;
    const struct document_piece piece = {
        .text = part->text, .type = part->type, .line = part->line, .number = part->number
    };
    enum shoal_err rc = cut(c->document, &piece, c->arena, why);
    return rc == SHOAL_OK && c->document->chunks_len > OP_POINTS_MAX
               ? err_set(why, SHOAL_ETOOBIG,
                         "over %d chunks; `shoal ingest` stores files of any "
                         "size",
                         OP_POINTS_MAX)
               : rc;
}

static enum shoal_err put_bytes(int fd, struct slice bytes, struct errbuf *why)
{
    while (bytes.len > 0) {
        const ssize_t n = write(fd, bytes.data, bytes.len);
        if (n < 0 && errno != EINTR) {
            return err_errno(why, errno, "data");
        }
        const size_t done = n < 0 ? 0 : (size_t)n;
        bytes = slice_make(bytes.data + done, bytes.len - done);
    }
    return lseek(fd, 0, SEEK_SET) == 0 ? SHOAL_OK : err_errno(why, errno, "data");
}

static enum shoal_err cut_file(struct document_in *d, const struct query_context *ctx,
                               struct errbuf *why)
{
    struct arena *arena = ctx->arena;
    struct file_cutting c = { .document = d, .arena = arena };
    const int fd = memfd_create("document", MFD_CLOEXEC);
    if (fd < 0) {
        return err_errno(why, errno, "data");
    }
    enum shoal_err rc = put_bytes(fd, d->data, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    char *name = arena_strndup(arena, d->name.data, d->name.len);
    char *type = d->type.len == 0 ? NULL : arena_strndup(arena, d->type.data, d->type.len);
    const struct extract_source source = { .fd = fd, .name = name, .type = type };
    rc = name == NULL || (d->type.len > 0 && type == NULL)
             ? SHOAL_ENOMEM
             : extract_file(&source, ctx->clock, ctx->deadline_ns, on_part, &c, why);
done:
    (void)close(fd);
    return rc;
}

/* --- all ------------------------------------------------------------------------------------ */

static enum shoal_err cut_text(struct document_in *d, struct arena *arena, struct errbuf *why)
{
    const char *type = d->type.len == 0 ? "text/plain"
                                        : arena_strndup(arena, d->type.data, d->type.len);
    const struct document_piece piece = { .text = d->text, .type = type, .line = d->line };
    return type == NULL ? SHOAL_ENOMEM : cut(d, &piece, arena, why);
}

enum shoal_err documents_cut(struct document_in *d, const struct query_context *ctx,
                             struct errbuf *why)
{
    struct arena *arena = ctx->arena;
    enum shoal_err rc = d->data.data != NULL ? cut_file(d, ctx, why) : cut_text(d, arena, why);
    if (rc == SHOAL_OK && d->chunks_len == 0 && d->original.len > 0) {
        /* The original needs a head. A chunk without text gets no vector, and is no passage. */
        const struct text_chunk empty = { .heading = SLICE_LIT(""), .text = SLICE_LIT("") };
        rc = append(d, &empty, 1, arena);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (d->chunks_len > OP_POINTS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "%zu chunks; at most %d. Send it in parts",
                       d->chunks_len, OP_POINTS_MAX);
    }
    d->points = arena_array(arena, d->chunks_len, sizeof(*d->points));
    if (d->points == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < d->chunks_len; i++) {
        d->points[i] = i == 0 ? documents_head_id(NULL, d->key)
                              : documents_chunk_id(d->chunks[i].id);
    }
    return SHOAL_OK;
}
