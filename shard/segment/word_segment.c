#include "shard/segment/word_segment.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/order.h"
#include "shard/segment/word_remote.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

/* So many words are looked up at once. */
#define PROBES_MAX 32U

static size_t entries_begin(const struct word_head *h)
{
    return sizeof(*h) + (size_t)h->slots * (sizeof(uint32_t) + sizeof(uint16_t));
}

static size_t directory_bytes(const struct word_head *h)
{
    return ((size_t)h->buckets + 1) * sizeof(struct word_bucket);
}

static uint64_t name_of(const struct word_segment *s)
{
    return hash64(s->bytes, entries_begin(&s->head)) | 1;
}

static uint64_t sum_of(const struct word_segment *s)
{
    return hash64(s->bytes + entries_begin(&s->head), s->head.bytes - entries_begin(&s->head));
}

static uint32_t bucket_sum(const struct word_segment *s, uint32_t bucket)
{
    const struct word_bucket *b = &s->directory[bucket];
    return (uint32_t)hash64_seeded(s->bytes + b->begin, b[1].begin - b->begin, bucket);
}

void word_files_path(const struct word_files *files, uint64_t file, char path[DISK_PATH_MAX])
{
    (void)snprintf(path, DISK_PATH_MAX, "%s/%016" PRIx64 WORD_FILE_SUFFIX, files->dir, file);
}

/* --- life ------------------------------------------------------------------------------------- */

bool word_head_is_valid(const struct word_head *h, size_t len)
{
    return memcmp(h->magic, WORD_MAGIC, sizeof(h->magic)) == 0 &&
           (h->version == WORD_VERSION || h->version == WORD_VERSION_POSITIONS) &&
           h->bytes == len && len % sizeof(uint32_t) == 0 && h->slots > 0 &&
           h->slots <= ROWS_BLOCK && h->buckets > 0 && entries_begin(h) + directory_bytes(h) <= len;
}

static enum shoal_err wrap(const char *bytes, size_t len, bool is_file, struct word_segment **out,
                           struct errbuf *why)
{
    struct word_head h = { .version = 0 };
    memcpy(&h, bytes, len < sizeof(h) ? 0 : sizeof(h));
    *out = NULL;
    if (!word_head_is_valid(&h, len)) {
        return err_set(why, SHOAL_ECORRUPT, "the head of a word segment is damaged");
    }
    struct word_segment *s = mem_calloc(1, sizeof(*s) + (is_file ? h.buckets : 0));
    if (s == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a word segment");
    }
    s->head = h;
    s->bytes = bytes;
    s->lengths = (const void *)(bytes + sizeof(h));
    s->rows = (const void *)(s->lengths + h.slots);
    s->directory = (const void *)(bytes + len - directory_bytes(&h));
    s->is_dense = s->rows[h.slots - 1] + 1U - s->rows[0] == h.slots;
    for (uint32_t i = 0; word_segment_has_positions(s) && i < h.slots; i++) {
        s->has_long_rows = s->has_long_rows || s->lengths[i] > WORD_POSITIONS_LENGTH_MAX;
    }
    atomic_init(&s->refs, 1);
    *out = s;
    return SHOAL_OK;
}

enum shoal_err word_segment_adopt(const char *bytes, size_t len, struct word_segment **out,
                                  struct errbuf *why)
{
    return wrap(bytes, len, false, out, why);
}

enum shoal_err word_segment_borrow(struct slice bytes, uint64_t file, struct word_segment **out,
                                   struct errbuf *why)
{
    TRY(wrap(bytes.data, bytes.len, true, out, why));
    (*out)->file = file;
    if (file != 0 && word_segment_check(*out)) {
        return SHOAL_OK;
    }
    mem_free(TAKE(*out));
    return err_set(why, SHOAL_ECORRUPT, "word segment %016" PRIx64 " is damaged", file);
}

