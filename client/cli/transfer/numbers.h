/* Numbers: lists of numbers as binary files have them. deps/parquet/src/reader.rs repeats these
 * types. All are little-endian, and need no alignment. Threads: pure functions. */
#ifndef SHOAL_CLIENT_CLI_NUMBERS_H
#define SHOAL_CLIENT_CLI_NUMBERS_H

#include "base/slice.h"

enum number_type {
    NUMBER_F32,
    NUMBER_F64,
    NUMBER_I32,
    NUMBER_I64,
    NUMBER_U32,
    NUMBER_U64,
    NUMBER_U8,
    NUMBER_I8,
    NUMBER_U16,
    NUMBER_I16,
    NUMBER_F16,
    NUMBER_BF16,
    NUMBER_TYPES
};

/* A column that has a list of numbers in each row. */
struct array_column {
    struct slice name; /* The steps into nested columns have dots between them. */
    enum number_type type;
    bool is_nested; /* It has lists of lists. */
    bool is_bytes;  /* The numbers are bytes, which may be the parts of wider numbers. */
};

struct array_cell {
    const void *values;
    size_t len;
    size_t rows; /* the inner lists of a nested column */
    bool is_there;
    bool is_irregular; /* A number is null, or the inner lists differ in length. */
};

size_t number_size(enum number_type type);
bool number_is_float(enum number_type type);
/* Finds a type by NumPy's name for it, such as "float16". Returns NUMBER_TYPES for none. */
enum number_type number_type_named(struct slice name);

void numbers_to_floats(enum number_type type, const void *from, size_t len, float *to);
/* Returns the integer at this place. A negative one has all its upper bits set. */
uint64_t numbers_integer_at(enum number_type type, const void *from, size_t i);

#endif
