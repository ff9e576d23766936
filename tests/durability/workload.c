#include "tests/durability/workload.h"

#include "base/buf.h"
#include "base/hash.h"
#include "base/mem.h"
#include "shard/filter/filter.h"
#include "shard/log/log_store.h"
#include "shard/log/rlog.h"
#include "shard/shard_attachments.h"
#include "shard/shard_erase.h"

#include <assert.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define GROUP 7u
#define WAIT_NS 20000000000ull
#define ROOM_WAIT_NS 1500000000ull
#define POLL_NS 200000ull
#define PAD_MAX 6000u
#define PAYLOAD_MAX (PAD_MAX + 128)
#define FILE_BYTES ATTACHMENT_FILE_BYTES_MIN
#define WORDS 5U
#define SEAL_ROWS 48u
#define LOG_BYTES_KEEP ((uint64_t)48 << 10)
#define MAP_BYTES ((size_t)192 << 10)

enum step_kind {
    STEP_UPSERT,
    STEP_UPSERT_LARGE,
    STEP_DELETE,
    STEP_DELETE_FILTER,
    STEP_SET_TAG,
    STEP_OVERWRITE,
    STEP_CUT_TAG,
    STEP_VECTORS,
    STEP_ATTACH,
    STEP_INDEX_N,
    STEP_INDEX_WORDS,
    STEP_INDEX_TAG,
    STEP_DROP_INDEX_TAG,
    STEP_OPTIMIZE,
    STEP_REOPEN
};

struct step {
    uint64_t n;
    enum step_kind kind;
    uint32_t len;
    uint32_t points[WORK_BATCH];
    uint64_t from, to; /* STEP_DELETE_FILTER: of payloads' n */
};

/* --- what step n is --------------------------------------------------------------------------- */

static enum step_kind kind_of(const struct rand_source *r, uint64_t n)
{
    static const struct {
        enum step_kind kind;
        uint32_t weight;
    } kinds[] = { { STEP_UPSERT, 40 },       { STEP_UPSERT_LARGE, 8 }, { STEP_DELETE, 9 },
                  { STEP_DELETE_FILTER, 4 }, { STEP_SET_TAG, 9 },      { STEP_OVERWRITE, 4 },
                  { STEP_CUT_TAG, 4 },       { STEP_VECTORS, 9 },      { STEP_DROP_INDEX_TAG, 2 },
                  { STEP_INDEX_TAG, 3 },     { STEP_OPTIMIZE, 5 },     { STEP_REOPEN, 3 } };
    if (n == 4) {
        return STEP_INDEX_N;
    }
    if (n == 2) {
        return STEP_INDEX_WORDS;
    }
    uint64_t at = rand_below(r, 100);
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (at < kinds[i].weight) {
            return kinds[i].kind;
        }
        at -= kinds[i].weight;
    }
    return STEP_UPSERT;
}

static bool wants_points_there(enum step_kind k)
{
    return k == STEP_SET_TAG || k == STEP_OVERWRITE || k == STEP_CUT_TAG || k == STEP_VECTORS;
}

static struct step plan(const struct work *w)
{
    struct rand_seeded r;
    struct step s = { .n = w->done + 1 };
    rand_seeded_init(&r, hash64_seeded(&s.n, sizeof(s.n), w->seed));
    s.kind = kind_of(&r.source, s.n);
    const uint32_t first = (uint32_t)rand_below(&r.source, WORK_POINTS - WORK_BATCH);
    for (uint32_t i = first; i < first + WORK_BATCH; i++) {
        if (!wants_points_there(s.kind) || w->points[i].there) {
            s.points[s.len++] = i;
        }
    }
    if (s.len == 0) {
        s.kind = STEP_UPSERT;
        s.len = WORK_BATCH;
        for (uint32_t i = 0; i < WORK_BATCH; i++) {
            s.points[i] = first + i;
        }
    }
    /* The lowest point gets them, so that they often replace each other. */
    for (uint32_t i = 0; i < WORK_POINTS && s.kind == STEP_UPSERT && s.n % 3 == 0; i++) {
        if (w->points[i].there) {
            s = (struct step){ .n = s.n, .kind = STEP_ATTACH, .len = 1, .points = { i } };
        }
    }
    s.from = 1 + rand_below(&r.source, s.n);
    s.to = s.from + 3;
    return s;
}

