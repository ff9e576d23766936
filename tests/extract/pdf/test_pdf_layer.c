/* PDF files: layers that are switched off, and words that are covered within their line. */
#include "tests/extract/pdf/drawn_page.h"

#define WARNING "page 1: text that a viewer does not show is left out\n"

#define IN(layer, content) "/OC /" layer " BDC " content " EMC\n"
#define FORM(number, entries, content)                                               \
#number " 0 obj <</Subtype/Form/BBox[0 0 600 800]" entries ">> stream\n" content \
            "\nendstream endobj\n"

static void check_layers(const char *page, const char *forms, const char *content,
                         const char *expected, const char *warnings)
{
    struct buf file;
    struct converted c;
    buf_init(&file, 1u << 20);
    buf_printf(
        &file,
        "%%PDF-1.5\n1 0 obj <</Type/Catalog/Pages 2 0 R"
        "/OCProperties<</OCGs[5 0 R 6 0 R]/D<</OFF[6 0 R]>>>>>> endobj\n"
        "2 0 obj <</Type/Pages/Count 1/Kids[3 0 R]>> endobj\n"
        "3 0 obj <</Type/Page/Parent 2 0 R/MediaBox[0 0 600 800]/Contents 4 0 R %s/Resources<<"
        "/Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>"
        "/XObject<</A 8 0 R/B 9 0 R/C 10 0 R>>/Properties<</On 5 0 R/Off 6 0 R/Both 7 0 R>>>>>> "
        "endobj\n"
        "4 0 obj <</Length %zu>> stream\n%s\nendstream endobj\n"
        "5 0 obj <</Type/OCG/Name(Layer)>> endobj\n6 0 obj <</Type/OCG/Name(Layer)>> endobj\n"
        "7 0 obj <</Type/OCMD/OCGs[5 0 R 6 0 R]/P/AllOn>> endobj\n%s"
        "trailer <</Root 1 0 R>>\n%%%%EOF\n",
        page, strlen(content), content, forms);
    assert_int_equal(convert(&c, "a.pdf", NULL, buf_slice(&file)), SHOAL_OK);
    const char *got = without_mark(&c.text);
    assert_string_equal(strstr(got, "data-page=\"1\">") + strlen("data-page=\"1\">"), expected);
    assert_string_equal(c.warnings, warnings);
    buf_release(&c.text);
    buf_release(&file);
}

static void test_marked_content_obeys_its_layer(void **)
{
    static const char content[] = IN("Off", T(50, 700, "Draft."))
        IN("On", T(50, 700, "Final.") IN("Off", T(50, 600, "No.")))
            IN("Both", T(50, 500, "Neither.")) IN("Off", "1 g 0 0 600 800 re f");
    check_layers("", "", content, "Final.</p>\n", WARNING);
    check_layers("/Rotate 90/CropBox[20 30 590 790]", "", content, "Final.</p>\n", WARNING);
    check_layers("", "", IN("Off", T(50, 700, "Same.")) T(50, 700, "Same."), "Same.</p>\n",
                 WARNING);
    check_layers("", "", IN("On", T(50, 700, "Final.")), "Final.</p>\n", "");
}

static void test_forms_obey_their_layer(void **)
{
    check_layers("",
                 FORM(8, "/OC 5 0 R", T(50, 700, "Final.") "/B Do " IN("Off", T(50, 400, "No.")))
                     FORM(9, "/OC 6 0 R", T(50, 600, "Draft.")) FORM(10, "", T(50, 500, "Marked.")),
                 "/A Do /B Do " IN("Off", "/C Do"), "Final.</p>\n", WARNING);
    /* The recognised text of a scan. */
    check_layers("",
                 FORM(8, "/OC 5 0 R", "3 Tr " T(50, 700, "Final."))
                     FORM(9, "/OC 6 0 R", "3 Tr " T(50, 690, "Draft.")),
                 "q 100 0 0 40 40 680 cm BI /W 1 /H 1 /CS /G /BPC 8 ID 0 EI Q /A Do /B Do",
                 "Final.</p>\n", WARNING);
}

static void test_words_are_hidden_within_their_line(void **)
{
#define LINE TEXT_IN(M, 10, 50, 700, "(Paid to Alice Smith, 1200 euros.)")
    check_page((struct drawn_page){ .content = LINE "97 697 68 12 re f" },
               "<pre>\nPaid to            , 1200 euros.</pre>\n", WARNING);
    check_page((struct drawn_page){ .content = "97 697 68 12 re f " LINE },
               "<pre>\nPaid to            , 1200 euros.</pre>\n", WARNING);
    check_page((struct drawn_page){ .content = "0 0 186 800 re W n " LINE },
               "<pre>\nPaid to Alice Smith, 1200</pre>\n", WARNING);
    check_content("q 0 706 600 90 re W n " LINE "Q q 0 600 600 106 re W n " LINE "Q",
                  "<pre>\nPaid to Alice Smith, 1200 euros.</pre>\n");
    check_content("q 1 1 0 rg 97 697 68 12 re f Q " LINE,
                  "<pre>\nPaid to Alice Smith, 1200 euros.</pre>\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_marked_content_obeys_its_layer),
        cmocka_unit_test(test_forms_obey_their_layer),
        cmocka_unit_test(test_words_are_hidden_within_their_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
