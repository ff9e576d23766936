#include "client/cli/transfer/npy.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* The magic is followed by two bytes of version, and by the length of a Python dict. That length
 * has two bytes in version 1, and four in later ones. */
#define NPY_MAGIC "\x93NUMPY"
#define VERSION_AT 6
#define LENGTH_AT 8
#define DICT_BYTES_MAX 65535u

/* These follow the sign for the order of bytes. */
static const char *const codes[NUMBER_TYPES] = {
    [NUMBER_F16] = "f2", [NUMBER_F32] = "f4", [NUMBER_F64] = "f8", [NUMBER_I8] = "i1",
    [NUMBER_I16] = "i2", [NUMBER_I32] = "i4", [NUMBER_I64] = "i8", [NUMBER_U8] = "u1",
    [NUMBER_U16] = "u2", [NUMBER_U32] = "u4", [NUMBER_U64] = "u8",
};

/* Returns what follows a key of the dict, or an empty text. */
static const char *after_key(const char *dict, const char *key)
{
    const char *at = strstr(dict, key);
    at = at == NULL ? NULL : strchr(at + strlen(key), ':');
    return at == NULL ? "" : at + 1 + strspn(at + 1, " ");
}

/* "'<f4'" */
static bool parse_type(const char *at, struct npy_head *out)
{
    if (strlen(at) < 5 || (at[1] != '<' && at[1] != '|') || at[4] != at[0]) {
        return false;
    }
    for (out->type = NUMBER_F32; out->type < NUMBER_TYPES; out->type++) {
        if (codes[out->type] != NULL && strncmp(at + 2, codes[out->type], 2) == 0) {
            return true;
        }
    }
    return false;
}

/* "(1000, 384)" or "(1000,)" */
static bool parse_shape(const char *at, struct npy_head *out)
{
    char *end = NULL;
    if (*at != '(') {
        return false;
    }
    out->rows = strtoull(at + 1, &end, 10);
    if (end == at + 1 || *end != ',') {
        return false;
    }
    end += 1 + strspn(end + 1, " ");
    out->is_list = *end == ')';
    out->columns = out->is_list ? 1 : strtoull(end, &end, 10);
    return *end == ')';
}

enum shoal_err npy_read_head(struct input *in, struct npy_head *out, struct errbuf *why)
{
    char dict[DICT_BYTES_MAX + 1];
    struct slice bytes;
    TRY(input_peek(in, LENGTH_AT + sizeof(uint32_t) + DICT_BYTES_MAX, &bytes, why));
    if (bytes.len <= VERSION_AT || !slice_begins(bytes, NPY_MAGIC)) {
        return err_set(why, SHOAL_EPARSE, "this is no .npy file");
    }
    const enum number_type length = bytes.data[VERSION_AT] > 1 ? NUMBER_U32 : NUMBER_U16;
    const size_t dict_at = LENGTH_AT + number_size(length);
    const size_t len = bytes.len < dict_at ? SIZE_MAX
                                           : numbers_integer_at(length, bytes.data + LENGTH_AT, 0);
    if (len > DICT_BYTES_MAX || len > bytes.len - dict_at) {
        return err_set(why, SHOAL_EPARSE, "the .npy file's header is damaged");
    }
    (void)slice_put(dict, sizeof(dict), 0, slice_make(bytes.data + dict_at, len));
    input_skip(in, dict_at + len);
    out->is_by_columns = after_key(dict, "'fortran_order'")[0] == 'T';
    return parse_type(after_key(dict, "'descr'"), out) &&
                   parse_shape(after_key(dict, "'shape'"), out)
               ? SHOAL_OK
               : err_set(why, SHOAL_EPARSE,
                         "a matrix of little-endian numbers is needed, with a row for each vector; "
                         "numpy.vstack(x).astype('<f4') makes one. This has %.200s",
                         dict);
}

void npy_print_head(const struct npy_head *head, char out[NPY_HEAD_BYTES])
{
    char columns[SLICE_DECIMAL_MAX + 2] = "";
    if (!head->is_list) {
        (void)snprintf(columns, sizeof(columns), " %" PRIu64, head->columns);
    }
    const int len = snprintf(out, NPY_HEAD_BYTES,
                             NPY_MAGIC "\x01%c%c%c{'descr': '<%s', 'fortran_order': False, "
                                       "'shape': (%" PRIu64 ",%s), }",
                             0, (int)(NPY_HEAD_BYTES - 10), 0, codes[head->type], head->rows,
                             columns);
    assert(len > 0 && (unsigned)len < NPY_HEAD_BYTES && !head->is_by_columns);
    memset(out + len, ' ', NPY_HEAD_BYTES - (size_t)len);
    out[NPY_HEAD_BYTES - 1] = '\n';
}
