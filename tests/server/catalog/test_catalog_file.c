/* The catalog over its log and its file, opened again and again. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/hash.h"
#include "server/catalog/catalog.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_records.h"
#include "server/catalog/catalog_tenants.h"
#include "shard/log/log_store.h"
#include "shard/store/store.h"
#include "tests/support/dir.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SETTINGS \
    SLICE_LIT("{\"version\":1,\"given\":{\"vectors\":{\"dim\":4,\"distance\":\"Dot\"}}}")

static enum shoal_err try_open_catalog(const char *dir, size_t text_len_max, struct log_store **log,
                                       struct catalog **out, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/log.mdb", dir);
    const struct log_store_config config = { .path = path,
                                             .clock = clock_real(),
                                             .map_bytes_max = 1u << 28 };
    if (log_store_open(&config, log, why) != SHOAL_OK) {
        fail_msg("%s", why->text);
    }
    const struct catalog_config catalog = { .dir = dir,
                                            .log = *log,
                                            .clock = clock_real(),
                                            .rand = rand_system(),
                                            .text_len_max = text_len_max };
    return catalog_open(&catalog, out, why);
}

static struct catalog *open_catalog(const char *dir, size_t text_len_max, struct log_store **log)
{
    struct errbuf why = { 0 };
    struct catalog *c = NULL;
    if (try_open_catalog(dir, text_len_max, log, &c, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    return c;
}

static enum shoal_err propose(struct catalog *c, struct buf *command, uint64_t *value)
{
    struct errbuf why = { 0 };
    const uint64_t deadline_ns = clock_mono_ns(clock_real()) + UINT64_C(60000000000);
    enum shoal_err rc = catalog_propose(c, buf_slice(command), deadline_ns, value, &why);
    buf_release(command);
    return rc;
}

static enum shoal_err propose_join(struct catalog *c)
{
    struct buf command;
    uint64_t value = 0;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_join(&command, "n1", "identity", "tcp://n1:1");
    return propose(c, &command, &value);
}

static enum shoal_err propose_create(struct catalog *c, const char *name)
{
    struct buf command;
    uint64_t value = 0;
    const struct catalog_create create = {
        .name = slice_from_str(name),
        .schema = schema_single(4, DISTANCE_DOT),
        .options = { .spaces = { { .index = INDEX_HNSW } }, .seal_rows = 100 },
        .shards_len = 2,
        .settings = SETTINGS,
    };
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_create(&command, &create);
    return propose(c, &command, &value);
}

static enum shoal_err propose_tenant(struct catalog *c, const char *name)
{
    struct buf command;
    uint64_t value = 0;
    const struct catalog_tenant t = { .name = name, .parent = "", .limits = "" };
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_tenant(&command, &t);
    return propose(c, &command, &value);
}

/* What does not fit is refused, and what is done after it, also by the next process, is not. */
static void test_a_full_catalog_goes_on(void **state)
{
    (void)state;
    enum { TEXT_LEN_MAX = 8000 };
    char dir[512];
    char name[16];
    struct log_store *log = NULL;
    assert_int_equal(test_dir_make(dir, sizeof(dir)), 0);
    struct catalog *c = open_catalog(dir, TEXT_LEN_MAX, &log);
    enum shoal_err rc = propose_join(c);
    unsigned made = 0;
    for (; rc == SHOAL_OK && made < 100; made++) {
        (void)snprintf(name, sizeof(name), "c%u", made);
        rc = propose_create(c, name);
    }
    assert_int_equal(rc, SHOAL_EFULL);
    assert_true(made > 3);
    for (int round = 0; round < 2; round++) {
        struct buf command;
        uint64_t value = 0;
        assert_int_equal(propose_create(c, "more"), SHOAL_EFULL);
        (void)snprintf(name, sizeof(name), "c%d", round);
        buf_init(&command, CATALOG_COMMAND_MAX);
        (void)catalog_command_delete(&command, slice_from_str(name), 0);
        assert_int_equal(propose(c, &command, &value), SHOAL_OK);
        assert_int_equal(propose_create(c, name), SHOAL_OK);
        catalog_close(c);
        log_store_close(log);
        c = open_catalog(dir, TEXT_LEN_MAX, &log);
    }
    catalog_close(c);
    log_store_close(log);
    test_dir_remove(dir);
}

