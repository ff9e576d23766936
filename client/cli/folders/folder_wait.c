#include "client/cli/folders/folder_wait.h"

#include "base/err_cause.h"
#include "client/cli/core/progress.h"
#include "client/cli/core/request.h"
#include "client/cli/core/terminal.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* A request waits so long at most, and then the progress is shown. */
#define STEP_MS 250
/* A command waits for scans and vectors that will be there within this time. */
#define PATIENCE_SECONDS 15.0
#define SCAN_SECONDS 2.0
#define PASSAGE_SECONDS 0.06
/* --wait gives up when the embedder has failed for so long. */
#define STUCK_SECONDS 60.0
/* A folder may have thousands of photos. */
#define LEFT_OUT_NAMED 3
#define WORK_MAX 160

static const struct {
    const char *key, *words;
} sums[] = { { "stored", "read" },
             { "removed", "removed" },
             { "empty", "without text" },
             { "left_out", "of other kinds left out" },
             { NULL, "failed" } };
#define SUMS_LEN (sizeof(sums) / sizeof(sums[0]))

struct folder_waiter {
    const struct folder_wait *wait;
    bool needs_all;
    bool is_new;  /* The index has only what is read during this wait. */
    bool rescans; /* The next request has the server look for what raises no event. */
    bool has_words;
    bool has_scans;
    bool is_over;
    struct progress progress;
    uint64_t sums[SUMS_LEN];
    uint64_t left_out;
    uint64_t rest;    /* passages, scans and originals */
    double moved_s;   /* when `rest` last changed, or nothing kept it from that */
    double patient_s; /* when its patience has begun, which a download does not use up */
    uint64_t files;   /* Those to read count twice, and those to keep once. */
    double read_s;    /* when `files` last changed, or the source did not fail */
};

static void take_news(struct folder_waiter *w, struct json_value source, struct json_value notes)
{
    for (size_t i = 0; sums[i].key != NULL; i++) {
        w->sums[i] += json_u64_or(source, sums[i].key, 0);
    }
    CLI_EACH (note, notes, "") {
        const struct slice path = cli_text(note, "path", "");
        const struct slice text = cli_text(note, "text", "");
        const bool is_left_out = json_has_string(note, "kind", "left_out");
        const char *end = is_left_out ? memchr(text.data, ';', text.len) : NULL;
        w->sums[SUMS_LEN - 1] += json_has_string(note, "kind", "failed");
        if (!is_left_out || w->left_out++ < LEFT_OUT_NAMED) {
            cli_notef("%.*s%s%.*s", (int)path.len, path.data, path.len > 0 ? ": " : "",
                      end != NULL ? (int)(end - text.data) : (int)text.len, text.data);
        }
    }
}

static void tell_sums(const struct folder_waiter *w)
{
    char line[256] = "";
    size_t len = 0;
    for (size_t i = 0; i < SUMS_LEN; i++) {
        const char *noun = w->sums[i] == 1 ? " file" : " files";
        if (w->sums[i] > 0) {
            len += (size_t)snprintf(line + len, sizeof(line) - len, "%s%" PRIu64 "%s %s",
                                    len == 0 ? "" : ", ", w->sums[i], len == 0 ? noun : "",
                                    sums[i].words);
        }
    }
    if (len > 0) {
        cli_note(line);
    }
}

/* The source also counts the files that it has tried to store, with an unknown outcome. */
static bool has_documents(const struct folder_waiter *w, struct json_value source)
{
    return w->is_new ? w->sums[0] > 0 : cli_number(source, "documents") > 0;
}

static void show_reading(struct folder_waiter *w, struct json_value source)
{
    const uint64_t done = json_u64_or(source, "bytes_done", 0);
    const uint64_t rest = json_u64_or(source, "bytes_left", 0);
    const double unread = cli_number(source, "unread");
    char left[PROGRESS_LEFT_MAX] = "";
    if (done > 0 && rest > 0) {
        progress_print_left(left, progress_seconds(&w->progress) * (double)rest / (double)done);
    }
    if (unread > 0) {
        progress_show(&w->progress, done, done + rest, false, "%.0f file%s to read%s", unread,
                      plural(unread), left);
    } else {
        progress_show(&w->progress, 0, 0, false, "%s", "looking for changes");
    }
}

