/* Keys: what each of them opens, over all routes there are, and how a refusal looks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/flows.h"
#include "base/hash.h"
#include "server/catalog/catalog_command.h"
#include "tests/rag/rest_fixture.h"

#define FULL "full-key"
#define READS "reading-key"

static const struct operator_keys both = { .full = FULL, .read_only = READS };

/* --- every route with every key ------------------------------------------------------------- */

#define NAME "notes"

static enum shoal_err check_in(const struct operator_keys *keys, const struct catalog_map *m,
                               const char *name, const char *value, const struct operation *route)
{
    const struct http_field field = { .name = slice_from_str(name),
                                      .value = slice_from_str(value) };
    const struct http_request req = { .fields = &field, .fields_len = 1 };
    struct caller caller;
    struct arena arena;
    struct call call = { .operation = route, .caller = &caller, .names = { SLICE_LIT(NAME) } };
    arena_init(&arena, 1u << 20);
    enum shoal_err rc = route->right == NEEDS_NOTHING
                            ? SHOAL_OK
                            : caller_identify(keys, m, rest_credential(&req), 1000, &arena, &caller,
                                              &call.why);
    if (rc == SHOAL_OK && route->right != NEEDS_NOTHING) {
        rc = service_authorise(&call);
    }
    arena_release(&arena);
    assert_true(rc == SHOAL_OK || call.why.text[0] != '\0');
    return rc;
}

static enum shoal_err check(const struct operator_keys *keys, const char *name, const char *value,
                            const struct operation *route)
{
    return check_in(keys, NULL, name, value, route);
}

static bool starts_with(const char *text, const char *begin)
{
    return strncmp(text, begin, strlen(begin)) == 0;
}

/* By hand, so that a flag set by mistake shows. */
static bool changes_something(const struct operation *r)
{
    static const char *const reads[] = {
        "/collections/{c}/points", /* retrieve */
        "/collections/{c}/points/scroll",
        "/collections/{c}/points/count",
        "/collections/{c}/points/query",
        "/collections/{c}/points/query/",
        "/collections/{c}/points/search",
        "/collections/{c}/points/search/",
        "/collections/{c}/points/recommend",
        "/collections/{c}/points/discover",
        "/collections/{c}/facet",
        "/v1/chat/",
        "/v1/embeddings",
        "/v1/completions",
        "/v1/responses",
        "/v1/rerank",
        "/v2/rerank",
        "/api/",
        "/mcp", /* Each tool is authorised as its own operation. */
        "/v1/limits/check",
        "/v1/limits/settle",
        "/.well-known/",
    };
    static const char *const v1[] = { "/context",
                                      "/search",
                                      "/grep",
                                      "/outline",
                                      "/read",
                                      "/tables",
                                      "/browse",
                                      "/sql",
                                      "/ask",
                                      "/citations/check",
                                      "/documents/check",
                                      "/documents/select",
                                      "/documents/list",
                                      "/documents/show",
                                      "/documents/count" };
    if (strcmp(r->method, "POST") != 0) {
        return strcmp(r->method, "GET") != 0;
    }
    for (size_t i = 0; i < sizeof(reads) / sizeof(reads[0]); i++) {
        bool prefix = reads[i][strlen(reads[i]) - 1] == '/' ||
                      strstr(reads[i], "points/r") != NULL || strstr(reads[i], "points/d") != NULL;
        if (prefix ? starts_with(r->path, reads[i]) && strstr(r->path, "/delete") == NULL
                   : strcmp(r->path, reads[i]) == 0) {
            return false;
        }
    }
    for (size_t i = 0; i < sizeof(v1) / sizeof(v1[0]); i++) {
        const char *at = strstr(r->path, v1[i]);
        if (starts_with(r->path, "/v1/") && at != NULL && strcmp(at, v1[i]) == 0) {
            return false;
        }
    }
    return true;
}

