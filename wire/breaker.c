/* Whether a peer is there.
 *
 * A process that stands still, or a machine that is gone without a word, keeps its connections: no
 * error comes, and each call would last until its deadline. So a peer is in one of three states:
 *
 *     closed      calls go to it
 *       |  ^
 *       |  | anything comes
 *       v  |
 *     suspected   calls go to it, and a ping is under way on their connection
 *       |
 *       | the ping is not answered, and nothing else came since it was sent
 *       v
 *     open        calls fail at once; new connections are tried, one after the other, each by a
 *                 ping; the first that is answered takes the calls: closed
 *
 * What makes a peer suspect is silence, not slowness: something was asked of it and nothing at all
 * came back for BREAKER_SILENT_MS, or a call found no connection. A deadline that passes says
 * nothing: it may have been short. A ping is answered by the transport's own threads, which wait
 * for no search, so that a node whose searches take a minute stays in. So does one whose disk
 * hangs: it still answers from what is in memory, and refuses writes by itself (shard/log/rlog.h).
 *
 * When a breaker opens, its connection is closed, which ends the calls under way. For a write this
 * means what a lost connection does: it may have been seen. A write that is begun later is not
 * sent at all, and who asks transport_peer_is_silent first need not send any part of it. The new
 * connections are there because an old one can be dead though its peer is back, and a dial that is
 * under way asks a machine that is gone more and more rarely.
 *
 * This is how gRPC's keepalive goes about it (no ping while all is well; no answer to one closes
 * the connection), and HAProxy's `observe` (traffic raises the suspicion, a check decides). Envoy's
 * outlier detection counts failures instead and ejects for a fixed time: a peer that is back would
 * be left out for longer than it has to be, and one that is asked for too much would be cut off.
 *
 * Callbacks of the transport below only note what came. Whatever may wait (freeing a connection)
 * and whatever is sent is done by one job, without the lock. */
#include "wire/breaker.h"

#include "base/job.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "wire/frame.h"
#include "wire/handshake.h"

#include <assert.h>
#include <string.h>

#define NEVER UINT64_MAX
/* One call of the transport below is kept for the ping. */
#define CALLS_MAX (TRANSPORT_CALLS_MAX - 1)

/* One connection. It is freed when it is neither its peer's line nor on trial. */
struct breaker_line {
    struct breaker_line *next;
    struct transport_peer *peer;
    unsigned starting; /* threads that are about to call */
};

struct breaker_peer {
    struct transport_peer base;
    struct breaker_peer *next;
    char *url;            /* with the id of who is to answer */
    struct address place; /* without it */
    /* guarded by the breaker's mutex */
    struct breaker_line *lines;
    struct breaker_line *line;  /* where calls go; NULL: open */
    struct breaker_line *trial; /* the connection that is tried while open */
    size_t calls;               /* under way */
    uint64_t silent_ns; /* since when nothing came, though something is awaited; 0: nothing is */
    uint64_t opened_ns;
    uint64_t try_ns; /* no new connection is tried before */
    bool lost;       /* a call found no connection, or lost it */
    bool asked;      /* a ping is under way */
    bool heard;      /* something came since it was sent */
    bool held;       /* it is worked on without the lock */
    bool closed;     /* by its user */
};

struct breaker_call {
    struct breaker_peer *peer;
    transport_on_reply *on_reply;
    void *arg;
};

struct breaker {
    struct transport base;
    struct transport_ops ops;
    struct transport *below;
    const struct clock *clock;
    struct metric_gauge *open;
    struct metric_counter *opened;
    struct metric_counter *spared;
    struct buf ping;
    struct job job;
    struct mutex mutex;
    struct cond free;           /* a peer is not held any more */
    struct breaker_peer *peers; /* mutex */
    uint64_t wakes_at_ns;       /* mutex: when the job next runs */
};

static struct breaker *breaker_of(const struct transport_peer *p)
{
    return (struct breaker *)p->transport;
}

