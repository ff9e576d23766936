/* Building lists: k-means, each row to its lists, and the bytes. */
#include "base/mem.h"
#include "index/faiss_shim.h"
#include "index/ivf/ivf.h"
#include "index/ivf/ivf_assign.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <string.h>

/* Lists for n rows: LISTS_PER_ROOT * sqrt(n), as the FAISS wiki advises up to a million rows, and
 * at least LIST_ROWS_MIN rows in each. With guests half as many are searched as fast, and built in
 * a third of the time. */
#define LISTS_PER_ROOT 4.0
#define LISTS_PER_ROOT_WITH_GUESTS 2.0
#define LIST_ROWS_MIN 8
/* A shorter list takes longer to find and to begin than to read by its sketches. */
#define LIST_ROWS_MIN_WITH_GUESTS 48
/* With guests, more of them make a search up to a tenth faster as long as each keeps so many rows:
 * fewer where centroids have sketches, and cost little. */
#define LISTS_PER_ROOT_IF_LONG 3.0
#define LONG_ROWS 200
#define LONG_ROWS_SKETCHED 100
#define ITERATIONS 10
#define ITERATIONS_WITH_GUESTS 6

/* Sketches are small enough for each row to have two. */
static bool has_guests(const struct index_config *config)
{
    return sketch_suits(INDEX_IVF_FLAT, config->codec, config->dim);
}

static uint32_t lists_for(const struct index_config *config, size_t rows)
{
    double lists = config->nlist;
    if (config->nlist == 0 && !has_guests(config)) {
        lists = fmin(LISTS_PER_ROOT * sqrt((double)rows), (double)rows / LIST_ROWS_MIN);
    } else if (config->nlist == 0) {
        const double each = config->dim >= IVF_SKETCHED_DIM_MIN ? LONG_ROWS_SKETCHED : LONG_ROWS;
        lists = fmin(LISTS_PER_ROOT_WITH_GUESTS * sqrt((double)rows),
                     (double)rows / LIST_ROWS_MIN_WITH_GUESTS);
        lists = fmax(lists, fmin(LISTS_PER_ROOT_IF_LONG * sqrt((double)rows), (double)rows / each));
    }
    lists = fmin(fmax(lists, 1), fmin((double)rows, INDEX_NLIST_MAX));
    return (uint32_t)lists;
}

static bool canceled(void *arg)
{
    return index__canceled(arg);
}

/* Groups the rows by list, ascending within each. Fills begins (lists + 1) and order (rows). */
static void group_rows(const uint32_t *list_of_row, size_t rows, uint32_t lists, uint32_t *begins,
                       uint32_t *order)
{
    memset(begins, 0, ((size_t)lists + 1) * sizeof(*begins));
    for (size_t i = 0; i < rows; i++) {
        begins[list_of_row[i] + 1]++;
    }
    for (uint32_t l = 0; l < lists; l++) {
        begins[l + 1] += begins[l];
    }
    /* begins[l] runs through the list while it is filled, and ends where the next begins. */
    for (size_t i = 0; i < rows; i++) {
        order[begins[list_of_row[i]]++] = (uint32_t)i;
    }
    memmove(begins + 1, begins, lists * sizeof(*begins));
    begins[0] = 0;
    assert(begins[lists] == rows);
}

/* What a build holds until it is over. */
struct ivf_build {
    const struct index_config *config;
    const float *vectors;
    size_t rows;
    const atomic_bool *cancel;
    uint32_t lists;
    float *centroids; /* lists x dim */
    uint32_t *homes;  /* rows */
    uint32_t *hosts;  /* rows; NULL: there will be no sketches, and so no guests */
    char *codes;      /* of the centroids */
    size_t codes_len;
    struct codes opened; /* the same */
};

static enum shoal_err assign(const struct ivf_build *b, struct errbuf *why)
{
    const struct ivf_assignment a = { .config = b->config,
                                      .vectors = b->vectors,
                                      .rows = b->rows,
                                      .centroids = b->centroids,
                                      .codes = &b->opened,
                                      .lists = b->lists,
                                      .cancel = b->cancel,
                                      .homes = b->homes,
                                      .hosts = b->hosts };
    return ivf__assign(&a, why);
}

