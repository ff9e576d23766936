/* shoal eval: asks questions whose answers are known, one after the other, and judges each answer.
 */
#include "client/cli/answers/eval.h"

#include "client/cli/answers/ask.h"
#include "client/cli/core/command.h"
#include "client/cli/core/progress.h"
#include "client/cli/folders/refresh.h"
#include "text/sentence.h"

#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#define RESPONSE_BYTES_MAX (64u << 20)
#define HITS 3
#define TIMEOUT_MS 600000

/* --- asking ----------------------------------------------------------------------------------- */

/* The events of an answer, put together into the object that a request without a stream gets. */
struct eval_response {
    const struct clock *clock;
    uint64_t first_words_ns; /* 0 until they have come */
    struct buf json;
    struct json_writer writer;
    struct json_doc *with_passages; /* the last event that has them */
};

static bool collect_event(void *arg, const char *json)
{
    struct eval_response *r = arg;
    struct json_doc *doc = NULL;
    const enum shoal_err rc = json_parse(slice_from_str(json), &doc, NULL);
    if (rc != SHOAL_OK) {
        r->json.failed = rc;
        return false;
    }
    const bool is_token = json_has_string(json_root(doc), "type", "token");
    if (r->first_words_ns == 0 && (is_token || json_has_string(json_root(doc), "type", "done"))) {
        r->first_words_ns = clock_mono_ns(r->clock);
    }
    struct slice key;
    struct json_value v;
    const bool is_kept = !is_token && !json_has_string(json_root(doc), "type", "step");
    for (struct json_iter it = json_iter(json_root(doc)); is_kept && json_next(&it, &key, &v);) {
        if (!slice_is(key, "type") && !slice_is(key, "passages")) {
            json_key_slice(&r->writer, key);
            json_put_value(&r->writer, v);
        }
    }
    const bool has_passages = json_get(json_root(doc), "passages", &v);
    json_free(has_passages ? r->with_passages : doc);
    r->with_passages = has_passages ? doc : r->with_passages;
    return r->json.failed == SHOAL_OK;
}

enum shoal_err eval_ask(const struct cli *cli, struct eval_question *q, struct json_doc **response,
                        struct errbuf *why)
{
    const struct json_kv question = q->messages.len > 0 ? KV_RAW("messages", q->messages)
                                                        : KV("question", q->key.question);
    struct eval_response r = { .clock = cli->clock };
    json_begin_body(&r.writer, &r.json, RESPONSE_BYTES_MAX);
    const uint64_t begun_ns = clock_mono_ns(cli->clock);
    /* Two runs are to differ only by what was changed. */
    enum shoal_err rc = ask_send(cli, JSON_KVS(question, KV_INT("temperature", 0)), collect_event,
                                 &r, why);
    struct json_value passages;
    if (r.with_passages != NULL && json_get(json_root(r.with_passages), "passages", &passages)) {
        json_member_value(&r.writer, "passages", passages);
    }
    json_free(r.with_passages);
    json_end_object(&r.writer);
    if (r.json.failed != SHOAL_OK) {
        rc = err_set(why, r.json.failed, "the response: %s", err_text(r.json.failed));
    } else if (rc == SHOAL_OK) {
        q->first_words_s = (double)(r.first_words_ns - begun_ns) / 1e9;
        rc = json_parse(buf_slice(&r.json), response, why);
    }
    buf_release(&r.json);
    return rc;
}

/* --- judging ---------------------------------------------------------------------------------- */

/* Returns the place of the document's first passage, from 1 on, or else 0. The id of a file is its
 * whole path, and a question may name the end of that. */
static size_t rank_of(struct json_value passages, struct slice name)
{
    size_t rank = 0;
    CLI_EACH (passage, passages, "") {
        rank++;
        const struct slice id = cli_text(passage, "document", "");
        if (slice_equal(id, name) ||
            (id.len > name.len && id.data[id.len - name.len - 1] == '/' &&
             slice_equal(slice_make(id.data + id.len - name.len, name.len), name))) {
            return rank;
        }
    }
    return 0;
}

