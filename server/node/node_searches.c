#include "server/node/node_searches.h"

#include "server/node/node_answer.h"
#include "server/node/node_lease.h"
#include "server/node/node_private.h"
#include "server/node/node_use.h"
#include "shard/shard_batch.h"
#include "wire/cork.h"
#include "wire/message.h"

#include <assert.h>
#include <sys/param.h>

/* Searches for up to so many hits take about the same time. */
#define PLAIN_K_MAX 128U

/* --- forecasts -------------------------------------------------------------------------------- */

static bool is_plain(const struct shard_request *q)
{
    const struct search_params *p = &q->search.params;
    return q->filter_json.len == 0 && q->search.k <= PLAIN_K_MAX && p->ef == 0 && p->nprobe == 0 &&
           p->min_recall == 0 && p->oversampling == 0 && p->miss_weight == 0 && !p->ignore_codes;
}

static bool has_forecast(const struct shard_request *q)
{
    const struct shard_query *s = &q->search;
    return q->kind == SHARD_SEARCH && s->kind == VECTOR_DENSE && s->scorer.kind == SCORER_NEAREST &&
           s->scorer.examples_len == 1 && !s->params.exact && s->ids == NULL &&
           s->groups.key.len == 0 && s->text.key.len == 0 && q->formula_json.len == 0;
}

bool node_search_forecast(struct node *n, struct node_search *s)
{
    const struct shard_request *q = &s->request;
    if (!has_forecast(q)) {
        return false;
    }
    s->likeness = search_likeness(q);
    SCOPED_LOCK(&n->mutex);
    const struct node_shard *h = node_shards__find(&n->shards, q->shard);
    const bool is_open = h != NULL && !h->busy && h->shard != NULL;
    s->us = is_open ? search_times_get(&h->search_times, s->likeness) : 0;
    s->is_reliable = s->us > 0 && is_plain(q) && !q->fresh.latest &&
                     q->fresh.since <= shard_applied(h->shard);
    return true;
}

/* Divides the time of searches that ran together as their forecasts have it. */
static void note_times(struct node_shard *h, struct node_search *const *list, size_t len,
                       uint64_t took_ns)
{
    uint64_t all_us = 0;
    for (size_t i = 0; i < len; i++) {
        all_us += MAX(list[i]->us, 1);
    }
    for (size_t i = 0; i < len; i++) {
        if (i == 0 || list[i]->likeness != list[i - 1]->likeness) {
            search_times_note(&h->search_times, list[i]->likeness,
                              took_ns * MAX(list[i]->us, 1) / all_us / 1000);
        }
    }
}

/* --- answers ---------------------------------------------------------------------------------- */

/* Without memory for the text of a failure, the reply is empty, which its caller refuses. */
static void put_failure(const struct node_search *s, enum shoal_err rc, const struct errbuf *why,
                        struct buf *reply)
{
    buf_reset(reply);
    (void)frame_encode_failure(reply, s->frame.kind, s->frame.trace_id, rc, why);
}

static void put_answer(struct node_shard *h, const struct node_search *s, const struct shard_job *j,
                       struct buf *reply)
{
    struct errbuf why;
    err_clear(&why);
    enum shoal_err rc = node__complete(h->shard, j->request, j->arena, j->answer, &why);
    rc = rc == SHOAL_OK ? wire_reply_shard(reply, &s->frame, SHARD_SEARCH, j->answer) : rc;
    if (rc != SHOAL_OK) {
        put_failure(s, rc, &why, reply);
    }
}

/* Makes the replies to searches of one shard. After an error it has made none. */
static enum shoal_err search_shard(struct node *n, struct node_search *const *list, size_t len,
                                   struct buf *replies, struct errbuf *why)
{
    SCOPED(node_shard_release) struct node_shard *h = NULL;
    SCOPED(arena_release) struct arena arena = arena_make(len * NODE_ARENA_MAX);
    struct shard_answer *answers = arena_alloc(&arena, len * sizeof(*answers));
    struct shard_job jobs[NODE_SEARCHES_MAX];
    size_t places[NODE_SEARCHES_MAX];
    size_t jobs_len = 0;
    uint64_t deadline_ns = 0;
    TRY_ALLOC(answers);
    for (size_t i = 0; i < len; i++) {
        list[i]->request.deadline_ns = node__deadline(n, &list[i]->frame);
        deadline_ns = MAX(deadline_ns, list[i]->request.deadline_ns);
    }
    TRY(node_shard_acquire(n, list[0]->request.shard, deadline_ns, &h, why));
    TRY(node__check_zones(h, list[0]->exchange->zone, false, why));
    for (size_t i = 0; i < len; i++) {
        const enum shoal_err rc = node__parse_trees(&list[i]->request, &arena, why);
        if (rc != SHOAL_OK) {
            put_failure(list[i], rc, why, &replies[i]);
            err_clear(why);
            continue;
        }
        places[jobs_len] = i;
        jobs[jobs_len++] = (struct shard_job){ &list[i]->request, &arena, &answers[i] };
    }
    if (jobs_len == 0) {
        return SHOAL_OK;
    }
    const uint64_t begun_ns = clock_mono_ns(node_clock(n));
    node_shard__answer_all(h, jobs, jobs_len);
    const uint64_t took_ns = clock_mono_ns(node_clock(n)) - begun_ns;
    node_use_note(h);
    if (jobs_len == len && answers[0].rc == SHOAL_OK) {
        note_times(h, list, len, took_ns);
    }
    for (size_t i = 0; i < jobs_len; i++) {
        jobs[i].answer->took_ns = took_ns / jobs_len;
        put_answer(h, list[places[i]], &jobs[i], &replies[places[i]]);
    }
    return SHOAL_OK;
}

/* Moves the searches of the first one's shard to the front, and returns how many they are. */
static size_t gather(struct node_search **list, size_t len)
{
    size_t n = 1;
    for (size_t i = 1; i < len; i++) {
        struct node_search *s = list[i];
        if (s->request.shard == list[0]->request.shard) {
            list[i] = list[n];
            list[n++] = s;
        }
    }
    return n;
}

/* The cork comes only after the searches, which may have to ask their shard's leader. */
void node_answer_searches(struct node *n, struct node_search **list, size_t len)
{
    struct buf replies[NODE_SEARCHES_MAX];
    assert(len <= NODE_SEARCHES_MAX);
    for (size_t i = 0; i < len; i++) {
        buf_init(&replies[i], WIRE_MESSAGE_MAX);
    }
    for (size_t at = 0, same = 0; at < len; at += same) {
        struct errbuf why = { 0 };
        same = gather(list + at, len - at);
        const enum shoal_err rc = search_shard(n, list + at, same, replies + at, &why);
        for (size_t i = at; i < at + same && rc != SHOAL_OK; i++) {
            put_failure(list[i], rc, &why, &replies[i]);
        }
    }
    SCOPED(cork_end) struct cork cork = { .promised = NULL };
    cork_begin(&cork);
    for (size_t i = 0; i < len; i++) {
        transport_answer(list[i]->exchange, buf_slice(&replies[i]));
        buf_release(&replies[i]);
    }
}
