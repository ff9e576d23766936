/* A file out of a form: however its bytes are cut into pieces, the same file comes out. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "server/front/http/multipart.h"

#include <string.h>

#define TYPE "multipart/form-data; boundary=xx"

static const char whole[] =
    "preamble\r\n--xx\r\n"
    "Content-Disposition: form-data; name=\"other\"\r\n\r\nnot this\r\n--xx\r\n"
    "content-type: text/plain\r\n"
    "Content-Disposition: form-data; filename=\"a;b\"; name=\"snapshot\"\r\n"
    "\r\nbytes\r\n--x and \r\n\r\n-- more\r\n--xx\r\n"
    "Content-Disposition: form-data; name=\"snapshot\"\r\n\r\nsecond\r\n"
    "--xx--\r\nepilogue";
static const char file[] = "bytes\r\n--x and \r\n\r\n-- more";

static enum shoal_err take(void *arg, struct slice bytes, struct errbuf *why)
{
    (void)why;
    return buf_append_slice(arg, bytes);
}

/* In pieces of `step` bytes, the first of `first`. */
static enum shoal_err feed(const char *type, struct slice form, size_t first, size_t step,
                           struct buf *out, struct errbuf *why)
{
    struct multipart m;
    enum shoal_err rc = multipart_init(&m, slice_from_str(type), "snapshot", take, out, why);
    for (size_t at = 0; at < form.len && rc == SHOAL_OK;) {
        size_t n = at == 0 && first > 0 ? first : step;
        n = n < form.len - at ? n : form.len - at;
        rc = multipart_feed(&m, slice_make(form.data + at, n), why);
        at += n;
    }
    if (rc == SHOAL_OK) {
        rc = multipart_end(&m, why);
    }
    multipart_release(&m);
    return rc;
}

static void test_pieces_do_not_matter(void **state)
{
    (void)state;
    const struct slice form = slice_make(whole, sizeof(whole) - 1);
    for (size_t step = 1; step <= form.len; step++) {
        for (size_t first = 0; first < 3; first++) {
            struct buf out;
            struct errbuf why = { 0 };
            buf_init(&out, 1u << 20);
            assert_int_equal(feed(TYPE, form, first, step, &out, &why), SHOAL_OK);
            assert_true(slice_is(buf_slice(&out), file));
            buf_release(&out);
        }
    }
}

static void test_each_cut_is_refused(void **state)
{
    (void)state;
    const size_t end = (size_t)(strstr(whole, "--xx--") - whole) + 6;
    for (size_t len = 0; len < end; len++) {
        struct buf out;
        struct errbuf why = { 0 };
        buf_init(&out, 1u << 20);
        assert_int_equal(feed(TYPE, slice_make(whole, len), 0, 1000, &out, &why), SHOAL_EINVAL);
        buf_release(&out);
    }
}

static void test_what_is_no_form_is_refused(void **state)
{
    static const char *const types[] = { "",
                                         "application/json",
                                         "multipart/form-data",
                                         "multipart/form-data; boundary=",
                                         "multipart/form-data; boundary=\"\"",
                                         "multipart/mixed; boundary=xx" };
    static const char *const forms[] = {
        "",
        "--xx--\r\n",
        "--xx\r\n\r\nno name\r\n--xx--",
        "--xx junk\r\n\r\n\r\n--xx--",
        "--xx\r\nContent-Disposition: form-data; name=snap\r\n\r\nx\r\n--xx--",
    };
    (void)state;
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        struct errbuf why = { 0 };
        assert_int_equal(feed(types[i], SLICE_LIT("x"), 0, 1, NULL, &why), SHOAL_EINVAL);
    }
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
        struct buf out;
        struct errbuf why = { 0 };
        buf_init(&out, 1u << 20);
        assert_int_equal(feed(TYPE, slice_from_str(forms[i]), 0, 7, &out, &why), SHOAL_EINVAL);
        assert_true(why.text[0] != '\0');
        buf_release(&out);
    }
}

static void test_header_without_end_is_refused(void **state)
{
    static char form[20000];
    struct errbuf why = { 0 };
    (void)state;
    memset(form, 'a', sizeof(form));
    memcpy(form, "--xx\r\n", 6);
    assert_int_equal(feed(TYPE, slice_make(form, sizeof(form)), 0, 1000, NULL, &why), SHOAL_EINVAL);
}

static void test_quoted_boundary_and_bare_name(void **state)
{
    struct buf out;
    struct errbuf why = { 0 };
    (void)state;
    buf_init(&out, 100);
    assert_int_equal(feed("Multipart/Form-Data; charset=x; boundary=\"a b\"",
                          SLICE_LIT("--a b\r\nContent-Disposition: form-data; name=snapshot\r\n\r\n"
                                    "\r\n--a b--"),
                          0, 3, &out, &why),
                     SHOAL_OK);
    assert_int_equal(out.len, 0);
    buf_release(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pieces_do_not_matter),
        cmocka_unit_test(test_each_cut_is_refused),
        cmocka_unit_test(test_what_is_no_form_is_refused),
        cmocka_unit_test(test_header_without_end_is_refused),
        cmocka_unit_test(test_quoted_boundary_and_bare_name),
    };
    return cmocka_run_group_tests_name("multipart", tests, NULL, NULL);
}
