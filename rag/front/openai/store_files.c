#include "rag/front/openai/store_files.h"

#include "base/json/json_codec.h"
#include "base/json/json_members.h"
#include "query/own.h"
#include "rag/background/retention.h"
#include "rag/front/openai/subcall.h"
#include "rag/ingest/documents.h"
#include "rag/ingest/documents_head.h"
#include "rag/ingest/documents_named.h"
#include "rag/payload_index.h"
#include "server/documents/payload.h"
#include "server/front/http/call.h"
#include "server/service/request.h"
#include "shard/filter/filter.h"

#include <stdlib.h>

#define HEADS_AT_ONCE 256
#define POLL_AFTER_MS "250"
/* The chunker counts words, of which English has five in seven tokens. */
#define WORDS_OF(tokens) ((tokens)*5 / 7)

/* --- JSON ------------------------------------------------------------------------------------- */

static const struct json_key size_keys[] = {
    { JSON_FIELD("max_chunk_size_tokens", struct store_chunking, tokens), .min = 100, .max = 4096,
      .required = true, .description = "The maximum size of a chunk." },
    { JSON_FIELD("chunk_overlap_tokens", struct store_chunking, overlap), .max = 2048,
      .required = true, .description = "The maximum overlap of chunks, in whole sentences." },
};
static const struct json_type size_type = { JSON_OBJECT_TYPE(struct store_chunking, size_keys) };
static const struct json_key chunking_keys[] = {
    { WORD_KEY("type", struct store_chunking, is_static, "auto", "static"), .required = true,
      .description = "`auto` makes chunks of about 210 tokens." },
    { NESTED_KEY("static", &size_type), .description = "The sizes, for that type." },
};
const struct json_type store_chunking_type = { .name = "ChunkingStrategy",
                                               .description = "How files are split into chunks.",
                                               JSON_KEYS(chunking_keys) };

enum shoal_err store_take_chunking(struct json_reader *r, struct json_value v, void *out)
{
    struct store_chunking *c = out;
    *c = (struct store_chunking){ .tokens = 0 };
    const enum shoal_err rc = JSON_READ_CLOSED(r, v, chunking_keys, c);
    if (rc == SHOAL_OK && c->is_static != (c->tokens > 0)) {
        return err_set(r->why, SHOAL_EINVAL, "static: goes with the type static, and only with it");
    }
    return rc == SHOAL_OK && c->overlap > c->tokens / 2
               ? err_set(r->why, SHOAL_EINVAL, "chunk_overlap_tokens: at most half of the size")
               : rc;
}

static const struct json_type chunked_kind_type = { .words = JSON_NAMES("other", "static") };
static const struct json_type chunked_type = { JSON_MEMBERS(
    { JSON_FIELD_BY("type", chunked_kind_type), .description = "`other`: Shoal's own chunks." },
    { JSON_FIELD_BY_OPT("static", size_type), .description = "The sizes that were given." }) };
static const struct json_type error_type = { JSON_MEMBERS(
    { JSON_FIELD("code", struct store_file, code), .description = "OpenAI's code for the error." },
    { JSON_FIELD("message", struct store_file, message), .description = "The cause." }) };

static bool has_error(const void *file)
{
    return ((const struct store_file *)file)->code.len > 0;
}

CONSTANT_TYPE(const_store_file, "\"vector_store.file\"");
const struct json_type store_status_type = { .words = JSON_NAMES("in_progress", "completed",
                                                                 "failed", "cancelled"),
                                             .description = "`in_progress`: vectors are missing." };

static const struct json_key file_keys[] = {
    { JSON_FIELD("id", struct store_file, id), .description = "The file's id." },
    { JSON_FIELD_BY("object", const_store_file) },
    { JSON_FIELD("vector_store_id", struct store_file, place.store),
      .description = "The store's id." },
    { JSON_FIELD("created_at", struct store_file, created_s),
      .description = "Seconds since 1970." },
    { JSON_FIELD("usage_bytes", struct store_file, bytes), .description = "The file's size." },
    { JSON_FIELD_AS("status", struct store_file, status, store_status_type) },
    { JSON_FIELD_BY("last_error", error_type), .if_empty = JSON_AS_NULL, .is_there = has_error,
      .description = "Why it has failed, or what delays its embedding." },
    { JSON_FIELD_AS("attributes", struct store_file, attributes, resource_map_type) },
    { JSON_FIELD_AS("chunking_strategy", struct store_file, chunking, chunked_type),
      .description = "How it was split into chunks." },
    { JSON_FIELD_AS("warnings", struct store_file, warnings, json_raw_type),
      .if_empty = JSON_LEFT_OUT, .description = "The parts of the file that could not be read." },
};
const struct json_type store_file_type = { .name = "VectorStoreFile",
                                           JSON_OBJECT_TYPE(struct store_file, file_keys) };

