/* Encodings: texts in many languages and encodings become the same UTF-8, and what is no text is
 * refused. glibc writes the encodings. */
#include "base/mem.h"
#include "extract/encoding.h"
#include "tests/extract/convert.h"

#include <iconv.h>

static const char german[] = "Die Prüfung der Anträge dauert für gewöhnlich fünf Tage. Größere "
                             "Änderungen müssen schriftlich begründet werden.\n";
static const char french[] = "Le délai de réponse a été prolongé : les pièces jointes à la requête "
                             "ont déjà été reçues, même si le dossier n’est pas complété.\n";
static const char polish[] =
    "Proszę przesłać wszystkie załączniki najpóźniej do piątku, żeby można "
    "było zakończyć sprawę w tym miesiącu.\n";
static const char russian[] = "Срок действия договора продлевается автоматически, если ни одна из "
                              "сторон не заявила о его прекращении.\n";
static const char greek[] = "Η αίτηση πρέπει να υποβληθεί μέχρι το τέλος του μήνα μαζί με όλα τα "
                            "απαραίτητα δικαιολογητικά.\n";
static const char japanese[] = "申請書は月末までに必要な書類と一緒に提出してください。期限を過ぎた"
                               "場合は受け付けられません。\n";
static const char chinese[] =
    "申请表必须在月底之前与所有必要的文件一起提交。逾期提交的申请将不予受理。\n";
static const char taiwanese[] =
    "申請表必須在月底之前與所有必要的文件一起提交。逾期提交的申請將不予受理。\n";
static const char korean[] =
    "신청서는 필요한 모든 서류와 함께 월말까지 제출해야 합니다. 기한이 지난 신청은 "
    "접수되지 않습니다.\n";

/* Ends with mem_free(). */
static struct slice encode(const char *text, const char *encoding)
{
    iconv_t converter = iconv_open(encoding, "UTF-8");
    if (converter == (iconv_t)-1) {
        fail_msg("glibc has no %s", encoding);
    }
    char *in = (char *)text;
    size_t in_left = strlen(text);
    size_t out_left = 4 * in_left + 4;
    char *bytes = mem_alloc(out_left);
    char *out = bytes;
    assert_int_not_equal(iconv(converter, &in, &in_left, &out, &out_left), (size_t)-1);
    iconv_close(converter);
    return slice_make(bytes, (size_t)(out - bytes));
}

#define GUESSED "its encoding is guessed to be "

static void check(struct slice bytes, const char *declared, const char *expected)
{
    const struct encoding_labels labels = { .declared = { slice_from_str(declared) } };
    struct buf room;
    struct decoded_text got;
    struct errbuf why;
    buf_init(&room, ENCODING_TEXT_BYTES_MAX);
    if (encoding_decode(bytes, &labels, &room, &got, &why) != SHOAL_OK) {
        fail_msg("%s: %s", expected, why.text);
    }
    if (!slice_is(got.text, expected)) {
        fail_msg("%.*s\nis not\n%s", (int)got.text.len, got.text.data, expected);
    }
    buf_release(&room);
}

/* The file has the words, and its warnings begin so. Its reader gets `noted`. */
static void check_file(const char *name, struct slice bytes, const char *given, const char *words,
                       const char *warnings, const char *noted)
{
    struct converted c;
    char reader[READER_BYTES_MAX] = "";
    encoding_setup(given);
    if (convert(&c, name, NULL, bytes) != SHOAL_OK) {
        fail_msg("%s: %s", name, c.why.text);
    }
    encoding_print_reader(reader);
    encoding_setup(NULL);
    if (count_words(&c, words) == 0 || !slice_begins(slice_from_str(c.warnings), warnings) ||
        !slice_begins(slice_from_str(reader), noted) ||
        (warnings[0] == '\0') != (c.warnings[0] == '\0') ||
        (noted[0] == '\0') != (reader[0] == '\0')) {
        fail_msg("%s: %s\n%s\n%s", name, buf_cstr(&c.text), c.warnings, reader);
    }
    buf_release(&c.text);
}

static void test_encodings_are_guessed(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        const char *encodings[8];
    } rows[] = {
        { german, { "UTF-8", "CP1252", "UTF-16", "UTF-32" } },
        { french, { "CP1252", "UTF-16" } },
        { polish, { "CP1250", "ISO-8859-2", "CP852" } },
        { russian, { "CP1251", "KOI8-R", "ISO-8859-5", "CP866", "MAC-CYRILLIC" } },
        { greek, { "CP1253", "ISO-8859-7" } },
        { japanese, { "SHIFT_JIS", "EUC-JP", "ISO-2022-JP", "UTF-16", "UTF-32" } },
        { chinese, { "GB18030", "GBK" } },
        { taiwanese, { "BIG5" } },
        { korean, { "EUC-KR" } },
        { "Date,Item,Amount\r\n2025-01-14,Rope,£12.50\r\n2025-02-03,Paint,£86.25\r\n",
          { "CP1252" } },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        for (size_t j = 0; j < 8 && rows[i].encodings[j] != NULL; j++) {
            struct slice bytes = encode(rows[i].text, rows[i].encodings[j]);
            check(bytes, "", rows[i].text);
            mem_free((void *)bytes.data);
        }
    }
}