/* --- the model -------------------------------------------------------------------------------- */

static void model_point(struct work_point *p, const struct step *s)
{
    switch (s->kind) {
    case STEP_UPSERT: *p = (struct work_point){ .there = true, .vector = s->n, .n = s->n }; break;
    case STEP_UPSERT_LARGE:
        *p = (struct work_point){ .there = true, .vector = s->n, .n = s->n, .pad = PAD_MAX };
        break;
    case STEP_DELETE: *p = (struct work_point){ .there = false }; break;
    case STEP_SET_TAG: p->tag = s->n; break;
    case STEP_OVERWRITE:
        p->n = 0;
        p->pad = 0;
        p->tag = s->n;
        break;
    case STEP_CUT_TAG: p->tag = 0; break;
    case STEP_VECTORS: p->vector = s->n; break;
    case STEP_ATTACH: p->file = s->n; break;
    default: break;
    }
}

static void model_apply(struct work *w, const struct step *s)
{
    for (uint32_t i = 0; i < s->len; i++) {
        model_point(&w->points[s->points[i]], s);
    }
    for (uint32_t i = 0; i < WORK_POINTS && s->kind == STEP_DELETE_FILTER; i++) {
        if (w->points[i].there && w->points[i].n >= s->from && w->points[i].n < s->to) {
            w->points[i] = (struct work_point){ .there = false };
        }
    }
    w->done = s->n;
}

void work_model_to(struct work *w, uint64_t steps)
{
    if (w->done > steps) {
        memset(w->points, 0, sizeof(w->points));
        w->done = 0;
    }
    while (w->done < steps) {
        const struct step s = plan(w);
        model_apply(w, &s);
    }
}

static void vector_of(uint64_t step, uint32_t point, float out[WORK_DIM])
{
    for (uint32_t i = 0; i < WORK_DIM; i++) {
        out[i] = (float)(step * 7 % 1009) + 0.125f * (float)i + (float)(point * (i + 1) % 97);
    }
}

/* {"n":1,"words":"step s1x","pad":"...","tag":"t2"}, each part if it is there; nothing when none
 * is. */
static struct slice payload_of(const struct work_point *p, char out[PAYLOAD_MAX])
{
    size_t len = 0;
    out[len++] = '{';
    if (p->n != 0) {
        len += (size_t)snprintf(out + len, 64, "\"n\":%" PRIu64 ",\"words\":\"step s%" PRIu64 "x\"",
                                p->n, p->n % WORDS);
    }
    if (p->pad != 0) {
        len += (size_t)snprintf(out + len, 64, ",\"pad\":\"");
        memset(out + len, 'x', p->pad);
        len += p->pad;
        out[len++] = '"';
    }
    if (p->tag != 0) {
        len += (size_t)snprintf(out + len, 64, "%s\"tag\":\"t%" PRIu64 "\"", len > 1 ? "," : "",
                                p->tag);
    }
    out[len++] = '}';
    return slice_make(out, len == 2 ? 0 : len);
}

static struct slice file_of(uint64_t step, char out[FILE_BYTES])
{
    for (size_t i = 0; i < FILE_BYTES; i++) {
        out[i] = (char)('a' + ((step + (i * step / 7)) % 26));
    }
    return slice_make(out, FILE_BYTES);
}

/* --- life ------------------------------------------------------------------------------------- */

void work_init(struct work *w, const char *dir, uint64_t seed)
{
    *w = (struct work){ .seed = seed, .wait_ns = WAIT_NS };
    (void)snprintf(w->dir, sizeof(w->dir), "%s", dir);
    (void)snprintf(w->shard_dir, sizeof(w->shard_dir), "%.900s/shards/%u", dir, GROUP);
    w->config = (struct shard_config){
        .id = GROUP,
        .dir = w->shard_dir,
        .schema = schema_single(WORK_DIM, DISTANCE_EUCLID),
        .options = { .spaces = { { .index = INDEX_HNSW, .m = 4, .ef_construction = 16 } },
                     .seal_rows = SEAL_ROWS },
        .disk = disk_real(),
        .clock = clock_real(),
        .rand = rand_system(),
        .map_bytes = MAP_BYTES,
        .map_bytes_max = (size_t)256 << 20,
        .log_bytes_keep = LOG_BYTES_KEEP,
        .fill_rows = 8,
    };
}

