/* Beds: where maps keep their sleeping collections, so that a change of the catalog costs the same
 * with a hundred thousand of them as with none. Private to the catalog.
 *
 * A map has a reference to each of its active collections. Sealing moves those that sleep to a bed,
 * which it chooses by their names. Beds never change, and maps share them, so a copy of a map
 * touches no sleeping collection. A bed that gains or loses one is made anew.
 *
 * Threads: as the map. */
#ifndef SHOAL_SERVER_CATALOG_CATALOG_BEDS_H
#define SHOAL_SERVER_CATALOG_CATALOG_BEDS_H

#include "server/catalog/catalog.h"

void catalog_beds_ref(struct catalog_beds *b);   /* NULL is fine */
void catalog_beds_unref(struct catalog_beds *b); /* NULL is fine */
/* Notes that a collection has left its bed, which keeps its reference until the next sealing. */
void catalog_beds_note_leaving(struct catalog_map *m, const struct catalog_collection *c);
/* Brings the beds up to date, and sets text_len and collections_sum by all collections, which have
 * their texts. SHOAL_ENOMEM leaves the map as it was. */
SHOAL_MUST_CHECK enum shoal_err catalog_beds_seal(struct catalog_map *m);

#endif
