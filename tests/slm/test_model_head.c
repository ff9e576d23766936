/* The head of a model's file says the same as the loaded model, so that the list of a server's
 * models does not change with the first request. */
#include "slm/embedder.h"
#include "slm/entailment.h"
#include "slm/reader.h"
#include "slm/reranker.h"
#include "tests/slm/models.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct model_file file_of(const char *kind, struct test_model *model)
{
    assert_true(test_model_find(kind, model));
    return (struct model_file){ .path = model->path };
}

static void assert_like_head(const struct test_model *model, const struct model_info *loaded)
{
    struct model_info head;
    assert_int_equal(model_peek(model->path, &head, NULL), SHOAL_OK);
    assert_string_equal(head.arch, loaded->arch);
    assert_int_equal(head.dim, loaded->dim);
    assert_int_equal(head.context_tokens, loaded->context_tokens);
    assert_int_equal(head.parameters, loaded->parameters);
}

static void test_embedder(void **state)
{
    (void)state;
    struct test_model model;
    const struct embedder_config config = { .model = file_of("embedder", &model),
                                            .clock = clock_real() };
    struct embedder *loaded = NULL;
    assert_int_equal(embedder_open(&config, &loaded, NULL), SHOAL_OK);
    assert_like_head(&model, embedder_info(loaded));
    embedder_close(loaded);
}

static void test_reader(void **state)
{
    (void)state;
    struct test_model model;
    const struct reader_config config = { .model = file_of("reader", &model),
                                          .clock = clock_real() };
    struct reader *loaded = NULL;
    assert_int_equal(reader_open(&config, &loaded, NULL), SHOAL_OK);
    assert_like_head(&model, reader_info(loaded));
    reader_close(loaded);
}

static void test_reranker(void **state)
{
    (void)state;
    struct test_model model;
    const struct reranker_config config = { .model = file_of("reranker", &model),
                                            .clock = clock_real() };
    struct reranker *loaded = NULL;
    assert_int_equal(reranker_open(&config, &loaded, NULL), SHOAL_OK);
    assert_like_head(&model, reranker_info(loaded));
    reranker_close(loaded);
}

static void test_entailment(void **state)
{
    (void)state;
    struct test_model model;
    const struct entailment_config config = { .model = file_of("entailment", &model),
                                              .clock = clock_real() };
    struct entailment *loaded = NULL;
    assert_int_equal(entailment_open(&config, &loaded, NULL), SHOAL_OK);
    assert_like_head(&model, entailment_info(loaded));
    entailment_close(loaded);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_embedder),
        cmocka_unit_test(test_reader),
        cmocka_unit_test(test_reranker),
        cmocka_unit_test(test_entailment),
    };
    return cmocka_run_group_tests_name("model_head", tests, NULL, NULL);
}
