/* The cache's file is a row of slots of one block each. A slot is in one list: its tenant's, that
 * of the scans, or one of two lists of free slots. A stale slot may still have bytes on the disk,
 * and an empty one is a hole.
 *
 * `writing` is held while the file changes, and before `mutex`, which guards the rest and is never
 * held during I/O. A read holds neither, and looks afterwards whether its slot was reused. */
#include "shard/blocks/block_cache_private.h"

#include "base/array.h"
#include "base/disk.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/thread.h"
#include "base/work.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define NO_SLOT UINT32_MAX
#define SLOTS_MAX (1u << 31)
#define BUCKETS_MIN 1024u
/* Finding who gives up blocks looks at all tenants, so the choice holds for so many blocks. */
#define EVICTIONS_PER_CHOICE 16u
/* After a failed write, the file does not grow for this time. */
#define DISK_PAUSE_NS (10 * NS_PER_S)
#define POLL_NS (10 * NS_PER_MS)

struct slot_list {
    uint32_t oldest, newest;
    size_t len;
};
#define EMPTY_LIST ((struct slot_list){ NO_SLOT, NO_SLOT, 0 })

struct cache_tenant {
    uint64_t id;
    struct slot_list blocks;
    size_t room_slots;
    uint64_t pressed_until_ns; /* It has lately lost a block that was not stale. */
};

struct cache_slot {
    struct block_key key;
    struct slot_list *list; /* NULL while it is written or wiped */
    uint64_t read_ns;
    uint32_t older, newer;
    uint32_t next_in_bucket;
    uint32_t generation; /* grows when it loses its block */
};

struct block_cache {
    char *dir;
    const struct clock *clock;
    size_t slots_max;

    struct mutex writing;
    int fd; /* -1 until the first block */
    uint64_t paused_until_ns;

    struct mutex mutex;
    struct cache_slot *slots;
    size_t slots_len, slots_cap;
    uint32_t *buckets;
    size_t buckets_len; /* a power of two */
    size_t blocks_len, room_slots;
    struct slot_list scans, stale, empty;
    struct cache_tenant **tenants; /* by id */
    size_t tenants_len, tenants_cap;
    struct cache_tenant *giver; /* gives up the next `giver_left` blocks */
    unsigned giver_left;
    struct block_flight *flights;
    struct cond landed;
    struct block_cache_stats stats;
};

/* --- lists and buckets ------------------------------------------------------------------------ */

static void list_add(struct block_cache *c, struct slot_list *list, uint32_t at)
{
    struct cache_slot *s = &c->slots[at];
    s->list = list;
    s->older = list->newest;
    s->newer = NO_SLOT;
    *(list->len++ == 0 ? &list->oldest : &c->slots[list->newest].newer) = at;
    list->newest = at;
}

static void list_remove(struct block_cache *c, uint32_t at)
{
    struct cache_slot *s = &c->slots[at];
    *(s->older == NO_SLOT ? &s->list->oldest : &c->slots[s->older].newer) = s->newer;
    *(s->newer == NO_SLOT ? &s->list->newest : &c->slots[s->newer].older) = s->older;
    s->list->len--;
    s->list = NULL;
}

static bool has_block(const struct block_cache *c, const struct cache_slot *s)
{
    return s->list != NULL && s->list != &c->stale && s->list != &c->empty;
}

static int order_keys(const void *left, const void *right)
{
    const struct block_key *a = left;
    const struct block_key *b = right;
    if (a->owner != b->owner) {
        return order_u64(&a->owner, &b->owner);
    }
    return a->object != b->object ? order_u64(&a->object, &b->object)
                                  : order_u32(&a->number, &b->number);
}

static uint32_t *bucket_of(const struct block_cache *c, struct block_key key)
{
    const uint64_t words[] = { key.owner, key.object, key.number };
    return &c->buckets[hash64(words, sizeof(words)) & (c->buckets_len - 1)];
}

static uint32_t find(const struct block_cache *c, struct block_key key)
{
    uint32_t at = c->buckets_len == 0 ? NO_SLOT : *bucket_of(c, key);
    while (at != NO_SLOT && order_keys(&c->slots[at].key, &key) != 0) {
        at = c->slots[at].next_in_bucket;
    }
    return at;
}