enum shoal_err word_segment_open(const struct word_files *files, uint64_t file,
                                 struct word_segment **out, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    uint64_t len = 0;
    *out = NULL;
    if (files->open != NULL) {
        return files->open(files->arg, file, out, why);
    }
    word_files_path(files, file, path);
    TRY(files->disk->size(files->disk->arg, path, &len, why));
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return err_errno(why, errno, "cannot open %s", path);
    }
    void *map = mmap(NULL, len, PROT_READ, MAP_SHARED, fd, 0);
    const int failure = errno;
    close(fd);
    if (map == MAP_FAILED) {
        return err_errno(why, failure, "cannot map %s", path);
    }
    const enum shoal_err rc = wrap(map, len, true, out, why);
    if (*out != NULL && name_of(*out) == file) {
        (*out)->file = file;
        (*out)->files = files;
        return SHOAL_OK;
    }
    mem_free(*out);
    *out = NULL;
    (void)munmap(map, len);
    return rc == SHOAL_ENOMEM ? rc : err_set(why, SHOAL_ECORRUPT, "%s is damaged", path);
}

enum shoal_err word_segment_save(struct word_segment *s, const struct word_files *files,
                                 struct word_segment **out, struct errbuf *why)
{
    assert(s->file == 0 && atomic_load(&s->refs) == 1);
    char path[DISK_PATH_MAX];
    struct word_bucket *directory = (struct word_bucket *)s->directory;
    *out = NULL;
    for (uint32_t i = 0; i < s->head.buckets; i++) {
        directory[i].sum = bucket_sum(s, i);
    }
    s->head.sum = sum_of(s);
    memcpy((char *)s->bytes, &s->head, sizeof(s->head));
    const uint64_t file = name_of(s);
    word_files_path(files, file, path);
    TRY(files->disk->write_whole(files->disk->arg, path, s->bytes, s->head.bytes, why));
    return word_segment_open(files, file, out, why);
}

struct word_segment *word_segment_ref(struct word_segment *s)
{
    if (s != NULL) {
        atomic_fetch_add_explicit(&s->refs, 1, memory_order_relaxed);
    }
    return s;
}

void word_segment_unref(struct word_segment *s)
{
    if (s == NULL || atomic_fetch_sub_explicit(&s->refs, 1, memory_order_acq_rel) != 1) {
        return;
    }
    if (s->files != NULL) {
        (void)munmap((void *)s->bytes, s->head.bytes);
    } else if (s->file == 0) {
        mem_free((void *)s->bytes);
    }
    mem_free(s);
}

/* --- checking --------------------------------------------------------------------------------- */

static bool group_is_valid(const struct rows_block *group)
{
    const uint16_t *list = group->data;
    const uint64_t *words = group->data;
    uint32_t rows = group->dense ? 0 : 1;
    for (uint32_t i = 0; group->dense && i < ROWS_WORDS; i++) {
        rows += (uint32_t)__builtin_popcountll(words[i]);
    }
    for (uint32_t i = 1; !group->dense && i < group->len; i++) {
        rows += list[i - 1] < list[i];
    }
    return rows == group->len;
}

static bool positions_ascend(struct word_positions p)
{
    size_t faults = 0;
    for (size_t i = 1; i < p.len; i++) {
        faults += p.at[i - 1] >= p.at[i];
    }
    return faults == 0;
}

bool word_entry_check_groups(struct word_entry *e, size_t end)
{
    struct word_group g;
    if (e->rows_at > end) {
        return false;
    }
    for (uint32_t times = 0; word_entry_next(e, &g); times = (uint32_t)g.times) {
        if (e->rows_at > end || (uint32_t)g.times <= times || !group_is_valid(&g.rows)) {
            return false;
        }
    }
    return true;
}

/* Their number may be read from behind the end, where a segment has its directory. */
bool word_entry_check_positions(const struct word_segment *s, struct word_entry *e, size_t end)
{
    const struct word_positions positions = word_entry_finish(s, e);
    return e->rows_at <= end && positions_ascend(positions);
}

static bool bucket_is_valid(const struct word_segment *s, uint32_t bucket)
{
    const size_t end = s->directory[bucket + 1].begin;
    size_t at = s->directory[bucket].begin;
    if (at % 2 != 0 || at > end || end > s->head.bytes - directory_bytes(&s->head) ||
        (s->file != 0 && s->directory[bucket].sum != bucket_sum(s, bucket))) {
        return false;
    }
    for (uint64_t last = WORD_CODE_FIRST - 1; at + WORD_ENTRY_HEAD <= end;) {
        struct word_entry e = word_segment_entry(s, at);
        if (e.code <= last || word_bucket_of(e.code, s->head.buckets) != bucket ||
            !word_entry_check_groups(&e, end) || !word_entry_check_positions(s, &e, end)) {
            return false;
        }
        last = e.code;
        at = e.rows_at;
    }
    return at == end;
}

