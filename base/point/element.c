#include "base/point/element.h"

#include <assert.h>
#include <string.h>

#define F16_MAX 65504.0f

static const char *const names[ELEMENTS] = {
    [ELEMENT_F32] = "float32", [ELEMENT_F16] = "float16", [ELEMENT_U8] = "uint8"
};

const char *element_name(enum element e)
{
    return (unsigned)e < ELEMENTS ? names[e] : NULL;
}

enum shoal_err element_parse(struct slice name, enum element *out)
{
    for (int i = 0; i < ELEMENTS; i++) {
        if (slice_is(name, names[i])) {
            *out = (enum element)i;
            return SHOAL_OK;
        }
    }
    return SHOAL_EPARSE;
}

static float float_of(uint32_t bits)
{
    float x;
    memcpy(&x, &bits, sizeof(x));
    return x;
}

static uint32_t bits_of(float x)
{
    uint32_t bits;
    memcpy(&bits, &x, sizeof(bits));
    return bits;
}

/* To the nearest, ties to even, as the CPU's own instructions round. The work of adding and
 * rounding is left to the float adder: where the result is subnormal, adding 0.5 shifts the
 * fraction to its place. (F. Giesen, "float->half variants", 2012.) */
static uint16_t half_of(float x)
{
    const uint32_t sign = bits_of(x) & 0x80000000u;
    const uint32_t bits = bits_of(x) ^ sign;
    const uint32_t tiny = bits_of(float_of(bits) + 0.5f) - bits_of(0.5f);
    const uint32_t usual = (bits - (112u << 23) + 0xfffu + (bits >> 13 & 1)) >> 13;
    const uint32_t huge = bits > 0x7f800000u ? 0x7e00u : 0x7c00u; /* not a number, or infinite */
    const uint32_t half = bits < 113u << 23 ? tiny : bits < 143u << 23 ? usual : huge;
    return (uint16_t)(sign >> 16 | half);
}

void element_pack(enum element e, const float *from, size_t len, void *to)
{
    uint16_t *halves = to;
    uint8_t *bytes = to;
    switch (e) {
    case ELEMENT_F32: memcpy(to, from, len * sizeof(float)); return;
    case ELEMENT_F16:
        for (size_t i = 0; i < len; i++) {
            halves[i] = half_of(from[i]);
        }
        return;
    case ELEMENT_U8:
        for (size_t i = 0; i < len; i++) {
            assert(from[i] >= 0 && from[i] <= UINT8_MAX);
            bytes[i] = (uint8_t)from[i];
        }
        return;
    }
    assert(false && "no such element");
}

void element_unpack(enum element e, const void *from, size_t len, float *to)
{
    const uint16_t *halves = from;
    const uint8_t *bytes = from;
    switch (e) {
    case ELEMENT_F32: memcpy(to, from, len * sizeof(float)); return;
    case ELEMENT_F16:
        for (size_t i = 0; i < len; i++) {
            to[i] = element_of_half(halves[i]);
        }
        return;
    case ELEMENT_U8:
        for (size_t i = 0; i < len; i++) {
            to[i] = (float)bytes[i];
        }
        return;
    }
    assert(false && "no such element");
}

#define REPACK_LEN 256

void element_repack(enum element is, const void *from, size_t len, enum element e, void *to)
{
    float floats[REPACK_LEN];
    assert(element_may_become(is, e));
    for (size_t at = 0; at < len; at += REPACK_LEN) {
        const size_t n = len - at < REPACK_LEN ? len - at : REPACK_LEN;
        element_unpack(is, (const char *)from + at * element_size(is), n, floats);
        for (size_t i = 0; i < n && e == ELEMENT_F16; i++) {
            floats[i] = fminf(fmaxf(floats[i], -F16_MAX), F16_MAX);
        }
        element_pack(e, floats, n, (char *)to + at * element_size(e));
    }
}

enum shoal_err element_check(enum element e, const float *v, size_t dim, enum distance d,
                             struct errbuf *why)
{
    const bool halves = e == ELEMENT_F16 && !element_is_scaled(e, d);
    for (size_t i = 0; halves && i < dim; i++) {
        if (fabsf(v[i]) > F16_MAX) {
            return err_set(why, SHOAL_EVALIDATION,
                           "component %zu of the vector is %g: float16 has up to %g", i,
                           (double)v[i], (double)F16_MAX);
        }
    }
    for (size_t i = 0; e == ELEMENT_U8 && i < dim; i++) {
        if (!(v[i] >= 0 && v[i] <= UINT8_MAX && v[i] == truncf(v[i]))) {
            return err_set(why, SHOAL_EVALIDATION,
                           "component %zu of the vector is %g: uint8 has whole numbers from 0 to "
                           "255",
                           i, (double)v[i]);
        }
    }
    return SHOAL_OK;
}

enum shoal_err packed_check(struct packed p, struct errbuf *why)
{
    const uint16_t *halves = p.at;
    unsigned unfit = 0;
    if (p.element == ELEMENT_F32) {
        return vector_check(p.at, p.dim, why);
    }
    for (uint32_t i = 0; p.element == ELEMENT_F16 && i < p.dim; i++) {
        unfit |= (halves[i] & 0x7fffu) >= 0x7c00u;
    }
    return unfit == 0
               ? SHOAL_OK
               : err_set(why, SHOAL_EVALIDATION, "a component of the vector is no finite number");
}

void packed_open(struct packed p, size_t rows, enum distance d, float *to)
{
    element_unpack(p.element, p.at, rows * p.dim, to);
    for (size_t i = 0; i < rows && distance_is_cosine(d) && !element_is_scaled(p.element, d); i++) {
        vector_normalize(to + i * p.dim, p.dim);
    }
}
