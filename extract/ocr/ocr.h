/* OCR: the words in the picture of a page, read by Tesseract.
 *
 *     cleanup.c    finds out whether there is text, and makes its lines level
 *     ruling.c     takes the lines of tables out of the picture
 *     engine.c     has Tesseract read it
 *     retry.c      has it read again what it has missed
 *     language.c   tells the language of what was read
 *     ocr.c        tries another turn or language where the result is poor
 *     scan.c       does all this for the pages of a PDF file
 *     pasted.c     tells which pictures on typed pages are worth it
 *     picture.c    and for files that are pictures
 *
 * Tesseract is a part of the process, so the state here is too. The program says with ocr_setup()
 * what shall happen when a reader asks for OCR before ocr_load() was called.
 *
 * Private to the room. Threads: one in the whole process. */
#ifndef SHOAL_EXTRACT_OCR_OCR_H
#define SHOAL_EXTRACT_OCR_OCR_H

#include "base/arena.h"
#include "base/buf.h"
#include "extract/ocr/tesseract.h"
#include "extract/reader.h"

#define OCR_LANGUAGE_BYTES 32
#define OCR_PACKAGE_BYTES 96

/* --- for the program -------------------------------------------------------------------------- */

struct ocr_setup {
    const char *setting; /* as in struct extract_source, but not NULL; it must live on */
    /* Is called when a reader needs OCR and it is not loaded. It does not return. May be NULL. */
    void (*on_need)(void *arg);
    /* Is called before a page is read, with the count of those read and of all. May be NULL. */
    void (*on_page)(void *arg, uint32_t page, uint32_t pages);
    void *arg;
};

/* Without this call OCR is off. */
void ocr_setup(const struct ocr_setup *setup);
/* It must be called before the sandbox is entered. If Tesseract is missing it still succeeds, and
 * readers warn. SHOAL_EINVAL: a language of the setting is missing. */
SHOAL_MUST_CHECK enum shoal_err ocr_load(struct errbuf *why);
/* Frees all, and turns OCR off. */
void ocr_unload(void);
/* Appends the installed languages, "deu+eng". */
void ocr_print_languages(struct buf *out);
/* Writes how the file was read so far (reader.h). */
void ocr_print_reader(char out[READER_BYTES_MAX]);

/* --- for readers ------------------------------------------------------------------------------ */

/* Places are in pixels of the picture after it was turned upright; y grows downwards. */
struct ocr_word {
    struct slice text; /* UTF-8, not empty */
    float x0;
    float x1;
    float top;
    float bottom;
    float y;          /* of the line that the letters stand on */
    float size;       /* of the font */
    float confidence; /* from 0 to 100 */
    uint32_t line;    /* the same for all words of a line */
};

/* A straight line of a table or a form. */
struct ocr_rule {
    float x0;
    float y0;
    float x1;
    float y1;
};

struct ocr_page {
    struct ocr_word *words; /* line by line, each in the order of reading */
    size_t len;
    struct ocr_rule *rules;
    size_t rules_len;
    float confidence;    /* the mean over its letters */
    unsigned turn;       /* quarters of a circle, clockwise, by which the picture was turned */
    const char *warning; /* why words are wrong or missing; may be NULL */
};

/* The pages of one document. Each is first tried in the way in which the one before was read. */
struct ocr_document {
    uint32_t pages;
    /* The caller sets the rest to zero. */
    uint32_t pages_read;
    const char *language;
    bool is_upside_down;
};

/* Returns NULL if OCR can be used, and else what to do about it: "OCR needs Tesseract ..". */
const char *ocr_obstacle(void);
/* Reads a page from a gray picture of 8 bits, which stays the caller's. There must be no
 * obstacle. The result lies in the arena, and a picture without text has none. SHOAL_ENOMEM,
 * SHOAL_EPARSE. */
SHOAL_MUST_CHECK enum shoal_err ocr_read(struct ocr_document *document, PIX *gray,
                                         struct arena *arena, struct ocr_page *out,
                                         struct errbuf *why);

#endif
