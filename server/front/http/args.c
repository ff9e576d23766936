#include "server/front/http/args.h"

#include "base/scan.h"
#include "base/scope.h"

/* Decimal digits, at most `max`. */
bool rest_read_number(struct slice s, uint64_t max, uint64_t *out)
{
    uint64_t n = 0;
    for (size_t i = 0; i < s.len; i++) {
        if (s.data[i] < '0' || s.data[i] > '9' || n > max) {
            return false;
        }
        n = n * 10 + (uint64_t)(s.data[i] - '0');
    }
    *out = n;
    return s.len > 0 && n <= max;
}

static enum shoal_err take_bool(struct slice v, const char *name, bool *out, struct errbuf *why)
{
    *out = slice_is(v, "true");
    return *out || slice_is(v, "false")
               ? SHOAL_OK
               : err_refuse(why, "query argument %s: must be true or false", name);
}

static enum shoal_err check_ordering(struct slice v, struct errbuf *why)
{
    return line_is_one_of(v, "weak medium strong")
               ? SHOAL_OK
               : err_refuse(why, "query argument ordering: must be weak, medium or strong");
}

static enum shoal_err take_timeout(struct slice v, struct call_options *out, struct errbuf *why)
{
    uint64_t n = 0;
    if (!rest_read_number(v, UINT32_MAX, &n)) {
        return err_refuse(why, "query argument timeout: must be a whole number of seconds");
    }
    if (n < 1 || n > CALL_TIMEOUT_S_MAX) {
        return err_set_about(why, ERR_ABOUT_REQUEST, SHOAL_EVALIDATION,
                             "Validation error in query parameters: [timeout: value %llu invalid, "
                             "must be from 1 to %u]",
                             (unsigned long long)n, CALL_TIMEOUT_S_MAX);
    }
    out->timeout_s = (uint32_t)n;
    return SHOAL_OK;
}

static enum shoal_err take_consistency(struct slice v, struct call_options *out, struct errbuf *why)
{
    uint64_t n = 0;
    const bool is_number = rest_read_number(v, UINT32_MAX, &n) && n > 0;
    out->latest = line_is_one_of(v, "majority leader quorum all") || n > 1;
    return out->latest || is_number || v.len == 0 || slice_is(v, "one")
               ? SHOAL_OK
               : err_refuse(why, "query argument consistency: must be one, majority or leader; "
                                 "also a number from 1, quorum or all");
}

static enum shoal_err check_priority(struct slice v, struct errbuf *why)
{
    return line_is_one_of(v, "no_sync snapshot replica")
               ? SHOAL_OK
               : err_refuse(why, "query argument priority: must be "
                                 "no_sync, snapshot or replica");
}

static enum shoal_err take_details(struct slice v, struct call_options *out, struct errbuf *why)
{
    uint64_t n = 0;
    const bool ok = rest_read_number(v, UINT32_MAX, &n);
    out->details_level = (uint32_t)n;
    return ok ? SHOAL_OK : err_refuse(why, "query argument details_level: must be a whole number");
}

static enum shoal_err take_limit(struct slice v, struct call_options *out, struct errbuf *why)
{
    uint64_t n = 0;
    const bool ok = rest_read_number(v, UINT32_MAX, &n) && n > 0;
    out->limit = (uint32_t)n;
    return ok ? SHOAL_OK : err_refuse(why, "query argument limit: must be a whole number from 1");
}

static enum shoal_err take_option(size_t index, struct slice v, struct call_options *out,
                                  struct errbuf *why)
{
    const char *name = option_names[index];
    switch ((enum option_flag)(1U << index)) {
    case OPTION_WAIT:
        out->no_wait = slice_is(v, "false");
        return take_bool(v, name, &out->wait, why);
    case OPTION_TRACE: return take_bool(v, name, &out->trace, why);
    case OPTION_PER_COLLECTION: return take_bool(v, name, &out->per_collection, why);
    case OPTION_PARTIAL: return take_bool(v, name, &out->partial, why);
    case OPTION_FORCE: return take_bool(v, name, &out->force, why);
    case OPTION_ORDERING: return check_ordering(v, why);
    case OPTION_PRIORITY: out->priority = v; return check_priority(v, why);
    case OPTION_TIMEOUT: return take_timeout(v, out, why);
    case OPTION_CONSISTENCY: return take_consistency(v, out, why);
    case OPTION_DETAILS: return take_details(v, out, why);
    case OPTION_LIMIT: return take_limit(v, out, why);
    case OPTION_TENANT:
        out->tenant = v;
        return v.len > 0 && v.len <= LIMIT_TENANT_MAX && json_is_utf8(v)
                   ? SHOAL_OK
                   : err_refuse(why, "query argument tenant: must be a tenant's name");
    case OPTION_CHECKSUM: out->checksum = v; break;
    case OPTION_WITH: out->with = v; break;
    case OPTION_OFFSET: out->offset = v; break;
    }
    return SHOAL_OK;
}

