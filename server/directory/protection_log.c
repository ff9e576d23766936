#include "server/directory/protection_log.h"

#include "base/json/json_literal.h"
#include "base/order.h"
#include "base/scan.h"
#include "server/directory/record_change.h"
#include "server/directory/vitals.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define TRIMMED_KIND "protections_trimmed"
#define TRIMMED_NAME SLICE_LIT("log")
#define PAGE_BEGINNING "[{\"time\":"
/* Small writes share a page up to this size. */
#define SHARED_BYTES_MAX (8U << 10)
/* A page has room for the keys of so many entries. */
#define PAGE_ENTRIES_MAX 3500
/* Each change of the catalog sends the log along, so it is trimmed to half of this. */
#define LARGE_BYTES (512U << 10)
#define LOG_BYTES_MAX (24U << 20)
#define NS_PER_US 1000

/* --- reading ---------------------------------------------------------------------------------- */

static uint64_t latest_of(const struct catalog_record *page)
{
    return line_begins(page->value, PAGE_BEGINNING)
               ? strtoull(page->value.data + strlen(PAGE_BEGINNING), NULL, 10)
               : 0;
}

uint64_t protection_log_latest(const struct catalog_map *m)
{
    size_t len = 0;
    struct catalog_record *const *pages = catalog_records_list(m, PROTECTION_PAGE_KIND, &len);
    uint64_t latest = 0;
    for (size_t i = 0; i < len; i++) {
        latest = max_u64(latest, latest_of(pages[i]));
    }
    return latest;
}

uint64_t protection_log_now(struct directory *d)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(d);
    return max_u64(directory_time_ns(d, TIME_OF_BACKUPS) / NS_PER_US, protection_log_latest(m) + 1);
}

enum shoal_err protection_log_read(const struct catalog_map *m, struct protections *p)
{
    size_t len = 0;
    struct catalog_record *const *pages = catalog_records_list(m, PROTECTION_PAGE_KIND, &len);
    for (size_t i = 0; i < len; i++) {
        TRY(protections_parse(p, pages[i]->value));
    }
    return SHOAL_OK;
}

uint64_t protection_log_mark(const struct catalog_map *m)
{
    size_t len = 0;
    struct catalog_record *const *pages = catalog_records_list(m, PROTECTION_PAGE_KIND, &len);
    uint64_t mark = 0;
    for (size_t i = 0; i < len; i++) {
        mark = max_u64(mark, pages[i]->revision);
    }
    return mark;
}

static size_t bytes_of(const struct catalog_map *m)
{
    size_t len = 0;
    struct catalog_record *const *pages = catalog_records_list(m, PROTECTION_PAGE_KIND, &len);
    size_t bytes = 0;
    for (size_t i = 0; i < len; i++) {
        bytes += pages[i]->text.len;
    }
    return bytes;
}

/* --- writing ---------------------------------------------------------------------------------- */

/* SHOAL_ECONFLICT: the text needs a page of its own. */
static enum shoal_err share_page(struct directory *d, const struct catalog_map *m, uint64_t time_us,
                                 struct slice text, uint64_t deadline_ns, struct errbuf *why)
{
    size_t len = 0;
    struct catalog_record *const *pages = catalog_records_list(m, PROTECTION_PAGE_KIND, &len);
    const struct catalog_record *last = len == 0 ? NULL : pages[len - 1];
    if (last == NULL || last->value.len + text.len > SHARED_BYTES_MAX ||
        latest_of(last) > time_us) {
        return SHOAL_ECONFLICT;
    }
    SCOPED(buf_release) struct buf both = buf_make(RECORD_VALUE_MAX);
    (void)buf_append(&both, text.data, text.len - 1);
    (void)buf_append_char(&both, ',');
    TRY(buf_append_slice(&both, line_from(last->value, 1)));
    return record_put(d, PROTECTION_PAGE_KIND, slice_from_str(last->name), buf_slice(&both),
                      last->revision, deadline_ns, why);
}

