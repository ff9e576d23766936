/* Images in a request to embed. OpenAI's API has no form for them, so servers have their own:
 *
 *     Infinity    "modality": "image", "input": [URL, ..]
 *     vLLM        "messages", with one image
 *     others      "input": [{"image": URL}, ..], as SGLang takes them
 *
 * A server that knows no images refuses the last form. In the first it would embed the URLs as
 * texts. */
#include "base/json/json_members.h"
#include "server/models/providers/provider_private.h"

#include <assert.h>

static void put_message(struct json_writer *w, struct slice url)
{
    json_begin_object(w);
    json_member_str(w, "role", "user");
    json_key(w, "content");
    json_begin_array(w);
    json_begin_object(w);
    json_member_str(w, "type", "image_url");
    json_key(w, "image_url");
    json_begin_object(w);
    json_member_string(w, "url", url);
    json_end_object(w);
    json_end_object(w);
    json_end_array(w);
    json_end_object(w);
}

void provider__put_images(struct json_writer *w, enum provider_dialect dialect,
                          const struct slice *urls, size_t len)
{
    assert(dialect != DIALECT_VLLM || len == 1);
    if (dialect == DIALECT_INFINITY) {
        json_member_str(w, "modality", "image");
    }
    json_key(w, dialect == DIALECT_VLLM ? "messages" : "input");
    json_begin_array(w);
    for (size_t i = 0; i < len; i++) {
        if (dialect == DIALECT_VLLM) {
            put_message(w, urls[i]);
        } else if (dialect == DIALECT_INFINITY) {
            json_put_string(w, urls[i]);
        } else {
            json_begin_object(w);
            json_member_string(w, "image", urls[i]);
            json_end_object(w);
        }
    }
    json_end_array(w);
}