static void bucket_add(struct block_cache *c, uint32_t at)
{
    uint32_t *bucket = bucket_of(c, c->slots[at].key);
    c->slots[at].next_in_bucket = *bucket;
    *bucket = at;
}

static void forget(struct block_cache *c, uint32_t at)
{
    uint32_t *link = bucket_of(c, c->slots[at].key);
    while (*link != at) {
        link = &c->slots[*link].next_in_bucket;
    }
    *link = c->slots[at].next_in_bucket;
    c->slots[at].generation++;
    c->blocks_len--;
    list_remove(c, at);
    list_add(c, &c->stale, at);
}

static enum shoal_err add_empty_slot(struct block_cache *c)
{
    if (c->slots_len == c->buckets_len) {
        const size_t len = max_u64(BUCKETS_MIN, 2 * c->buckets_len);
        uint32_t *buckets = mem_array(len, sizeof(*buckets));
        TRY_ALLOC(buckets);
        memset(buckets, 0xff, len * sizeof(*buckets));
        mem_free(c->buckets);
        c->buckets = buckets;
        c->buckets_len = len;
        for (uint32_t at = 0; at < c->slots_len; at++) {
            if (has_block(c, &c->slots[at])) {
                bucket_add(c, at);
            }
        }
    }
    TRY(ARRAY_PUSH(NULL, c->slots, c->slots_len, &c->slots_cap, (struct cache_slot){}));
    list_add(c, &c->empty, (uint32_t)c->slots_len - 1);
    return SHOAL_OK;
}

/* --- tenants ---------------------------------------------------------------------------------- */

static size_t held_by(const struct cache_tenant *t)
{
    return t->blocks.len + t->room_slots;
}

/* Frees the tenants that hold nothing. */
static void prune_tenants(struct block_cache *c)
{
    size_t kept = 0;
    for (size_t i = 0; i < c->tenants_len; i++) {
        if (held_by(c->tenants[i]) > 0) {
            c->tenants[kept++] = c->tenants[i];
        } else {
            mem_free(c->tenants[i]);
        }
    }
    c->tenants_len = kept;
    c->giver_left = 0;
}

/* Finds or adds it. Returns NULL without memory. It may free others that hold nothing. */
static struct cache_tenant *tenant_of(struct block_cache *c, uint64_t id)
{
    size_t at = 0;
    LOWER_BOUND(at, c->tenants_len, c->tenants[at]->id < id);
    if (at < c->tenants_len && c->tenants[at]->id == id) {
        return c->tenants[at];
    }
    prune_tenants(c);
    at = 0;
    LOWER_BOUND(at, c->tenants_len, c->tenants[at]->id < id);
    SCOPED(mem_free) struct cache_tenant *t = mem_alloc(sizeof(*t));
    if (t == NULL ||
        ARRAY_INSERT(NULL, c->tenants, c->tenants_len, &c->tenants_cap, at, t) != SHOAL_OK) {
        return NULL;
    }
    *t = (struct cache_tenant){ .id = id, .blocks = EMPTY_LIST };
    return TAKE(t);
}

static uint64_t oldest_read_ns(const struct block_cache *c, const struct cache_tenant *t)
{
    return c->slots[t->blocks.oldest].read_ns;
}

static bool has_stale_block(const struct block_cache *c, const struct cache_tenant *t,
                            uint64_t now_ns)
{
    return oldest_read_ns(c, t) + BLOCK_STALE_NS <= now_ns;
}

/* Returns NULL if no tenant has a block. */
static struct cache_tenant *choose_giver(const struct block_cache *c, uint64_t now_ns)
{
    struct cache_tenant *largest = NULL;
    struct cache_tenant *idlest = NULL;
    for (size_t i = 0; i < c->tenants_len; i++) {
        struct cache_tenant *t = c->tenants[i];
        if (t->blocks.len == 0) {
            continue;
        }
        if (largest == NULL || held_by(t) > held_by(largest)) {
            largest = t;
        }
        if (idlest == NULL || oldest_read_ns(c, t) < oldest_read_ns(c, idlest)) {
            idlest = t;
        }
    }
    return idlest != NULL && has_stale_block(c, idlest, now_ns) ? idlest : largest;
}