static void test_changes_outlive_the_process(void **state)
{
    (void)state;
    char dir[512];
    struct log_store *log = NULL;
    struct buf command;
    uint64_t value = 0;
    assert_int_equal(test_dir_make(dir, sizeof(dir)), 0);
    struct catalog *c = open_catalog(dir, 0, &log);
    assert_int_equal(propose_join(c), SHOAL_OK);
    assert_int_equal(propose_create(c, "c"), SHOAL_OK);
    assert_int_equal(propose_create(c, "gone"), SHOAL_OK);
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_delete(&command, SLICE_LIT("gone"), 0);
    assert_int_equal(propose(c, &command, &value), SHOAL_OK);
    for (uint32_t round = 1; round <= 5; round++) {
        struct catalog_map *map = catalog_map_get(c);
        const struct catalog_collection *of = catalog_map_find(map, SLICE_LIT("c"));
        struct catalog_update u = { .name = SLICE_LIT("c"),
                                    .revision = of->revision,
                                    .schema = of->schema,
                                    .options = of->options,
                                    .settings = SETTINGS };
        assert_int_equal(u.options.seal_rows, round == 1 ? 100 : round - 1);
        u.options.seal_rows = round;
        buf_init(&command, CATALOG_COMMAND_MAX);
        (void)catalog_command_update(&command, &u);
        catalog_map_unref(map);
        assert_int_equal(propose(c, &command, &value), SHOAL_OK);
        catalog_close(c);
        log_store_close(log);
        c = open_catalog(dir, 0, &log);
        map = catalog_map_get(c);
        assert_null(catalog_map_find(map, SLICE_LIT("gone")));
        catalog_map_unref(map);
    }
    catalog_close(c);
    log_store_close(log);
    test_dir_remove(dir);
}

struct tables {
    store_table rest, records, tenants;
};

static enum shoal_err remove_tenant(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct tables *t = arg;
    return store_delete(txn, t->tenants, SLICE_LIT("ada"), why);
}

static enum shoal_err change_tenant(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct tables *t = arg;
    return store_put(txn, t->tenants, SLICE_LIT("ada"),
                     SLICE_LIT("{\"revision\":1,\"name\":\"ada\",\"parent\":\"\",\"limits\":\"\","
                               "\"keys\":[]}"),
                     why);
}

/* The map before it was changed, whole. */
static struct buf whole;

static enum shoal_err remove_map(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct tables *t = arg;
    return store_delete(txn, t->rest, SLICE_LIT("map"), why);
}

static enum shoal_err remove_collection(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct tables *t = arg;
    return store_delete(txn, t->records, SLICE_LIT("books"), why);
}

/* Still a collection, of other settings. */
static enum shoal_err change_collection(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct tables *t = arg;
    struct slice value;
    assert_int_equal(store_get(txn, t->records, SLICE_LIT("books"), &value), SHOAL_OK);
    char *changed = malloc(value.len);
    assert_non_null(changed);
    memcpy(changed, value.data, value.len);
    char *rows = memmem(changed, value.len, "\"seal_rows\":100", 15);
    assert_non_null(rows);
    rows[12] = '2';
    const enum shoal_err rc = store_put(txn, t->records, SLICE_LIT("books"),
                                        slice_make(changed, value.len), why);
    free(changed);
    return rc;
}

/* As it was written before collections had records of their own. */
static enum shoal_err keep_whole(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct tables *t = arg;
    struct slice value;
    uint8_t applied[16];
    assert_int_equal(store_get(txn, t->rest, SLICE_LIT("applied"), &value), SHOAL_OK);
    memcpy(applied, value.data, sizeof(applied));
    bytes_put_le64(applied + 8, hash64_seeded(applied, 8, hash64(whole.data, whole.len)));
    assert_int_equal(store_clear(txn, t->records, why), SHOAL_OK);
    assert_int_equal(store_put(txn, t->rest, SLICE_LIT("map"), buf_slice(&whole), why), SHOAL_OK);
    return store_put(txn, t->rest, SLICE_LIT("applied"), slice_make(applied, sizeof(applied)), why);
}

