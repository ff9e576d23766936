#include "rag/ingest/documents_text.h"

#include "base/hash.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "query/own.h"
#include "rag/ingest/documents_excerpt.h"
#include "rag/ingest/documents_head.h"
#include "server/documents/payload.h"
#include "text/selection.h"
#include "text/text_type.h"

#define SCRATCH_BYTES_MAX (1u << 30)
#define BYTE_STEPS 16 /* the cost of reading a byte (base/work.h) */

/* --- writing ---------------------------------------------------------------------------------- */

static enum shoal_err is_given_back(const struct document_in *d, bool *out)
{
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    SCOPED(buf_release) struct buf text = buf_make(EXCERPT_BYTES_MAX);
    struct fragment *list = arena_array(&scratch, d->chunks_len, sizeof(*list));
    struct document joined;
    TRY_ALLOC(list);
    for (size_t i = 0; i < d->chunks_len; i++) {
        const struct text_chunk *c = &d->chunks[i];
        list[i] = (struct fragment){ c->text, c->gap,  c->blocks, c->heading, c->begin,
                                     c->end,  c->page, c->line,   .at = 0 };
    }
    TRY(fragments_join(list, d->chunks_len, &scratch, &joined));
    selection_text(&joined, 0, joined.text.len, &text);
    *out = slice_equal(buf_slice(&text), d->text);
    return text.failed;
}

static bool is_own_text(const struct document_in *d)
{
    return d->text.len > 0 && d->reader.len == 0 && d->line == 0 && d->file.len == 0 && !d->is_part;
}

enum shoal_err documents_keep_text(struct document_in *d, struct arena *arena)
{
    bool is_needless = false;
    if (!is_own_text(d) || d->original.len > 0 || d->chunks_len == 0 ||
        d->chunks[0].text.len == 0 ||
        d->text.len > (d->is_update ? DOCUMENT_UPDATE_KEPT_MAX : DOCUMENT_TEXT_KEPT_MAX)) {
        return SHOAL_OK;
    }
    TRY(is_given_back(d, &is_needless));
    return is_needless ? SHOAL_OK : JSON_BUILD_IN(arena, &d->original, KV("text", d->text));
}

/* --- reading ---------------------------------------------------------------------------------- */

/* out->data stays NULL if the head keeps none. */
static enum shoal_err read_kept(struct slice payload, struct arena *arena, struct slice *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    struct slice text;
    TRY(payload_parse(payload, &doc));
    if (json_get(json_root(doc), "original", &v) && json_get(v, "text", &v) &&
        json_string(v, &text)) {
        *out = slice_make(arena_strndup(arena, text.data, text.len), text.len);
        TRY_ALLOC(out->data);
    }
    return SHOAL_OK;
}

/* Lists the chunks of all parts, which must be of the head's version. */
static enum shoal_err open_parts(const struct documents_head *head, struct open_document *d,
                                 struct errbuf *why)
{
    const struct point_id unowned = documents_head_id(NULL, head->document);
    if (collection_owner(d->collection).len == 0 && point_id_compare(&head->id, &unowned) != 0) {
        d->tenant = head->tenant;
    }
    const enum shoal_err rc = documents_open(d, why);
    d->stamp = documents_stamp(head);
    if (rc == SHOAL_ENOTFOUND) {
        TRY(documents_confirm(d->collection, d->ctx, d->stamp, &(struct query_records){ .len = 0 },
                              1, why));
    }
    return rc;
}

