/* Lists points in the order of a payload field: the first few of all values, or of those behind a
 * given one.
 *
 * The postings of the field have codes that sort like the values, block by block
 * (postings_order.c). The best `limit` rows so far are kept in a heap with the last of them on top.
 * In each block reading stops at the first code behind that one. So the first block gives about
 * `limit` rows, and the others little more than the rows that they add. Rows with equal values are
 * all read, since their ids decide.
 *
 * If a filter leaves so few rows that the postings would be read for long, their payloads give the
 * codes instead.
 *
 * Integers from 2^53 on may share a code. For rows with such a code the payload is read, and a row
 * is listed once for each of its integers. */
#include "base/heap.h"
#include "base/json/json.h"
#include "base/order.h"
#include "shard/filter/filter_lookup.h"
#include "shard/filter_rows.h"
#include "shard/shard_view.h"
#include "shard/state/field_keys.h"
#include "shard/state/postings.h"
#include "shard/state/state_announce.h"

#include <math.h>
#include <stdlib.h>

/* Pairs between two looks at the clock. */
#define DEADLINE_PAIRS 4096
/* So many pairs are read in the time of one payload. */
#define PAIRS_PER_PAYLOAD 256
/* Integers below have a double of their own. */
#define EXACT_MAX 9007199254740992.0

struct ordered_point {
    struct order_value value;
    struct point_id id;
};

struct point_order {
    const struct shard_order *q;
    struct shard_reading reading;
    struct arena scratch;
    struct field field;
    struct rows rows;              /* that the filter lets through */
    struct ordered_point *entries; /* a heap: the last one in the order is the first here */
    size_t len;
    uint64_t worst; /* code of that one, when the heap is full */
    uint64_t code;  /* of the pair that is looked at */
    uint32_t until_look;
};

static enum shoal_err no_memory(struct errbuf *why)
{
    return err_set(why, SHOAL_ENOMEM, "out of memory for an order; ask for fewer points");
}

/* --- codes and values ------------------------------------------------------------------------- */

/* The value of a code; false when several share it. */
static bool decode(const struct field *f, uint64_t code, struct order_value *out)
{
    if (f->type == FIELD_DATETIME) {
        *out = order_value_integer(field_moment_of(code));
        return true;
    }
    const double x = field_number_of(code);
    const bool whole = f->type == FIELD_INTEGER && x == trunc(x);
    if (whole && fabs(x) >= EXACT_MAX) {
        return false;
    }
    *out = whole ? order_value_integer((int64_t)x) : order_value_real(x);
    return true;
}

/* No value that counts has a code outside of these. */
static void bounds(const struct point_order *o, struct posting_order *out)
{
    const struct order_value *start = &o->q->start;
    const bool down = o->q->descending;
    uint64_t code;
    if (!o->q->has_start) {
        return;
    }
    if (o->field.type != FIELD_DATETIME) {
        code = field_code_number(start->is_integer ? (double)start->of.integer : start->of.real);
    } else if (start->is_integer) {
        code = field_code_moment(start->of.integer);
    } else {
        const double us = down ? ceil(start->of.real) : floor(start->of.real);
        code = us >= (double)INT64_MAX   ? field_code_moment(INT64_MAX)
               : us <= (double)INT64_MIN ? field_code_moment(INT64_MIN)
                                         : field_code_moment((int64_t)us);
    }
    if (down) {
        out->high = code;
    } else {
        out->low = code;
    }
}

/* --- the heap --------------------------------------------------------------------------------- */

/* Below zero: a comes first. */
static int compare(const struct ordered_point *a, const struct ordered_point *b, bool descending)
{
    int order = order_value_compare(&a->value, &b->value);
    order = order != 0 ? order : point_id_compare(&a->id, &b->id);
    return descending ? -order : order;
}

static int compare_kept(const void *a, const void *b, void *order)
{
    return compare(a, b, ((const struct point_order *)order)->q->descending);
}

static uint64_t code_of(const struct point_order *o, const struct order_value *v)
{
    return o->field.type == FIELD_DATETIME ? field_code_moment(v->of.integer)
           : v->is_integer                 ? field_code_number((double)v->of.integer)
                                           : field_code_number(v->of.real);
}

