/* Ranged lists: an index in a form that is searched by reading ranges of bytes.
 *
 * It has two parts. The *entries* lie in a store, one for each row and in stored order: the row's
 * code, and a u32 that labels it. The *guide* is in memory, and says which entries are near a
 * query:
 *
 *     u32 codec of the entries, u32 codec of the centroids, u32 lists
 *     the table of the entries' codec
 *     u32[lists + 1]   the first entry of each list; the last is the number of rows
 *     with more than one list: the centroids' table, their codes, and CODES_PAD zeros
 *
 * The lists are those of an IVF, without guests and links. Any other index becomes one list. Codes
 * have four or eight bits, whatever the index itself has.
 *
 * Guide and entries may be foreign. Threads: lists are immutable; a query belongs to one thread. */
#ifndef SHOAL_INDEX_RANGED_LISTS_H
#define SHOAL_INDEX_RANGED_LISTS_H

#include "base/buf.h"
#include "index/index.h"

/* So many bytes behind the last entry that is compared must be readable. */
#define RANGED_ENTRIES_PAD 64U

struct ranged_lists;

/* Appends the guide of an index that has vectors. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err ranged_lists_describe(const struct index *ix, struct buf *guide,
                                                      struct errbuf *why);
/* The guide begins at a multiple of 4, and outlives the lists. SHOAL_ECORRUPT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ranged_lists_open(const struct index_config *config, uint32_t rows,
                                                  struct slice guide, struct ranged_lists **out,
                                                  struct errbuf *why);
void ranged_lists_free(struct ranged_lists *l); /* NULL is fine */
SCOPE_POINTER(struct ranged_lists, ranged_lists_free);

uint32_t ranged_lists_len(const struct ranged_lists *l);
/* Returns the first entry of each list, ascending, and then the number of rows. */
const uint32_t *ranged_lists_begins(const struct ranged_lists *l);
size_t ranged_lists_entry_bytes(const struct ranged_lists *l);

/* Writes the entries of `len` rows of the index that the guide describes, from `first` on. `labels`
 * has one for each row of the index; NULL: its number. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ranged_lists_pack(const struct ranged_lists *l,
                                                  const struct index *ix, const uint32_t *labels,
                                                  uint32_t first, uint32_t len, char *out);

struct ranged_query;

struct ranged_estimate {
    float key;   /* It is a number, and lower is better. Keys of all indexes are comparable. */
    float error; /* the standard error of the key; 0: it is not known */
    uint32_t label;
};

/* `vector` is as in struct index_query. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ranged_query_new(const struct ranged_lists *l, const float *vector,
                                                 struct ranged_query **out);
void ranged_query_free(struct ranged_query *q); /* NULL is fine */
SCOPE_POINTER(struct ranged_query, ranged_query_free);
/* Returns the list that is the nearest but `rank` others. */
uint32_t ranged_query_list(struct ranged_query *q, uint32_t rank);
/* The entries begin at a multiple of 4. */
void ranged_query_compare(const struct ranged_query *q, const char *entries, size_t len,
                          struct ranged_estimate *out);

/* Returns the score that a key stands for. The key of a vector is minus its scan_similarity. */
float ranged_score(enum distance distance, float key);

#endif
