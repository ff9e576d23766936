#include "server/node/piece_reader.h"

#include "base/arena.h"
#include "wire/message.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

/* For one piece. */
#define WAIT_MS 30000u
/* Of messages without their pieces. */
#define ARENA_MAX (64u << 10)
/* Before a node is asked again; and of a longer pause, which may be cancelled. */
#define PAUSE_NS UINT64_C(100000000)

_Static_assert(PIECE_READER_BYTES <= WIRE_PIECE_MAX, "a piece fits a message");

void piece_reader_init(struct piece_reader *r, const struct piece_reader_config *config)
{
    *r = (struct piece_reader){ .config = *config };
}

static struct piece_asked *asked_at(struct piece_reader *r, size_t i)
{
    return &r->asked[(r->first + i) % PIECE_READER_AHEAD];
}

static void drop_first(struct piece_reader *r)
{
    struct piece_asked *a = asked_at(r, 0);
    assert(r->len > 0);
    if (a->is_under_way) {
        (void)transport_call_end(&a->call, &a->reply, NULL);
    }
    transport_reply_free(a->reply);
    *a = (struct piece_asked){ .reply = NULL };
    r->first = (r->first + 1) % PIECE_READER_AHEAD;
    r->len--;
}

static void drop_all(struct piece_reader *r)
{
    while (r->len > 0) {
        drop_first(r);
    }
}

void piece_reader_release(struct piece_reader *r)
{
    transport_peer_close(r->config.peer); /* ends what is under way */
    drop_all(r);
    transport_peer_free(r->config.peer);
}

static enum shoal_err ask(struct piece_reader *r, struct piece_asked *a, struct errbuf *why)
{
    const struct wire_meta meta = { .timeout_ms = WAIT_MS };
    const struct wire_piece piece = { .of = r->config.picture,
                                      .member = (uint32_t)a->member,
                                      .offset = a->offset,
                                      .len = (uint32_t)a->len };
    SCOPED(buf_release) struct buf message = buf_make(WIRE_MESSAGE_MAX);
    TRY(wire_encode_piece(&message, WIRE_SHARD_PIECE_GET, &meta, &piece));
    return transport_call_begin(r->config.peer, buf_slice(&message), WAIT_MS, &a->call, why);
}

void piece_reader_restrict(struct piece_reader *r, const struct piece_span *spans, size_t len)
{
    drop_all(r);
    r->spans = spans;
    r->spans_len = len;
}

/* Moves on to the next wanted byte of the member, and returns how many follow without a gap. */
static uint64_t next_run(struct piece_reader *r)
{
    for (size_t i = 0; r->spans != NULL && i < r->spans_len; i++) {
        if (r->spans[i].end > r->offset) {
            r->offset = r->spans[i].begin > r->offset ? r->spans[i].begin : r->offset;
            return r->spans[i].end - r->offset;
        }
    }
    return r->spans != NULL ? 0 : r->config.members[r->member].bytes - r->offset;
}

/* Asks for the pieces that come next, as many as there is room for. */
static enum shoal_err ask_ahead(struct piece_reader *r, struct errbuf *why)
{
    while (r->len < PIECE_READER_AHEAD && r->member < r->config.members_len) {
        const uint64_t left = next_run(r);
        if (left == 0) {
            r->member = r->spans != NULL ? r->config.members_len : r->member + 1;
            r->offset = 0;
            continue;
        }
        struct piece_asked *a = asked_at(r, r->len);
        a->member = r->member;
        a->offset = r->offset;
        a->len = left < PIECE_READER_BYTES ? (size_t)left : PIECE_READER_BYTES;
        TRY(ask(r, a, why));
        a->is_under_way = true;
        r->offset += a->len;
        r->len++;
    }
    return SHOAL_OK;
}

static enum shoal_err wait_for(struct piece_asked *a, struct errbuf *why)
{
    if (!a->is_under_way) {
        return SHOAL_OK;
    }
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_MAX);
    a->is_under_way = false;
    TRY(transport_call_end(&a->call, &a->reply, why));
    TRY(wire_read_piece_reply(transport_reply_bytes(a->reply), &arena, &a->bytes, why));
    if (a->bytes.len != a->len) {
        return err_set(why, SHOAL_EPROTO, "a node sent %zu bytes for %zu", a->bytes.len, a->len);
    }
    return SHOAL_OK;
}

