/* The HTTP server over real sockets, with bytes that a polite client never sends. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/front/http/http_coding.h"
#include "tests/server/front/http_fixture.h"

/* --- requests and answers ------------------------------------------------------------------- */

static void test_requests_are_answered_on_one_connection(void **state)
{
    struct fixture *f = *state;
    assert_reply(http_client_ask(&f->client, "GET /echo/a%2Fb/ HTTP/1.1\r\n" HOST "\r\n"), 200,
                 "GET echo a/b|");
    assert_reply(http_client_ask(&f->client,
                                 "POST /echo HTTP/1.1\r\n" HOST "Content-Length: 5\r\n\r\nhello"),
                 200, "POST echo|hello");
    assert_reply(http_client_ask(&f->client, "GET /inline HTTP/1.1\r\n" HOST "\r\n"), 200,
                 "GET inline|");
    assert_reply(http_client_ask(&f->client, "GET /nowhere HTTP/1.1\r\n" HOST "\r\n"), 404, "");
    assert_reply(http_client_ask(&f->client, "PUT /echo HTTP/1.1\r\n" HOST "\r\n"), 200,
                 "PUT echo|");
}

static void test_head_has_the_length_and_no_body(void **state)
{
    struct fixture *f = *state;
    assert_true(http_client_send(&f->client, "HEAD /echo HTTP/1.1\r\n" HOST "\r\n"));
    struct http_reply r = http_client_read(&f->client, true);
    assert_int_equal(r.status, 200);
    assert_string_equal(http_reply_field(&r, "Content-Length"), "9");
    assert_int_equal(f->client.len, 0);
    assert_reply(http_client_ask(&f->client, "GET /echo HTTP/1.1\r\n" HOST "\r\n"), 200,
                 "GET echo|");
}

static void test_options_allows_every_origin(void **state)
{
    struct fixture *f = *state;
    struct http_reply r = http_client_ask(
        &f->client, "OPTIONS /echo HTTP/1.1\r\n" HOST "Origin: http://page.test\r\n"
                    "Access-Control-Request-Method: PUT\r\n"
                    "Access-Control-Request-Headers: api-key, authorization\r\n\r\n");
    assert_reply(r, 204, NULL);
    assert_string_equal(http_reply_field(&r, "Access-Control-Allow-Origin"), "*");
    assert_string_equal(http_reply_field(&r, "Access-Control-Allow-Headers"),
                        "api-key, authorization");
    assert_non_null(strstr(http_reply_field(&r, "Access-Control-Allow-Methods"), "PUT"));
    r = http_client_ask(&f->client, "GET /echo HTTP/1.1\r\n" HOST "\r\n");
    assert_string_equal(http_reply_field(&r, "Access-Control-Allow-Origin"), "*");
    assert_string_equal(http_reply_field(&r, "Access-Control-Expose-Headers"), "*");
}

static void test_options_may_allow_none(void **state)
{
    struct fixture *f = *state;
    http_client_close(&f->client);
    http_server_free(f->server);
    start(f, (struct http_config){ .cors_off = true });
    struct http_reply r = http_client_ask(&f->client, "OPTIONS /echo HTTP/1.1\r\n" HOST
                                                      "Origin: http://page.test\r\n\r\n");
    assert_reply(r, 204, NULL);
    assert_non_null(http_reply_field(&r, "Allow"));
    assert_null(strstr(r.head, "Access-Control"));
    r = http_client_ask(&f->client, "GET /echo HTTP/1.1\r\n" HOST "\r\n");
    assert_reply(r, 200, "GET echo|");
    assert_null(strstr(r.head, "Access-Control"));
}

static void test_fields_come_and_go(void **state)
{
    struct fixture *f = *state;
    struct http_reply r = http_client_ask(&f->client, "GET /fields HTTP/1.1\r\n" HOST
                                                      "X-TEST: some value \r\n\r\n");
    assert_reply(r, 200, NULL);
    assert_string_equal(http_reply_field(&r, "X-Answer"), "some value");
    assert_string_equal(http_reply_field(&r, "Content-Type"), "application/json");
}