/* A route of our own API, under /v1. */
static bool is_own(const struct http_request *req)
{
    return req->segments_len > 0 && slice_is(req->segments[0], "v1");
}

static enum shoal_err take_partial_field(const struct http_request *req, unsigned known,
                                         struct call_options *out, struct errbuf *why)
{
    struct slice v;
    if ((known & OPTION_PARTIAL) == 0 || !http_request_field(req, PARTIAL_FIELD, &v)) {
        return SHOAL_OK;
    }
    out->partial = slice_is(v, "true");
    return out->partial || slice_is(v, "false")
               ? SHOAL_OK
               : err_refuse(why, "header " PARTIAL_FIELD ": must be true or false");
}

/* Returns OPTIONS_LEN if none of the known options has the name. */
static size_t find_option(unsigned known, struct slice name)
{
    size_t a = 0;
    while (a < OPTIONS_LEN && ((known & 1u << a) == 0 || !slice_is(name, option_names[a]))) {
        a++;
    }
    return a;
}

bool rest_args_has(unsigned known, struct slice name)
{
    return find_option(known, name) < OPTIONS_LEN;
}

enum shoal_err rest_args_refuse(struct slice name, unsigned known, const struct json_type *others,
                                struct errbuf *why)
{
    SCOPED(buf_release) struct buf names = buf_make(ERRBUF_TEXT_MAX);
    for (size_t k = 0; others != NULL && k < others->keys_len; k++) {
        (void)buf_printf(&names, "%s%s", names.len > 0 ? ", " : "", others->keys[k].name);
    }
    for (size_t a = 0; a < OPTIONS_LEN; a++) {
        if ((known & 1u << a) != 0) {
            (void)buf_printf(&names, "%s%s", names.len > 0 ? ", " : "", option_names[a]);
        }
    }
    const struct slice list = names.len > 0 ? buf_slice(&names) : SLICE_LIT("none");
    return err_refuse(why, "query argument \"%.*s\" is not known here; the address takes %.*s",
                      (int)name.len, name.data, (int)list.len, list.data);
}

enum shoal_err rest_args_refuse_conditions(const struct http_request *req, struct errbuf *why)
{
    static const char *const fields[] = { "If-Match", "If-None-Match", "If-Unmodified-Since" };
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        struct slice value;
        if (http_request_field(req, fields[i], &value)) {
            return err_refuse(why,
                              "header %s: is not supported, so nothing was written; give a "
                              "document's `if_version` in the body, or in the address of a DELETE",
                              fields[i]);
        }
    }
    return SHOAL_OK;
}

enum shoal_err rest_args_parse(const struct http_request *req, unsigned known,
                               struct call_options *out, struct errbuf *why)
{
    *out = (struct call_options){ 0 };
    unsigned seen = 0;
    TRY(take_partial_field(req, known, out, why));
    for (size_t i = 0; i < req->args_len; i++) {
        const size_t a = find_option(known, req->args[i].name);
        if (a == OPTIONS_LEN) {
            if (!is_own(req) || (known & REST_ARGS_OTHERS) != 0) {
                continue;
            }
            return rest_args_refuse(req->args[i].name, known, NULL, why);
        }
        if ((seen & 1u << a) != 0) {
            return err_refuse(why, "query argument %s is given twice", option_names[a]);
        }
        seen |= 1u << a;
        TRY(take_option(a, req->args[i].value, out, why));
    }
    return SHOAL_OK;
}
