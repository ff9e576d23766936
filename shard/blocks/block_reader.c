/* A read is cut into pieces, each within one block. Sorted by block, they tell which blocks are
 * wanted. Those go through these steps, until all are delivered: the cache; the source, for those
 * that nobody else is fetching; the cache again, for the others; the source again. */
#include "shard/blocks/block_reader.h"

#include "base/array.h"
#include "base/fetch_budget.h"
#include "base/mem.h"
#include "base/order.h"
#include "shard/blocks/block_cache_private.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* A longer run is asked for in parts, which come side by side. */
#define RUN_BLOCKS_MAX 256u
/* A larger read takes several rounds, which bounds its memory. */
#define ROUND_BLOCKS_MAX 4096u
#define PREFIX_MAX (RANGE_NAME_MAX - BLOCK_NAME_HEX_LEN)
/* Each block is fetched at most so often. */
#define FETCHES_MAX 2

struct block_reader {
    struct block_place place;
    char prefix[PREFIX_MAX];
    struct block_pack pack;
    uint64_t data_len; /* of all objects */
    _Atomic uint64_t fetched;
};

struct block_piece {
    uint32_t object, number;
    uint32_t offset, len; /* in the block */
    char *out;
};

enum block_state { BLOCK_MISSING, BLOCK_AWAITED, BLOCK_DELIVERED };

struct wanted_block {
    const struct block_piece *pieces; /* The first says which block it is. */
    size_t pieces_len;
    enum block_state state;
};

/* One request: the blocks `first` to `last` of an object. Both of these are wanted. */
struct block_run {
    uint32_t object, first, last;
    struct wanted_block *wanted; /* the first of those that it has */
    char name[RANGE_NAME_MAX];
};

struct block_reading {
    struct block_reader *reader;
    enum block_use use;
    struct block_piece *pieces;
    size_t pieces_len, pieces_cap;
    struct wanted_block *wanted;
    size_t wanted_len, wanted_cap;
};

struct block_round {
    struct block_run *runs;
    size_t len, cap;
    struct range_get *gets;
    uint64_t bytes;
};

static void release_reading(struct block_reading *g)
{
    mem_free(g->pieces);
    mem_free(g->wanted);
}
SCOPE_VALUE(struct block_reading, release_reading);

static void release_round(struct block_round *round)
{
    for (size_t i = 0; round->gets != NULL && i < round->len; i++) {
        buf_release(&round->gets[i].bytes);
    }
    mem_free(round->gets);
    mem_free(round->runs);
}
SCOPE_VALUE(struct block_round, release_round);

/* --- the reader ------------------------------------------------------------------------------- */

enum shoal_err block_reader_open(const struct block_place *place, struct slice list,
                                 struct block_reader **out, struct errbuf *why)
{
    const struct slice prefix = slice_from_str(place->prefix);
    if (prefix.len >= PREFIX_MAX) {
        return err_set(why, SHOAL_EINVAL, "the prefix %s is too long", place->prefix);
    }
    SCOPED(block_reader_free) struct block_reader *r = mem_calloc(1, sizeof(*r));
    TRY_ALLOC(r);
    TRY(block_pack_decode(list, &r->pack, why));
    (void)slice_put(r->prefix, sizeof(r->prefix), 0, prefix);
    r->place = *place;
    r->place.prefix = r->prefix;
    r->place.codec = block_codec_of(place->codec);
    for (size_t i = 0; i < r->pack.len; i++) {
        r->data_len += r->pack.objects[i].data_len;
    }
    *out = TAKE(r);
    return SHOAL_OK;
}

void block_reader_free(struct block_reader *r)
{
    if (r != NULL) {
        block_pack_release(&r->pack);
        mem_free(r);
    }
}

const struct block_pack *block_reader_pack(const struct block_reader *r)
{
    return &r->pack;
}

uint64_t block_reader_fetched(const struct block_reader *r)
{
    return atomic_load(&r->fetched);
}

bool block_reader_has(const struct block_reader *r, struct block_stream stream)
{
    if (stream.len == 0 || stream.object >= r->pack.len) {
        return stream.len == 0;
    }
    const struct block_object *o = &r->pack.objects[stream.object];
    return stream.offset < o->data_len &&
           stream.len <= r->data_len - o->data_before - stream.offset;
}

/* --- which blocks are wanted ------------------------------------------------------------------ */

/* Returns the bytes of data in a block. */
static size_t data_in(const struct block_object *o, uint32_t number)
{
    return min_u64(BLOCK_DATA_BYTES, o->data_len - ((uint64_t)number * BLOCK_DATA_BYTES));
}