/* And as it was before that. */
static enum shoal_err keep_whole_without_checksum(void *arg, struct store_txn *txn,
                                                  struct errbuf *why)
{
    const struct tables *t = arg;
    struct slice applied;
    uint8_t index[8];
    assert_int_equal(keep_whole(arg, txn, why), SHOAL_OK);
    assert_int_equal(store_get(txn, t->rest, SLICE_LIT("applied"), &applied), SHOAL_OK);
    memcpy(index, applied.data, sizeof(index));
    return store_put(txn, t->rest, SLICE_LIT("applied"), slice_make(index, sizeof(index)), why);
}

static void change_file(const char *dir, store_write_fn *change)
{
    struct errbuf why = { 0 };
    char path[DISK_PATH_MAX];
    struct store *store = NULL;
    struct tables t;
    (void)snprintf(path, sizeof(path), "%s/catalog.mdb", dir);
    const struct store_config config = {
        .path = path, .map_bytes = 1u << 20, .map_bytes_max = 1u << 20, .tables_max = 3
    };
    assert_int_equal(store_open(&config, &store, &why), SHOAL_OK);
    assert_int_equal(store_table_open(store, "catalog", &t.rest, &why), SHOAL_OK);
    assert_int_equal(store_table_open(store, "collections", &t.records, &why), SHOAL_OK);
    assert_int_equal(store_table_open(store, "tenants", &t.tenants, &why), SHOAL_OK);
    assert_int_equal(store_write(store, change, &t, &why), SHOAL_OK);
    store_close(store);
}

/* The collections as they are and as they were, but for what depends on the number of changes. */
static void check_collections(struct catalog *c)
{
    struct catalog_map *was = NULL;
    struct catalog_map *is = catalog_map_get(c);
    assert_int_equal(catalog_map_parse(buf_slice(&whole), &was, NULL), SHOAL_OK);
    for (size_t i = 0; i < was->collections_len; i++) {
        const struct catalog_collection *a = was->collections[i];
        const struct catalog_collection *b = catalog_map_find(is, slice_from_str(a->name));
        assert_non_null(b);
        assert_true(
            slice_equal(slice_make(a->text, a->text_len), slice_make(b->text, b->text_len)));
    }
    catalog_map_unref(was);
    catalog_map_unref(is);
}

/* A catalog with collections, changed while it is closed, and opened again: twice, with a change in
 * between. */
static enum shoal_err reopen_changed(store_write_fn *change, struct errbuf *why)
{
    char dir[512];
    struct log_store *log = NULL;
    assert_int_equal(test_dir_make(dir, sizeof(dir)), 0);
    struct catalog *c = open_catalog(dir, 0, &log);
    assert_int_equal(propose_join(c), SHOAL_OK);
    assert_int_equal(propose_create(c, "books"), SHOAL_OK);
    assert_int_equal(propose_create(c, "films"), SHOAL_OK);
    assert_int_not_equal(propose_create(c, "books"), SHOAL_OK); /* writes the index alone */
    struct catalog_map *map = catalog_map_get(c);
    buf_init(&whole, CATALOG_TEXT_MAX);
    assert_int_equal(catalog_map_print(map, &whole), SHOAL_OK);
    memcpy(whole.data + strlen("{\"version\":"), " 3", 2); /* a format that was kept whole */
    catalog_map_unref(map);
    catalog_close(c);
    log_store_close(log);
    change_file(dir, change);
    enum shoal_err rc = SHOAL_OK;
    for (int round = 0; round < 2 && rc == SHOAL_OK; round++) {
        rc = try_open_catalog(dir, 0, &log, &c, why);
        if (rc == SHOAL_OK) {
            check_collections(c);
            assert_int_equal(propose_create(c, round == 0 ? "one" : "more"), SHOAL_OK);
            catalog_close(c);
        }
        log_store_close(log);
    }
    buf_release(&whole);
    test_dir_remove(dir);
    return rc;
}