static uint64_t now_ns(const struct breaker *b)
{
    return clock_mono_ns(b->clock);
}

/* --- what is noted, under the lock ------------------------------------------------------------ */

static void wake_by(struct breaker *b, uint64_t at_ns)
{
    assert(mutex_is_held(&b->mutex));
    if (at_ns < b->wakes_at_ns) {
        b->wakes_at_ns = at_ns;
        job_wake_at(&b->job, b->clock, at_ns);
    }
}

static void hear(struct breaker *b, struct breaker_peer *p)
{
    assert(mutex_is_held(&b->mutex));
    p->heard = true;
    p->silent_ns = p->calls > 0 ? now_ns(b) : 0;
}

/* The thread that was about to call on this connection has done so. */
static void let_go(struct breaker *b, const struct breaker_peer *p, struct breaker_line *line)
{
    assert(mutex_is_held(&b->mutex));
    if (--line->starting == 0 && line != p->line) {
        wake_by(b, 0); /* it is waste */
    }
}

/* By somebody else's calls to it: a process counts once, however many talk to it. */
static bool is_known(const struct breaker *b, const struct breaker_peer *p)
{
    const struct breaker_peer *other = b->peers;
    while (other != NULL &&
           (other == p || other->line != NULL || strcmp(other->url, p->url) != 0)) {
        other = other->next;
    }
    return other != NULL;
}

static void open_up(struct breaker *b, struct breaker_peer *p)
{
    assert(mutex_is_held(&b->mutex));
    const bool is_news = !is_known(b, p);
    p->line = NULL;
    p->opened_ns = now_ns(b);
    p->try_ns = 0;
    metric_gauge_add(b->open, is_news);
    metric_add(b->opened, is_news);
}

static void close_again(struct breaker *b, struct breaker_peer *p)
{
    assert(mutex_is_held(&b->mutex));
    p->line = p->trial;
    p->trial = NULL;
    p->lost = false;
    metric_gauge_add(b->open, is_known(b, p) ? 0 : -1);
}

/* --- pings ------------------------------------------------------------------------------------ */

static void on_pong(void *arg, enum shoal_err rc, struct transport_reply *reply)
{
    struct breaker_peer *p = arg;
    struct breaker *b = breaker_of(&p->base);
    transport_reply_free(reply);
    mutex_lock(&b->mutex);
    const bool was_open = p->line == NULL;
    const uint64_t away_ms = (now_ns(b) - p->opened_ns) / NS_PER_MS;
    p->asked = false;
    if (rc == SHOAL_OK) {
        hear(b, p);
    }
    if (rc == SHOAL_OK && was_open) {
        close_again(b, p);
    } else if (rc != SHOAL_OK && was_open) {
        p->trial = NULL;
    } else if (!p->heard && !p->closed) {
        open_up(b, p);
    }
    const bool is_open = p->line == NULL;
    const bool is_news = is_open != was_open && !is_known(b, p);
    wake_by(b, 0);
    mutex_unlock(&b->mutex);
    if (is_news && is_open) {
        log_warn("a process does not answer; requests do not wait for it until it does",
                 LOG_STR("url", p->base.url), LOG_STR("error", err_word(rc)));
    } else if (is_news) {
        log_info("a process answers again", LOG_STR("url", p->base.url),
                 LOG_U64("away_ms", away_ms));
    }
}

/* Lets the lock go, as do the next ones. */
static void ask(struct breaker *b, struct breaker_peer *p, struct breaker_line *line,
                uint32_t timeout_ms)
{
    assert(mutex_is_held(&b->mutex));
    p->asked = true;
    p->heard = false;
    p->lost = false;
    mutex_unlock(&b->mutex);
    enum shoal_err rc = transport_call(line->peer, buf_slice(&b->ping), timeout_ms, on_pong, p);
    mutex_lock(&b->mutex);
    if (rc != SHOAL_OK) { /* no memory: later */
        p->asked = false;
        p->trial = NULL;
        p->silent_ns = now_ns(b);
    }
}

