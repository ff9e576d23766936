/* Pacing: how long writes are held back, by a clock that is turned by hand. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shard/upkeep/pacer.h"
#include "tests/support/clock_manual.h"

#include <string.h>

#define SECOND 1000000000ull
#define BEGIN 1000u /* growing rows from which on writes are held back */

struct fixture {
    struct clock_manual clock;
    struct pacer pacer;
    struct errbuf why;
    /* What happens while somebody waits. */
    uint64_t then_ns;
    struct pacer_load then_load;
    unsigned waits;
};

static int setup(void **state)
{
    static struct fixture f;
    f = (struct fixture){ .waits = 0 };
    clock_manual_init(&f.clock, 77 * SECOND);
    f.clock.arg = &f;
    pacer_init(&f.pacer, &f.clock.clock);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    pacer_release(&f->pacer);
    return 0;
}

static void set_load(struct fixture *f, uint64_t growing_rows, uint32_t small_segments)
{
    const struct pacer_load load = { .growing_rows = growing_rows,
                                     .begin_rows = BEGIN,
                                     .small_segments = small_segments };
    pacer_set_load(&f->pacer, &load);
}

/* Milliseconds for which so many rows are held back; they must be taken. */
static uint64_t held_ms(struct fixture *f, uint32_t rows)
{
    const uint64_t begin_ns = f->clock.now_ns;
    uint64_t held_ns = 0;
    assert_int_equal(pacer_wait(&f->pacer, rows, 0, &held_ns, &f->why), SHOAL_OK);
    assert_int_equal(held_ns, f->clock.now_ns - begin_ns);
    return (held_ns + 500000) / 1000000;
}

static void test_a_burst_is_taken_at_full_speed(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(held_ms(f, 1u << 30), 0); /* nothing is known of the shard yet */
    set_load(f, BEGIN - 1, 8);
    assert_int_equal(held_ms(f, 1u << 30), 0);
    assert_int_equal(pacer_held_ns(&f->pacer), 0);
}

/* The first line admits twice as many rows as are sealed, the middle as many, the second none. */
static void test_the_rate_falls_between_the_lines(void **state)
{
    struct fixture *f = *state;
    pacer_sealed(&f->pacer, 1000, SECOND);
    set_load(f, BEGIN, 0);
    assert_int_equal(held_ms(f, 200), 100);
    set_load(f, BEGIN * 3 / 2, 0);
    assert_int_equal(held_ms(f, 200), 200);
    set_load(f, BEGIN * 7 / 4, 0);
    assert_int_equal(held_ms(f, 200), 400);
    set_load(f, BEGIN * 2, 0);
    assert_int_equal(held_ms(f, 200), 2000); /* no batch waits longer */
    set_load(f, BEGIN * 63, 0);
    assert_int_equal(held_ms(f, 1), 500);
    assert_int_equal(pacer_held_ns(&f->pacer) / 1000000, 3200);
}

static void test_the_rate_follows_the_builders(void **state)
{
    struct fixture *f = *state;
    set_load(f, BEGIN * 3 / 2, 0);
    assert_int_equal(held_ms(f, 400), 100); /* a guess */
    pacer_sealed(&f->pacer, 1000, SECOND);
    assert_int_equal(held_ms(f, 400), 400);
    pacer_sealed(&f->pacer, 3000, SECOND);
    assert_int_equal(held_ms(f, 400), 200);
}

static void test_small_segments_slow_writes_but_never_stop_them(void **state)
{
    struct fixture *f = *state;
    pacer_sealed(&f->pacer, 1000, SECOND);
    set_load(f, 0, 8);
    assert_int_equal(held_ms(f, 100), 0);
    set_load(f, 0, 12);
    assert_int_equal(held_ms(f, 100), 200);
    set_load(f, 0, 1000);
    assert_int_equal(held_ms(f, 10), 200);
}

