/* The list of parts that another node sends: it is refused, or its parts lie within the bytes that
 * were asked about, without a gap. */
#include "server/node/replica_delta.h"

#include <stdlib.h>

#define BEGIN 1000U
#define END 200000U

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct delta_part parts[DELTA_LIST_MAX];
    const size_t parts_len = replica_delta_parse(slice_make(data, len), BEGIN, END, parts);
    uint64_t at = BEGIN;
    for (size_t i = 0; i < parts_len; i++) {
        if (parts[i].offset != at || parts[i].bytes == 0 || parts[i].bytes > END - at) {
            abort();
        }
        at += parts[i].bytes;
    }
    return 0;
}
