#include "rag/ingest/documents_cut.h"

#include "base/encoding.h"
#include "base/json/json_body.h"
#include "base/json/json_members.h"
#include "extract/extract.h"
#include "query/own.h"
#include "rag/ingest/converter.h"
#include "rag/ingest/documents_head.h"
#include "rag/ingest/documents_named.h"
#include "rag/ingest/documents_scan.h"
#include "rag/ingest/extractor.h"
#include "shard/state/op.h"
#include "text/chunk/condense.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define METADATA_MAX (8u << 20)

_Static_assert(OP_POINTS_MAX <= PARSER_CHUNKS_MAX, "a worker sends all chunks that can be stored");

/* --- text ----------------------------------------------------------------------------------- */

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

static enum shoal_err parse(const struct documents_cutter *c, struct parser_job *jobs, size_t len,
                            struct errbuf *why)
{
    return extractor_parse(c->gateway, c->ctx, c->parsers, c->owner, jobs, len, why);
}

enum shoal_err documents_add_warning(struct slice *warnings, struct slice text, struct arena *arena)
{
    struct buf all;
    struct json_writer w;
    buf_init(&all, METADATA_MAX);
    (void)buf_append(&all, warnings->data, warnings->len - (warnings->len > 0)); /* without "]" */
    (void)buf_append_char(&all, warnings->len > 0 ? ',' : '[');
    json_writer_init(&w, &all);
    json_put_string(&w, text);
    (void)buf_append_char(&all, ']');
    return buf_keep(&all, arena, warnings);
}

/* Adds a parsed text to the document. `number` counts its texts from 0, and `line` is the line of
 * the file with which this one begins, or 0. */
static enum shoal_err add_text(struct document_in *d, const struct parser_job *parsed,
                               uint32_t number, uint32_t line, struct arena *arena,
                               struct errbuf *why)
{
    if (parsed->rc != SHOAL_OK) {
        return parsed->why.len == 0
                   ? parsed->rc
                   : err_set(why, parsed->rc, "%.*s", (int)parsed->why.len, parsed->why.data);
    }
    if (d->chunks_len + parsed->chunks_len > OP_POINTS_MAX) {
        return d->data.data != NULL
                   ? err_set(why, SHOAL_ETOOBIG,
                             "over %d chunks; `shoal ingest` stores files of any size",
                             OP_POINTS_MAX)
                   : err_set(why, SHOAL_ETOOBIG, "%zu chunks; at most %d. Send it in parts",
                             parsed->chunks_len, OP_POINTS_MAX);
    }
    /* The ids are made here, so that a worker cannot name the points of another document. */
    struct text_chunk *chunks = parsed->chunks;
    const struct slice key = number == 0 ? d->key : documents_key(d->key, number, arena);
    if (key.data == NULL || chunk_set_ids(chunks, parsed->chunks_len, key) != SHOAL_OK ||
        (parsed->why.len > 0 &&
         documents_add_warning(&d->warnings, parsed->why, arena) != SHOAL_OK)) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < parsed->chunks_len; i++) {
        chunks[i].begin += d->text_len;
        chunks[i].end += d->text_len;
        chunks[i].line += chunks[i].line > 0 && line > 0 ? line - 1 : 0;
    }
    d->text_len += parsed->text_len;
    d->heading = d->heading.len == 0 ? parsed->heading : d->heading;
    d->file_title = d->file_title.len == 0 ? parsed->title : d->file_title;
    TRY(documents_merge(parsed->metadata, d->file_metadata, arena, &d->file_metadata));
    return append(d, chunks, parsed->chunks_len, arena);
}

/* --- files ---------------------------------------------------------------------------------- */

struct file_cutting {
    const struct documents_cutter *cutter;
    struct document_in *document;
};

enum shoal_err documents_keep_reading(struct document_in *d, const struct extract_part *last,
                                      struct arena *arena)
{
    struct buf text;
    struct json_writer w;
    d->pages = last->pages;
    d->has_pages = true;
    d->reader = slice_make(arena_strndup(arena, last->reader.data, last->reader.len),
                           last->reader.len);
    if (d->reader.data == NULL) {
        return SHOAL_ENOMEM;
    }
    if (last->warnings.len == 0) {
        return SHOAL_OK;
    }
    buf_init(&text, METADATA_MAX);
    json_writer_init(&w, &text);
    json_put_lines(&w, last->warnings);
    return buf_keep(&text, arena, &d->warnings);
}

