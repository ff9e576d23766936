#include "server/backup/backup_parts.h"

#include "base/array.h"
#include "base/cdc.h"
#include "base/disk.h"
#include "base/hash.h"
#include "base/json/json_codec.h"
#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/pool_each.h"
#include "base/tar.h"
#include "base/thread.h"
#include "server/backup/store_json.h"
#include "server/snapshot/archive.h"
#include "shard/blocks/block_cipher.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The largest part: what is in memory at a time, and sent again when the network fails. */
#define PART_BYTES (16u << 20)
/* A state's parts have about twice this. They are small because the points of one document lie all
 * over it. They grow fourfold where a snapshot passes SMALL_FILE_BYTES, and each fourfold of that,
 * so that their list stays short. */
#define STATE_PART_BYTES_MIN ((size_t)64 << 10)
#define SMALL_FILE_BYTES ((uint64_t)16 << 30)
/* Only one part that is larger is in memory at a time. */
#define SMALL_PART_BYTES (1u << 20)
#define PART_LOCKS 128u

void backup_part_name(const char *sha256, char out[BACKUP_PART_NAME_MAX])
{
    (void)snprintf(out, BACKUP_PART_NAME_MAX, "parts/%.2s/%s", sha256, sha256);
}

uint64_t backup_part_stored_len(const struct backup_part *part)
{
    return part->is_encrypted ? BLOCK_NAME_BYTES + block_stored_len(part->bytes) : part->bytes;
}

bool backup_parts_have_key(const struct backup_parts *parts, const struct cipher_key *key)
{
    return memcmp(&parts->key, key, sizeof(*key)) == 0;
}

int backup_part_order(const void *a, const void *b)
{
    return strcmp(((const struct backup_part *)a)->sha256, ((const struct backup_part *)b)->sha256);
}

void backup_parts_release(struct backup_parts *parts)
{
    mem_free(parts->list);
    mem_free(parts->members);
    *parts = (struct backup_parts){ .list = NULL };
}

static enum shoal_err encrypt_part(const struct cipher_key *key, struct slice bytes,
                                   struct buf *out)
{
    SCOPED(block_cipher_wipe) struct block_cipher cipher = {};
    return block_head_encode(block_cipher_init(&cipher, key), bytes, out, NULL);
}

static enum shoal_err decrypt_part(const struct cipher_key *key, struct slice stored,
                                   struct buf *out, struct errbuf *why)
{
    SCOPED(block_cipher_wipe) struct block_cipher cipher = {};
    return block_head_decode(block_cipher_init(&cipher, key), stored, out, NULL, why);
}

/* --- cutting ---------------------------------------------------------------------------------- */

struct cutting {
    struct archive *archive;
    const struct snapshot_reuse *reuse;
    const struct backup_parts *earlier;
    struct backup_parts *out;
    size_t list_cap, members_cap;
    size_t member; /* of the file, the next one */
    uint64_t end;  /* of the last part */
};

static enum shoal_err read_to_cut(void *arg, uint64_t offset, void *buf, size_t len,
                                  struct errbuf *why)
{
    return archive_read(((struct cutting *)arg)->archive, offset, buf, len, why);
}

static enum shoal_err add_part(void *arg, uint64_t offset, struct slice bytes)
{
    struct cutting *c = arg;
    struct backup_part part = { .offset = offset,
                                .bytes = bytes.len,
                                .is_encrypted = cipher_key_is_set(&c->out->key) };
    SCOPED(buf_release) struct buf encrypted = buf_make(BACKUP_OBJECT_MAX);
    TRY(part.is_encrypted ? encrypt_part(&c->out->key, bytes, &encrypted) : SHOAL_OK);
    const struct slice stored = part.is_encrypted ? buf_slice(&encrypted) : bytes;
    digest_of(stored.data, stored.len, part.sha256);
    return ARRAY_PUSH(NULL, c->out->list, c->out->len, &c->list_cap, part);
}

/* Cuts the bytes from the end of the last part to `end`. */
static enum shoal_err cut_until(struct cutting *c, uint64_t end, size_t bytes_min,
                                struct errbuf *why)
{
    const struct cdc_stream stream = { .begin = c->end,
                                       .end = end,
                                       .until = end,
                                       .bytes_min = bytes_min,
                                       .bytes_max = 8 * bytes_min < PART_BYTES ? 8 * bytes_min
                                                                               : PART_BYTES,
                                       .read = read_to_cut,
                                       .take = add_part,
                                       .arg = c };
    c->end = end;
    return cdc_cut(&stream, why);
}

