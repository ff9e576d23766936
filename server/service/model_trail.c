/* A thread takes a place in the list by counting, fills it, and then marks it as set. Two threads
 * may add the same place at once, so printing skips repeats. */
#include "server/service/model_trail.h"

#include "base/json/json_literal.h"

#include <stdio.h>
#include <string.h>

void model_trail_init(struct model_trail *trail)
{
    atomic_init(&trail->len, 0);
    atomic_init(&trail->has_converter, false);
    for (size_t i = 0; i < MODEL_TRAIL_PLACES_MAX; i++) {
        atomic_init(&trail->list[i].is_set, false);
    }
}

static bool is_among_first(const struct model_trail *trail, size_t len,
                           const struct model_place *place)
{
    for (size_t i = 0; i < len && i < MODEL_TRAIL_PLACES_MAX; i++) {
        const struct model_place *p = &trail->list[i].place;
        if (atomic_load(&trail->list[i].is_set) && strcmp(p->kind, place->kind) == 0 &&
            strcmp(p->name, place->name) == 0 && strcmp(p->zone, place->zone) == 0) {
            return true;
        }
    }
    return false;
}

void model_trail_add(struct model_trail *trail, const char *kind, const char *name,
                     const char *zone)
{
    if (trail == NULL) {
        return;
    }
    if (strcmp(kind, "converter") == 0) {
        atomic_store(&trail->has_converter, true);
    }
    struct model_place place = { .kind = kind };
    (void)snprintf(place.name, sizeof(place.name), "%s", name);
    (void)snprintf(place.zone, sizeof(place.zone), "%s", zone);
    if (is_among_first(trail, atomic_load(&trail->len), &place)) {
        return;
    }
    const size_t at = atomic_fetch_add(&trail->len, 1);
    if (at < MODEL_TRAIL_PLACES_MAX) {
        trail->list[at].place = place;
        atomic_store(&trail->list[at].is_set, true);
    }
}

void model_trail_print(const struct model_trail *trail, struct json_writer *w)
{
    const size_t len = atomic_load(&trail->len);
    json_key(w, "sent_to");
    json_begin_array(w);
    for (size_t i = 0; i < len && i < MODEL_TRAIL_PLACES_MAX; i++) {
        const struct model_place *p = &trail->list[i].place;
        if (atomic_load(&trail->list[i].is_set) && !is_among_first(trail, i, p)) {
            JSON_PUT(w, KV(p->kind, p->name), KV("zone", p->zone));
        }
    }
    json_end_array(w);
    if (len > MODEL_TRAIL_PLACES_MAX) {
        json_member_u64(w, "sent_to_more", len - MODEL_TRAIL_PLACES_MAX);
    }
}
