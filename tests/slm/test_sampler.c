/* Biases, penalties, min_p, grammars and logprobs, over logits that the test sets. */
#include "base/mem.h"
#include "tests/slm/scripted_model.h"

#include <math.h>

#define TOKEN(c) ((llama_token)(SCRIPTED_WORDS + (c)))

static struct scripted_model model;
static float logits[SCRIPTED_TOKENS];

/* "a", "b" and "c" have the logits 3, 2 and 1, and all others are far behind. */
static int setup_group(void **state)
{
    (void)state;
    scripted_open(&model, CHATML, 1);
    for (size_t i = 0; i < SCRIPTED_TOKENS; i++) {
        logits[i] = -50;
    }
    logits[TOKEN('a')] = 3;
    logits[TOKEN('b')] = 2;
    logits[TOKEN('c')] = 1;
    logits[TOKEN('d')] = NAN;
    return 0;
}

static int teardown_group(void **state)
{
    (void)state;
    scripted_close(&model);
    return mem_live() == 0 ? 0 : -1;
}

/* Returns so many tokens, as letters, that follow the prompt "a". */
static const char *sample(struct sampler_params params, size_t len, struct grammar *grammar)
{
    static char text[512];
    llama_token before = TOKEN('a');
    const struct chat_tokens prompt = { .tokens = &before, .len = 1 };
    struct sampler s;
    assert_int_equal(sampler__init(&s, &params, model.model.vocab, &prompt, grammar, NULL),
                     SHOAL_OK);
    for (size_t i = 0; i < len; i++) {
        llama_token token = 0;
        assert_int_equal(sampler__pick(&s, logits, &token, NULL), SHOAL_OK);
        text[i] = (char)(token - TOKEN(0));
    }
    text[len] = '\0';
    sampler__release(&s);
    return text;
}

static const char *greedy(struct sampling_options options)
{
    return sample((struct sampler_params){ .options = options }, 6, NULL);
}

static void test_presence_counts_once_and_frequency_each_time(void **state)
{
    (void)state;
    assert_string_equal(greedy((struct sampling_options){ .min_p = 0 }), "aaaaaa");
    assert_string_equal(greedy((struct sampling_options){ .presence_penalty = 1.5F }), "abaaaa");
    assert_string_equal(greedy((struct sampling_options){ .frequency_penalty = 0.75F }), "aababc");
}

static void test_the_repeat_penalty_looks_back_into_the_prompt(void **state)
{
    (void)state;
    assert_string_equal(greedy((struct sampling_options){ .repeat_penalty = 4 }), "bcaaaa");
    assert_string_equal(
        greedy((struct sampling_options){ .repeat_penalty = 4, .repeat_last_n = 1 }), "bababa");
}

static void test_a_bias_favours_or_bans_a_token(void **state)
{
    (void)state;
    const struct logit_bias biases[] = { { TOKEN('a'), -100 }, { TOKEN('z'), 60 } };
    assert_string_equal(greedy((struct sampling_options){ .biases = biases, .biases_len = 1 }),
                        "bbbbbb");
    assert_string_equal(greedy((struct sampling_options){ .biases = biases, .biases_len = 2 }),
                        "zzzzzz");
}

static void test_min_p_drops_unlikely_tokens(void **state)
{
    (void)state;
    struct sampler_params params = { .temperature = 1, .seed = 1 };
    assert_non_null(strchr(sample(params, 300, NULL), 'c'));
    params.options.min_p = 0.2F; /* "b" has 0.37 of the probability of "a", and "c" 0.14. */
    assert_null(strchr(sample(params, 300, NULL), 'c'));
    assert_non_null(strchr(sample(params, 300, NULL), 'b'));
}

static void test_under_a_grammar_the_allowed_tokens_keep_their_odds(void **state)
{
    (void)state;
    struct grammar *g = NULL;
    size_t counts[256] = { 0 };
    assert_int_equal(
        grammar__new(&model.chat.table, "root ::= [b-z]*", NULL, GRAMMAR_JSON, &g, NULL), SHOAL_OK);
    assert_string_equal(sample((struct sampler_params){ .seed = 1 }, 2, g), "bb");
    const struct sampler_params params = { .temperature = 1, .seed = 1 };
    for (const char *c = sample(params, 500, g); *c != '\0'; c++) {
        counts[(unsigned char)*c]++;
    }
    assert_int_equal(counts['b'] + counts['c'], 500);
    assert_in_range(counts['c'], 100, 170); /* 27 % */
    grammar__free(g);
}

static void test_values_out_of_range_are_refused_by_name(void **state)
{
    (void)state;
    const struct logit_bias unknown = { SCRIPTED_TOKENS, 1 };
    const struct chat_tokens prompt = { .len = 0 };
    const struct {
        struct sampling_options options;
        const char *name;
    } cases[] = {
        { { .min_p = NAN }, "min_p" },
        { { .presence_penalty = 3 }, "presence_penalty" },
        { { .repeat_penalty = -1 }, "repeat_penalty" },
        { { .biases = &unknown, .biases_len = 1 }, "logit_bias" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        const struct sampler_params params = { .options = cases[i].options };
        struct errbuf why = { 0 };
        struct sampler s;
        assert_int_equal(sampler__init(&s, &params, model.model.vocab, &prompt, NULL, &why),
                         SHOAL_EINVAL);
        assert_non_null(strstr(why.text, cases[i].name));
        sampler__release(&s);
    }
}

static bool check_logprobs(void *calls, const struct token_logprobs *token)
{
    const float all = logf(expf(3) + expf(2) + expf(1));
    assert_true(slice_is(token->chosen.bytes, "c"));
    assert_float_equal(token->chosen.logprob, 1 - all, 1e-5F);
    assert_int_equal(token->top_len, 2);
    assert_true(slice_is(token->top[0].bytes, "a") && slice_is(token->top[1].bytes, "b"));
    assert_float_equal(token->top[1].logprob, 2 - all, 1e-5F);
    (*(int *)calls)++;
    return true;
}

static void test_logprobs_are_those_of_the_logits(void **state)
{
    (void)state;
    int calls = 0;
    struct logprobs l = {
        .vocab = model.model.vocab, .top_len = 2, .on_token = check_logprobs, .arg = &calls
    };
    logprobs__init(&l);
    assert_int_equal(logprobs__add(&l, logits, TOKEN('b'), 1), SHOAL_OK);
    assert_int_equal(logprobs__add(&l, logits, TOKEN('c'), 1), SHOAL_OK);
    assert_true(logprobs__flush(&l, 1));
    assert_int_equal(calls, 1);
    logprobs__release(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_presence_counts_once_and_frequency_each_time),
        cmocka_unit_test(test_the_repeat_penalty_looks_back_into_the_prompt),
        cmocka_unit_test(test_a_bias_favours_or_bans_a_token),
        cmocka_unit_test(test_min_p_drops_unlikely_tokens),
        cmocka_unit_test(test_under_a_grammar_the_allowed_tokens_keep_their_odds),
        cmocka_unit_test(test_values_out_of_range_are_refused_by_name),
        cmocka_unit_test(test_logprobs_are_those_of_the_logits),
    };
    return cmocka_run_group_tests(tests, setup_group, teardown_group);
}
