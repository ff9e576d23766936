#include "server/snapshot/snapshots.h"

#include "base/array.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rand.h"
#include "server/catalog/refusals.h"
#include "server/snapshot/snapshots_private.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define ENDING ".snapshot"
#define SHARD_PREFIX "shard-"
#define SUM_ENDING ".sha256"
#define QUEUE_MAX 64
#define CLEAN_MS 2000

/* --- life ------------------------------------------------------------------------------------- */

static char *join(const char *dir, const char *name)
{
    char path[DISK_PATH_MAX];
    return disk_join(path, sizeof(path), dir, name) == SHOAL_OK ? mem_strdup(path) : NULL;
}

static enum shoal_err prepare(struct snapshots *s, const struct snapshots_config *config,
                              struct errbuf *why)
{
    const struct disk *disk = config->disk;
    s->config = *config;
    s->config.identity = mem_strdup(config->identity);
    s->config.dir = mem_strdup(config->dir);
    s->dir = join(config->dir, "snapshots");
    s->tmp = s->dir == NULL ? NULL : join(s->dir, ".tmp");
    if (s->config.identity == NULL || s->config.dir == NULL || s->tmp == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for snapshots");
    }
    (void)snprintf(s->owner, sizeof(s->owner), CATALOG_PENDING "%.40s/", config->identity);
    TRY(disk->remove_tree(disk->arg, s->tmp, why));
    TRY(disk->make_dir(disk->arg, s->dir, why));
    const struct pool_config pool = { .name = "snapshot",
                                      .threads_len = 1,
                                      .queue_len_max = QUEUE_MAX };
    TRY(pool_new(&pool, &s->pool, why));
    s->cleaner = (struct job){ .name = "restores",
                               .run = snapshots__clean,
                               .arg = s,
                               .every_ms = CLEAN_MS,
                               .group = directory_jobs(config->directory),
                               .failure = "a restored collection is not served yet" };
    return job_start(&s->cleaner, why);
}

enum shoal_err snapshots_new(const struct snapshots_config *config, struct snapshots **out,
                             struct errbuf *why)
{
    *out = NULL;
    assert(config->disk != NULL && config->clock != NULL && config->rand != NULL);
    struct snapshots *s = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for snapshots");
    }
    atomic_init(&s->stop, false);
    mutex_init(&s->mutex);
    mutex_init(&s->stores_mutex);
    mutex_init(&s->lender_mutex);
    const enum shoal_err rc = prepare(s, config, why);
    if (rc != SHOAL_OK) {
        snapshots_free(s);
        return rc;
    }
    *out = s;
    return SHOAL_OK;
}

void snapshots_stop(struct snapshots *s)
{
    atomic_store(&s->stop, true);
}

void snapshots_free(struct snapshots *s)
{
    if (s == NULL) {
        return;
    }
    snapshots_stop(s);
    job_stop(&s->cleaner);
    pool_free(s->pool);
    mutex_release(&s->mutex);
    mutex_release(&s->stores_mutex);
    mutex_release(&s->lender_mutex);
    mem_free((char *)(uintptr_t)s->config.identity);
    mem_free((char *)(uintptr_t)s->config.dir);
    mem_free(s->dir);
    mem_free(s->tmp);
    mem_free(s);
}

/* --- in the background ------------------------------------------------------------------------ */

struct job_holder {
    struct pool_job base;
    struct snapshots_job *job;
    struct snapshots *s;
};

static void run_job(void *arg)
{
    struct job_holder *h = arg;
    h->job->run(h->job);
    atomic_fetch_sub(&h->s->jobs, 1);
    mem_free(h);
}

enum shoal_err snapshots_submit(struct snapshots *s, struct snapshots_job *job)
{
    struct job_holder *h = mem_alloc(sizeof(*h));
    if (h == NULL) {
        return SHOAL_ENOMEM;
    }
    *h = (struct job_holder){ .base = { .run = run_job, .arg = h }, .job = job, .s = s };
    atomic_fetch_add(&s->jobs, 1);
    const enum shoal_err rc = pool_submit(s->pool, &h->base);
    if (rc != SHOAL_OK) {
        atomic_fetch_sub(&s->jobs, 1);
        mem_free(h);
    }
    return rc;
}

