#include "rag/ingest/documents_parts.h"

#include "base/array.h"
#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/point/hidden_members.h"
#include "query/own.h"
#include "rag/ingest/documents_commit.h"
#include "rag/ingest/documents_payload.h"
#include "rag/ingest/documents_tables.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_term.h"

#include <inttypes.h>

/* A part as it stands to its document in one try. */
struct part_plan {
    struct document_in d; /* with its place in the document, and the document's title */
    struct stored_document stored;
    struct document_facts facts;
    struct slice found; /* the revision that has its chunks; empty: none */
    bool is_committed;  /* Its upload has ended already, with the same hash. */
};

/* --- planning --------------------------------------------------------------------------------- */

static enum shoal_err refuse(const char *cause, struct errbuf *why)
{
    return err_set(why, SHOAL_ECONFLICT, "%s; send the parts in their order, from 0", cause);
}

static struct point_id first_id(const struct documents_writer *w, const struct part_plan *p,
                                struct slice revision)
{
    const struct documents_head *head = &p->stored.head;
    return revision.len > 0 && slice_equal(revision, head->own_revision)
               ? head->id
               : documents_part_id(collection_owner(w->collection), &head->id, revision);
}

static enum shoal_err fetch_first(struct documents_writer *w, const struct part_plan *p,
                                  struct slice revision, struct documents_head *out,
                                  struct errbuf *why)
{
    const struct collection *all = NULL;
    const struct point_id id = first_id(w, p, revision);
    TRY(documents_unrestricted(w, &all, why));
    return documents_head_fetch_ids(all, &w->ctx, &id, 1, out, why);
}

static enum shoal_err begin_upload(const struct documents_writer *w, struct part_plan *p,
                                   struct errbuf *why)
{
    struct document_upload *u = &p->stored.draft.upload;
    const bool is_same = p->d.has_hash && slice_equal(u->first.hash, p->d.hash);
    u->first = p->d;
    u->parts = is_same ? u->parts : 0;
    u->schema = w->collection->schema.version;
    p->stored.draft.is_open = true;
    return documents_facts_next(w, &p->d, &p->stored.head, &p->facts, why);
}

/* A later part may repeat what part 0 has said. The parts before it have that already. */
static enum shoal_err check_facts(const struct part_plan *p, struct arena *arena,
                                  struct errbuf *why)
{
    struct document_facts said = p->facts;
    documents_facts_take(&p->d, &said);
    TRY(documents_merge(said.metadata.all, p->d.metadata, arena, &said.metadata.all));
    if (!slice_equal(said.readers, p->facts.readers)) {
        return err_set(why, SHOAL_ECONFLICT, "part 0 has other readers");
    }
    return documents_facts_digest(&said) == documents_facts_digest(&p->facts) &&
                   slice_equal(said.set, p->facts.set)
               ? SHOAL_OK
               : err_set(why, SHOAL_ECONFLICT, "part 0 has other metadata, source, set or expiry");
}

static enum shoal_err continue_upload(struct documents_writer *w, struct part_plan *p,
                                      struct errbuf *why)
{
    const struct documents_head *head = &p->stored.head;
    struct document_upload *u = &p->stored.draft.upload;
    struct document_in *d = &p->d;
    struct documents_head before;
    if (!p->stored.draft.has_had_upload && d->has_hash && slice_equal(d->hash, head->hash) &&
        d->part < head->parts + (d->chunks_len == 0) && head->own_revision.len > 0) {
        p->is_committed = true;
        p->facts = documents_facts_of(head);
        return check_facts(p, w->ctx.arena, why);
    }
    if (u->first.has_hash && d->has_hash && !slice_equal(u->first.hash, d->hash)) {
        return err_set(why, SHOAL_ECONFLICT,
                       "another version of the document was begun after this one");
    }
    if (u->parts < d->part) {
        return refuse("an earlier part is missing, or the document was changed meanwhile", why);
    }
    u->first.id = d->id;
    TRY(documents_check_version(d, head, why));
    TRY(documents_facts_next(w, &u->first, head, &p->facts, why));
    TRY(check_facts(p, w->ctx.arena, why));
    TRY(fetch_first(w, p, u->revisions.list[d->part - 1], &before, why));
    d->first_chunk = before.next_chunk;
    d->first_begin = before.next_begin;
    d->title = u->first.title;
    return before.is_there ? SHOAL_OK : refuse("an earlier part was deleted", why);
}

/* A part of the stored version can be kept only with the facts that it has. A document in one piece
 * does not tell where a further part would begin. */
