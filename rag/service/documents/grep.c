/* The operation that finds the lines of documents by a literal or a regular expression. */
#include "rag/compute/grep.h"

#include "base/scope.h"
#include "rag/service/documents/known_fields.h"
#include "rag/service/documents/source_left_out.h"
#include "server/collection/strict_hold.h"
#include "server/service/request.h"

#include <inttypes.h>

static const struct json_key query_keys[] = {
    { JSON_FIELD("pattern", struct grep_query, pattern), .required = true,
      .description = "The literal text that a line must contain." },
    { JSON_FIELD_OPT("regex", struct grep_query, is_regex),
      .description = "The pattern is a regular expression, in the syntax of ripgrep." },
    { JSON_FIELD_OPT("ignore_case", struct grep_query, ignores_case),
      .description = "Matches without regard to case." },
    { JSON_FIELD_OPT("first_only", struct grep_query, is_first_only),
      .description = "Returns only the first matching line of each document." },
    { JSON_FIELD_OPT("highlight", struct grep_query, highlights),
      .description = "Adds `matches` and `source` to each line." },
    { JSON_FIELD_OPT("limit", struct grep_query, limit), .min = 1, .max = GREP_LINES_MAX,
      .description = "The maximum number of lines of a page; 100 by default." },
    { JSON_FIELD_OPT("context", struct grep_query, context), .max = GREP_CONTEXT_MAX,
      .description =
          "The number of lines before and after each match. They count towards `limit`." },
    { JSON_FIELD_OPT("width", struct grep_query, width), .min = 16, .max = GREP_WIDTH_MAX,
      .description = "The maximum number of bytes that are returned of a line; 1,000 by default." },
    { JSON_FIELD_OPT("max_bytes", struct grep_query, bytes_max), .min = 1, .max = GREP_BYTES_MAX,
      .description = "The page ends after this much text was searched; 256 MiB by default." },
    { JSON_FIELD_OPT("offset", struct grep_query, offset),
      .description = "The `next_offset` of the previous page." },
    { REQUEST_FILTER("filter", struct grep_query, filter),
      .description = "Only the documents whose first chunk matches." },
    { REQUEST_SHARD_KEY },
};
static const struct json_type query_type = {
    JSON_OBJECT_TYPE(struct grep_query, query_keys),
    .defaults = &(const struct grep_query){ .limit = 100, .bytes_max = GREP_BYTES_MAX },
};

static const struct json_key match_keys[] = {
    { JSON_FIELD("begin", struct offset_range, begin),
      .description = "The byte of `text` at which it begins." },
    { JSON_FIELD("end", struct offset_range, end), .description = "The byte after its end." },
};
static const struct json_type match_type = { JSON_OBJECT_TYPE(struct offset_range, match_keys) };

static const struct json_key line_keys[] = {
    { JSON_FIELD("document", struct grep_line, in.document), .description = "The document's id." },
    { JSON_FIELD("tenant", struct grep_line, in.tenant), .if_empty = JSON_LEFT_OUT,
      .description = "The tenant that has stored the document, if the caller sees all points." },
    { JSON_FIELD("line", struct grep_line, in.line), .if_empty = JSON_LEFT_OUT,
      .description = "Its number in the file, from 1, if the file has lines." },
    { JSON_FIELD("page", struct grep_line, in.page), .if_empty = JSON_LEFT_OUT,
      .description = "Its page, from 1, if the file has pages." },
    { JSON_FIELD("text", struct grep_line, text), .description = "The line." },
    { JSON_FIELD("truncated", struct grep_line, is_truncated), .if_empty = JSON_LEFT_OUT,
      .description = "The line exceeds `width`, and `text` is what surrounds its first match." },
    { JSON_FIELD("context", struct grep_line, is_context), .if_empty = JSON_LEFT_OUT,
      .description = "The line is context, not a match." },
    { JSON_FIELD("approximate", struct grep_line, is_approximate), .if_empty = JSON_LEFT_OUT,
      .description = "The document was stored without its lines, so `line` may be a little off." },
    { JSON_FIELD_LIST("matches", struct grep_line, matches, matches_len, match_type),
      .if_empty = JSON_LEFT_OUT, .description = "With `highlight`, where the pattern matches." },
    { JSON_FIELD("source", struct grep_line, source), .if_empty = JSON_LEFT_OUT,
      .description = "With `highlight`, the address of the document's file." },
};
static const struct json_type line_type = { JSON_OBJECT_TYPE(struct grep_line, line_keys) };

static const struct json_key page_keys[] = {
    { JSON_FIELD_LIST("lines", struct grep_page, lines, len, line_type),
      .description = "The lines that match. Those of a document are consecutive and in order." },
    { JSON_FIELD("stopped", struct grep_page, is_stopped),
      .description = "The page has ended at the byte or time limit, possibly without a line." },
    { JSON_FIELD("next_offset", struct grep_page, next), .if_empty = JSON_AS_NULL,
      .description = "The `offset` of the next page; null when all is searched." },
};
static const struct json_type page_type = { JSON_OBJECT_TYPE(struct grep_page, page_keys) };

/* In strict mode the filter is free, as is that of the list of documents. */
static enum shoal_err grep(struct call *call, const void *request, void *reply)
{
    const struct grep_query *q = request;
    const struct strict_read read = {
        .limit = q->limit, .is_filter_free = true, .filter = q->filter, .cost = 1
    };
    const struct grep_page *page = reply;
    TRY(strict_hold_read(call_strict(call), &read));
    TRY(known_fields_check(call, q->filter));
    TRY(grep_documents(call->part, &call->ctx, q, reply, &call->why));
    if (q->offset.len == 0) {
        TRY(source_left_out_warn(call, page->len == 0 ? LEFT_OUT_ALL : LEFT_OUT_UNASKED));
    }
    if (page->awaiting == 0) {
        return SHOAL_OK;
    }
    return call_warn(call,
                     "the originals of %" PRIu64
                     " documents are not stored yet, so their markup was not searched",
                     page->awaiting);
}

const struct handler grep_handler = {
    .summary = "Finds the lines of documents that contain a text or match a regular expression.",
    .request = &query_type,
    .reply = &page_type,
    .in_collection = true,
    .run = grep,
    .example = "{\"pattern\": \"harbour\"}",
};