static bool is_built(const struct operation *r)
{
    return r->handler == NULL || r->handler->missing == NULL;
}

static bool is_open(const struct operation *r)
{
    return strcmp(r->path, "/") == 0 || strcmp(r->path, "/healthz") == 0 ||
           strcmp(r->path, "/livez") == 0 || strcmp(r->path, "/readyz") == 0 ||
           starts_with(r->path, "/dashboard") || starts_with(r->path, "/.well-known/");
}

static void test_every_route_wants_the_right_key(void **state)
{
    (void)state;
    for (size_t i = 0; i < operation_all().len; i++) {
        const struct operation *r = &operation_all().list[i];
        enum shoal_err none = is_open(r) ? SHOAL_OK : SHOAL_ENOKEY;
        bool denied = check(&both, "api-key", READS, r) == SHOAL_EDENIED;
        bool bad = check(&both, "x", "y", r) != none || check(&both, "api-key", "", r) != none ||
                   check(&both, "api-key", "full-ke", r) != none ||
                   check(&both, "api-key", "full-key!", r) != none ||
                   check(&both, "Authorization", FULL, r) != none ||
                   check(&both, "Authorization", "Basic " FULL, r) != none ||
                   check(&both, "api-key", FULL, r) != SHOAL_OK ||
                   check(&both, "authorization", "bearer " FULL, r) != SHOAL_OK;
        if (bad) {
            fail_msg("%s %s", r->method, r->path);
        }
        /* A route that is not built has no arguments to tell by: it may be refused to a reader. */
        if (is_built(r) && denied != changes_something(r)) {
            fail_msg("%s %s with the read-only key", r->method, r->path);
        }
    }
}

static void test_without_keys_everything_is_open(void **state)
{
    static const struct operator_keys none = { 0 };
    (void)state;
    for (size_t i = 0; i < operation_all().len; i++) {
        assert_int_equal(check(&none, "api-key", "anything", &operation_all().list[i]), SHOAL_OK);
    }
}

static void test_a_key_for_reading_alone_closes_the_rest(void **state)
{
    static const struct operator_keys reading = { .read_only = READS };
    (void)state;
    for (size_t i = 0; i < operation_all().len; i++) {
        const struct operation *r = &operation_all().list[i];
        assert_int_equal(check(&reading, "x", "y", r), is_open(r) ? SHOAL_OK : SHOAL_ENOKEY);
        assert_int_not_equal(check(&reading, "api-key", READS, r), SHOAL_ENOKEY);
    }
}

/* --- every route with the keys of a tenant ---------------------------------------------------- */

/* A map with the tenant "ada", who has one key; its text goes to `text`. */
static struct catalog_map *map_with_key(const struct access_key *like, char text[ACCESS_TEXT_MAX])
{
    struct catalog_map *m = NULL;
    struct buf command;
    struct access_key key = *like;
    uint64_t value = 0;
    const struct catalog_tenant t = {
        .name = "ada", .parent = "", .limits = "", .weight = 7, .keys_len = 1, .keys = &key
    };
    key.limits = "";
    access_draw(rand_system(), "ada", &key, text);
    buf_init(&command, CATALOG_COMMAND_MAX);
    assert_int_equal(catalog_command_tenant(&command, &t), SHOAL_OK);
    assert_int_equal(catalog_map_new(&m), SHOAL_OK);
    assert_int_equal(catalog_command_apply(m, buf_slice(&command), &value, NULL), SHOAL_OK);
    buf_release(&command);
    return m;
}

/* What a key opens by its right: a bit for each need. */
static const unsigned opens[ACCESS_RIGHTS_LEN] = {
    [ACCESS_READ] = 1u << NEEDS_NOTHING | 1u << NEEDS_READ | 1u << NEEDS_WHOLE,
    [ACCESS_WRITE] = 1u << NEEDS_NOTHING | 1u << NEEDS_READ | 1u << NEEDS_WHOLE | 1u << NEEDS_WRITE,
    [ACCESS_MANAGE] = 1u << NEEDS_NOTHING | 1u << NEEDS_READ | 1u << NEEDS_WHOLE |
                      1u << NEEDS_WRITE | 1u << NEEDS_INDEX | 1u << NEEDS_MANAGE,
};

