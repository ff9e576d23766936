/* A shard's picture from anywhere: it is installed, or refused with a reason, and what is installed
 * answers.
 *
 * The input is patches of a good picture's members, each after a byte that chooses the member. The
 * seals of the state's values are then made to fit, since whoever forges a file can reckon them. */
#include "base/bytes.h"
#include "base/clock.h"
#include "base/disk.h"
#include "base/log.h"
#include "base/pool.h"
#include "base/rand.h"
#include "shard/log/log_store.h"
#include "shard/shard_private.h"
#include "shard/snapshot.h"
#include "shard/state/state_dump_format.h"
#include "shard/state/state_tables.h"
#include "tests/fuzz/patch.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define POINTS 300
#define DIM 3
#define MEMBERS_MAX 4
#define MEMBER_BYTES_MAX (4u << 20)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

struct picture {
    struct snapshot_member members[MEMBERS_MAX];
    char *bytes[MEMBERS_MAX];
    size_t len;
};

static struct shard_config config;
static char dir[64];

static void require(bool good)
{
    if (!good) {
        abort();
    }
}

static uint64_t soon(void)
{
    return clock_mono_ns(clock_real()) + 60000000000ull;
}

/* --- a good one ------------------------------------------------------------------------------- */

static void write_op(struct shard *s, const struct op *op)
{
    struct shard_written written;
    struct buf b;
    buf_init(&b, 1u << 20);
    require(op_encode(&b, op) == SHOAL_OK);
    require(shard_write(s, buf_slice(&b), SHARD_VISIBLE, soon(), &written, NULL) == SHOAL_OK);
    buf_release(&b);
}

static void upsert(struct shard *s, uint64_t first, uint32_t len)
{
    static struct point_id ids[POINTS];
    static float rows[POINTS][DIM];
    static struct vectors vectors[POINTS];
    static struct slice payloads[POINTS];
    static char texts[POINTS][48];
    for (uint32_t i = 0; i < len; i++) {
        ids[i] = point_id_num(first + i);
        for (uint32_t d = 0; d < DIM; d++) {
            rows[i][d] = (float)((first + i) * 37 % (11 + d)) + 1;
        }
        vectors[i] = vectors_single(rows[i]);
        const int n = snprintf(texts[i], sizeof(texts[i]), "{\"n\":%u,\"t\":\"w%u\"}", i, i % 5);
        payloads[i] = slice_make(texts[i], (size_t)n);
    }
    const struct op op = { .kind = OP_UPSERT,
                           .points_len = len,
                           .points = ids,
                           .of = { { .dim = DIM } },
                           .vectors = vectors,
                           .payloads = payloads };
    write_op(s, &op);
}

/* A segment with dead rows, growing rows, two payload indexes, an attachment in a file. */
static void fill(struct shard *s)
{
    const struct slice fields[2] = {
        SLICE_LIT("{\"field_name\":\"n\",\"field_schema\":\"integer\"}"),
        SLICE_LIT("{\"field_name\":\"t\",\"field_schema\":\"text\"}"),
    };
    const struct point_id gone[2] = { point_id_num(3), point_id_num(200) };
    for (int i = 0; i < 2; i++) {
        write_op(s, &(struct op){ .kind = OP_CREATE_INDEX, .payloads = &fields[i] });
    }
    upsert(s, 0, POINTS);
    require(shard_optimize(s, soon(), NULL) == SHOAL_OK);
    write_op(s, &(struct op){ .kind = OP_DELETE, .points_len = 2, .points = gone });
    upsert(s, POINTS, 20);
    static const char file[ATTACHMENT_FILE_BYTES_MIN];
    const struct point_id owner = point_id_num(4);
    const struct slice bytes = slice_make(file, sizeof(file));
    write_op(s, &(struct op){
                    .kind = OP_ATTACH, .points_len = 1, .points = &owner, .payloads = &bytes });
}

static void take(struct shard *s, struct picture *out)
{
    char scratch[80];
    struct shard_snapshot *p = NULL;
    struct snapshot_info info;
    (void)snprintf(scratch, sizeof(scratch), "%s/scratch", dir);
    require(shard_snapshot_begin(s, scratch, NULL, NULL, &p, NULL) == SHOAL_OK);
    shard_snapshot_info(p, &info);
    require(info.members_len > 1 && info.members_len <= MEMBERS_MAX);
    out->len = info.members_len;
    for (size_t i = 0; i < out->len; i++) {
        out->members[i] = info.members[i];
        require(info.members[i].bytes <= MEMBER_BYTES_MAX);
        out->bytes[i] = malloc((size_t)info.members[i].bytes);
        require(out->bytes[i] != NULL);
        require(shard_snapshot_read(p, i, 0, out->bytes[i], (size_t)info.members[i].bytes, NULL) ==
                SHOAL_OK);
    }
    shard_snapshot_end(p);
}

static void clean(void)
{
    pool_free(config.builders);
    log_store_close(config.log);
    (void)disk_real()->remove_tree(disk_real()->arg, dir, NULL);
}

