/* A sealed shard from anywhere: it is refused with a reason, or it answers or fails each request,
 * remote and as a local copy. The same holds for turning it back.
 *
 * The input is patches of a good one, each after a byte that chooses a piece of its head or of an
 * object. Blocks have no checksums here, and the seals of the state's values are made to fit, since
 * whoever forges a publication can compute both. The first byte says which uses are tried. */
#include "base/hash.h"
#include "base/log.h"
#include "base/order.h"
#include "shard/log/log_store.h"
#include "shard/sealed/sealed.h"
#include "shard/shard_private.h"
#include "shard/state/state_tables.h"
#include "tests/fuzz/patch.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define POINTS 600
#define DIM 8
#define MEMBERS_MAX 16
#define VALUES_MAX 16384
#define PIECE_BYTES 16384U

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

/* The head comes first, and has no name. */
struct member {
    char name[RANGE_NAME_MAX];
    size_t len;
    char *good, *forged;
};

/* Where a value lies that begins with the seal of all of it. */
struct sealed_value {
    const struct member *member;
    size_t key_at, key_len, at, len;
};

static struct member members[MEMBERS_MAX];
static size_t members_len = 1;
static struct sealed_value values[VALUES_MAX];
static size_t values_len;
static struct shard_config config;
static char dir[64];

static void require(bool good)
{
    if (!good) {
        abort();
    }
}

/* --- a store without checksums ---------------------------------------------------------------- */

static enum shoal_err leave_block(const struct block_codec *c, const struct block_name *object,
                                  uint32_t number, char *block, size_t len)
{
    (void)c;
    (void)object;
    (void)number;
    memset(block + len, 0, BLOCK_TAG_BYTES);
    return SHOAL_OK;
}

static void name_object(const struct block_codec *c, struct slice data, struct block_name *out)
{
    (void)c;
    block_checksums.name(&block_checksums, data, out);
}

static const struct block_codec unchecked = { name_object, leave_block, leave_block };

static void keep(struct member *m, struct slice bytes)
{
    m->len = bytes.len;
    m->good = malloc(bytes.len);
    m->forged = malloc(bytes.len);
    require(m->good != NULL && m->forged != NULL);
    memcpy(m->good, bytes.data, bytes.len);
}

static enum shoal_err put(void *arg, const char *name, struct slice bytes, struct errbuf *why)
{
    (void)arg;
    (void)why;
    require(members_len < MEMBERS_MAX);
    (void)snprintf(members[members_len].name, RANGE_NAME_MAX, "%s", name);
    keep(&members[members_len++], bytes);
    return SHOAL_OK;
}

static enum shoal_err get(struct range_source *s, struct range_get *gets, size_t len,
                          struct errbuf *why)
{
    (void)s;
    for (struct range_get *g = gets; g < gets + len; g++) {
        const struct member *m = members + 1;
        while (m < members + members_len && strcmp(m->name, g->name) != 0) {
            m++;
        }
        if (m == members + members_len) {
            return err_set(why, SHOAL_ENOTFOUND, "%s", g->name);
        }
        const uint64_t at = min_u64(g->offset, m->len);
        TRY(buf_append(&g->bytes, m->forged + at, min_u64(g->len, m->len - at)));
    }
    return SHOAL_OK;
}

/* --- a good one ------------------------------------------------------------------------------- */

static void write_op(struct shard *s, const struct op *op)
{
    struct shard_written written;
    SCOPED(buf_release) struct buf b = buf_make(1U << 20);
    require(op_encode(&b, op) == SHOAL_OK);
    require(shard_write(s, buf_slice(&b), SHARD_VISIBLE,
                        clock_mono_ns(clock_real()) + (60 * NS_PER_S), &written, NULL) == SHOAL_OK);
}