void word_segment_mark_damaged(struct word_segment *s)
{
    if (!atomic_exchange(&s->is_damaged, true) && s->files != NULL) {
        char path[DISK_PATH_MAX];
        word_files_path(s->files, s->file, path);
        log_warn("a word segment is damaged; it is rebuilt from the payloads",
                 LOG_STR("path", path));
        s->files->on_damage(s->files->arg);
    }
}

/* To read a mapped file behind its end would kill the process, so the length is asked first. */
static bool file_is_whole(const struct word_segment *s)
{
    char path[DISK_PATH_MAX];
    uint64_t len = 0;
    word_files_path(s->files, s->file, path);
    const enum shoal_err rc = s->files->disk->size(s->files->disk->arg, path, &len, NULL);
    return rc == SHOAL_ENOTFOUND ? !s->files->is_current(s->files->arg, s)
                                 : rc == SHOAL_OK && len == s->head.bytes;
}

static bool file_is_intact(const struct word_segment *s)
{
    return (s->files == NULL || file_is_whole(s)) && name_of(s) == s->file &&
           sum_of(s) == s->head.sum;
}

bool word_segment_check(struct word_segment *s)
{
    bool is_valid = !atomic_load(&s->is_damaged) && (s->file == 0 || file_is_intact(s));
    for (uint32_t i = 1; is_valid && i < s->head.slots; i++) {
        is_valid = s->rows[i - 1] < s->rows[i];
    }
    for (uint32_t i = 0; is_valid && i < s->head.buckets; i++) {
        is_valid = bucket_is_valid(s, i);
        if (s->file != 0) {
            atomic_store_explicit(&s->is_checked[i], is_valid, memory_order_relaxed);
        }
    }
    if (!is_valid) {
        word_segment_mark_damaged(s);
    }
    return is_valid;
}

/* --- reading ---------------------------------------------------------------------------------- */

struct word_entry word_entry_at(const char *base, size_t at)
{
    const uint16_t *head = (const void *)(base + at);
    const size_t groups_at = at + WORD_ENTRY_HEAD + head[3] + head[3] % 2;
    return (struct word_entry){ .code = bytes_get_le64(head) << 16,
                                .word = slice_make(base + at + WORD_ENTRY_HEAD, head[3]),
                                .groups_len = head[4],
                                .base = base,
                                .head_at = groups_at,
                                .rows_at = groups_at + (size_t)head[4] * WORD_GROUP_HEAD };
}

struct word_entry word_segment_entry(const struct word_segment *s, size_t at)
{
    return word_entry_at(s->bytes, at);
}

struct word_positions word_entry_finish(const struct word_segment *s, struct word_entry *e)
{
    for (struct word_group skipped; word_entry_next(e, &skipped);) {
    }
    if (!word_segment_has_positions(s)) {
        return (struct word_positions){ NULL, 0 };
    }
    const size_t at = e->rows_at + e->rows_at % sizeof(uint32_t);
    const uint32_t *len = (const void *)(e->base + at);
    e->rows_at = at + (1 + (size_t)*len) * sizeof(*len);
    return (struct word_positions){ len + 1, *len };
}

/* Returns false if the bucket is damaged. */
static bool check_bucket(struct word_segment *s, uint32_t bucket)
{
    if (s->file == 0 || atomic_load_explicit(&s->is_checked[bucket], memory_order_relaxed)) {
        return true;
    }
    if (!bucket_is_valid(s, bucket)) {
        word_segment_mark_damaged(s);
        return false;
    }
    atomic_store_explicit(&s->is_checked[bucket], true, memory_order_relaxed);
    return true;
}

/* The search for one code in its bucket. */
struct word_probe {
    uint32_t at, end; /* offsets of the entries that are left */
    uint32_t word;    /* its place among the codes */
};

/* Reads the probe's next entry, and returns whether it must go on. */
static bool step(const struct word_segment *s, struct word_probe *p, struct word_entry *out)
{
    struct word_entry e = word_segment_entry(s, p->at);
    if (e.code == out->code) {
        *out = e;
    }
    if (e.code >= out->code) {
        return false;
    }
    (void)word_entry_finish(s, &e);
    p->at = (uint32_t)e.rows_at;
    __builtin_prefetch(s->bytes + p->at);
    return p->at < p->end;
}

