/* The series of a shard, by its id and its collection. */
#include "shard/shard_private.h"

#include <inttypes.h>
#include <stdio.h>

#define SERIES(field, name, help)                         \
    {                                                     \
        offsetof(struct shard_metrics, field), name, help \
    }
#define LEN(array) (sizeof(array) / sizeof((array)[0]))

struct shard_series {
    size_t offset; /* in struct shard_metrics */
    const char *name;
    const char *help;
};

static const struct shard_series counters[] = {
    SERIES(applied_ops, "shoal_shard_applied_ops_total", "Operations applied to a shard."),
    SERIES(reads, "shoal_shard_reads_total", "Reads that a replica was asked for."),
    SERIES(refused_ops, "shoal_shard_refused_ops_total",
           "Operations refused when they were applied."),
    SERIES(recall_sampled, "shoal_recall_neighbours_sampled_total",
           "True neighbours of sampled searches, up to ten each."),
    SERIES(recall_found, "shoal_recall_neighbours_found_total",
           "Those of them that the searches found: recall@10 is found / sampled."),
    SERIES(scrub_bytes, "shoal_scrub_bytes_total",
           "Bytes of segments read again in the background."),
    SERIES(scrub_damaged, "shoal_scrub_damaged_total",
           "Segments and states in which that found damage."),
};

static const struct shard_series gauges[] = {
    SERIES(points, "shoal_shard_points", "Points in a shard."),
    SERIES(status, "shoal_shard_optimizer_status",
           "0 green, 1 yellow (building), 2 grey (waits to build), 3 red (out of service)."),
    SERIES(pending_rows, "shoal_shard_pending_rows", "Rows that wait to be sealed."),
    SERIES(pending_segments, "shoal_shard_pending_segments", "Segments to be merged next."),
    SERIES(disk_bytes, "shoal_shard_disk_bytes", "Bytes of a shard's files."),
    SERIES(effort_factor, "shoal_recall_effort_factor",
           "Greatest factor by which live recall has changed the effort of searches."),
    SERIES(scrub_complete, "shoal_scrub_complete_timestamp_seconds",
           "Unix time since which each segment was read whole and found sound; 0: one is damaged."),
};

static const struct shard_series histograms[] = {
    SERIES(apply_seconds, "shoal_shard_apply_seconds", "Time to apply one batch of operations."),
    SERIES(pace_seconds, "shoal_shard_write_held_back_seconds",
           "Time that a write was held back because building was behind."),
};

static struct metric_desc desc_of(const struct shard_series *series,
                                  const struct metric_label *labels, size_t labels_len)
{
    return (struct metric_desc){
        .name = series->name, .help = series->help, .labels = labels, .labels_len = labels_len
    };
}

/* Where the series' pointer lies. */
static void *place_of(struct shard *s, const struct shard_series *series)
{
    return (char *)&s->metrics + series->offset;
}

static struct metric_label own_label(const struct shard *s, char id[24])
{
    (void)snprintf(id, 24, "%" PRIu64, s->config.id);
    return (struct metric_label){ .name = "shard", .value = id };
}

/* A metric that cannot be made is NULL, which every update takes. */
void shard__metrics_open(struct shard *s)
{
    struct metrics *m = s->config.metrics;
    char id[24];
    const struct metric_label labels[] = {
        own_label(s, id),
        { .name = "collection", .value = s->config.collection },
    };
    const size_t labels_len = s->config.collection == NULL ? 1 : 2;
    for (size_t i = 0; m != NULL && i < LEN(counters); i++) {
        const struct metric_desc desc = desc_of(&counters[i], labels, labels_len);
        (void)metrics_counter(m, &desc, place_of(s, &counters[i]));
    }
    for (size_t i = 0; m != NULL && i < LEN(gauges); i++) {
        const struct metric_desc desc = desc_of(&gauges[i], labels, labels_len);
        (void)metrics_gauge(m, &desc, place_of(s, &gauges[i]));
    }
    for (size_t i = 0; m != NULL && i < LEN(histograms); i++) {
        const struct metric_desc desc = desc_of(&histograms[i], labels, labels_len);
        (void)metrics_seconds(m, &desc, place_of(s, &histograms[i]));
    }
    metric_set(s->metrics.effort_factor, 1);
}

void shard__metrics_close(struct shard *s)
{
    char id[24];
    if (s->config.metrics != NULL && s->state != NULL) {
        const struct metric_label label = own_label(s, id);
        metrics_remove(s->config.metrics, &label);
    }
}