bool snapshots_are_busy(struct snapshots *s)
{
    return atomic_load(&s->jobs) > 0;
}

/* --- names ------------------------------------------------------------------------------------ */

/* Letters, digits, '_' and '-' stand for themselves, all else in hex after a '%'; a long name is
 * cut and told apart by its hash. */
static void encode(struct slice collection, size_t max, char *out)
{
    size_t len = 0;
    for (size_t i = 0; i < collection.len; i++) {
        const unsigned char c = (unsigned char)collection.data[i];
        if (len + 24 > max) {
            (void)snprintf(out + len, 24, "%%-%016" PRIx64,
                           hash64(collection.data, collection.len));
            return;
        }
        if ((c < 0x80 && isalnum(c)) || c == '_' || c == '-') {
            out[len++] = (char)c;
        } else {
            len += (size_t)snprintf(out + len, 4, "%%%02X", c);
        }
    }
    out[len] = '\0';
}

void snapshots__name(const struct snapshots *s, struct slice collection, size_t shard,
                     char out[SNAPSHOT_NAME_MAX + 1])
{
    char of_shard[32] = "";
    char prefix[101];
    char when[32] = "";
    const time_t now = (time_t)(clock_wall_ns(s->config.clock) / 1000000000u);
    struct tm utc;
    encode(collection.len == 0 ? SLICE_LIT("full-snapshot") : collection, sizeof(prefix), prefix);
    for (char *p = prefix; *p != '\0'; p++) {
        *p = *p == '%' ? '_' : *p;
    }
    if (gmtime_r(&now, &utc) != NULL) {
        (void)strftime(when, sizeof(when), "%Y-%m-%d-%H-%M-%S", &utc);
    }
    if (shard != SNAPSHOT_WHOLE) {
        (void)snprintf(of_shard, sizeof(of_shard), SHARD_PREFIX "%zu.", shard);
    }
    (void)snprintf(out, SNAPSHOT_NAME_MAX + 1, "%s%s-%s-%06x" ENDING, of_shard, prefix, when,
                   (unsigned)(rand_u64(s->config.rand) & 0xffffff));
}

/* The encoded name of a collection has no dot. */
size_t snapshots_shard_of(struct slice name)
{
    const size_t first = sizeof(SHARD_PREFIX) - 1;
    if (name.len < first || memcmp(name.data, SHARD_PREFIX, first) != 0) {
        return SNAPSHOT_WHOLE;
    }
    size_t shard = 0;
    size_t at = first;
    for (; at < name.len && isdigit((unsigned char)name.data[at]) && shard < COLLECTION_SHARDS_MAX;
         at++) {
        shard = shard * 10 + (size_t)(name.data[at] - '0');
    }
    return at > first && at + sizeof(ENDING) < name.len && name.data[at] == '.' ? shard
                                                                                : SNAPSHOT_WHOLE;
}

/* What snapshots__name gives, and what people put there by hand. */
static bool is_name(struct slice name)
{
    const size_t ending = sizeof(ENDING) - 1;
    if (name.len <= ending || name.len > SNAPSHOT_NAME_MAX || name.data[0] == '.' ||
        memcmp(name.data + name.len - ending, ENDING, ending) != 0) {
        return false;
    }
    for (size_t i = 0; i < name.len; i++) {
        const unsigned char c = (unsigned char)name.data[i];
        if (c >= 0x80 || (!isalnum(c) && c != '.' && c != '_' && c != '-')) {
            return false;
        }
    }
    return true;
}

static enum shoal_err dir_of(const struct snapshots *s, struct slice collection,
                             char out[DISK_PATH_MAX], struct errbuf *why)
{
    char name[221];
    encode(collection, sizeof(name), name);
    const int len = collection.len == 0 ? snprintf(out, DISK_PATH_MAX, "%s", s->dir)
                                        : snprintf(out, DISK_PATH_MAX, "%s/%s", s->dir, name);
    return len > 0 && len < DISK_PATH_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_ETOOBIG, "the path of %s is too long", s->dir);
}

