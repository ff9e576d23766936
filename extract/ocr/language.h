/* Language: which of Tesseract's languages a page is written in. Tesseract tells the script, and
 * among the languages of a script the most frequent words decide. They survive being read in a
 * neighbouring language.
 *
 * Private to extract/ocr/. Threads: any. */
#ifndef SHOAL_EXTRACT_OCR_LANGUAGE_H
#define SHOAL_EXTRACT_OCR_LANGUAGE_H

#include "extract/ocr/ocr.h"

struct ocr_language {
    const char *code;   /* as Tesseract names it: "deu" */
    const char *name;   /* "German" */
    const char *script; /* as Tesseract names it: "Latin" */
    const char *words;  /* frequent ones, in lower case and without marks; may be empty */
};

/* Returns the next language of a script, the most common first. `after` is NULL at the beginning,
 * and so is the result at the end. */
const struct ocr_language *language__of_script(const char *script,
                                               const struct ocr_language *after);
/* Returns the language that the page's words clearly speak for, or NULL. */
const struct ocr_language *language__of_words(const struct ocr_page *page);

#endif
