#include "rag/background/source_stamps.h"

#include "base/log.h"
#include "base/scope.h"
#include "query/readers.h"
#include "rag/background/source_marks.h"
#include "server/catalog/settings_access.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_term.h"

#define PAGE_POINTS 1000

enum shoal_err source_stamps_adopt(struct service_store *store, struct call *call)
{
    struct source_job *job = (struct source_job *)store;
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    SCOPED(access_rules_free) struct access_rules *stamps = NULL;
    const struct catalog_collection *c = catalog_map_find(m, call->names[0]);
    struct collection_settings s = { .shards = 0 };
    struct slice entry = { 0 };
    if (c == NULL || c->shards_len == 0 || c->shards[0].id == job->rules.adopted) {
        return SHOAL_OK;
    }
    TRY(settings_parse(slice_from_str(c->settings), call->arena, &s, &call->why));
    TRY(source_rules_pick(job, s.access.stamps, false, call->arena, &entry));
    TRY(access_rules_new(entry, &stamps, &call->why));
    if (s.takes_readers) {
        TRY(source_marks_adopt(call, m, job->key, stamps));
    }
    job->rules.adopted = c->shards[0].id;
    return SHOAL_OK;
}

/* Makes the condition for points that were made of a file below a root, and have just this list. */
static enum shoal_err stamped_with(const struct path_rules *paths, const struct rule_readers *list,
                                   struct arena *arena, const struct filter **out)
{
    const bool names_some = list != NULL && list->len > 0;
    const size_t len = names_some ? list->len : 1;
    struct filter_term *roots = arena_array(arena, paths->roots_len, sizeof(*roots));
    struct filter_term *each = arena_array(arena, len, sizeof(*each));
    struct scalar *names = arena_array(arena, len, sizeof(*names));
    TRY_ALLOC(roots);
    TRY_ALLOC(each);
    TRY_ALLOC(names);
    for (size_t i = 0; i < paths->roots_len; i++) {
        roots[i] = WHERE_PREFIX(PAYLOAD_SOURCE, paths->roots[i].text);
    }
    for (size_t i = 0; i < len; i++) {
        const struct slice name = names_some ? list->names[i] : SLICE_LIT("nobody");
        names[i] = (struct scalar){ .kind = SCALAR_TEXT, .text = name };
        each[i] = WHERE_IS(READERS_MEMBER, name);
    }
    return filter_build(WHERE_ALL(WHERE_ANY_OF(roots, paths->roots_len),
                                  WHERE_TERM(.kind = TERM_ALL, .terms = each, .len = len),
                                  WHERE_NONE(WHERE_NOT_IN(READERS_MEMBER, names, len))),
                        arena, out);
}

/* The shard tests each point again as it writes, so a list that was changed meanwhile stays. */
static enum shoal_err unstamp_page(struct source_rules *r, const struct collection *c,
                                   const struct query_context *ctx, struct errbuf *why)
{
    const struct access_entry *e = r->stamps->entries;
    const struct rule_readers *list = r->unstamped < e->paths.len ? &e->readers[r->unstamped]
                                                                  : NULL;
    const struct slice keys = SLICE_LIT("[\"" READERS_MEMBER "\"]");
    const struct filter *parts[3] = { NULL, NULL, NULL };
    struct op op = { .kind = OP_DELETE_PAYLOAD, .payloads = &keys };
    struct shard_scroll q = { .limit = PAGE_POINTS };
    struct query_records page = { .len = 0 };
    struct query_written written;
    if (list == NULL || list->json.len > 0) { /* A rule for everybody made no stamps. */
        TRY(source_rules_filter(e, r->unstamped, ctx->arena, &parts[0]));
        TRY(stamped_with(&e->paths, list, ctx->arena, &parts[1]));
        TRY(filter_all(parts, 2, ctx->arena, &q.filter));
        TRY(query_scroll(c, ctx, &q, &page, why));
    }
    if (page.len == 0) {
        r->unstamped++;
        return SHOAL_OK;
    }
    struct point_id *ids = arena_array(ctx->arena, page.len, sizeof(*ids));
    TRY_ALLOC(ids);
    for (size_t i = 0; i < page.len; i++) {
        ids[i] = page.records[i].id;
    }
    TRY(filter_has_id(ids, page.len, ctx->arena, &parts[2]));
    TRY(filter_all(parts, 3, ctx->arena, &op.filter));
    return query_write(c, ctx, &op, SHARD_VISIBLE, &written, why);
}

static enum shoal_err retire(void *job, struct collection_settings *s, struct arena *arena,
                             struct errbuf *why)
{
    struct slice patch;
    (void)why;
    TRY(source_rules_pick(job, s->access.stamps, true, arena, &patch));
    return settings_access_patch(&s->access.stamps, patch, arena);
}

bool source_stamps_remove(struct source_job *job)
{
    SCOPED(collection_unref) struct collection *c = source_job_collection(job);
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    const struct query_context ctx = source_job_context(job, &arena);
    struct errbuf why = { 0 };
    if (c == NULL) {
        return false;
    }
    const enum shoal_err rc = job->rules.unstamped <= job->rules.stamps->entries->paths.len
                                  ? unstamp_page(&job->rules, c, &ctx, &why)
                                  : gateway_change_collection(job->gateway, job->collection, retire,
                                                              job, ctx.deadline_ns, &why);
    if (rc != SHOAL_OK) {
        log_warn("passages still have copies of their source's rules; it is tried again",
                 LOG_STR("source", job->key), LOG_ERR(rc, &why));
    }
    return rc == SHOAL_OK;
}