/* Its parts begin with its header. */
static enum shoal_err cut_member(struct cutting *c, const struct archive_shard *shard, size_t k,
                                 size_t bytes_min, struct errbuf *why)
{
    struct backup_parts *out = c->out;
    struct kept_member m = {
        .stamp = c->reuse == NULL ? 0
                                  : ((const uint64_t *)(void *)c->reuse->stamps->data)[c->member++],
        .checksum = shard->checksums[k],
        .bytes = shard->members[k].bytes,
        .first_part = out->len
    };
    const uint64_t end = shard->offsets[k] + m.bytes + tar_padding(m.bytes);
    const struct kept_member *kept = snapshots_find_kept(c->reuse, m.stamp);
    TRY(kept == NULL ? cut_until(c, end, bytes_min, why) : SHOAL_OK);
    for (size_t i = 0; kept != NULL && i < kept->parts_len; i++) {
        struct backup_part part = c->earlier->list[kept->first_part + i];
        part.offset = c->end;
        part.is_reused = out->reuses = true;
        c->end += part.bytes;
        TRY(ARRAY_PUSH(NULL, out->list, out->len, &c->list_cap, part));
    }
    if (c->end != end) {
        return err_set(why, SHOAL_ECORRUPT, "the last backup's list of parts is damaged");
    }
    m.parts_len = out->len - m.first_part;
    return m.stamp == 0 ? SHOAL_OK
                        : ARRAY_PUSH(NULL, out->members, out->members_len, &c->members_cap, m);
}

/* A state is cut by its content. A segment never changes, so large parts of one size will do. */
static enum shoal_err cut_members(struct cutting *c, uint64_t bytes, struct errbuf *why)
{
    size_t state_min = STATE_PART_BYTES_MIN;
    for (uint64_t most = SMALL_FILE_BYTES; bytes > most && state_min < PART_BYTES / 4; most *= 4) {
        state_min *= 4;
    }
    size_t collections_len = 0;
    const struct archive_collection *list = archive_collections(c->archive, &collections_len);
    for (size_t i = 0; i < collections_len; i++) {
        for (size_t j = 0; j < list[i].shards_len; j++) {
            const struct archive_shard *shard = &list[i].shards[j];
            for (size_t k = 0; k < shard->members_len; k++) {
                TRY(cut_member(c, shard, k, k == 0 ? state_min : PART_BYTES, why));
            }
        }
    }
    return cut_until(c, bytes, PART_BYTES, why);
}

enum shoal_err backup_parts_cut(const char *path, const char *sha256, const struct cipher_key *key,
                                const struct snapshot_reuse *reuse,
                                const struct backup_parts *earlier, struct backup_parts *out,
                                struct errbuf *why)
{
    const struct disk *disk = disk_real();
    SCOPED(archive_close) struct archive *archive = NULL;
    *out = (struct backup_parts){ .key = *key };
    (void)snprintf(out->sha256, sizeof(out->sha256), "%s", sha256);
    TRY(disk->size(disk->arg, path, &out->bytes, why));
    TRY(archive_open(path, &archive, why));
    struct cutting c = { .archive = archive, .reuse = reuse, .earlier = earlier, .out = out };
    TRY(cut_members(&c, out->bytes, why));
    if (out->members_len > 0) {
        qsort(out->members, out->members_len, sizeof(*out->members), order_u64);
    }
    return SHOAL_OK;
}

/* --- many parts at once ----------------------------------------------------------------------- */

struct part_loop {
    const struct backup_parts *parts;
    const atomic_bool *cancel;
    backup_part_fn *each;
    void *arg;
    struct mutex locks[PART_LOCKS];
    atomic_bool has_failed;
    struct errbuf failure; /* the first one's, who sets has_failed */
};

