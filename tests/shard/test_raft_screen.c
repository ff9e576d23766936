/* No message and no tick ends the process, whatever the node is doing. The messages here are well
 * formed, with small numbers drawn around the node's own, so that many pass the first checks.
 * Writes and snapshots take their time meanwhile. */
#include "tests/shard/test_store_support.h"
#include "tests/support/seed.h"

#include "base/rand.h"
#include "shard/log/raft_face.h"

#define RUNS 1500
#define STEPS 200
#define MESSAGE_TYPES 19
#define MESSAGE_MAX 256

/* Numbers of deps/raft/messages. */
enum { TYPE_APPEND = 3, TYPE_SNAPSHOT = 7, TYPE_READ_INDEX = 15, TYPE_READ_INDEX_ANSWER = 16 };

struct message {
    char bytes[MESSAGE_MAX];
    size_t len;
};

struct driver {
    const struct rand_source *rand;
    struct raft_node *node;
    struct raft_write write;
    bool is_writing;
    uint64_t taken, snapshots, leads;
};

static void put_varint(struct message *m, uint64_t value)
{
    for (; value >= 0x80; value >>= 7) {
        m->bytes[m->len++] = (char)(value | 0x80);
    }
    m->bytes[m->len++] = (char)value;
}

static void put_number(struct message *m, uint64_t field, uint64_t value)
{
    put_varint(m, field * 8);
    put_varint(m, value);
}

static void put_part(struct message *m, uint64_t field, const struct message *part)
{
    put_varint(m, field * 8 + 2);
    put_varint(m, part->len);
    assert_true(m->len + part->len <= MESSAGE_MAX);
    memcpy(m->bytes + m->len, part->bytes, part->len);
    m->len += part->len;
}

static uint64_t below(const struct driver *d, uint64_t bound)
{
    return rand_below(d->rand, bound);
}

/* Mostly `value` or next to it; below zero it wraps around. */
static uint64_t near(const struct driver *d, uint64_t value)
{
    return below(d, 2) == 0 ? value : value + below(d, 5) - 2;
}

/* Some entries add, demote or remove a member. */
static void put_entry(const struct driver *d, struct message *m, uint64_t index, uint64_t term)
{
    struct message entry = { .len = 0 };
    struct message data = { .len = 0 };
    const bool changes_members = below(d, 4) == 0;
    for (uint64_t i = below(d, 3); i > 0; i--) {
        struct message change = { .len = 0 };
        put_number(&change, 1, below(d, 3));
        put_number(&change, 2, below(d, 5));
        put_part(&data, 2, &change);
    }
    put_number(&entry, 1, changes_members ? 2 : 0);
    put_number(&entry, 2, term);
    put_number(&entry, 3, index);
    put_part(&entry, 4, &data);
    put_part(m, 7, &entry);
}

static void put_snapshot(const struct driver *d, struct message *m, uint64_t index, uint64_t term)
{
    const struct message data = { .len = 8 };
    struct message members = { .len = 0 };
    struct message metadata = { .len = 0 };
    struct message snapshot = { .len = 0 };
    for (uint64_t id = 1; id <= 3; id++) {
        put_number(&members, below(d, 4) == 0 ? 1 + below(d, 5) : 1, id);
    }
    put_part(&metadata, 1, &members);
    put_number(&metadata, 2, index);
    put_number(&metadata, 3, term);
    put_part(&snapshot, 1, &data);
    put_part(&snapshot, 2, &metadata);
    put_part(m, 9, &snapshot);
}

