/* One table, one lock, and one job that answers parked requests whose time is over and drops
 * streams nobody asks about. Replies are built under the lock (they are small) and sent without. */
#include "wire/streams.h"

#include "base/array.h"
#include "base/job.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/thread.h"
#include "wire/rpc.h"

#include <assert.h>
#include <string.h>

/* How often the job looks while anything is parked. */
#define SWEEP_MS 100
#define LAST_SWEEP_NS UINT64_C(2000000)
/* Longest a request is parked. */
#define PARK_MS_MAX 10000
/* Scratch of one message. */
#define REF_ARENA_MAX (64u << 10)

struct parked {
    struct transport_exchange *exchange; /* NULL: nobody waits */
    uint64_t trace_id;
    uint64_t until_ns;
    uint32_t from;
};

struct stream {
    struct streams *owner;
    uint64_t id;
    uint64_t flow;    /* 0: no tenant's */
    struct buf bytes; /* the pieces that are kept, one after the other */
    uint32_t *ends;   /* piece dropped + i ends at ends[i] */
    size_t ends_cap;
    uint32_t len;     /* of ends */
    uint32_t dropped; /* pieces before those that are kept */
    uint32_t wanted;  /* the piece that was last asked for */
    bool done;
    bool canceled;
    bool producing;    /* between stream_open and stream_finish */
    bool heard;        /* a reply with its end went out */
    uint64_t asked_ns; /* when a consumer last asked */
    struct parked parked;
    struct stream *next;
};

struct streams {
    const struct clock *clock;
    const struct rand_source *rand;
    struct job sweeper;
    struct mutex mutex;
    /* guarded by mutex, as are all streams */
    struct stream *list;
    size_t len;
    bool stopping;
};

struct stream_answer {
    struct transport_exchange *exchange;
    struct buf reply;
};

/* --- replies -------------------------------------------------------------------------------- */

static enum shoal_err encode(const struct stream *st, uint32_t from, uint64_t trace_id,
                             struct buf *out)
{
    if (from < st->dropped) {
        return SHOAL_ENOTFOUND;
    }
    from -= st->dropped;
    uint32_t n = from < st->len ? st->len - from : 0;
    struct slice *pieces = n == 0 ? NULL : mem_array(n, sizeof(*pieces));
    if (n > 0 && pieces == NULL) {
        return SHOAL_ENOMEM;
    }
    for (uint32_t i = 0; i < n; i++) {
        uint32_t begin = from + i == 0 ? 0 : st->ends[from + i - 1];
        pieces[i] = slice_make(st->bytes.data + begin, st->ends[from + i] - begin);
    }
    const struct wire_stream_pieces msg = { .pieces_len = n,
                                            .pieces = pieces,
                                            .done = st->done || st->canceled };
    enum shoal_err rc = wire_reply_stream_pieces(out, WIRE_STREAM_NEXT, trace_id, &msg);
    mem_free(pieces);
    return rc;
}

/* Moves the parked request, if it is to be answered now, into *a. Under the lock. */
static bool take_answer(struct stream *st, bool now, struct stream_answer *a)
{
    struct parked *p = &st->parked;
    bool ready = p->from < st->dropped + st->len || st->done || st->canceled || now;
    if (p->exchange == NULL || !ready) {
        return false;
    }
    buf_init(&a->reply, WIRE_MESSAGE_MAX);
    enum shoal_err rc = encode(st, p->from, p->trace_id, &a->reply);
    if (rc != SHOAL_OK) {
        buf_reset(&a->reply);
        (void)frame_encode_error(&a->reply, WIRE_STREAM_NEXT, p->trace_id, rc, err_text(rc));
    }
    st->heard = rc == SHOAL_OK && st->done;
    a->exchange = p->exchange;
    p->exchange = NULL;
    return true;
}

static void send_answer(struct stream_answer *a)
{
    transport_answer(a->exchange, buf_slice(&a->reply));
    buf_release(&a->reply);
}

/* --- the sweeper ---------------------------------------------------------------------------- */

static void stream_free(struct stream *st)
{
    assert(st->parked.exchange == NULL);
    buf_release(&st->bytes);
    mem_free(st->ends);
    mem_free(st);
}

/* Finds one parked request that is overdue; drops what nobody needs on the way. */
static bool sweep_one(struct streams *s, struct stream_answer *a)
{
    const uint64_t now = clock_mono_ns(s->clock);
    for (struct stream **at = &s->list; *at != NULL;) {
        struct stream *st = *at;
        if (s->stopping) {
            st->canceled = true;
        }
        if (take_answer(st, now >= st->parked.until_ns, a)) {
            return true;
        }
        bool idle = now - st->asked_ns > STREAMS_IDLE_MS * (uint64_t)1000000;
        if (idle && st->parked.exchange == NULL) {
            st->canceled = true;
        }
        if (st->canceled && !st->producing && st->parked.exchange == NULL) {
            *at = st->next;
            s->len--;
            stream_free(st);
        } else {
            at = &st->next;
        }
    }
    return false;
}

