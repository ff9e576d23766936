#include "client/cli/transfer/batch.h"

#include "client/cli/transfer/number_claim.h"

#include <stdlib.h>

/* A batch is sent when it has so much. */
#define FULL_POINTS NUMBER_CLAIM_MAX
#define FULL_BYTES (4u << 20)
/* Points that go together may be far more than that. */
#define ARRAY_BYTES_MAX (1u << 30)

struct batch_entry {
    struct point_origin origin;
    bool has_more;
    bool has_vectors;
    bool must_be_new;
};

#define ITEMS(type, array) ((type *)(void *)(array).data)

static void each_array(struct point_batch *b, void (*visit)(struct buf *array))
{
    visit(&b->ids);
    visit(&b->payloads);
    visit(&b->shard_keys);
    visit(&b->entries);
    for (struct batch_column *c = b->columns; c < b->columns + TRANSFER_VECTORS_MAX; c++) {
        visit(&c->values);
        visit(&c->indices);
        visit(&c->offsets);
        visit(&c->present);
    }
}

static void init_array(struct buf *array)
{
    buf_init(array, ARRAY_BYTES_MAX);
}

void batch_init(struct point_batch *b, const struct cli *cli,
                const struct export_description *collection)
{
    *b = (struct point_batch){ .cli = cli,
                               .collection = collection,
                               .texts = arena_make(ARRAY_BYTES_MAX) };
    each_array(b, init_array);
}

void batch_release(struct point_batch *b)
{
    each_array(b, buf_release);
    arena_release(&b->texts);
}

/* --- counting --------------------------------------------------------------------------------- */

struct keyed_id {
    const char *key; /* NULL: none */
    struct shoal_id id;
};

static int compare_keys(const struct keyed_id *a, const struct keyed_id *b)
{
    return a->key == NULL ? 0 : strcmp(a->key, b->key);
}

static int compare_keyed_ids(const void *a, const void *b)
{
    const int order = compare_keys(a, b);
    return order != 0 ? order
                      : point_compare_ids(&((const struct keyed_id *)a)->id,
                                          &((const struct keyed_id *)b)->id);
}

static int count_missing(const struct point_batch *b, const char *key, const struct shoal_id *ids,
                         size_t len, size_t *out, char *why)
{
    struct patience patience = { .clock = b->cli->clock };
    struct shoal_result *found = NULL;
    int status = SHOAL_E_OK;
    do {
        status = shoal_get_block(b->cli->db, b->cli->subject, ids, len,
                                 &(struct shoal_select){ .shard_key = key }, &found, why);
    } while (transfer_again(&patience, status, why));
    *out += status == SHOAL_E_OK ? len - found->points.len : 0;
    shoal_result_free(found);
    return status;
}

/* Counts the distinct ids of the block that the collection lacks. */
static int count_new(struct point_batch *b, const struct shoal_block *block, size_t *out, char *why)
{
    struct keyed_id *sorted = arena_array(&b->texts, block->len, sizeof(*sorted));
    struct shoal_id *ids = arena_array(&b->texts, block->len, sizeof(*ids));
    if (sorted == NULL || ids == NULL) {
        (void)slice_put(why, SHOAL_WHY_MAX, 0, slice_from_str(err_text(SHOAL_ENOMEM)));
        return SHOAL_E_NO_MEMORY;
    }
    for (size_t i = 0; i < block->len; i++) {
        sorted[i] = (struct keyed_id){ block->shard_keys == NULL ? NULL : block->shard_keys[i],
                                       block->ids[i] };
    }
    qsort(sorted, block->len, sizeof(*sorted), compare_keyed_ids);
    int status = SHOAL_E_OK;
    for (size_t i = 0, len = 0; status == SHOAL_E_OK && i < block->len; i++) {
        if (len == 0 || point_compare_ids(&ids[len - 1], &sorted[i].id) != 0) {
            ids[len++] = sorted[i].id;
        }
        if (i + 1 == block->len || compare_keys(&sorted[i], &sorted[i + 1]) != 0) {
            status = count_missing(b, sorted[i].key, ids, len, out, why);
            len = 0;
        }
    }
    return status;
}

/* --- sending ---------------------------------------------------------------------------------- */