/* Makes a slot stale. Returns false if no block may go. */
static bool evict(struct block_cache *c, bool is_for_scan, uint64_t now_ns)
{
    uint32_t at = c->scans.oldest;
    if (at == NO_SLOT) {
        if (is_for_scan) {
            return false;
        }
        if (c->giver_left == 0 || c->giver->blocks.len == 0) {
            c->giver = choose_giver(c, now_ns);
            c->giver_left = c->giver == NULL ? 0 : EVICTIONS_PER_CHOICE;
        }
        if (c->giver == NULL) {
            return false;
        }
        c->giver_left--;
        if (!has_stale_block(c, c->giver, now_ns)) {
            c->giver->pressed_until_ns = now_ns + BLOCK_STALE_NS;
        }
        at = c->giver->blocks.oldest;
    }
    forget(c, at);
    c->stats.evictions++;
    return true;
}

/* --- the file --------------------------------------------------------------------------------- */

/* Returns 0 or an errno value. */
static int open_file(struct block_cache *c)
{
    char path[DISK_PATH_MAX];
    if (disk_join(path, sizeof(path), c->dir, "blocks-XXXXXX") != SHOAL_OK) {
        return ENAMETOOLONG;
    }
    (void)disk_real()->make_dir(disk_real()->arg, c->dir, NULL); /* The next call tells. */
    const int fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0) {
        return errno;
    }
    if (unlink(path) != 0) {
        const int errnum = errno;
        (void)close(fd);
        return errnum;
    }
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
    c->fd = fd;
    return 0;
}

/* Fills the whole slot, so that nothing of an earlier block is left. */
static int write_slot(struct block_cache *c, uint32_t at, struct slice block)
{
    char padded[BLOCK_BYTES];
    if (block.len < BLOCK_BYTES) {
        memset(padded, 0, sizeof(padded));
        memcpy(padded, block.data, block.len);
        block = slice_make(padded, sizeof(padded));
    }
    const int errnum = c->fd < 0 ? open_file(c) : 0;
    return errnum != 0 ? errnum : disk_write_all(c->fd, block, (uint64_t)at * BLOCK_BYTES);
}

static int wipe_slots(struct block_cache *c, uint32_t first, uint32_t len)
{
    if (c->fd < 0 || fallocate(c->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                               (off_t)first * BLOCK_BYTES, (off_t)len * BLOCK_BYTES) == 0) {
        return 0;
    }
    int errnum = 0;
    for (uint32_t at = first; at < first + len && errnum == 0; at++) {
        errnum = write_slot(c, at, SLICE_LIT("")); /* This file system makes no holes. */
    }
    return errnum;
}

/* Takes the oldest stale slot, and those that follow it in both the list and the file. */
static uint32_t take_stale_run(struct block_cache *c, uint32_t *first)
{
    SCOPED_LOCK(&c->mutex);
    uint32_t len = 0;
    *first = c->stale.oldest;
    while (c->stale.len > 0 && c->stale.oldest == *first + len) {
        list_remove(c, *first + len++);
    }
    return len;
}

/* Empties all stale slots. */
static int wipe_stale(struct block_cache *c)
{
    uint32_t first = 0;
    int errnum = 0;
    for (uint32_t len = 0; errnum == 0 && (len = take_stale_run(c, &first)) > 0;) {
        errnum = wipe_slots(c, first, len);
        SCOPED_LOCK(&c->mutex);
        c->stats.disk_failures += errnum != 0;
        for (uint32_t at = first; at < first + len; at++) {
            list_add(c, errnum == 0 ? &c->empty : &c->stale, at);
        }
    }
    return errnum;
}

/* --- blocks ----------------------------------------------------------------------------------- */

/* Puts a slot that is in no list at the end of its list. */
static void enlist(struct block_cache *c, uint32_t at, uint64_t tenant, bool is_scan)
{
    struct cache_tenant *t = is_scan ? NULL : tenant_of(c, tenant);
    c->slots[at].read_ns = clock_mono_ns(c->clock);
    list_add(c, t != NULL ? &t->blocks : &c->scans, at);
}

static uint32_t look_up(struct block_cache *c, struct block_key key, uint64_t tenant, bool is_scan,
                        uint32_t *generation)
{
    SCOPED_LOCK(&c->mutex);
    const uint32_t at = find(c, key);
    if (at == NO_SLOT) {
        c->stats.misses++;
        return at;
    }
    c->stats.hits++;
    *generation = c->slots[at].generation;
    if (!is_scan) {
        list_remove(c, at);
        enlist(c, at, tenant, false);
    }
    return at;
}

