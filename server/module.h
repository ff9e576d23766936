/* The module: all that the database knows of the RAG half above it.
 *
 * A program links one definition of `server_module`. rag/module.c gives the whole product, and
 * server/no_module.c the database alone. Nothing is loaded at run time.
 *
 * The module adds rows to the tables of operations and internal calls, follows the life of
 * the process, and has hooks where the database's own requests touch documents or models. Its state
 * is a pointer that the process, the gateway and the NNG front carry, and never look into.
 *
 * Threads: the steps of life run on the main thread. A hook runs on that of its call, and may block
 * as a handler may (server/service/call.h). */
#ifndef SHOAL_SERVER_MODULE_H
#define SHOAL_SERVER_MODULE_H

#include "base/json/json_type.h"

struct call;
struct catalog_map;
struct collection;
struct front_call;
struct front_message;
struct op;
struct options;
struct process;
struct query_answer;
struct query_context;
struct query_node;
struct query_written;
struct rerank;
struct text_vector;

/* Rows of a table, each of which begins with its name. A list of these ends without rows. */
struct module_rows {
    const char *after; /* the database's row behind which help and reference show them */
    const void *rows;
    size_t len;
};
#define MODULE_ROWS(array) (array), sizeof(array) / sizeof((array)[0])

/* Each member may be NULL, but for `status`, `embed` and `rerank`. */
struct server_module {
    const struct module_rows *operations; /* of struct operation, with their routes */
    const struct front_call *calls;       /* The last one has no rpc. */
    bool is_absent; /* The paths of the RAG half answer 501, and its options have no effect. */
    enum shoal_err (*check_options)(struct options *o, struct errbuf *why);

    /* --- life; after a failure, `stop` and `close` follow --- */

    /* The process has no engine yet. A model worker gets no other part, and no next two steps. */
    enum shoal_err (*open)(struct process *p, struct errbuf *why);
    /* Engine and service are there, and no request has come. */
    enum shoal_err (*start)(struct process *p, struct errbuf *why);
    /* All ports answer. `program` is argv[0]. */
    enum shoal_err (*serve)(struct process *p, const char *program, struct errbuf *why);
    /* Returns whether it has work that keeps an idle process alive. */
    bool (*is_busy)(struct process *p);
    /* Ends its waits, and does not block. */
    void (*stop)(struct process *p);
    /* No request is under way, and the engine is stopped but still there. */
    void (*close)(struct process *p);

    /* --- hooks --- */

    /* Runs before the work of each call, and again if the call is repeated. */
    enum shoal_err (*before_work)(struct call *call);
    /* May refuse a collection that a request's body names, or creates with this embedder. */
    enum shoal_err (*check_collection)(struct call *call, struct slice name, struct slice embedder,
                                       struct errbuf *why);
    /* Fills the rows of a list that is not empty, and counts in call->truncated. */
    enum shoal_err (*embed)(struct call *call, const struct text_vector *list);
    /* Orders and cuts the hits of a query that has a question. */
    enum shoal_err (*rerank)(struct call *call, const struct rerank *by,
                             struct query_answer *found);
    /* May refuse the vectors of a write or of a query, whichever is not NULL. */
    enum shoal_err (*check_vectors)(struct call *call, const struct op *op,
                                    const struct query_node *query);
    /* Writes a client's op in the place of query_write, and so keeps documents whole. The threads
     * of a batch call it side by side. */
    enum shoal_err (*write_points)(struct call *call, const struct collection *c,
                                   const struct op *op, struct query_written *out);
    /* May refuse that the points of `from` are copied into another collection now. */
    enum shoal_err (*check_copy)(struct call *call, const struct collection *from,
                                 const struct query_context *ctx, struct errbuf *why);
    /* Deletes what belongs to a collection or a tenant that goes. The other name is empty. */
    enum shoal_err (*drop)(struct call *call, struct slice collection, struct slice tenant);
    /* Removes this process's copies of deleted data. An empty name means all collections. */
    enum shoal_err (*erase)(struct call *call, struct slice collection);
    /* Reports its problems, and first retries what has failed over `retry_ns` ago, unless that is
     * 0. */
    enum shoal_err (*check_health)(struct call *call, const struct catalog_map *m,
                                   uint64_t retry_ns);
    /* Fills a zeroed value of `status`, which has its members of GET /v1/status. */
    enum shoal_err (*get_status)(struct call *call, void *out);
    struct json_type status;
    bool (*has_model_in)(struct call *call, struct slice zone);
    /* Answers the frames of other gateways and workers that are no row of `calls`. */
    enum shoal_err (*answer_frame)(struct front_message *m);
};

extern const struct server_module server_module;

/* Runs a member that returns an error, if the module has it. */
#define MODULE_HOOK(member, ...) \
    (server_module.member != NULL ? server_module.member(__VA_ARGS__) : SHOAL_OK)

/* Copies the database's rows with the module's among them to `out`, and returns their number. */
size_t module_rows_join(struct module_rows own, const struct module_rows *added, size_t row_size,
                        void *out, size_t out_max);
/* Says that the feature needs the whole product, and returns SHOAL_EUNSUPPORTED. */
enum shoal_err module_refuse(struct errbuf *why, const char *feature);

#endif
