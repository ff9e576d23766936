/* Whatever people and programs did to a file: each kind of text gives UTF-8 in parts that keep
 * their bound, or an error that says why. */
#include "base/json/json.h"
#include "base/rand.h"
#include "tests/extract/convert.h"
#include "tests/support/seed.h"

#define ROUNDS 400
#define CHANGES_MAX 12
#define BYTES_MAX 4096

static const struct {
    const char *name;
    const char *text;
} samples[] = {
    { "a.csv", "name;price\r\n\"Grün; \"\"x\"\"\";1,5\r\n\"a\r\nb\";2\r\n" },
    { "a.json", "[{\"a\": {\"b\": [1, \"ü\\n\", null]}, \"c\": \"\\u00e4\"},\n{\"a\": -1e5}]" },
    { "a.ipynb", "{\"cells\": [{\"cell_type\": \"code\", \"source\": [\"x\\n\"], \"outputs\": "
                 "[{\"text\": \"1\"}]}]}" },
    { "a.eml", "From: =?utf-8?Q?J=C3=B6rg?= <a@b>\nTo: x\nDate: Tue, 1 Jul 2003 10:52:37 +0200\n"
               "Content-Type: multipart/mixed; boundary=\"q\"\n\n--q\nContent-Type: text/plain; "
               "charset=latin1\n"
               "Content-Transfer-Encoding: quoted-printable\n\nGr=FC=DFe=\n > x\n-- \nJ\n--q\n"
               "Content-Disposition: attachment; filename*=utf-8''%C3%A4.csv\n"
               "Content-Transfer-Encoding: base64\n\nYSxiCjEsMgo=\n--q--\n" },
    { "a.ini", "; ä\n[a]\nb = 1 # c\n\n[[d.e]]\nf = [1,\n  2]\n" },
    { "a.yaml",
      "a:\n  b:\n    - 1\n    - 2\n    - 3\n    - 4\n    - 5\n    - 6\n    - 7\n    - 8\n    - 9\n"
      "    - 10\n    - 11\n    - 12\n    - ü\nc: d\n" },
    { "a.rst",
      "Ü\n=\n\nTitle\n=====\n\n* a ``b``\n\n  - c::\n\n      d\n\n.. note:: `e "
      "<f>`_\n\n+---+---+\n| ä | b |\n"
      "+===+===+\n| 1 | 2 |\n+---+---+\n\n== ==\na  b\n== ==\n1  2\n== ==\n\nterm\n  x\n" },
    { "a.adoc",
      "= T\n:a: ü\n\n*b* {a} <<c,d>> https://e[f]\n\n[cols=\"1,2\"]\n|===\n|a |b\n\n|1 |2\n|===\n\n"
      "[source]\n----\nx\n----\n** y\n. z\n" },
    { "a.tex",
      "\\title{T}\\begin{document}\\section{\\\"U}\\begin{itemize}\\item[a] b\\end{itemize}\n"
      "\\begin{tabular}{ll}a & b \\\\ \\hline 1 & $x$ \\\\\\end{tabular} \\c{c} ``q'' % "
      "z\n\\end{document}" },
    { "a.1", ".TH T 1\n.SH \"N \\(em\"\n.TP\n\\fB\\-a\\fR\ntext \\[u]\n.TS\ntab(:);\nl "
             "l.\na:T{\nü\nT}\n.TE\n.nf\nx\n.fi\n" },
    { "a.srt",
      "1\n00:00:01,000 --> 00:00:02,000\n<i>Ä</i> b.\n\n2\n00:00:03,000 --> 00:00:04,000\n{x}c\n" },
    { "a.svg",
      "<?xml version='1.0'?><svg><title>ä &amp; b</title><text><tspan>c</tspan></text></svg>" },
    { "a.md", "---\na: b\n---\n# Ü\n\n| a | b |\n|---|---|\n| 1 | 2 |\n\n```c\nx\n```\n" },
    { "a.c", "// ä\nint x;\n\nint f(void)\n{\n\n}\n" },
};

/* Some bytes are changed, left out, or written twice. */
static size_t spoil(const struct rand_source *rand, char *bytes, size_t len)
{
    uint64_t changes = 1 + rand_below(rand, CHANGES_MAX);
    for (uint64_t i = 0; i < changes && len > 1; i++) {
        size_t at = (size_t)rand_below(rand, len);
        size_t some = 1 + (size_t)rand_below(rand, len - at);
        switch (rand_below(rand, 4)) {
        case 0: bytes[at] = (char)rand_below(rand, 256); break;
        case 1: bytes[at] = bytes[rand_below(rand, len)]; break;
        case 2:
            memmove(bytes + at, bytes + at + some, len - at - some);
            len -= some;
            break;
        default:
            some = some < BYTES_MAX - len ? some : BYTES_MAX - len;
            memmove(bytes + at + some, bytes + at, len - at);
            len += some;
        }
    }
    return len;
}

static void test_spoiled_files(void **state)
{
    (void)state;
    struct rand_seeded rand;
    char bytes[BYTES_MAX];
    rand_seeded_init(&rand, test_seed());
    for (int round = 0; round < ROUNDS; round++) {
        size_t i = (size_t)round % (sizeof(samples) / sizeof(samples[0]));
        struct converted c;
        size_t len = strlen(samples[i].text);
        memcpy(bytes, samples[i].text, len);
        len = spoil(&rand.source, bytes, len);
        enum shoal_err rc = convert(&c, samples[i].name, NULL, slice_make(bytes, len));
        if (rc != SHOAL_OK && c.why.text[0] == '\0') {
            fail_msg("%s is refused without a reason: %.*s", samples[i].name, (int)len, bytes);
        }
        if (!json_is_utf8(buf_slice(&c.text))) {
            fail_msg("%s gives no UTF-8: %.*s", samples[i].name, (int)len, bytes);
        }
        buf_release(&c.text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_spoiled_files),
    };
    return cmocka_run_group_tests_name("kinds_of_text", tests, NULL, NULL);
}
