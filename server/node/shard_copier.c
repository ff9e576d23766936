#include "server/node/shard_copier.h"

#include "base/job.h"
#include "base/mem.h"
#include "server/collection/collection_indexes.h"
#include "shard/filter/filter.h"
#include "shard/state/state.h"

#include <assert.h>
#include <string.h>

/* Points of a page, unless they are large. */
#define PAGE_LEN 512u
/* Scratch of one step, and of one write. */
#define ARENA_MAX ((size_t)256 << 20)
/* Operations that are repeated together, and their points. */
#define REPEATS_MAX 16u
#define REPEATS_POINTS_MAX 256u
/* For one write, and until one that fails again and again is given up. */
#define WRITE_NS UINT64_C(10000000000)
#define GIVE_UP_NS UINT64_C(20000000000)
#define AGAIN_NS UINT64_C(20000000)

/* --- writes ----------------------------------------------------------------------------------- */

static bool may_pass(enum shoal_err rc)
{
    switch (rc) {
    case SHOAL_ENOMEM:
    case SHOAL_EBUSY:
    case SHOAL_ETIMEOUT:
    case SHOAL_EUNAVAILABLE:
    case SHOAL_ENOTLEADER:
    case SHOAL_ECANCELED: return true;
    default: return false;
    }
}

/* Until it is done; it carries an id, so it is done once. A point that is not there was not there
 * in the shard either. */
static enum shoal_err write_op(const struct shard_copier *c, struct op *op, struct errbuf *why)
{
    static const uint8_t none[OP_ID_LEN];
    const uint64_t until_ns = clock_mono_ns(c->clock) + GIVE_UP_NS;
    if (memcmp(op->id, none, sizeof(none)) == 0) {
        c->rand->fill(c->rand->arg, op->id, sizeof(op->id));
    }
    for (;;) {
        struct query_written written;
        SCOPED(arena_release) struct arena arena = arena_make(ARENA_MAX);
        const uint64_t now_ns = clock_mono_ns(c->clock);
        const struct query_context ctx = { .clock = c->clock,
                                           .deadline_ns = now_ns + WRITE_NS,
                                           .arena = &arena,
                                           .sees_hidden = true };
        err_clear(why);
        const enum shoal_err rc = query_write(c->to, &ctx, op, SHARD_DURABLE, &written, why);
        if (atomic_load(c->stop)) {
            return SHOAL_ECANCELED;
        }
        if (rc == SHOAL_OK || rc == SHOAL_ENOTFOUND || !may_pass(rc) || now_ns >= until_ns) {
            return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
        }
        clock_pause_until(c->clock, now_ns + AGAIN_NS);
    }
}

/* --- following -------------------------------------------------------------------------------- */

static bool has_point(const struct shard_copier *c, const struct point_id *id)
{
    return c->has_all || (c->has_some && point_id_compare(id, &c->next) < 0);
}

/* Leaves those points in the operation that are in the copy. */
static enum shoal_err keep_copied(const struct shard_copier *c, struct op *op, struct arena *arena)
{
    const bool vectors = op->vectors != NULL;
    const bool payloads = op->kind == OP_UPSERT;
    struct point_id *ids = arena_array(arena, op->points_len, sizeof(*ids));
    struct vectors *rows = vectors ? arena_array(arena, op->points_len, sizeof(*rows)) : NULL;
    struct slice *texts = payloads ? arena_array(arena, op->points_len, sizeof(*texts)) : NULL;
    if (ids == NULL || (vectors && rows == NULL) || (payloads && texts == NULL)) {
        return SHOAL_ENOMEM;
    }
    uint32_t len = 0;
    for (uint32_t i = 0; i < op->points_len; i++) {
        if (!has_point(c, &op->points[i])) {
            continue;
        }
        ids[len] = op->points[i];
        if (vectors) {
            rows[len] = op->vectors[i];
        }
        if (payloads) {
            texts[len] = op->payloads[i];
        }
        len++;
    }
    op->points = ids;
    op->points_len = len;
    op->vectors = rows;
    op->payloads = payloads ? texts : op->payloads;
    return SHOAL_OK;
}

