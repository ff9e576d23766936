/* Indexes that the git program writes, in each of its formats, are held against `git ls-files`. */
#include "base/disk.h"
#include "base/scan.h"
#include "sync/git_index.h"
#include "sync/regular_file.h"
#include "tests/support/dir.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define FILES                                                                        \
    "mkdir -p .github/deep/er src; touch .github/deep/er/ci.yml .github-not src/a; " \
    "for i in $(seq 100 299); do : >src/file$i; done; git add .; "

static char dir[DISK_PATH_MAX];

static int setup(void **state)
{
    (void)state;
    return test_dir_make(dir, sizeof(dir)) != 0 || chdir(dir) != 0;
}

static int teardown(void **state)
{
    (void)state;
    const int rc = chdir("/");
    test_dir_remove(dir);
    return rc;
}

static void make_repository(const char *options, const char *commands)
{
    char line[2048];
    (void)snprintf(line, sizeof(line),
                   "set -e; unset GIT_DIR GIT_INDEX_FILE GIT_WORK_TREE; "
                   "export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1; rm -rf r; mkdir r; "
                   "cd r; git init -q %s; " FILES "%s; git ls-files --sparse >../listed",
                   options, commands);
    assert_int_equal(system(line), 0); /* style: the test's own words */
}

static void test_each_format_has_the_paths_that_git_lists(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        { "", "touch new; git add -N new" },
        { "", "git update-index --index-version 4; git rm -qf src/a" },
        { "--object-format=sha256", "true" },
        { "--object-format=sha256", "git update-index --index-version 4 --split-index" },
        { "",
          "git config splitIndex.maxPercentChange 100; git update-index --split-index; "
          "git rm -qf src/file1* src/file2[0-4]* src/file299; echo >src/a; touch b; git add ." },
        { "", "git -c user.name=a -c user.email=a@b commit -qm a; "
              "git sparse-checkout set --cone --sparse-index .github" },
        { "", "git update-index --add --cacheinfo 100644,$(git hash-object -w src/a),"
              "$(printf 'long/%.0s' $(seq 900))name" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct git_index index;
        struct buf listed;
        size_t len = 0;
        make_repository(rows[i][0], rows[i][1]);
        buf_init(&listed, 1U << 20);
        assert_int_equal(regular_file_read("listed", &listed, NULL), SHOAL_OK);
        assert_int_equal(git_index_read("r/.git", &index, NULL), SHOAL_OK);
        for (struct text_lines l = lines_of(buf_slice(&listed)); lines_next(&l); len++) {
            assert_true(git_index_has(&index, l.line));
        }
        assert_int_equal(index.len, len);
        assert_true(git_index_has(&index, SLICE_LIT(".github/deep/")));
        assert_false(git_index_has(&index, SLICE_LIT(".github")));
        assert_false(git_index_has(&index, SLICE_LIT(".git/")));
        git_index_release(&index);
        buf_release(&listed);
    }
}

static void test_a_link_is_not_tracked_and_a_submodule_is_a_folder(void **state)
{
    (void)state;
    struct git_index index;
    make_repository("", "ln -s src/a .link; git add .; "
                        "git update-index --add --cacheinfo 160000,$(git write-tree),.vendor/lib");
    assert_int_equal(git_index_read("r/.git", &index, NULL), SHOAL_OK);
    assert_false(git_index_has(&index, SLICE_LIT(".link")));
    assert_true(git_index_has(&index, SLICE_LIT(".vendor/lib/")));
    git_index_release(&index);
}

static enum shoal_err read_as_index(const struct buf *bytes, size_t len)
{
    struct git_index index;
    FILE *file = fopen("r/.git/index", "wb");
    assert_true(file != NULL && fwrite(bytes->data, 1, len, file) == len && fclose(file) == 0);
    const enum shoal_err rc = git_index_read("r/.git", &index, NULL);
    git_index_release(&index);
    return rc;
}

static void test_a_damaged_index_is_an_error_or_is_read(void **state)
{
    (void)state;
    static const char *const forms[] = {
        "git rm -qf src/file*; git update-index --index-version 4",
        "git config splitIndex.maxPercentChange 100; git update-index --split-index; "
        "git rm -qf src/file1* src/file299"
    };
    for (size_t form = 0; form < 2; form++) {
        struct buf bytes;
        make_repository("", forms[form]);
        buf_init(&bytes, 1U << 20);
        assert_int_equal(regular_file_read("r/.git/index", &bytes, NULL), SHOAL_OK);
        assert_int_equal(read_as_index(&bytes, bytes.len - 1), SHOAL_ECORRUPT);
        for (size_t back = 1; back <= bytes.len && back <= 400; back++) {
            bytes.data[bytes.len - back] ^= (char)0xFF;
            const enum shoal_err rc = read_as_index(&bytes, bytes.len);
            assert_true(rc == SHOAL_OK || rc == SHOAL_ECORRUPT);
            bytes.data[bytes.len - back] ^= (char)0xFF;
        }
        buf_release(&bytes);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_format_has_the_paths_that_git_lists),
        cmocka_unit_test(test_a_link_is_not_tracked_and_a_submodule_is_a_folder),
        cmocka_unit_test(test_a_damaged_index_is_an_error_or_is_read),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
