/* Manual pages, subtitles, and files that gzip packed. */
#include "tests/extract/convert.h"

#include <libdeflate.h>

static void test_manual_page(void **state)
{
    (void)state;
    check_converted(
        "tool.1",
        SLICE_LIT(".\\\" a comment\n.de XX\ntext\n..\n.TH TOOL 1 \"May 2023\"\n.SH NAME\ntool \\- "
                  "does it\n"
                  ".SH \"THE OPTIONS\"\n.TP\n\\fB\\-a\\fP, \\fB\\-\\-all\\fP\nShow all\nof "
                  "them.\n.IP \\(bu 2\n"
                  "A point, see\n.BR ls (1)\n.PP\nSay \\(lqhi\\(rq.\n.nf\nint x;\n  y\\en\n.fi\n"),
        "<title>TOOL(1)</title>\n<h1 data-line=\"6\">NAME</h1>\n<p data-line=\"7\">tool - does "
        "it</p>\n"
        "<h1 data-line=\"8\">THE OPTIONS</h1>\n<ul><li data-line=\"10\">-a, --all: Show all of "
        "them.</li>\n"
        "<li data-line=\"14\">A point, see ls(1)</li>\n</ul>\n<p data-line=\"17\">Say “hi”.</p>\n"
        "<pre data-line=\"19\">\nint x;\n  y\\n</pre>\n");
    check_converted("t.8",
                    SLICE_LIT(".Dd May 1, 2023\n.Dt T 8\n.Sh SYNOPSIS\n.Nm t\n.Op Fl a Ar file\n"),
                    "<title>T(8)</title>\n<h1 data-line=\"3\">SYNOPSIS</h1>\n"
                    "<p data-line=\"4\">t -a file</p>\n");
}

static void test_table_of_a_manual_page(void **state)
{
    (void)state;
    check_converted(
        "t.7",
        SLICE_LIT(
            ".TH T 7\n.TS\nallbox tab(:);\nlb l\nl l.\nName:Size\n_\na:T{\nseveral\nlines\nT}\n"
            ".TE\nend\n"),
        "<title>T(7)</title>\n<table data-line=\"6\">\n<tr><td>Name<td>Size\n"
        "<tr data-line=\"8\"><td>a<td>several lines\n</table>\n<p data-line=\"13\">end</p>\n");
}

static void test_subtitles(void **state)
{
    (void)state;
    check_converted(
        "a.srt",
        SLICE_LIT("1\r\n00:00:01,500 --> 00:00:03,000\r\n<i>Hello,</i>\r\nBen.\r\n\r\n"
                  "2\r\n00:00:04,000 --> 00:00:05,000\r\nBen.\r\nHow are you?\r\n"),
        "<title>a.srt</title>\n<p data-line=\"2\">[00:00:01] Hello, Ben. How are you?</p>\n");
    check_converted("a.vtt",
                    SLICE_LIT("WEBVTT\n\nNOTE made by hand\n\n01:02.000 --> 01:03.000 align:start\n"
                              "<v Anna Berg>Yes.\n"),
                    "<title>a.vtt</title>\n<p data-line=\"5\">[01:02] Anna Berg: Yes.</p>\n");
}

static size_t pack(const char *text, size_t len, char *out, size_t size)
{
    struct libdeflate_compressor *packer = libdeflate_alloc_compressor(6);
    assert_non_null(packer);
    size_t packed = libdeflate_gzip_compress(packer, text, len, out, size);
    libdeflate_free_compressor(packer);
    assert_int_not_equal(packed, 0);
    return packed;
}

static void test_packed_file(void **state)
{
    (void)state;
    char packed[512];
    char twice[512];
    struct converted c;
    size_t len = pack("a,b\n", 4, packed, sizeof(packed));
    len += pack("1,2\n", 4, packed + len, sizeof(packed) - len);
    check_converted(
        "t.csv.gz", slice_make(packed, len),
        "<title>t.csv.gz</title>\n<table data-line=\"1\"><thead><tr><th>a<th>b</thead>\n"
        "<tr data-line=\"2\"><td>1<td>2\n</table>\n");
    assert_int_equal(convert(&c, "t.csv.gz", NULL, slice_make(packed, len / 2 - 2)), SHOAL_EPARSE);
    buf_release(&c.text);
    len = pack(packed, len, twice, sizeof(twice));
    assert_int_equal(convert(&c, "t.gz.gz", NULL, slice_make(twice, len)), SHOAL_EUNSUPPORTED);
    buf_release(&c.text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_manual_page),
        cmocka_unit_test(test_table_of_a_manual_page),
        cmocka_unit_test(test_subtitles),
        cmocka_unit_test(test_packed_file),
    };
    return cmocka_run_group_tests_name("kind_man", tests, NULL, NULL);
}