static enum shoal_err train(struct ivf_build *b, struct errbuf *why)
{
    const struct index_config *config = b->config;
    struct faiss_kmeans_config kmeans = {
        .vectors = b->vectors,
        .rows = b->rows,
        .dim = config->dim,
        .lists = b->lists,
        .inner_product = distance_higher_is_better(config->distance),
        .iterations = has_guests(config) ? ITERATIONS_WITH_GUESTS : ITERATIONS,
        .threads = config->threads,
        .seed = config->seed,
        .canceled = b->cancel == NULL ? NULL : canceled,
        .arg = (void *)(uintptr_t)b->cancel, /* index__canceled only reads it */
    };
    enum shoal_err rc = faiss_kmeans_train(&kmeans, b->centroids, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct index_config own = ivf__centroids_config(config, has_guests(config));
    rc = codes_build(&own, b->centroids, b->lists, NULL, b->cancel, &b->codes, &b->codes_len, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = codes_open(&b->opened, &own, b->lists, slice_make(b->codes, b->codes_len), why);
    return rc == SHOAL_OK ? assign(b, why) : rc;
}

static enum shoal_err write_lists(const struct ivf_build *b, struct index_built *out,
                                  struct errbuf *why)
{
    assert(b->codes_len % sizeof(uint32_t) == 0); /* so the lists behind it are aligned */
    if (ivf__bytes_len(b->lists, b->codes_len, &out->bytes_len)) {
        out->order = mem_array(b->rows, sizeof(*out->order));
        out->bytes = mem_alloc(out->bytes_len);
    }
    if (out->order == NULL || out->bytes == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %" PRIu32 " lists of %zu rows",
                       b->lists, b->rows);
    }
    char *codes = out->bytes + FORMAT_HEADER_LEN;
    memcpy(codes, b->codes, b->codes_len);
    group_rows(b->homes, b->rows, b->lists, (void *)(codes + b->codes_len), out->order);
    struct format_header *h = (void *)out->bytes;
    format_header_init(h, b->config, b->rows, IVF_PARAMS_LEN, out->bytes_len);
    h->params[IVF_PARAM_LISTS] = b->lists;
    h->params[IVF_PARAM_CODES_LEN] = (uint32_t)b->codes_len;
    format_header_seal(h);
    return SHOAL_OK;
}

/* Fills the guests behind the sketches, and with both kinds of rows `begins` (lists + 1) and
 * `order` (2 x rows), as sketch_lists_source has them. */
static void place_guests(const struct ivf_build *b, const struct index_built *built,
                         uint32_t *guest_begins, uint32_t *begins, uint32_t *order)
{
    const uint32_t *own_begins = (const void *)(built->bytes + FORMAT_HEADER_LEN + b->codes_len);
    uint32_t *guests = guest_begins + b->lists + 1;
    for (size_t i = 0; i < b->rows; i++) {
        order[i] = b->hosts[built->order[i]]; /* guests are numbered as they are stored */
    }
    group_rows(order, b->rows, b->lists, guest_begins, guests);
    uint32_t len = 0;
    for (uint32_t l = 0; l < b->lists; l++) {
        begins[l] = len;
        for (uint32_t i = own_begins[l]; i < own_begins[l + 1]; i++) {
            order[len++] = built->order[i];
        }
        for (uint32_t i = guest_begins[l]; i < guest_begins[l + 1]; i++) {
            order[len++] = built->order[guests[i]];
        }
    }
    begins[b->lists] = len;
}

static enum shoal_err write_sketches(const struct ivf_build *b, struct index_built *out,
                                     struct errbuf *why)
{
    char *sketches = NULL;
    const size_t dim = b->config->dim;
    const struct ivf_layout at = ivf__layout(format_sketches_version(INDEX_IVF_FLAT), dim, b->rows,
                                             b->lists);
    enum shoal_err rc = format_add_sketches(out, at.len, &sketches, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    uint32_t *order = mem_array(2 * b->rows + b->lists + 1 + dim, sizeof(*order));
    if (order == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for sketches");
    }
    uint32_t *begins = order + 2 * b->rows;
    place_guests(b, out, (void *)(sketches + at.guests), begins, order);
    float *centre = (void *)(begins + b->lists + 1);
    const float per_centre = ivf__per_centre(&b->opened);
    for (size_t j = 0; j < dim; j++) {
        centre[j] = ((const float *)(const void *)b->opened.table)[j] * per_centre;
    }
    const struct sketch_lists_source from = { .vectors = b->vectors,
                                              .rows = b->rows,
                                              .order = order,
                                              .centroids = b->centroids,
                                              .begins = begins,
                                              .lists = b->lists,
                                              .centre = at.centroids < at.guests ? centre : NULL };
    rc = sketch_lists_write(b->config, &from, b->cancel, sketches, why);
    mem_free(order);
    return rc;
}

enum shoal_err ivf__build(const struct index_config *config, const float *vectors, size_t rows,
                          const atomic_bool *cancel, struct index_built *out, struct errbuf *why)
{
    struct ivf_build b = { .config = config,
                           .vectors = vectors,
                           .rows = rows,
                           .cancel = cancel,
                           .lists = lists_for(config, rows) };
    b.centroids = mem_array(b.lists, config->dim * sizeof(*b.centroids));
    b.homes = mem_array(rows, 2 * sizeof(*b.homes));
    enum shoal_err rc = SHOAL_OK;
    if (b.centroids == NULL || b.homes == NULL) {
        rc = err_set(why, SHOAL_ENOMEM, "out of memory for %" PRIu32 " lists of %zu rows", b.lists,
                     rows);
        goto done;
    }
    b.hosts = has_guests(config) ? b.homes + rows : NULL;
    rc = train(&b, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = write_lists(&b, out, why);
    if (rc == SHOAL_OK && b.hosts != NULL) {
        rc = write_sketches(&b, out, why);
    }
done:
    mem_free(b.centroids);
    mem_free(b.homes);
    mem_free(b.codes);
    return rc;
}
