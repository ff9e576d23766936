#include "extract/ocr/engine.h"

#include "base/scan.h"
#include "base/utf8.h"

#include <assert.h>
#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define DATA_ENDING ".traineddata"
#define ORIENTATION "osd"
#define LANGUAGES_MAX 256 /* Tesseract has about 160. */
#define ENGINES_MAX 4     /* Each needs up to 60 MB. */
#define WORDS_BYTES_MAX (16u << 20)

struct language_data {
    char name[OCR_LANGUAGE_BYTES];
    struct slice bytes;
};

struct ocr_engine {
    const char *language; /* NULL: the slot is free */
    TessBaseAPI *api;
};

static struct {
    struct language_data list[LANGUAGES_MAX];
    size_t len;
    struct language_data orientation;
    struct ocr_engine engines[ENGINES_MAX]; /* the one that was used last comes first */
} loaded;

/* Fedora and RHEL have other names for the packages. The sandbox cannot look, so this is kept. */
static bool is_red_hat;

/* --- languages -------------------------------------------------------------------------------- */

static struct slice map_file(int directory, const char *name)
{
    struct stat info;
    void *bytes = MAP_FAILED;
    const int fd = openat(directory, name, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return slice_make(NULL, 0);
    }
    if (fstat(fd, &info) == 0 && info.st_size > 0 && info.st_size < INT_MAX) {
        bytes = mmap(NULL, (size_t)info.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    }
    (void)close(fd);
    return bytes == MAP_FAILED ? slice_make(NULL, 0) : slice_make(bytes, (size_t)info.st_size);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct language_data *)a)->name, ((const struct language_data *)b)->name);
}

static void map_languages(const char *path)
{
    DIR *directory = opendir(path);
    if (directory == NULL) {
        return;
    }
    for (struct dirent *e; loaded.len < LANGUAGES_MAX && (e = readdir(directory)) != NULL;) {
        const size_t len = strcspn(e->d_name, ".");
        if (len >= OCR_LANGUAGE_BYTES || strcmp(e->d_name + len, DATA_ENDING) != 0) {
            continue;
        }
        struct language_data data = { .bytes = map_file(dirfd(directory), e->d_name) };
        memcpy(data.name, e->d_name, len);
        if (strcmp(data.name, ORIENTATION) == 0) {
            loaded.orientation = data;
        } else if (data.bytes.len > 0) {
            loaded.list[loaded.len++] = data;
        }
    }
    (void)closedir(directory);
    qsort(loaded.list, loaded.len, sizeof(loaded.list[0]), compare_names);
}

static const struct language_data *find_language(struct slice name)
{
    for (size_t i = 0; i < loaded.len; i++) {
        if (slice_is(name, loaded.list[i].name)) {
            return &loaded.list[i];
        }
    }
    return NULL;
}

const char *engine__language(size_t index)
{
    return index < loaded.len ? loaded.list[index].name : NULL;
}

bool engine__has(const char *language)
{
    return find_language(slice_from_str(language)) != NULL;
}

void engine__package(struct slice language, char *out, size_t size)
{
    if (is_red_hat) {
        (void)snprintf(out, size, "tesseract-langpack-%.*s", (int)language.len, language.data);
        return;
    }
    (void)snprintf(out, size, "tesseract-ocr-%.*s", (int)language.len, language.data);
    for (char *c = strchr(out, '_'); c != NULL; c = strchr(c, '_')) {
        *c = '-';
    }
}

/* --- engines ---------------------------------------------------------------------------------- */

/* Only Tesseract's reading from files can combine languages, so this engine is made at once. */
static enum shoal_err load_given(const char *given, const char *directory, struct errbuf *why)
{
    for (const char *rest = given; *rest != '\0'; rest += *rest == '+') {
        const struct slice name = slice_make(rest, strcspn(rest, "+"));
        char package[OCR_PACKAGE_BYTES];
        if (find_language(name) == NULL) {
            engine__package(name, package, sizeof(package));
            return err_set(why, SHOAL_EINVAL,
                           "OCR has no language \"%.*s\": install the package %s", (int)name.len,
                           name.data, package);
        }
        rest += name.len;
    }
    loaded.engines[0] = (struct ocr_engine){ .language = given, .api = tess.TessBaseAPICreate() };
    if (tess.TessBaseAPIInit3(loaded.engines[0].api, directory, given) != 0) {
        return err_set(why, SHOAL_EINVAL, "Tesseract cannot load the languages %s", given);
    }
    return SHOAL_OK;
}

