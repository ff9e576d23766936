/* What the wheel's programs and libraries call of a glibc after 2.28, for systems that lack it.
 *
 * scripts/wheel_glibc.py takes the versions off such calls, and puts this library behind glibc in
 * the order of the search. So a function here runs only where glibc has none of its name. The
 * library also has those of base/old_glibc.c.
 *
 * Labels in assembly give many of the names, because the headers reserve them or redirect them. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <link.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Defines the exported function `name`. */
#define DEFINE(result, name, ...)                     \
    result compat_##name(__VA_ARGS__) __asm__(#name); \
    result compat_##name(__VA_ARGS__)
/* Declares a function of glibc 2.28 as old_NAME. It is weak, since a later glibc may hide it. */
#define OLD(result, name, ...) result old_##name(__VA_ARGS__) __asm__(#name) __attribute__((weak))

/* --- the start of a program ------------------------------------------------------------------- */

typedef void constructor(int argc, char **argv, char **envp);

OLD(int, __libc_start_main, void *main, int argc, char **argv, constructor *init, void *fini,
    void *loader_fini, void *stack_end);

static void run_constructors(int argc, char **argv, char **envp)
{
    const struct link_map *program = _r_debug.r_map;
    constructor **array = NULL;
    size_t len = 0;
    for (const ElfW(Dyn) *entry = program->l_ld; entry->d_tag != DT_NULL; entry++) {
        if (entry->d_tag == DT_INIT) {
            ((constructor *)(program->l_addr + entry->d_un.d_ptr))(argc, argv, envp);
        } else if (entry->d_tag == DT_INIT_ARRAY) {
            array = (constructor **)(program->l_addr + entry->d_un.d_ptr);
        } else if (entry->d_tag == DT_INIT_ARRAYSZ) {
            len = entry->d_un.d_val / sizeof(*array);
        }
    }
    for (size_t i = 0; array != NULL && i < len; i++) {
        array[i](argc, argv, envp);
    }
}

/* Programs call this in place of __libc_start_main, on every system. Since glibc 2.34 they pass no
 * `init`, without which an earlier glibc runs none of their constructors. */
DEFINE(int, shoal__start_main, void *main, int argc, char **argv, constructor *init, void *fini,
       void *loader_fini, void *stack_end)
{
    return old___libc_start_main(main, argc, argv, init != NULL ? init : run_constructors, fini,
                                 loader_fini, stack_end);
}

/* Zero means that there may be other threads, which is always safe to assume. */
char compat_single_threaded __asm__("__libc_single_threaded");

/* --- system calls ----------------------------------------------------------------------------- */

/* On x86-64 and 64-bit ARM the kernel's struct stat is glibc's, and so is struct stat64. */
#define DEFINE_STAT(suffix)                                                             \
    DEFINE(int, fstatat##suffix, int directory, const char *path, void *out, int flags) \
    {                                                                                   \
        return (int)syscall(SYS_newfstatat, directory, path, out, flags);               \
    }                                                                                   \
    DEFINE(int, stat##suffix, const char *path, void *out)                              \
    {                                                                                   \
        return (int)syscall(SYS_newfstatat, AT_FDCWD, path, out, 0);                    \
    }                                                                                   \
    DEFINE(int, lstat##suffix, const char *path, void *out)                             \
    {                                                                                   \
        return (int)syscall(SYS_newfstatat, AT_FDCWD, path, out, AT_SYMLINK_NOFOLLOW);  \
    }                                                                                   \
    DEFINE(int, fstat##suffix, int fd, void *out)                                       \
    {                                                                                   \
        return (int)syscall(SYS_fstat, fd, out);                                        \
    }
DEFINE_STAT()
DEFINE_STAT(64)

DEFINE(pid_t, gettid, void)
{
    return (pid_t)syscall(SYS_gettid);
}

DEFINE(int, getcpu, unsigned *cpu, unsigned *node)
{
    return (int)syscall(SYS_getcpu, cpu, node, NULL);
}

/* --- random numbers --------------------------------------------------------------------------- */

DEFINE(void, arc4random_buf, void *out, size_t len)
{
    for (size_t done = 0; done < len;) {
        const ssize_t n = getrandom((char *)out + done, len - done, 0);
        if (n < 0 && errno != EINTR) {
            abort(); /* The function cannot report a failure, and glibc's ends the process too. */
        }
        done += n > 0 ? (size_t)n : 0;
    }
}

DEFINE(uint32_t, arc4random, void)
{
    uint32_t value = 0;
    compat_arc4random_buf(&value, sizeof(value));
    return value;
}

/* --- the resolver, whose functions had two underscores in front ------------------------------- */

OLD(int, __dn_expand, const void *message, const void *end, const void *name, char *out, int size);
OLD(int, __res_query, const char *name, int class, int type, void *out, int size);
OLD(int, __res_nsearch, void *state, const char *name, int class, int type, void *out, int size);

DEFINE(int, dn_expand, const void *message, const void *end, const void *name, char *out, int size)
{
    return old___dn_expand(message, end, name, out, size);
}

DEFINE(int, res_query, const char *name, int class, int type, void *out, int size)
{
    return old___res_query(name, class, type, out, size);
}

DEFINE(int, res_nsearch, void *state, const char *name, int class, int type, void *out, int size)
{
    return old___res_nsearch(state, name, class, type, out, size);
}

/* --- what a build on Debian 13 calls besides -------------------------------------------------- */

/* The functions of C23 also read numbers that begin with 0b, which the earlier ones do not. */
#define DEFINE_C23(result, name)                                           \
    OLD(result, name, const void *text, void *end, int base);              \
    DEFINE(result, __isoc23_##name, const void *text, void *end, int base) \
    {                                                                      \
        return old_##name(text, end, base);                                \
    }
DEFINE_C23(long, strtol)
DEFINE_C23(long, wcstol)
DEFINE_C23(long long, strtoll)
DEFINE_C23(intmax_t, strtoimax)
DEFINE_C23(unsigned long, strtoul)
DEFINE_C23(unsigned long long, strtoull)
DEFINE_C23(uintmax_t, strtoumax)

OLD(int, __isoc99_vsscanf, const char *text, const char *format, va_list arguments);
OLD(int, __isoc99_vfscanf, FILE *file, const char *format, va_list arguments);

#define DEFINE_SCAN(name, source_type)                                        \
    DEFINE(int, __isoc23_##name, source_type source, const char *format, ...) \
    {                                                                         \
        va_list arguments;                                                    \
        va_start(arguments, format);                                          \
        const int count = old___isoc99_v##name(source, format, arguments);    \
        va_end(arguments);                                                    \
        return count;                                                         \
    }
DEFINE_SCAN(sscanf, const char *)
DEFINE_SCAN(fscanf, FILE *)

DEFINE(size_t, strlcpy, char *out, const char *text, size_t size)
{
    (void)snprintf(out, size, "%s", text);
    return strlen(text);
}

/* GCC 13 makes each user of <iostream> refer to this, and never calls it. libsimdjson is such a
 * user, and uses none of the standard streams that the reference stands for. */
DEFINE(void, _ZSt21ios_base_library_initv, void)
{
}
