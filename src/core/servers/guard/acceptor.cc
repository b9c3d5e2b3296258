#include "guard/acceptor.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "guard/proxy_header.h"
#include "metadata/client_quotas.h"
#include "node/core.h"
#include "node/peer_address.h"
#include "port/close_after.h"
#include "port/proxied_connection.h"
#include "port/spawn.h"

namespace dlog::guard {

namespace {

/// Identifiers of the rate limiters for connections. Those for a protocol's requests have lower
/// numbers.
constexpr std::uint64_t kAddressMeters = 1001;
constexpr std::uint64_t kNodeMeter = 1002;

/// The TLS handshake timeout, and the maximum number of concurrent handshakes.
constexpr Duration kIntroductionMax = seconds(10);
constexpr std::size_t kHandshakesMax = 256;
/// The gateway allows a peer half as many, but an aborted connection still counts here while its
/// Fetch waits.
constexpr std::uint32_t kTunnelConnectionsMax = 512;

/// Delays, then closes, a connection that exceeded its address's connection rate, as Kafka does. If
/// it were closed immediately, the client would reconnect immediately.
port::Task<void> close_later(node::Core* core, port::ConnectionPtr connection, Admission admission,
                             Duration wait) {
    const port::Gate::Hold hold = core->work.enter();
    // The connection stays open and counted during the delay.
    const Admission place = std::move(admission);
    const port::ConnectionPtr open = std::move(connection);
    port::Clock& clock = core->ports.clock;
    const Instant deadline = clock.now() + std::min(wait, seconds(1));
    (void)co_await core->stopping.pause_until(clock, deadline);
}

void note_rejected(node::Core& core, std::uint64_t& counter, std::string_view peer,
                   std::string_view limit) {
    if (counter++ % 100 != 0) return;
    core.ports.log.warn("rejected connections: a limit was reached",
                        {{"peer", peer}, {"limit", limit}, {"refused", counter}});
}

/// Returns the maximum number of open connections for the address.
std::uint32_t limit_of(const node::NodeConfig& config, std::string_view address) {
    const auto own = config.connections_per_ip_overrides.find(address);
    return own == config.connections_per_ip_overrides.end() ? config.connections_per_ip_max
                                                            : own->second;
}

port::Task<ProxyResult<ProxiedClient>> read_proxy_header(node::Core* core,
                                                         port::Connection* connection) {
    const port::CloseAtStop at_stop(core->stopping, *connection);
    const port::CloseAfter closer(core->ports.clock, *connection, kIntroductionMax);
    constexpr std::string_view kIncomplete = "the PROXY header is incomplete";
    std::array<std::uint8_t, kProxyHeaderBytesMax> bytes{};
    const MutableBytes prefix = MutableBytes(bytes).first(kProxyPrefixBytes);
    const auto has_prefix = co_await port::read_exactly(*connection, prefix);
    if (!has_prefix.value_or(false)) co_return std::unexpected(kIncomplete);
    DLOG_CO_TRY_ASSIGN(const std::size_t size, parse_proxy_prefix(prefix));
    const MutableBytes body = MutableBytes(bytes).subspan(kProxyPrefixBytes, size);
    const auto has_body = co_await port::read_exactly(*connection, body);
    if (!has_body.value_or(false)) co_return std::unexpected(kIncomplete);
    co_return parse_proxy_body(body);
}

}  // namespace

void count_handshake(node::Core& core, const port::Agreement& agreement) {
    ++core.metrics.tls_connections["version=\"" + agreement.version + "\",cipher=\"" +
                                   agreement.cipher + "\",group=\"" + agreement.group +
                                   "\",signature=\"" + agreement.signature + "\""];
}

port::Task<port::NetResult<port::Endpoint>> Acceptor::listen(node::Listener listener) {
    auto listening = co_await guard_.net_of(listener).listen(std::move(listener.listen));
    if (!listening) co_return std::unexpected(listening.error());
    listeners_.push_back(*std::move(listening));
    co_return listeners_.back()->endpoint();
}

void Acceptor::open(const std::vector<node::Listener>& listeners) {
    DLOG_ASSERT(listeners.size() <= listeners_.size(), listeners.size(), listeners_.size());
    for (std::size_t i = 0; i < listeners.size(); ++i) {
        guard_.core.ports.spawn.spawn(accept_connections(this, listeners_[i].get(), &listeners[i]));
    }
}

bool AcceptedClient::is_private() const {
    return is_encrypted(listener->protocol) || listener->is_for_owner || listener->is_for_tunnel ||
           caller.host == "::1" || caller.host.starts_with("127.");
}

void Acceptor::close() {
    for (const port::ListenerPtr& listener : listeners_) listener->close();
    handshakes_.close_all();
}

port::Task<void> Acceptor::drain() {
    while (work_.held() > 0) co_await work_.left().wait();
}

std::expected<Admission, LimitReached> Acceptor::count_in(const std::string& peer,
                                                          std::uint32_t per_address_max) {
    node::Core& core = guard_.core;
    std::optional<Admission> admission = guard_.node.connections.enter(core.config.connections_max);
    if (!admission) {
        note_rejected(core, core.metrics.connections_over_max, peer, "max.connections");
        return std::unexpected(LimitReached{.limit = "max.connections"});
    }
    const std::string address = node::address_of_peer(peer);
    if (!guard_.node.connections.count_address(
            *admission, address, std::min(limit_of(core.config, address), per_address_max))) {
        note_rejected(core, core.metrics.connections_over_ip_max, peer, "max.connections.per.ip");
        return std::unexpected(LimitReached{.limit = "max.connections.per.ip"});
    }
    const metadata::ClientQuotas* quotas = core.view->state().client_quotas().get();
    const auto rate = quotas == nullptr
                          ? std::nullopt
                          : quotas->find_of_address(metadata::kConnectionCreationRate, address);
    if (!rate) return *std::move(admission);
    QuotaMeters& meters = *guard_.node.meters;
    const Duration wait = meters.try_charge(meters.key_of(kAddressMeters, address, {}),
                                            cost_of(1, *rate), core.ports.clock.now());
    if (wait == Duration{}) return *std::move(admission);
    note_rejected(core, core.metrics.connections_over_ip_rate, peer, "connection_creation_rate");
    return std::unexpected(LimitReached{
        .limit = "connection_creation_rate", .wait = wait, .place = *std::move(admission)});
}

std::optional<Admission> Acceptor::admit(port::ConnectionPtr& connection,
                                         std::uint32_t per_address_max) {
    auto admission = count_in(connection->peer(), per_address_max);
    if (admission) return *std::move(admission);
    LimitReached& reached = admission.error();
    if (reached.wait.ns > 0) {
        guard_.core.ports.spawn.spawn(close_later(&guard_.core, std::move(connection),
                                                  std::move(reached.place), reached.wait));
    }
    return std::nullopt;
}

/// Waits as long as max.connection.creation.rate requires. Returns false if the node is stopping.
port::Task<bool> Acceptor::await_creation_rate() {
    node::Core& core = guard_.core;
    const std::uint32_t rate = core.config.connection_creation_rate_max;
    if (rate == node::kNoConnectionLimit) co_return true;
    QuotaMeters& meters = *guard_.node.meters;
    port::Clock& clock = core.ports.clock;
    const Instant now = clock.now();
    const Duration wait = meters.charge(meters.key_of(kNodeMeter, {}, {}), cost_of(1, rate), now);
    if (wait.ns > 0) {
        ++core.metrics.connections_delayed;
        (void)co_await core.stopping.pause_until(clock, now + wait);
    }
    co_return !core.stopping.is_raised();
}

void Acceptor::let_in(AcceptedClient accepted_client) {
    ++guard_.core.metrics.connections_accepted;
    receive_(std::move(accepted_client));
}

port::Task<void> Acceptor::introduce(Acceptor* self, AcceptedClient accepted_client) {
    node::Core& core = self->guard_.core;
    const port::Gate::Hold hold = core.work.enter();
    const port::Gate::Hold at_acceptor = self->work_.enter();
    auto* const secured = dynamic_cast<port::Secured*>(accepted_client.connection.get());
    DLOG_ASSERT(secured != nullptr);
    std::optional<OpenConnections<port::Connection>::Entry> handshake(
        std::in_place, self->handshakes_, *accepted_client.connection);
    // Legitimate clients finish the handshake within milliseconds.
    if (self->handshake_count_ > kHandshakesMax) self->handshakes_.close_oldest();
    const auto agreement = co_await secured->introduce(kIntroductionMax);
    handshake.reset();
    if (core.stopping.is_raised()) co_return;
    if (!agreement || !self->recognize(accepted_client, *agreement)) {
        ++core.metrics.tls_failures;
        co_return;
    }
    count_handshake(core, *agreement);
    core.ports.log.debug("TLS handshake completed",
                         {{"peer", accepted_client.connection->peer()},
                          {"listener", accepted_client.listener->name},
                          {"principal", accepted_client.caller.principal.text()},
                          {"version", agreement->version},
                          {"cipher", agreement->cipher},
                          {"group", agreement->group}});
    self->let_in(std::move(accepted_client));
}

port::Task<void> Acceptor::accept_proxied(Acceptor* self, port::ConnectionPtr connection,
                                          const node::Listener* listener) {
    node::Core& core = self->guard_.core;
    const port::Gate::Hold hold = core.work.enter();
    const port::Gate::Hold at_acceptor = self->work_.enter();
    if (core.stopping.is_raised()) co_return;
    auto client = co_await read_proxy_header(&core, connection.get());
    if (core.stopping.is_raised()) co_return;
    if (!client) {
        core.ports.log.warn("rejected a connection on a tunnel socket",
                            {{"listen", listener->listen.host}, {"reason", client.error()}});
        co_return;
    }
    auto* const proxied = dynamic_cast<port::Proxied*>(connection.get());
    DLOG_ASSERT(proxied != nullptr);
    proxied->set_proxy_client(client->peer);
    std::optional<Admission> admission(std::in_place);
    if (self->limits_ == Limits::kForAll)
        admission = self->admit(connection, kTunnelConnectionsMax);
    if (!admission) co_return;
    self->let_in({.connection = std::move(connection),
                  .admission = *std::move(admission),
                  .listener = listener,
                  .caller = {.principal = {.name = std::move(client->user)},
                             .host = node::address_of_peer(client->peer)}});
}

/// Sets the principal from the client certificate. Returns false if no mapping rule matches.
bool Acceptor::recognize(AcceptedClient& accepted_client, const port::Agreement& agreement) {
    // On a SASL listener, the principal comes from SASL and not from the certificate.
    const bool is_named_by_it =
        accepted_client.listener->protocol == protocol::SecurityProtocol::kSsl;
    if (agreement.subject.empty() || !is_named_by_it) return true;
    std::optional<std::string> name = guard_.node.names.name_of(agreement.subject);
    if (name) {
        accepted_client.caller.principal.name = *std::move(name);
        return true;
    }
    guard_.core.ports.log.warn(
        "rejected a client: no rule in ssl.principal.mapping.rules matches its certificate",
        {{"peer", accepted_client.connection->peer()}, {"subject", agreement.subject}});
    return false;
}

port::Task<void> Acceptor::accept_connections(Acceptor* self, port::Listener* from,
                                              const node::Listener* listener) {
    node::Core& core = self->guard_.core;
    const port::Gate::Hold hold = core.work.enter();
    const port::Gate::Hold at_acceptor = self->work_.enter();
    while (!core.stopping.is_raised()) {
        auto accepted = co_await from->accept();
        if (!accepted) {
            if (core.stopping.is_raised() || accepted.error() == port::NetError::kClosed) break;
            core.ports.log.warn("a connection could not be accepted",
                                {{"error", port::net_error_name(accepted.error())}});
            // The likely cause is too many open files, so an immediate retry would not help.
            (void)co_await core.stopping.pause_for(core.ports.clock, milliseconds(100));
            continue;
        }
        // Connection limits do not apply to the data directory's owner.
        const bool is_limited = !listener->is_for_owner && self->limits_ == Limits::kForAll;
        if (is_limited && !co_await self->await_creation_rate()) break;
        if (listener->is_for_tunnel) {
            core.ports.spawn.spawn(accept_proxied(self, *std::move(accepted), listener));
            continue;
        }
        std::optional<Admission> admission(std::in_place);
        if (is_limited) admission = self->admit(*accepted);
        if (!admission) continue;
        const std::string host = node::address_of_peer((*accepted)->peer());
        AcceptedClient accepted_client{
            .connection = *std::move(accepted),
            .admission = *std::move(admission),
            .listener = listener,
            .caller = {.host = host, .is_owner = listener->is_for_owner}};
        if (is_encrypted(listener->protocol)) {
            core.ports.spawn.spawn(introduce(self, std::move(accepted_client)));
        } else {
            self->let_in(std::move(accepted_client));
        }
    }
}

}  // namespace dlog::guard