static enum shoal_err line_new(const struct breaker *b, const char *url, struct breaker_line **out,
                               struct errbuf *why)
{
    struct breaker_line *line = mem_calloc(1, sizeof(*line));
    if (line == NULL) {
        return SHOAL_ENOMEM;
    }
    const enum shoal_err rc = transport_dial(b->below, url, &line->peer, why);
    if (rc != SHOAL_OK) {
        mem_free(line);
        return rc;
    }
    *out = line;
    return SHOAL_OK;
}

static void try_anew(struct breaker *b, struct breaker_peer *p)
{
    assert(mutex_is_held(&b->mutex));
    struct breaker_line *line = NULL;
    p->try_ns = now_ns(b) + BREAKER_TRY_MS * NS_PER_MS;
    mutex_unlock(&b->mutex);
    const enum shoal_err rc = line_new(b, p->url, &line, NULL);
    mutex_lock(&b->mutex);
    if (rc != SHOAL_OK) {
        return; /* until try_ns */
    }
    line->next = p->lines;
    p->lines = line;
    p->trial = line;
    ask(b, p, line, BREAKER_TRY_MS);
}

/* --- the job ---------------------------------------------------------------------------------- */

/* Where a connection stands that nobody needs; its calls, if any, end when it is freed. */
static struct breaker_line **find_waste(struct breaker_peer *p)
{
    struct breaker_line **at = &p->lines;
    while (*at != NULL && (*at == p->line || *at == p->trial || (*at)->starting > 0)) {
        at = &(*at)->next;
    }
    return at;
}

static void line_free(struct breaker_line *line)
{
    transport_peer_free(line->peer); /* waits for callbacks */
    mem_free(line);
}

static uint64_t due_ns(struct breaker_peer *p)
{
    if (*find_waste(p) != NULL) {
        return 0;
    }
    if (p->closed || p->asked) {
        return NEVER;
    }
    if (p->line == NULL) {
        return p->try_ns;
    }
    if (p->lost) {
        return 0;
    }
    return p->silent_ns == 0 ? NEVER : p->silent_ns + BREAKER_SILENT_MS * NS_PER_MS;
}

static void look_after(struct breaker *b, struct breaker_peer *p)
{
    assert(mutex_is_held(&b->mutex));
    struct breaker_line **waste = find_waste(p);
    struct breaker_line *line = *waste;
    p->held = true;
    if (line != NULL) {
        *waste = line->next;
        mutex_unlock(&b->mutex);
        line_free(line);
        mutex_lock(&b->mutex);
    } else if (p->line == NULL) {
        try_anew(b, p);
    } else {
        ask(b, p, p->line, BREAKER_PING_MS);
    }
    p->held = false;
    cond_broadcast(&b->free);
}

/* Does all that is due; returns when the next thing is, with the lock held since it was seen. */
static uint64_t turn(struct breaker *b)
{
    assert(mutex_is_held(&b->mutex));
    for (;;) {
        struct breaker_peer *first = NULL;
        uint64_t due = NEVER;
        for (struct breaker_peer *p = b->peers; p != NULL; p = p->next) {
            const uint64_t at = due_ns(p);
            first = at < due ? p : first;
            due = at < due ? at : due;
        }
        if (first == NULL || due > now_ns(b)) {
            return due;
        }
        look_after(b, first);
    }
}

static enum shoal_err watch_peers(void *arg, struct errbuf *why)
{
    struct breaker *b = arg;
    (void)why;
    SCOPED_LOCK(&b->mutex);
    b->wakes_at_ns = turn(b);
    job_wake_at(&b->job, b->clock, b->wakes_at_ns);
    return SHOAL_OK;
}

static bool breaker_step(struct transport *t)
{
    struct breaker *b = (struct breaker *)t;
    mutex_lock(&b->mutex);
    (void)turn(b);
    mutex_unlock(&b->mutex);
    return b->below->ops->step(b->below);
}

