#include "extract/data/slack.h"

#include "base/scan.h"

#include <stdlib.h>
#include <time.h>

#define FILE_BYTES_MAX (64u << 20)

struct slack_user {
    struct slice id, name;
};

static int compare_users(const void *a, const void *b)
{
    return slice_compare(((const struct slack_user *)a)->id, ((const struct slack_user *)b)->id);
}

static struct slice member_or(struct json_value v, const char *key, struct slice other)
{
    struct slice text;
    return json_get_string(v, key, &text) && text.len > 0 ? text : other;
}

void slack__init(struct slack_export *s, struct zip *zip)
{
    struct buf bytes;
    struct json_value v;
    size_t at = 0;
    s->doc = NULL;
    buf_init(&s->users, FILE_BYTES_MAX);
    buf_init(&bytes, FILE_BYTES_MAX);
    while (zip__name(zip, at) != NULL && strcmp(basename(zip__name(zip, at)), "users.json") != 0) {
        at++;
    }
    /* What is wrong with the file is told when it is read like the others. */
    if (zip__name(zip, at) != NULL && zip__read_at(zip, at, &bytes, NULL) == SHOAL_OK &&
        json_parse(buf_slice(&bytes), &s->doc, NULL) == SHOAL_OK) {
        for (struct json_iter it = json_iter(json_root(s->doc)); json_next(&it, NULL, &v);) {
            struct slack_user user = { .id = member_or(v, "id", SLICE_LIT("")) };
            user.name = member_or(v, "real_name", member_or(v, "name", user.id));
            buf_append(&s->users, &user, sizeof(user));
        }
    }
    if (s->users.len > 0) {
        qsort(s->users.data, s->users.len / sizeof(struct slack_user), sizeof(struct slack_user),
              compare_users);
    }
    buf_release(&bytes);
}

void slack__release(struct slack_export *s)
{
    json_free(s->doc);
    buf_release(&s->users);
}

static struct slice name_of(const struct slack_export *s, struct slice id)
{
    const struct slack_user wanted = { .id = id };
    const struct slack_user *user = bsearch(&wanted, s->users.data, s->users.len / sizeof(wanted),
                                            sizeof(wanted), compare_users);
    return user == NULL ? id : user->name;
}

/* A text has three entities, mentions as "<@U01AB>", and links as "<address|label>". */
static void append_text(const struct slack_export *s, const char *text, struct buf *out)
{
    while (*text != '\0') {
        const size_t len = *text == '<' ? 1 + strcspn(text + 1, "<>") : 0;
        if (len > 1 && text[len] == '>') {
            const struct slice target = slice_make(text + 1, strcspn(text + 1, "|>"));
            const struct slice label = line_from(slice_make(text, len), target.len + 2);
            buf_append_slice(out, text[1] == '@' ? name_of(s, line_from(target, 1)) : target);
            if (label.len > 0) {
                buf_printf(out, " (%.*s)", (int)label.len, label.data);
            }
            text += len + 1;
        } else if (strncmp(text, "&lt;", 4) == 0 || strncmp(text, "&gt;", 4) == 0) {
            buf_append_str(out, text[1] == 'l' ? "<" : ">");
            text += 4;
        } else {
            buf_append_char(out, *text);
            text += strncmp(text, "&amp;", 5) == 0 ? 5 : 1;
        }
    }
}

/* Files, previews and the cards of bots have texts too. Rich text only repeats the message. */
static void append_texts(const struct slack_export *s, struct json_value v, struct buf *out)
{
    struct slice key;
    struct slice text;
    struct json_value member;
    for (struct json_iter it = json_iter(v); json_next(&it, &key, &member);) {
        if (json_string(member, &text) && text.len > 0 &&
            line_is_one_of(key, "text pretext title value preview")) {
            append_text(s, text.data, out); /* simdjson terminates its strings. */
            buf_append_char(out, '\n');
        } else if (!slice_is(member_or(member, "type", key), "rich_text")) {
            append_texts(s, member, out);
        }
    }
}

static void write_message(const struct slack_export *s, struct json_value v, struct markup *out)
{
    struct buf text;
    struct tm tm;
    char date[64];
    const time_t seconds = strtoll(member_or(v, "ts", SLICE_LIT("")).data, NULL, 10);
    buf_init(&text, FILE_BYTES_MAX);
    buf_append_slice(
        &text, name_of(s, member_or(v, "user", member_or(v, "username", SLICE_LIT("Slack")))));
    if (gmtime_r(&seconds, &tm) != NULL) {
        buf_append(&text, date, strftime(date, sizeof(date), ", %Y-%m-%d %H:%M UTC", &tm));
    }
    const size_t label = text.len;
    append_texts(s, v, &text);
    markup_labelled(out, buf_part(&text, 0, label), line_trim(line_from(buf_slice(&text), label)));
    markup_fail(out, text.failed);
    buf_release(&text);
}

bool slack__write(const struct slack_export *s, const char *name, struct slice bytes,
                  struct markup *out)
{
    struct json_doc *doc;
    struct json_value v;
    struct slice time;
    if (s->users.len == 0 || bytes.len > FILE_BYTES_MAX || !line_begins(bytes, "[") ||
        json_parse(bytes, &doc, NULL) != SHOAL_OK) {
        return false;
    }
    bool is_chat = true;
    for (struct json_iter it = json_iter(json_root(doc)); is_chat && json_next(&it, NULL, &v);) {
        is_chat = json_get_string(v, "ts", &time) && line_has_only(time, "0123456789.") &&
                  slice_is(member_or(v, "type", time), "message");
    }
    is_chat = is_chat && markup_inner_begin(out, name);
    if (is_chat) {
        for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, NULL, &v);) {
            write_message(s, v, out);
        }
        markup_inner_end(out);
    }
    json_free(doc);
    return is_chat;
}
