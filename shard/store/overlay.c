#include "shard/store/overlay.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/order.h"

#define PAGE_BYTES 4096U
/* Places that a copy has for the entries of its transaction, before it must grow. */
#define SPARE_ENTRIES 32U

static _Atomic uint64_t process_weight;

static uint64_t weight_of(const struct overlay_entry *e)
{
    return e == NULL ? 0 : PAGE_BYTES + e->key.len + e->value.len;
}

static void entry_unref(struct overlay_entry *e)
{
    if (e != NULL && atomic_fetch_sub_explicit(&e->refs, 1, memory_order_acq_rel) == 1) {
        atomic_fetch_sub(&process_weight, weight_of(e));
        mem_free(e);
    }
}

struct overlay *overlay_copy(const struct overlay *o)
{
    static const struct overlay empty;
    o = o != NULL ? o : &empty;
    const size_t cap = o->len + SPARE_ENTRIES;
    SCOPED(mem_free) struct overlay *copy = mem_alloc(sizeof(*copy));
    struct overlay_entry **entries = copy == NULL ? NULL : mem_array(cap, sizeof(void *));
    if (entries == NULL) {
        return NULL;
    }
    *copy = (struct overlay){
        .refs = 1, .weight = o->weight, .entries = entries, .len = o->len, .cap = cap
    };
    memcpy(copy->tables, o->tables, sizeof(o->tables));
    for (size_t i = 0; i < o->len; i++) {
        entries[i] = o->entries[i];
        atomic_fetch_add_explicit(&entries[i]->refs, 1, memory_order_relaxed);
    }
    return TAKE(copy);
}

struct overlay *overlay_ref(struct overlay *o)
{
    if (o != NULL) {
        atomic_fetch_add_explicit(&o->refs, 1, memory_order_relaxed);
    }
    return o;
}

void overlay_unref(struct overlay *o)
{
    if (o != NULL && atomic_fetch_sub_explicit(&o->refs, 1, memory_order_acq_rel) == 1) {
        for (size_t i = 0; i < o->len; i++) {
            entry_unref(o->entries[i]);
        }
        mem_free((void *)o->entries);
        mem_free(o);
    }
}

static int compare(const struct overlay_entry *e, store_table t, struct slice key)
{
    return e->table != t ? (int)e->table - (int)t : slice_compare(e->key, key);
}

/* Counts the entries before the key; with `includes` its own as well. */
static size_t count_before(const struct overlay *o, store_table t, struct slice key, bool includes)
{
    size_t at = 0;
    LOWER_BOUND(at, o->len, compare(o->entries[at], t, key) < (int)includes);
    return at;
}

const struct overlay_entry *overlay_nearest(const struct overlay *o, store_table t,
                                            struct slice from, int step, bool includes)
{
    const size_t at = step > 0 ? count_before(o, t, from, !includes)
                               : count_before(o, t + (from.len == 0), from, includes) - 1;
    return at < o->len && o->entries[at]->table == t ? o->entries[at] : NULL;
}

const struct overlay_entry *overlay_find(const struct overlay *o, store_table t, struct slice key)
{
    const struct overlay_entry *e = overlay_changes(o, t) ? overlay_nearest(o, t, key, 1, true)
                                                          : NULL;
    return e != NULL && slice_equal(e->key, key) ? e : NULL;
}

enum shoal_err overlay_put(struct overlay *o, store_table t, struct slice key, struct slice old,
                           size_t len, void **room)
{
    const size_t at = count_before(o, t, key, false);
    struct overlay_entry *replaced = at < o->len && compare(o->entries[at], t, key) == 0
                                         ? o->entries[at]
                                         : NULL;
    const uint64_t weight = PAGE_BYTES + key.len + len;
    if (len > OVERLAY_WEIGHT_MAX || o->weight + weight > OVERLAY_WEIGHT_MAX + weight_of(replaced) ||
        atomic_load(&process_weight) + weight > OVERLAYS_WEIGHT_MAX) {
        return SHOAL_EFULL;
    }
    const size_t key_room = (key.len + 15) / 16 * 16;
    TRY(ARRAY_RESERVE(NULL, o->entries, o->len, &o->cap, 1));
    struct overlay_entry *e = mem_alloc(sizeof(*e) + key_room + len);
    TRY_ALLOC(e);
    *e = (struct overlay_entry){ .refs = 1, .table = t, .key = { e->bytes, key.len } };
    memcpy(e->bytes, key.data, key.len);
    if (room != NULL) {
        *room = e->bytes + key_room;
        e->value = slice_make(*room, len);
    }
    if (replaced == NULL) {
        memmove((void *)&o->entries[at + 1], (void *)&o->entries[at],
                (o->len++ - at) * sizeof(void *));
    }
    o->entries[at] = e;
    o->weight += weight - weight_of(replaced);
    o->tables[t].is_changed = true;
    o->tables[t].entries += (room != NULL) - (old.data != NULL);
    o->tables[t].bytes += (int64_t)len - (int64_t)old.len;
    atomic_fetch_add(&process_weight, weight);
    entry_unref(replaced);
    return SHOAL_OK;
}
