#include "wire/bundle.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/mem.h"
#include "wire/frame_builder.h"

#include <assert.h>

#define RECORD_ALIGN 16u
/* The parts have one in so many of the bundle's milliseconds less, and at most so many. */
#define MARGIN_SHARE 8u
#define MARGIN_MS_MAX 100u

/* --- records ---------------------------------------------------------------------------------- */

static size_t padding_of(size_t len)
{
    return (RECORD_ALIGN - len % RECORD_ALIGN) % RECORD_ALIGN;
}

/* Returns where the part begins. Errors stay in out->failed. */
static size_t put_record(struct buf *out, size_t number, struct slice part)
{
    static const char zeros[RECORD_ALIGN];
    char head[RECORD_ALIGN] = { 0 };
    bytes_put_le32(head, (uint32_t)part.len);
    bytes_put_le32(head + sizeof(uint32_t), (uint32_t)number);
    (void)buf_append(out, head, sizeof(head));
    const size_t at = out->len;
    (void)buf_append_slice(out, part);
    (void)buf_append(out, zeros, padding_of(part.len));
    return at;
}

/* Fills `parts` by their numbers. Returns how many there are, or 0 if they are malformed. */
static size_t take_records(struct slice raw, struct slice parts[BUNDLE_PARTS_MAX])
{
    uint64_t numbers = 0;
    size_t len = 0;
    for (size_t at = 0; at < raw.len; len++) {
        if (raw.len - at < RECORD_ALIGN) {
            return 0;
        }
        const size_t part_len = bytes_get_le32(raw.data + at);
        const size_t number = bytes_get_le32(raw.data + at + sizeof(uint32_t));
        at += RECORD_ALIGN;
        if (number >= BUNDLE_PARTS_MAX || raw.len - at < part_len + padding_of(part_len)) {
            return 0;
        }
        numbers |= UINT64_C(1) << number;
        parts[number] = slice_make(raw.data + at, part_len);
        at += part_len + padding_of(part_len);
    }
    return len <= BUNDLE_PARTS_MAX && numbers == (UINT64_C(1) << len) - 1 ? len : 0;
}

/* --- calling ---------------------------------------------------------------------------------- */

struct bundled_call {
    struct transport_reply reply;
    struct bundle *bundle;
    transport_on_reply *on_reply;
    void *arg;
    size_t at, len; /* of the request, in the bundle's message */
    struct slice answer;
};

struct bundle {
    struct bundle *next; /* in its bundler */
    struct transport_peer *peer;
    struct buf message;
    struct frame_builder builder;
    struct transport_reply *reply;
    atomic_uint holders; /* of replies to parts, which point into that of the bundle */
    uint32_t timeout_ms;
    struct bundled_call *calls; /* They stay where they are once it is sent. */
    size_t len, cap;
};

/* What a part of a bundle that is served is answered through. */
struct bundled_exchange {
    struct transport_exchange base;
    struct bundle_gathering *gathering;
    size_t number;
};

static void answer_part(struct transport_exchange *x, struct slice message);

static void bundle_free(struct bundle *b)
{
    mem_free(b->calls);
    mem_free(b);
}

static struct slice bytes_of_part(const struct transport_reply *r)
{
    return ((const struct bundled_call *)r)->answer;
}

static void free_part(struct transport_reply *r)
{
    struct bundle *b = ((struct bundled_call *)r)->bundle;
    if (atomic_fetch_sub(&b->holders, 1) == 1) {
        transport_reply_free(b->reply);
        bundle_free(b);
    }
}

/* The replies and exchanges of parts belong to this transport, which can do nothing else. */
static const struct transport_ops part_ops = {
    .name = "bundle", .answer = answer_part, .reply_bytes = bytes_of_part, .reply_free = free_part
};
static struct transport of_parts = { .ops = &part_ops };

static void fail_all(struct bundle *b, enum shoal_err rc)
{
    for (size_t i = 0; i < b->len; i++) {
        b->calls[i].on_reply(b->calls[i].arg, rc, NULL);
    }
    bundle_free(b);
}

