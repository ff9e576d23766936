/* The words of an RTF file: groups in braces, control words ("\par", "\u8364"), and bytes of text.
 *
 * Private to kind_rtf*.c. Pure. */
#ifndef SHOAL_EXTRACT_OFFICE_RTF_TOKEN_H
#define SHOAL_EXTRACT_OFFICE_RTF_TOKEN_H

#include "base/slice.h"

#include <stdbool.h>

#define RTF_WORD_MAX 32

enum rtf_kind { RTF_END, RTF_OPEN, RTF_CLOSE, RTF_WORD, RTF_BYTE };

struct rtf_token {
    enum rtf_kind kind;
    char word[RTF_WORD_MAX]; /* "par"; a sign stands alone: "~" */
    long number;             /* behind the word; 1 where there is none, so that "\b" is "\b1" */
    bool has_number;
    char byte;
};

/* Takes the next one from *text. Line breaks mean nothing, and binary data is skipped. */
struct rtf_token rtf_token__take(struct slice *text);

#endif
