#include "server/front/http/args.h"

static bool is_one_of(struct slice s, const char *const *words, size_t len)
{
    size_t i = 0;
    while (i < len && !slice_is(s, words[i])) {
        i++;
    }
    return i < len;
}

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

static enum shoal_err take_wait(struct slice v, struct call_options *out, struct errbuf *why)
{
    out->wait = slice_is(v, "true");
    out->no_wait = slice_is(v, "false");
    return out->wait || slice_is(v, "false")
               ? SHOAL_OK
               : err_refuse(why, "query argument wait: must be true or false");
}

static enum shoal_err take_trace(struct slice v, struct call_options *out, struct errbuf *why)
{
    out->trace = slice_is(v, "true");
    return out->trace || slice_is(v, "false")
               ? SHOAL_OK
               : err_refuse(why, "query argument trace: must be true or false");
}

static enum shoal_err take_per_collection(struct slice v, struct call_options *out,
                                          struct errbuf *why)
{
    out->per_collection = slice_is(v, "true");
    return out->per_collection || slice_is(v, "false")
               ? SHOAL_OK
               : err_refuse(why, "query argument per_collection: must be true or false");
}

static enum shoal_err take_force(struct slice v, struct call_options *out, struct errbuf *why)
{
    out->force = slice_is(v, "true");
    return out->force || slice_is(v, "false")
               ? SHOAL_OK
               : err_refuse(why, "query argument force: must be true or false");
}

static enum shoal_err take_ordering(struct slice v, struct call_options *out, struct errbuf *why)
{
    static const char *const words[] = { "weak", "medium", "strong" };
    (void)out;
    return is_one_of(v, words, 3)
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
    static const char *const latest[] = { "majority", "leader", "quorum", "all" };
    static const char *const any[] = { "one", "" };
    uint64_t n = 0;
    const bool is_number = rest_read_number(v, UINT32_MAX, &n) && n > 0;
    out->latest = is_one_of(v, latest, 4) || n > 1;
    return out->latest || is_number || is_one_of(v, any, 2)
               ? SHOAL_OK
               : err_refuse(why, "query argument consistency: must be one, majority or leader; "
                                 "also a number from 1, quorum or all");
}

static enum shoal_err take_priority(struct slice v, struct call_options *out, struct errbuf *why)
{
    static const char *const words[] = { "no_sync", "snapshot", "replica" };
    (void)out;
    return is_one_of(v, words, 3) ? SHOAL_OK
                                  : err_refuse(why, "query argument priority: must be "
                                                    "no_sync, snapshot or replica");
}

static enum shoal_err take_checksum(struct slice v, struct call_options *out, struct errbuf *why)
{
    (void)why;
    out->checksum = v;
    return SHOAL_OK;
}

static enum shoal_err take_with(struct slice v, struct call_options *out, struct errbuf *why)
{
    (void)why;
    out->with = v;
    return SHOAL_OK;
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

static enum shoal_err take_offset(struct slice v, struct call_options *out, struct errbuf *why)
{
    (void)why;
    out->offset = v;
    return SHOAL_OK;
}

/* A route of our own API, under /v1. */
static bool is_own(const struct http_request *req)
{
    return req->segments_len > 0 && slice_is(req->segments[0], "v1");
}

enum shoal_err rest_args_parse(const struct http_request *req, unsigned known,
                               struct call_options *out, struct errbuf *why)
{
    /* In the order of option_names. */
    static enum shoal_err (*const takers[OPTIONS_LEN])(struct slice, struct call_options *,
                                                       struct errbuf *) = {
        take_wait,     take_ordering, take_timeout, take_consistency, take_priority,
        take_checksum, take_trace,    take_with,    take_details,     take_per_collection,
        take_limit,    take_offset,   take_force
    };
    *out = (struct call_options){ 0 };
    unsigned seen = 0;
    for (size_t i = 0; i < req->args_len; i++) {
        struct slice name = req->args[i].name;
        size_t a = 0;
        while (a < OPTIONS_LEN && !slice_is(name, option_names[a])) {
            a++;
        }
        if (a == OPTIONS_LEN || (known & 1u << a) == 0) {
            if (!is_own(req)) {
                continue;
            }
            return err_refuse(why, "query argument \"%.*s\" is not known here", (int)name.len,
                              name.data);
        }
        if ((seen & 1u << a) != 0) {
            return err_refuse(why, "query argument %s is given twice", option_names[a]);
        }
        seen |= 1u << a;
        enum shoal_err rc = takers[a](req->args[i].value, out, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}
