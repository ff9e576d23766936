#include "wire/raft_post.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "base/thread.h"

#include <assert.h>
#include <string.h>

#define LETTER_HEAD 20u
/* The largest message fits, with some before it. */
#define BOX_BYTES_MAX (48u << 20)
#define FRAME_WAIT_MS 5000u

struct box {
    struct raft_post *post;
    uint64_t process;
    char *url;
    struct transport_peer *peer;
    struct buf letters; /* for the next frame */
    bool on_the_way;
    uint64_t epoch;  /* 0: silent */
    unsigned probes; /* since its last reply */
    struct box *next;
};

struct raft_post {
    struct raft_post_config config;
    struct mutex mutex; /* guards what follows */
    struct box *boxes;
    uint64_t epoch;
    bool has_changed; /* an epoch, since the last probe */
    bool closing;
};

enum shoal_err raft_post_new(const struct raft_post_config *config, struct raft_post **out)
{
    *out = mem_calloc(1, sizeof(**out));
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    (*out)->config = *config;
    (*out)->epoch = config->seed / 2 + 1;
    mutex_init(&(*out)->mutex);
    return SHOAL_OK;
}

void raft_post_free(struct raft_post *p)
{
    if (p == NULL) {
        return;
    }
    mutex_lock(&p->mutex);
    p->closing = true;
    struct box *b = p->boxes;
    mutex_unlock(&p->mutex);
    while (b != NULL) {
        struct box *next = b->next;
        transport_peer_free(b->peer); /* waits for the frame on the way */
        buf_release(&b->letters);
        mem_free(b->url);
        mem_free(b);
        b = next;
    }
    mutex_release(&p->mutex);
    mem_free(p);
}

/* --- sending ---------------------------------------------------------------------------------- */

static void on_arrival(void *arg, enum shoal_err rc, struct transport_reply *reply);

/* Mutex held. Sends what lies in the box, unless a frame is on the way. */
static void send_box(struct box *b)
{
    struct buf frame;
    if (b->on_the_way || b->post->closing || b->peer == NULL) {
        return;
    }
    buf_init(&frame, WIRE_MESSAGE_MAX);
    const struct frame f = { .kind = b->post->config.kind,
                             .timeout_ms = FRAME_WAIT_MS,
                             .raw = buf_slice(&b->letters) };
    b->on_the_way = frame_encode(&frame, &f) == SHOAL_OK &&
                    transport_call(b->peer, buf_slice(&frame), FRAME_WAIT_MS, on_arrival, b) ==
                        SHOAL_OK;
    buf_release(&frame);
    buf_reset(&b->letters); /* lost, if nothing is on the way */
}

/* 0: the process has refused the frame. */
static uint64_t epoch_of(const struct transport_reply *reply)
{
    struct frame f;
    if (frame_decode(transport_reply_bytes(reply), &f, NULL) != SHOAL_OK || f.status != SHOAL_OK) {
        return 0;
    }
    return f.raw.len >= sizeof(uint64_t) ? bytes_get_le64(f.raw.data) : 0;
}

static void on_arrival(void *arg, enum shoal_err rc, struct transport_reply *reply)
{
    struct box *b = arg;
    const uint64_t epoch = rc == SHOAL_OK ? epoch_of(reply) : 0;
    transport_reply_free(reply);
    mutex_lock(&b->post->mutex);
    if (epoch != 0) {
        b->post->has_changed = b->post->has_changed || epoch != b->epoch;
        b->epoch = epoch;
        b->probes = 0;
    }
    b->on_the_way = false;
    if (b->letters.len > 0) {
        send_box(b);
    }
    mutex_unlock(&b->post->mutex);
}

static struct box *find_box(struct raft_post *p, uint64_t process)
{
    struct box *b = p->boxes;
    while (b != NULL && b->process != process) {
        b = b->next;
    }
    if (b == NULL) {
        b = mem_calloc(1, sizeof(*b));
    }
    if (b != NULL && b->post == NULL) {
        b->post = p;
        b->process = process;
        buf_init(&b->letters, BOX_BYTES_MAX);
        b->next = p->boxes;
        p->boxes = b;
    }
    return b;
}

/* A process may come back under another address. False: a frame is on the way, or the process has
 * no address. */
