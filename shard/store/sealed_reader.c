#include "shard/store/sealed_reader.h"

#include "base/array.h"
#include "base/disk.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/rand.h"
#include "base/scratch.h"
#include "base/thread.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

/* Of a round that fetches whole streams. */
#define HOLD_MEMORY_BYTES_MAX ((uint64_t)256 << 20)
#define HOLD_ROUND_BYTES (32U << 20)
#define HOLD_ROUND_RANGES 256U
#define PAGE_BYTES 4096U
#define LINE_BYTES 64U
/* As in the files of segments (segment_file.h). */
#define STREAM_SHIFT 16U

struct announced_range {
    const void *thread;
    struct pack_range range;
};

struct held_file {
    struct scratch scratch;
    struct block_room room;
};

struct sealed_reader {
    struct block_reader *blocks;
    struct block_cache *cache;
    uint64_t tenant;
    char *dir;
    _Atomic uint64_t read_bytes;
    atomic_bool has_announced;

    struct mutex lock; /* guards the rest */
    struct announced_range *announced;
    size_t announced_len, announced_cap;
    struct held_file *files;
    size_t files_len;
};

/* Its address also names the thread. */
static _Thread_local struct errbuf *request_failure;

enum shoal_err sealed_reader_open(const struct block_place *place, struct slice list,
                                  const char *dir, struct sealed_reader **out, struct errbuf *why)
{
    *out = NULL;
    SCOPED(sealed_reader_free) struct sealed_reader *r = mem_calloc(1, sizeof(*r));
    TRY_ALLOC(r);
    mutex_init(&r->lock);
    r->cache = place->cache;
    r->tenant = place->tenant;
    r->dir = mem_strdup(dir != NULL ? dir : "");
    TRY_ALLOC(r->dir);
    TRY(block_reader_open(place, list, &r->blocks, why));
    *out = TAKE(r);
    return SHOAL_OK;
}

static void held_file_release(struct held_file *f)
{
    scratch_close(&f->scratch);
    block_room_release(&f->room);
}
SCOPE_VALUE(struct held_file, held_file_release);

void sealed_reader_free(struct sealed_reader *r)
{
    if (r == NULL) {
        return;
    }
    for (size_t i = 0; i < r->files_len; i++) {
        held_file_release(&r->files[i]);
    }
    block_reader_free(r->blocks);
    mutex_release(&r->lock);
    mem_free(r->files);
    mem_free(r->announced);
    mem_free(r->dir);
    mem_free(r);
}

bool sealed_reader_has(const struct sealed_reader *r, struct block_stream stream)
{
    return block_reader_has(r->blocks, stream);
}

void sealed_reader_stats(struct sealed_reader *r, struct sealed_reader_stats *out)
{
    SCOPED_LOCK(&r->lock);
    *out = (struct sealed_reader_stats){ .read_bytes = atomic_load(&r->read_bytes),
                                         .fetched_bytes = block_reader_fetched(r->blocks) };
    for (size_t i = 0; i < r->files_len; i++) {
        out->held_bytes += r->files[i].scratch.len;
        out->is_room_wanted = out->is_room_wanted || block_room_is_wanted(&r->files[i].room);
    }
}

/* --- announcements ---------------------------------------------------------------------------- */

/* Without a cache, or without memory, the ranges are fetched when they are read. */
void sealed_reader_announce(struct sealed_reader *r, const struct pack_range *ranges, size_t len)
{
    SCOPED_LOCK(&r->lock);
    len = min_u64(len, SEALED_ANNOUNCED_MAX - r->announced_len);
    if (r->cache == NULL ||
        ARRAY_RESERVE(NULL, r->announced, r->announced_len, &r->announced_cap, len) != SHOAL_OK) {
        return;
    }
    for (size_t i = 0; i < len; i++) {
        struct announced_range *a = &r->announced[r->announced_len++];
        *a = (struct announced_range){ (const void *)&request_failure, ranges[i] };
        a->range.out = NULL;
    }
    atomic_store(&r->has_announced, true);
}

