/* A library to preload, which tells a program that pages have TEST_PAGE_BYTES. QEMU's own option
 * for that cuts each mapping at the present end of its file, so that LMDB's files could not grow.
 */
#include <dlfcn.h>
#include <stdlib.h>
#include <unistd.h>

long sysconf(int name)
{
    long (*real)(int) = NULL;
    *(void **)&real = dlsym(RTLD_NEXT, "sysconf");
    const char *bytes = name == _SC_PAGESIZE ? getenv("TEST_PAGE_BYTES") : NULL;
    return bytes != NULL ? strtol(bytes, NULL, 10) : real(name);
}
