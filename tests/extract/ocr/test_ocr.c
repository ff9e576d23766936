/* OCR: scans and pictures are read however they lie, and what is missing for that is named. */
#include "tests/extract/ocr/scanner.h"

#include <stdlib.h>
#include <unistd.h>

#define INSTALLED "/usr/share/tesseract-ocr/5/tessdata"
#define LINES(text) "BT /F 12 Tf 15 TL 30 220 Td " text " ET"

static const char lease[] = LINES("(The tenant pays a monthly rent of 640 eu-)' "
                                  "(ros for the flat, and waters the garden.)'");
static const char lease_read[] = "rent of 640 euros for the flat, and waters the garden.";
static const char german[] = LINES("(Die Geb\374hr f\374r den Schl\374ssel ist nicht in der)' "
                                   "(Miete enthalten und wird mit dem Einzug f\344llig.)'");

static void load(const char *setting)
{
    ocr_setup(&(struct ocr_setup){ .setting = setting });
    assert_int_equal(ocr_load(NULL), SHOAL_OK);
}

static int unload(void **state)
{
    (void)state;
    ocr_unload();
    return unsetenv("TESSDATA_PREFIX");
}

/* Loads OCR as on a machine that has only these languages. NULL ends the list. */
static void load_only(const char *const *languages)
{
    char directory[] = "/tmp/shoal-tessdata-XXXXXX";
    char links[4][256];
    size_t len = 0;
    assert_non_null(mkdtemp(directory));
    for (; languages[len] != NULL; len++) {
        char target[256];
        snprintf(target, sizeof(target), INSTALLED "/%s.traineddata", languages[len]);
        snprintf(links[len], sizeof(links[len]), "%s/%s.traineddata", directory, languages[len]);
        assert_int_equal(symlink(target, links[len]), 0);
    }
    assert_int_equal(setenv("TESSDATA_PREFIX", directory, 1), 0);
    load(EXTRACT_OCR_AUTO);
    while (len > 0) {
        assert_int_equal(unlink(links[--len]), 0);
    }
    assert_int_equal(rmdir(directory), 0);
}

static void check_has(const char *text, const char *wanted)
{
    if (text == NULL || strstr(text, wanted) == NULL) {
        fail_msg("\"%s\" is not in\n%s", wanted, text == NULL ? "" : text);
    }
}

static void check_reader(const char *wanted)
{
    char reader[READER_BYTES_MAX];
    ocr_print_reader(reader);
    assert_string_equal(reader + strcspn(reader, " "), wanted);
}

/* Releases the pixels. */
static enum shoal_err read_pixels(struct buf *pixels, struct converted *c)
{
    struct buf file;
    write_tiff(pixels, 1, SHEET_PIXELS, &file);
    const enum shoal_err rc = convert(c, "scan.tif", NULL, buf_slice(&file));
    buf_release(&file);
    buf_release(pixels);
    return rc;
}

static enum shoal_err read_picture(const char *content, int turn, struct converted *c)
{
    struct buf pixels;
    scan_sheet(content, turn, &pixels);
    return read_pixels(&pixels, c);
}

static void check_picture(const char *content, int turn, const char *wanted)
{
    struct converted c;
    if (read_picture(content, turn, &c) != SHOAL_OK) {
        fail_msg("%s", c.why.text);
    }
    check_has(buf_cstr(&c.text), wanted);
    assert_string_equal(c.warnings, "");
    buf_release(&c.text);
}

/* A typed page, a scan that is stored sideways, and a scan with a typed line. */
static void read_letter(struct converted *c)
{
    struct buf pixels[2];
    struct buf file;
    scan_sheet(lease, 3, &pixels[0]);
    scan_sheet(LINES("(We have bought two ladders.)'"), 0, &pixels[1]);
    const struct sheet sheets[] = {
        { .content = LINES("(Here is the signed lease, and)'") },
        { .content = "", .picture = &pixels[0], .rotation = 90 },
        { .content = "BT /F 12 Tf 30 100 Td (Scanned by Xq0Il1) Tj ET", .picture = &pixels[1] },
    };
    write_pdf(sheets, 3, &file);
    assert_int_equal(convert(c, "letter.pdf", NULL, buf_slice(&file)), SHOAL_OK);
    buf_release(&file);
    buf_release(&pixels[0]);
    buf_release(&pixels[1]);
}

