/* The two ways of an encoder pass, our own and libllama's, with the same files. */
#include "slm/encoder/encoder_pass.h"
#include "tests/slm/models.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { DIM = 384, TEXTS = 3, TOKENS_MAX = 384 };

/* The second text is longer than a thread's share, and none ends with a tile. */
static const size_t lengths[TEXTS] = { 5, 70, 18 };

static void open_kind(const char *kind, bool is_own, struct model *out)
{
    struct test_model found;
    assert_true(test_model_find(kind, &found));
    const struct model_file file = { .path = found.path };
    assert_int_equal((is_own ? model__open_encoder : model__open)(&file, out, NULL), SHOAL_OK);
    assert_int_equal(out->bert != NULL, is_own);
}

/* Computes the texts from `first` to before `end` in one batch, and keeps `len` floats of each. */
static void compute(const struct model *m, uint32_t threads, size_t first, size_t end, size_t len,
                    float out[TEXTS][DIM])
{
    const struct encoder_pass_config config = { .tokens_max = TOKENS_MAX,
                                                .texts_max = TEXTS,
                                                .threads = threads,
                                                .pooling = LLAMA_POOLING_TYPE_UNSPECIFIED };
    struct encoder_pass pass = { .bert = NULL };
    assert_int_equal(encoder_pass__init(&pass, m, &config, NULL), SHOAL_OK);
    for (size_t i = first; i < end; i++) {
        for (size_t pos = 0; pos < lengths[i]; pos++) {
            const llama_token word = (llama_token)(2000 + 31 * pos + i);
            model__batch_put(&pass.context.batch, pos == 0 ? llama_vocab_bos(m->vocab) : word,
                             (llama_pos)pos, (llama_seq_id)(i - first), true);
        }
    }
    assert_true(encoder_pass__run(&pass));
    for (size_t i = first; i < end; i++) {
        memcpy(out[i], encoder_pass__output(&pass, i - first), len * sizeof(float));
    }
    encoder_pass__release(&pass);
}

static double distance(const float *a, const float *b)
{
    double sum = 0;
    for (size_t i = 0; i < DIM; i++) {
        sum += (double)(a[i] - b[i]) * (a[i] - b[i]);
    }
    return sqrt(sum);
}

static void compare(const char *kind, size_t len)
{
    static const float zero[DIM];
    float theirs[TEXTS][DIM] = { 0 };
    float ours[TEXTS][DIM] = { 0 };
    float again[TEXTS][DIM] = { 0 };
    struct model m;
    open_kind(kind, false, &m);
    const struct model_info info = m.info;
    compute(&m, 1, 0, TEXTS, len, theirs);
    model__release(&m);

    open_kind(kind, true, &m);
    assert_memory_equal(&m.info, &info, sizeof(info));
    compute(&m, 3, 0, TEXTS, len, ours);
    for (size_t i = 0; i < TEXTS; i++) {
        assert_true(distance(ours[i], theirs[i]) < 0.07 * distance(theirs[i], zero));
        compute(&m, 1, i, i + 1, len, again);
    }
    assert_memory_equal(ours, again, sizeof(ours));
    model__release(&m);
}

static void test_vectors_agree_with_libllama_and_ignore_batch_and_threads(void **state)
{
    (void)state;
    compare("embedder", DIM);
}

static void test_scores_agree_with_libllama_and_ignore_batch_and_threads(void **state)
{
    (void)state;
    compare("reranker", 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_vectors_agree_with_libllama_and_ignore_batch_and_threads),
        cmocka_unit_test(test_scores_agree_with_libllama_and_ignore_batch_and_threads),
    };
    return cmocka_run_group_tests_name("encoder pass", tests, NULL, NULL);
}