bool block_cache__get(struct block_cache *c, struct block_key key, uint64_t tenant, bool is_scan,
                      char out[BLOCK_BYTES])
{
    uint32_t generation = 0;
    const uint32_t at = c == NULL ? NO_SLOT : look_up(c, key, tenant, is_scan, &generation);
    if (at == NO_SLOT || out == NULL) {
        return at != NO_SLOT;
    }
    uint64_t offset = (uint64_t)at * BLOCK_BYTES;
    const int errnum = disk_read_all(c->fd, out, BLOCK_BYTES, &offset);
    SCOPED_LOCK(&c->mutex);
    if (c->slots[at].generation != generation) {
        return false;
    }
    if (errnum != 0) {
        c->stats.disk_failures++;
        forget(c, at);
    }
    return errnum == 0;
}

void block_cache__reject(struct block_cache *c, struct block_key key)
{
    SCOPED_LOCK(&c->mutex);
    const uint32_t at = find(c, key);
    if (at != NO_SLOT) {
        forget(c, at);
    }
}

/* Returns a slot that is in no list, or NO_SLOT if the block is not to be written. */
static uint32_t take_slot(struct block_cache *c, struct block_key key, bool is_scan)
{
    const uint64_t now_ns = clock_mono_ns(c->clock);
    SCOPED_LOCK(&c->mutex);
    if (find(c, key) != NO_SLOT) {
        return NO_SLOT;
    }
    const bool may_grow = now_ns >= c->paused_until_ns &&
                          c->blocks_len + c->room_slots < c->slots_max;
    if (!may_grow && !evict(c, is_scan, now_ns)) {
        return NO_SLOT;
    }
    if (c->stale.len + c->empty.len == 0 && add_empty_slot(c) != SHOAL_OK) {
        return NO_SLOT;
    }
    const uint32_t at = c->stale.len > 0 ? c->stale.newest : c->empty.oldest;
    list_remove(c, at);
    return at;
}

void block_cache__put(struct block_cache *c, struct block_key key, uint64_t tenant, bool is_scan,
                      struct slice block)
{
    if (c == NULL) {
        return;
    }
    SCOPED_LOCK(&c->writing);
    const uint32_t at = take_slot(c, key, is_scan);
    if (at == NO_SLOT) {
        return;
    }
    const int errnum = write_slot(c, at, block);
    const uint64_t now_ns = clock_mono_ns(c->clock);
    mutex_lock(&c->mutex);
    const bool is_news = errnum != 0 && !c->stats.is_disk_failing;
    if (errnum == 0) {
        c->slots[at].key = key;
        c->blocks_len++;
        bucket_add(c, at);
        enlist(c, at, tenant, is_scan);
    } else {
        c->stats.disk_failures++;
        c->paused_until_ns = now_ns + DISK_PAUSE_NS;
        list_add(c, &c->stale, at);
    }
    c->stats.is_disk_failing = now_ns < c->paused_until_ns;
    mutex_unlock(&c->mutex);
    if (is_news) {
        struct errbuf why;
        const enum shoal_err rc = err_errno(&why, errnum, "%s", c->dir);
        log_warn("the cache of blocks cannot be written", LOG_ERR(rc, &why));
    }
}

/* --- flights ---------------------------------------------------------------------------------- */

bool block_flight__has(const struct block_flight *f, struct block_key key)
{
    return f->len > 0 && bsearch(&key, f->keys, f->len, sizeof(key), order_keys) != NULL;
}

static bool is_in_flight(const struct block_cache *c, struct block_key key)
{
    const struct block_flight *f = c->flights;
    while (f != NULL && !block_flight__has(f, key)) {
        f = f->next;
    }
    return f != NULL;
}

void block_cache__begin_flight(struct block_cache *c, struct block_flight *f,
                               struct block_key *keys, size_t len)
{
    qsort(keys, len, sizeof(*keys), order_keys);
    *f = (struct block_flight){ .keys = keys, .len = len };
    if (c == NULL) {
        return;
    }
    SCOPED_LOCK(&c->mutex);
    f->len = 0;
    for (size_t i = 0; i < len; i++) {
        if (find(c, keys[i]) == NO_SLOT && !is_in_flight(c, keys[i])) {
            keys[f->len++] = keys[i];
        }
    }
    f->next = c->flights;
    c->flights = f;
}

