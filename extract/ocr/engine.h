/* Engine: Tesseract with the data of its languages, which turns an upright picture into words.
 *
 * The sandbox opens no file, and which language a page has is known only in there. So the data of
 * all installed languages is mapped before, which costs no memory until one is used.
 *
 * Private to extract/ocr/. Threads: one in the whole process. */
#ifndef SHOAL_EXTRACT_OCR_ENGINE_H
#define SHOAL_EXTRACT_OCR_ENGINE_H

#include "base/arena.h"
#include "base/buf.h"
#include "extract/ocr/ocr.h"
#include "extract/ocr/tesseract.h"

/* It must be called before the sandbox is entered. `given` are the languages of all pages,
 * "deu+eng", or NULL; the string must live on. SHOAL_EUNAVAILABLE: Tesseract is missing, or has no
 * language; SHOAL_EINVAL: a given language is missing. `why` says what to install. */
SHOAL_MUST_CHECK enum shoal_err engine__load(const char *given, struct errbuf *why);
void engine__unload(void);

/* Returns the installed language with this index, in alphabetical order; NULL behind the last. */
const char *engine__language(size_t index);
bool engine__has(const char *language);
/* Writes "tesseract-ocr-chi-sim" for "chi_sim", or "tesseract-langpack-chi_sim" on Fedora. */
void engine__package(struct slice language, char *out, size_t size);

/* Reads a gray picture in an installed language, or in the given ones. `layout` is PSM_AUTO or
 * PSM_SPARSE_TEXT. It sets the words, in pixels, and the confidence. The words lie in the arena.
 * SHOAL_ENOMEM, SHOAL_EPARSE. */
SHOAL_MUST_CHECK enum shoal_err engine__read(const char *language, int layout, PIX *gray, int dpi,
                                             struct arena *arena, struct ocr_page *out,
                                             struct errbuf *why);

struct ocr_orientation {
    unsigned turn;      /* quarters of a circle, clockwise, that set the picture upright */
    const char *script; /* as Tesseract names it: "Latin", "Cyrillic"; valid until the next call */
    float confidence;   /* in the turn; it is low unless the shapes are known letters */
};

/* False: the picture has too little text, or the data for this ("osd") is not installed. */
bool engine__orient(PIX *gray, int dpi, struct ocr_orientation *out);

#endif
