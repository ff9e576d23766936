#include "index/ivf/ivf_write.h"

#include "base/mem.h"
#include "index/quantize/rotation.h"
#include "index/spill.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

/* Fills `order` with 0..len-1 by their lists, and `begins` with where each list begins in it. */
static void sort_by_list(const uint32_t *list_of, size_t len, uint32_t lists, uint32_t *begins,
                         uint32_t *order)
{
    memset(begins, 0, ((size_t)lists + 1) * sizeof(*begins));
    for (size_t i = 0; i < len; i++) {
        begins[list_of[i] + 1]++;
    }
    for (uint32_t l = 0; l < lists; l++) {
        begins[l + 1] += begins[l];
    }
    /* begins[l] runs through the list while it is filled, and ends where the next begins. */
    for (size_t i = 0; i < len; i++) {
        order[begins[list_of[i]]++] = (uint32_t)i;
    }
    memmove(begins + 1, begins, lists * sizeof(*begins));
    begins[0] = 0;
    assert(begins[lists] == len);
}

static enum shoal_err write_lists(const struct ivf_source *source, struct index_built *out,
                                  struct errbuf *why)
{
    const struct ivf_assignment *a = source->a;
    const struct slice codes = source->codes;
    const uint32_t version = source->version;
    const uint32_t lists = a->ivf->lists;
    assert(codes.len % sizeof(uint32_t) == 0); /* so the lists behind it are aligned */
    if (ivf__bytes_len(lists, codes.len, &out->bytes_len)) {
        out->order = mem_array(a->len, sizeof(*out->order));
        out->bytes = mem_alloc(out->bytes_len);
    }
    if (out->order == NULL || out->bytes == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %" PRIu32 " lists of %zu rows", lists,
                       a->len);
    }
    char *sections = out->bytes + FORMAT_HEADER_LEN;
    memcpy(sections, codes.data, codes.len);
    sort_by_list(a->lists, a->len, lists, (void *)(sections + codes.len), out->order);
    struct format_header *h = (void *)out->bytes;
    format_header_init(h, a->config, a->len, ivf_params_len(version), out->bytes_len);
    h->params[IVF_PARAM_LISTS] = lists;
    h->params[IVF_PARAM_CODES_LEN] = (uint32_t)codes.len;
    if (version >= FORMAT_GROUPS_VERSION) {
        h->params[IVF_PARAM_HOSTS] = a->hosts;
        h->params[IVF_PARAM_GROUPS_LEN] = (uint32_t)source->groups.len;
    }
    if (version >= FORMAT_LINKS_VERSION) {
        h->params[IVF_PARAM_SHORT_LISTS] = a->ivf->has_short_lists;
        h->params[IVF_PARAM_BITS] = source->bits;
    }
    format_header_seal(h);
    return SHOAL_OK;
}

const uint32_t *ivf__written_begins(const struct index_built *built)
{
    const struct format_header *h = (const void *)built->bytes;
    return (const void *)(built->bytes + FORMAT_HEADER_LEN + h->params[IVF_PARAM_CODES_LEN]);
}

/* Fills the guests behind the sketches, and `begins` and `place_of` as sketch_lists_source has
 * them. */
static void place_guests(const struct ivf_assignment *a, const struct index_built *built,
                         uint32_t *guest_begins, uint32_t *begins, uint32_t *place_of)
{
    const uint32_t *own_begins = ivf__written_begins(built);
    const uint32_t lists = a->ivf->lists;
    uint32_t *guests = guest_begins + lists + 1;
    uint32_t *host_of = place_of;         /* until the guests are sorted */
    for (size_t i = 0; i < a->len; i++) { /* Guests are numbered as they are stored. */
        for (size_t host = 0; host < a->hosts; host++) {
            host_of[i * a->hosts + host] = a->lists[(1 + host) * a->len + built->order[i]];
        }
    }
    sort_by_list(host_of, a->len * a->hosts, lists, guest_begins, guests);
    for (uint32_t l = 0; l < lists; l++) {
        uint32_t place = 0;
        begins[l] = own_begins[l] + guest_begins[l];
        for (uint32_t i = own_begins[l]; i < own_begins[l + 1]; i++) {
            place_of[built->order[i]] = place++;
        }
        for (uint32_t i = guest_begins[l]; i < guest_begins[l + 1]; i++) {
            const size_t host = guests[i] % a->hosts;
            guests[i] /= a->hosts;
            place_of[(1 + host) * a->len + built->order[guests[i]]] = place++;
        }
    }
    begins[lists] = own_begins[lists] + guest_begins[lists];
}

