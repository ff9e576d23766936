/* Payload indexes over a real store: what they say of a filter is what each payload says, through
 * random payloads, changes and filters of every kind. */
#include "tests/shard/test_field_support.h"
#include "tests/shard/test_filter_random.h"
#include "tests/shard/test_shard_support.h"

#include "base/buf.h"
#include "base/json/json.h"
#include "shard/filter/filter_bind.h"
#include "shard/filter/filter_lookup.h"
#include "shard/state/field_index.h"
#include "shard/state/payload.h"
#include "shard/state/word_index.h"
#include "tests/support/rounds.h"

#include <stdio.h>

#define DIM 4
#define MAP_MAX (256u << 20)
#define STATE_FILE(file) \
    ((struct state_config){ .path = (file), .map_bytes = MAP_MAX, .map_bytes_max = MAP_MAX })
#define POINTS RANDOM_IDS
#define ROUNDS test_rounds(4, 12)
#define FILTERS 400
#define FIRST_ROW 65000 /* so that rows lie in several blocks */

struct fixture {
    struct test_dir dir;
    struct state *state;
    size_t live_before;
    struct chance chance;
    char payloads[POINTS][TEXT_MAX]; /* by id; empty: no such point */
    uint64_t rows[POINTS];
    uint64_t next_row;
    struct generation *g; /* has the word indexes of the last write */
};

/* --- life ------------------------------------------------------------------------------------- */

