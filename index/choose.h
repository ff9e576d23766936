/* Choose: whether a graph or lists are faster over given rows.
 *
 * Lists that have sketches are: of words, sentences and pictures from 10,000 rows on they were as
 * fast to three times as fast, and are built sooner. Where they would have none, it depends.
 *
 * In rows that form clusters a graph finds the nearest in few steps. When all rows are about
 * equally far from each other (words, in GloVe), a search of a graph visits thousands, and reading
 * whole lists is faster. No cheap property of the rows tells the two cases apart. So both are built
 * over a sample, and are asked in turns, at the least effort that finds CHOOSE_RECALL.
 *
 * What is served are all rows, not the sample, and a search grows with them: of sentences a graph's
 * hardly does and that of lists with their root; of GloVe both do. A second sample, smaller by a
 * known factor, shows how each grows here. The kind wins whose time over all rows is then less.
 *
 * Threads: as index_build. Private to index/. */
#ifndef SHOAL_INDEX_CHOOSE_H
#define SHOAL_INDEX_CHOOSE_H

#include "index/index.h"

/* Fewer rows are quick to search either way: they get a graph. So do rows in groups, which lists
 * would tear apart. */
#define CHOOSE_ROWS_MIN 40000u
/* From so many rows on a segment measures which effort its lists need. */
#define CHOOSE_LISTS_ROWS_MIN 2048u
#define CHOOSE_RECALL 0.95

/* Turns config->kind from INDEX_AUTO into INDEX_HNSW or INDEX_IVF_FLAT, and says in `out` what was
 * found. A trial takes about a twentieth of the time that a graph over all rows does, in memory for
 * a sixteenth of them. Errors as index_build. */
enum shoal_err index__choose(struct index_config *config, const float *vectors, size_t rows,
                             const atomic_bool *cancel, struct index_built *out,
                             struct errbuf *why);

#endif
