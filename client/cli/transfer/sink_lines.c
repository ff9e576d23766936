/* Points as lines of JSON, in the form of the HTTP API. The first line also has the description. */
#include "base/mem.h"
#include "client/cli/transfer/sink.h"

#include <errno.h>

#define LINE_BYTES_MAX (1u << 30)

struct line_sink {
    struct sink base;
    FILE *file;
    struct slice description; /* empty once it is written */
    struct buf line;
};

struct point_at {
    const struct shoal_block *points;
    size_t i;
};

static void put_vector(struct json_writer *w, const struct shoal_vectors *v, size_t i)
{
    if (v->kind == SHOAL_DENSE) {
        json_put_floats(w, v->values + (i * v->dim), v->dim);
    } else if (v->kind == SHOAL_MULTI) {
        json_begin_array(w);
        for (uint64_t at = v->offsets[i]; at < v->offsets[i + 1]; at += v->dim) {
            json_put_floats(w, v->values + at, v->dim);
        }
        json_end_array(w);
    } else {
        json_begin_object(w);
        json_open_array(w, "indices");
        for (uint64_t at = v->offsets[i]; at < v->offsets[i + 1]; at++) {
            json_put_u64(w, v->indices[at]);
        }
        json_end_array(w);
        json_key(w, "values");
        json_put_floats(w, v->values + v->offsets[i], v->offsets[i + 1] - v->offsets[i]);
        json_end_object(w);
    }
}

/* The vector without a name stands by itself where the point has no other. */
static void put_vectors(struct json_writer *w, const void *point)
{
    const struct point_at *p = point;
    const struct shoal_vectors *unnamed = sink_find_vectors(p->points, SLICE_LIT(""));
    size_t len = 0;
    for (size_t k = 0; k < p->points->vectors_len; k++) {
        len += sink_has_vector(&p->points->vectors[k], p->i);
    }
    if (len == 1 && sink_has_vector(unnamed, p->i)) {
        put_vector(w, unnamed, p->i);
        return;
    }
    json_begin_object(w);
    for (size_t k = 0; k < p->points->vectors_len; k++) {
        if (sink_has_vector(&p->points->vectors[k], p->i)) {
            json_key(w, p->points->vectors[k].name);
            put_vector(w, &p->points->vectors[k], p->i);
        }
    }
    json_end_object(w);
}

/* A payload is stored as its client wrote it, perhaps on several lines. */
static enum shoal_err write_line(struct line_sink *s, const struct json_kv *members,
                                 struct errbuf *why)
{
    buf_reset(&s->line);
    TRY(json_build(&s->line, members));
    for (char *at = s->line.data;
         (at = memchr(at, '\n', (size_t)(s->line.data + s->line.len - at))) != NULL;) {
        *at = ' ';
    }
    TRY(buf_append_char(&s->line, '\n'));
    s->description.len = 0;
    return fwrite(s->line.data, 1, s->line.len, s->file) == s->line.len
               ? SHOAL_OK
               : err_errno(why, errno, "writing points");
}

static enum shoal_err put(struct sink *base, const struct shoal_block *points, struct errbuf *why)
{
    struct line_sink *s = (struct line_sink *)base;
    for (size_t i = 0; i < points->len; i++) {
        const struct shoal_id *id = &points->ids[i];
        const struct point_at point = { points, i };
        char uuid[TRANSFER_ID_TEXT_MAX];
        shoal_id_print(id, uuid);
        TRY(write_line(
            s,
            JSON_KVS(id->is_uuid ? KV(TRANSFER_ID, uuid) : KV(TRANSFER_ID, id->number),
                     KV_BY(TRANSFER_VECTOR, put_vectors, &point),
                     KV_RAW(TRANSFER_PAYLOAD, slice_from_str(sink_payload(points, i))),
                     KV_IF(points->shard_keys != NULL,
                           KV_RAW(TRANSFER_SHARD_KEY, slice_from_str(points->shard_keys[i]))),
                     KV_IF(s->description.len > 0, KV_RAW(DESCRIPTION_KEY, s->description))),
            why));
    }
    return fflush(s->file) == 0 ? SHOAL_OK : err_errno(why, errno, "writing points");
}

/* An export without points has only its description. */
static enum shoal_err finish(struct sink *base, struct errbuf *why)
{
    struct line_sink *s = (struct line_sink *)base;
    const enum shoal_err rc = s->description.len == 0
                                  ? SHOAL_OK
                                  : write_line(s, JSON_KVS(KV_RAW(DESCRIPTION_KEY, s->description)),
                                               why);
    buf_release(&s->line);
    mem_free(s);
    return rc;
}

enum shoal_err sink_open_lines(const struct sink_config *config, struct sink **out,
                               struct errbuf *why)
{
    struct line_sink *s = mem_calloc(1, sizeof(*s));
    (void)why;
    TRY_ALLOC(s);
    *s = (struct line_sink){ .base = { .put = put, .finish = finish },
                             .file = config->file,
                             .line = buf_make(LINE_BYTES_MAX) };
    *out = &s->base;
    return config->is_resumed
               ? SHOAL_OK
               : description_print(config->collection, config->arena, &s->description);
}
