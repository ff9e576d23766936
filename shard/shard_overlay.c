#include "shard/shard_overlay.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/mem.h"
#include "shard/log/log_store.h"
#include "shard/shard_apply.h"

#include <fcntl.h>
#include <unistd.h>

#define FLUSH_MS 30000U
#define UNFLUSHED "a shard's last writes are not in state.mdb yet"
/* A larger batch shares few pages with the next ones, and would soon outgrow the overlay. */
#define BATCH_BYTES_MAX (64U << 10)
/* These bound what a restart has to apply again, whatever the entries are. */
#define REPLAY_NS_MAX (250 * NS_PER_MS)
#define JOURNAL_BYTES_MAX (8U << 20)
/* Before an entry: its index, its length, and a checksum of its bytes that is seeded with its
 * index; u64 each. */
#define ENTRY_HEAD 24

/* --- the journal ------------------------------------------------------------------------------ */

static const char *journal_path(const struct shard *s, char room[DISK_PATH_MAX])
{
    return disk_join(room, DISK_PATH_MAX, s->dir, "journal") == SHOAL_OK ? room : "";
}

static bool journal_append(const struct applying *a)
{
    struct shard_overlay *o = &a->s->overlay;
    char path[DISK_PATH_MAX];
    SCOPED(buf_release) struct buf bytes = buf_make(JOURNAL_BYTES_MAX);
    for (const struct rlog_entry *e = a->entries; e < a->entries + a->len; e++) {
        char head[ENTRY_HEAD];
        bytes_put_le64(head, e->index);
        bytes_put_le64(head + 8, e->data.len);
        bytes_put_le64(head + 16, hash64_seeded(e->data.data, e->data.len, e->index));
        (void)buf_append(&bytes, head, sizeof(head));
        (void)buf_append_slice(&bytes, e->data);
    }
    if (o->journal_bytes == 0) {
        (void)unlink(journal_path(a->s, path)); /* If it stays, its rest is passed over. */
    }
    const int fd = open(journal_path(a->s, path), O_WRONLY | O_CREAT | O_CLOEXEC, DISK_FILE_MODE);
    const bool is_written = fd >= 0 && bytes.failed == SHOAL_OK &&
                            disk_write_all(fd, buf_slice(&bytes), o->journal_bytes) == 0;
    o->journal_bytes += bytes.len;
    return fd >= 0 && close(fd) == 0 && is_written;
}

/* Lists the sound entries that follow what the shard has applied. They lie in `bytes`. */
static enum shoal_err journal_read(struct shard *s, struct buf *bytes, struct rlog_entry **entries,
                                   size_t *len, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    const struct disk *disk = disk_real();
    const uint64_t applied = shard_applied(s);
    const enum shoal_err rc = disk->read_whole(disk->arg, journal_path(s, path), bytes, why);
    TRY(rc == SHOAL_ENOMEM ? rc : SHOAL_OK); /* What cannot be read is left to the log. */
    err_clear(why);
    for (size_t at = 0, cap = 0; at + ENTRY_HEAD <= bytes->len;) {
        const char *head = bytes->data + at;
        const struct rlog_entry e = { .index = bytes_get_le64(head),
                                      .data = { head + ENTRY_HEAD, bytes_get_le64(head + 8) } };
        if (e.data.len > bytes->len - at - ENTRY_HEAD ||
            hash64_seeded(e.data.data, e.data.len, e.index) != bytes_get_le64(head + 16)) {
            break;
        }
        TRY(e.index == applied + *len + 1 ? ARRAY_PUSH(NULL, *entries, *len, &cap, e) : SHOAL_OK);
        at += ENTRY_HEAD + e.data.len;
    }
    return SHOAL_OK;
}

bool shard_overlay_is_lost(struct shard *s)
{
    SCOPED(buf_release) struct buf bytes = buf_make(2 * (size_t)JOURNAL_BYTES_MAX);
    SCOPED(mem_free) struct rlog_entry *entries = NULL;
    size_t len = 0;
    struct log_group_state log;
    const uint64_t applied = shard_applied(s);
    return journal_read(s, &bytes, &entries, &len, NULL) != SHOAL_OK || len > 0 ||
           (log_store_load(s->config.log, s->config.id, applied, &log, NULL) == SHOAL_OK &&
            log.last_index > applied);
}