enum shoal_err work_open(struct work *w, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    enum shoal_err rc = disk_join(path, sizeof(path), w->dir, "log.mdb");
    const struct log_store_config log = {
        .path = path, .clock = clock_real(), .map_bytes_max = (size_t)256 << 20, .workers_len = 1
    }; /* one thread to inject faults into */
    const struct pool_config pool = {
        .name = "build", .threads_len = 1, .queue_len_max = 16, .clock = clock_real()
    };
    if (rc == SHOAL_OK) {
        rc = log_store_open(&log, &w->log, why);
    }
    if (rc == SHOAL_OK) {
        rc = pool_new(&pool, &w->builders, why);
    }
    w->config.log = w->log;
    w->config.builders = w->builders;
    if (rc == SHOAL_OK) {
        rc = shard_open(&w->config, &w->shard, why);
    }
    if (rc != SHOAL_OK) {
        work_close(w);
    }
    return rc;
}

void work_close(struct work *w)
{
    shard_close(w->shard);
    pool_free(w->builders);
    log_store_close(w->log);
    w->shard = NULL;
    w->builders = NULL;
    w->log = NULL;
}

/* --- acknowledgements ------------------------------------------------------------------------- */

static int acks_open(const struct work *w, int flags)
{
    char path[DISK_PATH_MAX];
    return disk_join(path, sizeof(path), w->dir, WORK_ACKS) == SHOAL_OK
               ? open(path, flags | O_CLOEXEC, 0644)
               : -1;
}

uint64_t work_acked(const struct work *w)
{
    uint64_t acked = 0;
    const int fd = acks_open(w, O_RDONLY);
    if (fd >= 0) {
        (void)!pread(fd, &acked, sizeof(acked), 0); /* of no length: none */
        close(fd);
    }
    return acked;
}

/* By write(2), into which no faults are injected. */
enum shoal_err work_ack(const struct work *w, struct errbuf *why)
{
    const int fd = acks_open(w, O_WRONLY | O_CREAT);
    const bool written = fd >= 0 && write(fd, &w->done, sizeof(w->done)) == sizeof(w->done);
    if (fd >= 0) {
        close(fd);
    }
    return written ? SHOAL_OK : err_set(why, SHOAL_EIO, "the acknowledgement cannot be kept");
}

/* --- steps ------------------------------------------------------------------------------------ */

static uint64_t deadline(uint64_t ns)
{
    return clock_mono_ns(clock_real()) + ns;
}

static enum shoal_err write_op(struct work *w, struct op *op, const struct step *s,
                               struct errbuf *why)
{
    struct buf bytes;
    struct shard_written written;
    memcpy(op->id, &s->n, sizeof(s->n));
    op->id[OP_ID_LEN - 1] = 1;
    buf_init(&bytes, RLOG_ENTRY_MAX);
    enum shoal_err rc = op_encode(&bytes, op);
    const enum shard_until until = !w->visible && s->n % 3 == 0 ? SHARD_DURABLE : SHARD_VISIBLE;
    const uint64_t room_until_ns = deadline(ROOM_WAIT_NS);
    while (rc == SHOAL_OK) {
        err_clear(why);
        rc = shard_write(w->shard, buf_slice(&bytes), until, deadline(w->wait_ns), &written, why);
        if (rc != SHOAL_EFULL || clock_mono_ns(clock_real()) > room_until_ns) {
            break;
        }
        clock_pause_until(clock_real(), deadline(POLL_NS));
        rc = SHOAL_OK;
    }
    buf_release(&bytes);
    return rc;
}

struct batch {
    struct point_id ids[WORK_BATCH];
    struct vectors vectors[WORK_BATCH];
    struct slice payloads[WORK_BATCH];
    float rows[WORK_BATCH][WORK_DIM];
    char texts[WORK_BATCH][PAYLOAD_MAX];
};

