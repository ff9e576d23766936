#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json/json_builder.h"

static void build_everything(struct json_builder *b)
{
    json_build_object(b);
    json_build_key(b, SLICE_LIT("numbers"));
    json_build_array(b);
    json_build_u64(b, UINT64_MAX);
    json_build_u64(b, 7);
    json_build_i64(b, INT64_MIN);
    json_build_f64(b, 2);
    json_build_f32(b, 0.1f);
    json_build_end(b);
    json_build_key(b, SLICE_LIT(""));
    json_build_array(b);
    json_build_object(b);
    json_build_end(b);
    json_build_floats(b, SLICE_LIT(""));
    json_build_null(b);
    json_build_bool(b, true);
    json_build_bool(b, false);
    json_build_end(b);
    json_build_key(b, SLICE_LIT("text"));
    json_build_string(b, SLICE_LIT("a\0\"é"));
    json_build_end(b);
}

static void assert_alike(struct json_value a, struct json_value b)
{
    struct json_value x;
    struct json_value y;
    struct json_iter others = json_iter(b);
    assert_int_equal(json_kind(a), json_kind(b));
    assert_int_equal(json_len(a), json_len(b));
    for (struct json_iter it = json_iter(a); json_next(&it, NULL, &x);) {
        assert_true(json_next(&others, NULL, &y));
        assert_alike(x, y);
    }
    assert_false(json_next(&others, NULL, &y));
}

static void test_a_document_is_that_of_its_text(void **state)
{
    static const char text[] = "{\"numbers\":[18446744073709551615,7,-9223372036854775808,2.0,0.1],"
                               "\"\":[{},[],null,true,false],"
                               "\"text\":\"a\\u0000\\\"é\"}";
    struct json_builder b;
    struct json_value root;
    struct json_doc *parsed = NULL;
    struct buf printed;
    (void)state;
    json_builder_init(&b, 4096);
    build_everything(&b);
    assert_int_equal(json_builder_finish(&b, &root), SHOAL_OK);
    buf_init(&printed, 4096);
    assert_int_equal(json_print(root, &printed), SHOAL_OK);
    assert_string_equal(buf_cstr(&printed), text);
    assert_int_equal(json_parse(slice_from_str(text), &parsed, NULL), SHOAL_OK);
    assert_alike(root, json_root(parsed));
    json_free(parsed);
    buf_release(&printed);
    json_builder_release(&b);
}

static void test_floats_are_borrowed(void **state)
{
    static const float row[] = { 1.5f, -2, 0.25f };
    float read[4] = { 0 };
    struct json_builder b;
    struct json_value root;
    struct json_value v;
    (void)state;
    json_builder_init(&b, 128);
    json_build_object(&b);
    json_build_key(&b, SLICE_LIT("row"));
    json_build_floats(&b, slice_make(row, sizeof(row)));
    json_build_key(&b, SLICE_LIT("after"));
    json_build_bool(&b, true);
    json_build_end(&b);
    assert_int_equal(json_builder_finish(&b, &root), SHOAL_OK);
    assert_true(json_is_true(root, "after") && json_get(root, "row", &v));
    assert_int_equal(json_kind(v), JSON_ARRAY);
    assert_int_equal(json_len(v), 3);
    for (size_t len = 0; len <= 4; len++) {
        assert_int_equal(json_floats(v, read, len), len == 3);
    }
    assert_memory_equal(read, row, sizeof(row));
    json_builder_release(&b);
}

static void test_a_document_may_outgrow_its_bound_anywhere(void **state)
{
    struct json_builder b;
    struct json_value root;
    enum shoal_err rc = SHOAL_ETOOBIG;
    size_t bytes_max = 0;
    (void)state;
    for (; rc == SHOAL_ETOOBIG; bytes_max++) {
        json_builder_init(&b, bytes_max);
        build_everything(&b);
        rc = json_builder_finish(&b, &root);
        assert_int_equal(json_builder_has_failed(&b), rc != SHOAL_OK);
        json_builder_release(&b);
    }
    assert_int_equal(rc, SHOAL_OK);
    assert_true(bytes_max > 128);
}

static void test_depth_is_bounded(void **state)
{
    struct json_builder b;
    struct json_value root;
    (void)state;
    json_builder_init(&b, 1u << 20);
    for (unsigned depth = JSON_DEPTH_MAX; depth >= JSON_DEPTH_MAX - 1; depth--) {
        while (b.depth < depth) {
            json_build_array(&b);
        }
        while (b.depth > 0) {
            json_build_end(&b);
        }
        assert_int_equal(json_builder_finish(&b, &root),
                         depth < JSON_DEPTH_MAX ? SHOAL_OK : SHOAL_EINVAL);
        json_builder_release(&b);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_document_is_that_of_its_text),
        cmocka_unit_test(test_floats_are_borrowed),
        cmocka_unit_test(test_a_document_may_outgrow_its_bound_anywhere),
        cmocka_unit_test(test_depth_is_bounded),
    };
    return cmocka_run_group_tests_name("json_builder", tests, NULL, NULL);
}
