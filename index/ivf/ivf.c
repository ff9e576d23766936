#include "index/ivf/ivf.h"

#include "base/mem.h"
#include "base/order.h"
#include "index/kernel/row_prefetch.h"

#include <inttypes.h>
#include <math.h>

bool ivf__bytes_len(size_t lists, size_t codes_len, size_t *out)
{
    size_t begins_len = 0;
    return size_mul(lists + 1, sizeof(uint32_t), &begins_len) &&
           size_add(begins_len, FORMAT_HEADER_LEN, &begins_len) &&
           size_add(begins_len, codes_len, out);
}

static uint32_t hosts_of(const struct format_header *h, uint32_t version)
{
    return version >= FORMAT_GROUPS_VERSION ? h->params[IVF_PARAM_HOSTS] : 1;
}

static uint32_t bits_of(const struct format_header *h, uint32_t version)
{
    return version >= FORMAT_LINKS_VERSION ? h->params[IVF_PARAM_BITS] : h->dim;
}

static bool has_links(const struct format_header *h, uint32_t version)
{
    return version >= FORMAT_LINKS_VERSION && h->params[IVF_PARAM_GAIN] != 0;
}

static void lay_out_links(const struct format_header *h, struct ivf_layout *at)
{
    at->links = code__round_up(at->len, CACHE_LINE);
    at->len = at->links + (size_t)h->rows * IVF_LINKS * sizeof(uint32_t);
    if (h->dim >= IVF_LINK_SKETCHES_DIM_MIN) {
        at->link_centre = at->len;
        at->link_sketches = at->len + code__round_up(h->dim * sizeof(float), CACHE_LINE);
        at->len = at->link_sketches + sketch_rows_len(h->dim, h->rows);
    }
}

