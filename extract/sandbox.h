/* Sandbox: takes from a process all that converting a file does not need, before it reads the first
 * byte of it. What is left: to compute, to get memory up to a bound, to write into the descriptors
 * it has, perhaps to read its standard input, and to end. No file, no network, no other program, no
 * signal to anybody else.
 *
 * Linux's seccomp refuses all other system calls (with EPERM, which libraries bear). Where a kernel
 * has none, the limits of the process still leave it no new descriptor and no new process.
 *
 * Private to the room. Threads: a process that has only one. */
#ifndef SHOAL_EXTRACT_SANDBOX_H
#define SHOAL_EXTRACT_SANDBOX_H

#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>

struct sandbox {
    bool keeps_stderr; /* for a person who looks at it */
    bool reads_stdin;  /* for a worker, which gets its texts from there */
    uint64_t memory_bytes;
    uint64_t cpu_s;
};

/* There is no way back. *is_complete_out is false on a kernel without seccomp. With a sanitizer's
 * runtime in the process, which needs files and much memory, only the CPU time is bounded.
 * SHOAL_EIO when a limit cannot be set: then nothing may be read. */
SHOAL_MUST_CHECK enum shoal_err sandbox_enter(const struct sandbox *config, bool *is_complete_out,
                                              struct errbuf *why);

#endif
