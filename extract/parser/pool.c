#include "extract/parser/pool.h"

#include "base/mem.h"
#include "extract/pipe.h"

/* A batch has so many bytes of text at most, or one larger text. A worker is ended after such a
 * text, which gives its memory back. */
#define BATCH_BYTES (512u << 10)

/* --- workers -------------------------------------------------------------------------------- */

void parser_pool_init(struct parser_pool *pool)
{
    mutex_init(&pool->mutex);
    pool->idle_len = 0;
}

static struct parser_worker remove_idle(struct parser_pool *pool, size_t at)
{
    const struct parser_worker worker = pool->idle[at];
    pool->idle_len--;
    memmove(pool->idle + at, pool->idle + at + 1, (pool->idle_len - at) * sizeof(worker));
    return worker;
}

static int end_worker(struct parser_worker worker)
{
    mem_free(worker.owner);
    return child__end(&worker.child);
}

void parser_pool_release(struct parser_pool *pool)
{
    while (pool->idle_len > 0) {
        (void)end_worker(remove_idle(pool, 0));
    }
    mutex_release(&pool->mutex);
}

static bool take_idle(struct parser_pool *pool, const char *owner, struct parser_worker *out)
{
    mutex_lock(&pool->mutex);
    size_t end = pool->idle_len;
    while (end > 0 && strcmp(pool->idle[end - 1].owner, owner) != 0) {
        end--;
    }
    if (end > 0) {
        *out = remove_idle(pool, end - 1);
    }
    mutex_unlock(&pool->mutex);
    return end > 0;
}

static void keep_idle(struct parser_pool *pool, struct parser_worker worker)
{
    struct parser_worker oldest = { .owner = NULL };
    mutex_lock(&pool->mutex);
    if (pool->idle_len == PARSER_IDLE_MAX) {
        oldest = remove_idle(pool, 0);
    }
    pool->idle[pool->idle_len++] = worker;
    mutex_unlock(&pool->mutex);
    if (oldest.owner != NULL) {
        (void)end_worker(oldest);
    }
}

void parser_pool_pass_on(struct parser_pool *pool, const char *from, const char *to)
{
    SCOPED(mem_free) char *owner = mem_strdup(to);
    struct parser_worker worker;
    if (owner != NULL && take_idle(pool, from, &worker)) {
        mem_free(worker.owner);
        worker.owner = TAKE(owner);
        keep_idle(pool, worker);
    }
}

/* --- batches -------------------------------------------------------------------------------- */

struct parser_call {
    struct parser_pool *pool;
    const struct parser_request *request;
    struct buf message;
    struct errbuf why;
    bool blames_text; /* the last error may be the fault of a text */
};

static enum shoal_err exchange(struct parser_call *c, int pipe, struct parser_job *jobs, size_t len)
{
    const struct parser_request *r = c->request;
    struct pipe_head head;
    TRY(batch__put_texts(jobs, len, &c->message));
    TRY(pipe__send(pipe, r->clock, r->deadline_ns, buf_slice(&c->message), &c->why));
    TRY(pipe__read(pipe, r->clock, r->deadline_ns, &head, &c->message, &c->why));
    const enum shoal_err rc = head.kind == PIPE_BATCH && head.code == len
                                  ? batch__take_results(buf_slice(&c->message), r->arena, jobs, len)
                                  : SHOAL_EPROTO;
    if (rc == SHOAL_OK && !head.flag) {
        child__warn_unconfined();
    }
    return rc == SHOAL_EPROTO ? err_set(&c->why, rc, "its parser sent no valid answer") : rc;
}

/* Has the worker parse the texts, and then keeps or ends it. */
static enum shoal_err parse_with(struct parser_call *c, struct parser_worker worker,
                                 struct parser_job *jobs, size_t len)
{
    enum shoal_err rc = exchange(c, worker.child.pipe, jobs, len);
    if (rc == SHOAL_OK && jobs[0].source.len <= BATCH_BYTES) {
        keep_idle(c->pool, worker);
        return SHOAL_OK;
    }
    const int status = end_worker(worker);
    c->blames_text = rc == SHOAL_EPROTO;
    if (rc == SHOAL_EUNAVAILABLE) {
        rc = child__explain_death(status, &c->why);
        c->blames_text = rc != SHOAL_EUNAVAILABLE;
    }
    return rc;
}

static enum shoal_err parse_batch(struct parser_call *c, struct parser_job *jobs, size_t len)
{
    struct parser_worker worker;
    /* An idle worker may have been killed, be out of CPU time, or be damaged by an earlier text. */
    if (take_idle(c->pool, c->request->owner, &worker)) {
        const enum shoal_err rc = parse_with(c, worker, jobs, len);
        if (rc == SHOAL_OK || (!c->blames_text && rc != SHOAL_EUNAVAILABLE)) {
            return rc;
        }
    }
    c->blames_text = false;
    err_clear(&c->why);
    worker.owner = mem_strdup(c->request->owner);
    const enum shoal_err rc = worker.owner == NULL
                                  ? SHOAL_ENOMEM
                                  : child__start(PIPE_VERSION_WORKER, NULL, &worker.child, &c->why);
    if (rc != SHOAL_OK) {
        mem_free(worker.owner);
        return rc;
    }
    return parse_with(c, worker, jobs, len);
}

/* Returns how many of the jobs make the next batch. */
static size_t count_batch(const struct parser_job *jobs, size_t len, size_t *bytes_out)
{
    size_t n = 1;
    *bytes_out = jobs[0].source.len;
    while (n < len && *bytes_out + jobs[n].source.len <= BATCH_BYTES) {
        *bytes_out += jobs[n++].source.len;
    }
    return n;
}

static enum shoal_err parse_all(struct parser_call *c, struct parser_job *jobs, size_t len)
{
    size_t suspects_end = 0; /* the jobs before it were in a batch that failed, and go one by one */
    for (size_t at = 0; at < len;) {
        size_t bytes = 0;
        const size_t n = count_batch(jobs + at, at < suspects_end ? 1 : len - at, &bytes);
        const enum shoal_err rc = bytes == 0 ? SHOAL_OK : parse_batch(c, jobs + at, n);
        if (rc != SHOAL_OK && !c->blames_text) {
            return rc;
        }
        if (rc != SHOAL_OK && n > 1) {
            suspects_end = at + n;
            continue;
        }
        if (rc != SHOAL_OK) {
            const size_t why_len = strlen(c->why.text);
            jobs[at].rc = rc;
            jobs[at].why = slice_make(arena_strndup(c->request->arena, c->why.text, why_len),
                                      why_len);
            if (jobs[at].why.data == NULL) {
                return SHOAL_ENOMEM;
            }
        }
        err_clear(&c->why);
        at += n;
    }
    return SHOAL_OK;
}

enum shoal_err parser_pool_parse(struct parser_pool *pool, const struct parser_request *request,
                                 struct parser_job *jobs, size_t len, struct errbuf *why)
{
    struct parser_call call = { .pool = pool, .request = request };
    buf_init(&call.message, BATCH_MESSAGE_BYTES_MAX);
    const enum shoal_err rc = parse_all(&call, jobs, len);
    buf_release(&call.message);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "%s", err_why(&call.why, rc));
}
