// ggml's RPC back end is one source file, which does all its I/O through a class socket_t. This
// file defines that class over a channel and then includes the source (deps/llama.sh has it), so
// none of ggml's code for TCP is in the programs.
//
// ggml's client aborts the process when a reply does not come. So it always gets one: after the
// channel has broken, the socket makes up replies of the right form.
extern "C" {
#include "slm/split/rpc_channel.h"
}

#include <ggml-backend.h>

extern "C" {
#include "slm/split/rpc.h"
}

#ifdef SHOAL_RPC

#include <cstdint>
#include <memory>
#include <vector>

struct socket_t;
using socket_ptr = std::shared_ptr<socket_t>;
constexpr size_t RPC_CONN_CAPS_SIZE = 24;

struct socket_t {
    rpc_channel channel = {};
    bool is_client = false;
    bool is_broken = false;
    bool is_at_reply = true;      // A client reads the size of a reply next, and not its body.
    bool is_at_command = true;    // A client begins a command with the next bytes that it sends.
    std::vector<uint8_t> command; // the first bytes of the last one

    bool send_data(const void *data, size_t size);
    bool recv_data(void *data, size_t size);
    bool flush()
    {
        is_at_command = true;
        return true;
    }
    // No other transport is negotiated, and nothing ever listens.
    static void get_caps(uint8_t *)
    {
    }
    static void update_caps(const uint8_t *)
    {
    }
    static const char *transport_name()
    {
        return "channel";
    }
    static socket_ptr accept()
    {
        return nullptr;
    }
    static socket_ptr create_server(const char *, int)
    {
        return nullptr;
    }
    static socket_ptr connect(const char *host, int port);
};

namespace
{

bool rpc_transport_init()
{
    return true;
}

void rpc_transport_shutdown()
{
}

} // namespace

#include <ggml-rpc-source.h>

// ggml keeps something for every endpoint that it has seen, so the endpoints are used again. The
// "port" of one is its index.
struct rpc_client {
    bool is_used;
    rpc_channel channel;
    std::shared_ptr<rpc_dispatcher> dispatcher; // ggml would drop the connection without it.
    ggml_backend_reg_t reg;
    ggml_backend_buffer_type_t buffer_type; // A leak checker finds ggml's object through this.
};

namespace
{

constexpr size_t CLIENTS_MAX = 64;
constexpr size_t COMMAND_HEAD = 1 + sizeof(uint64_t); // its number and its size
constexpr size_t COMMAND_KEPT = COMMAND_HEAD + sizeof(rpc_msg_get_tensor_2d_req);
constexpr uint64_t ALIGNMENT = 64;

std::mutex clients_mutex;
// A head may ask a part to connect to other parts. It must not reach this process's own channels.
thread_local bool is_serving;

rpc_client *clients()
{
    static auto *const all = new rpc_client[CLIENTS_MAX]();
    return all;
}

template <typename Request>
Request request_of(const std::vector<uint8_t> &command)
{
    Request request;
    GGML_ASSERT(command.size() >= COMMAND_HEAD + sizeof(request));
    memcpy(&request, command.data() + COMMAND_HEAD, sizeof(request));
    return request;
}

static_assert(RPC_CMD_COUNT == 24, "the two functions below must know every command with a reply");

uint64_t reply_size(const std::vector<uint8_t> &command)
{
    switch (command[0]) {
    case RPC_CMD_HELLO: return sizeof(rpc_msg_hello_rsp);
    case RPC_CMD_DEVICE_COUNT: return sizeof(rpc_msg_device_count_rsp);
    case RPC_CMD_ALLOC_BUFFER: return sizeof(rpc_msg_alloc_buffer_rsp);
    case RPC_CMD_GET_DEVICE_MEMORY: return sizeof(rpc_msg_get_device_memory_rsp);
    case RPC_CMD_GET_TENSOR: return request_of<rpc_msg_get_tensor_req>(command).size;
    case RPC_CMD_GET_TENSOR_2D: {
        const auto request = request_of<rpc_msg_get_tensor_2d_req>(command);
        return request.size * request.n_copies;
    }
    case RPC_CMD_COMM_INIT:
    case RPC_CMD_SET_TENSOR_HASH:
    case RPC_CMD_COPY_TENSOR: return sizeof(uint8_t);
    default: return sizeof(uint64_t); // a size or an address
    }
}

template <typename Reply>
void put(void *data, const Reply &reply)
{
    memcpy(data, &reply, sizeof(reply));
}

// Every command succeeds, so that libllama takes none of its paths for errors.
void make_up_reply(const std::vector<uint8_t> &command, void *data, size_t size)
{
    std::fill_n(static_cast<uint8_t *>(data), size, 0);
    switch (command[0]) {
    case RPC_CMD_HELLO: put(data, uint8_t{ RPC_PROTO_MAJOR_VERSION }); break;
    case RPC_CMD_DEVICE_COUNT: put(data, uint32_t{ 1 }); break;
    case RPC_CMD_GET_MAX_SIZE: put(data, uint64_t{ SIZE_MAX }); break;
    case RPC_CMD_GET_ALIGNMENT:
    case RPC_CMD_BUFFER_GET_BASE: put(data, ALIGNMENT); break;
    case RPC_CMD_SET_TENSOR_HASH:
    case RPC_CMD_COPY_TENSOR: put(data, uint8_t{ 1 }); break;
    case RPC_CMD_ALLOC_BUFFER:
        put(data, rpc_msg_alloc_buffer_rsp{ ALIGNMENT,
                                            request_of<rpc_msg_alloc_buffer_req>(command).size });
        break;
    default: break;
    }
}

rpc_client *take_client()
{
    const std::lock_guard<std::mutex> lock(clients_mutex);
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        if (!clients()[i].is_used) {
            clients()[i].is_used = true;
            return &clients()[i];
        }
    }
    return nullptr;
}

} // namespace