/* Each of the question's documents gains 1, at its first passage. */
static void judge_passages(struct eval_question *q, struct json_value passages)
{
    double gain = 0;
    double ideal = 0;
    for (size_t i = 0; i < q->documents_len; i++) {
        const size_t rank = rank_of(passages, q->documents[i]);
        gain += rank > 0 ? 1 / log2((double)rank + 1) : 0;
        ideal += i < json_len(passages) ? 1 / log2((double)i + 2) : 0;
        q->recall += rank > 0 ? 1 / (double)q->documents_len : 0;
    }
    q->ndcg = ideal > 0 ? fmin(1, gain / ideal) : 0; /* Two names may mean one document. */
}

static enum shoal_err judge_hits(struct eval_question *q, struct json_value response)
{
    struct json_value hits;
    struct json_value hit;
    if (!json_get(response, "sources", &hits)) {
        return SHOAL_OK;
    }
    SCOPED(buf_release) struct buf text = buf_make(RESPONSE_BYTES_MAX);
    struct json_iter it = json_iter(hits);
    for (size_t i = 0; i < HITS && json_next(&it, NULL, &hit); i++) {
        cli_format(&text, hit, "{section}\n{text}\n");
    }
    TRY(text.failed);
    return text.len == 0 ? SHOAL_OK : answer_match(&q->key, buf_slice(&text), &q->hits_are_right);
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
                                    bool *is_missing)
{
    struct json_value passages;
    struct json_value passage;
    *is_missing = true;
    if (!json_get(response, "passages", &passages) || json_len(passages) == 0) {
        return SHOAL_OK;
    }
    size_t found = 0;
    for (size_t i = 0; i < q->documents_len; i++) {
        found += rank_of(passages, q->documents[i]) > 0;
    }
    const bool is_stated = eval_is_stated(q);
    bool has_it = q->documents_len == 0 ? !is_stated
                                        : found >= (q->needs_all_documents ? q->documents_len : 1);
    struct answer_key key = q->key;
    if (key.rule == MATCH_ALL || key.rule == MATCH_MOST) {
        key.rule = MATCH_ANY; /* They may be in several passages. */
    }
    enum shoal_err rc = SHOAL_OK;
    for (struct json_iter it = json_iter(passages);
         rc == SHOAL_OK && is_stated && !has_it && json_next(&it, NULL, &passage);) {
        rc = answer_match(&key, cli_text(passage, "text", ""), &has_it);
    }
    *is_missing = !has_it;
    return rc;
}

/* *step is borrowed from the response. It is empty if nothing has failed. */
static enum shoal_err find_failed_step(const struct eval_question *q, struct json_value response,
                                       struct slice *step)
{
    const struct slice giver = cli_text(response, "step", "answer");
    if (q->key.accepted_len == 0) {
        *step = q->abstained ? SLICE_LIT("") : giver;
        return SHOAL_OK;
    }
    bool is_right = false;
    enum shoal_err rc = q->abstained ? SHOAL_OK : answer_match(&q->key, q->answer, &is_right);
    if (rc != SHOAL_OK || is_right) {
        *step = SLICE_LIT("");
        return rc;
    }
    /* These two steps read more than the passages. */
    const bool rests_on_passages = q->abstained ||
                                   !(slice_is(giver, "files") || slice_is(giver, "compute"));
    bool is_missing = false;
    rc = rests_on_passages ? find_evidence(q, response, &is_missing) : SHOAL_OK;
    *step = is_missing ? SLICE_LIT("retrieve") : q->abstained ? SLICE_LIT("verify") : giver;
    return rc;
}

