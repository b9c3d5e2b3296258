/// A client's connection to the node that it needs, in Kafka's protocol and nothing more: no
/// retries of its own.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "port/clock.h"
#include "port/net.h"
#include "port/ports.h"
#include "protocol/frame.h"
#include "protocol/messages/find_coordinator.h"
#include "protocol/messages/metadata.h"

namespace dlog::simtest {

template <class Message>
struct Reply {
    Message message;
    Buffer frame;  ///< the views of the message point into it
};

/// Where the nodes serve clients: node 1 first.
using Nodes = std::vector<port::Endpoint>;

/// Which of the nodes a client needs: the leader of a partition, the coordinator of a group or of a
/// transactional id, or any.
struct Aim {
    std::string topic = {};
    std::int32_t partition = 0;
    /// If it is not zero, only nodes that know the name as this topic are asked. A node that is
    /// late with the metadata may still know an earlier topic.
    TopicId topic_id = {};
    std::string group = {};
    std::string transactional_id = {};
};

/// One at a time uses it. An answer that does not come within the time limit ends the connection,
/// as it does in Kafka's clients.
class Wire {
  public:
    static constexpr Duration kAnswerLimit = seconds(8);

    /// `nodes` outlives it.
    Wire(const port::Ports& ports, const Nodes& nodes, Aim aim = {})
        : ports_(ports), nodes_(nodes), aim_(std::move(aim)), alarm_(*this) {}
    Wire(const port::Ports&, const Nodes&&, Aim = {}) = delete;
    Wire(const Wire&) = delete;
    Wire& operator=(const Wire&) = delete;

    [[nodiscard]] bool is_open() const { return connection_ != nullptr; }
    [[nodiscard]] const port::Ports& ports() const { return ports_; }
    void drop() { connection_.reset(); }
    /// The node said that another one is needed, or may have.
    void look_again() {
        if (nodes_.size() > 1) drop();
    }

    /// Connects unless it is connected; false when the node that is needed is not to be had now.
    static port::Task<bool> open(Wire& self) {
        if (self.is_open()) co_return true;
        const std::size_t first = self.next_node_++ % self.nodes_.size();
        if (!co_await connect(self, first)) co_return false;
        if (self.nodes_.size() == 1) co_return true;
        std::int32_t needed = static_cast<std::int32_t>(first) + 1;
        if (!self.aim_.topic.empty()) needed = co_await find_leader(self);
        if (!self.aim_.group.empty() || !self.aim_.transactional_id.empty()) {
            needed = co_await find_coordinator(self);
        }
        if (needed == static_cast<std::int32_t>(first) + 1 && self.is_open()) co_return true;
        self.drop();
        if (needed < 1) co_return false;
        if (!co_await connect(self, static_cast<std::size_t>(needed) - 1)) co_return false;
        if (self.aim_.topic_id.is_zero()) co_return true;
        // A node that has answered with this topic may not go back to the earlier one.
        if (co_await find_leader(self) == kOtherTopic) self.drop();
        co_return self.is_open();
    }

    /// False when the connection ended; it is dropped then.
    template <class Request>
    static port::Task<bool> send(Wire& self, std::int16_t version, Request request) {
        protocol::Writer writer;
        const auto encoded = protocol::encode_request_frame(writer, version, ++self.correlation_id_,
                                                            std::string("simulation"), request);
        DLOG_ASSERT(encoded.has_value());
        std::vector<port::OutPart> parts;
        parts.emplace_back(writer.take());
        self.ports_.clock.arm(self.alarm_, self.ports_.clock.now() + kAnswerLimit);
        const auto written = co_await self.connection_->write(std::move(parts));
        self.ports_.clock.disarm(self.alarm_);
        if (!written) self.drop();
        co_return written.has_value();
    }

