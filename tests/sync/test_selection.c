/* What patterns match, and what is taken of a folder. */
#include "base/disk.h"
#include "sync/follower_private.h"
#include "sync/ignore.h"
#include "tests/support/dir.h"
#include "text/ignore_text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static void test_patterns_match_as_in_git(void **state)
{
    (void)state;
    static const struct {
        const char *lines;
        const char *path;
        bool is_folder;
        enum ignore_verdict verdict;
    } rows[] = {
        { "*.o", "a/b.o", false, IGNORE_MATCHED },
        { "# b\n\nb  \r\n", "a/b", false, IGNORE_MATCHED },
        { "\\#b", "#b", false, IGNORE_MATCHED },
        { "b\\ ", "b ", false, IGNORE_MATCHED },
        { "b/", "a/b", true, IGNORE_MATCHED },
        { "b/", "a/b", false, IGNORE_UNMATCHED },
        { "/b", "a/b", false, IGNORE_UNMATCHED },
        { "/b", "b", false, IGNORE_MATCHED },
        { "a/*.c", "a/b/c.c", false, IGNORE_UNMATCHED },
        { "a/b", "x/a/b", false, IGNORE_UNMATCHED },
        { "**/a/b", "x/a/a/b", false, IGNORE_MATCHED },
        { "a/**/b", "a/b", false, IGNORE_MATCHED },
        { "a/**/b", "a/b/x/b", false, IGNORE_MATCHED },
        { "a/**/b", "a/b/x", false, IGNORE_UNMATCHED },
        { "a/**", "a", true, IGNORE_UNMATCHED },
        { "a/**", "a/b/c", false, IGNORE_MATCHED },
        { "[a-c]?", "b1", false, IGNORE_MATCHED },
        { "*.log\n!keep.log", "keep.log", false, IGNORE_NEGATED },
        { "!keep.log\n*.log", "keep.log", false, IGNORE_MATCHED },
        { "!\n/\n//", "a", true, IGNORE_UNMATCHED },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct ignore_list list;
        ignore_init(&list);
        assert_int_equal(ignore_add(&list, slice_from_str(rows[i].lines)), SHOAL_OK);
        if (ignore_match(&list, rows[i].path, rows[i].is_folder) != rows[i].verdict) {
            fail_msg("%s on %s", rows[i].lines, rows[i].path);
        }
        ignore_release(&list);
    }
}

static void test_ignore_files_are_read_as_windows_writes_them(void **state)
{
    (void)state;
#define BYTES(text)            \
    {                          \
        text, sizeof(text) - 1 \
    }
    static const struct {
        struct slice bytes;
        const char *path; /* NULL: the file is refused */
    } rows[] = {
        { BYTES("\xFF\xFE*\0.\0o\0\r\0\n\0"), "a.o" },
        { BYTES("\xFE\xFF\0x\0\r\0\n\0\xE4"), "ä" },
        { BYTES("\xFF\xFE\0\0x\0\0\0\n\0\0\0"), "x" },
        { BYTES("\0\0\xFE\xFF\0\0\0x"), "x" },
        { BYTES("x\0\r\0\n\0"), NULL },
        { BYTES("\xFF\xFEx\0\r\0\n\0\x0A\x4E\x77\x6D\r\0\n\0"), "上海" },
        { BYTES("xy\nz\0\r\0\n\0"), NULL }, /* PowerShell has appended to UTF-8. */
        { BYTES("xy\nz\0\r\0\n\0w\n"), NULL },
        { BYTES("\xFF\xFEx\0\r\0\n\0w\n"), NULL },
        { BYTES("\xEF\xBB\xBFx\r\n"), "x" },
        { BYTES("# L\xF6hne\r\npay.*\r\n"), "pay.md" },
        { BYTES("L\x94hne.*\r\n"), NULL }, /* A wrong guess would store that file. */
        { BYTES("\x95\x5C\r\n"), NULL },
        { BYTES("\xFF\xFEx\0\0\xD8\r\0\n\0"), NULL },
        { BYTES("\x0A\x4E\x77\x6D\r\0\n\0"), NULL },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct ignore_list list;
        struct buf text = buf_make(IGNORE_TEXT_BYTES_MAX);
        const enum shoal_err rc = ignore_text_decode(rows[i].bytes, &text, NULL);
        ignore_init(&list);
        assert_int_equal(rc == SHOAL_OK ? ignore_add(&list, buf_slice(&text)) : SHOAL_OK, SHOAL_OK);
        if (rows[i].path == NULL
                ? rc != SHOAL_EPARSE
                : rc != SHOAL_OK || ignore_match(&list, rows[i].path, false) != IGNORE_MATCHED ||
                      ignore_match(&list, "other", false) != IGNORE_UNMATCHED) {
            fail_msg("row %zu", i);
        }
        ignore_release(&list);
        buf_release(&text);
    }
}