static void offer(struct point_order *o, const struct ordered_point *e)
{
    const bool down = o->q->descending;
    if (o->q->has_start) {
        const int order = order_value_compare_numbers(&e->value, &o->q->start);
        if (down ? order > 0 : order < 0) {
            return;
        }
    }
    const struct heap h = { o->entries, sizeof(*e), compare_kept, o, NULL };
    if (o->len < o->q->limit) {
        o->len++;
        heap_put(h, o->len, o->len - 1, e);
    } else if (compare(e, &o->entries[0], down) < 0) {
        heap_put(h, o->len, 0, e);
    }
    o->worst = code_of(o, &o->entries[0].value);
}

/* --- rows ------------------------------------------------------------------------------------- */

/* Integers of one payload that share a code. */
struct sharing {
    struct point_order *o;
    struct ordered_point entry;
};

static bool see_value(void *arg, struct json_value v)
{
    struct sharing *s = arg;
    struct json_value element;
    double x;
    int64_t n;
    struct json_iter it = json_iter(v);
    if (json_kind(v) == JSON_ARRAY) {
        while (json_next(&it, NULL, &element)) {
            if (json_kind(element) != JSON_ARRAY) {
                (void)see_value(arg, element);
            }
        }
        return true;
    }
    if (!json_f64(v, &x) || field_code_number(x) != s->o->code) {
        return true;
    }
    s->entry.value = json_i64(v, &n) ? order_value_integer(n) : order_value_real(x);
    for (size_t i = 0; i < s->o->len; i++) {
        if (compare(&s->o->entries[i], &s->entry, false) == 0) {
            return true; /* the same integer twice */
        }
    }
    offer(s->o, &s->entry);
    return true;
}

static enum shoal_err offer_shared(struct point_order *o, const struct point_id *id, uint64_t row,
                                   struct errbuf *why)
{
    struct sharing s = { .o = o, .entry = { .id = *id } };
    return shard__view_values(&o->reading.view, row, &o->field.path, see_value, &s, why);
}

static enum shoal_err see_pair(void *arg, uint64_t code, uint64_t row, bool *enough,
                               struct errbuf *why)
{
    struct point_order *o = arg;
    struct row_place place;
    struct ordered_point e;
    if (--o->until_look == 0) {
        o->until_look = DEADLINE_PAIRS;
        enum shoal_err rc = shard__check_deadline(o->reading.s, o->q->deadline_ns, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    *enough = o->len == o->q->limit && (o->q->descending ? code < o->worst : code > o->worst);
    if (*enough || !rows_has(&o->rows, row)) {
        return SHOAL_OK;
    }
    if (!generation_find(o->reading.view.g, row, &place) ||
        generation_id(o->reading.view.g, &place, &e.id) != SHOAL_OK) {
        return err_set(why, SHOAL_ECORRUPT, "state.mdb: an index names row %llu, which is nowhere",
                       (unsigned long long)row);
    }
    o->code = code;
    if (!decode(&o->field, code, &e.value)) {
        return offer_shared(o, &e.id, row, why);
    }
    offer(o, &e);
    return SHOAL_OK;
}

/* --- few rows --------------------------------------------------------------------------------- */

struct payload_codes {
    struct point_order *o;
    struct buf codes; /* of one row */
    enum shoal_err rc;
    struct errbuf *why;
};

static enum shoal_err add_code(void *codes, enum posting_kind kind, struct slice value,
                               uint64_t code)
{
    (void)value;
    return kind == POSTING_CODE ? buf_append(codes, &code, sizeof(code)) : SHOAL_OK;
}

static bool see_payload(void *arg, struct json_value payload)
{
    struct payload_codes *f = arg;
    return field_keys_each(&f->o->field, payload, add_code, &f->codes) == SHOAL_OK;
}

static void see_row(void *arg, uint64_t row)
{
    struct payload_codes *f = arg;
    const struct shard_view *v = &f->o->reading.view;
    struct row_place place;
    bool enough;
    if (f->rc != SHOAL_OK || !generation_find(v->g, row, &place)) {
        return;
    }
    f->codes.len = 0;
    f->rc = shard__view_values(v, row, NULL, see_payload, f, f->why);
    f->rc = f->codes.failed != SHOAL_OK ? no_memory(f->why) : f->rc;
    uint64_t *codes = (void *)f->codes.data;
    const size_t len = f->codes.len / sizeof(*codes);
    if (len > 1) {
        qsort(codes, len, sizeof(*codes), order_u64);
    }
    for (size_t i = 0; i < len && f->rc == SHOAL_OK; i++) {
        if (i == 0 || codes[i] != codes[i - 1]) {
            f->rc = see_pair(f->o, codes[i], row, &enough, f->why);
        }
    }
}

/* The postings have a wanted row in every points / rows pairs. */
static bool has_few_rows(const struct point_order *o)
{
    const double rows = (double)rows_count(&o->rows);
    return rows * PAIRS_PER_PAYLOAD <
           (double)o->reading.view.g->points * fmin(o->q->limit / rows, 1);
}

/* --- order ------------------------------------------------------------------------------------ */

static enum shoal_err find_field(struct point_order *o, struct errbuf *why)
{
    const struct slice key = o->q->key;
    const struct field *f = &o->field;
    enum shoal_err rc = shard__field(&o->reading.view, key, &o->scratch, &o->field, why);
    const bool known = rc == SHOAL_OK;
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return err_prefix(why, rc, "order_by: key");
    }
    if (known && ((f->type == FIELD_INTEGER && f->range) || f->type == FIELD_FLOAT ||
                  f->type == FIELD_DATETIME)) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_EINVAL,
                   "No range index for `order_by` key: `%.*s`. Please create one to use "
                   "`order_by`: a payload index of type integer (with range), float or datetime",
                   (int)(key.len < 100 ? key.len : 100), key.data);
}

