#include "shard/state/field_index.h"

#include "base/hash.h"
#include "base/json/json.h"
#include "base/order.h"
#include "shard/state/field_keys.h"
#include "shard/state/marks.h"
#include "shard/state/state_tables.h"
#include "shard/state/word_index.h"

#include <assert.h>

/* Changes that are gathered before they are written: 64 bytes each and their values. */
#define CHANGES_MAX (1u << 18)
#define DEFINITIONS_BYTES_MAX ((size_t)FIELDS_MAX * (FIELD_SCHEMA_MAX + 4096u) * 4u)

void field_index_init(struct field_index *x)
{
    *x = (struct field_index){ .state = NULL };
    arena_init(&x->arena, DEFINITIONS_BYTES_MAX);
    posting_changes_init(&x->changes);
    posting_changes_init(&x->texts);
}

void field_index_release(struct field_index *x)
{
    arena_release(&x->arena);
    posting_changes_release(&x->changes);
    posting_changes_release(&x->texts);
}

enum shoal_err field_index_begin(struct field_index *x, const struct state *s,
                                 struct store_txn *txn, struct errbuf *why)
{
    x->state = s;
    x->txn = txn;
    posting_changes_reset(&x->changes);
    posting_changes_reset(&x->texts);
    arena_reset(&x->arena);
    return state_fields_load(s, txn, &x->arena, &x->fields, why);
}

/* --- changes ---------------------------------------------------------------------------------- */

struct changing {
    struct field_index *x;
    struct field *field;
    struct posting_change change;
    uint64_t texts; /* hash of those so far; 0: none */
};

static enum shoal_err gather(void *arg, enum posting_kind kind, struct slice value, uint64_t code)
{
    struct changing *c = arg;
    if (kind == POSTING_TEXT) {
        c->texts = hash64_seeded(value.data, value.len, c->texts) | 1;
        return SHOAL_OK;
    }
    c->change.kind = kind;
    c->change.value = value;
    c->change.code = code;
    c->field->dirty = c->field->dirty || kind == POSTING_CODE;
    return posting_changes_add(&c->x->changes, &c->change);
}

static enum shoal_err change_fields(struct field_index *x, struct field *fields, size_t len,
                                    uint64_t row, struct slice payload, bool add,
                                    struct errbuf *why)
{
    struct json_doc *doc = NULL;
    if (payload.len == 0 || len == 0) {
        return SHOAL_OK;
    }
    enum shoal_err rc = json_parse(payload, &doc, why);
    if (rc != SHOAL_OK) {
        rc = rc == SHOAL_ENOMEM ? rc : SHOAL_ECORRUPT;
        return err_prefix(why, rc, "the payload of row %llu", (unsigned long long)row);
    }
    for (size_t i = 0; i < len && rc == SHOAL_OK; i++) {
        struct changing c = { .x = x,
                              .field = &fields[i],
                              .change = { .field = fields[i].number, .add = add, .row = row } };
        rc = row < fields[i].unfilled ? rc : field_keys_each(c.field, json_root(doc), gather, &c);
        if (rc == SHOAL_OK && c.texts != 0 && x->g != NULL) {
            const struct posting_change texts = { .field = fields[i].number,
                                                  .kind = POSTING_CODE,
                                                  .add = add,
                                                  .code = c.texts,
                                                  .row = row };
            rc = posting_changes_add(&x->texts, &texts);
        }
    }
    json_free(doc);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "out of memory for postings");
}

static enum shoal_err change(struct field_index *x, uint64_t row, struct slice payload, bool add,
                             struct errbuf *why)
{
    TRY(change_fields(x, x->fields.items, x->fields.len, row, payload, add, why));
    TRY(x->g != NULL ? marks_change(&x->changes, x->g, row, payload, add, why) : SHOAL_OK);
    return x->changes.len >= CHANGES_MAX ? field_index_flush(x, why) : SHOAL_OK;
}

enum shoal_err field_index_remove(struct field_index *x, uint64_t row, struct slice payload,
                                  struct errbuf *why)
{
    return change(x, row, payload, false, why);
}

enum shoal_err field_index_add(struct field_index *x, uint64_t row, struct slice payload,
                               struct errbuf *why)
{
    return change(x, row, payload, true, why);
}

/* Texts that were removed and added again settle to an addition, which leaves the row in its part.
 * So a change of other fields costs the word index nothing. */
