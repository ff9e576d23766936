/* Range sources: a directory, and a web server on loopback that misbehaves by a script. */
#include "base/range_http.h"

#include "base/disk.h"
#include "base/fetch_budget.h"
#include "base/order.h"
#include "base/thread.h"
#include "base/work.h"
#include "tests/support/dir.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define OK(call) assert_int_equal((call), SHOAL_OK)
#define OBJECT_LEN 100000u
#define CONNECTIONS_MAX 400
#define GETS_MAX 200

static char object[OBJECT_LEN];

struct range_connection {
    struct range_server *server;
    struct thread thread;
    int fd;
};

/* Each request takes the next letter of the script, and the last one stays: 'o' answers well, 'w'
 * with the whole object, 'c' cuts the reply, 'h' hangs, 'r' redirects to `location`, and '3' to '5'
 * answer 403, 404 and 503. */
struct range_server {
    const char *script;
    char location[128];
    size_t together; /* No request is answered until so many have come. */
    char url[64];
    int listener;
    struct thread thread;
    struct range_connection connections[CONNECTIONS_MAX];
    _Atomic size_t connections_len, requests;
    struct mutex mutex;
    struct cond changed;
    bool is_stopping;
    struct range_source *source;
    struct range_get gets[GETS_MAX];
    struct errbuf why;
};

static void answer(int fd, const char *status, const char *field, struct slice body, size_t cut)
{
    char head[512];
    const int len = snprintf(head, sizeof(head),
                             "HTTP/1.1 %s\r\nETag: \"v1\"\r\n%s%sContent-Length: %zu\r\n\r\n",
                             status, field, field[0] == '\0' ? "" : "\r\n", body.len);
    (void)send(fd, head, (size_t)len, MSG_NOSIGNAL | (body.len > 0 ? MSG_MORE : 0));
    (void)send(fd, body.data, body.len - cut, MSG_NOSIGNAL);
}

static void answer_well(int fd, const char *head, bool takes_range, size_t cut)
{
    const char *range = strstr(head, "Range: bytes=");
    char *end = NULL;
    const size_t first = range == NULL ? 0 : strtoul(range + strlen("Range: bytes="), &end, 10);
    if (strstr(head, "If-None-Match: \"v1\"") != NULL) {
        answer(fd, "304 Not Modified", "", SLICE_LIT(""), 0);
    } else if (range == NULL || !takes_range) {
        answer(fd, "200 OK", "", slice_make(object, OBJECT_LEN), cut);
    } else if (first >= OBJECT_LEN) {
        answer(fd, "416 Outside", "", SLICE_LIT("no such range"), 0);
    } else {
        const size_t last = min_u64(strtoul(end + 1, NULL, 10), OBJECT_LEN - 1);
        answer(fd, "206 Partial", "", slice_make(object + first, last - first + 1), cut);
    }
}

static char next_letter(struct range_server *s)
{
    SCOPED_LOCK(&s->mutex);
    const char letter = s->script[min_u64(s->requests++, strlen(s->script) - 1)];
    cond_broadcast(&s->changed);
    while (!s->is_stopping && (letter == 'h' || s->requests < s->together)) {
        cond_wait(&s->changed, &s->mutex);
    }
    return letter;
}

static void serve_connection(void *arg)
{
    const struct range_connection *c = arg;
    char head[1024];
    ssize_t len = 0;
    while ((len = read(c->fd, head, sizeof(head) - 1)) > 0) { /* A head comes in one packet. */
        head[len] = '\0';
        const char letter = next_letter(c->server);
        switch (letter) {
        case 'r': answer(c->fd, "302 Found", c->server->location, SLICE_LIT(""), 0); break;
        case '3': answer(c->fd, "403 No", "", SLICE_LIT("no"), 0); break;
        case '4': answer(c->fd, "404 No", "", slice_make(object, 5000), 0); break;
        case '5': answer(c->fd, "503 Later", "", SLICE_LIT("later"), 0); break;
        default: answer_well(c->fd, head, letter != 'w', letter == 'c');
        }
        if (letter == 'c') {
            (void)shutdown(c->fd, SHUT_RDWR);
        }
    }
}