static struct shoal_block part_of(const struct point_batch *b, size_t from, size_t to,
                                  struct shoal_vectors vectors[TRANSFER_VECTORS_MAX])
{
    struct shoal_block block = {
        .len = to - from,
        .ids = ITEMS(const struct shoal_id, b->ids) + from,
        .vectors = vectors,
        .payloads = ITEMS(const char *const, b->payloads) + from,
        .shard_keys = b->shard_keys.len == 0 ? NULL
                                             : ITEMS(const char *const, b->shard_keys) + from,
    };
    for (size_t i = 0; i < b->collection->vectors_len; i++) {
        const struct described_vector *v = &b->collection->vectors[i];
        const struct batch_column *c = &b->columns[i];
        if (c->present.len == 0) {
            continue;
        }
        const bool is_dense = v->kind == SHOAL_DENSE;
        vectors[block.vectors_len++] = (struct shoal_vectors){
            .name = v->name.data,
            .kind = v->kind,
            .dim = v->dim,
            .present = ITEMS(const bool, c->present) + from,
            .values = ITEMS(const float, c->values) + (is_dense ? from * v->dim : 0),
            .indices = ITEMS(const uint32_t, c->indices),
            .offsets = is_dense ? NULL : ITEMS(const uint64_t, c->offsets) + from,
        };
    }
    return block;
}

/* Returns whether some of the points from..to-1 have numbers that were taken for free. */
static bool find_claim(const struct point_batch *b, size_t from, size_t to,
                       struct number_claim *out)
{
    const struct batch_entry *entries = ITEMS(const struct batch_entry, b->entries);
    bool has_some = false;
    *out = (struct number_claim){ .cli = b->cli };
    for (size_t i = from; i < to; i++) {
        if (entries[i].must_be_new) {
            out->last = ITEMS(const struct shoal_id, b->ids)[i].number;
            out->first = has_some ? out->first : out->last;
            out->shard_key = b->shard_keys.len == 0 ? NULL
                                                    : ITEMS(const char *const, b->shard_keys)[i];
            has_some = true;
        }
    }
    return has_some;
}

/* Writes the points from..to-1 in one request. */
static int put(struct point_batch *b, size_t from, size_t to, char why[SHOAL_WHY_MAX])
{
    const struct batch_entry *entries = ITEMS(const struct batch_entry, b->entries);
    struct shoal_vectors vectors[TRANSFER_VECTORS_MAX];
    const struct shoal_block block = part_of(b, from, to, vectors);
    struct patience patience = { .clock = b->cli->clock };
    size_t added = 0;
    int status = count_new(b, &block, &added, why);
    if (status != SHOAL_E_OK) {
        return status;
    }
    struct number_claim claim;
    struct errbuf cause = { 0 };
    const bool claims = find_claim(b, from, to, &claim);
    const enum shoal_err claimed = claims ? number_claim_take(&claim, &cause) : SHOAL_OK;
    if (claimed != SHOAL_OK) {
        (void)slice_put(why, SHOAL_WHY_MAX, 0, slice_from_str(err_why(&cause, claimed)));
        b->has_lost_numbers = claimed == SHOAL_EEXISTS;
        return (int)claimed;
    }
    do {
        status = shoal_upsert_block(b->cli->db, b->cli->subject, &block,
                                    &(struct shoal_write){ .wait = true }, why);
    } while (transfer_again(&patience, status, why));
    if (status != SHOAL_E_OK && claims) {
        number_claim_drop(&claim);
    }
    for (size_t i = from; status == SHOAL_E_OK && i < to; i++) {
        b->stored.without_vectors += !entries[i].has_vectors;
    }
    if (status == SHOAL_E_OK) {
        b->stored.added += added;
        b->stored.replaced += block.len - added;
        b->position = entries[to - 1].origin.position;
    }
    return status;
}

/* Returns the place nearest to the middle at which the points may be parted, or `from`. */
static size_t find_cut(const struct point_batch *b, size_t from, size_t to)
{
    const struct batch_entry *entries = ITEMS(const struct batch_entry, b->entries);
    size_t cut = from;
    for (size_t i = from + 1; i < to && (cut == from || i <= from + ((to - from) / 2)); i++) {
        cut = entries[i - 1].has_more ? cut : i;
    }
    return cut;
}

