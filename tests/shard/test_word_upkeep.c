/* The word index of a whole shard beside a plain scan of its texts: through random writes,
 * restarts, damaged files, a full disk, and the postings of earlier versions. */
#include "tests/shard/test_shard_rig.h"

#include "shard/segment/word_plan.h"
#include "shard/shard_erase.h"
#include "shard/shard_private.h"
#include "shard/state/postings.h"
#include "shard/state/state_tables.h"
#include "tests/support/rounds.h"
#include "tests/support/until.h"

#include <fcntl.h>
#include <glob.h>
#include <sys/stat.h>
#include <unistd.h>

#define POINTS 300U
#define WORDS 30U
#define LENGTH_MAX 9U
#define BATCH_MAX 30U
#define JSON_MAX 1024U
#define INDEX "{\"field_name\":\"t\",\"field_schema\":{\"type\":\"text\",\"scoring\":true}}"

struct text {
    bool is_there;
    uint32_t len;
    uint32_t words[LENGTH_MAX];
};

struct fixture {
    struct rig rig;
    struct rand_seeded rand;
    struct text texts[POINTS];
    struct disk disk;
    atomic_bool is_full;            /* for files */
    _Atomic uint64_t written;       /* bytes of them */
    char files[DISK_PATH_MAX + 64]; /* a pattern */
};

static struct fixture *the_fixture;

static uint32_t below(struct fixture *f, uint32_t bound)
{
    return (uint32_t)rand_below(&f->rand.source, bound);
}

static enum shoal_err write_whole(void *arg, const char *path, const void *data, size_t len,
                                  struct errbuf *why)
{
    if (atomic_load(&the_fixture->is_full)) {
        return err_set(why, SHOAL_EFULL, "cannot write %s", path);
    }
    atomic_fetch_add(&the_fixture->written, len);
    return disk_real()->write_whole(arg, path, data, len, why);
}

static void change_index(struct fixture *f, enum op_kind kind)
{
    const struct slice payload = slice_from_str(kind == OP_CREATE_INDEX ? INDEX
                                                                        : "{\"field_name\":\"t\"}");
    (void)rig_do(&f->rig, &(struct op){ .kind = kind, .payloads = &payload });
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    *state = the_fixture = f;
    rig_init(&f->rig);
    f->disk = *disk_real();
    f->disk.write_whole = write_whole;
    f->rig.config.disk = &f->disk;
    (void)snprintf(f->files, sizeof(f->files), "%s/segments/*.words*", f->rig.shard_dir);
    rig_open(&f->rig);
    rand_seeded_init(&f->rand, test_seed());
    change_index(f, OP_CREATE_INDEX);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    const bool clean = rig_release(&f->rig);
    free(f);
    return clean ? 0 : -1;
}

/* --- writes ----------------------------------------------------------------------------------- */

/* Word 2 is too long to be stored. */
static size_t print_word(char *out, uint32_t word)
{
    return (size_t)snprintf(out, JSON_MAX / LENGTH_MAX, "w%0*u ", word == 2 ? 70 : 1, word);
}

static uint32_t draw_word(struct fixture *f)
{
    return below(f, 1 + below(f, WORDS));
}

static struct slice draw_text(struct fixture *f, struct text *t, char json[JSON_MAX])
{
    size_t at = (size_t)snprintf(json, JSON_MAX, "{\"t\":\"");
    *t = (struct text){ .is_there = true, .len = below(f, LENGTH_MAX + 1) };
    for (uint32_t i = 0; i < t->len; i++) {
        t->words[i] = draw_word(f);
        at += print_word(json + at, t->words[i]);
    }
    return slice_make(json, at + (size_t)snprintf(json + at, JSON_MAX - at, "\"}"));
}

static void upsert(struct fixture *f, const struct point_id *ids, const struct slice *payloads,
                   uint32_t len)
{
    struct vectors *none = calloc(len + 1, sizeof(*none));
    assert_non_null(none);
    (void)rig_do(&f->rig, &(struct op){ .kind = OP_UPSERT,
                                        .points_len = len,
                                        .points = ids,
                                        .vectors = none,
                                        .payloads = payloads });
    free(none);
}

