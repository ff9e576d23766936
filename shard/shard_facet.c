/* Facets: the values of a field, and how many of the points that match a filter have each.
 *
 * The postings of the field have the rows of every value. One pass over them, in the order of their
 * bytes, counts the rows that each value shares with the filter. It reads no payloads, takes the
 * same time for any filter, and needs no memory beyond the rows of the filter.
 *
 * A shard cannot know the most frequent values of the collection: one that is second in each of
 * three shards may be first in all. So callers read all values page by page, in an order that is
 * the same in every shard, and add the counts up.
 *
 * A text over FIELD_TEXT_MAX bytes is cut in its posting. It is then read from the payload of one
 * of its points. */
#include "base/json/json.h"
#include "shard/filter/filter_lookup.h"
#include "shard/filter_rows.h"
#include "shard/shard_view.h"
#include "shard/state/field_keys.h"
#include "shard/state/postings.h"

/* Blocks between two looks at the clock. */
#define DEADLINE_BLOCKS 1024

struct counting {
    const struct shard_facet *q;
    struct shard *s;
    struct shard_view view;
    struct arena scratch;
    struct arena *arena; /* of the answer */
    struct field field;
    struct rows rows; /* that count */
    struct shard_facet_value *values;
    size_t len;
    size_t bytes; /* of their texts */
    bool more;
    /* The value whose blocks are passing. */
    uint8_t place[POSTING_VALUE_MAX];
    size_t place_len; /* 0: none yet */
    uint64_t row;     /* one that has it */
    uint64_t count;
    uint32_t until_look;
};

static enum shoal_err no_memory(struct errbuf *why)
{
    return err_set(why, SHOAL_ENOMEM, "out of memory for the values of a field");
}

static enum shoal_err damaged(struct errbuf *why)
{
    return err_set(why, SHOAL_ECORRUPT, "state.mdb: a value of an index is not as it was written");
}

/* --- long texts ------------------------------------------------------------------------------- */

static enum shoal_err copy_text(struct counting *c, struct slice text, struct slice *out,
                                struct errbuf *why)
{
    const char *copy = arena_strndup(c->arena, text.data, text.len);
    *out = slice_make(copy, text.len);
    c->bytes += text.len;
    return copy != NULL ? SHOAL_OK : no_memory(why);
}

struct text_search {
    struct counting *c;
    bool found;
    struct slice *out; /* a copy of it */
    enum shoal_err rc; /* of copying */
    struct errbuf *why;
};

static bool see_element(struct text_search *l, struct json_value v)
{
    struct field_value key;
    struct slice text;
    if (json_string(v, &text)) {
        field_value_text(&l->c->field, text, &key);
        l->found = slice_equal(field_value_slice(&key), slice_make(l->c->place, l->c->place_len));
    }
    if (l->found) {
        l->rc = copy_text(l->c, text, l->out, l->why);
    }
    return !l->found;
}

static bool see_value(void *arg, struct json_value v)
{
    struct text_search *l = arg;
    struct json_value element;
    struct json_iter it = json_iter(v);
    if (json_kind(v) != JSON_ARRAY) {
        return see_element(l, v);
    }
    while (!l->found && json_next(&it, NULL, &element)) {
        (void)see_element(l, element);
    }
    return !l->found;
}

