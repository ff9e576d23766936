#include "rag/answer/annotation.h"

static const struct json_key keys[] = {
    { JSON_FIELD("type", struct annotation, type), .description = "`citation` or `mark`." },
    { JSON_FIELD("start_index", struct annotation, start),
      .description = "Where its sentence begins in the text, in Unicode code points." },
    { JSON_FIELD("end_index", struct annotation, end), .description = "Where the sentence ends." },
    { JSON_FIELD("number", struct annotation, number), .if_empty = JSON_LEFT_OUT,
      .description = "For a citation: its `number` in `citations`." },
    { JSON_FIELD("mark", struct annotation, mark), .if_empty = JSON_LEFT_OUT,
      .description = "For a mark: `unsupported`, `not_checked` or `contradicted`." },
};
const struct json_type annotation_type = { .name = "Annotation",
                                           JSON_OBJECT_TYPE(struct annotation, keys) };

static uint64_t count_characters(struct slice text, size_t begin, size_t end)
{
    uint64_t count = 0;
    for (size_t i = begin; i < end; i++) {
        count += ((unsigned char)text.data[i] & 0xC0U) != 0x80U;
    }
    return count;
}

enum shoal_err annotations_make(struct answer *a, struct arena *arena)
{
    size_t room = 0;
    for (size_t i = 0; i < a->sentences_len; i++) {
        room += 1 + (size_t)__builtin_popcountll(a->sentences[i].cited);
    }
    struct annotation *next = arena_array(arena, room + 1, sizeof(*next));
    uint64_t start = 0;
    if (next == NULL) {
        return SHOAL_ENOMEM;
    }
    a->annotations = next;
    for (size_t i = 0, at = 0; i < a->sentences_len; at = a->sentences[i++].begin) {
        const struct answer_sentence *s = &a->sentences[i];
        start += count_characters(a->text, at, s->begin);
        const uint64_t end = start + count_characters(a->text, s->begin, s->end);
        for (size_t k = 0; k < a->citations_len; k++) {
            if ((s->cited >> k & 1) != 0) {
                *next++ = (struct annotation){ "citation", start, end, .number = k + 1 };
            }
        }
        const char *doubt = s->is_unchecked ? "not_checked" : "unsupported";
        if (s->mark >= MARK_UNSUPPORTED) {
            *next++ = (struct annotation){ "mark", start, end,
                                           .mark = s->mark == MARK_CONTRADICTED ? "contradicted"
                                                                                : doubt };
        }
    }
    a->annotations_len = (size_t)(next - a->annotations);
    return SHOAL_OK;
}
