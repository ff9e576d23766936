/* Errors of the HTTP API: statuses, kinds and words. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "server/front/http/error.h"
#include "server/service/service.h"

#include <string.h>

static const char *print(struct buf *b, const struct errbuf *why)
{
    buf_reset(b);
    assert_int_equal(rest_error_print(b, why->code, why, 0.25), SHOAL_OK);
    return buf_cstr(b);
}

static void test_the_body_has_kind_code_and_time(void **state)
{
    struct buf b;
    struct errbuf why;
    (void)state;
    buf_init(&b, 4096);
    (void)err_set(&why, SHOAL_ENOTFOUND, "Collection `x` doesn't exist!");
    assert_string_equal(print(&b, &why),
                        "{\"status\":{\"error\":\"Not found: Collection `x` doesn't exist!\","
                        "\"code\":\"not_found\"},\"time\":0.25}");
    (void)err_set(&why, SHOAL_EVALIDATION, "limit: \"0\"");
    assert_string_equal(print(&b, &why),
                        "{\"status\":{\"error\":\"Validation error in JSON body: [limit: "
                        "\\\"0\\\"]\",\"code\":\"validation_failed\"},\"time\":0.25}");
    buf_release(&b);
}

static void test_places_are_told_as_clients_know_them(void **state)
{
    struct buf b;
    struct errbuf why;
    (void)state;
    buf_init(&b, 4096);
    (void)err_at(&why, err_set(&why, SHOAL_EVALIDATION, "value 0 invalid: no"), "m");
    (void)err_at(&why, SHOAL_EVALIDATION, "hnsw_config");
    assert_string_equal(
        print(&b, &why),
        "{\"status\":{\"error\":\"Validation error in JSON body: [hnsw_config.m: value 0 "
        "invalid: no]\",\"code\":\"validation_failed\"},\"time\":0.25}");
    (void)err_at(&why, err_set(&why, SHOAL_EINVAL, "must be"), "points[1]: id");
    assert_non_null(strstr(print(&b, &why), "\"Wrong input: points[1]: id: must be\""));
    buf_release(&b);
}

static void test_the_place_stands_beside_a_sentence(void **state)
{
    struct buf b;
    struct errbuf why;
    (void)state;
    buf_init(&b, 4096);
    (void)err_set_about(&why, ERR_ABOUT_SENTENCE, SHOAL_EINVAL, "expected dim: %d, got %d", 4, 3);
    assert_string_equal(print(&b, &why),
                        "{\"status\":{\"error\":\"Wrong input: expected dim: 4, got 3\","
                        "\"code\":\"invalid_argument\"},\"time\":0.25}");
    (void)err_at(&why, SHOAL_EINVAL, "vector");
    (void)err_at(&why, SHOAL_EINVAL, "points[1]");
    assert_string_equal(
        print(&b, &why),
        "{\"status\":{\"error\":\"Wrong input: expected dim: 4, got 3\","
        "\"code\":\"invalid_argument\",\"at\":\"points[1].vector\"},\"time\":0.25}");
    buf_release(&b);
}

static void test_refusals_are_of_two_kinds(void **state)
{
    struct buf b;
    struct errbuf why;
    (void)state;
    buf_init(&b, 4096);
    (void)err_set(&why, SHOAL_EINVAL, "a vector of %d", 3);
    assert_non_null(strstr(print(&b, &why), "\"error\":\"Wrong input: a vector of 3\""));
    assert_int_equal(err_refuse(&why, "no %s", "point"), SHOAL_EINVAL);
    assert_non_null(strstr(print(&b, &why), "\"error\":\"Bad request: no point\""));
    buf_release(&b);
}

static void test_every_code_has_the_status_that_clients_act_upon(void **state)
{
    static const struct {
        enum shoal_err code;
        unsigned status;
    } cases[] = {
        { SHOAL_EPARSE, 400 },    { SHOAL_EDENIED, 403 },      { SHOAL_ETIMEOUT, 408 },
        { SHOAL_EEXISTS, 409 },   { SHOAL_ECONFLICT, 409 },    { SHOAL_ETOOBIG, 413 },
        { SHOAL_ELIMITED, 429 },  { SHOAL_EUNSUPPORTED, 501 }, { SHOAL_EBUSY, 503 },
        { SHOAL_ECANCELED, 503 }, { SHOAL_EUNAVAILABLE, 503 }, { SHOAL_EFULL, 507 },
        { SHOAL_EIO, 500 },       { SHOAL_ECORRUPT, 500 },     { SHOAL_EPROTO, 500 },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(service_status(cases[i].code), cases[i].status);
    }
}

static void test_a_body_that_does_not_fit_is_told(void **state)
{
    struct buf b;
    const struct errbuf why = { .code = SHOAL_EIO, .text = "text" };
    (void)state;
    buf_init(&b, 20);
    assert_int_equal(rest_error_print(&b, SHOAL_EIO, &why, 0), SHOAL_ETOOBIG);
    buf_release(&b);
    assert_int_equal(mem_live(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_body_has_kind_code_and_time),
        cmocka_unit_test(test_places_are_told_as_clients_know_them),
        cmocka_unit_test(test_the_place_stands_beside_a_sentence),
        cmocka_unit_test(test_refusals_are_of_two_kinds),
        cmocka_unit_test(test_every_code_has_the_status_that_clients_act_upon),
        cmocka_unit_test(test_a_body_that_does_not_fit_is_told),
    };
    return cmocka_run_group_tests_name("rest_error", tests, NULL, NULL);
}
