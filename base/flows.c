/* The first item of a flow stands for it: it is in the chain of its head and in the line of flows
 * (next_flow), and knows the flow's last item and its length. When it goes, the item behind it
 * takes its place in the chain, and the end of the line if the flow's turn is over. */
#include "base/flows.h"

#include <assert.h>

/* The link of the chain that leads to the flow's first item, or to its end. */
static struct flow_item **find(struct flows *t, uint64_t flow)
{
    struct flow_item **at = &t->heads[(flow ^ flow >> 32) % FLOWS_HEADS];
    while (*at != NULL && (*at)->flow != flow) {
        at = &(*at)->next_in_chain;
    }
    return at;
}

static void join_line(struct flows *t, struct flow_item *first)
{
    first->next_flow = NULL;
    if (t->first == NULL) {
        t->first = first;
    } else {
        t->last->next_flow = first;
    }
    t->last = first;
}

void flows_put(struct flows *t, struct flow_item *item)
{
    struct flow_item **at = find(t, item->flow);
    struct flow_item *first = *at;
    item->next = NULL;
    t->len++;
    if (first != NULL) {
        first->last->next = item;
        first->last = item;
        first->flow_len++;
        return;
    }
    item->last = item;
    item->flow_len = 1;
    item->next_in_chain = NULL;
    *at = item;
    join_line(t, item);
}

/* The item behind a flow's first one takes its place in the chain. NULL: there is none, and the
 * flow is gone. */
static struct flow_item *succeed(struct flow_item **in_chain, const struct flow_item *first)
{
    struct flow_item *next = first->next;
    if (next == NULL) {
        assert(first->flow_len == 1);
        *in_chain = first->next_in_chain;
        return NULL;
    }
    next->last = first->last;
    next->flow_len = first->flow_len - 1;
    next->next_in_chain = first->next_in_chain;
    *in_chain = next;
    return next;
}

/* The flow keeps its place in the line. */
static void remove_first(struct flows *t, struct flow_item **in_chain, struct flow_item *item)
{
    struct flow_item *before = NULL;
    struct flow_item **in_line = &t->first;
    while (*in_line != item) {
        before = *in_line;
        in_line = &before->next_flow;
    }
    struct flow_item *next = succeed(in_chain, item);
    if (next != NULL) {
        next->next_flow = item->next_flow;
    } else if (before == NULL) {
        t->taken = 0; /* the turn is the next flow's */
    }
    *in_line = next != NULL ? next : item->next_flow;
    if (t->last == item) {
        t->last = next != NULL ? next : before;
    }
}

struct flow_item *flows_take(struct flows *t)
{
    struct flow_item *item = t->first;
    if (item == NULL) {
        return NULL;
    }
    struct flow_item **in_chain = find(t, item->flow);
    assert(*in_chain == item && t->len > 0);
    t->len--;
    if (++t->taken < flow_weight(item->flow)) {
        remove_first(t, in_chain, item);
        return item;
    }
    t->taken = 0;
    t->first = item->next_flow;
    struct flow_item *next = succeed(in_chain, item);
    if (next != NULL) {
        join_line(t, next);
    }
    return item;
}

bool flows_remove(struct flows *t, struct flow_item *item)
{
    struct flow_item **in_chain = find(t, item->flow);
    struct flow_item *first = *in_chain;
    struct flow_item *before = first;
    if (first == item) {
        remove_first(t, in_chain, item);
        t->len--;
        return true;
    }
    while (before != NULL && before->next != item) {
        before = before->next;
    }
    if (before == NULL) {
        return false;
    }
    before->next = item->next;
    first->last = first->last == item ? before : first->last;
    first->flow_len--;
    t->len--;
    return true;
}

struct flow_item *flows_first_of(struct flows *t, uint64_t flow)
{
    return *find(t, flow);
}

size_t flows_len_of(struct flows *t, uint64_t flow)
{
    const struct flow_item *first = *find(t, flow);
    return first == NULL ? 0 : first->flow_len;
}

bool flows_has_room(struct flows *t, uint64_t flow, size_t room)
{
    return room > (flow == 0 ? 0 : flows_len_of(t, flow));
}
