#include "rag/ingest/documents_store.h"

#include "base/digest.h"
#include "base/point/hidden_members.h"
#include "query/own.h"
#include "rag/ingest/documents_cache.h"
#include "rag/ingest/documents_commit.h"
#include "rag/ingest/documents_look.h"
#include "rag/ingest/documents_original.h"
#include "rag/ingest/documents_parts.h"
#include "rag/ingest/documents_payload.h"
#include "shard/filter/filter_lookup.h"

#include <stdlib.h>

enum shoal_err documents_refuse(const struct documents_batch *b, struct document_in *d,
                                enum shoal_err rc, struct errbuf *why)
{
    if (rc != SHOAL_ECONFLICT && rc != SHOAL_ENOTFOUND && rc != SHOAL_ETOOBIG) {
        return rc;
    }
    if (!b->skips_errors) {
        return err_at(why, rc, "documents[%zu]", d->place);
    }
    struct errbuf *problem = arena_alloc(b->ctx->arena, sizeof(*problem));
    TRY_ALLOC(problem);
    *problem = *why;
    problem->code = rc;
    d->problem = problem;
    err_clear(why);
    return SHOAL_OK;
}

/* --- one try ---------------------------------------------------------------------------------- */

/* Documents whose heads lie in one shard, and that one op stores or deletes. */
struct document_set {
    struct document_in **list;
    size_t len;
};

/* Those of a set that are to be written, as they were read. */
struct set_plan {
    struct document_in **next;
    struct stored_document *stored;
    struct document_facts *facts;
    struct shard_guard *guards;
    size_t len;
    size_t points; /* new ones and old ones */
};

/* Decides whether the document is written. A head that seems absent may have other readers, and a
 * guard on it would tell so. */
static enum shoal_err plan_document(struct documents_writer *w, struct document_in *d,
                                    const struct stored_document *s, struct document_facts *facts,
                                    bool *is_written, struct errbuf *why)
{
    const bool may_hide = w->collection->has_readers && collection_is_confined(w->collection);
    *is_written = false;
    if (!w->batch->deletes && documents_is_repeat(w->batch, &s->head)) {
        d->version = s->head.record_version;
        return SHOAL_OK;
    }
    if (w->batch->deletes) {
        TRY(documents_check_version(d, &s->head, why));
        *is_written = !s->is_closed &&
                      (s->head.version != 0 || s->draft.guard.version != 0 || !may_hide);
        return SHOAL_OK;
    }
    TRY(draft_check_retry(&s->draft, d, why));
    TRY(documents_facts_next(w, d, &s->head, facts, why));
    if (d->keeps_title && !slice_equal(d->title, s->head.title)) {
        return err_set_about(why, ERR_ABOUT_REQUEST, SHOAL_EUNAVAILABLE,
                             "another request has changed the title; repeat this one");
    }
    *is_written = true;
    return SHOAL_OK;
}

