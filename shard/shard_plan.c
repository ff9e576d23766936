/* What a search did, in words for its trace. */
#include "shard/shard_search.h"

#include <math.h>
#include <stdio.h>

/* Each adds to the plan's text as much as fits. */
static void put_words(struct shard_plan *p, const char *words)
{
    (void)slice_put(p->text, sizeof(p->text), strlen(p->text), slice_from_str(words));
}

static void put_number(struct shard_plan *p, const char *before, uint64_t n, const char *after)
{
    char room[SLICE_DECIMAL_MAX];
    size_t len = slice_put(p->text, sizeof(p->text), strlen(p->text), slice_from_str(before));
    len = slice_put(p->text, sizeof(p->text), len, slice_decimal(n, room));
    (void)slice_put(p->text, sizeof(p->text), len, slice_from_str(after));
}

/* Payloads that were read because no index says what they hold. */
static void write_asked(const struct search *s)
{
    if (s->trace.asked == 0) {
        return;
    }
    put_number(s->plan, "; ", s->trace.asked, " payloads read");
    if (s->trace.unindexed > 0) {
        put_words(s->plan, ", no index answers ");
        put_words(s->plan, s->trace.key);
    }
}

static void write_indexes(struct shard_plan *p)
{
    if (p->lists == 0 || p->lists == p->segments) {
        put_number(p, p->lists == 0 ? "graph of " : "lists of ", p->segments, " segments");
    } else {
        put_number(p, "graph of ", p->segments - p->lists, " segments");
        put_number(p, ", lists of ", p->lists, "");
    }
    if (p->scanned > 0) {
        put_number(p, ", scan of ", p->scanned, " rows");
    }
}

void search__write_plan(const struct search *s)
{
    struct shard_plan *p = s->plan;
    p->text[0] = '\0';
    if (search_is_lazy(s)) {
        p->matched = (uint64_t)llround((double)s->trace.share * (double)p->matched);
    }
    if (s->filtered || search_is_lazy(s)) {
        put_number(p, search_is_lazy(s) ? "filter about " : "filter ", p->matched, " of ");
        put_number(p, "", s->g->points, " -> ");
    }
    if (p->segments > 0) {
        write_indexes(p);
    } else {
        put_words(p, s->filtered && p->matched == 0 ? "nothing" : "exact scan");
    }
    if (s->tenant_graphs > 0) {
        put_number(p, ", ", s->tenant_graphs, " of them the tenant's own");
    }
    if (p->effort > 0) {
        char recall[32];
        (void)snprintf(recall, sizeof(recall), "%.3f", (double)p->recall);
        put_number(p, " at effort ", p->effort, ", recall ");
        put_words(p, recall);
    }
    if (s->is_patient && p->segments > 0) {
        put_words(p, ", until no more hits came");
    }
    if (s->shared_segments > 0) {
        put_number(p, ", shared in ", s->shared_segments, " segments");
    }
    if (s->pass.steps > 0) {
        put_number(p, ", continued to ", s->k, " rows");
    }
    if (s->k < s->q->k) {
        put_number(p, " for its share of ", s->k, " hits");
    }
    write_asked(s);
}
