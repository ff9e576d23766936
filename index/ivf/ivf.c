#include "index/ivf/ivf.h"

#include "base/mem.h"

#include <inttypes.h>

bool ivf__bytes_len(size_t lists, size_t codes_len, size_t *out)
{
    size_t begins_len = 0;
    return size_mul(lists + 1, sizeof(uint32_t), &begins_len) &&
           size_add(begins_len, FORMAT_HEADER_LEN, &begins_len) &&
           size_add(begins_len, codes_len, out);
}

struct index_config ivf__centroids_config(const struct index_config *config)
{
    return (struct index_config){ .distance = config->distance,
                                  .dim = config->dim,
                                  .codec = INDEX_CODEC_SQ8 };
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
    rc = format_find_sketches(bytes, sketch_lists_len(config->dim, rows->rows, lists), &sketches,
                              why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct ivf *ivf = mem_calloc(1, sizeof(*ivf));
    if (ivf == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for an index");
    }
    const char *codes = bytes.data + FORMAT_HEADER_LEN;
    const struct index_config own = ivf__centroids_config(config);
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
    *state = ivf;
    return SHOAL_OK;
}

static void ivf_close(void *state)
{
    mem_free(state);
}

static enum shoal_err ivf_validate(const void *state, const struct index_rows *rows,
                                   struct errbuf *why)
{
    const struct ivf *ivf = state;
    if (ivf->begins[0] != 0 || ivf->begins[ivf->lists] != rows->rows) {
        return err_set(why, SHOAL_ECORRUPT, "lists cover %" PRIu32 "..%" PRIu32 " of %zu rows",
                       ivf->begins[0], ivf->begins[ivf->lists], rows->rows);
    }
    for (uint32_t l = 0; l < ivf->lists; l++) {
        if (ivf->begins[l] > ivf->begins[l + 1]) {
            return err_set(why, SHOAL_ECORRUPT, "list %" PRIu32 " ends before it begins", l);
        }
    }
    return codes_validate(&ivf->centroids, why);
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
