#include "query/coverage.h"

#include <assert.h>

void coverage_begin(struct query_coverage *c, const struct collection *of)
{
    *c = (struct query_coverage){ .asked = (uint32_t)of->shards_len,
                                  .answered = (uint32_t)of->shards_len };
}

static bool is_lost(const struct query_coverage *c, size_t shard)
{
    return (c->lost[shard / 64] >> shard % 64 & 1) != 0;
}

void coverage_lose(struct query_coverage *c, size_t shard)
{
    assert(shard < c->asked);
    c->answered -= !is_lost(c, shard);
    c->lost[shard / 64] |= UINT64_C(1) << shard % 64;
    assert(c->answered < c->asked);
}

void coverage_join(struct query_coverage *c, const struct query_coverage *other)
{
    assert(c->asked == other->asked); /* of the same shards */
    for (size_t i = 0; i < other->asked; i++) {
        if (is_lost(other, i)) {
            coverage_lose(c, i);
        }
    }
}

void coverage_end(struct query_coverage *c, const struct collection *of)
{
    c->missing_len = 0;
    for (size_t i = 0; i < c->asked && c->missing_len < COVERAGE_NAMED_MAX; i++) {
        if (is_lost(c, i)) {
            c->missing[c->missing_len++] = of->shards[i].number;
        }
    }
}

void missing_shards_add(struct missing_shards *m, uint64_t id)
{
    assert(id != 0);
    for (size_t i = 0; i < COLLECTION_SHARDS_MAX; i++) {
        uint64_t there = 0;
        if (atomic_compare_exchange_strong(&m->ids[i], &there, id) || there == id) {
            return;
        }
    }
}

struct query_coverage coverage_of(const struct collection *c, const struct missing_shards *m)
{
    struct query_coverage coverage;
    coverage_begin(&coverage, c);
    for (size_t i = 0; m != NULL && i < COLLECTION_SHARDS_MAX && m->ids[i] != 0; i++) {
        for (size_t s = 0; s < c->shards_len; s++) {
            if (c->shards[s].id == m->ids[i]) {
                coverage_lose(&coverage, s);
            }
        }
    }
    coverage_end(&coverage, c);
    return coverage;
}

static const struct json_key coverage_keys[] = {
    { JSON_FIELD("shards_asked", struct query_coverage, asked),
      .description = "How many shards were asked." },
    { JSON_FIELD("shards_answered", struct query_coverage, answered),
      .description = "How many answered. If fewer did, the result is partial." },
    { JSON_FIELD_ARRAY("shards_missing", struct query_coverage, missing, missing_len,
                       json_u32_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "The numbers of up to 8 shards that did not answer." },
};
const struct json_type coverage_type = { .name = "Coverage",
                                         JSON_OBJECT_TYPE(struct query_coverage, coverage_keys),
                                         .description = "How many of the shards answered." };
