#include "server/models/workers/model_worker_calls.h"

#include "base/json/json_members.h"
#include "slm/embedder.h"
#include "slm/entailment.h"
#include "slm/reader.h"
#include "slm/reranker.h"

#define NS_PER_MS UINT64_C(1000000)

struct call_texts {
    struct slice first; /* the question or premise */
    struct slice list[WORKER_TEXTS_MAX];
    size_t len;
};

static void put_inputs(struct json_writer *out, const struct model_input *each, size_t len)
{
    uint64_t tokens = 0;
    json_key(out, "truncated");
    json_begin_array(out);
    for (size_t i = 0; i < len; i++) {
        tokens += each[i].tokens;
        if (each[i].truncated) {
            json_put_u64(out, i);
        }
    }
    json_end_array(out);
    json_member_u64(out, "tokens", tokens);
}

static enum shoal_err read_text(const struct worker_call *call, const struct model_handle *model,
                                const struct call_texts *texts, struct json_writer *out,
                                struct errbuf *why)
{
    struct slice text;
    struct reader_answer found;
    if (!json_get_string(call->arg, "text", &text)) {
        return err_set(why, SHOAL_EPROTO, "read: wants a question and a text");
    }
    const enum shoal_err rc = reader_find(model->reader, texts->first, text, call->deadline_ns,
                                          &found, why);
    if (rc == SHOAL_OK) {
        json_member_u64(out, "begin", found.begin);
        json_member_u64(out, "end", found.end);
        json_member_f32(out, "score", found.score);
    }
    return rc;
}

