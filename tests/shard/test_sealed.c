/* A sealed shard answers as the live one does: remote, local, and turned back. */
#include "shard/shard_expiry.h"
#include "shard/shard_private.h"
#include "tests/shard/test_sealed_support.h"
#include "tests/support/rounds.h"
#include "tests/support/until.h"

#include <unistd.h>

/* The cases share the live shard, and those that change it come last. */
struct fixture {
    struct rig rig;
    struct rand_seeded seeded;
    struct memory_source source;
    struct buf head;
    struct buf answers[SAMPLE_QUESTIONS];
    struct block_cache *cache;
    struct shard *sealed;
};

static void note_answers(struct fixture *f)
{
    for (size_t i = 0; i < SAMPLE_QUESTIONS; i++) {
        struct errbuf why = { 0 };
        buf_release(&f->answers[i]);
        f->answers[i] = buf_make(INT32_MAX);
        if (sample_ask(f->rig.shard, i, &f->answers[i], &why) != SHOAL_OK) {
            fail_msg("question %zu: %s", i, why.text);
        }
    }
}

/* An answer is either a failure or the right one. */
static enum shoal_err compare(struct fixture *f, struct shard *s, size_t i, struct errbuf *why)
{
    SCOPED(buf_release) struct buf answer = buf_make(INT32_MAX);
    TRY(sample_ask(s, i, &answer, why));
    if (!slice_equal(buf_slice(&answer), buf_slice(&f->answers[i]))) {
        fail_msg("question %zu: %.300s, but live %.300s", i, buf_cstr(&answer),
                 buf_cstr(&f->answers[i]));
    }
    return SHOAL_OK;
}

static void expect_ok(enum shoal_err rc, const struct errbuf *why)
{
    if (rc != SHOAL_OK) {
        fail_msg("%s", err_why(why, rc));
    }
}

static void compare_all(struct fixture *f, struct shard *s)
{
    struct errbuf why = { 0 };
    for (size_t i = 0; i < SAMPLE_QUESTIONS; i++) {
        expect_ok(compare(f, s, i, &why), &why);
    }
}

static void seal_to(struct fixture *f, struct memory_source *source, bool is_publication,
                    struct buf *head)
{
    struct errbuf why = { 0 };
    const struct seal_config config = { .sink = { memory_source_put, source },
                                        .is_publication = is_publication,
                                        .deadline_ns = rig_deadline() };
    buf_reset(head);
    expect_ok(shard_seal(f->rig.shard, &config, head, &why), &why);
}

static struct sealed_config config_of(struct fixture *f)
{
    return (struct sealed_config){ .source = { buf_slice(&f->head),
                                               { .source = &f->source.base, .cache = f->cache } },
                                   .id = 9,
                                   .schema = f->rig.config.schema,
                                   .options = f->rig.config.options,
                                   .dir = f->rig.dir.path,
                                   .clock = clock_real() };
}

static void close_sealed(struct fixture *f)
{
    shard_close(TAKE(f->sealed));
    block_cache_free(TAKE(f->cache));
}

/* With a new cache; 0: without one. */
static void open_sealed(struct fixture *f, uint64_t cache_bytes, struct pool *copiers)
{
    struct errbuf why = { 0 };
    close_sealed(f);
    if (cache_bytes > 0) {
        assert_int_equal(block_cache_new(f->rig.dir.path, cache_bytes, &f->cache), SHOAL_OK);
    }
    struct sealed_config config = config_of(f);
    config.copiers = copiers;
    expect_ok(sealed_open(&config, &f->sealed, &why), &why);
    memory_source_reset_counts(&f->source);
}

static int setup(void **state)
{
    struct fixture *f = *state = calloc(1, sizeof(*f));
    assert_non_null(f);
    rand_seeded_init(&f->seeded, test_seed());
    rig_init(&f->rig);
    f->rig.config.schema = sample_schema();
    f->rig.config.options.spaces[0].index = INDEX_IVF_FLAT;
    rig_open(&f->rig);
    sample_fill(&f->rig, &f->seeded.source, test_rounds(12, 150));
    note_answers(f);
    memory_source_init(&f->source);
    f->head = buf_make(INT32_MAX);
    seal_to(f, &f->source, false, &f->head);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    close_sealed(f);
    for (size_t i = 0; i < SAMPLE_QUESTIONS; i++) {
        buf_release(&f->answers[i]);
    }
    buf_release(&f->head);
    memory_source_release(&f->source);
    const bool is_clean = rig_release(&f->rig);
    free(f);
    return is_clean ? 0 : -1;
}

