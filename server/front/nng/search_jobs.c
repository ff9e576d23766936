#include "server/front/nng/search_jobs.h"

#include "base/mem.h"
#include "base/memory_budget.h"
#include "server/node/node_searches.h"
#include "wire/message.h"
#include "wire/rpc.h"

#include <sys/param.h>

#define JOB_US 1000U
/* Less work is done before another thread would have come. */
#define UNSHARED_US 150U

struct search_job {
    struct pool_job base;
    struct search_job *next;
    struct node *node;
    const struct clock *clock;
    const void *message; /* that all its searches are parts of, to one shard; NULL: none */
    bool is_alike;       /* All are like the first. */
    bool is_reliable;    /* All their forecasts are. */
    unsigned us;
    size_t len;
    struct node_search *list[NODE_SEARCHES_MAX];
};

static void job_free(struct search_job *job)
{
    for (size_t i = 0; i < job->len; i++) {
        mem_free(job->list[i]);
    }
    mem_free(job);
}

static void run_job(void *arg)
{
    struct search_job *job = arg;
    struct memory_claim memory = { .part = MEMORY_SHARD_READS, .flow = job->base.turn.flow };
    uint32_t timeout_ms = 0;
    for (size_t i = 0; i < job->len; i++) {
        timeout_ms = MAX(timeout_ms, job->list[i]->frame.timeout_ms);
    }
    memory.deadline_ns = clock_mono_ns(job->clock) + (timeout_ms * NS_PER_MS);
    {
        MEMORY_CLAIMING(&memory);
        node_answer_searches(job->node, job->list, job->len);
    }
    memory_claim_release(&memory);
    job_free(job);
}

static bool is_like_first(const struct search_job *job, const struct node_search *s)
{
    const struct shard_request *first = &job->list[0]->request;
    return job->list[0]->likeness == s->likeness && first->shard == s->request.shard &&
           first->fresh.latest == s->request.fresh.latest &&
           first->fresh.since == s->request.fresh.since;
}

static bool is_of_bundle(const struct search_job *job, const struct node_search *s,
                         const void *message)
{
    return job->message == message && job->list[0]->request.shard == s->request.shard;
}

static unsigned us_of(const struct node_search *s)
{
    return s->us > 0 ? s->us : JOB_US;
}

static bool has_room(const struct search_jobs *jobs, const struct search_job *job,
                     const struct node_search *s, const void *message)
{
    const unsigned us = job->us + us_of(s);
    if (job->base.turn.flow != s->request.flow || job->len == NODE_SEARCHES_MAX || us > JOB_US) {
        return false;
    }
    if (is_of_bundle(job, s, message) || (job->is_alike && is_like_first(job, s))) {
        return true;
    }
    return job->is_reliable && s->is_reliable && (jobs->is_burst || us <= UNSHARED_US);
}

/* Returns NULL without memory. */
static struct search_job *add_job(struct search_jobs *jobs, uint64_t flow, const void *message)
{
    struct search_job *job = mem_alloc(sizeof(*job));
    if (job != NULL) {
        *job = (struct search_job){ .base = { .turn.flow = flow, .run = run_job, .arg = job },
                                    .next = jobs->first,
                                    .node = jobs->node,
                                    .clock = jobs->clock,
                                    .message = message,
                                    .is_alike = true,
                                    .is_reliable = true };
        jobs->first = job;
    }
    return job;
}

bool search_jobs_add(struct search_jobs *jobs, struct transport_exchange *x, const struct frame *f,
                     const void *message)
{
    if (f->kind != WIRE_SHARD_SEARCH || f->timeout_ms == 0 || x->is_client) {
        return false;
    }
    struct arena none = arena_make(0); /* A search with a forecast is read in place. */
    SCOPED(mem_free) struct node_search *s = mem_alloc(sizeof(*s));
    if (s == NULL || wire_decode_shard(f, &none, &s->request, NULL) != SHOAL_OK ||
        !node_search_forecast(jobs->node, s)) {
        return false;
    }
    s->exchange = x;
    s->frame = *f;
    struct search_job *job = jobs->first;
    while (job != NULL && !has_room(jobs, job, s, message)) {
        job = job->next;
    }
    job = job != NULL ? job : add_job(jobs, s->request.flow, message);
    if (job == NULL) {
        return false;
    }
    job->list[job->len++] = s;
    job->message = is_of_bundle(job, s, message) ? message : NULL;
    job->is_alike = job->is_alike && is_like_first(job, s);
    job->is_reliable = job->is_reliable && s->is_reliable;
    job->us += us_of(s);
    s = NULL;
    return true;
}

struct pool_job *search_jobs_take(struct search_jobs *jobs)
{
    struct search_job **last = &jobs->first; /* The oldest is at the end. */
    while (*last != NULL && (*last)->next != NULL) {
        last = &(*last)->next;
    }
    return *last == NULL ? NULL : &TAKE(*last)->base;
}

void search_job_refuse(struct pool_job *job, enum shoal_err rc, const struct errbuf *why)
{
    struct search_job *refused = job->arg;
    SCOPED(buf_release) struct buf reply = buf_make(WIRE_MESSAGE_MAX);
    for (size_t i = 0; i < refused->len; i++) {
        rpc_reply(refused->list[i]->exchange, &refused->list[i]->frame, rc, &reply, why);
    }
    job_free(refused);
}