#define COUNT(key, member) JSON_FIELD(key, struct store_files, member), .description = "A count."
const struct json_type store_counts_type = {
    .name = "FileCounts",
    .description = "The files that the caller may read, by their status.",
    JSON_MEMBERS({ COUNT("in_progress", counts[STORE_RUNS]) },
                 { COUNT("completed", counts[STORE_COMPLETED]) },
                 { COUNT("failed", counts[STORE_FAILED]) },
                 { COUNT("cancelled", counts[STORE_CANCELLED]) }, { COUNT("total", total) }),
};

/* This is the member "original" of a file's document. */
static const struct json_key note_keys[] = {
    { JSON_FIELD("openai_file", struct store_file, id) },
    { JSON_FIELD("batch", struct store_file, batch) },
    { JSON_FIELD("created_at", struct store_file, created_s) },
    { JSON_FIELD("tokens", struct store_file, chunking.tokens) },
    { JSON_FIELD("overlap", struct store_file, chunking.overlap) },
    { JSON_FIELD("cancelled", struct store_file, is_cancelled) },
    { JSON_FIELD("code", struct store_file, code) },
    { JSON_FIELD("message", struct store_file, message) },
};
static const struct json_type note_type = { JSON_OBJECT_TYPE(struct store_file, note_keys) };

static const struct json_key head_keys[] = {
    { JSON_FIELD(PAYLOAD_DOCUMENT, struct store_file, place.document) },
    { JSON_FIELD("size", struct store_file, bytes) },
    { JSON_FIELD_AS("metadata", struct store_file, attributes, json_raw_type) },
    { JSON_FIELD_AS("warnings", struct store_file, warnings, json_raw_type) },
};
static const struct json_type head_type = { JSON_OBJECT_TYPE(struct store_file, head_keys) };

/* --- reading ---------------------------------------------------------------------------------- */

struct store_listing {
    enum store_selection selection;
    struct slice id;
    struct file_place place; /* has a document if the id names one that is no upload */
    struct store_files *out;
};

/* A caller who sees all points does not get the files of tenants, which it could not change. */
static enum shoal_err filter_heads(struct call *sub, enum store_selection selection,
                                   struct slice id, const struct filter **out)
{
    const struct scalar value = { .kind = SCALAR_TEXT, .text = id };
    const struct slice key = selection == STORE_ONE_BATCH ? SLICE_LIT("original.batch")
                                                          : SLICE_LIT("original.openai_file");
    const struct filter *parts[] = { NULL, NULL };
    if ((selection != STORE_ALL_FILES &&
         filter_has_value(key, &value, 1, selection == STORE_ALL_UPLOADS, sub->arena, &parts[0],
                          NULL) != SHOAL_OK) ||
        (collection_owner(sub->part).len == 0 &&
         filter_is_absent(SLICE_LIT(TENANT_MEMBER), sub->arena, &parts[1], NULL) != SHOAL_OK) ||
        filter_all(parts, 2, sub->arena, out) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    return documents_beginnings(*out, sub->arena, out);
}

static enum shoal_err take_creation(struct call *sub, struct slice payload, struct store_file *f)
{
    SCOPED(arena_release) struct arena scratch = arena_make(sub->arena->max);
    struct documents_head head = { .version = 0 };
    TRY(documents_head_read(payload, &scratch, &head));
    f->created_s = (uint64_t)head.created_us / 1000000;
    return SHOAL_OK;
}

/* Appends the file that the payload of a document's first passage describes. */
static enum shoal_err read_head(struct call *sub, struct slice payload, struct buf *files)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct store_file f = { .place = { sub->names[0], sub->options.tenant, SLICE_LIT("") },
                            .status = STORE_COMPLETED };
    TRY(json_parse(payload, &doc, &sub->why));
    const struct json_value head = json_root(doc);
    struct json_value v = head;
    TRY(json_decode(&head_type, head, sub->arena, &f, &sub->why));
    if (!file_is_upload(f.place.document)) {
        TRY(take_creation(sub, payload, &f));
    } else if (json_get(head, "original", &v) && json_kind(v) == JSON_OBJECT) {
        TRY(json_decode(&note_type, v, sub->arena, &f, &sub->why));
    }
    TRY(file_id_make(&f.place, sub->arena, &f.id));
    f.chunking.is_static = f.chunking.tokens > 0;
    if (json_string_or(head, PAYLOAD_TEXT, "").len == 0) {
        f.status = f.is_cancelled ? STORE_CANCELLED : STORE_FAILED;
    } else if (!json_get(head, "hash", &v)) { /* A large document is written in several steps. */
        f.status = STORE_RUNS;
    }
    if (f.status == STORE_FAILED && f.code.len == 0) {
        f.code = SLICE_LIT("invalid_file");
        f.message = SLICE_LIT("no text was found in the file");
    }
    return buf_append(files, &f, sizeof(f));
}

