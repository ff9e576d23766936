/* The binary formats of Office: .doc, .xls, .xlsb, .ppt and .msg. With SHOAL_TEST_CORPUS set to a
 * directory, each file is also written there as an input of fuzz_office. */
#include "base/bytes.h"
#include "tests/extract/convert.h"
#include "tests/extract/office/binary_files.h"

#include <stdlib.h>

static struct buf streams[BINARY_STREAMS];

static int setup(void **state)
{
    (void)state;
    for (size_t i = 0; i < BINARY_STREAMS; i++) {
        buf_init(&streams[i], COMPOUND_SHORT_MAX);
    }
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (size_t i = 0; i < BINARY_STREAMS; i++) {
        buf_release(&streams[i]);
    }
    return 0;
}

static void keep_for_fuzzer(enum binary_format format)
{
    char path[4096];
    const char *directory = getenv("SHOAL_TEST_CORPUS");
    if (directory == NULL) {
        return;
    }
    snprintf(path, sizeof(path), "%s/format-%d", directory, (int)format);
    FILE *file = fopen(path, "wb");
    assert_non_null(file);
    fputc((int)format, file);
    for (size_t i = 0; i < BINARY_STREAMS; i++) {
        const uint16_t len = (uint16_t)streams[i].len;
        assert_int_equal(fwrite(&len, sizeof(len), 1, file), 1);
        assert_true(len == 0 || fwrite(streams[i].data, len, 1, file) == 1);
    }
    assert_int_equal(fclose(file), 0);
}

static void check(enum binary_format format, const char *expected)
{
    struct buf file;
    binary_write(&file, format, streams);
    check_converted("file", buf_slice(&file), expected);
    keep_for_fuzzer(format);
    buf_release(&file);
}

static void check_warns(enum binary_format format, const char *warning)
{
    struct buf file;
    struct converted c;
    binary_write(&file, format, streams);
    assert_int_equal(convert(&c, "file", NULL, buf_slice(&file)), SHOAL_OK);
    assert_non_null(strstr(c.warnings, warning));
    buf_release(&c.text);
    buf_release(&file);
}

/* `cut` bytes are taken off the end of the file. */
static void check_refused(enum binary_format format, size_t cut, enum shoal_err rc, const char *why)
{
    struct buf file;
    struct converted c;
    binary_write(&file, format, streams);
    assert_int_equal(convert(&c, "file", NULL, buf_part(&file, 0, file.len - cut)), rc);
    assert_non_null(strstr(c.why.text, why));
    buf_release(&c.text);
    buf_release(&file);
}

/* --- Word ------------------------------------------------------------------------------------- */

#define DOC_TEXT_AT 1024
#define DOC_MAIN_TEXT                                                               \
    "Fees\r"                                                                        \
    "It is 2501 and not due\x02.secret\r"                                           \
    "\x13 HYPERLINK \"http://a.org\"\x14Pay\x15 50 mg \x13 FORMCHECKBOX \x01\x15\r" \
    "Name\aCost\a\aboth\a\a"                                                        \
    "Caf\xE9 \x80\r"
#define DOC_OTHER_TEXT "\x02 In May.\rDoc 7301\r"

/* The properties of the characters up to the end of these words. */
struct doc_span {
    const char *words;
    struct slice properties;
};

static void put_page(struct buf *stream, const struct doc_span *spans, size_t len,
                     bool of_paragraphs)
{
    static const char text[] = DOC_MAIN_TEXT;
    const size_t begin = stream->len;
    const char *end = text;
    pack(stream, "i", DOC_TEXT_AT);
    for (size_t i = 0; i < len; i++) {
        end = strstr(end, spans[i].words) + strlen(spans[i].words);
        pack(stream, "i", (unsigned)(DOC_TEXT_AT + (end - text)));
    }
    for (size_t i = 0; i < len; i++) {
        pack(stream, "bz", spans[i].properties.len == 0 ? 0 : (unsigned)(80 + 12 * i),
             of_paragraphs ? 12 : 0);
    }
    pad(stream, 512);
    stream->data[begin + 511] = (char)len;
    for (size_t i = 0; i < len; i++) {
        char *at = stream->data + begin + 160 + 24 * i;
        at[0] = (char)(of_paragraphs ? spans[i].properties.len / 2 + 1 : spans[i].properties.len);
        memcpy(at + 1, spans[i].properties.data, spans[i].properties.len);
    }
}