void block_cache__end_flight(struct block_cache *c, struct block_flight *f)
{
    if (c == NULL) {
        return;
    }
    SCOPED_LOCK(&c->mutex);
    struct block_flight **link = &c->flights;
    while (*link != f) {
        link = &(*link)->next;
    }
    *link = f->next;
    cond_broadcast(&c->landed);
}

/* Returns whether the block is still being fetched after a short wait. */
static bool stays_in_flight(struct block_cache *c, struct block_key key)
{
    SCOPED_LOCK(&c->mutex);
    if (is_in_flight(c, key)) {
        (void)cond_wait_until(&c->landed, &c->mutex, clock_mono_ns(clock_real()) + POLL_NS);
    }
    return is_in_flight(c, key);
}

enum shoal_err block_cache__await(struct block_cache *c, struct block_key key, struct errbuf *why)
{
    while (c != NULL && stays_in_flight(c, key)) {
        TRY(work_poll(why));
    }
    return SHOAL_OK;
}

/* --- rooms ------------------------------------------------------------------------------------ */

static size_t slots_for(uint64_t bytes)
{
    return (bytes / BLOCK_BYTES) + (bytes % BLOCK_BYTES != 0);
}

/* Returns whether rooms of so many slots are more than a tenant's share: another one that holds
 * less has lately lost blocks, or would lose some now. */
static bool is_unfair(const struct block_cache *c, uint64_t tenant, size_t room_slots)
{
    const uint64_t now_ns = clock_mono_ns(c->clock);
    size_t kept = room_slots;
    for (size_t i = 0; i < c->tenants_len; i++) {
        const struct cache_tenant *t = c->tenants[i];
        if (t->id == tenant) {
            continue;
        }
        if (now_ns < t->pressed_until_ns && held_by(t) < room_slots) {
            return true;
        }
        const bool is_idle = t->blocks.len > 0 &&
                             c->slots[t->blocks.newest].read_ns + BLOCK_STALE_NS <= now_ns;
        kept += min_u64(is_idle ? t->room_slots : held_by(t), room_slots);
    }
    return kept > c->slots_max;
}

static enum shoal_err make_room(struct block_cache *c, uint64_t tenant, size_t slots)
{
    SCOPED_LOCK(&c->mutex);
    struct cache_tenant *t = tenant_of(c, tenant);
    TRY_ALLOC(t);
    if (c->room_slots + slots > c->slots_max / 4 * 3 ||
        is_unfair(c, tenant, t->room_slots + slots)) {
        return SHOAL_ELIMITED;
    }
    t->room_slots += slots;
    c->room_slots += slots;
    c->giver_left = 0;
    const uint64_t now_ns = clock_mono_ns(c->clock);
    while (c->blocks_len + c->room_slots > c->slots_max) {
        (void)evict(c, false, now_ns);
    }
    return SHOAL_OK;
}

enum shoal_err block_cache_reserve(struct block_cache *c, uint64_t tenant, uint64_t bytes,
                                   struct block_room *out)
{
    *out = (struct block_room){};
    if (bytes == 0) {
        return SHOAL_OK;
    }
    SCOPED_LOCK(&c->writing);
    TRY(make_room(c, tenant, slots_for(bytes)));
    (void)wipe_stale(c); /* It is counted, and the holder sees whether the disk is full. */
    *out = (struct block_room){ .cache = c, .tenant = tenant, .bytes = bytes };
    return SHOAL_OK;
}

void block_room_release(struct block_room *room)
{
    struct block_cache *c = room->cache;
    if (c != NULL) {
        SCOPED_LOCK(&c->mutex);
        tenant_of(c, room->tenant)->room_slots -= slots_for(room->bytes);
        c->room_slots -= slots_for(room->bytes);
    }
    *room = (struct block_room){};
}

bool block_room_is_wanted(const struct block_room *room)
{
    struct block_cache *c = room->cache;
    if (c == NULL) {
        return false;
    }
    SCOPED_LOCK(&c->mutex);
    return is_unfair(c, room->tenant, tenant_of(c, room->tenant)->room_slots);
}

/* --- the whole -------------------------------------------------------------------------------- */

