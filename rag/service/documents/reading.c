/* The operations that give a document's outline, and read a part of it. */
#include "base/json/json_record.h"
#include "base/scope.h"
#include "rag/ingest/documents_named.h"
#include "rag/ingest/documents_read.h"
#include "rag/service/documents/blocks_json.h"
#include "rag/service/documents/known_fields.h"
#include "server/service/request.h"

#include <inttypes.h>

#define ENTRIES_DEFAULT 200
#define ENTRIES_MAX 10000

#define DOCUMENT_KEY                                        \
    JSON_FIELD("document", struct reading_query, document), \
        .required = true,                                   \
        .description = "The document's id, its source, or a unique suffix of its path."
#define OFFSET_KEY                                          \
    JSON_FIELD_OPT("offset", struct reading_query, offset), \
        .description = "The `next_offset` of the previous reply."
#define FILTER_KEY                                          \
    REQUEST_FILTER("filter", struct reading_query, filter), \
        .description = "Only the chunks that match. The first one must."
#define ID_KEY \
    JSON_FIELD("document", struct document_reading, document), .description = "The document's id."
#define TITLE_KEY \
    JSON_FIELD("title", struct document_reading, title), .description = "The document's title."
#define NEXT_KEY                                              \
    JSON_FIELD("next_offset", struct document_reading, next), \
        .if_empty = JSON_AS_NULL,                             \
        .description = "The `offset` that gives the rest; null if there is none."

typedef enum shoal_err reading_fn(struct strict_request r, const struct reading_query *q,
                                  struct document_reading *out);

static enum shoal_err run(struct call *call, const struct reading_query *request,
                          reading_fn *reader, struct document_reading *r)
{
    struct reading_query q = *request;
    TRY(known_fields_check(call, q.filter));
    TRY(documents_resolve(call->part, &call->ctx, q.filter, &q.document, &call->why));
    TRY(reader(call_strict(call), &q, r));
    if (r->is_partial) {
        return call_warn(call, "parts of the document are filtered out, or are not stored yet");
    }
    return r->namesakes < 2 ? SHOAL_OK
                            : call_warn(call,
                                        "this is the first of %" PRIu64
                                        " sections with this name; the outline has the others",
                                        r->namesakes);
}

/* --- outline ---------------------------------------------------------------------------------- */

static const struct json_key outline_query_keys[] = {
    { DOCUMENT_KEY },
    { JSON_FIELD_OPT("limit", struct reading_query, limit), .min = 1, .max = ENTRIES_MAX,
      .description = "The maximum number of entries of a reply; 200 by default." },
    { OFFSET_KEY },
    { FILTER_KEY },
    { REQUEST_SHARD_KEY },
};
static const struct json_type outline_query_type = {
    JSON_OBJECT_TYPE(struct reading_query, outline_query_keys),
    .defaults = &(const struct reading_query){ .limit = ENTRIES_DEFAULT },
};

static const struct json_key entry_keys[] = {
    { JSON_FIELD_AS("kind", struct contents_entry, kind, block_kind_type),
      .description = "`heading`, which stands for its section, `definition` or `table`." },
    { JSON_FIELD("name", struct contents_entry, name),
      .description = "It may be empty for a table." },
    { JSON_FIELD("level", struct contents_entry, level), .if_empty = JSON_LEFT_OUT,
      .description = "A heading's level or a definition's depth, from 1." },
    { JSON_FIELD("rows", struct contents_entry, rows), .if_empty = JSON_LEFT_OUT,
      .description = "A table's rows, without its header." },
    { JSON_FIELD_AS(NULL, struct contents_entry, range, offset_range_type) },
    { JSON_FIELD_AS(NULL, struct contents_entry, places, place_range_type) },
};
static const struct json_type entry_type = { JSON_OBJECT_TYPE(struct contents_entry, entry_keys) };

static const struct json_key outline_keys[] = {
    { ID_KEY },
    { TITLE_KEY },
    { JSON_FIELD("bytes", struct document_reading, range.end),
      .description = "The size of its plain text." },
    { JSON_FIELD_LIST("entries", struct document_reading, outline.entries, outline.len, entry_type),
      .description = "In reading order." },
    { NEXT_KEY },
};
static const struct json_type outline_type = { JSON_OBJECT_TYPE(struct document_reading,
                                                                outline_keys) };

static enum shoal_err outline(struct call *call, const void *request, void *reply)
{
    return run(call, request, documents_outline, reply);
}

const struct handler outline_handler = {
    .summary = "Lists a document's headings, definitions of code and tables.",
    .request = &outline_query_type,
    .reply = &outline_type,
    .in_collection = true,
    .run = outline,
    .example = "{\"document\": \"harbour.md\"}",
};

