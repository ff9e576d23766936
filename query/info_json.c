#include "query/info_json.h"

#include "base/json/json.h"

#include <stddef.h>

/* The numbers of a shard_info, by name: printing and parsing walk the same table. */
static const struct {
    const char *key;
    size_t offset;
} numbers[] = {
    { "points", offsetof(struct shard_info, points) },
    { "indexed", offsetof(struct shard_info, indexed) },
    { "segments", offsetof(struct shard_info, segments) },
    { "growing_rows", offsetof(struct shard_info, growing_rows) },
    { "dead_rows", offsetof(struct shard_info, dead_rows) },
    { "applied_index", offsetof(struct shard_info, applied_index) },
    { "disk_bytes", offsetof(struct shard_info, disk_bytes) },
    { "vector_bytes", offsetof(struct shard_info, vector_bytes) },
    { "payload_bytes", offsetof(struct shard_info, payload_bytes) },
    { "graph_vectors", offsetof(struct shard_info, indexes.graph_vectors) },
    { "lists_vectors", offsetof(struct shard_info, indexes.lists_vectors) },
    { "scanned_vectors", offsetof(struct shard_info, indexes.scanned_vectors) },
    { "tried_vectors", offsetof(struct shard_info, indexes.tried_vectors) },
    { "tried_graph_ns", offsetof(struct shard_info, indexes.tried_graph_ns) },
    { "tried_lists_ns", offsetof(struct shard_info, indexes.tried_lists_ns) },
    { "pending_rows", offsetof(struct shard_info, pending_rows) },
    { "pending_segments", offsetof(struct shard_info, pending_segments) },
    { "pending_indexes", offsetof(struct shard_info, pending_indexes) },
    { "pending_ops", offsetof(struct shard_info, pending_ops) },
    { "paced_ms", offsetof(struct shard_info, paced_ms) },
    { "revision", offsetof(struct shard_info, revision) },
};
#define NUMBERS_LEN (sizeof(numbers) / sizeof(numbers[0]))

static void print_fields(struct json_writer *w, const struct shard_field *fields, size_t len)
{
    json_begin_array(w);
    for (size_t i = 0; i < len; i++) {
        json_begin_object(w);
        json_member_string(w, "name", fields[i].name);
        json_member_str(w, "type", fields[i].type);
        json_member_string(w, "schema", fields[i].schema);
        json_member_u64(w, "points", fields[i].points);
        json_end_object(w);
    }
    json_end_array(w);
}

enum shoal_err shard_info_print(const struct shard_info *info, const struct shard_field *fields,
                                size_t fields_len, struct buf *out)
{
    struct json_writer w;
    json_writer_init(&w, out);
    json_begin_object(&w);
    json_member_u64(&w, "status", (uint64_t)info->status);
    json_member_str(&w, "trouble", info->trouble);
    for (size_t i = 0; i < NUMBERS_LEN; i++) {
        uint64_t v;
        memcpy(&v, (const char *)info + numbers[i].offset, sizeof(v));
        json_member_u64(&w, numbers[i].key, v);
    }
    json_member_u64(&w, "reads_per_hour", info->reads_per_hour);
    json_key(&w, "fields");
    print_fields(&w, fields, fields_len);
    json_end_object(&w);
    return out->failed;
}

static bool take_text(struct json_value v, const char *key, struct arena *arena, struct slice *out,
                      enum shoal_err *rc)
{
    struct json_value member;
    struct slice text;
    if (!json_get(v, key, &member) || !json_string(member, &text)) {
        *rc = SHOAL_EPROTO;
        return false;
    }
    const char *copy = arena_strndup(arena, text.data, text.len);
    *rc = copy == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    *out = slice_make(copy, text.len);
    return copy != NULL;
}

static enum shoal_err parse_field(struct json_value v, struct arena *arena, struct shard_field *out)
{
    struct json_value points;
    struct slice type;
    enum shoal_err rc = SHOAL_OK;
    if (!take_text(v, "name", arena, &out->name, &rc) ||
        !take_text(v, "schema", arena, &out->schema, &rc) ||
        !take_text(v, "type", arena, &type, &rc)) {
        return rc;
    }
    out->type = type.data; /* terminated */
    return json_get(v, "points", &points) && json_u64(points, &out->points) ? SHOAL_OK
                                                                            : SHOAL_EPROTO;
}

static enum shoal_err parse_fields(struct json_value root, struct arena *arena,
                                   const struct shard_field **out, size_t *len)
{
    struct json_value list;
    if (!json_get(root, "fields", &list) || json_kind(list) != JSON_ARRAY) {
        return SHOAL_EPROTO;
    }
    struct shard_field *fields = arena_array(arena, json_len(list), sizeof(*fields));
    if (fields == NULL) {
        return SHOAL_ENOMEM;
    }
    struct json_iter it = json_iter(list);
    struct json_value v;
    enum shoal_err rc = SHOAL_OK;
    size_t n = 0;
    while (rc == SHOAL_OK && json_next(&it, NULL, &v)) {
        rc = parse_field(v, arena, &fields[n++]);
    }
    *out = fields;
    *len = rc == SHOAL_OK ? n : 0;
    return rc;
}

static bool parse(struct json_value root, struct shard_info *out)
{
    struct json_value v;
    uint64_t status = 0;
    struct slice trouble;
    if (!json_get(root, "status", &v) || !json_u64(v, &status) || status > SHARD_RED ||
        !json_get(root, "trouble", &v) || !json_string(v, &trouble)) {
        return false;
    }
    out->status = (enum shard_status)status;
    size_t n = trouble.len < sizeof(out->trouble) ? trouble.len : sizeof(out->trouble) - 1;
    memcpy(out->trouble, trouble.data, n);
    for (size_t i = 0; i < NUMBERS_LEN; i++) {
        uint64_t number = 0;
        if (!json_get(root, numbers[i].key, &v) || !json_u64(v, &number)) {
            return false;
        }
        memcpy((char *)out + numbers[i].offset, &number, sizeof(number));
    }
    (void)json_get_u64(root, "reads_per_hour", &out->reads_per_hour); /* earlier versions lack it */
    return true;
}

enum shoal_err shard_info_parse(struct slice json, struct arena *arena, struct shard_info *out,
                                const struct shard_field **fields, size_t *fields_len,
                                struct errbuf *why)
{
    *out = (struct shard_info){ 0 };
    *fields = NULL;
    *fields_len = 0;
    struct json_doc *doc = NULL;
    enum shoal_err rc = json_parse(json, &doc, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = parse(json_root(doc), out) ? parse_fields(json_root(doc), arena, fields, fields_len)
                                    : SHOAL_EPROTO;
    json_free(doc);
done:
    if (rc == SHOAL_EPROTO || rc == SHOAL_EPARSE) {
        return err_set(why, SHOAL_EPROTO, "a shard's info is malformed");
    }
    return rc;
}
