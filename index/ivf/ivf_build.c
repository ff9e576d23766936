/* Building lists: k-means, each row to its nearest centroid, and the bytes. */
#include "base/mem.h"
#include "index/faiss_shim.h"
#include "index/ivf/ivf.h"
#include "index/team.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdatomic.h>
#include <string.h>

/* Lists for n rows: LISTS_PER_ROOT * sqrt(n), as the FAISS wiki advises up to a million rows, and
 * at least LIST_ROWS_MIN rows in each. */
#define LISTS_PER_ROOT 4.0
#define LIST_ROWS_MIN 8
#define ITERATIONS 10
#define CANCEL_ROWS 256

static uint32_t lists_for(const struct index_config *config, size_t rows)
{
    double lists = config->nlist;
    if (config->nlist == 0) {
        lists = fmin(LISTS_PER_ROOT * sqrt((double)rows), (double)rows / LIST_ROWS_MIN);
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
    float *centroids;      /* lists x dim */
    uint32_t *list_of_row; /* rows */
    char *codes;           /* of the centroids */
    size_t codes_len;
};

/* The rows are given to lists by the same comparison that a search ranks the lists by. So a vector
 * that is asked for by itself lies in the first list that is read; by the centroids' floats it may
 * lie in the second or third. */
struct assignment {
    const struct ivf_build *b;
    const struct codes *centroids;
    unsigned workers;
    atomic_bool no_memory;
};

static uint32_t least_key(const float *keys, uint32_t len)
{
    uint32_t least = 0;
    for (uint32_t i = 1; i < len; i++) {
        least = keys[i] < keys[least] ? i : least;
    }
    return least;
}

/* A worker's share of the rows. */
static void assign_share(void *arg, unsigned worker)
{
    struct assignment *a = arg;
    const struct ivf_build *b = a->b;
    const struct codes *c = a->centroids;
    const size_t end = b->rows * (worker + 1) / a->workers;
    float *keys = mem_array(b->lists, sizeof(*keys));
    char *prepared = mem_aligned(code__round_up(c->ops->query_len(c->dim), CODES_PAD));
    if (keys == NULL || prepared == NULL) {
        atomic_store(&a->no_memory, true);
    } else {
        for (size_t i = b->rows * worker / a->workers; i < end; i++) {
            if (i % CANCEL_ROWS == 0 && index__canceled(b->cancel)) {
                break;
            }
            c->ops->prepare(c, b->vectors + i * c->dim, prepared);
            c->kernel->span((void *)prepared, c->rows, c->row_len, c->dim, 0, b->lists, keys);
            b->list_of_row[i] = least_key(keys, b->lists);
        }
    }
    mem_free(keys);
    mem_free(prepared);
}

static enum shoal_err assign(struct ivf_build *b, struct errbuf *why)
{
    const struct index_config own = ivf__centroids_config(b->config);
    struct codes centroids;
    struct team *team = NULL;
    enum shoal_err rc = codes_open(&centroids, &own, b->lists, slice_make(b->codes, b->codes_len),
                                   why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = team_new(b->config->threads, &team, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct assignment a = { .b = b, .centroids = &centroids, .workers = team_len(team) };
    team_run(team, assign_share, &a);
    team_free(team);
    if (atomic_load(&a.no_memory)) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %" PRIu32 " lists", b->lists);
    }
    return index__canceled(b->cancel) ? err_set(why, SHOAL_ECANCELED, "the build was cancelled")
                                      : SHOAL_OK;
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
        .iterations = ITERATIONS,
        .threads = config->threads,
        .seed = config->seed,
        .canceled = b->cancel == NULL ? NULL : canceled,
        .arg = (void *)(uintptr_t)b->cancel, /* index__canceled only reads it */
    };
    enum shoal_err rc = faiss_kmeans_train(&kmeans, b->centroids, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct index_config own = ivf__centroids_config(config);
    rc = codes_build(&own, b->centroids, b->lists, NULL, b->cancel, &b->codes, &b->codes_len, why);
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
    group_rows(b->list_of_row, b->rows, b->lists, (void *)(codes + b->codes_len), out->order);
    struct format_header *h = (void *)out->bytes;
    format_header_init(h, b->config, b->rows, IVF_PARAMS_LEN, out->bytes_len);
    h->params[IVF_PARAM_LISTS] = b->lists;
    h->params[IVF_PARAM_CODES_LEN] = (uint32_t)b->codes_len;
    format_header_seal(h);
    return SHOAL_OK;
}

static enum shoal_err write_sketches(const struct ivf_build *b, struct index_built *out,
                                     struct errbuf *why)
{
    char *sketches = NULL;
    enum shoal_err rc = format_add_sketches(
        out, sketch_lists_len(b->config->dim, b->rows, b->lists), &sketches, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct sketch_lists_source from = {
        .vectors = b->vectors,
        .order = out->order,
        .centroids = b->centroids,
        .begins = (const void *)(out->bytes + FORMAT_HEADER_LEN + b->codes_len),
        .lists = b->lists,
    };
    return sketch_lists_write(b->config, &from, b->cancel, sketches, why);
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
    b.list_of_row = mem_array(rows, sizeof(*b.list_of_row));
    enum shoal_err rc = SHOAL_OK;
    if (b.centroids == NULL || b.list_of_row == NULL) {
        rc = err_set(why, SHOAL_ENOMEM, "out of memory for %" PRIu32 " lists of %zu rows", b.lists,
                     rows);
        goto done;
    }
    rc = train(&b, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = write_lists(&b, out, why);
    if (rc == SHOAL_OK && sketch_suits(INDEX_IVF_FLAT, config->codec, config->dim)) {
        rc = write_sketches(&b, out, why);
    }
done:
    mem_free(b.centroids);
    mem_free(b.list_of_row);
    mem_free(b.codes);
    return rc;
}
