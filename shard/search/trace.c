#include "shard/search/trace.h"

#include <math.h>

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

/* As "%.3f" for 0..1. That format takes more time than to plan the search. */
static void put_recall(struct shard_plan *p, float recall)
{
    long left = lrint((double)recall * 1000);
    char text[] = "0.000";
    for (size_t i = strlen(text) - 1; i > 1; i--, left /= 10) {
        text[i] = (char)('0' + (left % 10));
    }
    text[0] = (char)('0' + left);
    put_words(p, text);
}

/* Payloads that were read because no index says what they hold. */
static void write_asked(struct shard_plan *p, const struct filter_trace *filter, uint64_t judged)
{
    if (filter->asked + judged == 0) {
        return;
    }
    put_number(p, "; ", filter->asked + judged, " payloads read");
    if (filter->unindexed > 0) {
        put_words(p, ", no index answers ");
        put_words(p, filter->key);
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

static void write_rows(struct shard_plan *p, const struct search_scope *s)
{
    const bool is_lazy = s->filter.is_lazy;
    p->matched = search__scope_len(s);
    if (is_lazy) {
        p->matched = (uint64_t)llround((double)s->filter.share * (double)p->matched);
    }
    if (s->is_narrowed || is_lazy) {
        put_number(p, is_lazy ? "filter about " : "filter ", p->matched, " of ");
        put_number(p, "", s->g->points, " -> ");
    }
    if (p->segments > 0) {
        write_indexes(p);
    } else {
        put_words(p, s->is_narrowed && p->matched == 0 ? "nothing" : "exact scan");
    }
}

static void write_reads(struct shard_plan *p, const struct search_plan *plan)
{
    uint32_t tenant_graphs = 0;
    for (size_t i = 0; i < plan->reads_len; i++) {
        const struct search_read *read = &plan->reads[i];
        tenant_graphs += read->way == SEARCH_WAY_TENANT_GRAPH;
        if (read->stated_effort > 0) {
            p->recall = p->effort == 0 ? read->measured_recall
                                       : fminf(p->recall, read->measured_recall);
            p->effort = read->stated_effort > p->effort ? read->stated_effort : p->effort;
        }
    }
    if (tenant_graphs > 0) {
        put_number(p, ", ", tenant_graphs, " of them the tenant's own");
    }
    if (p->effort > 0) {
        put_number(p, " at effort ", p->effort, ", recall ");
        put_recall(p, p->recall);
    }
}

static void write_step(struct shard_plan *p, const struct search_step *step)
{
    const struct search_plan *plan = step->plan;
    if (plan->is_patient && p->segments > 0) {
        put_words(p, ", until no more hits came");
    }
    if (step->tally.shared > 0) {
        put_number(p, ", shared in ", step->tally.shared, " segments");
    }
    if (plan->before.depth > 0) {
        put_number(p, ", continued to ", plan->k, " rows");
    }
    if (plan->k < plan->limit) {
        put_number(p, " for its share of ", plan->k, " hits");
    }
}

void search__trace_step(struct search_trace *trace, const struct search_step *step)
{
    const struct search_scope *s = step->plan->scope;
    struct shard_plan *p = trace->out;
    trace->payloads += step->tally.payloads;
    if (step->outcome.repeat != SEARCH_DONE && step->outcome.repeat != SEARCH_WINNER_IS_GONE) {
        return;
    }
    *p = (struct shard_plan){ .segments = step->tally.segments,
                              .lists = step->tally.lists,
                              .scanned = step->tally.scanned };
    if (s->ranking == SEARCH_BY_TEXT) {
        put_number(p, "texts by ", s->q->text.len, " words");
    } else if (s->q->ids != NULL) {
        p->matched = s->q->ids_len;
        put_number(p, "", s->q->ids_len, " points compared");
    } else {
        write_rows(p, s);
        write_reads(p, step->plan);
        write_step(p, step);
        write_asked(p, &s->filter.trace, trace->payloads);
    }
}
