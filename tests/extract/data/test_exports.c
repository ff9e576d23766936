/* What programs for notes, chats and mail export is read as people saw it there. */
#include "tests/extract/convert.h"
#include "tests/extract/zip_writer.h"

static void check_bytes(const char *name, struct slice bytes, const char *wanted)
{
    struct arena arena;
    struct document d;
    arena_init(&arena, 1u << 24);
    convert_document(name, bytes, &arena, &d);
    if (memmem(d.text.data, d.text.len, wanted, strlen(wanted)) == NULL) {
        fail_msg("\"%s\" is not in\n%.*s", wanted, (int)d.text.len, d.text.data);
    }
    arena_release(&arena);
}

static void check(const char *name, const char *text, const char *wanted)
{
    check_bytes(name, slice_from_str(text), wanted);
}

static void test_slack_has_authors_and_dates(void **state)
{
    (void)state;
    static const struct zip_file files[] = {
        { "users.json", "[{\"id\":\"U2\",\"real_name\":\"Ada\"},{\"id\":\"U1\",\"name\":\"bo\"}]" },
        { "general/1.json",
          "[{\"type\":\"message\",\"user\":\"U2\",\"ts\":\"1741082400.01\","
          "\"text\":\"<@U1> &amp; I\",\"blocks\":[{\"type\":\"rich_text\",\"text\":\"I\"}],"
          "\"files\":[{\"title\":\"Plan\"}]}]" },
        { NULL, NULL },
    };
    struct buf zip;
    zip_write(&zip, files, 0);
    check_bytes("a.zip", buf_slice(&zip), "Ada, 2025-03-04 10:00 UTC: bo & I\nPlan\n\nusers.json");
    buf_release(&zip);
}

static void test_evernote_has_notes_and_files(void **state)
{
    (void)state;
    check("cut.enex", "<en-export><note><title>Shop</title><tag>boat</tag></note><no", "tag: boat");
    check("a.enex",
          "<en-export><note><title>Shop</title><content><![CDATA[<en-note><div>Rope</div>"
          "</en-note>]]></content><created>20250304T103000Z</created><tag>boat</tag><resource>"
          "<data>U291cC4=</data><mime>text/plain</mime><resource-attributes><file-name>menu.txt"
          "</file-name></resource-attributes></resource></note></en-export>",
          "Shop\n\nRope\n\ncreated: 2025-03-04 10:30 UTC\n\ntag: boat\n\nmenu.txt\n\nSoup.");
}

static void test_drawn_boxes_keep_their_ticks(void **state)
{
    (void)state;
    check("a.html",
          "<ul><li><div class='checkbox checkbox-on'></div> <span>Rope</span>"
          "<li><div class='checkbox checkbox-off'></div> Hook</ul>",
          "- ☒ Rope\n- ☐ Hook");
    check("a.html", "<div><en-todo checked='true'/>Rope <en-todo/>Hook</div>", "☒ Rope ☐ Hook");
    check("a.html", "<ul><li style='--en-checked:true;'><div>Rope</div></ul>", "- ☒ Rope");
}

static void test_an_empty_note_has_its_name(void **state)
{
    (void)state;
    check("notes/Buy a rope.md", "", "Buy a rope");
}

static void test_subtitles_have_no_fonts(void **state)
{
    (void)state;
    check("a.ass",
          "[Events]\nDialogue: 0,0:00:01.00,0:00:02.00,A,Ada,0,0,0,,{\\i1}Yes,\\Nnow.\n"
          "[Fonts]\n!!%!!!!1!1!!\n[Events]\nDialogue: 0,0:00:03.00,0:00:04.00,A,,0,0,0,,No.\n",
          "[0:00:01.00] Ada: Yes, now. No.");
}

#define ROPE "{\"part\":\"Rope\",\"kg\":1.234}"
#define HOOK "{\"kg\":2.125,\"part\":\"Hook\",\"note\":null}"

static void test_flat_records_are_a_table(void **state)
{
    (void)state;
    static const char *const texts[] = { "[" ROPE "," HOOK "]", ROPE "\n\n" HOOK "\n",
                                         "{\"v\":1,\"stock\":[" ROPE "," HOOK "]}" };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct arena arena;
        struct document d;
        check("a.json", texts[i], "part: Rope | kg: 1.234\npart: Hook | kg: 2.125");
        arena_init(&arena, 1u << 24);
        convert_document("a.json", slice_from_str(texts[i]), &arena, &d);
        const struct document_cell *last = &d.cells[d.cells_len - 1];
        assert_true(slice_is(last->value, "2.125") && !last->is_guessed);
        arena_release(&arena);
    }
    check("a.json", "[" ROPE "," HOOK ",{\"kg\":[3]}]", "part: Rope\nkg: 1.234");
}

#define MAIL(type)                                                   \
    "From: a@example.org\nSubject: S\nContent-Type: multipart/" type \
    "; boundary=b\n\n--b\n\nPlain text.\n--b\n"
#define HTML "Content-Type: text/html\n\n"
#define TABLE "<table><tr><th>Part<th>Price<tr><td>Rope<td>12</table>"

static void test_mail_keeps_its_tables(void **state)
{
    (void)state;
    check("a.eml", MAIL("alternative") HTML TABLE "\n--b--\n", "Part: Rope | Price: 12");
    check("a.eml",
          MAIL("alternative") "Content-Type: multipart/related; boundary=c\n\n--c\n" HTML TABLE
                              "\n--c--\n--b--\n",
          "Part: Rope | Price: 12");
    check("a.eml", MAIL("alternative") HTML "<table><tr><td>A<tr><td>B</table>\n--b--\n",
          "Plain text.");
    check("outlook.rtf",
          "{\\rtf1\\fromhtml1{\\*\\htmltag1 <table><tr><th>Part<th>Price<tr><td>}"
          "\\htmlrtf {no\\par\\htmlrtf0 Caf\\'e9\\htmlrtf }\\htmlrtf0{\\*\\htmltag1 <td>}12}",
          "Part: Café | Price: 12");
}

static void test_encoded_data_is_told_of(void **state)
{
    (void)state;
    static const char head[] = MAIL("related") "Content-Type: image/png\n\n";
    struct buf text;
    struct converted c;
    buf_init(&text, 1u << 20);
    buf_append_str(&text, head);
    for (int i = 0; i < 5000; i++) {
        buf_append_str(&text, "N4Kk");
    }
    check("a.xml", buf_cstr(&text) + strlen(head), "(encoded-data:20000-bytes)");
    assert_int_equal(convert(&c, "a.eml", NULL, buf_slice(&text)), SHOAL_OK);
    assert_non_null(strstr(c.warnings, "pictures within its text are not read"));
    buf_release(&c.text);
    buf_release(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_slack_has_authors_and_dates),
        cmocka_unit_test(test_evernote_has_notes_and_files),
        cmocka_unit_test(test_drawn_boxes_keep_their_ticks),
        cmocka_unit_test(test_an_empty_note_has_its_name),
        cmocka_unit_test(test_subtitles_have_no_fonts),
        cmocka_unit_test(test_flat_records_are_a_table),
        cmocka_unit_test(test_mail_keeps_its_tables),
        cmocka_unit_test(test_encoded_data_is_told_of),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
