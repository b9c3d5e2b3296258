#include "kafka/internal_net.h"

#include <cstdint>
#include <cstring>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/parse_number.h"
#include "control/caller_fields.h"
#include "control/messages/node_calls.h"
#include "kafka/frame_reader.h"
#include "kafka/gateway.h"
#include "node/core.h"
#include "port/clock.h"
#include "port/pipe.h"
#include "port/spawn.h"
#include "port/sync.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::kafka {

using port::NetError;
using port::NetResult;
using port::Task;

namespace {

constexpr std::string_view kHostPrefix = "node-";
/// The timeout of a request to another node. When it expires, the connection fails.
constexpr Duration kCallMax = seconds(60);

std::optional<NodeId> node_at(const port::Endpoint& endpoint) {
    if (!endpoint.host.starts_with(kHostPrefix)) return std::nullopt;
    const std::string_view digits = std::string_view(endpoint.host).substr(kHostPrefix.size());
    std::int32_t number = -1;
    if (!parse_into(digits, number) || number < 0) return std::nullopt;
    return NodeId(number);
}

/// Returns a frame's size including its prefix, or nothing if the prefix is incomplete.
std::optional<std::size_t> frame_size(ByteView bytes) {
    if (bytes.size() < kLengthBytes) return std::nullopt;
    return kLengthBytes + load_big_endian<std::uint32_t>(bytes.data());
}

port::ConnectionPtr open_pipe(Gateway& gateway, access::Caller caller) {
    node::Core& core = gateway.core();
    port::Pipe pipe = port::make_pipe(core.ports.disk, core.ports.spawn,
                                      caller.host.empty() ? "inner" : caller.host);
    gateway.receive({.connection = std::move(pipe.server),
                     .admission = {},
                     .listener = &inner_listener(),
                     .caller = std::move(caller)});
    return std::move(pipe.client);
}

/// A connection that sends each request as an RPC to another node. Like a socket, it breaks when
/// that node restarts, because the new process may serve other API versions.
class CalledNode final : public port::Connection {
  public:
    CalledNode(node::Core& core, NodeId node, const access::Caller& caller)
        : state_(std::make_shared<State>(core, node, caller)),
          peer_(std::string(kHostPrefix) + std::to_string(node.value)) {}
    CalledNode(const CalledNode&) = delete;
    CalledNode& operator=(const CalledNode&) = delete;
    ~CalledNode() override { CalledNode::close(); }

    Task<NetResult<std::size_t>> read(MutableBytes into) override {
        State& state = *state_;
        while (state.answers.empty() && !state.is_closed && !state.is_broken) {
            co_await state.changed.wait();
        }
        if (state.is_closed) co_return std::unexpected(NetError::kClosed);
        if (state.answers.empty()) co_return std::unexpected(NetError::kReset);
        Buffer& front = state.answers.front();
        const std::size_t size = std::min(front.size(), into.size());
        std::memcpy(into.data(), front.data(), size);
        front = front.slice(size, front.size() - size);
        if (front.empty()) state.answers.pop_front();
        co_return size;
    }

    Task<NetResult<void>> write(std::vector<port::OutPart> parts) override {
        State& state = *state_;
        if (state.is_closed) co_return std::unexpected(NetError::kClosed);
        if (state.is_broken) co_return std::unexpected(NetError::kReset);
        for (const port::OutPart& part : parts) {
            const ByteView bytes = std::get<Buffer>(part).view();
            state.unsent.insert(state.unsent.end(), bytes.begin(), bytes.end());
        }
        if (!state.is_calling) state.core.ports.spawn.spawn(call(state_));
        co_return {};
    }

    void close() override {
        const std::shared_ptr<State> state = state_;
        state->is_closed = true;
        state->changed.notify_all();
    }
    void leave() override { close(); }
    [[nodiscard]] const std::string& peer() const override { return peer_; }

  private:
    struct State {
        State(node::Core& from, NodeId node, const access::Caller& speaker)
            : core(from), to(node), caller(speaker) {}
        node::Core& core;
        const NodeId to;
        const access::Caller caller;
        /// The process that sent the first response.
        std::optional<std::uint64_t> incarnation;
        std::vector<std::uint8_t> unsent;
        std::deque<Buffer> answers;
        port::Notifier changed;
        bool is_calling = false;
        bool is_broken = false;
        bool is_closed = false;
    };