/* As it is to be repeated: about points that are in the copy. *empty: there are none. */
static enum shoal_err prepare(const struct shard_copier *c, struct slice bytes, struct arena *arena,
                              struct op *op, bool *empty, struct errbuf *why)
{
    TRY(op_decode(bytes, arena, op, why));
    /* The nodes bring a schema, and whether it is closed is about the shard itself. */
    *empty = op->kind == OP_SET_SCHEMA || op->kind == OP_SET_CLOSED ||
             (!op_is_of_shard(op->kind) && !c->has_some);
    if (*empty) {
        return SHOAL_OK;
    }
    if (op->points_len > 0) {
        TRY(keep_copied(c, op, arena));
        *empty = op->points_len == 0;
    }
    if (op->filter_json.len > 0) { /* query_write takes it as a tree */
        TRY(filter_parse_text(op->filter_json, arena, &op->filter, why));
        op->filter_json = (struct slice){ 0 };
    }
    return SHOAL_OK;
}

/* Operations about different points, which may be written in any order: together they wait for one
 * sync of the logs instead of one each. */
struct repeats {
    const struct shard_copier *c;
    struct repeat {
        struct op op;
        enum shoal_err rc;
        struct errbuf why;
    } list[REPEATS_MAX];
    size_t len;
    size_t points;
};

static void run_repeat(void *arg, size_t i)
{
    struct repeats *all = arg;
    all->list[i].rc = write_op(all->c, &all->list[i].op, &all->list[i].why);
}

static enum shoal_err write_repeats(struct repeats *all, struct errbuf *why)
{
    job_each("repeat", all->len, run_repeat, all);
    for (const struct repeat *r = all->list; r < all->list + all->len; r++) {
        if (r->rc != SHOAL_OK) {
            return err_set(why, r->rc, "%s", err_why(&r->why, r->rc));
        }
    }
    all->len = 0;
    all->points = 0;
    return SHOAL_OK;
}

static bool names_point(const struct op *op, const struct point_id *id)
{
    uint32_t i = 0;
    while (i < op->points_len && point_id_compare(&op->points[i], id) != 0) {
        i++;
    }
    return i < op->points_len;
}

/* One without points may be about all of them. */
static bool fits(const struct repeats *all, const struct op *op)
{
    bool fits = all->len == 0 ||
                (all->len < REPEATS_MAX && op->points_len > 0 && all->list[0].op.points_len > 0 &&
                 all->points + op->points_len <= REPEATS_POINTS_MAX);
    for (size_t i = 0; i < all->len && fits; i++) {
        for (uint32_t k = 0; k < op->points_len && fits; k++) {
            fits = !names_point(&all->list[i].op, &op->points[k]);
        }
    }
    return fits;
}

static enum shoal_err follow(struct shard_copier *c, uint64_t through, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_MAX);
    SCOPED(mem_free) struct repeats *all = mem_calloc(1, sizeof(*all));
    TRY_ALLOC(all);
    all->c = c;
    for (;;) {
        struct slice bytes;
        struct op op;
        bool empty = false;
        const enum shoal_err rc = shard_copy_next(c->from, through, &arena, &bytes);
        if (rc == SHOAL_ENOTFOUND) {
            return write_repeats(all, why);
        }
        if (rc != SHOAL_OK) {
            return err_set(why, rc, "out of memory for the writes to a shard that is copied");
        }
        TRY(prepare(c, bytes, &arena, &op, &empty, why));
        if (!empty && !fits(all, &op)) { /* it comes again, once those before it are written */
            TRY(write_repeats(all, why));
            arena_reset(&arena);
            continue;
        }
        shard_copy_taken(c->from);
        c->ops++;
        if (!empty) {
            all->list[all->len++] = (struct repeat){ .op = op };
            all->points += op.points_len;
        }
    }
}

enum shoal_err shard_copier_follow(struct shard_copier *c, struct errbuf *why)
{
    return follow(c, shard_applied(c->from), why);
}

/* --- pages ------------------------------------------------------------------------------------ */

/* In pieces that fit an entry of the log. */
static enum shoal_err write_page(const struct shard_copier *c, const struct shard_record *records,
                                 size_t len, struct arena *arena, struct errbuf *why)
{
    struct schema schema;
    struct op op = { .kind = OP_UPSERT, .points_len = (uint32_t)len };
    struct point_id *ids = arena_array(arena, len, sizeof(*ids));
    struct vectors *rows = arena_array(arena, len, sizeof(*rows));
    struct slice *payloads = arena_array(arena, len, sizeof(*payloads));
    if (ids == NULL || rows == NULL || payloads == NULL) {
        return SHOAL_ENOMEM;
    }
    shard_schema(c->from, &schema);
    for (uint32_t i = 0; i < schema.spaces_len; i++) {
        op.of[i] = (struct op_space){ .kind = schema.spaces[i].kind, .dim = schema.spaces[i].dim };
    }
    for (size_t i = 0; i < len; i++) {
        ids[i] = records[i].id;
        payloads[i] = records[i].payload;
        rows[i] = *records[i].vectors;
    }
    op.points = ids;
    op.vectors = rows;
    op.payloads = payloads;
    const enum shoal_err rc = write_op(c, &op, why);
    if (rc != SHOAL_ETOOBIG || len < 2) {
        return rc;
    }
    TRY(write_page(c, records, len / 2, arena, why));
    return write_page(c, records + len / 2, len - len / 2, arena, why);
}

