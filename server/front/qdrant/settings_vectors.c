/* The settings of a collection with one vector more or fewer. */
#include "server/collection/resolve.h"
#include "server/front/qdrant/settings.h"

#define CONFIG_MAX (64u << 10)

/* A sparse vector's type stands beside its index in the settings of a collection. */
static void put_sparse_config(struct json_writer *w, struct json_value config)
{
    struct slice key;
    struct json_value member;
    json_begin_object(w);
    for (struct json_iter it = json_iter(config); json_next(&it, &key, &member);) {
        const bool type = slice_is(key, "datatype");
        json_key_slice(w, type ? SLICE_LIT("index") : key);
        if (type) {
            json_begin_object(w);
            json_key(w, "datatype");
        }
        json_put_value(w, member);
        if (type) {
            json_end_object(w);
        }
    }
    json_end_object(w);
}

/* The settings of a collection that has this vector alone, so that it is refused in the same words
 * as if it had been there from the beginning. */
static enum shoal_err read_alone(struct json_value body, struct slice name, struct arena *arena,
                                 struct collection_settings *out, struct errbuf *why)
{
    struct json_value config;
    struct json_writer w;
    struct json_doc *doc = NULL;
    struct buf text;
    if (json_kind(body) != JSON_OBJECT) {
        return err_set(why, SHOAL_EINVAL, "body: must be an object");
    }
    const bool dense = json_get(body, "dense", &config);
    if (!dense && !json_get(body, "sparse", &config)) {
        return err_set(why, SHOAL_EINVAL,
                       "body: must be {\"dense\": {\"size\": .., \"distance\": ..}} or "
                       "{\"sparse\": {}}");
    }
    buf_init(&text, CONFIG_MAX);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_key(&w, dense ? "vectors" : "sparse_vectors");
    json_begin_object(&w);
    json_key_slice(&w, name);
    if (dense || json_kind(config) != JSON_OBJECT) {
        json_put_value(&w, config);
    } else {
        put_sparse_config(&w, config);
    }
    json_end_object(&w);
    json_end_object(&w);
    enum shoal_err rc = text.failed;
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = json_parse(buf_slice(&text), &doc, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = rest_settings_read(json_root(doc), arena, out, why);
done:
    json_free(doc);
    buf_release(&text);
    return rc;
}

enum shoal_err rest_add_vector(void *arg, struct collection_settings *s, struct arena *arena,
                               struct errbuf *why)
{
    const struct rest_vector *wanted = arg;
    struct collection_settings alone;
    struct catalog_create new;
    struct catalog_create now;
    uint32_t at;
    enum shoal_err rc = read_alone(wanted->body, wanted->name, arena, &alone, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = settings_resolve(&alone, &new, NULL, why);
    rc = rc == SHOAL_OK ? rest_settings_tell(wanted->call, &alone, arena) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = settings_resolve(s, &now, NULL, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const bool sparse = alone.sparse_vectors.len > 0;
    const struct named_vector *vector = sparse ? alone.sparse_vectors.list : alone.vectors.list;
    if (!schema_find(&now.schema, vector->name, &at)) {
        return settings_add_vector(s, sparse, vector, arena);
    }
    const struct schema one = { .spaces_len = 1, .spaces = { now.schema.spaces[at] } };
    return schema_equal(&one, &new.schema)
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL,
                         "Vector `%.*s` already exists with a different configuration",
                         (int)vector->name.len, vector->name.data);
}

enum shoal_err rest_drop_vector(void *arg, struct collection_settings *s, struct arena *arena,
                                struct errbuf *why)
{
    const struct slice *name = arg;
    (void)arena;
    (void)why;
    settings_drop_vector(s, *name);
    return SHOAL_OK;
}
