/* POST /v1/rerank and /v2/rerank. Both take what Cohere's two versions and Jina's API have. */
#include "base/json/json_literal.h"
#include "rag/front/openai/arguments.h"
#include "rag/front/openai/reply.h"
#include "rag/front/routes.h"
#include "rag/service/inference/rerank_texts.h"
#include "wire/message.h"

#define RANK_FIELDS_MAX 16

/* --- the request ------------------------------------------------------------------------------ */

struct cohere_request {
    struct rerank_texts_request base;
    const struct slice *fields; /* the members of a document that are its text */
    size_t fields_len;
    bool returns_documents;
    struct json_value documents;
    struct slice ignored;
};

/* The text of an object is that of its fields, each on a line. */
static enum shoal_err take_document(struct json_reader *r, struct json_value v, void *slice_out)
{
    const struct cohere_request *request = r->context;
    if (json_kind(v) != JSON_OBJECT) {
        return json_string(v, slice_out) ? SHOAL_OK : json_wrong(r, v, "a string or an object");
    }
    SCOPED(buf_release) struct buf joined = buf_make(WIRE_PAYLOAD_MAX);
    for (size_t i = 0; i < request->fields_len; i++) {
        const struct slice name = request->fields[i];
        struct json_value field;
        struct slice text;
        if (!json_get_slice(v, name, &field) || !json_string(field, &text)) {
            return json_at(r, err_set(r->why, SHOAL_EINVAL, "must be a string"), name);
        }
        (void)buf_append_str(&joined, i > 0 ? "\n" : "");
        (void)buf_append_slice(&joined, text);
    }
    return buf_keep(&joined, r->arena, slice_out);
}

static enum shoal_err take_fields(struct json_reader *r, struct json_value v, void *out)
{
    struct cohere_request *request = out;
    return openai_read_texts(r, v, RANK_FIELDS_MAX, &request->fields, &request->fields_len);
}

static const struct json_type document_type = { .schema = "{\"type\":[\"string\",\"object\"]}" };

static const struct json_key request_keys[] = {
    { JSON_FIELD_OPT("model", struct cohere_request, base.model),
      .description = "The reranker; by default the server's first." },
    { JSON_FIELD("query", struct cohere_request, base.question), .required = true,
      .description = "The question. It must not be empty." },
    { JSON_BY("documents", json_take_seen), .type = &document_type, .form = JSON_LIST,
      .required = true, .description = "Up to 1,000 texts, or objects that contain them." },
    { JSON_FIELD_OPT("top_n", struct cohere_request, base.limit), .max = UINT32_MAX,
      .description = "How many results are returned; all by default, and with 0." },
    { JSON_BY("rank_fields", take_fields), .type = &openai_texts_type,
      .description = "Up to 16 members of an object that are read; `text` by default." },
    { JSON_FIELD_OPT("max_tokens_per_doc", struct cohere_request, base.bounds.tokens_max),
      .max = UINT32_MAX, .description = "Only so many of a document's first tokens are read." },
    { JSON_FIELD_OPT("max_chunks_per_doc", struct cohere_request, base.bounds.parts_max),
      .max = UINT32_MAX, .description = "Only so many of a long document's first parts are read." },
    { JSON_FIELD_OPT("return_documents", struct cohere_request, returns_documents),
      .description = "With `true`, each result has its `document`." },
};

static enum shoal_err take_request(struct json_reader *r, struct json_value body, void *out)
{
    static const struct json_list documents = { "documents", RERANK_TEXTS_MAX, sizeof(struct slice),
                                                take_document };
    static const struct slice text_field = { "text", 4 };
    struct cohere_request *request = out;
    void *texts = NULL;
    r->ignored = &request->ignored;
    TRY(JSON_READ(r, body, request_keys, out));
    if (request->base.question.len == 0) {
        return err_set(r->why, SHOAL_EINVAL, "query: must not be empty");
    }
    if (request->fields_len == 0) {
        request->fields = &text_field;
        request->fields_len = 1;
    }
    r->context = request;
    (void)json_get(body, "documents", &request->documents);
    const enum shoal_err rc = json_read_list(r, request->documents, &documents, &texts,
                                             &request->base.len);
    request->base.texts = texts;
    return json_at(r, rc, SLICE_LIT("documents"));
}

