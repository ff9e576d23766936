/* Web pages: what stands beside the content goes, and the content stays whatever it is called. */
#include "tests/text/document_rows.h"

#define PROSE                                                                                      \
    "<p>The harbour of Brimwood was built in 1820 by the merchants of the town, who were tired "   \
    "of "                                                                                          \
    "carrying their goods over the hill.</p><p>It has two piers and a light, which was moved to "  \
    "the northern pier after the great storm, and is open to visitors on Sundays.</p>"             \
    "<p>Every spring the gates are closed for a week, so that the mud can be dredged and the old " \
    "timber looked at by the people of the harbour office.</p>"                                    \
    "<p>Fish is sold from the boats in the morning, and a small cafe behind the office serves "    \
    "soup until the last ferry has left the southern pier.</p>"

struct page {
    const char *source;
    const char *kept[4];
    const char *gone[4];
};

static void check(const struct page *page)
{
    struct arena arena;
    struct document d;
    arena_init(&arena, ARENA_MAX);
    assert_int_equal(document_parse(slice_from_str(page->source), DOCUMENT_HTML, &arena, &d, NULL),
                     SHOAL_OK);
    assert_non_null(memmem(d.text.data, d.text.len, "merchants", 9));
    assert_non_null(memmem(d.text.data, d.text.len, "last ferry", 10));
    for (size_t i = 0; i < 4; i++) {
        const char *kept = page->kept[i];
        const char *gone = page->gone[i];
        if (kept != NULL && memmem(d.text.data, d.text.len, kept, strlen(kept)) == NULL) {
            fail_msg("\"%s\" is lost: %.*s", kept, (int)d.text.len, d.text.data);
        }
        if (gone != NULL && memmem(d.text.data, d.text.len, gone, strlen(gone)) != NULL) {
            fail_msg("\"%s\" is there: %.*s", gone, (int)d.text.len, d.text.data);
        }
    }
    arena_release(&arena);
}

static void test_what_stands_beside_goes(void **state)
{
    (void)state;
    static const struct page pages[] = {
        { "<div class=cookie-banner>We use cookies.</div><div><a href=/>Home</a> <a "
          "href=/b>Blog</a>"
          "</div><div id=content><h1>Harbour</h1>" PROSE "</div><div class='widget shareButtons'>"
          "Tell others</div><ul><li><a href=/1>Ten best harbours</a><li><a href=/2>Boats</a></ul>",
          { "Harbour" },
          { "cookies", "Blog", "Tell others", "Ten best" } },
        { "<table><tr><td><a href=/a>Menu</a><td>" PROSE "<td><a href=/b>Partners</a></table>",
          { NULL },
          { "Menu", "Partners" } },
        { "<main>" PROSE "<div class=newsletter>Sign up.</div></main>", { NULL }, { "Sign up" } },
        { PROSE "<p><a href='https://x.org/sharer.php?u=1'>Spread</a></p>",
          { NULL },
          { "Spread" } },
        { "<h1>Harbour</h1><p>By Ada</p><div itemprop=articleBody>" PROSE "</div><p>Next one</p>",
          { "Harbour" },
          { "Next one" } },
    };
    for (size_t i = 0; i < sizeof(pages) / sizeof(pages[0]); i++) {
        check(&pages[i]);
    }
}

static void test_content_stays(void **state)
{
    (void)state;
    static const struct page pages[] = {
        { "<div class=has-sidebar>" PROSE "</div>", { NULL }, { NULL } },
        { "<p>Open: 9 to 17</p><div>" PROSE "</div><p>Phone: 555 1234</p>",
          { "Open: 9", "555 1234" },
          { NULL } },
        { "<h1>Manual</h1>" PROSE "<section id=cookies><h2>Cookies</h2><p>Set none.</p></section>"
          "<div class=section id=share-with-others><h2>Share</h2><p>Use a folder.</p></div>",
          { "Set none", "Use a folder" },
          { NULL } },
        { "<header><h1>Harbour</h1></header><main>" PROSE
          "<ul><li><a href=/a>Rules</a></ul></main>",
          { "Harbour", "Rules" },
          { NULL } },
        { "<h1>Harbour</h1>" PROSE
          "<p><a href=a.pdf>Rules</a></p><ul><li><a href=b.pdf>Fees</a></ul>",
          { "Rules (a.pdf)", "Fees (b.pdf)" },
          { NULL } },
        { "<div>" PROSE "</div><p><a href=a.pdf>Rules</a></p>", { "Rules (a.pdf)" }, { NULL } },
        { PROSE "<div class=menu>Soup 5, fish 9</div>", { "Soup 5" }, { NULL } },
        { "<div class=comment>" PROSE "</div><div class=comment>Second post</div>",
          { "Second post" },
          { NULL } },
    };
    for (size_t i = 0; i < sizeof(pages) / sizeof(pages[0]); i++) {
        check(&pages[i]);
    }
}