static enum shoal_err add_pieces(struct block_reading *g, const struct pack_range *range,
                                 struct errbuf *why)
{
    const struct block_pack *pack = &g->reader->pack;
    const struct block_stream stream = range->stream;
    if (!block_reader_has(g->reader, stream) || range->offset > stream.len ||
        range->len > stream.len - range->offset) {
        return err_set(why, SHOAL_ECORRUPT, "a range lies outside of the stored bytes");
    }
    if (range->len == 0) {
        return SHOAL_OK;
    }
    const uint64_t begin = pack->objects[stream.object].data_before + stream.offset + range->offset;
    size_t object = stream.object;
    for (size_t done = 0; done < range->len;) {
        const uint64_t at = begin + done;
        LOWER_BOUND(object, pack->len,
                    pack->objects[object].data_before + pack->objects[object].data_len <= at);
        const struct block_object *o = &pack->objects[object];
        struct block_piece piece = {
            .object = (uint32_t)object,
            .number = (uint32_t)((at - o->data_before) / BLOCK_DATA_BYTES),
            .offset = (uint32_t)((at - o->data_before) % BLOCK_DATA_BYTES),
            .out = range->out == NULL ? NULL : (char *)range->out + done,
        };
        piece.len = (uint32_t)min_u64(range->len - done, data_in(o, piece.number) - piece.offset);
        TRY(ARRAY_PUSH(NULL, g->pieces, g->pieces_len, &g->pieces_cap, piece));
        done += piece.len;
    }
    return SHOAL_OK;
}

static int order_pieces(const void *left, const void *right)
{
    const struct block_piece *a = left;
    const struct block_piece *b = right;
    return a->object != b->object ? order_u32(&a->object, &b->object)
                                  : order_u32(&a->number, &b->number);
}

static enum shoal_err list_wanted(struct block_reading *g)
{
    qsort(g->pieces, g->pieces_len, sizeof(*g->pieces), order_pieces);
    for (size_t i = 0; i < g->pieces_len; i++) {
        if (i == 0 || order_pieces(&g->pieces[i - 1], &g->pieces[i]) != 0) {
            TRY(ARRAY_PUSH(NULL, g->wanted, g->wanted_len, &g->wanted_cap,
                           (struct wanted_block){ .pieces = &g->pieces[i] }));
        }
        g->wanted[g->wanted_len - 1].pieces_len++;
    }
    return SHOAL_OK;
}

static struct block_key key_of(const struct block_reader *r, const struct wanted_block *w)
{
    return block__key(r->place.owner, &r->pack.objects[w->pieces->object].name, w->pieces->number);
}

/* Verifies the block, which that may change, and copies its pieces out. */
static enum shoal_err deliver(const struct block_reader *r, struct wanted_block *w, char *block)
{
    const struct block_object *o = &r->pack.objects[w->pieces->object];
    const uint32_t number = w->pieces->number;
    TRY(r->place.codec->open(r->place.codec, &o->name, number, block, data_in(o, number)));
    for (const struct block_piece *p = w->pieces; p < w->pieces + w->pieces_len; p++) {
        if (p->out != NULL) {
            memcpy(p->out, block + p->offset, p->len);
        }
    }
    w->state = BLOCK_DELIVERED;
    return SHOAL_OK;
}

/* --- from the cache --------------------------------------------------------------------------- */

static void take_cached(const struct block_reading *g, struct wanted_block *w)
{
    const struct block_place *place = &g->reader->place;
    const struct block_key key = key_of(g->reader, w);
    char block[BLOCK_BYTES];
    bool is_read = false;
    for (size_t i = 0; i < w->pieces_len; i++) {
        is_read |= w->pieces[i].out != NULL;
    }
    w->state = BLOCK_MISSING;
    if (!block_cache__get(place->cache, key, place->tenant, g->use != BLOCK_LOOKUP,
                          is_read ? block : NULL)) {
        return;
    }
    if (!is_read) {
        w->state = BLOCK_DELIVERED;
    } else if (deliver(g->reader, w, block) != SHOAL_OK) {
        block_cache__reject(place->cache, key);
    }
}

/* Keeps in the list only the blocks that are not delivered. */
static void drop_delivered(struct block_reading *g)
{
    size_t kept = 0;
    for (size_t i = 0; i < g->wanted_len; i++) {
        if (g->wanted[i].state != BLOCK_DELIVERED) {
            g->wanted[kept++] = g->wanted[i];
        }
    }
    g->wanted_len = kept;
}

/* --- from the source -------------------------------------------------------------------------- */

static bool extends(const struct block_run *run, const struct block_piece *p)
{
    return p->object == run->object && p->number - run->last <= BLOCK_GAP_MAX / BLOCK_BYTES &&
           p->number - run->first < RUN_BLOCKS_MAX;
}

