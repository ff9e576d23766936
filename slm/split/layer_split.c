#include "slm/split/layer_split.h"

#include "base/mem.h"
#include "slm/model.h"
#include "slm/split/layer_plan.h"
#include "slm/split/rpc.h"

#include <assert.h>

#define DEVICES_MAX 16 /* libllama may read so many shares. */

struct layer_split {
    layer_split_check_fn *check;
    void *arg;
    size_t len;
    uint32_t layers; /* of all parts */
    struct rpc_client *clients[LAYER_PLAN_PARTS_MAX];
    ggml_backend_dev_t devices[DEVICES_MAX]; /* It ends with NULL. */
    float shares[DEVICES_MAX];
    struct llama_model_tensor_buft_override overrides[2];
};

enum shoal_err layer_split_new(layer_split_check_fn *check, void *arg, struct layer_split **out)
{
    struct layer_split *split = *out = mem_alloc(sizeof(*split));
    if (split == NULL) {
        return SHOAL_ENOMEM;
    }
    *split = (struct layer_split){ .check = check, .arg = arg };
    model__set_up();
    return SHOAL_OK;
}

void layer_split_free(struct layer_split *split)
{
    for (size_t i = 0; split != NULL && i < split->len; i++) {
        rpc__disconnect(split->clients[i]);
    }
    mem_free(split);
}

enum shoal_err layer_split_add(struct layer_split *split, const struct rpc_channel *channel,
                               uint32_t layers, struct errbuf *why)
{
    assert(split->len < LAYER_PLAN_PARTS_MAX);
    struct rpc_client *client = rpc__connect(channel);
    if (client == NULL) {
        return err_set(why, SHOAL_EBUSY, "this worker has no room for another part");
    }
    split->clients[split->len] = client;
    split->devices[split->len] = rpc__device(client);
    /* libllama counts the output as one more layer of the last device. */
    split->shares[split->len] = (float)layers + 1;
    if (split->len > 0) {
        split->shares[split->len - 1] -= 1;
    }
    split->layers += layers;
    split->len++;
    return SHOAL_OK;
}

static bool goes_on(float progress, void *split)
{
    (void)progress;
    return layer_split__check(split, NULL) == SHOAL_OK;
}

void layer_split__place(struct layer_split *split, struct llama_model_params *params)
{
    assert(llama_max_devices() <= DEVICES_MAX);
    /* The output layer stays here all the same. It often shares the embeddings' weights, and its
     * logits are fifty times as many bytes as its input. */
    split->overrides[0] = (struct llama_model_tensor_buft_override){
        .pattern = "^(output|token_embd)", .buft = ggml_backend_cpu_buffer_type()
    };
    params->tensor_buft_overrides = split->overrides;
    params->devices = split->devices;
    params->tensor_split = split->shares;
    params->n_gpu_layers = split->len == 0 ? 0 : (int32_t)split->layers + 1;
    params->load_mode = LLAMA_LOAD_MODE_NONE; /* A mapping would bring in the whole file. */
    params->progress_callback = goes_on;
    params->progress_callback_user_data = split;
}

enum shoal_err layer_split__check(const struct layer_split *split, struct errbuf *why)
{
    return split == NULL ? SHOAL_OK : split->check(split->arg, why);
}
