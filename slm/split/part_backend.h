/* Part backend: computes the layers that another worker has put here, within a bound on memory.
 * Private to the room.
 *
 * ggml's RPC server takes a single backend. This one gives each operation to the kernel that would
 * get it in a whole model: the tile backend's (backend/backend.h), one for repacked weights, or
 * ggml's plain one. So a split model rounds as the whole one does.
 *
 * Threads: one at a time. */
#ifndef SHOAL_SLM_SPLIT_PART_BACKEND_H
#define SHOAL_SLM_SPLIT_PART_BACKEND_H

#include "base/err.h"

#include <ggml-backend.h>
#include <stdatomic.h>
#include <stdint.h>

/* A graph ends early once *stop is true. Returns NULL if there is no memory. */
ggml_backend_t part_backend__new(uint64_t bytes_max, uint32_t threads, const atomic_bool *stop);
/* Its buffers have been freed before. NULL is fine. */
void part_backend__free(ggml_backend_t backend);

/* Returns the first failure to allocate or to compute, which ggml's server cannot report. */
SHOAL_MUST_CHECK enum shoal_err part_backend__failure(ggml_backend_t backend, struct errbuf *why);

#endif
