/* Rows of a Parquet file. */
#include "base/mem.h"
#include "client/cli/core/reply.h"
#include "client/cli/transfer/description.h"
#include "client/cli/transfer/parquet_face.h"
#include "client/cli/transfer/rows.h"

struct parquet_rows_reader {
    struct row_reader base;
    struct parquet_reader *file;
    /* A data frame's index that counts its rows has no column, but stands in the metadata. */
    struct json_doc *frame;
    struct slice index_name; /* empty: there is none */
    int64_t index_start, index_step;
    struct buf text;
};

static enum shoal_err find_index(struct parquet_rows_reader *r)
{
    const struct slice metadata = parquet_metadata(r->file, "pandas");
    const enum shoal_err rc = metadata.len == 0 ? SHOAL_EPARSE
                                                : json_parse(metadata, &r->frame, NULL);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_EPARSE ? SHOAL_OK : rc;
    }
    CLI_EACH (index, json_root(r->frame), "index_columns") {
        struct json_value start;
        struct json_value step;
        const double rows = (cli_number(index, "stop") - cli_number(index, "start")) /
                            cli_number(index, "step");
        /* The metadata of a file that another program has filtered is of more rows. */
        if (json_has_string(index, "kind", "range") && json_get(index, "start", &start) &&
            json_i64(start, &r->index_start) && json_get(index, "step", &step) &&
            json_i64(step, &r->index_step) && rows > (double)r->base.total - 1 &&
            rows <= (double)r->base.total) {
            r->index_name = cli_text(index, "name", "");
        }
    }
    return SHOAL_OK;
}

/* A column of the same name comes first, and so counts. */
static enum shoal_err add_index(struct parquet_rows_reader *r, struct slice *fields)
{
    const uint64_t index = (uint64_t)r->index_start +
                           ((r->base.number - 1) * (uint64_t)r->index_step);
    buf_reset(&r->text);
    TRY(buf_append_slice(&r->text, *fields));
    TRY(rows_add_field(&r->text, KV_INT(r->index_name.data, (int64_t)index)));
    *fields = buf_slice(&r->text);
    return SHOAL_OK;
}

static enum shoal_err next_row(struct row_reader *base, struct errbuf *why)
{
    struct parquet_rows_reader *r = (struct parquet_rows_reader *)base;
    char text[ERRBUF_TEXT_MAX];
    struct slice fields;
    const int got = parquet_next(r->file, &fields, &base->cells,
                                 &(struct parquet_why){ text, sizeof(text) });
    TRY(got == 0 ? SHOAL_ENOTFOUND : SHOAL_OK);
    base->number++;
    TRY(got < 0 ? err_set(why, SHOAL_EPARSE, "%s", text) : SHOAL_OK);
    TRY(r->index_name.len > 0 ? add_index(r, &fields) : SHOAL_OK);
    return rows_parse(base, fields, why);
}

static void release(struct row_reader *base)
{
    struct parquet_rows_reader *r = (struct parquet_rows_reader *)base;
    parquet_close(r->file);
    json_free(r->frame);
    buf_release(&r->text);
}

enum shoal_err rows_open_parquet(const struct rows_source *source, struct row_reader **out,
                                 struct errbuf *why)
{
    struct parquet_rows_reader *r = mem_calloc(1, sizeof(*r));
    char text[ERRBUF_TEXT_MAX];
    struct parquet_file file;
    struct slice bytes;
    TRY_ALLOC(r);
    *out = &r->base;
    TRY(input_load(source->input, &bytes, why));
    r->file = parquet_open(bytes, source->arrays, source->arrays_len, &file,
                           &(struct parquet_why){ text, sizeof(text) });
    if (r->file == NULL) {
        return err_set(why, SHOAL_EPARSE, "%s", text);
    }
    r->base = (struct row_reader){ .next = next_row,
                                   .release = release,
                                   .unit = "row",
                                   .total = file.rows,
                                   .arrays = file.arrays,
                                   .arrays_len = file.arrays_len,
                                   .description = parquet_metadata(r->file, DESCRIPTION_KEY),
                                   .has_json_in_texts = true };
    r->text = buf_make(TRANSFER_LINE_MAX);
    return find_index(r);
}
