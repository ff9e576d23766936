/* Members of a picture come from another node as they are there, in whatever way they are read, and
 * the next pieces are under way before they are wanted. */
#include "server/node/piece_reader.h"
#include "tests/support/clock_manual.h"
#include "tests/support/seed.h"
#include "tests/support/transport_mem.h"
#include "wire/message.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define PICTURE 77u
#define DELAY_NS 1000000u
#define MEMBERS 3u

static const struct snapshot_member members[MEMBERS] = {
    { .bytes = 3 * PIECE_READER_BYTES + 5 },
    { .segment = 1 },
    { .segment = 2, .bytes = 20 * PIECE_READER_BYTES },
};

struct fixture {
    struct clock_manual clock;
    struct rand_seeded rand;
    struct transport *transport;
    struct transport_listener *listener;
    struct piece_reader reader;
    size_t asked; /* pieces */
    uint64_t bytes;
    enum shoal_err fails;
    uint64_t busy_until_ns;
    atomic_bool cancel;
    size_t lacks; /* bytes that answers are too short */
};

static char byte_at(size_t member, uint64_t offset)
{
    return (char)(member * 31 + offset % 251 + offset / 4093);
}

static void answer_piece(void *arg, struct transport_exchange *x, struct slice message)
{
    struct fixture *f = arg;
    struct frame frame;
    struct arena arena;
    struct wire_piece piece;
    struct buf reply;
    arena_init(&arena, 1u << 20);
    buf_init(&reply, WIRE_MESSAGE_MAX);
    assert_int_equal(frame_decode(message, &frame, NULL), SHOAL_OK);
    assert_int_equal(wire_decode_piece(&frame, &arena, &piece, NULL), SHOAL_OK);
    assert_int_equal(piece.of, PICTURE);
    f->asked++;
    f->bytes += piece.len;
    char *room = test_malloc(piece.len);
    for (size_t i = 0; i < piece.len; i++) {
        room[i] = byte_at(piece.member, piece.offset + i);
    }
    const struct slice bytes = slice_make(room, piece.len - f->lacks);
    if (clock_mono_ns(&f->clock.clock) < f->busy_until_ns) {
        (void)frame_encode_error(&reply, frame.kind, frame.trace_id, SHOAL_EBUSY, "later");
    } else if (f->fails == SHOAL_OK) {
        (void)wire_reply_piece_reply(&reply, frame.kind, frame.trace_id, &bytes);
    } else {
        (void)frame_encode_error(&reply, frame.kind, frame.trace_id, f->fails, "it has ended");
    }
    transport_answer(x, buf_slice(&reply));
    test_free(room);
    buf_release(&reply);
    arena_release(&arena);
}

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));
    struct transport_peer *peer = NULL;
    clock_manual_init(&f->clock, 1000);
    rand_seeded_init(&f->rand, test_seed());
    const struct transport_mem_config config = { .clock = &f->clock,
                                                 .rand = &f->rand.source,
                                                 .delay_ns_min = DELAY_NS,
                                                 .delay_ns_max = DELAY_NS };
    assert_int_equal(transport_mem_new(&config, &f->transport, NULL), SHOAL_OK);
    assert_int_equal(
        transport_listen(f->transport, "mem://node", answer_piece, f, &f->listener, NULL),
        SHOAL_OK);
    assert_int_equal(transport_dial(f->transport, "mem://node", &peer, NULL), SHOAL_OK);
    const struct piece_reader_config reading = { .peer = peer,
                                                 .picture = PICTURE,
                                                 .members = members,
                                                 .members_len = MEMBERS,
                                                 .clock = &f->clock.clock,
                                                 .cancel = &f->cancel };
    piece_reader_init(&f->reader, &reading);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    piece_reader_release(&f->reader);
    transport_listener_free(f->listener);
    transport_free(f->transport);
    test_free(f);
    return 0;
}

static void assert_reads(struct fixture *f, size_t member, uint64_t offset, size_t len)
{
    char *room = test_malloc(len);
    assert_int_equal(piece_reader_read(&f->reader, member, offset, room, len, NULL), SHOAL_OK);
    for (size_t i = 0; i < len; i++) {
        if (room[i] != byte_at(member, offset + i)) {
            fail_msg("member %zu differs at %llu", member, (unsigned long long)(offset + i));
        }
    }
    test_free(room);
}

