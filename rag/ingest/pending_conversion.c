#include "rag/ingest/pending_conversion.h"

#include "base/json/json_codec.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "rag/backlog.h"
#include "rag/ingest/conversion_job.h"
#include "rag/ingest/converter.h"
#include "rag/ingest/documents.h"
#include "rag/ingest/documents_cut.h"
#include "rag/ingest/documents_write.h"
#include "rag/parts.h"
#include "rag/payload_index.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_term.h"
#include "sync/store.h"

/* A file waits as long again as it has waited so far, which makes about forty tries. */
#define PAUSE_MIN_MS UINT64_C(30000)
#define PAUSE_MAX_MS (UINT64_C(6) * 3600 * 1000)
#define GIVE_UP_MS (UINT64_C(7) * 24 * 3600 * 1000)
#define RETRY_WARNING "its converter is tried again in the background, for up to seven days"

struct pending_conversion {
    struct slice ticket;
    uint64_t since_ms, tried_ms, due_ms;
    struct document_in document;
};

#define FIELD(key, member) JSON_FIELD(key, struct pending_conversion, member)
static const struct json_key pending_keys[] = {
    { FIELD("ticket", ticket) },
    { FIELD("since_ms", since_ms), .max = UINT64_MAX },
    { FIELD("tried_ms", tried_ms), .max = UINT64_MAX },
    { FIELD("due_ms", due_ms), .max = UINT64_MAX },
    { FIELD("name", document.name), .if_empty = JSON_LEFT_OUT },
    { FIELD("title", document.title), .if_empty = JSON_LEFT_OUT },
    { FIELD("drops_file_metadata", document.drops_file_metadata), .if_empty = JSON_LEFT_OUT },
    { FIELD("has_overlap", document.chunking.has_overlap), .if_empty = JSON_LEFT_OUT },
    { FIELD("overlap_words", document.chunking.overlap_words), .if_empty = JSON_LEFT_OUT },
};
static const struct json_type pending_type = { JSON_OBJECT_TYPE(struct pending_conversion,
                                                                pending_keys) };

/* The new version takes these members of the head as they are. */
static const struct json_key head_keys[] = {
    { JSON_FIELD_BY(PENDING_CONVERSION, pending_type) },
    { FIELD(PAYLOAD_DOCUMENT, document.id) },
    { FIELD(PAYLOAD_SOURCE, document.source) },
    { FIELD("hash", document.hash) },
    { FIELD("size", document.size), .max = UINT64_MAX },
    { FIELD("modified", document.modified), .max = UINT64_MAX },
    { FIELD("chunk_words", document.chunking.words_max) },
    { FIELD("file_follows", document.file_follows) },
    { JSON_FIELD_AS("original", struct pending_conversion, document.original, json_raw_type) },
};
static const struct json_type head_type = { JSON_OBJECT_TYPE(struct pending_conversion,
                                                             head_keys) };

static uint64_t now_ms(struct gateway *g)
{
    return clock_wall_ns(gateway_clock(g)) / NS_PER_MS;
}

/* Notes a try that has failed just now. */
static void schedule(struct pending_conversion *p, uint64_t at_ms)
{
    p->since_ms = p->since_ms < at_ms ? p->since_ms : at_ms;
    const uint64_t age_ms = at_ms - p->since_ms;
    const uint64_t pause_ms = age_ms < PAUSE_MIN_MS ? PAUSE_MIN_MS : age_ms;
    p->tried_ms = at_ms;
    p->due_ms = at_ms + (pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS);
}

/* --- the first miss --------------------------------------------------------------------------- */

static enum shoal_err arrange(const struct documents_batch *b, const struct caller *payer,
                              const struct document_in *given, struct document_in *d,
                              struct errbuf *why)
{
    struct pending_conversion p = { .since_ms = UINT64_MAX, .document = *given };
    SCOPED(buf_release) struct buf text = buf_make(b->ctx->arena->max);
    if (b->collection->drops_originals) {
        return err_set(why, SHOAL_EDENIED, "the collection's keep_originals is false");
    }
    if (d->file.len > STORE_ORIGINAL_BYTES_MAX || d->data.len > STORE_ORIGINAL_BYTES_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "a file of over %u MiB is not kept",
                       STORE_ORIGINAL_BYTES_MAX >> 20U);
    }
    TRY(payload_index_ensure(b->gateway, b->collection, b->ctx, PENDING_CONVERSION_TICKET, why));
    TRY(backlog_open(b->gateway, b->collection, b->ctx, payer, &p.ticket, why));
    schedule(&p, now_ms(b->gateway));
    TRY(json_encode(&pending_type, &p, &text));
    return buf_keep(&text, b->ctx->arena, &d->pending_conversion);
}

enum shoal_err pending_conversions_note(struct documents_batch *b,
                                        const struct documents_request *request)
{
    for (struct document_in *d = b->in.list; d < b->in.list + b->in.len; d++) {
        if (d->has_missed_converter && d->is_last) {
            struct errbuf why = { 0 };
            const enum shoal_err rc = arrange(b, request->caller, &request->list[d->place], d,
                                              &why);
            if (rc != SHOAL_OK) {
                (void)err_prefix(&why, rc, "its converter is not tried again");
            }
            TRY(documents_add_warning(&d->warnings,
                                      slice_from_str(rc == SHOAL_OK ? RETRY_WARNING : why.text),
                                      b->ctx->arena));
        }
    }
    return SHOAL_OK;
}

