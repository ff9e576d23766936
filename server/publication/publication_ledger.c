#include "server/publication/publication_ledger.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/digest.h"
#include "base/mem.h"
#include "base/order.h"

#include <stdio.h>

#define MAGIC "SHOALPL1"
#define MAGIC_LEN 8U
#define PREFIX_LEN (MAGIC_LEN + (3 * sizeof(uint64_t)))
#define RECORD_LEN (BLOCK_NAME_HEX_LEN + sizeof(uint64_t))
/* A sweep begins no removal after the first time. The second allows for its last request, and for
 * clocks that differ. */
#define SWEEP_S 300U
#define SWEEP_ANNOUNCED_S 900U

static uint64_t now_s(const struct publication_ledger *l)
{
    return clock_wall_ns(l->access->clock) / NS_PER_S;
}

void publication_ledger_release(struct publication_ledger *l)
{
    mem_free(TAKE(l->objects));
    l->len = l->cap = 0;
}

const char *publication_ledger_path(const char *name, char out[LEDGER_PATH_MAX])
{
    (void)snprintf(out, LEDGER_PATH_MAX, PUBLICATION_OBJECTS "%.64s", name);
    return out;
}

enum shoal_err publication_ledger_decode(struct publication_ledger *l, struct slice bytes)
{
    if (bytes.len < PREFIX_LEN || memcmp(bytes.data, MAGIC, MAGIC_LEN) != 0 ||
        (bytes.len - PREFIX_LEN) % RECORD_LEN != 0) {
        return SHOAL_ECORRUPT;
    }
    l->removes_before_s = bytes_get_le64(bytes.data + MAGIC_LEN + sizeof(uint64_t));
    l->removes_until_s = bytes_get_le64(bytes.data + MAGIC_LEN + (2 * sizeof(uint64_t)));
    for (size_t at = PREFIX_LEN; at < bytes.len; at += RECORD_LEN) {
        struct ledger_object o = { .unused_s = bytes_get_le64(bytes.data + at +
                                                              BLOCK_NAME_HEX_LEN) };
        memcpy(o.name, bytes.data + at, BLOCK_NAME_HEX_LEN);
        if (!digest_is_hex(o.name) ||
            (l->len > 0 && strcmp(l->objects[l->len - 1].name, o.name) >= 0)) {
            return SHOAL_ECORRUPT;
        }
        TRY(ARRAY_PUSH(NULL, l->objects, l->len, &l->cap, o));
    }
    return SHOAL_OK;
}

static enum shoal_err append_number(struct buf *out, uint64_t number)
{
    char bytes[sizeof(number)];
    bytes_put_le64(bytes, number);
    return buf_append(out, bytes, sizeof(bytes));
}

enum shoal_err publication_ledger_write(struct publication_ledger *l, struct errbuf *why)
{
    SCOPED(buf_release) struct buf bytes = buf_make(BACKUP_OBJECT_MAX);
    TRY(buf_append(&bytes, MAGIC, MAGIC_LEN));
    TRY(append_number(&bytes, rand_u64(l->access->rand)));
    TRY(append_number(&bytes, l->removes_before_s));
    TRY(append_number(&bytes, l->removes_until_s));
    for (size_t i = 0; i < l->len; i++) {
        (void)buf_append(&bytes, l->objects[i].name, BLOCK_NAME_HEX_LEN);
        (void)append_number(&bytes, l->objects[i].unused_s);
    }
    TRY_PREFIX(bytes.failed, why, "the list of %zu objects", l->len);
    return publication_place_replace(l->place, PUBLICATION_LEDGER, buf_slice(&bytes), &l->version,
                                     why);
}

enum shoal_err publication_ledger_claim(struct publication_ledger *l, struct errbuf *why)
{
    SCOPED(buf_release) struct buf bytes = buf_make(BACKUP_OBJECT_MAX);
    TRY(publication_place_get(l->place, PUBLICATION_LEDGER, &bytes, &l->version, why));
    if (l->version.etag[0] != '\0') {
        TRY_PREFIX(publication_ledger_decode(l, buf_slice(&bytes)), why,
                   "%s/" PUBLICATION_LEDGER " cannot be read; delete it to begin a new one",
                   l->place->address);
    }
    if (l->removes_until_s < now_s(l)) {
        l->removes_before_s = l->removes_until_s = 0;
    }
    return publication_ledger_write(l, why);
}

