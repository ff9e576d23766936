/* Phrases by the positions of a whole shard, beside the verdicts of its payloads: through random
 * writes, merges and restarts, and while segments of an earlier version are rebuilt. */
#include "tests/shard/test_shard_rig.h"

#include "shard/filter_rows.h"
#include "shard/filter_walk.h"
#include "shard/shard_erase.h"
#include "shard/shard_private.h"
#include "shard/state/word_index.h"
#include "tests/support/rounds.h"
#include "tests/support/until.h"

#include <glob.h>
#include <unistd.h>

#define POINTS 120U
#define JSON_MAX 1024U
#define PHRASE(key, text) "{\"must\":{\"key\":\"" key "\",\"match\":{\"phrase\":\"" text "\"}}}"
#define COUNT_OF(array) ((uint32_t)(sizeof(array) / sizeof((array)[0])))

static const char *const rules[] = {
    "",
    ",\"stopwords\":\"english\",\"stemmer\":{\"type\":\"snowball\",\"language\":\"english\"}",
    ",\"tokenizer\":\"prefix\",\"min_token_len\":2,\"max_token_len\":5",
    ",\"tokenizer\":\"multilingual\",\"variants\":true",
    ",\"tokenizer\":\"code\",\"variants\":true",
    ",\"tokenizer\":\"whitespace\",\"lowercase\":false,\"ascii_folding\":true",
};

/* The last one is too long to be stored. */
static const char *const words[] = {
    "a",
    "run",
    "the",
    "running",
    "Runs",
    "東京",
    "京",
    "ru,",
    "parse_run",
    "café",
    "cafe",
    "-",
    "w123456789012345678901234567890123456789012345678901234567890123456789",
};

struct fixture {
    struct rig rig;
    struct rand_seeded rand;
    const char *rules;
    bool has_positions; /* in the definitions */
    struct mutex gate;  /* holds the builder */
    struct pool_job hold;
    bool is_held;
};

static uint32_t below(struct fixture *f, uint32_t bound)
{
    return (uint32_t)rand_below(&f->rand.source, bound);
}

static void wait_at_gate(void *gate)
{
    mutex_lock(gate);
    mutex_unlock(gate);
}

static void release_builder(struct fixture *f)
{
    if (f->is_held) {
        mutex_unlock(&f->gate);
        pool_free(f->rig.builders); /* It waits for the job, which may then be submitted again. */
        const struct pool_config pool = {
            .name = "build", .threads_len = 1, .queue_len_max = 16, .clock = clock_real()
        };
        assert_int_equal(pool_new(&pool, &f->rig.builders, NULL), SHOAL_OK);
        f->rig.config.builders = f->rig.builders;
    }
    f->is_held = false;
}

/* If `is_held`, no segment is rebuilt until the next restart. */
static void restart(struct fixture *f, bool is_held, bool loses_file)
{
    char pattern[DISK_PATH_MAX + 64];
    glob_t found = { .gl_pathc = 0 };
    rig_close(&f->rig);
    release_builder(f);
    (void)snprintf(pattern, sizeof(pattern), "%s/segments/*.words", f->rig.shard_dir);
    if (loses_file && glob(pattern, 0, NULL, &found) == 0) {
        assert_int_equal(unlink(found.gl_pathv[0]), 0);
    }
    globfree(&found);
    if (is_held) {
        mutex_lock(&f->gate);
        f->hold = (struct pool_job){ .run = wait_at_gate, .arg = &f->gate };
        assert_int_equal(pool_submit(f->rig.builders, &f->hold), SHOAL_OK);
    }
    f->is_held = is_held;
    rig_open(&f->rig);
}

static struct slice schema_of(const struct fixture *f, char json[JSON_MAX])
{
    (void)snprintf(json, JSON_MAX, "{\"type\":\"text\",\"phrase_matching\":%s%s}",
                   f->has_positions ? "true" : "false", f->rules);
    return slice_from_str(json);
}

static void create_indexes(struct fixture *f, const char *with_rules)
{
    char schema[JSON_MAX];
    char json[2 * JSON_MAX];
    f->rules = with_rules;
    for (int i = 0; i < 2; i++) {
        (void)snprintf(json, sizeof(json), "{\"field_name\":\"%s\",\"field_schema\":%s}",
                       i == 0 ? "t" : "o[].t", schema_of(f, schema).data);
        const struct slice payload = slice_from_str(json);
        (void)rig_do(&f->rig, &(struct op){ .kind = OP_CREATE_INDEX, .payloads = &payload });
    }
}