static void test_a_guess_is_reported_and_the_user_replaces_it(void **state)
{
    (void)state;
    static const struct {
        const char *text, *encoding, *noted;
    } rows[] = { { german, "MACINTOSH", " encoding=macintosh" },
                 { german, "CP850", " encoding=cp850" },
                 { german, "UTF-16BE", " encoding=utf-16be" },
                 { german, "UTF-32LE", " encoding=utf-32le" },
                 { russian, "UTF-16LE", " encoding=utf-16le" } };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const struct slice bytes = encode(rows[i].text, rows[i].encoding);
        check_file("a.txt", bytes, rows[i].encoding, rows[i].text, "", rows[i].noted);
        mem_free((void *)bytes.data);
    }
    const struct slice bytes = encode(russian, "KOI8-R");
    check_file("a.txt", bytes, NULL, russian, GUESSED "koi8-r: ", " guessed=koi8-r");
    mem_free((void *)bytes.data);
    check_file("a.eml", SLICE_LIT("From: a@b\nTo: c@d\nSubject: x\n\nIt costs \xA3 12.\n"), NULL,
               "£ 12", GUESSED, " guessed=");

    /* One option holds for a folder, whose other files know better. */
    check_file("a.txt", slice_from_str(german), "cp850", german, "", "");
    check_file("a.txt", SLICE_LIT("\xFF\xFEH\0\xE4\0"), "cp850", "Hä", "", "");
    check_file("a.html", SLICE_LIT("<meta charset=koi8-r>\xF0\xC9"), "cp850", "Пи", "", "");
    assert_int_equal(encoding_check("Shift_JIS", NULL), SHOAL_OK);
    assert_int_equal(encoding_check("klingon", NULL), SHOAL_EINVAL);
    assert_int_equal(encoding_check("cp 850", NULL), SHOAL_EINVAL);
}

/* One word could be many things; whoever knows may say it. */
static void test_declared_encodings(void **state)
{
    (void)state;
    static const char *const files[][2] = {
        { "a.html", "<html><!-- <meta charset=cp850> --><meta name=x><meta charset=\"koi8-r\">" },
        { "a.html", "<META http-equiv=Content-Type content=\"text/html; charset=koi8-r\">" },
        { "a.xml", "<?xml version='1.0' encoding='koi8-r'?>" },
        { "a.py", "#!/usr/bin/python\n# -*- coding: koi8-r -*-\n" },
        { "a.css", "@charset \"koi8-r\";\n" },
    };
    char file[256];
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        snprintf(file, sizeof(file), "%s\xF0\xC9\xD7\xCF", files[i][1]);
        check_file(files[i][0], slice_from_str(file), NULL, "Пиво", "", "");
    }
    check(SLICE_LIT("\xCF\xE8\xE2\xEE"), "windows-1251", "Пиво");
    check(SLICE_LIT("\xF0\xC9\xD7\xCF"), "KOI8-R", "Пиво");
    check(SLICE_LIT("\xCF\xE8\xE2\xEE"), "Latin_1", "Ïèâî");
    /* Wrong, as servers and mail programs often are. */
    check(SLICE_LIT("Größe"), "iso-8859-1", "Größe");
    const struct slice bytes = encode(russian, "CP1251");
    check(bytes, "us-ascii", russian);
    check(bytes, "utf-8", russian);
    mem_free((void *)bytes.data);
    /* These declare nothing. */
    check_file("a.md", SLICE_LIT("# Encoding: koi8-r\nWrite <meta charset=koi8-r> for \xA3 5.\n"),
               NULL, "£ 5", GUESSED, " guessed=");
    check_file("a.xml", SLICE_LIT("<?xml version='1.0' encoding='utf-16'?><a>\xA3 5</a>"), NULL,
               "£ 5", GUESSED, " guessed=");
}

static void test_marks_and_line_ends(void **state)
{
    (void)state;
    check(SLICE_LIT("\xEF\xBB\xBFname;ort\r\n"), "", "name;ort\r\n");
    check(SLICE_LIT("\xFF\xFEH\0i\0\n\0"), "", "Hi\n");
    check(SLICE_LIT("\xFE\xFF\0H\0i\0\n"), "", "Hi\n");
    check(SLICE_LIT("one\rtwo\r"), "", "one\ntwo\n");
    check(SLICE_LIT(""), "", "");
    check(SLICE_LIT("\xEF\xBB\xBF"), "", "");
}

