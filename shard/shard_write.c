/* Writing: from a caller's thread into the log.
 *
 * An operation is checked before it is logged, so that what is refused by its own form leaves no
 * trace. A retry of an operation that was applied is answered from what is remembered of it. What
 * makes rows may have to wait until they can be sealed (upkeep/pacer.h), and what grows needs room
 * (write_admission.h). A costly filter is evaluated here and not in the log (write_survey.h).
 *
 * A write with such a filter or with guards depends on the state. It passes the gate alone, and
 * looks at the state when all earlier entries are applied. */
#include "shard/shard_write.h"

#include "base/json/json.h"
#include "base/mem.h"
#include "shard/filter/filter_lookup.h"
#include "shard/shard_fill.h"
#include "shard/shard_private.h"
#include "shard/write_admission.h"
#include "shard/write_hiding.h"
#include "shard/write_survey.h"

#include <inttypes.h>

/* Ids and payload slices of OP_POINTS_MAX points, rows that had to be aligned, and a filter; and
 * all that again for an op that is changed. */
#define DECODE_BYTES_MAX (4 * (size_t)RLOG_ENTRY_MAX + 2 * (size_t)FILTER_BYTES_MAX)

/* What came of the operation when it was applied; SHOAL_ENOTFOUND when it was not. */
static enum shoal_err recall(const struct shard_write *w, struct state_outcome *out,
                             struct errbuf *why)
{
    if (!shard__op_has_id(&w->op)) {
        return SHOAL_ENOTFOUND;
    }
    struct store_txn *txn = NULL;
    enum shoal_err rc = store_read_begin(state_store(w->s->state), &txn, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = state_op_get(w->s->state, txn, w->op.id, out, why);
    store_read_end(txn);
    return rc;
}

/* `index` is that of the entry which this request has appended, or 0. */
static enum shoal_err answer_again(const struct state_outcome *o, uint64_t index,
                                   struct shard_written *out, struct errbuf *why)
{
    if (o->result.rc != SHOAL_OK) {
        return err_set(why, o->result.rc, "%s", o->result.text);
    }
    *out = (struct shard_written){ .index = o->index,
                                   .changed = o->result.value,
                                   .visible = true,
                                   .is_repeat = o->index != index };
    return SHOAL_OK;
}

/* Only the last closing and the last opening are kept. If both came later, an earlier closing may
 * have refused the entry. */
enum shoal_err shard__check_open_at(struct shard *s, uint64_t index, struct errbuf *why)
{
    struct generation *g = shard__pin(s);
    const struct closing c = g->closing;
    generation_unref(g);
    if (c.closed_at > index && c.opened_at > index) {
        return err_set(why, SHOAL_ETIMEOUT, "the shard was closed for a while; repeat the write");
    }
    const bool was_closed = c.closed_at != 0 && c.closed_at < index &&
                            (c.opened_at < c.closed_at || index < c.opened_at);
    return was_closed ? err_set(why, SHOAL_ECONFLICT, "%s", SHARD_CLOSED_TEXT) : SHOAL_OK;
}

/* A committed entry is taken, unless one before it has closed the shard. What this replica has
 * logged since it leads says closing_writes; what others have before is applied soon. Only while
 * one of both is open the entry is waited for. */
static enum shoal_err check_taken(const struct shard_write *w, uint64_t index, struct errbuf *why)
{
    struct shard *s = w->s;
    struct rlog_status status;
    rlog_status(s->rlog, &status);
    if (atomic_load(&s->closing_writes) > 0 || status.applied_index < status.lead_index) {
        current_wait_applied(&s->current, index, s->config.clock, w->deadline_ns);
        if (shard_applied(s) < index) {
            return err_set(why, SHOAL_ETIMEOUT, "the write is not applied yet; repeat it");
        }
    }
    return shard__check_open_at(s, index, why);
}

/* The entry is durable. */
static void await_soon(struct shard *s, uint64_t index, uint64_t deadline_ns)
{
    const uint64_t soon_ns = clock_mono_ns(s->config.clock) + SHARD_SOON_MS * UINT64_C(1000000);
    const uint64_t until_ns = deadline_ns == 0 || soon_ns < deadline_ns ? soon_ns : deadline_ns;
    current_wait_applied(&s->current, index, s->config.clock, until_ns);
}

struct appended {
    uint64_t index; /* 0: it is not known to be committed */
    struct rlog_result result;
};

/* The caller is inside the gate. */
static enum shoal_err append(const struct shard_write *w, struct slice entry, enum rlog_until until,
                             struct appended *out, struct errbuf *why)
{
    const enum shoal_err rc = rlog_propose_wait(w->s->rlog, entry, until, w->deadline_ns,
                                                &out->index, &out->result, why);
    if (rc == SHOAL_ETIMEOUT && out->index == 0) {
        atomic_store(&w->s->gate.in_doubt, true);
    }
    return rc;
}

static uint64_t lead_index(struct shard *s)
{
    struct rlog_status status;
    rlog_status(s->rlog, &status);
    return status.lead_index;
}

/* Waits until all that was proposed before is applied. The caller is inside the gate alone. An
 * entry that changes nothing shows that, and fails at once if another replica leads by now. */
static enum shoal_err drain_log(const struct shard_write *w, struct errbuf *why)
{
    struct shard *s = w->s;
    struct rlog_status status;
    rlog_status(s->rlog, &status);
    if (!atomic_load(&s->gate.in_doubt) && status.applied_index >= status.lead_index &&
        status.applied_index >= status.last_index) {
        return SHOAL_OK;
    }
    const struct op nothing = { .kind = OP_DELETE,
                                .filter_json = SLICE_LIT("{\"must\":[{\"has_id\":[]}]}") };
    struct appended barrier;
    struct buf entry;
    buf_init(&entry, RLOG_ENTRY_MAX);
    enum shoal_err rc = op_encode(&entry, &nothing);
    if (rc == SHOAL_OK) {
        rc = append(w, buf_slice(&entry), RLOG_APPLIED, &barrier, why);
    }
    buf_release(&entry);
    if (rc == SHOAL_OK) {
        atomic_store(&s->gate.in_doubt, false);
    }
    return rc;
}

/* Vectors that were made for another state of the embedders would leave a point without one of its
 * two, or lie among those of another model. */
static enum shoal_err check_schema_tag(const struct shard_write *w, const struct schema *schema,
                                       struct errbuf *why)
{
    return w->schema_tag != 0 && w->schema_tag <= schema->version && schema_knew_standby(schema)
               ? err_set(why, SHOAL_ESCHEMA, "%s", SHARD_SCHEMA_TEXT)
               : SHOAL_OK;
}

static enum shoal_err check_guards(const struct shard_write *w, struct errbuf *why)
{
    struct shard_view v;
    enum shoal_err rc = shard__view_begin(w->s, &v, why);
    if (rc == SHOAL_OK && generation_is_closed(v.g)) {
        rc = err_set(why, SHOAL_ECONFLICT, "%s", SHARD_CLOSED_TEXT);
    }
    rc = rc == SHOAL_OK ? check_schema_tag(w, &v.g->schema, why) : rc;
    for (size_t i = 0; i < w->guards_len && rc == SHOAL_OK; i++) {
        struct state_point p = { .version = 0 };
        rc = state_point_get(v.state, v.txn, &w->guards[i].id, &p, why);
        if (rc == SHOAL_OK || rc == SHOAL_ENOTFOUND) {
            rc = p.version == w->guards[i].version
                     ? SHOAL_OK
                     : err_set(why, SHOAL_EEXISTS, "another write has changed a point meanwhile");
        }
    }
    if (rc == SHOAL_OK && w->own != NULL && w->own->check != NULL) {
        rc = w->own->check(w->own, &v, why);
    }
    shard__view_end(&v);
    return rc;
}

/* Makes the entry of a write that depends on the state; the caller is inside the gate alone. The
 * entry stays empty if the points of a resolved filter have changed too much for a brief look. */
static enum shoal_err make_entry(struct shard_write *w, struct buf *entry, struct errbuf *why)
{
    struct state_outcome outcome;
    bool is_fresh = true;
    const uint64_t led_from = lead_index(w->s);
    enum shoal_err rc = drain_log(w, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = recall(w, &outcome, why); /* an earlier try may have been under way */
    w->is_repeat = rc == SHOAL_OK;
    if (rc == SHOAL_ENOTFOUND) {
        rc = check_guards(w, why);
    }
    if (rc == SHOAL_OK && w->survey.is_resolved) {
        rc = write_survey_refresh(&w->survey, true, &is_fresh, why);
    }
    if (rc != SHOAL_OK || !is_fresh) {
        return rc;
    }
    rc = w->survey.is_resolved ? write_survey_encode(&w->survey, entry, why)
                               : buf_append_slice(entry, w->bytes);
    return rc == SHOAL_OK && lead_index(w->s) != led_from
               ? err_set(why, SHOAL_ENOTLEADER, "another replica has led meanwhile")
               : rc;
}

/* *is_tried is false if the survey has to catch up first. */
static enum shoal_err pass_gate(struct shard_write *w, enum rlog_until until, bool *is_tried,
                                struct appended *out, struct errbuf *why)
{
    struct shard *s = w->s;
    struct write_ticket ticket = { .is_exclusive = w->guards_len > 0 || w->survey.is_resolved };
    struct buf made;
    if (!write_gate_enter(&s->gate, &ticket, s->config.clock, w->deadline_ns)) {
        return err_set(why, SHOAL_ETIMEOUT,
                       "the deadline passed while earlier writes were applied");
    }
    buf_init(&made, RLOG_ENTRY_MAX);
    enum shoal_err rc = ticket.is_exclusive ? make_entry(w, &made, why) : SHOAL_OK;
    const struct slice entry = ticket.is_exclusive ? buf_slice(&made) : w->bytes;
    *is_tried = entry.len > 0;
    if (rc == SHOAL_OK && *is_tried) {
        rc = append(w, entry, until, out, why);
    }
    write_gate_leave(&s->gate, &ticket);
    buf_release(&made);
    return rc;
}

static enum shoal_err propose(struct shard_write *w, struct shard_written *out, struct errbuf *why)
{
    struct appended entry = { .index = 0 };
    bool is_tried = false;
    const bool visible = w->until != SHARD_DURABLE && w->until != SHARD_SOON;
    enum shoal_err rc = SHOAL_OK;
    while (rc == SHOAL_OK && !is_tried) {
        bool is_fresh = false;
        if (w->survey.is_resolved) {
            rc = write_survey_refresh(&w->survey, false, &is_fresh, why);
        }
        if (rc == SHOAL_OK) {
            rc = pass_gate(w, visible ? RLOG_APPLIED : RLOG_COMMITTED, &is_tried, &entry, why);
        }
    }
    const uint64_t index = entry.index;
    if (rc == SHOAL_ETIMEOUT && w->until == SHARD_IN_TIME && index > 0) {
        *out = (struct shard_written){ .index = index };
        return SHOAL_OK;
    }
    if (rc == SHOAL_OK && !visible) {
        rc = check_taken(w, index, why);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (w->until == SHARD_SOON) {
        await_soon(w->s, index, w->deadline_ns);
    }
    *out = (struct shard_written){ .index = index,
                                   .changed = visible ? entry.result.value : 0,
                                   .visible = visible };
    /* Another try of it may have been applied first; then that one's index is the answer. The write
     * is done in any case, so a failure to look does not fail it. */
    struct state_outcome outcome;
    rc = visible ? recall(w, &outcome, why) : SHOAL_ENOTFOUND;
    return rc == SHOAL_OK ? answer_again(&outcome, index, out, why) : SHOAL_OK;
}

/* Rows that come faster than they can be indexed are held back. */
static enum shoal_err wait_for_turn(const struct shard_write *w, uint64_t *held_ns,
                                    struct errbuf *why)
{
    const struct op *op = &w->op;
    const bool makes_rows = op->kind == OP_UPSERT || op->kind == OP_UPDATE_VECTORS ||
                            op->kind == OP_DELETE_VECTORS;
    /* Without points a filter chooses, and nobody knows how many. */
    if (!makes_rows || op->points_len == 0 || write_only_hides(w)) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = pacer_wait(&w->s->pacer, op->points_len, w->deadline_ns, held_ns,
                                         why);
    if (*held_ns > 0) {
        metric_observe(w->s->metrics.pace_seconds, (double)*held_ns * 1e-9);
    }
    if (rc == SHOAL_EBUSY) { /* where a batch's wake found the pool full, nothing else would */
        builder_wake(&w->s->builder);
    }
    return rc;
}

static bool only_follows(struct shard *s)
{
    return s->config.group != NULL && lead_index(s) == UINT64_MAX;
}

void shard_set_admitter(struct shard *s, enum shard_admitter admitter)
{
    atomic_store(&s->admitter, admitter);
}

/* A leader with room must not commit what most replicas cannot apply. They would stop, and take no
 * deletes either. */
static enum shoal_err admit_in_group(const struct shard_write *w, int64_t *cost, struct errbuf *why)
{
    struct shard *s = w->s;
    const enum shard_admitter admitter = atomic_load(&s->admitter);
    if (admitter == SHARD_OTHER_ADMITS) {
        return err_set(why, SHOAL_ENOTLEADER, "most replicas are short of room; make room");
    }
    const enum shoal_err rc = write_admit(w, cost, why);
    if (rc == SHOAL_EFULL && admitter == SHARD_LEADER_ADMITS && only_follows(s)) {
        err_clear(why);
        return err_set(why, SHOAL_ENOTLEADER, "this replica has no room, and does not lead");
    }
    return rc;
}

static enum shoal_err propose_growth(struct shard_write *w, struct shard_written *out,
                                     struct errbuf *why)
{
    struct shard *s = w->s;
    int64_t cost = 0;
    enum shoal_err rc = copy_queue_wait_room(&s->copying, s->config.clock, w->deadline_ns, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    /* A full disk stops the sealing, so a write is refused before it waits for that. */
    uint64_t held_ns = 0;
    rc = admit_in_group(w, &cost, why);
    rc = rc == SHOAL_OK ? wait_for_turn(w, &held_ns, why) : rc;
    rc = rc == SHOAL_OK && held_ns > 0 ? admit_in_group(w, &cost, why) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    admission_begin(&s->admission, cost);
    if (w->until != SHARD_IN_TIME && admission_is_scarce(&s->admission)) {
        w->until = SHARD_VISIBLE;
    }
    rc = propose(w, out, why);
    admission_end(&s->admission, cost);
    return rc;
}

/* Who sent the operation may know a newer schema than this replica has applied. So what it does not
 * fit is refused once all that is acknowledged is here. */
static enum shoal_err check(struct shard_write *w, struct arena *arena, struct errbuf *why)
{
    static const struct shard_fresh all = { .latest = true };
    uint64_t seen = 0;
    enum shoal_err rc = op_check(&w->op, &w->inside->schema, arena, why);
    if (rc == SHOAL_OK || w->s->config.group == NULL) {
        return rc;
    }
    rc = shard_catch_up(w->s, &all, w->deadline_ns, &seen, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    shard__leave(w->s, w->inside);
    w->inside = shard__enter(w->s);
    return op_check(&w->op, &w->inside->schema, arena, why);
}

static enum shoal_err survey_and_propose(struct shard_write *w, struct shard_written *out,
                                         struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    if (write_survey_is_needed(&w->survey)) {
        rc = only_follows(w->s) ? err_set(why, SHOAL_ENOTLEADER, "this replica does not lead")
                                : write_survey_run(&w->survey, w->deadline_ns, why);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = write_takes_away(w->op.kind) ? propose(w, out, why) : propose_growth(w, out, why);
    if (w->op.points_len == 0 && w->op.filter != NULL && !w->is_repeat) {
        struct filter_ids named = { .len = 0 };
        (void)filter_candidates(w->op.filter, &named);
        const uint64_t expected = w->survey.is_counted ? w->survey.matches : named.len;
        out->chosen = out->visible ? out->changed : expected;
    }
    return rc;
}

static enum shoal_err encode(const struct op *op, struct arena *arena, struct slice *out)
{
    SCOPED(buf_release) struct buf bytes = buf_make(RLOG_ENTRY_MAX);
    TRY(op_encode(&bytes, op));
    return buf_keep(&bytes, arena, out);
}

/* A client's write does not see hidden points (write_hiding.h). */
static enum shoal_err propose_visible(struct shard_write *w, struct arena *arena,
                                      struct shard_written *out, struct errbuf *why)
{
    struct write_hiding hiding;
    char name[POINT_ID_TEXT_MAX];
    TRY(write_hiding_adapt(w->s, &w->op, w->deadline_ns, arena, &hiding, why));
    if (hiding.is_empty) {
        *out = (struct shard_written){ .index = shard_applied(w->s), .visible = true };
    } else {
        TRY(hiding.is_changed ? encode(&w->op, arena, &w->bytes) : SHOAL_OK);
        TRY(survey_and_propose(w, out, why));
    }
    /* As for points that are not there, only a caller who waits is told. */
    if (!hiding.misses || w->until == SHARD_DURABLE || w->until == SHARD_SOON) {
        return SHOAL_OK;
    }
    (void)point_id_print(&hiding.missed, name);
    return err_set(why, SHOAL_ENOTFOUND, "No point with id %s found", name);
}

static enum shoal_err write_op(struct shard_write *w, const struct filter *filter,
                               struct arena *arena, struct shard_written *out, struct errbuf *why)
{
    struct state_outcome outcome;
    enum shoal_err rc = shard__check_health(w->s, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = op_decode(w->bytes, arena, &w->op, why);
    if (rc == SHOAL_ECORRUPT) { /* the caller's bytes, not ours */
        rc = err_set(why, SHOAL_EINVAL, "%s", err_why(why, rc));
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    w->op.filter = filter;
    rc = check(w, arena, why);
    if (rc == SHOAL_EINVAL && w->schema_tag != 0 &&
        w->schema_tag != w->inside->schema.version + 1) {
        err_clear(why);
        return err_set(why, SHOAL_ESCHEMA, "%s", SHARD_SCHEMA_TEXT);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = recall(w, &outcome, why);
    if (rc != SHOAL_ENOTFOUND) {
        return rc == SHOAL_OK ? answer_again(&outcome, 0, out, why) : rc;
    }
    if (!shard__takes(w->inside, w->op.kind)) {
        return err_set(why, SHOAL_ECONFLICT, "%s", SHARD_CLOSED_TEXT); /* and leaves no entry */
    }
    return w->sees_hidden ? survey_and_propose(w, out, why) : propose_visible(w, arena, out, why);
}

/* A new index is visible when it is filled. */
static enum shoal_err await_index(const struct shard_request *q, struct shard *s,
                                  struct shard_answer *out)
{
    const enum shard_until until = q->write.until;
    if (until == SHARD_DURABLE || until == SHARD_SOON || !out->written.visible) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = shard_fill_wait(s, q->deadline_ns, NULL, &out->why);
    out->written.visible = rc == SHOAL_OK;
    return rc == SHOAL_ETIMEOUT && until == SHARD_IN_TIME ? SHOAL_OK : rc;
}

static enum shoal_err answer_write(struct shard *s, const struct shard_request *q,
                                   const struct own_write *own, struct shard_answer *out)
{
    struct arena arena;
    struct shard_work work;
    struct shard_write w = { .s = s,
                             .bytes = q->write.op,
                             .until = q->write.until,
                             .deadline_ns = q->deadline_ns,
                             .inside = shard__enter(s),
                             .guards = q->write.guards,
                             .guards_len = q->write.guards_len,
                             .schema_tag = q->write.schema_tag,
                             .sees_hidden = q->sees_hidden || q->write.guards_len > 0,
                             .own = own };
    arena_init(&arena, DECODE_BYTES_MAX);
    write_survey_init(&w.survey, s, &w.op);
    w.survey.is_guarded = w.guards_len > 0;
    shard__work_begin(s, q->deadline_ns, &work);
    out->written = (struct shard_written){ .index = 0 };
    enum shoal_err rc = write_op(&w, q->write.filter, &arena, &out->written, &out->why);
    rc = rc == SHOAL_OK && w.op.kind == OP_CREATE_INDEX ? await_index(q, s, out) : rc;
    /* Each step of the write has asked the meter before it used a result. */
    (void)work_end(&work.meter, rc, NULL);
    out->work = work.meter.steps;
    write_survey_release(&w.survey);
    shard__leave(s, w.inside);
    arena_release(&arena);
    return rc;
}

enum shoal_err shard__write(struct shard *s, const struct shard_request *q,
                            struct shard_answer *out)
{
    return answer_write(s, q, NULL, out);
}

enum shoal_err shard__write_own(struct shard *s, const struct own_write *w, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(DECODE_BYTES_MAX);
    struct op op = w->op;
    struct shard_answer answer = { .rc = SHOAL_OK };
    struct shard_request q = { .kind = SHARD_WRITE,
                               .deadline_ns = w->deadline_ns,
                               .sees_hidden = true,
                               .write = { .filter = op.filter,
                                          .until = SHARD_VISIBLE,
                                          .guards = w->guards,
                                          .guards_len = w->guards_len } };
    TRY(filter_print(op.filter, &arena, &op.filter_json, why));
    TRY(encode(&op, &arena, &q.write.op));
    const enum shoal_err rc = answer_write(s, &q, w, &answer);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "%s", err_why(&answer.why, rc));
}

enum shoal_err shard_write(struct shard *s, struct slice op, enum shard_until until,
                           uint64_t deadline_ns, struct shard_written *out, struct errbuf *why)
{
    const struct shard_request q = { .kind = SHARD_WRITE,
                                     .deadline_ns = deadline_ns,
                                     .write = { .op = op, .until = until } };
    struct shard_answer answer = { .rc = SHOAL_OK };
    const enum shoal_err rc = shard__write(s, &q, &answer);
    *out = answer.written;
    return rc == SHOAL_OK ? rc : err_set(why, rc, "%s", err_why(&answer.why, rc));
}

enum shoal_err shard_set_schema(struct shard *s, const struct schema *schema, uint64_t deadline_ns,
                                struct errbuf *why)
{
    struct schema now;
    struct buf text;
    struct buf bytes;
    struct json_writer w;
    struct shard_written written;
    shard_schema(s, &now);
    if (schema->version <= now.version) {
        return SHOAL_OK;
    }
    buf_init(&text, SCHEMA_TEXT_MAX);
    buf_init(&bytes, 2 * SCHEMA_TEXT_MAX);
    json_writer_init(&w, &text);
    schema_print(&w, schema);
    const struct slice payload = buf_slice(&text);
    const struct op op = { .kind = OP_SET_SCHEMA, .payloads = &payload };
    enum shoal_err rc = text.failed;
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = op_encode(&bytes, &op);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = shard_write(s, buf_slice(&bytes), SHARD_VISIBLE, deadline_ns, &written, why);
done:
    buf_release(&bytes);
    buf_release(&text);
    return rc;
}
