/* shoal examples: asks the questions of a file, and prints the answers that can be trusted as
 * training data for a generator. Servers keep no questions, so the user has to bring them. */
#include "client/cli/answers/eval.h"
#include "client/cli/core/command.h"
#include "client/cli/core/progress.h"
#include "client/embedded_answers.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define LINE_BYTES_MAX (64 << 20)
#define TIMEOUT_MS 600000

enum example_outcome {
    EXAMPLE_WRITTEN,
    EXAMPLE_UNVERIFIED,
    EXAMPLE_WRONG,    /* The file knows better. */
    EXAMPLE_UNBACKED, /* A model could not tell it from the passages, as with a table's sum. */
    EXAMPLE_OUTCOMES
};

/* Shoal also abstains where it misses an answer, so a refusal needs the file's word. */
static enum shoal_err judge_example(const struct eval_question *q, struct json_value response,
                                    enum example_outcome *out)
{
    const bool is_verified = json_has_string(response, "verdict", "verified");
    const bool is_computed = json_has_string(response, "step", "compute") ||
                             json_has_string(response, "step", "files");
    bool is_right = true;
    enum shoal_err rc = SHOAL_OK;
    if (q->is_unanswerable) {
        is_right = json_is_true(response, "abstained");
    } else if (is_verified && q->key.accepted_len > 0) {
        rc = answer_match(&q->key, cli_text(response, "answer", ""), &is_right);
    }
    if (!is_right) {
        *out = EXAMPLE_WRONG;
    } else if (!is_verified && !q->is_unanswerable) {
        *out = EXAMPLE_UNVERIFIED;
    } else {
        *out = is_computed ? EXAMPLE_UNBACKED : EXAMPLE_WRITTEN;
    }
    return rc;
}

static enum shoal_err print_example(const struct eval_question *q, struct json_value response,
                                    struct errbuf *why)
{
    const struct embedded_example example = { q->key.question, q->messages, response };
    struct json_writer w;
    SCOPED(buf_release) struct buf line = buf_make(LINE_BYTES_MAX);
    json_begin_body(&w, &line, LINE_BYTES_MAX);
    json_open_array(&w, "messages");
    TRY(embedded_put_example(&w, &example, why));
    json_end_array(&w);
    json_end_object(&w);
    TRY(buf_append_char(&line, '\n'));
    return fwrite(line.data, 1, line.len, stdout) == line.len && fflush(stdout) == 0
               ? SHOAL_OK
               : err_errno(why, errno, "writing the example");
}

static enum shoal_err make_example(const struct cli *cli, const struct eval_question *q,
                                   enum example_outcome *outcome, struct errbuf *why)
{
    SCOPED(eval_reply_release) struct eval_reply reply = { 0 };
    TRY(eval_ask(cli, cli->subject, JSON_KVS(eval_asking(q), eval_ask_settings(cli)), &reply, why));
    TRY(judge_example(q, reply.result, outcome));
    const enum shoal_err rc = *outcome == EXAMPLE_WRITTEN ? print_example(q, reply.result, why)
                                                          : SHOAL_OK;
    *outcome = rc == SHOAL_ENOTFOUND ? EXAMPLE_UNBACKED : *outcome;
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

static int make_examples(const struct cli *cli, const struct eval_questions *qs)
{
    size_t counts[EXAMPLE_OUTCOMES] = { 0 };
    struct progress progress;
    progress_begin(&progress, cli->clock);
    for (size_t i = 0; i < qs->len; i++) {
        struct errbuf why = { 0 };
        enum example_outcome outcome = EXAMPLE_UNVERIFIED;
        const enum shoal_err rc = make_example(cli, &qs->list[i], &outcome, &why);
        if (rc != SHOAL_OK) {
            return cli_fail(err_why(&why, err_prefix(&why, rc, "line %" PRIu64, qs->list[i].line)));
        }
        counts[outcome]++;
        progress_show(&progress, i + 1, qs->len, i + 1 == qs->len, "%zu of %zu questions", i + 1,
                      qs->len);
    }
    cli_notef("%zu examples; left out: %zu not verified, %zu wrong, %zu not told by passages",
              counts[EXAMPLE_WRITTEN], counts[EXAMPLE_UNVERIFIED], counts[EXAMPLE_WRONG],
              counts[EXAMPLE_UNBACKED]);
    return CLI_OK;
}

static int run_examples(struct cli *cli)
{
    SCOPED(eval_questions_release) struct eval_questions qs = eval_questions_make();
    CLI_TRY(eval_read_files(&qs, cli->words[1], NULL));
    eval_print_notes(&qs.notes);
    return make_examples(cli, &qs);
}

static const struct cli_form forms[] = {
    { "examples NAME FILE",
      "asks the questions of a file as eval does, and prints the verified answers as chats to "
      "fine-tune a model with",
      .run = run_examples },
    { 0 },
};

const struct cli_command cli_examples_command = {
    .name = "examples",
    .forms = { forms },
    .usage = "examples NAME FILE",
    .timeout_ms = TIMEOUT_MS,
    .name_at = 1,
};
