/* Changing a map before it is published. Private to the catalog. */
#ifndef SHOAL_SERVER_CATALOG_MAP_H
#define SHOAL_SERVER_CATALOG_MAP_H

#include "server/catalog/catalog.h"

/* Where the collection stands or would stand in the sorted list. */
size_t catalog_map_place(const struct catalog_map *m, struct slice name);
/* The collection at `at`, made anew to be changed: other maps may have it, too. NULL: out of
 * memory. */
struct catalog_collection *catalog_map_change(struct catalog_map *m, size_t at);
/* Finds a collection and does the same. SHOAL_ENOTFOUND, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err catalog_map_change_named(struct catalog_map *m, struct slice name,
                                                         struct catalog_collection **out,
                                                         struct errbuf *why);
/* It is another state by the next epoch, which its shards are told of by the revision. */
void catalog_map_revise(const struct catalog_map *m, struct catalog_collection *c);
/* Takes the awake collections that an older map has in the same state from there: so that maps
 * which came as texts share them, too. */
void catalog_map_share(struct catalog_map *m, const struct catalog_map *older);
/* Ends the changes of a map: gives each collection that is new its text. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err catalog_map_seal(struct catalog_map *m);

enum catalog_scope {
    CATALOG_WHOLE,
    CATALOG_CHANGED /* only the collections that are not sealed yet */
};
/* Checks the invariants that all readers of a map rely on, and refuses with the code `rc`:
 *
 *     every replica lies on a node of the map
 *     every shard has a replica that stays, and no member twice
 *     some node stays, if there are any
 *
 * A command that would break one is refused, and a text that breaks one is no map. */
SHOAL_MUST_CHECK enum shoal_err catalog_map_check(const struct catalog_map *m,
                                                  enum catalog_scope scope, enum shoal_err rc,
                                                  struct errbuf *why);

/* All but the collections, as it is kept beside them. */
enum shoal_err catalog_map_print_rest(const struct catalog_map *m, struct buf *out);
/* All that one copy of the catalog has to know from another, for catalog_map_parse. */
enum shoal_err catalog_map_print_state(const struct catalog_map *m, struct buf *out);
/* Gives the text of the next collection, by name; SHOAL_ENOTFOUND at the end. */
typedef enum shoal_err catalog_next_fn(void *arg, struct slice *text, struct errbuf *why);
/* Of the rest and its collections; or of a whole map, and then nothing is asked for. */
SHOAL_MUST_CHECK enum shoal_err catalog_map_load(struct slice json, catalog_next_fn *next,
                                                 void *arg, struct catalog_map **out,
                                                 struct errbuf *why);

/* These two replace what a map owns by a copy. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err catalog_set_text(char **text, struct slice to);
SHOAL_MUST_CHECK enum shoal_err catalog_set_list(void *list_out, size_t *len_out, const void *from,
                                                 size_t len, size_t size);
#define CATALOG_COPY_LIST(to, from, list)                                                      \
    catalog_set_list((void *)&(to)->list, &(to)->list##_len, (from)->list, (from)->list##_len, \
                     sizeof(*(to)->list))

/* Both add a copy of everything; on SHOAL_ENOMEM the map is as it was. The texts of `node` do not
 * count. */
enum shoal_err catalog_map_add_node(struct catalog_map *m, const struct catalog_node *node,
                                    struct slice name, struct slice identity, struct slice url);
enum shoal_err catalog_map_add_collection(struct catalog_map *m,
                                          const struct catalog_create *create, uint64_t revision,
                                          const struct catalog_shard *shards);
/* Gives the pending collection at `pending` the name, in the place of the one that has it; aliases
 * of that name stay. After SHOAL_ENOMEM the map is to be thrown away. */
enum shoal_err catalog_map_install(struct catalog_map *m, size_t pending, struct slice name);
/* Gives a map without collections those of another. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err catalog_map_copy_collections(struct catalog_map *m,
                                                             const struct catalog_map *from);
size_t catalog_map_count_awake(const struct catalog_map *m);
/* Refuses a further collection with SHOAL_EFULL when the map is nearly as long as it may be. Those
 * that wake get longer, and need the rest. */
SHOAL_MUST_CHECK enum shoal_err catalog_map_check_reserve(const struct catalog_map *m,
                                                          struct errbuf *why);
void catalog_map_remove_node(struct catalog_map *m, size_t at);
void catalog_map_remove_collection(struct catalog_map *m, size_t at);

#endif
