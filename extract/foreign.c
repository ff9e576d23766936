#include "extract/foreign.h"

#include <string.h>

#define MARK(at, mark, name)             \
    {                                    \
        at, sizeof(mark) - 1, mark, name \
    }

const char *foreign_name(struct slice bytes)
{
    static const struct {
        size_t at;
        size_t len;
        const char *mark;
        const char *name;
    } marks[] = {
        MARK(0, "\x89PNG", "a PNG image"),
        MARK(0, "\xFF\xD8\xFF", "a JPEG image"),
        MARK(0, "GIF8", "a GIF image"),
        MARK(8, "WEBP", "a WebP image"),
        MARK(0, "II*\0", "a TIFF image"),
        MARK(0, "MM\0*", "a TIFF image"),
        MARK(0, "8BPS", "a Photoshop image"),
        MARK(8, "WAVE", "a sound file"),
        MARK(0, "ID3", "a sound file"),
        MARK(0, "OggS", "a sound or video file"),
        MARK(0, "fLaC", "a sound file"),
        MARK(8, "AVI ", "a video"),
        MARK(4, "ftyp", "a video, or an image of a phone"),
        MARK(0, "\x1A\x45\xDF\xA3", "a video"),
        MARK(0, "PK\x05\x06", "an empty ZIP archive"),
        MARK(0, "\x1F\x8B", "a gzip archive"),
        MARK(0, "BZh", "a bzip2 archive"),
        MARK(0,
             "\xFD"
             "7zXZ",
             "an xz archive"),
        MARK(0, "\x28\xB5\x2F\xFD", "a Zstandard archive"),
        MARK(0, "7z\xBC\xAF", "a 7-Zip archive"),
        MARK(0, "Rar!", "a RAR archive"),
        MARK(257, "ustar", "a tar archive"),
        MARK(0, "!<arch>", "a library or package"),
        MARK(0,
             "\x7F"
             "ELF",
             "a program"),
        MARK(0, "MZ", "a program of Windows"),
        MARK(0, "\xCF\xFA\xED\xFE", "a program of macOS"),
        MARK(0, "\xCA\xFE\xBA\xBE", "a program"),
        MARK(0, "\0asm", "a WebAssembly program"),
        MARK(0, "SQLite format 3", "an SQLite database"),
        MARK(4, "Standard Jet DB", "an Access database"),
        MARK(4, "Standard ACE DB", "an Access database"),
        MARK(0, "PAR1", "a Parquet table"),
        MARK(0, "\x89HDF", "an HDF5 file"),
        MARK(0, "wOFF", "a font"),
        MARK(0, "wOF2", "a font"),
        MARK(0, "OTTO", "a font"),
    };
    for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
        if (bytes.len >= marks[i].at + marks[i].len &&
            memcmp(bytes.data + marks[i].at, marks[i].mark, marks[i].len) == 0) {
            return marks[i].name;
        }
    }
    return NULL;
}
