#include "rag/question/telling.h"

#include "shard/field/stop_words.h"

static const char small_talk[] = "thanks|thank|ok|okay|great|good|fine|nice|please|tell|know|want|"
                                 "would|could|like|need|get|much|many|long|also|what's|danke|merci|"
                                 "gracias|thx|cheers|yes|yeah|wow|cool|awesome|perfect|excellent|,";

bool telling_is_name(const struct phrase_words *words, size_t i)
{
    const struct slice word = words->list[i].text;
    return i > 0 && word.len > 1 && word.data[0] >= 'A' && word.data[0] <= 'Z';
}

bool telling_is(const struct phrase_words *words, size_t i)
{
    static const char *const names[] = { "english", "german", "french", "spanish" };
    stop_languages languages = 0;
    for (size_t k = 0; k < sizeof(names) / sizeof(names[0]); k++) {
        (void)stop_languages_add(&languages, slice_from_str(names[k]));
    }
    const struct phrase_word *w = &words->list[i];
    return !phrase__has(small_talk, w) &&
           (telling_is_name(words, i) ||
            !stop_languages_have(languages, false, slice_from_str(w->folded)));
}

bool telling_is_any(const struct phrase_words *words, size_t first)
{
    size_t i = first;
    while (i < words->len && !telling_is(words, i)) {
        i++;
    }
    return i < words->len;
}
