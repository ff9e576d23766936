#include "server/collection/copy_settings.h"

#include "base/zone.h"
#include "server/collection/embedder_pair.h"

#define AT(member) offsetof(struct collection_settings, member)

static bool contradicts(struct slice given, struct slice kept)
{
    return given.data != NULL && !slice_equal(given, kept);
}

static const struct embedder_settings *config_of(const struct collection_settings *s)
{
    static const struct embedder_settings none;
    return s->embedder_config != NULL ? s->embedder_config : &none;
}

static bool gives_other_embedder(const struct collection_settings *copy,
                                 const struct collection_settings *source)
{
    const struct embedder_settings *given = config_of(copy);
    const struct embedder_settings *kept = config_of(source);
    return contradicts(copy->embedder, source->embedder) ||
           contradicts(given->query_prefix, kept->query_prefix) ||
           contradicts(given->passage_prefix, kept->passage_prefix) ||
           contradicts(given->fingerprint, kept->fingerprint);
}

static enum shoal_err check(const struct collection_settings *copy,
                            const struct collection_settings *source, const char *name,
                            struct errbuf *why)
{
    const struct zone_set zones = zone_set_parse(copy->zones);
    const struct zone_set source_zones = zone_set_parse(source->zones);
    if (!zone_set_is_within(&zones, &source_zones)) {
        return err_set(why, SHOAL_EINVAL, "the body needs zones within those of `%s`, [%s]", name,
                       source_zones.list);
    }
    if (source->local_only && !copy->local_only) {
        return err_set(why, SHOAL_EINVAL, "the body needs \"local_only\": true, as `%s` has", name);
    }
    if (json_record_has(copy, AT(sharding)) && copy->sharding != source->sharding) {
        return err_set(why, SHOAL_EINVAL, "`%s` has %s; leave sharding_method out", name,
                       source->sharding == SETTINGS_BY_KEY
                           ? "shard keys, under which one id may be several points"
                           : "no shard keys under which its points could be stored");
    }
    if (source->standby != NULL &&
        (json_record_has(copy, AT(vectors)) ||
         !embedder_is_companion(source->embedder, source->standby->embedder))) {
        return err_set(why, SHOAL_ECONFLICT,
                       "`%s` is changing its embedder; finish or cancel that first", name);
    }
    if (source->embedder.len > 0 && gives_other_embedder(copy, source)) {
        return err_set(why, SHOAL_EINVAL,
                       "the vectors of `%s` are copied as %.*s has made them; leave embedder and "
                       "embedder_config out, and change the copy's embedder afterwards",
                       name, (int)source->embedder.len, source->embedder.data);
    }
    return SHOAL_OK;
}

enum shoal_err copy_settings_inherit(struct collection_settings *copy,
                                     const struct collection_settings *source, const char *name,
                                     struct arena *arena, struct errbuf *why)
{
    static const size_t with_embedder[] = { AT(vectors), AT(sparse_vectors), AT(embedder),
                                            AT(standby) };
    TRY(check(copy, source, name, why));
    copy->access = source->access;
    copy->has_readers = copy->has_readers || copy->access.rules.len > 0;
    TRY(settings_inherit(copy, source, AT(sharding), arena));
    TRY(settings_inherit(copy, source, AT(keep_originals), arena));
    TRY(settings_inherit(copy, source, AT(chunk_words), arena));
    if (source->embedder.len == 0) {
        return SHOAL_OK;
    }
    for (size_t i = 0; i < sizeof(with_embedder) / sizeof(with_embedder[0]); i++) {
        TRY(settings_inherit(copy, source, with_embedder[i], arena));
    }
    return settings_set_embedder(copy, source->embedder, source->embedder_config, arena);
}
