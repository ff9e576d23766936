/* Which Origin and Host a loopback port without a key takes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/front/http/http_origin.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LEN(array) (sizeof(array) / sizeof((array)[0]))

static bool takes(const struct http_origin_guard *g, const char *name, const char *value)
{
    const struct http_field field = { slice_from_str(name), slice_from_str(value) };
    const struct http_request req = { .fields = &field, .fields_len = 1 };
    return http_origin_check(g, &req, NULL) == SHOAL_OK;
}

static void expect(const struct http_origin_guard *g, const char *host, bool is_taken)
{
    char origin[1024];
    (void)snprintf(origin, sizeof(origin), "https://%s", host);
    if (takes(g, "Host", host) != is_taken || takes(g, "origin", origin) != is_taken) {
        fail_msg("%s is %s", host, is_taken ? "refused" : "taken");
    }
}

static void test_names_of_this_machine_are_taken(void **state)
{
    static const char *const local[] = {
        "localhost",
        "localhost:3000",
        "LocalHost.:1",
        "app.localhost",
        "a.b.localhost:80",
        "127.0.0.1",
        "127.8.9.1:6333",
        "127.1",
        "[::1]",
        "[::1]:6333",
        "[0:0:0:0:0:0:0:1]",
        "[::ffff:127.0.0.1]",
        "0.0.0.0:8000",
        "given.test:1",
    };
    struct http_origin_guard g;
    char machine[HTTP_HOST_MAX];
    (void)state;
    http_origin_init(&g, "Given.test:0", "127.0.1.1:6333", NULL);
    for (size_t i = 0; i < LEN(local); i++) {
        expect(&g, local[i], true);
    }
    assert_int_equal(gethostname(machine, sizeof(machine)), 0);
    expect(&g, machine, true);
    assert_true(takes(&g, "Origin", "tauri://localhost"));
    assert_true(takes(&g, "Host", ""));
    assert_true(takes(&g, "Host", "host.docker.internal:6333"));
    assert_false(takes(&g, "Origin", "http://host.docker.internal:6333"));
}

static void test_look_alikes_are_refused(void **state)
{
    static const char *const foreign[] = {
        "other.example",
        "localhost.example.com",
        "notlocalhost",
        ".localhost",
        "localhost..",
        "127.0.0.1.example.com",
        "127.example.com",
        "128.0.0.1",
        "192.168.0.1:6333",
        "[::2]",
        "[::ffff:10.0.0.1]",
        "[::1",
        "[]",
        "[::1].example.com",
        "::1",
        ".",
        ":80",
        "localhost:80@other.example",
        "localhost@other.example",
        "other.example/.localhost",
        "other.example#.localhost",
        "localhost, other.example",
        "127.0.0.1 other.example",
    };
    static const char *const no_hosts[] = { "null", "", "file://", "localhost", "http:/", "a:b" };
    struct http_origin_guard g;
    char too_long[600];
    (void)state;
    http_origin_init(&g, "[::1]:0", "[::1]:6333", NULL);
    for (size_t i = 0; i < LEN(foreign); i++) {
        expect(&g, foreign[i], false);
    }
    for (size_t i = 0; i < LEN(no_hosts); i++) {
        assert_false(takes(&g, "Origin", no_hosts[i]));
    }
    (void)snprintf(too_long, sizeof(too_long), "%0500d.localhost", 0);
    expect(&g, too_long, false);
}

static void test_the_operator_allows_hosts(void **state)
{
    struct http_origin_guard g;
    const char *list = "App.example.com, *.example.org,[fd00::1]";
    (void)state;
    assert_int_equal(http_origin_check_list(list, NULL), SHOAL_OK);
    http_origin_init(&g, "localhost:0", "127.0.0.1:1", list);
    expect(&g, "app.example.com:8443", true);
    expect(&g, "a.b.example.org", true);
    expect(&g, "[FD00::1]:1", true);
    expect(&g, "localhost", true);
    expect(&g, "x.app.example.com", false);
    expect(&g, "example.org", false);
    expect(&g, "myexample.org", false);
    http_origin_init(&g, "localhost:0", "127.0.0.1:1", "*");
    assert_true(takes(&g, "Origin", "null"));
    assert_int_equal(http_origin_check_list("https://a.example", NULL), SHOAL_EINVAL);
    assert_int_equal(http_origin_check_list("a,b:80", NULL), SHOAL_EINVAL);
    assert_int_equal(http_origin_check_list("*.", NULL), SHOAL_EINVAL);
}

/* `origin` may be NULL. */
static bool takes_browser(const struct http_origin_guard *g, const char *host, const char *origin)
{
    const struct http_field fields[] = { { SLICE_LIT("User-Agent"), SLICE_LIT("Mozilla/5.0") },
                                         { SLICE_LIT("Host"), slice_from_str(host) },
                                         { SLICE_LIT("Origin"), slice_from_str(origin) } };
    const struct http_request req = { .fields = fields, .fields_len = origin != NULL ? 3 : 2 };
    return http_origin_check(g, &req, NULL) == SHOAL_OK;
}

static void test_other_ports_take_programs_and_their_own_pages(void **state)
{
    static const char *const bound[] = { "0.0.0.0:1", "[::]:1", "10.0.0.1:1", "[fe80::1%eth0]:1" };
    struct http_origin_guard g;
    (void)state;
    for (size_t i = 0; i < LEN(bound); i++) {
        http_origin_init(&g, bound[i], bound[i], "app.example");
        assert_true(takes(&g, "Host", "shoal.default.svc"));
        assert_true(takes_browser(&g, "localhost:1", "http://localhost:5173"));
        assert_true(takes_browser(&g, "10.0.0.9:1", "http://10.0.0.9:1"));
        assert_true(takes_browser(&g, "shoal:1", "http://shoal:1"));
        assert_true(takes_browser(&g, "app.example", "https://app.example"));
        assert_false(takes_browser(&g, "localhost:1", "https://other.example"));
        assert_false(takes_browser(&g, "10.0.0.9:1", "http://192.0.2.1"));
        assert_false(takes_browser(&g, "localhost:1", "null"));
        assert_false(takes_browser(&g, "other.example:1", "http://other.example:1"));
        assert_false(takes_browser(&g, "other.example:1", NULL));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_of_this_machine_are_taken),
        cmocka_unit_test(test_look_alikes_are_refused),
        cmocka_unit_test(test_the_operator_allows_hosts),
        cmocka_unit_test(test_other_ports_take_programs_and_their_own_pages),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