static enum shoal_err write_text(struct directory *d, uint64_t time_us, struct slice text,
                                 uint64_t deadline_ns, struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(d);
    char name[RECORD_NAME_MAX];
    if (bytes_of(m) > LOG_BYTES_MAX) {
        return err_set(why, SHOAL_EFULL,
                       "the catalog has no room for what restores must obey, as the stores of the "
                       "backups have not taken it; see `shoal status`");
    }
    const enum shoal_err rc = share_page(d, m, time_us, text, deadline_ns, why);
    if (rc != SHOAL_ECONFLICT) {
        return rc;
    }
    err_clear(why);
    (void)snprintf(name, sizeof(name), "%016" PRIx64 "%016" PRIx64, time_us,
                   protection_key(0, text));
    return record_put(d, PROTECTION_PAGE_KIND, slice_from_str(name), text, RECORD_ANY, deadline_ns,
                      why);
}

/* Prints as many of the entries as fit a page, and returns their number in *len. A list of readers
 * that fits none is replaced by one without a reader. */
static enum shoal_err print_page(const struct protection *list, size_t *len, struct buf *out)
{
    for (*len = min_u64(*len, PAGE_ENTRIES_MAX); *len > 0; *len /= 2) {
        buf_reset(out);
        const enum shoal_err rc = protections_print(list, *len, out);
        if (rc != SHOAL_ETOOBIG) {
            return rc;
        }
    }
    struct protection closed = *list;
    closed.value = SLICE_LIT("[]");
    *len = 1;
    buf_reset(out);
    return list->value.data[0] == '[' ? protections_print(&closed, 1, out) : SHOAL_ETOOBIG;
}

enum shoal_err protection_log_write(struct directory *d, struct protections *p,
                                    uint64_t deadline_ns, struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(RECORD_VALUE_MAX);
    protections_group(p);
    for (size_t at = 0, len = 0; at < p->len; at += len) {
        size_t end = at; /* A text has one time, so that its page begins with the latest. */
        LOWER_BOUND(end, p->len, p->list[end].time_us == p->list[at].time_us);
        len = end - at;
        TRY(print_page(p->list + at, &len, &text));
        TRY(write_text(d, p->list[at].time_us, buf_slice(&text), deadline_ns, why));
    }
    return SHOAL_OK;
}

enum shoal_err protection_log_tenant(struct directory *d, struct slice name, struct slice label,
                                     uint64_t deadline_ns, struct errbuf *why)
{
    SCOPED(protections_release) struct protections p = protections_make();
    struct protection entry = { protection_scope(PROTECT_TENANTS, SLICE_LIT("")),
                                protection_key(0, name), protection_log_now(d), PROTECTION_ERASED };
    TRY(protections_add(&p, entry));
    entry.key = protection_key(PROTECTION_OF_LABELS, label);
    TRY(protections_add(&p, entry));
    return protection_log_write(d, &p, deadline_ns, why);
}

/* --- keys ------------------------------------------------------------------------------------- */

/* Returns when a secret ends: UINT64_MAX for the key's present one, and 0 for one that it lacks. */
static uint64_t end_of(const struct access_key *k, const char *sum)
{
    for (size_t i = 0; i < k->earlier_len; i++) {
        if (strcmp(k->earlier[i].sum, sum) == 0) {
            return k->earlier[i].until_s;
        }
    }
    if (strcmp(k->former, sum) == 0) {
        return k->former_until_s;
    }
    return strcmp(k->sum, sum) == 0 ? UINT64_MAX : 0;
}

static enum shoal_err add_end(struct protections *p, uint64_t key, uint64_t time_us, uint64_t end_s)
{
    char text[24];
    (void)snprintf(text, sizeof(text), "%" PRIu64, end_s);
    return protections_add(p, (struct protection){ protection_scope(PROTECT_KEYS, SLICE_LIT("")),
                                                   key, time_us, slice_from_str(text) });
}

static enum shoal_err add_secret(struct protections *p, const struct access_key *was,
                                 const struct access_key *is, const char *sum, uint64_t time_us)
{
    return sum[0] != '\0' && end_of(is, sum) < end_of(was, sum)
               ? add_end(p, protection_key(0, slice_from_str(sum)), time_us, end_of(is, sum))
               : SHOAL_OK;
}

