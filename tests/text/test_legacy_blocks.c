/* The blocks of passages that were stored without any. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "tests/support/heap.h"
#include "text/legacy_blocks.h"

/* Writes a letter for each block, a dot for each that it lies in, and the cells of rows. */
static void check(const char *text, const char *wanted)
{
    struct arena arena;
    struct document d;
    struct buf out;
    arena_init(&arena, 1u << 20);
    buf_init(&out, 1u << 16);
    assert_int_equal(legacy_blocks(slice_from_str(text), &arena, &d), SHOAL_OK);
    for (const struct block *b = d.blocks; b < d.blocks + d.blocks_len; b++) {
        (void)buf_append_str(&out, b > d.blocks ? " " : "");
        for (uint32_t up = b->parent; up != BLOCK_NONE; up = d.blocks[up].parent) {
            assert_true(d.blocks[up].begin <= b->begin && b->end <= d.blocks[up].end);
            (void)buf_append_char(&out, '.');
        }
        (void)buf_printf(&out, "%c%.0u",
                         b->kind == BLOCK_ROW ? "DHGT"[b->number] : "phlicdtn"[b->kind],
                         b -> is_numbered ? b -> number : 0);
        (void)buf_append_slice(&out, b->name);
        for (uint32_t i = 0; b->kind == BLOCK_ROW && i < b->len; i++) {
            const struct document_cell *c = &d.cells[b->first + i];
            (void)buf_append_char(&out, ',');
            (void)buf_append_slice(&out, d.columns[d.blocks[b->parent].first + c->column].name);
            (void)buf_append_char(&out, '=');
            (void)buf_append_slice(&out, c->value.len > 0 ? c->value : c->text);
        }
    }
    assert_string_equal(buf_cstr(&out), wanted);
    buf_release(&out);
    arena_release(&arena);
}

static void test_headings_lists_and_code_are_found(void **state)
{
    (void)state;
    check("", "");
    check("Setup\n\n1. Fetch.\n  - size: int | None\n2. Run:\n\nmake\n\n3. Rest.\n\nThat is all.",
          "h l .i1 ..p ..l ...i ....p .i2 ..p ..c .i3 ..p p");
    check("Count them.\n\ncat log | grep -c error\n\nx = 1", "p c");
}

static void test_rows_get_their_columns_and_values(void **state)
{
    (void)state;
    check("Boat: Tern | Fee: $1,200.50\nFee: $3\nBoat: Auk | Oars: 2 | Fee: ($7)",
          "t .D,Boat=Tern,Fee=1200.5 .D,Fee=3 .D,Boat=Auk,Fee=-7,Oars=2");
    check("Abroad | Rent | 2026: 4\nAbroad | Less: aid | 2026: 1\nTotal | 2026: 5",
          "t .DAbroad,=Rent,2026=4 .DAbroad,=Less: aid,2026=1 .T,=Total,2026=5");
    check("North | Boat: Tern | Fee: 1\nNorth | Boat: Auk | Fee: 2",
          "t .DNorth,Boat=Tern,Fee=1 .DNorth,Boat=Auk,Fee=2");
    check("| 2026 | 2025\nRent | 418 | 395", "t .H .D,=Rent,2026=418,2025=395");
    check("Bill: No # 1 | Sum: 3\nBill: No # 2 | Sum: 4",
          "t .D,Bill=No # 1,Sum=3 .D,Bill=No # 2,Sum=4");
}

static void test_a_table_goes_on_behind_its_caption(void **state)
{
    (void)state;
    check("Fees\n\nA: x | B: 1\n\nFees\n\nA: y | B: 2\n\nC: z | B: 3",
          "h t .D,A=x,B=1 .n .D,A=y,B=2 t .D,C=z,B=3");
}

static void test_each_failed_allocation(void **state)
{
    (void)state;
    enum shoal_err rc = SHOAL_ENOMEM;
    for (size_t nth = 0; rc != SHOAL_OK; nth++) {
        const size_t live = test_heap_live();
        struct arena arena;
        struct document d;
        arena_init(&arena, 1u << 20);
        test_heap_fail_at(nth);
        rc = legacy_blocks(SLICE_LIT("- a\n  - b\n- c\n\nx = 1\n\nx | B: 1\ny | B: 2"), &arena, &d);
        test_heap_fail_never();
        assert_int_equal(rc, test_heap_failed() ? SHOAL_ENOMEM : SHOAL_OK);
        arena_release(&arena);
        assert_int_equal(test_heap_live(), live);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_headings_lists_and_code_are_found),
        cmocka_unit_test(test_rows_get_their_columns_and_values),
        cmocka_unit_test(test_a_table_goes_on_behind_its_caption),
        cmocka_unit_test(test_each_failed_allocation),
    };
    return cmocka_run_group_tests_name("legacy_blocks", tests, NULL, NULL);
}
