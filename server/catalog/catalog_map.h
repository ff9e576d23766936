/* Changing a map before it is published. Private to the catalog. */
#ifndef SHOAL_SERVER_CATALOG_MAP_H
#define SHOAL_SERVER_CATALOG_MAP_H

#include "base/json/json.h"
#include "server/catalog/catalog.h"

/* Where the collection stands or would stand in the sorted list. */
size_t catalog_map_place(const struct catalog_map *m, struct slice name);
/* The collection at `at`, made anew to be changed: other maps may have it, too. NULL: out of
 * memory. */
struct catalog_collection *catalog_map_change(struct catalog_map *m, size_t at);
/* It is another state by the next epoch, which its shards are told of by the revision. */
void catalog_map_revise(const struct catalog_map *m, struct catalog_collection *c);
/* Takes the collections that an older map has in the same state from there: so that maps which came
 * as texts share them, too. */
void catalog_map_share(struct catalog_map *m, const struct catalog_map *older);
/* Ends the changes of a map: gives each collection that is new its text. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err catalog_map_seal(struct catalog_map *m);

/* All but the collections, as it is kept beside them. */
enum shoal_err catalog_map_print_rest(const struct catalog_map *m, struct buf *out);
/* All that one copy of the catalog has to know from another, for catalog_map_parse. */
enum shoal_err catalog_map_print_state(const struct catalog_map *m, struct buf *out);
/* The replicas of a shard, as members of an object. */
void catalog_replicas_print(struct json_writer *w, const struct catalog_shard *shard);
SHOAL_MUST_CHECK bool catalog_replicas_parse(struct json_value v, struct catalog_shard *out);
/* Gives the text of the next collection, by name; SHOAL_ENOTFOUND at the end. */
typedef enum shoal_err catalog_next_fn(void *arg, struct slice *text, struct errbuf *why);
/* Of the rest and its collections; or of a whole map, and then nothing is asked for. */
SHOAL_MUST_CHECK enum shoal_err catalog_map_load(struct slice json, catalog_next_fn *next,
                                                 void *arg, struct catalog_map **out,
                                                 struct errbuf *why);

/* Both copy everything; on SHOAL_ENOMEM the map is as it was. */
enum shoal_err catalog_map_add_node(struct catalog_map *m, uint64_t id, struct slice name,
                                    struct slice identity, struct slice url);
void catalog_map_remove_node(struct catalog_map *m, size_t at);
enum shoal_err catalog_map_add_collection(struct catalog_map *m,
                                          const struct catalog_create *create, uint64_t revision,
                                          const struct catalog_shard *shards);
enum shoal_err catalog_map_set_url(struct catalog_map *m, size_t node, struct slice url);
/* Gives the pending collection at `pending` the name, in the place of the one that has it; aliases
 * of that name stay. After SHOAL_ENOMEM the map is to be thrown away, as below. */
enum shoal_err catalog_map_install(struct catalog_map *m, size_t pending, struct slice name,
                                   uint64_t revision);
enum shoal_err catalog_map_update_collection(struct catalog_map *m, size_t at,
                                             const struct catalog_update *update);
void catalog_map_remove_collection(struct catalog_map *m, size_t at);

#endif