static void test_lines_of_many_programs(void **state)
{
    (void)state;
    const struct slice cut = SLICE_LIT("für äöü Übung Größe ñandú\ncaf\xC3\n");
    check_file("a.txt", cut, NULL, "Größe ñandú\ncaf\xEF\xBF\xBD", GUESSED "utf-8",
               " guessed=utf-8");
    check_file("a.txt", cut, "utf-8", "Größe", "some bytes are not in its", " encoding=utf-8");
    /* One zero, as exports with fields of a fixed length leave it, makes no UTF-16. */
    static const char *const names[] = { "UTF-8", "CP1252" };
    for (size_t i = 0; i < 2; i++) {
        struct buf bytes;
        struct buf text;
        struct decoded_text found;
        struct slice encoded = encode(german, names[i]);
        buf_init(&bytes, 1000);
        buf_init(&text, ENCODING_TEXT_BYTES_MAX);
        buf_append_slice(&bytes, encoded);
        buf_append(&bytes, "\0", 1);
        buf_append_slice(&bytes, encoded);
        buf_append(&bytes, " ", bytes.len % 2);
        assert_int_equal(encoding_decode(buf_slice(&bytes), NULL, &text, &found, NULL), SHOAL_OK);
        assert_int_equal(memcmp(found.text.data, german, strlen(german)), 0);
        buf_release(&text);
        buf_release(&bytes);
        mem_free((void *)encoded.data);
    }

    /* A power cut leaves zeros in a log. */
    static const char log[] = "up\n\0\0\0\0\0\0\0\0down \x1B[31mred\x1B[0m\n";
    struct buf room;
    struct decoded_text got;
    buf_init(&room, ENCODING_TEXT_BYTES_MAX);
    assert_int_equal(encoding_decode(SLICE_LIT(log), NULL, &room, &got, NULL), SHOAL_OK);
    assert_true(slice_equal(got.text, SLICE_LIT(log)));
    assert_int_equal(got.origin, ENCODING_EVIDENT);
    buf_release(&room);
}

static void test_what_is_no_text(void **state)
{
    (void)state;
    char bytes[4096];
    uint32_t x = 1;
    for (size_t i = 0; i < sizeof(bytes); i++) { /* as compressed data looks */
        x = x * 1664525u + 1013904223u;
        bytes[i] = (char)(x >> 24);
    }
    const struct slice rows[] = {
        slice_make(bytes, sizeof(bytes)),
        SLICE_LIT("\x89PNG\r\n\x1A\n\0\0\0\rIHDR\0\0\1\0\0\0\1\0\x08\6\0\0\0"),
        SLICE_LIT("\x7F"
                  "ELF\2\1\1\0\0\0\0\0\0\0\0\0\3\0>\0\1\0\0\0\xC0\x32\0\0\0\0\0\0"),
        SLICE_LIT("\0\0\0\0\0\0\0\0"),
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct buf room;
        struct decoded_text got;
        struct errbuf why;
        buf_init(&room, ENCODING_TEXT_BYTES_MAX);
        if (encoding_decode(rows[i], NULL, &room, &got, &why) != SHOAL_EUNSUPPORTED) {
            fail_msg("row %zu is taken for text: %.*s", i, (int)got.text.len, got.text.data);
        }
        buf_release(&room);
    }
}

static void test_known_encodings(void **state)
{
    (void)state;
    struct buf out;
    buf_init(&out, 100);
    assert_true(encoding_append(SLICE_LIT("\x84"), SLICE_LIT("cp437"), &out));
    assert_true(encoding_append(SLICE_LIT("\x84"), SLICE_LIT("cp1252"), &out));
    assert_true(encoding_append(SLICE_LIT("\x8A\xBF\x8E\x9A"), SLICE_LIT("cp932"), &out));
    assert_true(encoding_append(SLICE_LIT("\x8A"), SLICE_LIT("cp10000"), &out));
    assert_true(encoding_append(SLICE_LIT("a\xFF"), SLICE_LIT("utf-8"), &out));
    assert_false(encoding_append(SLICE_LIT("a"), SLICE_LIT("x-unknown"), &out));
    assert_string_equal(buf_cstr(&out), "ä„漢字äa\xEF\xBF\xBD");
    buf_release(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_encodings_are_guessed),
        cmocka_unit_test(test_declared_encodings),
        cmocka_unit_test(test_a_guess_is_reported_and_the_user_replaces_it),
        cmocka_unit_test(test_marks_and_line_ends),
        cmocka_unit_test(test_lines_of_many_programs),
        cmocka_unit_test(test_what_is_no_text),
        cmocka_unit_test(test_known_encodings),
    };
    return cmocka_run_group_tests_name("encoding", tests, NULL, NULL);
}