static void forget_owner(struct block_cache *c, uint64_t owner, const uint64_t *kept, size_t len)
{
    SCOPED_LOCK(&c->mutex);
    for (uint32_t at = 0; at < c->slots_len; at++) {
        const struct cache_slot *s = &c->slots[at];
        if (s->key.owner == owner && has_block(c, s) &&
            (len == 0 || bsearch(&s->key.object, kept, len, sizeof(*kept), order_u64) == NULL)) {
            forget(c, at);
        }
    }
}

enum shoal_err block_cache_drop(struct block_cache *c, uint64_t owner,
                                const struct block_pack *const *kept, size_t kept_len,
                                struct errbuf *why)
{
    SCOPED(mem_free) uint64_t *objects = NULL;
    size_t len = 0;
    size_t cap = 0;
    for (size_t i = 0; i < kept_len; i++) {
        for (size_t j = 0; j < kept[i]->len; j++) {
            TRY(ARRAY_PUSH(NULL, objects, len, &cap,
                           block__key(owner, &kept[i]->objects[j].name, 0).object));
        }
    }
    if (len > 0) {
        qsort(objects, len, sizeof(*objects), order_u64);
    }
    SCOPED_LOCK(&c->writing);
    forget_owner(c, owner, objects, len);
    const int errnum = wipe_stale(c);
    if (errnum != 0) {
        (void)err_errno(why, errnum, "%s", c->dir);
        return err_prefix(why, SHOAL_EIO, "cached blocks cannot be removed");
    }
    return SHOAL_OK;
}

uint64_t block_cache_held(struct block_cache *c, uint64_t owner)
{
    SCOPED_LOCK(&c->mutex);
    uint64_t bytes = 0;
    for (size_t at = 0; at < c->slots_len; at++) {
        if (c->slots[at].key.owner == owner && has_block(c, &c->slots[at])) {
            bytes += BLOCK_BYTES;
        }
    }
    return bytes;
}

void block_cache__count_round(struct block_cache *c, size_t requests, uint64_t bytes)
{
    if (c != NULL) {
        SCOPED_LOCK(&c->mutex);
        c->stats.rounds++;
        c->stats.requests += requests;
        c->stats.fetched_bytes += bytes;
    }
}

void block_cache__count_damage(struct block_cache *c)
{
    if (c != NULL) {
        SCOPED_LOCK(&c->mutex);
        c->stats.damaged++;
    }
}

void block_cache_stats(struct block_cache *c, struct block_cache_stats *out)
{
    SCOPED_LOCK(&c->mutex);
    *out = c->stats;
    out->bytes_max = (uint64_t)c->slots_max * BLOCK_BYTES;
    out->block_bytes = (uint64_t)c->blocks_len * BLOCK_BYTES;
    out->room_bytes = (uint64_t)c->room_slots * BLOCK_BYTES;
}

enum shoal_err block_cache_new(const char *dir, uint64_t bytes_max, struct block_cache **out)
{
    SCOPED(mem_free) char *copy = mem_strdup(dir);
    TRY_ALLOC(copy);
    struct block_cache *c = mem_alloc(sizeof(*c));
    TRY_ALLOC(c);
    *c = (struct block_cache){ .dir = TAKE(copy),
                               .clock = clock_real(),
                               .slots_max = min_u64(bytes_max / BLOCK_BYTES, SLOTS_MAX),
                               .fd = -1,
                               .scans = EMPTY_LIST,
                               .stale = EMPTY_LIST,
                               .empty = EMPTY_LIST };
    mutex_init(&c->writing);
    mutex_init(&c->mutex);
    cond_init(&c->landed);
    *out = c;
    return SHOAL_OK;
}

void block_cache_use_clock(struct block_cache *c, const struct clock *clock)
{
    c->clock = clock;
}

void block_cache_free(struct block_cache *c)
{
    if (c == NULL) {
        return;
    }
    assert(c->flights == NULL && c->room_slots == 0);
    if (c->fd >= 0) {
        (void)close(c->fd);
    }
    for (size_t i = 0; i < c->tenants_len; i++) {
        mem_free(c->tenants[i]);
    }
    cond_release(&c->landed);
    mutex_release(&c->mutex);
    mutex_release(&c->writing);
    mem_free((void *)c->tenants);
    mem_free(c->buckets);
    mem_free(c->slots);
    mem_free(c->dir);
    mem_free(c);
}