static enum shoal_err step_points(struct work *w, const struct step *s, enum op_kind kind,
                                  const char *payload, struct errbuf *why)
{
    struct batch b;
    const struct slice one = slice_from_str(payload == NULL ? "" : payload);
    for (uint32_t i = 0; i < s->len; i++) {
        struct work_point p = w->points[s->points[i]];
        model_point(&p, s);
        b.ids[i] = point_id_num(s->points[i]);
        vector_of(s->n, s->points[i], b.rows[i]);
        b.vectors[i] = vectors_single(b.rows[i]);
        b.payloads[i] = payload_of(&p, b.texts[i]);
    }
    struct op op = { .kind = kind, .points_len = s->len, .points = b.ids };
    if (kind == OP_UPSERT || kind == OP_UPDATE_VECTORS) {
        op.of[0].dim = WORK_DIM;
        op.vectors = b.vectors;
    }
    op.payloads = payload != NULL ? &one : (kind == OP_UPSERT ? b.payloads : NULL);
    return write_op(w, &op, s, why);
}

static enum shoal_err step_attach(struct work *w, const struct step *s, struct errbuf *why)
{
    char room[FILE_BYTES];
    const struct point_id id = point_id_num(s->points[0]);
    const struct slice bytes = file_of(s->n, room);
    struct op op = { .kind = OP_ATTACH, .points_len = 1, .points = &id, .payloads = &bytes };
    return write_op(w, &op, s, why);
}

static enum shoal_err step_index(struct work *w, const struct step *s, enum op_kind kind,
                                 const char *text, struct errbuf *why)
{
    const struct slice definition = slice_from_str(text);
    struct op op = { .kind = kind, .payloads = &definition };
    enum shoal_err rc = write_op(w, &op, s, why);
    return rc == SHOAL_ENOTFOUND && kind == OP_DELETE_INDEX ? SHOAL_OK : rc;
}

static enum shoal_err step_delete_filter(struct work *w, const struct step *s, struct errbuf *why)
{
    char text[128];
    (void)snprintf(text, sizeof(text),
                   "{\"must\":[{\"key\":\"n\",\"range\":{\"gte\":%" PRIu64 ",\"lt\":%" PRIu64
                   "}}]}",
                   s->from, s->to);
    struct op op = { .kind = OP_DELETE, .filter_json = slice_from_str(text) };
    return write_op(w, &op, s, why);
}

static enum shoal_err step_reopen(struct work *w, struct errbuf *why)
{
    work_close(w);
    return work_open(w, why);
}

static enum shoal_err step_run(struct work *w, const struct step *s, struct errbuf *why)
{
    char tag[64];
    (void)snprintf(tag, sizeof(tag), "{\"tag\":\"t%" PRIu64 "\"}", s->n);
    switch (s->kind) {
    case STEP_UPSERT:
    case STEP_UPSERT_LARGE: return step_points(w, s, OP_UPSERT, NULL, why);
    case STEP_DELETE: return step_points(w, s, OP_DELETE, NULL, why);
    case STEP_DELETE_FILTER: return step_delete_filter(w, s, why);
    case STEP_SET_TAG: return step_points(w, s, OP_SET_PAYLOAD, tag, why);
    case STEP_OVERWRITE: return step_points(w, s, OP_OVERWRITE_PAYLOAD, tag, why);
    case STEP_CUT_TAG: return step_points(w, s, OP_DELETE_PAYLOAD, "[\"tag\"]", why);
    case STEP_VECTORS: return step_points(w, s, OP_UPDATE_VECTORS, NULL, why);
    case STEP_ATTACH: return step_attach(w, s, why);
    case STEP_INDEX_N:
        return step_index(w, s, OP_CREATE_INDEX,
                          "{\"field_name\":\"n\",\"field_schema\":\"integer\"}", why);
    case STEP_INDEX_WORDS:
        return step_index(w, s, OP_CREATE_INDEX,
                          "{\"field_name\":\"words\",\"field_schema\":\"text\"}", why);
    case STEP_INDEX_TAG:
        return step_index(w, s, OP_CREATE_INDEX,
                          "{\"field_name\":\"tag\",\"field_schema\":\"keyword\"}", why);
    case STEP_DROP_INDEX_TAG:
        return step_index(w, s, OP_DELETE_INDEX, "{\"field_name\":\"tag\"}", why);
    case STEP_OPTIMIZE: return shard__optimize_and_erase(w->shard, deadline(w->wait_ns), why);
    case STEP_REOPEN: return step_reopen(w, why);
    }
    return err_set(why, SHOAL_EINVAL, "no such step");
}