/* Removes this thread's ranges, and returns their number. `out` may be NULL. */
static size_t remove_announced(struct sealed_reader *r, struct pack_range *out)
{
    size_t kept = 0;
    size_t removed = 0;
    assert(mutex_is_held(&r->lock));
    for (size_t i = 0; i < r->announced_len; i++) {
        if (r->announced[i].thread != (const void *)&request_failure) {
            r->announced[kept++] = r->announced[i];
        } else if (out != NULL) {
            out[removed++] = r->announced[i].range;
        }
    }
    r->announced_len = kept;
    atomic_store(&r->has_announced, kept > 0);
    return removed;
}

/* Returns the ranges with the announced ones behind them, or NULL if that is not possible. */
static struct pack_range *with_announced(struct sealed_reader *r, const struct pack_range *ranges,
                                         size_t *len)
{
    SCOPED_LOCK(&r->lock);
    struct pack_range *all = mem_array(*len + r->announced_len + 1, sizeof(*all));
    for (size_t i = 0; all != NULL && i < *len; i++) {
        all[i] = ranges[i];
    }
    *len += all != NULL ? remove_announced(r, all + *len) : 0;
    return all;
}

/* --- reading ---------------------------------------------------------------------------------- */

enum shoal_err sealed_reader_read(struct sealed_reader *r, const struct pack_range *ranges,
                                  size_t len, enum block_use use, struct errbuf *why)
{
    struct errbuf own = { 0 };
    struct errbuf *failure = request_failure != NULL ? request_failure : &own;
    if (failure->code != SHOAL_OK) {
        return err_pass(why, failure);
    }
    uint64_t bytes = 0;
    for (size_t i = 0; i < len; i++) {
        bytes += ranges[i].len;
    }
    atomic_fetch_add(&r->read_bytes, bytes);
    const bool adds = use != BLOCK_COPY && atomic_load(&r->has_announced);
    SCOPED(mem_free) struct pack_range *all = adds ? with_announced(r, ranges, &len) : NULL;
    const enum shoal_err rc = block_read(r->blocks, all != NULL ? all : ranges, len, use, &own);
    if (rc == SHOAL_OK) {
        return rc;
    }
    own.code = rc == SHOAL_ENOTFOUND ? SHOAL_ECORRUPT : rc;
    *failure = own;
    return err_pass(why, failure);
}

void sealed_request_begin(struct errbuf *failure)
{
    assert(request_failure == NULL);
    err_clear(failure);
    request_failure = failure;
}

enum shoal_err sealed_request_fail(enum shoal_err rc, const struct errbuf *why)
{
    if (rc != SHOAL_OK && request_failure != NULL && request_failure->code == SHOAL_OK) {
        (void)err_set(request_failure, rc, "%s", err_why(why, rc));
    }
    return rc;
}

enum shoal_err sealed_request_status(struct errbuf *why)
{
    return request_failure != NULL && request_failure->code != SHOAL_OK
               ? err_pass(why, request_failure)
               : SHOAL_OK;
}

enum shoal_err sealed_request_end(struct sealed_reader *r, enum shoal_err rc, struct errbuf *why)
{
    const struct errbuf *failure = TAKE(request_failure);
    if (r != NULL && atomic_load(&r->has_announced)) {
        SCOPED_LOCK(&r->lock);
        (void)remove_announced(r, NULL);
    }
    return failure->code != SHOAL_OK ? err_pass(why, failure) : rc;
}

/* --- whole streams ---------------------------------------------------------------------------- */

static uint64_t place_after(uint64_t end, uint64_t len)
{
    const uint64_t unit = len < PAGE_BYTES ? LINE_BYTES : PAGE_BYTES;
    return ((end + unit - 1) / unit * unit) + STREAM_SHIFT;
}