/* Equal parts share a lock, so that no object is written twice at once. So do all large ones. */
static bool run_part(void *arg, size_t i, unsigned worker)
{
    struct part_loop *l = arg;
    struct backup_part *part = &l->parts->list[i];
    const uint64_t lock = part->bytes > SMALL_PART_BYTES ? 0 : hash64(part->sha256, DIGEST_HEX_LEN);
    struct errbuf why = { 0 };
    (void)worker;
    mutex_lock(&l->locks[lock % PART_LOCKS]);
    const bool is_over = atomic_load(&l->has_failed) ||
                         (l->cancel != NULL && atomic_load(l->cancel));
    const enum shoal_err rc = is_over ? SHOAL_ECANCELED : l->each(l->arg, part, &why);
    if (rc != SHOAL_OK && !atomic_exchange(&l->has_failed, true)) {
        l->failure = why;
        l->failure.code = rc;
    }
    mutex_unlock(&l->locks[lock % PART_LOCKS]);
    return rc == SHOAL_OK;
}

enum shoal_err backup_parts_each(const struct backup_parts *parts, const atomic_bool *cancel,
                                 backup_part_fn *each, void *arg, struct errbuf *why)
{
    struct part_loop l = { .parts = parts, .cancel = cancel, .each = each, .arg = arg };
    const struct pool_config config = { .name = "parts",
                                        .threads_len = BACKUP_CALLS_MAX - 1,
                                        .queue_len_max = BACKUP_CALLS_MAX };
    struct pool *pool = NULL; /* Few parts are not worth threads. */
    TRY(parts->len > BACKUP_CALLS_MAX ? pool_new(&config, &pool, why) : SHOAL_OK);
    for (size_t i = 0; i < PART_LOCKS; i++) {
        mutex_init(&l.locks[i]);
    }
    pool_each(pool, config.threads_len, parts->len, run_part, &l);
    pool_free(pool);
    for (size_t i = 0; i < PART_LOCKS; i++) {
        mutex_release(&l.locks[i]);
    }
    return l.failure.code == SHOAL_OK ? SHOAL_OK : err_pass(why, &l.failure);
}

/* --- sending and fetching --------------------------------------------------------------------- */

/* Fills the empty buffer with the part, and checks it. */
static enum shoal_err get_part(const struct backup_part *part, struct backup_store *store,
                               struct buf *bytes, struct errbuf *why)
{
    char name[BACKUP_PART_NAME_MAX];
    char sum[DIGEST_HEX_LEN + 1];
    backup_part_name(part->sha256, name);
    TRY(backup_store_blame(store, name, store->ops->get(store, name, bytes, why), why));
    digest_of(bytes->data, bytes->len, sum);
    return strcmp(sum, part->sum[0] != '\0' ? part->sum : part->sha256) == 0
               ? SHOAL_OK
               : err_set(why, SHOAL_ECORRUPT, "%s in the store of the backups is damaged", name);
}

/* Parts come from a store or else from a file, and go to a store or to a file. */
struct part_transfer {
    struct backup_store *from;
    struct backup_store *spare;
    struct archive *archive;
    const struct cipher_key *key; /* if either side is a file */
    struct backup_store *to;
    int fd;
    _Atomic uint64_t sent;
    backup_part_fn *step; /* of a survey */
    atomic_bool has_damage;
    struct errbuf damage; /* the first one's, who sets has_damage */
};

static enum shoal_err survey_part(void *arg, struct backup_part *part, struct errbuf *why)
{
    struct part_transfer *t = arg;
    const enum shoal_err rc = t->step(t, part, why);
    if (rc != SHOAL_ECORRUPT) {
        return rc;
    }
    part->health = PART_BAD;
    if (!atomic_exchange(&t->has_damage, true)) {
        (void)err_set(&t->damage, rc, "%s", err_why(why, rc));
    }
    return SHOAL_OK;
}

/* Takes the step with every part, and goes on past the bad ones. */
static enum shoal_err survey(const struct backup_parts *parts, const atomic_bool *cancel,
                             backup_part_fn *step, struct part_transfer *t, struct errbuf *why)
{
    t->step = step;
    TRY(backup_parts_each(parts, cancel, survey_part, t, why));
    return t->damage.code == SHOAL_OK ? SHOAL_OK : err_pass(why, &t->damage);
}

static enum shoal_err look_for_part(void *arg, struct backup_part *part, struct errbuf *why)
{
    struct backup_store *store = ((struct part_transfer *)arg)->to;
    char name[BACKUP_PART_NAME_MAX];
    backup_part_name(part->sha256, name);
    if (part->health == PART_BAD) {
        return backup_store_refuse_damaged(name, why);
    }
    const enum shoal_err rc = backup_store_expect(store, name, backup_part_stored_len(part), why);
    return rc == SHOAL_ENOTFOUND ? backup_store_blame(store, name, rc, why) : rc;
}

