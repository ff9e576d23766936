/* LaTeX: what a reader of the printed page sees. */
#include "tests/extract/convert.h"

static void test_text(void **state)
{
    (void)state;
    check_converted(
        "a.tex",
        SLICE_LIT("\\documentclass{article}\n\\title{On \\emph{Fish}}\\author{Anna M\\\"uller "
                  "\\and Ben}\n"
                  "\\begin{document}\n\\maketitle\n\\section*{Caf\\'{e}}\n\nA \\textbf{very\nbold} "
                  "text --- see\n"
                  "\\href{https://a.b}{here}. 50\\,\\% of $a \\le b$. % a "
                  "comment\nMore\\footnote{In 2020}.\n\n"
                  "{\\it Next} ``one'' by \\c{C}elik, \\LaTeX{} and \\unknown[x]{things}.\n"
                  "\\end{document}\nignored\n"),
        "<title>On Fish</title>\n<meta name=\"author\" content=\"Anna Müller, Ben\">\n"
        "<h2 data-line=\"5\">Café</h2>\n"
        "<p data-line=\"7\">A very bold text — see here (https://a.b). 50 % of $a \\le b$. More "
        "(In 2020).</p>\n"
        "<p data-line=\"12\">Next “one” by Çelik, LaTeX and things.</p>\n");
}

static void test_environments(void **state)
{
    (void)state;
    check_converted(
        "a.tex",
        SLICE_LIT(
            "\\begin{enumerate}\n\\item One\n\\begin{itemize}\n\\item[term] inner\n"
            "\\end{itemize}\n\\item Two\n\\end{enumerate}\n"
            "\\begin{table}[h]\\begin{tabular}{l|r}\\hline\nName & Size \\\\ \\hline\n"
            "a \\& b & 1 \\\\\nc & 2\\\\\\hline\n\\end{tabular}\n\\caption{Sizes}\\end{table}\n"
            "\\begin{equation*}\nE = mc^2\n\\end{equation*}\n"
            "\\begin{verbatim}\nif (a) { % b\n  \\x\n\\end{verbatim}\n"),
        "<ol><li data-line=\"2\">One</li>\n<ul><li data-line=\"4\">term: inner</li>\n</ul>\n"
        "<li data-line=\"6\">Two</li>\n</ol>\n"
        "<table data-line=\"8\"><thead><tr><th>Name<th>Size</thead>\n"
        "<tr><td>a &amp; b<td>1\n<tr><td>c<td>2\n</table>\n<p data-line=\"13\">Sizes</p>\n"
        "<pre data-line=\"14\">\nE = mc^2</pre>\n"
        "<pre data-line=\"17\">\nif (a) { % b\n  \\x</pre>\n");
}

static void test_odd_input(void **state)
{
    (void)state;
    static const char *const rows[] = { "\\",
                                        "\\\\",
                                        "{",
                                        "}",
                                        "$",
                                        "$$",
                                        "\\begin",
                                        "\\begin{",
                                        "\\begin{tabular}",
                                        "\\item[",
                                        "\\section",
                                        "\\section{",
                                        "\\end{x}",
                                        "\\end{itemize}",
                                        "\\c",
                                        "\\\"",
                                        "\\href{",
                                        "%",
                                        "\\title",
                                        "\\begin{verbatim}",
                                        "\\footnote{\\footnote{\\footnote{",
                                        "\\\\&&" };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct converted c;
        assert_int_equal(convert(&c, "a.tex", NULL, slice_from_str(rows[i])), SHOAL_OK);
        buf_release(&c.text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_text),
        cmocka_unit_test(test_environments),
        cmocka_unit_test(test_odd_input),
    };
    return cmocka_run_group_tests_name("kind_latex", tests, NULL, NULL);
}