static void test_tenants_outlive_the_process(void **state)
{
    char dir[512];
    struct errbuf why = { 0 };
    struct log_store *log = NULL;
    (void)state;
    assert_int_equal(test_dir_make(dir, sizeof(dir)), 0);
    struct catalog *c = open_catalog(dir, 0, &log);
    assert_int_equal(propose_tenant(c, "ada"), SHOAL_OK);
    for (unsigned round = 0; round < 3; round++) {
        catalog_close(c);
        log_store_close(log);
        c = open_catalog(dir, 0, &log);
        struct catalog_map *map = catalog_map_get(c);
        assert_int_equal(map->tenants_len, 1 + round);
        catalog_map_unref(map);
        assert_int_equal(propose_tenant(c, round == 0 ? "bob" : "carl"),
                         round == 2 ? SHOAL_EEXISTS : SHOAL_OK);
    }
    catalog_close(c);
    log_store_close(log);
    store_write_fn *const changes[] = { change_tenant, remove_tenant };
    for (size_t i = 0; i < 2; i++) {
        change_file(dir, changes[i]);
        assert_int_equal(try_open_catalog(dir, 0, &log, &c, &why), SHOAL_ECORRUPT);
        assert_non_null(strstr(why.text, "catalog.mdb is damaged"));
        log_store_close(log);
    }
    test_dir_remove(dir);
}

static void propose_record(struct catalog *c, const char *name, const char *json)
{
    struct buf command;
    uint64_t value = 0;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_record(&command, "pin", slice_from_str(name), slice_from_str(json),
                                 RECORD_ANY);
    assert_int_equal(propose(c, &command, &value), SHOAL_OK);
}

static void test_records_outlive_the_process(void **state)
{
    char dir[512];
    struct log_store *log = NULL;
    (void)state;
    assert_int_equal(test_dir_make(dir, sizeof(dir)), 0);
    struct catalog *c = open_catalog(dir, 0, &log);
    propose_record(c, "a", "1");
    propose_record(c, "b", "2");
    propose_record(c, "c", "3");
    propose_record(c, "a", "");
    propose_record(c, "c", "4");
    catalog_close(c);
    log_store_close(log);
    c = open_catalog(dir, 0, &log);
    struct catalog_map *map = catalog_map_get(c);
    assert_int_equal(map->records_len, 2);
    assert_string_equal(catalog_records_find(map, "pin", SLICE_LIT("c"))->value.data, "4");
    catalog_map_unref(map);
    catalog_close(c);
    log_store_close(log);
    test_dir_remove(dir);
}

/* An empty map in the place of a lost one would have all collections removed. */
static void test_a_map_that_is_gone_is_missed(void **state)
{
    struct errbuf why = { 0 };
    (void)state;
    assert_int_equal(reopen_changed(remove_map, &why), SHOAL_ECORRUPT);
    assert_non_null(strstr(why.text, "the map or its applied index is missing"));
}

static void test_a_collection_that_is_gone_or_changed_is_missed(void **state)
{
    store_write_fn *const changes[] = { remove_collection, change_collection };
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct errbuf why = { 0 };
        assert_int_equal(reopen_changed(changes[i], &why), SHOAL_ECORRUPT);
        assert_non_null(strstr(why.text, "catalog.mdb is damaged"));
    }
}

static void test_a_map_that_was_kept_whole_is_read(void **state)
{
    struct errbuf why = { 0 };
    (void)state;
    assert_int_equal(reopen_changed(keep_whole, &why), SHOAL_OK);
    assert_int_equal(reopen_changed(keep_whole_without_checksum, &why), SHOAL_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_full_catalog_goes_on),
        cmocka_unit_test(test_changes_outlive_the_process),
        cmocka_unit_test(test_tenants_outlive_the_process),
        cmocka_unit_test(test_records_outlive_the_process),
        cmocka_unit_test(test_a_map_that_is_gone_is_missed),
        cmocka_unit_test(test_a_collection_that_is_gone_or_changed_is_missed),
        cmocka_unit_test(test_a_map_that_was_kept_whole_is_read),
    };
    return cmocka_run_group_tests_name("catalog_file", tests, NULL, NULL);
}