/* The attachment may be newer than the point's page. The operation that made it so is repeated
 * later, as are all that follow it. */
static enum shoal_err copy_attachment(const struct shard_copier *c, const struct point_id *id,
                                      struct errbuf *why)
{
    const struct shard_fetch what = { .attachment = true };
    struct shard_record record;
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_MAX);
    TRY(shard_fetch(c->from, id, 1, &what, &arena, &record, why));
    struct op op = {
        .kind = OP_ATTACH, .points_len = 1, .points = id, .payloads = &record.payload
    };
    return record.payload.len > 0 ? write_op(c, &op, why) : SHOAL_OK;
}

static uint32_t all_spaces(struct shard *s)
{
    struct schema schema;
    uint32_t spaces = 0;
    shard_schema(s, &schema);
    for (uint32_t i = 0; i < schema.spaces_len; i++) {
        spaces |= (uint32_t)!space_is_gone(&schema.spaces[i]) << i;
    }
    return spaces;
}

static enum shoal_err copy_page(struct shard_copier *c, struct errbuf *why)
{
    const struct shard_scroll q = { .offset = c->has_some ? &c->next : NULL,
                                    .limit = c->page_len,
                                    .what = { .with_payload = true,
                                              .spaces = all_spaces(c->from) } };
    const struct point_id *next = NULL;
    uint64_t applied = 0;
    size_t len = 0;
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_MAX);
    struct shard_record *records = arena_array(&arena, c->page_len, sizeof(*records));
    TRY_ALLOC(records);
    TRY(shard_copy_page(c->from, &q, &arena, records, &len, &next, &applied, why));
    TRY(follow(c, applied, why));
    if (len > 0) {
        TRY(write_page(c, records, len, &arena, why));
    }
    for (size_t i = 0; i < len; i++) {
        TRY(copy_attachment(c, &records[i].id, why));
    }
    c->points += len;
    c->has_all = next == NULL;
    c->has_some = true;
    c->next = next == NULL ? c->next : *next;
    return SHOAL_OK;
}

enum shoal_err shard_copier_step(struct shard_copier *c, struct errbuf *why)
{
    assert(!c->has_all);
    const enum shoal_err rc = copy_page(c, why);
    if (rc == SHOAL_ENOMEM && c->page_len > 1) { /* large points: fewer the next time */
        c->page_len /= 2;
        return SHOAL_OK;
    }
    return rc;
}

/* --- life ------------------------------------------------------------------------------------- */

/* Operations that change an index come again by the log, which leaves it as it is in the shard. */
static enum shoal_err make_indexes(struct shard_copier *c, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_MAX);
    struct shard_field *fields = NULL;
    size_t len = 0;
    TRY(shard_fields(c->from, &arena, &fields, &len, why));
    for (size_t i = 0; i < len; i++) {
        struct op op = { .kind = OP_CREATE_INDEX };
        TRY(collection_index_payload(&fields[i], &arena, &op.payloads));
        TRY(write_op(c, &op, why));
    }
    return SHOAL_OK;
}

/* What was applied before comes with the points. */
static enum shoal_err tell_known(struct shard_copier *c, struct errbuf *why)
{
    struct state_known_at at = { .len = 0 };
    for (;;) {
        SCOPED(buf_release) struct buf list = buf_make(ARENA_MAX);
        TRY(shard_copy_known(c->from, &at, &list, why));
        if (list.len == 0) {
            return SHOAL_OK;
        }
        const struct slice payload = buf_slice(&list);
        TRY(write_op(c, &(struct op){ .kind = OP_KNOW, .payloads = &payload }, why));
    }
}

enum shoal_err shard_copier_begin(struct shard_copier *c, struct errbuf *why)
{
    assert(!c->has_some && !c->has_all);
    c->page_len = PAGE_LEN;
    shard_copy_begin(c->from);
    TRY(make_indexes(c, why));
    return tell_known(c, why);
}

void shard_copier_end(struct shard_copier *c)
{
    shard_copy_end(c->from);
}
