/* Models that are split by layers, with parts in this process: made-up ones of each architecture
 * against the whole ones, channels that break at any moment, and the plan. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "slm/generator.h"
#include "slm/split/layer_part.h"
#include "slm/split/layer_plan.h"
#include "slm/split/layer_split.h"
#include "tests/slm/made_up_generator.h"
#include "tests/support/dir.h"
#include "tests/support/rounds.h"
#include "tests/support/until.h"

#include <stdatomic.h>

#define TOKENS 6
#define CONTEXT 512
#define ROOM (64u << 20)
#define NEVER UINT64_MAX

static char dir[512];
static char path[600];
static _Atomic uint64_t calls; /* to all channels */
static uint64_t breaks_at;     /* So many calls succeed. */
static atomic_bool is_broken;

struct link {
    struct layer_part *part;
    struct buf in;
    size_t at;
};

struct result {
    float logprobs[TOKENS]; /* of the second likeliest token, which depends on every layer */
    size_t len;
    enum shoal_err rc;
    atomic_bool has_ended;
};

static bool exchange(struct link *link, struct slice bytes, bool waits)
{
    if (calls++ >= breaks_at ||
        layer_part_exchange(link->part, bytes, waits, NEVER, &link->in, NULL) != SHOAL_OK) {
        is_broken = true;
    }
    return !is_broken;
}

static bool send_bytes(void *link, const void *data, size_t len)
{
    return exchange(link, slice_make(data, len), false);
}

static bool receive_bytes(void *arg, void *data, size_t len)
{
    struct link *link = arg;
    while (link->in.len - link->at < len) {
        if (!exchange(link, slice_make(NULL, 0), true)) {
            return false;
        }
    }
    if (len > 0) {
        memcpy(data, link->in.data + link->at, len);
    }
    link->at += len;
    return true;
}

static enum shoal_err check(void *arg, struct errbuf *why)
{
    (void)arg;
    return is_broken ? err_set(why, SHOAL_EUNAVAILABLE, "broken") : SHOAL_OK;
}

static bool on_piece(void *arg, struct slice text)
{
    (void)arg;
    (void)text;
    return true;
}

static bool on_logprobs(void *arg, const struct token_logprobs *token)
{
    struct result *r = arg;
    r->logprobs[r->len++ % TOKENS] = token->top[1].logprob;
    return true;
}

static void on_end(void *arg, const struct generation_end *end)
{
    struct result *r = arg;
    r->rc = end->rc;
    r->has_ended = true;
}

static void generate(struct layer_split *split, struct result *out)
{
    const struct generator_config config = { .model.path = path,
                                             .split = split,
                                             .clock = clock_real(),
                                             .threads = 1,
                                             .sequences_max = 1,
                                             .context_tokens = CONTEXT };
    const struct generator_request request = { .prompt = SLICE_LIT("the letters are a"),
                                               .max_tokens = TOKENS,
                                               .wants_logprobs = true,
                                               .top_logprobs = 2,
                                               .on_piece = on_piece,
                                               .on_logprobs = on_logprobs,
                                               .on_end = on_end,
                                               .arg = out };
    struct generator *g = NULL;
    *out = (struct result){ .len = 0 };
    const enum shoal_err rc = generator_open(&config, &g, NULL);
    if (rc != SHOAL_OK) {
        out->rc = rc;
        return;
    }
    assert_int_equal(generator_submit(g, &request, NULL), SHOAL_OK);
    until(out->has_ended);
    generator_close(g);
}

/* Each part has one of the two layers. */
static void generate_split(size_t parts, uint64_t room, uint64_t calls_max, struct result *out)
{
    struct link links[2] = { { .at = 0 } };
    struct layer_split *split = NULL;
    const struct layer_part_config config = { .bytes_max = room,
                                              .threads = 1,
                                              .clock = clock_real() };
    calls = 0;
    breaks_at = calls_max;
    is_broken = false;
    assert_int_equal(layer_split_new(check, NULL, &split), SHOAL_OK);
    for (size_t i = 0; i < parts; i++) {
        const struct rpc_channel channel = { send_bytes, receive_bytes, &links[i] };
        buf_init(&links[i].in, ROOM);
        assert_int_equal(layer_part_open(&config, &links[i].part, NULL), SHOAL_OK);
        assert_int_equal(layer_split_add(split, &channel, 1, NULL), SHOAL_OK);
    }
    generate(split, out);
    layer_split_free(split);
    for (size_t i = 0; i < parts; i++) {
        layer_part_close(links[i].part);
        buf_release(&links[i].in);
    }
}

