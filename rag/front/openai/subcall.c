#include "rag/front/openai/subcall.h"

#include "server/front/http/call.h"
#include "server/service/call_zones.h"

struct subcall {
    struct rest_call rest;
    struct slice tenant;
    subcall_fn *work;
    const void *request;
    void *arg; /* of the work, or else the reply */
};

static enum shoal_err work_in_collection(struct call *sub)
{
    struct subcall *s = (struct subcall *)sub;
    struct collection *c = NULL;
    TRY(call_collection(sub, &c));
    sub->part = c;
    return s->work != NULL ? s->work(sub, s->arg)
                           : sub->operation->handler->run(sub, s->request, s->arg);
}

static enum shoal_err work_by_route(struct call *sub)
{
    struct rest_call *rest = (struct rest_call *)sub;
    SCOPED(buf_release) struct buf reply = buf_make(sub->arena->max);
    json_writer_init(&rest->w, &reply);
    rest->doc = NULL;
    return sub->operation->route(rest);
}

static enum shoal_err run(struct call *call, const char *operation, struct slice collection,
                          service_work_fn *work, struct subcall *s)
{
    struct call *sub = &s->rest.base;
    struct limit_cost used = { .money = 0 };
    struct budget budget;
    service_begin(call->service, sub, operation_named(operation), call->arena,
                  call->ctx.deadline_ns);
    s->rest.form = sub->operation->form;
    sub->names[0] = collection;
    sub->caller = call->caller;
    sub->peer = call->peer;
    sub->options = (struct call_options){ .latest = true, .wait = true, .tenant = s->tenant };
    sub->ctx.trace_id = call->ctx.trace_id;
    sub->ctx.flow = call->ctx.flow;
    sub->ctx.used = &used;
    if (call->ctx.budget != NULL) {
        budget = *call->ctx.budget;
        budget.is_nested = true;
        budget.is_late = false;
        sub->ctx.budget = &budget;
    }
    enum shoal_err rc = service_authorise(sub);
    sub->is_authorised = rc == SHOAL_OK;
    if (rc == SHOAL_OK) {
        rc = call_zones_admit(sub);
    }
    if (rc == SHOAL_OK) {
        rc = service_run(sub, work);
    }
    service_finish(sub, service_status(rc));
    if (call->ctx.budget != NULL) {
        call->ctx.budget->told = sub->ctx.budget->told;
    }
    sub->ctx.budget = NULL;
    sub->ctx.used = NULL;
    call->why = sub->why;
    if (rc == SHOAL_ENOTFOUND) { /* It is not the model that is missing. */
        call->why.about = ERR_ABOUT_REQUEST;
    }
    call->warning = call->warning != NULL ? call->warning : sub->warning;
    return rc;
}

enum shoal_err subcall_run(struct call *call, const char *operation, struct slice collection,
                           subcall_fn *work, void *arg)
{
    struct subcall s = { .work = work, .arg = arg };
    return run(call, operation, collection, work_in_collection, &s);
}

enum shoal_err subcall_typed(struct call *call, const char *operation, struct slice collection,
                             const void *request, void *reply)
{
    struct subcall s = { .request = request, .arg = reply };
    return run(call, operation, collection, work_in_collection, &s);
}

enum shoal_err subcall_run_at(struct call *call, const char *operation,
                              const struct file_place *place, subcall_fn *work, void *arg)
{
    struct subcall s = { .tenant = place->tenant, .work = work, .arg = arg };
    return run(call, operation, place->store, work_in_collection, &s);
}

enum shoal_err subcall_typed_at(struct call *call, const char *operation,
                                const struct file_place *place, const void *request, void *reply)
{
    struct subcall s = { .tenant = place->tenant, .request = request, .arg = reply };
    return run(call, operation, place->store, work_in_collection, &s);
}

enum shoal_err subcall_json(struct call *call, const char *operation, struct slice collection,
                            struct slice body)
{
    struct http_request req = { .arena = call->arena, .body = body, .may_wait = true };
    struct subcall s = { .rest.req = &req };
    return run(call, operation, collection, work_by_route, &s);
}
