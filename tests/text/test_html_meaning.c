/* What changes the meaning of a web page: struck and raised text, folded parts, filled-in forms. */
#include "tests/text/document_rows.h"

static void test_struck_words_follow_the_text_that_holds(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "Pets are <del>not</del> allowed.", "[]Pets are allowed. [struck out: not]" },
        { "<s>a</s> <s><b>b</b></s> c <strike>d</strike>", "[]c [struck out: a b; d]" },
        { "<i style='text-decoration: underline line-through'>99</i> 79", "[]79 [struck out: 99]" },
        { "<del><p>No dogs. No cats.</p></del><p>Birds",
          "[][struck out: No dogs.] [struck out: No cats.]\n\nBirds" },
        { "<h1>Fees <del>2023</del></h1>x", "[Fees [struck out: 2023]]x" },
        { "<del>10<sup>5</sup></del>7", "[]7 [struck out: 10^5]" },
    };
    CHECK(DOCUMENT_HTML, rows);
}

static void test_raised_and_lowered_digits_join_no_number(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "It is 250.<sup>1</sup>", "[]It is 250.^1" },
        { "<sup>1</sup>250 guests", "[]^1 250 guests" },
        { "10<span style='vertical-align:super'>-<b>12</b></span>", "[]10^-12" },
        { "101<sub>2</sub> and C<sub>6</sub>H<sub>6</sub>", "[]101_2 and C6H6" },
        { "3<sup>1</sup>/<sub>2</sub>", "[]3 1/2" },
    };
    CHECK(DOCUMENT_HTML, rows);
}

static void test_what_a_click_unfolds_is_read(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "<h2><button aria-expanded=false aria-controls=a>Dogs?</button></h2>"
          "<div id=a hidden>Yes.</div><div id=b hidden>never</div>",
          "[Dogs?]Yes." },
        { "<button class=accordion>Cats?</button><div style='display:none'>No.</div>",
          "[]Cats?\n\nNo." },
        { "<ul class=nav><li><a data-toggle=tab href='#l'>Linux</a><li><a data-toggle=tab "
          "href='#m'>Mac</a></ul><div id=l>apt</div><div id=m aria-hidden=true>brew</div>",
          "[]Linux\n\napt\n\nMac\n\nbrew" },
        { "<p data-line=0>Before.</p><main>The page.</main>", "[]The page." },
        { "<div hidden=until-found>More.</div>", "[]More." },
        { "<button aria-controls=m>Menu</button><div id=m hidden><a href=/>Home</a></div>x",
          "[]x" },
        { "<button aria-controls=d>Open</button><div id=d role=dialog hidden>Hi</div>x", "[]x" },
    };
    CHECK(DOCUMENT_HTML, rows);
}

static void test_forms_keep_their_answers(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "<form>Tested? <input type=radio checked>Yes<input type=radio>No<br></form>",
          "[]Tested? ☒ Yes ☐ No" },
        { "<form>Name<input value=Ada><input type=password value=p><input type=hidden value=h>"
          "<select><option>Fish<option selected>Rice</select><textarea>Nuts</textarea></form>",
          "[]Name Ada Rice Nuts" },
        { "<input type=checkbox>x", "[]x" },
    };
    CHECK(DOCUMENT_HTML, rows);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_struck_words_follow_the_text_that_holds),
        cmocka_unit_test(test_raised_and_lowered_digits_join_no_number),
        cmocka_unit_test(test_what_a_click_unfolds_is_read),
        cmocka_unit_test(test_forms_keep_their_answers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