static bool has_byte(const struct piece_asked *a, size_t member, uint64_t offset)
{
    return a->member == member && offset >= a->offset && offset - a->offset < a->len;
}

/* Makes the piece with this byte the first one, and waits for it. */
static enum shoal_err ask_once(struct piece_reader *r, size_t member, uint64_t offset,
                               struct errbuf *why)
{
    while (r->len > 0 && !has_byte(asked_at(r, 0), member, offset)) {
        drop_first(r);
    }
    if (r->len == 0) {
        r->member = member;
        r->offset = offset;
    }
    enum shoal_err rc = ask_ahead(r, why);
    if (rc == SHOAL_OK) {
        rc = wait_for(asked_at(r, 0), why);
    }
    if (rc != SHOAL_OK) {
        drop_all(r); /* they may have failed too; who reads on asks anew */
    }
    return rc;
}

/* False: it is cancelled. */
static bool pause_until(const struct piece_reader *r, uint64_t until_ns)
{
    uint64_t now_ns = clock_mono_ns(r->config.clock);
    while (now_ns < until_ns && !atomic_load(r->config.cancel)) {
        clock_pause_until(r->config.clock,
                          until_ns - now_ns < PAUSE_NS ? until_ns : now_ns + PAUSE_NS);
        now_ns = clock_mono_ns(r->config.clock);
    }
    return !atomic_load(r->config.cancel);
}

static enum shoal_err ask_patiently(struct piece_reader *r, size_t member, uint64_t offset,
                                    struct errbuf *why)
{
    uint64_t until_ns = 0;
    for (;;) {
        const enum shoal_err rc = ask_once(r, member, offset, why);
        if (rc == SHOAL_OK) {
            return rc;
        }
        const uint64_t now_ns = clock_mono_ns(r->config.clock);
        until_ns = until_ns != 0 ? until_ns : now_ns + PIECE_READER_PATIENCE_MS * UINT64_C(1000000);
        const bool may_pass = rc == SHOAL_EUNAVAILABLE || rc == SHOAL_ETIMEOUT || rc == SHOAL_EBUSY;
        if (!may_pass || now_ns >= until_ns) {
            return err_prefix(why, rc, "the node at %s", r->config.peer->url);
        }
        err_clear(why);
        if (!pause_until(r, now_ns + PAUSE_NS)) {
            return SHOAL_ECANCELED;
        }
    }
}

/* Time in which nothing was read is made up for only as far as one pause goes. */
static bool keep_rate(struct piece_reader *r, size_t len)
{
    if (r->config.bytes_per_s != 0) {
        const uint64_t now_ns = clock_mono_ns(r->config.clock);
        r->due_ns = r->due_ns + PAUSE_NS < now_ns ? now_ns - PAUSE_NS : r->due_ns;
        r->due_ns += (uint64_t)((double)len * (double)NS_PER_S / (double)r->config.bytes_per_s);
    }
    return pause_until(r, r->due_ns);
}

enum shoal_err piece_reader_read(struct piece_reader *r, size_t member, uint64_t offset, void *buf,
                                 size_t len, struct errbuf *why)
{
    char *to = buf;
    assert(member < r->config.members_len && offset <= r->config.members[member].bytes &&
           len <= r->config.members[member].bytes - offset);
    while (len > 0) {
        TRY(ask_patiently(r, member, offset, why));
        const struct piece_asked *a = asked_at(r, 0);
        const size_t begin = (size_t)(offset - a->offset);
        const size_t n = len < a->len - begin ? len : a->len - begin;
        memcpy(to, a->bytes.data + begin, n);
        to += n;
        offset += n;
        len -= n;
        if (!keep_rate(r, n)) {
            return SHOAL_ECANCELED;
        }
    }
    return SHOAL_OK;
}