static bool may_keep(const struct part_plan *p, size_t part, struct slice revision)
{
    const struct documents_head *head = &p->stored.head;
    const struct document_facts stored = documents_facts_of(head);
    return head->parts > 1 && head->is_there && revision.len > 0 &&
           slice_equal(revision, documents_revision_of(head, part)) &&
           documents_facts_digest(&stored) == documents_facts_digest(&p->facts);
}

static struct slice listed_revision(const struct part_plan *p)
{
    const struct revision_list *listed = &p->stored.draft.upload.revisions;
    return p->d.part < listed->len ? listed->list[p->d.part] : SLICE_LIT("");
}

static enum shoal_err try_revision(struct documents_writer *w, struct part_plan *p,
                                   struct slice revision, struct errbuf *why)
{
    struct documents_head first;
    bool has_part = false;
    TRY(fetch_first(w, p, revision, &first, why));
    TRY(documents_has_part(w, &p->d, &first, &has_part, why));
    p->found = has_part ? revision : p->found;
    return SHOAL_OK;
}

static enum shoal_err plan_part(struct documents_writer *w, const struct document_in *d,
                                struct part_plan *p, struct errbuf *why)
{
    *p = (struct part_plan){ .d = *d, .stored.id = d->id };
    TRY(draft_check_cluster(w->batch->gateway, why));
    TRY(documents_read_stored(w, &p->stored, 1, why));
    if (p->stored.is_closed) {
        return documents_refuse_taken(why);
    }
    TRY(draft_check_retry(&p->stored.draft, d, why));
    TRY(d->part == 0 ? begin_upload(w, p, why) : continue_upload(w, p, why));
    documents_hash(&p->d);
    if (p->is_committed || d->chunks_len == 0) {
        return SHOAL_OK;
    }
    const struct slice stored = documents_revision_of(&p->stored.head, d->part);
    if (may_keep(p, d->part, stored)) {
        TRY(try_revision(w, p, stored, why));
    }
    if (p->found.len == 0 && revisions_have(p->stored.draft.hidden, listed_revision(p))) {
        TRY(try_revision(w, p, listed_revision(p), why));
    }
    return SHOAL_OK;
}

enum shoal_err documents_look_at_part(struct documents_writer *w, struct document_in *d,
                                      struct errbuf *why)
{
    struct part_plan p;
    TRY(plan_part(w, d, &p, why));
    *d = p.d;
    d->is_stored = p.found.len > 0 || p.is_committed;
    documents_measure(d, &p.facts);
    return SHOAL_OK;
}

/* --- staging ---------------------------------------------------------------------------------- */

struct part_write {
    struct document_in *d;
    char revision[DOCUMENTS_DIGEST_LEN + 1]; /* that it gets unless it is found */
    size_t written;                          /* of its chunks, from the last one back */
    bool has_losers;
};

static enum shoal_err write_draft(struct documents_writer *w, const struct part_plan *p,
                                  struct errbuf *why)
{
    struct upsert_points u;
    TRY(documents_upsert_init(w, 1, &u));
    return draft_write(w, &p->stored, &u, NULL, NULL, why);
}

/* Gives the staged chunks the facts that the document is to have now. The draft announces them
 * first, which stops whoever is giving them others. The staged head has none before the commit. */
static enum shoal_err update_staged(struct documents_writer *w, struct part_plan *p,
                                    struct errbuf *why)
{
    struct document_draft *draft = &p->stored.draft;
    const uint64_t facts = documents_facts_digest(&p->facts);
    const bool is_outdated = draft->upload.facts != 0 && draft->upload.facts != facts;
    draft->upload.facts = facts;
    if (is_outdated) {
        draft->upload.lacks_facts = true;
        TRY(write_draft(w, p, why));
        return SHOAL_EEXISTS;
    }
    if (!draft->upload.lacks_facts) {
        return SHOAL_OK;
    }
    const struct filter *staged = NULL;
    struct slice patch;
    struct guarded_op op = {
        { .kind = OP_SET_PAYLOAD, .payloads = &patch }, &draft->guard, 1, true
    };
    TRY(documents_facts_patch(&p->facts, &w->scratch, &patch));
    TRY(revisions_filter(draft->hidden, &w->scratch, &staged));
    TRY(filter_build(WHERE_ALL(WHERE(staged), WHERE_NONE(WHERE_EQUALS(PAYLOAD_CHUNK, 0))),
                     &w->scratch, &op.op.filter));
    draft->upload.lacks_facts = false;
    return documents_write(w, op, NULL, why);
}

/* A part with another revision than before ends the upload for now, since those behind it may begin
 * elsewhere. */
