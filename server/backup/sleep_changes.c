#include "server/backup/sleep_changes.h"

#include <string.h>

struct sleep_differences {
    struct sleep_pages *pages;
    bool has_any;
};

static void note(struct sleep_differences *c, const char *collection)
{
    c->pages->has[sleep_page_of(collection)] = true;
    c->has_any = true;
}

/* Whoever closes a collection lists its snapshot too. */
static uint64_t object_of(const struct catalog_collection *c)
{
    return c->sleep.state == CATALOG_CLOSING ? 0 : c->sleep.object;
}

/* A catalog_change_fn. */
static enum shoal_err note_collection(void *arg, struct catalog_collection *was,
                                      struct catalog_collection *is, struct errbuf *why)
{
    const struct catalog_collection *either = is != NULL ? is : was;
    (void)why;
    if (!catalog_is_pending(either) &&
        (was == NULL || is == NULL || object_of(was) != object_of(is) ||
         was->shards[0].id != is->shards[0].id)) {
        note(arg, either->name);
    }
    return SHOAL_OK;
}

static void note_aliases(struct sleep_differences *c, const struct catalog_map *was,
                         const struct catalog_map *is)
{
    size_t w = 0;
    size_t i = 0;
    while (w < was->aliases_len || i < is->aliases_len) {
        int order = w == was->aliases_len ? 1 : -1;
        if (w < was->aliases_len && i < is->aliases_len) {
            order = strcmp(was->aliases[w].name, is->aliases[i].name);
        }
        const bool is_same = order == 0 &&
                             strcmp(was->aliases[w].collection, is->aliases[i].collection) == 0;
        if (order <= 0 && !is_same) {
            note(c, was->aliases[w].collection);
        }
        if (order >= 0 && !is_same) {
            note(c, is->aliases[i].collection);
        }
        w += order <= 0;
        i += order >= 0;
    }
}

bool sleep_changes_find(const struct catalog_map *was, const struct catalog_map *is,
                        struct sleep_pages *pages)
{
    struct sleep_differences c = { .pages = pages };
    const enum shoal_err rc = catalog_map_compare(was, is, note_collection, &c, NULL);
    note_aliases(&c, was, is);
    return rc != SHOAL_OK || c.has_any ||
           (is->discarded_len > 0 && (was->discarded_len != is->discarded_len ||
                                      memcmp(was->discarded, is->discarded,
                                             is->discarded_len * sizeof(*is->discarded)) != 0));
}