/* Neither an empty value nor a tab may cost the answer, whoever has sent it. */
static void test_a_field_that_cannot_be_sent_is_left_out(void **state)
{
    static const char *const values[] = { "", " ", "a\tb" };
    struct fixture *f = *state;
    char text[256];
    for (size_t i = 0; i < 3; i++) {
        (void)snprintf(text, sizeof(text), "GET /fields HTTP/1.1\r\n" HOST "X-Test:%s\r\n\r\n",
                       values[i]);
        struct http_reply r = http_client_ask(&f->client, text);
        assert_reply(r, 200, "GET fields|");
        assert_null(http_reply_field(&r, "X-Answer"));
        (void)snprintf(text, sizeof(text),
                       "OPTIONS /echo HTTP/1.1\r\n" HOST
                       "Access-Control-Request-Headers:%s\r\n\r\n",
                       values[i]);
        r = http_client_ask(&f->client, text);
        assert_reply(r, 204, NULL);
        assert_string_equal(http_reply_field(&r, "Access-Control-Allow-Headers"),
                            i < 2 ? "*" : "a b");
    }
}

static void test_pipelined_requests_are_answered_in_order(void **state)
{
    struct fixture *f = *state;
    assert_true(http_client_send(
        &f->client, "GET /echo/1 HTTP/1.1\r\n" HOST "\r\n"
                    "POST /echo/2 HTTP/1.1\r\n" HOST "Content-Length: 3\r\n\r\ntwo"
                    "GET /inline/3 HTTP/1.1\r\n" HOST "\r\n"
                    "POST /echo/4 HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n"
                    "2\r\nfo\r\n2\r\nur\r\n0\r\n\r\n"
                    "GET /echo/5 HTTP/1.1\r\n" HOST "\r\n"));
    assert_reply(http_client_read(&f->client, false), 200, "GET echo 1|");
    assert_reply(http_client_read(&f->client, false), 200, "POST echo 2|two");
    assert_reply(http_client_read(&f->client, false), 200, "GET inline 3|");
    assert_reply(http_client_read(&f->client, false), 200, "POST echo 4|four");
    assert_reply(http_client_read(&f->client, false), 200, "GET echo 5|");
}

static void test_a_request_may_come_byte_by_byte(void **state)
{
    struct fixture *f = *state;
    const char *text = "POST /echo HTTP/1.1\r\n" HOST "Content-Length: 4\r\n\r\nslow";
    for (const char *at = text; *at != '\0'; at++) {
        assert_true(http_client_send_bytes(&f->client, at, 1));
    }
    assert_reply(http_client_read(&f->client, false), 200, "POST echo|slow");
}

static void test_connection_close_is_honoured(void **state)
{
    struct fixture *f = *state;
    assert_reply(
        http_client_ask(&f->client, "GET /echo HTTP/1.1\r\n" HOST "Connection: close\r\n\r\n"), 200,
        "GET echo|");
    assert_true(http_client_ended(&f->client));
}

static void test_http_1_0_is_answered(void **state)
{
    struct fixture *f = *state;
    assert_reply(http_client_ask(&f->client, "GET /echo HTTP/1.0\r\n\r\n"), 200, "GET echo|");
    assert_true(http_client_ended(&f->client));
}

/* --- bodies --------------------------------------------------------------------------------- */

static void test_a_body_at_the_limit_is_taken(void **state)
{
    struct fixture *f = *state;
    char *body = malloc(BODY_MAX);
    char head[128];
    memset(body, 'b', BODY_MAX);
    snprintf(head, sizeof(head), "POST /echo HTTP/1.1\r\n" HOST "Content-Length: %u\r\n\r\n",
             BODY_MAX);
    assert_true(http_client_send(&f->client, head));
    assert_true(http_client_send_bytes(&f->client, body, BODY_MAX));
    struct http_reply r = http_client_read(&f->client, false);
    assert_int_equal(r.status, 200);
    assert_int_equal(r.body_len, strlen("POST echo|") + BODY_MAX);
    free(body);
}

static void test_a_length_over_the_limit_is_refused_before_the_body(void **state)
{
    struct fixture *f = *state;
    struct http_reply r = http_client_ask(&f->client, "POST /echo HTTP/1.1\r\n" HOST
                                                      "Content-Length: 100001\r\n\r\n");
    assert_reply(r, 413, NULL);
    assert_non_null(strstr(r.body, "too_big"));
    assert_true(http_client_ended(&f->client));
}