static void upsert_some(struct fixture *f)
{
    static char json[BATCH_MAX][JSON_MAX];
    struct point_id ids[BATCH_MAX];
    struct slice payloads[BATCH_MAX];
    const uint32_t len = 1 + below(f, BATCH_MAX);
    for (uint32_t i = 0; i < len; i++) { /* An id may come twice. */
        const uint32_t id = below(f, POINTS);
        ids[i] = point_id_num(id);
        payloads[i] = draw_text(f, &f->texts[id], json[i]);
    }
    upsert(f, ids, payloads, len);
}

static void change_one(struct fixture *f, enum op_kind kind)
{
    char json[JSON_MAX];
    const uint32_t number = below(f, POINTS);
    const struct point_id id = point_id_num(number);
    struct text *t = &f->texts[number];
    if (!t->is_there) {
        return;
    }
    const struct slice payload = kind == OP_OVERWRITE_PAYLOAD ? draw_text(f, t, json)
                                                              : SLICE_LIT("{\"other\":1}");
    const bool has_payload = kind == OP_OVERWRITE_PAYLOAD || kind == OP_SET_PAYLOAD;
    struct op op = rig_ids_op(kind, &id, 1, has_payload ? &payload : NULL);
    op.spaces = kind == OP_DELETE_VECTORS;
    t->len = kind == OP_CLEAR_PAYLOAD || kind == OP_DELETE ? 0 : t->len;
    t->is_there = kind != OP_DELETE;
    assert_int_equal(rig_do(&f->rig, &op), 1);
}

static uint32_t times_in(const struct text *t, uint32_t word)
{
    uint32_t times = 0;
    for (uint32_t i = 0; i < t->len; i++) {
        times += t->words[i] == word;
    }
    return times;
}

static const char *filter_of(const char *kind, const uint32_t words[2], char json[JSON_MAX])
{
    size_t at = (size_t)snprintf(json, JSON_MAX, "{\"must\":{\"key\":\"t\",\"match\":{\"%s\":\"",
                                 kind);
    at += print_word(json + at, words[0]);
    at += print_word(json + at, words[1]);
    (void)snprintf(json + at, JSON_MAX - at, "\"}}}");
    return json;
}

static void delete_by_words(struct fixture *f)
{
    char json[JSON_MAX];
    const uint32_t words[] = { draw_word(f), 5 + draw_word(f) };
    const struct op op = rig_filter_op(OP_DELETE, filter_of("text", words, json), NULL);
    uint64_t deleted = 0;
    for (struct text *t = f->texts; t < f->texts + POINTS; t++) {
        if (times_in(t, words[0]) > 0 && times_in(t, words[1]) > 0) {
            *t = (struct text){ .is_there = false };
            deleted++;
        }
    }
    assert_int_equal(rig_do(&f->rig, &op), deleted);
}

/* Points outside of the model, each with 40 words of 4,000 that no query asks for. Returns the
 * bytes of their texts. */
static uint64_t upsert_filler(struct fixture *f, uint32_t first, uint32_t len)
{
    static char json[100][JSON_MAX];
    struct point_id ids[100];
    struct slice payloads[100];
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < len; i++) {
        char *text = json[i % 100];
        size_t at = (size_t)snprintf(text, JSON_MAX, "{\"t\":\"");
        for (uint32_t word = 0; word < 40; word++) {
            at += print_word(text + at, 100000 + below(f, 1 + below(f, 4000)));
        }
        bytes += at;
        ids[i % 100] = point_id_num(POINTS + first + i);
        payloads[i % 100] = slice_make(text, at + (size_t)snprintf(text + at, 3, "\"}"));
        if (i % 100 == 99) {
            upsert(f, ids, payloads, 100);
        }
    }
    return bytes;
}

/* --- expectations ----------------------------------------------------------------------------- */