static enum shoal_err put_definitions(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct fixture *f = arg;
    char schema[JSON_MAX];
    struct arena arena;
    struct fields fields;
    arena_init(&arena, SIZE_MAX);
    enum shoal_err rc = state_fields_load(f->rig.shard->state, txn, &arena, &fields, why);
    for (size_t i = 0; i < fields.len && rc == SHOAL_OK; i++) {
        fields.items[i].schema = schema_of(f, schema);
        rc = state_field_put(f->rig.shard->state, txn, &fields.items[i], why);
    }
    arena_release(&arena);
    return rc;
}

/* Changes the definitions and keeps the segments, which are then like those of another version. */
static void change_version(struct fixture *f, bool has_positions)
{
    restart(f, true, false);
    f->has_positions = has_positions;
    assert_int_equal(store_write(state_store(f->rig.shard->state), put_definitions, f, NULL),
                     SHOAL_OK);
    restart(f, true, false);
}

static void optimize(struct fixture *f)
{
    if (f->is_held) {
        restart(f, false, false);
    }
    rig_optimize(&f->rig);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    *state = f;
    rig_init(&f->rig);
    rig_open(&f->rig);
    rand_seeded_init(&f->rand, test_seed());
    mutex_init(&f->gate);
    f->has_positions = true;
    create_indexes(f, "");
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    rig_close(&f->rig);
    release_builder(f);
    const bool clean = rig_release(&f->rig);
    mutex_release(&f->gate);
    free(f);
    return clean ? 0 : -1;
}

/* --- random payloads and filters -------------------------------------------------------------- */

/* Appends the pattern with a text for each "$". */
static void draw(struct fixture *f, const char *pattern, uint32_t words_max, struct buf *out)
{
    for (const char *c = pattern; *c != '\0'; c++) {
        (void)buf_append(out, *c == '$' ? "\"" : c, 1);
        for (uint32_t n = *c == '$' ? below(f, words_max + 1) : 0; n > 0; n--) {
            const char *word = words[below(f, 1 + below(f, COUNT_OF(words)))];
            (void)buf_append_slice(out, slice_from_str(word));
            (void)buf_append(out, " ", 1);
        }
        (void)buf_append(out, "\"", *c == '$');
    }
    assert_int_equal(buf_append(out, "", 1), SHOAL_OK);
}

static void write_one(struct fixture *f)
{
    static const char *const patterns[] = {
        "{\"t\":$}",
        "{\"t\":[$,$,7,\"\",$],\"o\":[{\"t\":$}]}",
        "{\"t\":[[$],$],\"o\":[{\"t\":$},{\"t\":[$,$]},{}]}",
    };
    const struct point_id id = point_id_num(below(f, POINTS));
    const uint32_t what = below(f, 10);
    struct buf json;
    buf_init(&json, 1U << 16);
    draw(f, patterns[below(f, COUNT_OF(patterns))], 8, &json);
    const struct slice payload = slice_from_str(json.data);
    if (what == 0) {
        (void)rig_delete(&f->rig, id);
    } else if (what < 4) { /* The point keeps its row, if it is there. */
        struct shard_written written;
        struct errbuf why;
        const struct op op = rig_ids_op(OP_SET_PAYLOAD, &id, 1, &payload);
        (void)rig_write(&f->rig, &op, SHARD_VISIBLE, &written, &why);
    } else {
        (void)rig_upsert(&f->rig, id, 1, json.data);
    }
    buf_release(&json);
}

/* Without a generation, a walk leaves all words to the payloads. Returns the matches. */
static size_t expect_as_payloads(struct fixture *f, const char *json)
{
    const struct filter *filter = test_filter(json);
    struct shard_view v;
    bool matches[2][POINTS] = { { false } };
    size_t len = 0;
    assert_int_equal(shard__view_begin(f->rig.shard, &v, NULL), SHOAL_OK);
    for (int by_index = 0; by_index < 2; by_index++) {
        struct filter_walk w;
        struct state_seen seen;
        assert_int_equal(filter_walk_begin(&w, v.state, v.txn, NULL, by_index ? v.g : NULL, filter,
                                           NULL, false, NULL),
                         SHOAL_OK);
        while (filter_walk_next(&w, &seen, NULL) == SHOAL_OK) {
            matches[by_index][seen.id.value.num] = true;
            len += (size_t)by_index;
        }
        filter_walk_end(&w);
    }
    shard__view_end(&v);
    if (memcmp(matches[0], matches[1], sizeof(matches[0])) != 0) {
        fail_msg("%s under the rules %s", json, f->rules);
    }
    assert_int_equal(rig_count(&f->rig, json), len);
    test_filters_free();
    return len;
}

#define ON(key, how) "{\"key\":\"" key "\",\"match\":{\"" how "\":$}}"