static enum shoal_err list_part(struct documents_writer *w, struct part_plan *p,
                                struct part_write *write, struct slice revision, bool is_complete)
{
    struct document_upload *u = &p->stored.draft.upload;
    struct revision_list *listed = &u->revisions;
    const uint32_t part = p->d.part;
    if (part == listed->len) {
        TRY(ARRAY_PUSH(&w->scratch, listed->list, listed->len, &listed->cap, revision));
    } else if (!slice_equal(listed->list[part], revision)) {
        write->has_losers |= revisions_have(p->stored.draft.hidden, listed->list[part]);
        listed->list[part] = revision;
        u->parts = part;
    }
    u->parts = is_complete && u->parts == part ? part + 1 : u->parts;
    u->has_tables = u->has_tables || (part > 0 && documents_may_have_tables(&p->d));
    return SHOAL_OK;
}

/* The ids depend on the revision, so that no point of another one is overwritten. */
static enum shoal_err place_chunks(struct documents_writer *w, struct part_plan *p,
                                   struct slice revision)
{
    struct document_in *d = &p->d;
    const uint64_t salt = documents_mix(0, revision);
    TRY_ALLOC(d->points = arena_array(&w->scratch, d->chunks_len, sizeof(*d->points)));
    for (size_t k = 1; k < d->chunks_len; k++) {
        d->points[k] = documents_uuid(d->chunks[k].id[0] ^ salt, d->chunks[k].id[1]);
    }
    TRY(documents_place_ids(w->collection, first_id(w, p, revision), &(struct documents_head){ 0 },
                            &w->scratch, d->points, d->chunks_len));
    d->points[0] = d->part == 0 ? p->stored.head.id : d->points[0];
    return SHOAL_OK;
}

/* Writes as many chunks as an op takes. The first one comes last, so it tells that all are there.
 */
static enum shoal_err stage_chunks(struct documents_writer *w, struct part_plan *p,
                                   struct part_write *write, struct errbuf *why)
{
    const struct document_in *d = &p->d;
    const struct slice revision = slice_from_str(write->revision);
    struct upsert_points u;
    size_t left = d->chunks_len - write->written;
    if (write->d->is_stored || strcmp(d->part_hash, write->d->part_hash) != 0 ||
        (write->written > 0 && (left == 0 || !slice_equal(listed_revision(p), revision)))) {
        return refuse("another request has changed the document meanwhile", why);
    }
    TRY(place_chunks(w, p, revision));
    TRY(documents_upsert_init(w, left + 1, &u));
    for (size_t bytes = 0;
         left > 0 && bytes < DOCUMENTS_OP_BYTES_MAX && u.len + 1 < OP_POINTS_MAX;) {
        const size_t k = --left;
        struct slice payload;
        const struct chunk_role role = { .facts = k > 0 || d->part > 0 ? &p->facts : NULL,
                                         .revision = revision };
        TRY(documents_payload(w->batch, d, k, &role, &w->scratch, &payload));
        documents_upsert_add(&u, k == 0 ? first_id(w, p, revision) : d->points[k], payload);
        documents_upsert_embed(w, &u, d, k);
        bytes += documents_chunk_bytes(w->batch, d, k);
    }
    TRY(draft_hide(&p->stored.draft, revision, &w->scratch));
    TRY(list_part(w, p, write, revision, left == 0));
    TRY(draft_write(w, &p->stored, &u, NULL, NULL, why));
    write->written = d->chunks_len - left;
    return left > 0 || d->is_last ? SHOAL_EEXISTS : SHOAL_OK;
}

/* --- committing ------------------------------------------------------------------------------- */

/* Makes sure that each part is still there. *is_stored: all but the first are the stored ones. */
static enum shoal_err check_parts(struct documents_writer *w, const struct part_plan *p,
                                  struct revision_list next, bool *is_stored, struct errbuf *why)
{
    static const struct shard_fetch nothing;
    const struct collection *all = NULL;
    struct query_records found;
    struct point_id *ids = arena_array(&w->scratch, next.len, sizeof(*ids));
    TRY_ALLOC(ids);
    *is_stored = next.len == p->stored.head.parts;
    for (size_t part = 0; part < next.len; part++) {
        const bool is_kept = may_keep(p, part, next.list[part]);
        if (!is_kept && !revisions_have(p->stored.draft.hidden, next.list[part])) {
            return refuse("another request has changed the document meanwhile", why);
        }
        *is_stored = *is_stored && (is_kept || part == 0);
        ids[part] = first_id(w, p, next.list[part]);
    }
    TRY(documents_unrestricted(w, &all, why));
    TRY(query_fetch(all, &w->ctx, ids, next.len, &nothing, &found, why));
    return found.len == next.len ? SHOAL_OK : refuse("an earlier part was deleted", why);
}

