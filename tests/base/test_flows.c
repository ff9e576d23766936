/* Flows: whoever waits is served in turns, however many jobs the others have. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/flows.h"
#include "base/rand.h"
#include "tests/support/seed.h"

#include <string.h>

#define JOBS 400
#define FLOWS_LEN 90 /* more than there are chains */

static struct flow_item job_of(uint64_t flow)
{
    return (struct flow_item){ .flow = flow };
}

static void test_flows_take_turns(void **state)
{
    (void)state;
    struct flows t = { .len = 0 };
    static const char *const came = "aaaabaac";
    struct flow_item jobs[8];
    char went[9] = { 0 };
    for (size_t i = 0; i < 8; i++) {
        jobs[i] = job_of((uint64_t)came[i]);
        flows_put(&t, &jobs[i]);
    }
    assert_int_equal(flows_len_of(&t, 'a'), 6);
    for (size_t i = 0; i < 8; i++) {
        went[i] = (char)flows_take(&t)->flow;
    }
    assert_string_equal(went, "abcaaaaa");
    assert_null(flows_take(&t));
}

static void test_a_turn_is_as_long_as_the_weight(void **state)
{
    (void)state;
    struct flows t = { .len = 0 };
    static const char *const came = "aaaaaaabbbcccc";
    const uint64_t flows[] = { flow_make(0xa00, 3), flow_make(0xc00, 1), flow_make(0xe00, 2) };
    struct flow_item jobs[14];
    char went[15] = { 0 };
    for (size_t i = 0; i < 14; i++) {
        jobs[i] = job_of(flows[came[i] - 'a']);
        flows_put(&t, &jobs[i]);
    }
    for (size_t i = 0; i < 14; i++) {
        went[i] = came[flows_take(&t) - jobs];
    }
    assert_string_equal(went, "aaabccaaabccab");
    assert_int_equal(flow_weight(flow_make(UINT64_MAX, FLOW_WEIGHT_MAX)), FLOW_WEIGHT_MAX);
    assert_true(flow_make(0, 1) != 0);
}

/* Flows of the model are numbered; their weights are 1, 2 and 3. */
static uint64_t flow_at(size_t i)
{
    return (uint64_t)(i % 3) << FLOW_WEIGHT_SHIFT | i;
}

static size_t number_of(const struct flow_item *job)
{
    return job->flow & 0xff;
}

/* Beside a list for each flow and the line of those that have one. */
struct model {
    struct flow_item *of[FLOWS_LEN][JOBS];
    size_t len[FLOWS_LEN];
    size_t line[FLOWS_LEN];
    size_t line_len;
    size_t taken; /* of the first in the line */
};

static void model_leave(struct model *m, size_t at, size_t flow, size_t place)
{
    memmove(&m->of[flow][place], &m->of[flow][place + 1],
            (m->len[flow] - place - 1) * sizeof(m->of[0][0]));
    m->len[flow]--;
    if (m->len[flow] == 0) {
        memmove(&m->line[at], &m->line[at + 1], (m->line_len - at - 1) * sizeof(m->line[0]));
        m->line_len--;
        m->taken = at == 0 ? 0 : m->taken;
    }
}

static void model_put(struct model *m, struct flow_item *job)
{
    const size_t flow = number_of(job);
    if (m->len[flow] == 0) {
        m->line[m->line_len++] = flow;
    }
    m->of[flow][m->len[flow]++] = job;
}

static struct flow_item *model_take(struct model *m)
{
    if (m->line_len == 0) {
        return NULL;
    }
    const size_t flow = m->line[0];
    struct flow_item *job = m->of[flow][0];
    model_leave(m, 0, flow, 0);
    if (m->len[flow] > 0 && ++m->taken == flow % 3 + 1) {
        m->taken = 0;
        memmove(&m->line[0], &m->line[1], (m->line_len - 1) * sizeof(m->line[0]));
        m->line[m->line_len - 1] = flow;
    }
    return job;
}

static bool model_remove(struct model *m, const struct flow_item *job)
{
    const size_t flow = number_of(job);
    for (size_t at = 0; at < m->line_len; at++) {
        for (size_t i = 0; m->line[at] == flow && i < m->len[flow]; i++) {
            if (m->of[flow][i] == job) {
                model_leave(m, at, flow, i);
                return true;
            }
        }
    }
    return false;
}

static void test_random_jobs_as_a_plain_model_has_them(void **state)
{
    (void)state;
    static struct model m;
    static struct flow_item jobs[JOBS];
    static bool waits[JOBS];
    struct flows t = { .len = 0 };
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed());
    for (size_t step = 0; step < 50000; step++) {
        const size_t i = rand_below(&rand.source, JOBS);
        const uint64_t what = rand_below(&rand.source, 8);
        if (!waits[i] && what < 5) {
            jobs[i] = job_of(flow_at(rand_below(&rand.source, step % 2 == 0 ? 3 : FLOWS_LEN)));
            flows_put(&t, &jobs[i]);
            model_put(&m, &jobs[i]);
            waits[i] = true;
        } else if (what < 7) {
            struct flow_item *job = flows_take(&t);
            assert_ptr_equal(job, model_take(&m));
            waits[job == NULL ? i : (size_t)(job - jobs)] = job == NULL && waits[i];
        } else {
            assert_int_equal(flows_remove(&t, &jobs[i]), model_remove(&m, &jobs[i]));
            waits[i] = false;
        }
        assert_int_equal(flows_len_of(&t, jobs[i].flow), m.len[number_of(&jobs[i])]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_flows_take_turns),
        cmocka_unit_test(test_a_turn_is_as_long_as_the_weight),
        cmocka_unit_test(test_random_jobs_as_a_plain_model_has_them),
    };
    return cmocka_run_group_tests_name("flows", tests, NULL, NULL);
}
