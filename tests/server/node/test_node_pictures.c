/* Pictures of a node's shards: they last while somebody reads them, by a clock that is turned by
 * hand, and so many at once. */
#include "tests/shard/test_shard_world.h"

#include "server/node/node_pictures.h"
#include "tests/support/clock_manual.h"

#define IDLE_NS (NODE_PICTURE_IDLE_MS * 1000000ull)

struct fixture {
    struct world *w;
    struct clock_manual clock;
    struct node_pictures *pictures;
};

static struct fixture f;

static int setup(void **state)
{
    (void)state;
    f.w = world_new(test_seed());
    world_open_shard(f.w);
    world_upsert(f.w, 0, 100, 1);
    clock_manual_init(&f.clock, 1000);
    const struct node_pictures_config config = {
        .dir = f.w->dir.path, .disk = disk_real(), .clock = &f.clock.clock, .rand = rand_system()
    };
    return node_pictures_new(&config, &f.pictures, NULL) == SHOAL_OK ? 0 : -1;
}

static int teardown(void **state)
{
    (void)state;
    node_pictures_free(f.pictures);
    return world_free(f.w) ? 0 : -1;
}

static uint64_t begin(void)
{
    struct snapshot_info info;
    uint64_t id = 0;
    assert_int_equal(node_picture_begin(f.pictures, f.w->shard, NULL, NULL, &id, &info, NULL),
                     SHOAL_OK);
    assert_int_equal(info.points, 100);
    return id;
}

static enum shoal_err read_some(uint64_t id)
{
    char byte;
    return node_picture_read(f.pictures, id, 0, 0, &byte, 1, NULL);
}

static void test_a_picture_lasts_while_it_is_read(void **state)
{
    (void)state;
    const uint64_t read = begin();
    const uint64_t left = begin();
    clock_manual_advance_ns(&f.clock, IDLE_NS);
    node_pictures_sweep(f.pictures);
    assert_int_equal(read_some(read), SHOAL_OK);
    clock_manual_advance_ns(&f.clock, 1);
    node_pictures_sweep(f.pictures);
    assert_int_equal(read_some(read), SHOAL_OK);
    assert_int_equal(read_some(left), SHOAL_ENOTFOUND);
    clock_manual_advance_ns(&f.clock, IDLE_NS + 1);
    node_pictures_sweep(f.pictures);
    assert_int_equal(read_some(read), SHOAL_ENOTFOUND);
}

static void test_so_many_at_once(void **state)
{
    (void)state;
    struct snapshot_info info;
    uint64_t ids[NODE_PICTURES_MAX];
    uint64_t more = 0;
    for (size_t i = 0; i < NODE_PICTURES_MAX; i++) {
        ids[i] = begin();
    }
    assert_int_equal(node_picture_begin(f.pictures, f.w->shard, NULL, NULL, &more, &info, NULL),
                     SHOAL_EBUSY);
    node_picture_end(f.pictures, ids[0]);
    assert_int_equal(read_some(ids[0]), SHOAL_ENOTFOUND);
    assert_int_equal(read_some(begin()), SHOAL_OK);
}

int main(void)
{
    test_heap_install();
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_a_picture_lasts_while_it_is_read),
        CASE(test_so_many_at_once),
    };
    return cmocka_run_group_tests_name("node pictures", tests, NULL, NULL);
}