/* Returns whether any stream is left. */
static bool sweep(struct streams *s)
{
    SCOPED_LOCK(&s->mutex);
    for (struct stream_answer a; sweep_one(s, &a);) {
        mutex_unlock(&s->mutex);
        send_answer(&a);
        mutex_lock(&s->mutex);
    }
    return s->list != NULL;
}

static enum shoal_err run_sweeper(void *arg, struct errbuf *why)
{
    struct streams *s = arg;
    (void)why;
    if (sweep(s)) {
        job_wake_in(&s->sweeper, SWEEP_MS);
    }
    return SHOAL_OK;
}

enum shoal_err streams_new(const struct clock *clock, const struct rand_source *rand,
                           struct streams **out, struct errbuf *why)
{
    *out = NULL;
    struct streams *s = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        return SHOAL_ENOMEM;
    }
    s->clock = clock;
    s->rand = rand;
    mutex_init(&s->mutex);
    s->sweeper =
        (struct job){ .name = "streams", .run = run_sweeper, .arg = s, .first_ms = JOB_WHEN_WOKEN };
    enum shoal_err rc = job_start(&s->sweeper, why);
    if (rc != SHOAL_OK) {
        streams_free(s);
        return rc;
    }
    *out = s;
    return SHOAL_OK;
}

void streams_free(struct streams *s)
{
    if (s == NULL) {
        return;
    }
    mutex_lock(&s->mutex);
    s->stopping = true;
    mutex_unlock(&s->mutex);
    job_stop(&s->sweeper);
    while (sweep(s)) { /* Producers finish when they see that they are cancelled. */
        clock_pause_until(s->clock, clock_mono_ns(s->clock) + LAST_SWEEP_NS);
    }
    mutex_release(&s->mutex);
    mem_free(s);
}

/* --- producing ------------------------------------------------------------------------------ */

/* True when there is room for one more. A stream that was heard to its end is kept for a consumer
 * whose last reply was lost, but the one that was heard longest ago makes room. */
static bool make_room(struct streams *s)
{
    struct stream **oldest = NULL;
    if (s->stopping || s->len < STREAMS_MAX) {
        return !s->stopping;
    }
    for (struct stream **at = &s->list; *at != NULL; at = &(*at)->next) {
        const struct stream *st = *at;
        if (st->heard && !st->producing && st->parked.exchange == NULL &&
            (oldest == NULL || st->asked_ns < (*oldest)->asked_ns)) {
            oldest = at;
        }
    }
    if (oldest == NULL) {
        return false;
    }
    struct stream *gone = *oldest;
    *oldest = gone->next;
    s->len--;
    stream_free(gone);
    return true;
}

enum shoal_err stream_open(struct streams *s, struct stream **out, uint64_t *id)
{
    *out = NULL;
    struct stream *st = mem_calloc(1, sizeof(*st));
    if (st == NULL) {
        return SHOAL_ENOMEM;
    }
    buf_init(&st->bytes, STREAM_BYTES_MAX);
    st->owner = s;
    st->id = rand_u64(s->rand);
    st->producing = true;
    st->asked_ns = clock_mono_ns(s->clock);
    mutex_lock(&s->mutex);
    bool room = make_room(s);
    if (room) {
        st->next = s->list;
        s->list = st;
        s->len++;
        job_wake_in(&s->sweeper, SWEEP_MS);
    }
    mutex_unlock(&s->mutex);
    if (!room) {
        stream_free(st);
        return SHOAL_EBUSY;
    }
    *out = st;
    *id = st->id;
    return SHOAL_OK;
}

enum shoal_err stream_claim(struct stream *st, uint64_t flow)
{
    struct streams *s = st->owner;
    size_t held = 1;
    size_t room = STREAMS_MAX;
    mutex_lock(&s->mutex);
    for (const struct stream *other = s->list; other != NULL; other = other->next) {
        room -= !other->heard;
        held += !other->heard && other->flow == flow;
    }
    const bool fits = flow == 0 || held == 1 || held <= room;
    st->flow = fits ? flow : 0;
    mutex_unlock(&s->mutex);
    return fits ? SHOAL_OK : SHOAL_EBUSY;
}

/* Drops the pieces that the consumer has, which are those before the one that it last asked for. */
static void drop_received(struct stream *st)
{
    uint32_t n = st->wanted > st->dropped ? st->wanted - st->dropped : 0;
    n = n < st->len ? n : st->len;
    if (n == 0) {
        return;
    }
    const uint32_t bytes = st->ends[n - 1];
    st->bytes.len -= bytes;
    memmove(st->bytes.data, st->bytes.data + bytes, st->bytes.len);
    st->dropped += n;
    st->len -= n;
    for (uint32_t i = 0; i < st->len; i++) {
        st->ends[i] = st->ends[n + i] - bytes;
    }
}

