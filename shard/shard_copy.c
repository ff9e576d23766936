#include "shard/shard_copy.h"

#include "base/json/json.h"
#include "base/mem.h"
#include "shard/shard_private.h"

#include <assert.h>
#include <string.h>

struct copied_op {
    struct copied_op *next;
    uint64_t index;
    size_t len;
    _Alignas(16) char bytes[];
};

/* --- operations ------------------------------------------------------------------------------- */

void copy_queue_init(struct copy_queue *c)
{
    *c = (struct copy_queue){ .is_on = false };
    mutex_init(&c->mutex);
    cond_init(&c->taken);
}

static void drop_ops(struct copy_queue *c)
{
    while (c->first != NULL) {
        struct copied_op *op = c->first;
        c->first = op->next;
        mem_free(op);
    }
    c->last = NULL;
    c->bytes = 0;
}

void copy_queue_release(struct copy_queue *c)
{
    drop_ops(c);
    cond_release(&c->taken);
    mutex_release(&c->mutex);
}

void copy_queue_add(struct copy_queue *c, uint64_t index, struct slice op)
{
    mutex_lock(&c->mutex);
    if (!c->is_on || c->is_short) {
        mutex_unlock(&c->mutex);
        return;
    }
    struct copied_op *copy = mem_alloc(sizeof(*copy) + op.len);
    if (copy == NULL) {
        c->is_short = true; /* of no use any more: whoever copies begins anew */
        drop_ops(c);
    } else {
        *copy = (struct copied_op){ .index = index, .len = op.len };
        memcpy(copy->bytes, op.data, op.len);
        *(c->last == NULL ? &c->first : &c->last->next) = copy;
        c->last = copy;
        c->bytes += op.len;
    }
    mutex_unlock(&c->mutex);
}

enum shoal_err copy_queue_wait_room(struct copy_queue *c, const struct clock *clock,
                                    uint64_t deadline_ns, struct errbuf *why)
{
    bool in_time = true;
    mutex_lock(&c->mutex);
    while (c->bytes > c->bytes_max && in_time) {
        in_time = clock_wait_until(clock, &c->taken, &c->mutex, deadline_ns);
    }
    const bool has_room = c->bytes <= c->bytes_max;
    mutex_unlock(&c->mutex);
    return has_room ? SHOAL_OK
                    : err_set(why, SHOAL_EBUSY,
                              "writes come faster than the shard is split; repeat later, or send "
                              "fewer at a time");
}

static void set_on(struct shard *s, bool is_on)
{
    struct copy_queue *c = &s->copying;
    mutex_lock(&s->writer); /* no entry is half applied */
    const uint64_t applied = shard_applied(s);
    mutex_lock(&c->mutex);
    c->since = applied;
    drop_ops(c);
    c->is_on = is_on;
    c->is_short = false;
    c->bytes_max = SHARD_COPY_BYTES_MAX;
    cond_broadcast(&c->taken);
    mutex_unlock(&c->mutex);
    mutex_unlock(&s->writer);
}

void shard_copy_begin(struct shard *s)
{
    set_on(s, true);
}

void shard_copy_end(struct shard *s)
{
    set_on(s, false);
}

void shard_copy_bound(struct shard *s, size_t bytes_max)
{
    mutex_lock(&s->copying.mutex);
    s->copying.bytes_max = bytes_max;
    mutex_unlock(&s->copying.mutex);
}

enum shoal_err shard_copy_next(struct shard *s, uint64_t through, struct arena *arena,
                               struct slice *op)
{
    struct copy_queue *c = &s->copying;
    enum shoal_err rc = SHOAL_ENOTFOUND;
    mutex_lock(&c->mutex);
    struct copied_op *first = c->first;
    if (c->is_short || !c->is_on) {
        rc = SHOAL_ENOMEM;
    } else if (first != NULL && first->index <= through) {
        char *copy = arena_alloc(arena, first->len);
        rc = copy == NULL ? SHOAL_ENOMEM : SHOAL_OK;
        if (copy != NULL) {
            memcpy(copy, first->bytes, first->len);
            *op = slice_make(copy, first->len);
        }
    }
    mutex_unlock(&c->mutex);
    return rc;
}

void shard_copy_taken(struct shard *s)
{
    struct copy_queue *c = &s->copying;
    mutex_lock(&c->mutex);
    struct copied_op *first = c->first;
    if (first != NULL) { /* else some could not be kept, and all went */
        c->first = first->next;
        c->last = c->first == NULL ? NULL : c->last;
        c->bytes -= first->len;
        mem_free(first);
        cond_broadcast(&c->taken);
    }
    mutex_unlock(&c->mutex);
}

enum shoal_err shard_copy_known(struct shard *s, struct state_known_at *at, struct buf *out,
                                struct errbuf *why)
{
    struct store_txn *txn = NULL;
    enum shoal_err rc = store_read_begin(state_store(s->state), &txn, why);
    if (rc == SHOAL_OK) {
        rc = state_known_print(s->state, txn, s->copying.since, at, out, why);
        store_read_end(txn);
    }
    return rc;
}

/* --- closing ---------------------------------------------------------------------------------- */

bool shard_leads(struct shard *s)
{
    struct rlog_status status;
    if (s->rlog == NULL) {
        return false;
    }
    rlog_status(s->rlog, &status);
    return status.lead_index != UINT64_MAX;
}

bool shard_is_closed(struct shard *s)
{
    struct generation *g = shard__pin(s);
    const bool is_closed = generation_is_closed(g);
    generation_unref(g);
    return is_closed;
}

uint64_t shard_closing_turn(struct shard *s, bool *is_closed)
{
    struct generation *g = shard__pin(s);
    const uint64_t turn = g->closing.turn;
    *is_closed = generation_is_closed(g);
    generation_unref(g);
    return turn;
}

enum shoal_err shard_set_closed(struct shard *s, uint64_t turn, bool closed, uint64_t deadline_ns,
                                struct errbuf *why)
{
    struct buf text;
    struct buf bytes;
    struct json_writer w;
    struct shard_written written;
    buf_init(&text, 256);
    buf_init(&bytes, 1024);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_member_u64(&w, "turn", turn);
    json_member_bool(&w, "closed", closed);
    json_end_object(&w);
    const struct slice payload = buf_slice(&text);
    const struct op op = { .kind = OP_SET_CLOSED, .payloads = &payload };
    atomic_fetch_add(&s->closing_writes, 1); /* before the entry is in the log */
    enum shoal_err rc = text.failed != SHOAL_OK ? text.failed : op_encode(&bytes, &op);
    if (rc == SHOAL_OK) {
        rc = shard_write(s, buf_slice(&bytes), SHARD_VISIBLE, deadline_ns, &written, why);
    }
    /* Of a write with an unknown end the entry may still come: who writes goes on being careful. */
    if (rc != SHOAL_ETIMEOUT && rc != SHOAL_EUNAVAILABLE) {
        atomic_fetch_sub(&s->closing_writes, 1);
    }
    buf_release(&bytes);
    buf_release(&text);
    return rc;
}