static enum shoal_err write_sketches(const struct ivf_source *source, struct index_built *out,
                                     struct errbuf *why)
{
    const struct ivf_assignment *a = source->a;
    const struct slice groups = source->groups;
    const uint32_t version = source->version;
    char *sketches = NULL;
    const size_t dim = a->config->dim;
    const size_t lists = a->ivf->lists;
    const size_t places = (1 + a->hosts) * a->len;
    const struct ivf_layout at = ivf__layout((const void *)out->bytes, version);
    TRY(format_add_sketches(out, source->spill, version, at.len, &sketches, why));
    uint32_t *place_of = mem_array(places + lists + 1 + dim, sizeof(*place_of));
    if (place_of == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for sketches");
    }
    uint32_t *begins = place_of + places;
    place_guests(a, out, (void *)(sketches + at.guests), begins, place_of);
    if (groups.len > 0) {
        memcpy(sketches + at.groups, groups.data, groups.len);
    }
    float *centre = (void *)(begins + lists + 1);
    const float per_centre = ivf__per_centre(&a->ivf->centroids);
    for (size_t j = 0; j < dim; j++) {
        centre[j] = ((const float *)(const void *)a->ivf->centroids.table)[j] * per_centre;
    }
    const struct sketch_lists_source from = { .vectors = a->vectors,
                                              .rows = a->len,
                                              .bits = source->bits,
                                              .copies = 1 + a->hosts,
                                              .list_of = a->lists,
                                              .place_of = place_of,
                                              .centroids = a->centroids,
                                              .begins = begins,
                                              .lists = lists,
                                              .spill = source->spill,
                                              .centre = at.centroids < at.guests ? centre : NULL };
    const enum shoal_err rc = sketch_lists_write(a->config, &from, a->cancel, sketches, why);
    mem_free(place_of);
    return rc;
}

enum shoal_err ivf__write(const struct ivf_source *source, struct index_built *out,
                          struct errbuf *why)
{
    mem_free(TAKE(out->order));
    spill__free(source->spill, TAKE(out->bytes));
    const enum shoal_err rc = write_lists(source, out, why);
    return rc == SHOAL_OK && source->a->hosts > 0 ? write_sketches(source, out, why) : rc;
}

enum shoal_err ivf__write_links(const struct ivf_assignment *a, const uint32_t *links,
                                struct index_built *out, struct errbuf *why)
{
    struct format_header *h = (void *)out->bytes;
    h->params[IVF_PARAM_GAIN] = IVF_GAIN_UNIT;
    const struct ivf_layout at = ivf__layout(h, h->version);
    char *sketches = NULL;
    TRY(format_resize_sketches(out, at.len, &sketches, why));
    memcpy(sketches + at.links, links, a->len * IVF_LINKS * sizeof(*links));
    if (at.link_sketches == 0) {
        return SHOAL_OK;
    }
    TRY(sketch_rows_write(a->config, a->vectors, a->len, out->order, a->cancel,
                          sketches + at.link_sketches, why));
    const struct sketch_frame frame = sketch_frame_at(sketches + at.link_sketches, a->config->dim);
    float *centre = memcpy(sketches + at.link_centre, frame.centre, frame.dim * sizeof(float));
    rotation_apply(frame.rotation, centre, frame.dim);
    return SHOAL_OK;
}

enum shoal_err ivf__write_gain(double gain, struct index_built *out, struct errbuf *why)
{
    struct format_header *h = (void *)out->bytes;
    char *sketches = NULL;
    h->params[IVF_PARAM_GAIN] = (uint32_t)(gain * IVF_GAIN_UNIT);
    return format_resize_sketches(out, ivf__layout(h, h->version).len, &sketches, why);
}
