#include "server/front/qdrant/order.h"

#include "server/front/qdrant/take.h"
#include "shard/field/datetime.h"

static enum shoal_err take_key(struct json_reader *r, struct json_value v, void *out)
{
    struct rest_order *o = out;
    o->set = true;
    return rest_take_path(r, v, &o->key);
}

static enum shoal_err take_direction(struct json_reader *r, struct json_value v, void *out)
{
    struct rest_order *o = out;
    struct slice text;
    if (!json_string(v, &text) || (!slice_is(text, "asc") && !slice_is(text, "desc"))) {
        return err_set(r->why, SHOAL_EPARSE, "must be \"asc\" or \"desc\"");
    }
    o->descending = slice_is(text, "desc");
    return SHOAL_OK;
}

static enum shoal_err take_start(struct json_reader *r, struct json_value v, void *out)
{
    struct rest_order *o = out;
    struct slice text;
    int64_t n;
    double x;
    o->has_start = true;
    if (json_i64(v, &n) || (json_string(v, &text) && datetime_parse(text, &n))) {
        o->start = order_value_integer(n);
        return SHOAL_OK;
    }
    if (json_f64(v, &x)) {
        o->start = order_value_real(x);
        return SHOAL_OK;
    }
    return json_wrong(r, v, "a number or a date (RFC 3339)");
}

static const struct json_key order_keys[] = {
    { JSON_BY("key", take_key), .required = true, .type = &filter_path_type,
      .description = "The field whose numbers or dates give the order." },
    { JSON_BY("direction", take_direction), .type = JSON_ENUM("asc", "desc"),
      .description = "`asc`, the default, begins with the least value." },
    { JSON_BY("start_from", take_start), .type = &filter_bound_type,
      .description = "The number or date (RFC 3339) at which the order begins." },
};
static const struct json_type order_type = { .name = "OrderBy", JSON_KEYS(order_keys) };
const struct json_type qdrant_order_by_type = { JSON_CHOICES(&filter_path_type, &order_type) };

enum shoal_err rest_take_order_by(struct json_reader *r, struct json_value v, void *order_out)
{
    if (json_kind(v) == JSON_STRING) {
        return take_key(r, v, order_out);
    }
    return json_kind(v) == JSON_OBJECT ? JSON_READ(r, v, order_keys, order_out)
                                       : json_wrong(r, v, "a path, or an object with \"key\"");
}

void rest_put_order_value(struct json_writer *w, const struct order_value *v)
{
    json_key(w, "order_value");
    if (v->is_integer) {
        json_put_i64(w, v->of.integer);
    } else {
        json_put_f64(w, v->of.real);
    }
}
