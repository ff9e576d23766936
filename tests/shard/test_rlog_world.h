/* A group of replicated logs in a world of its own: one thread, a clock that a test turns, disks
 * that are arrays, and a network that loses, repeats and reorders. Events come in any order, drawn
 * by a seed, and a member may be killed between any two things that its core asks for. After each
 * event:
 *
 *     every member applies the same entry at the same index, one after the other
 *     a proposal has one answer, and what was acknowledged stands in the log for ever
 *     a read sees all that was acknowledged before it was asked for */
#ifndef SHOAL_TESTS_SHARD_TEST_RLOG_WORLD_H
#define SHOAL_TESTS_SHARD_TEST_RLOG_WORLD_H

#include "tests/shard/test_store_support.h"
#include "tests/support/seed.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "base/rand.h"
#include "shard/log/log_format.h"
#include "shard/log/rlog_core.h"

#include <inttypes.h>

#define MEMBERS_MAX 5
#define ENTRIES_MAX 4096
#define PROPOSALS_MAX 2048
#define READS_MAX 512
#define LETTERS_MAX 512
#define STEPS 6000
#define HEAL_STEPS_MAX 400000
#define MS UINT64_C(1000000)

struct sim;

struct stored {
    uint64_t term;
    uint32_t type;
    uint8_t data[64]; /* of a change of members; a proposal has 8 */
    size_t len;
};

struct member {
    struct sim *sim;
    uint64_t id;
    struct rlog_core core;
    /* What a power cut leaves: the log, and the state machine. */
    struct log_group_state log;
    struct stored entries[ENTRIES_MAX]; /* by index */
    uint64_t applied;
    uint64_t durable; /* of it; the rest may be lost, and is in the log */
    /* What is under way. */
    bool writing;
    struct log_batch write;
    enum rlog_what work;
    struct rlog_todo todo; /* of the work */
    struct rlog_applying applying;
    bool fetching, describing;
    bool born;                   /* it was a member once */
    bool is_cut_off;             /* no message comes or goes */
    uint64_t epoch;              /* of its process, as the others know it; 0: silent */
    struct raft_members members; /* as stored */
};

/* A proposal is its number. */
struct asked {
    struct rlog_proposal p;
    _Atomic uint64_t committed;
    uint8_t data[8];
    struct member *at; /* NULL: it has its answer, or its member was killed */
    bool acknowledged;
};

struct read {
    struct rlog_proposal p;
    struct member *at;
    uint64_t acknowledged_index; /* when it was asked */
};

struct letter {
    uint64_t to;
    char *bytes;
    size_t len;
};

struct sim {
    struct rand_seeded rand;
    uint64_t now_ns;
    struct member members[MEMBERS_MAX];
    size_t members_len;         /* that were there at the beginning */
    struct raft_members wanted; /* voters_len 0: nobody comes or goes */
    struct asked asked[PROPOSALS_MAX];
    size_t asked_len;
    struct read reads[READS_MAX];
    size_t reads_len;
    uint64_t acknowledged_index;
    uint64_t restored, seen;
    struct letter letters[LETTERS_MAX];
    size_t letters_len;
    struct stored truth[ENTRIES_MAX]; /* what was applied at each index, by whoever was first */
    uint64_t truth_len;
    bool disk_full, short_of_memory, healed;
    uint64_t acknowledged, kills, sent;
    bool is_idle;   /* nobody proposes or reads */
    bool may_fork;  /* Members exchange their histories, and may apply different entries. */
    uint64_t trace; /* hash of all that happened */
};

static inline bool draw(struct sim *s, unsigned of_thousand)
{
    return rand_below(&s->rand.source, 1000) < of_thousand;
}

static inline void note(struct sim *s, uint64_t what)
{
    s->trace = hash64_seeded(&what, sizeof(what), s->trace);
}

/* --- a member's disk -------------------------------------------------------------------------- */

static inline struct log_entry entry_at(const struct member *m, uint64_t i)
{
    return (struct log_entry){ .index = i,
                               .term = m->entries[i].term,
                               .type = m->entries[i].type,
                               .data = slice_make(m->entries[i].data, m->entries[i].len) };
}

