#include "rag/service/tools/tool_fallback.h"

#include "base/json/json_members.h"
#include "base/scope.h"
#include "rag/ask/ask.h"
#include "rag/context/context.h"
#include "rag/ingest/documents_prepare.h"
#include "rag/ingest/documents_read.h"

#include <math.h>

/* Each later try gets this share of the call's time, but no more than so long. */
#define RETRY_SHARE 8
#define RETRY_NS_MAX UINT64_C(5000000000)
/* A provider's client rounds its timeout, and so may give up a little early. */
#define SLACK_NS UINT64_C(50000000)

#define BY_WORDS "the models did not answer in time, so this went by words alone"

/* Runs the handler as if for the first time. `warning` is the one from before the first try. */
static enum shoal_err run_anew(struct call *call, const char *warning, const void *request,
                               void *reply)
{
    const struct handler *h = call->operation->handler;
    err_clear(&call->why);
    call->warning = warning;
    memset(reply, 0, h->reply->size);
    return h->run(call, request, reply);
}

/* --- time ------------------------------------------------------------------------------------- */

/* Changes the request so that it waits for less, and returns the warning that tells so. */
typedef const char *tool_shortcut_fn(void *request);

static enum shoal_err run_in_time(struct call *call, tool_shortcut_fn *const *shortcuts, size_t len,
                                  void *request, void *reply)
{
    const uint64_t deadline_ns = call->ctx.deadline_ns;
    const uint64_t share_ns = (deadline_ns - call->start_ns) / RETRY_SHARE;
    const uint64_t retry_ns = share_ns < RETRY_NS_MAX ? share_ns : RETRY_NS_MAX;
    const char *warning = call->warning;
    const char *shortcut = NULL;
    for (size_t i = 0;; i++) {
        const uint64_t until_ns = deadline_ns - ((len - i) * retry_ns);
        call->ctx.deadline_ns = until_ns;
        const enum shoal_err rc = run_anew(call, warning, request, reply);
        call->ctx.deadline_ns = deadline_ns;
        if (rc == SHOAL_OK) {
            return shortcut == NULL ? rc : call_warn(call, "%s", shortcut);
        }
        const bool is_late = rc == SHOAL_ETIMEOUT ||
                             clock_mono_ns(call->ctx.clock) + SLACK_NS >= until_ns;
        if (!is_late || i == len || rc == SHOAL_ECANCELED) {
            return rc;
        }
        shortcut = shortcuts[i](request);
    }
}

/* An assistant cannot make the vectors of the caller's embedder, so it searches by words. */
static enum shoal_err do_without_vector(struct call *call, struct passages_tuning *tuning)
{
    static const float weights[SIGNALS] = {
        [SIGNAL_WORDS] = 1, [SIGNAL_NAME] = 1, [SIGNAL_RERANKER] = 1
    };
    if (collection_embedder_kind(call->part) != EMBEDDER_OF_CALLER) {
        return SHOAL_OK;
    }
    tuning->weights = weights;
    return call_warn(call, "the server lacks the embedder %s, so this went by words alone",
                     call->part->embedder);
}

static const char *search_by_words(void *request)
{
    ((struct passages_query *)request)->tuning.by_words = true;
    return BY_WORDS;
}

/* The request of the operation `ask` begins with a struct ask_request. */
static const char *ask_quickly(void *request)
{
    ((struct ask_request *)request)->effort = ASK_EFFORT_QUICK;
    return "the time ran out, so this was answered without a language model";
}

static const char *ask_by_words(void *request)
{
    ((struct ask_request *)request)->tuning.by_words = true;
    return BY_WORDS;
}

static const char *defer_vectors(void *request)
{
    ((struct documents_request *)request)->defers = true;
    return "the embedder did not finish in time, so the documents are found by their words until "
           "their vectors follow";
}

