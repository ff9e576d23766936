#include "extract/ocr/tesseract.h"

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LIBRARY "libtesseract.so"
/* The highest minor and patch number that a name of the library is tried with. */
#define NUMBER_MAX 9
/* TessBaseAPI::Init() of Tesseract 4, which has no function in C that loads data from memory. */
#define INIT_OF_4                                                                                 \
    "_ZN9tesseract11TessBaseAPI4InitEPKciS2_NS_13OcrEngineModeEPPciPK13GenericVectorI6STRINGESA_" \
    "bPFbRKS7_PS6_IcEE"

struct tesseract tess;

/* One of these two is found. */
static int (*init_of_5)(TessBaseAPI *, const char *data, int len, const char *language,
                        int engine_mode, char **configs, int configs_len, char **names,
                        char **values, size_t values_len, int only_non_debug);
static int (*init_of_4)(TessBaseAPI *, const char *data, int len, const char *language,
                        int engine_mode, char **configs, int configs_len, const void *names,
                        const void *values, bool only_non_debug, const void *file_reader);

static bool find(void *library, const char *name, void *function_out)
{
    void *address = dlsym(library, name);
    memcpy(function_out, &address, sizeof(address));
    return address != NULL;
}

static void *open_named(const char *name)
{
    return dlopen(name, RTLD_LAZY | RTLD_LOCAL);
}

/* Debian's name ends in .5. A build by CMake ends in .5.5 or .5.3.4, as on Fedora and RHEL 10.
 * Debian 11 and RHEL 8 and 9 have Tesseract 4.1. */
static void *open_library(void)
{
    char name[64];
    void *library = open_named(LIBRARY ".5");
    for (int minor = NUMBER_MAX; minor > 0 && library == NULL; minor--) {
        (void)snprintf(name, sizeof(name), LIBRARY ".5.%d", minor);
        library = open_named(name);
        for (int patch = NUMBER_MAX; patch >= 0 && library == NULL; patch--) {
            (void)snprintf(name, sizeof(name), LIBRARY ".5.%d.%d", minor, patch);
            library = open_named(name);
        }
    }
    return library != NULL ? library : open_named(LIBRARY ".4");
}

bool tesseract__load(void)
{
    /* OpenMP cannot start threads in the sandbox, and would end the process. */
    if (setenv("OMP_THREAD_LIMIT", "1", 1) != 0) {
        return false;
    }
    void *library = open_library();
    bool is_whole = library != NULL && (find(library, "TessBaseAPIInit5", &init_of_5) ||
                                        find(library, INIT_OF_4, &init_of_4));
#define TESSERACT_FIND(result, name, ...) is_whole = is_whole && find(library, #name, &tess.name);
    TESSERACT_FUNCTIONS(TESSERACT_FIND)
    if (is_whole) {
        (void)tess.setMsgSeverity(L_SEVERITY_NONE);
    }
    return is_whole;
}

bool tesseract__init(TessBaseAPI *api, const char *data, int len, const char *language)
{
    if (init_of_5 != NULL) {
        return init_of_5(api, data, len, language, OEM_DEFAULT, NULL, 0, NULL, NULL, 0, 0) == 0;
    }
    return init_of_4(api, data, len, language, OEM_DEFAULT, NULL, 0, NULL, NULL, false, NULL) == 0;
}