static void fill(struct shard *s)
{
    static const char *const fields[] = {
        "{\"field_name\":\"n\",\"field_schema\":\"integer\"}",
        "{\"field_name\":\"k\",\"field_schema\":\"keyword\"}",
        "{\"field_name\":\"t\",\"field_schema\":{\"type\":\"text\",\"scoring\":true}}",
    };
    static const char file[ATTACHMENT_FILE_BYTES_MIN];
    static struct point_id ids[POINTS];
    static float rows[POINTS][DIM];
    static struct vectors vectors[POINTS];
    static struct slice payloads[POINTS];
    static char texts[POINTS][96];
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
        const struct slice field = slice_from_str(fields[i]);
        write_op(s, &(struct op){ .kind = OP_CREATE_INDEX, .payloads = &field });
    }
    for (uint32_t i = 0; i < POINTS; i++) {
        ids[i] = point_id_num(i);
        for (uint32_t d = 0; d < DIM; d++) {
            rows[i][d] = (float)(i * 37 % (11 + d)) + 1;
        }
        vectors[i] = vectors_single(rows[i]);
        (void)snprintf(texts[i], sizeof(texts[i]), "{\"n\":%u,\"k\":\"k%u\",\"t\":\"w%u v%u\"%s}",
                       i % 20, i % 7, i % 5, i % 9,
                       i % 100 == 9 ? ",\"_expires_at\":\"2001-01-01T00:00:00Z\"" : "");
        payloads[i] = slice_from_str(texts[i]);
    }
    write_op(s, &(struct op){ .kind = OP_UPSERT,
                              .points_len = POINTS,
                              .points = ids,
                              .of = { { .dim = DIM } },
                              .vectors = vectors,
                              .payloads = payloads });
    write_op(s, &(struct op){ .kind = OP_DELETE, .points_len = 2, .points = ids + 50 });
    const struct slice bytes = slice_make(file, sizeof(file));
    write_op(s,
             &(struct op){ .kind = OP_ATTACH, .points_len = 1, .points = ids, .payloads = &bytes });
}

/* One that a block's tag cuts in two is not found, and keeps its seal. */
static enum shoal_err find_value(void *arg, struct slice key, struct slice value,
                                 struct errbuf *why)
{
    struct slice inner;
    (void)arg;
    (void)why;
    for (const struct member *m = members; m < members + members_len; m++) {
        const char *at = memmem(m->good, m->len, value.data, value.len);
        const size_t reach = key.len + 8;
        const char *key_at = at != NULL && (size_t)(at - m->good) >= reach
                                 ? memmem(at - reach, reach, key.data, key.len)
                                 : NULL;
        if (key_at != NULL && state__open(STATE_META, key, value, &inner, NULL) == SHOAL_OK) {
            require(values_len < VALUES_MAX);
            values[values_len++] = (struct sealed_value){ m, (size_t)(key_at - m->good), key.len,
                                                          (size_t)(at - m->good), value.len };
        }
    }
    return SHOAL_OK;
}

static void seal(struct shard *s)
{
    SCOPED(buf_release) struct buf head = buf_make(SEALED_HEAD_BYTES_MAX);
    SCOPED(store_read_end) struct store_txn *txn = NULL;
    const struct seal_config sealing = { .sink.put = put, .codec = &unchecked };
    require(shard_seal(s, &sealing, &head, NULL) == SHOAL_OK);
    keep(&members[0], buf_slice(&head));
    require(store_read_begin(state_store(s->state), &txn, NULL) == SHOAL_OK);
    for (int t = 0; t < STATE_TABLES_LEN; t++) {
        require(store_each(txn, s->state->tables[t], slice_make(NULL, 0), find_value, NULL, NULL) ==
                SHOAL_OK);
    }
    require(values_len > POINTS);
}

static void clean(void)
{
    pool_free(config.builders);
    log_store_close(config.log);
    (void)disk_real()->remove_tree(disk_real()->arg, dir, NULL);
}

