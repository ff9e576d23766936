/* Letters between members of raft groups, as bytes, and the watch of the links. How letters travel:
 * tests/e2e/test_replicas.py. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/bytes.h"
#include "base/mem.h"
#include "tests/support/clock_manual.h"
#include "tests/support/transport_mem.h"
#include "wire/raft_post.h"

#include <string.h>

static size_t put(char *at, uint64_t group, uint64_t to, const char *text)
{
    const size_t len = strlen(text);
    memset(at, 0, 24 + len);
    bytes_put_le64(at, group);
    bytes_put_le64(at + 8, to);
    bytes_put_le32(at + 16, (uint32_t)len);
    memcpy(at + 20, text, len);
    return 20 + (len + 3) / 4 * 4;
}

static void test_letters_are_taken_one_after_the_other(void **state)
{
    (void)state;
    char bytes[128];
    struct raft_letter l;
    size_t len = put(bytes, 16, 1, "hello");
    len += put(bytes + len, 17, 3, "");
    struct slice raw = slice_make(bytes, len);
    assert_true(raft_letters_next(&raw, &l));
    assert_int_equal(l.group, 16);
    assert_int_equal(l.to, 1);
    assert_true(slice_is(l.message, "hello"));
    assert_true(raft_letters_next(&raw, &l));
    assert_int_equal(l.group, 17);
    assert_int_equal(l.to, 3);
    assert_int_equal(l.message.len, 0);
    assert_false(raft_letters_next(&raw, &l));
}

static void test_what_was_cut_short_or_lies_about_its_length_is_no_letter(void **state)
{
    (void)state;
    char bytes[64];
    struct raft_letter l;
    const size_t len = put(bytes, 16, 1, "hello");
    for (size_t cut = 0; cut < len; cut++) {
        struct slice raw = slice_make(bytes, cut);
        assert_false(raft_letters_next(&raw, &l));
    }
    bytes_put_le32(bytes + 16, UINT32_MAX);
    struct slice raw = slice_make(bytes, len);
    assert_false(raft_letters_next(&raw, &l));
}

#define OTHER 2u
#define OTHER_URL "mem://other"

struct pair {
    struct clock_manual clock;
    struct rand_seeded rand;
    struct transport *network;
    struct transport_listener *listener;
    struct raft_post *own;
    struct raft_post *other;
    bool refuses;
};

static char *find_url(void *arg, uint64_t process)
{
    (void)arg;
    return process == OTHER ? mem_strdup(OTHER_URL) : NULL;
}

static struct raft_post *post_new(const struct pair *p, uint64_t seed)
{
    const struct raft_post_config config = {
        .transport = p->network, .kind = WIRE_RAFT, .find_url = find_url, .seed = seed
    };
    struct raft_post *post = NULL;
    assert_int_equal(raft_post_new(&config, &post), SHOAL_OK);
    return post;
}

static void answer(void *arg, struct transport_exchange *x, struct slice message)
{
    const struct pair *p = arg;
    struct frame request;
    struct buf out;
    buf_init(&out, WIRE_MESSAGE_MAX);
    assert_int_equal(frame_decode(message, &request, NULL), SHOAL_OK);
    if (p->refuses) {
        assert_int_equal(frame_encode_error(&out, WIRE_RAFT, 0, SHOAL_EBUSY, "busy"), SHOAL_OK);
    } else {
        assert_int_equal(raft_post_reply(p->other, &request, &out), SHOAL_OK);
    }
    transport_answer(x, buf_slice(&out));
    buf_release(&out);
}

static bool probe(const struct pair *p)
{
    const bool has_changed = raft_post_probe(p->own);
    while (transport_step(p->network)) {
    }
    return has_changed;
}

static void check_falls_silent(const struct pair *p)
{
    const uint64_t own = raft_post_own_epoch(p->own);
    for (unsigned i = 1; i < RAFT_PROBES_SILENT; i++) {
        assert_false(probe(p));
        assert_int_not_equal(raft_post_epoch(p->own, OTHER), 0);
    }
    assert_true(probe(p));
    assert_int_equal(raft_post_epoch(p->own, OTHER), 0);
    assert_int_not_equal(raft_post_own_epoch(p->own), own);
    assert_false(probe(p));
}

static void check_changes_once(const struct pair *p, uint64_t epoch)
{
    assert_false(probe(p));
    assert_int_equal(raft_post_epoch(p->own, OTHER), epoch);
    assert_true(probe(p));
    for (unsigned i = 0; i < 2 * RAFT_PROBES_SILENT; i++) {
        assert_false(probe(p));
    }
}

static void test_the_epoch_of_a_link_tells_of_silence_and_restarts(void **state)
{
    (void)state;
    struct pair p = { .other = NULL };
    clock_manual_init(&p.clock, 1);
    rand_seeded_init(&p.rand, 1);
    const struct transport_mem_config network = { .clock = &p.clock, .rand = &p.rand.source };
    const struct raft_letter letter = { .group = 16, .to = 1, .message = SLICE_LIT("hello") };
    assert_int_equal(transport_mem_new(&network, &p.network, NULL), SHOAL_OK);
    assert_int_equal(transport_listen(p.network, OTHER_URL, answer, &p, &p.listener, NULL),
                     SHOAL_OK);
    p.own = post_new(&p, 100);
    p.other = post_new(&p, 400);
    raft_post_send(p.own, OTHER, &letter);
    assert_int_equal(raft_post_epoch(p.own, OTHER), 0);
    check_changes_once(&p, raft_post_own_epoch(p.other));
    for (uint64_t seed = 0; seed <= 200; seed += 200) {
        raft_post_free(p.other);
        p.other = post_new(&p, seed);
        check_changes_once(&p, raft_post_own_epoch(p.other));
    }
    assert_int_equal(transport_mem_cut(p.network, OTHER_URL, true), SHOAL_OK);
    check_falls_silent(&p);
    assert_int_equal(transport_mem_cut(p.network, OTHER_URL, false), SHOAL_OK);
    check_changes_once(&p, raft_post_own_epoch(p.other));
    p.refuses = true;
    check_falls_silent(&p);
    raft_post_free(p.other);
    raft_post_free(p.own);
    transport_listener_free(p.listener);
    transport_free(p.network);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_letters_are_taken_one_after_the_other),
        cmocka_unit_test(test_what_was_cut_short_or_lies_about_its_length_is_no_letter),
        cmocka_unit_test(test_the_epoch_of_a_link_tells_of_silence_and_restarts),
    };
    return cmocka_run_group_tests_name("raft_post", tests, NULL, NULL);
}
