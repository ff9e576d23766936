/* Rows of a matrix: the one array `vector`, and the field `id` if a second file lists the ids.
 *
 *     .npy     NumPy's own, with any integers or floats. A plain list is one vector.
 *     .fvecs   floats, and before each row its length */
#include "base/mem.h"
#include "base/point/distance.h"
#include "client/cli/transfer/npy.h"
#include "client/cli/transfer/rows.h"

#include <inttypes.h>

#define IDS_TEXT_MAX 64

struct matrix_rows {
    struct row_reader base;
    struct input *input;
    bool is_fvecs;
    struct npy_head head;
    struct array_column column;
    struct array_cell cell;
    char *gathered; /* a row of a matrix that is stored by columns */
    struct input *ids;
    struct npy_head ids_head;
    struct buf text;
};

static enum shoal_err take_bytes(struct input *in, size_t len, const void **out, struct errbuf *why)
{
    struct slice rest;
    TRY(input_peek(in, len, &rest, why));
    if (rest.len < len) {
        return err_set(why, SHOAL_EPARSE, "the file ends within this row");
    }
    input_skip(in, len);
    *out = rest.data;
    return SHOAL_OK;
}

static enum shoal_err take_length(struct matrix_rows *r, struct errbuf *why)
{
    const void *bytes = NULL;
    TRY(take_bytes(r->input, sizeof(uint32_t), &bytes, why));
    r->cell.len = numbers_integer_at(NUMBER_U32, bytes, 0);
    return r->cell.len > 0 && r->cell.len <= VECTOR_DIM_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_EPARSE, "it says that it has %zu components", r->cell.len);
}

static void gather_row(struct matrix_rows *r)
{
    const size_t size = number_size(r->head.type);
    const char *first = r->input->bytes.data + r->input->at + ((r->base.number - 1) * size);
    for (size_t i = 0; i < r->cell.len; i++) {
        memcpy(r->gathered + (i * size), first + (i * r->base.total * size), size);
    }
    r->cell.values = r->gathered;
}

static enum shoal_err take_id(struct matrix_rows *r, struct errbuf *why)
{
    const enum number_type type = r->ids_head.type;
    const void *bytes = NULL;
    if (r->base.number > r->ids_head.rows) {
        return err_set(why, SHOAL_EPARSE, "there are %" PRIu64 " ids, and more vectors",
                       r->ids_head.rows);
    }
    TRY_PREFIX(take_bytes(r->ids, number_size(type), &bytes, why), why, "--ids");
    const uint64_t id = numbers_integer_at(type, bytes, 0);
    buf_reset(&r->text);
    TRY(JSON_BUILD(&r->text,
                   type == NUMBER_U64 ? KV(TRANSFER_ID, id) : KV_INT(TRANSFER_ID, (int64_t)id)));
    return rows_parse(&r->base, buf_slice(&r->text), why);
}

static enum shoal_err next_row(struct row_reader *base, struct errbuf *why)
{
    struct matrix_rows *r = (struct matrix_rows *)base;
    struct slice rest;
    TRY(input_peek(r->input, 1, &rest, why));
    if (r->is_fvecs ? rest.len == 0 : base->number == base->total) {
        return r->ids == NULL || r->ids_head.rows == base->number
                   ? SHOAL_ENOTFOUND
                   : err_set(why, SHOAL_EPARSE, "it is the last, but there are %" PRIu64 " ids",
                             r->ids_head.rows);
    }
    base->number++;
    TRY(r->is_fvecs ? take_length(r, why) : SHOAL_OK);
    if (r->gathered != NULL) {
        gather_row(r);
    } else {
        TRY(take_bytes(r->input, r->cell.len * number_size(r->column.type), &r->cell.values, why));
    }
    return r->ids == NULL ? SHOAL_OK : take_id(r, why);
}

static enum shoal_err open_npy(struct matrix_rows *r, struct errbuf *why)
{
    struct slice all;
    TRY(npy_read_head(r->input, &r->head, why));
    const uint64_t dim = r->head.is_list ? r->head.rows : r->head.columns;
    if (dim == 0 || dim > VECTOR_DIM_MAX) {
        return err_set(why, SHOAL_EPARSE, "its vectors have %" PRIu64 " components, not 1 to %d",
                       dim, VECTOR_DIM_MAX);
    }
    r->base.total = r->head.is_list ? 1 : r->head.rows;
    r->column.type = r->head.type;
    r->cell.len = dim;
    if (r->head.is_list) {
        (void)slice_put(r->base.note, ROWS_NOTE_MAX, 0, SLICE_LIT("the file has one vector"));
    }
    if (!r->head.is_by_columns) {
        return SHOAL_OK;
    }
    TRY(input_load(r->input, &all, why));
    if ((all.len - r->input->at) / number_size(r->head.type) / dim < r->base.total) {
        return err_set(why, SHOAL_EPARSE, "the file is cut short");
    }
    TRY_ALLOC(r->gathered = mem_array(dim, number_size(r->head.type)));
    return SHOAL_OK;
}

static enum shoal_err open_ids(struct matrix_rows *r, struct errbuf *why)
{
    const struct npy_head *head = &r->ids_head;
    TRY(npy_read_head(r->ids, &r->ids_head, why));
    if (head->columns != 1 || number_is_float(head->type)) {
        return err_set(why, SHOAL_EPARSE, "ids are a list of integers");
    }
    return r->is_fvecs || head->rows == r->base.total
               ? SHOAL_OK
               : err_set(why, SHOAL_EPARSE, "there are %" PRIu64 " ids for %" PRIu64 " vectors",
                         head->rows, r->base.total);
}

static void release(struct row_reader *base)
{
    struct matrix_rows *r = (struct matrix_rows *)base;
    mem_free(r->gathered);
    buf_release(&r->text);
}

enum shoal_err rows_open_matrix(const struct rows_source *source, struct row_reader **out,
                                struct errbuf *why)
{
    struct matrix_rows *r = mem_calloc(1, sizeof(*r));
    struct slice bytes;
    TRY_ALLOC(r);
    *out = &r->base;
    *r = (struct matrix_rows){
        .base = { .next = next_row,
                  .release = release,
                  .unit = "row",
                  .arrays = &r->column,
                  .arrays_len = 1,
                  .cells = &r->cell },
        .input = source->input,
        .is_fvecs = source->format == TRANSFER_FVECS,
        .column = { .name = SLICE_LIT(TRANSFER_VECTOR), .type = NUMBER_F32 },
        .cell = { .rows = 1, .is_there = true },
        .ids = source->ids,
        .text = buf_make(IDS_TEXT_MAX),
    };
    TRY(input_peek(r->input, 1, &bytes, why));
    if (r->is_fvecs && bytes.len == 0) {
        return err_set(why, SHOAL_EPARSE, "the file is empty");
    }
    TRY(r->is_fvecs ? SHOAL_OK : open_npy(r, why));
    TRY_PREFIX(r->ids == NULL ? SHOAL_OK : open_ids(r, why), why, "--ids");
    return rows_parse(&r->base, SLICE_LIT("{}"), why);
}
