/* Postings over a real store: lists that become bitmaps and lists again, runs of pairs that split
 * and go, through random batches of changes, against a plain model; what a failed allocation
 * leaves, and what is trimmed. */
#include "tests/shard/test_field_support.h"
#include "tests/shard/test_shard_support.h"

#include "shard/state/field_index.h"
#include "shard/state/state_tables.h"

#define MAP_MAX (512u << 20)
#define STATE_FILE(file) \
    ((struct state_config){ .path = (file), .map_bytes = MAP_MAX, .map_bytes_max = MAP_MAX })
#define ROWS 100000u /* two blocks */
#define FIRST 40000u
#define FIELD 7u
#define CODES 5000u

struct fixture {
    struct test_dir dir;
    struct state *state;
    size_t live_before;
    struct rand_seeded rand;
    bool has[ROWS];      /* the value */
    uint32_t code[ROWS]; /* 0: none */
};

static uint64_t seed;

static void must(enum shoal_err rc, const struct errbuf *why)
{
    if (rc != SHOAL_OK) {
        fail_msg("%s", err_why(why, rc));
    }
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    struct errbuf why = { 0 };
    struct state_meta meta;
    const struct schema schema = schema_single(4, DISTANCE_DOT);
    assert_non_null(f);
    test_dir_make(&f->dir, test_dir_root(), "state.mdb");
    f->live_before = mem_live();
    rand_seeded_init(&f->rand, seed);
    must(state_open(&STATE_FILE(f->dir.file), &schema, &meta, &f->state, &why), &why);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    state_close(f->state);
    const bool leaked = mem_live() != f->live_before;
    test_dir_remove(&f->dir);
    free(f);
    return leaked ? -1 : 0;
}

static uint32_t below(struct fixture *f, uint64_t bound)
{
    return (uint32_t)rand_below(&f->rand.source, bound);
}

/* --- random batches --------------------------------------------------------------------------- */

struct batch {
    struct fixture *f;
    uint32_t changes;
    uint32_t add_of_ten;
};

static enum shoal_err write_batch(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct batch *b = arg;
    struct fixture *f = b->f;
    struct posting_changes c;
    posting_changes_init(&c);
    for (uint32_t i = 0; i < b->changes; i++) {
        /* A batch of as many changes as there are rows meets each once, in a scattered order. */
        const uint32_t row = b->changes == ROWS ? i * 7919 % ROWS : below(f, ROWS);
        const bool add = below(f, 10) < b->add_of_ten;
        struct posting_change change = { .field = FIELD,
                                         .kind = POSTING_VALUE,
                                         .value = SLICE_LIT("ab"),
                                         .add = add,
                                         .row = FIRST + row };
        must(posting_changes_add(&c, &change), why);
        f->has[row] = add;
        change.kind = POSTING_CODE;
        change.value.len = 0;
        if (f->code[row] != 0) {
            change.code = f->code[row];
            change.add = false;
            must(posting_changes_add(&c, &change), why);
            f->code[row] = 0;
        }
        if (add) {
            change.code = f->code[row] = 1 + below(f, CODES);
            change.add = true;
            must(posting_changes_add(&c, &change), why);
        }
    }
    enum shoal_err rc = posting_changes_flush(&c, f->state, txn, why);
    posting_changes_release(&c);
    return rc;
}

static void expect_rows(struct fixture *f, const struct rows *rows, uint32_t low, uint32_t high)
{
    uint64_t n = 0;
    for (uint32_t row = 0; row < ROWS; row++) {
        const bool wanted = high == 0 ? f->has[row] : f->code[row] >= low && f->code[row] <= high;
        n += wanted;
        if (rows_has(rows, FIRST + row) != wanted) {
            fail_msg("row %u, codes %u to %u", row, low, high);
        }
    }
    assert_int_equal(rows_count(rows), n);
}

static enum shoal_err count_pair(void *arg, uint64_t code, uint64_t row)
{
    struct fixture *f = arg;
    assert_int_equal(f->code[row - FIRST], code);
    return SHOAL_OK;
}

/* Pairs as they come: within a block in their order. */
struct following {
    struct fixture *f;
    bool descending;
    uint64_t block, code; /* of the last one */
    uint32_t seen;
    uint32_t enough; /* pairs of a block; 0: all */
    uint32_t of_block;
};

