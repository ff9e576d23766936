/* Fingerprints pass the noise of another runtime, and tell other models apart. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "models/embedder_fingerprint.h"

#define DIM 384
#define FLOATS_LEN ((size_t)FINGERPRINT_PROBES_LEN * DIM)

static float draw(uint64_t *state)
{
    *state = *state * 6364136223846793005u + 1442695040888963407u;
    return (float)(*state >> 40) / (float)(1 << 24) - 0.5f;
}

/* The vectors have a cosine of about 1 / sqrt(1 + noise^2) to those of the model itself. */
static struct embedder_fingerprint fingerprint_of(uint64_t model, float noise)
{
    uint64_t other = ~model;
    float vectors[FLOATS_LEN];
    struct embedder_fingerprint out;
    for (size_t i = 0; i < FLOATS_LEN; i++) {
        vectors[i] = draw(&model) + noise * draw(&other);
    }
    fingerprint_make(vectors, DIM, &out);
    return out;
}

static void test_a_cosine_of_99_percent_passes_and_one_of_93_does_not(void **state)
{
    (void)state;
    for (uint64_t model = 1; model <= 100; model++) {
        const struct embedder_fingerprint own = fingerprint_of(model, 0);
        const struct embedder_fingerprint near = fingerprint_of(model, 0.14f);
        const struct embedder_fingerprint far = fingerprint_of(model, 0.4f);
        assert_true(fingerprint_similarity(own.text, near.text) >= FINGERPRINT_SIMILARITY_MIN);
        assert_true(fingerprint_similarity(own.text, far.text) < FINGERPRINT_SIMILARITY_MIN);
    }
}

/* Collections have stored fingerprints, so this may change only with their version. */
static void test_the_stored_form_stays(void **state)
{
    const struct embedder_fingerprint own = fingerprint_of(1, 0);
    (void)state;
    assert_string_equal(own.text + FINGERPRINT_TEXT_LEN - 32, "803aa146967b7367439f657393836184");
    assert_memory_equal(own.text, "1:", 2);
    assert_string_equal(fingerprint_probes[0].data, "The river froze in January.");
    assert_string_equal(fingerprint_probes[1].data, "How do I reset a password?");
    assert_string_equal(fingerprint_probes[2].data, "invoice 42, due on Friday");
    assert_true(fingerprint_similarity(own.text, "1:00") == 0);
}

static void test_the_baseline_is_the_cosine_of_unrelated_texts(void **state)
{
    float vectors[FLOATS_LEN];
    struct embedder_fingerprint narrow;
    uint64_t seed = 1;
    (void)state;
    for (size_t i = 0; i < FLOATS_LEN; i++) {
        vectors[i] = draw(&seed) + 0.5f; /* Two such vectors have a cosine of 0.75. */
    }
    fingerprint_make(vectors, DIM, &narrow);
    assert_float_equal(fingerprint_baseline(narrow.text), 0.75f, 0.08f);
    assert_float_equal(fingerprint_rescale(0.875f, 0.75f), 0.5f, 1e-6f);
    assert_true(fingerprint_baseline("") == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_cosine_of_99_percent_passes_and_one_of_93_does_not),
        cmocka_unit_test(test_the_baseline_is_the_cosine_of_unrelated_texts),
        cmocka_unit_test(test_the_stored_form_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
