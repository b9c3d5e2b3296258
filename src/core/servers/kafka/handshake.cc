#include "kafka/handshake.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/log.h"
#include "kafka/api_table.h"
#include "kafka/client_throttle.h"
#include "kafka/frame_reader.h"
#include "kafka/gateway.h"
#include "kafka/handlers/handlers.h"
#include "node/core.h"
#include "node/peer_address.h"
#include "port/close_after.h"
#include "protocol/frame.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"

namespace dlog::kafka {

namespace {

using protocol::ApiKey;
using protocol::ErrorCode;
using Parts = std::vector<port::OutPart>;

constexpr std::string_view kUnverifiable = "the LDAP directory or the controller does not respond";
/// The largest SASL message plus room for the request header.
constexpr std::size_t kFrameBytesMax = sasl::kMessageBytesMax + (4 << 10);

/// The response to one client message.
struct Said {
    Parts parts = {};
    std::optional<Authenticated> client = {};
    /// The reason for closing the connection after this response; empty if it stays open.
    std::string end = {};
};

class FirstRequests {
  public:
    FirstRequests(Gateway& gateway, std::string host, bool is_private)
        : gateway_(gateway),
          sign_in_(gateway.guard(), std::move(host), is_private, /*accepts_capabilities=*/true) {}

    [[nodiscard]] port::Task<Said> handle(const Buffer* frame) {
        if (is_bare_) co_return co_await take_bare(std::string(as_text(frame->view())));
        protocol::Reader reader(frame->view());
        const auto start = protocol::read_request_start(frame->view());
        const auto header =
            start ? protocol::decode_request_header(reader) : std::unexpected(start.error());
        if (!header) co_return Said{.end = "malformed request header"};
        switch (static_cast<ApiKey>(start->api_key)) {
            case ApiKey::kApiVersions:
                co_return co_await tell_versions(*start, frame->view().last(reader.remaining()));
            case ApiKey::kSaslHandshake:
                co_return greet(*start, reader);
            case ApiKey::kSaslAuthenticate:
                co_return co_await authenticate(*start, &reader);
            default:
                co_return Said{.end = "unexpected request before authentication"};
        }
    }

    [[nodiscard]] const ClientSoftware& software() const { return software_; }

  private:
    template <class Response>
    static Parts frame_of(const protocol::RequestStart& start, const Response& response) {
        protocol::Writer writer;
        const auto encoded = protocol::encode_response_frame(writer, start.api_version,
                                                             start.correlation_id, response);
        DLOG_ASSERT(encoded.has_value());
        Parts parts;
        parts.emplace_back(writer.take());
        return parts;
    }
    [[nodiscard]] static std::optional<Authenticated> client_of(Authenticator::StepResult& answer) {
        if (!answer.caller) return std::nullopt;
        return Authenticated{.caller = *std::move(answer.caller), .session = answer.session};
    }
    [[nodiscard]] static bool is_served(const protocol::RequestStart& start) {
        const ApiEntry* const api = find_api(start.api_key);
        return api != nullptr && api->serves(start.api_version);
    }

    port::Task<Said> tell_versions(protocol::RequestStart start, ByteView body) {
        ClientThrottle throttle(gateway_.guard(), {});
        RequestQuota quota = throttle.begin({}, {});
        Response response = co_await handle_api_versions({.core = &gateway_.core(),
                                                          .gateway = &gateway_,
                                                          .api = find_api(start.api_key),
                                                          .version = start.api_version,
                                                          .correlation_id = start.correlation_id,
                                                          .body = body,
                                                          .quota = &quota,
                                                          .software = &software_});
        co_return Said{.parts = std::move(response.parts), .end = std::move(response.broken)};
    }

