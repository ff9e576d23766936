/* Definitions: their names and lines in several languages, and that any text gives valid ones. */
#include "base/scan.h"
#include "extract/code/definitions.h"
#include "tests/extract/convert.h"

/* Asserts that they nest, and prints "name first-last " for each. */
static void print_definitions(const char *name, struct slice text, struct buf *out)
{
    struct buf found;
    buf_init(&found, 1u << 20);
    buf_init(out, 1u << 20);
    assert_int_equal(definitions__find(syntax__find(name, text), text, &found), SHOAL_OK);
    const struct code_definition *d = (const void *)found.data;
    for (size_t i = 0; i < found.len / sizeof(*d); i++) {
        assert_true(d[i].begin < d[i].end && d[i].end <= text.len);
        for (size_t k = 0; k < i; k++) {
            assert_true(d[k].begin < d[i].begin && (d[k].end < d[i].begin || d[k].end >= d[i].end));
        }
        buf_printf(out, "%.*s %zu-%zu ", (int)d[i].name.len, d[i].name.data,
                   1 + lines_count_ends(slice_make(text.data, d[i].begin)),
                   1 + lines_count_ends(slice_make(text.data, d[i].end)));
    }
    buf_release(&found);
}

static const struct {
    const char *name, *text, *expected;
} programs[] = {
    { "a.py",
      "import os\n\n# A till.\n@made(\n  1,\n)\nclass Till:\n    '''\ndef no():\n'''\n"
      "    async def pay(\n        a,\n    ):\n        return '('\n\nx = {\n}\n",
      "Till 3-14 pay 11-14 " },
    { "run", "#!/usr/bin/env python3\r\n\r\ndef f():\r\n\tpass\r\n", "f 3-4 " },
    { "a.c",
      "int no(void);\n/* Pays\n * {. */\nstruct till *\npay(int a)\n{\n  each(a) {\n  }\n#if X\n"
      "fail:\n  return '}';\n}\nstruct till t = {\n};\nstruct till {\n};\n",
      "pay 2-12 till 15-16 " },
    { "a.c", "int a() {\n#if X\n  if (x) {\n#else\n  if (y) {\n#endif\n  }\n}\nint b() {\n}\n",
      "a 1-8 b 9-10 " },
    { "a.cpp", "namespace n {\nclass A : B {\npublic:\n  A() : b(1) {}\n};\nA::~A()\n{\n}\n}\n",
      "A 2-5 A 4-4 A::~A 6-8 " },
    { "a.go",
      "type T struct {\n}\n// Pay pays.\nfunc (t *T) Pay() {\n\tgo func() error {\n\t}()\n"
      "\ts := `\nfunc no() {\\`\n}\n",
      "T 1-2 Pay 3-9 " },
    { "a.rs",
      "impl<'a> Show for T<'a>\nwhere\n    T: X,\n{\n    #[inline]\n    pub(crate) fn f() {\n"
      "        r#\"\"}\"#; /* /* */ } */\n    }\n}\n",
      "T 1-9 f 5-8 " },
    { "A.java",
      "class A {\n  @Override\n  List<B> f(int a)\n      throws E {\n    if (a < 1) {\n    }\n"
      "    new B() {\n    };\n  }\n}\n",
      "A 1-10 f 2-9 " },
    { "a.ts",
      "export const f = async (a) => {\n  a.split(/[{']/)\n}\ntest('x', () => {\n})\n"
      "class B {\n  get c(): number {\n  }\n}\n",
      "f 1-3 B 6-9 c 7-8 " },
    { "a.rb", "class A\n  def f\n    1\n  end\nend\nputs 1\n", "A 1-5 f 2-4 " },
    { "a.sh", "f() {\n  echo ${#a}\n}\nf\n", "f 1-3 " },
};
#define PROGRAMS (sizeof(programs) / sizeof(programs[0]))

static void test_names_and_lines(void **state)
{
    (void)state;
    for (size_t i = 0; i < PROGRAMS; i++) {
        struct buf got;
        print_definitions(programs[i].name, slice_from_str(programs[i].text), &got);
        assert_string_equal(buf_cstr(&got), programs[i].expected);
        buf_release(&got);
    }
}

static void test_broken_programs_give_ranges_that_nest(void **state)
{
    (void)state;
    for (size_t i = 0; i < PROGRAMS * PROGRAMS; i++) {
        const char *first = programs[i / PROGRAMS].text;
        for (size_t cut = line_end(slice_from_str(first), 0) + 1; cut < strlen(first); cut++) {
            char text[1024];
            struct buf got;
            (void)snprintf(text, sizeof(text), "%.*s%s", (int)cut, first,
                           programs[i % PROGRAMS].text);
            print_definitions(programs[i / PROGRAMS].name, slice_from_str(text), &got);
            buf_release(&got);
        }
    }
}

static void test_a_file_is_one_block_byte_for_byte(void **state)
{
    (void)state;
    const struct slice text = SLICE_LIT("class A:  \r\n\r\n\r\n\tdef f():\r\n\t\t'a\xC2\xA0<'");
    struct arena arena;
    struct document d;
    arena_init(&arena, 1u << 20);
    convert_document("a.py", text, &arena, &d);
    assert_int_equal(d.blocks_len, 3);
    assert_true(slice_equal(block_text(&d, &d.blocks[0]), text));
    assert_true(d.blocks[0].kind == BLOCK_CODE && slice_is(d.blocks[0].name, "python"));
    assert_true(d.blocks[2].parent == 1 && slice_is(d.blocks[2].name, "f"));
    assert_int_equal(d.blocks[2].line, 4);
    arena_release(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_and_lines),
        cmocka_unit_test(test_broken_programs_give_ranges_that_nest),
        cmocka_unit_test(test_a_file_is_one_block_byte_for_byte),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