/* Most clients write all they have before they read. */
static void test_who_sends_too_much_can_read_why(void **state)
{
    struct fixture *f = *state;
    char piece[65536];
    memset(piece, 'b', sizeof(piece));
    assert_true(http_client_send(&f->client, "POST /echo HTTP/1.1\r\n" HOST
                                             "Content-Length: 67108864\r\n\r\n"));
    for (int i = 0; i < 1024; i++) {
        assert_true(http_client_send_bytes(&f->client, piece, sizeof(piece)));
    }
    const struct http_reply r = http_client_read(&f->client, false);
    assert_reply(r, 413, NULL);
    assert_non_null(strstr(r.body, "too_big"));
    assert_true(http_client_ended(&f->client));
}

static void test_a_length_over_the_limit_gets_no_continue(void **state)
{
    struct fixture *f = *state;
    assert_reply(http_client_ask(&f->client,
                                 "POST /echo HTTP/1.1\r\n" HOST "Expect: 100-continue\r\n"
                                 "Content-Length: 99999999999\r\n\r\n"),
                 413, NULL);
}

static void test_continue_is_sent_when_it_is_awaited(void **state)
{
    struct fixture *f = *state;
    assert_reply(http_client_ask(&f->client, "POST /echo HTTP/1.1\r\n" HOST
                                             "Expect: 100-continue\r\nContent-Length: 2\r\n\r\n"),
                 100, NULL);
    assert_reply(http_client_ask(&f->client, "ok"), 200, "POST echo|ok");
}

static void test_chunks_over_the_limit_are_refused(void **state)
{
    struct fixture *f = *state;
    char chunk[10000];
    memset(chunk, 'c', sizeof(chunk));
    assert_true(http_client_send(&f->client, "POST /echo HTTP/1.1\r\n" HOST
                                             "Transfer-Encoding: chunked\r\n\r\n"));
    for (int i = 0; i < 11; i++) {
        assert_true(http_client_send(&f->client, "2710\r\n"));
        assert_true(http_client_send_bytes(&f->client, chunk, sizeof(chunk)));
        assert_true(http_client_send(&f->client, "\r\n"));
    }
    assert_reply(http_client_ask(&f->client, "0\r\n\r\n"), 413, NULL);
}

static void test_chunks_without_end_are_cut_off(void **state)
{
    struct fixture *f = *state;
    char chunk[65536];
    memset(chunk, 'c', sizeof(chunk));
    assert_true(http_client_send(&f->client, "POST /echo HTTP/1.1\r\n" HOST
                                             "Transfer-Encoding: chunked\r\n\r\n"));
    bool taken = true;
    for (int i = 0; i < 100000 && taken; i++) { /* 6 GB, were they taken */
        taken = http_client_send(&f->client, "10000\r\n") &&
                http_client_send_bytes(&f->client, chunk, sizeof(chunk)) &&
                http_client_send(&f->client, "\r\n");
    }
    assert_false(taken);
}

/* Whoever writes reads nothing: an answer that comes before the end, and a connection that closes
 * after it, would be a broken pipe to most clients. */
static void test_an_unwanted_body_is_read_before_it_is_refused(void **state)
{
    struct fixture *f = *state;
    char *body = calloc(1, BODY_MAX);
    const size_t lens[] = { 4, BODY_MAX };
    for (size_t i = 0; i < 2; i++) {
        char head[128];
        snprintf(head, sizeof(head),
                 "POST /nowhere HTTP/1.1\r\n" HOST "Content-Length: %zu\r\n\r\n", lens[i]);
        assert_true(http_client_send(&f->client, head));
        assert_true(http_client_send_bytes(&f->client, body, lens[i]));
        assert_reply(http_client_read(&f->client, false), 404, "");
        assert_reply(http_client_ask(&f->client, "GET /echo HTTP/1.1\r\n" HOST "\r\n"), 200,
                     "GET echo|");
    }
    free(body);
}

static void test_who_waits_for_leave_is_refused_before_the_body(void **state)
{
    struct fixture *f = *state;
    assert_reply(http_client_ask(&f->client, "POST /nowhere HTTP/1.1\r\n" HOST
                                             "Expect: 100-continue\r\nContent-Length: 4\r\n\r\n"),
                 404, "");
    assert_true(http_client_ended(&f->client));
}

/* --- codings -------------------------------------------------------------------------------- */

/* Asks for an echo of as many letters with the fields given, and reads the answer. */
static struct http_reply ask_echo(struct fixture *f, const char *fields, size_t letters)
{
    char *text = malloc(letters + 512);
    int n = snprintf(text, 512, "POST /echo HTTP/1.1\r\n" HOST "%sContent-Length: %zu\r\n\r\n",
                     fields, letters);
    memset(text + n, 'e', letters);
    assert_true(http_client_send_bytes(&f->client, text, (size_t)n + letters));
    free(text);
    return http_client_read(&f->client, false);
}