struct ivf_layout ivf__layout(const struct format_header *h, uint32_t version)
{
    const size_t lists = h->params[IVF_PARAM_LISTS];
    const size_t guests = (size_t)h->rows * hosts_of(h, version);
    const size_t groups_len = version >= FORMAT_GROUPS_VERSION ? h->params[IVF_PARAM_GROUPS_LEN]
                                                               : 0;
    const size_t bits = bits_of(h, version);
    const size_t lists_min = version >= FORMAT_LINKS_VERSION ? IVF_SHORT_SKETCHED_LISTS_MIN
                                                             : IVF_SKETCHED_LISTS_MIN;
    const bool sketched = version >= FORMAT_SHORT_CENTROIDS_VERSION && groups_len == 0 &&
                          h->dim >= IVF_SKETCHED_DIM_MIN && lists >= lists_min;
    struct ivf_layout at = { .centroids = sketch_lists_len(h->dim, bits, h->rows + guests, lists) };
    at.guests = at.centroids + (sketched ? sketch_lists_centroids_len(bits, lists) : 0);
    at.groups = at.guests + (lists + 1 + guests) * sizeof(uint32_t);
    if (groups_len > 0) { /* Their own sketches then begin with a cache line, too. */
        at.groups = code__round_up(at.groups, CACHE_LINE) + FORMAT_PAGE_OFFSET;
    }
    at.len = at.groups + groups_len;
    if (has_links(h, version)) {
        lay_out_links(h, &at);
    }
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

static enum shoal_err check_params(const struct format_header *h, struct errbuf *why)
{
    const uint32_t lists = h->params[IVF_PARAM_LISTS];
    const size_t codes_len = h->params[IVF_PARAM_CODES_LEN];
    const uint32_t hosts = hosts_of(h, h->version);
    size_t expected = 0;
    if (lists == 0 || lists > INDEX_NLIST_MAX || lists > h->rows ||
        codes_len % sizeof(uint32_t) != 0 || !ivf__bytes_len(lists, codes_len, &expected) ||
        expected != format_own_len(h)) {
        return err_set(why, SHOAL_ECORRUPT, "%" PRIu64 " index bytes cannot hold %" PRIu32 " lists",
                       h->bytes_len, lists);
    }
    if (hosts == 0 || hosts > IVF_HOSTS_MAX || (uint64_t)h->rows * (1 + hosts) > UINT32_MAX) {
        return err_set(why, SHOAL_ECORRUPT, "%" PRIu32 " rows cannot have %" PRIu32 " hosts each",
                       h->rows, hosts);
    }
    const uint32_t bits = bits_of(h, h->version);
    if (bits == 0 || bits > h->dim || (bits < h->dim && bits % SKETCH_BITS_STEP != 0)) {
        return err_set(why, SHOAL_ECORRUPT, "sketches cannot have %" PRIu32 " bits", bits);
    }
    return SHOAL_OK;
}

static void open_links(const struct index_config *config, const struct format_header *h,
                       const char *sketches, struct ivf *ivf)
{
    const struct ivf_layout at = ivf__layout(h, h->version);
    ivf->links = (const void *)(sketches + at.links);
    ivf->gain = (float)h->params[IVF_PARAM_GAIN] / IVF_GAIN_UNIT;
    if (at.link_sketches != 0) {
        ivf->link_sketches = sketch_rows_at(sketches + at.link_sketches, config);
        ivf->link_sketches.rotated_centre = (const void *)(sketches + at.link_centre);
    }
}

/* Opens all but the groups, whose bytes it lends; they are empty if there are none. */
static enum shoal_err open_lists(const struct index_config *config, size_t rows, struct slice bytes,
                                 struct ivf *ivf, struct slice *groups, struct errbuf *why)
{
    const struct format_header *h = NULL;
    enum shoal_err rc = format_header_open(bytes, config, rows,
                                           ivf_params_len(format_version_of(bytes)), &h, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_params(h, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint32_t lists = h->params[IVF_PARAM_LISTS];
    const char *sketches = NULL;
    const bool has_guests = h->version >= FORMAT_GUESTS_VERSION;
    const struct ivf_layout at = ivf__layout(h, h->version);
    rc = format_find_sketches(
        bytes, has_guests ? at.len : sketch_lists_len(h->dim, h->dim, rows, lists), &sketches, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct slice codes = slice_make(bytes.data + FORMAT_HEADER_LEN,
                                          h->params[IVF_PARAM_CODES_LEN]);
    const struct index_config own = ivf__centroids_config(
        config, h->version >= FORMAT_SHORT_CENTROIDS_VERSION);
    *ivf = (struct ivf){ .rows = rows,
                         .lists = lists,
                         .begins = (const void *)(codes.data + codes.len) };
    *groups = (struct slice){ 0 };
    rc = codes_open(&ivf->centroids, &own, lists, codes, why);
    if (rc != SHOAL_OK || sketches == NULL) {
        return rc;
    }
    ivf->sketches = sketch_lists_at(sketches, config, bits_of(h, h->version));
    if (has_guests) {
        ivf->centroid_blocks = at.centroids < at.guests ? sketches + at.centroids : NULL;
        ivf->per_centre = ivf__per_centre(&ivf->centroids);
        ivf->hosts = hosts_of(h, h->version);
        ivf->sketches.has_twice = true;
        ivf->guest_begins = (const void *)(sketches + at.guests);
        ivf->guests = ivf->guest_begins + lists + 1;
    }
    if (h->version >= FORMAT_GROUPS_VERSION) {
        ivf->has_short_lists = h->version < FORMAT_LINKS_VERSION ||
                               h->params[IVF_PARAM_SHORT_LISTS] != 0;
        *groups = slice_make(sketches + at.groups, h->params[IVF_PARAM_GROUPS_LEN]);
    }
    if (has_links(h, h->version)) {
        open_links(config, h, sketches, ivf);
    }
    return SHOAL_OK;
}

enum shoal_err ivf__open_groups(const struct index_config *config, size_t lists, struct slice bytes,
                                struct ivf *out, struct errbuf *why)
{
    struct slice none;
    const uint32_t version = format_version_of(bytes);
    if (version != FORMAT_SHORT_CENTROIDS_VERSION && version != FORMAT_LINKS_VERSION) {
        return err_set(why, SHOAL_ECORRUPT, "the groups of the lists have another version");
    }
    const enum shoal_err rc = open_lists(config, lists, bytes, out, &none, why);
    if (rc == SHOAL_OK && out->guests == NULL) {
        return err_set(why, SHOAL_ECORRUPT, "the groups of the lists have no sketches");
    }
    return rc;
}

/* The state of an open index. */
struct opened {
    struct ivf lists;
    struct ivf groups;
    struct spare_blocks rooms;
};

static enum shoal_err ivf_open(const struct index_config *config, const struct index_rows *rows,
                               struct slice bytes, void **state, struct errbuf *why)
{
    *state = NULL;
    struct opened *o = mem_calloc(1, sizeof(*o));
    if (o == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for an index");
    }
    struct slice groups = { 0 };
    enum shoal_err rc = open_lists(config, rows->rows, bytes, &o->lists, &groups, why);
    if (rc == SHOAL_OK && groups.len > 0) {
        rc = ivf__open_groups(config, o->lists.lists, groups, &o->groups, why);
        o->lists.groups = &o->groups;
    }
    if (rc != SHOAL_OK) {
        mem_free(o);
        return rc;
    }
    o->rooms.len = ivf__search_room_len(&o->lists);
    o->lists.rooms = &o->rooms;
    *state = o;
    return SHOAL_OK;
}

static void ivf_close(void *state)
{
    struct opened *o = state;
    spare_blocks_release(&o->rooms);
    mem_free(o);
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

static enum shoal_err validate_lists(const struct ivf *ivf, struct errbuf *why)
{
    enum shoal_err rc = validate_begins(ivf->begins, ivf->lists, ivf->rows, why);
    if (rc == SHOAL_OK) {
        rc = codes_validate(&ivf->centroids, why);
    }
    if (rc != SHOAL_OK || ivf->guests == NULL) {
        return rc;
    }
    for (size_t i = 0; i < ivf->rows * ivf->hosts; i++) {
        if (ivf->guests[i] >= ivf->rows) {
            return err_set(why, SHOAL_ECORRUPT, "a list has row %" PRIu32 " of %zu as a guest",
                           ivf->guests[i], ivf->rows);
        }
    }
    for (size_t i = 0; ivf->links != NULL && i < ivf->rows * IVF_LINKS; i++) {
        if (ivf->links[i] >= ivf->rows) {
            return err_set(why, SHOAL_ECORRUPT, "a link leads to row %" PRIu32 " of %zu",
                           ivf->links[i], ivf->rows);
        }
    }
    return validate_begins(ivf->guest_begins, ivf->lists, ivf->rows * ivf->hosts, why);
}

static enum shoal_err ivf_validate(const void *state, const struct index_rows *rows,
                                   struct errbuf *why)
{
    (void)rows;
    const struct ivf *ivf = state;
    const enum shoal_err rc = validate_lists(ivf, why);
    return rc == SHOAL_OK && ivf->groups != NULL ? validate_lists(ivf->groups, why) : rc;
}

static uint64_t ivf_private_bytes(const void *state)
{
    const struct opened *o = state;
    return sizeof(*o) + spare_blocks_bytes(&o->rooms);
}

static struct row_range ivf_home_of(const void *state, uint32_t row)
{
    const struct ivf *ivf = state;
    uint32_t number = 0;
    uint32_t last = (uint32_t)ivf->lists - 1;
    LOWER_BOUND(number, last, ivf->begins[number + 1] <= row);
    const struct ivf_list list = ivf_list_of(ivf->begins, ivf->rows, number);
    return (struct row_range){ .begin = list.begin, .end = list.end };
}

const struct index_ops index__ivf = {
    .name = "ivf_flat",
    .kind = INDEX_IVF_FLAT,
    .build = ivf__build,
    .rebuild = ivf__rebuild,
    .open = ivf_open,
    .close = ivf_close,
    .search = ivf__search,
    .home_of = ivf_home_of,
    .end = ivf__end_search,
    .validate = ivf_validate,
    .private_bytes = ivf_private_bytes,
};
