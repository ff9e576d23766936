/* IVF: rows grouped by their nearest centroid, so that a search reads a few groups only.
 *
 * K-means trains the centroids. The order puts the rows of one list side by side: the mapped
 * vectors themselves are the lists, and so are their codes.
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
 * of them and they have no groups. Then come:
 *
 *     u32[lists + 1]      where the guests of each list begin in the next
 *     u32[rows x hosts]   the guests
 *
 * FORMAT_GROUPS_VERSION has two more parameters: the hosts of each row, which is 1 before, and the
 * length of the groups. Lists stay short however many rows there are, so there are too many
 * centroids to look at all. The groups are lists again, whose rows are the centroids
 * (ivf_order.h). They are a whole index in FORMAT_SHORT_CENTROIDS_VERSION, and end the part.
 *
 * FORMAT_LINKS_VERSION has three more: whether the lists are short, the bits of a sketch, and the
 * gain of the links in sixteenths. Its groups have this version, too. Unless the gain is 0, these
 * follow, each from a cache line on:
 *
 *     u32[rows][IVF_LINKS]   rows that are near each row (ivf_links.h); its own number fills up
 *     f32[dim]               from IVF_LINK_SKETCHES_DIM_MIN on: the next one's centre, rotated
 *     sketches               then also one more for each row, as in sketch_rows.h
 *
 * Threads: immutable once opened. Private to index/. */
#ifndef SHOAL_INDEX_IVF_H
#define SHOAL_INDEX_IVF_H

#include "index/index_ops.h"
#include "index/sketch/sketch_lists.h"
#include "index/sketch/sketch_rows.h"
#include "index/spare_blocks.h"

/* With fewer components the sketches of centroids leave out too few of them, and with fewer lists
 * there are few to leave out. All of these are part of the format. */
#define IVF_SKETCHED_DIM_MIN 256u
#define IVF_SKETCHED_LISTS_MIN 256u
#define IVF_SHORT_SKETCHED_LISTS_MIN 96u /* from FORMAT_LINKS_VERSION on */

#define IVF_HOSTS_MAX 3u
#define IVF_LINKS 32u
/* A shorter code comes from memory about as soon as its sketch would. */
#define IVF_LINK_SKETCHES_DIM_MIN 640u
#define IVF_GAIN_UNIT 16u

enum ivf_param {
    IVF_PARAM_LISTS,
    IVF_PARAM_CODES_LEN,
    IVF_PARAM_HOSTS, /* from FORMAT_GROUPS_VERSION on, as is the next */
    IVF_PARAM_GROUPS_LEN,
    IVF_PARAM_SHORT_LISTS, /* from FORMAT_LINKS_VERSION on, as are the next */
    IVF_PARAM_BITS,
    IVF_PARAM_GAIN,
    IVF_PARAMS_LEN
};

static inline size_t ivf_params_len(uint32_t version)
{
    if (version >= FORMAT_LINKS_VERSION) {
        return IVF_PARAMS_LEN;
    }
    return version >= FORMAT_GROUPS_VERSION ? IVF_PARAM_SHORT_LISTS : IVF_PARAM_HOSTS;
}