/* --- reading ---------------------------------------------------------------------------------- */

static void test_it_answers_as_the_live_shard(void **state)
{
    struct fixture *f = *state;
    struct sealed_info info;
    struct shard_info sealed;
    open_sealed(f, 0, NULL);
    compare_all(f, f->sealed);
    open_sealed(f, 1U << 30, NULL);
    compare_all(f, f->sealed);
    assert_int_equal(sealed_describe(buf_slice(&f->head), &info, NULL), SHOAL_OK);
    assert_int_equal(info.applied, shard_applied(f->rig.shard));
    assert_int_equal(info.first_expiry_us, shard_first_expiry(f->rig.shard));
    shard_info(f->sealed, &sealed);
    assert_int_equal(sealed.points, info.points);
    assert_int_equal(sealed.status, SHARD_GREEN);
    assert_int_equal(sealed.growing_rows + sealed.dead_rows, 0);
}

static bool is_local(struct shard *s)
{
    struct sealed_status status;
    sealed_status(s, &status);
    return status.is_local;
}

static void test_one_that_is_read_often_is_copied_and_needs_no_store(void **state)
{
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    open_sealed(f, 1U << 30, f->rig.builders);
    expect_ok(compare(f, f->sealed, ASK_EXACT, &why), &why);
    assert_false(is_local(f->sealed));
    compare_all(f, f->sealed);
    until(is_local(f->sealed));
    assert_int_equal(block_cache_drop(f->cache, 0, NULL, 0, NULL), SHOAL_OK);
    memory_source_reset_counts(&f->source);
    for (size_t i = 0; i < SAMPLE_QUESTIONS; i++) {
        expect_ok(i % ASK_KINDS == ASK_ATTACHMENTS ? SHOAL_OK : compare(f, f->sealed, i, &why),
                  &why);
    }
    assert_int_equal(f->source.rounds, 0);
    expect_ok(compare(f, f->sealed, ASK_ATTACHMENTS, &why), &why);
}

static enum shoal_err answer(struct fixture *f, struct shard_request q)
{
    SCOPED(arena_release) struct arena arena = arena_make(SIZE_MAX);
    struct shard_answer a;
    return shard_answer(f->sealed, &q, &arena, &a);
}

static void test_it_refuses_writes_and_what_is_not_its_own(void **state)
{
    struct fixture *f = *state;
    struct shard *other = NULL;
    const uint64_t applied = shard_applied(f->rig.shard);
    open_sealed(f, 0, NULL);
    assert_int_equal(answer(f, (struct shard_request){ .kind = SHARD_WRITE }), SHOAL_EUNSUPPORTED);
    assert_int_equal(answer(f, (struct shard_request){ .kind = SHARD_OPTIMIZE }),
                     SHOAL_EUNSUPPORTED);
    assert_int_equal(answer(f, (struct shard_request){ .kind = SHARD_SEGMENTS }), SHOAL_OK);
    assert_int_equal(answer(f, (struct shard_request){ .kind = SHARD_VERIFY }), SHOAL_OK);
    assert_int_equal(answer(f, (struct shard_request){ SHARD_COUNT, .fresh = { true, applied } }),
                     SHOAL_OK);
    assert_int_equal(answer(f, (struct shard_request){ SHARD_COUNT, .fresh.since = applied + 1 }),
                     SHOAL_ESESSION);
    struct sealed_config config = config_of(f);
    config.schema.spaces[0].dim++;
    assert_int_equal(sealed_open(&config, &other, NULL), SHOAL_ECONFLICT);
    config = config_of(f);
    config.source.head.len--;
    assert_int_equal(sealed_open(&config, &other, NULL), SHOAL_ECORRUPT);
}

static uint64_t rounds_of_count(struct fixture *f, const char *filter)
{
    const struct shard_request q = { SHARD_COUNT, .sees_hidden = true,
                                     .count.filter = test_filter(filter) };
    open_sealed(f, 0, NULL);
    assert_int_equal(answer(f, q), SHOAL_OK);
    return f->source.rounds;
}