static void test_each_byte_is_asked_for_once_and_ahead(void **state)
{
    static const size_t lens[] = { 4, 1000, PIECE_READER_BYTES, 3 * PIECE_READER_BYTES + 1 };
    struct fixture *f = *state;
    uint64_t sum = 0;
    size_t turn = 0;
    assert_reads(f, 0, 0, 1);
    assert_int_equal(f->asked, PIECE_READER_AHEAD); /* the first answer came after all questions */
    for (size_t m = 0; m < MEMBERS; m++) {
        size_t len = 0;
        for (uint64_t at = 0; at < members[m].bytes; at += len) {
            const uint64_t left = members[m].bytes - at;
            const size_t wanted = lens[turn++ % 4];
            len = wanted < left ? wanted : (size_t)left;
            assert_reads(f, m, at, len);
        }
        sum += members[m].bytes;
    }
    assert_int_equal(f->bytes, sum);
}

static void test_bytes_may_be_read_from_anywhere(void **state)
{
    struct fixture *f = *state;
    assert_reads(f, 2, 5 * PIECE_READER_BYTES, 10);
    assert_reads(f, 2, 17, 2 * PIECE_READER_BYTES);
    assert_reads(f, 0, members[0].bytes - 1, 1);
    assert_reads(f, 0, members[0].bytes, 0);
    assert_reads(f, 1, 0, 0);
}

static void test_what_the_node_says_reaches_the_reader(void **state)
{
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    char byte;
    f->fails = SHOAL_ENOTFOUND;
    assert_int_equal(piece_reader_read(&f->reader, 0, 0, &byte, 1, &why), SHOAL_ENOTFOUND);
    assert_non_null(strstr(why.text, "it has ended"));
    f->fails = SHOAL_OK;
    f->lacks = 4;
    assert_int_equal(piece_reader_read(&f->reader, 2, 0, &byte, 1, &why), SHOAL_EPROTO);
    f->lacks = 0;
    assert_reads(f, 0, 7, 100);
}

static uint64_t now_ms(const struct fixture *f)
{
    return clock_mono_ms(&f->clock.clock);
}

static void test_reading_goes_on_when_the_node_answers_again(void **state)
{
    struct fixture *f = *state;
    char byte;
    f->busy_until_ns = (now_ms(f) + PIECE_READER_PATIENCE_MS / 2) * 1000000u;
    assert_reads(f, 2, 0, 4 * PIECE_READER_BYTES);
    f->busy_until_ns = UINT64_MAX;
    const uint64_t begun_ms = now_ms(f);
    assert_int_equal(piece_reader_read(&f->reader, 0, 0, &byte, 1, NULL), SHOAL_EBUSY);
    assert_in_range(now_ms(f) - begun_ms, PIECE_READER_PATIENCE_MS, PIECE_READER_PATIENCE_MS + 500);
    atomic_store(&f->cancel, true);
    assert_int_equal(piece_reader_read(&f->reader, 0, 0, &byte, 1, NULL), SHOAL_ECANCELED);
}

static void test_bytes_come_no_faster_than_the_rate(void **state)
{
    struct fixture *f = *state;
    f->reader.config.bytes_per_s = 2 * PIECE_READER_BYTES;
    clock_pause_until(&f->clock.clock, UINT64_C(60000000000)); /* which saves up nothing */
    const uint64_t begun_ms = now_ms(f);
    assert_reads(f, 2, 0, 20 * PIECE_READER_BYTES);
    assert_in_range(now_ms(f) - begun_ms, 9900, 10100);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_each_byte_is_asked_for_once_and_ahead),
        CASE(test_bytes_may_be_read_from_anywhere),
        CASE(test_what_the_node_says_reaches_the_reader),
        CASE(test_reading_goes_on_when_the_node_answers_again),
        CASE(test_bytes_come_no_faster_than_the_rate),
    };
    return cmocka_run_group_tests_name("piece reader", tests, NULL, NULL);
}