bool socket_t::send_data(const void *data, size_t size)
{
    if (is_client) {
        const auto *bytes = static_cast<const uint8_t *>(data);
        command.resize(is_at_command ? 0 : command.size());
        command.insert(command.end(), bytes, bytes + std::min(size, COMMAND_KEPT - command.size()));
        is_at_command = false;
    }
    is_broken = is_broken || !channel.send(channel.arg, data, size);
    return is_client || !is_broken;
}

bool socket_t::recv_data(void *data, size_t size)
{
    is_broken = is_broken || !channel.receive(channel.arg, data, size);
    if (!is_client) {
        return !is_broken;
    }
    if (is_broken && is_at_reply) {
        put(data, reply_size(command));
    } else if (is_broken) {
        make_up_reply(command, data, size);
    }
    is_at_reply = !is_at_reply;
    return true;
}

socket_ptr socket_t::connect(const char *, int port)
{
    if (is_serving) {
        return nullptr;
    }
    auto socket = std::make_shared<socket_t>();
    socket->channel = clients()[port].channel;
    socket->is_client = true;
    return socket;
}

const char *rpc_protocol(void)
{
    static const std::string text = "ggml RPC " + std::to_string(RPC_PROTO_MAJOR_VERSION) + "." +
                                    std::to_string(RPC_PROTO_MINOR_VERSION) + "." +
                                    std::to_string(RPC_PROTO_PATCH_VERSION);
    return text.c_str();
}

rpc_client *rpc__connect(const rpc_channel *channel)
{
    rpc_client *client = nullptr;
    try {
        client = take_client();
        if (client == nullptr) {
            return nullptr;
        }
        const std::string endpoint = "part:" + std::to_string(client - clients());
        client->channel = *channel;
        client->dispatcher = get_dispatcher(endpoint);
        client->reg = ggml_backend_rpc_add_server(endpoint.c_str());
        client->buffer_type = ggml_backend_rpc_buffer_type(endpoint.c_str(), 0);
        return client;
    } catch (const std::exception &) { // There is no memory or no thread.
        if (client != nullptr) {
            rpc__disconnect(client);
        }
        return nullptr;
    }
}

ggml_backend_dev_t rpc__device(const rpc_client *client)
{
    return ggml_backend_reg_dev_get(client->reg, 0);
}

void rpc__disconnect(rpc_client *client)
{
    if (client->dispatcher != nullptr) {
        client->dispatcher->synchronize();
        client->dispatcher.reset();
    }
    const std::lock_guard<std::mutex> lock(clients_mutex);
    client->is_used = false;
}

void rpc__serve(const rpc_channel *channel, ggml_backend_t backend)
{
    is_serving = true;
    try {
        auto socket = std::make_shared<socket_t>();
        socket->channel = *channel;
        rpc_serve_client({ backend }, nullptr, socket);
    } catch (const std::exception &e) { // The part ends, and its head is told so.
        GGML_LOG_ERROR("a part of a split model has failed: %s\n", e.what());
    }
    is_serving = false;
}

#else // The quick build leaves the back end out, and rpc_protocol keeps callers from the rest.

const char *rpc_protocol(void)
{
    return nullptr;
}

rpc_client *rpc__connect(const rpc_channel *)
{
    return nullptr;
}

ggml_backend_dev_t rpc__device(const rpc_client *)
{
    return nullptr;
}

void rpc__disconnect(rpc_client *)
{
}

void rpc__serve(const rpc_channel *, ggml_backend_t)
{
}

#endif