static void test_the_postings_of_a_filter_come_in_one_round(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(rounds_of_count(f, "{\"must\":[{\"key\":\"n\",\"range\":{\"gte\":20}}]}"), 1);
    assert_int_equal(
        rounds_of_count(f, "{\"should\":[{\"key\":\"n\",\"match\":{\"any\":[3,500,997]}},"
                           "{\"key\":\"n\",\"range\":{\"gte\":200,\"lt\":300}}],"
                           "\"must\":[{\"key\":\"tag\",\"match\":{\"any\":[\"t1\",\"t9\"]}}]}"),
        1);
}

/* --- a store that misbehaves ------------------------------------------------------------------ */

static bool names_object(const struct fixture *f, const struct errbuf *why)
{
    bool is_named = false;
    for (size_t i = 0; i < f->source.len; i++) {
        is_named = is_named || strstr(why->text, f->source.objects[i].name) != NULL;
    }
    return is_named;
}

static void test_wrong_bytes_fail_by_name_and_are_not_kept(void **state)
{
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    size_t failures = 0;
    open_sealed(f, 0, NULL);
    for (size_t i = 0; i < SAMPLE_QUESTIONS; i++) {
        f->source.wrong_replies = INT32_MAX;
        const enum shoal_err rc = compare(f, f->sealed, i, &why);
        assert_true(rc == SHOAL_OK || (rc == SHOAL_ECORRUPT && names_object(f, &why)));
        failures += rc != SHOAL_OK;
        f->source.wrong_replies = 1;
        expect_ok(compare(f, f->sealed, i, &why), &why);
    }
    f->source.wrong_replies = 0;
    assert_true(failures > SAMPLE_QUESTIONS / 2);
}

static enum shoal_err fail_one_round(void *rounds_left)
{
    return (*(int *)rounds_left)-- == 0 ? SHOAL_EUNAVAILABLE : SHOAL_OK;
}

/* A caller that took the failure for an absent key would give another answer, now or from one of
 * the shard's caches later. */
static void test_a_failure_in_any_round_fails_the_request(void **state)
{
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    int rounds_left = -1;
    f->source.meanwhile = fail_one_round;
    f->source.arg = &rounds_left;
    for (size_t i = 0; i < SAMPLE_QUESTIONS; i++) {
        rounds_left = -1;
        open_sealed(f, 0, NULL);
        enum shoal_err rc = SHOAL_EUNAVAILABLE;
        for (int round = 0; rc != SHOAL_OK; round += 1 + round / 4) {
            rounds_left = round;
            rc = compare(f, f->sealed, i, &why);
            assert_int_equal(rc, rounds_left < 0 ? SHOAL_EUNAVAILABLE : SHOAL_OK);
        }
    }
    f->source.meanwhile = NULL;
}

static enum shoal_err open_and_ask(struct fixture *f, struct errbuf *why)
{
    const struct sealed_config config = config_of(f);
    SCOPED(arena_release) struct arena arena = arena_make(SIZE_MAX);
    struct shard_request q = { SHARD_SCROLL, .scroll = { .limit = 20, .what.with_payload = true } };
    struct shard_answer a;
    TRY(sealed_open(&config, &f->sealed, why));
    TRY(shard_answer(f->sealed, &q, &arena, &a));
    assert_int_equal(a.len, 20);
    return SHOAL_OK;
}

static void test_failed_allocations_leave_nothing(void **state)
{
    struct fixture *f = *state;
    bool has_failed = true;
    close_sealed(f);
    for (long nth = 0; has_failed; nth++) {
        struct errbuf why = { 0 };
        test_heap_fail_thread_at(nth);
        const enum shoal_err rc = open_and_ask(f, &why);
        has_failed = test_heap_fail_never();
        assert_true(rc == SHOAL_OK || (has_failed && rc == SHOAL_ENOMEM));
        close_sealed(f); /* The teardown finds what has leaked. */
    }
}

/* --- turning it back -------------------------------------------------------------------------- */

static struct shard_config woken_config(struct fixture *f, uint64_t id, char dir[DISK_PATH_MAX])
{
    struct shard_config config = f->rig.config;
    config.id = id;
    config.dir = dir;
    assert_int_equal(disk_join(dir, DISK_PATH_MAX, f->rig.dir.path, "woken"), SHOAL_OK);
    return config;
}

static void check_woken(struct fixture *f, const struct shard_config *config)
{
    struct errbuf why = { 0 };
    struct rig woken = { .config = *config };
    rig_open(&woken);
    compare_all(f, woken.shard);
    rig_verify(&woken);
    assert_int_equal(rig_delete(&woken, sample_id(1)), 1);
    rig_close(&woken);
    expect_ok(shard_remove(config, &why), &why);
}