static struct word_entry find_in_excerpt(const struct word_segment *s, uint64_t code)
{
    size_t at = 0;
    LOWER_BOUND(at, s->excerpt_len, s->excerpt[at].code < code);
    assert(at < s->excerpt_len && s->excerpt[at].code == code);
    return s->excerpt[at];
}

/* Each step of a probe waits for memory, so the probes take turns and their waits overlap. */
static bool find_some(struct word_segment *s, const uint64_t *codes, uint32_t len,
                      struct word_entry *out)
{
    struct word_probe probes[PROBES_MAX];
    uint32_t open = 0;
    assert(s->remote == NULL);
    if (s->excerpt != NULL) {
        for (uint32_t i = 0; i < len; i++) {
            out[i] = find_in_excerpt(s, codes[i]);
        }
        return true;
    }
    for (uint32_t i = 0; i < len; i++) {
        __builtin_prefetch(&s->directory[word_bucket_of(codes[i], s->head.buckets)]);
    }
    for (uint32_t i = 0; i < len; i++) {
        const uint32_t bucket = word_bucket_of(codes[i], s->head.buckets);
        if (!check_bucket(s, bucket)) {
            return false;
        }
        const struct word_probe p = { s->directory[bucket].begin, s->directory[bucket + 1].begin,
                                      i };
        __builtin_prefetch(s->bytes + p.at);
        out[i] = (struct word_entry){ .code = codes[i] };
        probes[open] = p;
        open += p.at < p.end;
    }
    while (open > 0) {
        uint32_t kept = 0;
        for (uint32_t i = 0; i < open; i++) {
            probes[kept] = probes[i];
            kept += step(s, &probes[kept], &out[probes[kept].word]);
        }
        open = kept;
    }
    return true;
}

bool word_segment_find_all(struct word_segment *s, const uint64_t *codes, size_t len,
                           struct word_entry *out)
{
    for (size_t at = 0; at < len; at += PROBES_MAX) {
        const size_t some = len - at < PROBES_MAX ? len - at : PROBES_MAX;
        if (!find_some(s, codes + at, (uint32_t)some, out + at)) {
            return false;
        }
    }
    return true;
}

bool word_segment_find(struct word_segment *s, uint64_t code, struct word_entry *out)
{
    return find_some(s, &code, 1, out);
}

static void count_rows(const struct word_segment *s, const struct rows_block *rows, uint64_t *texts,
                       uint64_t *tokens)
{
    const uint16_t *list = rows->data;
    const uint64_t *words = rows->data;
    for (uint32_t i = 0; i < (rows->dense ? s->head.slots : rows->len); i++) {
        const uint32_t length = rows->dense ? s->lengths[i] * (uint32_t)rows_bit(words, s->rows[i])
                                            : word_segment_length(s, list[i]);
        *texts += length > 0;
        *tokens += length;
    }
}

/* A tenant or a reader asks for the same rows with each of its searches. */
void word_segment_count(struct word_segment *s, const struct rows_block *rows, uint64_t *texts,
                        uint64_t *tokens)
{
    if (s->remote != NULL) {
        word_remote_count(s->remote, texts, tokens);
        return;
    }
    if (!rows->dense) {
        count_rows(s, rows, texts, tokens);
        return;
    }
    const uint64_t hash = hash64(rows->data, ROWS_WORDS * sizeof(uint64_t));
    struct word_totals *kept = &s->totals[hash % WORD_TOTALS_MAX];
    uint64_t sums = atomic_load(&kept->sums);
    if ((atomic_load(&kept->check) ^ sums) != hash) {
        uint64_t own_texts = 0;
        uint64_t own_tokens = 0;
        count_rows(s, rows, &own_texts, &own_tokens);
        sums = own_tokens * (ROWS_BLOCK + 1) + own_texts;
        atomic_store(&kept->sums, sums);
        atomic_store(&kept->check, hash ^ sums);
    }
    *texts += sums % (ROWS_BLOCK + 1);
    *tokens += sums / (ROWS_BLOCK + 1);
}
