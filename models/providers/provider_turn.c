#include "models/providers/provider_turn.h"

#include "base/base64.h"
#include "base/json/json_body.h"
#include "base/scope.h"
#include "models/chat_merge.h"
#include "models/providers/provider_private.h"
#include "models/providers/provider_responses.h"

#define SIGNATURE_MARK "__signed__"
#define REASONING_MARK "__turn__"
/* Each provider has its own members, such as reasoning_content or reasoning_details. */
#define REASONING_PREFIX "reasoning"

void provider_turn_add(struct buf *deltas, struct json_value delta)
{
    struct json_writer w;
    struct json_value v;
    struct slice key = { NULL, 0 };
    for (struct json_iter it = json_iter(delta); json_next(&it, &key, &v);) {
        if (key.len < strlen(REASONING_PREFIX) ||
            memcmp(key.data, REASONING_PREFIX, strlen(REASONING_PREFIX)) != 0 ||
            (json_kind(v) != JSON_STRING && json_len(v) == 0)) {
            continue;
        }
        (void)buf_append_char(deltas, deltas->len == 0 ? '[' : ',');
        json_writer_init(&w, deltas);
        json_begin_object(&w);
        json_open_object(&w, "delta");
        provider__copy_member(&w, key, v);
        json_end_object(&w);
        json_end_object(&w);
    }
}

enum shoal_err provider_turn_pack(struct slice signature, struct buf *deltas, struct buf *id)
{
    (void)buf_append_str(id, signature.len > 0 ? SIGNATURE_MARK : "");
    base64_encode(signature, id);
    if (deltas->len == 0 && deltas->failed == SHOAL_OK) {
        return id->failed;
    }
    SCOPED(buf_release) struct buf list = *deltas;
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(arena_release) struct arena arena = arena_make((size_t)4 * TURN_DELTAS_BYTES_MAX);
    *deltas = buf_make(list.max);
    TRY(buf_append_char(&list, ']'));
    TRY(json_parse(buf_slice(&list), &doc, NULL));
    buf_reset(&list);
    TRY(chat_merge(json_root(doc), &arena, &list));
    (void)buf_append_str(id, REASONING_MARK);
    base64_encode(buf_slice(&list), id);
    return id->failed;
}

static struct slice before(struct slice id, const char *mark)
{
    const char *at = id.len > 0 ? memmem(id.data, id.len, mark, strlen(mark)) : NULL;
    return at == NULL ? id : slice_make(id.data, (size_t)(at - id.data));
}

struct slice provider_turn_bare_id(struct slice id)
{
    return before(before(id, REASONING_MARK), SIGNATURE_MARK);
}

/* Returns the JSON behind the mark, or NULL. */
static struct json_doc *unpack(struct json_writer *w, struct slice id, const char *mark)
{
    const size_t at = before(id, mark).len + strlen(mark);
    struct json_doc *doc = NULL;
    SCOPED(arena_release) struct arena arena = arena_make((size_t)2 * TURN_ID_BYTES_MAX);
    struct slice json;
    if (at >= id.len || id.len > TURN_ID_BYTES_MAX) {
        return NULL;
    }
    const enum shoal_err rc = base64_decode(slice_make(id.data + at, id.len - at), &arena, &json,
                                            NULL);
    if (rc == SHOAL_ENOMEM || (rc == SHOAL_OK && json_parse(json, &doc, NULL) == SHOAL_ENOMEM)) {
        w->out->failed = SHOAL_ENOMEM;
    }
    return doc;
}

void provider_turn_put_signature(struct json_writer *w, struct slice id)
{
    SCOPED(json_free) struct json_doc *doc = unpack(w, before(id, REASONING_MARK), SIGNATURE_MARK);
    if (doc != NULL) {
        json_member_value(w, "extra_content", json_root(doc));
    }
}

bool provider_turn_put_reasoning(struct json_writer *w, struct slice id, bool is_for_responses)
{
    SCOPED(json_free) struct json_doc *doc = unpack(w, id, REASONING_MARK);
    struct json_value v;
    struct slice key;
    bool has_some = false;
    if (doc != NULL && json_get(json_root(doc), "message", &v) && json_kind(v) == JSON_OBJECT) {
        for (struct json_iter it = json_iter(v); json_next(&it, &key, &v);) {
            if (slice_is(key, RESPONSES_REASONING) == is_for_responses) {
                provider__copy_member(w, key, v);
                has_some = true;
            }
        }
    }
    return has_some;
}
