/* Settings agree if it would change nothing that clients are shown to apply them. So another name
 * of a setting, another order, and a default that is spelled out make no difference. */
#include "rag/front/v1/stored_settings.h"

#include "base/json/json_codec.h"
#include "base/scope.h"
#include "server/front/qdrant/settings.h"
#include "server/service/request.h"
#include "text/chunk/chunk.h"

#define SHOWN_MAX (4 * SETTINGS_TEXT_MAX)

#define AT(member) offsetof(struct collection_settings, member)

static enum shoal_err add_default(struct collection_settings *s, size_t at, struct arena *arena)
{
    return json_record_has(s, at) ? SHOAL_OK : json_record_add(s, at, arena);
}

enum shoal_err stored_settings_read(struct call *call, const struct catalog_collection *c,
                                    struct collection_settings *out)
{
    TRY(rest_settings_of(c, call->arena, out, &call->why));
    out->shards = json_record_has(out, AT(shards)) ? out->shards : 1;
    out->chunk_words = out->chunk_words > 0 ? out->chunk_words : CHUNK_WORDS_DEFAULT;
    out->keep_originals = out->keep_originals || !json_record_has(out, AT(keep_originals));
    TRY(add_default(out, AT(shards), call->arena));
    TRY(add_default(out, AT(sharding), call->arena));
    TRY(add_default(out, AT(chunk_words), call->arena));
    TRY(add_default(out, AT(local_only), call->arena));
    return add_default(out, AT(keep_originals), call->arena);
}

static enum shoal_err show(struct call *call, const struct collection_settings *s,
                           struct json_value *out)
{
    SCOPED(buf_release) struct buf text = buf_make(SHOWN_MAX);
    TRY(json_encode(&rest_config_type, s, &text));
    return request_parse(call, buf_slice(&text), out);
}

/* NULL stands for a member that is not there. */
static enum shoal_err print(const struct json_value *v, struct buf *out)
{
    return v == NULL ? buf_append_str(out, "null") : json_print(*v, out);
}

static enum shoal_err compare(struct slice name, const struct json_value *stored,
                              const struct json_value *asked, struct errbuf *why)
{
    struct json_value a;
    struct json_value b;
    if (stored != NULL && asked != NULL && json_kind(*stored) == JSON_OBJECT &&
        json_kind(*asked) == JSON_OBJECT) {
        for (struct json_iter it = json_iter(*asked); json_next(&it, &name, &b);) {
            TRY(compare(name, json_get_slice(*stored, name, &a) ? &a : NULL, &b, why));
        }
        for (struct json_iter it = json_iter(*stored); json_next(&it, &name, &a);) {
            TRY(json_get_slice(*asked, name, &b) ? SHOAL_OK : compare(name, &a, NULL, why));
        }
        return SHOAL_OK;
    }
    SCOPED(buf_release) struct buf is = buf_make(SHOWN_MAX);
    SCOPED(buf_release) struct buf wanted = buf_make(SHOWN_MAX);
    TRY(print(stored, &is));
    TRY(print(asked, &wanted));
    return slice_equal(buf_slice(&is), buf_slice(&wanted))
               ? SHOAL_OK
               : err_set(why, SHOAL_EEXISTS, "its `%.*s` is %.*s, not %.*s", json_quote_len(name),
                         name.data, json_quote_len(buf_slice(&is)), buf_slice(&is).data,
                         json_quote_len(buf_slice(&wanted)), buf_slice(&wanted).data);
}

static enum shoal_err check(struct call *call, const struct catalog_collection *c,
                            const struct collection_settings *asked)
{
    struct collection_settings s;
    struct json_value before;
    struct json_value after;
    TRY(stored_settings_read(call, c, &s));
    TRY(show(call, &s, &before));
    const enum shoal_err rc = settings_change(&s, asked, call->arena, NULL);
    if (rc == SHOAL_EINVAL) {
        return err_set(&call->why, SHOAL_EEXISTS, "its vectors have other names");
    }
    TRY(rc);
    TRY(show(call, &s, &after));
    return compare(SLICE_LIT("settings"), &before, &after, &call->why);
}

enum shoal_err stored_settings_check(struct call *call, const struct catalog_collection *c,
                                     const struct collection_settings *asked)
{
    const enum shoal_err rc = check(call, c, asked);
    return rc != SHOAL_EEXISTS
               ? rc
               : err_prefix(&call->why, rc, "the collection `%s` exists with other settings",
                            c->name);
}