/* Enters the bytes since `begin` into the head as the table with this number. */
static size_t end_table(size_t number, size_t begin)
{
    bytes_put_le32(streams[2].data + 0x9A + 8 * number, (uint32_t)begin);
    bytes_put_le32(streams[2].data + 0x9E + 8 * number, (uint32_t)(streams[1].len - begin));
    return streams[1].len;
}

static void test_word_97(void **state)
{
    (void)state;
    const struct slice none = SLICE_LIT("");
    const struct slice in_table = SLICE_LIT("\0\0\x16\x24\1");
    const struct doc_span characters[] = {
        { "250", none },       { "1", SLICE_LIT("\x48\x2A\1") },
        { "and ", none },      { "not", SLICE_LIT("\x37\x08\x81") },
        { ".", none },         { "secret", SLICE_LIT("\x3C\x08\1") },
        { "50 ", none },       { "m", SLICE_LIT("\x4F\x4A\1\0") },
        { "CHECKBOX ", none }, { "\x01", SLICE_LIT("\x06\x08\1\x03\x6A\0\0\0\0") },
    };
    const struct doc_span paragraphs[] = {
        { "Fees\r", SLICE_LIT("\1\0") },
        { "secret\r", none },
        { "\r", SLICE_LIT("\0\0\x0B\x46\1\0") },
        { "Cost\a", in_table },
        { "\a", SLICE_LIT("\0\0\x16\x24\1\x17\x24\1\x04\x34\1\x08\xD6\x08\0\2\0\0\x10\0\x20\0") },
        { "both\a", in_table },
        { "\a", SLICE_LIT("\0\0\x16\x24\1\x17\x24\1\x08\xD6\x06\0\1\0\0\x20\0") },
    };
    const int main_len = (int)strlen(DOC_MAIN_TEXT);
    const int all = main_len + (int)strlen(DOC_OTHER_TEXT);
    struct buf *tables = &streams[1];
    struct buf *stream = &streams[2];
    pack(&streams[0], "zihz", 68, 0xFFFFFFFFu, 1 | 1 << 2, 10);
    pack(stream, "hhziiiz", 0xA5EC, 0xC1, 0x48, main_len, 10, 9, DOC_TEXT_AT - 0x58);
    pack(stream, "s", DOC_MAIN_TEXT DOC_OTHER_TEXT);
    pad(stream, 512);
    put_page(stream, characters, sizeof(characters) / sizeof(characters[0]), false);
    put_page(stream, paragraphs, sizeof(paragraphs) / sizeof(paragraphs[0]), true);
    pack(tables, "biiihih", 2, 16, 0, all, 0, 0x40000000 | 2 * DOC_TEXT_AT, 0);
    size_t at = end_table(33, 0);
    pack(tables, "iii", DOC_TEXT_AT, 1536, 3);
    at = end_table(12, at);
    pack(tables, "iii", DOC_TEXT_AT, 1536, 4);
    at = end_table(13, at);
    pack(tables, "hhhhhhhz", 4, 2, 10, 0, 14, 1, 0xFFF1, 10); /* the style 1 is the first heading */
    at = end_table(1, at);
    pack(tables, "iih", (unsigned)strcspn(DOC_MAIN_TEXT, "\x02"), main_len, 1);
    at = end_table(2, at);
    pack(tables, "ii", 0, 10);
    at = end_table(3, at);
    pack(tables, "hhbbzwh", 2, 0, 0, 53, 39, "Symbol", 0);
    at = end_table(15, at);
    pack(tables, "hizbb", 1, 77, 22, 1, 0);
    (void)end_table(73, at);
    pack(tables, "ibzhhh", 2, 4, 23, 2, 0, ')');
    at = tables->len;
    pack(tables, "iizi", 1, 77, 12, 0);
    (void)end_table(74, at);
    pack(&streams[3], "ziiiiiiis", 44, 48, 0, 1, 2, 16, 0x1E, 13, "Our fee list");
    check(BINARY_DOC, "<title>Our fee list</title>\n<p>Doc 7301</p>\n<h1>Fees</h1>\n"
                      "<p>It is 250^1 and due[1]. [struck out: not]</p>\n<p>[1] In May.</p>\n"
                      "<ul><li>b) Pay (http://a.org) 50 μg ☒</li>\n</ul>\n"
                      "<table><thead><tr><th>Name<th>Cost</thead>\n<tr><td>both\n</table>\n"
                      "<p>Café €</p>\n");
    check_refused(BINARY_DOC, 4096, SHOAL_EPARSE, "damaged");
    stream->data[0x0B] = 1;
    check_refused(BINARY_DOC, 0, SHOAL_EDENIED, "needs a password");
}

