/* IVF: rows grouped by their nearest centroid, so that a search reads a few groups only.
 *
 * FAISS's k-means trains the centroids. The order puts the rows of one list side by side: the
 * mapped vectors themselves are the lists, and so are their codes.
 *
 * The centroids are kept as codes alone, since a search compares many of them: as bytes (sq8.c),
 * and from FORMAT_SHORT_CENTROIDS_VERSION on in the four bits that the rows beside sketches have.
 *
 * Parameters (format.h): lists, the length of the first section. Sections:
 *
 *     codes             of the centroids, a part as in codec.h
 *     u32[lists + 1]    the first row of each list; the last is the number of rows
 *
 * Sketches may follow (sketch_lists.h). From FORMAT_GUESTS_VERSION on each row has a second one
 * there, as a guest of another list (ivf_assign.h) and behind the sketches of that list's own rows.
 * From FORMAT_SHORT_CENTROIDS_VERSION on the sketches of the centroids follow, if there are enough
 * of them. Then the part ends with:
 *
 *     u32[lists + 1]    where the guests of each list begin in the next
 *     u32[rows]         the guests
 *
 * Threads: immutable once opened. Private to index/. */
#ifndef SHOAL_INDEX_IVF_H
#define SHOAL_INDEX_IVF_H

#include "index/index_ops.h"
#include "index/sketch/sketch_lists.h"

/* With fewer components the sketches of centroids leave out too few of them, and with fewer lists
 * there are few to leave out. Both are part of the format. */
#define IVF_SKETCHED_DIM_MIN 256u
#define IVF_SKETCHED_LISTS_MIN 256u

enum ivf_param { IVF_PARAM_LISTS, IVF_PARAM_CODES_LEN, IVF_PARAMS_LEN };

struct ivf {
    uint32_t lists;
    struct codes centroids; /* borrowed from the bytes, as are all below */
    const uint32_t *begins; /* lists + 1 */
    struct sketch_lists sketches;
    const char *centroid_blocks;  /* their sketches; NULL: there are none */
    float per_centre;             /* times the centre of their codes, it is the anchor of these */
    const uint32_t *guest_begins; /* lists + 1 */
    const uint32_t *guests;       /* rows; NULL: there are none */
};

/* The rows, or the guests, begin..end-1. */
struct ivf_list {
    uint32_t begin;
    uint32_t end;
};

/* Bytes that were never validated may name any rows: a list that cannot be right is empty. */
static inline struct ivf_list ivf_list_of(const uint32_t *begins, size_t rows, uint32_t number)
{
    const struct ivf_list list = { .begin = begins[number], .end = begins[number + 1] };
    return list.begin <= list.end && list.end <= rows ? list : (struct ivf_list){ 0 };
}

/* Without sketches; false when they do not fit a size_t. */
bool ivf__bytes_len(size_t lists, size_t codes_len, size_t *out);
/* Where the parts of sketches with guests begin, and where they end. Centroids have none where
 * `centroids` is `guests`. */
struct ivf_layout {
    size_t centroids;
    size_t guests;
    size_t len;
};

struct ivf_layout ivf__layout(uint32_t version, size_t dim, size_t rows, size_t lists);
/* As ivf.per_centre. */
float ivf__per_centre(const struct codes *centroids);
/* How the centroids are kept: short ones in four bits. */
struct index_config ivf__centroids_config(const struct index_config *config, bool is_short);

/* As in index_ops. */
enum shoal_err ivf__build(const struct index_config *config, const float *vectors, size_t rows,
                          const atomic_bool *cancel, struct index_built *out, struct errbuf *why);
enum shoal_err ivf__search(const void *state, const struct index_space *space,
                           const struct index_query *q, struct shortlist *best, struct errbuf *why);

#endif