/* --- read ------------------------------------------------------------------------------------- */

static const char *const formats[] = { "markdown", "text", "blocks", NULL };
static const char *const units[] = { "none", "block", "section", NULL };
static const struct json_words format_words = { "markdown, text or blocks", formats, 3 };
static const struct json_words unit_words = { "none, block or section", units, 3 };
static const struct json_type format_type = { JSON_WORD_TYPE(formats) };
static const struct json_type unit_type = { JSON_WORD_TYPE(units) };

#define PLACE_KEY(member) \
    JSON_FIELD_OPT(#member, struct reading_query, places.member), .min = 1, .max = UINT32_MAX

static const struct json_key read_query_keys[] = {
    { DOCUMENT_KEY },
    { JSON_FIELD_OPT("section", struct reading_query, section),
      .description = "The name of a heading, definition or table, or a path: `Setup > Linux`." },
    { JSON_FIELD_OPT("begin", struct reading_query, range.begin), .max = INT64_MAX,
      .description = "The `begin` of a passage or of an outline's entry." },
    { JSON_FIELD_OPT("end", struct reading_query, range.end), .min = 1, .max = INT64_MAX,
      .description = "Its `end`; by default that of the document." },
    { PLACE_KEY(page), .description = "The first page, from 1." },
    { PLACE_KEY(last_page), .description = "The last page; by default `page`." },
    { PLACE_KEY(line), .description = "The first line, from 1." },
    { PLACE_KEY(last_line), .description = "The last line; by default `line`." },
    { JSON_FIELD_AS("expand", struct reading_query, expand, unit_type), .take = json_take_word,
      .of = &unit_words,
      .description = "Widens the range. `block`: to whole lists, tables, listings and paragraphs. "
                     "`section`: to whole sections or definitions." },
    { JSON_FIELD_AS("format", struct reading_query, format, format_type), .take = json_take_word,
      .of = &format_words, .description = "`markdown` by default." },
    { JSON_FIELD_OPT("verbatim", struct reading_query, is_verbatim),
      .description = "Returns a range of lines exactly as in the file, if its original is text and "
                     "is kept. `begin` and `end` are then 0." },
    { JSON_FIELD_OPT("max_bytes", struct reading_query, limit), .min = READING_BYTES_MIN,
      .max = READING_BYTES_MAX,
      .description =
          "The maximum number of bytes of plain text that a reply covers; 16,384 by default." },
    { OFFSET_KEY },
    { FILTER_KEY },
    { REQUEST_SHARD_KEY },
};
static const struct json_type read_query_type = {
    JSON_OBJECT_TYPE(struct reading_query, read_query_keys),
    .defaults = &(const struct reading_query){ .limit = READING_BYTES_DEFAULT },
};

static bool has_text(const void *reading)
{
    return ((const struct document_reading *)reading)->text.data != NULL;
}

static bool has_blocks(const void *reading)
{
    return !has_text(reading);
}

static void write_version(struct json_writer *w, const void *reading)
{
    (void)reading;
    json_put_u64(w, DOCUMENT_VERSION);
}

static const struct json_type version_type = { .schema = "{" JSON_IS("integer") "}",
                                               .write = write_version };

static const struct json_key page_keys[] = {
    { ID_KEY },
    { TITLE_KEY },
    { JSON_FIELD_AS(NULL, struct document_reading, range, offset_range_type) },
    { JSON_FIELD_AS(NULL, struct document_reading, places, place_range_type) },
    { JSON_FIELD("text", struct document_reading, text), .if_empty = JSON_LEFT_OUT,
      .is_there = has_text, .description = "Markdown or plain text." },
    { JSON_FIELD_BY("version", version_type), .if_empty = JSON_LEFT_OUT, .is_there = has_blocks,
      .description = "With `blocks`, the version of the document model." },
    { JSON_FIELD_BY("blocks", blocks_type), .if_empty = JSON_LEFT_OUT, .is_there = has_blocks,
      .description = "In reading order. A block comes before those that it contains." },
    { JSON_FIELD("next_line", struct document_reading, next_line), .if_empty = JSON_LEFT_OUT,
      .description = "With `verbatim`, the first line that did not fit." },
    { NEXT_KEY },
};
static const struct json_type page_type = { JSON_OBJECT_TYPE(struct document_reading, page_keys) };

static enum shoal_err read_document(struct call *call, const void *request, void *reply)
{
    return run(call, request, documents_read, reply);
}

const struct handler read_handler = {
    .summary = "Reads a document, a section, pages or lines, as Markdown, text or blocks.",
    .request = &read_query_type,
    .reply = &page_type,
    .in_collection = true,
    .run = read_document,
    .example = "{\"document\": \"harbour.md\", \"format\": \"markdown\"}",
};