static void check_routes(const struct access_key *key, unsigned opened, enum shoal_err refused)
{
    char text[ACCESS_TEXT_MAX];
    struct catalog_map *m = map_with_key(key, text);
    for (size_t i = 0; i < operation_all().len; i++) {
        const struct operation *r = &operation_all().list[i];
        const bool in_collection = strstr(r->path, "collections/{c}") != NULL;
        const bool covered = !in_collection || key->patterns[0] == '\0' ||
                             access_fits(key->patterns, SLICE_LIT(NAME));
        const bool may = (opened & 1u << r->right) != 0 && (covered || r->right == NEEDS_NOTHING);
        const enum shoal_err rc = check_in(&both, m, "api-key", text, r);
        if (rc != (may ? SHOAL_OK : r->right == NEEDS_NOTHING ? SHOAL_OK : refused)) {
            fail_msg("%s %s: %s", r->method, r->path, err_text(rc));
        }
    }
    catalog_map_unref(m);
}

static void test_every_route_says_what_it_needs(void **state)
{
    (void)state;
    for (size_t i = 0; i < operation_all().len; i++) {
        const struct operation *r = &operation_all().list[i];
        if (r->right == NEEDS_UNSAID) {
            fail_msg("%s %s does not say what a key must be good for", r->method, r->path);
        }
        /* What changes something is not for keys that only read. But they may delete what
         * was stored of their own conversations. */
        if (is_built(r) && changes_something(r) && strcmp(r->name, "delete_response") != 0 &&
            (r->right == NEEDS_READ || r->right == NEEDS_WHOLE)) {
            fail_msg("%s %s needs more than reading", r->method, r->path);
        }
        assert_int_equal(r->right == NEEDS_NOTHING, is_open(r));
    }
}

static void test_a_tenants_key_opens_what_its_right_says(void **state)
{
    (void)state;
    for (unsigned right = 0; right < ACCESS_RIGHTS_LEN; right++) {
        struct access_key key = { .right = (enum access_right)right,
                                  .all_points = true,
                                  .patterns = "n*\0" };
        check_routes(&key, opens[right], SHOAL_EDENIED);
        key.patterns = "other\0";
        check_routes(&key, opens[right], SHOAL_EDENIED);
        key.expires_s = 999;
        check_routes(&key, 0, SHOAL_ENOKEY);
    }
}

/* --- over HTTP ------------------------------------------------------------------------------ */

static int setup(void **state)
{
    return rest_setup_with_keys(state, NULL, both);
}

static int setup_limited(void **state)
{
    return rest_setup_with_keys(state, "req=requests:1/h", both);
}

static void test_a_refusal_is_plain_text(void **state)
{
    struct rest_fixture *f = *state;
    struct http_reply r = ask(f, "GET /collections", "");
    assert_status(r, 401);
    assert_string_equal(r.body, "Must provide an API key or an Authorization bearer token");
    assert_field(r, "Content-Type", "text/plain; charset=utf-8");
    assert_field(r, "WWW-Authenticate", "Bearer");
    r = ask_with(f, "GET /no/such/path", "api-key: wrong\r\n", "");
    assert_status(r, 401);
    assert_string_equal(r.body, "Invalid API key or JWT");
    r = ask_with(f, "PUT /collections/c", "api-key: " READS "\r\n", "{}");
    assert_status(r, 403);
    assert_has(r, "\"error\":\"Forbidden: this key is for reading");
}

