#include "rag/migrate/layout_step.h"

#include "base/json/json_members.h"
#include "rag/document_keys.h"
#include "rag/migrate/former_ids.h"
#include "rag/migrate/stored_point.h"
#include "rag/migrate/unit_move.h"
#include "rag/payload_index.h"
#include "server/documents/layout.h"
#include "server/documents/payload.h"

#define PAGE_LEN 64
#define PAGE_BYTES_MAX (1U << 30)

/* Collections that were made for documents have the index of first chunks. Chunks have had digests
 * since long after their ids changed. */
static bool may_be_due(const struct query_info *info)
{
    const struct shard_field *chunks = payload_index_find(info, PAYLOAD_CHUNK);
    const struct shard_field *digests = payload_index_find(info, DOCUMENTS_DIGEST);
    return chunks != NULL && chunks->points > (digests == NULL ? 0 : digests->points);
}

/* A head whose owner is not known is moved by that owner's next write. */
static enum shoal_err move_document(struct migration_run *run, const struct collection *c,
                                    const struct shard_record *head, struct arena *arena)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf owner = buf_make(STORED_OWNER_BYTES_MAX);
    struct named_points points;
    TRY(payload_parse(head->payload, &doc));
    const struct slice document = json_string_or(json_root(doc), PAYLOAD_DOCUMENT, "");
    TRY(former_points_read(json_root(doc), arena, &points));
    if (points.len == 0 || !stored_point_is_head(&head->id, json_root(doc), &owner)) {
        return owner.failed == SHOAL_ENOMEM ? SHOAL_ENOMEM : SHOAL_OK;
    }
    struct unit_move move = { .collection = c, .owner = buf_slice(&owner) };
    const bool is_due = former_layout_remains(move.owner, &head->id, &points);
    const uint32_t parts = stored_head_parts(json_root(doc));
    for (uint32_t part = is_due ? 0 : 1;
         part == 0 || (part < parts && part < run->info->sum.points); part++) {
        TRY(migration_run_continue(run));
        move.key = documents_key(document, part, arena);
        TRY_ALLOC(move.key.data);
        TRY_PREFIX(unit_move(run->gateway, &move, migration_run_deadline_ns(run), run->why),
                   run->why, "document `%.*s`", (int)document.len, document.data);
    }
    return SHOAL_OK;
}

static enum shoal_err move_group(struct migration_run *run, const struct collection *c)
{
    struct query_records page = { .has_next = true };
    struct point_id offset;
    for (bool is_first = true; page.has_next; is_first = false) {
        SCOPED(arena_release) struct arena arena = arena_make(PAGE_BYTES_MAX);
        const struct query_context ctx = { .clock = gateway_clock(run->gateway),
                                           .deadline_ns = migration_run_deadline_ns(run),
                                           .arena = &arena,
                                           .latest = true };
        struct shard_scroll scroll = { .offset = is_first ? NULL : &offset,
                                       .limit = PAGE_LEN,
                                       .what.with_payload = true };
        TRY(migration_run_continue(run));
        TRY(documents_beginnings(NULL, &arena, &scroll.filter));
        TRY(query_scroll(c, &ctx, &scroll, &page, run->why));
        offset = page.next;
        for (size_t i = 0; i < page.len; i++) {
            TRY(move_document(run, c, &page.records[i], &arena));
        }
    }
    return SHOAL_OK;
}

const struct migration_step layout_step = { .name = "layout",
                                            .may_be_due = may_be_due,
                                            .run = move_group };
