/* What drafts save: a language model writes the same answers with and without them, in turns, on
 * one thread. The figures are tokens a CPU second, from an answer's first token to its last.
 *
 *     bench_drafts MODEL.gguf [ROUNDS]
 */
#include "base/hash.h"
#include "base/thread.h"
#include "slm/generator.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define TOKENS 96
#define DRAFT_TOKENS 7
#define PASSAGE                                                                                   \
    "The harbour opens at six in the morning and closes at ten at night. Boats longer than "      \
    "twelve metres must call the harbour master an hour before they arrive. Fuel is sold at the " \
    "north pier, but not on Sundays. Guests pay their fees at the office beside the lighthouse, " \
    "where they also get the key to the showers. Dogs must be kept on a lead, and nobody may "    \
    "swim between the piers."

static const struct {
    const char *name;
    const char *prompt;
} tasks[] = {
    { "copying", "Repeat this text word for word:\n\n" PASSAGE },
    { "answering", PASSAGE "\n\nList all the rules that guests with a large boat have to follow." },
    { "free text", "Write a long story about a lighthouse keeper." },
    { "explaining", "Explain in detail how a bicycle's gears work." },
};

struct answer {
    struct hash64_stream text;
    double first_s, last_s;
    struct mutex mutex;
    struct cond ended;
    bool has_ended; /* guarded by mutex; the rest is read after it */
    struct generation_end end;
};

static double cpu_s(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static bool on_piece(void *arg, struct slice text)
{
    struct answer *a = arg;
    a->first_s = a->first_s == 0 ? cpu_s() : a->first_s;
    hash64_update(&a->text, text.data, text.len);
    return true;
}

static void on_end(void *arg, const struct generation_end *end)
{
    struct answer *a = arg;
    mutex_lock(&a->mutex);
    a->last_s = cpu_s();
    a->end = *end;
    a->has_ended = true;
    cond_signal(&a->ended);
    mutex_unlock(&a->mutex);
}

/* Returns the tokens a CPU second, or 0 after a failure. */
static double ask(struct generator *g, const char *prompt, struct answer *a)
{
    const struct chat_message message = { .role = SLICE_LIT("user"),
                                          .content = slice_from_str(prompt) };
    const struct generator_request request = { .messages = &message,
                                               .messages_len = 1,
                                               .tenant = SLICE_LIT("bench"),
                                               .max_tokens = TOKENS,
                                               .on_piece = on_piece,
                                               .on_end = on_end,
                                               .arg = a };
    *a = (struct answer){ .has_ended = false };
    mutex_init(&a->mutex);
    cond_init(&a->ended);
    hash64_init(&a->text);
    const bool is_taken = generator_submit(g, &request, NULL) == SHOAL_OK;
    mutex_lock(&a->mutex);
    while (is_taken && !a->has_ended) {
        cond_wait(&a->ended, &a->mutex);
    }
    mutex_unlock(&a->mutex);
    cond_release(&a->ended);
    mutex_release(&a->mutex);
    const bool is_timed = is_taken && a->end.rc == SHOAL_OK && a->end.generated_tokens > 1;
    return is_timed ? (a->end.generated_tokens - 1) / (a->last_s - a->first_s) : 0;
}

static bool compare(struct generator *const generators[2], size_t task, long rounds)
{
    struct answer answers[2] = { { .has_ended = false } };
    double best[2] = { 0, 0 };
    for (long turn = 0; turn < 2 * rounds; turn++) {
        const long side = turn % 2;
        const double rate = ask(generators[side], tasks[task].prompt, &answers[side]);
        if (rate == 0) {
            (void)fprintf(stderr, "%s: the model gave no answer to time\n", tasks[task].name);
            return false;
        }
        best[side] = rate > best[side] ? rate : best[side];
    }
    printf("%-12s %7.1f %7.1f %6.2f %5u of %-4u %s\n", tasks[task].name, best[0], best[1],
           best[1] / best[0], answers[1].end.accepted_tokens, answers[1].end.drafted_tokens,
           hash64_value(&answers[0].text) == hash64_value(&answers[1].text) ? "same" : "differs");
    return true;
}

int main(int argc, char **argv)
{
    const long rounds = argc == 3 ? strtol(argv[2], NULL, 10) : 3;
    if (argc < 2 || argc > 3 || rounds < 1) {
        (void)fprintf(stderr, "usage: bench_drafts MODEL.gguf [ROUNDS]\n");
        return 2;
    }
    struct generator *generators[2] = { NULL, NULL };
    struct errbuf why = { 0 };
    bool ok = true;
    for (uint32_t side = 0; side < 2 && ok; side++) {
        const struct generator_config config = { .model.path = argv[1],
                                                 .clock = clock_real(),
                                                 .threads = 1,
                                                 .draft_tokens = side * DRAFT_TOKENS,
                                                 .cache_bytes = 256u << 20 };
        ok = generator_open(&config, &generators[side], &why) == SHOAL_OK;
    }
    if (ok) {
        printf("the best of %ld rounds\n%-12s %7s %7s %6s %13s %s\n", rounds, "", "plain", "drafts",
               "ratio", "right guesses", "text");
    } else {
        (void)fprintf(stderr, "%s\n", why.text);
    }
    for (size_t task = 0; task < sizeof(tasks) / sizeof(tasks[0]) && ok; task++) {
        ok = compare(generators, task, rounds);
    }
    generator_close(generators[0]);
    generator_close(generators[1]);
    return ok ? 0 : 1;
}