/* --- calls ------------------------------------------------------------------------------------ */

static void on_answer(void *arg, enum shoal_err rc, struct transport_reply *reply)
{
    struct breaker_call *c = arg;
    struct breaker_peer *p = c->peer;
    struct breaker *b = breaker_of(&p->base);
    mutex_lock(&b->mutex);
    assert(p->calls > 0);
    p->calls--;
    if (rc == SHOAL_OK) {
        hear(b, p);
    } else if (rc == SHOAL_EUNAVAILABLE) {
        p->lost = true;
        wake_by(b, 0);
    } else if (rc == SHOAL_ECANCELED && !p->closed) {
        rc = SHOAL_EUNAVAILABLE; /* the breaker has opened */
    }
    mutex_unlock(&b->mutex);
    c->on_reply(c->arg, rc, reply);
    mem_free(c);
}

/* Where a call may go to now, which counts from here on. */
static enum shoal_err enter(struct breaker *b, struct breaker_peer *p, struct breaker_line **out)
{
    enum shoal_err rc = SHOAL_OK;
    mutex_lock(&b->mutex);
    if (p->closed) {
        rc = SHOAL_ECANCELED;
    } else if (p->line == NULL) {
        metric_add(b->spared, 1);
        rc = SHOAL_EUNAVAILABLE;
    } else if (p->calls == CALLS_MAX) {
        rc = SHOAL_EBUSY;
    } else {
        *out = p->line;
        p->line->starting++;
        p->calls++;
        if (p->silent_ns == 0) {
            p->silent_ns = now_ns(b);
            wake_by(b, p->silent_ns + BREAKER_SILENT_MS * NS_PER_MS);
        }
    }
    mutex_unlock(&b->mutex);
    return rc;
}

