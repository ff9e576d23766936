#include "server/catalog/catalog_beds.h"

#include "base/hash.h"
#include "base/mem.h"

#include <string.h>

struct catalog_bed {
    atomic_uint refs;
    size_t text_len;
    uint64_t sum;
    size_t len;
    struct catalog_collection *list[]; /* references */
};

struct catalog_beds {
    atomic_uint refs;
    size_t text_len;
    uint64_t sum;
    struct catalog_bed *list[CATALOG_BEDS_LEN]; /* references; NULL: it is empty */
};

static size_t bed_of(const struct catalog_collection *c)
{
    return hash64(c->name, strlen(c->name)) % CATALOG_BEDS_LEN;
}

static uint64_t sum_of(const struct catalog_collection *c)
{
    return hash64_seeded(c->name, strlen(c->name), c->revision);
}

static void bed_unref(struct catalog_bed *bed)
{
    if (bed == NULL || atomic_fetch_sub(&bed->refs, 1) != 1) {
        return;
    }
    for (size_t i = 0; i < bed->len; i++) {
        catalog_collection_unref(bed->list[i]);
    }
    mem_free(bed);
}

void catalog_beds_ref(struct catalog_beds *b)
{
    if (b != NULL) {
        atomic_fetch_add(&b->refs, 1);
    }
}

void catalog_beds_unref(struct catalog_beds *b)
{
    if (b == NULL || atomic_fetch_sub(&b->refs, 1) != 1) {
        return;
    }
    for (size_t i = 0; i < CATALOG_BEDS_LEN; i++) {
        bed_unref(b->list[i]);
    }
    mem_free(b);
}
SCOPE_POINTER(struct catalog_beds, catalog_beds_unref);

void catalog_beds_note_leaving(struct catalog_map *m, const struct catalog_collection *c)
{
    const size_t bed = bed_of(c);
    m->changed_beds[bed / 64] |= UINT64_C(1) << (bed % 64);
}

static bool has_changed(const struct catalog_map *m, size_t bed)
{
    return ((m->changed_beds[bed / 64] >> (bed % 64)) & 1U) != 0;
}

/* The bed has room, and takes a reference over. */
static void lay(struct catalog_bed *bed, struct catalog_collection *c)
{
    bed->list[bed->len++] = c;
    bed->text_len += c->text_len + 1;
    bed->sum += sum_of(c);
}

/* Makes a bed of those that the map still has in the old one, with room for `more`. */
static struct catalog_bed *remake(const struct catalog_map *m, const struct catalog_bed *old,
                                  size_t more)
{
    const size_t had = old == NULL ? 0 : old->len;
    struct catalog_bed *bed = mem_calloc(1, sizeof(*bed) + ((had + more) * sizeof(*bed->list)));
    if (bed == NULL) {
        return NULL;
    }
    atomic_init(&bed->refs, 1);
    for (size_t i = 0; i < had; i++) {
        struct catalog_collection *c = old->list[i];
        if (catalog_map_find(m, slice_from_str(c->name)) == c) {
            catalog_collection_ref(c);
            lay(bed, c);
        }
    }
    return bed;
}

static bool goes_to_bed(const struct catalog_collection *c)
{
    return catalog_is_asleep(c) && !catalog_is_pending(c);
}

static enum shoal_err remake_beds(struct catalog_map *m, const uint32_t coming[CATALOG_BEDS_LEN])
{
    SCOPED(catalog_beds_unref) struct catalog_beds *beds = mem_calloc(1, sizeof(*beds));
    TRY_ALLOC(beds);
    atomic_init(&beds->refs, 1);
    for (size_t i = 0; i < CATALOG_BEDS_LEN; i++) {
        struct catalog_bed *old = m->beds == NULL ? NULL : m->beds->list[i];
        if (coming[i] > 0 || has_changed(m, i)) {
            beds->list[i] = remake(m, old, coming[i]);
            TRY_ALLOC(beds->list[i]);
        } else if (old != NULL) {
            atomic_fetch_add(&old->refs, 1);
            beds->list[i] = old;
        }
    }
    const size_t had = m->active_len;
    m->active_len = 0;
    for (size_t i = 0; i < had; i++) {
        struct catalog_collection *c = m->collections[m->active[i]];
        if (goes_to_bed(c)) {
            lay(beds->list[bed_of(c)], c);
        } else {
            m->active[m->active_len++] = m->active[i];
        }
    }
    for (size_t i = 0; i < CATALOG_BEDS_LEN; i++) {
        beds->text_len += beds->list[i] == NULL ? 0 : beds->list[i]->text_len;
        beds->sum += beds->list[i] == NULL ? 0 : beds->list[i]->sum;
    }
    catalog_beds_unref(m->beds);
    m->beds = TAKE(beds);
    memset(m->changed_beds, 0, sizeof(m->changed_beds));
    return SHOAL_OK;
}

enum shoal_err catalog_beds_seal(struct catalog_map *m)
{
    uint32_t coming[CATALOG_BEDS_LEN] = { 0 };
    bool has_work = false;
    for (size_t i = 0; i < CATALOG_BEDS_LEN / 64; i++) {
        has_work = has_work || m->changed_beds[i] != 0;
    }
    for (size_t i = 0; i < m->active_len; i++) {
        const struct catalog_collection *c = m->collections[m->active[i]];
        if (goes_to_bed(c)) {
            coming[bed_of(c)]++;
            has_work = true;
        }
    }
    TRY(has_work ? remake_beds(m, coming) : SHOAL_OK);
    m->text_len = m->beds == NULL ? 0 : m->beds->text_len;
    m->collections_sum = m->beds == NULL ? 0 : m->beds->sum;
    for (size_t i = 0; i < m->active_len; i++) {
        const struct catalog_collection *c = m->collections[m->active[i]];
        m->text_len += c->text_len + 1;
        m->collections_sum += sum_of(c);
    }
    return SHOAL_OK;
}
