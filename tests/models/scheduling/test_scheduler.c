/* The scheduler, driven by reports and requests alone. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "models/scheduling/scheduler.h"

#include <string.h>

#define S UINT64_C(1000000000)
#define ALL UINT64_MAX
#define WORKERS 3
#define TICKETS 256
enum { A, B };

/* Each worker has the models "a" and "b" and room for one of them, and has loaded "a". */
struct fleet {
    struct scheduler *s;
    uint64_t now_ns;
    struct served_model models[WORKERS][2];
    struct worker_report reports[WORKERS];
    struct scheduler_ticket tickets[TICKETS];
    size_t tickets_len;
    char text[4000];
};

static void report(struct fleet *f)
{
    for (size_t i = 0; i < WORKERS; i++) {
        assert_int_equal(scheduler_report(f->s, i, &f->reports[i], f->now_ns), SHOAL_OK);
    }
}

static int setup(void **state)
{
    struct fleet *f = *state = test_calloc(1, sizeof(*f));
    assert_int_equal(scheduler_new(1, &f->s), SHOAL_OK);
    f->now_ns = 1000 * S;
    memset(f->text, 'x', sizeof(f->text));
    for (size_t i = 0; i < WORKERS; i++) {
        for (size_t k = 0; k < 2; k++) {
            f->models[i][k] = (struct served_model){ .name = { (char)('a' + k) },
                                                     .kind = MODEL_GENERATOR,
                                                     .read_tokens_per_s = 200,
                                                     .write_tokens_per_s = 100,
                                                     .slots = 2,
                                                     .bytes = 100,
                                                     .load_ms = 2000,
                                                     .cache_tokens = 5000,
                                                     .asleep = k == B };
        }
        f->reports[i] = (struct worker_report){ .name = "w",
                                                .models = f->models[i],
                                                .models_len = 2,
                                                .facts = { .memory_bytes = 150,
                                                           .can_fetch = true } };
    }
    return 0;
}

static void end_all(struct fleet *f)
{
    while (f->tickets_len > 0) {
        scheduler_end(f->s, &f->tickets[--f->tickets_len], 0, f->now_ns);
    }
}

static int teardown(void **state)
{
    struct fleet *f = *state;
    end_all(f);
    scheduler_free(f->s);
    test_free(f);
    return 0;
}

/* Places a prompt of 1,000 tokens at one of these workers, and returns which. */
static size_t place(struct fleet *f, const char *model, const char *tenant, uint64_t workers)
{
    struct prompt_digest prompt;
    struct scheduler_choice at;
    prompt_digest_init(&prompt, 7, slice_from_str(tenant));
    prompt_digest_add(&prompt, slice_make(f->text, sizeof(f->text)));
    const struct placement_request request = { .kind = MODEL_GENERATOR,
                                               .model = slice_from_str(model),
                                               .prompt = &prompt };
    assert_true(scheduler_choose(f->s, &request, workers, f->now_ns, &at));
    assert_true(f->tickets_len < TICKETS);
    scheduler_begin(f->s, &request, workers, at, f->now_ns, &f->tickets[f->tickets_len++]);
    return at.worker;
}

static void pass(struct fleet *f, uint64_t seconds)
{
    f->now_ns += seconds * S;
    report(f);
    scheduler_step(f->s, ALL, f->now_ns);
}

static void test_a_fast_worker_gets_requests_until_its_queue_outweighs_its_speed(void **state)
{
    struct fleet *f = *state;
    f->models[2][A].read_tokens_per_s = 1000;
    report(f);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(place(f, "a", "", ALL), 2);
    }
    assert_int_not_equal(place(f, "a", "", ALL), 2);
    end_all(f);
    f->models[2][A].write_tokens_per_s = 4;
    report(f);
    assert_int_not_equal(place(f, "a", "", ALL), 2);
}

static void test_a_prefix_draws_only_its_own_tenant_and_only_while_it_is_held(void **state)
{
    struct fleet *f = *state;
    f->models[0][A].read_tokens_per_s = 300;
    report(f);
    assert_int_equal(place(f, "a", "alice", 1 << 2), 2);
    end_all(f);
    assert_int_equal(place(f, "a", "bob", ALL), 0);
    end_all(f);
    assert_int_equal(place(f, "a", "alice", ALL), 2);
    end_all(f);
    f->models[2][A].asleep = true;
    report(f);
    f->models[2][A].asleep = false;
    report(f);
    assert_int_equal(place(f, "a", "alice", ALL), 0);
    static const char *const others[] = { "c", "d", "e", "f", "g", "h" };
    (void)place(f, "a", "eve", 1 << 1);
    for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++) {
        (void)place(f, "a", others[i], 1 << 1);
    }
    end_all(f);
    assert_int_equal(place(f, "a", "eve", ALL), 0); /* The others have filled the cache. */
}

