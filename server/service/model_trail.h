/* Model trail: the places to which the texts of one request were sent, for the audit log. A place
 * counts from the attempt on, since a call that fails may still have arrived.
 *
 * Threads: any, for the threads of a batch share their request's trail. */
#ifndef SHOAL_SERVER_SERVICE_MODEL_TRAIL_H
#define SHOAL_SERVER_SERVICE_MODEL_TRAIL_H

#include "base/json/json.h"
#include "base/zone.h"

#include <stdatomic.h>

/* A cluster has no more workers than this. */
#define MODEL_TRAIL_PLACES_MAX 64
#define MODEL_TRAIL_NAME_MAX 127

struct model_place {
    const char *kind; /* "worker", "gateway", "provider", "converter" or "replica" */
    char name[MODEL_TRAIL_NAME_MAX + 1];
    char zone[ZONE_NAME_MAX + 1];
};

/* Only model_trail.c writes the members. A trail needs no release. */
struct model_trail {
    atomic_size_t len;         /* It goes on counting when the list is full. */
    atomic_bool has_converter; /* The request is then audited even without zones. */
    struct {
        atomic_bool is_set;
        struct model_place place;
    } list[MODEL_TRAIL_PLACES_MAX];
};

void model_trail_init(struct model_trail *trail);
/* Adds a place unless it is there. A NULL trail is fine. */
void model_trail_add(struct model_trail *trail, const char *kind, const char *name,
                     const char *zone);
/* Puts the member "sent_to" into the object under way, and "sent_to_more" if places found no room.
 */
void model_trail_print(const struct model_trail *trail, struct json_writer *w);

#endif