static void test_word_95_is_bare_text_with_a_warning(void **state)
{
    (void)state;
    struct buf file;
    struct converted c;
    pack(&streams[2], "hhziis", 0xA5DC, 101, 20, 32, 32 + 17,
         "A\aB\a\ap\x13PAGE\x14"
         "7\x15.\r\r");
    binary_write(&file, BINARY_DOC, streams);
    assert_int_equal(convert(&c, "file", NULL, buf_slice(&file)), SHOAL_OK);
    assert_string_equal(without_mark(&c.text), "<p>A B</p>\n<p>p7.</p>\n");
    assert_non_null(strstr(c.warnings, "Word 6 or 95"));
    buf_release(&c.text);
    buf_release(&file);
    /* A quick save leaves pieces, which may be in UTF-16. */
    buf_reset(&streams[2]);
    pack(&streams[2], "hhzhziibiiihihw", 0xA5DC, 104, 6, 0x1004, 0x154, 0x168, 21, 2, 16, 0, 5, 0,
         0x17D, 0, "Caf\xE9\r");
    binary_write(&file, BINARY_DOC, streams);
    check_converted("file", buf_slice(&file), "<p>Café</p>\n");
    buf_release(&file);
}

/* --- Excel ------------------------------------------------------------------------------------ */

#define EXCEL_EXPECTED                                                                 \
    "<h1>Stock</h1>\n<table data-line=\"1\"><thead><tr><th>Wood<th>Area m^2</thead>\n" \
    "<tr data-line=\"2\"><td>Oak<td>25%\n<tr data-line=\"3\"><td>Oak<td>1.5\n</table>\n"

static void test_excel_97(void **state)
{
    (void)state;
    struct buf *s = &streams[0];
    pack(s, "hhhh", 0x809, 4, 0x600, 5);
    pack(s, "hhzhhz", 0x31, 16, 6, 400, 0, 6);
    pack(s, "hhzhhz", 0x31, 16, 6, 400, 1, 6);
    pack(s, "hhhhhhhh", 0xE0, 4, 0, 0, 0xE0, 4, 0, 9);
    pack(s, "hhihbbs", 0x85, 9, 0, 1, 1, 0, "H");
    const size_t offset_at = s->len + 4;
    pack(s, "hhihbbs", 0x85, 13, 0, 0, 5, 0, "Stock");
    /* The second text goes on in another record, with characters of two bytes, and has a run. */
    pack(s, "hhiihbshbhs", 0xFC, 24, 2, 2, 4, 0, "Wood", 7, 8, 1, "Area");
    pack(s, "hhbwhh", 0x3C, 11, 1, " m2", 6, 1);
    pack(s, "hh", 0x0A, 0);
    bytes_put_le32(s->data + offset_at, (uint32_t)s->len);
    pack(s, "hhhh", 0x809, 4, 0x600, 0x10);
    pack(s, "hhhhhi", 0x27E, 10, 2, 1, 0, 150 << 2 | 3);
    pack(s, "hhhhhihhhhhi", 0xFD, 10, 0, 0, 0, 0, 0xFD, 10, 0, 1, 0, 1);
    pack(s, "hhhhhzh", 0x06, 14, 1, 0, 0, 6, 0xFFFF);
    pack(s, "hhhbs", 0x207, 6, 3, 0, "Oak");
    pack(s, "hhhhhd", 0x203, 14, 1, 1, 1, 0.25);
    pack(s, "hhhzi", 0x208, 16, 3, 10, 0x20);
    pack(s, "hhhhhd", 0x203, 14, 3, 1, 0, 99.0);
    pack(s, "hhhhhhh", 0xE5, 10, 1, 1, 2, 0, 0);
    pack(s, "hh", 0x0A, 0);
    check(BINARY_XLS, EXCEL_EXPECTED);
    check_warns(BINARY_XLS, "hidden sheets");
    s->data[8] = 0x2F;
    check_refused(BINARY_XLS, 0, SHOAL_EDENIED, "needs a password");
}