static void open_it(struct fixture *f)
{
    struct errbuf why = { 0 };
    const struct schema schema = schema_single(DIM, DISTANCE_EUCLID);
    struct state_meta meta;
    if (state_open(&STATE_FILE(f->dir.file), &schema, &meta, &f->state, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    test_dir_make(&f->dir, test_dir_root(), "state.mdb");
    f->live_before = mem_live();
    f->chance.state = test_seed();
    f->next_row = FIRST_ROW;
    open_it(f);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    generation_unref(f->g);
    state_close(f->state);
    const bool leaked = mem_live() != f->live_before;
    test_dir_remove(&f->dir);
    free(f);
    return leaked ? -1 : 0;
}

/* --- transactions ----------------------------------------------------------------------------- */

typedef void work_fn(struct fixture *f, struct field_index *x, void *arg);

struct work {
    struct fixture *f;
    work_fn *fn;
    void *arg;
};

static void must(enum shoal_err rc, const struct errbuf *why)
{
    if (rc != SHOAL_OK) {
        fail_msg("%s", err_why(why, rc));
    }
}

/* Indexes the words of all points, as a shard does that is opened. */
static void index_words(struct fixture *f, const struct field_index *x)
{
    const struct schema schema = schema_single(DIM, DISTANCE_EUCLID);
    const struct word_files none = { .dir = NULL };
    struct errbuf why = { 0 };
    generation_unref(f->g);
    must(generation_new(&schema, FIRST_ROW, &f->g), &why);
    for (;;) {
        uint64_t next = POINTS;
        for (uint64_t id = 0; id < POINTS; id++) {
            const bool is_left = f->payloads[id][0] != '\0' && f->rows[id] >= f->g->next_row;
            next = is_left && (next == POINTS || f->rows[id] < f->rows[next]) ? id : next;
        }
        if (next == POINTS) {
            break;
        }
        const struct point_id id = point_id_num(next);
        uint64_t row = 0;
        must(generation_skip_to(f->g, f->rows[next]), &why);
        static const float vector[DIM];
        const struct vectors vectors = { .of = { next % 3 > 0 ? vector : NULL } };
        must(generation_append(f->g, &id, &vectors, &row), &why);
    }
    const struct word_index words = { x->state, x->txn, f->g, &x->fields };
    must(word_index_load(&words, &none, &why), &why);
    must(word_index_catch_up(&words, 0, WORD_MEMORY_MAX, 0, &why), &why);
}

static enum shoal_err run_work(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct work *w = arg;
    struct field_index x;
    field_index_init(&x);
    must(field_index_begin(&x, w->f->state, txn, why), why);
    w->fn(w->f, &x, w->arg);
    must(field_index_flush(&x, why), why);
    index_words(w->f, &x);
    field_index_release(&x);
    return SHOAL_OK;
}

static void write_it(struct fixture *f, work_fn *fn, void *arg)
{
    struct work w = { .f = f, .fn = fn, .arg = arg };
    struct errbuf why = { 0 };
    must(store_write(state_store(f->state), run_work, &w, &why), &why);
}

struct definition {
    const char *path, *schema;
};

static void create(struct fixture *f, struct field_index *x, void *arg)
{
    const struct definition *d = arg;
    struct errbuf why = { 0 };
    struct arena arena;
    struct field field;
    (void)f;
    arena_init(&arena, 1u << 20);
    must(field_define(slice_from_str(d->path), slice_from_str(d->schema), &arena, &field, &why),
         &why);
    must(create_filled(x, &field, &why), &why);
    arena_release(&arena);
}

static void define(struct fixture *f, const char *path, const char *schema)
{
    struct definition d = { .path = path, .schema = schema };
    write_it(f, create, &d);
}

/* Gives a point a new row and payload ("": deletes it), as applying an operation does. */
static void put_point(struct fixture *f, struct field_index *x, uint64_t id, bool same_row)
{
    struct errbuf why = { 0 };
    const struct point_id pid = point_id_num(id);
    const struct slice text = slice_from_str(f->payloads[id]);
    struct state_point p;
    struct slice old;
    enum shoal_err rc = state_point_get(x->state, x->txn, &pid, &p, &why);
    const uint64_t old_row = rc == SHOAL_OK ? p.row : 0;
    if (rc == SHOAL_OK) {
        must(state_payload_get(x->state, x->txn, &pid, &old, &why), &why);
        must(field_index_remove(x, p.row, old, &why), &why);
    }
    if (text.len == 0) {
        (void)state_point_delete(x->state, x->txn, &pid, old_row, &why);
        return;
    }
    if (rc != SHOAL_OK || !same_row) {
        f->next_row += 1 + chance_below(&f->chance, 40);
        p = (struct state_point){ .row = f->next_row, .version = 1 };
    }
    f->rows[id] = p.row;
    must(state_point_put(x->state, x->txn, &(struct state_seen){ pid, p, text }, old_row, &why),
         &why);
    must(field_index_add(x, p.row, text, &why), &why);
}

static void change_some(struct fixture *f, struct field_index *x, void *arg)
{
    const uint64_t n = *(const uint64_t *)arg;
    for (uint64_t i = 0; i < n; i++) {
        const uint64_t id = chance_below(&f->chance, POINTS);
        const uint64_t what = chance_below(&f->chance, 8);
        f->payloads[id][0] = '\0';
        if (what > 0) {
            random_payload(&f->chance, f->payloads[id]);
        }
        put_point(f, x, id, what > 4);
    }
}

static void change_many(struct fixture *f, uint64_t n)
{
    write_it(f, change_some, &n);
}

/* --- expectations ----------------------------------------------------------------------------- */

static bool matches(const struct filter_bound *filter, uint64_t id, const char *payload)
{
    struct json_doc *doc = NULL;
    const struct schema schema = schema_single(DIM, DISTANCE_EUCLID);
    const struct filter_point point = { point_id_num(id), &schema, .spaces = id % 3 > 0 };
    assert_int_equal(json_parse(slice_from_str(payload), &doc, NULL), SHOAL_OK);
    const struct json_value root = json_root(doc);
    const bool yes = filter_matches(filter, &point, strcmp(payload, "{}") == 0 ? NULL : &root);
    json_free(doc);
    return yes;
}

/* What another process makes of the filter. */
static struct filter_bound send(struct fixture *f, struct store_txn *txn,
                                const struct filter *filter, struct arena *arena)
{
    struct errbuf why = { 0 };
    struct filter_bound bound;
    struct slice text;
    must(filter_print(filter, arena, &text, &why), &why);
    must(filter_parse_text(text, arena, &filter, &why), &why);
    must(filter_bind(filter, f->state, txn, arena, &bound, &why), &why);
    return bound;
}

/* How many points are left in between. */
static size_t expect_found(struct fixture *f, struct store_txn *txn, const char *text)
{
    struct errbuf why = { 0 };
    const struct filter *filter = NULL;
    struct arena arena;
    struct filter_found s;
    size_t between = 0;
    arena_init(&arena, FILTER_LOOKUP_BYTES_MAX);
    must(filter_parse_text(slice_from_str(text), &arena, &filter, &why), &why);
    must(filter_look_up(filter, f->state, txn, NULL, f->g, &arena, &s, &why), &why);
    const struct filter_bound sent = send(f, txn, filter, &arena);
    for (uint64_t id = 0; id < POINTS; id++) {
        if (f->payloads[id][0] == '\0') {
            continue;
        }
        const bool yes = matches(&s.bound, id, f->payloads[id]);
        if (id % 8 == 0 && matches(&sent, id, f->payloads[id]) != yes) {
            fail_msg("sent and parsed again, it says %d\n%s\n%s", !yes, text, f->payloads[id]);
        }
        const bool sure = rows_has(&s.sure, f->rows[id]);
        const bool maybe = rows_has(&s.maybe, f->rows[id]);
        if ((sure && !yes) || (yes && !maybe) || (sure && !maybe) || (s.exact && sure != maybe)) {
            fail_msg("sure %d, maybe %d, exact %d, matches %d\n%s\n%s", sure, maybe, s.exact, yes,
                     text, f->payloads[id]);
        }
        between += maybe && !sure;
    }
    arena_release(&arena);
    return between;
}

static void random_filter(struct fixture *f, char out[TEXT_MAX])
{
    struct buf b;
    buf_init(&b, TEXT_MAX - 1);
    do {
        buf_reset(&b);
        put_clause(&f->chance, &b, 2, false);
    } while (b.failed != SHOAL_OK);
    memcpy(out, b.data, b.len);
    out[b.len] = '\0';
    buf_release(&b);
}

static void expect_all(struct fixture *f)
{
    struct errbuf why = { 0 };
    struct store_txn *txn = NULL;
    char text[TEXT_MAX];
    must(store_read_begin(state_store(f->state), &txn, &why), &why);
    must(field_index_verify(f->state, txn, &why), &why);
    for (int i = 0; i < FILTERS; i++) {
        random_filter(f, text);
        (void)expect_found(f, txn, text);
    }
    store_read_end(txn);
}

static void define_all(struct fixture *f)
{
    define(f, "k", "\"keyword\"");
    define(f, "n", "\"integer\"");
    define(f, "x", "{\"type\":\"float\"}");
    define(f, "t", "\"datetime\"");
    define(f, "u", "\"uuid\"");
    define(f, "y", "\"bool\"");
    define(f, "g", "\"geo\"");
    define(f, "a[].g", "\"geo\"");
    define(f, "s",
           "{\"type\":\"text\",\"stopwords\":\"english\",\"stemmer\":{\"type\":\"snowball\","
           "\"language\":\"english\"},\"ascii_folding\":true}");
    define(f, "a[].s",
           "{\"type\":\"text\",\"tokenizer\":\"prefix\",\"min_token_len\":2,"
           "\"max_token_len\":4}");
    define(f, "a[].k", "{\"type\":\"keyword\",\"is_tenant\":true}");
    define(f, "a[].n", "{\"type\":\"integer\",\"lookup\":true,\"range\":false}");
    define(f, "a[].x", "{\"type\":\"integer\",\"lookup\":false,\"range\":true}");
    define(f, "a[].y", "\"bool\"");
}

static void put_first_points(struct fixture *f, struct field_index *x, void *arg)
{
    (void)arg;
    put_point(f, x, 1, false);
    put_point(f, x, 2, false);
}

/* --- tests ------------------------------------------------------------------------------------ */

static void test_indexes_answer_as_payloads_do(void **state)
{
    struct fixture *f = *state;
    define_all(f);
    for (uint32_t round = 0; round < ROUNDS; round++) {
        change_many(f, 1 + chance_below(&f->chance, 120));
        expect_all(f);
    }
}

static void test_an_index_finds_what_was_there_before_it(void **state)
{
    struct fixture *f = *state;
    change_many(f, 400);
    define_all(f);
    expect_all(f);
    state_close(f->state);
    open_it(f);
    expect_all(f);
}

/* An index of beginnings has "run" of "runs"; as a phrase it is not there. */
static void test_a_phrase_is_of_whole_words_over_beginnings(void **state)
{
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    struct store_txn *txn = NULL;
    define(f, "s", "{\"type\":\"text\",\"tokenizer\":\"prefix\"}");
    (void)snprintf(f->payloads[1], TEXT_MAX, "{\"s\":\"he runs\"}");
    (void)snprintf(f->payloads[2], TEXT_MAX, "{\"s\":\"a run\"}");
    write_it(f, put_first_points, NULL);
    must(store_read_begin(state_store(f->state), &txn, &why), &why);
    assert_int_equal(
        expect_found(f, txn, "{\"must\":{\"key\":\"s\",\"match\":{\"phrase\":\"run\"}}}"), 2);
    store_read_end(txn);
}

static void test_an_index_of_whitespace_tokens_narrows_values(void **state)
{
    static const struct {
        const char *filter;
        size_t payloads_read;
    } cases[] = {
        { "{\"must\":{\"key\":\"s\",\"match\":{\"value\":\"ab\"}}}", 1 },
        { "{\"must\":{\"key\":\"s\",\"match\":{\"any\":[\"ef\",\"Cd x\"]}}}", 1 },
        { "{\"must_not\":{\"key\":\"s\",\"match\":{\"value\":\"cd\"}}}", 1 },
        { "{\"must\":{\"key\":\"s\",\"match\":{\"any\":[\"ef\",\" \"]}}}", 2 },
        { "{\"must\":{\"key\":\"s\",\"match\":{\"except\":[\"ab\"]}}}", 1 },
    };
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    struct store_txn *txn = NULL;
    define(f, "s", "{\"type\":\"text\",\"tokenizer\":\"whitespace\"}");
    (void)snprintf(f->payloads[1], TEXT_MAX, "{\"s\":[\"ab\",\" \"]}");
    (void)snprintf(f->payloads[2], TEXT_MAX, "{\"s\":\"Cd x\"}");
    write_it(f, put_first_points, NULL);
    must(store_read_begin(state_store(f->state), &txn, &why), &why);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(expect_found(f, txn, cases[i].filter), cases[i].payloads_read);
    }
    store_read_end(txn);
}

/* Matches of the first point and the second, and how many payloads are read for that. */
struct word_case {
    const char *text;
    size_t read;
    bool first, second;
};

static void expect_words(struct fixture *f, const struct word_case *cases, size_t len)
{
    struct errbuf why = { 0 };
    struct store_txn *txn = NULL;
    must(store_read_begin(state_store(f->state), &txn, &why), &why);
    must(field_index_verify(f->state, txn, &why), &why);
    for (size_t i = 0; i < len; i++) {
        char text[TEXT_MAX];
        const struct filter *filter = NULL;
        struct filter_bound bound;
        struct arena arena;
        arena_init(&arena, 1u << 20);
        (void)snprintf(text, sizeof(text), "{\"must\":{\"key\":\"s\",\"match\":{\"text\":\"%s\"}}}",
                       cases[i].text);
        assert_int_equal(expect_found(f, txn, text), cases[i].read);
        must(filter_parse_text(slice_from_str(text), &arena, &filter, &why), &why);
        must(filter_bind(filter, f->state, txn, &arena, &bound, &why), &why);
        assert_int_equal(matches(&bound, 1, f->payloads[1]), cases[i].first);
        assert_int_equal(matches(&bound, 2, f->payloads[2]), cases[i].second);
        arena_release(&arena);
    }
    store_read_end(txn);
}

#define MULTILINGUAL "{\"type\":\"text\",\"tokenizer\":\"multilingual\",\"min_token_len\":2}"

/* A field as it was made when single characters were too short for this. */
static void cut_as_before(struct fixture *f, struct field_index *x, void *arg)
{
    struct errbuf why = { 0 };
    struct arena arena;
    struct field field;
    (void)arg;
    arena_init(&arena, 1u << 20);
    must(field_define(SLICE_LIT("s"), SLICE_LIT(MULTILINGUAL), &arena, &field, &why), &why);
    field.text.age = TEXT_OLDEST;
    must(create_filled(x, &field, &why), &why);
    arena_release(&arena);
    put_first_points(f, x, NULL);
}

static void test_words_are_found_that_no_blanks_tell_apart(void **state)
{
    static const struct word_case before[] = {
        { "东京", 0, false, false },
        { "tokyo", 0, false, true },
        { "ภาษา", 0, false, false },
    };
    static const struct word_case now[] = {
        { "东京", 2, true, false }, /* the other point has both characters as well */
        { "京东", 2, false, true },
        { "京", 0, true, true },
        { "东我京", 0, true, false },
        { "京东 tokyo", 0, false, true },
        { "ภาษา", 2, true, false },
        { "ภาษา tokyo", 0, false, true }, /* its letters, one by one */
    };
    struct fixture *f = *state;
    (void)snprintf(f->payloads[1], TEXT_MAX, "{\"s\":\"我在东京 เรียนภาษาไทย\"}");
    (void)snprintf(f->payloads[2], TEXT_MAX, "{\"s\":\"京东 Tokyo ษาภา\"}");
    write_it(f, cut_as_before, NULL);
    expect_words(f, before, sizeof(before) / sizeof(before[0]));
    state_close(f->state);
    open_it(f);
    expect_words(f, before, sizeof(before) / sizeof(before[0]));
    define(f, "s", MULTILINGUAL); /* the same again: it is made anew */
    expect_words(f, now, sizeof(now) / sizeof(now[0]));
    state_close(f->state);
    open_it(f);
    expect_words(f, now, sizeof(now) / sizeof(now[0]));
}

#define ENGLISH "{\"type\":\"text\",\"stopwords\":\"english\",\"ascii_folding\":true}"

/* A field as it was made when "will" was no stop word and "ß" stayed. */
static void cut_with_fewer_words(struct fixture *f, struct field_index *x, void *arg)
{
    struct errbuf why = { 0 };
    struct arena arena;
    struct field field;
    (void)arg;
    arena_init(&arena, 1u << 20);
    must(field_define(SLICE_LIT("s"), SLICE_LIT(ENGLISH), &arena, &field, &why), &why);
    field.text.age = TEXT_OLD;
    must(create_filled(x, &field, &why), &why);
    arena_release(&arena);
    put_first_points(f, x, NULL);
}

static void test_an_older_index_keeps_its_words_until_it_is_made_anew(void **state)
{
    static const struct word_case before[] = {
        { "will", 0, true, false },
        { "the will", 0, true, false },
        { "strasse", 0, false, false },
        { "straße", 0, false, true },
    };
    static const struct word_case now[] = {
        { "will", 0, false, false },
        { "free will", 0, true, false },
        { "strasse", 0, false, true },
        { "straße", 0, false, true },
    };
    struct fixture *f = *state;
    (void)snprintf(f->payloads[1], TEXT_MAX, "{\"s\":\"Free Will\"}");
    (void)snprintf(f->payloads[2], TEXT_MAX, "{\"s\":\"Hohe Straße\"}");
    write_it(f, cut_with_fewer_words, NULL);
    expect_words(f, before, sizeof(before) / sizeof(before[0]));
    state_close(f->state);
    open_it(f);
    expect_words(f, before, sizeof(before) / sizeof(before[0]));
    define(f, "s", ENGLISH);
    expect_words(f, now, sizeof(now) / sizeof(now[0]));
    state_close(f->state);
    open_it(f);
    expect_words(f, now, sizeof(now) / sizeof(now[0]));
}

static void test_texts_without_an_index_are_found_by_words_or_bytes(void **state)
{
    static const struct word_case cases[] = {
        { "CHOICE good", 2, true, false }, /* words in any case and order */
        { "good ch", 2, true, false },     /* bytes as they are */
        { "oic", 2, true, false },         { "OIC", 2, false, false },
        { "bad choice", 2, false, false },
    };
    struct fixture *f = *state;
    (void)snprintf(f->payloads[1], TEXT_MAX, "{\"s\":\"a good choice\"}");
    (void)snprintf(f->payloads[2], TEXT_MAX, "{\"s\":\"a bad one\"}");
    write_it(f, put_first_points, NULL);
    expect_words(f, cases, sizeof(cases) / sizeof(cases[0]));
}

/* A field as it was made when UUIDs were told apart by their spelling. */
static void spell(struct fixture *f, struct field_index *x, void *arg)
{
    struct errbuf why = { 0 };
    struct arena arena;
    struct field field;
    (void)arg;
    arena_init(&arena, 1u << 20);
    must(field_define(SLICE_LIT("u"), SLICE_LIT("\"uuid\""), &arena, &field, &why), &why);
    field.spelled = true;
    must(create_filled(x, &field, &why), &why);
    arena_release(&arena);
    put_first_points(f, x, NULL);
}

static void expect_uuids(struct fixture *f, uint64_t many)
{
    static const char *const filters[] = {
        "{\"must\":{\"key\":\"u\",\"match\":{\"value\":\"7f3cbb9a1f1e4a5e9a54111111111111\"}}}",
        "{\"must\":{\"key\":\"u\",\"match\":{\"any\":[\"x\",\"7f3cbb9a1f1e4a5e9a54111111111111\"]}}"
        "}",
        "{\"must_not\":{\"key\":\"u\",\"match\":{\"except\":[\"7f3cbb9a1f1e4a5e9a54111111111111\"]}"
        "}}",
    };
    struct errbuf why = { 0 };
    struct store_txn *txn = NULL;
    must(store_read_begin(state_store(f->state), &txn, &why), &why);
    must(field_index_verify(f->state, txn, &why), &why);
    for (size_t i = 0; i < sizeof(filters) / sizeof(filters[0]); i++) {
        const struct filter *filter = NULL;
        struct filter_bound bound;
        struct arena arena;
        arena_init(&arena, 1u << 20);
        assert_int_equal(expect_found(f, txn, filters[i]), 0);
        must(filter_parse_text(slice_from_str(filters[i]), &arena, &filter, &why), &why);
        must(filter_bind(filter, f->state, txn, &arena, &bound, &why), &why);
        assert_int_equal(matches(&bound, 1, f->payloads[1]) + matches(&bound, 2, f->payloads[2]),
                         many);
        arena_release(&arena);
    }
    store_read_end(txn);
}

static void test_an_index_of_uuids_compares_values(void **state)
{
    struct fixture *f = *state;
    (void)snprintf(f->payloads[1], TEXT_MAX, "{\"u\":\"7f3cbb9a1f1e4a5e9a54111111111111\"}");
    (void)snprintf(f->payloads[2], TEXT_MAX, "{\"u\":\"7F3CBB9A-1F1E-4A5E-9A54-111111111111\"}");
    write_it(f, spell, NULL);
    expect_uuids(f, 1);
    state_close(f->state);
    open_it(f);
    expect_uuids(f, 1);
    define(f, "u", "\"uuid\""); /* the same again: it is made anew */
    expect_uuids(f, 2);
    state_close(f->state);
    open_it(f);
    expect_uuids(f, 2);
}

/* Many conditions, each over all rows: what they leave behind is bounded, and the answer holds. */
static void test_filters_without_end_stay_within_bounds(void **state)
{
    static const char *const forms[] = {
        "{\"key\":\"x\",\"range\":{\"gte\":-%u}}",
        "{\"key\":\"s\",\"match\":{\"text_any\":\"run fox %u\"}}",
        "{\"must_not\":[{\"key\":\"k\",\"match\":{\"value\":\"v%u\"}}]}",
    };
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    struct store_txn *txn = NULL;
    change_many(f, 400);
    define_all(f);
    must(store_read_begin(state_store(f->state), &txn, &why), &why);
    for (size_t form = 0; form < sizeof(forms) / sizeof(forms[0]); form++) {
        struct buf text;
        buf_init(&text, 16u << 20);
        (void)buf_append_str(&text, form == 1 ? "{\"should\":[" : "{\"must\":[");
        for (unsigned i = 0; i < 30000; i++) {
            (void)buf_append_str(&text, i == 0 ? "" : ",");
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
            (void)buf_printf(&text, forms[form], i);
#pragma GCC diagnostic pop
        }
        (void)buf_append_str(&text, "]}");
        const struct filter *filter = NULL;
        struct arena parsed;
        struct arena arena;
        struct filter_found found;
        arena_init(&parsed, FILTER_LOOKUP_BYTES_MAX);
        arena_init(&arena, FILTER_LOOKUP_BYTES_MAX);
        must(filter_parse_text(buf_slice(&text), &parsed, &filter, &why), &why);
        must(filter_look_up(filter, f->state, txn, NULL, f->g, &arena, &found, &why), &why);
        assert_true(arena.used < 128u << 20);
        for (uint64_t id = 0; id < POINTS; id += test_rounds(29, 7)) {
            if (f->payloads[id][0] != '\0') {
                const bool yes = matches(&found.bound, id, f->payloads[id]);
                assert_true(!rows_has(&found.sure, f->rows[id]) || yes);
                assert_true(!yes || rows_has(&found.maybe, f->rows[id]));
            }
        }
        arena_release(&parsed);
        arena_release(&arena);
        buf_release(&text);
    }
    store_read_end(txn);
}

int main(void)
{
    test_heap_install();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_indexes_answer_as_payloads_do, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_index_finds_what_was_there_before_it, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_phrase_is_of_whole_words_over_beginnings, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_index_of_whitespace_tokens_narrows_values, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_words_are_found_that_no_blanks_tell_apart, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_older_index_keeps_its_words_until_it_is_made_anew,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_texts_without_an_index_are_found_by_words_or_bytes,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_index_of_uuids_compares_values, setup, teardown),
        cmocka_unit_test_setup_teardown(test_filters_without_end_stay_within_bounds, setup,
                                        teardown),
    };
    return cmocka_run_group_tests_name("filter_lookup", tests, NULL, NULL);
}