/* Maps the languages, and returns their directory if it is not Tesseract's own. A build that was
 * told no directory looks in the current one, so the usual places come next. */
static const char *find_languages(void)
{
    static const char *const places[] = { "/usr/share/tesseract/tessdata/", /* Fedora, RHEL */
                                          "/usr/share/tessdata/" };         /* SUSE, Arch */
    /* Tesseract tells where its data lies only after an attempt to load some. The complaint about
     * this attempt also opens its log while that is still possible. */
    TessBaseAPI *probe = tess.TessBaseAPICreate();
    (void)tess.TessBaseAPISetVariable(probe, "debug_file", "/dev/null");
    (void)tess.TessBaseAPIInit3(probe, NULL, "-");
    map_languages(tess.TessBaseAPIGetDatapath(probe));
    tess.TessBaseAPIDelete(probe);
    if (loaded.len > 0 || getenv("TESSDATA_PREFIX") != NULL) {
        return NULL;
    }
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        map_languages(places[i]);
        if (loaded.len > 0) {
            return places[i];
        }
    }
    return NULL;
}

enum shoal_err engine__load(const char *given, struct errbuf *why)
{
    assert(loaded.len == 0);
    is_red_hat = access("/etc/redhat-release", F_OK) == 0;
    if (!tesseract__load()) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "OCR needs Tesseract 5 or 4.1: install the package %s",
                       is_red_hat ? "tesseract" : "tesseract-ocr");
    }
    const char *directory = find_languages();
    if (given != NULL) {
        return load_given(given, directory, why);
    }
    if (loaded.len == 0) {
        char package[OCR_PACKAGE_BYTES];
        engine__package(SLICE_LIT("eng"), package, sizeof(package));
        return err_set(why, SHOAL_EUNAVAILABLE, "OCR has no language: install the package %s",
                       package);
    }
    return SHOAL_OK;
}

void engine__unload(void)
{
    for (size_t i = 0; i < ENGINES_MAX && loaded.engines[i].language != NULL; i++) {
        tess.TessBaseAPIDelete(loaded.engines[i].api);
    }
    for (size_t i = 0; i < loaded.len; i++) {
        (void)munmap((void *)loaded.list[i].bytes.data, loaded.list[i].bytes.len);
    }
    if (loaded.orientation.bytes.len > 0) {
        (void)munmap((void *)loaded.orientation.bytes.data, loaded.orientation.bytes.len);
    }
    memset(&loaded, 0, sizeof(loaded));
}

/* Returns the engine of a language, and makes it if need be. NULL: its data is of no use. */
static TessBaseAPI *find_engine(const char *language, const struct language_data *data)
{
    size_t i = 0;
    while (i + 1 < ENGINES_MAX && loaded.engines[i].language != NULL &&
           strcmp(loaded.engines[i].language, language) != 0) {
        i++;
    }
    struct ocr_engine found = loaded.engines[i];
    if (found.language == NULL || strcmp(found.language, language) != 0) {
        assert(data != NULL);
        TessBaseAPI *api = tess.TessBaseAPICreate();
        if (!tesseract__init(api, data->bytes.data, (int)data->bytes.len, data->name)) {
            tess.TessBaseAPIDelete(api);
            return NULL;
        }
        if (found.language != NULL) {
            tess.TessBaseAPIDelete(found.api);
        }
        found = (struct ocr_engine){ .language = data->name, .api = api };
    }
    memmove(loaded.engines + 1, loaded.engines, i * sizeof(found));
    loaded.engines[0] = found;
    return found.api;
}

/* --- reading ---------------------------------------------------------------------------------- */