    /// The answer to the oldest request that has none; nothing when the connection ended, or when
    /// what came is no such answer, which `is_garbled` tells.
    template <class Response>
    static port::Task<std::optional<Reply<Response>>> receive(Wire& self, std::int16_t version) {
        std::uint8_t length[4];
        std::optional<Buffer> frame;
        self.ports_.clock.arm(self.alarm_, self.ports_.clock.now() + kAnswerLimit);
        const auto has_length = co_await port::read_exactly(*self.connection_, length);
        if (has_length && *has_length) {
            frame = Buffer::allocate(load_big_endian<std::uint32_t>(length));
            const auto has_frame =
                co_await port::read_exactly(*self.connection_, frame->mutable_view());
            if (!has_frame || !*has_frame) frame.reset();
        }
        self.ports_.clock.disarm(self.alarm_);
        if (!frame) {
            self.drop();
            co_return std::nullopt;
        }
        protocol::Reader reader(frame->view());
        const auto header = protocol::decode_response_header(reader, Response::kKey, version);
        if (header && header->correlation_id == ++self.answered_) {
            auto body = protocol::decode_body<Response>(reader, version);
            if (body) co_return Reply<Response>{*std::move(body), *std::move(frame)};
        }
        self.is_garbled_ = true;
        self.drop();
        co_return std::nullopt;
    }

    template <class Request>
    static port::Task<std::optional<Reply<typename Request::Response>>> call(Wire& self,
                                                                             std::int16_t version,
                                                                             Request request) {
        if (!co_await open(self)) co_return std::nullopt;
        if (!co_await send(self, version, std::move(request))) co_return std::nullopt;
        co_return co_await receive<typename Request::Response>(self, version);
    }

    /// An answer came that was none: the node is wrong.
    [[nodiscard]] bool is_garbled() const { return is_garbled_; }

  private:
    static port::Task<bool> connect(Wire& self, std::size_t node) {
        auto connected = co_await self.ports_.net.connect(self.nodes_.at(node));
        if (!connected) co_return false;
        self.connection_ = *std::move(connected);
        self.correlation_id_ = 0;
        self.answered_ = 0;
        co_return true;
    }

    static constexpr std::int32_t kOtherTopic = -2;

    /// Returns -1 if no leader is known, and `kOtherTopic` if the name stands for another topic.
    static port::Task<std::int32_t> find_leader(Wire& self) {
        protocol::MetadataRequest request;
        request.topics.emplace().emplace_back().name = self.aim_.topic;
        const auto reply = co_await call(self, 12, std::move(request));
        if (!reply) co_return -1;
        const auto& topic = reply->message.topics.at(0);
        const bool is_any = self.aim_.topic_id.is_zero();
        if (!is_any && topic.topic_id != self.aim_.topic_id) co_return kOtherTopic;
        const auto& partitions = topic.partitions;
        const auto at = static_cast<std::size_t>(self.aim_.partition);
        co_return at < partitions.size() ? partitions[at].leader_id : -1;
    }

    static port::Task<std::int32_t> find_coordinator(Wire& self) {
        protocol::FindCoordinatorRequest request;
        const bool is_group = !self.aim_.group.empty();
        request.key_type = is_group ? 0 : 1;
        request.coordinator_keys = {is_group ? self.aim_.group : self.aim_.transactional_id};
        const auto reply = co_await call(self, 4, std::move(request));
        co_return reply ? reply->message.coordinators.at(0).node_id : -1;
    }

    class Alarm final : public port::Timer {
      public:
        explicit Alarm(Wire& owner) : owner_(owner) {}
        void fired() override {
            if (owner_.connection_ != nullptr) owner_.connection_->close();
        }

      private:
        Wire& owner_;
    };

    const port::Ports& ports_;
    const Nodes& nodes_;
    const Aim aim_;
    std::size_t next_node_ = 0;
    port::ConnectionPtr connection_;
    std::int32_t correlation_id_ = 0;
    std::int32_t answered_ = 0;
    bool is_garbled_ = false;
    Alarm alarm_;
};

}  // namespace dlog::simtest