static void test_scanned_pages_among_typed_ones_are_read_and_marked(void **state)
{
    (void)state;
    struct converted c;
    load(EXTRACT_OCR_AUTO);
    read_letter(&c);
    check_has(buf_cstr(&c.text), "signed lease, and</p>");
    check_has(buf_cstr(&c.text), lease_read);
    check_has(buf_cstr(&c.text), "two ladders");
    assert_int_equal(count_words(&c, "Scanned by Xq0Il1"), 1);
    assert_int_equal(count_words(&c, "Scanned"), 1);
    assert_int_equal(count_words(&c, "data-page=\"1\" data-ocr"), 0);
    assert_int_equal(count_words(&c, "data-page=\"2\" data-ocr=\"1\""), 1);
    assert_string_equal(c.warnings, "");
    check_reader(" ocr=auto");
    buf_release(&c.text);
}

static void test_scanned_pages_that_are_not_read_warn(void **state)
{
    (void)state;
    struct converted c;
    load_only((const char *[]){ NULL });
    read_letter(&c);
    check_has(c.warnings, "page 2: it has only pictures, and OCR has no language: install the "
                          "package tesseract-ocr-eng\npage 3: it has a large picture");
    check_has(buf_cstr(&c.text), "Scanned by");
    check_reader(" ocr=auto lacks=any");
    buf_release(&c.text);
}

static void test_turned_and_slanted_pictures_are_set_upright(void **state)
{
    (void)state;
    char slanted[256];
    load(EXTRACT_OCR_AUTO);
    check_picture(lease, 1, lease_read);
    check_picture(lease, 3, lease_read);
    snprintf(slanted, sizeof(slanted), "0.996 -0.087 0.087 0.996 0 0 cm %s", lease);
    check_picture(slanted, 2, lease_read);
}

static void test_light_letters_on_a_dark_ground_are_read(void **state)
{
    (void)state;
    char dark[256];
    load("eng");
    snprintf(dark, sizeof(dark), "0.1 g 0 0 288 288 re f 0.9 g %s", lease);
    check_picture(dark, 0, lease_read);
}

static void test_a_ruled_table_with_a_dark_head_is_read_whole(void **state)
{
    (void)state;
    struct converted c;
    load("eng");
    assert_int_equal(
        read_picture("0.35 g 30 200 220 22 re f 0.5 w 30 140 220 60 re 30 160 220 20 re 140 140 m "
                     "140 222 l S "
                     "BT /F 12 Tf 1 g 33 207 Td (Room) Tj 110 0 Td (Price in euros) Tj 0 g "
                     "-110 -21 Td (Garden hall) Tj 110 0 Td (120.50) Tj -110 -20 Td (Library) Tj "
                     "110 0 Td (48) Tj "
                     "-110 -20 Td (Tower room) Tj 110 0 Td (75) Tj ET",
                     2, &c),
        SHOAL_OK);
    check_has(buf_cstr(&c.text), "<th>Room<th>Price in euros");
    check_has(buf_cstr(&c.text), "<td>Garden hall<td>120.50\n");
    check_has(buf_cstr(&c.text), "<td>Library<td>48\n");
    buf_release(&c.text);
}

static void test_dots_that_lead_to_a_price_are_no_words(void **state)
{
    (void)state;
    struct converted c;
    load("eng");
    assert_int_equal(
        read_picture(LINES("(Soup . . . . . . . . . . . . . . . . . . . . . . . . . . . . . 4.50)' "
                           "(Apple pie .................................................. 3.20)'"),
                     0, &c),
        SHOAL_OK);
    check_has(buf_cstr(&c.text), "4.50");
    check_has(buf_cstr(&c.text), "Apple pie");
    assert_int_equal(count_words(&c, "."), 2);
    buf_release(&c.text);
}

static void test_each_page_of_a_tiff_file_is_read_in_its_language(void **state)
{
    (void)state;
    struct buf pages[3];
    struct buf file;
    struct converted c;
    load(EXTRACT_OCR_AUTO);
    scan_sheet(german, 0, &pages[0]);
    scan_sheet("", 0, &pages[1]);
    scan_sheet(lease, 0, &pages[2]);
    write_tiff(pages, 3, SHEET_PIXELS, &file);
    assert_int_equal(convert(&c, "fax.tif", NULL, buf_slice(&file)), SHOAL_OK);
    check_has(buf_cstr(&c.text), "Die Gebühr für den Schlüssel");
    check_has(without_mark(&c.text), "data-page=\"3\" data-ocr=\"1\">The tenant");
    assert_int_equal(count_words(&c, "<meta"), 0);
    assert_string_equal(c.warnings, "page 2: OCR finds no text in it\n");
    for (size_t i = 0; i < 3; i++) {
        buf_release(&pages[i]);
    }
    buf_release(&file);
    buf_release(&c.text);
}

