/* Points as a Parquet file. A page becomes a row group. */
#include "base/mem.h"
#include "base/scan.h"
#include "client/cli/transfer/parquet_face.h"
#include "client/cli/transfer/sink.h"

#define PAGE_BYTES_MAX (1u << 30)
#define OWN_COLUMNS TRANSFER_ID " " TRANSFER_PAYLOAD " " TRANSFER_SHARD_KEY

struct parquet_sink {
    struct sink base;
    struct sink_config config;
    struct parquet_writer *writer;
};

static enum shoal_err put(struct sink *base, const struct shoal_block *points, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(PAGE_BYTES_MAX);
    const struct parquet_sink *s = (struct parquet_sink *)base;
    const struct export_description *d = s->config.collection;
    const struct shoal_vectors *vectors[TRANSFER_VECTORS_MAX];
    char text[ERRBUF_TEXT_MAX];
    uint64_t *numbers = arena_array(&arena, points->len, sizeof(*numbers));
    const char **texts = (const char **)arena_array(&arena, points->len, sizeof(*texts));
    const char **payloads = (const char **)arena_array(&arena, points->len, sizeof(*payloads));
    if (numbers == NULL || texts == NULL || payloads == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < points->len; i++) {
        if (s->config.has_uuids) {
            char *id = arena_alloc(&arena, TRANSFER_ID_TEXT_MAX);
            TRY_ALLOC(id);
            shoal_id_print(&points->ids[i], id);
            texts[i] = id;
        } else if (points->ids[i].is_uuid) {
            return err_set(
                why, SHOAL_ECONFLICT,
                "the first point with a UUID was written during the export; run it again");
        }
        numbers[i] = points->ids[i].number;
        payloads[i] = sink_payload(points, i);
    }
    for (size_t i = 0; i < d->vectors_len; i++) {
        vectors[i] = sink_find_vectors(points, d->vectors[i].name);
    }
    const struct parquet_rows rows = { points->len,        numbers, texts, vectors,
                                       points->shard_keys, payloads };
    return points->len == 0 ||
                   parquet_write(s->writer, &rows, &(struct parquet_why){ text, sizeof(text) })
               ? SHOAL_OK
               : err_set(why, SHOAL_EIO, "%s", text);
}

static enum shoal_err finish(struct sink *base, struct errbuf *why)
{
    struct parquet_sink *s = (struct parquet_sink *)base;
    char text[ERRBUF_TEXT_MAX];
    const bool is_done = s->writer == NULL ||
                         parquet_finish(s->writer, &(struct parquet_why){ text, sizeof(text) });
    mem_free(s);
    return is_done ? SHOAL_OK : err_set(why, SHOAL_EIO, "%s", text);
}

static bool is_taken(const struct export_description *d, size_t len, struct slice column)
{
    for (size_t i = 0; i < len; i++) {
        if (slice_equal(d->vectors[i].column, column)) {
            return true;
        }
    }
    return line_is_one_of(column, OWN_COLUMNS);
}

/* A vector's column has its name, with a prefix as long as that is taken. */
static enum shoal_err name_column(struct export_description *d, size_t i, struct arena *arena)
{
    struct slice *column = &d->vectors[i].column;
    *column = d->vectors[i].name.len == 0 ? SLICE_LIT(TRANSFER_VECTOR) : d->vectors[i].name;
    while (is_taken(d, i, *column)) {
        struct buf longer = buf_make(PAGE_BYTES_MAX);
        (void)buf_printf(&longer, TRANSFER_VECTOR "_%.*s", SLICE_ARGS(*column));
        TRY(buf_keep(&longer, arena, column));
    }
    return SHOAL_OK;
}

enum shoal_err sink_open_parquet(const struct sink_config *config, struct sink **out,
                                 struct errbuf *why)
{
    struct export_description *d = config->collection;
    struct parquet_vector vectors[TRANSFER_VECTORS_MAX];
    struct parquet_layout layout = { .vectors = vectors,
                                     .vectors_len = d->vectors_len,
                                     .has_numbers = !config->has_uuids,
                                     .has_shard_keys = d->has_shard_keys,
                                     .metadata_key = SLICE_LIT(DESCRIPTION_KEY) };
    char text[ERRBUF_TEXT_MAX];
    struct parquet_sink *s = mem_calloc(1, sizeof(*s));
    TRY_ALLOC(s);
    *s = (struct parquet_sink){ .base = { .put = put, .finish = finish }, .config = *config };
    *out = &s->base;
    for (size_t i = 0; i < d->vectors_len; i++) {
        TRY(name_column(d, i, config->arena));
        vectors[i] = (struct parquet_vector){ d->vectors[i].column, d->vectors[i].kind };
    }
    TRY(description_print(d, config->arena, &layout.metadata));
    s->writer = parquet_create(config->path, &layout, &(struct parquet_why){ text, sizeof(text) });
    return s->writer != NULL ? SHOAL_OK : err_set(why, SHOAL_EIO, "%s: %s", config->path, text);
}