/* Leaves the text empty if there is no word at the iterator. SHOAL_ENOMEM. */
static enum shoal_err read_word(const TessIterator *at, int dpi, struct arena *arena,
                                struct ocr_word *out)
{
    int box[4] = { 0 };
    int base[4] = { 0 };
    int unused = 0;
    int points = 0;
    char *text = tess.TessResultIteratorGetUTF8Text(at, RIL_WORD);
    const struct slice word = line_trim(slice_from_str(text == NULL ? "" : text));
    if (word.len > 0 && utf8_valid(word)) {
        out->text = slice_make(arena_strndup(arena, word.data, word.len), word.len);
    }
    tess.TessDeleteText(text);
    if (out->text.len == 0 || out->text.data == NULL) {
        return out->text.len == 0 ? SHOAL_OK : SHOAL_ENOMEM;
    }
    (void)tess.TessPageIteratorBoundingBox(at, RIL_WORD, &box[0], &box[1], &box[2], &box[3]);
    (void)tess.TessPageIteratorBaseline(at, RIL_TEXTLINE, &base[0], &base[1], &base[2], &base[3]);
    (void)tess.TessResultIteratorWordFontAttributes(at, &unused, &unused, &unused, &unused, &unused,
                                                    &unused, &points, &unused);
    out->x0 = (float)box[0];
    out->x1 = (float)box[2];
    out->top = (float)box[1];
    out->bottom = (float)box[3];
    out->y = (float)(base[1] + base[3]) / 2;
    out->size = points > 0 ? (float)(points * dpi) / 72 : (float)(box[3] - box[1] + 1);
    out->confidence = tess.TessResultIteratorConfidence(at, RIL_WORD);
    return SHOAL_OK;
}

static enum shoal_err read_words(TessIterator *at, int dpi, struct arena *arena,
                                 struct ocr_page *out)
{
    struct buf words;
    uint32_t line = 0;
    float bytes = 0;
    enum shoal_err rc = SHOAL_OK;
    buf_init(&words, WORDS_BYTES_MAX);
    do {
        line += tess.TessPageIteratorIsAtBeginningOf(at, RIL_TEXTLINE) != 0;
        struct ocr_word word = { .line = line };
        rc = read_word(at, dpi, arena, &word);
        if (rc == SHOAL_OK && word.text.len > 0) {
            rc = buf_append(&words, &word, sizeof(word));
            out->confidence += word.confidence * (float)word.text.len;
            bytes += (float)word.text.len;
        }
    } while (rc == SHOAL_OK && tess.TessResultIteratorNext(at, RIL_WORD));
    out->words = arena_alloc(arena, words.len + 1);
    if (rc == SHOAL_OK && out->words != NULL && words.len > 0) {
        memcpy(out->words, words.data, words.len);
        out->len = words.len / sizeof(*out->words);
        out->confidence /= bytes;
    }
    buf_release(&words);
    return out->words == NULL ? SHOAL_ENOMEM : rc;
}

enum shoal_err engine__read(const char *language, int layout, PIX *gray, int dpi,
                            struct arena *arena, struct ocr_page *out, struct errbuf *why)
{
    *out = (struct ocr_page){ .len = 0 };
    TessBaseAPI *api = find_engine(language, find_language(slice_from_str(language)));
    if (api == NULL) {
        return err_set(why, SHOAL_EPARSE, "Tesseract cannot load the language %s", language);
    }
    tess.TessBaseAPISetPageSegMode(api, layout);
    tess.TessBaseAPISetImage2(api, gray);
    tess.TessBaseAPISetSourceResolution(api, dpi);
    enum shoal_err rc = tess.TessBaseAPIRecognize(api, NULL) == 0
                            ? SHOAL_OK
                            : err_set(why, SHOAL_EPARSE, "Tesseract cannot read it");
    TessIterator *first = rc == SHOAL_OK ? tess.TessBaseAPIGetIterator(api) : NULL;
    if (first != NULL) {
        rc = read_words(first, dpi, arena, out);
        tess.TessResultIteratorDelete(first);
    }
    tess.TessBaseAPIClear(api);
    return rc;
}

bool engine__orient(PIX *gray, int dpi, struct ocr_orientation *out)
{
    int degrees = 0;
    float unused = 0;
    TessBaseAPI *api = loaded.orientation.bytes.len == 0
                           ? NULL
                           : find_engine(ORIENTATION, &loaded.orientation);
    if (api == NULL) {
        return false;
    }
    tess.TessBaseAPISetPageSegMode(api, PSM_OSD_ONLY);
    tess.TessBaseAPISetImage2(api, gray);
    tess.TessBaseAPISetSourceResolution(api, dpi);
    out->script = NULL;
    const bool is_known = tess.TessBaseAPIDetectOrientationScript(api, &degrees, &out->confidence,
                                                                  &out->script, &unused) != 0;
    tess.TessBaseAPIClear(api);
    out->turn = (4 - (unsigned)degrees / 90) % 4;
    return is_known && out->script != NULL;
}
