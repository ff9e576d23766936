/* A failure's details cross the wire beside its reason, and only so. */
#include "base/err_cause.h"
#include "base/json/msgpack.h"
#include "base/scope.h"
#include "wire/frame.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static struct errbuf read_back(const struct buf *message)
{
    struct frame f;
    struct errbuf why = { 0 };
    assert_int_equal(frame_decode(buf_slice(message), &f, NULL), SHOAL_OK);
    assert_int_equal(frame_read_failure(&f, &why), f.status);
    return why;
}

static void test_all_details_arrive_beside_the_longest_reason(void **state)
{
    (void)state;
    SCOPED(buf_release) struct buf message = buf_make(WIRE_MESSAGE_MAX);
    struct errbuf sent = {
        .detail = { .cause = ERR_CAUSE_CONTENT_FILTER, .quote_len = 20, .retry_after_s = 7200 }
    };
    memset(sent.text, 'x', sizeof(sent.text) - 1);
    memset(sent.detail.code, 1, ERR_MEMBER_MAX);
    memset(sent.detail.param, 2, ERR_MEMBER_MAX);
    assert_int_equal(frame_encode_failure(&message, WIRE_CALL, 1, SHOAL_ELIMITED, &sent), SHOAL_OK);
    const struct errbuf got = read_back(&message);
    assert_string_equal(got.text, sent.text);
    assert_int_equal(got.detail.cause, ERR_CAUSE_CONTENT_FILTER);
    assert_int_equal(got.detail.quote_len, 20);
    assert_int_equal(got.detail.retry_after_s, 7200);
    assert_string_equal(got.detail.code, sent.detail.code);
    assert_string_equal(got.detail.param, sent.detail.param);
}

static void test_a_reason_alone_has_no_details(void **state)
{
    (void)state;
    static const char text[] = "tool is not ready yet: {\"cause\":\"tools\"}; retry after 3 s";
    SCOPED(buf_release) struct buf message = buf_make(WIRE_MESSAGE_MAX);
    assert_int_equal(frame_encode_error(&message, WIRE_CALL, 1, SHOAL_EBUSY, text), SHOAL_OK);
    const struct errbuf got = read_back(&message);
    assert_string_equal(got.text, text);
    assert_true(err_has_cause(&got, ERR_CAUSE_NONE));
    assert_int_equal(got.detail.retry_after_s, 0);
}

/* Some peers demand one string and nothing behind it, and print it as a C string. */
static void test_the_head_is_one_string_that_begins_with_the_reason(void **state)
{
    (void)state;
    SCOPED(buf_release) struct buf message = buf_make(WIRE_MESSAGE_MAX);
    struct errbuf sent = { 0 };
    struct mp_reader mp;
    struct frame f;
    (void)err_set_later(&sent, SHOAL_EBUSY, "full", 2);
    assert_int_equal(frame_encode_failure(&message, WIRE_CALL, 1, SHOAL_EBUSY, &sent), SHOAL_OK);
    assert_int_equal(frame_decode(buf_slice(&message), &f, NULL), SHOAL_OK);
    mp_reader_init(&mp, f.head);
    const struct slice reason = mp_get_str(&mp, SIZE_MAX);
    assert_int_equal(mp_reader_finish(&mp, NULL), SHOAL_OK);
    assert_string_equal(reason.data, "full; repeat in 2 s");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_details_arrive_beside_the_longest_reason),
        cmocka_unit_test(test_a_reason_alone_has_no_details),
        cmocka_unit_test(test_the_head_is_one_string_that_begins_with_the_reason),
    };
    return cmocka_run_group_tests_name("failure", tests, NULL, NULL);
}
