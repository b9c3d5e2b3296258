#include "client/connection.h"

#include "base/assert.h"
#include "base/format_version.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "protocol/messages/api_versions.h"

namespace dlog::client {

namespace {

/// ApiVersions 4 only changes how features are reported, and 5 adds a check of the cluster id.
constexpr std::int16_t kVersionsVersion = 3;

std::string fault_text(protocol::ApiKey key, const protocol::Error& error) {
    return std::string(protocol::api_name(key)) + ": " + error.text();
}

/// DLog's own requests, and the data that tools copy with them, depend on the format version.
Result<void> check_format(const protocol::ApiVersionsResponse& response, const std::string& peer) {
    const auto version_of = [&](std::string_view name) {
        for (const auto& feature : response.supported_features) {
            if (feature.name == name) return int{feature.max_version};
        }
        return 0;
    };
    if (version_of("dlog.version") == 0 || version_of("dlog.format") == kFormatVersion) return {};
    return refused("the node at " + peer +
                   " has another format version: use its own dlog, and see "
                   "\"Move data between formats\" in docs/guides/cluster/install.md");
}

}  // namespace

port::Task<Result<std::shared_ptr<Connection>>> Connection::open(const port::Ports* ports,
                                                                 port::Endpoint endpoint,
                                                                 ConnectionConfig config) {
    const Instant deadline = ports->clock.now() + config.connect_timeout;
    DLOG_CO_TRY_ASSIGN(auto channel, co_await Channel::open(ports, std::move(endpoint), deadline,
                                                            std::move(config.why_denied)));
    auto connection = std::make_shared<Connection>(std::move(channel), std::move(config.client_id));
    DLOG_CO_TRY(co_await connection->negotiate_versions(deadline));
    if (config.sign_in != nullptr) {
        connection->sign_in_ = config.sign_in;
        DLOG_CO_TRY_ASSIGN(const Duration lifetime,
                           co_await sign_in(connection.get(), config.sign_in, deadline));
        connection->signed_in(lifetime);
    }
    co_return connection;
}

/// Schedules reauthentication at a random 85 to 95% of the lifetime, as Kafka's clients do, so that
/// connections do not all renew at once.
void Connection::signed_in(Duration lifetime) {
    renew_at_ = kNever;
    if (lifetime.ns == 0) return;
    const auto percent = static_cast<std::int64_t>(85 + ports().entropy.next() % 11);
    renew_at_ = ports().clock.now() + Duration{lifetime.ns / 100 * percent};
}

void Connection::reauthenticate_if_due() {
    if (renew_at_ == kNever || ports().clock.now() < renew_at_ || !is_open()) return;
    renew_at_ = kNever;
    channel_->hold();
    ports().spawn.spawn(renew(shared_from_this()));
}

/// Reauthentication has no deadline: the waiting requests have their own, and the broker first
/// responds to all earlier requests, which may take long.
port::Task<void> Connection::renew(std::shared_ptr<Connection> self) {
    const auto lifetime = co_await sign_in(self.get(), self->sign_in_, kNever);
    if (!lifetime) {
        self->channel_->close(lifetime.error());
        co_return;
    }
    self->signed_in(*lifetime);
    self->channel_->release();
}

/// A broker that does not support the requested version responds in version 0, with the versions
/// that it supports (KIP-511).
port::Task<Result<void>> Connection::negotiate_versions(Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const bool is_done,
                       co_await request_api_versions(kVersionsVersion, deadline));
    if (is_done) co_return Result<void>();
    DLOG_CO_TRY_ASSIGN(const bool is_done_now, co_await request_api_versions(0, deadline));
    if (is_done_now) co_return Result<void>();
    co_return unexpected(
        Error{.kind = ErrorKind::kUnsupported,
              .detail = channel_->peer() + " does not support ApiVersions; is it a Kafka broker?"});
}

/// Returns false if the broker rejects this version.
port::Task<Result<bool>> Connection::request_api_versions(std::int16_t version, Instant deadline) {
    protocol::ApiVersionsRequest request;
    request.client_software_name = version >= 3 ? "dlog" : "";
    request.client_software_version = version >= 3 ? "1" : "";
    const std::int32_t id = channel_->next_correlation_id();
    DLOG_CO_TRY_ASSIGN(auto parts, encode(request, version, id, {}));
    DLOG_CO_TRY_ASSIGN(const Buffer frame,
                       co_await channel_->exchange(id, std::move(parts), deadline));
    constexpr std::size_t kHeaderBytes = 4;  // header version 0, whatever the request's version
    const ByteView body = frame.view().subspan(kHeaderBytes);
    const bool is_rejected =
        body.size() >= 2 && load_big_endian<std::int16_t>(body.data()) ==
                                static_cast<std::int16_t>(protocol::ErrorCode::kUnsupportedVersion);
    if (is_rejected) co_return false;
    protocol::Reader reader(body);
    const auto response = protocol::decode_body<protocol::ApiVersionsResponse>(reader, version);
    if (!response) co_return unexpected(bad_response(request.kKey, response.error()));
    if (response->error_code != protocol::ErrorCode::kNone) {
        co_return unexpected(broker_error(response->error_code, channel_->peer()));
    }
    DLOG_CO_TRY(check_format(*response, channel_->peer()));
    served_.clear();
    for (const auto& api : response->api_keys) {
        served_.push_back({api.api_key, api.min_version, api.max_version});
    }
    co_return true;
}

Result<std::int16_t> Connection::choose_version(protocol::ApiKey key, std::int16_t lowest,
                                                std::int16_t highest) const {
    for (const ServedApi& api : served_) {
        if (api.key != static_cast<std::int16_t>(key)) continue;
        const std::int16_t version = std::min(highest, api.highest);
        if (version >= lowest && version >= api.lowest) return version;
        return unexpected(Error{.kind = ErrorKind::kUnsupported,
                                .detail = std::string(protocol::api_name(key)) +
                                          ": no version in common with the broker"});
    }
    return unexpected(
        Error{.kind = ErrorKind::kUnsupported,
              .detail = std::string(protocol::api_name(key)) + " is not served by " + peer()});
}

std::vector<port::OutPart> Connection::join(protocol::Writer& writer,
                                            std::span<const Buffer> externals) {
    const std::vector<protocol::Splice> splices = writer.splices();
    const Buffer written = writer.take();
    std::vector<port::OutPart> parts;
    std::size_t position = 0;
    for (const protocol::Splice& splice : splices) {
        DLOG_ASSERT(splice.token < externals.size(), splice.token, externals.size());
        DLOG_ASSERT(externals[splice.token].size() == splice.size);
        if (splice.position > position) {
            parts.emplace_back(written.slice(position, splice.position - position));
        }
        parts.emplace_back(externals[splice.token]);
        position = splice.position;
    }
    if (position < written.size()) {
        parts.emplace_back(written.slice(position, written.size() - position));
    }
    return parts;
}

Error Connection::bad_request(const protocol::Error& error) {
    return {.kind = ErrorKind::kBadRequest, .detail = error.text()};
}

Error Connection::bad_response(protocol::ApiKey key, const protocol::Error& error) const {
    return {.kind = ErrorKind::kBadResponse,
            .detail = fault_text(key, error) + " (from " + peer() + ")"};
}

}  // namespace dlog::client
