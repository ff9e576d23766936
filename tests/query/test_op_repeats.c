/* query/op_repeats.c: an op that names a point again means what it meant before. */
#include "query/op_repeats.h"

#include "tests/support/filter.h"

static const float one[] = { 1 };
static const float two[] = { 2 };
static const struct vectors vectors[] = {
    { .of = { one, one } }, { .of = { one } }, { .of = { two } }, { .of = { NULL, two } }
};
static const struct slice payloads[] = { { "a", 1 }, { "b", 1 }, { "c", 1 }, { "d", 1 } };

/* The op names the points 7, 3, 7 and 3. */
static struct op merged(enum op_kind kind)
{
    const struct point_id ids[] = { point_id_num(7), point_id_num(3), point_id_num(7),
                                    point_id_num(3) };
    struct op op = { .kind = kind,
                     .points_len = 4,
                     .points = ids,
                     .vectors = op_carries_vectors(kind) ? vectors : NULL,
                     .payloads = payloads,
                     .filter = op_carries_vectors(kind) ? test_filter("{}") : NULL };
    assert_int_equal(op_repeats_merge(&op, &test_filters), SHOAL_OK);
    assert_int_equal(op.points_len, 2);
    assert_int_equal(op.points[0].value.num, 7);
    assert_int_equal(op.points[1].value.num, 3);
    return op;
}

static void test_repeats_are_merged_by_the_kind_of_the_op(void **state)
{
    (void)state;
    struct op op = merged(OP_UPSERT);
    assert_true(op.vectors[0].of[0] == two && op.vectors[0].of[1] == NULL);
    assert_true(slice_is(op.payloads[0], "c") && slice_is(op.payloads[1], "d"));
    op = merged(OP_UPDATE_VECTORS);
    assert_true(op.vectors[0].of[0] == two && op.vectors[0].of[1] == one);
    assert_true(op.vectors[1].of[0] == one && op.vectors[1].of[1] == two);
    op = merged(OP_MERGE_PAYLOAD);
    assert_true(op.payloads == payloads && op.vectors == NULL);
    test_filters_free();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_repeats_are_merged_by_the_kind_of_the_op),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
