#include "shard/search/groups.h"

#include "base/array.h"
#include "base/json/json_skim.h"

#define BYTES_MAX ((size_t)256 << 20)

struct group_count {
    uint64_t hash;
    uint32_t rows;
    uint32_t last_row; /* A row may name a group twice. */
};

struct keying {
    struct search_groups *g;
    const struct shard_groups *q;
    bool is_accepted;
    enum shoal_err rc;
};

enum shoal_err search__groups_begin(struct search_groups *g, const struct shard_groups *q,
                                    uint32_t enough, const struct state *state,
                                    struct store_txn *txn, struct errbuf *why)
{
    const struct shard_view view = { .txn = txn, .state = state };
    struct field f;
    *g = (struct search_groups){ .q = q, .enough = enough, .places.arena = &g->arena };
    arena_init(&g->arena, BYTES_MAX);
    TRY(json_path_parse(q->key, &g->arena, &g->path, why));
    const enum shoal_err rc = shard__field(&view, q->key, &g->arena, &f, why);
    if (rc == SHOAL_OK && (f.type == FIELD_KEYWORD || f.type == FIELD_UUID ||
                           (f.type == FIELD_INTEGER && f.lookup))) {
        g->enough = 1;
    }
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

void search__groups_end(struct search_groups *g)
{
    arena_release(&g->arena);
}

static bool check_key(void *arg, struct json_value v)
{
    struct scalar key;
    bool *is_key = arg;
    *is_key = scalar_from_json(v, &key) && key.kind != SCALAR_BOOL;
    return *is_key;
}

/* The groups that one row opens are equally good, so they all count. */
static bool row_has_opened(const struct search_groups *g)
{
    return g->counts[g->len - 1].rows == 1 && g->counts[g->len - 1].last_row == g->rows;
}

/* Returns the group's rank, or SIZE_MAX if it is not counted. */
static size_t find_group(struct keying *k, uint64_t hash)
{
    struct search_groups *g = k->g;
    for (struct hash_cursor c = hash_map_find(&g->places, hash); hash_map_next(&c);) {
        if (g->counts[c.position].hash == hash) {
            return c.position;
        }
    }
    if (k->q->has_all_points && g->len >= k->q->limit && !row_has_opened(g)) {
        return SIZE_MAX;
    }
    const struct group_count count = { .hash = hash };
    if (hash_map_reserve(&g->places, 1) != SHOAL_OK ||
        ARRAY_PUSH(&g->arena, g->counts, g->len, &g->cap, count) != SHOAL_OK) {
        k->rc = SHOAL_ENOMEM;
        return SIZE_MAX;
    }
    hash_map_add(&g->places, hash, g->len - 1);
    return g->len - 1;
}

static bool count_key(void *arg, struct json_value v)
{
    struct keying *k = arg;
    struct scalar key;
    const size_t rank = scalar_from_json(v, &key) ? find_group(k, scalar_hash(&key)) : SIZE_MAX;
    struct group_count *c = rank == SIZE_MAX ? NULL : &k->g->counts[rank];
    if (c != NULL && c->rows < k->q->size && c->last_row != k->g->rows) {
        k->g->held += rank < k->q->limit && c->rows < k->g->enough;
        k->is_accepted = true;
        c->last_row = k->g->rows;
        c->rows++;
    }
    return k->rc == SHOAL_OK;
}

enum shoal_err search__groups_judge(struct search_groups *g, struct slice payload,
                                    bool *is_accepted, struct errbuf *why)
{
    struct keying k = { .g = g, .q = g->q };
    SCOPED(json_free) struct json_doc *doc = NULL;
    bool has_keys = false;
    *is_accepted = false;
    if (payload.len == 0) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = json_skim(payload, &g->path.steps[0].key, 1, &doc, why);
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc == SHOAL_ENOMEM ? rc : SHOAL_ECORRUPT, "a stored payload");
    }
    g->rows++;
    (void)json_path_walk_values(&g->path, json_root(doc), check_key, &has_keys);
    if (has_keys) {
        (void)json_path_walk_values(&g->path, json_root(doc), count_key, &k);
    }
    *is_accepted = k.is_accepted;
    return k.rc == SHOAL_OK ? SHOAL_OK : err_set(why, k.rc, "out of memory for groups");
}
