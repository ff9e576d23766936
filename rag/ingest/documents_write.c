#include "rag/ingest/documents_write.h"

#include "base/hash.h"
#include "base/log.h"
#include "base/point/hidden_members.h"
#include "query/own.h"
#include "server/directory/directory_version.h"
#include "server/documents/payload.h"
#include "server/gateway/gateway_config.h"
#include "shard/filter/filter_term.h"

/* When the same guards fail so often, the head that they name is hidden from the caller. */
#define REFUSALS_MAX 16u

void documents_writer_init(struct documents_writer *w, const struct documents_batch *b,
                           const struct collection *c, const uint8_t op_id[OP_ID_LEN])
{
    *w = (struct documents_writer){ .batch = b, .collection = c, .ctx = *b->ctx };
    arena_init(&w->scratch, b->ctx->arena->max);
    w->ctx.arena = &w->scratch;
    w->ctx.latest = true;
    w->is_upgraded = directory_version(gateway_parts(b->gateway)->directory) >= CLUSTER_0_7;
    w->ctx.sees_hidden = w->is_upgraded;
    memcpy(w->op_id, op_id, OP_ID_LEN);
}

void documents_writer_release(struct documents_writer *w)
{
    collection_unref(w->held);
    arena_release(&w->scratch);
}

enum shoal_err documents_refuse_taken(struct errbuf *why)
{
    return err_set(why, SHOAL_ECONFLICT,
                   "the id of the document's first point is taken in this collection");
}

enum shoal_err documents_retry(struct documents_writer *w, documents_attempt_fn *attempt, void *arg,
                               struct errbuf *why)
{
    while (clock_mono_ns(w->ctx.clock) < w->ctx.deadline_ns) {
        arena_reset(&w->scratch);
        const enum shoal_err rc = attempt(w, arg, why);
        if (rc != SHOAL_EEXISTS) {
            return rc;
        }
        if (w->refusals >= REFUSALS_MAX) {
            return documents_refuse_taken(why);
        }
        err_clear(why);
    }
    return err_set(why, SHOAL_ETIMEOUT, "the deadline passed before the documents were written");
}

/* --- reading ---------------------------------------------------------------------------------- */

enum shoal_err documents_read_heads(struct documents_writer *w, const struct slice *ids, size_t len,
                                    struct documents_head *out, struct errbuf *why)
{
    TRY(documents_head_fetch_to_write(w->batch->gateway, w->collection, &w->ctx, ids, len, out,
                                      why));
    const uint64_t now_s = clock_wall_ns(w->ctx.clock) / NS_PER_S;
    for (struct documents_head *h = out; h < out + len; h++) {
        if (h->expires_at != 0 && h->expires_at <= now_s) {
            *h = (struct documents_head){ .id = h->id,
                                          .version = h->version,
                                          .record_version = h->record_version,
                                          .own_revision = h->own_revision,
                                          .revisions = h->revisions,
                                          .revisions_len = h->revisions_len,
                                          .parts = h->parts,
                                          .points = h->points,
                                          .points_len = h->points_len };
        }
    }
    return SHOAL_OK;
}

/* Gives the whole collection the owner that `c` has, or keeps it from tenants as `c` is. */
static enum shoal_err confine_alike(const struct collection *c, struct collection **held,
                                    struct errbuf *why)
{
    const struct own_restriction no_tenants = { .without_tenant = true };
    struct collection *part = *held = (struct collection *)collection_whole(c);
    collection_ref(*held);
    if (collection_owner(c).len > 0) {
        TRY(collection_confine(*held, collection_owner(c), &part, why));
    } else if (collection_hides_tenants(c)) {
        TRY(collection_restrict(*held, &no_tenants, &part, why));
    }
    *held = part;
    return SHOAL_OK;
}

enum shoal_err documents_unrestricted(struct documents_writer *w, const struct collection **out,
                                      struct errbuf *why)
{
    const struct collection *c = w->collection;
    struct arena *arena = w->batch->ctx->arena;
    *out = collection_is_confined(c) ? w->unrestricted : c;
    if (!collection_is_confined(c) || w->unrestricted != NULL) {
        return SHOAL_OK;
    }
    TRY(confine_alike(c, &w->held, why));
    w->unrestricted = w->held;
    if (w->held->wants_key) {
        struct slice *keys = arena_array(arena, c->groups_len, sizeof(*keys));
        TRY_ALLOC(keys);
        for (size_t i = 0; i < c->groups_len; i++) {
            keys[i] = collection_group_key(c, i);
        }
        const struct collection_keys chosen = { .list = keys, .len = c->groups_len };
        TRY(collection_choose(w->held, &chosen, arena, &w->unrestricted, why));
    }
    *out = w->unrestricted;
    return SHOAL_OK;
}

/* --- ops -------------------------------------------------------------------------------------- */