static void accept_connections(void *arg)
{
    struct range_server *s = arg;
    int fd = -1;
    while (s->connections_len < CONNECTIONS_MAX && (fd = accept(s->listener, NULL, NULL)) >= 0) {
        struct range_connection *c = &s->connections[s->connections_len++];
        *c = (struct range_connection){ .server = s, .fd = fd };
        (void)thread_start(&c->thread, "connection", serve_connection, c, NULL);
    }
}

static int begin(void **state)
{
    static struct range_server server;
    struct range_server *s = *state = memset(&server, 0, sizeof(server));
    struct sockaddr_in address = { .sin_family = AF_INET,
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t size = sizeof(address);
    s->script = "o";
    mutex_init(&s->mutex);
    cond_init(&s->changed);
    s->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(s->listener, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(s->listener, CONNECTIONS_MAX), 0);
    assert_int_equal(getsockname(s->listener, (struct sockaddr *)&address, &size), 0);
    (void)snprintf(s->url, sizeof(s->url), "http://me:secret@127.0.0.1:%u/pub/",
                   ntohs(address.sin_port));
    OK(thread_start(&s->thread, "listener", accept_connections, s, NULL));
    OK(range_source_http(s->url, &s->source, NULL));
    return 0;
}

static int end(void **state)
{
    struct range_server *s = *state;
    range_source_free(s->source);
    (void)shutdown(s->listener, SHUT_RDWR);
    thread_join(&s->thread);
    (void)close(s->listener);
    mutex_lock(&s->mutex);
    s->is_stopping = true;
    cond_broadcast(&s->changed);
    mutex_unlock(&s->mutex);
    for (size_t i = 0; i < s->connections_len; i++) {
        thread_join(&s->connections[i].thread);
        (void)close(s->connections[i].fd);
    }
    for (size_t i = 0; i < GETS_MAX; i++) {
        buf_release(&s->gets[i].bytes);
    }
    cond_release(&s->changed);
    mutex_release(&s->mutex);
    return 0;
}

static void play(struct range_server *s, const char *script)
{
    SCOPED_LOCK(&s->mutex);
    s->script = script;
    s->requests = 0;
}

/* Reads so many ranges, 400 bytes apart, and checks what has come. */
static enum shoal_err read_ranges(struct range_server *s, size_t count, size_t first, size_t len)
{
    for (size_t i = 0; i < count; i++) {
        buf_release(&s->gets[i].bytes);
        s->gets[i] = (struct range_get){
            .name = "a/b.1", .offset = first + (400 * i), .len = len, .bytes = buf_make(len)
        };
    }
    TRY(range_source_read(s->source, s->gets, count, &s->why));
    for (const struct range_get *get = s->gets; get < s->gets + count; get++) {
        const size_t begin = min_u64(get->offset, OBJECT_LEN);
        assert_true(slice_equal(buf_slice(&get->bytes),
                                slice_make(object + begin, min_u64(len, OBJECT_LEN - begin))));
    }
    return SHOAL_OK;
}

static enum shoal_err read_whole(struct range_server *s, const char *etag, size_t max)
{
    buf_release(&s->gets->bytes);
    s->gets[0] = (struct range_get){ .name = "a/b.1", .bytes = buf_make(max) };
    (void)slice_put(s->gets->etag, RANGE_ETAG_MAX, 0, slice_from_str(etag));
    return range_source_read(s->source, s->gets, 1, &s->why);
}

static void expect_text(const struct range_server *s, const char *part)
{
    if (strstr(s->why.text, part) == NULL || strstr(s->why.text, "secret") != NULL) {
        fail_msg("\"%s\" lacks \"%s\", or has the password", s->why.text, part);
    }
}

/* Leaves the version in `etag`. */
static void expect_a_source(struct range_server *s, char etag[RANGE_ETAG_MAX])
{
    OK(read_ranges(s, GETS_MAX, 7, 1000));
    OK(read_ranges(s, 3, OBJECT_LEN - 500, 300));
    OK(read_whole(s, "other", OBJECT_LEN));
    assert_true(slice_equal(buf_slice(&s->gets->bytes), slice_make(object, OBJECT_LEN)));
    memcpy(etag, s->gets->etag, RANGE_ETAG_MAX);
    OK(read_whole(s, etag, OBJECT_LEN));
    assert_true(s->gets->is_unchanged && s->gets->bytes.len == 0);
    assert_string_equal(s->gets->etag, etag);
    assert_int_equal(read_whole(s, "", OBJECT_LEN - 1), SHOAL_ETOOBIG);
    expect_text(s, "a/b.1");
    const char *const names[] = { "", "/a", "a/", "a//b", "../a", "a/../b", "a?b", "a%2e", "a b" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        s->gets->name = names[i];
        assert_int_equal(range_source_read(s->source, s->gets, 1, NULL), SHOAL_EINVAL);
    }
}

static void test_web_server_gives_ranges_objects_and_versions(void **state)
{
    char etag[RANGE_ETAG_MAX];
    expect_a_source(*state, etag);
}

static void test_directory_does_the_same(void **state)
{
    struct range_server *s = *state;
    const struct disk *disk = disk_real();
    char dir[256];
    char path[DISK_PATH_MAX];
    char etag[RANGE_ETAG_MAX];
    assert_int_equal(test_dir_make(dir, sizeof(dir)), 0);
    range_source_free(s->source);
    OK(range_source_directory(dir, &s->source));
    assert_int_equal(read_ranges(s, 1, 0, 1), SHOAL_ENOTFOUND);
    expect_text(s, "a/b.1 is missing");
    OK(disk_join(path, sizeof(path), dir, "a"));
    OK(disk->make_dir(disk->arg, path, NULL));
    OK(disk_join(path, sizeof(path), dir, "a/b.1"));
    assert_int_equal(mkfifo(path, 0600), 0);
    assert_int_equal(read_ranges(s, 1, 0, 1), SHOAL_ENOTFOUND);
    OK(disk->write_whole(disk->arg, path, object, OBJECT_LEN, NULL));
    expect_a_source(s, etag);
    OK(disk->write_whole(disk->arg, path, object, OBJECT_LEN, NULL));
    OK(read_whole(s, etag, OBJECT_LEN));
    assert_false(s->gets->is_unchanged);
    test_dir_remove(dir);
}

static void test_ranges_are_asked_for_at_once_and_keep_their_connections(void **state)
{
    struct range_server *s = *state;
    s->together = 100;
    OK(read_ranges(s, 100, 0, 10));
    const size_t connections = s->connections_len;
    OK(read_ranges(s, 20, 0, 10));
    assert_int_equal(s->connections_len, connections);
}

static void test_passing_failures_are_repeated_and_others_named(void **state)
{
    struct range_server *s = *state;
    play(s, "5co");
    OK(read_ranges(s, 1, 5, 10));
    play(s, "5");
    assert_int_equal(read_ranges(s, 1, 5, 10), SHOAL_EUNAVAILABLE);
    expect_text(s, "/pub/a/b.1: the server answers 503");
    play(s, "3");
    assert_int_equal(read_ranges(s, 1, 5, 10), SHOAL_EUNAVAILABLE);
    expect_text(s, "answers 403");
    play(s, "4");
    assert_int_equal(read_ranges(s, 5, 5, 10), SHOAL_ENOTFOUND);
    expect_text(s, "/pub/a/b.1 is missing");
}

static void reopen(struct range_server *s, uint64_t silence_ms, const atomic_bool *cancel)
{
    const struct range_http_config config = { .url = s->url,
                                              .cancel = cancel,
                                              .silence_ms = silence_ms };
    range_source_free(s->source);
    OK(range_source_http_with(&config, &s->source, NULL));
}

static void test_range_that_hangs_is_hedged(void **state)
{
    struct range_server *s = *state;
    reopen(s, 3600000, NULL); /* It is never given up. */
    play(s, "oho");
    OK(read_ranges(s, 8, 0, 10));
}

static enum shoal_err ends_when_asked(const void *server)
{
    return ((const struct range_server *)server)->requests > 0 ? SHOAL_ETIMEOUT : SHOAL_OK;
}

static void test_server_that_hangs_is_left_by_silence_deadline_or_stop(void **state)
{
    struct range_server *s = *state;
    atomic_bool cancel = false;
    struct work_meter meter = { .check = ends_when_asked, .arg = s };
    reopen(s, 3600000, &cancel);
    play(s, "h");
    work_begin(&meter);
    const enum shoal_err rc = read_ranges(s, 3, 0, 10);
    assert_true(rc == SHOAL_ETIMEOUT || rc == SHOAL_EUNAVAILABLE); /* after half a second */
    (void)work_end(&meter, SHOAL_OK, NULL);
    cancel = true;
    assert_int_equal(read_ranges(s, 3, 0, 10), SHOAL_ECANCELED);
    reopen(s, 30, NULL);
    assert_int_equal(read_ranges(s, 3, 0, 10), SHOAL_EUNAVAILABLE);
    expect_text(s, "a/b.1: the server does not answer");
}

static void test_server_that_ignores_range_works_within_the_budget(void **state)
{
    struct range_server *s = *state;
    play(s, "w");
    OK(read_ranges(s, 5, 0, 20000));
    OK(read_ranges(s, 3, OBJECT_LEN - 500, 300));
    struct fetch_budget budget = { .bytes_max = 50000 };
    FETCHING_FOR(&budget);
    assert_int_equal(read_ranges(s, 1, 60000, 10), SHOAL_ETOOBIG);
    expect_text(s, "ignores the field Range");
}

static void test_redirects_stay_within_the_origin(void **state)
{
    struct range_server *s = *state;
    struct range_source *refused = NULL;
    const long port = strtol(strrchr(s->url, ':') + 1, NULL, 10);
    (void)snprintf(s->location, sizeof(s->location), "Location: /moved");
    play(s, "ro");
    OK(read_ranges(s, 1, 5, 10));
    play(s, "r");
    assert_int_equal(read_ranges(s, 1, 5, 10), SHOAL_EUNAVAILABLE);
    /* Each of these leads to this server again, or to no network. */
    const char *const origins[] = { "http://127.0.0.1", "http://localhost", "https://127.0.0.1",
                                    "file:///nowhere" };
    for (size_t i = 0; i < sizeof(origins) / sizeof(origins[0]); i++) {
        (void)snprintf(s->location, sizeof(s->location), "Location: %s:%ld/moved", origins[i],
                       port);
        play(s, "ro");
        reopen(s, 0, NULL);
        assert_int_equal(read_ranges(s, 1, 5, 10), i == 0 ? SHOAL_OK : SHOAL_EUNAVAILABLE);
    }
    expect_text(s, "another scheme, host or port");
    const char *const urls[] = { "", "http://", "ftp://a/b", "http://a/b?c", "/a" };
    for (size_t i = 0; i < sizeof(urls) / sizeof(urls[0]); i++) {
        assert_int_equal(range_source_http(urls[i], &refused, NULL), SHOAL_EINVAL);
    }
}

#define RANGE_TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        RANGE_TEST(test_web_server_gives_ranges_objects_and_versions),
        RANGE_TEST(test_directory_does_the_same),
        RANGE_TEST(test_ranges_are_asked_for_at_once_and_keep_their_connections),
        RANGE_TEST(test_passing_failures_are_repeated_and_others_named),
        RANGE_TEST(test_range_that_hangs_is_hedged),
        RANGE_TEST(test_server_that_hangs_is_left_by_silence_deadline_or_stop),
        RANGE_TEST(test_server_that_ignores_range_works_within_the_budget),
        RANGE_TEST(test_redirects_stay_within_the_origin),
    };
    for (size_t i = 0; i < OBJECT_LEN; i++) {
        object[i] = (char)('a' + ((i * i) + (i / 251)) % 26);
    }
    (void)setenv("no_proxy", "*", 1);
    return cmocka_run_group_tests_name("range_http", tests, NULL, NULL);
}
