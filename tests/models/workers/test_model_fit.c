/* The choice of models, among made-up ones whose paths say how many bytes they take. */
#include "models/embedder_names.h"
#include "models/workers/model_fit.h"
#include "tests/slm/models.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { TOKENS = 8192, CACHE = 50000 };

static struct models models;
static struct generator_config generator;
static struct model_fit fit;

static struct model_memory memory_of(const char *path)
{
    return (struct model_memory){ .bytes = strtoull(path, NULL, 10),
                                  .token_bytes = 1,
                                  .context_tokens = TOKENS };
}

/* Returns the names of those that stay. */
static const char *choose(uint64_t budget, bool is_named, uint32_t context_tokens)
{
    static const struct listed_model all[] = {
        { .name = "G", .kind = MODEL_GENERATOR, .path = "40000" },
        { .name = "E", .kind = MODEL_EMBEDDER, .path = "1000" },
        { .name = "K", .kind = MODEL_RERANKER, .path = "1000" },
        { .name = "k", .kind = MODEL_RERANKER, .path = "9000" },
        { .name = "N", .kind = MODEL_ENTAILMENT, .path = "1000" },
        { .name = "R", .kind = MODEL_READER, .path = "1000" },
        { .name = "g", .kind = MODEL_GENERATOR, .path = "10000" },
    };
    static char names[MODELS_MAX + 1];
    const struct model_fit_config config = { budget, is_named, .memory_of = memory_of };
    memcpy(models.files, all, sizeof(all));
    models.len = sizeof(all) / sizeof(all[0]);
    generator = (struct generator_config){ .context_tokens = context_tokens, .cache_bytes = CACHE };
    fit.len = 0;
    model_fit_choose(&config, &models, &generator, &fit);
    for (size_t i = 0; i < models.len; i++) {
        names[i] = models.files[i].name[0];
    }
    names[models.len] = '\0';
    return names;
}

static void test_enough_memory_changes_nothing(void **state)
{
    (void)state;
    assert_string_equal(choose(53000 + TOKENS + CACHE, false, 0), "GEKkNRg");
    assert_int_equal(generator.context_tokens, 0);
    assert_int_equal(generator.cache_bytes, CACHE);
}

static void test_the_cache_shrinks_first_and_then_the_context(void **state)
{
    (void)state;
    assert_string_equal(choose(53000 + TOKENS + 7, false, 0), "GEKkNRg");
    assert_int_equal(generator.context_tokens, 0);
    assert_int_equal(generator.cache_bytes, 7);
    assert_string_equal(choose(53000 + TOKENS - 1, false, 0), "GEKkNRg");
    assert_int_equal(generator.context_tokens, TOKENS / 2);
}

static void test_models_go_in_the_order_of_their_worth(void **state)
{
    (void)state;
    assert_string_equal(choose(50000, false, 0), "GEKNRg");
    assert_string_equal(choose(30000, false, 0), "EKkNRg");
    assert_true(model_fit_leaves_out(&fit, "G") && !model_fit_leaves_out(&fit, "g"));
    assert_string_equal(choose(14000, false, 0), "EKkNR");
    assert_string_equal(choose(3000, false, 0), "EKR");
    assert_string_equal(choose(0, false, 0), "E");
}

static void test_the_embedder_of_documents_is_counted(void **state)
{
    (void)state;
    const struct model_fit_config config = { 3500, false, .memory_of = memory_of };
    assert_string_equal(choose(config.budget_bytes, false, 0), "EKR");
    models.files[models.len++] =
        (struct listed_model){ .name = DOCUMENT_EMBEDDER, .kind = MODEL_EMBEDDER, .path = "1000" };
    model_fit_choose(&config, &models, &generator, &fit);
    assert_true(models.len == 3 && model_fit_leaves_out(&fit, DOCUMENT_EMBEDDER));
}

static bool keeps_large_embedder(uint64_t budget, bool is_named)
{
    const struct model_fit_config config = { budget, .memory_of = memory_of,
                                             .is_large_embedder_named = is_named };
    (void)choose(budget, false, 0);
    models.files[models.len++] = (struct listed_model){ .name = LARGE_EMBEDDER,
                                                        .kind = MODEL_EMBEDDER };
    model_fit_choose(&config, &models, &generator, &fit);
    return !model_fit_leaves_out(&fit, LARGE_EMBEDDER);
}

/* It has no file yet, so its size cannot decide. */
static void test_a_small_machine_has_the_large_embedder_only_by_name(void **state)
{
    (void)state;
    assert_true(keeps_large_embedder(LARGE_EMBEDDER_MEMORY_MIN, false));
    assert_false(keeps_large_embedder(LARGE_EMBEDDER_MEMORY_MIN - 1, false));
    assert_true(keeps_large_embedder(3500, true));
}

static void test_what_the_operator_has_set_stays(void **state)
{
    (void)state;
    assert_string_equal(choose(30000, true, 0), "GEg");
    assert_int_equal(generator.context_tokens, MODEL_FIT_CONTEXT_MIN);
    assert_string_equal(choose(50000, false, TOKENS), "EKkNRg");
    assert_int_equal(generator.context_tokens, TOKENS);
}

static void test_a_real_file_tells_what_it_takes(void **state)
{
    (void)state;
    struct test_model model;
    assert_true(test_model_find("generator", &model));
    const struct model_memory memory = model_memory_of(model.path);
    assert_in_range(memory.bytes, 386000000, 450000000);
    assert_int_equal(memory.token_bytes, 32 * 5 * 64 * 2 * 2); /* layers, heads, their size */
    assert_int_equal(memory.context_tokens, TOKENS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_enough_memory_changes_nothing),
        cmocka_unit_test(test_the_cache_shrinks_first_and_then_the_context),
        cmocka_unit_test(test_models_go_in_the_order_of_their_worth),
        cmocka_unit_test(test_the_embedder_of_documents_is_counted),
        cmocka_unit_test(test_a_small_machine_has_the_large_embedder_only_by_name),
        cmocka_unit_test(test_what_the_operator_has_set_stays),
        cmocka_unit_test(test_a_real_file_tells_what_it_takes),
    };
    return cmocka_run_group_tests_name("model_fit", tests, NULL, NULL);
}
