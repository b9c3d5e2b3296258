/// A Kafka protocol connection to one broker. It sends any request struct and returns the response,
/// using the highest version that both sides support.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/result.h"
#include "base/time.h"
#include "client/authentication.h"
#include "client/channel.h"
#include "client/error.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/task.h"
#include "protocol/api.h"
#include "protocol/frame.h"

namespace dlog::client {

struct ConnectionConfig {
    std::string client_id = "dlog";
    /// The total time allowed to connect, negotiate API versions and authenticate.
    Duration connect_timeout = seconds(10);
    /// nullptr: the client does not authenticate.
    AuthenticatorPtr sign_in = nullptr;
    /// Returns why TLS last rejected a broker, for error messages. The function may be empty.
    std::function<std::string()> why_denied = nullptr;
};

/// A response together with the frame that its `bytes` and `records` fields point into.
template <class Message>
struct RawResponse {
    Message message;
    Buffer frame;
    std::int16_t version = 0;

    [[nodiscard]] const Message* operator->() const { return &message; }
    [[nodiscard]] Message* operator->() { return &message; }
};

/// Options for sending one request.
struct CallOptions {
    Instant deadline = kNever;
    /// The highest version to use.
    std::int16_t version_max = INT16_MAX;
    /// The buffers for the request's `Records::external(size, token)`, indexed by token.
    std::vector<Buffer> externals = {};
    /// True for SASL requests. Other requests wait for them.
    bool is_sign_in = false;
};

/// Belongs to one core. Calls may overlap: requests are pipelined, and responses arrive in order.
/// The connection reauthenticates before its session expires (KIP-368); other requests wait
/// meanwhile.
class Connection : public std::enable_shared_from_this<Connection> {
  public:
    [[nodiscard]] static port::Task<Result<std::shared_ptr<Connection>>> open(
        const port::Ports* ports, port::Endpoint endpoint, ConnectionConfig config);
    explicit Connection(std::shared_ptr<Channel> channel, std::string client_id)
        : channel_(std::move(channel)), client_id_(std::move(client_id)) {}
    Connection(const Connection&) = delete;
    Connection& operator=(const Connection&) = delete;
    ~Connection() {
        channel_->close({.kind = ErrorKind::kDisconnected, .detail = channel_->peer()});
    }

    /// Returns the version used to send `Request`, or an error if the client and the broker have no
    /// version in common.
    template <class Request>
    [[nodiscard]] Result<std::int16_t> version_of(std::int16_t version_max = INT16_MAX) const {
        const std::int16_t highest =
            std::min(version_max, protocol::api_info(Request::kKey).highest_stable_version());
        return choose_version(Request::kKey, Request::kLowestVersion, highest);
    }

    template <class Request>
    [[nodiscard]] port::Task<Result<RawResponse<typename Request::Response>>> call(
        Request request, CallOptions options) {
        using Response = typename Request::Response;
        DLOG_CO_TRY_ASSIGN(const std::int16_t version, version_of<Request>(options.version_max));
        const std::shared_ptr<Channel> channel = channel_;
        if (!options.is_sign_in) reauthenticate_if_due();
        const std::int32_t id = channel->next_correlation_id();
        DLOG_CO_TRY_ASSIGN(auto parts, encode(request, version, id, options.externals));
        DLOG_CO_TRY_ASSIGN(
            Buffer frame,
            co_await channel->exchange(id, std::move(parts), options.deadline, options.is_sign_in));
        protocol::Reader reader(frame.view());
        const auto header = protocol::decode_response_header(reader, Request::kKey, version);
        if (!header) co_return unexpected(bad_response(Request::kKey, header.error()));
        auto message = protocol::decode_body<Response>(reader, version);
        if (!message) co_return unexpected(bad_response(Request::kKey, message.error()));
        co_return RawResponse<Response>{*std::move(message), std::move(frame), version};
    }

    /// Sends a request that has no response (Produce with acks=0).
    template <class Request>
    [[nodiscard]] port::Task<Result<void>> send(Request request, CallOptions options) {
        DLOG_CO_TRY_ASSIGN(const std::int16_t version, version_of<Request>(options.version_max));
        const std::shared_ptr<Channel> channel = channel_;
        reauthenticate_if_due();
        const std::int32_t id = channel->next_correlation_id();
        DLOG_CO_TRY_ASSIGN(auto parts, encode(request, version, id, options.externals));
        co_return co_await channel->send(std::move(parts));
    }

    /// Stops reading after the next response, so that `take_stream` can hand over the connection.
    void detach_after_response() { channel_->detach_after_response(); }
    [[nodiscard]] port::ConnectionPtr take_stream() { return channel_->take_stream(); }

    /// Ends all pending calls with kClosed.
    void close() { channel_->close({.kind = ErrorKind::kClosed, .detail = channel_->peer()}); }
    [[nodiscard]] bool is_open() const { return channel_->is_open(); }
    [[nodiscard]] const std::string& peer() const { return channel_->peer(); }
    [[nodiscard]] const port::Ports& ports() const { return channel_->ports(); }

  private:
    struct ServedApi {
        std::int16_t key = 0;
        std::int16_t lowest = 0;
        std::int16_t highest = 0;
    };

    template <class Request>
    [[nodiscard]] Result<std::vector<port::OutPart>> encode(
        const Request& request, std::int16_t version, std::int32_t correlation_id,
        std::span<const Buffer> externals) const {
        protocol::Writer writer;
        const auto encoded =
            protocol::encode_request_frame(writer, version, correlation_id, client_id_, request);
        if (!encoded) return unexpected(bad_request(encoded.error()));
        return join(writer, externals);
    }
    /// Returns the written bytes with the external buffers spliced in.
    [[nodiscard]] static std::vector<port::OutPart> join(protocol::Writer& writer,
                                                         std::span<const Buffer> externals);
    [[nodiscard]] static Error bad_request(const protocol::Error& error);
    [[nodiscard]] Error bad_response(protocol::ApiKey key, const protocol::Error& error) const;
    [[nodiscard]] Result<std::int16_t> choose_version(protocol::ApiKey key, std::int16_t lowest,
                                                      std::int16_t highest) const;
    port::Task<Result<void>> negotiate_versions(Instant deadline);
    port::Task<Result<bool>> request_api_versions(std::int16_t version, Instant deadline);
    /// Starts reauthentication if it is due.
    void reauthenticate_if_due();
    static port::Task<void> renew(std::shared_ptr<Connection> self);
    void signed_in(Duration lifetime);

    std::shared_ptr<Channel> channel_;
    const std::string client_id_;
    std::vector<ServedApi> served_;
    AuthenticatorPtr sign_in_;
    Instant renew_at_ = kNever;
};

using ConnectionPtr = std::shared_ptr<Connection>;

}  // namespace dlog::client