static inline bool read_entries(void *arg, uint64_t lo, uint64_t hi, uint64_t bytes_max,
                                struct raft_sink *sink)
{
    const struct member *m = arg;
    (void)bytes_max;
    for (uint64_t i = lo; i < hi; i++) {
        assert_in_range(i, m->log.first_index, m->log.last_index);
        const struct log_entry e = entry_at(m, i);
        if (!raft_sink_push(sink, &e)) {
            return false;
        }
    }
    return true;
}

/* In a room of the caller's, for as many terms as there can be. */
static inline struct rlog_stored stored_of(const struct member *m, struct log_term_run *runs)
{
    struct rlog_stored out = { .state = m->log, .runs = runs };
    log_history_skip(&out.history, m->log.first_index - 1, m->log.cut_term);
    for (uint64_t i = m->log.first_index; i <= m->log.last_index; i++) {
        if (out.runs_len == 0 || runs[out.runs_len - 1].term != m->entries[i].term) {
            runs[out.runs_len++] = (struct log_term_run){ .first_index = i,
                                                          .term = m->entries[i].term };
        }
        if (m->sim->may_fork && i <= m->applied) {
            const struct log_entry e = entry_at(m, i);
            log_history_add(&out.history, &e);
        }
    }
    return out;
}

static inline void write_batch(struct member *m)
{
    const struct log_batch *b = &m->write;
    for (size_t i = 0; i < b->entries_len; i++) {
        const struct log_entry *e = &b->entries[i];
        assert_true(e->index >= m->log.first_index && e->index <= m->log.last_index + 1);
        assert_true(e->index > m->applied || m->applied <= m->log.last_index);
        assert_true(e->index < ENTRIES_MAX && e->data.len <= sizeof(m->entries[0].data));
        struct stored *to = &m->entries[e->index];
        *to = (struct stored){ .term = e->term, .type = e->type, .len = e->data.len };
        memcpy(to->data, e->data.data, e->data.len);
        m->log.last_index = e->index;
        m->log.bytes += log__entry_bytes(e->data.len);
    }
    if (b->has_hard_state) {
        assert_true(b->hard_state.term >= m->log.hard_state.term);
        m->log.hard_state = b->hard_state;
    }
}

static inline void end_write(struct member *m)
{
    struct sim *s = m->sim;
    enum shoal_err rc = SHOAL_OK;
    if (s->short_of_memory) {
        rc = SHOAL_ENOMEM;
    } else if (s->disk_full && !(m->write.from_reserve && draw(s, 500))) {
        rc = SHOAL_EFULL;
    }
    if (rc == SHOAL_OK) {
        write_batch(m);
    }
    m->writing = false;
    note(s, (uint64_t)rc);
    rlog_core_written(&m->core, rc, s->now_ns);
}

/* --- a member's state machine ----------------------------------------------------------------- */

static inline void apply_entries(struct member *m)
{
    struct sim *s = m->sim;
    for (size_t i = 0; i < m->applying.len; i++) {
        const struct rlog_entry *e = &m->applying.entries[i];
        struct stored *truth = &s->truth[e->index];
        assert_int_equal(e->index, m->applied + 1);
        if (e->index > s->truth_len) {
            assert_int_equal(e->index, s->truth_len + 1);
            s->truth_len = e->index;
            *truth = (struct stored){ .term = e->term, .len = e->data.len };
            if (e->data.len > 0) { /* a leader's first entry has none */
                memcpy(truth->data, e->data.data, e->data.len);
            }
        }
        if (!s->may_fork) {
            assert_int_equal(e->term, truth->term);
            assert_int_equal(e->data.len, truth->len);
            assert_memory_equal(e->data.data, truth->data, truth->len);
        }
        m->applied = e->index;
        m->applying.results[i].value = e->index;
    }
}

static inline void end_apply(struct member *m)
{
    struct sim *s = m->sim;
    const enum shoal_err rc = s->short_of_memory             ? SHOAL_ENOMEM
                              : s->disk_full && draw(s, 500) ? SHOAL_EFULL
                                                             : SHOAL_OK;
    if (rc == SHOAL_OK) {
        m->members = m->applying.changes_members ? m->applying.members : m->members;
        apply_entries(m);
    }
    rlog_core_applied(&m->core, &m->applying, rc, NULL, s->now_ns);
}

