#include "rag/ingest/documents_commit.h"

#include "base/array.h"
#include "base/json/json_literal.h"
#include "base/point/hidden_members.h"
#include "query/own.h"
#include "rag/ingest/documents_cache.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_term.h"

bool documents_needs_draft(const struct stored_document *s)
{
    return s->draft.guard.version != 0 || s->head.own_revision.len > 0 || s->head.parts > 1;
}

enum shoal_err documents_own_points(const struct stored_document *list, size_t len,
                                    struct arena *arena, const struct filter **out)
{
    struct scalar *names = arena_array(arena, len, sizeof(*names));
    struct point_id *heads = arena_array(arena, len, sizeof(*heads));
    struct point_id *points = NULL;
    size_t points_len = 0;
    size_t cap = 0;
    if (names == NULL || heads == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        const struct documents_head *h = &list[i].head;
        names[i] = (struct scalar){ .kind = SCALAR_TEXT, .text = list[i].id };
        heads[i] = h->id;
        TRY(ARRAY_PUSH(arena, points, points_len, &cap, h->id));
        TRY(ARRAY_SPLICE(arena, points, points_len, &cap, points_len, h->points, h->points_len));
    }
    return filter_build(
        WHERE_ALL(WHERE_HAS_ID(points, points_len),
                  WHERE_ANY(WHERE_HAS_ID(heads, len), WHERE_IN(PAYLOAD_DOCUMENT, names, len))),
        arena, out);
}

/* The points of a small document have no revision. They get one, which changes nothing for reads,
 * so that the draft can hide them. */
static enum shoal_err give_revision(struct documents_writer *w, const struct stored_document *s,
                                    struct errbuf *why)
{
    const struct shard_guard guard = documents_guard(&s->head);
    char revision[DOCUMENTS_DIGEST_LEN + 1];
    struct slice patch;
    struct guarded_op op = { { .kind = OP_SET_PAYLOAD, .payloads = &patch }, &guard, 1, true };
    documents_draw_revision(w->batch->gateway, revision);
    TRY(JSON_BUILD_IN(&w->scratch, &patch, KV(REVISION_MEMBER, revision)));
    TRY(documents_own_points(s, 1, &w->scratch, &op.op.filter));
    return documents_write(w, op, NULL, why);
}

static enum shoal_err save_vectors(struct documents_writer *w, const struct documents_head *head,
                                   uint32_t part, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(w->scratch.max);
    struct query_context ctx = w->ctx;
    struct documents_head first = *head;
    ctx.arena = &arena;
    if (w->batch->cache == NULL || !head->is_there) {
        return SHOAL_OK;
    }
    if (part > 0) {
        TRY(documents_head_fetch_part(w->collection, &ctx, head, part, &first, why));
    }
    documents_cache_save(w, &first, NULL);
    return SHOAL_OK;
}

enum shoal_err documents_commit(struct documents_writer *w, struct stored_document *s,
                                struct document_commit *commit, struct errbuf *why)
{
    struct document_draft *draft = &s->draft;
    const struct revision_list hidden = draft->hidden;
    TRY(draft_check_cluster(w->batch->gateway, why));
    if (s->head.points_len > 1 && s->head.own_revision.len == 0) {
        TRY(give_revision(w, s, why));
        return SHOAL_EEXISTS;
    }
    *draft = (struct document_draft){ .guard = draft->guard };
    for (size_t i = 0; i < hidden.len; i++) {
        if (!revisions_have(commit->next, hidden.list[i])) {
            TRY(draft_hide(draft, hidden.list[i], &w->scratch));
        }
    }
    for (uint32_t part = 0; part == 0 || part < s->head.revisions_len; part++) {
        const struct slice revision = documents_revision_of(&s->head, part);
        if (!revisions_have(commit->next, revision)) {
            TRY(save_vectors(w, &s->head, part, why));
            TRY(revision.len == 0 ? SHOAL_OK : draft_hide(draft, revision, &w->scratch));
        }
    }
    TRY(draft_write(w, s, &commit->points, commit->op_id, &commit->written, why));
    documents_drop_blanks(w, &commit->points, &commit->written);
    return SHOAL_OK;
}
