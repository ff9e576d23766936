/* This file gives passages their form in JSON. */
#include "rag/retrieve/excerpt.h"
#include "rag/retrieve/signals.h"
#include "server/service/reply.h"

static void write_id(struct json_writer *w, const void *id)
{
    char text[POINT_ID_TEXT_MAX];
    json_put_string(w, slice_make(text, point_id_print(id, text)));
}

const struct json_type passage_id_type = { .schema = "{\"type\":\"string\"}", .write = write_id };

static const struct json_key box_keys[] = {
    { JSON_FIELD("page", struct passage_box, page), .required = true,
      .description = "The page, from 1." },
    { JSON_FIELD("left", struct passage_box, left), .required = true,
      .description = "The left edge, as a fraction of the page's width." },
    { JSON_FIELD("top", struct passage_box, top), .required = true,
      .description = "The upper edge, as a fraction of the page's height from its top." },
    { JSON_FIELD("right", struct passage_box, right), .required = true,
      .description = "The right edge, measured like `left`." },
    { JSON_FIELD("bottom", struct passage_box, bottom), .required = true,
      .description = "The lower edge, measured like `top`." },
};
const struct json_type passage_box_type = { .name = "Box",
                                            JSON_OBJECT_TYPE(struct passage_box, box_keys) };

static const struct json_type metadata_type = { REPLY_RAW("{" JSON_IS("object") "}") };

static bool spans_pages(const void *passage)
{
    const struct passage *p = passage;
    return p->page > 0 && p->last_page > p->page;
}

static bool has_digest(const void *passage)
{
    return passage_digest_is_set(&((const struct passage *)passage)->digest);
}