enum shoal_err tool_fallback_search(struct call *call, struct json_value arguments, void *request,
                                    void *reply)
{
    struct passages_query *q = request;
    const uint64_t tokens = (uint64_t)fmin(fmax(json_f64_or(arguments, "max_tokens", 0), 0),
                                           UINT32_MAX);
    q->is_unlimited = tokens > 0 && json_f64_or(arguments, "limit", 0) == 0;
    q->budget = context_budget(tokens, SLICE_LIT(""));
    TRY(do_without_vector(call, &q->tuning));
    return run_in_time(call, (tool_shortcut_fn *[]){ search_by_words }, 1, request, reply);
}

enum shoal_err tool_fallback_ask(struct call *call, struct json_value arguments, void *request,
                                 void *reply)
{
    (void)arguments;
    TRY(do_without_vector(call, &((struct ask_request *)request)->tuning));
    const struct passages *found = &((const struct answer *)reply)->passages;
    const enum shoal_err rc = run_in_time(call, (tool_shortcut_fn *[]){ ask_quickly, ask_by_words },
                                          2, request, reply);
    return rc == SHOAL_OK && passages_are_by_words(found)
               ? call_warn(call, "%s", found->backlog.problem.data)
               : rc;
}

enum shoal_err tool_fallback_put(struct call *call, struct json_value arguments, void *request,
                                 void *reply)
{
    (void)arguments;
    return run_in_time(call, (tool_shortcut_fn *[]){ defer_vectors }, 1, request, reply);
}

/* --- places ----------------------------------------------------------------------------------- */

enum reading_place { PLACE_SECTION, PLACE_LINES, PLACE_PAGES, PLACE_RANGE, PLACES };

/* Keeps one kind of place, and returns whether the query has it. A model that must give a number
 * and means none gives the least one, so a place that ends at 1 does not count. */
static bool keep_place(const struct reading_query *given, enum reading_place place,
                       struct reading_query *out)
{
    const struct place_range p = given->places;
    *out = *given;
    out->offset = SLICE_LIT("");
    out->section = place == PLACE_SECTION ? given->section : SLICE_LIT("");
    out->range = place == PLACE_RANGE ? given->range : (struct offset_range){ 0, 0 };
    out->places = (struct place_range){ .page = 0 };
    if (place == PLACE_LINES) {
        out->places.line = p.line;
        out->places.last_line = p.last_line > p.line ? p.last_line : p.line;
    } else if (place == PLACE_PAGES) {
        out->places.page = p.page;
        out->places.last_page = p.last_page > p.page ? p.last_page : p.page;
    }
    return out->section.len > 0 || out->range.end > 1 || out->range.begin > 1 ||
           out->places.last_line > 1 || out->places.last_page > 1;
}

static bool is_wrong_place(enum shoal_err rc)
{
    return rc == SHOAL_EINVAL || rc == SHOAL_ENOTFOUND;
}

enum shoal_err tool_fallback_read(struct call *call, struct json_value arguments, void *request,
                                  void *reply)
{
    static const char *const names[] = { "only `section` was", "only the lines were",
                                         "only the pages were", "only `begin` and `end` were",
                                         "none was" };
    const char *warning = call->warning;
    struct json_value v;
    struct reading_query q;
    enum shoal_err rc = run_anew(call, warning, request, reply);
    if (!is_wrong_place(rc) || !json_given(arguments, "end", &v) ||
        !json_given(arguments, "page", &v) || !json_given(arguments, "line", &v)) {
        return rc;
    }
    bool has_place = false;
    for (enum reading_place place = PLACE_SECTION; place <= PLACES; place++) {
        if (!keep_place(request, place, &q) && (place < PLACES || has_place)) {
            continue;
        }
        has_place = true;
        rc = run_anew(call, warning, &q, reply);
        if (rc == SHOAL_OK) {
            return call_warn(call, "the places do not fit together, so %s used; 0 means none",
                             names[place]);
        }
        if (!is_wrong_place(rc)) {
            break;
        }
    }
    return rc;
}