static inline void end_cut(struct member *m)
{
    m->durable = m->applied;
    while (m->log.first_index <= m->durable && m->log.first_index <= m->todo.cut_through) {
        m->log.cut_term = m->entries[m->log.first_index].term;
        m->log.bytes -= log__entry_bytes(m->entries[m->log.first_index].len);
        m->log.first_index++;
    }
    rlog_core_cut(&m->core, SHOAL_OK, NULL, &m->log, m->durable, m->sim->now_ns);
}

/* A state is described by its index: what it holds is the beginning of the truth. */
static inline void end_describe(struct member *m)
{
    const struct sim *s = m->sim;
    char data[8];
    bytes_put_le64(data, m->applied);
    rlog_core_described(&m->core, s->healed || draw(m->sim, 800) ? SHOAL_OK : SHOAL_EBUSY,
                        m->applied, slice_make(data, sizeof(data)), s->now_ns);
}

static inline void restore(struct member *m)
{
    const struct raft_snapshot *snapshot = &m->todo.snapshot;
    assert_true(snapshot->index > m->applied && snapshot->index <= m->sim->truth_len);
    assert_int_equal(snapshot->term, m->sim->truth[snapshot->index].term);
    m->log = (struct log_group_state){ .hard_state = m->todo.hard_state,
                                       .first_index = snapshot->index + 1,
                                       .last_index = snapshot->index,
                                       .cut_term = snapshot->term };
    m->members = snapshot->members;
    m->applied = snapshot->index;
    m->durable = snapshot->index;
    m->sim->restored++;
}

static inline void end_restore(struct member *m)
{
    struct sim *s = m->sim;
    const enum shoal_err rc = s->disk_full ? SHOAL_EFULL : SHOAL_OK;
    if (rc == SHOAL_OK) {
        restore(m);
    }
    rlog_core_restored(&m->core, rc, NULL, s->now_ns);
}

static inline void end_load(struct member *m)
{
    static struct log_term_run runs[ENTRIES_MAX];
    const struct rlog_stored stored = stored_of(m, runs);
    rlog_core_loaded(&m->core, SHOAL_OK, NULL, &stored, m->sim->now_ns);
}

static inline void store_forced(struct member *m)
{
    assert_true(m->todo.hard_state.term > m->log.hard_state.term);
    assert_int_equal(m->todo.hard_state.commit, m->log.last_index);
    m->log.hard_state = m->todo.hard_state;
    m->members = m->todo.members;
}

static inline void end_force(struct member *m)
{
    static struct log_term_run runs[ENTRIES_MAX];
    if (!m->sim->disk_full) {
        store_forced(m);
    }
    const struct rlog_stored stored = stored_of(m, runs);
    rlog_core_forced(&m->core, m->sim->disk_full ? SHOAL_EFULL : SHOAL_OK, NULL, &stored,
                     m->sim->now_ns);
}

static inline void end_work(struct member *m)
{
    const enum rlog_what work = m->work;
    m->work = RLOG_NOTHING;
    note(m->sim, (uint64_t)work);
    switch (work) {
    case RLOG_APPLY: end_apply(m); break;
    case RLOG_CUT: end_cut(m); break;
    case RLOG_LOAD: end_load(m); break;
    case RLOG_RESTORE: end_restore(m); break;
    case RLOG_FORCE: end_force(m); break;
    default: break;
    }
}

/* --- what a core asks for --------------------------------------------------------------------- */

static inline void take_read(struct sim *s, struct read *r)
{
    assert_non_null(r->at); /* one answer */
    if (r->p.rc == SHOAL_OK) {
        assert_true(r->p.index >= r->acknowledged_index && r->at->applied >= r->p.index);
        s->seen++;
    }
    r->at = NULL;
}

