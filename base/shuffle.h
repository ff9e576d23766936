/* SHUFFLE(a, b, INDEX...) picks lanes of two vectors into a third of the same type. The lanes of
 * `b` are counted after those of `a`. */
#ifndef SHOAL_BASE_SHUFFLE_H
#define SHOAL_BASE_SHUFFLE_H

#if defined(__clang__) || __GNUC__ >= 12
#define SHUFFLE __builtin_shufflevector
#else
/* A comparison has the type of integers that the indices need. */
#define SHUFFLE(a, b, ...) __builtin_shuffle(a, b, (__typeof__((a) < (b))){ __VA_ARGS__ })
#endif

#endif
