#include "sync/conversion.h"

#include "base/glob.h"
#include "base/json/json_members.h"

struct slice conversions_find(struct conversions *c, const struct document_store *store,
                              struct slice id, struct slice name, uint64_t bytes)
{
    const struct buf none = buf_make(1);
    struct errbuf why = { 0 };
    struct json_value list;
    struct json_value v;
    if (!store->may_convert || bytes == 0 || bytes > STORE_ORIGINAL_BYTES_MAX) {
        return SLICE_LIT("");
    }
    if (!c->is_known) {
        (void)store->call(store, STORE_CONVERTERS, &none, &c->doc, &c->reply, &why);
        c->is_known = true;
    }
    for (int i = 0; i < 2 && c->doc != NULL && json_get(c->reply, "converters", &list); i++) {
        for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
            if (glob_selects(json_string_or(v, "patterns", ""), i == 0 ? id : name)) {
                return json_string_or(v, "reader", "");
            }
        }
    }
    return SLICE_LIT("");
}

void conversions_release(struct conversions *c)
{
    json_free(c->doc);
    *c = (struct conversions){ .doc = NULL };
}