static void receive(struct driver *d)
{
    struct message m = { .len = 0 };
    struct raft_node_status s;
    raft_node_status(d->node, &s);
    const uint64_t type = below(d, 4) == 0 ? TYPE_APPEND : below(d, MESSAGE_TYPES);
    const uint64_t term = type == TYPE_READ_INDEX ? 0 : near(d, s.term);
    const uint64_t index = near(d, s.last_index);
    put_number(&m, 1, type);
    put_number(&m, 2, 1);
    put_number(&m, 3, 2 + below(d, 3));
    put_number(&m, 4, term);
    put_number(&m, 5, index == 0 ? 0 : near(d, s.term));
    put_number(&m, 6, index);
    put_number(&m, 8, near(d, s.last_index));
    put_number(&m, 10, below(d, 4) == 0);
    put_number(&m, 11, near(d, s.last_index));
    put_number(&m, 15, near(d, s.term));
    put_number(&m, 16, below(d, 8) == 0 ? near(d, 0) : 0);
    const bool is_read = type == TYPE_READ_INDEX || type == TYPE_READ_INDEX_ANSWER;
    const uint64_t entries = is_read ? 1 : below(d, 3);
    for (uint64_t i = 1; i <= entries; i++) {
        put_entry(d, &m, index + i, term);
    }
    if (type == TYPE_SNAPSHOT) {
        put_snapshot(d, &m, near(d, s.commit + below(d, 3)), near(d, term));
    }
    d->taken += raft_node_step(d->node, slice_make(m.bytes, m.len));
    d->leads += s.is_leader;
}

static void begin_write(struct driver *d)
{
    struct raft_news news;
    raft_node_take(d->node, &news);
    d->is_writing = d->is_writing || raft_node_write(d->node, &d->write);
}

static void end_write(struct driver *d)
{
    if (d->is_writing) {
        d->snapshots += d->write.has_snapshot;
        d->is_writing = false;
        raft_node_written(d->node);
    }
}

static void apply_one(const struct driver *d)
{
    struct log_entry entry;
    struct raft_members members;
    if ((d->is_writing && d->write.has_snapshot) ||
        raft_node_unapplied(d->node, &entry, 1, SIZE_MAX) == 0) {
        return;
    }
    if (entry.type != RAFT_ENTRY_NORMAL) {
        if (!raft_node_members_after(d->node, &entry, &members)) {
            return; /* a group stops here */
        }
        raft_node_apply_members(d->node, &entry);
    }
    raft_node_applied(d->node, entry.index);
}

static void step(struct driver *d)
{
    const uint64_t event = below(d, 20);
    if (event < 10) {
        receive(d);
    } else if (event < 12) {
        for (uint64_t i = below(d, 25); i > 0; i--) {
            raft_node_tick(d->node);
        }
    } else if (event < 13) {
        end_write(d);
    } else if (event < 15) {
        apply_one(d);
    } else if (event < 16) {
        (void)raft_node_propose(d->node, SLICE_LIT("data"));
        raft_node_read(d->node, below(d, 4));
    } else if (event < 19 || raft_node_accept(d->node)) {
        begin_write(d);
    }
}

static bool read_nothing(void *arg, uint64_t lo, uint64_t hi, uint64_t bytes_max,
                         struct raft_sink *sink)
{
    (void)arg;
    (void)lo;
    (void)hi;
    (void)bytes_max;
    (void)sink;
    return false;
}

static void test_no_message_or_tick_ends_the_process(void **state)
{
    (void)state;
    struct rand_seeded seeded;
    rand_seeded_init(&seeded, test_seed());
    struct driver d = { .rand = &seeded.source };
    for (size_t run = 0; run < RUNS; run++) {
        const struct raft_members members = { .voters = { .ids = { 1, 2, 3 },
                                                          .len = 1 + run % 3 } };
        const struct raft_node_config config = { .id = 1,
                                                 .members = &members,
                                                 .election_ticks = 10,
                                                 .heartbeat_ticks = 2,
                                                 .seed = run,
                                                 .read = read_nothing };
        d.node = raft_node_new(&config);
        d.is_writing = false;
        assert_non_null(d.node);
        for (size_t i = 0; i < STEPS; i++) {
            step(&d);
        }
        raft_node_free(d.node);
    }
    assert_true(d.taken > RUNS && d.leads > RUNS && d.snapshots > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_message_or_tick_ends_the_process),
    };
    return cmocka_run_group_tests_name("raft_screen", tests, NULL, NULL);
}
