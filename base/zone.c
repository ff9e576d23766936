#include "base/zone.h"

#include <string.h>

bool zone_is_name(struct slice name)
{
    if (name.len == 0 || name.len > ZONE_NAME_MAX) {
        return false;
    }
    for (size_t i = 0; i < name.len; i++) {
        const char c = name.data[i];
        if ((c < 'a' || c > 'z') && (c < '0' || c > '9') && (c != '-' || i == 0)) {
            return false;
        }
    }
    return true;
}

enum shoal_err zone_check_name(struct slice name, struct errbuf *why)
{
    return zone_is_name(name)
               ? SHOAL_OK
               : err_set(why, SHOAL_EVALIDATION,
                         "the name of a zone has 1 to %d lower-case letters, digits and '-', and "
                         "does not begin with '-'",
                         ZONE_NAME_MAX);
}

bool zone_list_next(struct slice *list, struct slice *name)
{
    if (list->len == 0) {
        return false;
    }
    const char *comma = memchr(list->data, ',', list->len);
    *name = slice_make(list->data, comma == NULL ? list->len : (size_t)(comma - list->data));
    const size_t taken = name->len + (comma == NULL ? 0 : 1);
    *list = slice_make(list->data + taken, list->len - taken);
    return true;
}

static bool is_listed(const struct zone_set *set, struct slice zone)
{
    struct slice name;
    for (struct slice list = slice_from_str(set->list); zone_list_next(&list, &name);) {
        if (slice_equal(name, zone)) {
            return true;
        }
    }
    return false;
}

static bool is_open(const struct zone_set *set)
{
    return set == NULL || !set->is_limited;
}

enum shoal_err zone_set_add(struct zone_set *set, struct slice name, struct errbuf *why)
{
    set->is_limited = true;
    const enum shoal_err rc = zone_check_name(name, why);
    if (rc != SHOAL_OK || is_listed(set, name)) {
        return rc;
    }
    size_t len = strlen(set->list);
    const struct slice comma = len > 0 ? SLICE_LIT(",") : SLICE_LIT("");
    if (len + comma.len + name.len > ZONE_LIST_MAX) {
        return err_set(why, SHOAL_EVALIDATION,
                       "the names of the zones, with commas between them, are over %d bytes",
                       ZONE_LIST_MAX);
    }
    len = slice_put(set->list, sizeof(set->list), len, comma);
    (void)slice_put(set->list, sizeof(set->list), len, name);
    return SHOAL_OK;
}

struct zone_set zone_set_parse(struct slice list)
{
    struct zone_set set = { .is_limited = false };
    for (struct slice name; zone_list_next(&list, &name);) {
        if (zone_set_add(&set, name, NULL) != SHOAL_OK) {
            return (struct zone_set){ .is_limited = true };
        }
    }
    return set;
}

bool zone_set_allows(const struct zone_set *set, const char *zone)
{
    return is_open(set) || is_listed(set, slice_from_str(zone));
}

bool zone_set_allows_any(const struct zone_set *set, const char *list)
{
    if (is_open(set)) {
        return true;
    }
    struct slice name;
    for (struct slice rest = slice_from_str(list); zone_list_next(&rest, &name);) {
        if (is_listed(set, name)) {
            return true;
        }
    }
    return false;
}

bool zone_set_is_within(const struct zone_set *inner, const struct zone_set *outer)
{
    if (is_open(inner) || is_open(outer)) {
        return is_open(outer);
    }
    struct slice name;
    for (struct slice list = slice_from_str(inner->list); zone_list_next(&list, &name);) {
        if (!is_listed(outer, name)) {
            return false;
        }
    }
    return true;
}

struct zone_set zone_set_intersect(const struct zone_set *a, const struct zone_set *b)
{
    if (is_open(a) && is_open(b)) {
        return (struct zone_set){ .is_limited = false };
    }
    if (is_open(a) || is_open(b)) {
        return is_open(a) ? *b : *a;
    }
    struct zone_set both = { .is_limited = true };
    struct slice name;
    for (struct slice list = slice_from_str(a->list); zone_list_next(&list, &name);) {
        if (is_listed(b, name) && zone_set_add(&both, name, NULL) != SHOAL_OK) {
            break;
        }
    }
    return both;
}