static size_t ask_one(struct fixture *f)
{
    static const char *const patterns[] = {
        "{\"must\":" ON("t", "phrase") "}",
        "{\"must\":" ON("o[].t", "phrase") "}",
        "{\"must\":" ON("t", "text") "}",
        "{\"must_not\":" ON("t", "phrase") "}",
        "{\"should\":[" ON("t", "phrase") "," ON("o[].t", "phrase") "]}",
        "{\"must\":{\"nested\":{\"key\":\"o\",\"filter\":{\"must\":" ON(
            "t", "phrase") ",\"must_not\":" ON("t", "phrase") "}}}}",
    };
    struct buf json;
    buf_init(&json, 1U << 16);
    draw(f, patterns[below(f, COUNT_OF(patterns))], 4, &json);
    const size_t len = expect_as_payloads(f, json.data);
    buf_release(&json);
    return len;
}

/* --- tests ------------------------------------------------------------------------------------ */

static void test_positions_give_the_verdicts_of_the_payloads(void **state)
{
    struct fixture *f = *state;
    for (uint32_t i = 0; i < COUNT_OF(rules); i++) {
        size_t matches = 0;
        create_indexes(f, rules[i]);
        for (uint32_t round = 0; round < test_rounds(120, 3000); round++) {
            const uint32_t what = below(f, 100);
            if (what < 6) {
                optimize(f);
            } else if (what < 10) {
                restart(f, below(f, 2) == 0, below(f, 2) == 0);
            } else if (what < (f->has_positions ? 12U : 14U)) {
                optimize(f);
                change_version(f, !f->has_positions);
            } else {
                write_one(f);
            }
            for (int asked = 0; asked < 4; asked++) {
                matches += ask_one(f);
            }
            if (round % 10 == 0) {
                rig_verify(&f->rig);
            }
        }
        assert_true(matches > 0);
    }
}

static uint64_t payloads_read(struct fixture *f, const char *json, uint64_t matches)
{
    struct generation *g = shard__pin(f->rig.shard);
    struct row_set rows;
    struct filter_result result;
    assert_int_equal(
        filter_rows(f->rig.shard, test_filter(json), NULL, 0, &g, &rows, &result, NULL), SHOAL_OK);
    assert_int_equal(rows.len, matches);
    row_set_release(&rows);
    generation_unref(g);
    return result.trace.asked;
}

/* A third of them have the phrase "red fox", and all have its words. */
static void upsert_foxes(struct fixture *f, uint32_t first, uint32_t len)
{
    static const char *const payloads[] = { "{\"t\":\"a red red fox\"}", "{\"t\":\"fox red\"}",
                                            "{\"t\":[\"fox red\",\"fox\"]}" };
    for (uint32_t i = first; i < first + len; i++) {
        (void)rig_upsert(&f->rig, point_id_num(i), 1, payloads[i % 3]);
    }
}

static void test_a_phrase_reads_no_payload(void **state)
{
    struct fixture *f = *state;
    upsert_foxes(f, 0, 30);
    for (uint32_t i = 0; i < COUNT_OF(rules); i++) {
        create_indexes(f, rules[i]);
        assert_int_equal(payloads_read(f, PHRASE("t", "red fox"), 10), 0);
        assert_int_equal(payloads_read(f, PHRASE("t", "red red"), 10), 0);
        assert_int_equal(payloads_read(f, PHRASE("t", "red red red"), 0), 0);
        assert_int_equal(payloads_read(f, PHRASE("t", "red fo"), 0), 0);
        optimize(f);
    }
}

static void test_an_older_segment_serves_until_it_is_rebuilt(void **state)
{
    struct fixture *f = *state;
    change_version(f, false);
    upsert_foxes(f, 0, 30);
    optimize(f);
    change_version(f, true);
    upsert_foxes(f, 30, 30);
    assert_int_equal(payloads_read(f, PHRASE("t", "red fox"), 20), 30);
    assert_int_equal(payloads_read(f, PHRASE("t", "fox"), 60), 0);
    assert_int_equal(rig_info(&f->rig).status, SHARD_YELLOW);
    rig_verify(&f->rig);
    restart(f, false, false);
    until(rig_info(&f->rig).status == SHARD_GREEN);
    assert_int_equal(payloads_read(f, PHRASE("t", "red fox"), 20), 0);
    rig_verify(&f->rig);
}

/* Upserts `len` times the filler, and then the end. */
static void upsert_long(struct fixture *f, uint32_t id, const char *begin, const char *filler,
                        uint32_t len, const char *end)
{
    struct buf json;
    buf_init(&json, 1U << 20);
    (void)buf_append_slice(&json, slice_from_str(begin));
    for (uint32_t i = 0; i < len; i++) {
        (void)buf_append_slice(&json, slice_from_str(filler));
    }
    assert_int_equal(buf_append(&json, end, strlen(end) + 1), SHOAL_OK);
    (void)rig_upsert(&f->rig, point_id_num(id), 1, json.data);
    buf_release(&json);
}