static void write_model(enum made_up_kind kind)
{
    if (rpc_protocol() == NULL) {
        skip();
    }
    assert_true(made_up_generator_write(kind, path));
}

static void test_a_split_model_computes_the_same_bits(void **state)
{
    (void)state;
    for (int kind = 0; kind <= MADE_UP_FOUR_BITS; kind++) {
        struct result whole;
        struct result split;
        write_model((enum made_up_kind)kind);
        generate(NULL, &whole);
        generate_split(1 + (size_t)kind % 2, ROOM, NEVER, &split);
        assert_int_equal(split.rc, SHOAL_OK);
        assert_int_equal(split.len, TOKENS);
        assert_memory_equal(whole.logprobs, split.logprobs, sizeof(whole.logprobs));
    }
}

static void test_a_broken_channel_gives_an_error_and_no_wrong_token(void **state)
{
    (void)state;
    struct result sound;
    struct result r;
    unsigned failed_midway = 0;
    write_model(MADE_UP_QUANTIZED);
    generate_split(2, ROOM, NEVER, &sound);
    const uint64_t all = calls;
    for (uint64_t at = 0; at < all; at += 1 + all / test_rounds(16, 1000)) {
        generate_split(2, ROOM, at, &r);
        assert_int_equal(r.rc, r.len == TOKENS ? SHOAL_OK : SHOAL_EUNAVAILABLE);
        assert_true(memcmp(sound.logprobs, r.logprobs, r.len * sizeof(float)) == 0);
        failed_midway += r.len > 0 && r.len < TOKENS;
    }
    assert_true(failed_midway > 0);
}

static void test_a_part_takes_no_more_memory_than_it_was_lent(void **state)
{
    (void)state;
    struct result r;
    write_model(MADE_UP_PLAIN);
    generate_split(1, 100000, NEVER, &r);
    assert_int_equal(r.rc, SHOAL_EUNAVAILABLE);
}

static void test_the_plan_uses_the_fewest_parts_that_have_room(void **state)
{
    (void)state;
    const struct layer_sizes sizes = {
        .head = 30, .work = 5, .len = 6, .layers = { 10, 10, 10, 20, 10, 10 }
    };
    const uint64_t rooms[] = { 14, 25, 36, 0 };
    struct layer_plan plan;
    struct errbuf why = { 0 };
    assert_int_equal(layer_plan_make(&sizes, 59, rooms, 4, &plan, NULL), SHOAL_OK);
    assert_int_equal(plan.head.layers, 2);
    assert_int_equal(plan.parts_len, 2);
    assert_true(plan.parts[0].room == 2 && plan.parts[0].layers == 2 && plan.parts[0].bytes == 35);
    assert_true(plan.parts[1].room == 1 && plan.parts[1].layers == 2 && plan.parts[1].bytes == 25);
    assert_int_equal(layer_plan_make(&sizes, 59, rooms, 2, &plan, &why), SHOAL_EFULL);
    assert_non_null(strstr(why.text, "room for 3 of its 6 layers"));
    assert_int_equal(layer_plan_make(&sizes, 34, rooms, 4, &plan, NULL), SHOAL_EFULL);
}

static int setup(void **state)
{
    (void)state;
    const int rc = test_dir_make(dir, sizeof(dir));
    (void)snprintf(path, sizeof(path), "%s/model.gguf", dir);
    return rc;
}

static int teardown(void **state)
{
    (void)state;
    test_dir_remove(dir);
    return mem_live() == 0 ? 0 : -1;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_split_model_computes_the_same_bits),
        cmocka_unit_test(test_a_broken_channel_gives_an_error_and_no_wrong_token),
        cmocka_unit_test(test_a_part_takes_no_more_memory_than_it_was_lent),
        cmocka_unit_test(test_the_plan_uses_the_fewest_parts_that_have_room),
    };
    return cmocka_run_group_tests_name("split", tests, setup, teardown);
}