/* In memory where there is a file system for that, since each input makes a shard. */
static const struct picture *good(void)
{
    static struct picture made;
    static char path[96];
    if (made.len > 0) {
        return &made;
    }
    log_setup(&(struct log_config){ .level = LOG_LEVEL_OFF, .fd = 2 });
    (void)snprintf(dir, sizeof(dir), "%s/fuzz_snapshot.XXXXXX",
                   access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
    require(mkdtemp(dir) != NULL && atexit(clean) == 0);
    (void)snprintf(path, sizeof(path), "%s/log.mdb", dir);
    const struct log_store_config log = { .path = path, .clock = clock_real() };
    const struct pool_config pool = {
        .name = "build", .threads_len = 2, .queue_len_max = 8, .clock = clock_real()
    };
    require(log_store_open(&log, &config.log, NULL) == SHOAL_OK);
    require(pool_new(&pool, &config.builders, NULL) == SHOAL_OK);
    (void)snprintf(path, sizeof(path), "%s/good", dir);
    config.id = 1;
    config.dir = path;
    config.schema = schema_single(DIM, DISTANCE_EUCLID);
    config.options.spaces[0].index = INDEX_HNSW;
    config.map_bytes = 1u << 20;
    config.disk = disk_real();
    config.clock = clock_real();
    config.rand = rand_system();
    struct shard *s = NULL;
    require(shard_open(&config, &s, NULL) == SHOAL_OK);
    fill(s);
    take(s, &made);
    shard_close(s);
    (void)snprintf(path, sizeof(path), "%s/forged", dir);
    config.id = 2;
    return &made;
}

/* --- patches ---------------------------------------------------------------------------------- */

static void patch(struct picture *p, const uint8_t *data, size_t len)
{
    require(p->len > 0);
    while (len > 1 + PATCH_HEAD) {
        const size_t member = data[0] % p->len;
        data++;
        len--;
        patch_next(p->bytes[member], (size_t)p->members[member].bytes, &data, &len);
    }
}

/* Seals every value of a table; false where the entries end for want of sense. */
static bool seal_entries(char *bytes, size_t len, size_t *at, bool sealed)
{
    while (len - *at >= DUMP_ENTRY_HEAD) {
        const size_t key_len = bytes_get_le16(bytes + *at);
        const size_t value_len = bytes_get_le32(bytes + *at + 2);
        *at += DUMP_ENTRY_HEAD;
        if (key_len == 0 && value_len == 0) {
            return true;
        }
        if (key_len + value_len > len - *at) {
            return false;
        }
        char *value = bytes + *at + key_len;
        if (sealed && value_len >= STATE_SEAL_LEN) {
            state__seal(slice_make(bytes + *at, key_len), (uint8_t *)value + STATE_SEAL_LEN,
                        value_len - STATE_SEAL_LEN);
        }
        *at += key_len + value_len;
    }
    return false;
}

static void seal_state(char *bytes, size_t len)
{
    size_t at = DUMP_HEAD;
    bool more = true;
    while (more && at < len && bytes[at] != 0) {
        const struct slice name = slice_make(bytes + at + 1, (uint8_t)bytes[at]);
        at += 1 + name.len;
        if (at > len) {
            return;
        }
        bool sealed = true;
        for (int t = 0; t < STATE_TABLES_LEN; t++) {
            const enum state_table table = (enum state_table)t;
            sealed = sealed &&
                     (state__is_sealed(table) || !slice_is(name, state__table_name(table)));
        }
        more = seal_entries(bytes, len, &at, sealed);
    }
}

/* --- use -------------------------------------------------------------------------------------- */

static enum shoal_err read_member(void *arg, size_t member, uint64_t offset, void *buf, size_t len,
                                  struct errbuf *why)
{
    const struct picture *p = arg;
    (void)why;
    require(member < p->len && offset + len <= p->members[member].bytes);
    memcpy(buf, p->bytes[member] + offset, len);
    return SHOAL_OK;
}

/* What was verified does not fail. */
static void ask(struct shard *s)
{
    static const float vector[DIM] = { 1, 2, 3 };
    const struct shard_query q = { .vector = vector, .k = 10 };
    struct shard_hit hits[10];
    struct shard_plan plan;
    size_t n = 0;
    require(shard_search(s, &q, hits, &n, &plan, NULL) == SHOAL_OK);
}

static void install(struct picture *p)
{
    const struct snapshot_source source = {
        .read = read_member, .arg = p, .members = p->members, .members_len = p->len
    };
    struct snapshot_info info;
    struct shard *s = NULL;
    if (shard_snapshot_install(&config, &source, NULL, &info, NULL) != SHOAL_OK) {
        require(access(config.dir, F_OK) != 0);
        return;
    }
    require(shard__open_offline(&config, &s, NULL) == SHOAL_OK);
    ask(s);
    shard_close(s);
    require(config.disk->remove_tree(config.disk->arg, config.dir, NULL) == SHOAL_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct picture p = *good();
    for (size_t i = 0; i < p.len; i++) {
        const size_t bytes = (size_t)p.members[i].bytes;
        char *copy = malloc(bytes);
        require(copy != NULL);
        memcpy(copy, p.bytes[i], bytes);
        p.bytes[i] = copy;
    }
    patch(&p, data, len);
    seal_state(p.bytes[0], (size_t)p.members[0].bytes);
    install(&p);
    for (size_t i = 0; i < p.len; i++) {
        free(p.bytes[i]);
    }
    return 0;
}
