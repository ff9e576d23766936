/* The call "rank": how well each of some texts answers a question. */
#include "server/models/model_router_private.h"
#include "wire/message.h"

#include <math.h>

/* {"scores": [number or null, ..]} */
static enum shoal_err take_scores(struct json_value ranked, size_t len, float *scores,
                                  struct errbuf *why)
{
    struct json_value list;
    struct json_value v;
    size_t found = 0;
    if (json_get(ranked, "scores", &list)) {
        for (struct json_iter it = json_iter(list); found < len && json_next(&it, NULL, &v);) {
            double score = 0;
            scores[found++] = json_f64(v, &score) ? (float)score : NAN;
        }
    }
    return found == len
               ? SHOAL_OK
               : err_set(why, SHOAL_EPROTO, "the generator scored %zu texts of %zu", found, len);
}

enum shoal_err model_router_rank(struct model_router *g, struct slice question,
                                 const struct slice *texts, size_t len, uint32_t within_ms,
                                 struct model_wait wait, float *scores, struct errbuf *why)
{
    struct buf json;
    struct json_writer w;
    struct json_doc *ranked = NULL;
    buf_init(&json, WIRE_MESSAGE_MAX);
    json_writer_init(&w, &json);
    json_begin_object(&w);
    json_member_string(&w, "question", question);
    json_key(&w, "texts");
    json_begin_array(&w);
    for (size_t i = 0; i < len; i++) {
        json_put_string(&w, texts[i]);
    }
    json_end_array(&w);
    json_member_u64(&w, "within_ms", within_ms);
    json_end_object(&w);
    enum shoal_err rc = model_router__call(g, MODEL_RERANKER, SLICE_LIT("rank"), &json, wait,
                                           &ranked, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = take_scores(json_root(ranked), len, scores, why);
done:
    json_free(ranked);
    buf_release(&json);
    return rc;
}
