/* The operations that show and change the embedder of a collection. */
#include "base/json/json_record.h"
#include "server/rag/ingest/standby.h"
#include "server/service/call.h"

static const char *const state_words[] = { "steady", "filling", "ready", "switched", NULL };
static const struct json_type state_type = { JSON_WORD_TYPE(state_words) };

static const struct json_key status_keys[] = {
    { JSON_OUT_AS("state", struct standby_status, state, state_type) },
    { JSON_OUT("embedder", struct standby_status, embedder), .if_empty = JSON_AS_NULL },
    { JSON_OUT("dimension", struct standby_status, dim), .if_empty = JSON_AS_NULL },
    { JSON_OUT("standby", struct standby_status, standby), .if_empty = JSON_AS_NULL },
    { JSON_OUT("standby_dimension", struct standby_status, standby_dim), .if_empty = JSON_AS_NULL },
    { JSON_OUT("done", struct standby_status, done) },
    { JSON_OUT("missing", struct standby_status, missing) },
    { JSON_OUT("without_text", struct standby_status, without_text) },
    { JSON_OUT("truncated", struct standby_status, truncated) },
    { JSON_OUT("problem", struct standby_status, problem), .if_empty = JSON_AS_NULL },
};
static const struct json_type status_type = {
    .name = "EmbedderStatus", JSON_OBJECT_TYPE(struct standby_status, status_keys)
};

static enum shoal_err get_embedder(struct call *call, const void *request, void *reply)
{
    (void)request;
    return standby_status(call->gateway, call->names[0], &call->ctx, reply, &call->why);
}

const struct handler get_embedder_handler = {
    .summary = "Shows a collection's embedder, and how far a change to another one has come.",
    .reply = &status_type,
    .run = get_embedder,
};

static const char *const action_words[] = {
    "start", "switch", "rollback", "finish", "cancel", NULL
};
static const struct json_type action_type = { JSON_WORD_TYPE(action_words) };
static const struct json_words actions = {
    .wanted = "\"start\", \"switch\", \"rollback\", \"finish\" or \"cancel\"",
    .list = action_words,
    .len = STANDBY_CANCEL + 1
};

static const struct json_key change_keys[] = {
    { JSON_TO(unsigned, "action", struct standby_request, action, json_take_word), .of = &actions,
      .type = &action_type, .required = true },
    { JSON_TO_TEXT("model", struct standby_request, model) },
    { JSON_TO_TEXT("query_prefix", struct standby_request, query_prefix) },
    { JSON_TO_TEXT("passage_prefix", struct standby_request, passage_prefix) },
    { JSON_TO_BOOL("force", struct standby_request, force) },
};
static const struct json_type change_type = { JSON_OBJECT_TYPE(struct standby_request, change_keys),
                                              .manner = JSON_OF_SETTINGS };

static enum shoal_err change_embedder(struct call *call, const void *request, void *reply)
{
    const struct standby_request *r = request;
    struct collection *c = NULL;
    if (r->action != STANDBY_START &&
        (r->model.data != NULL || r->query_prefix.data != NULL || r->passage_prefix.data != NULL)) {
        return err_set(&call->why, SHOAL_EINVAL, "only \"start\" takes a model and its prefixes");
    }
    const enum shoal_err rc = call_collection(call, &c);
    *(bool *)reply = true;
    return rc == SHOAL_OK ? standby_change(call->gateway, c, &call->ctx, r, &call->why) : rc;
}

const struct handler change_embedder_handler = {
    .summary = "Takes one step in changing a collection's embedder while it serves.",
    .request = &change_type,
    .reply = &json_bool_type,
    .run = change_embedder,
    .example = "{\"action\": \"cancel\"}",
};