/* Documents that need their draft are marked and left out, unless one is alone. */
static enum shoal_err plan_set(struct documents_writer *w, const struct document_set *set,
                               struct set_plan *p, struct errbuf *why)
{
    struct arena *arena = &w->scratch;
    size_t read = 0;
    *p = (struct set_plan){ .next = arena_array(arena, set->len, sizeof(struct document_in *)),
                            .stored = arena_array(arena, set->len, sizeof(*p->stored)),
                            .facts = arena_array(arena, set->len, sizeof(*p->facts)),
                            .guards = arena_array(arena, set->len, sizeof(*p->guards)) };
    if (p->next == NULL || p->stored == NULL || p->facts == NULL || p->guards == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < set->len; i++) {
        p->next[read] = set->list[i];
        p->stored[read].id = set->list[i]->id;
        read += !set->list[i]->is_unchanged && set->list[i]->problem == NULL;
    }
    TRY(read == 0 ? SHOAL_OK : documents_read_stored(w, p->stored, read, why));
    for (size_t i = 0; i < read; i++) {
        struct document_in *d = p->next[i];
        const struct stored_document *s = &p->stored[i];
        const size_t points = d->chunks_len + s->head.points_len + 1;
        bool is_written = false;
        TRY(documents_refuse(w->batch, d,
                             plan_document(w, d, s, &p->facts[p->len], &is_written, why), why));
        d->needs_draft = is_written &&
                         (documents_needs_draft(s) || p->points + points > OP_POINTS_MAX);
        if (is_written && (!d->needs_draft || set->len == 1)) {
            p->guards[p->len] = documents_guard(&s->head);
            p->next[p->len] = d;
            p->stored[p->len++] = *s;
            p->points += points;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err add_version(struct documents_writer *w, const struct set_plan *p, size_t i,
                                  struct upsert_points *u)
{
    struct document_in *d = p->next[i];
    d->version = documents_next_version(&p->stored[i].head, clock_wall_ns(w->ctx.clock));
    const struct document_record record = { &p->stored[i].head, d, d->version };
    for (size_t k = 0; k < d->chunks_len; k++) {
        const struct chunk_role role = { .facts = &p->facts[i], .record = k == 0 ? &record : NULL };
        struct slice payload;
        TRY(documents_payload(w->batch, d, k, &role, &w->scratch, &payload));
        documents_upsert_add(u, d->points[k], payload);
        documents_upsert_embed(w, u, d, k);
    }
    return SHOAL_OK;
}

static enum shoal_err add_blanks(struct documents_writer *w, const struct document_in *d,
                                 const struct documents_head *head, struct upsert_points *u)
{
    struct point_id *kept = arena_array(&w->scratch, d->chunks_len, sizeof(*kept));
    TRY_ALLOC(kept);
    memcpy(kept, d->points, d->chunks_len * sizeof(*kept));
    qsort(kept, d->chunks_len, sizeof(*kept), filter_id_compare);
    for (size_t k = 0; k < head->points_len; k++) {
        const struct point_id *id = &head->points[k];
        if (bsearch(id, kept, d->chunks_len, sizeof(*kept), filter_id_compare) == NULL) {
            documents_upsert_add(u, *id, SLICE_LIT(BLANK_PAYLOAD));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err replace_set(struct documents_writer *w, const struct set_plan *p,
                                  struct query_written *written, struct errbuf *why)
{
    struct upsert_points u;
    TRY(documents_upsert_init(w, p->points, &u));
    for (size_t i = 0; i < p->len; i++) {
        documents_cache_save(w, &p->stored[i].head, p->next[i]);
        TRY(add_version(w, p, i, &u));
        TRY(add_blanks(w, p->next[i], &p->stored[i].head, &u));
    }
    struct guarded_op op = { documents_upsert_op(w, &u), p->guards, p->len, false };
    memcpy(op.op.id, w->op_id, OP_ID_LEN);
    TRY(documents_write(w, op, written, why));
    documents_drop_blanks(w, &u, written);
    return SHOAL_OK;
}

/* A caller who sees all points deletes whatever the heads name. */
static enum shoal_err delete_set(struct documents_writer *w, const struct set_plan *p,
                                 struct errbuf *why)
{
    struct guarded_op op = { { .kind = OP_DELETE }, p->guards, p->len, true };
    struct point_id *ids = arena_array(&w->scratch, p->points, sizeof(*ids));
    TRY_ALLOC(ids);
    memcpy(op.op.id, w->op_id, OP_ID_LEN);
    for (size_t i = 0; i < p->len; i++) {
        const struct documents_head *head = &p->stored[i].head;
        documents_cache_save(w, head, NULL);
        ids[op.op.points_len++] = head->id;
        for (size_t k = 0; k < head->points_len; k++) {
            ids[op.op.points_len++] = head->points[k];
        }
    }
    op.op.points = ids;
    if (collection_is_confined(w->collection)) {
        op.op.points = NULL;
        op.op.points_len = 0;
        TRY(documents_own_points(p->stored, p->len, &w->scratch, &op.op.filter));
    }
    return documents_write(w, op, NULL, why);
}

static enum shoal_err commit_alone(struct documents_writer *w, const struct set_plan *p,
                                   struct query_written *written, struct errbuf *why)
{
    struct document_commit c = { .op_id = w->op_id };
    TRY(documents_upsert_init(w, p->next[0]->chunks_len + 2, &c.points));
    if (w->batch->deletes) {
        documents_upsert_add(&c.points, p->stored->head.id, SLICE_LIT(BLANK_PAYLOAD));
    } else {
        TRY(add_version(w, p, 0, &c.points));
    }
    TRY(documents_commit(w, p->stored, &c, why));
    *written = c.written;
    return SHOAL_OK;
}

static enum shoal_err try_set(struct documents_writer *w, void *set, struct errbuf *why)
{
    struct set_plan p;
    struct query_written written = { .is_repeat = false };
    TRY(plan_set(w, set, &p, why));
    if (p.len == 0) {
        return SHOAL_OK;
    }
    TRY(p.next[0]->needs_draft ? commit_alone(w, &p, &written, why)
        : w->batch->deletes    ? delete_set(w, &p, why)
                               : replace_set(w, &p, &written, why));
    for (size_t i = 0; i < p.len; i++) {
        const struct documents_head *head = &p.stored[i].head;
        p.next[i]->was_there = p.next[i]->was_there || head->is_there;
        p.next[i]->version = written.is_repeat ? head->record_version : p.next[i]->version;
    }
    return SHOAL_OK;
}

/* --- sets ------------------------------------------------------------------------------------- */

/* A request may write several sets to one shard, so each gets an id of its own. */
static void make_op_id(const struct documents_batch *b, const struct document_set *set,
                       uint8_t out[OP_ID_LEN])
{
    uint8_t digest[DIGEST_LEN];
    memcpy(out, b->op_id, OP_ID_LEN);
    for (size_t i = 0; i < set->len; i++) {
        const struct slice names[] = { set->list[i]->id, set->list[i]->hash };
        for (size_t k = 0; k < 2 && names[k].len > 0; k++) {
            digest_keyed(slice_make(out, OP_ID_LEN), names[k], digest);
            memcpy(out, digest, OP_ID_LEN);
        }
    }
}

static enum shoal_err write_together(const struct documents_batch *b, const struct collection *c,
                                     struct document_set *set, struct errbuf *why)
{
    SCOPED(documents_writer_release) struct documents_writer w;
    uint8_t op_id[OP_ID_LEN];
    make_op_id(b, set, op_id);
    documents_writer_init(&w, b, c, op_id);
    TRY(documents_retry(&w, try_set, set, why));
    if (set->len == 1 && set->list[0]->needs_draft) {
        draft_sweep(&w, set->list[0]->id);
    }
    return SHOAL_OK;
}

static enum shoal_err write_set(const struct documents_batch *b, const struct collection *c,
                                struct document_set *set, struct errbuf *why)
{
    TRY(write_together(b, c, set, why));
    for (size_t i = 0; set->len > 1 && i < set->len; i++) {
        if (set->list[i]->needs_draft) {
            TRY(write_together(b, c, &(struct document_set){ &set->list[i], 1 }, why));
        }
    }
    return SHOAL_OK;
}

/* --- the batch -------------------------------------------------------------------------------- */

static bool is_staged(const struct documents_batch *b, const struct document_in *d)
{
    return documents_is_one_of_parts(d) || documents_bytes(b, d) > DOCUMENTS_OP_BYTES_MAX ||
           d->chunks_len + 2 > OP_POINTS_MAX;
}

/* Writes the documents whose heads lie in one shard, in sets that fit an op. */
static enum shoal_err write_shard(const struct documents_batch *b, const struct collection *c,
                                  size_t shard, const size_t *shard_of, struct document_set *set,
                                  struct errbuf *why)
{
    size_t bytes = 0;
    size_t points = 0;
    set->len = 0;
    for (size_t i = 0; i < b->in.len; i++) {
        struct document_in *d = &b->in.list[i];
        if (shard_of[i] != shard || d->is_original_only || is_staged(b, d)) {
            continue;
        }
        const size_t more = documents_bytes(b, d);
        const size_t more_points = d->chunks_len + d->former->points_len + 1;
        if (set->len > 0 &&
            (bytes + more > DOCUMENTS_OP_BYTES_MAX || points + more_points > OP_POINTS_MAX)) {
            TRY(write_set(b, c, set, why));
            set->len = bytes = points = 0;
        }
        set->list[set->len++] = d;
        bytes += more;
        points += more_points;
    }
    return set->len > 0 ? write_set(b, c, set, why) : SHOAL_OK;
}

/* A part is known by its text when it comes again, so its ops need no id of the request. */
static enum shoal_err write_part(const struct documents_batch *b, const struct collection *c,
                                 struct document_in *d, struct errbuf *why)
{
    SCOPED(documents_writer_release) struct documents_writer w;
    documents_writer_init(&w, b, c, b->op_id);
    return documents_refuse(b, d, documents_store_part(&w, d, why), why);
}

/* `c` has one group of shards. */
static enum shoal_err write_group(const struct documents_batch *b, const struct collection *c,
                                  struct errbuf *why)
{
    struct document_in **list = arena_array(b->ctx->arena, b->in.len, sizeof(struct document_in *));
    size_t *shard_of = arena_array(b->ctx->arena, b->in.len, sizeof(*shard_of));
    if (list == NULL || shard_of == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < b->in.len; i++) {
        const struct point_id head = documents_head_id(c, b->in.list[i].id);
        shard_of[i] = collection_shard_of(c, c->groups, &head);
        b->in.list[i].is_unchanged &= c == b->collection; /* under the key before */
    }
    for (size_t shard = 0; shard < c->shards_len; shard++) {
        TRY(write_shard(b, c, shard, shard_of, &(struct document_set){ .list = list }, why));
    }
    for (struct document_in *d = b->in.list; d < b->in.list + b->in.len; d++) {
        if (is_staged(b, d) && !d->is_original_only && !d->is_unchanged) {
            TRY(write_part(b, c, d, why));
        }
        TRY(d->problem != NULL ? SHOAL_OK : documents_keep_original(b, c, d, why));
    }
    return SHOAL_OK;
}

/* Under each of several shard keys a document has points of its own. */
enum shoal_err documents_store(struct documents_batch *b, struct errbuf *why)
{
    const struct collection *all = b->collection;
    TRY(collection_check_key(all, why));
    for (size_t g = 0; g < all->groups_len; g++) {
        const struct collection *c = all;
        if (all->groups_len > 1) {
            const struct slice key = collection_group_key(all, g);
            const struct collection_keys keys = { .list = &key, .len = 1 };
            TRY(collection_choose(all, &keys, b->ctx->arena, &c, why));
        }
        TRY(write_group(b, c, why));
    }
    documents_move_refused(&b->in);
    return SHOAL_OK;
}

/* All points that the heads name count against the limits. */
enum shoal_err documents_remove(struct documents_batch *b, uint64_t *deleted, struct errbuf *why)
{
    struct op cost = { .kind = OP_DELETE };
    *deleted = 0;
    b->deletes = true;
    TRY(documents_find_heads(b, why));
    for (size_t i = 0; i < b->in.len; i++) {
        cost.points_len += (uint32_t)b->in.list[i].former->points_len;
    }
    TRY(strict_hold_updates(b->request, &cost, 1));
    const enum shoal_err rc = documents_store(b, why);
    for (size_t i = 0; i < b->in.len; i++) {
        *deleted += b->in.list[i].was_there;
    }
    return rc;
}
