/* A tenant makes up the names and rules of its guests, and has a share of each table for them. */
#include "tests/limit/limiter_support.h"

#include "limit/lease.h"

#include <stdio.h>

#define DAY_NS (86400 * NS_PER_S)

static const struct limit_cost one = { .amount = { [LIMIT_REQUESTS] = 1 } };

static struct limit_rules rules_of(const char *text)
{
    struct limit_rules rules;
    assert_int_equal(limit_rules_parse(slice_from_str(text), &rules, NULL), SHOAL_OK);
    return rules;
}

static enum shoal_err check(struct limiter *l, enum limit_kind kind, const char *name,
                            const char *text, uint64_t now_ns, struct limit_decision *d)
{
    const struct limit_rules rules = rules_of(text);
    const struct limit_who who = { .len = 1, .levels = { { kind, slice_from_str(name), &rules } } };
    return limiter_check(l, &who, &one, now_ns, d);
}

/* Returns how many new guests the tenant gets. */
static size_t fill(struct limiter *l, const char *tenant, const char *text, uint64_t now_ns)
{
    for (size_t n = 0;; n++) {
        char name[64];
        struct limit_decision d;
        (void)snprintf(name, sizeof(name), "%s/%zu", tenant, n);
        const enum shoal_err rc = check(l, LIMIT_GUEST, name, text, now_ns, &d);
        if (rc != SHOAL_OK) {
            assert_int_equal(rc, SHOAL_ELIMITED);
            return n;
        }
        assert_true(d.allowed);
    }
}

static void test_guests_take_no_place_of_another_tenant(void **state)
{
    (void)state;
    struct limit_decision d;
    struct limiter *l = limiter_of("r=requests:1/h", 2000);
    assert_int_equal(fill(l, "ada", "a=requests:2/24h", 0), 2000);
    assert_int_equal(check(l, LIMIT_GUEST, "ada/7", "a=requests:2/24h", 0, &d), SHOAL_OK);
    assert_true(d.allowed); /* who is counted goes on */
    assert_true(ask(l, "carl", 1, 0, 0).allowed);
    assert_true(ask(l, "dora", 1, 0, 0).allowed);
    assert_int_equal(check(l, LIMIT_TENANT, "bob", "p=requests:9/month", 0, &d), SHOAL_OK);
    assert_int_equal(fill(l, "bob", "a=requests:1/24h", 0), 1000);
    for (size_t i = 0; i < 500; i++) { /* all of them are greedy */
        char tenant[16];
        (void)snprintf(tenant, sizeof(tenant), "t%zu", i);
        assert_true(fill(l, tenant, "a=requests:1/24h", 0) >= 2);
    }
    assert_int_equal(fill(l, "ada", "a=requests:2/24h", DAY_NS), 2000);
    limiter_free(l);
}

static void test_a_large_guest_takes_more_of_the_share(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("", 170);
    assert_int_equal(fill(l, "ada", "a=requests:4096/h,algorithm=sliding_log", 0), 10);
    limiter_free(l);
}

static struct lease_reply borrow(struct lease_owner *o, enum limit_kind kind, const char *tenant,
                                 size_t n, uint64_t now_ns)
{
    struct lease_reply reply;
    struct lease_ask ask = {
        .kind = kind, .rule = rules_of("a=requests:5/24h").rules[0], .need = 1, .want = 1
    };
    ask.name_len = (size_t)snprintf(ask.name, sizeof(ask.name), "%s/%zu", tenant, n);
    assert_int_equal(lease_owner_answer(o, &ask, 0, now_ns, &reply), SHOAL_OK);
    return reply;
}

static void test_guests_leave_room_at_the_owner(void **state)
{
    (void)state;
    struct lease_owner *o = NULL;
    assert_int_equal(lease_owner_new(40, rand_system(), &o), SHOAL_OK);
    for (size_t i = 0; i < 100; i++) {
        const struct lease_reply reply = borrow(o, LIMIT_GUEST, "ada", i, 0);
        assert_int_equal(reply.amount, i < 10);
        assert_int_equal(reply.retry_after_ms, i < 10 ? 0 : LEASE_CROWDED_MS);
    }
    assert_int_equal(borrow(o, LIMIT_GUEST, "ada", 0, 0).amount, 1);
    assert_int_equal(borrow(o, LIMIT_GUEST, "bob", 0, 0).amount, 1);
    for (size_t i = 0; i < 40; i++) {
        assert_int_equal(borrow(o, LIMIT_KEY, "carl", i, 0).amount, 1);
    }
    assert_int_equal(borrow(o, LIMIT_GUEST, "ada", 99, DAY_NS).amount, 1);
    lease_owner_free(o);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_guests_take_no_place_of_another_tenant, teardown),
        cmocka_unit_test_teardown(test_a_large_guest_takes_more_of_the_share, teardown),
        cmocka_unit_test_teardown(test_guests_leave_room_at_the_owner, teardown),
    };
    return cmocka_run_group_tests_name("guests", tests, NULL, NULL);
}