static enum shoal_err look_for_reused(void *arg, struct backup_part *part, struct errbuf *why)
{
    return part->is_reused ? look_for_part(arg, part, why) : SHOAL_OK;
}

static enum shoal_err read_part(const struct part_transfer *t, const struct backup_part *part,
                                struct buf *bytes, struct errbuf *why)
{
    if (t->from != NULL) {
        return get_part(part, t->from, bytes, why);
    }
    SCOPED(buf_release) struct buf plain = buf_make(BACKUP_OBJECT_MAX);
    struct buf *into = part->is_encrypted ? &plain : bytes;
    TRY(buf_reserve(into, part->bytes));
    into->len = part->bytes;
    TRY(archive_read(t->archive, part->offset, into->data, into->len, why));
    return part->is_encrypted ? encrypt_part(t->key, buf_slice(&plain), bytes) : SHOAL_OK;
}

static enum shoal_err send_part(void *arg, struct backup_part *part, struct errbuf *why)
{
    struct part_transfer *t = arg;
    char name[BACKUP_PART_NAME_MAX];
    SCOPED(buf_release) struct buf bytes = buf_make(BACKUP_OBJECT_MAX);
    backup_part_name(part->sha256, name);
    if (part->is_reused) {
        return SHOAL_OK;
    }
    if (part->health != PART_BAD) {
        const enum shoal_err rc = backup_store_expect(t->to, name, backup_part_stored_len(part),
                                                      why);
        if (rc != SHOAL_ENOTFOUND && rc != SHOAL_ECORRUPT) {
            return rc;
        }
        part->health = rc == SHOAL_ECORRUPT ? PART_BAD : part->health;
        err_clear(why);
    }
    TRY(read_part(t, part, &bytes, why));
    atomic_fetch_add(&t->sent, bytes.len);
    TRY(t->to->ops->put(t->to, name, buf_slice(&bytes), why));
    part->health = part->health == PART_BAD ? PART_REPLACED : part->health;
    return SHOAL_OK;
}

static enum shoal_err check_part(void *arg, struct backup_part *part, struct errbuf *why)
{
    SCOPED(buf_release) struct buf bytes = buf_make(BACKUP_OBJECT_MAX);
    if (part->health != PART_SOUND) {
        TRY(get_part(part, ((struct part_transfer *)arg)->from, &bytes, why));
        part->health = PART_SOUND;
    }
    return SHOAL_OK;
}

static enum shoal_err fetch_part(void *arg, struct backup_part *part, struct errbuf *why)
{
    const struct part_transfer *t = arg;
    SCOPED(buf_release) struct buf bytes = buf_make(BACKUP_OBJECT_MAX);
    const enum shoal_err rc = get_part(part, t->from, &bytes, why);
    TRY(rc == SHOAL_ECORRUPT ? SHOAL_OK : rc);
    part->health = rc == SHOAL_OK ? PART_SOUND : PART_BAD;
    if (rc == SHOAL_ECORRUPT) {
        buf_reset(&bytes);
        TRY(t->spare != NULL && get_part(part, t->spare, &bytes, NULL) == SHOAL_OK ? SHOAL_OK : rc);
    }
    SCOPED(buf_release) struct buf plain = buf_make(BACKUP_OBJECT_MAX);
    TRY(part->is_encrypted ? decrypt_part(t->key, buf_slice(&bytes), &plain, why) : SHOAL_OK);
    const int error = disk_write_all(t->fd, buf_slice(part->is_encrypted ? &plain : &bytes),
                                     part->offset);
    return error == 0 ? SHOAL_OK : err_errno(why, error, "writing a snapshot");
}

enum shoal_err backup_parts_send(const struct backup_parts *parts, const char *path,
                                 struct backup_store *store, const atomic_bool *cancel,
                                 uint64_t *sent, struct errbuf *why)
{
    struct part_transfer t = { .key = &parts->key, .to = store };
    TRY(parts->reuses ? survey(parts, cancel, look_for_reused, &t, why) : SHOAL_OK);
    enum shoal_err rc = archive_open(path, &t.archive, why);
    rc = rc != SHOAL_OK ? rc : backup_parts_each(parts, cancel, send_part, &t, why);
    archive_close(t.archive);
    *sent += t.sent;
    return rc;
}