static void test_a_missing_language_is_named(void **state)
{
    (void)state;
    static const char greek[] =
        "BT /S 12 Tf 15 TL 20 260 Td (to plhrwma tou ploiou efuge apo to limani)' "
        "(thn deutera kai ftanei sthn aqhna to prwi)' (oi epibatev perimenoun sto katastrwma)' "
        "(gia thn anacwrhsh me tiv aposkeuev touv)' ET";
    struct converted c;
    load_only((const char *[]){ "eng", "osd", NULL });
    assert_int_equal(read_picture(german, 0, &c), SHOAL_OK);
    check_has(buf_cstr(&c.text), "Miete enthalten");
    check_has(c.warnings, "page 1: it seems to be in German");
    check_has(c.warnings, "install the package tesseract-ocr-deu\n");
    buf_release(&c.text);
    assert_int_equal(read_picture(greek, 0, &c), SHOAL_EUNSUPPORTED);
    check_has(c.why.text, "install the package tesseract-ocr-ell");
    check_reader(" ocr=auto lacks=deu+ell");
    buf_release(&c.text);
}

static void test_given_languages_are_used_or_refused(void **state)
{
    struct errbuf why = { 0 };
    load("deu+eng");
    check_picture(LINES("(Schl\374ssel\374bergabe f\344llig)'"), 0, "Schlüsselübergabe fällig");
    check_reader(" ocr=deu+eng");
    assert_int_equal(unload(state), 0);
    ocr_setup(&(struct ocr_setup){ .setting = "eng+no_such" });
    assert_int_equal(ocr_load(&why), SHOAL_EINVAL);
    check_has(why.text, "no language \"no_such\": install the package tesseract-ocr-no-such");
}

static void count_page(void *arg, uint32_t page, uint32_t pages)
{
    uint32_t *count = arg;
    assert_int_equal(page, ++*count);
    assert_int_equal(pages, 1);
}

static void test_a_picture_without_text_is_no_document(void **state)
{
    (void)state;
    struct buf pixels;
    struct converted c;
    uint32_t count = 0;
    ocr_setup(&(struct ocr_setup){ .setting = "eng", .on_page = count_page, .arg = &count });
    assert_int_equal(ocr_load(NULL), SHOAL_OK);
    scan_sheet("", 0, &pixels);
    for (uint32_t i = 0; i < SHEET_BYTES; i++) { /* gravel */
        const uint32_t stone = i % SHEET_PIXELS / 3 * 7919 + i / SHEET_PIXELS / 3 * 104729;
        pixels.data[i] = (char)(stone * stone * 2654435761u >> 24);
    }
    assert_int_equal(read_pixels(&pixels, &c), SHOAL_EUNSUPPORTED);
    assert_string_equal(c.why.text, "this is a TIFF image, and OCR finds no text in it");
    assert_int_equal(count, 1);
    buf_release(&c.text);
}

static void test_a_picture_beyond_the_bound_is_not_decoded(void **state)
{
    (void)state;
    struct buf pixels;
    struct buf file;
    struct converted c;
    load(EXTRACT_OCR_AUTO);
    scan_sheet("", 0, &pixels);
    write_tiff(&pixels, 1, 20000, &file);
    assert_int_equal(convert(&c, "map.tif", NULL, buf_slice(&file)), SHOAL_EUNSUPPORTED);
    check_has(c.why.text, "20000 x 20000 pixels, and OCR reads up to");
    buf_release(&pixels);
    buf_release(&file);
    buf_release(&c.text);
}

/* Pastes a picture of the content into the lower part of a typed page. */
static void read_pasted(const char *content, struct converted *c)
{
    struct buf pixels;
    struct buf file;
    scan_sheet(content, 0, &pixels);
    const struct sheet sheet = { .content = "BT /F 9 Tf 20 250 Td (See the notice.) Tj ET",
                                 .picture = &pixels,
                                 .is_pasted = true };
    write_pdf(&sheet, 1, &file);
    assert_int_equal(convert(c, "notice.pdf", NULL, buf_slice(&file)), SHOAL_OK);
    buf_release(&file);
    buf_release(&pixels);
}

