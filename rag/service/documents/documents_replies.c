/* The JSON of the replies of the operations on documents. */
#include "base/err_json.h"
#include "rag/ingest/documents_head.h"
#include "rag/service/documents/documents.h"
#include "server/service/reply.h"
#include "server/service/request.h"

/* These are struct slices that hold JSON text. */
#define KEPT_TYPE(kind) REPLY_RAW("{" JSON_IS(kind) "}")
static const struct json_type kept_text = { KEPT_TYPE("string") };
static const struct json_type kept_number = { KEPT_TYPE("integer") };
static const struct json_type kept_flag = { KEPT_TYPE("boolean") };
const struct json_type documents_object_type = { KEPT_TYPE("object") };
static const struct json_type kept_file = {
    /* clang-format off */
    REPLY_RAW("{" JSON_IS("object") ",\"properties\":{"
              JSON_PROPERTY("size", JSON_IS("integer"), "In bytes.") ","
              JSON_PROPERTY("type", JSON_IS("string"), "Its media type.") "}}"),
    /* clang-format on */
    .description = "The original file, if it is kept.",
};
static const struct json_type kept_objects = {
    REPLY_RAW("{\"type\":\"array\",\"items\":{\"type\":\"object\"}}"),
};

static void write_next(struct json_writer *w, const void *page)
{
    const struct documents_page *p = page;
    json_type_write(w, p->cursor.len > 0 ? &json_slice_type : &request_id_type,
                    p->cursor.len > 0 ? (const void *)&p->cursor : &p->next);
}

const struct json_type documents_offset_type = { .schema = "{\"type\":[\"integer\",\"string\"]}",
                                                 .write = write_next };

static bool is_stored(const void *outcome)
{
    return ((const struct document_outcome *)outcome)->error == NULL;
}

static const struct json_type change_type = { JSON_WORD_TYPE(
    JSON_NAMES("added", "replaced", "unchanged", "staged")) };

static const struct json_key outcome_keys[] = {
    { JSON_FIELD("id", struct document_outcome, id), .if_empty = JSON_LEFT_OUT,
      .description = "The document's id." },
    { JSON_FIELD_AS("status", struct document_outcome, change, change_type),
      .if_empty = JSON_LEFT_OUT, .is_there = is_stored,
      .description = "What became of it. A part before the last is `staged`." },
    { JSON_FIELD("version", struct document_outcome, version), .if_empty = JSON_LEFT_OUT,
      .description = "Its version now. Each change gives it a higher one." },
    { JSON_FIELD("chunks", struct document_outcome, chunks), .if_empty = JSON_LEFT_OUT,
      .is_there = is_stored, .description = "How many chunks it has, if it was stored." },
    { JSON_FIELD("truncated", struct document_outcome, truncated), .if_empty = JSON_LEFT_OUT,
      .description = "How many of them were too long to be embedded whole." },
    { JSON_FIELD("rows_not_embedded", struct document_outcome, tail_rows),
      .if_empty = JSON_LEFT_OUT,
      .description = "How many late rows of large tables were embedded only by their column names "
                     "and their cells of prose. Keywords and SQL find them." },
    { JSON_FIELD_AS("warnings", struct document_outcome, warnings, reply_texts_type),
      .if_empty = JSON_LEFT_OUT, .description = "The parts of the file that could not be read." },
    { JSON_FIELD_AS("file", struct document_outcome, file, kept_file), .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD("error", struct document_outcome, error), .if_empty = JSON_LEFT_OUT,
      .description = "Why it was skipped." },
    { JSON_FIELD("code", struct document_outcome, code), .if_empty = JSON_LEFT_OUT,
      .description = "The code of that error." },
    { JSON_FIELD_AS("cause", struct document_outcome, cause, err_cause_type),
      .if_empty = JSON_LEFT_OUT, .description = "Its cause, where programs may act on it." },
};
const struct json_type document_outcome_type = {
    .name = "DocumentOutcome", JSON_OBJECT_TYPE(struct document_outcome, outcome_keys)
};