static void test_it_becomes_a_live_shard_with_its_words(void **state)
{
    struct fixture *f = *state;
    char dir[DISK_PATH_MAX];
    struct errbuf why = { 0 };
    struct snapshot_info info;
    struct shard *offline = NULL;
    close_sealed(f);
    const struct sealed_source source = config_of(f).source;
    const struct shard_config config = woken_config(f, 20, dir);
    f->source.is_down = true;
    assert_int_equal(sealed_install(&config, &source, true, NULL, &info, &why), SHOAL_EUNAVAILABLE);
    assert_int_not_equal(access(dir, F_OK), 0);
    f->source.is_down = false;
    expect_ok(sealed_install(&config, &source, true, NULL, &info, &why), &why);
    assert_int_equal(info.applied, shard_applied(f->rig.shard));
    expect_ok(shard__open_offline(&config, &offline, &why), &why);
    struct generation *g = shard__pin(offline);
    assert_true(word_parts_bytes(&g->words, true) > 0);
    for (size_t i = 0; i < g->words.len; i++) {
        assert_true(g->words.items[i].file != 0 && !word_part_is_pending(&g->words.items[i]));
    }
    generation_unref(g);
    shard_close(offline);
    check_woken(f, &config);
}

static void test_it_gives_the_members_of_a_snapshot(void **state)
{
    struct fixture *f = *state;
    char dir[DISK_PATH_MAX];
    char scratch[DISK_PATH_MAX];
    struct errbuf why = { 0 };
    struct snapshot_info info;
    SCOPED(sealed_snapshot_end) struct sealed_snapshot *p = NULL;
    const struct sealed_source source = config_of(f).source;
    const struct shard_config config = woken_config(f, 21, dir);
    assert_int_equal(disk_join(scratch, sizeof(scratch), f->rig.dir.path, "dump"), SHOAL_OK);
    expect_ok(sealed_snapshot_begin(&source, scratch, NULL, &p, &why), &why);
    sealed_snapshot_info(p, &info);
    const struct snapshot_source members = { sealed_snapshot_read, p, info.members,
                                             info.members_len, true };
    expect_ok(shard_snapshot_install(&config, &members, NULL, &info, &why), &why);
    check_woken(f, &config);
}

/* --- sealing again ---------------------------------------------------------------------------- */

static uint64_t bytes_from(const struct memory_source *s, size_t first)
{
    uint64_t bytes = 0;
    for (size_t i = first; i < s->len; i++) {
        bytes += s->objects[i].bytes.len;
    }
    return bytes;
}

static void test_a_later_sealing_sends_what_has_changed(void **state)
{
    struct fixture *f = *state;
    SCOPED(buf_release) struct buf again = buf_make(INT32_MAX);
    const size_t objects = f->source.len;
    const uint64_t bytes = bytes_from(&f->source, 0);
    seal_to(f, &f->source, false, &again);
    assert_true(slice_equal(buf_slice(&again), buf_slice(&f->head)));
    assert_int_equal(f->source.len, objects);
    sample_edit(&f->rig, OP_ATTACH, 1, SLICE_LIT("other bytes"));
    seal_to(f, &f->source, false, &again);
    assert_true(bytes_from(&f->source, objects) < bytes / 2);
}

static bool holds(const struct memory_source *s, const struct buf *head, struct slice bytes)
{
    bool is_there = memmem(head->data, head->len, bytes.data, bytes.len) != NULL;
    for (size_t i = 0; i < s->len; i++) {
        const struct buf *object = &s->objects[i].bytes;
        is_there = is_there || memmem(object->data, object->len, bytes.data, bytes.len) != NULL;
    }
    return is_there;
}