enum shoal_err documents_write(struct documents_writer *w, struct guarded_op op,
                               struct query_written *out, struct errbuf *why)
{
    static const uint8_t no_id[OP_ID_LEN];
    struct query_written written;
    const struct collection *c = w->collection;
    const struct rand_source *r = gateway_rand(w->batch->gateway);
    if (memcmp(op.op.id, no_id, OP_ID_LEN) == 0) {
        r->fill(r->arg, op.op.id, OP_ID_LEN);
    }
    if (op.is_unrestricted) {
        TRY(documents_unrestricted(w, &c, why));
    }
    const enum shoal_err rc = query_write_guarded(c, &w->ctx, &op.op, op.guards, op.guards_len,
                                                  out != NULL ? out : &written, why);
    if (rc == SHOAL_EEXISTS) {
        uint64_t hash = 0;
        for (size_t i = 0; i < op.guards_len; i++) {
            hash = hash64_seeded(&op.guards[i].version, sizeof(uint64_t), hash);
        }
        w->refusals = hash == w->refused_guards ? w->refusals + 1 : 1;
        w->refused_guards = hash;
    }
    return rc;
}

static enum shoal_err write_to_head(struct documents_writer *w, enum op_kind kind,
                                    const struct documents_head *head, struct slice payload,
                                    struct errbuf *why)
{
    const struct shard_guard guard = documents_guard(head);
    const struct op op = {
        .kind = kind, .points_len = 1, .points = &head->id, .payloads = &payload
    };
    return documents_write(w, (struct guarded_op){ op, &guard, 1, false }, NULL, why);
}

enum shoal_err documents_set_members(struct documents_writer *w, const struct documents_head *head,
                                     struct slice json, struct errbuf *why)
{
    return write_to_head(w, OP_SET_PAYLOAD, head, json, why);
}

enum shoal_err documents_attach(struct documents_writer *w, const struct documents_head *head,
                                struct slice bytes, struct errbuf *why)
{
    return write_to_head(w, OP_ATTACH, head, bytes, why);
}

/* --- upserts ---------------------------------------------------------------------------------- */

enum shoal_err documents_upsert_init(struct documents_writer *w, size_t room,
                                     struct upsert_points *out)
{
    *out =
        (struct upsert_points){ .ids = arena_array(&w->scratch, room, sizeof(*out->ids)),
                                .payloads = arena_array(&w->scratch, room, sizeof(*out->payloads)),
                                .vectors = arena_array(&w->scratch, room, sizeof(*out->vectors)) };
    return out->ids == NULL || out->payloads == NULL || out->vectors == NULL ? SHOAL_ENOMEM
                                                                             : SHOAL_OK;
}

void documents_upsert_add(struct upsert_points *u, struct point_id id, struct slice payload)
{
    u->ids[u->len] = id;
    u->payloads[u->len++] = payload;
}

void documents_upsert_embed(const struct documents_writer *w, struct upsert_points *u,
                            const struct document_in *d, size_t chunk)
{
    struct vectors *v = &u->vectors[u->len - 1];
    v->of[w->batch->space] = d->vectors[chunk];
    if (d->standby_vectors != NULL) {
        v->of[w->batch->standby_space] = d->standby_vectors[chunk];
    }
}

struct op documents_upsert_op(const struct documents_writer *w, const struct upsert_points *u)
{
    struct op op = { .kind = OP_UPSERT,
                     .points_len = u->len,
                     .points = u->ids,
                     .vectors = u->vectors,
                     .payloads = u->payloads };
    for (uint32_t n = 0; n < w->collection->schema.spaces_len; n++) {
        const struct space *space = &w->collection->schema.spaces[n];
        for (uint32_t i = 0; i < u->len && op.of[n].dim == 0; i++) {
            if (u->vectors[i].of[n] != NULL) {
                op.of[n] = (struct op_space){ space->kind, space->dim };
            }
        }
    }
    return op;
}

/* A later version may have taken the id of a blank, and then the point names its document. */
static enum shoal_err drop_blanks(struct documents_writer *w, const struct upsert_points *u,
                                  const struct query_written *written, struct errbuf *why)
{
    struct point_id *ids = arena_array(&w->scratch, u->len, sizeof(*ids));
    size_t len = 0;
    TRY_ALLOC(ids);
    for (size_t i = 0; i < u->len; i++) {
        ids[len] = u->ids[i];
        len += slice_is(u->payloads[i], BLANK_PAYLOAD);
    }
    if (len == 0) {
        return SHOAL_OK;
    }
    const struct shard_guard guard = { .id = ids[0], .version = written->operation_id };
    struct guarded_op op = { { .kind = OP_DELETE }, &guard, 1, true };
    TRY(filter_build(WHERE_ALL(WHERE_HAS_ID(ids, len), WHERE_EMPTY(PAYLOAD_DOCUMENT)), &w->scratch,
                     &op.op.filter));
    return documents_write(w, op, NULL, why);
}

void documents_drop_blanks(struct documents_writer *w, const struct upsert_points *u,
                           const struct query_written *written)
{
    struct errbuf why = { 0 };
    const enum shoal_err rc = drop_blanks(w, u, written, &why);
    if (rc != SHOAL_OK && rc != SHOAL_EEXISTS) {
        log_info("blank points are left to expire", LOG_STR("collection", w->collection->name),
                 LOG_ERR(rc, &why));
    }
}
