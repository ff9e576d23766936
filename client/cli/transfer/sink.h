/* Sink: where `shoal export` puts points, page by page, in one format. Threads: one. */
#ifndef SHOAL_CLIENT_CLI_SINK_H
#define SHOAL_CLIENT_CLI_SINK_H

#include "client/cli/transfer/description.h"

#include <stdio.h>

struct sink {
    enum shoal_err (*put)(struct sink *s, const struct shoal_block *points, struct errbuf *why);
    /* Completes the file and frees the sink, also on failure. */
    enum shoal_err (*finish)(struct sink *s, struct errbuf *why);
    uint64_t left_out; /* points without the vector that the format is for */
};

/* All is borrowed for the sink's life. */
struct sink_config {
    struct export_description *collection; /* with the vectors that are exported */
    struct arena *arena;
    enum transfer_format format;
    const char *path; /* for Parquet */
    FILE *file;       /* for the others */
    FILE *ids;        /* gets those of a matrix as a .npy list; may be NULL */
    bool has_uuids;   /* Some point has one as its id. */
    bool is_resumed;  /* The file has its description already. */
};

/* *out is to be finished also after a failure, unless it is NULL. */
typedef enum shoal_err sink_open_fn(const struct sink_config *config, struct sink **out,
                                    struct errbuf *why);
/* Whole points, a JSON object a line; the one vector of a matrix; whole points in columns. */
sink_open_fn sink_open_lines, sink_open_matrix, sink_open_parquet;

/* Returns NULL if no point of the block has the vector. */
static inline const struct shoal_vectors *sink_find_vectors(const struct shoal_block *points,
                                                            struct slice name)
{
    for (size_t i = 0; i < points->vectors_len; i++) {
        if (slice_is(name, points->vectors[i].name)) {
            return &points->vectors[i];
        }
    }
    return NULL;
}

static inline bool sink_has_vector(const struct shoal_vectors *v, size_t point)
{
    return v != NULL && (v->present == NULL || v->present[point]);
}

static inline const char *sink_payload(const struct shoal_block *points, size_t point)
{
    return points->payloads == NULL || points->payloads[point] == NULL ? "{}"
                                                                       : points->payloads[point];
}

#endif
