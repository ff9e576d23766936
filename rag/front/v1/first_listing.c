#include "rag/front/v1/first_listing.h"

#include "base/digest.h"
#include "base/scope.h"
#include "rag/ingest/documents.h"
#include "rag/ingest/documents_cut.h"
#include "rag/parts.h"

/* The id of its shard chooses the parser worker, so it stands for the caller and the name. */
static enum shoal_err describe_future(struct call *call, const struct collection_settings *s,
                                      struct collection **out)
{
    struct collection_shard *shard = arena_array(call->arena, 1, sizeof(*shard));
    char *embedder = arena_strndup(call->arena, s->embedder.data, s->embedder.len);
    const struct slice caller = call_tenant_key(call);
    uint8_t digest[DIGEST_LEN];
    *out = arena_array(call->arena, 1, sizeof(**out));
    if (shard == NULL || embedder == NULL || caller.len == 0 || *out == NULL) {
        return SHOAL_ENOMEM;
    }
    digest_keyed(caller, call->names[0], digest);
    memcpy(&shard->id, digest, sizeof(shard->id));
    **out = (struct collection){ .schema = { .spaces_len = 1,
                                             .spaces[0] = { .kind = VECTOR_DENSE,
                                                            .distance = DISTANCE_DOT } },
                                 .shards = shard,
                                 .shards_len = 1,
                                 .embedder = embedder,
                                 .local_only = s->local_only,
                                 .zones = zone_set_parse(s->zones),
                                 .chunk_words = (uint32_t)s->chunk_words };
    return SHOAL_OK;
}

enum shoal_err first_listing_answer(struct rest_call *rest, struct json_value body,
                                    const struct collection_settings *settings, bool *is_answered)
{
    struct call *call = &rest->base;
    const struct handler *h = call->operation->handler;
    struct json_reader reader = { .arena = call->arena, .why = &call->why, .context = call };
    struct documents_request *request = arena_array(call->arena, 1, h->request->size);
    struct documents_stored *reply = arena_array(call->arena, 1, h->reply->size);
    struct collection *future = NULL;
    TRY_ALLOC(request);
    TRY_ALLOC(reply);
    TRY(describe_future(call, settings, &future));
    call->part = future;
    const struct strict_request strict = call_strict(call);
    const enum shoal_err decoded = json_type_read(&reader, h->request, body, request);
    call->part = NULL;
    TRY(decoded);
    TRY(documents_list_passages(call->gateway, strict, request, reply));
    *is_answered = reply->missing_len > 0;
    if (*is_answered) {
        json_type_write(&rest->w, h->reply, reply);
    }
    return SHOAL_OK;
}

enum shoal_err first_listing_pass_on(struct call *call, const struct collection_settings *settings)
{
    struct collection *future = NULL;
    if (embedder_kind_of(settings->embedder) != EMBEDDER_OF_CALLER ||
        call->collection->shards_len == 0) {
        return SHOAL_OK;
    }
    TRY(describe_future(call, settings, &future));
    return documents_cut_pass_on(rag_parts(call->gateway)->parsers, &call->ctx, future,
                                 call->collection);
}