static enum shoal_err judge(struct eval *e, struct eval_question *q, struct json_value response)
{
    struct slice step;
    q->answer = cli_text(response, "answer", "");
    q->abstained = json_is_true(response, "abstained");
    q->is_verified = json_has_string(response, "verdict", "verified");
    q->is_generated = json_is_true(response, "generated");
    struct json_value passages;
    if (json_get(response, "passages", &passages)) {
        judge_passages(q, passages);
    }
    TRY(find_failed_step(q, response, &step));
    TRY(eval_is_stated(q) ? judge_hits(q, response) : SHOAL_OK);
    if (!q->abstained && q->key.accepted_len > 0) {
        TRY(answer_match(&q->key, first_sentence(q->answer), &q->begins_right));
    }
    q->answer.data = arena_strndup(&e->arena, q->answer.data, q->answer.len);
    q->failed_step = slice_make(arena_strndup(&e->arena, step.data, step.len), step.len);
    return q->answer.data == NULL || q->failed_step.data == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* --- the command ------------------------------------------------------------------------------ */

/* `saved` may be NULL. */
static enum shoal_err ask_one(const struct cli *cli, struct eval *e, struct eval_question *q,
                              FILE *saved, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *response = NULL;
    SCOPED(buf_release) struct buf line = buf_make(2 * (size_t)RESPONSE_BYTES_MAX);
    TRY(eval_ask(cli, q, &response, why));
    TRY(judge(e, q, json_root(response)));
    if (saved == NULL) {
        return SHOAL_OK;
    }
    TRY(JSON_BUILD(&line, KV_BY(NULL, eval_put_outcome, q), KV("response", json_root(response))));
    TRY(buf_append_char(&line, '\n'));
    return fwrite(line.data, 1, line.len, saved) == line.len && fflush(saved) == 0
               ? SHOAL_OK
               : err_errno(why, errno, "saving the response");
}

/* A request that fails ends the run, since no figure should count it as an answer or a refusal. */
static int ask_all(const struct cli *cli, struct eval *e, FILE *saved)
{
    struct progress progress;
    progress_begin(&progress, cli->clock);
    while (e->asked_len < e->questions_len) {
        struct eval_question *q = &e->questions[e->asked_len];
        struct errbuf why = { 0 };
        const enum shoal_err rc = ask_one(cli, e, q, saved, &why);
        if (rc != SHOAL_OK) {
            return cli_fail(err_why(&why, err_prefix(&why, rc, "%s %" PRIu64, q->unit, q->line)));
        }
        e->asked_len++;
        progress_show(&progress, e->asked_len, e->questions_len, e->asked_len == e->questions_len,
                      "%zu of %zu questions", e->asked_len, e->questions_len);
    }
    return CLI_OK;
}

static int evaluate(const struct cli *cli, struct eval *e)
{
    struct errbuf why = { 0 };
    const char *path = config_string(cli->options, "save");
    FILE *saved = path == NULL ? NULL : fopen(path, "abe");
    if (path != NULL && saved == NULL) {
        return cli_fail(err_why(&why, err_errno(&why, errno, "opening %s", path)));
    }
    int code = ask_all(cli, e, saved);
    if (saved != NULL && fclose(saved) != 0 && code == CLI_OK) {
        code = cli_fail(err_why(&why, err_errno(&why, errno, "closing %s", path)));
    }
    const int printed = e->asked_len > 0 ? eval_print_report(e, cli_wants_json(cli)) : CLI_OK;
    return code != CLI_OK ? code : printed;
}

static int run_eval(struct cli *cli)
{
    const struct folder_wait whole = { .needs_all = true }; /* so that a run can be repeated */
    SCOPED(eval_release) struct eval e = { 0 };
    CLI_TRY(eval_read_questions(&e, cli->words[1]));
    CLI_TRY(cli_refresh(cli, &whole));
    CLI_TRY(cli_refresh_to_ask(cli, NULL, NULL));
    return evaluate(cli, &e);
}

static const struct cli_form forms[] = {
    { "eval NAME FILE",
      "evaluates the answers to questions whose answers you know; each line of the file is like "
      "{\"question\": \"..\", \"answers\": [\"..\"]}",
      .run = run_eval },
    { "eval FOLDER FILE", "evaluates the answers from a folder", .run = run_eval },
    { 0 },
};

const struct cli_command cli_eval_command = {
    .name = "eval",
    .forms = { forms },
    .usage = "eval NAME FILE",
    .timeout_ms = TIMEOUT_MS,
    .name_at = 1,
    .takes_folder = true,
};