static void expect_filters(struct fixture *f, const uint32_t words[2])
{
    char json[JSON_MAX];
    uint64_t all = 0;
    uint64_t any = 0;
    uint64_t in_row = 0;
    for (const struct text *t = f->texts; t < f->texts + POINTS; t++) {
        bool has_phrase = false;
        for (uint32_t i = 1; i < t->len; i++) {
            has_phrase = has_phrase || (t->words[i - 1] == words[0] && t->words[i] == words[1]);
        }
        all += times_in(t, words[0]) > 0 && times_in(t, words[1]) > 0;
        any += times_in(t, words[0]) > 0 || times_in(t, words[1]) > 0;
        in_row += has_phrase;
    }
    assert_int_equal(rig_count(&f->rig, filter_of("text", words, json)), all);
    assert_int_equal(rig_count(&f->rig, filter_of("text_any", words, json)), any);
    assert_int_equal(rig_count(&f->rig, filter_of("phrase", words, json)), in_row);
}

/* Ranks by the first word, with statistics of the texts that have either. */
static void expect_scores(struct fixture *f, const uint32_t words[2])
{
    char text[JSON_MAX];
    char json[JSON_MAX];
    struct shard_words counted;
    struct shard_hit hits[POINTS];
    struct shard_plan plan;
    struct errbuf why = { 0 };
    struct arena arena;
    size_t len = 0;
    const float weight = 2;
    const struct shard_ask_words ask = {
        .key = SLICE_LIT("t"),
        .text = slice_make(text, print_word(text, words[0])),
        .filter = test_filter(filter_of("text_any", words, json)),
    };
    arena_init(&arena, 8U << 20);
    assert_int_equal(shard_words(f->rig.shard, &ask, &arena, &counted, &why), SHOAL_OK);
    const struct shard_query q = {
        .text = { SLICE_LIT("t"), counted.codes, &weight, 1, 1.2F, 0.75F, 4 }, .k = POINTS
    };
    assert_int_equal(shard_search(f->rig.shard, &q, hits, &len, &plan, &why), SHOAL_OK);
    assert_int_equal(counted.counts[0], len);
    for (size_t i = 0; i < len; i++) {
        const struct text *t = &f->texts[hits[i].id.value.num];
        const float times = (float)times_in(t, words[0]);
        const float norm = 0.25F + 0.75F * (float)t->len / 4;
        assert_true(fabsf(hits[i].score - weight * times * 2.2F / (times + 1.2F * norm)) < 1e-5F);
    }
    for (const struct text *t = f->texts; t < f->texts + POINTS; t++) {
        const bool counts = times_in(t, words[0]) + times_in(t, words[1]) > 0;
        len -= times_in(t, words[0]) > 0;
        counted.texts -= counts;
        counted.tokens -= counts ? t->len : 0;
    }
    assert_true(len == 0 && counted.texts == 0 && counted.tokens == 0);
    arena_release(&arena);
}

static void expect_word(struct fixture *f, uint32_t word)
{
    const uint32_t words[] = { word, draw_word(f) };
    if (below(f, 2) == 0) { /* Either may be the first to meet damage. */
        expect_filters(f, words);
    }
    expect_scores(f, words);
    expect_filters(f, words);
    test_filters_free();
}

static void expect_all_words(struct fixture *f)
{
    for (uint32_t word = 0; word < WORDS; word++) {
        expect_word(f, word);
    }
}

static bool is_green(struct fixture *f)
{
    return rig_info(&f->rig).status == SHARD_GREEN;
}

static size_t count_files(const struct fixture *f, char first[DISK_PATH_MAX])
{
    glob_t found = { .gl_pathc = 0 };
    const size_t len = glob(f->files, 0, NULL, &found) == 0 ? found.gl_pathc : 0;
    if (first != NULL) {
        (void)snprintf(first, DISK_PATH_MAX, "%s", len > 0 ? found.gl_pathv[0] : "");
    }
    globfree(&found);
    return len;
}

static size_t count_parts(struct fixture *f, bool pending)
{
    struct generation *g = shard__pin(f->rig.shard);
    size_t len = 0;
    for (size_t i = 0; i < g->words.len; i++) {
        len += word_part_is_pending(&g->words.items[i]) == pending;
    }
    generation_unref(g);
    return len;
}