/* Makes runs of the missing blocks from *next on, and advances that. */
static enum shoal_err plan_runs(const struct block_reading *g, size_t *next,
                                struct block_round *round)
{
    for (size_t blocks = 0; *next < g->wanted_len && blocks < ROUND_BLOCKS_MAX; (*next)++) {
        struct wanted_block *w = &g->wanted[*next];
        const struct block_piece *p = w->pieces;
        if (w->state != BLOCK_MISSING) {
            continue;
        }
        if (round->len == 0 || !extends(&round->runs[round->len - 1], p)) {
            const struct block_run run = {
                .object = p->object, .first = p->number, .last = p->number, .wanted = w
            };
            TRY(ARRAY_PUSH(NULL, round->runs, round->len, &round->cap, run));
            blocks++;
        }
        struct block_run *run = &round->runs[round->len - 1];
        blocks += p->number - run->last;
        run->last = p->number;
    }
    return SHOAL_OK;
}

static enum shoal_err plan_gets(const struct block_reader *r, struct block_round *round)
{
    round->gets = mem_calloc(round->len, sizeof(*round->gets));
    TRY_ALLOC(round->gets);
    for (size_t i = 0; i < round->len; i++) {
        struct block_run *run = &round->runs[i];
        const struct block_object *o = &r->pack.objects[run->object];
        const size_t len = ((size_t)(run->last - run->first) * BLOCK_BYTES) +
                           data_in(o, run->last) + BLOCK_TAG_BYTES;
        block_name_hex(&o->name,
                       run->name + slice_put(run->name, PREFIX_MAX, 0, slice_from_str(r->prefix)));
        round->gets[i] = (struct range_get){ .name = run->name,
                                             .offset = (uint64_t)run->first * BLOCK_BYTES,
                                             .len = len,
                                             .bytes = buf_make(len) };
        round->bytes += len;
    }
    return SHOAL_OK;
}

/* Delivers the run's good blocks. SHOAL_ECORRUPT: a wanted one is bad, and stays missing. */
static enum shoal_err take_run(const struct block_reading *g, const struct block_run *run,
                               struct slice bytes, struct errbuf *why)
{
    const struct block_place *place = &g->reader->place;
    const struct block_object *o = &g->reader->pack.objects[run->object];
    struct wanted_block *w = run->wanted;
    enum shoal_err damage = SHOAL_OK;
    for (uint32_t number = run->first; number <= run->last; number++) {
        const size_t at = (size_t)(number - run->first) * BLOCK_BYTES;
        const size_t len = data_in(o, number) + BLOCK_TAG_BYTES;
        const bool has_come = at + len <= bytes.len;
        const bool is_wanted = w->pieces->number == number;
        enum shoal_err found = has_come ? SHOAL_OK : SHOAL_ECORRUPT;
        if (is_wanted && has_come) {
            char block[BLOCK_BYTES];
            memcpy(block, bytes.data + at, len);
            found = deliver(g->reader, w, block);
        }
        w += is_wanted;
        if (found == SHOAL_OK && g->use != BLOCK_COPY) {
            /* A block of a gap is verified when it is read. */
            block_cache__put(place->cache, block__key(place->owner, &o->name, number),
                             place->tenant, !is_wanted || g->use == BLOCK_SCAN,
                             slice_make(bytes.data + at, len));
        } else if (found != SHOAL_OK && is_wanted && damage == SHOAL_OK) {
            damage = err_set(why, found, "the object %s is damaged: block %" PRIu32 " %s",
                             run->name, number, has_come ? "fails its check" : "is cut off");
        }
    }
    return damage;
}

/* Reads from the place's source, and counts that. A missing object is damage. */
static enum shoal_err ask_source(const struct block_place *place, struct range_get *gets,
                                 size_t len, struct errbuf *why)
{
    const enum shoal_err rc = range_source_read(place->source, gets, len, why);
    uint64_t bytes = 0;
    for (size_t i = 0; i < len; i++) {
        bytes += gets[i].bytes.len;
    }
    block_cache__count_round(place->cache, len, bytes);
    return rc == SHOAL_ENOTFOUND ? err_prefix(why, SHOAL_ECORRUPT, "an object is lost") : rc;
}

static enum shoal_err fetch_round(const struct block_reading *g, struct block_round *round,
                                  struct errbuf *why)
{
    struct block_reader *r = g->reader;
    TRY(fetch_budget_spend(round->bytes, why));
    for (size_t i = 0; i < round->len; i++) {
        buf_reset(&round->gets[i].bytes);
    }
    TRY(ask_source(&r->place, round->gets, round->len, why));
    atomic_fetch_add(&r->fetched, round->bytes);
    enum shoal_err damage = SHOAL_OK;
    for (size_t i = 0; i < round->len; i++) {
        const enum shoal_err found = take_run(g, &round->runs[i], buf_slice(&round->gets[i].bytes),
                                              why);
        damage = found != SHOAL_OK ? found : damage;
    }
    return damage;
}