    static Buffer next_call(State& state, std::size_t size) {
        control::InnerCall call;
        control::put_caller(call, state.caller);
        call.frame = ByteView(state.unsent).first(size);
        Buffer body = replicas::encode_body(std::move(call));
        state.unsent.erase(state.unsent.begin(),
                           state.unsent.begin() + static_cast<std::ptrdiff_t>(size));
        return body;
    }

    static Task<void> call(std::shared_ptr<State> state) {
        const port::Gate::Hold hold = state->core.work.enter();
        auto& links = state->core.shared.cluster->at(state->core.id()).links();
        const auto incarnation = [&] { return links.peers().of(state->to).incarnation; };
        state->is_calling = true;
        while (!state->is_closed && !state->is_broken) {
            const auto size = frame_size(state->unsent);
            if (!size || state->unsent.size() < *size) break;
            const Instant deadline = state->core.ports.clock.now() + kCallMax;
            std::optional<Buffer> answer;
            if (state->incarnation.value_or(incarnation()) == incarnation()) {
                auto response = co_await links.call(state->to, replicas::kInnerCall,
                                                    next_call(*state, *size), deadline);
                if (response) answer = *std::move(response);
            }
            if (answer) {
                if (!state->incarnation) state->incarnation = incarnation();
                state->answers.push_back(*std::move(answer));
            } else {
                state->is_broken = true;
            }
            state->changed.notify_all();
        }
        state->is_calling = false;
    }

    const std::shared_ptr<State> state_;
    const std::string peer_;
};

}  // namespace

const node::Listener& inner_listener() {
    static const node::Listener listener{.name = "INNER", .listen = {}, .advertised = {}};
    return listener;
}

port::Endpoint inner_address(NodeId node) {
    return {.host = std::string(kHostPrefix) + std::to_string(node.value), .port = 1};
}

Task<NetResult<port::ListenerPtr>> InternalNet::listen(port::Endpoint /*endpoint*/) {
    co_return std::unexpected(NetError::kDenied);
}

bool InternalNet::adopt(port::Connection& /*connection*/) {
    return false;
}

Task<NetResult<port::ConnectionPtr>> InternalNet::connect(port::Endpoint endpoint) {
    node::Core& core = gateway_.core();
    const std::optional<NodeId> node = node_at(endpoint);
    if (!node) co_return std::unexpected(NetError::kUnknownHost);
    if (core.stopping.is_raised()) co_return std::unexpected(NetError::kClosed);
    if (*node == core.config.node_id) co_return open_pipe(gateway_, caller_);
    if (core.shared.cluster == nullptr) co_return std::unexpected(NetError::kUnreachable);
    co_return std::make_unique<CalledNode>(core, *node, caller_);
}

Task<std::optional<Buffer>> exchange_on(port::Connection* connection, Buffer frame) {
    std::vector<port::OutPart> request;
    request.emplace_back(std::move(frame));
    const auto written = co_await connection->write(std::move(request));
    if (!written) co_return std::nullopt;
    std::uint8_t head[kLengthBytes];
    const auto has_head = co_await port::read_exactly(*connection, head);
    if (!has_head || !*has_head) co_return std::nullopt;
    Buffer response = Buffer::allocate(*frame_size(head));
    std::memcpy(response.mutable_data(), head, kLengthBytes);
    const auto has_rest =
        co_await port::read_exactly(*connection, response.mutable_view().subspan(kLengthBytes));
    if (!has_rest || !*has_rest) co_return std::nullopt;
    co_return response;
}

Task<std::optional<Buffer>> answer_inner_call(node::Core& core, Buffer question) {
    auto call = replicas::decode_body<control::InnerCall>(question.view());
    auto principal = call ? access::parse_principal(call->principal) : std::nullopt;
    if (!principal || core.view == nullptr || core.stopping.is_raised()) co_return std::nullopt;
    if (frame_size(call->frame) != call->frame.size()) co_return std::nullopt;
    const port::ConnectionPtr connection =
        open_pipe(core.part<Gateway>(), control::take_caller(*call, *std::move(principal)));
    co_return co_await exchange_on(connection.get(), question.slice_of(call->frame));
}

}  // namespace dlog::kafka