static enum shoal_err follow_pair(void *arg, uint64_t code, uint64_t row, bool *enough,
                                  struct errbuf *why)
{
    struct following *k = arg;
    (void)why;
    assert_int_equal(k->f->code[row - FIRST], code);
    if (k->seen > 0 && row >> ROWS_BLOCK_BITS == k->block) {
        assert_true(k->descending ? code <= k->code : code >= k->code);
        k->of_block++;
    } else {
        assert_true(k->seen == 0 || row >> ROWS_BLOCK_BITS > k->block);
        k->of_block = 1;
    }
    k->block = row >> ROWS_BLOCK_BITS;
    k->code = code;
    k->seen++;
    assert_true(k->enough == 0 || k->of_block <= k->enough);
    *enough = k->of_block == k->enough;
    return SHOAL_OK;
}

static void expect_ordered(struct postings *p, struct fixture *f, uint32_t low, uint32_t high)
{
    struct errbuf why = { 0 };
    uint32_t wanted = 0;
    for (uint32_t row = 0; row < ROWS; row++) {
        wanted += f->code[row] >= low && f->code[row] <= high;
    }
    for (int way = 0; way < 4; way++) {
        struct following k = { .f = f, .descending = way % 2 == 1, .enough = way < 2 ? 0 : 7 };
        const struct posting_order order = {
            .field = FIELD, .low = low, .high = high, .descending = k.descending
        };
        must(postings_ordered(p, &order, follow_pair, &k, &why), &why);
        if (k.enough == 0) {
            assert_int_equal(k.seen, wanted);
        } else {
            assert_true(k.seen >= (wanted < 7 ? wanted : 7));
        }
    }
}

static void expect_model(struct fixture *f)
{
    struct errbuf why = { 0 };
    struct arena arena;
    struct postings p = { .state = f->state, .arena = &arena };
    struct rows rows;
    arena_init(&arena, 256u << 20);
    must(store_read_begin(state_store(f->state), &p.txn, &why), &why);
    must(postings_value(&p, FIELD, SLICE_LIT("ab"), &rows, &why), &why);
    expect_rows(f, &rows, 0, 0);
    for (int i = 0; i < 12; i++) {
        struct rows_union u = { .arena = &arena };
        uint32_t low = 1 + below(f, CODES);
        uint32_t high = low + below(f, i < 6 ? 20 : CODES);
        low = i == 11 ? 1 : low;
        high = i == 11 ? CODES : high;
        must(postings_range(&p, FIELD, low, high, &u, &why), &why);
        must(rows_union_finish(&u, &rows), &why);
        expect_rows(f, &rows, low, high);
        must(postings_between(&p, FIELD, low, high, &rows, &why), &why);
        expect_rows(f, &rows, low, high);
        must(postings_pairs(&p, FIELD, low, high, count_pair, f, &why), &why);
        expect_ordered(&p, f, low, high);
    }
    postings_end(&p);
    store_read_end(p.txn);
    arena_release(&arena);
}

static void test_random_batches_leave_what_the_model_says(void **state)
{
    /* Few, many until nearly all rows have the value, then fewer until none has. */
    static const struct {
        uint32_t changes, add_of_ten;
    } steps[] = { { 300, 9 },    { 5000, 9 },   { 300000, 10 }, { 20, 5 },  { 5000, 0 },
                  { 150000, 2 }, { 400000, 0 }, { 2000, 7 },    { ROWS, 0 } };
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        struct batch b = { .f = f, .changes = steps[i].changes, .add_of_ten = steps[i].add_of_ten };
        must(store_write(state_store(f->state), write_batch, &b, &why), &why);
        expect_model(f);
    }
}

/* --- runs ------------------------------------------------------------------------------------- */

struct codes {
    struct fixture *f;
    uint32_t first, len, step;
};

static enum shoal_err write_codes(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct codes *k = arg;
    struct posting_changes c;
    posting_changes_init(&c);
    for (uint32_t i = 0; i < k->len; i++) {
        const uint32_t row = k->first + i * k->step;
        const struct posting_change change = {
            .field = FIELD, .kind = POSTING_CODE, .add = true, .code = row + 1, .row = FIRST + row
        };
        must(posting_changes_add(&c, &change), why);
        k->f->code[row] = row + 1;
    }
    enum shoal_err rc = posting_changes_flush(&c, k->f->state, txn, why);
    posting_changes_release(&c);
    return rc;
}