static void test_the_queue_that_another_gateway_reports_counts(void **state)
{
    struct fleet *f = *state;
    f->reports[1].is_remote = true;
    f->models[1][A].copies = 1;
    f->models[1][A].read_tokens_per_s = 1000;
    report(f);
    assert_int_equal(place(f, "a", "", ALL), 1);
    end_all(f);
    f->models[1][A].wait_ms = 9000;
    report(f);
    assert_int_equal(place(f, "a", "", ALL), 0);
}

static void test_round_robin_takes_turns_and_requests_beyond_the_slots_wait(void **state)
{
    struct fleet *f = *state;
    uint32_t running = 0;
    uint32_t waiting = 0;
    f->models[2][A].read_tokens_per_s = 1000;
    report(f);
    scheduler_set_policy(f->s, placement_policy_named("round-robin"));
    for (size_t i = 0; i < 7; i++) {
        assert_int_equal(place(f, "a", "", ALL), i % WORKERS);
    }
    scheduler_count(f->s, &running, &waiting);
    assert_int_equal(running, 6);
    assert_int_equal(waiting, 1);
}

static void test_copies_follow_demand_but_the_last_one_in_use_stays(void **state)
{
    struct fleet *f = *state;
    f->models[2][A].asleep = true;
    f->models[2][B].asleep = false;
    pass(f, 0);
    pass(f, 20);
    (void)place(f, "a", "", 1 << 0);
    (void)place(f, "a", "", 1 << 1);
    end_all(f);
    pass(f, 5);
    for (size_t i = 0; i < 20; i++) {
        assert_int_equal(place(f, "b", "", ALL), 2); /* No request evicts a model in use. */
    }
    (void)place(f, "a", "", 1 << 0);
    (void)place(f, "a", "", ALL);
    (void)place(f, "a", "", ALL);
    pass(f, 1);
    pass(f, 1);
    const size_t moved = scheduler_order(f->s, 0)->id != 0 ? 0 : 1;
    assert_string_equal(scheduler_order(f->s, moved)->model, "b");
    assert_string_equal(scheduler_order(f->s, moved)->victims[0], "a");
    assert_int_equal(scheduler_order(f->s, 1 - moved)->id, 0);
    assert_int_equal(place(f, "a", "", ALL), 1 - moved);
}

static void load_b(struct fleet *f, size_t worker)
{
    f->models[worker][A].asleep = true;
    f->models[worker][B].asleep = false;
}

/* All workers may serve these requests, and this one gets them. */
static void place_many(struct fleet *f, const char *model, size_t worker, size_t len)
{
    struct prompt_digest prompt;
    prompt_digest_init(&prompt, 7, SLICE_LIT(""));
    prompt_digest_add(&prompt, slice_make(f->text, sizeof(f->text)));
    const struct placement_request request = { .kind = MODEL_GENERATOR,
                                               .model = slice_from_str(model),
                                               .prompt = &prompt };
    const struct scheduler_choice at = { worker, model[0] == 'a' ? A : B };
    for (size_t i = 0; i < len; i++) {
        scheduler_begin(f->s, &request, ALL, at, f->now_ns, &f->tickets[f->tickets_len++]);
    }
}

static void test_a_chat_stays_at_its_cache_though_its_answer_would_end_sooner_elsewhere(
    void **state)
{
    struct fleet *f = *state;
    f->models[2][A].write_tokens_per_s = 8; /* It writes for 8 s; the others read for 5. */
    report(f);
    assert_int_equal(place(f, "a", "alice", 1 << 2), 2);
    end_all(f);
    assert_int_equal(place(f, "a", "alice", ALL), 2);
}

/* If its slow copy counted in full, "b" would be too little ahead of "a" for a move. */
static void test_a_model_with_slow_copies_gets_the_fast_worker_with_fewer_chats(void **state)
{
    struct fleet *f = *state;
    f->models[2][B].read_tokens_per_s = 100;
    f->models[2][B].write_tokens_per_s = 50;
    load_b(f, 2);
    pass(f, 0);
    pass(f, 20);
    place_many(f, "a", 0, 4);
    place_many(f, "a", 1, 2);
    place_many(f, "b", 2, 4);
    pass(f, 1);
    assert_int_equal(scheduler_order(f->s, 0)->id, 0);
    assert_string_equal(scheduler_order(f->s, 1)->model, "b");
}