void pending_conversions_wake(const struct documents_batch *b)
{
    for (const struct document_in *d = b->in.list; d < b->in.list + b->in.len; d++) {
        if (d->pending_conversion.len > 0) {
            conversion_job_wake(rag_parts(b->gateway)->conversions, clock_mono_ns(b->ctx->clock));
        }
    }
}

/* --- retries ---------------------------------------------------------------------------------- */

enum shoal_err pending_conversions_filter(struct gateway *g, uint64_t started_ms,
                                          struct arena *arena, const struct filter **out)
{
    const uint64_t at_ms = now_ms(g);
    const uint64_t before_ms = started_ms < at_ms ? started_ms : 0; /* The clock may be set back. */
    const uint64_t old_ms = at_ms < GIVE_UP_MS ? 0 : at_ms - GIVE_UP_MS;
    return filter_build(
        WHERE_ALL(WHERE_ANY(WHERE_AT_MOST(PENDING_CONVERSION ".due_ms", at_ms),
                            WHERE_AT_MOST(PENDING_CONVERSION ".tried_ms", before_ms)),
                  WHERE_AT_MOST(PENDING_CONVERSION ".since_ms",
                                rag_parts(g)->converters->len > 0 ? (uint64_t)INT64_MAX : old_ms)),
        arena, out);
}

/* A client can write any payload, so the point must be the head of the document that it names. */
static enum shoal_err convert(struct documents_writer *w, const struct shard_record *found,
                              struct pending_conversion *p, struct errbuf *why)
{
    const struct documents_batch *b = w->batch;
    const struct shard_fetch what = { .attachment = true };
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct document_in *d = &p->document;
    struct documents_head head;
    struct query_records file;
    struct documents_stored stored;
    TRY(payload_parse(found->payload, &doc));
    TRY(json_decode(&head_type, json_root(doc), b->ctx->arena, p, why));
    TRY(documents_read_heads(w, &d->id, 1, &head, why));
    if (point_id_compare(&head.id, &found->id) != 0 || head.version != found->version) {
        return err_set(why, SHOAL_ECONFLICT, "the point is not the document's present head");
    }
    if (converters_find(rag_parts(b->gateway)->converters, d->id, d->name) == NULL) {
        return err_set(why, SHOAL_ENOTFOUND, "this gateway has no converter for it");
    }
    TRY(query_fetch(w->collection, &w->ctx, &head.id, 1, &what, &file, why));
    if (file.len == 0 || file.records[0].payload.len == 0) {
        return err_set(why, SHOAL_ENOTFOUND, "its file was not kept");
    }
    d->data = file.records[0].payload;
    d->drops_original = !head.has_file;
    d->if_version = head.record_version;
    d->has_if_version = d->is_retry = true;
    struct strict_request r = b->request;
    r.why = why;
    return documents_put(b->gateway, NULL, r, &(struct documents_request){ .list = d, .len = 1 },
                         b->op_id, &stored);
}

/* Without its "reading_hash" the document is not taken for unchanged when it is sent again. */
static enum shoal_err give_up(struct documents_writer *w, const struct documents_head *head,
                              struct errbuf *why)
{
    TRY(head->has_file ? SHOAL_OK : documents_attach(w, head, SLICE_LIT(""), why));
    return documents_set_members(
        w, head, SLICE_LIT("{\"" PENDING_CONVERSION "\":null,\"reading_hash\":null}"), why);
}

/* SHOAL_EEXISTS: the head has changed. */
static enum shoal_err postpone(struct documents_writer *w, const struct shard_record *found,
                               struct pending_conversion *p, struct errbuf *why)
{
    struct documents_head head = { .id = found->id, .version = found->version, .parts = 1 };
    struct slice change;
    TRY(documents_head_read(found->payload, &w->scratch, &head));
    schedule(p, now_ms(w->batch->gateway));
    if (p->tried_ms - p->since_ms >= GIVE_UP_MS) {
        return give_up(w, &head, why);
    }
    TRY(JSON_BUILD_IN(&w->scratch, &change, KV_AS(PENDING_CONVERSION, p, pending_type)));
    return documents_set_members(w, &head, change, why);
}

enum shoal_err pending_conversion_retry(struct gateway *g, struct strict_request r,
                                        const struct shard_record *found,
                                        const uint8_t op_id[OP_ID_LEN])
{
    const struct documents_batch b = {
        .gateway = g, .request = r, .ctx = r.ctx, .collection = r.collection, .op_id = op_id
    };
    struct pending_conversion p = { .since_ms = 0 };
    struct errbuf failure = { 0 };
    SCOPED(documents_writer_release) struct documents_writer w;
    documents_writer_init(&w, &b, r.collection, op_id);
    const enum shoal_err converted = convert(&w, found, &p, &failure);
    if (converted == SHOAL_OK) {
        return SHOAL_OK;
    }
    if (rag_parts(g)->converters->is_stopping) {
        return SHOAL_ECANCELED;
    }
    log_info("a conversion is still pending", LOG_STR("collection", r.collection->name),
             LOG_ERR(converted, &failure));
    w.ctx.meter = NULL; /* No quota refuses the note, or the file would be tried without a pause. */
    const enum shoal_err noted = postpone(&w, found, &p, r.why);
    return noted == SHOAL_EEXISTS ? SHOAL_OK : noted;
}