/* Heads are large, so each page of them is dropped before the next is read. */
static enum shoal_err read_heads(struct call *sub, const struct filter *heads, struct buf *files)
{
    SCOPED(arena_release) struct arena scratch = arena_make(sub->arena->max);
    struct query_context ctx = sub->ctx;
    struct shard_scroll q = { .limit = HEADS_AT_ONCE, .filter = heads, .what.with_payload = true };
    struct query_records found = { .has_next = true };
    struct point_id offset;
    ctx.arena = &scratch;
    while (found.has_next) {
        arena_reset(&scratch);
        TRY(query_scroll(sub->part, &ctx, &q, &found, &sub->why));
        for (size_t i = 0; i < found.len; i++) {
            TRY(read_head(sub, found.records[i].payload, files));
        }
        offset = found.next;
        q.offset = &offset;
    }
    return SHOAL_OK;
}

static int by_document(const void *a, const void *b)
{
    return slice_compare(((const struct store_file *)a)->place.document,
                         ((const struct store_file *)b)->place.document);
}

/* Finds the documents that have a passage in the backlog, and what delays them. */
static enum shoal_err find_pending(struct call *sub, struct query_facets *out,
                                   struct slice *problem)
{
    struct query_facet q = { .key = SLICE_LIT(PAYLOAD_DOCUMENT), .limit = OP_POINTS_MAX };
    struct backlog_status backlog;
    TRY(backlog_status(sub->gateway, sub->part, &sub->ctx, &backlog));
    TRY(backlog_filter(sub->arena, &q.filter));
    *out = (struct query_facets){ .len = 0 };
    *problem = backlog.problem;
    return backlog.pending == 0 && backlog.problem.len == 0
               ? SHOAL_OK
               : query_facet(sub->part, &sub->ctx, &q, out, &sub->why);
}

