/* The operation that tells whether the citations of an earlier answer still stand. */
#include "rag/citation/check.h"
#include "server/service/request.h"

struct sent_citations {
    struct sent_citation *list;
    size_t len;
};

static enum shoal_err take_id(struct json_reader *r, struct json_value v, void *id_out)
{
    struct slice text;
    if (!json_string(v, &text)) {
        return json_wrong(r, v, "a string");
    }
    return text.len == 0 || point_id_parse(text, id_out) == SHOAL_OK
               ? SHOAL_OK
               : err_set(r->why, SHOAL_EINVAL, "must be the id of a citation");
}

static const struct json_key sent_keys[] = {
    { JSON_FIELD("document", struct sent_citation, document), .required = true,
      .description = "The id of its document, which is empty for a plain point." },
    { JSON_FIELD_OPT("tenant", struct sent_citation, tenant),
      .description = "The tenant that has stored the document." },
    { JSON_FIELD_AS("id", struct sent_citation, id, json_slice_type), .take = take_id,
      .description = "The id of its point." },
    { JSON_FIELD_AS("digest", struct sent_citation, digest, passage_digest_type),
      .if_empty = JSON_LEFT_OUT, .description = "It stands for what was read." },
    { JSON_FIELD_OPT("quote", struct sent_citation, quote),
      .description = "The reply has the page and the boxes of this part of the passage." },
    { JSON_FIELD_OPT("uncited", struct sent_citation, is_uncited),
      .description = "It is checked, but does not make the answer stale." },
};
static const struct json_type sent_type = { .name = "SentCitation",
                                            JSON_OBJECT_TYPE(struct sent_citation, sent_keys) };

/* A citation comes back with all its members, so the others are no mistake to warn of. */
static enum shoal_err take_citation(struct json_reader *r, struct json_value v, void *out)
{
    struct json_reader open = { .arena = r->arena, .why = r->why, .manner = r->manner };
    return JSON_READ(&open, v, sent_keys, out);
}

static enum shoal_err take_citations(struct json_reader *r, struct json_value v, void *out)
{
    static const struct json_list citations = { "citations", CITATIONS_CHECKED_MAX,
                                                sizeof(struct sent_citation), take_citation };
    struct sent_citations *request = out;
    void *list = NULL;
    TRY(json_read_list(r, v, &citations, &list, &request->len));
    request->list = list;
    return SHOAL_OK;
}

static const struct json_key request_keys[] = {
    { JSON_BY("citations", take_citations), .type = &sent_type, .form = JSON_LIST, .required = true,
      .max = CITATIONS_CHECKED_MAX,
      .description = "Up to 256 citations, sources or passages, as a reply has given them. Their "
                     "other members are ignored." },
    { REQUEST_SHARD_KEY },
};
static const struct json_type request_type = { JSON_OBJECT_TYPE(struct sent_citations,
                                                                request_keys) };

static const struct json_key place_keys[] = {
    { JSON_FIELD_AS("id", struct passage, id, passage_id_type),
      .description = "If the passage stands, the id of its point now." },
    { JSON_FIELD("begin", struct passage, begin),
      .description = "The byte at which it begins now in the document's plain text." },
    { JSON_FIELD("end", struct passage, end), .description = "The byte after its end." },
    { JSON_FIELD_OPT("page", struct passage, page),
      .description = "The page on which its quote begins now, from 1." },
    { JSON_FIELD_OPT("line", struct passage, line),
      .description = "The line on which it begins now, from 1." },
    { JSON_FIELD_LIST("boxes", struct passage, boxes, boxes_len, passage_box_type),
      .if_empty = JSON_LEFT_OUT, .description = "The bounding boxes of its quote now." },
};
static const struct json_type place_type = { JSON_OBJECT_TYPE(struct passage, place_keys) };

static const char *const state_words[] = { [CITATION_GONE] = "gone",
                                           [CITATION_UNKNOWN] = "unknown",
                                           [CITATION_CHANGED] = "changed",
                                           [CITATION_STANDS] = "stands",
                                           NULL };
static const struct json_type state_type = { JSON_WORD_TYPE(state_words) };

static const struct json_key status_keys[] = {
    { JSON_FIELD_AS("state", struct citation_status, state, state_type),
      .description = "`stands`: the document has the same passage. `changed`: it does not, or the "
                     "tables of a calculation differ. `gone`: the caller can read no such "
                     "document. `unknown`: the citation has no digest." },
    { JSON_FIELD_OPT("version", struct citation_status, version),
      .description = "The version that the document has now." },
    { JSON_FIELD_POINTER(NULL, struct citation_status, place, place_type),
      .if_empty = JSON_LEFT_OUT },
};
static const struct json_type status_type = {
    .name = "CitationStatus", JSON_OBJECT_TYPE(struct citation_status, status_keys)
};

struct citation_statuses {
    bool is_stale;
    struct citation_status *list;
    size_t len;
};

static const struct json_key reply_keys[] = {
    { JSON_FIELD("stale", struct citation_statuses, is_stale),
      .description = "Whether any citation that is not `uncited` has changed or is gone." },
    { JSON_FIELD_LIST("citations", struct citation_statuses, list, len, status_type),
      .description = "The state of each citation, in the order of the request." },
};
static const struct json_type reply_type = {
    .name = "CitationCheck", JSON_OBJECT_TYPE(struct citation_statuses, reply_keys)
};

static enum shoal_err check_citations(struct call *call, const void *request, void *reply)
{
    const struct sent_citations *r = request;
    struct citation_statuses *out = reply;
    TRY(strict_hold_read(call_strict(call),
                         &(struct strict_read){ .by_id = true, .cost = r->len }));
    TRY_ALLOC(out->list = arena_array(call->arena, r->len + 1, sizeof(*out->list)));
    TRY(citations_check(call->part, &call->ctx, r->list, r->len, out->list, &call->why));
    out->len = r->len;
    for (size_t i = 0; i < r->len; i++) {
        const enum citation_state state = out->list[i].state;
        out->is_stale |= !r->list[i].is_uncited &&
                         (state == CITATION_CHANGED || state == CITATION_GONE);
    }
    return SHOAL_OK;
}

const struct handler check_citations_handler = {
    .summary =
        "Tells whether the passages that an earlier answer or context has cited still stand.",
    .request = &request_type,
    .reply = &reply_type,
    .in_collection = true,
    .run = check_citations,
    .example = "{\"citations\": [{\"document\": \"hours\", \"digest\": \"5f0c2e8a91d3b647\"}]}",
};