static void test_binary_workbook(void **state)
{
    (void)state;
    struct buf *s = &streams[3];
    pack(&streams[0], "bbbiiiwiw", 0x9C, 1, 20, 1, 1, 1, "w", 1, "H");
    pack(&streams[0], "bbbiiiwiw", 0x9C, 1, 28, 0, 2, 1, "w", 5, "Stock");
    pack(&streams[1], "bbzhhbbzhh", 43, 8, 4, 400, 0, 43, 8, 4, 400, 1);
    pack(&streams[1], "bbbbbhhhbbhhh", 0xE9, 4, 0, 47, 6, 0, 0, 0, 47, 6, 0, 9, 0);
    pack(&streams[2], "bbbiwihh", 19, 27, 1, 7, "Area m2", 1, 6, 1);
    pack(s, "bbizbbiiiwbbiii", 0, 12, 0, 8, 6, 20, 0, 0, 4, "Wood", 7, 12, 1, 0, 0);
    pack(s, "bbizbbiiiwbbid", 0, 12, 1, 8, 8, 18, 0, 0, 3, "Oak", 16, 12, 1, 0.25);
    pack(s, "bbizbbiii", 0, 12, 2, 8, 2, 12, 1, 0, 150 << 2 | 3);
    pack(s, "bbizbbbiid", 0, 12, 3, 7, 0x10, 5, 16, 1, 0, 99.0);
    pack(s, "bbbiiii", 0xB0, 1, 16, 1, 2, 0, 0);
    check(BINARY_XLSB, EXCEL_EXPECTED);
    check_warns(BINARY_XLSB, "hidden sheets");
}

/* --- PowerPoint ------------------------------------------------------------------------------- */

/* Returns the record's offset, for end_record(). */
static size_t begin_record(unsigned type)
{
    pack(&streams[1], "hhi", 0, type, 0);
    return streams[1].len - 8;
}

static void end_record(size_t at)
{
    bytes_put_le32(streams[1].data + at + 4, (uint32_t)(streams[1].len - at - 8));
}

static void put_text(unsigned type, const char *text)
{
    pack(&streams[1], "hhiihhis", 0, 3999, 4, type, 0, 4008, (unsigned)strlen(text), text);
}

/* NULL: the first text of the outline. The last letter of another is raised. */
static void put_shape(int left, int top, const char *text)
{
    const size_t shape = begin_record(0xF004);
    pack(&streams[1], "hhihhhh", 0, 0xF010, 8, top, left, left + 100, top + 20);
    const size_t box = begin_record(0xF00D);
    if (text == NULL) {
        pack(&streams[1], "hhii", 0, 3998, 4, 0);
    } else {
        const unsigned len = (unsigned)strlen(text);
        put_text(4, text);
        pack(&streams[1], "hhiihiiiiih", 0, 4001, 28, len + 1, 0, 0, len - 1, 0, 2, 0x80000, 30);
    }
    end_record(box);
    end_record(shape);
}

static unsigned put_slide(const char *text, unsigned flags)
{
    const size_t slide = begin_record(1006);
    pack(&streams[1], "hhizh", 0, 1017, 12, 10, flags);
    const size_t records[] = { slide, begin_record(1036), streams[1].len, streams[1].len + 8 };
    (void)begin_record(0xF002);
    (void)begin_record(0xF003);
    end_record(begin_record(0xF004));
    put_shape(0, 200, text);
    put_shape(0, 100, "Above");
    put_shape(0, 0, NULL);
    for (size_t i = 0; i < sizeof(records) / sizeof(records[0]); i++) {
        end_record(records[i]);
    }
    return (unsigned)slide;
}