static bool keep_note(void *arg, const struct ingest_event *event)
{
    buf_printf(arg, "%s\n", event->text);
    return true;
}

static void check_taken(const char *folder, const char *include, const char *exclude,
                        const char *expected, const char *note)
{
    struct buf taken;
    struct buf notes;
    struct buf found;
    struct ingest in = { .config = { .paths = &folder,
                                     .paths_len = 1,
                                     .include = include,
                                     .exclude = exclude,
                                     .event = keep_note,
                                     .arg = &notes } };
    buf_init(&taken, 4096);
    buf_init(&notes, 4096);
    buf_init(&found, 4096);
    assert_int_equal(ingest_pass(&in, NULL), SHOAL_OK);
    assert_int_equal(ingest_list(&in, &found), SHOAL_OK);
    const struct ingest_found *files = (const void *)found.data;
    for (size_t i = 0; i < found.len / sizeof(*files); i++) {
        buf_printf(&taken, "%s ", strrchr(files[i].path, '/') + 1);
    }
    assert_string_equal(buf_cstr(&taken), expected);
    assert_non_null(strstr(buf_cstr(&notes), note));
    const size_t told = notes.len;
    in.follower->next_look_ms = 0;
    assert_int_equal(ingest_pass(&in, NULL), SHOAL_OK);
    assert_int_equal(notes.len, told); /* a second pass does not repeat the lines */
    ingest_release(&in);
    buf_release(&found);
    buf_release(&taken);
    buf_release(&notes);
}

static void test_rules_decide_in_their_order(void **state)
{
    (void)state;
    static const char *const folders[] = { "p", "p/.git", "p/dist", "p/src" };
    static const char *const files[][2] = {
        { "p/.gitignore", "/dist\n*.log\n!.env\nA.MD\n" },
        { "p/.shoalignore", "!kept.log\n!.plan\nsecret.md\n" },
        { "p/src/.gitignore", "!own.log\n" },
        { "p/.env", "" },
        { "p/prod.env", "" },
        { "p/app.ini", "password=madeup1" },
        { "p/.notes", "" },
        { "p/.plan", "" },
        { "p/a.md", "" },
        { "p/a.md~", "" },
        { "p/a.md.bak", "" },
        { "p/b.bak", "" },
        { "p/~WRL0001.tmp", "" },
        { "p/Desktop.ini", "" },
        { "p/kept.log", "" },
        { "p/secret.md", "" },
        { "p/dist/d.js", "" },
        { "p/dist/d.md", "" },
        { "p/src/other.log", "" },
        { "p/src/own.log", "" },
    };
    char dir[DISK_PATH_MAX];
    assert_int_equal(test_dir_make(dir, sizeof(dir)), 0);
    assert_int_equal(chdir(dir), 0);
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
        assert_int_equal(mkdir(folders[i], 0700), 0);
    }
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        FILE *file = fopen(files[i][0], "w");
        assert_true(file != NULL && fputs(files[i][1], file) >= 0 && fclose(file) == 0);
    }
    check_taken("p", NULL, NULL, ".plan a.md b.bak kept.log own.log ",
                "as editors' copies or system files: p/");
    check_taken("p", NULL, NULL, ".plan a.md b.bak kept.log own.log ",
                "as hidden: p/.notes; a line !BASENAME");
    check_taken("p", "*", "*.*\n!.notes", "", "as hidden: p/.notes;");
    check_taken("p", ".no*\n.env", NULL, ".notes ", "as files of secrets: p/.env;");
    check_taken("p/src", NULL, NULL, "own.log ", "by .gitignore: p/src/other.log; --include");
    check_taken("p/dist", NULL, NULL, "d.js d.md ", "");
    check_taken("p", "*.md", NULL, "a.md ", "for not matching --include");
    check_taken("p", "*.MD", "SECRET.*", "a.md ", "by --exclude: p/secret.md\n");
    check_taken("p", "DIST/D.js", NULL, "d.js ", "");
    check_taken("p", "dist", "*.js", "d.md ", "by --exclude: p/dist/d.js\n");
    check_taken("p", "dist/d.js\nsrc/", NULL, "d.js own.log ", "by .shoalignore: p/secret.md\n");
    check_taken("./p", "*.log", "p/src", "kept.log ", "by --exclude: p/src/\n");
    assert_int_equal(chdir("/"), 0);
    test_dir_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_patterns_match_as_in_git),
        cmocka_unit_test(test_ignore_files_are_read_as_windows_writes_them),
        cmocka_unit_test(test_rules_decide_in_their_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
