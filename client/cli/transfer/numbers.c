#include "client/cli/transfer/numbers.h"

#include "base/point/element.h"

#include <assert.h>

enum number_form { FORM_FLOAT, FORM_SIGNED, FORM_UNSIGNED };

static const struct {
    const char *name;
    size_t size;
    enum number_form form;
} types[NUMBER_TYPES] = {
    [NUMBER_F32] = { "float32", 4, FORM_FLOAT },   [NUMBER_F64] = { "float64", 8, FORM_FLOAT },
    [NUMBER_I32] = { "int32", 4, FORM_SIGNED },    [NUMBER_I64] = { "int64", 8, FORM_SIGNED },
    [NUMBER_U32] = { "uint32", 4, FORM_UNSIGNED }, [NUMBER_U64] = { "uint64", 8, FORM_UNSIGNED },
    [NUMBER_U8] = { "uint8", 1, FORM_UNSIGNED },   [NUMBER_I8] = { "int8", 1, FORM_SIGNED },
    [NUMBER_U16] = { "uint16", 2, FORM_UNSIGNED }, [NUMBER_I16] = { "int16", 2, FORM_SIGNED },
    [NUMBER_F16] = { "float16", 2, FORM_FLOAT },   [NUMBER_BF16] = { "bfloat16", 2, FORM_FLOAT },
};

size_t number_size(enum number_type type)
{
    return types[type].size;
}

bool number_is_float(enum number_type type)
{
    return types[type].form == FORM_FLOAT;
}

enum number_type number_type_named(struct slice name)
{
    enum number_type type = NUMBER_F32;
    while (type < NUMBER_TYPES && !slice_is(name, types[type].name)) {
        type++;
    }
    return type;
}

/* A bfloat16 is the upper half of a float. */
static float widen_bfloat(uint16_t upper)
{
    const uint32_t bits = (uint32_t)upper << 16U;
    float x = 0;
    memcpy(&x, &bits, sizeof(x));
    return x;
}

#define CONVERT(stored, how)                                       \
    for (size_t i = 0; i < len; i++) {                             \
        stored x;                                                  \
        memcpy(&x, (const char *)from + i * sizeof(x), sizeof(x)); \
        to[i] = how(x);                                            \
    }

void numbers_to_floats(enum number_type type, const void *from, size_t len, float *to)
{
    switch (type) {
    case NUMBER_F32: CONVERT(float, (float)) break;
    case NUMBER_F64: CONVERT(double, (float)) break;
    case NUMBER_I32: CONVERT(int32_t, (float)) break;
    case NUMBER_I64: CONVERT(int64_t, (float)) break;
    case NUMBER_U32: CONVERT(uint32_t, (float)) break;
    case NUMBER_U64: CONVERT(uint64_t, (float)) break;
    case NUMBER_U8: CONVERT(uint8_t, (float)) break;
    case NUMBER_I8: CONVERT(int8_t, (float)) break;
    case NUMBER_U16: CONVERT(uint16_t, (float)) break;
    case NUMBER_I16: CONVERT(int16_t, (float)) break;
    case NUMBER_F16: CONVERT(uint16_t, element_of_half) break;
    case NUMBER_BF16: CONVERT(uint16_t, widen_bfloat) break;
    case NUMBER_TYPES: assert(false);
    }
}

uint64_t numbers_integer_at(enum number_type type, const void *from, size_t i)
{
    const size_t size = number_size(type);
    const uint64_t sign = types[type].form == FORM_SIGNED ? UINT64_C(1) << (8 * size - 1) : 0;
    uint64_t bits = 0;
    assert(!number_is_float(type));
    memcpy(&bits, (const char *)from + (i * size), size);
    return (bits ^ sign) - sign;
}