static uint64_t entries(struct fixture *f)
{
    struct errbuf why = { 0 };
    struct store_txn *txn = NULL;
    uint64_t n = 0;
    must(store_read_begin(state_store(f->state), &txn, &why), &why);
    must(store_count(txn, f->state->tables[STATE_POSTINGS], &n), &why);
    store_read_end(txn);
    return n;
}

/* Moments come in their order: runs that were cut in the middle would stay half full. */
static void test_codes_that_only_grow_fill_their_runs(void **state)
{
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    for (uint32_t batch = 0; batch < 80; batch++) {
        struct codes k = { .f = f, .first = batch * 100, .len = 50, .step = 2 };
        must(store_write(state_store(f->state), write_codes, &k, &why), &why);
    }
    assert_int_equal(entries(f), 4000 / 400);
    for (uint32_t batch = 0; batch < 80; batch++) { /* and between them */
        struct codes k = { .f = f, .first = 1 + batch * 100, .len = 50, .step = 2 };
        must(store_write(state_store(f->state), write_codes, &k, &why), &why);
    }
    assert_in_range(entries(f), 8000 / 400, 8000 / 200);
    expect_model(f);
}

/* The row of a code, from the last row of the first block on; two codes have the same. */
static uint64_t row_of(uint64_t code)
{
    return ROWS_BLOCK - 1 + code / 2 * 7919 % (2 * ROWS_BLOCK);
}

static enum shoal_err write_twice(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct fixture *f = arg;
    struct posting_changes c;
    posting_changes_init(&c);
    for (uint64_t code = 0; code < 300; code++) {
        const struct posting_change change = {
            .field = FIELD, .kind = POSTING_CODE, .add = true, .code = code, .row = row_of(code)
        };
        must(posting_changes_add(&c, &change), why);
    }
    enum shoal_err rc = posting_changes_flush(&c, f->state, txn, why);
    posting_changes_release(&c);
    return rc;
}

static void test_a_range_of_any_length_has_each_row_once(void **state)
{
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    struct arena arena;
    struct postings p = { .state = f->state, .arena = &arena };
    struct rows rows;
    arena_init(&arena, 256u << 20);
    must(store_write(state_store(f->state), write_twice, f, &why), &why);
    must(store_read_begin(state_store(f->state), &p.txn, &why), &why);
    for (uint64_t high = 0; high < 300; high++) {
        must(postings_between(&p, FIELD, 0, high, &rows, &why), &why);
        assert_int_equal(rows_count(&rows), high / 2 + 1);
        for (uint64_t code = 0; code <= high; code++) {
            assert_true(rows_has(&rows, row_of(code)));
        }
    }
    postings_end(&p);
    store_read_end(p.txn);
    arena_release(&arena);
}

/* --- fields that come and go ------------------------------------------------------------------ */

#define PAYLOADS 40u

struct filling {
    struct fixture *f;
    bool fields;
    bool payloads;
    const char *gone; /* field to delete */
};

static enum shoal_err put_payloads(struct field_index *x, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    for (uint64_t i = 0; i < PAYLOADS && rc == SHOAL_OK; i++) {
        char text[80];
        const struct point_id id = point_id_num(i);
        const struct state_point p = { .row = i + 1, .version = 1 };
        const int n = snprintf(text, sizeof(text), "{\"a\":\"v%u\",\"b\":%u,\"c\":\"w%u x y\"}",
                               (unsigned)i % 3, (unsigned)i, (unsigned)i);
        const struct state_seen seen = { id, p, slice_make(text, (size_t)n) };
        rc = state_point_put(x->state, x->txn, &seen, 0, why);
        if (rc == SHOAL_OK) {
            rc = field_index_add(x, p.row, slice_make(text, (size_t)n), why);
        }
    }
    return rc;
}

