/* Scrubbing: what is read when, by a clock that is turned by hand. */
#include "tests/shard/test_shard_world.h"

#include "shard/shard_private.h"
#include "tests/support/clock_manual.h"

#define SECOND 1000000000ull
#define BYTES_PER_S 1000000u
#define EVERY_MS 3600000u

/* The segments of a shard that does not read them itself. */
struct fixture {
    struct world *w;
    struct clock_manual clock;
    struct scrubber scrubber;
    unsigned checked;
};

static struct generation *look(void *arg)
{
    struct fixture *f = arg;
    return shard__pin(f->w->shard);
}

static void take_checked(void *arg, struct segment *segment, bool newly_spoilt, enum shoal_err rc,
                         const struct errbuf *why)
{
    struct fixture *f = arg;
    (void)why;
    assert_int_equal(rc, SHOAL_OK);
    assert_false(newly_spoilt);
    segment_set_checked(segment, f->clock.now_ns / 1000000);
    f->checked++;
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    f->w = world_new(test_seed());
    world_open_shard(f->w);
    for (uint32_t i = 0; i < 2; i++) {
        world_upsert(f->w, i * 4000, (i + 1) * 4000, 1);
        world_optimize(f->w);
    }
    clock_manual_init(&f->clock, clock_wall_ns(clock_real()));
    f->scrubber.config = (struct scrubber_config){
        .limits = { .bytes_per_s = BYTES_PER_S, .every_ms = EVERY_MS },
        .clock = &f->clock.clock,
        .host = { .look = look, .checked = take_checked, .arg = f },
    };
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    segment_scrub_end(f->scrubber.reading);
    const bool clean = world_free(f->w);
    free(f);
    return clean ? 0 : -1;
}

/* Steps until a segment was read whole, and says how long that took. */
static uint64_t read_one(struct fixture *f)
{
    const uint64_t begin_ns = f->clock.now_ns;
    const unsigned before = f->checked;
    while (f->checked == before) {
        f->clock.now_ns = scrubber_step(&f->scrubber);
    }
    return f->clock.now_ns - begin_ns;
}

static uint64_t bytes_of(const struct segment_manifest *m)
{
    uint64_t bytes = 0;
    for (int p = 0; p < SEGMENT_PARTS_LEN; p++) {
        bytes += m->parts[p].len;
    }
    for (uint32_t i = 0; i < m->spaces_len; i++) {
        for (int p = 0; p < SPACE_PARTS_LEN; p++) {
            bytes += m->spaces[i].parts[p].len;
        }
    }
    return bytes;
}

static void test_a_segment_is_read_no_faster_than_allowed(void **state)
{
    struct fixture *f = *state;
    struct generation *g = look(f);
    assert_int_equal(g->segments_len, 1);
    const uint64_t bytes = bytes_of(segment_info(g->segments[0].segment));
    generation_unref(g);
    clock_manual_advance_ns(&f->clock, 2 * EVERY_MS * 1000000ull);
    const uint64_t took_ns = read_one(f);
    assert_true(bytes > BYTES_PER_S / 10);
    assert_in_range(took_ns / 1000000, bytes * 1000 / BYTES_PER_S - 1, bytes * 1000 / BYTES_PER_S);
}

static void test_what_was_found_sound_is_left_alone_for_a_while(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(scrubber_step(&f->scrubber), f->clock.now_ns + 60 * SECOND); /* it is new */
    assert_null(f->scrubber.reading);
    clock_manual_advance_ns(&f->clock, 2 * EVERY_MS * 1000000ull);
    (void)read_one(f);
    const uint64_t took_ns = read_one(f);
    assert_true(took_ns >= EVERY_MS * 1000000ull - SECOND);
    assert_true(took_ns <= (EVERY_MS + 120000) * 1000000ull);
}

static void test_a_date_far_ahead_counts_as_due(void **state)
{
    struct fixture *f = *state;
    struct generation *g = look(f);
    segment_set_checked(g->segments[0].segment, f->clock.now_ns / 1000000 + 100ull * EVERY_MS);
    generation_unref(g);
    assert_true(read_one(f) < EVERY_MS * 1000000ull);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_a_segment_is_read_no_faster_than_allowed),
        CASE(test_what_was_found_sound_is_left_alone_for_a_while),
        CASE(test_a_date_far_ahead_counts_as_due),
    };
    return cmocka_run_group_tests_name("scrubber", tests, NULL, NULL);
}