static enum shoal_err mark_pending(struct call *sub, struct store_files *files)
{
    struct query_facets pending;
    struct slice problem;
    TRY(find_pending(sub, &pending, &problem));
    qsort(files->list, files->len, sizeof(*files->list), by_document);
    for (size_t i = 0; i < pending.len; i++) {
        const struct store_file key = { .place.document = pending.hits[i].value.text };
        struct store_file *f = bsearch(&key, files->list, files->len, sizeof(key), by_document);
        if (f != NULL && f->status == STORE_COMPLETED) {
            f->status = STORE_RUNS;
            f->code = problem.len > 0 ? SLICE_LIT("server_error") : f->code;
            f->message = problem;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err take_files(struct call *sub, const struct buf *files, struct store_files *out)
{
    *out = (struct store_files){ .len = files->len / sizeof(*out->list) };
    out->list = (void *)arena_strndup(sub->arena, files->len > 0 ? files->data : "", files->len);
    TRY_ALLOC(out->list);
    TRY(out->len > 0 ? mark_pending(sub, out) : SHOAL_OK);
    for (; out->total < out->len; out->total++) {
        out->counts[out->list[out->total].status]++;
        out->bytes += out->list[out->total].bytes;
    }
    return SHOAL_OK;
}

static enum shoal_err count_files(struct call *sub, uint64_t total, struct store_files *out)
{
    struct query_facets pending;
    struct slice problem;
    TRY(find_pending(sub, &pending, &problem));
    *out = (struct store_files){ .total = total };
    out->counts[STORE_RUNS] = pending.len < total ? pending.len : total;
    out->counts[STORE_COMPLETED] = total - out->counts[STORE_RUNS];
    return SHOAL_OK;
}

static enum shoal_err list_files(struct call *sub, void *arg)
{
    const struct store_listing *l = arg;
    const struct filter *heads = NULL;
    uint64_t total = 0;
    SCOPED(buf_release) struct buf files = buf_make(sub->arena->max);
    TRY(filter_heads(sub, l->selection, l->id, &heads));
    if (l->selection == STORE_ALL_FILES) {
        TRY(query_count(sub->part, &sub->ctx, heads, &total, &sub->why));
    }
    if (total > STORE_FILES_MAX) {
        return count_files(sub, total, l->out);
    }
    TRY(read_heads(sub, heads, &files));
    return take_files(sub, &files, l->out);
}

static enum shoal_err fetch_file(struct call *sub, void *arg)
{
    const struct store_listing *l = arg;
    struct documents_head head;
    SCOPED(buf_release) struct buf files = buf_make(sub->arena->max);
    TRY(documents_head_fetch(sub->part, &sub->ctx, &l->place.document, 1, &head, &sub->why));
    TRY(head.is_there ? read_head(sub, head.payload, &files) : SHOAL_OK);
    return take_files(sub, &files, l->out);
}

enum shoal_err store_files_read(struct call *call, struct slice store,
                                enum store_selection selection, struct slice id,
                                struct store_files *out)
{
    struct store_listing l = { .selection = selection, .id = id, .out = out };
    struct http_response *res = ((struct rest_call *)call)->res;
    *out = (struct store_files){ .len = 0 };
    if (selection != STORE_ONE_FILE || !file_id_has_place(id)) {
        TRY(subcall_run(call, "list_documents", store, list_files, &l));
    } else {
        TRY(file_id_read(id, call->arena, &l.place, &call->why));
        if (slice_equal(l.place.store, store)) {
            TRY(subcall_run_at(call, "list_documents", &l.place, fetch_file, &l));
        }
    }
    if (selection != STORE_ALL_FILES && out->counts[STORE_RUNS] > 0 && res != NULL) {
        http_response_field(res, "OpenAI-Poll-After-Ms", POLL_AFTER_MS);
    }
    return selection == STORE_ALL_FILES || out->len > 0
               ? SHOAL_OK
               : request_not_found(call, selection == STORE_ONE_FILE ? "file" : "batch", id);
}

/* --- writing ---------------------------------------------------------------------------------- */

/* Without bytes the document only has the note. `refusal` gets why they could not be read. */
static enum shoal_err put(struct call *call, const struct store_file *f, struct slice bytes,
                          struct document_outcome *refusal)
{
    struct document_in d = {
        .id = f->place.document,
        .name = file_name_of(f->place.document),
        .metadata = f->attributes,
        .drops_file_metadata = true,
        .may_be_empty = true,
        .chunking = { .words_max = WORDS_OF(f->chunking.tokens),
                      .has_overlap = f->chunking.tokens > 0,
                      .overlap_words = WORDS_OF(f->chunking.overlap) },
    };
    *(bytes.len > 0 ? &d.data : &d.text) = bytes.len > 0 ? bytes : SLICE_LIT("");
    SCOPED(buf_release) struct buf note = buf_make(call->arena->max);
    TRY(json_encode(&note_type, f, &note));
    TRY(buf_keep(&note, call->arena, &d.original));
    const struct documents_request request = {
        .list = &d, .len = 1, .skip_errors = refusal != NULL, .defers = true
    };
    struct documents_stored stored = { .len = 0 };
    TRY(subcall_typed_at(call, "put_documents", &f->place, &request, &stored));
    if (refusal != NULL) {
        *refusal = stored.list[0];
    }
    return SHOAL_OK;
}

static struct slice code_of(const char *word)
{
    static const enum shoal_err of_content[] = { SHOAL_EPARSE, SHOAL_EDENIED, SHOAL_EINVAL,
                                                 SHOAL_ETOOBIG, SHOAL_EVALIDATION };
    for (size_t i = 0; i < sizeof(of_content) / sizeof(of_content[0]); i++) {
        if (strcmp(word, err_word(of_content[i])) == 0) {
            return SLICE_LIT("invalid_file");
        }
    }
    return strcmp(word, err_word(SHOAL_EUNSUPPORTED)) == 0 ? SLICE_LIT("unsupported_file")
                                                           : SLICE_LIT("server_error");
}

/* The link comes first, so that deleting the upload finds every copy of it. */
static enum shoal_err add(struct call *call, const struct retained_link *store,
                          struct store_file file)
{
    struct retained upload;
    struct slice bytes;
    struct document_outcome outcome;
    TRY(retention_get(call, RETAINED_FILE, file.id, &upload));
    TRY(retention_link(call, &upload, store));
    TRY(retention_read(call, &upload, &bytes));
    file.place = (struct file_place){ .store = store->name, .document = upload.document };
    file.created_s = retention_now_s(call);
    TRY(put(call, &file, bytes, &outcome));
    if (outcome.error == NULL) {
        return SHOAL_OK;
    }
    file.code = code_of(outcome.code);
    file.message = slice_from_str(outcome.error);
    return put(call, &file, SLICE_LIT(""), NULL);
}

struct store_addition {
    size_t files;
    struct retained_link link;
};

static enum shoal_err prepare_addition(struct call *sub, void *arg)
{
    struct store_addition *a = arg;
    const struct filter *heads = NULL;
    const char *name = arena_strndup(sub->arena, sub->part->name, strlen(sub->part->name));
    uint64_t count = 0;
    if (name == NULL || filter_heads(sub, STORE_ALL_UPLOADS, SLICE_LIT(""), &heads) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    a->link.target = slice_from_str(name);
    TRY(query_count(sub->part, &sub->ctx, heads, &count, &sub->why));
    return count + a->files > STORE_FILES_MAX
               ? err_set(&sub->why, SHOAL_EVALIDATION, "a vector store has at most %d files",
                         STORE_FILES_MAX)
               : payload_index_ensure(sub->gateway, sub->part, &sub->ctx, PAYLOAD_DOCUMENT,
                                      &sub->why);
}

enum shoal_err store_files_add(struct call *call, struct slice store,
                               const struct store_files *files)
{
    struct store_addition a = { .files = files->len, .link.name = store };
    enum shoal_err rc = subcall_run(call, "put_documents", store, prepare_addition, &a);
    call->ctx.deadline_ns = call_patient_deadline(call);
    TRY(rc);
    for (size_t i = 0; i < files->len; i++) {
        if (call_is_abandoned(call)) {
            return err_set(&call->why, SHOAL_ECANCELED, "the client has gone");
        }
        struct rest_call one = *(struct rest_call *)call; /* Each file has memory of its own. */
        SCOPED(arena_release) struct arena scratch = arena_make(call->arena->max);
        one.base.arena = one.base.ctx.arena = &scratch;
        one.base.cleanups = NULL;
        rc = add(&one.base, &a.link, files->list[i]);
        call->why = one.base.why;
        call_release(&one.base);
        TRY(rc);
    }
    return SHOAL_OK;
}

enum shoal_err store_files_of(struct call *call, struct resource_names ids,
                              const struct store_file *pattern, struct store_files *out)
{
    out->list = arena_array(call->arena, ids.len, sizeof(*out->list));
    for (out->len = 0; out->list != NULL && out->len < ids.len; out->len++) {
        out->list[out->len] = *pattern;
        out->list[out->len].id = ids.list[out->len];
    }
    return out->list == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

enum shoal_err store_files_check(struct call *call, const struct store_files *files)
{
    struct retained upload;
    for (size_t i = 0; i < files->len; i++) {
        if (file_id_has_place(files->list[i].id)) { /* A copy would lose its readers and zones. */
            return err_set(&call->why, SHOAL_EINVAL,
                           "file_id: only an upload can be added, and this is a document of a "
                           "collection; search that collection as a further store");
        }
        TRY(retention_get(call, RETAINED_FILE, files->list[i].id, &upload));
    }
    return SHOAL_OK;
}

enum shoal_err store_files_cancel(struct call *call, const struct store_file *file)
{
    struct store_file cancelled = *file;
    cancelled.is_cancelled = true;
    return put(call, &cancelled, SLICE_LIT(""), NULL);
}

enum shoal_err store_files_remove(struct call *call, const struct file_place *place)
{
    const struct document_in d = { .id = place->document };
    const struct documents_request request = { .list = &d, .len = 1 };
    uint64_t deleted = 0;
    return subcall_typed_at(call, "delete_documents", place, &request, &deleted);
}
