#include "extract/pdf/pdf_vocabulary.h"

#include "base/hash.h"

#include <string.h>

#define WORD_BYTES_MAX 64

static bool is_letter(char c)
{
    return (unsigned char)c >= 0x80 || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
}

/* Letters, with hyphens between them. */
static size_t word_len(struct slice text)
{
    size_t len = 0;
    while (len < text.len &&
           (is_letter(text.data[len]) || (text.data[len] == '-' && len > 0 && len + 1 < text.len &&
                                          is_letter(text.data[len + 1])))) {
        len++;
    }
    return len;
}

static uint64_t hash_word(struct slice word)
{
    char lower[WORD_BYTES_MAX];
    size_t len = word.len < sizeof(lower) ? word.len : sizeof(lower);
    for (size_t i = 0; i < len; i++) {
        char c = word.data[i];
        lower[i] = (char)(c >= 'A' && c <= 'Z' ? c | 0x20 : c);
    }
    return hash64(lower, len);
}

static bool has_word(const struct pdf_vocabulary *words, struct slice word)
{
    uint64_t hash = hash_word(word);
    for (int i = 0; i < 2; i++, hash >>= 32) {
        uint64_t bit = hash % PDF_VOCABULARY_BITS;
        if ((words->bits[bit / 64] >> bit % 64 & 1) == 0) {
            return false;
        }
    }
    return true;
}

static void add_words(struct pdf_vocabulary *words, struct slice text)
{
    while (text.len > 0) {
        size_t len = word_len(text);
        uint64_t hash = len == 0 ? 0 : hash_word(slice_make(text.data, len));
        /* The beginning of a word that the line breaks is none. */
        bool is_broken = len >= 2 && memcmp(text.data + len - 2, "\xC2\xAD", 2) == 0;
        for (int i = 0; i < 2 && len > 0 && !is_broken; i++, hash >>= 32) {
            uint64_t bit = hash % PDF_VOCABULARY_BITS;
            words->bits[bit / 64] |= 1ull << bit % 64;
        }
        len += len < text.len;
        text = slice_make(text.data + len, text.len - len);
    }
}

void pdf_vocabulary__add(struct pdf_vocabulary *words, const struct pdf_page *page)
{
    const struct pdf_rows *rows = &page->turns[page->turn];
    for (size_t i = 0; i < rows->len; i++) {
        for (size_t k = 0; k < rows->list[i].len; k++) {
            add_words(words, rows->list[i].pieces[k].text);
        }
    }
}

bool pdf_vocabulary__keeps_hyphen(const struct pdf_vocabulary *words, struct slice before,
                                  struct slice behind)
{
    char whole[2 * WORD_BYTES_MAX + 1];
    size_t begin = before.len;
    while (begin > 0 && is_letter(before.data[begin - 1])) {
        begin--;
    }
    struct slice first = slice_make(before.data + begin, before.len - begin);
    struct slice second = slice_make(behind.data, word_len(behind));
    if (first.len == 0 || second.len == 0 || first.len > WORD_BYTES_MAX ||
        second.len > WORD_BYTES_MAX) {
        return first.len == 0;
    }
    memcpy(whole, first.data, first.len);
    whole[first.len] = '-';
    memcpy(whole + first.len + 1, second.data, second.len);
    return has_word(words, slice_make(whole, first.len + 1 + second.len));
}