static const struct json_key place_keys[] = {
    { JSON_FIELD("number", struct passage, number),
      .description = "Its position in this list, from 1." },
    { JSON_FIELD("document", struct passage, document), .description = "The id of its document." },
    { JSON_FIELD("tenant", struct passage, tenant), .if_empty = JSON_LEFT_OUT,
      .description = "The tenant that has stored the document, if the caller sees all points." },
    { JSON_FIELD("title", struct passage, title), .description = "The document's title." },
    { JSON_FIELD("section", struct passage, section), .description = "The headings above it." },
    { JSON_FIELD("score", struct passage, score),
      .description = "The cosine similarity of its vector and the question's." },
    { JSON_FIELD("relevance", struct passage, relevance),
      .description =
          "How likely it answers, from 0 to 1: by the reranker, or else by its vector and "
          "words. It is low for a question in other words, even if it answers." },
    { JSON_FIELD_AS("id", struct passage, id, passage_id_type),
      .description = "The id of its point." },
    { JSON_FIELD("version", struct passage, version), .if_empty = JSON_LEFT_OUT,
      .description = "In an answer or a context, the version of the document that had this text." },
    { JSON_FIELD_AS("digest", struct passage, digest, passage_digest_type),
      .if_empty = JSON_LEFT_OUT, .is_there = has_digest,
      .description = "An opaque text by which `citations/check` tells whether it still stands." },
    { JSON_FIELD("begin", struct passage, begin),
      .description = "The byte at which it begins in the document's plain text." },
    { JSON_FIELD("end", struct passage, end), .description = "The byte after its end." },
    { JSON_FIELD("source", struct passage, source), .if_empty = JSON_LEFT_OUT,
      .description = "The address of the document's file." },
    { JSON_FIELD_AS("metadata", struct passage, metadata, metadata_type), .if_empty = JSON_LEFT_OUT,
      .description = "The document's metadata." },
    { JSON_FIELD("metadata_omitted", struct passage, has_large_metadata), .if_empty = JSON_LEFT_OUT,
      .description = "The metadata are over 64 KiB. The list of documents has them." },
    { JSON_FIELD("page", struct passage, page), .if_empty = JSON_LEFT_OUT,
      .description = "The page on which it begins, from 1. In a search it is the page that fits "
                     "best, and in a citation that of the quote." },
    { JSON_FIELD("last_page", struct passage, last_page), .if_empty = JSON_LEFT_OUT,
      .is_there = spans_pages, .description = "The page on which it ends, if that is another." },
    { JSON_FIELD("line", struct passage, line), .if_empty = JSON_LEFT_OUT,
      .description = "The line on which it begins, from 1." },
    { JSON_FIELD_LIST("boxes", struct passage, boxes, boxes_len, passage_box_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "The bounding boxes on its pages; in a citation, those of its quotes." },
    { JSON_FIELD("ocr", struct passage, is_ocr), .if_empty = JSON_LEFT_OUT,
      .description = "It was read by OCR, so characters may be wrong." },
    { JSON_FIELD("by_words", struct passage, is_by_words), .if_empty = JSON_LEFT_OUT,
      .description = "Only keyword search found it, since it or the question has no vector. Its "
                     "`score` is 0." },
};
static const struct json_type place_type = { JSON_OBJECT_TYPE(struct passage, place_keys) };

static bool is_explained(const void *passage)
{
    return ((const struct passage *)passage)->is_explained;
}

static bool is_unconfirmed(const void *passage)
{
    const struct parts *p = &((const struct passage *)passage)->parts;
    bool is = false;
    for (size_t i = 0; i < p->len; i++) {
        is |= p->list[i].is_unconfirmed;
    }
    return is;
}

static void write_unconfirmed(struct json_writer *w, const void *passage)
{
    json_put_bool(w, is_unconfirmed(passage));
}

static const struct json_type unconfirmed_type = { .schema = "{\"type\":\"boolean\"}",
                                                   .write = write_unconfirmed };

static const struct json_key passage_keys[] = {
    { JSON_FIELD_BY(NULL, place_type) },
    { JSON_FIELD("text", struct passage, text), .description = "Its text." },
    { JSON_FIELD_BY("unconfirmed", unconfirmed_type), .if_empty = JSON_LEFT_OUT,
      .is_there = is_unconfirmed,
      .description = "It has rows of an unconfirmed table, which `read` shows as on the page." },
    { JSON_FIELD_AS("signals", struct passage, signals, signals_type), .if_empty = JSON_LEFT_OUT,
      .is_there = is_explained,
      .description = "With `explain`, what each signal adds to its rank." },
    { JSON_FIELD("boost", struct passage, boost), .if_empty = JSON_LEFT_OUT,
      .description = "With `recency`, the factor that its age gives it; 1 for a very old one." },
    { JSON_FIELD("quote", struct passage, quote), .if_empty = JSON_LEFT_OUT,
      .description = "The part of its text that the question is about." },
    { JSON_FIELD_POINTER("excerpt", struct passage, excerpt, passage_excerpt_type),
      .if_empty = JSON_LEFT_OUT, .description = "With `highlight`, the part to show as a hit." },
};
const struct json_type passage_type = { .name = "Passage",
                                        JSON_OBJECT_TYPE(struct passage, passage_keys) };

static const struct json_key citation_keys[] = {
    { JSON_FIELD_BY(NULL, place_type) },
    { JSON_FIELD("quote", struct passage, quote), .if_empty = JSON_LEFT_OUT,
      .description = "The part of its text that the question is about." },
    { JSON_FIELD("uncited", struct passage, is_uncited), .if_empty = JSON_LEFT_OUT,
      .description = "The language model has read it, but the answer does not cite it." },
};
const struct json_type passage_citation_type = { .name = "Citation",
                                                 JSON_OBJECT_TYPE(struct passage, citation_keys) };

static const struct json_key passages_keys[] = {
    { JSON_FIELD_LIST("passages", struct passages, all, all_len, passage_type),
      .description = "The passages, the best first." },
    { JSON_FIELD("truncated", struct passages, truncated), .if_empty = JSON_LEFT_OUT,
      .description = "The text was too long to be embedded whole." },
    { JSON_FIELD("reranked", struct passages, is_reranked),
      .description = "A reranker has scored the best passages." },
    { JSON_FIELD("rerank_problem", struct passages, rerank_problem), .if_empty = JSON_LEFT_OUT,
      .description = "Why the reranker did not finish. The order is that of `rerank: false`." },
    { JSON_FIELD_AS("backlog", struct passages, backlog, backlog_status_type) },
    { JSON_FIELD_AS("timings", struct passages, timings, search_timings_type),
      .description = "The milliseconds of each step." },
};
const struct json_type passages_type = { JSON_OBJECT_TYPE(struct passages, passages_keys) };
