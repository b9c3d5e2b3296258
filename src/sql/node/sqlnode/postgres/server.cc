#include "sqlnode/postgres/server.h"

#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "guard/listen.h"
#include "kafka/gateway.h"
#include "node/cross_core.h"
#include "protocol/security_protocol.h"
#include "supervisor/service_part.h"

namespace dlog::postgres {

Server::Server(supervisor::Service& service, std::optional<node::Listener> listener)
    : service_(service) {
    if (!listener) return;
    rules_ = {.requires_sasl = requires_sasl(listener->protocol),
              .needs_encryption = is_encrypted(listener->protocol)};
    // A connection starts in plaintext and switches to TLS when its client requests it.
    listener->protocol = protocol::SecurityProtocol::kPlaintext;
    shared_->listeners.push_back(*std::move(listener));
}

port::Task<void> Server::bind(node::Core* home) {
    if (std::exchange(has_gateways_, true)) co_return;
    for (node::Core* const core : home->shared.cores) {
        co_await node::on(home, core, [this](node::Core& there) {
            there.parts.add<Gateway>(there, service_, shared_, rules_);
        });
    }
    if (shared_->listeners.empty()) co_return;
    node::Listener& listener = shared_->listeners.front();
    const auto bound = co_await guard::listen_on_all_cores<Gateway>(home, &listener);
    if (bound) {
        address_ = listener.listen;
        co_return;
    }
    home->ports.log.warn(
        "cannot listen for PostgreSQL clients: choose another address with --postgres",
        {{"listen", listener.listen.text()}, {"reason", port::net_error_name(bound.error())}});
}

port::Task<std::optional<port::Endpoint>> Server::claim_port(node::Core* home) {
    DLOG_ASSERT(!shared_->listeners.empty());
    const port::Endpoint address = shared_->listeners.front().listen;
    if (home->shared.cluster != nullptr && address.port != 0) {
        // The port stays closed during recovery, or else clients would wait here instead of trying
        // another node.
        const auto probe = co_await home->ports.net.listen(address);
        co_return probe ? std::optional(address) : std::nullopt;
    }
    co_await bind(home);
    co_return address_;
}

port::Task<void> Server::serve(node::Core* home) {
    co_await bind(home);
    for (node::Core* const core : home->shared.cores) {
        co_await node::on(home, core, [this](node::Core& there) {
            there.parts.add<supervisor::ServicePart>(there, service_);
            there.part<kafka::Gateway>().set_sql_acceptor(
                [&gateway = there.part<Gateway>()](guard::AcceptedClient client) {
                    gateway.receive(std::move(client));
                });
        });
    }
    if (address_) co_await guard::open_acceptors<Gateway>(home, &shared_->listeners);
}

}  // namespace dlog::postgres