static void on_bundle_reply(void *arg, enum shoal_err rc, struct transport_reply *reply)
{
    struct bundle *b = arg;
    if (rc != SHOAL_OK) {
        fail_all(b, rc);
        return;
    }
    const struct slice whole = transport_reply_bytes(reply);
    const size_t len = b->len;
    struct slice parts[BUNDLE_PARTS_MAX];
    struct frame f;
    const bool has_parts = frame_decode(whole, &f, NULL) == SHOAL_OK &&
                           f.kind == WIRE_SHARD_BUNDLE && take_records(f.raw, parts) == len;
    b->reply = reply;
    atomic_init(&b->holders, (unsigned)len);
    for (size_t i = 0; i < len; i++) {
        struct bundled_call *call = &b->calls[i];
        call->answer = has_parts ? parts[i] : whole;
        call->on_reply(call->arg, SHOAL_OK, &call->reply);
    }
}

/* Returns the peer's bundle that has room for a call, or NULL without memory. */
static struct bundle *open_bundle(struct bundler *of, struct transport_peer *peer)
{
    struct bundle **at = &of->first;
    while (*at != NULL && ((*at)->peer != peer || (*at)->len == BUNDLE_PARTS_MAX)) {
        at = &(*at)->next;
    }
    if (*at != NULL) {
        return *at;
    }
    struct bundle *b = mem_calloc(1, sizeof(*b));
    if (b != NULL) {
        b->peer = peer;
        b->timeout_ms = UINT32_MAX;
        buf_init(&b->message, WIRE_MESSAGE_MAX);
        frame__begin(&b->builder, &b->message, &(struct frame){ .kind = WIRE_SHARD_BUNDLE });
        frame__begin_raw(&b->builder);
    }
    *at = b;
    return b;
}

bool bundler_has(const struct bundler *b, const struct transport_peer *peer)
{
    const struct bundle *bundle = b->first;
    while (bundle != NULL && bundle->peer != peer) {
        bundle = bundle->next;
    }
    return bundle != NULL;
}

enum shoal_err bundler_call(struct bundler *b, struct transport_peer *peer, struct slice message,
                            uint32_t timeout_ms, transport_on_reply *on_reply, void *arg)
{
    assert(timeout_ms > 0 && message.len >= WIRE_FRAME_HEADER_LEN);
    if (message.len > BUNDLE_REQUEST_BYTES_MAX) {
        return transport_call(peer, message, timeout_ms, on_reply, arg);
    }
    struct bundle *bundle = open_bundle(b, peer);
    if (bundle == NULL) {
        return SHOAL_ENOMEM;
    }
    TRY(ARRAY_RESERVE(NULL, bundle->calls, bundle->len, &bundle->cap, 1));
    if (bundle->len == 0) { /* Mostly a second call follows. A failure stays in the buffer. */
        (void)buf_reserve(&bundle->message, 2 * (RECORD_ALIGN + message.len + RECORD_ALIGN));
    }
    const size_t number = bundle->len++;
    bundle->calls[number] = (struct bundled_call){ .reply.transport = &of_parts,
                                                   .bundle = bundle,
                                                   .on_reply = on_reply,
                                                   .arg = arg,
                                                   .at = put_record(&bundle->message, number,
                                                                    message),
                                                   .len = message.len };
    bundle->timeout_ms = timeout_ms < bundle->timeout_ms ? timeout_ms : bundle->timeout_ms;
    return SHOAL_OK;
}

static void set_timeouts(const struct bundle *b)
{
    const uint32_t share_ms = b->timeout_ms / MARGIN_SHARE;
    const uint32_t part_ms = b->timeout_ms - (share_ms < MARGIN_MS_MAX ? share_ms : MARGIN_MS_MAX);
    frame__set_timeout(b->message.data, b->timeout_ms);
    for (size_t i = 0; i < b->len; i++) {
        frame__set_timeout(b->message.data + b->calls[i].at, part_ms);
    }
}