static void test_a_busy_model_keeps_a_copy_that_has_had_no_request_yet(void **state)
{
    struct fleet *f = *state;
    load_b(f, 2);
    pass(f, 0);
    pass(f, 20);
    place_many(f, "a", 0, 10);
    place_many(f, "b", 2, 2);
    pass(f, 1);
    assert_int_equal(scheduler_order(f->s, 1)->id, 0);
}

static void test_only_a_worker_with_memory_is_told_to_fetch_and_not_again_after_failing(
    void **state)
{
    struct fleet *f = *state;
    f->reports[1].models_len = f->reports[2].models_len = 0;
    f->reports[1].facts.memory_bytes = 0; /* It does not know its memory. */
    pass(f, 0);
    (void)place(f, "a", "", ALL);
    pass(f, 1);
    assert_int_equal(scheduler_order(f->s, 2)->id, 0); /* One client needs one copy. */
    (void)place(f, "a", "", ALL);
    pass(f, 1);
    assert_int_equal(scheduler_order(f->s, 1)->id, 0);
    assert_true(scheduler_order(f->s, 2)->is_fetch);
    f->reports[2].facts.order = scheduler_order(f->s, 2)->id;
    f->reports[2].facts.order_state = ORDER_FAILED;
    pass(f, 1);
    assert_int_equal(scheduler_order(f->s, 2)->id, 0);
}

static void test_demand_begins_the_download_at_a_worker_that_waits_for_it(void **state)
{
    struct fleet *f = *state;
    for (size_t i = 1; i < WORKERS; i++) {
        f->models[i][A].asleep = true;
        f->models[i][A].bytes = 0;
    }
    memcpy(f->models[1][A].fetch, "failed", sizeof("failed"));
    f->models[2][A].is_on_demand = true;
    pass(f, 0);
    (void)place(f, "a", "", ALL);
    (void)place(f, "a", "", ALL);
    pass(f, 1);
    assert_int_equal(scheduler_order(f->s, 1)->id, 0);
    assert_string_equal(scheduler_order(f->s, 2)->model, "a");
    assert_false(scheduler_order(f->s, 2)->is_fetch);
}

static void test_a_pinned_model_is_loaded_and_runs_only_at_its_label(void **state)
{
    struct fleet *f = *state;
    assert_int_equal(scheduler_set_pins(f->s, "b", NULL), SHOAL_EINVAL);
    assert_int_equal(scheduler_set_pins(f->s, "Org/B=gpu", NULL), SHOAL_OK);
    scheduler_set_policy(f->s, &placement_static);
    memcpy(f->reports[0].facts.labels, "gpu2", sizeof("gpu2"));
    memcpy(f->reports[1].facts.labels, "rack=1,gpu", sizeof("rack=1,gpu"));
    pass(f, 1);
    assert_int_equal(scheduler_order(f->s, 0)->id, 0);
    assert_string_equal(scheduler_order(f->s, 1)->model, "b");
    assert_true(scheduler_keeps(f->s, (struct scheduler_choice){ 1, B }));
    for (size_t i = 0; i < 5; i++) {
        assert_int_equal(place(f, "b", "", ALL), 1);
    }
}

#define FLEET_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        FLEET_TEST(test_a_fast_worker_gets_requests_until_its_queue_outweighs_its_speed),
        FLEET_TEST(test_a_prefix_draws_only_its_own_tenant_and_only_while_it_is_held),
        FLEET_TEST(test_the_queue_that_another_gateway_reports_counts),
        FLEET_TEST(test_round_robin_takes_turns_and_requests_beyond_the_slots_wait),
        FLEET_TEST(test_copies_follow_demand_but_the_last_one_in_use_stays),
        FLEET_TEST(test_a_chat_stays_at_its_cache_though_its_answer_would_end_sooner_elsewhere),
        FLEET_TEST(test_a_model_with_slow_copies_gets_the_fast_worker_with_fewer_chats),
        FLEET_TEST(test_a_busy_model_keeps_a_copy_that_has_had_no_request_yet),
        FLEET_TEST(test_only_a_worker_with_memory_is_told_to_fetch_and_not_again_after_failing),
        FLEET_TEST(test_demand_begins_the_download_at_a_worker_that_waits_for_it),
        FLEET_TEST(test_a_pinned_model_is_loaded_and_runs_only_at_its_label),
    };
    return cmocka_run_group_tests_name("scheduler", tests, NULL, NULL);
}
