/* Images in a request to embed. OpenAI's API has no form for them, so servers have their own:
 *
 *     Infinity    "modality": "image", "input": [URL, ..]
 *     vLLM        "messages", with one image
 *     others      "input": [{"image": URL}, ..], as SGLang takes them
 *
 * A server that knows no images refuses the last form. In the first it would embed the URLs as
 * texts. */
#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "models/providers/provider_private.h"

#include <assert.h>

void provider__put_images(struct json_writer *w, enum provider_dialect dialect,
                          const struct slice *urls, size_t len)
{
    assert(dialect != DIALECT_VLLM || len == 1);
    if (dialect == DIALECT_INFINITY) {
        JSON_ADD(w, KV("modality", "image"), KV_LIST("input", urls, len, json_slice_type));
        return;
    }
    json_open_array(w, dialect == DIALECT_VLLM ? "messages" : "input");
    for (size_t i = 0; i < len; i++) {
        if (dialect == DIALECT_VLLM) {
            JSON_PUT(w, KV("role", "user"),
                     KV_ARRAY("content", KV_OBJECT(NULL, KV("type", "image_url"),
                                                   KV_OBJECT("image_url", KV("url", urls[i])))));
        } else {
            JSON_PUT(w, KV("image", urls[i]));
        }
    }
    json_end_array(w);
}
