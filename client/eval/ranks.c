#include "client/eval/ranks.h"

#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/order.h"

#include <math.h>
#include <stdlib.h>

static int compare_documents(const void *a, const void *b)
{
    const struct eval_judgment *x = a;
    const struct eval_judgment *y = b;
    const int order = slice_compare(x->document, y->document);
    return order != 0 ? order : order_u32(&y->grade, &x->grade);
}

static int compare_grades(const void *a, const void *b)
{
    const struct eval_judgment *x = a;
    const struct eval_judgment *y = b;
    return x->grade != y->grade ? order_u32(&y->grade, &x->grade) : compare_documents(a, b);
}

void eval_judgments_settle(struct eval_judgments *j, struct eval_tally *repeated)
{
    if (j->len == 0) {
        return;
    }
    size_t kept = 1;
    qsort(j->list, j->len, sizeof(*j->list), compare_documents);
    for (size_t i = 1; i < j->len; i++) {
        if (slice_equal(j->list[i].document, j->list[kept - 1].document)) {
            eval_tally_add(repeated, j->list[i].document);
        } else {
            j->list[kept++] = j->list[i];
        }
    }
    j->len = kept;
    qsort(j->list, j->len, sizeof(*j->list), compare_grades);
}

enum shoal_err eval_documents_of(struct json_value reply, struct arena *arena,
                                 struct eval_documents *out)
{
    struct json_value passages;
    struct json_value passage;
    *out = (struct eval_documents){ 0 };
    if (!json_get(reply, "passages", &passages)) {
        return SHOAL_OK;
    }
    out->list = arena_array(arena, json_len(passages) + 1, sizeof(*out->list));
    TRY_ALLOC(out->list);
    for (struct json_iter it = json_iter(passages); json_next(&it, NULL, &passage);) {
        const struct slice id = json_string_or(passage, "document", "");
        size_t at = 0;
        while (at < out->len && !slice_equal(out->list[at], id)) {
            at++;
        }
        if (at == out->len) {
            out->list[out->len++] = slice_make(arena_strndup(arena, id.data, id.len), id.len);
            TRY_ALLOC(out->list[at].data);
        }
    }
    return SHOAL_OK;
}

static bool means(const struct eval_judgment *j, struct slice id)
{
    const size_t len = j->document.len;
    return slice_equal(id, j->document) ||
           (!j->is_exact && id.len > len && id.data[id.len - len - 1] == '/' &&
            slice_equal(slice_make(id.data + id.len - len, len), j->document));
}

static double discounted(uint32_t grade, size_t index)
{
    return grade / log2((double)index + 2);
}

enum shoal_err eval_rank(const struct eval_judgments *j, struct eval_documents found, size_t cutoff,
                         struct eval_ranks *out)
{
    double gain = 0;
    double ideal = 0;
    *out = (struct eval_ranks){ 0 };
    for (size_t i = 0; i < j->len && j->list[i].grade > 0; i++) {
        ideal += i < cutoff ? discounted(j->list[i].grade, i) : 0;
        out->relevant++;
    }
    /* The end of a path may mean several documents, and gains only at the first. */
    bool *is_used = mem_calloc(out->relevant + 1, sizeof(*is_used));
    TRY_ALLOC(is_used);
    const size_t len = found.len < cutoff ? found.len : cutoff;
    for (size_t rank = 0; rank < len; rank++) {
        size_t at = 0;
        while (at < out->relevant && (is_used[at] || !means(&j->list[at], found.list[rank]))) {
            at++;
        }
        if (at < out->relevant) {
            is_used[at] = true;
            gain += discounted(j->list[at].grade, rank);
            out->reciprocal_rank = out->found == 0 ? 1 / (double)(rank + 1) : out->reciprocal_rank;
            out->found++;
        }
    }
    mem_free(is_used);
    if (out->found > 0) {
        out->ndcg = gain / ideal;
        out->recall = (double)out->found / (double)out->relevant;
        out->precision = (double)out->found / (double)len;
    }
    return SHOAL_OK;
}