static bool find_peer(struct box *b)
{
    const struct raft_post_config *c = &b->post->config;
    char *url = b->on_the_way ? NULL : c->find_url(c->arg, b->process);
    if (url == NULL) {
        return false;
    }
    if (b->url != NULL && strcmp(b->url, url) == 0) {
        mem_free(url);
        return true;
    }
    transport_peer_free(b->peer); /* no call is under way: it does not wait */
    b->peer = NULL;
    mem_free(b->url);
    b->url = url;
    if (transport_dial(c->transport, url, &b->peer, NULL) != SHOAL_OK) {
        mem_free(b->url);
        b->url = NULL; /* with the next letter again */
    }
    return true;
}

/* One that finds no room is lost. */
static void put_letter(struct buf *out, const struct raft_letter *l)
{
    static const char zeros[4];
    char head[LETTER_HEAD];
    if (out->len + l->message.len + LETTER_HEAD + sizeof(zeros) > BOX_BYTES_MAX ||
        buf_reserve(out, l->message.len + LETTER_HEAD + sizeof(zeros)) != SHOAL_OK) {
        return;
    }
    bytes_put_le64(head, l->group);
    bytes_put_le64(head + 8, l->to);
    bytes_put_le32(head + 16, (uint32_t)l->message.len);
    (void)buf_append(out, head, sizeof(head));
    (void)buf_append_slice(out, l->message);
    (void)buf_append(out, zeros, (4 - l->message.len % 4) % 4);
}

void raft_post_send(struct raft_post *p, uint64_t process, const struct raft_letter *letter)
{
    mutex_lock(&p->mutex);
    struct box *b = find_box(p, process);
    if (b != NULL) {
        (void)find_peer(b);
        put_letter(&b->letters, letter);
        send_box(b);
    }
    mutex_unlock(&p->mutex);
}

/* --- watching --------------------------------------------------------------------------------- */

bool raft_post_probe(struct raft_post *p)
{
    mutex_lock(&p->mutex);
    for (struct box *b = p->boxes; b != NULL; b = b->next) {
        if (b->epoch != 0 && ++b->probes >= RAFT_PROBES_SILENT) {
            b->epoch = 0;
            p->epoch++;
            p->has_changed = true;
        }
        if (find_peer(b)) {
            send_box(b);
        }
    }
    const bool has_changed = p->has_changed;
    p->has_changed = false;
    mutex_unlock(&p->mutex);
    return has_changed;
}

uint64_t raft_post_epoch(struct raft_post *p, uint64_t process)
{
    uint64_t epoch = 0;
    mutex_lock(&p->mutex);
    for (const struct box *b = p->boxes; b != NULL; b = b->next) {
        epoch = b->process == process ? b->epoch : epoch;
    }
    mutex_unlock(&p->mutex);
    return epoch;
}

uint64_t raft_post_own_epoch(struct raft_post *p)
{
    mutex_lock(&p->mutex);
    const uint64_t epoch = p->epoch;
    mutex_unlock(&p->mutex);
    return epoch;
}

/* --- receiving -------------------------------------------------------------------------------- */

enum shoal_err raft_post_reply(struct raft_post *p, const struct frame *request, struct buf *out)
{
    char epoch[sizeof(uint64_t)];
    bytes_put_le64(epoch, raft_post_own_epoch(p));
    const struct frame reply = { .kind = request->kind,
                                 .is_reply = true,
                                 .trace_id = request->trace_id,
                                 .raw = slice_make(epoch, sizeof(epoch)) };
    return frame_encode(out, &reply);
}

bool raft_letters_next(struct slice *raw, struct raft_letter *out)
{
    if (raw->len < LETTER_HEAD) {
        return false;
    }
    const size_t len = bytes_get_le32(raw->data + 16);
    const size_t whole = LETTER_HEAD + (len + 3) / 4 * 4;
    if (whole > raw->len) {
        return false;
    }
    *out = (struct raft_letter){ .group = bytes_get_le64(raw->data),
                                 .to = bytes_get_le64(raw->data + 8),
                                 .message = slice_make(raw->data + LETTER_HEAD, len) };
    *raw = slice_make(raw->data + whole, raw->len - whole);
    return true;
}
