#include "extract/ocr/tesseract.h"

#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

#define LIBRARY "libtesseract.so.5"

struct tesseract tess;

static bool find(void *library, const char *name, void *function_out)
{
    void *address = dlsym(library, name);
    memcpy(function_out, &address, sizeof(address));
    return address != NULL;
}

bool tesseract__load(void)
{
    /* OpenMP cannot start threads in the sandbox, and would end the process. */
    if (setenv("OMP_THREAD_LIMIT", "1", 1) != 0) {
        return false;
    }
    void *library = dlopen(LIBRARY, RTLD_LAZY | RTLD_LOCAL);
    bool is_whole = library != NULL;
#define TESSERACT_FIND(result, name, ...) is_whole = is_whole && find(library, #name, &tess.name);
    TESSERACT_FUNCTIONS(TESSERACT_FIND)
    if (is_whole) {
        (void)tess.setMsgSeverity(L_SEVERITY_NONE);
    }
    return is_whole;
}
