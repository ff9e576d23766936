/* Reader: how a file was read, as a short text that is stored with its document. It tells whether
 * reading the same bytes again would give a better document.
 *
 *     4                        the version of the readers
 *     4 ocr=auto               the file has scans, and this was the setting of OCR
 *     4 ocr=auto lacks=deu     they are in languages that were not installed
 *     4 ocr=off lacks=any      they were not read at all
 *     4 guessed=windows-1252   the encoding was guessed
 *     4 encoding=cp850         the user has named it
 *     4 converter=0123abcd     a converter has read it (rag/ingest/converter.h)
 *
 * A document without this text is of version 1. Threads: any. */
#ifndef SHOAL_EXTRACT_READER_H
#define SHOAL_EXTRACT_READER_H

#include "base/slice.h"

#include <stdbool.h>

/* Raise it when files of some kind are read better. All files are then read again. */
#define READER_VERSION 6
#define READER_BYTES_MAX 160
#define READER_LACKS_ANY "any"
#define READER_CONVERTER " converter="
#define READER_GUESSED " guessed="
#define READER_ENCODING " encoding="

/* `ocr` is NULL for a file without scans. `lacks` may be empty. */
void reader_print(const char *ocr, const char *lacks, char out[READER_BYTES_MAX]);

/* Returns whether the file is read better now, with this setting of OCR. */
bool reader_is_outdated(const char *reader, const char *ocr);
/* Returns whether this encoding, which may be NULL, replaces a guess or another one. */
bool reader_changes_encoding(const char *reader, const char *encoding);
/* Returns whether the file has scans, and OCR with this setting would read them no better now. */
bool reader_has_all_scans(const char *reader, const char *ocr);
/* Returns whether its scans would be read better if more were installed. */
bool reader_lacks_language(const char *reader);
/* Returns whether one of the languages that it lacked is among these: "deu+eng". */
bool reader_gains(const char *reader, struct slice languages);

#endif
