#include "slm/split/part_backend.h"

#include "base/array.h"
#include "base/mem.h"

#include <ggml-backend-impl.h>
#include <ggml-impl.h>
#include <inttypes.h>
#include <string.h>

#define NAME "Part"
#define ALIGNMENT 64
#define MB UINT64_C(1000000)

struct part_backend {
    struct ggml_backend base;
    struct ggml_backend_device device;
    struct ggml_backend_buffer_type buffer_type;
    ggml_backend_t cpu;
    ggml_backend_t tiles; /* NULL on a CPU without them */
    /* ggml's CPU backend knows a repacked tensor by its buffer, so such a tensor points to this
     * one, although its data stay where they are. NULL: ggml repacks nothing here. */
    ggml_backend_buffer_t repack;
    void **repacked; /* the data of those tensors */
    size_t repacked_len;
    uint64_t bytes;
    uint64_t bytes_max;
    const atomic_bool *stop;
    struct errbuf failure;
};

static void *function_of(ggml_backend_t backend, const char *name)
{
    return ggml_backend_reg_get_proc_address(
        ggml_backend_dev_backend_reg(ggml_backend_get_device(backend)), name);
}

/* --- memory ----------------------------------------------------------------------------------- */

static void free_buffer(ggml_backend_buffer_t buffer)
{
    struct part_backend *b = buffer->buft->context;
    for (size_t i = b->repacked_len; i > 0; i--) {
        if ((uintptr_t)b->repacked[i - 1] - (uintptr_t)buffer->context < buffer->size) {
            b->repacked[i - 1] = b->repacked[--b->repacked_len];
        }
    }
    b->bytes -= buffer->size;
    mem_free(buffer->context);
}

static ggml_backend_buffer_t alloc_buffer(ggml_backend_buffer_type_t type, size_t size)
{
    struct part_backend *b = type->context;
    void *data = size <= b->bytes_max - b->bytes ? mem_aligned(size) : NULL;
    if (data == NULL) {
        (void)err_set(&b->failure, SHOAL_ENOMEM,
                      "it cannot allocate %" PRIu64 " MB, with %" PRIu64 " MB reserved",
                      (b->bytes + size) / MB, b->bytes_max / MB);
        return NULL;
    }
    ggml_backend_buffer_t buffer = ggml_backend_cpu_buffer_from_ptr(data, size);
    buffer->buft = type;
    buffer->iface.free_buffer = free_buffer;
    b->bytes += size;
    return buffer;
}

static const char *buffer_type_name(ggml_backend_buffer_type_t type)
{
    (void)type;
    return NAME;
}

static size_t buffer_alignment(ggml_backend_buffer_type_t type)
{
    (void)type;
    return ALIGNMENT;
}

static bool is_host(ggml_backend_buffer_type_t type)
{
    (void)type;
    return true;
}

static ggml_backend_buffer_type_t device_buffer_type(ggml_backend_dev_t device)
{
    return &((struct part_backend *)device->context)->buffer_type;
}

static void device_memory(ggml_backend_dev_t device, size_t *free_bytes, size_t *total_bytes)
{
    const struct part_backend *b = device->context;
    *free_bytes = b->bytes_max - b->bytes;
    *total_bytes = b->bytes_max;
}

/* --- repacking -------------------------------------------------------------------------------- */

static ggml_backend_buffer_t new_repack_buffer(ggml_backend_t cpu)
{
    ggml_backend_dev_get_extra_bufts_t get = NULL;
    void *address = function_of(cpu, "ggml_backend_dev_get_extra_bufts");
    memcpy(&get, &address, sizeof(get));
    ggml_backend_buffer_type_t *types = get == NULL ? NULL : get(ggml_backend_get_device(cpu));
    for (; types != NULL && *types != NULL; types++) {
        if (strcmp(ggml_backend_buft_name(*types), "CPU_REPACK") == 0) {
            return ggml_backend_buft_alloc_buffer(*types, ALIGNMENT);
        }
    }
    return NULL;
}

/* Repacks the weights in place unless that has been done. Returns false if there is no memory. */
static bool repack_once(struct part_backend *b, struct ggml_tensor *weights)
{
    for (size_t i = 0; i < b->repacked_len; i++) {
        if (b->repacked[i] == weights->data) {
            return true;
        }
    }
    if (ARRAY_RESERVE(NULL, b->repacked, b->repacked_len, NULL, 1) != SHOAL_OK) {
        return false;
    }
    const size_t bytes = ggml_nbytes(weights);
    void *plain = mem_alloc(bytes);
    if (plain == NULL) {
        return false;
    }
    memcpy(plain, weights->data, bytes);
    b->repack->iface.set_tensor(b->repack, weights, plain, 0, bytes);
    mem_free(plain);
    b->repacked[b->repacked_len++] = weights->data;
    return true;
}

/* libllama repacks weights as it loads them, since it knows their use. Here that shows only in the
 * first graph. Returns false if there is no memory. */
