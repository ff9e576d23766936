/* The thought filter gives the same answer however its text is cut into pieces. */
#include "base/order.h"
#include "models/providers/thought_filter.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static const struct thought_rules own = { .trims = true, .watches_answer = true };
static const struct thought_rules presuming = { .presumes_thoughts = true, .trims = true };
static const struct thought_rules clients = {};

struct filtered {
    char thought[128];
    char text[128];
    size_t early; /* bytes of the text that came before the end */
    bool has_leaked;
};

static void add_found(const struct thought_filter *f, struct filtered *out)
{
    (void)slice_put(out->thought, sizeof(out->thought), strlen(out->thought),
                    buf_slice(&f->thought));
    (void)slice_put(out->text, sizeof(out->text), strlen(out->text), buf_slice(&f->text));
}

static struct filtered run(struct thought_rules rules, const char *text, size_t step, bool is_whole)
{
    struct filtered out = {};
    struct thought_filter f;
    thought_filter_init(&f, rules, 1024);
    for (size_t at = 0; at < strlen(text); at += step) {
        const struct slice piece = slice_make(text + at, min_u64(step, strlen(text) - at));
        assert_int_equal(thought_filter_take(&f, piece), SHOAL_OK);
        add_found(&f, &out);
    }
    out.early = strlen(out.text);
    assert_int_equal(thought_filter_end(&f, is_whole), SHOAL_OK);
    add_found(&f, &out);
    out.has_leaked = f.has_leaked;
    thought_filter_release(&f);
    return out;
}

static void expect(struct thought_rules rules, const char *text, const char *thought,
                   const char *answer)
{
    for (size_t step = 1; step <= strlen(text); step++) {
        const struct filtered got = run(rules, text, step, true);
        assert_string_equal(got.thought, thought);
        assert_string_equal(got.text, answer);
        assert_false(got.has_leaked);
    }
}

static void test_marked_reasoning_is_taken_out(void **)
{
    expect(own, "\n<think>Is it <4? </thin</think>\n\nIt is 4.", "Is it <4? </thin", "It is 4.");
    expect(clients, "<reasoning>a</reasoning>Yes.", "a", "Yes.");
    expect(clients, "[THINK]a</think>b[/THINK] Yes [1].", "a</think>b", "Yes [1].");
    expect(clients, "<think>a</think>\n<think>b</think>Yes", "ab", "Yes");
    expect(own, "◁think▷a◁/think▷Yes", "a", "Yes");
    expect(own, "Well.<think>a</think> Yes", "a", "Well. Yes");
    expect(own, "<think>It might be that", "It might be that", "");
    expect(own, "</think>\nYes", "", "Yes");
}

static void test_presumed_reasoning_ends_at_a_lone_mark(void **)
{
    expect(presuming, "The user asks.\n</think>\n\nYes", "The user asks.\n", "Yes");
    expect(presuming, "<think>a</think>Yes", "a", "Yes");
    expect(presuming, "Yes <", "", "Yes <");
    assert_int_equal(run(presuming, "Hm</think>Yes", 1, true).early, 3);
    assert_string_equal(run(presuming, "The user asks", 1, false).text, "");
    struct thought_rules json = presuming;
    json.expects_json = true;
    assert_int_equal(run(json, "{\"a\"", 1, false).early, 4);
}

static void test_an_answer_is_not_held_back(void **)
{
    assert_int_equal(run(own, "Yes, a < b [1].", 1, true).early, 15);
    expect(own, "<th", "", "<th");
    expect(clients, " Write <think>so</think>.", "", " Write <think>so</think>.");
}

static void test_a_mark_that_comes_too_late_is_told(void **)
{
    assert_true(run(own, "Hm</think>Yes", 1, true).has_leaked);
    const struct filtered at_once = run(own, "Hm</think>Yes", 100, true);
    assert_false(at_once.has_leaked);
    assert_string_equal(at_once.text, "Yes");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_marked_reasoning_is_taken_out),
        cmocka_unit_test(test_presumed_reasoning_ends_at_a_lone_mark),
        cmocka_unit_test(test_an_answer_is_not_held_back),
        cmocka_unit_test(test_a_mark_that_comes_too_late_is_told),
    };
    return cmocka_run_group_tests_name("thought_filter", tests, nullptr, nullptr);
}