static void test_a_long_answer_is_coded_as_asked(void **state)
{
    static const struct {
        const char *fields;
        const char *coding;
        enum http_coding as;
    } cases[] = {
        { "Accept-Encoding: gzip, deflate\r\nForwarded: for=192.0.2.1\r\n", "gzip",
          HTTP_CODING_GZIP },
        { "Accept-Encoding: gzip, zstd\r\nX-Forwarded-For: 192.0.2.1\r\n", "zstd",
          HTTP_CODING_ZSTD },
    };
    struct fixture *f = *state;
    for (size_t i = 0; i < 2; i++) {
        struct http_reply r = ask_echo(f, cases[i].fields, 50000);
        assert_int_equal(r.status, 200);
        assert_string_equal(http_reply_field(&r, "Content-Encoding"), cases[i].coding);
        assert_string_equal(http_reply_field(&r, "Vary"), "Accept-Encoding");
        assert_true(r.body_len < 1000);
        struct errbuf why = { 0 };
        struct buf plain;
        buf_init(&plain, BODY_MAX);
        assert_int_equal(
            http_coding_decode(cases[i].as, slice_make(r.body, r.body_len), &plain, &why),
            SHOAL_OK);
        assert_int_equal(plain.len, strlen("POST echo|") + 50000);
        buf_release(&plain);
    }
}

static void test_other_answers_stay_plain(void **state)
{
    struct fixture *f = *state;
    struct http_reply r = ask_echo(f, "X-Real-IP: 192.0.2.1\r\n", 50000); /* nobody asked */
    assert_null(http_reply_field(&r, "Content-Encoding"));
    assert_string_equal(http_reply_field(&r, "Vary"), "Accept-Encoding");
    assert_int_equal(r.body_len, strlen("POST echo|") + 50000);
    r = ask_echo(f, "Accept-Encoding: gzip\r\n", 50000); /* The client is on this machine. */
    assert_null(http_reply_field(&r, "Content-Encoding"));
    assert_int_equal(r.body_len, strlen("POST echo|") + 50000);
    /* Nothing is to be saved. */
    r = ask_echo(f, "Accept-Encoding: gzip\r\nX-Real-IP: 192.0.2.1\r\n", 1000);
    assert_null(http_reply_field(&r, "Content-Encoding"));
    assert_int_equal(r.body_len, strlen("POST echo|") + 1000);
}

/* Sends `letters` of plain text coded by gzip. */
static struct http_reply ask_coded(struct fixture *f, size_t letters, size_t cut)
{
    char *text = malloc(letters);
    char head[256];
    struct buf coded;
    memset(text, 'c', letters);
    buf_init(&coded, letters);
    assert_true(http_coding_encode(HTTP_CODING_GZIP, slice_make(text, letters), &coded));
    snprintf(head, sizeof(head),
             "POST /echo HTTP/1.1\r\n" HOST "Content-Encoding: gzip\r\nContent-Length: %zu\r\n\r\n",
             coded.len - cut);
    assert_true(http_client_send(&f->client, head));
    assert_true(http_client_send_bytes(&f->client, coded.data, coded.len - cut));
    buf_release(&coded);
    free(text);
    return http_client_read(&f->client, false);
}

static void test_a_coded_body_is_understood(void **state)
{
    struct fixture *f = *state;
    struct http_reply r = ask_coded(f, 5000, 0);
    assert_int_equal(r.status, 200);
    assert_int_equal(r.body_len, strlen("POST echo|") + 5000);
    assert_reply(ask_coded(f, 5000, 3), 400, NULL);
    assert_reply(ask_coded(f, BODY_MAX + 1, 0), 413, NULL); /* of plain bytes */
    assert_reply(http_client_ask(&f->client, "GET /echo HTTP/1.1\r\n" HOST "\r\n"), 200,
                 "GET echo|");
}