enum shoal_err snapshots__dir(struct snapshots *s, struct slice collection, char out[DISK_PATH_MAX],
                              struct errbuf *why)
{
    const enum shoal_err rc = dir_of(s, collection, out, why);
    return rc == SHOAL_OK ? s->config.disk->make_dir(s->config.disk->arg, out, why) : rc;
}

static enum shoal_err check_there(struct snapshots *s, struct slice collection, struct errbuf *why)
{
    struct catalog_map *m = directory_map(s->config.directory);
    const bool there = collection.len == 0 || catalog_map_find(m, collection) != NULL;
    catalog_map_unref(m);
    return there ? SHOAL_OK : refuse_no_collection(why, collection);
}

/* --- files ------------------------------------------------------------------------------------ */

void snapshots__note_sum(struct snapshots *s, const char *path, const char *sha256)
{
    char sum[DISK_PATH_MAX + 16];
    (void)snprintf(sum, sizeof(sum), "%s" SUM_ENDING, path);
    struct errbuf why = { 0 };
    const enum shoal_err rc = s->config.disk->write_whole(s->config.disk->arg, sum, sha256,
                                                          strlen(sha256), &why);
    if (rc != SHOAL_OK) { /* it is only told without */
        log_warn("a snapshot's checksum could not be noted", LOG_STR("path", path),
                 LOG_ERR(rc, &why));
    }
}