static inline void take_answers(struct sim *s, struct rlog_proposal *p)
{
    while (p != NULL) {
        struct asked *a = (struct asked *)p;
        struct read *r = (struct read *)p;
        p = p->next;
        if (r >= s->reads && r < s->reads + READS_MAX) {
            take_read(s, r);
            continue;
        }
        assert_non_null(a->at); /* one answer */
        a->at = NULL;
        note(s, a->p.index + (uint64_t)a->p.rc);
        if (a->p.rc == SHOAL_OK) {
            a->acknowledged = true;
            s->acknowledged++;
            assert_true(a->p.index > 0);
            s->acknowledged_index = a->p.index > s->acknowledged_index ? a->p.index
                                                                       : s->acknowledged_index;
            assert_true(a->p.until == RLOG_COMMITTED || a->p.result.value == a->p.index);
        }
    }
}

static inline void take_letters(const struct member *from, const struct rlog_todo *todo)
{
    struct sim *s = from->sim;
    for (size_t i = 0; i < todo->messages_len && s->letters_len < LETTERS_MAX; i++) {
        const struct raft_message *m = &todo->messages[i];
        char *copy = malloc(m->bytes.len + RAFT_HISTORY_FIELD_MAX);
        assert_non_null(copy);
        s->sent++;
        memcpy(copy, m->bytes.data, m->bytes.len);
        const size_t trailer = s->may_fork
                                   ? rlog_core_trailer(&from->core, m->bytes, copy + m->bytes.len)
                                   : 0;
        s->letters[s->letters_len++] =
            (struct letter){ .to = m->to, .bytes = copy, .len = m->bytes.len + trailer };
    }
}

/* One thing, so that anything may come before the next. */
static inline bool do_next(struct member *m)
{
    struct rlog_todo todo;
    if (!rlog_core_next(&m->core, m->sim->now_ns, &todo)) {
        return false;
    }
    note(m->sim, (uint64_t)todo.what);
    switch (todo.what) {
    case RLOG_ANSWER: take_answers(m->sim, todo.answered); break;
    case RLOG_SEND:
        if (!m->is_cut_off) {
            take_letters(m, &todo);
        }
        break;
    case RLOG_WRITE:
        assert_false(m->writing);
        m->writing = true;
        m->write = todo.write;
        break;
    case RLOG_DESCRIBE:
        assert_false(m->describing);
        m->describing = true;
        break;
    case RLOG_FETCH:
        assert_false(m->fetching);
        assert_int_equal(bytes_get_le64(todo.snapshot.data.data), todo.snapshot.index);
        m->fetching = true;
        break;
    default:
        assert_int_equal(m->work, RLOG_NOTHING);
        m->work = todo.what;
        m->todo = todo;
        if (todo.what == RLOG_APPLY) {
            assert_true(rlog_core_take(&m->core, &m->applying));
        }
        break;
    }
    return true;
}

/* --- life ------------------------------------------------------------------------------------- */

static inline uint64_t link_epoch(void *arg, uint64_t member)
{
    const struct sim *s = arg;
    return s->members[member - 1].epoch;
}

static inline void set_epoch(struct member *m, uint64_t epoch)
{
    m->epoch = epoch;
    for (size_t i = 0; i < MEMBERS_MAX; i++) {
        if (m->sim->members[i].core.node != NULL) {
            rlog_core_check_links(&m->sim->members[i].core);
        }
    }
}

static inline void member_begin(struct member *m)
{
    static struct log_term_run runs[ENTRIES_MAX];
    struct sim *s = m->sim;
    struct rlog_core_config config = { .group = 1,
                                       .node = m->id,
                                       .members = m->members,
                                       .applied = m->applied,
                                       .tick_ns = 100 * MS,
                                       .log_bytes_keep = 2000,
                                       .seed = (7 + s->kills) << 32,
                                       .sends_state = true,
                                       .read = read_entries,
                                       .read_arg = m,
                                       .link_epoch = link_epoch,
                                       .link_arg = s };
    const struct rlog_stored stored = stored_of(m, runs);
    assert_int_equal(rlog_core_init(&m->core, &config, &stored, NULL), SHOAL_OK);
    m->writing = false;
    m->fetching = false;
    m->describing = false;
    m->work = RLOG_NOTHING;
    rlog_core_start(&m->core, s->now_ns);
    set_epoch(m, 1 + s->kills);
}

