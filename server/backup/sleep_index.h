/* Sleep index: the object sleeping.json, which lists the snapshots below sleeping/ by the names of
 * their collections. With it a successor finds them, although the catalog is lost.
 *
 * An entry is one cluster's claim to a snapshot. A cluster that adopts a snapshot adds its own
 * entry, and the objects stay until no entry is left. No cluster takes another's entry away
 * unasked, since the other may live, and have its only copy there.
 *
 * A long list is split into pages, sleepers/<number>.json, and sleeping.json keeps only the owner.
 * The name of a collection chooses the page. So all claims to a snapshot are in one object and
 * change together, and work on one collection needs no other page.
 *
 * Writing sleeping.json is what splits or joins the list. Pages that it does not speak of mean
 * nothing. While it does, all of them exist, so a missing one is damage.
 *
 * Threads: an index belongs to one thread at a time. It is saved during the turn of sleep. */
#ifndef SHOAL_SERVER_BACKUP_SLEEP_INDEX_H
#define SHOAL_SERVER_BACKUP_SLEEP_INDEX_H

#include "server/backup/backups.h"

#define SLEEP_INDEX "sleeping.json"
#define SLEEP_PAGES 256u
#define SLEEP_PAGE_NAME_MAX 32

/* A choice of pages. */
struct sleep_pages {
    bool has[SLEEP_PAGES];
};

struct sleep_index {
    struct arena *arena; /* has the list, and all that it points to */
    struct sleep_copy *list;
    size_t len;
    size_t cap;
    struct hash_map objects; /* may have outdated positions */
    uint64_t owner; /* the cluster that last saved it as the store's owner (backup_owner.h) */
    bool is_damaged;
    bool is_partial; /* It has only the entries of the `loaded` pages, and takes no others. */
    /* What the store has: */
    bool is_split;
    uint64_t stored_owner;
    struct sleep_pages loaded;
    uint64_t sums[SLEEP_PAGES]; /* of the pages' texts; 0: damaged */
};

size_t sleep_page_of(const char *collection);
void sleep_page_name(size_t page, char out[SLEEP_PAGE_NAME_MAX]);

/* The index is empty if the store has none, and lacks what is damaged, since that must stop no
 * backup. SHOAL_EUNSUPPORTED (of a later version), and what the store's calls return. */
SHOAL_MUST_CHECK enum shoal_err sleep_index_load(struct backup_store *store, struct arena *arena,
                                                 struct sleep_index *out, struct errbuf *why);
/* Loads only these pages if the list is split, and otherwise all. */
SHOAL_MUST_CHECK enum shoal_err sleep_index_load_pages(struct backup_store *store,
                                                       const struct sleep_pages *pages,
                                                       struct arena *arena, struct sleep_index *out,
                                                       struct errbuf *why);
/* Returns what is damaged, in words. */
const char *sleep_index_damage(const struct sleep_index *index);
/* Writes the pages that have changed, of which a failure may leave some behind. A list that is not
 * split is written whole, or removed from the store if it has no entries. A damaged page
 * that gets no entries stays as it is until is_damaged is cleared. */
SHOAL_MUST_CHECK enum shoal_err sleep_index_save(struct sleep_index *index,
                                                 struct backup_store *store, struct errbuf *why);
/* Tells whether the list is long and not split, or short and split. */
bool sleep_index_is_misshapen(const struct sleep_index *index);
/* Saves such a list in the other form. Releases before CLUSTER_0_7 refuse a split one. */
SHOAL_MUST_CHECK enum shoal_err sleep_index_reshape(struct sleep_index *index,
                                                    struct backup_store *store, struct errbuf *why);
/* Appends the entry with a copy of its name, which may move the list. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err sleep_index_add(struct sleep_index *index, struct sleep_copy copy);
/* Returns the cluster's entry for the object, or NULL. */
struct sleep_copy *sleep_index_find(const struct sleep_index *index, uint64_t cluster,
                                    uint64_t object);
/* Tells whether any cluster still claims the object. */
bool sleep_index_keeps(const struct sleep_index *index, uint64_t object);
/* Tells whether the name is "sleep-" and the entry's object or cluster. */
bool sleep_copy_is_called(const struct sleep_copy *copy, struct slice name);
/* Returns the names of a collection's aliases as an entry has them, or NULL without memory. */
const char *sleep_copy_aliases(const struct catalog_map *m, const char *collection,
                               struct arena *arena);

#endif