static enum shoal_err gather(struct point_order *o, struct errbuf *why)
{
    struct shard *s = o->reading.s;
    enum shoal_err rc = find_field(o, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = filter_row_numbers(s, &o->reading.view, o->q->filter, o->q->deadline_ns, &o->scratch,
                            &o->rows, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    o->entries = arena_array(&o->scratch, o->q->limit, sizeof(*o->entries));
    if (o->entries == NULL) {
        return no_memory(why);
    }
    struct posting_order order = { .field = o->field.number,
                                   .high = UINT64_MAX,
                                   .descending = o->q->descending };
    bounds(o, &order);
    struct postings p = { .state = o->reading.view.state,
                          .txn = o->reading.view.txn,
                          .arena = &o->scratch };
    if (has_few_rows(o)) {
        struct payload_codes few = { .o = o, .why = why };
        buf_init(&few.codes, FILTER_LOOKUP_BYTES_MAX);
        rows_each_between(&o->rows, 0, o->reading.view.g->next_row, see_row, &few);
        buf_release(&few.codes);
        rc = few.rc;
    } else {
        rc = postings_ordered(&p, &order, see_pair, o, why);
    }
    postings_end(&p);
    if (rc != SHOAL_OK || o->len == 0) {
        return rc;
    }
    qsort_r(o->entries, o->len, sizeof(*o->entries), compare_kept, o);
    return SHOAL_OK;
}

enum shoal_err shard_order(struct shard *s, const struct shard_order *q, struct arena *arena,
                           struct shard_record *records, struct order_value *values, size_t *n_out,
                           struct errbuf *why)
{
    *n_out = 0;
    if (q->limit == 0) {
        return err_set(why, SHOAL_EINVAL, "limit 0; it begins at 1");
    }
    struct generation *inside = shard__enter(s);
    struct point_order o = { .q = q,
                             .reading = { .s = s, .what = q->what, .arena = arena },
                             .until_look = DEADLINE_PAIRS };
    arena_init(&o.scratch, FILTER_LOOKUP_BYTES_MAX);
    enum shoal_err rc = shard__check_health(s, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = shard__view_begin_filtered(s, q->filter, &o.reading.view, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = gather(&o, why);
    if (rc == SHOAL_OK && o.len > 0) {
        rc = state_announce_ids(o.reading.view.state, o.reading.view.txn, &o.entries[0].id,
                                sizeof(*o.entries), o.len, q->what.with_payload, why);
    }
    if (rc != SHOAL_OK) {
        goto done;
    }
    for (size_t i = 0; i < o.len; i++) {
        values[i] = o.entries[i].value;
        rc = shard__fetch_one(&o.reading, &o.entries[i].id, &records[i], why);
        if (rc != SHOAL_OK) {
            goto done;
        }
        if (!records[i].found) {
            rc = err_set(why, SHOAL_ECORRUPT, "state.mdb: a point has a row and is not there");
            goto done;
        }
    }
    rc = shard__fetch_waiting(&o.reading, why);
    *n_out = rc == SHOAL_OK ? o.len : 0;
done:
    shard__view_end(&o.reading.view);
    arena_release(&o.scratch);
    shard__leave(s, inside);
    return shard__note_damage(s, rc, why);
}