static void test_an_unknown_coding_is_refused(void **state)
{
    struct fixture *f = *state;
    struct http_reply r = http_client_ask(&f->client,
                                          "POST /echo HTTP/1.1\r\n" HOST
                                          "Content-Encoding: br\r\nContent-Length: 4\r\n\r\nabcd");
    assert_reply(r, 415, NULL);
    assert_string_equal(http_reply_field(&r, "Accept-Encoding"), "gzip, zstd");
    r = http_client_ask(&f->client, "POST /sink HTTP/1.1\r\n" HOST
                                    "Content-Encoding: gzip\r\nContent-Length: 4\r\n\r\nabcd");
    assert_reply(r, 415, NULL);
    assert_string_equal(http_reply_field(&r, "Accept-Encoding"), "identity");
    assert_reply(http_client_ask(&f->client, "GET /echo HTTP/1.1\r\n" HOST "\r\n"), 200,
                 "GET echo|");
}

/* --- malformed ------------------------------------------------------------------------------ */

static void assert_refused(struct fixture *f, const char *text)
{
    struct http_client c;
    http_client_open(&c, http_server_address(f->server));
    assert_true(http_client_send(&c, text));
    struct http_reply r = http_client_read(&c, false);
    if (r.status != 0 && (r.status < 400 || r.status >= 506)) {
        fail_msg("%s\ngot %d %s", text, r.status, r.body);
    }
    assert_true(http_client_ended(&c)); /* nothing that follows may be read as a request */
    http_client_close(&c);
}

static void test_malformed_requests_end_the_connection(void **state)
{
    static const char *const bad[] = {
        /* what the body is, is not clear */
        "POST /echo HTTP/1.1\r\n" HOST "Content-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n"
        "0\r\n\r\nGET /echo HTTP/1.1\r\n" HOST "\r\n",
        "POST /echo HTTP/1.1\r\n" HOST "Content-Length: 4\r\nContent-Length: 5\r\n\r\nabcde",
        "POST /echo HTTP/1.1\r\n" HOST "Content-Length: -1\r\n\r\n",
        "POST /echo HTTP/1.1\r\n" HOST "Content-Length: 4x\r\n\r\nabcd",
        "POST /echo HTTP/1.1\r\n" HOST "Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n",
        "POST /echo HTTP/1.1\r\n" HOST "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
        "POST /echo HTTP/1.1\r\n" HOST "Transfer-Encoding: xchunked\r\n\r\n0\r\n\r\n",
        /* chunks */
        "POST /echo HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\nzz\r\nab\r\n0\r\n\r\n",
        "POST /echo HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n2\r\nabXX0\r\n\r\n",
        "POST /echo HTTP/1.1\r\n" HOST
        "Transfer-Encoding: chunked\r\n\r\nfffffffffffffffff\r\nab\r\n0\r\n\r\n",
        "POST /echo HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n-1\r\nab\r\n0\r\n\r\n",
        /* header */
        "GET /echo HTTP/1.1\r\n\r\n",
        "GET /echo HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n",
        "GET /echo HTTP/1.1\r\n" HOST "no colon here\r\n\r\n",
        "GET /echo HTTP/3.7\r\n" HOST "\r\n",
        "GET /echo with space HTTP/1.1\r\n" HOST "\r\n",
        "GET /echo/%zz HTTP/1.1\r\n" HOST "\r\n",
        "GET /echo/%00 HTTP/1.1\r\n" HOST "\r\n",
        "GET echo HTTP/1.1\r\n" HOST "\r\n",
        "\x16\x03\x01\x02\r\n\r\n",
    };
    struct fixture *f = *state;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_refused(f, bad[i]);
    }
}

/* Where libmicrohttpd reads another header than a proxy before it, the two would not agree on where
 * the body ends. The client learns what to change. */
static void test_what_is_read_in_two_ways_is_refused(void **state)
{
    static const struct {
        const char *fields;
        const char *says;
    } cases[] = {
        { "Content-Length: 2\r\n 0\r\n", "second line" },
        { "Content-Length: 2\r\n\t0\r\n", "second line" },
        { "Content-Length:\r\n 20\r\n", "second line" },
        { "X-Long: some words\r\n   and more words\r\n", "second line" },
        { "X-Long: a\r\n b\r\n c\r\nX-Other: d\r\n", "second line" },
        { "X-Last: a\r\nX: b\r\n \r\n", "second line" },
        { "Transfer-Encoding: chunked \r\n", "blanks follow" },
        { "transfer-encoding: chunked\t \t\r\n", "blanks follow" },
    };
    struct fixture *f = *state;
    char text[512];
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct http_client c;
        http_client_open(&c, http_server_address(f->server));
        (void)snprintf(text, sizeof(text),
                       "POST /echo HTTP/1.1\r\n" HOST "%s\r\n0\r\n\r\n"
                       "GET /echo/second HTTP/1.1\r\n" HOST "\r\n",
                       cases[i].fields);
        struct http_reply r = http_client_ask(&c, text);
        assert_reply(r, 400, NULL);
        if (strstr(r.body, cases[i].says) == NULL) {
            fail_msg("%s\ngot %s", cases[i].fields, r.body);
        }
        assert_true(http_client_ended(&c));
        http_client_close(&c);
    }
}