static void flip(const char *path, off_t at)
{
    char byte = 0;
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    assert_int_equal(pread(fd, &byte, 1, at), 1);
    byte ^= 4;
    assert_int_equal(pwrite(fd, &byte, 1, at), 1);
    close(fd);
}

static off_t size_of(const char *path)
{
    uint64_t bytes = 0;
    assert_int_equal(disk_real()->size(NULL, path, &bytes, NULL), SHOAL_OK);
    return (off_t)bytes;
}

/* --- tests ------------------------------------------------------------------------------------ */

static void fill(struct fixture *f)
{
    for (uint32_t i = 0; i < 20; i++) {
        upsert_some(f);
    }
    rig_optimize(&f->rig);
}

/* The shard is closed meanwhile, and may lose a file or a part of one. */
static void restart(struct fixture *f)
{
    char path[DISK_PATH_MAX];
    rig_close(&f->rig);
    const uint32_t harm = count_files(f, path) > 0 ? below(f, 4) : 0;
    if (harm == 1) {
        assert_int_equal(unlink(path), 0);
    } else if (harm == 2) {
        assert_int_equal(truncate(path, below(f, 1 + (uint32_t)size_of(path))), 0);
    }
    rig_open(&f->rig);
}

static void test_random_writes_and_queries_agree_with_a_scan(void **state)
{
    static const enum op_kind kinds[] = {
        OP_OVERWRITE_PAYLOAD, OP_OVERWRITE_PAYLOAD, OP_SET_PAYLOAD, OP_CLEAR_PAYLOAD, OP_DELETE,
        OP_DELETE_VECTORS
    };
    struct fixture *f = *state;
    for (uint32_t round = 0; round < test_rounds(250, 10000); round++) {
        const uint32_t what = below(f, 100);
        if (what < 30) {
            upsert_some(f);
        } else if (what < 85) {
            change_one(f, kinds[below(f, 6)]);
        } else if (what < 89) {
            delete_by_words(f);
        } else if (what < 94) {
            rig_optimize(&f->rig);
        } else if (what < 99) {
            restart(f);
        } else {
            change_index(f, OP_DELETE_INDEX);
            change_index(f, OP_CREATE_INDEX);
        }
        expect_word(f, draw_word(f));
        if (round % 10 == 0) {
            rig_verify(&f->rig);
        }
    }
}

static void test_a_load_writes_its_words_about_once(void **state)
{
    struct fixture *f = *state;
    uint64_t bytes = 0;
    for (uint32_t first = 0; first < 12000; first += 1000) {
        bytes += upsert_filler(f, first, 1000);
        until(is_green(f));
    }
    assert_in_range(atomic_load(&f->written), bytes / 10, bytes);
    assert_in_range(count_parts(f, false), 2, 20);
    rig_reopen(&f->rig); /* What was in memory is indexed again before it answers. */
    assert_int_equal(count_parts(f, true), 0);
    rig_verify(&f->rig);
}

static void test_a_change_of_another_field_leaves_the_segments_alone(void **state)
{
    struct fixture *f = *state;
    const struct slice payload = SLICE_LIT("{\"other\":2}");
    const struct op op = rig_filter_op(OP_SET_PAYLOAD, "{}", &payload);
    fill(f);
    assert_true(rig_do(&f->rig, &op) > 0);
    until(!word_upkeep_has_dead(f->rig.shard));
    assert_int_equal(count_parts(f, false), count_files(f, NULL));
}

static bool file_has(const char *path, const char *word)
{
    struct buf bytes;
    buf_init(&bytes, 1U << 20);
    assert_int_equal(disk_real()->read_whole(NULL, path, &bytes, NULL), SHOAL_OK);
    const bool has = memmem(bytes.data, bytes.len, word, strlen(word)) != NULL;
    buf_release(&bytes);
    return has;
}