static bool choose_layout(struct part_backend *b, const struct ggml_tensor *node)
{
    struct ggml_tensor *weights = node->src[0];
    if (b->repack == NULL || (node->op != GGML_OP_MUL_MAT && node->op != GGML_OP_MUL_MAT_ID) ||
        weights->op != GGML_OP_NONE || !ggml_is_quantized(weights->type) ||
        weights->buffer == b->repack) {
        return true;
    }
    ggml_backend_buffer_t plain = weights->buffer;
    weights->buffer = b->repack;
    (void)b->repack->iface.init_tensor(b->repack, weights); /* It only chooses the layout. */
    if (weights->extra != NULL && ggml_backend_supports_op(b->cpu, node)) {
        return repack_once(b, weights);
    }
    weights->buffer = plain;
    weights->extra = NULL;
    return true;
}

/* --- computing -------------------------------------------------------------------------------- */

static ggml_backend_t backend_for(const struct part_backend *b, const struct ggml_tensor *node)
{
    return b->tiles != NULL && ggml_backend_supports_op(b->tiles, node) &&
                   node->src[0]->buffer != b->repack
               ? b->tiles
               : b->cpu;
}

/* ggml's server aborts unless this succeeds, so a failure is only noted. */
static enum ggml_status compute_graph(ggml_backend_t backend, struct ggml_cgraph *graph)
{
    struct part_backend *b = backend->context;
    bool is_fine = true;
    for (int i = 0; is_fine && i < graph->n_nodes; i++) {
        is_fine = backend_for(b, graph->nodes[i]) == b->tiles || choose_layout(b, graph->nodes[i]);
    }
    for (int begin = 0, end = 0; is_fine && begin < graph->n_nodes && !*b->stop; begin = end) {
        ggml_backend_t chosen = backend_for(b, graph->nodes[begin]);
        while (end < graph->n_nodes && backend_for(b, graph->nodes[end]) == chosen) {
            end++;
        }
        struct ggml_cgraph run = ggml_graph_view(graph, begin, end);
        is_fine = ggml_backend_graph_compute(chosen, &run) == GGML_STATUS_SUCCESS;
    }
    if (!is_fine) {
        (void)err_set(&b->failure, SHOAL_ENOMEM, "it has no memory to compute its layers in");
    }
    return GGML_STATUS_SUCCESS;
}

/* --- life ------------------------------------------------------------------------------------- */

static const char *backend_name(ggml_backend_t backend)
{
    (void)backend;
    return NAME;
}

static ggml_backend_t new_kernels(ggml_backend_dev_t device, uint32_t threads)
{
    ggml_backend_t backend = ggml_backend_dev_init(device, NULL);
    if (backend != NULL) {
        ggml_backend_set_n_threads_t set = NULL;
        void *address = function_of(backend, "ggml_backend_set_n_threads");
        memcpy(&set, &address, sizeof(set));
        set(backend, (int)threads);
    }
    return backend;
}

ggml_backend_t part_backend__new(uint64_t bytes_max, uint32_t threads, const atomic_bool *stop)
{
    static ggml_guid guid = "shoal part";
    struct part_backend *b = mem_alloc(sizeof(*b));
    if (b == NULL) {
        return NULL;
    }
    ggml_backend_dev_t tiles = ggml_backend_dev_by_type(GGML_BACKEND_DEVICE_TYPE_ACCEL);
    *b = (struct part_backend){
        .base = { .guid = &guid,
                  .iface = { .get_name = backend_name, .graph_compute = compute_graph },
                  .device = &b->device,
                  .context = b },
        .device = { .iface = { .get_memory = device_memory, .get_buffer_type = device_buffer_type },
                    .context = b },
        .buffer_type = { .iface = { .get_name = buffer_type_name,
                                    .alloc_buffer = alloc_buffer,
                                    .get_alignment = buffer_alignment,
                                    .is_host = is_host },
                         .device = &b->device,
                         .context = b },
        .cpu = new_kernels(ggml_backend_dev_by_type(GGML_BACKEND_DEVICE_TYPE_CPU), threads),
        .tiles = tiles == NULL ? NULL : new_kernels(tiles, threads),
        .bytes_max = bytes_max,
        .stop = stop,
    };
    if (b->cpu == NULL || (tiles != NULL && b->tiles == NULL)) {
        part_backend__free(&b->base);
        return NULL;
    }
    b->repack = new_repack_buffer(b->cpu);
    return &b->base;
}

void part_backend__free(ggml_backend_t backend)
{
    if (backend == NULL) {
        return;
    }
    struct part_backend *b = backend->context;
    ggml_backend_buffer_free(b->repack);
    ggml_backend_free(b->tiles);
    ggml_backend_free(b->cpu);
    mem_free(b->repacked);
    mem_free(b);
}

enum shoal_err part_backend__failure(ggml_backend_t backend, struct errbuf *why)
{
    const struct part_backend *b = backend->context;
    return b->failure.code == SHOAL_OK ? SHOAL_OK : err_pass(why, &b->failure);
}