/* A token in a field may be long. */
static void test_a_header_of_eight_kilobytes_is_taken(void **state)
{
    struct fixture *f = *state;
    char text[9000];
    int n = snprintf(text, sizeof(text), "GET /echo HTTP/1.1\r\n" HOST "X: ");
    memset(text + n, 'h', 8192);
    snprintf(text + n + 8192, 5, "\r\n\r\n");
    assert_reply(http_client_ask(&f->client, text), 200, "GET echo|");
}

static void test_a_large_header_is_refused(void **state)
{
    struct fixture *f = *state;
    char *text = malloc(100000);
    int n = snprintf(text, 100000, "GET /echo HTTP/1.1\r\n" HOST "X: ");
    memset(text + n, 'h', 90000);
    snprintf(text + n + 90000, 5, "\r\n\r\n");
    /* The server may hang up while this is still being sent. */
    (void)http_client_send(&f->client, text);
    struct http_reply r = http_client_read(&f->client, false);
    assert_true(r.status == 431 || r.status == 0);
    free(text);
}

static void test_too_many_fields_are_refused(void **state)
{
    struct fixture *f = *state;
    char text[8192];
    int n = snprintf(text, sizeof(text), "GET /echo HTTP/1.1\r\n" HOST);
    for (int i = 0; i < HTTP_FIELDS_MAX; i++) {
        n += snprintf(text + n, sizeof(text) - (size_t)n, "X-%d: y\r\n", i);
    }
    snprintf(text + n, sizeof(text) - (size_t)n, "\r\n");
    assert_reply(http_client_ask(&f->client, text), 431, NULL);
}

/* More than libmicrohttpd could keep. */
static void test_too_many_arguments_are_refused(void **state)
{
    struct fixture *f = *state;
    char text[8192];
    int n = snprintf(text, sizeof(text), "GET /echo?");
    for (int i = 0; i < 1000; i++) {
        n += snprintf(text + n, sizeof(text) - (size_t)n, "a=b&");
    }
    snprintf(text + n, sizeof(text) - (size_t)n, " HTTP/1.1\r\n" HOST "\r\n");
    assert_reply(http_client_ask(&f->client, text), 400,
                 "refused invalid_argument: the query string has more than 32 arguments");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_requests_are_answered_on_one_connection),
        TEST(test_head_has_the_length_and_no_body),
        TEST(test_options_allows_every_origin),
        TEST(test_options_may_allow_none),
        TEST(test_fields_come_and_go),
        TEST(test_a_field_that_cannot_be_sent_is_left_out),
        TEST(test_pipelined_requests_are_answered_in_order),
        TEST(test_a_request_may_come_byte_by_byte),
        TEST(test_connection_close_is_honoured),
        TEST(test_http_1_0_is_answered),
        TEST(test_a_body_at_the_limit_is_taken),
        TEST(test_a_length_over_the_limit_is_refused_before_the_body),
        TEST(test_who_sends_too_much_can_read_why),
        TEST(test_a_length_over_the_limit_gets_no_continue),
        TEST(test_continue_is_sent_when_it_is_awaited),
        TEST(test_chunks_over_the_limit_are_refused),
        TEST(test_chunks_without_end_are_cut_off),
        TEST(test_an_unwanted_body_is_read_before_it_is_refused),
        TEST(test_who_waits_for_leave_is_refused_before_the_body),
        TEST(test_a_long_answer_is_coded_as_asked),
        TEST(test_other_answers_stay_plain),
        TEST(test_a_coded_body_is_understood),
        TEST(test_an_unknown_coding_is_refused),
        TEST(test_malformed_requests_end_the_connection),
        TEST(test_what_is_read_in_two_ways_is_refused),
        TEST(test_a_header_of_eight_kilobytes_is_taken),
        TEST(test_a_large_header_is_refused),
        TEST(test_too_many_fields_are_refused),
        TEST(test_too_many_arguments_are_refused),
    };
    return cmocka_run_group_tests_name("http", tests, NULL, NULL);
}