static enum shoal_err fetch_missing_once(const struct block_reading *g, struct errbuf *why)
{
    for (size_t next = 0; next < g->wanted_len;) {
        SCOPED(release_round) struct block_round round = {};
        TRY(plan_runs(g, &next, &round));
        if (round.len > 0) {
            TRY(plan_gets(g->reader, &round));
            TRY(fetch_round(g, &round, why));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err fetch_missing(struct block_reading *g, struct errbuf *why)
{
    for (unsigned fetches = 1;; fetches++) {
        err_clear(why);
        const enum shoal_err rc = fetch_missing_once(g, why);
        drop_delivered(g);
        if (rc != SHOAL_ECORRUPT) {
            return rc;
        }
        block_cache__count_damage(g->reader->place.cache);
        if (fetches == FETCHES_MAX) {
            return rc;
        }
    }
}

/* Fetches the blocks that no other thread is fetching, and leaves the others awaited. */
static enum shoal_err fetch_unclaimed(struct block_reading *g, struct errbuf *why)
{
    struct block_cache *cache = g->reader->place.cache;
    SCOPED(mem_free) struct block_key *keys = mem_array(g->wanted_len, sizeof(*keys));
    TRY_ALLOC(keys);
    for (size_t i = 0; i < g->wanted_len; i++) {
        keys[i] = key_of(g->reader, &g->wanted[i]);
    }
    struct block_flight flight;
    block_cache__begin_flight(cache, &flight, keys, g->wanted_len);
    for (size_t i = 0; i < g->wanted_len; i++) {
        if (!block_flight__has(&flight, key_of(g->reader, &g->wanted[i]))) {
            g->wanted[i].state = BLOCK_AWAITED;
        }
    }
    const enum shoal_err rc = fetch_missing(g, why);
    block_cache__end_flight(cache, &flight);
    return rc;
}

enum shoal_err block_read(struct block_reader *r, const struct pack_range *ranges, size_t len,
                          enum block_use use, struct errbuf *why)
{
    SCOPED(release_reading) struct block_reading g = { .reader = r, .use = use };
    for (size_t i = 0; i < len; i++) {
        TRY(add_pieces(&g, &ranges[i], why));
    }
    if (g.pieces_len == 0) {
        return SHOAL_OK;
    }
    TRY(list_wanted(&g));
    for (size_t i = 0; i < g.wanted_len; i++) {
        take_cached(&g, &g.wanted[i]);
    }
    drop_delivered(&g);
    if (g.wanted_len > 0 && use != BLOCK_COPY) {
        TRY(fetch_unclaimed(&g, why));
        for (size_t i = 0; i < g.wanted_len; i++) {
            TRY(block_cache__await(r->place.cache, key_of(r, &g.wanted[i]), why));
            take_cached(&g, &g.wanted[i]);
        }
    }
    return fetch_missing(&g, why);
}

/* --- heads ------------------------------------------------------------------------------------ */

static enum shoal_err fetch_head(const struct block_place *place, const char *path,
                                 const struct block_name *expected, struct buf *out,
                                 struct errbuf *why)
{
    const size_t begin = out->len;
    const size_t data_max = min_u64(out->max - begin, SIZE_MAX / 2);
    SCOPED(buf_release) struct buf stored = {};
    struct range_get get = { .name = path,
                             .bytes = buf_make(BLOCK_NAME_BYTES + block_stored_len(data_max)) };
    struct block_name name;
    const enum shoal_err asked = ask_source(place, &get, 1, why);
    stored = get.bytes;
    TRY(asked);
    TRY(fetch_budget_spend(stored.len, why));
    TRY_PREFIX(block_head_decode(place->codec, buf_slice(&stored), out, &name, why), why,
               "the object %s", path);
    if (expected != NULL && memcmp(name.bytes, expected->bytes, BLOCK_NAME_BYTES) != 0) {
        out->len = begin;
        return err_set(why, SHOAL_ECORRUPT, "the object %s is another head", path);
    }
    return SHOAL_OK;
}

enum shoal_err block_read_head(const struct block_place *place, const char *name,
                               const struct block_name *expected, struct buf *out,
                               struct errbuf *why)
{
    char path[RANGE_NAME_MAX + 1]; /* The source refuses one that is cut. */
    (void)snprintf(path, sizeof(path), "%s%s", place->prefix == NULL ? "" : place->prefix, name);
    for (unsigned fetches = 1;; fetches++) {
        err_clear(why);
        const enum shoal_err rc = fetch_head(place, path, expected, out, why);
        if (rc != SHOAL_ECORRUPT) {
            return rc;
        }
        block_cache__count_damage(place->cache);
        if (fetches == FETCHES_MAX) {
            return rc;
        }
    }
}
