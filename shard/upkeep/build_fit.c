#include "shard/upkeep/build_fit.h"

static bool has_index(const struct segment *s, uint32_t number)
{
    const struct segment_space *space = segment_manifest_space(segment_info(s), number);
    return space != NULL &&
           (space->index.kind != INDEX_FLAT || space->parts[SPACE_TENANTS].len > 0);
}

struct space_options build_space_options(const struct shard_options *options,
                                         const struct segment_view *sources, size_t len,
                                         uint32_t space)
{
    struct space_options o = options->spaces[space];
    bool is_paused = options->index_kb == BUILD_KB_PAUSED;
    for (size_t i = 0; i < len && is_paused; i++) {
        is_paused = !has_index(sources[i].segment, space);
    }
    if (is_paused) {
        o.index = INDEX_FLAT;
        o.tenant_m = 0;
    }
    return o;
}

size_t build_paused_from(const struct generation *g, const struct shard_options *options)
{
    for (size_t len = g->segments_len; options->index_kb == BUILD_KB_PAUSED && len > 0; len--) {
        for (uint32_t space = 0; space < g->schema.spaces_len; space++) {
            if (has_index(g->segments[len - 1].segment, space)) {
                return len;
            }
        }
    }
    return 0;
}

void build_options_fit(struct shard_options *options, const struct generation *g)
{
    if (g->tenants != 0) {
        return;
    }
    for (uint32_t i = 0; i < g->schema.spaces_len; i++) {
        struct space_options *o = &options->spaces[i];
        if (o->index == INDEX_FLAT && o->tenant_m != 0) {
            o->index = INDEX_HNSW;
            o->m = o->tenant_m;
        }
    }
}

enum index_codec build_codec(const struct space_options *o, enum distance distance)
{
    return index_codec_fits(o->codec, distance) ? o->codec : INDEX_CODEC_AUTO;
}

/* Vectors are packed as they should be, and compared so where anything was derived from that. */
static bool fits_schema(const struct segment_space *space, const struct space *wanted)
{
    const struct index_config *is = &space->index;
    const bool derived = is->kind != INDEX_FLAT || is->codec != INDEX_CODEC_NONE ||
                         space->parts[SPACE_TENANTS].len > 0;
    return is->element == wanted->element &&
           (!derived || distance_equal(is->distance, wanted->distance));
}

static enum build_fit fit_of_space(const struct segment *s, const struct segment_space *space,
                                   const struct space *schema, const struct space_options *o)
{
    const struct index_config *is = &space->index;
    enum index_codec codec = build_codec(o, is->distance);
    codec = index_codec_resolve(codec, is->kind, is->distance, is->dim);
    if (!fits_schema(space, schema)) {
        return BUILD_MISFIT;
    }
    if (segment_space_is_plain(space)) {
        return BUILD_FITS; /* never more than a scan, or with no choice of an index */
    }
    /* What was chosen by trial stays; a scan was none of the choices. */
    const bool wanted = o->index == INDEX_AUTO ? is->kind != INDEX_FLAT : is->kind == o->index;
    if (!wanted ||
        (is->kind == INDEX_HNSW && (is->m != o->m || is->ef_construction != o->ef_construction)) ||
        (is->kind == INDEX_IVF_FLAT && is->nlist != o->nlist)) {
        return BUILD_MISFIT;
    }
    if (space->kind == VECTOR_MULTI) { /* goes by codes, whatever these are */
        codec = codec == INDEX_CODEC_NONE && o->index != INDEX_FLAT ? INDEX_CODEC_SQ8 : codec;
        return is->codec == codec || o->index == INDEX_FLAT ? BUILD_FITS : BUILD_MISFIT;
    }
    if (segment_lacks_sketches(s, space->number, codec)) {
        return BUILD_MISFIT;
    }
    return is->codec == codec ? BUILD_FITS : BUILD_FITS_BUT_PARTS;
}

enum build_fit build_fit_of(const struct generation *g, size_t segment,
                            const struct shard_options *options)
{
    const struct segment *s = g->segments[segment].segment;
    const struct segment_manifest *m = segment_info(s);
    enum build_fit worst = segment_needs_rebuild(s) ? BUILD_MISFIT : BUILD_FITS;
    for (uint32_t i = 0; i < m->spaces_len; i++) {
        const struct segment_space *space = &m->spaces[i];
        const struct space_options o = build_space_options(options, &g->segments[segment], 1,
                                                           space->number);
        const enum build_fit fit = generation_segment_counts(g, segment, space->number)
                                       ? fit_of_space(s, space, &g->schema.spaces[space->number],
                                                      &o)
                                       : BUILD_FITS_BUT_PARTS;
        worst = fit > worst ? fit : worst;
    }
    return worst;
}

bool build_lacks_index(const struct generation *g, size_t segment,
                       const struct shard_options *options)
{
    const struct segment *s = g->segments[segment].segment;
    const struct segment_manifest *m = segment_info(s);
    bool wants = false;
    for (uint32_t i = 0; i < m->spaces_len && options->index_kb != BUILD_KB_PAUSED; i++) {
        const struct segment_space *space = &m->spaces[i];
        if (space->kind != VECTOR_SPARSE && has_index(s, space->number)) {
            return false;
        }
        wants |= !segment_space_is_plain(space) &&
                 options->spaces[space->number].index != INDEX_FLAT;
    }
    return wants;
}