/* In memory where there is a file system for that, since each input makes files. */
static void make_good(void)
{
    static char path[96];
    struct shard *s = NULL;
    log_setup(&(struct log_config){ .level = LOG_LEVEL_OFF, .fd = 2 });
    (void)snprintf(dir, sizeof(dir), "%s/fuzz_sealed.XXXXXX",
                   access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
    require(mkdtemp(dir) != NULL && atexit(clean) == 0);
    (void)snprintf(path, sizeof(path), "%s/log.mdb", dir);
    config = (struct shard_config){ .id = 1,
                                    .dir = path,
                                    .schema = schema_single(DIM, DISTANCE_EUCLID),
                                    .options.spaces[0].index = INDEX_IVF_FLAT,
                                    .map_bytes = 1U << 20,
                                    .disk = disk_real(),
                                    .clock = clock_real(),
                                    .rand = rand_system() };
    const struct log_store_config log = { .path = path, .clock = clock_real() };
    const struct pool_config pool = {
        .name = "build", .threads_len = 2, .queue_len_max = 8, .clock = clock_real()
    };
    require(log_store_open(&log, &config.log, NULL) == SHOAL_OK);
    require(pool_new(&pool, &config.builders, NULL) == SHOAL_OK);
    (void)snprintf(path, sizeof(path), "%s/good", dir);
    require(shard_open(&config, &s, NULL) == SHOAL_OK);
    fill(s);
    seal(s);
    shard_close(s);
    (void)snprintf(path, sizeof(path), "%s/forged", dir);
}

/* --- patches ---------------------------------------------------------------------------------- */

/* Half of the choices go to single values, most of which are small beside the vectors. */
static void patch_one(uint8_t choice, const uint8_t **data, size_t *len)
{
    if (choice % 2 == 1) {
        const size_t spread = hash64(*data, 2) % values_len;
        const size_t last = values_len - 1 - (spread % 64);
        const struct sealed_value *v = &values[choice % 8 == 1   ? spread % 4
                                               : choice % 8 == 3 ? spread
                                                                 : last];
        patch_next(v->member->forged + v->key_at, v->at + v->len - v->key_at, data, len);
        return;
    }
    require(members_len > 1);
    const struct member *m = &members[choice % 4 == 0 ? 0 : 1 + (choice / 4 % (members_len - 1))];
    const size_t at = (choice / 4U) * PIECE_BYTES % (m->len + PIECE_BYTES - 1) / PIECE_BYTES *
                      PIECE_BYTES % m->len;
    patch_next(m->forged + at, min_u64(m->len - at, PIECE_BYTES), data, len);
}

static void forge(const uint8_t *data, size_t len)
{
    for (size_t i = 0; i < members_len; i++) {
        memcpy(members[i].forged, members[i].good, members[i].len);
    }
    while (len > 1 + PATCH_HEAD) {
        len--;
        const uint8_t choice = *data++;
        patch_one(choice, &data, &len);
    }
    for (const struct sealed_value *v = values; v < values + values_len; v++) {
        state__seal(slice_make(v->member->forged + v->key_at, v->key_len),
                    (uint8_t *)v->member->forged + v->at + STATE_SEAL_LEN, v->len - STATE_SEAL_LEN);
    }
}

/* --- use -------------------------------------------------------------------------------------- */

static size_t ask_with(struct shard *s, const struct filter *filter, struct arena *arena)
{
    static const float vector[DIM] = { 1, 2, 3 };
    static const float weights[] = { 1, 2 };
    const struct point_id ids[] = { point_id_num(0), point_id_num(300), point_id_num(50) };
    const struct shard_fetch all = { .with_payload = true, .spaces = 1 };
    const uint64_t a = word_code(SLICE_LIT("w1"));
    const uint64_t b = word_code(SLICE_LIT("v2"));
    const uint64_t codes[] = { min_u64(a, b), max_u64(a, b) };
    struct shard_request requests[] = {
        { SHARD_SEARCH, .what = all, .search = { .vector = vector, .k = 10 } },
        { SHARD_SEARCH, .search = { .vector = vector, .k = 10, .params.exact = true } },
        { SHARD_SEARCH, .what = all,
          .search = { .text = { SLICE_LIT("t"), codes, weights, 2, 1.2F, 0.75F, 2 }, .k = 10 } },
        { SHARD_WORDS, .words = { .key = SLICE_LIT("t"), .text = SLICE_LIT("w1 v2") } },
        { SHARD_FETCH, .what = all, .fetch = { ids, 3, NULL } },
        { SHARD_FETCH, .what.attachment = true, .fetch = { ids, 3, NULL } },
        { SHARD_SCROLL, .scroll = { .limit = 100, .what = all } },
        { SHARD_ORDER, .order = { SLICE_LIT("n"), true, .limit = 100, .what = all } },
        { SHARD_FACET, .facet = { SLICE_LIT("k"), .limit = 10 } },
        { .kind = SHARD_COUNT },
        { .kind = SHARD_INFO },
    };
    size_t failures = 0;
    for (size_t i = 0; i < sizeof(requests) / sizeof(*requests); i++) {
        struct shard_answer answer;
        if (shard_request_filter(&requests[i]) != NULL) {
            *shard_request_filter(&requests[i]) = filter;
        }
        failures += shard_answer(s, &requests[i], arena, &answer) != SHOAL_OK;
    }
    return failures;
}

static size_t ask(struct shard *s)
{
    static const char *const filters[] = {
        "{}",
        "{\"must\":[{\"key\":\"k\",\"match\":{\"value\":\"k3\"}}]}",
        "{\"should\":[{\"key\":\"n\",\"range\":{\"gt\":15}},{\"key\":\"t\",\"match\":{\"text\":"
        "\"w1\"}}],\"must_not\":[{\"key\":\"k\",\"match\":{\"any\":[\"k5\",\"k6\"]}},"
        "{\"key\":\"x\",\"match\":{\"value\":1}}]}",
    };
    SCOPED(arena_release) struct arena arena = arena_make(64U << 20);
    size_t failures = 0;
    for (size_t i = 0; i < sizeof(filters) / sizeof(*filters); i++) {
        const struct filter *filter = NULL;
        require(filter_parse_text(slice_from_str(filters[i]), &arena, &filter, NULL) == SHOAL_OK);
        failures += ask_with(s, filter, &arena);
    }
    return failures;
}

static size_t read_it(struct sealed_source source, bool copies)
{
    const struct sealed_config opening = {
        .source = source, .id = 2, .schema = config.schema, .dir = dir, .clock = clock_real()
    };
    struct shard *s = NULL;
    if (sealed_open(&opening, &s, NULL) != SHOAL_OK) {
        return 1;
    }
    size_t failures = copies && sealed_make_local(s, NULL) != SHOAL_OK;
    failures += ask(s);
    shard_close(s);
    return failures;
}

static size_t turn_back(struct sealed_source source)
{
    struct snapshot_info info;
    SCOPED(sealed_snapshot_end) struct sealed_snapshot *p = NULL;
    size_t failures = sealed_snapshot_begin(&source, config.dir, NULL, &p, NULL) != SHOAL_OK;
    if (sealed_install(&config, &source, true, NULL, &info, NULL) != SHOAL_OK) {
        require(access(config.dir, F_OK) != 0);
        return failures + 1;
    }
    require(config.disk->remove_tree(config.disk->arg, config.dir, NULL) == SHOAL_OK);
    return failures;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static struct range_source store = { .read = get };
    if (members[0].len == 0) {
        make_good();
    }
    if (len == 0) {
        return 0;
    }
    forge(data + 1, len - 1);
    const struct sealed_source source = { slice_make(members[0].forged, members[0].len),
                                          { .source = &store, .codec = &unchecked } };
    const size_t failures = data[0] % 8 == 7 ? turn_back(source) : read_it(source, data[0] % 2);
    require(failures == 0 || len > 2 + PATCH_HEAD); /* Without a patch all works. */
    return 0;
}
