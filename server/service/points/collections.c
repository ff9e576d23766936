/* The operation that lists the collections. */
#include "server/service/points/collections.h"

#include "base/order.h"
#include "server/auth/internal_collection.h"
#include "server/publication/publication_records.h"

#include <stdio.h>
#include <stdlib.h>

#define SUGGESTED_MAX 8

struct collection_names {
    const char **list;
    size_t len;
};

static const struct json_key name_keys[] = { { JSON_FIELD_BY("name", json_str_type),
                                               .description = "The collection's name." } };
static const struct json_type name_type = { JSON_OBJECT_TYPE(const char *, name_keys) };

static const struct json_key names_keys[] = {
    { JSON_FIELD_LIST("collections", struct collection_names, list, len, name_type),
      .description = "The collections that the key may use." },
};
static const struct json_type names_type = { JSON_OBJECT_TYPE(struct collection_names,
                                                              names_keys) };

static enum shoal_err list(struct call *call, const void *request, void *reply)
{
    struct collection_names *names = reply;
    const struct catalog_map *map = call_map(call);
    (void)request;
    if (map == NULL) {
        return SHOAL_ENOMEM;
    }
    size_t attached_len = 0;
    struct catalog_record *const *attached = catalog_records_list(map, ATTACHMENT_KIND,
                                                                  &attached_len);
    names->list = arena_array(call->arena, map->collections_len + attached_len,
                              sizeof(*names->list));
    if (names->list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < map->collections_len; i++) {
        const char *name = map->collections[i]->name;
        if (!catalog_is_pending(map->collections[i]) &&
            !collection_is_internal(slice_from_str(name)) &&
            caller_covers(call->caller, slice_from_str(name))) {
            names->list[names->len++] = name;
        }
    }
    for (size_t i = 0; i < attached_len; i++) {
        const struct slice name = slice_from_str(attached[i]->name);
        if (attachment_find(map, name) != NULL && caller_covers(call->caller, name)) {
            names->list[names->len++] = attached[i]->name;
        }
    }
    if (attached_len > 0) {
        qsort((void *)names->list, names->len, sizeof(*names->list), order_str);
    }
    return SHOAL_OK;
}

const struct handler list_collections_handler = {
    .summary = "Lists the collections that the key may use.",
    .reply = &names_type,
    .run = list,
};

void collections_suggest(struct call *call)
{
    struct collection_names names = { .len = 0 };
    char *text = call->why.text;
    const size_t room = sizeof(call->why.text) - sizeof(", ...");
    size_t len = strlen(text);
    size_t shown = 0;
    if (list(call, NULL, &names) != SHOAL_OK) {
        return;
    }
    for (; shown < names.len && shown < SUGGESTED_MAX; shown++) {
        const char *before = shown == 0 ? " The collections are: " : ", ";
        if (len + strlen(before) + strlen(names.list[shown]) > room) {
            break;
        }
        len += (size_t)snprintf(text + len, room + 1 - len, "%s%s", before, names.list[shown]);
    }
    (void)snprintf(text + len, sizeof(call->why.text) - len, "%s",
                   names.len == 0       ? " There is none yet; storing documents makes one."
                   : shown == names.len ? "."
                   : shown > 0          ? ", ..."
                                        : "");
}