    Said greet(const protocol::RequestStart& start, protocol::Reader& reader) {
        if (!is_served(start)) return {.end = "unsupported SaslHandshake version"};
        const auto request = protocol::SaslHandshakeRequest::decode(reader, start.api_version);
        if (!request) return {.end = "malformed SaslHandshake request"};
        const auto response = kafka::greet(sign_in_, request->mechanism);
        // After version 0, SASL messages follow without Kafka framing. From version 1 on they use
        // SaslAuthenticate (KIP-152).
        is_bare_ = start.api_version == 0 && response.error_code == ErrorCode::kNone;
        return {.parts = frame_of(start, response),
                .end = response.error_code == ErrorCode::kNone ? "" : "unsupported SASL mechanism"};
    }

    port::Task<Said> authenticate(protocol::RequestStart start, protocol::Reader* reader) {
        if (!is_served(start)) co_return Said{.end = "unsupported SaslAuthenticate version"};
        const auto request = protocol::SaslAuthenticateRequest::decode(*reader, start.api_version);
        if (!request) co_return Said{.end = "malformed SaslAuthenticate request"};
        Authenticator::StepResult answer =
            co_await sign_in_.answer(std::string(as_text(request->auth_bytes)));
        if (answer.outcome == Authenticator::Outcome::kUnverifiable)
            co_return Said{.end = std::string(kUnverifiable)};
        co_return Said{.parts = frame_of(start, response_of(answer)),
                       .client = client_of(answer),
                       .end = error_of(answer) == ErrorCode::kNone ? "" : "authentication failed"};
    }

    port::Task<Said> take_bare(std::string message) {
        Authenticator::StepResult answer = co_await sign_in_.answer(std::move(message));
        if (error_of(answer) != ErrorCode::kNone) co_return Said{.end = "authentication failed"};
        Buffer frame = Buffer::allocate(sizeof(std::uint32_t) + answer.message.size());
        store_big_endian(frame.mutable_data(), static_cast<std::uint32_t>(answer.message.size()));
        std::ranges::copy(answer.message, frame.mutable_data() + sizeof(std::uint32_t));
        Said said{.client = client_of(answer)};
        said.parts.emplace_back(std::move(frame));
        co_return said;
    }

    Gateway& gateway_;
    Authenticator sign_in_;
    bool is_bare_ = false;
    ClientSoftware software_;
};

}  // namespace

port::Task<std::optional<Authenticated>> authenticate_client(Gateway* gateway,
                                                             port::Connection* connection,
                                                             bool is_private) {
    node::Core& core = gateway->core();
    const Instant deadline = core.ports.clock.now() + core.config.sign_in.limit;
    const port::CloseAtStop at_stop(core.stopping, *connection);
    const port::CloseAfter closer(core.ports.clock, *connection, core.config.sign_in.limit);
    FrameReader reader(*connection, gateway->guard().budget, kFrameBytesMax);
    // All unauthenticated clients use one share of the memory budget together.
    reader.charge_to("");
    FirstRequests requests(*gateway, node::address_of_peer(connection->peer()), is_private);
    std::string end;
    while (end.empty()) {
        Frame frame;
        if (!reader.take(frame)) {
            auto next = co_await reader.next();
            if (!next) {
                end = next.error() == FrameEnd::kBadLength ? "invalid request length"
                                                           : "the client disconnected";
                break;
            }
            frame = *std::move(next);
        }
        Said said = co_await requests.handle(&frame.bytes);
        end = std::move(said.end);
        if (!said.parts.empty() && !co_await connection->write(std::move(said.parts))) {
            end = "the client disconnected";
        }
        if (said.client && end.empty()) {
            said.client->unread = reader.take_unread();
            said.client->software = requests.software();
            co_return std::move(said.client);
        }
    }
    const bool is_late = core.ports.clock.now() >= deadline;
    if (core.metrics.connections_not_signed_in++ % 100 == 0) {
        core.ports.log.warn("closed an unauthenticated connection",
                            {{"peer", connection->peer()},
                             {"reason", is_late ? "authentication timed out" : end},
                             {"closed", core.metrics.connections_not_signed_in}});
    }
    co_return std::nullopt;
}

}  // namespace dlog::kafka
