#include "index/ivf/ivf.h"

#include "base/mem.h"

#include <inttypes.h>
#include <math.h>

bool ivf__bytes_len(size_t lists, size_t codes_len, size_t *out)
{
    size_t begins_len = 0;
    return size_mul(lists + 1, sizeof(uint32_t), &begins_len) &&
           size_add(begins_len, FORMAT_HEADER_LEN, &begins_len) &&
           size_add(begins_len, codes_len, out);
}

struct ivf_layout ivf__layout(uint32_t version, size_t dim, size_t rows, size_t lists)
{
    struct ivf_layout at = { .centroids = sketch_lists_len(dim, 2 * rows, lists) };
    const bool sketched = version >= FORMAT_SHORT_CENTROIDS_VERSION &&
                          dim >= IVF_SKETCHED_DIM_MIN && lists >= IVF_SKETCHED_LISTS_MIN;
    at.guests = at.centroids + (sketched ? sketch_lists_centroids_len(dim, lists) : 0);
    at.len = at.guests + (lists + 1 + rows) * sizeof(uint32_t);
    return at;
}

float ivf__per_centre(const struct codes *centroids)
{
    const float *centre = (const void *)centroids->table;
    const float squares = sketch_dot(centre, centre, centroids->dim);
    return centroids->distance == DISTANCE_EUCLID ? 1 : isnormal(squares) ? 1 / sqrtf(squares) : 0;
}

struct index_config ivf__centroids_config(const struct index_config *config, bool is_short)
{
    return (struct index_config){ .distance = config->distance,
                                  .dim = config->dim,
                                  .codec = is_short ? INDEX_CODEC_RABITQ4 : INDEX_CODEC_SQ8 };
}

static enum shoal_err ivf_open(const struct index_config *config, const struct index_rows *rows,
                               struct slice bytes, void **state, struct errbuf *why)
{
    *state = NULL;
    const struct format_header *h = NULL;
    enum shoal_err rc = format_header_open(bytes, config, rows->rows, IVF_PARAMS_LEN, &h, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    uint32_t lists = h->params[IVF_PARAM_LISTS];
    size_t codes_len = h->params[IVF_PARAM_CODES_LEN];
    size_t expected = 0;
    if (lists == 0 || lists > INDEX_NLIST_MAX || lists > rows->rows ||
        codes_len % sizeof(uint32_t) != 0 || !ivf__bytes_len(lists, codes_len, &expected) ||
        expected != format_own_len(h)) {
        return err_set(why, SHOAL_ECORRUPT, "%zu index bytes cannot hold %" PRIu32 " lists",
                       bytes.len, lists);
    }
    const char *sketches = NULL;
    const bool has_guests = h->version >= FORMAT_GUESTS_VERSION;
    const struct ivf_layout at = ivf__layout(h->version, config->dim, rows->rows, lists);
    const size_t sketches_len = has_guests ? at.len
                                           : sketch_lists_len(config->dim, rows->rows, lists);
    rc = format_find_sketches(bytes, sketches_len, &sketches, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct ivf *ivf = mem_calloc(1, sizeof(*ivf));
    if (ivf == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for an index");
    }
    const char *codes = bytes.data + FORMAT_HEADER_LEN;
    const struct index_config own = ivf__centroids_config(
        config, h->version >= FORMAT_SHORT_CENTROIDS_VERSION);
    rc = codes_open(&ivf->centroids, &own, lists, slice_make(codes, codes_len), why);
    if (rc != SHOAL_OK) {
        mem_free(ivf);
        return rc;
    }
    ivf->lists = lists;
    ivf->begins = (const void *)(codes + codes_len);
    if (sketches != NULL) {
        ivf->sketches = sketch_lists_at(sketches, config);
    }
    if (sketches != NULL && has_guests) {
        ivf->centroid_blocks = at.centroids < at.guests ? sketches + at.centroids : NULL;
        ivf->per_centre = ivf__per_centre(&ivf->centroids);
        ivf->sketches.has_twice = true;
        ivf->guest_begins = (const void *)(sketches + at.guests);
        ivf->guests = ivf->guest_begins + lists + 1;
    }
    *state = ivf;
    return SHOAL_OK;
}

static void ivf_close(void *state)
{
    mem_free(state);
}

static enum shoal_err validate_begins(const uint32_t *begins, uint32_t lists, size_t rows,
                                      struct errbuf *why)
{
    if (begins[0] != 0 || begins[lists] != rows) {
        return err_set(why, SHOAL_ECORRUPT, "lists cover %" PRIu32 "..%" PRIu32 " of %zu rows",
                       begins[0], begins[lists], rows);
    }
    for (uint32_t l = 0; l < lists; l++) {
        if (begins[l] > begins[l + 1]) {
            return err_set(why, SHOAL_ECORRUPT, "list %" PRIu32 " ends before it begins", l);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err validate_guests(const struct ivf *ivf, size_t rows, struct errbuf *why)
{
    for (size_t i = 0; i < rows; i++) {
        if (ivf->guests[i] >= rows) {
            return err_set(why, SHOAL_ECORRUPT, "a list has row %" PRIu32 " of %zu as a guest",
                           ivf->guests[i], rows);
        }
    }
    return validate_begins(ivf->guest_begins, ivf->lists, rows, why);
}

static enum shoal_err ivf_validate(const void *state, const struct index_rows *rows,
                                   struct errbuf *why)
{
    const struct ivf *ivf = state;
    enum shoal_err rc = validate_begins(ivf->begins, ivf->lists, rows->rows, why);
    if (rc == SHOAL_OK && ivf->guests != NULL) {
        rc = validate_guests(ivf, rows->rows, why);
    }
    return rc == SHOAL_OK ? codes_validate(&ivf->centroids, why) : rc;
}

static uint64_t ivf_private_bytes(const void *state)
{
    (void)state;
    return sizeof(struct ivf);
}

const struct index_ops index__ivf = {
    .name = "ivf_flat",
    .kind = INDEX_IVF_FLAT,
    .build = ivf__build,
    .open = ivf_open,
    .close = ivf_close,
    .search = ivf__search,
    .validate = ivf_validate,
    .private_bytes = ivf_private_bytes,
};