enum shoal_err work_step(struct work *w, struct errbuf *why)
{
    const struct step s = plan(w);
    enum shoal_err rc = step_run(w, &s, why);
    if (rc == SHOAL_OK) {
        model_apply(w, &s);
    }
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "step %" PRIu64 " (%d)", s.n, (int)s.kind);
}

enum shoal_err work_settle(struct work *w, struct errbuf *why)
{
    struct shard_info info;
    const uint64_t until_ns = deadline(w->wait_ns);
    for (;;) {
        shard_info(w->shard, &info);
        if (info.status != SHARD_YELLOW) {
            return SHOAL_OK;
        }
        if (clock_mono_ns(clock_real()) > until_ns) {
            return err_set(why, SHOAL_ETIMEOUT, "the builder does not come to rest: %s",
                           info.trouble);
        }
        clock_pause_until(clock_real(), deadline(POLL_NS));
    }
}

/* --- checking --------------------------------------------------------------------------------- */

static bool is_as(const struct work_point *p, uint32_t number, const struct shard_record *r)
{
    char text[PAYLOAD_MAX];
    float v[WORK_DIM];
    if (!p->there || !r->found) {
        return p->there == r->found;
    }
    vector_of(p->vector, number, v);
    if (!slice_equal(r->payload, payload_of(p, text)) || r->vectors == NULL ||
        r->vectors->of[0] == NULL) {
        return false;
    }
    const float *stored = r->vectors->of[0];
    bool same = true;
    for (uint32_t i = 0; i < WORK_DIM; i++) {
        same = same && stored[i] == v[i];
    }
    return same;
}

/* The first point that is not as in the model; WORK_POINTS: none. */
static enum shoal_err find_difference(struct work *w, uint32_t *out, struct errbuf *why)
{
    struct arena arena;
    struct point_id ids[WORK_POINTS];
    struct shard_record records[WORK_POINTS];
    struct shard_record files[WORK_POINTS];
    char file[FILE_BYTES];
    const struct shard_fetch attached = { .attachment = true };
    const struct shard_fetch all = { .with_payload = true, .spaces = 1 };
    for (uint32_t i = 0; i < WORK_POINTS; i++) {
        ids[i] = point_id_num(i);
    }
    arena_init(&arena, (size_t)64 << 20);
    enum shoal_err rc = shard_fetch(w->shard, ids, WORK_POINTS, &all, &arena, records, why);
    rc = rc != SHOAL_OK ? rc
                        : shard_fetch(w->shard, ids, WORK_POINTS, &attached, &arena, files, why);
    for (*out = 0; rc == SHOAL_OK && *out < WORK_POINTS; ++*out) {
        const uint64_t step = w->points[*out].file;
        if (!is_as(&w->points[*out], *out, &records[*out]) ||
            !slice_equal(files[*out].payload, step == 0 ? SLICE_LIT("") : file_of(step, file))) {
            break;
        }
    }
    arena_release(&arena);
    return rc;
}

static enum shoal_err check_points(struct work *w, uint64_t acked, struct errbuf *why)
{
    uint32_t first = 0;
    uint32_t second = 0;
    work_model_to(w, acked);
    enum shoal_err rc = find_difference(w, &first, why);
    if (rc != SHOAL_OK || first == WORK_POINTS) {
        return rc;
    }
    work_model_to(w, acked + 1);
    rc = find_difference(w, &second, why);
    if (rc != SHOAL_OK || second == WORK_POINTS) {
        return rc;
    }
    return err_set(why, SHOAL_ECORRUPT,
                   "neither the state after step %" PRIu64 " (point %" PRIu32
                   " differs) nor that after the next one (point %" PRIu32 " differs)",
                   acked, first, second);
}