static enum shoal_err define_fields(struct field_index *x, struct arena *arena, struct errbuf *why)
{
    static const char *const definitions[] = {
        "{\"field_name\":\"a\",\"field_schema\":\"keyword\"}",
        "{\"field_name\":\"b\",\"field_schema\":\"integer\"}",
        "{\"field_name\":\"c\",\"field_schema\":{\"type\":\"text\",\"stopwords\":\"english\"}}",
    };
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < 3 && rc == SHOAL_OK; i++) {
        struct field field;
        rc = field_define_json(slice_from_str(definitions[i]), true, arena, &field, why);
        rc = rc == SHOAL_OK ? create_filled(x, &field, why) : rc;
    }
    return rc;
}

static enum shoal_err fill(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct filling *l = arg;
    struct field_index x;
    struct arena arena;
    bool found = true;
    arena_init(&arena, 8u << 20);
    field_index_init(&x);
    enum shoal_err rc = field_index_begin(&x, l->f->state, txn, why);
    if (rc == SHOAL_OK && l->payloads) {
        rc = put_payloads(&x, why);
    }
    if (rc == SHOAL_OK && l->fields) {
        rc = define_fields(&x, &arena, why);
    }
    if (rc == SHOAL_OK && l->gone != NULL) {
        rc = field_index_delete(&x, slice_from_str(l->gone), &found, why);
    }
    rc = rc == SHOAL_OK ? field_index_flush(&x, why) : rc;
    assert_true(rc != SHOAL_OK || found);
    field_index_release(&x);
    arena_release(&arena);
    return rc;
}

static void expect_fit(struct fixture *f)
{
    struct errbuf why = { 0 };
    struct store_txn *txn = NULL;
    must(store_read_begin(state_store(f->state), &txn, &why), &why);
    must(field_index_verify(f->state, txn, &why), &why);
    store_read_end(txn);
}

static void fill_with_failures(struct fixture *f, struct filling l)
{
    enum shoal_err rc = SHOAL_ENOMEM;
    size_t failures = 0;
    for (long nth = 0; rc == SHOAL_ENOMEM; nth++) {
        const size_t live = mem_live();
        test_heap_fail_at(nth);
        rc = store_write(state_store(f->state), fill, &l, NULL);
        const bool failed = test_heap_fail_never();
        assert_true(rc == SHOAL_OK || (failed && rc == SHOAL_ENOMEM));
        assert_int_equal(mem_live(), live);
        expect_fit(f); /* rolled back, or done */
        failures += failed;
    }
    assert_true(failures >= 10);
}

static void test_each_failed_allocation_rolls_back(void **state)
{
    struct fixture *f = *state;
    fill_with_failures(f, (struct filling){ .f = f, .fields = true });
    fill_with_failures(f, (struct filling){ .f = f, .payloads = true });
    fill_with_failures(f, (struct filling){ .f = f, .gone = "a" });
    fill_with_failures(f, (struct filling){ .f = f, .fields = true }); /* over what is there */
}

static void test_postings_of_fields_that_are_gone_are_trimmed(void **state)
{
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    struct filling l = { .f = f, .fields = true, .payloads = true };
    must(store_write(state_store(f->state), fill, &l, &why), &why);
    const uint64_t all = entries(f);
    must(state_trim(f->state, &why), &why);
    assert_int_equal(entries(f), all);
    l = (struct filling){ .f = f, .gone = "b" };
    must(store_write(state_store(f->state), fill, &l, &why), &why);
    assert_int_equal(entries(f), all);
    must(state_trim(f->state, &why), &why);
    const uint64_t left = entries(f);
    assert_true(left > 0 && left < all);
    expect_fit(f);
    l.gone = "a";
    must(store_write(state_store(f->state), fill, &l, &why), &why);
    l.gone = "c";
    must(store_write(state_store(f->state), fill, &l, &why), &why);
    must(state_trim(f->state, &why), &why);
    assert_int_equal(entries(f), 0);
}

int main(void)
{
    test_heap_install();
    seed = test_seed();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_random_batches_leave_what_the_model_says, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_codes_that_only_grow_fill_their_runs, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_range_of_any_length_has_each_row_once, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_each_failed_allocation_rolls_back, setup, teardown),
        cmocka_unit_test_setup_teardown(test_postings_of_fields_that_are_gone_are_trimmed, setup,
                                        teardown),
    };
    return cmocka_run_group_tests_name("postings", tests, NULL, NULL);
}