static enum shoal_err rank_texts(const struct worker_call *call, const struct model_handle *model,
                                 const struct call_texts *texts, struct json_writer *out,
                                 struct errbuf *why)
{
    float scores[WORKER_TEXTS_MAX];
    struct model_input each[WORKER_TEXTS_MAX];
    uint32_t within_ms = 0;
    if (!json_get_u32(call->arg, "within_ms", &within_ms)) {
        return err_set(why, SHOAL_EPROTO, "rank: wants a question, texts and a time");
    }
    const enum shoal_err rc = reranker_score(model->reranker, texts->first, texts->list, texts->len,
                                             clock_mono_ns(call->clock) + within_ms * NS_PER_MS,
                                             scores, each, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_key(out, "scores");
    json_begin_array(out);
    for (size_t i = 0; i < texts->len; i++) {
        json_put_f32(out, scores[i]);
    }
    json_end_array(out);
    put_inputs(out, each, texts->len);
    return SHOAL_OK;
}

static enum shoal_err locate_lines(const struct worker_call *call, const struct model_handle *model,
                                   const struct call_texts *texts, struct json_writer *out,
                                   struct errbuf *why)
{
    struct answer_location found[RERANKER_LOCATE_TEXTS_MAX];
    uint64_t tokens = 0;
    const enum shoal_err rc = reranker_locate(model->reranker, texts->first, texts->list,
                                              texts->len, call->deadline_ns, found, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_key(out, "locations");
    json_begin_array(out);
    for (size_t i = 0; i < texts->len; i++) {
        json_put_floats(out, found[i].lines, found[i].lines_len);
        tokens += found[i].tokens;
    }
    json_end_array(out);
    json_member_u64(out, "tokens", tokens);
    return SHOAL_OK;
}

static enum shoal_err judge_texts(const struct worker_call *call, const struct model_handle *model,
                                  const struct call_texts *texts, struct json_writer *out,
                                  struct errbuf *why)
{
    struct entailment_verdict verdicts[WORKER_TEXTS_MAX];
    struct model_input each[WORKER_TEXTS_MAX];
    const enum shoal_err rc = entailment_judge(model->entailment, texts->first, texts->list,
                                               texts->len, call->deadline_ns, verdicts, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_key(out, "probabilities");
    json_begin_array(out);
    for (size_t i = 0; i < texts->len; i++) {
        const struct entailment_verdict *v = &verdicts[i];
        const float three[] = { v->entailment, v->neutral, v->contradiction };
        json_put_floats(out, three, 3);
        each[i] = v->input;
    }
    json_end_array(out);
    put_inputs(out, each, texts->len);
    return SHOAL_OK;
}

static enum shoal_err count_tokens(const struct worker_call *call, const struct model_handle *model,
                                   const struct call_texts *texts, struct json_writer *out,
                                   struct errbuf *why)
{
    uint32_t tokens[WORKER_TEXTS_MAX];
    (void)call;
    const enum shoal_err rc = embedder_count(model->embedder, texts->list, texts->len, tokens, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_key(out, "tokens_each");
    json_begin_array(out);
    for (size_t i = 0; i < texts->len; i++) {
        json_put_u64(out, tokens[i]);
    }
    json_end_array(out);
    json_member_u64(out, "tokens_max", embedder_info(model->embedder)->context_tokens);
    return SHOAL_OK;
}

/* --- dispatch --------------------------------------------------------------------------------- */

static const struct call_row {
    const char *op;
    enum model_kind kind;
    const char *first; /* the member with one text; NULL: it has none */
    const char *list;  /* the member with a list of texts; NULL: it has none */
    enum shoal_err (*run)(const struct worker_call *call, const struct model_handle *model,
                          const struct call_texts *texts, struct json_writer *out,
                          struct errbuf *why);
} rows[] = {
    { "read", MODEL_READER, "question", NULL, read_text },
    { "rank", MODEL_RERANKER, "question", "texts", rank_texts },
    { "locate", MODEL_RERANKER, "question", "texts", locate_lines },
    { "entail", MODEL_ENTAILMENT, "premise", "hypotheses", judge_texts },
    { "count", MODEL_EMBEDDER, NULL, "texts", count_tokens },
};

static const struct call_row *find_row(struct slice op)
{
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (slice_is(op, rows[i].op)) {
            return &rows[i];
        }
    }
    return NULL;
}

bool worker_call_kind(struct slice op, enum model_kind *out)
{
    const struct call_row *row = find_row(op);
    if (row != NULL) {
        *out = row->kind;
    }
    return row != NULL;
}

static enum shoal_err take_texts(const struct call_row *row, struct json_value arg,
                                 struct call_texts *out, struct errbuf *why)
{
    struct json_value list;
    struct json_value v;
    if (row->first != NULL && !json_get_string(arg, row->first, &out->first)) {
        return err_set(why, SHOAL_EPROTO, "%s: wants a %s", row->op, row->first);
    }
    if (row->list == NULL) {
        return SHOAL_OK;
    }
    if (!json_get(arg, row->list, &list) || json_len(list) > WORKER_TEXTS_MAX) {
        return err_set(why, SHOAL_EPROTO, "%s: wants %s, %d at most", row->op, row->list,
                       WORKER_TEXTS_MAX);
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v); out->len++) {
        if (!json_string(v, &out->list[out->len])) {
            return err_set(why, SHOAL_EPROTO, "%s: %s[%zu] is no string", row->op, row->list,
                           out->len);
        }
    }
    return SHOAL_OK;
}

enum shoal_err worker_call_run(const struct worker_call *call, struct json_writer *out,
                               struct errbuf *why)
{
    const struct call_row *row = find_row(call->op);
    struct call_texts texts = { .len = 0 };
    struct model_handle model;
    if (row == NULL) {
        return err_set(why, SHOAL_EPROTO, "unknown call \"%.*s\"", (int)call->op.len,
                       call->op.data);
    }
    enum shoal_err rc = take_texts(row, call->arg, &texts, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = model_cache_acquire(call->cache, row->kind, json_string_or(call->arg, "model", ""),
                             call->deadline_ns, &model, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_begin_object(out);
    rc = row->run(call, &model, &texts, out, why);
    json_end_object(out);
    model_cache_release(call->cache, &model);
    return rc;
}