static enum shoal_err open_file(struct sealed_reader *r, uint64_t bytes, struct held_file *out,
                                struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char name[32];
    char path[DISK_PATH_MAX];
    if (r->cache != NULL) {
        TRY_PREFIX(block_cache_reserve(r->cache, r->tenant, bytes, &out->room), why,
                   "the cache has no room for a copy of %" PRIu64 " bytes", bytes);
    }
    (void)snprintf(name, sizeof(name), "%016" PRIx64 ".copy", rand_u64(rand_system()));
    TRY(disk_join(path, sizeof(path), r->dir, name));
    TRY(disk->make_dir(disk->arg, r->dir, why));
    return scratch_open(path, (size_t)bytes, &out->scratch, why);
}

struct hold_round {
    struct pack_range ranges[HOLD_ROUND_RANGES];
    size_t len;
    uint64_t bytes;
};

static enum shoal_err end_round(struct sealed_reader *r, struct hold_round *round,
                                const atomic_bool *cancel, struct errbuf *why)
{
    if (cancel != NULL && atomic_load(cancel)) {
        return err_set(why, SHOAL_ECANCELED, "the copy was canceled");
    }
    TRY(sealed_reader_read(r, round->ranges, round->len, BLOCK_COPY, why));
    round->len = 0;
    round->bytes = 0;
    return SHOAL_OK;
}

static enum shoal_err fill_file(struct sealed_reader *r, const struct block_stream *streams,
                                size_t len, const atomic_bool *cancel, char *file,
                                struct slice *out, struct errbuf *why)
{
    struct hold_round round = { .len = 0 };
    uint64_t end = 0;
    for (size_t i = 0; i < len; i++) {
        const uint64_t at = place_after(end, streams[i].len);
        end = at + streams[i].len;
        out[i] = slice_make(file + at, (size_t)streams[i].len);
        for (uint64_t done = 0; done < streams[i].len;) {
            const size_t some = min_u64(streams[i].len - done, HOLD_ROUND_BYTES - round.bytes);
            round.ranges[round.len++] = (struct pack_range){ streams[i], done, some,
                                                             file + at + done };
            round.bytes += some;
            done += some;
            if (round.bytes == HOLD_ROUND_BYTES || round.len == HOLD_ROUND_RANGES) {
                TRY(end_round(r, &round, cancel, why));
            }
        }
    }
    return round.len > 0 ? end_round(r, &round, cancel, why) : SHOAL_OK;
}

static enum shoal_err keep_file(struct sealed_reader *r, struct held_file *file)
{
    SCOPED_LOCK(&r->lock);
    TRY(ARRAY_PUSH(NULL, r->files, r->files_len, NULL, *file));
    *file = (struct held_file){ 0 };
    return SHOAL_OK;
}

enum shoal_err sealed_reader_hold(struct sealed_reader *r, const struct block_stream *streams,
                                  size_t len, const atomic_bool *cancel, struct slice *out,
                                  struct errbuf *why)
{
    SCOPED(held_file_release) struct held_file file = { 0 };
    const struct block_pack *pack = block_reader_pack(r->blocks);
    const struct block_object *last = pack->len > 0 ? &pack->objects[pack->len - 1] : NULL;
    uint64_t left = last != NULL ? last->data_before + last->data_len : 0;
    uint64_t end = 0;
    for (size_t i = 0; i < len; i++) {
        if (!sealed_reader_has(r, streams[i]) || streams[i].len > left) {
            return err_set(why, SHOAL_ECORRUPT, "its head names more bytes than its objects have");
        }
        left -= streams[i].len;
        end = place_after(end, streams[i].len) + streams[i].len;
    }
    if (len == 0) {
        return SHOAL_OK;
    }
    const enum shoal_err opened = open_file(r, end, &file, why);
    /* A failing disk must not fail a read. A copy in the background, which has `cancel`, may. */
    const bool takes_memory = opened != SHOAL_OK && opened != SHOAL_ELIMITED && cancel == NULL &&
                              end <= HOLD_MEMORY_BYTES_MAX;
    TRY(takes_memory ? scratch_open_memory((size_t)end, &file.scratch, why) : opened);
    TRY(fill_file(r, streams, len, cancel, file.scratch.bytes, out, why));
    return keep_file(r, &file);
}
