/* Models on demand: the default embedder under two names, and a damaged file. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "models/workers/model_cache.h"
#include "slm/embedder.h"
#include "tests/slm/models.h"
#include "tests/support/clock_manual.h"
#include "tests/support/dir.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define IDLE_MS (10 * 60 * 1000)

static char dir[512];
static char linked[600]; /* a link to the embedder's file */
static struct clock_manual clock;

static struct model_cache *open_model_cache(void)
{
    struct test_model embedder;
    struct models *models = mem_calloc(1, sizeof(*models));
    struct model_cache *model_cache = NULL;
    char damaged[600];
    assert_non_null(models);
    assert_true(test_model_find("embedder", &embedder));
    snprintf(damaged, sizeof(damaged), "%s/damaged.gguf", dir);
    assert_int_equal(disk_real()->write_whole(NULL, damaged, "GGUF", 4, NULL), SHOAL_OK);
    snprintf(linked, sizeof(linked), "%s/second.gguf", dir);
    assert_int_equal(symlink(embedder.path, linked), 0);
    static const char *const names[] = { "first", "second", "damaged" };
    const char *const paths[] = { embedder.path, linked, damaged };
    for (size_t i = 0; i < 3; i++) {
        struct listed_model *m = &models->files[models->len++];
        m->kind = MODEL_EMBEDDER;
        snprintf(m->name, sizeof(m->name), "%s", names[i]);
        snprintf(m->path, sizeof(m->path), "%s", paths[i]);
    }
    const struct model_cache_config config = {
        .models = models, .threads = 1, .idle_ms = IDLE_MS, .clock = &clock.clock
    };
    assert_int_equal(model_cache_open(&config, &model_cache), SHOAL_OK);
    mem_free(models);
    return model_cache;
}

static int setup(void **state)
{
    if (test_dir_make(dir, sizeof(dir)) != 0) {
        return -1;
    }
    clock_manual_init(&clock, UINT64_C(1000000000000));
    *state = open_model_cache();
    return 0;
}

static int teardown(void **state)
{
    model_cache_close(*state);
    test_dir_remove(dir);
    return mem_live() == 0 ? 0 : -1;
}

static enum shoal_err take(struct model_cache *s, const char *name, struct model_handle *out,
                           struct errbuf *why)
{
    return model_cache_acquire(s, MODEL_EMBEDDER, slice_from_str(name), test_deadline_ns(), out,
                               why);
}

static void test_a_model_is_loaded_when_it_is_named(void **state)
{
    struct model_cache *s = *state;
    struct served_model list[MODELS_MAX];
    struct model_handle first;
    struct model_handle second;
    struct model_handle again;
    assert_int_equal(model_cache_list(s, list), 3); /* known before any is loaded */
    assert_int_equal(list[1].dim, 384);
    assert_int_equal(take(s, "", &first, NULL), SHOAL_OK);
    assert_int_equal(take(s, "second", &second, NULL), SHOAL_OK);
    assert_int_equal(take(s, "first", &again, NULL), SHOAL_OK);
    assert_ptr_equal(first.embedder, again.embedder);
    assert_ptr_not_equal(first.embedder, second.embedder);
    model_cache_tidy(s); /* what is on loan stays */
    assert_int_equal(embedder_info(second.embedder)->dim, 384);
    model_cache_release(s, &first);
    model_cache_release(s, &second);
    model_cache_release(s, &again);
}

static void test_what_cannot_be_had_is_named(void **state)
{
    struct model_cache *s = *state;
    struct model_handle loan;
    struct errbuf why = { 0 };
    assert_int_equal(take(s, "third", &loan, &why), SHOAL_EUNAVAILABLE);
    assert_non_null(strstr(why.text, "embedder third"));
    for (int i = 0; i < 2; i++) { /* the second time without another try */
        assert_int_equal(take(s, "damaged", &loan, &why), SHOAL_EUNAVAILABLE);
        assert_non_null(strstr(why.text, "damaged.gguf"));
    }
    model_cache_stop(s);
    assert_int_equal(take(s, "first", &loan, &why), SHOAL_ECANCELED);
}

static void advance_ms(uint64_t ms)
{
    clock_manual_advance_ns(&clock, ms * UINT64_C(1000000));
}

static bool is_asleep(struct model_cache *s, size_t at)
{
    struct served_model list[MODELS_MAX];
    assert_true(at < model_cache_list(s, list));
    return list[at].asleep;
}

/* The first of its kind, too, which most requests mean. */
static void test_a_model_sleeps_until_it_is_asked_for(void **state)
{
    struct model_cache *s = *state;
    struct model_handle loan;
    for (int i = 0; i < 2; i++) {
        assert_true(is_asleep(s, 0));
        assert_int_equal(take(s, "", &loan, NULL), SHOAL_OK);
        assert_false(is_asleep(s, 0));
        advance_ms(2 * IDLE_MS);
        model_cache_tidy(s); /* what is on loan stays */
        assert_false(is_asleep(s, 0));
        model_cache_release(s, &loan);
        advance_ms(IDLE_MS);
        model_cache_tidy(s);
    }
}

/* Once its file is gone, it can be had only as long as it is loaded. */
static void test_a_model_that_nobody_asks_for_is_freed(void **state)
{
    struct model_cache *s = *state;
    struct model_handle loan;
    assert_int_equal(take(s, "second", &loan, NULL), SHOAL_OK);
    model_cache_release(s, &loan);
    assert_int_equal(unlink(linked), 0);
    advance_ms(IDLE_MS - 1);
    model_cache_tidy(s);
    assert_int_equal(take(s, "second", &loan, NULL), SHOAL_OK);
    model_cache_release(s, &loan);
    advance_ms(IDLE_MS);
    model_cache_tidy(s);
    assert_int_equal(take(s, "second", &loan, NULL), SHOAL_EUNAVAILABLE);
}

static void test_a_model_that_failed_is_tried_again_later(void **state)
{
    struct model_cache *s = *state;
    struct model_handle loan;
    char damaged[600];
    assert_int_equal(take(s, "damaged", &loan, NULL), SHOAL_EUNAVAILABLE);
    snprintf(damaged, sizeof(damaged), "%s/damaged.gguf", dir);
    assert_int_equal(rename(linked, damaged), 0);
    advance_ms(MODEL_CACHE_RETRY_MS - 1);
    assert_int_equal(take(s, "damaged", &loan, NULL), SHOAL_EUNAVAILABLE);
    advance_ms(1);
    assert_int_equal(take(s, "damaged", &loan, NULL), SHOAL_OK);
    model_cache_release(s, &loan);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_model_is_loaded_when_it_is_named, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_cannot_be_had_is_named, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_model_sleeps_until_it_is_asked_for, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_model_that_nobody_asks_for_is_freed, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_model_that_failed_is_tried_again_later, setup,
                                        teardown),
    };
    return cmocka_run_group_tests_name("model_cache", tests, NULL, NULL);
}