static bool append(struct stream *st, struct slice json)
{
    if (st->bytes.len + json.len >= STREAM_BYTES_MAX) {
        drop_received(st);
    }
    if (ARRAY_RESERVE(NULL, st->ends, st->len, &st->ends_cap, 1) != SHOAL_OK ||
        buf_append_slice(&st->bytes, json) != SHOAL_OK) {
        return false;
    }
    st->ends[st->len++] = (uint32_t)st->bytes.len;
    return true;
}

bool stream_push(struct stream *st, struct slice json)
{
    struct streams *s = st->owner;
    struct stream_answer a;
    mutex_lock(&s->mutex);
    assert(st->producing);
    if (!st->canceled && !append(st, json)) {
        st->canceled = true; /* better an end than a gap */
    }
    bool going = !st->canceled;
    bool answered = take_answer(st, false, &a);
    mutex_unlock(&s->mutex);
    if (answered) {
        send_answer(&a);
    }
    return going;
}

bool stream_is_canceled(struct stream *st)
{
    mutex_lock(&st->owner->mutex);
    bool canceled = st->canceled;
    mutex_unlock(&st->owner->mutex);
    return canceled;
}

void stream_finish(struct stream *st)
{
    struct streams *s = st->owner;
    struct stream_answer a;
    mutex_lock(&s->mutex);
    assert(st->producing);
    st->done = true;
    st->producing = false;
    bool answered = take_answer(st, false, &a);
    job_wake(&s->sweeper);
    mutex_unlock(&s->mutex);
    if (answered) {
        send_answer(&a);
    }
}

/* --- consuming ------------------------------------------------------------------------------ */

static struct stream *find(struct streams *s, uint64_t id)
{
    struct stream *st = s->list;
    while (st != NULL && st->id != id) {
        st = st->next;
    }
    return st;
}

void streams_next(struct streams *s, struct transport_exchange *x, const struct frame *f,
                  const struct wire_stream_ref *ref)
{
    uint64_t wait_ms = ref->wait_ms < PARK_MS_MAX ? ref->wait_ms : PARK_MS_MAX;
    struct stream_answer earlier = { .exchange = NULL };
    struct stream_answer a = { .exchange = NULL };
    mutex_lock(&s->mutex);
    struct stream *st = find(s, ref->stream);
    if (st != NULL) {
        (void)take_answer(st, true, &earlier); /* one consumer: an earlier request is stale */
        st->asked_ns = clock_mono_ns(s->clock);
        st->wanted = ref->from;
        st->parked = (struct parked){
            .exchange = x,
            .trace_id = f->trace_id,
            .until_ns = st->asked_ns + wait_ms * 1000000u,
            .from = ref->from,
        };
        (void)take_answer(st, wait_ms == 0, &a);
    }
    mutex_unlock(&s->mutex);
    if (st == NULL) {
        SCOPED(buf_release) struct buf reply = buf_make(WIRE_MESSAGE_MAX);
        const struct errbuf why = { .text = "no such stream; it ended or was given up" };
        rpc_reply(x, f, SHOAL_ENOTFOUND, &reply, &why);
        return;
    }
    if (earlier.exchange != NULL) {
        send_answer(&earlier);
    }
    if (a.exchange != NULL) {
        send_answer(&a);
    }
}

enum shoal_err streams_cancel(struct streams *s, uint64_t id)
{
    mutex_lock(&s->mutex);
    struct stream *st = find(s, id);
    if (st != NULL) {
        st->canceled = true;
        st->parked.until_ns = 0;
        job_wake(&s->sweeper);
    }
    mutex_unlock(&s->mutex);
    return st == NULL ? SHOAL_ENOTFOUND : SHOAL_OK;
}

void streams_answer(struct streams *s, struct transport_exchange *x, const struct frame *f)
{
    SCOPED(arena_release) struct arena arena = arena_make(REF_ARENA_MAX);
    SCOPED(buf_release) struct buf reply = buf_make(WIRE_MESSAGE_MAX);
    struct wire_stream_ref ref;
    struct errbuf why = { 0 };
    assert(f->kind == WIRE_STREAM_NEXT || f->kind == WIRE_STREAM_CANCEL);
    enum shoal_err rc = wire_decode_stream_ref(f, &arena, &ref, &why);
    if (rc == SHOAL_OK && f->kind == WIRE_STREAM_NEXT) {
        streams_next(s, x, f, &ref);
        return;
    }
    rc = rc == SHOAL_OK ? streams_cancel(s, ref.stream) : rc;
    (void)wire_reply_json(&reply, f->kind, f->trace_id, &SLICE_LIT("{}"));
    rpc_reply(x, f, rc, &reply, &why);
}
