/* GPU: the devices that the models of this process are loaded onto.
 *
 * A build has at most one of ggml's backends for GPUs (`make GPU=vulkan` or `GPU=cuda`). Only a
 * process that calls gpu_choose touches a driver; the models of any other run on the CPU.
 *
 * Threads: gpu_choose before the first model is opened; the rest from any. */
#ifndef SHOAL_SLM_GPU_H
#define SHOAL_SLM_GPU_H

#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* This much of each device's memory is left for contexts and the buffers of a batch. */
#define GPU_RESERVE_BYTES (UINT64_C(1) << 30)

/* `wanted` is "off", "auto", or names of devices with commas between them. "auto" takes the
 * discrete GPUs, or else the integrated ones, or else none. SHOAL_EINVAL: a name is not that of a
 * device; the message lists those that there are. */
SHOAL_MUST_CHECK enum shoal_err gpu_choose(const char *wanted, struct errbuf *why);
/* Does what can be checked of `wanted` without loading a driver. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err gpu_check(const char *wanted, struct errbuf *why);
bool gpu_in_use(void);

/* --- for the room ----------------------------------------------------------------------------- */

struct llama_model_params;

/* Returns how many of a model's layers, which are taken to be of one size, fit into `room_bytes`.
 */
uint32_t gpu__layers_that_fit(uint64_t model_bytes, uint32_t layers, uint64_t room_bytes);

/* Sets the devices of `params`, and as many of the model's layers for them as fit now. Describes
 * that in `text`. If not one layer fits, it changes neither. */
void gpu__place(uint64_t model_bytes, uint32_t layers, struct llama_model_params *params,
                char *text, size_t text_size);

#endif
