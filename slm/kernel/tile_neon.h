/* The steps of the tile kernels that both levels for ARM share. ARM multiplies signed bytes by
 * signed ones, so the weights stay as they are, and the offsets of a code block are not used. */
#ifndef SHOAL_SLM_KERNEL_TILE_NEON_H
#define SHOAL_SLM_KERNEL_TILE_NEON_H

#if defined(__aarch64__)
#define LANES 4
#define WEIGHT_OFFSET 0

#include "slm/kernel/tile_types.h"

#include <arm_neon.h>

#define vec_all(x) ((vec)vdupq_n_f32(x))
#define vec_fma(a, b, c) vfmaq_f32(c, a, b)
#define vec_max vmaxq_f32
#define float_of_half(h) vgetq_lane_f32(vcvt_f32_f16(vreinterpret_f16_u16(vdup_n_u16(h))), 0)
#define vec_of_halves(p) vcvt_f32_f16(vreinterpret_f16_u16(vld1_u16(p)))
#endif

#endif
