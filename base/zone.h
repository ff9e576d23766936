/* Trust zones: names for the places where data may go.
 *
 * A process, a worker or a provider is in one zone, or in none, which is the empty name. Data has a
 * set of zones. A zone says who may see data; it says nothing about what fails together.
 *
 * Threads: pure functions. */
#ifndef SHOAL_BASE_ZONE_H
#define SHOAL_BASE_ZONE_H

#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>

#define ZONE_NAME_MAX 31
#define ZONE_LIST_MAX 255

/* A zeroed set allows every place. A limited one never allows a place without a zone. */
struct zone_set {
    bool is_limited;
    char list[ZONE_LIST_MAX + 1]; /* The names have commas between them, as in "eu,home". */
};

/* A name has lower-case letters, digits and '-', and begins with a letter or a digit. */
bool zone_is_name(struct slice name);
/* As zone_is_name, and SHOAL_EVALIDATION says what a name looks like. */
SHOAL_MUST_CHECK enum shoal_err zone_check_name(struct slice name, struct errbuf *why);

/* Limits the set, and adds a zone to it. SHOAL_EVALIDATION: it is no name, or the set is full. */
SHOAL_MUST_CHECK enum shoal_err zone_set_add(struct zone_set *set, struct slice name,
                                             struct errbuf *why);
/* Reads a list as the set has it. An empty text allows every place, and a malformed one none. */
struct zone_set zone_set_parse(struct slice list);
/* Takes the first name off a list. Returns false when none is left. */
bool zone_list_next(struct slice *list, struct slice *name);

/* In the functions below, a NULL set allows every place. */
bool zone_set_allows(const struct zone_set *set, const char *zone);
/* Returns whether the set allows a place in one of the listed zones. */
bool zone_set_allows_any(const struct zone_set *set, const char *list);
/* Returns whether `outer` allows every place that `inner` allows. */
bool zone_set_is_within(const struct zone_set *inner, const struct zone_set *outer);
/* Returns the set of the places that both allow. */
struct zone_set zone_set_intersect(const struct zone_set *a, const struct zone_set *b);

#endif