static const struct json_key stored_keys[] = {
    { JSON_FIELD_LIST("documents", struct documents_stored, list, len, document_outcome_type),
      .description = "The outcome for each document, in the order of the request." },
    { JSON_FIELD("chunks", struct documents_stored, chunks),
      .description = "The sum of their chunks." },
    { JSON_FIELD("tokens", struct documents_stored, tokens),
      .description = "How many tokens were embedded." },
    { JSON_FIELD("pending", struct documents_stored, pending), .if_empty = JSON_LEFT_OUT,
      .description = "How many chunks were left without a vector, with `defer`." },
    { JSON_FIELD_LIST("missing", struct documents_stored, missing, missing_len, json_slice_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "With `list_missing`: the texts to embed. Nothing was stored. Send the "
                     "request again, with their `vectors`." },
};
const struct json_type documents_stored_type = { JSON_OBJECT_TYPE(struct documents_stored,
                                                                  stored_keys) };

static const struct json_key unchanged_keys[] = {
    { JSON_FIELD_LIST("unchanged", struct document_ids, list, len, json_slice_type),
      .description = "The ids of those that are stored with the given hash." },
};
const struct json_type documents_unchanged_type = { JSON_OBJECT_TYPE(struct document_ids,
                                                                     unchanged_keys) };

static const struct json_key deleted_keys[] = {
    { JSON_FIELD_BY("deleted", json_u64_type),
      .description = "How many of the documents existed." }
};
const struct json_type documents_deleted_type = { JSON_OBJECT_TYPE(uint64_t, deleted_keys) };

static const struct json_key changed_keys[] = {
    { JSON_FIELD_BY("changed", json_u64_type),
      .description = "How many of the documents exist." }
};
const struct json_type documents_changed_type = { JSON_OBJECT_TYPE(uint64_t, changed_keys) };

static const struct json_key counted_keys[] = { { JSON_FIELD_BY("count", json_u64_type),
                                                  .description = "How many documents match." } };
const struct json_type documents_counted_type = { JSON_OBJECT_TYPE(uint64_t, counted_keys) };

static void write_moment(struct json_writer *w, const void *us)
{
    documents_put_time(w, NULL, (uint64_t) * (const int64_t *)us);
}

static const struct json_type moment_type = {
    .size = sizeof(int64_t),
    .schema = "{" JSON_IS("string") ",\"format\":\"date-time\"}",
    .write = write_moment,
};

static bool has_text(const void *info)
{
    return ((const struct document_info *)info)->text.data != NULL;
}

#define KEPT(s, member, of) JSON_FIELD_AS(#member, s, member, of), .if_empty = JSON_LEFT_OUT

static const struct json_key info_keys[] = {
    { JSON_FIELD("id", struct document_info, id), .description = "The document's id." },
    { KEPT(struct document_info, tenant, kept_text),
      .description = "The tenant that has stored it, if the caller sees all points." },
    { KEPT(struct document_info, title, kept_text), .description = "Its title." },
    { JSON_FIELD_OPT("text", struct document_info, text), .is_there = has_text,
      .description = "The text that was stored, or the plain text of a file. Lists give it with "
                     "`with_text`, and a GET of one document unless that came in parts." },
    { JSON_FIELD("version", struct document_info, version),
      .description = "Each change gives it a higher one." },
    { JSON_FIELD_AS("created", struct document_info, created_us, moment_type),
      .if_empty = JSON_LEFT_OUT, .description = "When it was first stored." },
    { JSON_FIELD_AS("updated", struct document_info, updated_us, moment_type),
      .if_empty = JSON_LEFT_OUT, .description = "When anything of it was last changed." },
    { JSON_FIELD_AS("expires_at", struct document_info, expires_at, json_time_type),
      .if_empty = JSON_LEFT_OUT, .description = "When it vanishes." },
    { KEPT(struct document_info, set, kept_text), .description = "The set that it belongs to." },
    { KEPT(struct document_info, pages, kept_number),
      .description = "The number of the file's pages." },
    { KEPT(struct document_info, size, kept_number), .description = "The file's size in bytes." },
    { KEPT(struct document_info, stored, kept_text),
      .description = "When it was stored completely." },
    { KEPT(struct document_info, hash, kept_text), .description = "The hash of its content." },
    { KEPT(struct document_info, source, kept_text), .description = "The file's address." },
    { KEPT(struct document_info, metadata, documents_object_type),
      .description = "The object that was given." },
    { KEPT(struct document_info, readers, reply_texts_type),
      .description = "Its readers. The field is omitted if everybody may read it." },
    { KEPT(struct document_info, chunks, kept_number), .description = "The number of its chunks." },
    { KEPT(struct document_info, reader, kept_text), .description = "How the file was read." },
    { KEPT(struct document_info, warnings, reply_texts_type),
      .description = "The parts of the file that could not be read." },
    { KEPT(struct document_info, file, kept_file) },
    { JSON_FIELD("chunking_changed", struct document_info, has_other_chunking),
      .if_empty = JSON_LEFT_OUT,
      .description = "`true` if it was cut with another `chunk_words` than the collection has." },
    { JSON_FIELD("whole", struct document_info, is_whole),
      .description = "Whether all its parts have arrived." },
    { KEPT(struct document_info, original, documents_object_type),
      .description = "The object that was given. Lists omit it." },
};
static const struct json_type info_type = { .name = "DocumentInfo",
                                            JSON_OBJECT_TYPE(struct document_info, info_keys) };

static bool has_next(const void *page)
{
    return ((const struct documents_page *)page)->has_next;
}

static const struct json_key page_keys[] = {
    { JSON_FIELD_LIST("documents", struct documents_page, list, len, info_type),
      .description = "The documents of this page." },
    { JSON_FIELD_BY("next_offset", documents_offset_type), .if_empty = JSON_AS_NULL,
      .is_there = has_next, .description = "The `offset` of the next page; null after the last." },
};
const struct json_type documents_page_type = { .name = "DocumentPage",
                                               JSON_OBJECT_TYPE(struct documents_page, page_keys) };

static const struct json_key chunk_keys[] = {
    { KEPT(struct document_chunk, chunk, kept_number),
      .description = "Its number in the document, from 0." },
    { KEPT(struct document_chunk, section, kept_text), .description = "The headings above it." },
    { KEPT(struct document_chunk, text, kept_text), .description = "Its text." },
    { KEPT(struct document_chunk, page, kept_number),
      .description = "The page on which it begins, from 1." },
    { KEPT(struct document_chunk, line, kept_number),
      .description = "The line on which it begins, from 1." },
    { KEPT(struct document_chunk, boxes, kept_objects),
      .description = "The bounding boxes on its pages." },
    { KEPT(struct document_chunk, ocr, kept_flag), .description = "Whether it was read by OCR." },
    { KEPT(struct document_chunk, begin, kept_number),
      .description = "The byte at which it begins in the document's plain text." },
    { KEPT(struct document_chunk, end, kept_number), .description = "The byte after its end." },
};
static const struct json_type chunk_type = { JSON_OBJECT_TYPE(struct document_chunk, chunk_keys) };

static const struct json_key view_keys[] = {
    { JSON_FIELD_POINTER(NULL, struct document_view, info, info_type), .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD_LIST("passages", struct document_view, chunks, chunks_len, chunk_type),
      .description = "The chunks of this part, in their order." },
    { JSON_FIELD("passages_left", struct document_view, chunks_left), .if_empty = JSON_LEFT_OUT,
      .description = "How many more passages of this part follow." },
    { JSON_FIELD("next_offset", struct document_view, next_part), .if_empty = JSON_AS_NULL,
      .description = "The `offset` of the next part; null after the last." },
};
const struct json_type document_view_type = { .name = "Document",
                                              JSON_OBJECT_TYPE(struct document_view, view_keys) };
