#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/point/element.h"

#include <string.h>

static void test_names_are_those_of_the_api_and_parse_back(void **state)
{
    (void)state;
    static const char *const names[ELEMENTS] = { "float32", "float16", "uint8" };
    for (int i = 0; i < ELEMENTS; i++) {
        enum element back = ELEMENT_F32;
        assert_string_equal(element_name((enum element)i), names[i]);
        assert_int_equal(element_parse(slice_from_str(names[i]), &back), SHOAL_OK);
        assert_int_equal(back, i);
    }
    enum element e;
    assert_null(element_name((enum element)ELEMENTS));
    assert_int_equal(element_parse(SLICE_LIT("float8"), &e), SHOAL_EPARSE);
}

/* All of them: a half that is unpacked and packed again is what it was. */
static void test_every_half_survives_unpacking(void **state)
{
    (void)state;
    for (uint32_t i = 0; i <= UINT16_MAX; i++) {
        const uint16_t half = (uint16_t)i;
        float x;
        uint16_t back;
        element_unpack(ELEMENT_F16, &half, 1, &x);
        element_pack(ELEMENT_F16, &x, 1, &back);
        const bool number = (half & 0x7fff) <= 0x7c00;
        assert_int_equal(number, x == x);
        assert_true(!number || back == half);
    }
}

struct rounding {
    float from;
    float to;
};

static void test_floats_become_the_nearest_half_and_ties_the_even_one(void **state)
{
    (void)state;
    static const struct rounding cases[] = {
        { 0.0f, 0.0f },
        { 1.0f, 1.0f },
        { -0.333333343f, -0.333251953f },
        { 65504.0f, 65504.0f },
        { 1.0f + 0x1p-11f, 1.0f },               /* a tie, down to even */
        { 1.0f + 3 * 0x1p-11f, 1.0f + 0x1p-9f }, /* a tie, up to even */
        { 1.0f + 0x1.02p-11f, 1.0f + 0x1p-10f }, /* more than a tie */
        { 0x1p-24f, 0x1p-24f },                  /* the least of all */
        { 0x1p-25f, 0.0f },                      /* half of it: a tie */
        { 0x1.8p-25f, 0x1p-24f },                /* more than half of it */
        { 0x1.ff8p-15f, 0x1.ff8p-15f },          /* the greatest subnormal */
        { 0x1.ffep-15f, 0x1p-14f },              /* rounded to a normal one */
        { -0x1.004p-14f, -0x1.004p-14f },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        uint16_t half;
        float x;
        element_pack(ELEMENT_F16, &cases[i].from, 1, &half);
        element_unpack(ELEMENT_F16, &half, 1, &x);
        assert_true(x == cases[i].to);
    }
}

static void test_bytes_are_whole_numbers(void **state)
{
    (void)state;
    float v[256];
    float back[256];
    uint8_t bytes[256];
    for (int i = 0; i < 256; i++) {
        v[i] = (float)i;
    }
    assert_int_equal(element_check(ELEMENT_U8, v, 256, DISTANCE_DOT, NULL), SHOAL_OK);
    element_pack(ELEMENT_U8, v, 256, bytes);
    element_unpack(ELEMENT_U8, bytes, 256, back);
    assert_memory_equal(v, back, sizeof(v));
    static const float unfit[] = { -1, 256, 0.5f, 254.99f };
    for (size_t i = 0; i < sizeof(unfit) / sizeof(unfit[0]); i++) {
        struct errbuf why;
        err_clear(&why);
        v[7] = unfit[i];
        assert_int_equal(element_check(ELEMENT_U8, v, 256, DISTANCE_COSINE, &why),
                         SHOAL_EVALIDATION);
        assert_non_null(strstr(why.text, "component 7"));
        assert_int_equal(element_check(ELEMENT_F16, v, 256, DISTANCE_DOT, NULL), SHOAL_OK);
    }
}

/* Under cosine the vector is scaled before it is packed. */
static void test_halves_have_a_greatest_magnitude(void **state)
{
    (void)state;
    const float v[3] = { 1, -65505.0f, 2 };
    assert_int_equal(element_check(ELEMENT_F16, v, 3, DISTANCE_EUCLID, NULL), SHOAL_EVALIDATION);
    assert_int_equal(element_check(ELEMENT_F16, v, 3, DISTANCE_COSINE, NULL), SHOAL_OK);
    assert_int_equal(element_check(ELEMENT_F32, v, 3, DISTANCE_EUCLID, NULL), SHOAL_OK);
}

static void test_packed_vectors_are_checked_as_they_lie(void **state)
{
    (void)state;
    const uint16_t halves[4] = { 0, 0x8000, 0x3c00, 0x7c00 }; /* 0, -0, 1, infinite */
    const uint8_t bytes[2] = { 0, 255 };
    const float floats[2] = { 1, NAN };
    const struct packed h = { .at = halves, .dim = 2, .element = ELEMENT_F16 };
    assert_int_equal(packed_check(h, NULL), SHOAL_OK);
    assert_int_equal(packed_check(packed_from(h, 1), NULL), SHOAL_EVALIDATION);
    assert_int_equal(packed_check((struct packed){ bytes, 2, ELEMENT_U8 }, NULL), SHOAL_OK);
    assert_int_equal(packed_check(packed_floats(floats, 2), NULL), SHOAL_EVALIDATION);
}

static void test_opened_vectors_compare_as_they_do(void **state)
{
    (void)state;
    const uint8_t bytes[4] = { 3, 4, 0, 9 };
    const struct packed p = { .at = bytes, .dim = 2, .element = ELEMENT_U8 };
    static const float scaled[4] = { 0.6f, 0.8f, 0, 1 };
    static const float plain[4] = { 3, 4, 0, 9 };
    float v[4];
    packed_open(p, 2, DISTANCE_COSINE, v);
    assert_memory_equal(v, scaled, sizeof(v));
    packed_open(p, 2, DISTANCE_EUCLID, v);
    assert_memory_equal(v, plain, sizeof(v));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_are_those_of_the_api_and_parse_back),
        cmocka_unit_test(test_every_half_survives_unpacking),
        cmocka_unit_test(test_floats_become_the_nearest_half_and_ties_the_even_one),
        cmocka_unit_test(test_bytes_are_whole_numbers),
        cmocka_unit_test(test_halves_have_a_greatest_magnitude),
        cmocka_unit_test(test_packed_vectors_are_checked_as_they_lie),
        cmocka_unit_test(test_opened_vectors_compare_as_they_do),
    };
    return cmocka_run_group_tests_name("element", tests, NULL, NULL);
}
