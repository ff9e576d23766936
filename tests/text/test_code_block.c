/* Code is told from prose, and a listing is one block of a passage. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"
#include "tests/support/seed.h"
#include "tests/text/parts_of_text.h"
#include "text/code_block.h"
#include "text/parts.h"

#define LEN_OF(list) (sizeof(list) / sizeof((list)[0]))
#define PARTS_MAX 64

static void check(enum code_likeness wanted, const char *const *blocks, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const enum code_likeness found = code_block_likeness(slice_from_str(blocks[i]));
        if (found != wanted) {
            fail_msg("%s: %d, not %d", blocks[i], (int)found, (int)wanted);
        }
    }
}

static void test_code_is_told_by_its_signs(void **state)
{
    (void)state;
    static const char *const blocks[] = {
        "gate = Gate(width=3)  # It opens at six.",
        ">>> gate.open()\nThe gate is open now.\nShips may pass.",
        "$ larch make .",
        "// The gate must be shut first.",
        "gates.forEach(gate => {\n  gate.open()\n})",
        "with open(path) as log:\n    log.write(line)",
        "def open_all(gates):\n    \"\"\"Opens each of the gates.\"\"\"",
        "nav:\n  - Home: index.md",
        "export LARCH_HOME=/srv/larch",
        "larch make --all",
        "cat boat.log | grep -c error",
        "Usage: larch [options]",
        "Options:\n  --all     Makes all of them.\n  -q        Says nothing.",
        "# mkdir work\n# cd work",
    };
    check(CODE_CERTAIN, blocks, LEN_OF(blocks));
}

static void test_prose_is_no_code_whatever_it_names(void **state)
{
    (void)state;
    static const char *const blocks[] = {
        "Call open(\"north\") if width = 3.",
        "Pass --all to make them (see below):",
        "(a) the seller pays for the freight, the duty and the insurance of all the goods",
        "- open(\"north\")\n- shut(\"north\")",
        "Name: open() | Default: width = 3",
        "ls | Lists files, with -a all of them",
        "港口六点开门。",
    };
    check(CODE_UNLIKELY, blocks, LEN_OF(blocks));
}

/* Writes a letter for each block: c for code, h for a heading, i for an introduction, or p. */
static void check_blocks(const char *text, const char *wanted)
{
    struct arena arena;
    struct parts p;
    char found[PARTS_MAX + 1] = { 0 };
    size_t len = 0;
    arena_init(&arena, 1u << 20);
    p = *parts_of_text(slice_from_str(text), &arena);
    for (size_t i = 0; i < p.len; i = parts_block_end(&p, i)) {
        const struct part *last = &p.list[parts_block_end(&p, i) - 1];
        found[len++] = *(last->is_code      ? "c"
                         : last->is_heading ? "h"
                         : last->introduces ? "i"
                                            : "p");
    }
    assert_string_equal(found, wanted);
    arena_release(&arena);
}

static void test_a_listing_is_one_block_with_its_empty_lines(void **state)
{
    (void)state;
    check_blocks("This opens it.\n\nimport gates\n\n# The north one\ngate = gates.find(1)\n\n"
                 "gate.open()",
                 "ic");
}

static void test_a_heading_between_listings_stays_one(void **state)
{
    (void)state;
    check_blocks("gate = find(1)\n\ngate.shut([callback])\n\nShuts the gate.", "chp");
    check_blocks("gate = find(1)\n\nSecond example\n\ngate = find(2)", "chc");
}

static void test_a_repeated_introduction_is_no_part_of_its_listing(void **state)
{
    (void)state;
    check_blocks("These are all settings.\nwidth = 3\nheight = 2", "ic");
    check_blocks("These are all settings.\nthey have no unit", "p");
}

static void test_any_text_has_its_parts_in_order(void **state)
{
    (void)state;
    static const char *const pieces[] = { "\n",   "\n\n", " ",   "a",  "B c d.", ":",    " = ",
                                          "# ",   "(",    ")",   "$ ", "- ",     " // ", "{",
                                          "\xc3", " # ",  " | ", ": ", "1. ",    "2024", "Step 2" };
    struct rand_seeded r;
    rand_seeded_init(&r, test_seed());
    for (int round = 0; round < 3000; round++) {
        char text[128];
        size_t len = 0;
        for (uint64_t n = rand_below(&r.source, 16); n > 0; n--) {
            const char *piece = pieces[rand_below(&r.source, LEN_OF(pieces))];
            memcpy(text + len, piece, strlen(piece));
            len += strlen(piece);
        }
        struct arena arena;
        struct parts p;
        arena_init(&arena, 1u << 20);
        p = *parts_of_text(slice_make(text, len), &arena);
        for (size_t i = 1; i < p.len; i++) {
            assert_true(p.list[i - 1].end <= p.list[i].begin && p.list[i].end <= len);
            assert_in_range(p.list[i].block - p.list[i - 1].block, 0, 1);
        }
        arena_release(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_code_is_told_by_its_signs),
        cmocka_unit_test(test_prose_is_no_code_whatever_it_names),
        cmocka_unit_test(test_a_listing_is_one_block_with_its_empty_lines),
        cmocka_unit_test(test_a_heading_between_listings_stays_one),
        cmocka_unit_test(test_a_repeated_introduction_is_no_part_of_its_listing),
        cmocka_unit_test(test_any_text_has_its_parts_in_order),
    };
    return cmocka_run_group_tests_name("code_block", tests, NULL, NULL);
}