static void test_a_refusal_has_the_form_of_its_api(void **state)
{
    struct rest_fixture *f = *state;
    struct http_reply r = ask(f, "POST /v1/embeddings", "{\"input\":\"x\"}");
    assert_status(r, 401);
    assert_has(r, "\"type\":\"authentication_error\"");
    assert_has(r, "\"code\":\"invalid_api_key\"");
    assert_int_equal(f->script.embedded, 0);
    r = ask_with(f, "POST /v1/embeddings", "Authorization: Bearer " READS "\r\n",
                 "{\"input\":\"x\"}");
    assert_status(r, 200);
}

static void test_health_and_preflights_need_no_key(void **state)
{
    struct rest_fixture *f = *state;
    assert_status(ask(f, "GET /", ""), 200);
    assert_status(ask(f, "GET /readyz", ""), 200);
    assert_status(ask(f, "OPTIONS /collections", ""), 204);
    assert_status(ask(f, "GET /metrics", ""), 401);
    assert_status(ask_with(f, "GET /metrics", "api-key: " READS "\r\n", ""), 200);
}

static void test_who_has_no_key_uses_up_nothing(void **state)
{
    struct rest_fixture *f = *state;
    const char *body = "{\"input\":\"x\"}";
    for (int i = 0; i < 3; i++) {
        assert_status(ask(f, "POST /v1/embeddings", body), 401);
    }
    assert_status(ask_with(f, "POST /v1/embeddings", "api-key: " FULL "\r\n", body), 200);
    assert_status(ask_with(f, "POST /v1/embeddings", "api-key: " FULL "\r\n", body), 429);
}

static void test_each_key_has_a_budget_of_its_own(void **state)
{
    struct rest_fixture *f = *state;
    const char *line = "POST /v1/embeddings";
    const char *body = "{\"input\":\"x\"}";
    assert_status(ask_with(f, line, "api-key: " FULL "\r\n", body), 200);
    assert_status(ask_with(f, line, "Authorization: Bearer " READS "\r\n", body), 200);
    assert_status(ask_with(f, line, "Authorization: Bearer " FULL "\r\n", body), 429);
    assert_status(ask_with(f, line, "api-key: " READS "\r\n", body), 429);
}

static void test_tenants_take_turns_by_their_weight(void **state)
{
    (void)state;
    const struct operator_keys keys = { .full = FULL };
    const struct access_key key = { .patterns = "" };
    char text[ACCESS_TEXT_MAX];
    struct arena arena;
    struct caller caller;
    struct catalog_map *m = map_with_key(&key, text);
    arena_init(&arena, 1 << 20);
    assert_int_equal(caller_identify(&keys, m, slice_from_str(text), 0, &arena, &caller, NULL),
                     SHOAL_OK);
    assert_int_equal(caller.flow, flow_make(hash64("ada", 3), 7));
    assert_int_equal(caller_identify(&keys, m, SLICE_LIT(FULL), 0, &arena, &caller, NULL),
                     SHOAL_OK);
    assert_int_equal(caller.flow, 0);
    arena_release(&arena);
    catalog_map_unref(m);
}

int main(void)
{
#define WITH(test) cmocka_unit_test_setup_teardown(test, setup, rest_teardown)
#define LIMITED(test) cmocka_unit_test_setup_teardown(test, setup_limited, rest_teardown)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_route_wants_the_right_key),
        cmocka_unit_test(test_without_keys_everything_is_open),
        cmocka_unit_test(test_a_key_for_reading_alone_closes_the_rest),
        cmocka_unit_test(test_every_route_says_what_it_needs),
        cmocka_unit_test(test_a_tenants_key_opens_what_its_right_says),
        WITH(test_a_refusal_is_plain_text),
        WITH(test_a_refusal_has_the_form_of_its_api),
        WITH(test_health_and_preflights_need_no_key),
        WITH(test_tenants_take_turns_by_their_weight),
        LIMITED(test_who_has_no_key_uses_up_nothing),
        LIMITED(test_each_key_has_a_budget_of_its_own),
    };
    return cmocka_run_group_tests_name("rest_auth", tests, NULL, NULL);
}