static void test_an_erasure_leaves_no_word_of_a_deleted_text(void **state)
{
    struct fixture *f = *state;
    char path[DISK_PATH_MAX];
    (void)rig_upsert(&f->rig, point_id_num(POINTS), 1, "{\"t\":\"confidential\"}");
    fill(f);
    assert_int_equal(count_files(f, path), 1);
    assert_true(file_has(path, "confidential"));
    until(!word_upkeep_has_dead(f->rig.shard));
    assert_int_equal(rig_delete(&f->rig, point_id_num(POINTS)), 1);
    assert_true(word_upkeep_has_dead(f->rig.shard));
    assert_int_equal(shard_erase(f->rig.shard, ERASE_DUE, 0, NULL), SHOAL_OK);
    assert_int_equal(count_files(f, path), 1);
    assert_false(file_has(path, "confidential"));
    until(!word_upkeep_has_dead(f->rig.shard));
    change_index(f, OP_DELETE_INDEX);
    until(count_files(f, NULL) == 0);
}

static void test_a_damaged_file_is_rebuilt_whoever_finds_it(void **state)
{
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    char path[DISK_PATH_MAX];
    fill(f);
    for (int finder = 0; finder < 4; finder++) {
        rig_close(&f->rig);
        assert_int_equal(count_files(f, path), 1);
        flip(path, size_of(path) - 12); /* in the checksum of the last bucket */
        if (finder == 0) {              /* Searches read only the buckets of their words. */
            flip(path, size_of(path) - 20);
            flip(path, size_of(path) - 28);
        }
        f->rig.config.scrub.bytes_per_s = finder == 3 ? 1U << 30 : 0;
        f->rig.config.scrub.every_ms = 20;
        rig_open(&f->rig);
        if (finder == 0) {
            expect_all_words(f);
        } else if (finder == 1) {
            assert_int_equal(shard_verify(f->rig.shard, &why), SHOAL_ECORRUPT);
            assert_non_null(strstr(why.text, "rebuilt from the payloads"));
        } else if (finder == 2) { /* a merge */
            upsert_some(f);
            change_one(f, OP_DELETE);
            fill(f);
        }
        until(finder == 2 || count_files(f, NULL) == 0);
        rig_optimize(&f->rig);
        rig_verify(&f->rig);
        expect_all_words(f);
        assert_true(is_green(f) && count_parts(f, true) == 0);
    }
}

/* A verification or the scrubber may still be reading the generation before a merge. */
static void test_a_missing_file_is_damage_only_while_it_is_listed(void **state)
{
    struct fixture *f = *state;
    char path[DISK_PATH_MAX];
    fill(f);
    assert_int_equal(count_files(f, path), 1);
    struct generation *before = shard__pin(f->rig.shard);
    fill(f);
    assert_int_equal(access(path, F_OK), -1);
    assert_true(word_segment_check(before->words.items[0].segment));
    generation_unref(before);

    assert_int_equal(count_files(f, path), 1);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(shard_verify(f->rig.shard, NULL), SHOAL_ECORRUPT);
}

static void test_a_full_disk_only_puts_sealing_off(void **state)
{
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    atomic_store(&f->is_full, true);
    upsert_some(f);
    (void)upsert_filler(f, 0, 10000);
    assert_int_equal(shard_optimize(f->rig.shard, rig_deadline(), &why), SHOAL_EFULL);
    until(rig_info(&f->rig).status == SHARD_GREY);
    assert_non_null(strstr(rig_info(&f->rig).trouble, "indexing words"));
    expect_word(f, 0);
    atomic_store(&f->is_full, false);
    rig_optimize(&f->rig);
    assert_true(is_green(f) && count_files(f, NULL) == 1);
    rig_verify(&f->rig);
}

#define OLD_POSTINGS 20000U

static enum shoal_err put_old_postings(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct posting_changes changes;
    enum shoal_err rc = SHOAL_OK;
    posting_changes_init(&changes);
    for (uint32_t i = 0; i < OLD_POSTINGS && rc == SHOAL_OK; i++) {
        const struct posting_change value = {
            .field = 1, .kind = POSTING_VALUE, .add = true, .value = slice_make(&i, 4), .row = 1
        };
        const struct posting_change code = {
            .field = 1, .kind = POSTING_CODE, .add = true, .code = i, .row = 1
        };
        rc = posting_changes_add(&changes, &value);
        rc = rc == SHOAL_OK ? posting_changes_add(&changes, &code) : rc;
    }
    rc = rc == SHOAL_OK ? posting_changes_flush(&changes, arg, txn, why) : rc;
    posting_changes_release(&changes);
    return rc;
}