static void test_most_of_the_prose_is_never_left_out(void **state)
{
    (void)state;
    static const struct page pages[] = {
        { "<p>Loading</p><div hidden>" PROSE "<p hidden>Error</p></div><p hidden>Retry</p>"
          "<script>show()</script>",
          { "Loading" },
          { "Error", "Retry" } },
        { PROSE "<div hidden>" PROSE PROSE "No script shows it.</div>", { NULL }, { "script" } },
        { "<noscript>" PROSE "</noscript><nav><p>Home</p></nav>", { NULL }, { "Home" } },
        { "<div class=has-nav><main>Boats</main></div>" PROSE, { "Boats" }, { NULL } },
        { "<main>Welcome</main><div>" PROSE "</div>", { "Welcome" }, { NULL } },
        { "<div><p itemprop=articleBody><a href=/a>A</a> <a href=/b>B</a> <a href=/c>Boats</a>"
          "</div><div>" PROSE "</div>",
          { "Boats" },
          { NULL } },
        { PROSE "<div class=related>" PROSE PROSE "Boats</div>", { "Boats" }, { NULL } },
        { PROSE "<div role=dialog hidden>" PROSE PROSE "Agree</div>", { NULL }, { "Agree" } },
    };
    for (size_t i = 0; i < sizeof(pages) / sizeof(pages[0]); i++) {
        check(&pages[i]);
    }
}

static void test_replies_are_content(void **state)
{
    (void)state;
    static const struct page pages[] = {
        { PROSE "<div class=comments><p class=comment>Solved.</p></div>", { "Solved" }, { NULL } },
        { "<main>" PROSE PROSE "</main><div class=comments>" PROSE "Solved.</div>",
          { "Solved" },
          { NULL } },
        { "<main>" PROSE "</main><div class=comment><p>Solved.</div>", { "Solved" }, { NULL } },
        { "<main>Do merchants take the last ferry?</main><section><div class='comment reply'>"
          "<a href=/u>bo</a><p>Only on Sundays.</div></section>",
          { "Only on Sundays" },
          { NULL } },
        { "<main>" PROSE "</main><div class=comments>0 replies<form><p>Your name</form></div>",
          { NULL },
          { "0 replies", "Your name" } },
    };
    for (size_t i = 0; i < sizeof(pages) / sizeof(pages[0]); i++) {
        check(&pages[i]);
    }
}

static void test_a_loss_over_a_quarter_is_told(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { PROSE PROSE "<div hidden>" PROSE "</div>", "33 % " },
        { "<main>" PROSE PROSE "</main>" PROSE, "33 % " },
        { PROSE PROSE PROSE PROSE "<div hidden>" PROSE "</div>", "text " },
        { PROSE "<footer>" PROSE "</footer>", "" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct arena arena;
        struct document d;
        struct errbuf why = { 0 };
        arena_init(&arena, ARENA_MAX);
        assert_int_equal(
            document_parse(slice_from_str(rows[i].source), DOCUMENT_HTML, &arena, &d, &why),
            SHOAL_OK);
        why.text[strlen("33 % ")] = '\0';
        assert_string_equal(why.text, rows[i].expected);
        arena_release(&arena);
    }
}

static void test_pages_without_prose_stay_whole(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "<ul><li><a href=/a>Rules</a><li><a href=/b>Fees</a></ul><div class=menu>Soup</div>",
          "[]- Rules\n- Fees\n\nSoup" },
    };
    CHECK(DOCUMENT_HTML, rows);
}

static void test_titles_lose_the_name_of_the_site(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "<title>Brimwood - Townwiki</title><h1>Brimwood</h1>x", "Brimwood" },
        { "<title>Brimwood-West</title><h1>Brimwood</h1>x", "Brimwood-West" },
        { "<title>Brimwood harbour</title><h1>Brimwood</h1>x", "Brimwood harbour" },
        { "<title>Townwiki</title><h1>Brimwood</h1>x", "Townwiki" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct arena arena;
        struct document d;
        arena_init(&arena, ARENA_MAX);
        assert_int_equal(
            document_parse(slice_from_str(rows[i].source), DOCUMENT_HTML, &arena, &d, NULL),
            SHOAL_OK);
        assert_true(slice_is(d.title, rows[i].expected));
        arena_release(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_stands_beside_goes),
        cmocka_unit_test(test_content_stays),
        cmocka_unit_test(test_most_of_the_prose_is_never_left_out),
        cmocka_unit_test(test_replies_are_content),
        cmocka_unit_test(test_a_loss_over_a_quarter_is_told),
        cmocka_unit_test(test_pages_without_prose_stay_whole),
        cmocka_unit_test(test_titles_lose_the_name_of_the_site),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