static enum shoal_err join_passages(struct strict_request r, const struct shard_record *record,
                                    struct slice *out)
{
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    struct query_context ctx = *r.ctx;
    struct documents_head head = { .id = record->id, .version = record->version, .parts = 1 };
    struct excerpt e;
    ctx.arena = &scratch;
    TRY(documents_head_read(record->payload, &scratch, &head));
    struct open_document d = { .collection = r.collection,
                               .ctx = &ctx,
                               .id = head.document,
                               .chunks = head.points,
                               .chunks_len = head.points_len,
                               .stamp = documents_stamp(&head) };
    TRY(head.parts > 1 ? open_parts(&head, &d, r.why) : SHOAL_OK);
    TRY(documents_excerpt(&d, 0, d.chunks_len, &e, r.why));
    if (ctx.stats != NULL) {
        atomic_fetch_add(&ctx.stats->work, BYTE_STEPS * e.document.text.len);
    }
    struct buf text = buf_make(EXCERPT_BYTES_MAX);
    selection_text(&e.document, 0, e.document.text.len, &text);
    TRY(buf_keep(&text, r.ctx->arena, out));
    *out = out->len > 0 ? *out : SLICE_LIT("");
    return SHOAL_OK;
}

enum shoal_err documents_text(struct strict_request r, const struct shard_record *head,
                              struct slice *out)
{
    *out = slice_make(NULL, 0);
    TRY(read_kept(head->payload, r.ctx->arena, out));
    return out->data != NULL ? SHOAL_OK : join_passages(r, head, out);
}

/* --- updating --------------------------------------------------------------------------------- */

/* A title is embedded with each passage, so a new one is stored as a new text is. So is a vector.
 */
static enum shoal_err take_stored_text(struct strict_request r, const struct documents_head *head,
                                       bool is_kept, struct document_in *d)
{
    const struct shard_record record = { .id = head->id,
                                         .version = head->version,
                                         .payload = head->payload };
    struct slice text;
    char hash[DOCUMENTS_DIGEST_LEN + 1];
    TRY(documents_text(r, &record, &text));
    documents_print_digest(hash64(text.data, text.len), hash);
    if (is_kept || slice_is(head->hash, hash)) {
        d->text = text;
        d->may_be_empty = true;
        d->if_version = d->has_if_version ? d->if_version : head->record_version;
        d->has_if_version = true;
    }
    return SHOAL_OK;
}

enum shoal_err documents_text_continue(struct strict_request r, struct document_in *d)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct arena *arena = r.ctx->arena;
    struct documents_head head;
    struct json_value v;
    struct slice original = { NULL, 0 };
    TRY(documents_head_fetch(r.collection, r.ctx, &d->id, 1, &head, r.why));
    if (!head.is_there) {
        TRY(documents_check_version(d, &head, r.why));
        return err_set(r.why, SHOAL_ENOTFOUND, "no document `%.*s` is stored", (int)d->id.len,
                       d->id.data);
    }
    TRY(payload_parse(head.payload, &doc));
    const struct json_value stored = json_root(doc);
    if (json_get(stored, "original", &v) && json_kind(v) == JSON_OBJECT) {
        TRY(json_keep(&(struct json_reader){ .arena = arena }, v, &original));
    }
    const bool is_kept = original.len > 0 && json_get(v, "text", &v) && json_kind(v) == JSON_STRING;
    const bool is_file = head.has_file || json_string_or(stored, "reader", "").len > 0;
    const bool has_vector = d->vector.values != NULL;
    const bool has_new_title = d->title.data != NULL && !slice_equal(d->title, head.title);
    if (d->text.data == NULL && (has_vector || has_new_title) && !is_file) {
        TRY(take_stored_text(r, &head, is_kept, d));
    }
    if (d->text.data == NULL) {
        return has_vector ? err_refuse(r.why,
                                       "vector: the text of `%.*s` is not kept as it was "
                                       "given, so the update needs `text` too",
                                       (int)d->id.len, d->id.data)
                          : SHOAL_OK;
    }
    /* Only a head with "reading_hash" tells the type of its text. */
    if (d->type.len == 0 && head.type.len == 0 &&
        (is_file || !json_get(stored, "reading_hash", &v))) {
        d->type = slice_from_str(document_type_of_id(d->id));
    }
    if (original.len > 0) {
        const bool fits = d->text.len <= DOCUMENT_UPDATE_KEPT_MAX;
        TRY(JSON_BUILD_IN(arena, &d->original, fits ? KV("text", d->text) : KV_NULL("text")));
        TRY(documents_merge(original, d->original, arena, &d->original));
    }
    return SHOAL_OK;
}