static void test_powerpoint_97(void **state)
{
    (void)state;
    struct buf *s = &streams[1];
    const size_t document = begin_record(1000);
    const size_t list = begin_record(4080);
    pack(s, "hhiiz", 0, 1011, 20, 2, 16);
    put_text(0, "Hidden");
    pack(s, "hhiiz", 0, 1011, 20, 3, 16);
    put_text(0, "Limits");
    end_record(list);
    end_record(document);
    const unsigned hidden = put_slide("Hidden", 4);
    const unsigned old = put_slide("Old", 0);
    unsigned at = (unsigned)s->len;
    pack(s, "hhiiiii", 0, 6002, 16, 3 << 20 | 1, 0, hidden, old);
    const unsigned edit = (unsigned)s->len;
    pack(s, "hhiziii", 0, 4085, 20, 8, 0, at, 1);
    const unsigned saved_again = put_slide("105", 0);
    at = (unsigned)s->len;
    pack(s, "hhiii", 0, 6002, 8, 1 << 20 | 3, saved_again);
    pack(&streams[0], "zi", 16, (unsigned)s->len);
    pack(s, "hhiziii", 0, 4085, 20, 8, edit, at, 1);
    check(BINARY_PPT, "<h1 data-page=\"2\">Limits</h1>\n<p>Above</p>\n<p>10^5</p>\n");
    bytes_put_le32(streams[0].data + 12, 0xF3D1C4DFu);
    check_refused(BINARY_PPT, 0, SHOAL_EDENIED, "needs a password");
}

/* --- Outlook ---------------------------------------------------------------------------------- */

static void test_outlook(void **state)
{
    (void)state;
    pack(&streams[0], "w", "Lunch");
    pack(&streams[1], "s", "\xC8\xE2\xE0\xED");
    /* A reference to the first six bytes of the window, five letters, and the end. */
    pack(&streams[2], "zsibbbsbb", 8, "LZFu", 0, 0x41, 0, 4, " Hi.}", 218 >> 4, (218 & 15) << 4);
    pack(&streams[3], "zhhiii", 32, 3, 0x3FFD, 0, 1251, 0);
    pack(&streams[3], "hhiii", 0x40, 0x39, 0, 0xE1C8C000u, 0x01BF53EBu);
    pack(&streams[4], "s", "Soup.");
    pack(&streams[5], "w", "menu.txt");
    pack(&streams[6], "w", "Earlier");
    pack(&streams[7], "w", "At noon?");
    check(BINARY_MSG, "<title>Lunch</title>\n<meta name=\"author\" content=\"Иван\">\n"
                      "<meta name=\"date\" content=\"2000-01-01T00:05:16Z\">\n"
                      "<p>Subject: Lunch</p>\n"
                      "<p>From: Иван<br>Date: 2000-01-01T00:05:16Z</p>\n<p>Hi.</p>\n"
                      "<h1>menu.txt</h1>\n<p>Soup.</p>\n<h1>Earlier</h1>\n<p>At noon?</p>\n");
}

static void test_outlook_keeps_tables(void **state)
{
    (void)state;
    static const struct compound_entry entries[3] = { { .name = "__substg1.0_1000001F" },
                                                      { .name = "__substg1.0_10130102" } };
    struct buf file;
    struct converted c;
    pack(&streams[0], "w", "Part\nPrice\nRope\n12");
    pack(&streams[1], "s", "<table><tr><th>Part<th>Price<tr><td>Rope<td>12</table>");
    compound_write(&file, entries, streams);
    assert_int_equal(convert(&c, "file", NULL, buf_slice(&file)), SHOAL_OK);
    assert_int_equal(count_words(&c, "<td>Rope<td>12"), 1);
    buf_release(&c.text);
    buf_release(&file);
}

static void test_other_compound_files_are_refused(void **state)
{
    (void)state;
    static const struct compound_entry entries[][2] = { { { .name = "EncryptedPackage" } },
                                                        { { .name = "VisioDocument" } } };
    for (size_t i = 0; i < 2; i++) {
        struct buf file;
        struct converted c;
        compound_write(&file, entries[i], streams);
        assert_int_equal(convert(&c, "file", NULL, buf_slice(&file)),
                         i == 0 ? SHOAL_EDENIED : SHOAL_EUNSUPPORTED);
        buf_release(&c.text);
        buf_release(&file);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_word_97, setup, teardown),
        cmocka_unit_test_setup_teardown(test_word_95_is_bare_text_with_a_warning, setup, teardown),
        cmocka_unit_test_setup_teardown(test_excel_97, setup, teardown),
        cmocka_unit_test_setup_teardown(test_binary_workbook, setup, teardown),
        cmocka_unit_test_setup_teardown(test_powerpoint_97, setup, teardown),
        cmocka_unit_test_setup_teardown(test_outlook, setup, teardown),
        cmocka_unit_test_setup_teardown(test_outlook_keeps_tables, setup, teardown),
        cmocka_unit_test_setup_teardown(test_other_compound_files_are_refused, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