static inline void drop_proposals(struct member *m)
{
    for (size_t i = 0; i < m->sim->asked_len; i++) {
        struct asked *a = &m->sim->asked[i];
        a->at = a->at == m ? NULL : a->at;
    }
    for (size_t i = 0; i < m->sim->reads_len; i++) {
        struct read *r = &m->sim->reads[i];
        r->at = r->at == m ? NULL : r->at;
    }
}

/* Ids of a set, as bits. */
static inline struct raft_ids ids_of(unsigned set)
{
    struct raft_ids out = { .len = 0 };
    for (uint64_t id = 1; id <= MEMBERS_MAX; id++) {
        if ((set >> id & 1) != 0) {
            out.ids[out.len++] = id;
        }
    }
    return out;
}

/* What was under way may have come to its end or not; what the state machine had not synced may be
 * lost. */
static inline void member_kill(struct member *m)
{
    struct sim *s = m->sim;
    if (m->writing && draw(s, 500)) {
        write_batch(m);
    }
    if (m->work == RLOG_APPLY && m->applying.changes_members && draw(s, 500)) {
        m->members = m->applying.members; /* these are stored first */
    }
    if (m->work == RLOG_APPLY && draw(s, 500)) {
        m->members = m->applying.changes_members ? m->applying.members : m->members;
        apply_entries(m);
    }
    if (m->work == RLOG_RESTORE && draw(s, 500)) {
        restore(m);
    }
    if (m->work == RLOG_FORCE && draw(s, 500)) {
        store_forced(m);
    }
    if (draw(s, 300)) {
        m->applied = m->durable;
    }
    raft_node_free(m->core.node);
    drop_proposals(m);
    s->kills++;
    note(s, m->id);
    member_begin(m);
}

static inline struct sim *sim_new(uint64_t seed, size_t members)
{
    struct sim *s = calloc(1, sizeof(*s));
    assert_non_null(s);
    rand_seeded_init(&s->rand, seed);
    s->now_ns = 1000 * MS;
    s->members_len = members;
    for (size_t i = 0; i < MEMBERS_MAX; i++) {
        struct member *m = &s->members[i];
        m->sim = s;
        m->id = i + 1;
        m->log.first_index = 1;
        m->members.voters = ids_of((2u << members) - 2u);
        if (i < members) {
            m->born = true;
            member_begin(m);
        } else {
            m->members.learners = ids_of(2u << i);
        }
    }
    return s;
}

static inline void sim_free(struct sim *s)
{
    for (size_t i = 0; i < MEMBERS_MAX; i++) {
        raft_node_free(s->members[i].core.node);
    }
    for (size_t i = 0; i < s->letters_len; i++) {
        free(s->letters[i].bytes);
    }
    free(s);
}

/* --- events ----------------------------------------------------------------------------------- */

static inline void propose(struct member *m, enum rlog_until until)
{
    struct sim *s = m->sim;
    if (s->asked_len == PROPOSALS_MAX) {
        return;
    }
    struct asked *a = &s->asked[s->asked_len];
    *a = (struct asked){ .at = m };
    bytes_put_le64(a->data, s->asked_len + 1);
    a->p.data = slice_make(a->data, sizeof(a->data));
    a->p.until = until;
    a->p.committed = &a->committed;
    const enum shoal_err rc = rlog_core_propose(&m->core, &a->p, s->now_ns);
    a->at = rc == SHOAL_OK ? m : NULL;
    s->asked_len += rc == SHOAL_OK;
}

static inline void ask_read(struct member *m)
{
    struct sim *s = m->sim;
    if (s->reads_len == READS_MAX) {
        return;
    }
    struct read *r = &s->reads[s->reads_len];
    *r = (struct read){ .at = m,
                        .acknowledged_index = s->acknowledged_index,
                        .p = { .until = RLOG_COMMITTED } };
    const enum shoal_err rc = rlog_core_read(&m->core, &r->p, s->now_ns);
    r->at = rc == SHOAL_OK ? m : NULL;
    s->reads_len += rc == SHOAL_OK;
}

