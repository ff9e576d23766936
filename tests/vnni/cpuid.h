/* This stands in for the compiler's header, and tells slm/kernel/tile.c that the CPU has every
 * feature. */
#ifndef SHOAL_TESTS_VNNI_CPUID_H
#define SHOAL_TESTS_VNNI_CPUID_H

#define __builtin_cpu_supports(feature) 1
#define __get_cpuid_count(leaf, subleaf, eax, ebx, ecx, edx) (*(eax) = ~0u, 1)

#endif