static void test_writes_keep_step_with_the_merging_of_lists_that_are_searched(void **state)
{
    static const uint64_t expected_ms[] = { 0, 0, 2000, 2000 };
    struct fixture *f = *state;
    pacer_sealed(&f->pacer, 1000, SECOND);
    for (uint32_t n = 0; n < sizeof(expected_ms) / sizeof(expected_ms[0]); n++) {
        const struct pacer_load load = {
            .begin_rows = BEGIN, .small_segments = n, .last_lists = n, .is_searched = true
        };
        pacer_set_load(&f->pacer, &load);
        assert_int_equal(held_ms(f, 100), expected_ms[n]);
    }
}

static void test_fewer_rows_grow_while_lists_are_searched(void **state)
{
    struct fixture *f = *state;
    struct pacer_load load = { .growing_rows = BEGIN * 5 / 4,
                               .begin_rows = BEGIN,
                               .last_lists = 2 };
    pacer_sealed(&f->pacer, 1000, SECOND);
    pacer_set_load(&f->pacer, &load);
    assert_int_equal(held_ms(f, 150), 100);
    load.is_searched = true;
    load.last_lists = 0;
    pacer_set_load(&f->pacer, &load);
    assert_int_equal(held_ms(f, 150), 2000);
}

/* The second writer comes while the first one waits. */
static bool write_meanwhile(void *arg, uint64_t until_ns)
{
    struct fixture *f = arg;
    uint64_t held_ns = 0;
    f->clock.meanwhile = NULL;
    assert_int_equal(until_ns, f->clock.now_ns + SECOND / 10);
    assert_int_equal(pacer_wait(&f->pacer, 200, 0, &held_ns, &f->why), SHOAL_OK);
    assert_int_equal(held_ns, SECOND / 5);
    return false;
}

static void test_writers_take_turns(void **state)
{
    struct fixture *f = *state;
    pacer_sealed(&f->pacer, 1000, SECOND);
    set_load(f, BEGIN, 0);
    f->clock.meanwhile = write_meanwhile;
    (void)held_ms(f, 200);
    assert_null(f->clock.meanwhile);
}

static bool seal_meanwhile(void *arg, uint64_t until_ns)
{
    struct fixture *f = arg;
    f->waits++;
    if (f->then_ns > until_ns) {
        return false;
    }
    clock_manual_advance_ns(&f->clock, f->then_ns - f->clock.now_ns);
    pacer_set_load(&f->pacer, &f->then_load);
    pacer_sealed(&f->pacer, 1000, SECOND);
    return true;
}

static void test_who_waits_for_a_turn_goes_on_when_rows_were_sealed(void **state)
{
    struct fixture *f = *state;
    set_load(f, BEGIN * 2, 0);
    f->clock.meanwhile = seal_meanwhile;
    f->then_ns = f->clock.now_ns + SECOND / 4;
    f->then_load = (struct pacer_load){ .begin_rows = BEGIN };
    assert_int_equal(held_ms(f, 500), 250);
}

static bool merge_meanwhile(void *arg, uint64_t until_ns)
{
    struct fixture *f = arg;
    (void)until_ns;
    f->clock.meanwhile = NULL;
    clock_manual_advance_ns(&f->clock, SECOND / 5);
    set_load(f, 0, 12);
    return true;
}

/* Of a second at a twentieth of the rate a fifth has passed; the rest goes ten times as fast. */
static void test_a_turn_comes_sooner_when_segments_were_merged(void **state)
{
    struct fixture *f = *state;
    pacer_sealed(&f->pacer, 1000, SECOND);
    set_load(f, 0, 16);
    f->clock.meanwhile = merge_meanwhile;
    assert_int_equal(held_ms(f, 50), 200 + 80);
    assert_int_equal(held_ms(f, 50), 100);
}