static const struct json_type request_type = { JSON_OBJECT_TYPE(struct cohere_request,
                                                                request_keys),
                                               .manner = JSON_OF_SETTINGS, .take = take_request };

/* --- the reply -------------------------------------------------------------------------------- */

struct cohere_result {
    struct ranked_text base;
    const struct json_value *document; /* as it was sent; NULL: it is not wanted */
};

struct cohere_reply {
    struct rerank_texts_reply base;
    uint64_t id;
    struct cohere_result *results;
    struct slice ignored;
};

static void write_document(struct json_writer *w, const void *value)
{
    const struct json_value *document = value;
    if (json_kind(*document) == JSON_OBJECT) {
        json_put_value(w, *document);
    } else {
        JSON_PUT(w, KV("text", *document));
    }
}

static const struct json_type returned_type = { .schema = "{\"type\":\"object\"}",
                                                .write = write_document };

static const struct json_key result_keys[] = {
    { JSON_FIELD("index", struct cohere_result, base.index),
      .description = "The document's position in the request, from 0." },
    { JSON_FIELD("relevance_score", struct cohere_result, base.probability),
      .description = "How well it matches the query, from 0 to 1." },
    { JSON_FIELD_POINTER("document", struct cohere_result, document, returned_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "The object that was sent, or a text as `{\"text\": ..}`." },
    { JSON_FIELD("truncated", struct cohere_result, base.is_truncated), .if_empty = JSON_LEFT_OUT,
      .description = "The model read only the beginning of the document." },
};
static const struct json_type result_type = { JSON_OBJECT_TYPE(struct cohere_result, result_keys) };

static const struct json_key usage_keys[] = {
    { JSON_FIELD("total_tokens", struct cohere_reply, base.tokens),
      .description = "How many tokens the model read." },
};
static const struct json_type usage_type = { JSON_OBJECT_TYPE(struct cohere_reply, usage_keys) };

ID_TYPE(id_type, "rerank-");

static const struct json_key reply_keys[] = {
    { JSON_FIELD_AS("id", struct cohere_reply, id, id_type) },
    { JSON_FIELD("model", struct cohere_reply, base.model.name), .description = "The reranker." },
    { JSON_FIELD("place", struct cohere_reply, base.place), .if_empty = JSON_LEFT_OUT,
      .description = "The worker or provider that ran it." },
    { JSON_FIELD_LIST("results", struct cohere_reply, results, base.len, result_type),
      .description = "The documents, the best first." },
    { JSON_FIELD_BY("usage", usage_type), .description = "The usage that was charged." },
    { JSON_FIELD("truncated", struct cohere_reply, base.truncated), .if_empty = JSON_LEFT_OUT,
      .description = "How many documents were not read whole." },
    { JSON_FIELD("ignored", struct cohere_reply, ignored), .if_empty = JSON_LEFT_OUT,
      .description = "The first argument that had no effect." },
};
static const struct json_type reply_type = { JSON_OBJECT_TYPE(struct cohere_reply, reply_keys) };

static enum shoal_err run_rerank(struct call *call, const void *request, void *reply)
{
    const struct cohere_request *r = request;
    struct cohere_reply *out = reply;
    struct json_value *documents = arena_array(call->arena, r->base.len, sizeof(*documents));
    out->id = rand_u64(gateway_rand(call->gateway));
    out->ignored = r->ignored;
    out->results = arena_array(call->arena, r->base.len, sizeof(*out->results));
    if (documents == NULL || out->results == NULL) {
        return SHOAL_ENOMEM;
    }
    TRY(rerank_texts(call, &r->base, &out->base));
    struct json_iter it = json_iter(r->documents);
    for (size_t i = 0; i < r->base.len; i++) {
        (void)json_next(&it, NULL, &documents[i]);
    }
    for (size_t i = 0; i < out->base.len; i++) {
        const struct ranked_text *ranked = &out->base.list[i];
        out->results[i].base = *ranked;
        out->results[i].document = r->returns_documents ? &documents[ranked->index] : NULL;
    }
    return SHOAL_OK;
}

const struct handler cohere_rerank_handler = {
    .summary = "Reranks documents by their relevance to a query.",
    .request = &request_type,
    .reply = &reply_type,
    .run = run_rerank,
    .example = "{\"query\": \"When?\", \"documents\": [\"At six.\", \"By the pier.\"]}",
};