static enum shoal_err breaker_call(struct transport_peer *peer, struct slice message,
                                   uint32_t timeout_ms, transport_on_reply *on_reply, void *arg)
{
    struct breaker_peer *p = (struct breaker_peer *)peer;
    struct breaker *b = breaker_of(peer);
    struct breaker_line *line = NULL;
    struct breaker_call *c = mem_alloc(sizeof(*c));
    if (c == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = enter(b, p, &line);
    if (rc != SHOAL_OK) {
        mem_free(c);
        return rc;
    }
    *c = (struct breaker_call){ .peer = p, .on_reply = on_reply, .arg = arg };
    rc = transport_call(line->peer, message, timeout_ms, on_answer, c);
    mutex_lock(&b->mutex);
    let_go(b, p, line);
    p->calls -= rc != SHOAL_OK;
    mutex_unlock(&b->mutex);
    if (rc != SHOAL_OK) {
        mem_free(c);
    }
    return rc;
}

static bool breaker_is_silent(const struct transport_peer *peer)
{
    struct breaker *b = breaker_of(peer);
    mutex_lock(&b->mutex);
    const bool is_open = ((const struct breaker_peer *)peer)->line == NULL;
    mutex_unlock(&b->mutex);
    return is_open;
}

/* --- peers ------------------------------------------------------------------------------------ */

static void breaker_peer_close(struct transport_peer *peer)
{
    struct breaker_peer *p = (struct breaker_peer *)peer;
    struct breaker *b = breaker_of(peer);
    mutex_lock(&b->mutex);
    struct breaker_line *line = p->line;
    p->closed = true;
    if (line != NULL) {
        line->starting++;
        mutex_unlock(&b->mutex);
        transport_peer_close(line->peer);
        mutex_lock(&b->mutex);
        let_go(b, p, line);
    }
    mutex_unlock(&b->mutex);
}

static void breaker_peer_free(struct transport_peer *peer)
{
    struct breaker_peer *p = (struct breaker_peer *)peer;
    struct breaker *b = breaker_of(peer);
    breaker_peer_close(peer);
    mutex_lock(&b->mutex);
    while (p->held) {
        cond_wait(&b->free, &b->mutex);
    }
    struct breaker_peer **at = &b->peers;
    while (*at != p) {
        at = &(*at)->next;
    }
    *at = p->next;
    metric_gauge_add(b->open, p->line == NULL && !is_known(b, p) ? -1 : 0);
    mutex_unlock(&b->mutex);
    while (p->lines != NULL) {
        struct breaker_line *line = p->lines;
        p->lines = line->next;
        line_free(line);
    }
    assert(p->calls == 0 && !p->asked);
    mem_free(p->url);
    mem_free(p);
}

static enum shoal_err breaker_dial(struct transport *t, const char *url,
                                   struct transport_peer **out, struct errbuf *why)
{
    struct breaker *b = (struct breaker *)t;
    struct breaker_peer *p = mem_calloc(1, sizeof(*p));
    if (p == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = SHOAL_ENOMEM;
    p->url = mem_strdup(url);
    if (p->url == NULL) {
        goto fail;
    }
    rc = line_new(b, url, &p->line, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    p->place = address_url(url);
    p->base = (struct transport_peer){ .transport = t, .url = p->place.text };
    p->lines = p->line;
    mutex_lock(&b->mutex);
    p->next = b->peers;
    b->peers = p;
    mutex_unlock(&b->mutex);
    *out = &p->base;
    return SHOAL_OK;
fail:
    mem_free(p->url);
    mem_free(p);
    return rc;
}

/* --- life ------------------------------------------------------------------------------------- */

static void breaker_free(struct transport *t)
{
    struct breaker *b = (struct breaker *)t;
    assert(b->peers == NULL);
    job_stop(&b->job);
    cond_release(&b->free);
    mutex_release(&b->mutex);
    buf_release(&b->ping);
    mem_free(b);
}

/* A metric that cannot be made is NULL, which every update takes. */
static void make_metrics(struct breaker *b, struct metrics *m)
{
    const struct metric_desc open = { .name = "shoal_peers_silent",
                                      .help = "Processes that do not answer this one just now." };
    const struct metric_desc opened = { .name = "shoal_peer_silences_total",
                                        .help = "Times that another process was found silent." };
    const struct metric_desc spared = {
        .name = "shoal_peer_calls_spared_total",
        .help = "Calls that failed at once because their process was known to be silent."
    };
    if (m != NULL) {
        (void)metrics_gauge(m, &open, &b->open);
        (void)metrics_counter(m, &opened, &b->opened);
        (void)metrics_counter(m, &spared, &b->spared);
    }
}

enum shoal_err breaker_new(const struct breaker_config *config, struct transport **out,
                           struct errbuf *why)
{
    *out = NULL;
    struct breaker *b = mem_calloc(1, sizeof(*b));
    if (b == NULL) {
        return SHOAL_ENOMEM;
    }
    const struct frame ping = { .kind = WIRE_PING };
    const bool stepped = config->transport->ops->step != NULL;
    b->ops = (struct transport_ops){
        .name = "breaker",
        .dial = breaker_dial,
        .peer_close = breaker_peer_close,
        .peer_free = breaker_peer_free,
        .call = breaker_call,
        .free = breaker_free,
        .is_silent = breaker_is_silent,
        .step = stepped ? breaker_step : NULL,
    };
    b->base = (struct transport){ .ops = &b->ops };
    b->below = config->transport;
    b->clock = config->clock;
    mutex_init(&b->mutex);
    b->job = (struct job){ .name = "breaker", .run = watch_peers, .arg = b };
    cond_init(&b->free);
    buf_init(&b->ping, WIRE_FRAME_HEADER_LEN);
    make_metrics(b, config->metrics);
    enum shoal_err rc = frame_encode(&b->ping, &ping);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    if (!stepped) {
        rc = job_start(&b->job, why);
        if (rc != SHOAL_OK) {
            goto fail;
        }
    }
    *out = &b->base;
    return SHOAL_OK;
fail:
    breaker_free(&b->base);
    return rc;
}
