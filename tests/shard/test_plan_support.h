/* A generation with real segments, in which plans are carried out by hand. */
#ifndef SHOAL_TESTS_SHARD_TEST_PLAN_SUPPORT_H
#define SHOAL_TESTS_SHARD_TEST_PLAN_SUPPORT_H

#include "tests/shard/test_shard_support.h"

#include "shard/upkeep/build_plan.h"

#define DIM 2

static const struct schema schema = { .spaces_len = 1,
                                      .spaces = { { .dim = DIM, .distance = DISTANCE_DOT } } };

struct fixture {
    struct test_dir dir;
    struct generation *g;
    enum index_kind kind; /* of the segments that are built */
    uint64_t next_id;
    uint64_t written; /* rows, by all builds */
    size_t live_before;
};

static inline int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    test_dir_make(&f->dir, test_dir_root(), "x");
    f->kind = INDEX_FLAT;
    f->next_id = 1;
    f->live_before = mem_live();
    assert_int_equal(generation_new(&schema, 1, &f->g), SHOAL_OK);
    *state = f;
    return 0;
}

static inline int teardown(void **state)
{
    struct fixture *f = *state;
    generation_unref(f->g);
    int leaked = mem_live() != f->live_before;
    test_dir_remove(&f->dir);
    free(f);
    return leaked ? -1 : 0;
}

/* As a shard that has one builder would go on. */
static inline struct build_plan plan_next(const struct generation *g,
                                          const struct build_rules *rules)
{
    const struct build_plan seal = build_plan_seal(g, rules);
    return seal.kind == BUILD_NOTHING ? build_plan_merge(g, rules) : seal;
}

static inline void append(struct generation *g, uint64_t len)
{
    for (uint64_t i = 0; i < len; i++) {
        const float v[DIM] = { (float)g->next_row, 1 };
        struct point_id id = point_id_num(g->next_row);
        uint64_t row;
        const struct vectors vectors = vectors_single(v);
        assert_int_equal(generation_append(g, &id, &vectors, &row), SHOAL_OK);
    }
}

/* Carries a plan out as a builder does, without a state. */
static inline void carry_out(struct fixture *f, const struct build_plan *plan)
{
    struct segment_row *rows = NULL;
    size_t len = 0;
    const uint64_t points = f->g->points;
    struct segment_view view = { .segment = NULL };
    assert_int_equal(build_rows_gather(f->g, plan, &rows, &len, NULL), SHOAL_OK);
    if (len > 0) {
        const struct index_config index = { .kind = f->kind,
                                            .distance = DISTANCE_DOT,
                                            .dim = DIM,
                                            .m = 4,
                                            .ef_construction = 4,
                                            .threads = 1 };
        const struct segment_build b = {
            .dir = f->dir.path,
            .disk = disk_real(),
            .id = f->next_id++,
            .row_begin = plan->row_begin,
            .row_end = plan->row_end,
            .spaces_len = 1,
            .indexes = &index,
            .rows = rows,
            .rows_len = len,
            .vector_of = build_row_vector,
            .arg = f->g,
        };
        struct segment_manifest m;
        assert_int_equal(segment_build(&b, &m, NULL), SHOAL_OK);
        assert_int_equal(segment_open(f->dir.path, disk_real(), &m, &view.segment, NULL), SHOAL_OK);
        view.live = m.rows;
    }
    f->written += len;
    if (plan->kind == BUILD_MERGE) {
        generation_replace(f->g, plan->first, plan->len, view);
    } else {
        assert_int_equal(generation_drop_growing(f->g, plan->row_end), SHOAL_OK);
        if (len > 0) {
            assert_int_equal(generation_add_segment(f->g, view), SHOAL_OK);
        }
    }
    assert_int_equal(f->g->points, points);
    mem_free(rows);
}

static inline size_t settle(struct fixture *f, const struct build_rules *r)
{
    size_t n = 0;
    struct build_plan plan;
    while ((plan = plan_next(f->g, r)).kind != BUILD_NOTHING) {
        carry_out(f, &plan);
        assert_true(++n < 100);
    }
    return n;
}

#endif