static size_t place_of(const struct publication_ledger *l, const char *name)
{
    size_t at = 0;
    LOWER_BOUND(at, l->len, strcmp(l->objects[at].name, name) < 0);
    return at;
}

struct ledger_object *publication_ledger_find(const struct publication_ledger *l, const char *name)
{
    const size_t at = place_of(l, name);
    return at < l->len && strcmp(l->objects[at].name, name) == 0 ? &l->objects[at] : NULL;
}

static bool is_due(const struct ledger_object *o, uint64_t before_s)
{
    return o->unused_s != 0 && o->unused_s <= before_s;
}

/* A sweep removes an object once, so one that is gone may be sent again. */
static enum shoal_err check_removal(const struct publication_ledger *l,
                                    const struct ledger_object *o, struct errbuf *why)
{
    char path[LEDGER_PATH_MAX];
    struct stored_object found;
    if (!is_due(o, l->removes_before_s)) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = publication_place_look(
        l->place, publication_ledger_path(o->name, path), &found, why);
    TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc);
    err_clear(why);
    return rc == SHOAL_ENOTFOUND
               ? SHOAL_OK
               : err_set(why, SHOAL_ECONFLICT,
                         "an earlier publish may still be removing objects that this one needs; "
                         "repeat it within %u minutes",
                         SWEEP_ANNOUNCED_S / 60);
}

enum shoal_err publication_ledger_enter(struct publication_ledger *l, const char *name,
                                        bool *has_changed, struct errbuf *why)
{
    struct ledger_object *known = publication_ledger_find(l, name);
    if (known != NULL) {
        TRY(check_removal(l, known, why));
        *has_changed |= known->unused_s != 0;
        known->unused_s = 0;
        return SHOAL_OK;
    }
    struct ledger_object o = { .unused_s = 0 };
    (void)slice_put(o.name, sizeof(o.name), 0, slice_from_str(name));
    *has_changed = true;
    return ARRAY_INSERT(NULL, l->objects, l->len, &l->cap, place_of(l, name), o);
}

/* What is not removed stays listed. `failure` gets the first reason for that. */
static void remove_due(struct publication_ledger *l, uint64_t before_s, uint64_t until_s,
                       struct errbuf *failure)
{
    const size_t had = l->len;
    l->len = 0;
    for (size_t i = 0; i < had; i++) {
        char path[LEDGER_PATH_MAX];
        const struct ledger_object o = l->objects[i];
        const bool is_tried = is_due(&o, before_s) && failure->code == SHOAL_OK;
        if (is_tried) {
            failure->code = now_s(l) > until_s
                                ? SHOAL_ETIMEOUT
                                : publication_place_remove(
                                      l->place, publication_ledger_path(o.name, path), failure);
        }
        if (!is_tried || failure->code != SHOAL_OK) {
            l->objects[l->len++] = o;
        }
    }
}

enum shoal_err publication_ledger_sweep(struct publication_ledger *l, uint64_t before_s,
                                        uint64_t *removed, struct errbuf *why)
{
    const struct publication_ledger was = *l;
    const uint64_t begun_s = now_s(l);
    struct errbuf failure = { 0 };
    bool has_due = false;
    for (size_t i = 0; i < l->len; i++) {
        has_due |= is_due(&l->objects[i], before_s);
    }
    if (has_due) {
        l->removes_before_s = max_u64(was.removes_before_s, before_s);
        l->removes_until_s = begun_s + SWEEP_ANNOUNCED_S;
        TRY(publication_ledger_write(l, why));
        remove_due(l, before_s, begun_s + SWEEP_S, &failure);
        *removed += was.len - l->len;
        l->removes_before_s = was.removes_before_s;
        l->removes_until_s = was.removes_until_s;
    }
    TRY(publication_ledger_write(l, why));
    return failure.code == SHOAL_OK
               ? SHOAL_OK
               : err_set(why, failure.code, "%s", err_why(&failure, failure.code));
}