static uint64_t count_postings(struct fixture *f)
{
    struct shard_view v;
    uint64_t len = 0;
    assert_int_equal(shard__view_begin(f->rig.shard, &v, NULL), SHOAL_OK);
    assert_int_equal(store_count(v.txn, v.state->tables[STATE_POSTINGS], &len), SHOAL_OK);
    shard__view_end(&v);
    return len;
}

static uint64_t state_bytes(const struct fixture *f)
{
    char path[DISK_PATH_MAX + 64];
    struct stat st;
    (void)snprintf(path, sizeof(path), "%s/state.mdb", f->rig.shard_dir);
    assert_int_equal(stat(path, &st), 0);
    return (uint64_t)st.st_blocks * 512;
}

static void hold_builder(void *arg)
{
    mutex_lock(arg);
    mutex_unlock(arg);
}

static void test_older_data_is_searched_while_it_is_converted(void **state)
{
    struct fixture *f = *state;
    struct mutex gate;
    struct pool_job hold = { .run = hold_builder, .arg = &gate };
    char path[DISK_PATH_MAX];
    fill(f);
    struct state *stored = f->rig.shard->state;
    assert_int_equal(store_write(state_store(stored), put_old_postings, stored, NULL), SHOAL_OK);
    rig_close(&f->rig);
    assert_int_equal(count_files(f, path), 1);
    assert_int_equal(unlink(path), 0);
    mutex_init(&gate);
    mutex_lock(&gate);
    assert_int_equal(pool_submit(f->rig.builders, &hold), SHOAL_OK);
    rig_open(&f->rig);
    for (uint32_t i = 0; i < 10; i++) {
        change_one(f, i % 2 == 0 ? OP_OVERWRITE_PAYLOAD : OP_DELETE);
    }
    expect_all_words(f);
    rig_verify(&f->rig);
    assert_true(count_parts(f, true) > 0 && count_postings(f) > OLD_POSTINGS);
    assert_true(rig_info(&f->rig).status == SHARD_YELLOW && word_upkeep_has_dead(f->rig.shard));
    const uint64_t before = state_bytes(f);
    mutex_unlock(&gate);
    until(!atomic_load(&f->rig.shard->words.has_old_postings));
    assert_true(state_bytes(f) + (uint64_t)OLD_POSTINGS * 20 < before);
    until(is_green(f) && count_postings(f) == 2); /* Two traits stay. */
    assert_int_equal(count_parts(f, true), 0);
    expect_all_words(f);
    rig_verify(&f->rig);
    mutex_release(&gate);
}

static void test_files_that_a_kill_has_left_are_removed(void **state)
{
    static const char *const names[] = { "00000000000000ff.words", "00000000000000f1.words.tmp" };
    struct fixture *f = *state;
    char path[DISK_PATH_MAX + 80];
    fill(f);
    rig_close(&f->rig);
    for (size_t i = 0; i < 2; i++) {
        (void)snprintf(path, sizeof(path), "%s/segments/%s", f->rig.shard_dir, names[i]);
        assert_int_equal(disk_real()->write_whole(NULL, path, "x", 1, NULL), SHOAL_OK);
    }
    rig_open(&f->rig);
    assert_true(count_files(f, NULL) == 1 && count_parts(f, true) == 0);
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(test_random_writes_and_queries_agree_with_a_scan),
        CASE(test_a_load_writes_its_words_about_once),
        CASE(test_a_change_of_another_field_leaves_the_segments_alone),
        CASE(test_an_erasure_leaves_no_word_of_a_deleted_text),
        CASE(test_a_damaged_file_is_rebuilt_whoever_finds_it),
        CASE(test_a_missing_file_is_damage_only_while_it_is_listed),
        CASE(test_a_full_disk_only_puts_sealing_off),
        CASE(test_older_data_is_searched_while_it_is_converted),
        CASE(test_files_that_a_kill_has_left_are_removed),
    };
    return cmocka_run_group_tests_name("shard/word_upkeep", tests, NULL, NULL);
}
