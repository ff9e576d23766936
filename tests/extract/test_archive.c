/* Archives: each file under its path, and a warning for each that is not read. */
#include "tests/extract/office/office_files.h"

static void test_files_stand_under_their_paths(void **state)
{
    (void)state;
    static const struct zip_file files[] = {
        { "word/b.txt", "Lower case." },
        { "word/B.txt", "Upper case." },
        { "word/", "" },
        { "bad.pdf", "%PDF-1.4 cut off" },
        { "K\x94ln.csv", "a,b\n1,2\n" },
        { ".git/config", "hidden" },
        { "__MACOSX/x", "attributes" },
        { "word/b.txt~", "An earlier version." },
        { "word/~$lease.docx", "Ann" },
        { NULL, NULL },
    };
    struct buf bytes;
    struct converted c;
    zip_write(&bytes, files, 0);
    assert_int_equal(convert(&c, "all.zip", NULL, buf_slice(&bytes)), SHOAL_OK);
    assert_int_equal(count_words(&c, "<h1"), 4);
    assert_int_equal(count_words(&c, "word/b.txt</h1>\n<p>Lower case.</p>"), 1);
    assert_int_equal(count_words(&c, "word/B.txt</h1>\n<p>Upper case.</p>"), 1);
    assert_int_equal(count_words(&c, "Köln.csv</h1>\n<table"), 1);
    assert_non_null(strstr(c.warnings, "bad.pdf is not read: damaged"));
    assert_non_null(strstr(c.warnings, "editors' copies and system files in it are left out"));
    buf_release(&c.text);
    assert_int_equal(convert(&c, "all.jar", NULL, buf_slice(&bytes)), SHOAL_EUNSUPPORTED);
    buf_release(&c.text);
    buf_release(&bytes);
}

static void test_an_archive_without_a_readable_file_is_refused(void **state)
{
    (void)state;
    static const struct zip_file text[] = { { "a.txt", "Text." }, { NULL, NULL } };
    static const struct zip_file none[] = { { "a.pdf", "%PDF-1.4" }, { NULL, NULL } };
    check_archive_refused(text, 1, SHOAL_EDENIED, "needs a password");
    check_archive_refused(none, 0, SHOAL_EUNSUPPORTED, "without a document");
}

static void test_archives_in_one_another_have_a_bound(void **state)
{
    (void)state;
    static const struct zip_file outer[] = { { "in.zip", "" }, { NULL, NULL } };
    struct buf bytes;
    zip_write(&bytes, (const struct zip_file[]){ { "a.txt", "Deep." }, { NULL, NULL } }, 0);
    for (int depth = 1; depth <= MARKUP_INNER_MAX + 1; depth++) {
        struct converted c;
        struct buf inner = bytes;
        assert_int_equal(convert(&c, "a.zip", NULL, buf_slice(&inner)),
                         depth <= MARKUP_INNER_MAX ? SHOAL_OK : SHOAL_ETOOBIG);
        zip_write_bytes(&bytes, outer, &inner, 0);
        buf_release(&inner);
        buf_release(&c.text);
    }
    buf_release(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_files_stand_under_their_paths),
        cmocka_unit_test(test_an_archive_without_a_readable_file_is_refused),
        cmocka_unit_test(test_archives_in_one_another_have_a_bound),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