enum shoal_err backup_parts_copy(const struct backup_parts *parts, struct backup_store *from,
                                 struct backup_store *to, const atomic_bool *cancel, uint64_t *sent,
                                 struct errbuf *why)
{
    struct part_transfer t = { .from = from, .to = to };
    const enum shoal_err rc = survey(parts, cancel, send_part, &t, why);
    *sent += t.sent;
    return rc;
}

enum shoal_err backup_parts_look(const struct backup_parts *parts, struct backup_store *store,
                                 const atomic_bool *cancel, struct errbuf *why)
{
    return survey(parts, cancel, look_for_part, &(struct part_transfer){ .to = store }, why);
}

enum shoal_err backup_parts_check(const struct backup_parts *parts, struct backup_store *store,
                                  const atomic_bool *cancel, struct errbuf *why)
{
    return survey(parts, cancel, check_part, &(struct part_transfer){ .from = store }, why);
}

enum shoal_err backup_parts_fetch(const struct backup_parts *parts, struct backup_store *store,
                                  struct backup_store *spare, const char *path,
                                  const atomic_bool *cancel, struct errbuf *why)
{
    struct part_transfer t = { .from = store,
                               .spare = spare,
                               .key = &parts->key,
                               .fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                                          DISK_FILE_MODE) };
    if (t.fd < 0) {
        return err_errno(why, errno, "%s", path);
    }
    const enum shoal_err rc = backup_parts_each(parts, cancel, fetch_part, &t, why);
    /* Whoever reads the file checks the sum of it all. */
    return close(t.fd) != 0 && rc == SHOAL_OK ? err_errno(why, errno, "writing a snapshot") : rc;
}

static enum shoal_err remove_part(void *arg, struct backup_part *part, struct errbuf *why)
{
    struct backup_store *store = arg;
    char name[BACKUP_PART_NAME_MAX];
    backup_part_name(part->sha256, name);
    return store->ops->remove(store, name, why);
}

enum shoal_err backup_parts_remove(const struct backup_parts *parts, struct backup_store *store,
                                   struct errbuf *why)
{
    return backup_parts_each(parts, NULL, remove_part, store, why);
}

/* --- as an object ----------------------------------------------------------------------------- */

static void write_part(struct json_writer *w, const void *value)
{
    const struct backup_part *part = value;
    JSON_ADD(w, KV_ARRAY(NULL, KV(NULL, part->sha256), KV(NULL, part->bytes),
                         KV_IF(part->sum[0] != '\0', KV(NULL, part->sum))));
}

static const struct json_key member_keys[] = {
    { JSON_FIELD("stamp", struct kept_member, stamp) },
    { JSON_FIELD("xxh3", struct kept_member, checksum) },
    { JSON_FIELD("bytes", struct kept_member, bytes) },
    { JSON_FIELD("first_part", struct kept_member, first_part) },
    { JSON_FIELD("parts", struct kept_member, parts_len) },
};
static const struct json_type member_type = { JSON_OBJECT_TYPE(struct kept_member, member_keys) };

/* Damage here would pass into every later backup, and no part's sum would show it. */
static uint64_t members_sum(const struct backup_parts *p)
{
    uint64_t sum = hash64(p->members, p->members_len * sizeof(*p->members));
    for (size_t i = 0; i < p->len; i++) {
        sum = hash64_seeded(p->list[i].sha256, DIGEST_HEX_LEN, sum + p->list[i].bytes);
    }
    return sum;
}

/* Damage here would fail a restore, although every part is sound. */
static uint64_t head_sum(const struct backup_parts *p)
{
    return hash64_seeded(p->sha256, DIGEST_HEX_LEN, p->reuses | ((unsigned)p->is_sealed << 1));
}

enum shoal_err backup_parts_save(const struct backup_parts *parts, struct backup_store *store,
                                 const char *name, struct errbuf *why)
{
    static const struct json_type part_type = { .size = sizeof(*parts->list), .write = write_part };
    char key[CIPHER_KEY_HEX_LEN + 1]; /* The store encrypts a list that has one. */
    cipher_key_print(&parts->key, key);
    return store_json_put(
        store, name,
        JSON_KVS(KV("bytes", parts->bytes), KV("sha256", parts->sha256),
                 KV_LIST("parts", parts->list, parts->len, part_type),
                 KV_IF(parts->reuses, KV("reuses", parts->reuses)),
                 KV_IF(parts->is_sealed, KV("sealed", parts->is_sealed)),
                 KV_IF(cipher_key_is_set(&parts->key), KV("key", key)),
                 KV_LIST("members", parts->members, parts->members_len, member_type),
                 KV("members_xxh3", members_sum(parts)), KV("head_xxh3", head_sum(parts))),
        why);
}