/* Without room on the disk the log's worker applies them, as soon as it can. */
static enum shoal_err journal_apply(struct shard *s, struct errbuf *why)
{
    SCOPED(buf_release) struct buf bytes = buf_make(2 * (size_t)JOURNAL_BYTES_MAX);
    SCOPED(mem_free) struct rlog_entry *entries = NULL;
    size_t len = 0;
    TRY(journal_read(s, &bytes, &entries, &len, why));
    if (len == 0) {
        return SHOAL_OK;
    }
    SCOPED(mem_free) struct rlog_result *results = mem_calloc(len, sizeof(*results));
    TRY_ALLOC(results);
    const enum shoal_err rc = s->machine.apply(s, entries, len, results, why);
    return rc == SHOAL_EFULL ? SHOAL_OK : rc;
}

/* --- writing and flushing --------------------------------------------------------------------- */

/* Any commit has flushed all batches before it. */
static void follow_commits(struct shard_overlay *o, const struct store *store)
{
    const uint64_t commits = store_commits(store);
    if (o->commits != commits) {
        o->commits = commits;
        o->replay_ns = o->journal_bytes = 0;
    }
}

enum shoal_err shard_overlay_write(struct applying *a, struct errbuf *why)
{
    struct shard *s = a->s;
    struct shard_overlay *o = &s->overlay;
    struct store *store = state_store(s->state);
    size_t bytes = 0;
    for (size_t i = 0; i < a->len; i++) {
        bytes += a->entries[i].data.len;
    }
    follow_commits(o, store);
    if (!o->is_started || bytes > BATCH_BYTES_MAX || o->replay_ns > REPLAY_NS_MAX ||
        o->journal_bytes > JOURNAL_BYTES_MAX || admission_is_scarce(&s->admission)) {
        return store_write(store, applying__run, a, why);
    }
    const uint64_t begun_ns = clock_mono_ns(s->config.clock);
    TRY(store_write_lazily(store, applying__run, a, why));
    const uint64_t commits = o->commits;
    follow_commits(o, store);
    o->replay_ns += o->commits == commits ? clock_mono_ns(s->config.clock) - begun_ns : 0;
    const uint32_t flush_ms = s->config.flush_ms != 0 ? s->config.flush_ms : FLUSH_MS;
    job_wake_in(&o->flush, journal_append(a) ? flush_ms : 0);
    return SHOAL_OK;
}

enum shoal_err shard_overlay_flush(struct shard *s, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    const struct disk *disk = disk_real();
    SCOPED_LOCK(&s->writer);
    enum shoal_err rc = store_flush(state_store(s->state), why);
    if (rc == SHOAL_EIO || rc == SHOAL_ECORRUPT) {
        health_report(&s->health, rc, why);
    }
    if (rc == SHOAL_OK && access(journal_path(s, path), F_OK) == 0) {
        s->overlay.journal_bytes = 0;
        rc = disk->remove_file(disk->arg, path, why);
    }
    return rc;
}

static enum shoal_err run_flush(void *arg, struct errbuf *why)
{
    return shard_overlay_flush(arg, why);
}

enum shoal_err shard_overlay_start(struct shard *s, struct errbuf *why)
{
    struct shard_overlay *o = &s->overlay;
    o->flush = (struct job){ .name = "flush",
                             .run = run_flush,
                             .arg = s,
                             .first_ms = JOB_WHEN_WOKEN,
                             .retry_ms = FLUSH_MS,
                             .failure = UNFLUSHED };
    TRY(journal_apply(s, why));
    TRY(job_start(&o->flush, why));
    o->is_started = true;
    return SHOAL_OK;
}

void shard_overlay_stop(struct shard *s)
{
    struct errbuf why = { 0 };
    job_stop(&s->overlay.flush);
    const enum shoal_err rc = s->overlay.is_started ? shard_overlay_flush(s, &why) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        log_warn(UNFLUSHED, LOG_U64("shard", s->config.id), LOG_ERR(rc, &why));
    }
}
