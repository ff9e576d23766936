#include "slm/gpu.h"

#include "base/log.h"
#include "slm/model.h"

#include <assert.h>
#include <ggml-backend.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#if defined(SHOAL_VULKAN)
#include <ggml-vulkan.h>
static ggml_backend_reg_t (*const open_backend)(void) = ggml_backend_vk_reg;
#elif defined(SHOAL_CUDA)
#include <ggml-cuda.h>
static ggml_backend_reg_t (*const open_backend)(void) = ggml_backend_cuda_reg;
#else
static ggml_backend_reg_t (*const open_backend)(void) = NULL;
#endif

#define DEVICES_MAX 16 /* libllama takes no more. */
#define LIST_MAX 256
#define SHARE_MAX 40

struct devices {
    ggml_backend_dev_t all[DEVICES_MAX + 1]; /* NULL ends them. */
    size_t len;
};

static struct devices chosen;

static void add(struct devices *devices, ggml_backend_dev_t device)
{
    for (size_t i = 0; i < devices->len; i++) {
        if (devices->all[i] == device) {
            return;
        }
    }
    if (devices->len < DEVICES_MAX) {
        devices->all[devices->len++] = device;
    }
}

/* Writes "NAME (DESCRIPTION), ...", or as much of it as there is room for. */
static void print_list(const struct devices *devices, char *text, size_t size)
{
    text[0] = '\0';
    for (size_t i = 0; i < devices->len; i++) {
        const size_t len = strlen(text);
        (void)snprintf(text + len, size - len, "%s%s (%s)", i > 0 ? ", " : "",
                       ggml_backend_dev_name(devices->all[i]),
                       ggml_backend_dev_description(devices->all[i]));
    }
}

/* ggml lists a device that is only software if GGML_VK_VISIBLE_DEVICES names it. */
static struct devices find_devices(void)
{
    struct devices found = { .len = 0 };
    model__set_up();
    ggml_backend_reg_t backend = open_backend == NULL ? NULL : open_backend();
    if (backend == NULL) { /* The machine has no driver. */
        return found;
    }
    ggml_backend_register(backend);
    for (size_t i = 0; i < ggml_backend_reg_dev_count(backend); i++) {
        add(&found, ggml_backend_reg_dev_get(backend, i));
    }
    return found;
}

static struct devices of_type(const struct devices *found, enum ggml_backend_dev_type type)
{
    struct devices some = { .len = 0 };
    for (size_t i = 0; i < found->len; i++) {
        if (ggml_backend_dev_type(found->all[i]) == type) {
            add(&some, found->all[i]);
        }
    }
    return some;
}

static enum shoal_err by_names(const struct devices *found, const char *names, struct devices *out,
                               struct errbuf *why)
{
    for (const char *next = names; next != NULL;) {
        const struct slice name = slice_make(next, strcspn(next, ","));
        next = next[name.len] == ',' ? next + name.len + 1 : NULL;
        size_t i = 0;
        while (i < found->len && !slice_is(name, ggml_backend_dev_name(found->all[i]))) {
            i++;
        }
        if (i == found->len) {
            char list[LIST_MAX];
            print_list(found, list, sizeof(list));
            return err_set(why, SHOAL_EINVAL, "--gpu: there is no device \"%.*s\"; found: %s",
                           (int)name.len, name.data, found->len > 0 ? list : "none");
        }
        add(out, found->all[i]);
    }
    return SHOAL_OK;
}

enum shoal_err gpu_check(const char *wanted, struct errbuf *why)
{
    if (open_backend != NULL || strcmp(wanted, "auto") == 0 || strcmp(wanted, "off") == 0) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_EINVAL,
                   "--gpu %s: this build uses no GPU; `make GPU=vulkan` or `make GPU=cuda` builds "
                   "one that does",
                   wanted);
}

enum shoal_err gpu_choose(const char *wanted, struct errbuf *why)
{
    if (open_backend == NULL || strcmp(wanted, "off") == 0) {
        return gpu_check(wanted, why);
    }
    const struct devices found = find_devices();
    struct devices taken = { .len = 0 };
    if (strcmp(wanted, "auto") == 0) {
        taken = of_type(&found, GGML_BACKEND_DEVICE_TYPE_GPU);
        taken = taken.len > 0 ? taken : of_type(&found, GGML_BACKEND_DEVICE_TYPE_IGPU);
    } else if (by_names(&found, wanted, &taken, why) != SHOAL_OK) {
        return SHOAL_EINVAL;
    }
    chosen = taken;
    if (chosen.len == 0) {
        log_info("no GPU found: the models run on the CPU");
        return SHOAL_OK;
    }
    char list[LIST_MAX];
    print_list(&chosen, list, sizeof(list));
    log_info("the models use a GPU", LOG_STR("devices", list));
    return SHOAL_OK;
}

bool gpu_in_use(void)
{
    return chosen.len > 0;
}

uint32_t gpu__layers_that_fit(uint64_t model_bytes, uint32_t layers, uint64_t room_bytes)
{
    if (room_bytes >= model_bytes) {
        return layers;
    }
    return (uint32_t)((double)room_bytes / (double)model_bytes * layers);
}

void gpu__place(uint64_t model_bytes, uint32_t layers, struct llama_model_params *params,
                char *text, size_t text_size)
{
    uint64_t room_bytes = 0;
    for (size_t i = 0; i < chosen.len; i++) {
        size_t free_bytes = 0;
        size_t all_bytes = 0;
        ggml_backend_dev_memory(chosen.all[i], &free_bytes, &all_bytes);
        room_bytes += free_bytes > GPU_RESERVE_BYTES ? free_bytes - GPU_RESERVE_BYTES : 0;
    }
    const uint32_t fitting = gpu__layers_that_fit(model_bytes, layers, room_bytes);
    if (fitting < layers) {
        log_warn("the GPU has too little free memory for a model: the CPU computes the rest",
                 LOG_U64("layers", layers), LOG_U64("on_gpu", fitting));
    }
    if (fitting == 0) {
        return;
    }
    params->devices = chosen.all;
    params->n_gpu_layers = (int32_t)fitting;
    char share[SHARE_MAX] = "";
    if (fitting < layers) {
        (void)snprintf(share, sizeof(share), ", %" PRIu32 " of %" PRIu32 " layers", fitting,
                       layers);
    }
    const size_t share_size = strlen(share) + 1;
    assert(text_size > share_size);
    print_list(&chosen, text, text_size - share_size);
    memcpy(text + strlen(text), share, share_size);
}