static enum shoal_err on_part(void *arg, const struct extract_part *part, struct errbuf *why)
{
    const struct file_cutting *f = arg;
    struct parser_job job = { .source = part->text, .chunking = f->document->chunking };
    TRY(document_format_parse(slice_from_str(part->type), &job.format, why));
    TRY(parse(f->cutter, &job, 1, why));
    if (part->is_last) {
        TRY(documents_keep_reading(f->document, part, f->cutter->ctx->arena));
    }
    return add_text(f->document, &job, part->number, part->line, f->cutter->ctx->arena, why);
}

static enum shoal_err cut_file(const struct documents_cutter *cutter, struct document_in *d,
                               struct errbuf *why)
{
    const struct query_context *ctx = cutter->ctx;
    struct arena *arena = ctx->arena;
    struct file_cutting c = { .cutter = cutter, .document = d };
    const struct converter_job job = { .gateway = cutter->gateway,
                                       .all = cutter->converters,
                                       .converter = d->converter,
                                       .collection = cutter->collection,
                                       .ctx = ctx,
                                       .bytes = d->data,
                                       .has_missed = d->is_retry ? NULL
                                                                 : &d->has_missed_converter };
    int fd = -1;
    TRY(extract_open_bytes(d->data, &fd, why));
    char *name = arena_strndup(arena, d->name.data, d->name.len);
    char *type = d->type.len == 0 ? NULL : arena_strndup(arena, d->type.data, d->type.len);
    char *ocr = d->ocr.len == 0 ? NULL : arena_strndup(arena, d->ocr.data, d->ocr.len);
    char encoding[ENCODING_LABEL_BYTES_MAX + 2]; /* One that is too long stays so. */
    (void)slice_put(encoding, sizeof(encoding), 0, d->encoding);
    const struct extract_source source = { .fd = fd,
                                           .name = name,
                                           .type = type,
                                           .ocr = ocr,
                                           .encoding = d->encoding.len > 0 ? encoding : NULL };
    const enum shoal_err rc = name == NULL || (d->type.len > 0 && type == NULL) ||
                                      (d->ocr.len > 0 && ocr == NULL)
                                  ? SHOAL_ENOMEM
                                  : converter_extract(&job, &source, on_part, &c, why);
    (void)close(fd);
    return rc;
}

/* --- all ------------------------------------------------------------------------------------ */

static enum shoal_err find_format(const struct document_in *d, enum document_format *out,
                                  struct errbuf *why)
{
    return document_format_parse(d->type.len == 0 ? SLICE_LIT("text/plain") : d->type, out, why);
}

/* A worker is shared only by the requests of one tenant to the same points of one collection and
 * shard key. The id of a shard stands for the last two, since no id is used twice. */
static enum shoal_err name_owner(const struct collection *c, const struct query_context *ctx,
                                 const char **out)
{
    struct buf name;
    struct slice kept = { NULL, 0 };
    buf_init(&name, METADATA_MAX);
    (void)buf_printf(&name, "%" PRIu64 " %" PRIu64 " %zu ", ctx->flow, c->shards[0].id,
                     c->groups_len);
    (void)buf_append_slice(&name, collection_owner(c));
    const enum shoal_err rc = buf_keep(&name, ctx->arena, &kept);
    *out = kept.data;
    return rc;
}

enum shoal_err documents_cut_pass_on(struct parser_pool *parsers, const struct query_context *ctx,
                                     const struct collection *from, const struct collection *to)
{
    const char *former = NULL;
    const char *next = NULL;
    TRY(name_owner(from, ctx, &former));
    TRY(name_owner(to, ctx, &next));
    parser_pool_pass_on(parsers, former, next);
    return SHOAL_OK;
}

enum shoal_err documents_cut_begin(struct documents_cutter *out, const struct document_in *list,
                                   size_t len, struct errbuf *why)
{
    const struct query_context *ctx = out->ctx;
    out->jobs = arena_array(ctx->arena, len, sizeof(*out->jobs));
    if (out->jobs == NULL || name_owner(out->collection, ctx, &out->owner) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        if (find_format(&list[i], &out->jobs[i].format, NULL) == SHOAL_OK) {
            out->jobs[i].source = list[i].text;
            out->jobs[i].chunking = list[i].chunking;
        }
    }
    return parse(out, out->jobs, len, why);
}

static enum shoal_err cut_text(const struct documents_cutter *c, struct document_in *d,
                               struct errbuf *why)
{
    enum document_format format;
    const enum shoal_err rc = find_format(d, &format, why);
    return rc == SHOAL_OK ? add_text(d, &c->jobs[d->place], 0, d->line, c->ctx->arena, why) : rc;
}