enum shoal_err snapshots__keep(struct snapshots *s, struct slice collection, const char *tmp,
                               const char *name, const char *sha256, char path[DISK_PATH_MAX],
                               struct errbuf *why)
{
    const struct disk *disk = s->config.disk;
    char dir[DISK_PATH_MAX];
    const char *at = tmp; /* where the file lies now */
    enum shoal_err rc = snapshots__dir(s, collection, dir, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    if (disk_join(path, DISK_PATH_MAX, dir, name) != SHOAL_OK) {
        rc = err_set(why, SHOAL_ETOOBIG, "the path of %s is too long", dir);
        goto fail;
    }
    rc = disk->rename(disk->arg, tmp, path, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    at = path;
    rc = disk->sync_dir(disk->arg, dir, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = disk->sync_dir(disk->arg, s->dir, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    if (sha256 != NULL) {
        snapshots__note_sum(s, path, sha256);
    }
    return SHOAL_OK;
fail:
    (void)disk->remove_file(disk->arg, at, NULL);
    return rc;
}

enum shoal_err snapshots_find(struct snapshots *s, struct slice collection, struct slice name,
                              char path[DISK_PATH_MAX], struct errbuf *why)
{
    char dir[DISK_PATH_MAX];
    struct stat st;
    TRY(check_there(s, collection, why));
    TRY(dir_of(s, collection, dir, why));
    const int len = is_name(name)
                        ? snprintf(path, DISK_PATH_MAX, "%s/%.*s", dir, (int)name.len, name.data)
                        : -1;
    if (len < 0 || len >= DISK_PATH_MAX || lstat(path, &st) != 0 || !S_ISREG(st.st_mode)) {
        return err_set(why, SHOAL_ENOTFOUND, "there is no snapshot %.*s",
                       (int)(name.len < 100 ? name.len : 100), name.data);
    }
    return SHOAL_OK;
}

enum shoal_err snapshots_delete(struct snapshots *s, struct slice collection, struct slice name,
                                struct errbuf *why)
{
    const struct disk *disk = s->config.disk;
    char path[DISK_PATH_MAX];
    char sum[DISK_PATH_MAX + 16];
    TRY(snapshots_find(s, collection, name, path, why));
    (void)snprintf(sum, sizeof(sum), "%s" SUM_ENDING, path);
    (void)disk->remove_file(disk->arg, sum, NULL);
    return disk->remove_file(disk->arg, path, why);
}

/* The identity is written once, at the first start. If that was within the same second, the folder
 * decides that taking a snapshot leaves behind. */
bool snapshots_could_have_taken(struct snapshots *s, struct slice collection, uint64_t when_s)
{
    char path[DISK_PATH_MAX];
    struct stat st;
    if (disk_join(path, sizeof(path), s->config.dir, "identity") != SHOAL_OK ||
        stat(path, &st) != 0 || (uint64_t)st.st_mtime > when_s) {
        return false;
    }
    return (uint64_t)st.st_mtime < when_s ||
           (dir_of(s, collection, path, NULL) == SHOAL_OK && access(path, F_OK) == 0);
}

/* --- listing ---------------------------------------------------------------------------------- */

struct snapshot_listing {
    struct snapshots *s;
    const char *dir;
    struct arena *arena;
    struct snapshot_file *files;
    size_t len, cap;
    bool no_memory;
};

static void read_sum(const struct snapshot_listing *l, const char *path,
                     char out[DIGEST_HEX_LEN + 1])
{
    const struct disk *disk = l->s->config.disk;
    char sum[DISK_PATH_MAX + 16];
    struct buf text;
    buf_init(&text, 2 * DIGEST_HEX_LEN);
    (void)snprintf(sum, sizeof(sum), "%s" SUM_ENDING, path);
    if (disk->read_whole(disk->arg, sum, &text, NULL) == SHOAL_OK && text.len == DIGEST_HEX_LEN) {
        memcpy(out, text.data, DIGEST_HEX_LEN);
    }
    buf_release(&text);
}

static bool list_one(void *arg, const char *name)
{
    struct snapshot_listing *l = arg;
    struct stat st;
    char path[DISK_PATH_MAX];
    if (!is_name(slice_from_str(name)) || disk_join(path, sizeof(path), l->dir, name) != SHOAL_OK ||
        lstat(path, &st) != 0 || !S_ISREG(st.st_mode)) {
        return true;
    }
    if (ARRAY_RESERVE(l->arena, l->files, l->len, &l->cap, 1) != SHOAL_OK) {
        l->no_memory = true;
        return false;
    }
    struct snapshot_file *f = &l->files[l->len++];
    *f = (struct snapshot_file){ .bytes = (uint64_t)st.st_size,
                                 .created_s = (uint64_t)st.st_mtime };
    (void)snprintf(f->name, sizeof(f->name), "%s", name);
    read_sum(l, path, f->sha256);
    return true;
}

static int by_age(const void *a, const void *b)
{
    const struct snapshot_file *x = a;
    const struct snapshot_file *y = b;
    const int order = (x->created_s > y->created_s) - (x->created_s < y->created_s);
    return order != 0 ? order : strcmp(x->name, y->name);
}

enum shoal_err snapshots_list(struct snapshots *s, struct slice collection, struct arena *arena,
                              struct snapshot_file **out, size_t *len, struct errbuf *why)
{
    const struct disk *disk = s->config.disk;
    char dir[DISK_PATH_MAX];
    struct snapshot_listing l = { .s = s, .dir = dir, .arena = arena };
    *out = NULL;
    *len = 0;
    TRY(check_there(s, collection, why));
    TRY(dir_of(s, collection, dir, why));
    if (access(dir, F_OK) != 0) {
        return SHOAL_OK; /* none was ever taken */
    }
    TRY(disk->list_dir(disk->arg, dir, list_one, &l, why));
    if (l.no_memory) {
        return SHOAL_ENOMEM;
    }
    if (l.len > 1) {
        qsort(l.files, l.len, sizeof(*l.files), by_age);
    }
    *out = l.files;
    *len = l.len;
    return SHOAL_OK;
}

/* --- locations and uploads -------------------------------------------------------------------- */

static bool has_scheme(struct slice s)
{
    for (size_t i = 0; i + 2 < s.len; i++) {
        if (memcmp(s.data + i, "://", 3) == 0) {
            return true;
        }
        if (!isalnum((unsigned char)s.data[i]) && s.data[i] != '+') {
            return false;
        }
    }
    return false;
}

/* Whether a path, as it is written, leads to a place below the folder. */
static bool is_below(const char *path, const char *dir)
{
    const size_t len = strlen(dir);
    return strncmp(path, dir, len) == 0 && path[len] == '/' && strstr(path + len, "/../") == NULL;
}

/* A file that cannot be had. What lies elsewhere is not told from what does not exist. */
static enum shoal_err refuse_place(const struct snapshots *s, const char *asked, const char *root,
                                   struct slice location, struct errbuf *why)
{
    if (!is_below(asked, s->dir) && !is_below(asked, root)) {
        return err_set(why, SHOAL_EDENIED,
                       "Snapshot file path must be inside the snapshots directory %s", s->dir);
    }
    return err_refuse(why, "Snapshot file \"%.*s\" does not exist", (int)location.len,
                      location.data);
}

enum shoal_err snapshots_locate(struct snapshots *s, struct slice location,
                                char path[DISK_PATH_MAX], struct errbuf *why)
{
    static const char scheme[] = "file://";
    static const char host[] = "localhost/"; /* may stand before the path */
    const size_t scheme_len = sizeof(scheme) - 1;
    const size_t host_len = sizeof(host) - 1;
    char asked[PATH_MAX];
    char real[PATH_MAX];
    char root[PATH_MAX];
    struct stat st;
    if (location.len >= scheme_len && memcmp(location.data, scheme, scheme_len) == 0) {
        location = slice_make(location.data + scheme_len, location.len - scheme_len);
        if (location.len > host_len && memcmp(location.data, host, host_len) == 0) {
            location = slice_make(location.data + host_len - 1, location.len - host_len + 1);
        }
        if (location.len == 0 || location.data[0] != '/') {
            return err_refuse(why, "Invalid snapshot URI, file path must be absolute or on "
                                   "localhost");
        }
    } else if (has_scheme(location)) {
        return err_set(why, SHOAL_EINVAL,
                       "snapshots are not fetched from URLs: upload the file, or give file:// and "
                       "its path below %s",
                       s->dir);
    }
    if (location.len == 0 || location.len >= sizeof(asked) ||
        memchr(location.data, '\0', location.len) != NULL) {
        return err_set(why, SHOAL_EINVAL, "the location is no path");
    }
    const char *before = location.data[0] == '/' ? "" : s->dir;
    const int len = snprintf(asked, sizeof(asked), "%s%s%.*s", before,
                             location.data[0] == '/' ? "" : "/", (int)location.len, location.data);
    if (len < 0 || len >= (int)sizeof(asked) || realpath(s->dir, root) == NULL) {
        return err_set(why, SHOAL_EINVAL, "the location is no path");
    }
    const bool found = realpath(asked, real) != NULL; /* no links and dots are left in it */
    if (!found || !is_below(real, root) || strlen(real) >= DISK_PATH_MAX || lstat(real, &st) != 0 ||
        !S_ISREG(st.st_mode)) {
        return refuse_place(s, asked, root, location, why);
    }
    memcpy(path, real, strlen(real) + 1);
    return SHOAL_OK;
}

enum shoal_err snapshots_upload_path(struct snapshots *s, char path[DISK_PATH_MAX],
                                     struct errbuf *why)
{
    const int len = snprintf(path, DISK_PATH_MAX, "%s/upload-%016" PRIx64, s->tmp,
                             rand_u64(s->config.rand));
    if (len < 0 || len >= DISK_PATH_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "the path of %s is too long", s->tmp);
    }
    return s->config.disk->make_dir(s->config.disk->arg, s->tmp, why);
}

enum shoal_err snapshots_keep_upload(struct snapshots *s, struct slice collection, size_t shard,
                                     const char *upload, char path[DISK_PATH_MAX],
                                     struct errbuf *why)
{
    char name[SNAPSHOT_NAME_MAX + 1];
    const struct disk *disk = s->config.disk;
    enum shoal_err rc = disk->sync_file(disk->arg, upload, why);
    if (rc != SHOAL_OK) {
        (void)disk->remove_file(disk->arg, upload, NULL);
        return rc;
    }
    snapshots__name(s, collection, shard, name);
    return snapshots__keep(s, collection, upload, name, NULL, path, why);
}