struct ivf {
    size_t rows;
    uint32_t lists;
    uint32_t hosts;         /* of how many lists each row is a guest */
    bool has_short_lists;   /* as in FORMAT_GROUPS_VERSION */
    struct codes centroids; /* borrowed from the bytes, as are all below */
    const uint32_t *begins; /* lists + 1 */
    struct sketch_lists sketches;
    const char *centroid_blocks;  /* their sketches; NULL: there are none */
    float per_centre;             /* times the centre of their codes, it is the anchor of these */
    const uint32_t *guest_begins; /* lists + 1 */
    const uint32_t *guests;       /* rows x hosts; NULL: there are none */
    const struct ivf *groups;     /* of the centroids; NULL: there are none */
    struct spare_blocks *rooms;   /* for searches; groups have none */
    const uint32_t *links;        /* rows x IVF_LINKS; NULL: there are none */
    struct sketch_rows link_sketches;
    float gain; /* A search that follows the links finds as much in so many times fewer lists. */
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

/* The places in the sketches of a list: first its own rows, then its guests. */
struct ivf_places {
    const char *blocks;
    uint32_t first; /* of its own rows */
    uint32_t own_len;
    const uint32_t *guests;
    uint32_t len;
};

static inline struct ivf_places ivf_places_of(const struct ivf *ivf, uint32_t number)
{
    const struct ivf_list own = ivf_list_of(ivf->begins, ivf->rows, number);
    struct ivf_list guests = { 0 };
    if (ivf->guests != NULL) {
        guests = ivf_list_of(ivf->guest_begins, ivf->rows * ivf->hosts, number);
    }
    return (struct ivf_places){
        .blocks = sketch_lists_block(&ivf->sketches, number, (size_t)own.begin + guests.begin),
        .first = own.begin,
        .own_len = own.end - own.begin,
        .guests = ivf->guests == NULL ? NULL : ivf->guests + guests.begin,
        .len = own.end - own.begin + guests.end - guests.begin,
    };
}

/* Of bytes that were never validated, it may be no row. */
static inline uint32_t ivf_row_at(const struct ivf_places *p, uint32_t at)
{
    return at < p->own_len ? p->first + at : p->guests[at - p->own_len];
}

/* Without sketches; false when they do not fit a size_t. */
bool ivf__bytes_len(size_t lists, size_t codes_len, size_t *out);
/* Where the parts of sketches with guests begin, and where they end. Centroids have none where
 * `centroids` is `guests`. The parts of links are 0 if they are absent. */
struct ivf_layout {
    size_t centroids;
    size_t guests;
    size_t groups;
    size_t links;
    size_t link_centre;
    size_t link_sketches;
    size_t len;
};

/* Of an index with this header, once it has sketches in this version. */
struct ivf_layout ivf__layout(const struct format_header *h, uint32_t version);
/* As ivf.per_centre. */
float ivf__per_centre(const struct codes *centroids);
/* How the centroids are kept: short ones in four bits. */
struct index_config ivf__centroids_config(const struct index_config *config, bool is_short);

/* Opens the bytes of groups over so many centroids. SHOAL_ECORRUPT. */
enum shoal_err ivf__open_groups(const struct index_config *config, size_t lists, struct slice bytes,
                                struct ivf *out, struct errbuf *why);

/* The version that lists with sketches over so many rows are built in. */
uint32_t ivf__sketches_version(size_t rows, uint32_t dim);
/* Whether they get groups, unless the number of lists is given. */
bool ivf__gets_groups(size_t rows, uint32_t dim);
/* As ivf__build, in FORMAT_VERSION or one from FORMAT_SHORT_CENTROIDS_VERSION on. */
enum shoal_err ivf__build_in(uint32_t version, const struct index_config *config,
                             const float *vectors, size_t rows, const atomic_bool *cancel,
                             struct index_built *out, struct errbuf *why);
/* As in index_ops. */
enum shoal_err ivf__build(const struct index_config *config, struct index_spill *spill,
                          const float *vectors, size_t rows, const atomic_bool *cancel,
                          struct index_built *out, struct errbuf *why);
enum shoal_err ivf__rebuild(const struct index_config *config, const struct reuse *from,
                            const float *vectors, size_t rows, const atomic_bool *cancel,
                            struct index_built *out, struct errbuf *why);
/* The bytes that a search needs, whatever it asks. */
size_t ivf__search_room_len(const struct ivf *ivf);
enum shoal_err ivf__search(const void *state, const struct index_space *space,
                           const struct index_query *q, struct shortlist *best, struct errbuf *why);
void ivf__end_search(const void *state, void *room);

/* What searches by sketches have read. */
struct ivf_work {
    size_t places; /* of lists */
    size_t passed; /* those of them whose codes were compared */
    size_t linked; /* rows that links have led to */
    size_t swept;  /* searches that ended with a sweep (ivf_sweep.h) */
};

/* As ivf__search, but it adds to `work`, and follows links even if a row is left out. */
enum shoal_err ivf__search_counting(const struct ivf *ivf, const struct index_space *space,
                                    const struct index_query *q, struct shortlist *best,
                                    struct ivf_work *work, struct errbuf *why);

#endif
