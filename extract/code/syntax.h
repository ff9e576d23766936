/* Syntax: the little that must be known of a programming language to tell its code from its
 * comments and strings, and to find its definitions.
 *
 * Private to the room. Pure. Threads: any. */
#ifndef SHOAL_EXTRACT_CODE_SYNTAX_H
#define SHOAL_EXTRACT_CODE_SYNTAX_H

#include "base/slice.h"

#define SYNTAX_COMMENT '\1' /* It is white space for base/scan.h. */

enum syntax_feature {
    SYNTAX_BARE = 1,       /* A function needs no keyword, as in "int f() {". */
    SYNTAX_CHARACTERS = 2, /* Single quotes hold only one character. */
    SYNTAX_DIRECTIVES = 4, /* Lines that begin with '#' are the preprocessor's. */
    SYNTAX_PATTERNS = 8,   /* Regular expressions stand between slashes. */
    SYNTAX_LONG = 16,      /* Any string may have several lines. */
    SYNTAX_VALUES = 32,    /* Functions are values that get a name, as in "f = () => {". */
    SYNTAX_NESTED = 64,    /* Comments may lie in each other. */
};

/* Lists have a blank between two words. */
struct code_syntax {
    const char *language; /* as a fence of Markdown names it */
    const char *names;    /* endings of files, and interpreters */
    const char *comment;  /* begins one of a line. Languages with "//" have those of C too. */
    const char *keywords; /* stand before the name of a definition */
    unsigned features;
};

/* Goes by the file's ending, or by the interpreter in its first line. NULL: it is not known. */
const struct code_syntax *syntax__find(const char *path, struct slice text);
/* Copies the text to `out`, which is as long, with SYNTAX_COMMENT for each byte of a comment and
 * '"' for each of a string, also for their inner newlines. Directives become blanks. */
void syntax__mask(const struct code_syntax *syntax, struct slice text, char *out);

#endif
