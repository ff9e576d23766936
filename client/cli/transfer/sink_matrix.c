/* One dense vector of each point, as .npy or .fvecs. */
#include "base/mem.h"
#include "client/cli/transfer/npy.h"
#include "client/cli/transfer/sink.h"

#include <errno.h>

struct matrix_sink {
    struct sink base;
    struct sink_config config;
    uint64_t rows;
};

static enum shoal_err write_bytes(FILE *file, const void *bytes, size_t len, struct errbuf *why)
{
    return fwrite(bytes, 1, len, file) == len ? SHOAL_OK : err_errno(why, errno, "writing vectors");
}

static enum shoal_err write_head(FILE *file, const struct npy_head *head, struct errbuf *why)
{
    char text[NPY_HEAD_BYTES];
    npy_print_head(head, text);
    return fseeko(file, 0, SEEK_SET) == 0 ? write_bytes(file, text, sizeof(text), why)
                                          : err_errno(why, errno, "writing vectors");
}

/* They are written before the rows, and again when their number is known. */
static enum shoal_err write_heads(const struct matrix_sink *s, struct errbuf *why)
{
    const struct sink_config *c = &s->config;
    const struct npy_head vectors = { .type = NUMBER_F32,
                                      .rows = s->rows,
                                      .columns = c->collection->vectors[0].dim };
    const struct npy_head ids = { .type = NUMBER_U64, .rows = s->rows, .is_list = true };
    TRY(c->format == TRANSFER_NPY ? write_head(c->file, &vectors, why) : SHOAL_OK);
    return c->ids != NULL ? write_head(c->ids, &ids, why) : SHOAL_OK;
}

static enum shoal_err put(struct sink *base, const struct shoal_block *points, struct errbuf *why)
{
    struct matrix_sink *s = (struct matrix_sink *)base;
    const struct sink_config *c = &s->config;
    const struct shoal_vectors *v = sink_find_vectors(points, c->collection->vectors[0].name);
    for (size_t i = 0; i < points->len; i++) {
        const struct shoal_id *id = &points->ids[i];
        if (!sink_has_vector(v, i)) {
            base->left_out++;
            continue;
        }
        if (c->ids != NULL && id->is_uuid) {
            return err_set(why, SHOAL_EINVAL,
                           "--ids takes numbers, and a point's id is a UUID; .jsonl and .parquet "
                           "carry both");
        }
        TRY(c->ids != NULL ? write_bytes(c->ids, &id->number, sizeof(id->number), why) : SHOAL_OK);
        TRY(c->format == TRANSFER_FVECS ? write_bytes(c->file, &v->dim, sizeof(v->dim), why)
                                        : SHOAL_OK);
        TRY(write_bytes(c->file, v->values + (i * v->dim), v->dim * sizeof(float), why));
        s->rows++;
    }
    return SHOAL_OK;
}

static enum shoal_err finish(struct sink *base, struct errbuf *why)
{
    const enum shoal_err rc = write_heads((struct matrix_sink *)base, why);
    mem_free(base);
    return rc;
}

enum shoal_err sink_open_matrix(const struct sink_config *config, struct sink **out,
                                struct errbuf *why)
{
    struct matrix_sink *s = mem_calloc(1, sizeof(*s));
    TRY_ALLOC(s);
    assert(config->collection->vectors_len == 1);
    *s = (struct matrix_sink){ .base = { .put = put, .finish = finish }, .config = *config };
    *out = &s->base;
    return write_heads(s, why);
}
