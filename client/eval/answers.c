#include "client/eval/answers.h"

#include "base/json/json_members.h"
#include "text/sentence.h"

#define HITS 3
#define HITS_BYTES_MAX (64U << 20)

static enum shoal_err judge_hits(const struct eval_question *q, struct json_value response,
                                 bool *are_right)
{
    struct json_value hits;
    struct json_value hit;
    if (!json_get(response, "sources", &hits)) {
        return SHOAL_OK;
    }
    SCOPED(buf_release) struct buf text = buf_make(HITS_BYTES_MAX);
    struct json_iter it = json_iter(hits);
    for (size_t i = 0; i < HITS && json_next(&it, NULL, &hit); i++) {
        (void)buf_append_slice(&text, json_string_or(hit, "section", ""));
        (void)buf_append_char(&text, '\n');
        (void)buf_append_slice(&text, json_string_or(hit, "text", ""));
        (void)buf_append_char(&text, '\n');
    }
    TRY(text.failed);
    return text.len == 0 ? SHOAL_OK : answer_match(&q->key, buf_slice(&text), are_right);
}

/* A line that ends with a colon only introduces the sentence behind it. */
static struct slice first_sentence(struct slice answer)
{
    struct sentence s = { 0, 0 };
    size_t end = 0;
    for (struct sentence_iter it = sentence_iter(answer);
         (end == 0 || answer.data[end - 1] == ':') && sentence_next(&it, &s);) {
        end = s.end;
    }
    return slice_make(answer.data, end);
}

/* Sets *is_missing if it is known that the passages lack what the answer needs. If none need
 * state it, only the documents can tell that. */
static enum shoal_err find_evidence(const struct eval_question *q, struct json_value response,
                                    const struct eval_ranks *documents, bool *is_missing)
{
    struct json_value passages;
    struct json_value passage;
    *is_missing = true;
    if (!json_get(response, "passages", &passages) || json_len(passages) == 0) {
        return SHOAL_OK;
    }
    const bool is_stated = eval_is_stated(q);
    const size_t needed = q->needs_all_documents ? documents->relevant : 1;
    bool has_it = documents->relevant == 0 ? !is_stated : documents->found >= needed;
    struct answer_key key = q->key;
    if (key.rule == MATCH_ALL || key.rule == MATCH_MOST) {
        key.rule = MATCH_ANY; /* They may be in several passages. */
    }
    for (struct json_iter it = json_iter(passages);
         is_stated && !has_it && json_next(&it, NULL, &passage);) {
        TRY(answer_match(&key, json_string_or(passage, "text", ""), &has_it));
    }
    *is_missing = !has_it;
    return SHOAL_OK;
}

/* *step is borrowed from the response. It is empty if nothing has failed. */
static enum shoal_err find_failed_step(const struct eval_question *q, struct json_value response,
                                       const struct eval_ranks *documents,
                                       const struct eval_answer *a, struct slice *step)
{
    const struct slice giver = json_string_or(response, "step", "answer");
    bool is_right = q->key.accepted_len == 0 && a->abstained;
    if (q->key.accepted_len > 0 && !a->abstained) {
        TRY(answer_match(&q->key, a->text, &is_right));
    }
    if (is_right || q->key.accepted_len == 0) {
        *step = is_right ? SLICE_LIT("") : giver;
        return SHOAL_OK;
    }
    /* These two steps read more than the passages. */
    const bool rests_on_passages = a->abstained ||
                                   !(slice_is(giver, "files") || slice_is(giver, "compute"));
    bool is_missing = false;
    TRY(rests_on_passages ? find_evidence(q, response, documents, &is_missing) : SHOAL_OK);
    const struct slice later = a->abstained ? SLICE_LIT("verify") : giver;
    *step = is_missing ? SLICE_LIT("retrieve") : later;
    return SHOAL_OK;
}

enum shoal_err eval_judge_answer(const struct eval_question *q, struct json_value response,
                                 const struct eval_ranks *documents, struct arena *arena,
                                 struct eval_answer *out)
{
    struct slice step;
    const struct slice text = json_string_or(response, "answer", "");
    out->text = slice_make(arena_strndup(arena, text.data, text.len), text.len);
    TRY_ALLOC(out->text.data);
    out->abstained = json_is_true(response, "abstained");
    out->is_verified = json_has_string(response, "verdict", "verified");
    out->is_generated = json_is_true(response, "generated");
    TRY(find_failed_step(q, response, documents, out, &step));
    TRY(eval_is_stated(q) ? judge_hits(q, response, &out->hits_are_right) : SHOAL_OK);
    if (!out->abstained && q->key.accepted_len > 0) {
        TRY(answer_match(&q->key, first_sentence(text), &out->begins_right));
    }
    out->failed_step = slice_make(arena_strndup(arena, step.data, step.len), step.len);
    return out->failed_step.data == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}