static bool read_sum(struct json_value v, char out[DIGEST_HEX_LEN + 1])
{
    struct slice text;
    if (!json_string(v, &text) || text.len != DIGEST_HEX_LEN) {
        return false;
    }
    memcpy(out, text.data, DIGEST_HEX_LEN);
    out[DIGEST_HEX_LEN] = '\0';
    return digest_is_hex(out);
}

/* [NAME, BYTES] or [NAME, BYTES, SUM], behind the one before. */
static bool read_listed(struct json_value v, uint64_t offset, struct backup_part *out)
{
    struct json_value item;
    struct json_iter it = json_iter(v);
    *out = (struct backup_part){ .offset = offset };
    return json_kind(v) == JSON_ARRAY && json_len(v) <= 3 && json_next(&it, NULL, &item) &&
           read_sum(item, out->sha256) && json_next(&it, NULL, &item) &&
           json_u64(item, &out->bytes) && out->bytes <= BACKUP_OBJECT_MAX &&
           (!json_next(&it, NULL, &item) || read_sum(item, out->sum));
}

/* Without them, as in the lists of releases before 0.6.0, nothing is reused. */
static void read_members(struct json_value root, struct backup_parts *out)
{
    struct json_value list;
    struct json_value v;
    uint64_t sum = 0;
    if (!json_get(root, "members", &list) || !json_get_u64(root, "members_xxh3", &sum)) {
        return;
    }
    out->members = mem_calloc(json_len(list) + 1, sizeof(*out->members));
    for (struct json_iter it = json_iter(list); out->members != NULL && json_next(&it, NULL, &v);) {
        struct kept_member *m = &out->members[out->members_len];
        out->members_len += json_decode(&member_type, v, NULL, m, NULL) == SHOAL_OK &&
                            m->first_part <= out->len && m->parts_len <= out->len - m->first_part;
    }
    out->members_len = members_sum(out) == sum ? out->members_len : 0;
}

static bool read_key(struct json_value root, struct backup_parts *out)
{
    struct json_value v;
    struct slice text;
    if (!json_get(root, "key", &v)) {
        return true;
    }
    for (size_t i = 0; i < out->len; i++) {
        out->list[i].is_encrypted = !out->is_sealed;
    }
    return json_string(v, &text) && cipher_key_parse(text, &out->key);
}

static bool read_parts(struct json_value root, struct backup_parts *out)
{
    struct json_value v;
    struct json_value part;
    uint64_t offset = 0;
    if (!json_get(root, "sha256", &v) || !read_sum(v, out->sha256) ||
        !json_get_u64(root, "bytes", &out->bytes) || !json_get(root, "parts", &v)) {
        return false;
    }
    out->list = mem_calloc(json_len(v) + 1, sizeof(*out->list));
    for (struct json_iter it = json_iter(v); out->list != NULL && json_next(&it, NULL, &part);) {
        if (!read_listed(part, offset, &out->list[out->len])) {
            return false;
        }
        offset += out->list[out->len++].bytes;
    }
    out->reuses = json_get(root, "reuses", &v);
    out->is_sealed = json_get(root, "sealed", &v);
    if (!read_key(root, out)) {
        return false;
    }
    out->is_doubtful = json_u64_or(root, "head_xxh3", head_sum(out)) != head_sum(out);
    read_members(root, out);
    return out->list != NULL && offset == out->bytes;
}

enum shoal_err backup_parts_load(struct backup_store *store, const char *name,
                                 struct backup_parts *out, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    *out = (struct backup_parts){ .list = NULL };
    const enum shoal_err rc = store_json_get(store, name, &doc, why);
    if (rc == SHOAL_EPARSE || (rc == SHOAL_OK && !read_parts(json_root(doc), out))) {
        backup_parts_release(out);
        return backup_store_refuse_damaged(name, why);
    }
    return rc;
}
