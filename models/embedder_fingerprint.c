#include "models/embedder_fingerprint.h"

#include <math.h>
#include <stdio.h>

#define VERSION "1:"
#define NUMBERS_LEN ((size_t)FINGERPRINT_PROBES_LEN * FINGERPRINT_SKETCH_LEN)
/* A sketch of unit length has numbers of about 1/8, which this makes about 32. */
#define SCALE 256
#define OFFSET 128
/* The sketch blurs a baseline of 0 by about 0.07, and rounding blurs one of 1. */
#define BASELINE_MIN 0.1
#define BASELINE_MAX 0.97

#define PROBE(text)              \
    {                            \
        (text), sizeof(text) - 1 \
    }
const struct slice fingerprint_probes[FINGERPRINT_PROBES_LEN] = {
    PROBE("The river froze in January."),
    PROBE("How do I reset a password?"),
    PROBE("invoice 42, due on Friday"),
};

/* Returns the top bit of a mix of the component's number. */
static double sign_of(uint32_t component)
{
    uint32_t x = (component + 1) * 0x9e3779b1u;
    x = (x ^ (x >> 15)) * 0x85ebca6bu;
    x = (x ^ (x >> 13)) * 0xc2b2ae35u;
    return x >> 31 ? -1 : 1;
}

/* The sketch has the length SCALE, unless it is zero. */
static void fold(const float *vector, uint32_t dim, double sketch[FINGERPRINT_SKETCH_LEN])
{
    double squares = 0;
    memset(sketch, 0, FINGERPRINT_SKETCH_LEN * sizeof(*sketch));
    for (uint32_t i = 0; i < dim; i++) {
        sketch[i % FINGERPRINT_SKETCH_LEN] += sign_of(i) * (double)vector[i];
    }
    for (size_t i = 0; i < FINGERPRINT_SKETCH_LEN; i++) {
        squares += sketch[i] * sketch[i];
    }
    for (size_t i = 0; i < FINGERPRINT_SKETCH_LEN; i++) {
        sketch[i] = squares > 0 ? SCALE * sketch[i] / sqrt(squares) : 0;
    }
}

void fingerprint_make(const float *vectors, uint32_t dim, struct embedder_fingerprint *out)
{
    char *at = out->text + slice_put(out->text, sizeof(out->text), 0, SLICE_LIT(VERSION));
    for (size_t probe = 0; probe < FINGERPRINT_PROBES_LEN; probe++) {
        double sketch[FINGERPRINT_SKETCH_LEN];
        fold(vectors + probe * dim, dim, sketch);
        for (size_t i = 0; i < FINGERPRINT_SKETCH_LEN; i++, at += 2) {
            (void)snprintf(at, 3, "%02x",
                           (uint8_t)(lround(fmax(-127, fmin(sketch[i], 127))) + OFFSET));
        }
    }
}

static bool parse(const char *text, double out[NUMBERS_LEN])
{
    static const char digits[] = "0123456789abcdef";
    const size_t before = strlen(VERSION);
    if (strlen(text) != FINGERPRINT_TEXT_LEN || strncmp(text, VERSION, before) != 0 ||
        strspn(text + before, digits) != 2 * NUMBERS_LEN) {
        return false;
    }
    for (size_t i = 0; i < NUMBERS_LEN; i++) {
        const char *pair = text + before + 2 * i;
        out[i] = (double)((strchr(digits, pair[0]) - digits) * 16 +
                          (strchr(digits, pair[1]) - digits) - OFFSET);
    }
    return true;
}

double fingerprint_similarity(const char *a, const char *b)
{
    double x[NUMBERS_LEN];
    double y[NUMBERS_LEN];
    double xy = 0;
    double xx = 0;
    double yy = 0;
    if (!parse(a, x) || !parse(b, y)) {
        return 0;
    }
    for (size_t i = 0; i < NUMBERS_LEN; i++) {
        xy += x[i] * y[i];
        xx += x[i] * x[i];
        yy += y[i] * y[i];
    }
    return xx > 0 && yy > 0 ? xy / sqrt(xx * yy) : 0;
}

float fingerprint_baseline(const char *text)
{
    double x[NUMBERS_LEN];
    double products = 0;
    double squares = 0;
    if (!parse(text, x)) {
        return 0;
    }
    for (size_t i = 0; i < NUMBERS_LEN; i++) {
        products += x[i] * x[(i + FINGERPRINT_SKETCH_LEN) % NUMBERS_LEN];
        squares += x[i] * x[i];
    }
    const bool is_clear = products > BASELINE_MIN * squares && products < BASELINE_MAX * squares;
    return is_clear ? (float)(products / squares) : 0;
}