static void test_a_pasted_picture_is_read_if_it_shows_text(void **state)
{
    (void)state;
    char text[256];
    struct converted c;
    load("eng");
    read_pasted("0.4 g 40 40 200 100 re f " LINES("(Acme)'"), &c);
    assert_string_equal(c.warnings, "");
    buf_release(&c.text);
    snprintf(text, sizeof(text), "40 10 30 160 re 90 10 30 90 re f %s", lease);
    read_pasted(text, &c);
    assert_string_equal(c.warnings, "page 1: the words in a figure are not read\n");
    check_reader(""); /* Neither has needed OCR. */
    buf_release(&c.text);
    read_pasted(lease, &c);
    check_has(buf_cstr(&c.text), "waters the garden");
    assert_int_equal(count_words(&c, "See the notice."), 1);
    buf_release(&c.text);
    ocr_unload();
    read_pasted(lease, &c);
    check_has(c.warnings, "picture that may hold text, and OCR is turned off");
    buf_release(&c.text);
}

static void test_scribbles_are_no_text_and_no_language(void **state)
{
    (void)state;
    struct buf strokes;
    struct converted c;
    buf_init(&strokes, 1u << 16);
    for (uint32_t i = 0; i < 120; i++) {
        const uint32_t r = (i + 7) * (i + 7) * 2654435761u;
        buf_printf(&strokes, "q 1 0 0 1 %u %u cm 0.6 w 0 %u m %u 16 %u -8 7 %u c %u 0 l S Q\n",
                   20 + i % 24 * 10, 240 - i / 24 * 20, r >> 29, r >> 25 & 15, r >> 22 & 7,
                   r >> 19 & 7, r >> 16 & 7);
    }
    load_only((const char *[]){ "eng", "osd", NULL });
    assert_int_equal(read_picture(buf_cstr(&strokes), 0, &c), SHOAL_EUNSUPPORTED);
    check_has(c.why.text, "handwritten");
    buf_release(&strokes);
    buf_release(&c.text);
}

static void test_an_amount_is_joined_and_a_lost_one_warns(void **state)
{
    (void)state;
    char text[512];
    struct converted c;
    load("eng");
    snprintf(text, sizeof(text), "%s BT 30 150 Td (Total 39.  80) Tj ET", lease);
    check_picture(text, 0, "39.80");
    snprintf(text, sizeof(text), "%s BT 30 150 Td (Total 1739.80) Tj 31 3 Td (4652) Tj ET", lease);
    assert_int_equal(read_picture(text, 0, &c), SHOAL_OK);
    check_has(c.warnings, "some of its numbers");
    buf_release(&c.text);
}

#define OCR_TEST(name) cmocka_unit_test_teardown(name, unload)

static bool is_debian(void)
{
    char line[256];
    bool found = false;
    FILE *file = fopen("/etc/os-release", "re");
    while (file != NULL && !found && fgets(line, sizeof(line), file) != NULL) {
        found = strcmp(line, "ID=debian\n") == 0;
    }
    if (file != NULL) {
        fclose(file);
    }
    return found;
}

static void test_scans_are_skipped(void **state)
{
    (void)state;
    print_message("this system has no " INSTALLED " with German\n");
    skip();
}

int main(void)
{
    if (access(INSTALLED "/deu.traineddata", R_OK) != 0 && !is_debian()) {
        const struct CMUnitTest skipped[] = { cmocka_unit_test(test_scans_are_skipped) };
        return cmocka_run_group_tests_name("ocr", skipped, NULL, NULL);
    }
    const struct CMUnitTest tests[] = {
        OCR_TEST(test_scanned_pages_among_typed_ones_are_read_and_marked),
        OCR_TEST(test_scanned_pages_that_are_not_read_warn),
        OCR_TEST(test_turned_and_slanted_pictures_are_set_upright),
        OCR_TEST(test_light_letters_on_a_dark_ground_are_read),
        OCR_TEST(test_a_ruled_table_with_a_dark_head_is_read_whole),
        OCR_TEST(test_dots_that_lead_to_a_price_are_no_words),
        OCR_TEST(test_each_page_of_a_tiff_file_is_read_in_its_language),
        OCR_TEST(test_a_missing_language_is_named),
        OCR_TEST(test_a_pasted_picture_is_read_if_it_shows_text),
        OCR_TEST(test_scribbles_are_no_text_and_no_language),
        OCR_TEST(test_an_amount_is_joined_and_a_lost_one_warns),
        OCR_TEST(test_given_languages_are_used_or_refused),
        OCR_TEST(test_a_picture_without_text_is_no_document),
        OCR_TEST(test_a_picture_beyond_the_bound_is_not_decoded),
    };
    return cmocka_run_group_tests_name("ocr", tests, NULL, NULL);
}
