/* Waits for the first download of models, for commands on a directory or a folder. */
#include "client/cli/folders/refresh.h"

#include "client/cli/core/progress.h"
#include "client/cli/core/request.h"
#include "slm/hub/pull.h"

#include <stdio.h>
#include <string.h>

#define FETCH_LOOK_NS UINT64_C(250000000)
#define LISTED_LOOK_NS UINT64_C(10000000)
#define LISTED_WAIT_NS UINT64_C(10000000000)

enum fetch_state {
    FETCH_OVER,     /* No model is being fetched, and none waits for its turn. */
    FETCH_BEHIND,   /* Only models that an answer can do without are missing. */
    FETCH_UNLISTED, /* The server lists no model yet. */
    FETCH_TRYING,   /* No hub has answered yet, and perhaps none will. */
    FETCH_UNDER_WAY
};

enum awaited {
    AWAIT_ANSWER,   /* the index's embedder, the reranker and the reader */
    AWAIT_ENCODERS, /* all but the language models */
    AWAIT_ALL
};

static bool is_embedder(struct json_value model)
{
    return json_has_string(model, "kind", model_kind_word(MODEL_EMBEDDER));
}

static bool is_other_embedder(struct json_value model, struct slice own)
{
    return is_embedder(model) && own.len > 0 && !slice_equal(cli_text(model, "name", ""), own);
}

static bool may_follow_answer(struct json_value model, struct slice embedder)
{
    return json_has_string(model, "kind", model_kind_word(MODEL_ENTAILMENT)) ||
           is_other_embedder(model, embedder);
}

/* Shows the model that is being fetched. The status would open the index of every folder, so their
 * server is asked for its one worker. `embedder` is the index's, or empty if any may be needed. */
static enum fetch_state show_fetch(const struct cli *cli, enum awaited awaited,
                                   struct slice embedder, struct progress *progress)
{
    const bool with_generators = awaited == AWAIT_ALL;
    const bool is_folder = cli->folder != NULL;
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    if (cli_fetch(CLI_ON(is_folder ? cli->session->admin : cli->db, NULL),
                  is_folder ? "GET /v1/fleet" : "GET /v1/status", NULL, &reply, NULL) != SHOAL_OK) {
        return FETCH_OVER;
    }
    enum fetch_state found = json_is_true(reply.result, "starting") ? FETCH_UNLISTED : FETCH_OVER;
    struct json_value worker = reply.result;
    struct json_iter workers = cli_iter(reply.result, "workers");
    if (is_folder && !json_next(&workers, NULL, &worker)) {
        return found;
    }
    bool lacks_embedder = false;
    bool is_coming = false;
    CLI_EACH (v, worker, "models") {
        const struct slice name = cli_text(v, "name", "");
        const struct slice state = cli_text(v, "fetch", "");
        lacks_embedder |= slice_is(state, PULL_GIVEN_UP) && is_embedder(v) &&
                          !is_other_embedder(v, embedder);
        if (state.len == 0 || slice_is(state, PULL_GIVEN_UP)) {
            continue;
        }
        if (awaited == AWAIT_ANSWER && may_follow_answer(v, embedder)) {
            found = found == FETCH_OVER ? FETCH_BEHIND : found;
        } else if (with_generators ||
                   !json_has_string(v, "kind", model_kind_word(MODEL_GENERATOR))) {
            found = FETCH_TRYING;
        }
        char text[PULL_STATE_MAX];
        is_coming |= json_copy_string(v, "fetch", text, sizeof(text)) && !pull_awaits_hub(text);
        if (!slice_is(state, PULL_WAITING)) {
            progress_show(progress, 0, 0, false, "%.*s: %.*s (Ctrl-C leaves it for the next time)",
                          (int)name.len, name.data, (int)state.len, state.data);
        }
    }
    found = found == FETCH_TRYING && is_coming ? FETCH_UNDER_WAY : found;
    /* If the embedder fails, a question does not wait for each other model to fail too, since it
     * gets keyword hits anyway. */
    return lacks_embedder && !with_generators ? FETCH_OVER : found;
}