/* A client reads a file itself if it is old, the file is too large, or the converter forbidden. */
static enum shoal_err warn_of_converter(const struct documents_cutter *c, struct document_in *d)
{
    const struct converter *v = converters_find(c->converters, d->id, d->name);
    if (v == NULL || d->reader.len == 0 || documents_is_converted(d) ||
        (d->warnings.len > 0 && memmem(d->warnings.data, d->warnings.len, CONVERTER_UNUSED,
                                       strlen(CONVERTER_UNUSED)) != NULL)) {
        return SHOAL_OK;
    }
    return documents_add_warning(
        &d->warnings,
        slice_from_str(converter_is_allowed(v, c->collection, c->ctx)
                           ? CONVERTER_UNUSED
                           "the client sent its text, as it does for files over 16 MiB"
                           : CONVERTER_UNUSED CONVERTER_FORBIDDEN),
        c->ctx->arena);
}

/* A file is read only if its owner has no scan or conversion with the same bytes. */
static enum shoal_err copy_or_cut(const struct documents_cutter *c, struct document_in *d,
                                  struct errbuf *why)
{
    if (d->data.data == NULL && !d->reuses_ocr) {
        const enum shoal_err rc = warn_of_converter(c, d);
        return rc == SHOAL_OK ? cut_text(c, d, why) : rc;
    }
    d->converter = d->reuses_ocr ? d->converter : converters_find(c->converters, d->id, d->name);
    for (size_t i = 0; i <= DOCUMENTS_OTHERS_MAX && d->chunking.words_max == 0; i++) {
        const enum shoal_err rc = c->sources[i] == NULL
                                      ? SHOAL_ENOTFOUND
                                      : documents_scan_copy(c->sources[i], c->ctx, d, why);
        if (rc != SHOAL_ENOTFOUND) {
            return rc == SHOAL_OK ? chunk_set_ids(d->chunks, d->chunks_len, d->key) : rc;
        }
    }
    return d->reuses_ocr ? err_set(why, SHOAL_ENOTFOUND, "no scan with this hash is stored")
                         : cut_file(c, d, why);
}

/* Only the last part tells its reader. */
static bool is_from_file(const struct document_in *d)
{
    return d->reader.len > 0 || (d->is_part && d->line > 0);
}

static struct slice find_title(const struct document_in *d)
{
    if (d->file_title.len > 0) {
        return d->file_title;
    }
    if (is_from_file(d)) {
        return document_file(d->name.len > 0 ? d->name : d->id);
    }
    return d->heading.len > 0 ? d->heading : SLICE_LIT("");
}

bool documents_is_blank_file(struct slice bytes)
{
    /* White space and the mark of byte order, in UTF-8 and UTF-16. The zero at the end counts. */
    static const char blank[] = " \t\r\n\xEF\xBB\xBF\xFE\xFF";
    for (size_t i = 0; i < bytes.len; i++) {
        if (memchr(blank, bytes.data[i], sizeof(blank)) == NULL) {
            return false;
        }
    }
    return true;
}

/* The warnings may tell why, as for a scan without OCR. */
enum shoal_err documents_refuse_blank(const struct document_in *d, struct errbuf *why)
{
    (void)err_set(why, SHOAL_EVALIDATION,
                  "it has no text, so nothing is changed; delete the document, or give "
                  "`allow_empty`%s%.*s",
                  d->warnings.len > 0 ? "; warnings: " : "", (int)d->warnings.len,
                  d->warnings.len > 0 ? d->warnings.data : "");
    return err_because(why, ERR_CAUSE_NO_TEXT, SHOAL_EVALIDATION);
}

enum shoal_err documents_cut(const struct documents_cutter *c, struct document_in *d,
                             struct errbuf *why)
{
    struct arena *arena = c->ctx->arena;
    d->is_blank_file |= d->data.data != NULL && documents_is_blank_file(d->data);
    TRY(copy_or_cut(c, d, why));
    if (d->title.len == 0 && d->part == 0 && !d->keeps_title) {
        d->title = find_title(d);
    }
    TRY(documents_metadata_join(d, arena));
    if (d->chunks_len == 0 && !d->is_original_only && !documents_is_one_of_parts(d)) {
        /* The record needs a head. A chunk without text gets no vector, and is no passage. */
        const struct text_chunk empty = { .heading = SLICE_LIT(""), .text = SLICE_LIT("") };
        TRY(d->may_be_empty ? append(d, &empty, 1, arena) : documents_refuse_blank(d, why));
    }
    d->points = arena_array(arena, d->chunks_len, sizeof(*d->points));
    if (d->points == NULL ||
        chunk_mark_tails(d->chunks, d->chunks_len, d->part > 0, &d->tail_rows) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < d->chunks_len; i++) {
        d->points[i] = i == 0 ? documents_head_id(NULL, d->key)
                              : documents_chunk_id(d->chunks[i].id);
    }
    return SHOAL_OK;
}
