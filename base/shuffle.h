/* SHUFFLE(a, b, INDEX...) picks lanes of two vectors into a third of the same type. The lanes of
 * `b` are counted after those of `a`. */
#ifndef SHOAL_BASE_SHUFFLE_H
#define SHOAL_BASE_SHUFFLE_H

#if defined(__clang__) || __GNUC__ >= 12
#define SHUFFLE __builtin_shufflevector
#else
/* The lanes of a comparison have the type of integers that the indices need. */
#define SHUFFLE_INDICES(a) __typeof__(((a) < (a))[0]) __attribute__((vector_size(sizeof(a))))
#define SHUFFLE(a, b, ...) __builtin_shuffle(a, b, (SHUFFLE_INDICES(a)){ __VA_ARGS__ })
#endif

#endif
