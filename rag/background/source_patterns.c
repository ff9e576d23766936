#include "rag/background/source_patterns.h"

#include "base/hash.h"
#include "base/scope.h"

#include <string.h>

static void check_next(struct source_rules *r, const struct collection *c,
                       const struct query_context *ctx)
{
    struct access_entry first = *r->own->entries;
    const struct path_pattern *p = first.paths.patterns;
    const struct filter *filter = NULL;
    struct errbuf why = { 0 };
    uint64_t points = 0;
    while (r->checked < first.paths.len && (strpbrk(p[r->checked].text.data, "*?[\\") == NULL ||
                                            slice_is(p[r->checked].text, "/*"))) {
        r->checked++;
    }
    if (r->checked >= first.paths.len) {
        r->unmatched = 0;
        r->checked = SIZE_MAX;
        return;
    }
    first.paths.len = r->checked + 1; /* Later patterns may overrule it. */
    if (source_rules_filter(&first, r->checked, ctx->arena, &filter) == SHOAL_OK &&
        query_count(c, ctx, filter, &points, &why) == SHOAL_OK) {
        r->unmatched = points == 0 ? first.paths.len : atomic_load(&r->unmatched);
        r->checked = points == 0 ? SIZE_MAX : first.paths.len;
    }
}

void source_patterns_check(struct source_job *job, const struct source_status *s)
{
    struct source_rules *r = &job->rules;
    const uint64_t facts[] = { s->of.documents, s->of.sums.stored, s->of.sums.removed };
    const uint64_t round = hash64(facts, sizeof(facts));
    if (r->checked == 0 || (r->checked == SIZE_MAX && r->round != round)) {
        r->checked = 0;
        r->round = round;
    }
    if (r->own == NULL || r->checked == SIZE_MAX || s->state != SOURCE_CURRENT) {
        return;
    }
    SCOPED(collection_unref) struct collection *c = source_job_collection(job);
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    const struct query_context ctx = source_job_context(job, &arena);
    if (c != NULL) {
        check_next(r, c, &ctx);
    }
}
