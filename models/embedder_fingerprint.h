/* Embedder fingerprint: tells an embedder from another that has taken its name.
 *
 * It is made from the vectors of a few fixed texts. Each vector is folded into 64 numbers with
 * random signs, which keeps angles (a count sketch: Charikar, Chen and Farach-Colton, 2002). The
 * same weights at another precision or on another runtime give nearly the same directions, and
 * another model does not. Collections store fingerprints, so the texts and the folding never change
 * under one version.
 *
 * Threads: pure functions. */
#ifndef SHOAL_MODELS_EMBEDDER_FINGERPRINT_H
#define SHOAL_MODELS_EMBEDDER_FINGERPRINT_H

#include "base/slice.h"

#define FINGERPRINT_PROBES_LEN 3
#define FINGERPRINT_SKETCH_LEN 64
/* A version, a colon, and two hex digits for each number. */
#define FINGERPRINT_TEXT_LEN (2 + 2 * FINGERPRINT_PROBES_LEN * FINGERPRINT_SKETCH_LEN)
/* Two fingerprints of one model are at least so similar. */
#define FINGERPRINT_SIMILARITY_MIN 0.97

extern const struct slice fingerprint_probes[FINGERPRINT_PROBES_LEN];

struct embedder_fingerprint {
    char text[FINGERPRINT_TEXT_LEN + 1];
};

/* `vectors` are those of the probes, one after the other. */
void fingerprint_make(const float *vectors, uint32_t dim, struct embedder_fingerprint *out);
/* Returns the cosine between two fingerprints, or 0 if a text is none. */
double fingerprint_similarity(const char *a, const char *b);
/* Returns the cosine that unrelated texts have under the embedder, judged by its probes. It is 0
 * if the text is no fingerprint, or if the sketch cannot tell that cosine from 0 or from 1. */
float fingerprint_baseline(const char *text);

/* Scales a cosine so that unrelated texts have about 0 under any embedder, and equal ones 1. */
static inline float fingerprint_rescale(float cosine, float baseline)
{
    const float scaled = (cosine - baseline) / (1 - baseline);
    return scaled > -1 ? scaled : -1;
}

#endif
