/* Books: chapters in the order of the package, each with its own HTML. */
#include "tests/extract/office/office_files.h"

#define CONTAINER                                                                       \
    {                                                                                   \
        "META-INF/container.xml",                                                       \
            "<container xmlns='urn:oasis:names:tc:opendocument:xmlns:container'>"       \
            "<rootfiles><rootfile full-path='OEBPS/book.opf'/></rootfiles></container>" \
    }
#define PACKAGE                                                                         \
    {                                                                                   \
        "OEBPS/book.opf",                                                               \
            "<package xmlns='http://www.idpf.org/2007/opf'>"                            \
            "<metadata xmlns:dc='http://purl.org/dc/elements/1.1/'><dc:title>Trees"     \
            "</dc:title><dc:creator>Ann Lee</dc:creator></metadata><manifest>"          \
            "<item id='b' href='./text/../two.xhtml'/>"                                 \
            "<item id='a' href='text/one%201.xhtml'/>"                                  \
            "<item id='gone' href='gone.xhtml'/></manifest><spine><itemref idref='a'/>" \
            "<itemref idref='gone'/><itemref idref='b'/></spine></package>"             \
    }
#define TYPE                               \
    {                                      \
        "mimetype", "application/epub+zip" \
    }

static void test_chapters_come_in_order(void **state)
{
    (void)state;
    static const struct zip_file files[] = {
        TYPE,
        CONTAINER,
        PACKAGE,
        { "OEBPS/two.xhtml", "<html><head><title/></head><body class='x'>"
                             "<div role=\"main\"><!-- note --><p>Pines.</p></div></body></html>" },
        { "OEBPS/text/one 1.xhtml", "<html><body><h1><a id='top'/>Larches</h1>"
                                    "<p title='a > b'>They<br/>turn yellow.</p></body></html>" },
        { NULL, NULL }
    };
    check_archive("test.epub", files,
                  "<title>Trees</title>\n<meta name=\"author\" content=\"Ann Lee\">\n"
                  "<h1>Larches</h1>\n<p>They turn yellow.</p>\n"
                  "<p>Pines.</p>\n");
}

static void test_locked_book_is_refused(void **state)
{
    (void)state;
    static const struct zip_file files[] = {
        TYPE,
        CONTAINER,
        PACKAGE,
        { "META-INF/encryption.xml",
          "<encryption xmlns:e='http://www.w3.org/2001/04/xmlenc#'><e:EncryptedData><e:CipherData>"
          "<e:CipherReference "
          "URI='OEBPS/two.xhtml'/></e:CipherData></e:EncryptedData></encryption>" },
        { NULL, NULL }
    };
    check_archive_refused(files, 0, SHOAL_EDENIED, "copy protection");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_chapters_come_in_order),
        cmocka_unit_test(test_locked_book_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
