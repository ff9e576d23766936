/* A catalog's map for tests, and the commands that all of them need. */
#ifndef SHOAL_TESTS_SERVER_CATALOG_CATALOG_FIXTURE_H
#define SHOAL_TESTS_SERVER_CATALOG_CATALOG_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/catalog/catalog.h"
#include "server/catalog/catalog_command.h"
#include "tests/support/heap.h"

#define SETTINGS \
    SLICE_LIT("{\"version\":1,\"given\":{\"vectors\":{\"dim\":4,\"distance\":\"Dot\"}}}")

struct fixture {
    struct catalog_map *map;
    struct errbuf why;
    uint64_t value;
    size_t live_before;
};

static struct fixture fixture;

static inline struct catalog_create a_collection(const char *name)
{
    return (struct catalog_create){
        .name = slice_from_str(name),
        .schema = schema_single(4, DISTANCE_DOT),
        .options = { .spaces = { { .index = INDEX_HNSW } }, .seal_rows = 100 },
        .shards_len = 2,
        .replicas_len = 1,
        .settings = SETTINGS,
    };
}

/* Applies to a copy as the catalog does, which takes the place of the map only when it went well.
 */
static inline enum shoal_err apply(struct fixture *f, struct buf *command)
{
    struct catalog_map *copy = NULL;
    assert_int_equal(command->failed, SHOAL_OK);
    err_clear(&f->why);
    enum shoal_err rc = catalog_map_copy(f->map, &copy);
    if (rc == SHOAL_OK) {
        rc = catalog_command_apply(copy, buf_slice(command), &f->value, &f->why);
    }
    if (rc == SHOAL_OK) {
        catalog_map_unref(f->map);
        f->map = copy;
    } else {
        catalog_map_unref(copy);
    }
    buf_release(command);
    return rc;
}

static inline enum shoal_err create(struct fixture *f, const char *name)
{
    struct buf command;
    const struct catalog_create c = a_collection(name);
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_create(&command, &c);
    return apply(f, &command);
}

static inline enum shoal_err join(struct fixture *f, const char *name)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_join(&command, name, name, "tcp://x:1");
    return apply(f, &command);
}

static inline const struct catalog_collection *get(struct fixture *f, const char *name)
{
    return catalog_map_find(f->map, slice_from_str(name));
}

static inline void text_of(const struct catalog_map *m, struct buf *out)
{
    buf_init(out, 1u << 20);
    assert_int_equal(catalog_map_print(m, out), SHOAL_OK);
}

/* Whether the map survives being kept, and being copied. */
static inline void assert_kept(struct fixture *f)
{
    struct catalog_map *again = NULL;
    struct catalog_map *copy = NULL;
    struct buf a;
    struct buf b;
    struct buf c;
    text_of(f->map, &a);
    assert_int_equal(catalog_map_parse(buf_slice(&a), &again, &f->why), SHOAL_OK);
    assert_int_equal(catalog_map_copy(f->map, &copy), SHOAL_OK);
    text_of(again, &b);
    text_of(copy, &c);
    assert_true(slice_equal(buf_slice(&a), buf_slice(&b)));
    assert_true(slice_equal(buf_slice(&a), buf_slice(&c)));
    buf_release(&a);
    buf_release(&b);
    buf_release(&c);
    catalog_map_unref(again);
    catalog_map_unref(copy);
}

static inline int setup(void **state)
{
    struct fixture *f = &fixture;
    struct buf command;
    *f = (struct fixture){ .live_before = test_heap_live() };
    assert_int_equal(catalog_map_new(&f->map), SHOAL_OK);
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_join(&command, "n1", "identity", "tcp://n1:1");
    assert_int_equal(apply(f, &command), SHOAL_OK);
    *state = f;
    return 0;
}

static inline int teardown(void **state)
{
    struct fixture *f = *state;
    catalog_map_unref(f->map);
    return test_heap_live() == f->live_before ? 0 : -1;
}

#endif
