/* Codes of an index from anywhere: add them to an index, search by what was accepted, validate.
 *
 * The first byte says how the rest is read:
 *
 *     bit 0..1  the codec: 0 SQ8, 1 RaBitQ of one bit, 2 of four, 3 PQ
 *     bit 2     the rest is the part as it is; else it takes the place of the table and the codes,
 *               as far as it goes, of a part that was encoded here
 *     bit 3     euclid, else dot
 *
 * Nothing may read outside the codes and the rows, hits are existing rows, and their scores are
 * those of the floats. */
#include "base/mem.h"
#include "index/format.h"
#include "index/scan.h"
#include "index/spill.h"

#include <math.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define ROWS 96
#define DIM 11
#define K 4

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static const enum index_codec codecs[4] = { INDEX_CODEC_SQ8, INDEX_CODEC_RABITQ,
                                            INDEX_CODEC_RABITQ4, INDEX_CODEC_PQ };

static void require(bool good)
{
    if (!good) {
        abort();
    }
}

/* A copy in an allocation of exactly its size. */
static char *copy_of(const void *bytes, size_t len)
{
    char *copy = malloc(len > 0 ? len : 1);
    require(copy != NULL);
    memcpy(copy, bytes, len);
    return copy;
}

static char *encode(const struct index_config *config, const float *vectors, const uint8_t *data,
                    size_t len, size_t *len_out)
{
    char *codes = NULL;
    require(index_encode(config, NULL, vectors, ROWS, NULL, &codes, len_out, NULL) == SHOAL_OK);
    char *copy = copy_of(codes, *len_out);
    mem_free(codes);
    size_t room = *len_out - FORMAT_HEADER_LEN;
    memcpy(copy + FORMAT_HEADER_LEN, data, len < room ? len : room);
    return copy;
}

static void search(const struct index *ix, const struct index_config *config, const float *vectors,
                   bool no_rescore)
{
    struct index_hit hits[K];
    struct index_query q = {
        .vector = vectors + 7, .k = K, .ef = K, .no_rescore = no_rescore, .oversampling = 2
    };
    size_t n = 0;
    require(index_search(ix, &q, hits, &n, NULL) == SHOAL_OK && n <= K);
    for (size_t i = 0; i < n; i++) {
        require(hits[i].row < ROWS && hits[i].score == hits[i].score);
        if (!no_rescore) {
            const float *row = vectors + (size_t)hits[i].row * DIM;
            require(hits[i].score ==
                    scan_score(config->distance, q.vector, packed_floats(row, DIM)));
        }
    }
}

static void try_codes(const struct index_config *config, const float *vectors, struct slice codes)
{
    struct index_built built;
    struct index_config flat = *config;
    flat.kind = INDEX_FLAT;
    flat.codec = INDEX_CODEC_NONE;
    require(index_build(&flat, vectors, ROWS, NULL, &built, NULL) == SHOAL_OK);
    struct index *ix = NULL;
    require(index_open(&flat, vectors, ROWS, slice_make(built.bytes, built.bytes_len), &ix, NULL) ==
            SHOAL_OK);
    if (index_add_codes(ix, config, codes, NULL) == SHOAL_OK) {
        search(ix, config, vectors, false);
        search(ix, config, vectors, true);
        enum shoal_err rc = index_validate(ix, NULL);
        require(rc == SHOAL_OK || rc == SHOAL_ECORRUPT);
    }
    index_close(ix);
    index_built_release(&built);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    if (len == 0) {
        return 0;
    }
    float vectors[ROWS * DIM];
    for (size_t i = 0; i < (size_t)ROWS * DIM; i++) {
        vectors[i] = (float)(i * 2654435761u % 1000u) / 500.0f - 1.0f;
    }
    const struct index_config config = {
        .distance = (data[0] & 8) != 0 ? DISTANCE_EUCLID : DISTANCE_DOT,
        .dim = DIM,
        .codec = codecs[data[0] & 3],
        .threads = 1,
    };
    size_t codes_len = len - 1;
    char *codes = (data[0] & 4) != 0 ? copy_of(data + 1, codes_len)
                                     : encode(&config, vectors, data + 1, len - 1, &codes_len);
    try_codes(&config, vectors, slice_make(codes, codes_len));
    free(codes);
    return 0;
}