/* Appends "3 scans to read", unless there are none. */
static void add_work(char work[WORK_MAX], double count, const char *noun, const char *verb)
{
    const size_t len = strlen(work);
    if (count > 0) {
        (void)snprintf(work + len, WORK_MAX - len, "%s%.0f %s%s to %s", len > 0 ? ", " : "", count,
                       noun, plural(count), verb);
    }
}

/* Decides whether to wait for what is left once the words are stored. */
static enum shoal_err judge_rest(struct folder_waiter *w, struct json_value source,
                                 struct json_value backlog, struct errbuf *why)
{
    char problem[ERRBUF_TEXT_MAX] = "";
    char left[PROGRESS_LEFT_MAX] = "";
    const double pending = cli_number(backlog, "pending");
    const double passages = cli_number(backlog, "passages");
    const double scans = cli_number(source, "scans");
    const double originals = cli_number(source, "originals");
    const double now_s = progress_seconds(&w->progress);
    const bool has_problem = json_copy_string(backlog, "problem", problem, sizeof(problem));
    const enum err_cause cause = err_cause_from_word(cli_text(backlog, "cause", ""));
    const bool is_downloading = has_problem && cause == ERR_CAUSE_MODEL_COMING;
    const bool is_away = has_problem && !is_downloading;
    const bool waits_for_vectors = w->wait->wants_vectors && pending > 0 && !is_away;
    const double rest_s = scans * SCAN_SECONDS + pending * PASSAGE_SECONDS;
    const uint64_t rest = (uint64_t)(pending + scans + originals);
    if (!has_problem || rest != w->rest || is_downloading) {
        w->rest = rest;
        w->moved_s = now_s;
    }
    if (waits_for_vectors && is_downloading) {
        w->patient_s = now_s;
    }
    if (w->needs_all && (cause == ERR_CAUSE_MODEL_MISSING || now_s - w->moved_s > STUCK_SECONDS)) {
        return err_set(why, SHOAL_EUNAVAILABLE, "the index cannot be completed: %s", problem);
    }
    w->is_over = !w->needs_all && !(w->wait->needs_originals && originals > 0) &&
                 !((scans > 0 || waits_for_vectors) &&
                   now_s - w->patient_s + rest_s < PATIENCE_SECONDS);
    if (cli_number(backlog, "seconds_left") >= 1) {
        progress_print_left(left, cli_number(backlog, "seconds_left") + scans * SCAN_SECONDS);
    }
    if (!w->is_over && !w->wait->shows_no_progress && is_downloading) {
        progress_show(&w->progress, 0, 0, false, "%s", problem);
    } else if (!w->is_over && !w->wait->shows_no_progress) {
        char work[WORK_MAX] = "";
        add_work(work, pending, "passage", "embed");
        add_work(work, scans, "scan", "read");
        add_work(work, originals, "file", "store");
        progress_show(&w->progress, (uint64_t)(passages - pending), (uint64_t)passages, false,
                      "%s%s%s%s", work[0] != '\0' ? work : "finishing", left,
                      has_problem ? ": " : "", problem);
    }
    return SHOAL_OK;
}

/* One folder may be away while the others are read, or may have just come back. So a failure ends
 * the wait only when it is certain to matter, or when nothing moves any more. */
static bool gives_up(struct folder_waiter *w, struct json_value source, bool is_reached,
                     bool is_early)
{
    const bool is_failing = json_has_string(source, "state", "failing");
    const double now_s = progress_seconds(&w->progress);
    const uint64_t files = (2 * json_u64_or(source, "unread", 0)) +
                           json_u64_or(source, "originals", 0);
    if (!is_failing || files != w->files) {
        w->files = files;
        w->read_s = now_s;
    }
    const bool matters = w->needs_all || !has_documents(w, source);
    return is_failing && ((matters && (is_reached || w->has_words)) || (is_early && !is_reached) ||
                          now_s - w->read_s > PATIENCE_SECONDS);
}