enum shoal_err protection_log_keys(struct directory *d, const struct catalog_tenant *was,
                                   const struct catalog_tenant *is, uint64_t deadline_ns,
                                   struct errbuf *why)
{
    SCOPED(protections_release) struct protections p = protections_make();
    const uint64_t time_us = protection_log_now(d);
    const uint64_t tenant = protection_key(0, slice_from_str(was->name));
    for (const struct access_key *k = was->keys; k < was->keys + was->keys_len; k++) {
        const struct access_key *next = catalog_tenant_key(is, slice_from_str(k->id));
        if (next == NULL) {
            TRY(add_end(&p, protection_key(tenant, slice_from_str(k->id)), time_us, 0));
            continue;
        }
        TRY(add_secret(&p, k, next, k->sum, time_us));
        TRY(add_secret(&p, k, next, k->former, time_us));
        for (size_t i = 0; i < k->earlier_len; i++) {
            TRY(add_secret(&p, k, next, k->earlier[i].sum, time_us));
        }
    }
    return protection_log_write(d, &p, deadline_ns, why);
}

/* --- rules and marks -------------------------------------------------------------------------- */

/* Makes an entry of each member of an object, with its value or with null. */
static enum shoal_err add_members(struct protections *p, struct protection entry,
                                  struct slice object, bool with_values)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    struct slice name;
    TRY(json_parse(object.len > 0 ? object : SLICE_LIT("{}"), &doc, NULL));
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, &name, &v);) {
        const char *text = arena_strndup(&p->arena, name.data, name.len);
        TRY_ALLOC(text);
        TRY(JSON_BUILD_IN(&p->arena, &entry.value, with_values ? KV(text, v) : KV_NULL(text)));
        entry.key = protection_key(0, name);
        TRY(protections_add(p, entry));
    }
    return SHOAL_OK;
}

enum shoal_err protection_log_members(struct directory *d, uint64_t scope, struct slice was,
                                      struct slice is, uint64_t deadline_ns, struct errbuf *why)
{
    if (slice_equal(was, is)) {
        return SHOAL_OK;
    }
    SCOPED(protections_release) struct protections before = protections_make();
    SCOPED(protections_release) struct protections after = protections_make();
    SCOPED(protections_release) struct protections changes = protections_make();
    const uint64_t time_us = protection_log_now(d);
    TRY(add_members(&before, (struct protection){ .scope = scope, .time_us = 1 }, was, true));
    /* A member that is gone is left with its null, which is the earlier entry. */
    TRY(add_members(&after, (struct protection){ .scope = scope, .time_us = 1 }, was, false));
    TRY(add_members(&after, (struct protection){ .scope = scope, .time_us = 2 }, is, true));
    protections_index(&before, 0);
    protections_index(&after, 0);
    for (size_t i = 0; i < after.len; i++) {
        struct protection entry = after.list[i];
        const struct protection *old = protections_find(&before, scope, entry.key);
        entry.time_us = time_us;
        TRY(old != NULL && slice_equal(old->value, entry.value) ? SHOAL_OK
                                                                : protections_add(&changes, entry));
    }
    return protection_log_write(d, &changes, deadline_ns, why);
}

/* --- trimming --------------------------------------------------------------------------------- */

bool protection_log_is_large(const struct catalog_map *m)
{
    return bytes_of(m) > LARGE_BYTES;
}

uint64_t protection_log_trims(const struct catalog_map *m)
{
    const struct catalog_record *r = catalog_records_find(m, TRIMMED_KIND, TRIMMED_NAME);
    return r == NULL ? 0 : r->revision;
}

enum shoal_err protection_log_trim(struct directory *d, const struct catalog_map *m,
                                   uint64_t deadline_ns, struct errbuf *why)
{
    size_t len = 0;
    struct catalog_record *const *pages = catalog_records_list(m, PROTECTION_PAGE_KIND, &len);
    size_t bytes = bytes_of(m);
    TRY(record_put(d, TRIMMED_KIND, TRIMMED_NAME, SLICE_LIT("{}"), RECORD_ANY, deadline_ns, why));
    for (size_t i = 0; i < len && bytes > LARGE_BYTES / 2; i++) {
        const enum shoal_err rc = record_delete(d, PROTECTION_PAGE_KIND,
                                                slice_from_str(pages[i]->name), pages[i]->revision,
                                                deadline_ns, why);
        TRY(rc == SHOAL_ECONFLICT || rc == SHOAL_ENOTFOUND ? SHOAL_OK
                                                           : rc); /* Another was first. */
        bytes -= pages[i]->text.len;
    }
    err_clear(why);
    return SHOAL_OK;
}
