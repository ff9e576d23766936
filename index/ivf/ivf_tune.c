#include "index/ivf/ivf_tune.h"

#include "base/log.h"
#include "base/mem.h"
#include "index/ivf/ivf_links.h"
#include "index/ivf/ivf_trial.h"
#include "index/quantize/rotation.h"

/* Searches have about this recall by default. */
#define RECALL 0.97
/* The codes that pass fall with the bits and cost by the components, so the sum of both costs is
 * least at a multiple of their root. */
#define BITS_PER_ROOT 13.0
/* Twice the bits let about 0.4 times as many codes pass, which pays from this ratio of costs on. */
#define CODES_TO_SKETCHES_MAX 1.6
/* A walk looks at some 220 rows, and spares half of the sketches. So it cannot pay unless these
 * cost as much as so many rows. */
#define WALKED_ROWS 450
/* Lists with groups lie beyond the caches. A walk fetches many of their codes side by side, so each
 * takes this share of the time of one that a sketch has let pass. */
#define WALKED_COST_SHARE_GROUPED 0.4
/* Links are left out if the index and its codes would exceed this share of the floats. */
#define FLOATS_SHARE_MAX (1.0 / 3)

uint32_t ivf__first_bits(uint32_t dim)
{
    const uint32_t bits = (uint32_t)code__round_up((size_t)(BITS_PER_ROOT * sqrt(dim)),
                                                   SKETCH_BITS_STEP);
    return bits < dim && rotation_is_even(dim) ? bits : dim;
}

static double cost_of(const struct ivf_outcome *o)
{
    return o->sketches_cost + o->codes_cost + o->links_cost;
}

/* *out is the outcome with the bits that the source has in the end. */
static enum shoal_err choose_bits(const struct ivf_trial *t, struct ivf_source *source,
                                  struct index_built *built, struct ivf_outcome *out,
                                  struct errbuf *why)
{
    const uint32_t dim = t->codes.dim;
    for (;;) {
        TRY(ivf_trial_run(t, RECALL, out, why));
        if (source->bits == dim || out->codes_cost <= CODES_TO_SKETCHES_MAX * out->sketches_cost) {
            return SHOAL_OK;
        }
        source->bits = 2 * source->bits < dim ? 2 * source->bits : dim;
        TRY(ivf__write(source, built, why));
    }
}

static bool links_fit(const struct index_built *built)
{
    struct format_header h = *(const struct format_header *)(const void *)built->bytes;
    h.params[IVF_PARAM_GAIN] = IVF_GAIN_UNIT;
    const size_t bytes = format_own_len(&h) + ivf__layout(&h, h.version).len + built->codes_len;
    return (double)bytes <= FLOATS_SHARE_MAX * h.rows * h.dim * sizeof(float);
}

static enum shoal_err add_links(const struct ivf_trial *t, struct index_built *built,
                                struct errbuf *why)
{
    const struct ivf_assignment *a = t->a;
    SCOPED(mem_free) uint32_t *links = mem_array(a->len, IVF_LINKS * sizeof(*links));
    if (links == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the links of %zu rows", a->len);
    }
    void *ivf = NULL;
    TRY(index__ivf.open(a->config, &t->rows, slice_make(built->bytes, built->bytes_len), &ivf,
                        why));
    const enum shoal_err rc = ivf__find_links(ivf, &t->codes, a->config->threads, a->cancel, links,
                                              why);
    index__ivf.close(ivf);
    TRY(rc);
    return ivf__write_links(a, links, built, why);
}

/* Returns 0 if the links do not pay. The neighbours of a stored row are nearer to each other than
 * those of a question, which gains only about the root of what the trial has. */
static double gain_of(const struct ivf_outcome *without, struct ivf_outcome with)
{
    const double gain = sqrt(without->nprobe / with.nprobe);
    with.sketches_cost = without->sketches_cost / gain;
    return gain > 1 && cost_of(&with) < cost_of(without) ? gain : 0;
}

/* *gain is 0 if the rows get none. */
static enum shoal_err choose_links(const struct ivf_trial *t, const struct ivf_outcome *without,
                                   struct index_built *built, double *gain, struct errbuf *why)
{
    *gain = 0;
    if (t->a->config->no_links || without->sketches_cost < ivf_trial_links_cost(t, WALKED_ROWS) ||
        !links_fit(built)) {
        return SHOAL_OK;
    }
    TRY(add_links(t, built, why));
    struct ivf_outcome with;
    const double recall = fmin(without->recall, RECALL);
    TRY(ivf_trial_run(t, recall, &with, why));
    with.links_cost *= t->a->ivf->groups != NULL ? WALKED_COST_SHARE_GROUPED : 1;
    *gain = with.recall >= recall ? gain_of(without, with) : 0;
    return ivf__write_gain(*gain, built, why);
}

SCOPE_VALUE(struct ivf_trial, ivf_trial_release);

enum shoal_err ivf__tune(struct ivf_source source, struct index_built *built, struct errbuf *why)
{
    const struct ivf_assignment *a = source.a;
    TRY(codes_build(a->config, source.spill, a->vectors, a->len, built->order, a->cancel,
                    &built->codes, &built->codes_len, why));
    SCOPED(ivf_trial_release) struct ivf_trial trial = { .a = NULL };
    struct ivf_outcome without;
    double gain = 0;
    TRY(ivf_trial_init(&trial, a, built, why));
    TRY(choose_bits(&trial, &source, built, &without, why));
    TRY(choose_links(&trial, &without, built, &gain, why));
    log_debug("lists tuned", LOG_U64("rows", a->len), LOG_U64("sketch_bits", source.bits),
              LOG_F64("nprobe", without.nprobe), LOG_F64("gain_of_links", gain));
    return SHOAL_OK;
}