/* `is_early`: the server has replied before the time was over. */
static enum shoal_err judge(struct folder_waiter *w, struct json_value reply, bool is_early,
                            struct errbuf *why)
{
    struct json_value source, backlog, notes;
    if (!json_get(reply, "source", &source) || !json_get(reply, "backlog", &backlog) ||
        !json_get(reply, "notes", &notes)) {
        return err_set(why, SHOAL_EPROTO, "the server does not tell the state of the index");
    }
    take_news(w, source, notes);
    w->has_scans = cli_number(source, "scans") > 0;
    const bool is_reached = json_is_true(reply, "reached");
    if (gives_up(w, source, is_reached, is_early)) { /* Each result has that as a warning. */
        const struct slice problem = cli_text(source, "problem", "the folder cannot be read");
        w->is_over = true;
        return !w->needs_all && has_documents(w, source)
                   ? SHOAL_OK
                   : err_set(why, SHOAL_EIO, "%.*s", (int)problem.len, problem.data);
    }
    w->is_over = is_reached && w->has_words;
    w->has_words |= is_reached;
    if (!w->has_words && !w->wait->shows_no_progress) {
        show_reading(w, source);
    }
    return w->has_words && !w->is_over ? judge_rest(w, source, backlog, why) : SHOAL_OK;
}

static enum shoal_err step(struct folder_waiter *w, const struct folder_session *session,
                           struct errbuf *why)
{
    const uint64_t next_ns = clock_mono_ns(w->progress.clock) + STEP_MS * UINT64_C(1000000);
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    const struct json_kv *body = JSON_KVS(KV("until", w->has_words ? "all" : "words"),
                                          KV_INT("wait_ms", STEP_MS), KV_BOOL("unseen", true),
                                          KV("rescan", w->rescans));
    w->rescans = false;
    TRY(cli_fetch(CLI_ON(session->admin, session->collection), CLI_POST(FOLDER_SOURCE "/sync"),
                  body, &reply, why));
    TRY(judge(w, reply.result, clock_mono_ns(w->progress.clock) < next_ns, why));
    if (!w->is_over && !json_is_true(reply.result, "reached")) {
        clock_pause_until(w->progress.clock, next_ns); /* A server in trouble replies at once. */
    }
    return SHOAL_OK;
}

enum shoal_err folder_await(const struct cli *cli, struct folder_session *session,
                            const struct folder_wait *wait, struct errbuf *why)
{
    struct folder_waiter w = {
        .wait = wait,
        .needs_all = wait->needs_all || (!wait->is_brief && config_bool(cli->options, "wait"))
    };
    const bool is_first = session->db == NULL;
    w.rescans = w.needs_all && session == cli->session && is_first;
    bool may_recover = true; /* only once, since a file might crash each server */
    enum shoal_err rc = folder_begin(cli->folder, session, why);
    w.is_new = is_first && session->is_new;
    progress_begin(&w.progress, cli->clock);
    while (rc == SHOAL_OK && !w.is_over) {
        rc = step(&w, session, why);
        if (rc != SHOAL_OK && may_recover && folder_recover(cli->folder, session)) {
            err_clear(why);
            rc = SHOAL_OK;
            may_recover = w.has_words = w.is_over = false;
        } else if (wait->is_canceled != NULL && wait->is_canceled(NULL)) {
            rc = SHOAL_ECANCELED;
        }
        w.is_over |= !w.needs_all && wait->limit_ns > 0 &&
                     clock_mono_ns(cli->clock) - w.progress.begun_ns >= wait->limit_ns;
    }
    if (!wait->shows_no_progress) {
        progress_erase();
    }
    tell_sums(&w);
    session->has_scans_left = w.has_scans;
    return rc;
}
