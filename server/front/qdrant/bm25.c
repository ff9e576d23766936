#include "server/front/qdrant/bm25.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/json/json_read.h"
#include "base/order.h"
#include "base/scope.h"
#include "index/sparse/sparse.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define MODEL "qdrant/bm25"

bool bm25_is_model(struct slice model)
{
    return model.len == strlen(MODEL) && strncasecmp(model.data, MODEL, model.len) == 0;
}

/* --- options ---------------------------------------------------------------------------------- */

static enum shoal_err take_number(struct json_value v, const char *key, double least, double *out,
                                  struct errbuf *why)
{
    double number = 0;
    if (!json_f64(v, &number)) {
        return err_at(why, err_set(why, SHOAL_EPARSE, "must be a number"), "options.%s", key);
    }
    if (!(number >= least && number <= 1e9)) {
        (void)err_set(why, SHOAL_EVALIDATION, "value %g invalid, must be %g or larger", number,
                      least);
        return err_at(why, SHOAL_EVALIDATION, "options.%s", key);
    }
    *out = number;
    return SHOAL_OK;
}

static enum shoal_err take_option(struct bm25 *m, struct slice key, struct json_value v,
                                  struct arena *arena, struct errbuf *why)
{
    enum shoal_err rc;
    struct slice language;
    if (slice_is(key, "k")) {
        return take_number(v, "k", 0, &m->k, why);
    }
    if (slice_is(key, "b")) {
        return take_number(v, "b", 0, &m->b, why);
    }
    if (slice_is(key, "avg_len")) {
        return take_number(v, "avg_len", 1, &m->avg_len, why);
    }
    if (slice_is(key, "language")) {
        return json_string(v, &language)
                   ? text_rules_language(&m->rules, language, why)
                   : err_set(why, SHOAL_EPARSE, "options.language: must be a string");
    }
    if (!slice_is(key, "variants") && text_rules_take(&m->rules, key, v, arena, &rc, why)) {
        return rc == SHOAL_OK ? rc : err_at(why, rc, "options");
    }
    return err_set(why, SHOAL_EPARSE, "options: unknown key \"%.*s\"",
                   (int)(key.len < 80 ? key.len : 80), key.data);
}

enum shoal_err bm25_init(struct bm25 *m, const struct json_value *options, struct arena *arena,
                         struct errbuf *why)
{
    struct slice key;
    struct json_value v;
    *m = (struct bm25){ .k = 1.2, .b = 0.75, .avg_len = 256 };
    TRY(text_rules_language(&m->rules, SLICE_LIT("english"), why));
    if (options == NULL) {
        return SHOAL_OK;
    }
    if (json_given(*options, "language", &v)) { /* The others override it. */
        TRY(take_option(m, SLICE_LIT("language"), v, arena, why));
    }
    for (struct json_iter it = json_iter(*options); json_next(&it, &key, &v);) {
        if (json_kind(v) == JSON_NULL || slice_is(key, "language")) {
            continue;
        }
        TRY(take_option(m, key, v, arena, why));
    }
    return SHOAL_OK;
}

/* --- tokens ----------------------------------------------------------------------------------- */

static uint32_t rotated(uint32_t x, unsigned by)
{
    return x << by | x >> (32 - by);
}

static uint32_t mixed(uint32_t block)
{
    return rotated(block * 0xcc9e2d51u, 15) * 0x1b873593u;
}

/* MurmurHash3_x86_32 (Austin Appleby, public domain) with seed 0. */
static uint32_t murmur3(struct slice s)
{
    uint32_t hash = 0;
    uint32_t tail = 0;
    const size_t whole = s.len / 4 * 4;
    for (size_t i = 0; i < whole; i += 4) {
        hash = rotated(hash ^ mixed(bytes_get_le32(s.data + i)), 13) * 5 + 0xe6546b64u;
    }
    for (size_t i = s.len; i > whole; i--) {
        tail = tail << 8 | (uint8_t)s.data[i - 1];
    }
    hash ^= mixed(tail);
    hash ^= (uint32_t)s.len;
    hash = (hash ^ hash >> 16) * 0x85ebca6bu;
    hash = (hash ^ hash >> 13) * 0xc2b2ae35u;
    return hash ^ hash >> 16;
}

static uint32_t index_of(struct slice token)
{
    const uint32_t hash = murmur3(token);
    return hash >> 31 == 0 ? hash : 0u - hash;
}

/* The indices of a text's tokens, in order. */
struct token_indices {
    struct arena *arena;
    uint32_t *indices;
    size_t len, cap;
    bool failed;
};

static bool add_token(void *arg, struct slice token)
{
    struct token_indices *t = arg;
    t->failed = ARRAY_PUSH(t->arena, t->indices, t->len, &t->cap, index_of(token)) != SHOAL_OK;
    return !t->failed;
}

/* How many different indices there are, once sorted. */
static size_t count_different(const struct token_indices *t)
{
    size_t n = 0;
    for (size_t i = 0; i < t->len; i++) {
        n += i == 0 || t->indices[i] != t->indices[i - 1];
    }
    return n;
}

static float value_of(const struct bm25 *m, size_t count, size_t tokens, bool query)
{
    if (query) {
        return 1;
    }
    const double n = (double)count;
    const double length = 1 - m->b + m->b * (double)tokens / m->avg_len;
    return (float)(n * (m->k + 1) / (n + m->k * length));
}

enum shoal_err bm25_vector(const struct bm25 *m, struct slice text, bool query, struct arena *arena,
                           const float **words, uint32_t *len, struct errbuf *why)
{
    struct token_indices t = { .arena = arena };
    TRY(ARRAY_RESERVE(arena, t.indices, 0, &t.cap, 64));
    if (text_tokens(&m->rules, text, query, add_token, &t) != SHOAL_OK || t.failed) {
        return SHOAL_ENOMEM;
    }
    qsort(t.indices, t.len, sizeof(*t.indices), order_u32);
    const size_t n = count_different(&t);
    if (n > SPARSE_LEN_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "a text of %zu different words; up to %u are possible",
                       n, SPARSE_LEN_MAX);
    }
    uint32_t *indices = arena_array(arena, 2 * n, sizeof(*indices));
    TRY_ALLOC(indices);
    float *values = (float *)(void *)(indices + n);
    size_t at = 0;
    for (size_t begin = 0, end = 0; begin < t.len; begin = end) {
        while (end < t.len && t.indices[end] == t.indices[begin]) {
            end++;
        }
        indices[at] = t.indices[begin];
        values[at++] = value_of(m, end - begin, t.len, query);
    }
    *words = (const float *)(const void *)indices;
    *len = (uint32_t)(2 * n);
    return SHOAL_OK;
}
