/* The record of verified model files: when an entry holds, and that loading a model asks it. */
#include "base/clock.h"
#include "base/disk.h"
#include "slm/embedder.h"
#include "slm/verified.h"
#include "tests/support/dir.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <cmocka.h>

#define SUM "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define OTHER_SUM "f123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define LATER_S (VERIFIED_AGE_S_MIN + 1)

static const struct model_seal seal = { .device = 1, .inode = 2, .bytes = 3, .changed_s = 4 };
static char home[512];

static int setup(void **state)
{
    (void)state;
    return test_dir_make(home, sizeof(home)) || setenv("HOME", home, 1) ||
           unsetenv("XDG_CACHE_HOME");
}

static int teardown(void **state)
{
    (void)state;
    test_dir_remove(home);
    return 0;
}

static void test_entry_holds_for_the_same_file_and_checksum_alone(void **state)
{
    (void)state;
    assert_false(verified__has(&seal, SUM));
    verified__add(&seal, SUM, seal.changed_s + LATER_S);
    assert_true(verified__has(&seal, SUM));
    assert_false(verified__has(&seal, OTHER_SUM));
    struct model_seal changed = seal;
    changed.changed_ns++;
    assert_false(verified__has(&changed, SUM));
}

static void test_file_that_just_changed_is_not_recorded(void **state)
{
    (void)state;
    verified__add(&seal, SUM, seal.changed_s + VERIFIED_AGE_S_MIN);
    assert_false(verified__has(&seal, SUM));
}

static void test_record_that_others_may_write_is_ignored(void **state)
{
    (void)state;
    char record[600];
    (void)snprintf(record, sizeof(record), "%s/.cache/shoal/verified-models", home);
    verified__add(&seal, SUM, seal.changed_s + LATER_S);
    assert_int_equal(chmod(record, S_IRUSR | S_IWUSR | S_IWGRP), 0);
    assert_false(verified__has(&seal, SUM));
}

static enum shoal_err open_as_model(const char *path)
{
    const struct embedder_config config = { .model = { .path = path, .sha256 = SUM },
                                            .clock = clock_real(),
                                            .threads = 1 };
    struct embedder *e = NULL;
    return embedder_open(&config, &e, NULL);
}

/* The file has another checksum and is no model, so the error tells whether it was hashed. */
static void test_recorded_file_is_not_hashed_until_it_changes(void **state)
{
    (void)state;
    char path[600];
    (void)snprintf(path, sizeof(path), "%s/model.gguf", home);
    assert_int_equal(disk_real()->write_whole(NULL, path, "GGUF", 4, NULL), SHOAL_OK);
    assert_int_equal(open_as_model(path), SHOAL_ECORRUPT);

    struct stat st;
    assert_int_equal(stat(path, &st), 0);
    const struct model_seal now = { st.st_dev, st.st_ino, 4, st.st_ctim.tv_sec,
                                    st.st_ctim.tv_nsec };
    verified__add(&now, SUM, now.changed_s + LATER_S);
    assert_int_equal(open_as_model(path), SHOAL_EINVAL);

    assert_int_equal(disk_real()->write_whole(NULL, path, "GGUF.", 5, NULL), SHOAL_OK);
    assert_int_equal(open_as_model(path), SHOAL_ECORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_entry_holds_for_the_same_file_and_checksum_alone,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_file_that_just_changed_is_not_recorded, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_record_that_others_may_write_is_ignored, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_recorded_file_is_not_hashed_until_it_changes, setup,
                                        teardown),
    };
    return cmocka_run_group_tests_name("verified", tests, NULL, NULL);
}
