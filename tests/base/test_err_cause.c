/* Causes travel with an error. They are never found in its text. */
#include "base/err_json.h"
#include "base/scope.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static void test_a_cause_lasts_until_the_next_error(void **state)
{
    (void)state;
    struct errbuf why = { 0 };
    struct errbuf above = { 0 };
    assert_int_equal(err_because(&why, ERR_CAUSE_NO_TEXT, err_set(&why, SHOAL_EPARSE, "empty")),
                     SHOAL_EPARSE);
    (void)err_prefix(&why, SHOAL_EPARSE, "page 2");
    (void)err_pass(&above, &why);
    assert_true(err_has_cause(&above, ERR_CAUSE_NO_TEXT));
    (void)err_set(&above, SHOAL_EIO, "another");
    assert_true(err_has_cause(&above, ERR_CAUSE_NONE));
    assert_int_equal(err_because(NULL, ERR_CAUSE_TOOLS, SHOAL_EIO), SHOAL_EIO);
    assert_false(err_has_cause(NULL, ERR_CAUSE_TOOLS));
}

static void test_no_text_gives_a_cause_or_a_retry_time(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "Collection `tools` doesn't exist!",
        "my notes is not ready yet: a title",
        "provider p answers 429: slow; code content_filter; param p; retry after 7 s",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct errbuf why = { 0 };
        const struct err_detail none = { 0 };
        assert_int_equal(err_receive(&why, SHOAL_EBUSY, slice_from_str(texts[i]), none),
                         SHOAL_EBUSY);
        assert_string_equal(why.text, texts[i]);
        assert_true(err_has_cause(&why, ERR_CAUSE_NONE));
        assert_int_equal(why.detail.retry_after_s, 0);
    }
}

static void test_details_stay_on_the_way_up(void **state)
{
    (void)state;
    struct errbuf sent = { 0 };
    struct errbuf why = { 0 };
    (void)err_because(&sent, ERR_CAUSE_TOOLS, err_set_later(&sent, SHOAL_ELIMITED, "slow", 7));
    (void)err_prefix(&sent, SHOAL_ELIMITED, "alias a");
    assert_int_equal(err_repeat(&why, SHOAL_EBUSY, &sent), SHOAL_EBUSY);
    assert_string_equal(why.text, "alias a: slow; repeat in 7 s");
    assert_int_equal(why.detail.retry_after_s, 7);
    assert_true(err_has_cause(&why, ERR_CAUSE_TOOLS));
}

static struct err_detail detail_of(const char *json)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    assert_int_equal(json_parse(slice_from_str(json), &doc, NULL), SHOAL_OK);
    return err_detail_of(json_root(doc));
}

static void test_clients_get_the_cause_and_the_retry_time(void **state)
{
    (void)state;
    const struct err_detail detail = { .cause = ERR_CAUSE_MODEL_COMING,
                                       .quote_len = 9,
                                       .retry_after_s = 3,
                                       .code = "quota",
                                       .param = "model" };
    SCOPED(buf_release) struct buf json = buf_make(ERRBUF_TEXT_MAX);
    assert_int_equal(JSON_BUILD(&json, err_public_members(&detail)), SHOAL_OK);
    assert_string_equal(buf_cstr(&json), "{\"cause\":\"model_downloading\",\"retry_after_s\":3}");
    assert_int_equal(detail_of(buf_cstr(&json)).cause, ERR_CAUSE_MODEL_COMING);
}

static void test_what_a_later_version_adds_is_skipped(void **state)
{
    (void)state;
    const struct err_detail detail = detail_of("{\"cause\":\"new\",\"x\":1,\"retry_after_s\":4}");
    assert_int_equal(detail.cause, ERR_CAUSE_NONE);
    assert_int_equal(detail.retry_after_s, 4);
    assert_int_equal(detail_of("{\"cause\":7}").cause, ERR_CAUSE_NONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_cause_lasts_until_the_next_error),
        cmocka_unit_test(test_no_text_gives_a_cause_or_a_retry_time),
        cmocka_unit_test(test_details_stay_on_the_way_up),
        cmocka_unit_test(test_clients_get_the_cause_and_the_retry_time),
        cmocka_unit_test(test_what_a_later_version_adds_is_skipped),
    };
    return cmocka_run_group_tests_name("err_cause", tests, NULL, NULL);
}