static void test_only_a_very_long_text_is_left_to_its_payload(void **state)
{
    struct fixture *f = *state;
    const uint32_t most = WORD_POSITIONS_LENGTH_MAX;
    upsert_long(f, 0, "{\"t\":[", "\"x\",\"\",", most - 2, "\"red fox\"]}");
    upsert_long(f, 1, "{\"t\":[", "\"\",", 2 * most + 9, "\"red fox\"]}");
    assert_int_equal(payloads_read(f, PHRASE("t", "red fox"), 2), 0);
    upsert_long(f, 2, "{\"t\":[", "\"x\",", most - 1, "\"red fox fox\"]}");
    upsert_long(f, 3, "{\"t\":\"", "x ", 2 * most + 9, "red fox\"}");
    upsert_long(f, 4, "{\"t\":\"", "x ", 2 * most - 1, "red\"}"); /* at the last position */
    upsert_long(f, 5, "{\"t\":\"", "", 0, "fox x\"}");
    for (int merged = 0; merged < 2; merged++) {
        assert_int_equal(payloads_read(f, PHRASE("t", "red fox"), 4), 1);
        assert_int_equal(expect_as_payloads(f, PHRASE("t", "fox fox")), 1);
        assert_int_equal(expect_as_payloads(f, PHRASE("t", "x red")), 2);
        assert_int_equal(expect_as_payloads(f, PHRASE("t", "x x")), 2);
        optimize(f);
        rig_verify(&f->rig);
    }
}

/* The rebuild takes more than one piece, so the old part is left with some of its rows. */
static void test_a_large_older_segment_is_rebuilt_in_pieces(void **state)
{
    struct fixture *f = *state;
    change_version(f, false);
    for (uint32_t id = 0; id < 40; id++) {
        upsert_long(f, id, "{\"t\":\"", "x ", 30000, id % 2 == 0 ? "red fox\"}" : "fox red\"}");
    }
    optimize(f);
    change_version(f, true);
    restart(f, false, false);
    until(rig_info(&f->rig).status == SHARD_GREEN);
    assert_int_equal(payloads_read(f, PHRASE("t", "red fox"), 20), 0);
    rig_verify(&f->rig);
}

static void test_an_erasure_leaves_no_position_of_a_deleted_text(void **state)
{
    struct fixture *f = *state;
    struct word_entry e;
    upsert_foxes(f, 0, 3);
    optimize(f);
    assert_int_equal(rig_delete(&f->rig, point_id_num(0)), 1);
    assert_int_equal(shard_erase(f->rig.shard, ERASE_DUE, 0, NULL), SHOAL_OK);
    struct generation *g = shard__pin(f->rig.shard);
    assert_int_equal(g->words.len, 1);
    struct word_segment *s = g->words.items->segment;
    assert_true(word_segment_find(s, word_code(SLICE_LIT("red")), &e));
    assert_int_equal(word_entry_finish(s, &e).len, 2);
    generation_unref(g);
}

static void test_each_failed_allocation_of_a_lookup_is_told(void **state)
{
    struct fixture *f = *state;
    const struct slice phrase[] = { SLICE_LIT("red"), SLICE_LIT("fox") };
    upsert_foxes(f, 0, 30);
    struct generation *g = shard__pin(f->rig.shard);
    bool failed = true;
    for (long nth = 0; failed; nth++) {
        struct arena arena;
        struct rows sure;
        struct rows open;
        arena_init(&arena, SIZE_MAX);
        const struct postings p = { .arena = &arena, .words = &g->words };
        test_heap_fail_thread_at(nth);
        const enum shoal_err rc = word_index_phrase(&p, g->words.items->field, phrase, 2, &sure,
                                                    &open, NULL);
        failed = test_heap_fail_never();
        assert_int_equal(rc, failed ? SHOAL_ENOMEM : SHOAL_OK);
        assert_true(failed || (nth > 0 && rows_count(&sure) == 10 && rows_count(&open) == 0));
        arena_release(&arena);
    }
    generation_unref(g);
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    test_heap_install();
    const struct CMUnitTest tests[] = {
        CASE(test_positions_give_the_verdicts_of_the_payloads),
        CASE(test_a_phrase_reads_no_payload),
        CASE(test_an_older_segment_serves_until_it_is_rebuilt),
        CASE(test_only_a_very_long_text_is_left_to_its_payload),
        CASE(test_a_large_older_segment_is_rebuilt_in_pieces),
        CASE(test_an_erasure_leaves_no_position_of_a_deleted_text),
        CASE(test_each_failed_allocation_of_a_lookup_is_told),
    };
    return cmocka_run_group_tests_name("shard/word_phrase", tests, NULL, NULL);
}
