#include "rag/service/documents/plain_id.h"

#include "query/own.h"

#include <string.h>

/* Backslashes part names too. Empty names, "." and ".." are resolved. `out` has room for the id. */
static struct slice make_plain(struct slice id, char *out)
{
    const char *scheme = memmem(id.data, id.len, "://", 3);
    size_t top = scheme == NULL ? 0 : (size_t)(scheme - id.data) + 3;
    top = memchr(id.data, '/', top < 2 ? 0 : top - 2) != NULL ? 0 : top;
    top += top > 0 && top < id.len && id.data[top] == '/';
    size_t len = top;
    memcpy(out, id.data, top);
    for (size_t at = top, end = top; at < id.len; at = ++end) {
        while (end < id.len && id.data[end] != '/' && id.data[end] != '\\') {
            end++;
        }
        const struct slice name = slice_make(id.data + at, end - at);
        if (slice_is(name, "..")) {
            while (len > top && out[--len] != '/') {
            }
        } else if (name.len > 0 && !slice_is(name, ".")) {
            if (len > top) {
                out[len++] = '/';
            }
            memcpy(out + len, name.data, name.len);
            len += name.len;
        }
    }
    return slice_make(out, len);
}

enum shoal_err plain_id_check(const struct collection *c, struct slice id, struct errbuf *why)
{
    char room[DOCUMENT_ID_MAX];
    if (c->access_rules == NULL || id.len == 0 || id.len > sizeof(room)) {
        return SHOAL_OK;
    }
    const struct slice plain = make_plain(id, room);
    const struct slice readers = slice_equal(plain, id)
                                     ? SLICE_LIT("")
                                     : collection_readers_of(c, plain, SLICE_LIT(""));
    return readers.len == 0 || slice_equal(readers, collection_readers_of(c, id, SLICE_LIT("")))
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL,
                         "id: it would miss the rule of the path that it spells; write `%.*s`",
                         (int)plain.len, plain.data);
}

enum shoal_err plain_id_check_all(const struct collection *c, struct documents_request *request,
                                  struct arena *arena)
{
    if (c->access_rules == NULL) {
        return SHOAL_OK;
    }
    struct document_in *list = arena_array(arena, request->len, sizeof(*list));
    struct errbuf *problems = arena_array(arena, request->len, sizeof(*problems));
    if (list == NULL || problems == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < request->len; i++) {
        list[i] = request->list[i];
        if (list[i].problem == NULL && plain_id_check(c, list[i].id, &problems[i]) != SHOAL_OK) {
            list[i].problem = &problems[i];
        }
    }
    request->list = list;
    return SHOAL_OK;
}
