/* Two processes fetch one model, and the first one ends at the worst moment for the second. The
 * test has its own flock(), in which the first one does its last steps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "slm/hub/pull.h"
#include "tests/support/dir.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static char store[512];
static char folder[600];
static void (*before_lock)(void); /* It is called once. */

int flock(int fd, int operation)
{
    void (*step)(void) = before_lock;
    before_lock = NULL;
    if (step != NULL) {
        step();
    }
    return (int)syscall(SYS_flock, fd, operation);
}

static void remove_folder(void)
{
    assert_int_equal(rmdir(folder), 0);
}

static void replace_folder(void)
{
    remove_folder();
    assert_int_equal(mkdir(folder, 0755), 0);
}

static void list_model(void)
{
    struct listed_model model = {
        .name = "tiny", .kind = MODEL_EMBEDDER, .dim = 64, .source = "some/Tiny"
    };
    memset(model.sha256, '0', sizeof(model.sha256) - 1);
    snprintf(model.path, sizeof(model.path), "%s/tiny.gguf", store);
    FILE *file = fopen(model.path, "we");
    assert_non_null(file);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(store_add(store, &model, NULL), SHOAL_OK);
}

static enum shoal_err pull(bool only_if_missing, struct listed_model *out)
{
    const struct pull_config config = { .reference = "some/Tiny",
                                        .dir = store,
                                        .only_if_missing = only_if_missing,
                                        .clock = clock_real() };
    struct errbuf why = { 0 };
    return pull_model(&config, out, &why);
}

static int set_up(void **state)
{
    (void)state;
    assert_int_equal(test_dir_make(store, sizeof(store)), 0);
    snprintf(folder, sizeof(folder), "%s/fetched-some_Tiny", store);
    return setenv("HF_HUB_OFFLINE", "1", 1);
}

static int tear_down(void **state)
{
    (void)state;
    test_dir_remove(store);
    return 0;
}

static void test_a_folder_has_one_holder(void **state)
{
    (void)state;
    struct listed_model model;
    int fd = -1;
    assert_int_equal(store_lock_folder(folder, &fd, NULL), SHOAL_OK);
    assert_int_equal(pull(true, &model), SHOAL_EBUSY);
    assert_int_equal(close(fd), 0);
    assert_int_equal(store_lock_folder(folder, &fd, NULL), SHOAL_OK);
    assert_int_equal(close(fd), 0);
}

static void test_a_folder_that_has_gone_is_not_fetched_into(void **state)
{
    (void)state;
    struct listed_model model;
    before_lock = remove_folder;
    assert_int_equal(pull(true, &model), SHOAL_EBUSY);
    before_lock = replace_folder;
    assert_int_equal(pull(true, &model), SHOAL_EBUSY);
}

static void test_a_model_that_has_just_come_is_not_fetched_again(void **state)
{
    (void)state;
    struct listed_model model;
    before_lock = list_model;
    assert_int_equal(pull(true, &model), SHOAL_OK);
    assert_int_equal(access(model.path, F_OK), 0);
    assert_int_not_equal(access(folder, F_OK), 0);
    /* A user who pulls it again wants the hub's, which is out of reach. */
    assert_int_not_equal(pull(false, &model), SHOAL_OK);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(test_a_folder_has_one_holder),
        TEST(test_a_folder_that_has_gone_is_not_fetched_into),
        TEST(test_a_model_that_has_just_come_is_not_fetched_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