static enum shoal_err flush_texts(struct field_index *x, struct errbuf *why)
{
    const struct posting_change *c = x->texts.items;
    bool has_memory = true;
    posting_changes_settle(&x->texts);
    const size_t len = x->texts.len;
    for (size_t i = 0; i < len && has_memory; i++) {
        has_memory = c[i].add || word_parts_remove_row(&x->g->words, c[i].field, c[i].row);
    }
    for (size_t i = 0; i < len && has_memory; i++) {
        has_memory = !c[i].add ||
                     word_parts_add_row(&x->g->words, c[i].field, c[i].row, x->published);
    }
    posting_changes_reset(&x->texts);
    if (!has_memory) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a word index");
    }
    return SHOAL_OK;
}

enum shoal_err field_index_flush(struct field_index *x, struct errbuf *why)
{
    enum shoal_err rc = posting_changes_flush(&x->changes, x->state, x->txn, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = flush_texts(x, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < x->fields.len; i++) {
        struct field *f = &x->fields.items[i];
        if (!f->dirty) {
            continue;
        }
        f->dirty = false;
        f->changed = x->index;
        rc = state_field_put(x->state, x->txn, f, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

enum shoal_err field_index_finish(struct field_index *x, uint64_t claimed, struct errbuf *why)
{
    const struct word_index words = { x->state, x->txn, x->g, &x->fields };
    enum shoal_err rc = field_index_flush(x, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct field *unfilled = fields_unfilled(&x->fields);
    x->g->filling = unfilled != NULL ? unfilled->number : 0;
    for (size_t i = 0; x->gone && i < x->g->words.len; i++) {
        struct word_part *part = &x->g->words.items[i];
        if (fields_numbered(&x->fields, part->field) == NULL) {
            part->live = 0;
            part->is_dirty = true;
        }
    }
    rc = word_index_store(&words, why);
    return rc == SHOAL_OK ? word_index_catch_up(&words, x->published, WORD_MEMORY_MAX, claimed, why)
                          : rc;
}

/* --- definitions ------------------------------------------------------------------------------ */

static const struct field *find(const struct field_index *x, struct slice name)
{
    for (size_t i = 0; i < x->fields.len; i++) {
        if (slice_equal(x->fields.items[i].name, name)) {
            return &x->fields.items[i];
        }
    }
    return NULL;
}

/* Row numbers begin at 1. So many dead rows are passed in the time of a living one. */
#define DEAD_PER_ROW 64u

static enum shoal_err fill(struct field_index *x, struct field *f, uint32_t rows,
                           struct errbuf *why)
{
    f->unfilled = min_u64(f->unfilled, x->g->next_row);
    for (int64_t left = (int64_t)rows * DEAD_PER_ROW; left > 0 && f->unfilled > 1; left--) {
        struct row_place place;
        struct slice payload;
        if (!generation_find(x->g, --f->unfilled, &place)) {
            continue;
        }
        TRY(state_payload_at(x->state, x->txn, x->g, f->unfilled, &payload, why));
        TRY(change_fields(x, f, 1, f->unfilled, payload, true, why));
        left -= DEAD_PER_ROW - 1;
        TRY(x->changes.len >= CHANGES_MAX ? field_index_flush(x, why) : SHOAL_OK);
    }
    f->unfilled = f->unfilled > 1 ? f->unfilled : 0;
    TRY(field_index_flush(x, why));
    return state_field_put(x->state, x->txn, f, why);
}

enum shoal_err field_index_fill(struct field_index *x, uint32_t rows, struct errbuf *why)
{
    struct field *f = fields_unfilled(&x->fields);
    return f != NULL ? fill(x, f, rows, why) : SHOAL_OK;
}

enum shoal_err field_index_create(struct field_index *x, struct field *f, uint32_t rows,
                                  struct errbuf *why)
{
    const struct field *old = find(x, f->name);
    if (old != NULL && field_equal(old, f)) {
        return SHOAL_OK;
    }
    if (old == NULL && x->fields.len >= FIELDS_MAX) {
        return err_set(why, SHOAL_EINVAL, "a collection may have at most %d payload indexes",
                       FIELDS_MAX);
    }
    enum shoal_err rc = state_field_number(x->state, x->txn, &f->number, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    f->changed = x->index;
    f->unfilled = x->g->next_row;
    x->gone = x->gone || old != NULL;
    rc = fill(x, f, rows, why);
    assert(rc != SHOAL_OK || x->changes.len == 0); /* field_index_begin would forget them */
    return rc == SHOAL_OK ? field_index_begin(x, x->state, x->txn, why) : rc;
}

enum shoal_err field_index_delete(struct field_index *x, struct slice name, bool *found,
                                  struct errbuf *why)
{
    *found = false;
    enum shoal_err rc = field_index_flush(x, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = state_field_delete(x->state, x->txn, name, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
    }
    *found = true;
    x->gone = true;
    return field_index_begin(x, x->state, x->txn, why);
}

/* --- verifying -------------------------------------------------------------------------------- */

/* Of all postings of a field: their number, and the sum of their hashes, which depends on no order.
 */
struct word_tally {
    uint64_t count, sum;
    bool traits_only; /* The other postings of a text index are not made from payloads. */
};

static void tally_one(struct word_tally *t, enum posting_kind kind, struct slice value,
                      uint64_t code, uint64_t row)
{
    const uint64_t head[] = { (uint64_t)kind, code, row };
    t->count++;
    t->sum += hash64_seeded(value.data, value.len, hash64(head, sizeof(head)));
}

static enum shoal_err tally_posting(void *arg, const struct posting_seen *seen, struct errbuf *why)
{
    struct word_tally *t = arg;
    (void)why;
    if (!t->traits_only || seen->kind == POSTING_TRAIT || seen->kind == POSTING_HEAD) {
        tally_one(t, seen->kind, seen->value, seen->code, seen->row);
    }
    return SHOAL_OK;
}

/* What a point's payload is to be found by. */
static enum shoal_err tally_point(struct field_index *x, const struct state_seen *seen,
                                  struct word_tally *tallies, struct errbuf *why)
{
    enum shoal_err rc = change_fields(x, x->fields.items, x->fields.len, seen->point.row,
                                      seen->payload, true, why);
    posting_changes_settle(&x->changes);
    size_t field = 0;
    for (size_t i = 0; i < x->changes.len; i++) {
        const struct posting_change *c = &x->changes.items[i];
        while (x->fields.items[field].number != c->field) {
            field = (field + 1) % x->fields.len;
        }
        tally_one(&tallies[field], c->kind, c->value, c->code, c->row);
    }
    posting_changes_reset(&x->changes);
    return rc;
}

static enum shoal_err tally_payloads(struct field_index *x, struct word_tally *tallies,
                                     struct errbuf *why)
{
    struct state_walk w;
    struct state_seen seen;
    enum shoal_err rc = state_walk_begin(&w, x->state, x->txn, NULL, true, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (rc = state_walk_next(&w, &seen, why); rc == SHOAL_OK;
         rc = state_walk_next(&w, &seen, why)) {
        rc = tally_point(x, &seen, tallies, why);
        if (rc != SHOAL_OK) {
            break;
        }
    }
    state_walk_end(&w);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

static enum shoal_err verify_field(struct field_index *x, const struct field *f,
                                   const struct word_tally *wanted, struct errbuf *why)
{
    struct word_tally found = { .traits_only = f->type == FIELD_TEXT };
    struct arena arena;
    struct postings p = { .state = x->state, .txn = x->txn, .arena = &arena };
    arena_init(&arena, DEFINITIONS_BYTES_MAX);
    enum shoal_err rc = postings_each(&p, f->number, tally_posting, &found, why);
    if (rc == SHOAL_OK && (found.count != wanted->count || found.sum != wanted->sum)) {
        rc = err_set(why, SHOAL_ECORRUPT, "it does not fit the payloads");
    }
    postings_end(&p);
    arena_release(&arena);
    return rc == SHOAL_OK ? rc
                          : err_prefix(why, rc, "state.mdb: the index of field %.*s",
                                       (int)f->name.len, f->name.data);
}

enum shoal_err field_index_verify(const struct state *s, struct store_txn *txn, struct errbuf *why)
{
    struct field_index x;
    field_index_init(&x);
    enum shoal_err rc = field_index_begin(&x, s, txn, why);
    if (rc != SHOAL_OK || x.fields.len == 0) {
        goto done;
    }
    struct word_tally *tallies = arena_array(&x.arena, x.fields.len, sizeof(*tallies));
    if (tallies == NULL) {
        rc = err_set(why, SHOAL_ENOMEM, "out of memory to check indexes");
        goto done;
    }
    rc = tally_payloads(&x, tallies, why);
    for (size_t i = 0; i < x.fields.len && rc == SHOAL_OK; i++) {
        rc = verify_field(&x, &x.fields.items[i], &tallies[i], why);
    }
done:
    field_index_release(&x);
    return rc;
}