void cli_finish_fetch(const struct cli *cli)
{
    struct progress progress;
    bool waited = false;
    (void)fflush(stdout);
    progress_begin(&progress, cli->clock);
    while (show_fetch(cli, AWAIT_ALL, SLICE_LIT(""), &progress) >= FETCH_TRYING) {
        waited = true;
        clock_pause_until(cli->clock, clock_mono_ns(cli->clock) + FETCH_LOOK_NS);
    }
    if (waited) {
        progress_show(&progress, 0, 0, true, "%s", "the download has ended");
    }
}

int cli_await_writer(const struct cli *cli, bool (*is_canceled)(void *arg))
{
    struct progress progress;
    progress_begin(&progress, cli->clock);
    do {
        if (is_canceled != NULL && is_canceled(NULL)) {
            return cli_fail(err_text(SHOAL_ECANCELED));
        }
        clock_pause_until(cli->clock, clock_mono_ns(cli->clock) + FETCH_LOOK_NS);
    } while (show_fetch(cli, AWAIT_ALL, SLICE_LIT(""), &progress) >= FETCH_TRYING);
    progress_erase();
    return CLI_OK;
}

/* The name lies in the reply, and is empty after a failure. */
static struct slice find_embedder(const struct cli *cli, struct cli_reply *reply)
{
    return cli_fetch(CLI_ON(cli->session->admin, cli->session->collection),
                     "GET /v1/collections/{collection}/embedder", NULL, reply, NULL) == SHOAL_OK
               ? cli_text(reply->result, "embedder", "")
               : SLICE_LIT("");
}

int cli_await_models(const struct cli *cli, const char *question, bool (*is_canceled)(void *arg),
                     bool *has_waited)
{
    struct progress progress;
    const bool with_generators = strcmp(config_string(cli->options, "effort"), "thorough") == 0 ||
                                 config_is_set(cli->options, "model") ||
                                 config_bool(cli->options, "folders");
    const enum awaited awaited = with_generators    ? AWAIT_ALL
                                 : question == NULL ? AWAIT_ENCODERS
                                                    : AWAIT_ANSWER;
    SCOPED(cli_reply_release) struct cli_reply index = { 0 };
    const struct slice embedder = question != NULL ? find_embedder(cli, &index) : SLICE_LIT("");
    progress_begin(&progress, cli->clock);
    /* A server that has just begun lists its models a moment after it is ready. */
    const uint64_t listed_by_ns = clock_mono_ns(cli->clock) + LISTED_WAIT_NS;
    bool has_told = false;
    for (*has_waited = false;;) {
        const enum fetch_state state = show_fetch(cli, awaited, embedder, &progress);
        const uint64_t now_ns = clock_mono_ns(cli->clock);
        if (state == FETCH_OVER || (state == FETCH_BEHIND && *has_waited) ||
            (state == FETCH_UNLISTED && now_ns >= listed_by_ns)) {
            break;
        }
        if (is_canceled != NULL && is_canceled(NULL)) {
            return cli_fail(err_text(SHOAL_ECANCELED));
        }
        if (state == FETCH_UNDER_WAY && !has_told) {
            has_told = true;
            progress_erase();
            cli_note("the question waits for the models that answer it, which are fetched once");
        }
        if (state != FETCH_UNLISTED && !*has_waited) {
            *has_waited = true;
            /* A model for other languages is fetched only when a request has needed it. This one
             * may well fail. */
            if (question != NULL) {
                (void)!cli_fetch(cli, CLI_POST("/search"),
                                 JSON_KVS(KV("text", question), KV_BOOL("rerank", true)), NULL,
                                 NULL);
            }
        }
        clock_pause_until(cli->clock, now_ns + (*has_waited ? FETCH_LOOK_NS : LISTED_LOOK_NS));
    }
    progress_erase();
    return CLI_OK;
}