/* Takes the bundle over. */
static void send_bundle(struct bundle *b)
{
    enum shoal_err rc = frame__end(&b->builder);
    struct buf message = b->message; /* The reply may free the bundle before the call returns. */
    const bool is_alone = b->len == 1;
    rc = b->len == 0 ? SHOAL_ENOMEM : rc; /* There was no room for its only call. */
    if (rc == SHOAL_OK && is_alone) {
        const struct bundled_call *only = &b->calls[0];
        rc = transport_call(b->peer, slice_make(message.data + only->at, only->len), b->timeout_ms,
                            only->on_reply, only->arg);
    } else if (rc == SHOAL_OK) {
        set_timeouts(b);
        rc = transport_call(b->peer, buf_slice(&message), b->timeout_ms, on_bundle_reply, b);
    }
    buf_release(&message);
    if (rc != SHOAL_OK) {
        fail_all(b, rc);
    } else if (is_alone) {
        bundle_free(b);
    }
}

void bundler_flush(struct bundler *b)
{
    while (b->first != NULL) {
        struct bundle *bundle = b->first;
        b->first = bundle->next;
        send_bundle(bundle);
    }
}

bool bundle_was_refused(struct slice reply)
{
    struct frame f;
    return frame_decode(reply, &f, NULL) == SHOAL_OK && f.kind == WIRE_SHARD_BUNDLE;
}

/* --- serving ---------------------------------------------------------------------------------- */

struct bundle_gathering {
    struct transport_exchange *whole;
    struct mutex mutex;
    /* These three are guarded by the mutex. */
    struct buf reply;
    struct frame_builder builder;
    size_t unanswered;
    struct bundled_exchange parts[];
};

static void refuse(struct transport_exchange *x, enum shoal_err rc)
{
    struct buf reply;
    buf_init(&reply, WIRE_MESSAGE_MAX);
    (void)frame_encode_error(&reply, WIRE_SHARD_BUNDLE, 0, rc, "send the requests one by one");
    transport_answer(x, buf_slice(&reply));
    buf_release(&reply);
}

static void answer_part(struct transport_exchange *x, struct slice message)
{
    const struct bundled_exchange *part = (const struct bundled_exchange *)x;
    struct bundle_gathering *g = part->gathering;
    mutex_lock(&g->mutex);
    (void)put_record(&g->reply, part->number, message);
    const bool is_last = --g->unanswered == 0;
    mutex_unlock(&g->mutex);
    if (!is_last) {
        return;
    }
    const enum shoal_err rc = frame__end(&g->builder);
    if (rc == SHOAL_OK) {
        transport_answer(g->whole, buf_slice(&g->reply));
    } else {
        refuse(g->whole, rc);
    }
    buf_release(&g->reply);
    mutex_release(&g->mutex);
    mem_free(g);
}

static bool are_reads(const struct slice *parts, size_t len)
{
    bool are = len > 0;
    for (size_t i = 0; i < len && are; i++) {
        struct frame f;
        are = frame_decode(parts[i], &f, NULL) == SHOAL_OK && f.kind >= WIRE_SHARD_SEARCH &&
              f.kind <= WIRE_SHARD_WORDS;
    }
    return are;
}

void bundle_serve(struct transport_exchange *x, const struct frame *f, bundle_on_part *on_part,
                  void *arg)
{
    struct slice parts[BUNDLE_PARTS_MAX];
    const size_t len = take_records(f->raw, parts);
    if (f->is_reply || !are_reads(parts, len)) {
        refuse(x, SHOAL_EPROTO);
        return;
    }
    struct bundle_gathering *g = mem_alloc(sizeof(*g) + len * sizeof(g->parts[0]));
    if (g == NULL) {
        refuse(x, SHOAL_ENOMEM);
        return;
    }
    g->whole = x;
    g->unanswered = len;
    mutex_init(&g->mutex);
    buf_init(&g->reply, WIRE_MESSAGE_MAX);
    frame__begin(&g->builder, &g->reply, &(struct frame){ .kind = f->kind, .is_reply = true });
    frame__begin_raw(&g->builder);
    for (size_t i = 0; i < len; i++) {
        g->parts[i] = (struct bundled_exchange){ .base = *x, .gathering = g, .number = i };
        g->parts[i].base.transport = &of_parts;
        on_part(arg, &g->parts[i].base, parts[i], i + 1 == len);
    }
}