static void test_a_publication_has_nothing_deleted_and_no_operations(void **state)
{
    struct fixture *f = *state;
    const struct point_id id = sample_id(1000000);
    const struct slice payload = SLICE_LIT("{\"tag\":\"secrettag\",\"text\":\"secretword\"}");
    const float vector[SAMPLE_DIM] = { 1.234567F, 7.654321F, 3.141592F };
    const struct vectors vectors = vectors_single(vector);
    struct op op = { .kind = OP_UPSERT,
                     .id = { 'o', 'p', 'e', 'r', 'a', 't', 'i', 'o', 'n' },
                     .points_len = 1,
                     .points = &id,
                     .of = { { .dim = SAMPLE_DIM } },
                     .vectors = &vectors,
                     .payloads = &payload };
    const struct slice traces[] = { SLICE_LIT("secrettag"),        SLICE_LIT("secretword"),
                                    SLICE_LIT("secret original"),  slice_make(vector, 12),
                                    slice_make(id.value.uuid, 16), slice_make(op.id, OP_ID_LEN) };
    close_sealed(f);
    (void)rig_do(&f->rig, &op);
    sample_edit(&f->rig, OP_ATTACH, 1000000, traces[2]);
    for (int is_deleted = 0; is_deleted < 2; is_deleted++) {
        memory_source_release(&f->source);
        memory_source_init(&f->source);
        seal_to(f, &f->source, is_deleted, &f->head);
        for (size_t i = 0; i < sizeof(traces) / sizeof(*traces); i++) {
            assert_int_equal(holds(&f->source, &f->head, traces[i]), !is_deleted);
        }
        (void)rig_delete(&f->rig, id);
    }
    note_answers(f);
    open_sealed(f, 0, NULL);
    compare_all(f, f->sealed);
}

struct late_writes {
    struct fixture *f;
    bool is_done;
};

static void write_late(void *arg)
{
    struct fixture *f = arg;
    sample_upsert(&f->rig, &f->seeded.source, 300, 200);
    note_answers(f);
}

/* Word files are written after the segments, and before the view is taken. The writer has a thread
 * of its own, as it would in a server. */
static enum shoal_err write_file_late(void *arg, const char *path, const void *data, size_t len,
                                      struct errbuf *why)
{
    struct late_writes *late = arg;
    struct thread writer;
    if (!late->is_done && strstr(path, WORD_FILE_SUFFIX) != NULL) {
        late->is_done = true;
        TRY(thread_start(&writer, "late", write_late, late->f, why));
        thread_join(&writer);
    }
    return disk_real()->write_whole(disk_real()->arg, path, data, len, why);
}

static void test_writes_beside_the_sealing_are_in_it(void **state)
{
    static struct late_writes late;
    static struct disk disk;
    struct fixture *f = *state;
    struct shard_info info;
    char dir[DISK_PATH_MAX];
    struct errbuf why = { 0 };
    struct snapshot_info woken;
    late = (struct late_writes){ f, true };
    disk = *disk_real();
    disk.write_whole = write_file_late;
    disk.arg = &late;
    f->rig.config.disk = &disk;
    rig_reopen(&f->rig);
    sample_upsert(&f->rig, &f->seeded.source, 2000000, 10);
    late.is_done = false;
    seal_to(f, &f->source, false, &f->head);
    assert_true(late.is_done);
    open_sealed(f, 0, NULL);
    shard_info(f->sealed, &info);
    assert_true(info.growing_rows > 0 && info.dead_rows > 0);
    compare_all(f, f->sealed);
    assert_int_equal(answer(f, (struct shard_request){ .kind = SHARD_VERIFY }), SHOAL_OK);
    compare_all(f, f->sealed);
    const struct sealed_source source = config_of(f).source;
    const struct shard_config config = woken_config(f, 22, dir);
    expect_ok(sealed_install(&config, &source, true, NULL, &woken, &why), &why);
    check_woken(f, &config);
}

int main(void)
{
    test_heap_install();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_it_answers_as_the_live_shard),
        cmocka_unit_test(test_one_that_is_read_often_is_copied_and_needs_no_store),
        cmocka_unit_test(test_it_refuses_writes_and_what_is_not_its_own),
        cmocka_unit_test(test_the_postings_of_a_filter_come_in_one_round),
        cmocka_unit_test(test_wrong_bytes_fail_by_name_and_are_not_kept),
        cmocka_unit_test(test_a_failure_in_any_round_fails_the_request),
        cmocka_unit_test(test_failed_allocations_leave_nothing),
        cmocka_unit_test(test_it_becomes_a_live_shard_with_its_words),
        cmocka_unit_test(test_it_gives_the_members_of_a_snapshot),
        cmocka_unit_test(test_a_later_sealing_sends_what_has_changed),
        cmocka_unit_test(test_a_publication_has_nothing_deleted_and_no_operations),
        cmocka_unit_test(test_writes_beside_the_sealing_are_in_it),
    };
    return cmocka_run_group_tests_name("sealed", tests, setup, teardown);
}
