/* Clones: plain loops in a build for every x86-64 host.
 *
 * Kernels that take most of the time are written for each level of instructions (kernel_x86.h). For
 * the simple loops around them the compiler makes the second version: a function marked CLONED is
 * compiled for AVX2 too, and the loader picks. Without FMA both give the same results. TSan's code
 * cannot run that early, and Clang 14 hides such a function from other files. */
#ifndef SHOAL_INDEX_CLONES_H
#define SHOAL_INDEX_CLONES_H

#if defined(__x86_64__) && !defined(__SANITIZE_THREAD__) && !defined(__clang__)
#define CLONED __attribute__((target_clones("avx2", "default")))
#else
#define CLONED
#endif

#endif
