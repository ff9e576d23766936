#include "extract/ocr/language.h"

#include "base/scan.h"
#include "base/utf8.h"
#include "extract/letter.h"

#define WORD_BYTES_MAX 24
/* A language needs so many of the page's words, and this share of them. */
#define MATCHES_MIN 5
#define MATCHES_PERCENT_MIN 8

static const struct ocr_language languages[] = {
    { "eng", "English", "Latin",
      "the of and to in is that for with are this by be from or not which it as on at" },
    { "deu", "German", "Latin",
      "der die und den von zu das mit sich des auf fur ist im dem nicht ein eine werden bei sie "
      "wir in an" },
    { "fra", "French", "Latin",
      "de la le et les des en un du une que est pour qui dans par sur au pas sont vous nous" },
    { "spa", "Spanish", "Latin",
      "de la que el en y los del se las por un para con una su es al como mas" },
    { "por", "Portuguese", "Latin",
      "de que do da em um para com nao uma os no se na por dos as das ao pelo" },
    { "ita", "Italian", "Latin",
      "di che il la per in un del non una della sono le con si dei nel alla gli da" },
    { "nld", "Dutch", "Latin",
      "de van het een en in is dat op te zijn voor met die niet aan worden bij wordt ook" },
    { "pol", "Polish", "Latin",
      "w z na sie nie do ze jest to oraz przez dla od po jak lub sa jego przy" },
    { "ces", "Czech", "Latin",
      "v se na je ze z do to pro jsou jako nebo ktere by ve pri podle take byl" },
    { "swe", "Swedish", "Latin",
      "och att det som en pa ar av for med till den har de inte om ett fran" },
    { "dan", "Danish", "Latin",
      "og at det en den til er som pa de med af for ikke der har et fra blev efter" },
    { "nor", "Norwegian", "Latin",
      "og det en den til er som pa de med av for ikke har et fra ble etter" },
    { "fin", "Finnish", "Latin",
      "ja on ei etta oli se han mutta ovat tai kun myos joka seka kuin mukaan voi" },
    { "hun", "Hungarian", "Latin",
      "az es hogy nem is egy meg volt vagy csak mint van kell ez szerint azt" },
    { "ron", "Romanian", "Latin",
      "de si in la cu pe din care este un nu se pentru sau mai ca sunt fost" },
    { "tur", "Turkish", "Latin",
      "ve bir bu da de icin ile olarak olan daha en gibi cok veya sonra kadar" },
    { "ind", "Indonesian", "Latin",
      "yang dan di dengan untuk dari ini dalam tidak pada itu adalah akan oleh atau" },
    { "vie", "Vietnamese", "Latin",
      "va cua la cac co trong duoc cho khong nhung mot voi nay nguoi khi" },
    { "rus", "Russian", "Cyrillic",
      "и в не на что с по как это из для от к его или был при также" },
    { "ukr", "Ukrainian", "Cyrillic", "і в не на що з та до як це для у за або був від також" },
    { "bul", "Bulgarian", "Cyrillic", "и в на да се за от че с са по не като или това ще към" },
    { "chi_sim", "Chinese", "Han", "" },
    { "chi_tra", "Chinese", "Han", "" },
    { "jpn", "Japanese", "Japanese", "" },
    { "kor", "Korean", "Korean", "" },
    { "ara", "Arabic", "Arabic", "" },
    { "fas", "Persian", "Arabic", "" },
    { "heb", "Hebrew", "Hebrew", "" },
    { "ell", "Greek", "Greek", "" },
    { "hin", "Hindi", "Devanagari", "" },
    { "ben", "Bengali", "Bengali", "" },
    { "tam", "Tamil", "Tamil", "" },
    { "tel", "Telugu", "Telugu", "" },
    { "kan", "Kannada", "Kannada", "" },
    { "mal", "Malayalam", "Malayalam", "" },
    { "tha", "Thai", "Thai", "" },
};
#define LANGUAGES (sizeof(languages) / sizeof(languages[0]))

const struct ocr_language *language__of_script(const char *script, const struct ocr_language *after)
{
    if (line_is_one_of(slice_from_str(script), "Hiragana Katakana")) {
        script = "Japanese";
    } else if (strcmp(script, "Hangul") == 0) {
        script = "Korean";
    }
    for (size_t i = after == NULL ? 0 : (size_t)(after - languages) + 1; i < LANGUAGES; i++) {
        if (strcmp(languages[i].script, script) == 0) {
            return &languages[i];
        }
    }
    return NULL;
}

/* A long word is cut, and then is none of the frequent ones. */
static struct slice fold(struct slice word, char out[WORD_BYTES_MAX + LETTER_BYTES_MAX])
{
    size_t len = 0;
    word = line_strip(word, ".,;:!?()\"");
    while (word.len > 0 && len < WORD_BYTES_MAX) {
        len += letter__put(out + len, utf8_fold(letter__take(&word)));
    }
    return slice_make(out, len);
}

const struct ocr_language *language__of_words(const struct ocr_page *page)
{
    size_t matches[LANGUAGES] = { 0 };
    size_t best = 0;
    for (size_t i = 0; i < page->len; i++) {
        char room[WORD_BYTES_MAX + LETTER_BYTES_MAX];
        const struct slice word = fold(page->words[i].text, room);
        for (size_t k = 0; k < LANGUAGES; k++) {
            matches[k] += line_is_one_of(word, languages[k].words);
        }
    }
    for (size_t k = 1; k < LANGUAGES; k++) {
        best = matches[k] > matches[best] ? k : best;
    }
    const bool is_clear = matches[best] >= MATCHES_MIN &&
                          100 * matches[best] >= MATCHES_PERCENT_MIN * page->len;
    return is_clear ? &languages[best] : NULL;
}