/* Whoever leads brings the members to what is wanted. True: they are. */
static inline bool move_members(struct sim *s)
{
    bool done = false;
    for (size_t i = 0; i < MEMBERS_MAX && s->wanted.voters.len > 0; i++) {
        struct member *m = &s->members[i];
        done = (m->born && rlog_core_set_members(&m->core, &s->wanted) == SHOAL_OK) || done;
    }
    return done || s->wanted.voters.len == 0;
}

/* One to three voters, and perhaps a learner. */
static inline void want_members(struct sim *s)
{
    unsigned voters = 0;
    unsigned learners = 0;
    for (uint64_t i = 0; i < 3; i++) {
        voters |= 2u << rand_below(&s->rand.source, MEMBERS_MAX);
    }
    learners = 2u << rand_below(&s->rand.source, MEMBERS_MAX);
    s->wanted.voters = ids_of(voters);
    s->wanted.learners = ids_of(learners & ~voters);
    for (size_t i = 0; i < MEMBERS_MAX; i++) {
        struct member *m = &s->members[i];
        if (!m->born && ((voters | learners) >> m->id & 1) != 0) {
            m->born = true;
            member_begin(m);
        }
    }
}

static inline void deliver(struct sim *s)
{
    if (s->letters_len == 0) {
        return;
    }
    const size_t at = draw(s, 800) ? 0 : rand_below(&s->rand.source, s->letters_len);
    const struct letter l = s->letters[at];
    const bool again = !s->healed && draw(s, 50);
    if (!s->members[l.to - 1].is_cut_off && (s->healed || !draw(s, 50))) {
        (void)rlog_core_receive(&s->members[l.to - 1].core, slice_make(l.bytes, l.len));
    }
    if (!again) {
        free(l.bytes);
        s->letters_len--;
        memmove(&s->letters[at], &s->letters[at + 1], (s->letters_len - at) * sizeof(l));
    }
}

static inline void pass_time(struct sim *s)
{
    s->now_ns += rand_below(&s->rand.source, 20 * MS);
    for (size_t i = 0; i < MEMBERS_MAX; i++) {
        struct rlog_core *c = &s->members[i].core;
        if (!s->members[i].born) {
            continue;
        }
        const uint64_t due_ns = rlog_core_due_ns(c);
        if (due_ns != 0 && due_ns <= s->now_ns) {
            rlog_core_tick(c, s->now_ns);
        }
    }
}

/* Whole states that are described or fetched. */
static inline void end_state(struct member *m)
{
    if (m->describing) {
        m->describing = false;
        end_describe(m);
    } else if (m->fetching) {
        m->fetching = false;
        rlog_core_fetched(&m->core, m->sim->healed || draw(m->sim, 800) ? SHOAL_OK : SHOAL_EIO);
    }
}

static inline void step(struct sim *s)
{
    struct member *m = &s->members[rand_below(&s->rand.source, MEMBERS_MAX)];
    if (!m->born) {
        m = &s->members[rand_below(&s->rand.source, s->members_len)];
    }
    const uint64_t event = rand_below(&s->rand.source, 100);
    if (event < 40) {
        (void)do_next(m);
    } else if (event < 55) {
        deliver(s);
    } else if (event < 70) {
        if (m->writing) {
            end_write(m);
        }
    } else if (event < 83) {
        end_work(m);
    } else if (event < 84) {
        end_state(m);
    } else if (event < 85 && !s->is_idle) {
        ask_read(m);
    } else if (event < 92 && !s->is_idle) {
        propose(m, draw(s, 200) ? RLOG_COMMITTED : RLOG_APPLIED);
    } else {
        pass_time(s);
    }
}

static inline void trouble(struct sim *s)
{
    struct member *m = &s->members[rand_below(&s->rand.source, MEMBERS_MAX)];
    if (m->born && draw(s, 4)) {
        member_kill(m);
    }
    s->disk_full = s->disk_full ? !draw(s, 20) : draw(s, 3);
    s->short_of_memory = s->short_of_memory ? !draw(s, 50) : draw(s, 3);
}

#endif