static void test_beyond_the_last_line_a_write_waits_for_slow_builders(void **state)
{
    struct fixture *f = *state;
    set_load(f, BEGIN * 64, 0);
    f->clock.meanwhile = seal_meanwhile;
    f->then_ns = f->clock.now_ns + 61 * SECOND;
    f->then_load = (struct pacer_load){ .begin_rows = BEGIN };
    assert_int_equal(held_ms(f, 1), 61000);
    assert_int_equal(f->waits, 31);
}

static void test_beyond_the_last_line_a_write_is_refused_when_sealing_fails(void **state)
{
    struct fixture *f = *state;
    uint64_t held_ns = 0;
    struct errbuf full = { 0 };
    set_load(f, BEGIN * 64, 0);
    pacer_set_failure(&f->pacer, err_set(&full, SHOAL_EFULL, "the disk is full"), &full);
    assert_int_equal(pacer_wait(&f->pacer, 1, 0, &held_ns, &f->why), SHOAL_EBUSY);
    assert_int_equal(held_ns, 2 * SECOND);
    assert_string_equal(f->why.text, "64000 rows wait to be indexed already, which fails: the disk "
                                     "is full; repeat later");
    set_load(f, BEGIN * 64 - 1, 0); /* nearer, a failure holds nobody back for longer */
    assert_int_equal(pacer_wait(&f->pacer, 1, 0, &held_ns, &f->why), SHOAL_OK);
    set_load(f, BEGIN * 64, 0);
    pacer_set_failure(&f->pacer, SHOAL_OK, &f->why);
    f->clock.meanwhile = seal_meanwhile;
    f->then_ns = f->clock.now_ns + 5 * SECOND;
    f->then_load = (struct pacer_load){ .begin_rows = BEGIN };
    assert_int_equal(held_ms(f, 1), 5000);
}

static void test_a_held_back_write_keeps_its_deadline(void **state)
{
    struct fixture *f = *state;
    static const uint64_t growing[] = { BEGIN * 2, BEGIN * 64 };
    for (size_t i = 0; i < 2; i++) {
        uint64_t held_ns = 0;
        set_load(f, growing[i], 0);
        const uint64_t deadline_ns = f->clock.now_ns + SECOND / 50;
        assert_int_equal(pacer_wait(&f->pacer, 1000, deadline_ns, &held_ns, &f->why),
                         SHOAL_ETIMEOUT);
        assert_int_equal(f->clock.now_ns, deadline_ns);
        assert_int_equal(held_ns, SECOND / 50);
    }
}

static bool stop_meanwhile(void *arg, uint64_t until_ns)
{
    struct fixture *f = arg;
    (void)until_ns;
    pacer_stop(&f->pacer);
    return true;
}

static void test_stopping_ends_the_wait(void **state)
{
    struct fixture *f = *state;
    uint64_t held_ns = 0;
    set_load(f, BEGIN * 64, 0);
    f->clock.meanwhile = stop_meanwhile;
    assert_int_equal(pacer_wait(&f->pacer, 1, 0, &held_ns, &f->why), SHOAL_ECANCELED);
    assert_int_equal(held_ns, 0);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_a_burst_is_taken_at_full_speed),
        CASE(test_the_rate_falls_between_the_lines),
        CASE(test_the_rate_follows_the_builders),
        CASE(test_small_segments_slow_writes_but_never_stop_them),
        CASE(test_writes_keep_step_with_the_merging_of_lists_that_are_searched),
        CASE(test_fewer_rows_grow_while_lists_are_searched),
        CASE(test_writers_take_turns),
        CASE(test_who_waits_for_a_turn_goes_on_when_rows_were_sealed),
        CASE(test_a_turn_comes_sooner_when_segments_were_merged),
        CASE(test_beyond_the_last_line_a_write_waits_for_slow_builders),
        CASE(test_beyond_the_last_line_a_write_is_refused_when_sealing_fails),
        CASE(test_a_held_back_write_keeps_its_deadline),
        CASE(test_stopping_ends_the_wait),
    };
    return cmocka_run_group_tests_name("pacer", tests, NULL, NULL);
}