static enum shoal_err send(struct point_batch *b, size_t from, size_t to, struct errbuf *why)
{
    char text[SHOAL_WHY_MAX];
    const int status = put(b, from, to, text);
    if (status == SHOAL_E_OK) {
        return SHOAL_OK;
    }
    const size_t cut = find_cut(b, from, to);
    if (cut > from && (status == SHOAL_E_INVALID || status == SHOAL_E_TOO_BIG)) {
        TRY(send(b, from, cut, why));
        return send(b, cut, to, why);
    }
    const enum shoal_err rc = err_from_number((unsigned)status);
    (void)err_set(why, rc, "%s%s", cut == from && to - from > 1 ? "its document: " : "", text);
    return point_origin_prefix(&ITEMS(const struct batch_entry, b->entries)[from].origin, rc, why);
}

/* --- filling ---------------------------------------------------------------------------------- */

/* Brings a column up to `len` points, of which those that it lacks have no vector. */
static enum shoal_err pad_column(struct batch_column *c, const struct described_vector *v,
                                 size_t len)
{
    const uint64_t end = c->values.len / sizeof(float);
    TRY(buf_reserve(&c->values, 1));
    TRY(buf_reserve(&c->indices, 1));
    TRY(v->kind != SHOAL_DENSE && c->offsets.len == 0 ? buf_append(&c->offsets, &end, sizeof(end))
                                                      : SHOAL_OK);
    while (c->present.len < len) {
        TRY(buf_append_char(&c->present, false));
        if (v->kind == SHOAL_DENSE) {
            TRY(buf_reserve(&c->values, v->dim * sizeof(float)));
            c->values.len += v->dim * sizeof(float); /* Nobody reads this row. */
        } else {
            TRY(buf_append(&c->offsets, &end, sizeof(end)));
        }
    }
    return SHOAL_OK;
}

enum shoal_err batch_flush(struct point_batch *b, struct errbuf *why)
{
    for (size_t i = 0; i < b->collection->vectors_len; i++) {
        struct batch_column *c = &b->columns[i];
        TRY(c->present.len > 0 ? pad_column(c, &b->collection->vectors[i], b->len) : SHOAL_OK);
    }
    const enum shoal_err rc = b->len == 0 ? SHOAL_OK : send(b, 0, b->len, why);
    each_array(b, buf_reset);
    arena_reset(&b->texts);
    b->len = b->bytes = 0;
    return rc;
}

static enum shoal_err add_vector(struct point_batch *b, const struct point_vector *v)
{
    struct batch_column *c = &b->columns[v->place];
    TRY(pad_column(c, &b->collection->vectors[v->place], b->len));
    TRY(buf_append_char(&c->present, true));
    TRY(buf_append(&c->values, v->values, v->len * sizeof(float)));
    TRY(v->kind == SHOAL_SPARSE ? buf_append(&c->indices, v->indices, v->len * sizeof(uint32_t))
                                : SHOAL_OK);
    const uint64_t end = c->values.len / sizeof(float);
    b->bytes += v->len * sizeof(float);
    return v->kind == SHOAL_DENSE ? SHOAL_OK : buf_append(&c->offsets, &end, sizeof(end));
}

static enum shoal_err add_text(struct point_batch *b, struct buf *array, struct slice text)
{
    const char *kept = NULL;
    if (!slice_is(text, "{}")) {
        TRY_ALLOC(kept = arena_strndup(&b->texts, text.data, text.len));
    }
    b->bytes += text.len;
    return buf_append(array, (const void *)&kept, sizeof(kept));
}

enum shoal_err batch_add(struct point_batch *b, const struct row_point *p, bool has_more,
                         struct errbuf *why)
{
    const struct batch_entry entry = { p->origin, has_more, p->vectors_len > 0, p->must_be_new };
    for (size_t i = 0; i < p->vectors_len; i++) {
        TRY(add_vector(b, &p->vectors[i]));
    }
    TRY(buf_append(&b->ids, &p->id, sizeof(p->id)));
    TRY(buf_append(&b->entries, &entry, sizeof(entry)));
    TRY(add_text(b, &b->payloads, p->payload));
    TRY(p->shard_key.len > 0 ? add_text(b, &b->shard_keys, p->shard_key) : SHOAL_OK);
    b->len++;
    return !has_more && (b->len >= FULL_POINTS || b->bytes >= FULL_BYTES) ? batch_flush(b, why)
                                                                          : SHOAL_OK;
}