/* Gives the first point, which is staged or kept, what a head has besides. */
static enum shoal_err make_head(struct documents_writer *w, const struct part_plan *p,
                                struct revision_list next, struct slice staged, uint64_t version,
                                struct slice *out)
{
    const struct document_in *d = &p->d;
    const struct document_record record = { &p->stored.head, &p->stored.draft.upload.first,
                                            version };
    struct buf text;
    struct json_writer members;
    TRY(documents_without_record(staged, &w->scratch, &staged));
    json_begin_body(&members, &text, DOCUMENTS_PAYLOAD_MAX);
    documents_put_record(&members, w->batch, d, &p->facts, &record);
    JSON_ADD(&members, KV("chunks", d->first_chunk + d->chunks_len), KV("parts", next.len),
             KV_LIST(DOCUMENT_REVISIONS_MEMBER, next.list, next.len, json_slice_type));
    if (p->stored.draft.upload.has_tables) {
        documents_mark_tables(&members, staged);
    }
    json_end_object(&members);
    TRY(buf_keep(&text, &w->scratch, out));
    return documents_merge(staged, *out, &w->scratch, out);
}

/* If the stored version is the same, the upload only ends. */
static enum shoal_err commit(struct documents_writer *w, struct part_plan *p,
                             struct document_in *outcome, struct errbuf *why)
{
    const struct documents_head *head = &p->stored.head;
    const struct shard_fetch what = { .with_payload = true,
                                      .spaces = (1U << w->collection->schema.spaces_len) - 1 };
    struct document_commit c = { .next = { .list = p->stored.draft.upload.revisions.list,
                                           .len = p->d.part + (p->d.chunks_len > 0) } };
    const struct point_id staged_id = first_id(w, p, c.next.list[0]);
    const struct collection *all = NULL;
    struct query_records staged;
    struct documents_head first = { .parts = 1 };
    struct slice payload;
    bool is_stored = false;
    TRY(check_parts(w, p, c.next, &is_stored, why));
    TRY(documents_unrestricted(w, &all, why));
    TRY(query_fetch(all, &w->ctx, &staged_id, 1, &what, &staged, why));
    if (staged.len == 0) {
        return SHOAL_EEXISTS;
    }
    TRY(documents_head_read(staged.records->payload, &w->scratch, &first));
    uint64_t waiting = 0;
    TRY(is_stored ? documents_count_waiting(w, head, &waiting, why) : SHOAL_OK);
    outcome->was_there = head->is_there;
    outcome->is_unchanged = is_stored && slice_equal(first.part_hash, head->part_hash) &&
                            slice_equal(first.embedder, head->embedder) &&
                            (waiting == 0 || w->batch->ticket.len > 0) &&
                            documents_has_record(&p->d, &p->facts, head);
    if (outcome->is_unchanged) {
        outcome->version = head->record_version;
        p->stored.draft.is_open = false;
        return write_draft(w, p, why);
    }
    outcome->version = documents_next_version(head, clock_wall_ns(w->ctx.clock));
    TRY(make_head(w, p, c.next, staged.records->payload, outcome->version, &payload));
    TRY(documents_upsert_init(w, 3, &c.points));
    if (staged.records->vectors != NULL) {
        c.points.vectors[0] = *staged.records->vectors;
    }
    documents_upsert_add(&c.points, head->id, payload);
    if (point_id_compare(&staged_id, &head->id) != 0) {
        documents_upsert_add(&c.points, staged_id, SLICE_LIT(BLANK_PAYLOAD));
    }
    return documents_commit(w, &p->stored, &c, why);
}

/* Takes the next step. SHOAL_EEXISTS also if there are more. */
static enum shoal_err store_part(struct documents_writer *w, void *arg, struct errbuf *why)
{
    struct part_write *write = arg;
    struct part_plan p;
    TRY(plan_part(w, write->d, &p, why));
    if (p.is_committed) {
        write->d->is_unchanged = p.d.is_last;
        write->d->version = p.d.is_last ? p.stored.head.record_version : 0;
        return SHOAL_OK;
    }
    TRY(update_staged(w, &p, why));
    if (p.found.len > 0) {
        TRY(list_part(w, &p, write, p.found, true));
    } else if (p.d.chunks_len > 0) {
        return stage_chunks(w, &p, write, why);
    }
    return p.d.is_last ? commit(w, &p, write->d, why) : write_draft(w, &p, why);
}

enum shoal_err documents_store_part(struct documents_writer *w, struct document_in *d,
                                    struct errbuf *why)
{
    struct part_write write = { .d = d };
    if (d->chunks_len == 0 && !d->is_last) {
        return SHOAL_OK; /* It does not use up its number. */
    }
    documents_draw_revision(w->batch->gateway, write.revision);
    TRY(documents_retry(w, store_part, &write, why));
    if (d->is_last || write.has_losers) {
        draft_sweep(w, d->id);
    }
    return SHOAL_OK;
}