static enum shoal_err read_long(struct counting *c, struct slice *out, struct errbuf *why)
{
    struct text_search l = { .c = c, .out = out, .why = why };
    struct row_place place;
    if (!generation_find(c->view.g, c->row, &place)) {
        return damaged(why);
    }
    const enum shoal_err rc = shard__view_values(&c->view, c->row, &c->field.path, see_value, &l,
                                                 why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return l.found ? l.rc : damaged(why);
}

/* --- counting --------------------------------------------------------------------------------- */

/* The value whose blocks have all passed. */
static enum shoal_err take_value(struct counting *c, struct errbuf *why)
{
    char text[FIELD_TEXT_MAX];
    struct shard_facet_value *v = &c->values[c->len];
    if (c->count == 0) {
        return SHOAL_OK;
    }
    *v = (struct shard_facet_value){ .count = c->count };
    enum shoal_err rc = copy_text(c, slice_make(c->place, c->place_len), &v->place, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = field_value_read(v->place, text, &v->value);
    if (rc == SHOAL_ETOOBIG) {
        rc = read_long(c, &v->value.text, why);
    } else if (rc != SHOAL_OK) {
        rc = damaged(why);
    } else if (v->value.kind == SCALAR_TEXT) {
        rc = copy_text(c, v->value.text, &v->value.text, why);
    }
    c->len += rc == SHOAL_OK;
    return rc;
}

static enum shoal_err begin_value(struct counting *c, struct slice value, bool *enough,
                                  struct errbuf *why)
{
    enum shoal_err rc = take_value(c, why);
    *enough = c->len == c->q->limit || c->bytes > SHARD_FACET_BYTES_MAX;
    c->more = *enough;
    if (value.len > sizeof(c->place)) {
        return damaged(why);
    }
    memcpy(c->place, value.data, value.len);
    c->place_len = value.len;
    c->count = 0;
    return rc;
}

static enum shoal_err see_block(void *arg, struct slice value, const struct rows_block *block,
                                bool *enough, struct errbuf *why)
{
    struct counting *c = arg;
    if (--c->until_look == 0) {
        c->until_look = DEADLINE_BLOCKS;
        enum shoal_err rc = shard__check_deadline(c->s, c->q->deadline_ns, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    if (!slice_equal(value, slice_make(c->place, c->place_len))) {
        enum shoal_err rc = begin_value(c, value, enough, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    if (*enough) {
        return SHOAL_OK;
    }
    const struct rows_block wanted = rows_block_of(&c->rows, block->number);
    c->row = block->number << ROWS_BLOCK_BITS | rows_block_first(block);
    c->count += rows_block_common(block, &wanted);
    return SHOAL_OK;
}

/* --- facet ------------------------------------------------------------------------------------ */

static enum shoal_err find_field(struct counting *c, struct errbuf *why)
{
    const struct slice key = c->q->key;
    const struct field *f = &c->field;
    enum shoal_err rc = shard__field(&c->view, key, &c->scratch, &c->field, why);
    const bool known = rc == SHOAL_OK;
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return err_prefix(why, rc, "key");
    }
    if (known && (f->type == FIELD_KEYWORD || f->type == FIELD_UUID || f->type == FIELD_BOOL ||
                  (f->type == FIELD_INTEGER && f->lookup))) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_EINVAL,
                   "No appropriate index for faceting: `%.*s`. Please create one to facet on this "
                   "field: a payload index of type keyword, integer (with lookup), bool or uuid",
                   (int)(key.len < 100 ? key.len : 100), key.data);
}

static enum shoal_err count_values(struct counting *c, struct errbuf *why)
{
    enum shoal_err rc = shard__view_begin_filtered(c->s, c->q->filter, &c->view, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = find_field(c, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = filter_row_numbers(c->s, &c->view, c->q->filter, c->q->deadline_ns, &c->scratch, &c->rows,
                            why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    struct postings p = { .state = c->view.state, .txn = c->view.txn, .arena = &c->scratch };
    rc = postings_values(&p, c->field.number, c->q->after, see_block, c, why);
    postings_end(&p);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (!c->more) {
        rc = take_value(c, why);
    }
done:
    shard__view_end(&c->view);
    return rc;
}

enum shoal_err shard_facet(struct shard *s, const struct shard_facet *q, struct arena *arena,
                           struct shard_facet_value *values, size_t *n_out, bool *more,
                           struct errbuf *why)
{
    *n_out = 0;
    *more = false;
    if (q->limit == 0 || q->after.len > POSTING_VALUE_MAX) {
        return err_set(why, SHOAL_EINVAL, "a page of values with limit 0, or after none");
    }
    struct generation *inside = shard__enter(s);
    struct counting c = {
        .q = q, .s = s, .arena = arena, .values = values, .until_look = DEADLINE_BLOCKS
    };
    arena_init(&c.scratch, FILTER_LOOKUP_BYTES_MAX);
    enum shoal_err rc = shard__check_health(s, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = count_values(&c, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    *n_out = c.len;
    *more = c.more;
done:
    arena_release(&c.scratch);
    shard__leave(s, inside);
    return shard__note_damage(s, rc, why);
}