static enum shoal_err check_count(struct work *w, const char *filter, uint64_t expected,
                                  struct errbuf *why)
{
    uint64_t n = 0;
    const struct filter *parsed = NULL;
    struct arena arena;
    arena_init(&arena, 1u << 20);
    enum shoal_err rc = filter[0] == '\0'
                            ? SHOAL_OK /* all points */
                            : filter_parse_text(slice_from_str(filter), &arena, &parsed, why);
    if (rc == SHOAL_OK) {
        rc = shard_count(w->shard, parsed, &n, why);
    }
    arena_release(&arena);
    if (rc == SHOAL_OK && n != expected) {
        rc = err_set(why, SHOAL_ECORRUPT, "%" PRIu64 " points match \"%s\", not %" PRIu64, n,
                     filter, expected);
    }
    return rc;
}

/* Through the payload indexes, where there are some. */
static enum shoal_err check_counts(struct work *w, struct errbuf *why)
{
    char filter[128];
    uint64_t all = 0;
    uint64_t late = 0;
    uint64_t tagged = 0;
    uint64_t worded = 0;
    const uint64_t from = w->done / 2;
    uint64_t tag = 0;
    for (uint32_t i = 0; i < WORK_POINTS; i++) {
        tag = w->points[i].tag > tag ? w->points[i].tag : tag;
    }
    for (uint32_t i = 0; i < WORK_POINTS; i++) {
        all += w->points[i].there;
        late += w->points[i].n != 0 && w->points[i].n >= from;
        tagged += tag != 0 && w->points[i].tag == tag;
        worded += w->points[i].n % WORDS == 1;
    }
    enum shoal_err rc = check_count(w, "", all, why);
    if (rc == SHOAL_OK) {
        (void)snprintf(filter, sizeof(filter),
                       "{\"must\":[{\"key\":\"n\",\"range\":{\"gte\":%" PRIu64 "}}]}", from);
        rc = check_count(w, filter, late, why);
    }
    if (rc == SHOAL_OK) {
        (void)snprintf(filter, sizeof(filter),
                       "{\"must\":[{\"key\":\"tag\",\"match\":{\"value\":\"t%" PRIu64 "\"}}]}",
                       tag);
        rc = check_count(w, filter, tagged, why);
    }
    if (rc == SHOAL_OK) {
        rc = check_count(w, "{\"must\":[{\"key\":\"words\",\"match\":{\"text\":\"s1x\"}}]}", worded,
                         why);
    }
    return rc;
}

/* Every eighth point is found by its own vector. */
static enum shoal_err check_search(struct work *w, struct errbuf *why)
{
    struct shard_hit hit;
    struct shard_plan done;
    size_t n = 0;
    float v[WORK_DIM];
    for (uint32_t i = 0; i < WORK_POINTS; i += 8) {
        if (!w->points[i].there) {
            continue;
        }
        vector_of(w->points[i].vector, i, v);
        const struct shard_query q = { .vector = v, .k = 1, .params.exact = true };
        enum shoal_err rc = shard_search(w->shard, &q, &hit, &n, &done, why);
        if (rc == SHOAL_OK && (n != 1 || hit.score != 0.0f)) {
            rc = err_set(why, SHOAL_ECORRUPT, "point %" PRIu32 " is not found by its vector", i);
        }
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

enum shoal_err work_check(struct work *w, uint64_t acked, struct errbuf *why)
{
    struct shard_info info;
    enum shoal_err rc = check_points(w, acked, why);
    if (rc == SHOAL_OK) {
        rc = check_counts(w, why);
    }
    if (rc == SHOAL_OK) {
        rc = check_search(w, why);
    }
    if (rc == SHOAL_OK) {
        rc = shard_verify(w->shard, why);
    }
    if (rc == SHOAL_OK) {
        shard_info(w->shard, &info);
        rc = info.status == SHARD_RED
                 ? err_set(why, SHOAL_ECORRUPT, "the shard is red: %s", info.trouble)
                 : SHOAL_OK;
    }
    return rc;
}
