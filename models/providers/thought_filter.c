#include "models/providers/thought_filter.h"

#include "base/order.h"

#include <ctype.h>
#include <string.h>

enum mark_side { MARK_OPENS, MARK_CLOSES, MARK_SIDES };

/* The reserved tokens that chat templates put around reasoning. */
static const char *const marks[][MARK_SIDES] = {
    { "<think>", "</think>" },
    { "<thinking>", "</thinking>" },
    { "<thought>", "</thought>" },
    { "<reasoning>", "</reasoning>" },
    { "<seed:think>", "</seed:think>" },
    { "[THINK]", "[/THINK]" },
    { "◁think▷", "◁/think▷" },
    { "<|channel>thought", "<channel|>" },
    { "<|channel|>analysis<|message|>", "<|channel|>final<|message|>" },
};
#define MARKS_LEN (sizeof(marks) / sizeof(marks[0]))

/* A mark in the held bytes. */
struct found_mark {
    size_t at;  /* the end of the bytes if there is none */
    size_t len; /* 0: there is none, or the bytes end within what may become one */
    size_t mark;
    enum mark_side side;
};

void thought_filter_init(struct thought_filter *f, struct thought_rules rules, size_t bytes_max)
{
    *f = (struct thought_filter){ .rules = rules,
                                  .thought = buf_make(bytes_max),
                                  .text = buf_make(bytes_max),
                                  .held = buf_make(bytes_max) };
}

void thought_filter_release(struct thought_filter *f)
{
    buf_release(&f->thought);
    buf_release(&f->text);
    buf_release(&f->held);
}

bool thought_filter_finds_mark(struct slice text)
{
    for (size_t i = 0; i < MARKS_LEN; i++) {
        if (slice_contains(text, marks[i][MARK_OPENS]) ||
            slice_contains(text, marks[i][MARK_CLOSES])) {
            return true;
        }
    }
    return false;
}

/* Only its own closing mark ends reasoning that a mark has opened. */
static bool is_awaited(const struct thought_filter *f, size_t mark, enum mark_side side)
{
    switch (f->place) {
    case THOUGHTS_UNDER_WAY: return side == MARK_CLOSES && mark == f->mark;
    case THOUGHTS_PRESUMED: return side == MARK_CLOSES;
    case THOUGHTS_PASSED: return f->rules.watches_answer;
    case THOUGHTS_AHEAD: break;
    }
    return true;
}

/* Finds the first awaited mark in `rest` that begins from `at` to before `end`. */
static struct found_mark find_mark(const struct thought_filter *f, struct slice rest, size_t at,
                                   size_t end)
{
    for (; at < end; at++) {
        for (size_t i = 0; i < MARKS_LEN * MARK_SIDES; i++) {
            const enum mark_side side = i % MARK_SIDES == 0 ? MARK_OPENS : MARK_CLOSES;
            const char *mark = marks[i / MARK_SIDES][side];
            if (rest.data[at] != mark[0] || !is_awaited(f, i / MARK_SIDES, side)) {
                continue;
            }
            const size_t len = min_u64(strlen(mark), rest.len - at);
            if (memcmp(rest.data + at, mark, len) == 0) {
                return (struct found_mark){ at, mark[len] == '\0' ? len : 0, i / MARK_SIDES, side };
            }
        }
    }
    return (struct found_mark){ .at = rest.len };
}

static void skip(struct slice *rest, size_t len)
{
    *rest = slice_make(rest->data + len, rest->len - len);
}

static void pass_mark(struct thought_filter *f, struct found_mark found, struct slice *rest)
{
    const bool is_lone = found.side == MARK_CLOSES && f->place != THOUGHTS_UNDER_WAY &&
                         !f->has_thoughts;
    f->has_lone_mark |= is_lone;
    f->has_leaked |= is_lone && f->has_answered;
    f->has_thoughts = true;
    f->place = found.side == MARK_OPENS ? THOUGHTS_UNDER_WAY : THOUGHTS_AHEAD;
    f->mark = found.mark;
    f->searched = 0;
    skip(rest, found.at + found.len);
}

/* Decides what the text begins with. Returns false if that takes more bytes. */
static bool begin(struct thought_filter *f, struct slice *rest)
{
    size_t blanks = 0;
    while (blanks < rest->len && isspace((unsigned char)rest->data[blanks])) {
        blanks++;
    }
    if (f->rules.trims || f->has_thoughts) {
        skip(rest, f->has_answered ? 0 : blanks);
        blanks = f->has_answered ? blanks : 0;
    }
    const struct found_mark found = find_mark(f, *rest, blanks, min_u64(blanks + 1, rest->len));
    if (found.len > 0) {
        pass_mark(f, found, rest);
        return true;
    }
    if (found.at == blanks) {
        return false;
    }
    const bool is_json = f->rules.expects_json && rest->data[blanks] == '{';
    f->place = f->rules.presumes_thoughts && !f->has_thoughts && !is_json ? THOUGHTS_PRESUMED
                                                                          : THOUGHTS_PASSED;
    return true;
}

/* Hands on what stands before the next mark. Returns false if there is none yet. */
static bool go_on(struct thought_filter *f, struct slice *rest)
{
    const struct found_mark found = find_mark(f, *rest, f->searched, rest->len);
    if (f->place == THOUGHTS_PRESUMED && found.len == 0) {
        f->searched = found.at;
        return false;
    }
    const bool is_closed = found.len > 0 && found.side == MARK_CLOSES && !f->has_thoughts;
    const bool is_text = f->place == THOUGHTS_PASSED && !is_closed;
    (void)buf_append(is_text ? &f->text : &f->thought, rest->data, found.at);
    f->has_answered |= is_text && found.at > 0;
    if (found.len == 0) {
        skip(rest, found.at);
        return false;
    }
    pass_mark(f, found, rest);
    return true;
}

static enum shoal_err first_failure(const struct thought_filter *f)
{
    TRY(f->thought.failed);
    return f->text.failed;
}

enum shoal_err thought_filter_take(struct thought_filter *f, struct slice piece)
{
    buf_reset(&f->thought);
    buf_reset(&f->text);
    TRY(buf_append_slice(&f->held, piece));
    struct slice rest = buf_slice(&f->held);
    bool has_more = true;
    while (has_more && rest.len > 0) {
        has_more = f->place == THOUGHTS_AHEAD ? begin(f, &rest) : go_on(f, &rest);
    }
    if (rest.len < f->held.len) {
        memmove(f->held.data, rest.data, rest.len);
        f->held.len = rest.len;
    }
    return first_failure(f);
}

enum shoal_err thought_filter_end(struct thought_filter *f, bool is_whole)
{
    const bool is_thought = f->place == THOUGHTS_UNDER_WAY ||
                            (f->place == THOUGHTS_PRESUMED && !is_whole);
    buf_reset(&f->thought);
    buf_reset(&f->text);
    (void)buf_append_slice(is_thought ? &f->thought : &f->text, buf_slice(&f->held));
    buf_reset(&f->held);
    return first_failure(f);
}
