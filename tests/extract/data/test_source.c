/* Source code and settings: the lines stand, in blocks that belong together, under their sections.
 */
#include "tests/extract/convert.h"

static void test_functions_stay_whole(void **state)
{
    (void)state;
    check_converted(
        "src/a.py",
        SLICE_LIT("#!/usr/bin/python3\nimport os\n\n# Adds.\ndef add(a, b):\n    c = a\n\n"
                  "    return c + b\n\n\ndef no():\n    pass\n"),
        "<title>src/a.py</title>\n"
        "<pre data-line=\"1\">\n#!/usr/bin/python3\nimport os\n\n"
        "# Adds.\ndef add(a, b):\n    c = a\n\n    return c + b\n\n\n"
        "def no():\n    pass</pre>\n");
    check_converted("a.js", SLICE_LIT("f({\r\n  a: 1 < 2,\r\n\r\n});\r\n\r\ng()"),
                    "<title>a.js</title>\n<pre data-line=\"1\">\nf({\n  a: 1 &lt; 2,\n\n});\n"
                    "\ng()</pre>\n");
}

static void test_names_of_files(void **state)
{
    (void)state;
    static const char *const sources[] = { "Makefile",       "x/Dockerfile", "CMakeLists.txt",
                                           "b.CPP",          "access.log.1", "script.sh.bak",
                                           "schema.sql.old", "a.xml" };
    for (size_t i = 0; i < sizeof(sources) / sizeof(sources[0]); i++) {
        char expected[100];
        snprintf(expected, sizeof(expected),
                 "<title>%s</title>\n<pre data-line=\"1\">\na b</pre>\n", sources[i]);
        check_converted(sources[i], SLICE_LIT("a b\n"), expected);
    }
    check_converted("/srv/fish/src/lib/a.c", SLICE_LIT("a b\n"),
                    "<title>src/lib/a.c</title>\n<pre data-line=\"1\">\na b</pre>\n");
    check_converted("LICENSE", SLICE_LIT("a b\n"), "a b\n");
    check_converted("LIESMICH.txt", SLICE_LIT("a b\n"), "a b\n");
    check_converted("run", SLICE_LIT("#!/bin/sh\n"),
                    "<title>run</title>\n<pre data-line=\"1\">\n#!/bin/sh</pre>\n");
}

/* The text ends with a newline. `expected` has the name and the lines of each section. */
static void check_sections(const char *name, const char *text, const char *expected)
{
    struct arena arena;
    struct document d;
    struct buf got;
    arena_init(&arena, 1u << 24);
    buf_init(&got, 1000);
    convert_document(name, slice_from_str(text), &arena, &d);
    assert_true(slice_equal(block_text(&d, d.blocks), slice_make(text, strlen(text) - 1)));
    for (const struct block *b = d.blocks + 1; b < d.blocks + d.blocks_len; b++) {
        assert_int_equal(b->kind, BLOCK_DEFINITION);
        buf_printf(&got, "%.*s %u-%u;", (int)b->name.len, b->name.data, b->line, b->last_line);
    }
    assert_string_equal(buf_cstr(&got), expected);
    buf_release(&got);
    arena_release(&arena);
}

static void test_sections_of_settings(void **state)
{
    (void)state;
    check_sections("a.ini",
                   "; all\na=1\n\n; the server\n[server]\nport = 80\n[remote \"x\"] # y\n"
                   "list = [\n[1, 2],\n]\n",
                   "server 4-6;remote \"x\" 7-10;");
}

static void test_long_values_of_yaml(void **state)
{
    (void)state;
    check_sections("a.yaml",
                   "services: # all\n  web:\n    ports:\n    - 80\n    - 81\n    # more\n\n"
                   "    a: 1\n    b: 2\n    c: 3\n    d: 4\n    e: 5\n    f: 6\n    g: 7\n"
                   "  db:\n    image: pg\nvolumes: {}\n",
                   "services 1-16;web 2-14;");
    check_converted("a.yml", SLICE_LIT("- a: 1\n- b\n"),
                    "<title>a.yml</title>\n<pre data-line=\"1\">\n- a: 1\n- b</pre>\n");
}

/* A program is no document; one with the name of a text is a text that cannot be read. */
static void test_what_is_no_text(void **state)
{
    (void)state;
    static const char wasm[] = "\0asm\1\0\0\0\1\4\1\x60\0\0\3\2\1\0";
    struct converted c;
    assert_int_equal(convert(&c, "a.wasm", NULL, SLICE_LIT(wasm)), SHOAL_EUNSUPPORTED);
    assert_non_null(strstr(c.why.text, "this is a WebAssembly program; Shoal reads"));
    buf_release(&c.text);
    assert_int_equal(convert(&c, "a.txt", NULL, SLICE_LIT(wasm)), SHOAL_EPARSE);
    assert_string_equal(c.why.text, "this is a WebAssembly program, whatever its name says");
    buf_release(&c.text);
}

/* Of a drawing people want the labels. */
static void test_drawings(void **state)
{
    (void)state;
    struct converted c;
    check_converted(
        "a.svg",
        SLICE_LIT("<?xml version=\"1.0\"?>\n<!-- x > y "
                  "-->\n<svg><style>a{b:c}</style><title>Flow</title>\n"
                  "<path d=\"M1 2\"/><text x=\"1\">Start &amp; <tspan>end</tspan></text></svg>"),
        "<title>a.svg</title>\n<p>Flow</p>\n<p>Start &amp; end</p>\n");
    assert_int_equal(convert(&c, "a", NULL, SLICE_LIT("<svg><path d='M1'/></svg>")),
                     SHOAL_EUNSUPPORTED);
    buf_release(&c.text);
}

static void test_pages_of_any_name(void **state)
{
    (void)state;
    static const char page[] = "<?xml version=\"1.0\"?>\n<!-- a -->\n<!DOCTYPE html><p>x";
    check_converted("download", SLICE_LIT(page),
                    "<?xml version=\"1.0\"?>\n<!-- a -->\n<!DOCTYPE html><p>x\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_functions_stay_whole), cmocka_unit_test(test_names_of_files),
        cmocka_unit_test(test_what_is_no_text),      cmocka_unit_test(test_drawings),
        cmocka_unit_test(test_pages_of_any_name),    cmocka_unit_test(test_sections_of_settings),
        cmocka_unit_test(test_long_values_of_yaml),
    };
    return cmocka_run_group_tests_name("kind_source", tests, NULL, NULL);
}
