#include "slm/split/layer_part.h"

#include "base/mem.h"
#include "base/order.h"
#include "base/thread.h"
#include "slm/model.h"
#include "slm/split/part_backend.h"
#include "slm/split/rpc.h"

#include <string.h>

struct layer_part {
    const struct clock *clock;
    ggml_backend_t backend; /* the thread's own */
    struct thread thread;
    atomic_bool closing; /* It is set under the lock. */
    struct mutex lock;
    struct cond changed;
    /* guarded by lock */
    bool is_idle; /* The server waits for input. */
    struct errbuf end;
    size_t in_at;
    size_t in_len;
    size_t out_len;
    char in[LAYER_PART_PIECE_MAX];
    char out[LAYER_PART_PIECE_MAX];
};

/* After a failure the server gets no further: its head must not take a reply for a result. */
static bool goes_on(struct layer_part *part)
{
    return !part->closing && part_backend__failure(part->backend, NULL) == SHOAL_OK;
}

static bool take_input(void *arg, void *data, size_t len)
{
    struct layer_part *part = arg;
    size_t done = 0;
    mutex_lock(&part->lock);
    while (done < len && goes_on(part)) {
        const size_t n = min_u64(len - done, part->in_len - part->in_at);
        memcpy((char *)data + done, part->in + part->in_at, n);
        part->in_at += n;
        done += n;
        if (done < len) {
            part->is_idle = true;
            cond_broadcast(&part->changed);
            cond_wait(&part->changed, &part->lock);
        }
    }
    mutex_unlock(&part->lock);
    return done == len;
}

static bool put_output(void *arg, const void *data, size_t len)
{
    struct layer_part *part = arg;
    size_t done = 0;
    mutex_lock(&part->lock);
    while (done < len && goes_on(part)) {
        const size_t n = min_u64(len - done, LAYER_PART_PIECE_MAX - part->out_len);
        memcpy(part->out + part->out_len, (const char *)data + done, n);
        part->out_len += n;
        done += n;
        if (done < len) {
            cond_broadcast(&part->changed);
            cond_wait(&part->changed, &part->lock);
        }
    }
    mutex_unlock(&part->lock);
    return done == len;
}

static void serve(void *arg)
{
    struct layer_part *part = arg;
    const struct rpc_channel channel = { .send = put_output, .receive = take_input, .arg = part };
    rpc__serve(&channel, part->backend);
    mutex_lock(&part->lock);
    if (part_backend__failure(part->backend, &part->end) == SHOAL_OK) {
        (void)err_set(&part->end, SHOAL_EPROTO, "ggml's RPC server has refused a command");
    }
    cond_broadcast(&part->changed);
    mutex_unlock(&part->lock);
}

enum shoal_err layer_part_open(const struct layer_part_config *config, struct layer_part **out,
                               struct errbuf *why)
{
    *out = NULL;
    struct layer_part *part = mem_calloc(1, sizeof(*part));
    if (part == NULL) {
        return SHOAL_ENOMEM;
    }
    model__set_up();
    mutex_init(&part->lock);
    cond_init(&part->changed);
    part->clock = config->clock;
    part->backend = part_backend__new(config->bytes_max, model__threads(config->threads),
                                      &part->closing);
    const enum shoal_err rc = part->backend == NULL
                                  ? SHOAL_ENOMEM
                                  : thread_start(&part->thread, "part", serve, part, why);
    if (rc != SHOAL_OK) {
        layer_part_close(part);
        return rc;
    }
    *out = part;
    return SHOAL_OK;
}

void layer_part_close(struct layer_part *part)
{
    if (part == NULL) {
        return;
    }
    mutex_lock(&part->lock);
    part->closing = true;
    cond_broadcast(&part->changed);
    mutex_unlock(&part->lock);
    thread_join(&part->thread);
    part_backend__free(part->backend);
    cond_release(&part->changed);
    mutex_release(&part->lock);
    mem_free(part);
}

/* Returns false if the server has ended or the deadline has passed. */
static bool await_change(struct layer_part *part, uint64_t deadline_ns)
{
    return part->end.code == SHOAL_OK &&
           clock_wait_until(part->clock, &part->changed, &part->lock, deadline_ns);
}

enum shoal_err layer_part_exchange(struct layer_part *part, struct slice input, bool waits,
                                   uint64_t deadline_ns, struct buf *out, struct errbuf *why)
{
    if (input.len > LAYER_PART_PIECE_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "a part takes %u bytes at a time", LAYER_PART_PIECE_MAX);
    }
    enum shoal_err rc = SHOAL_OK;
    mutex_lock(&part->lock);
    if (input.len > 0) {
        while (part->in_at < part->in_len && await_change(part, deadline_ns)) {
        }
        if (part->in_at < part->in_len) {
            rc = SHOAL_EBUSY;
            goto done;
        }
        memcpy(part->in, input.data, input.len);
        part->in_at = 0;
        part->in_len = input.len;
        part->is_idle = false;
        cond_broadcast(&part->changed);
    }
    while (waits && !part->is_idle && part->out_len < LAYER_PART_PIECE_MAX &&
           await_change(part, deadline_ns)) {
    }
    rc = buf_append(out, part->out, part->out_len);
    if (rc == SHOAL_OK && part->out_len > 0) {
        part->out_len = 0;
        cond_broadcast(&part->changed);
    }
done:
    rc = part->end.code != SHOAL_OK ? err_pass(why, &part->end) : rc;
    mutex_unlock(&part->lock);
    return rc;
}
