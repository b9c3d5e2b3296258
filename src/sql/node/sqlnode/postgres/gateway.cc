#include "sqlnode/postgres/gateway.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/sqlstate.h"
#include "node/core.h"
#include "port/entropy.h"
#include "port/proxied_connection.h"
#include "port/spawn.h"
#include "wire/frames.h"
#include "wire/output.h"
#include "wire/report.h"

namespace dlog::postgres {

Gateway::Gateway(node::Core& core, supervisor::Service& service, std::shared_ptr<Shared> shared,
                 StartupRules rules)
    : guard_(core.part<guard::CoreGuard>()),
      service_(service),
      shared_(std::move(shared)),
      connections_(core.metrics.connections_open) {
    acceptor_.emplace(guard_, [this, rules](guard::AcceptedClient accepted_client) {
        receive(std::move(accepted_client), rules);
    });
}

void Gateway::receive(guard::AcceptedClient accepted_client, StartupRules rules) {
    guard_.core.ports.spawn.spawn(serve(this, std::move(accepted_client), rules));
}

port::Task<void> Gateway::serve(Gateway* self, guard::AcceptedClient accepted_client,
                                StartupRules rules) {
    node::Core& core = self->guard_.core;
    const port::Gate::Hold hold = core.work.enter();
    // TLS may wrap the connection during the startup phase.
    port::OnProxyAbort on_abort(*accepted_client.connection);
    auto client =
        co_await let_in(&self->guard_, &self->shared_->keys, rules,
                        std::move(accepted_client.connection), std::move(accepted_client.caller));
    if (!client || core.stopping.is_raised()) co_return;
    client->ends = std::min(client->ends, accepted_client.ends);
    const wire::CancelRequest cancel_key =
        self->shared_->keys.add(core.config.node_id, core.ports.entropy.next());
    const auto counted = accepted_client.admission.count_tenant(core, client->caller);
    wire::Result<std::unique_ptr<supervisor::Session>> session;
    if (counted) {
        session = co_await self->service_.connect(
            core.ports.spawn, client->caller,
            wire::PostgresClient{.parameters = std::move(client->parameters),
                                 .cancel_key = cancel_key,
                                 .database = std::move(client->database)});
    } else {
        session = std::unexpected(
            wire::Error{.sqlstate = sqlstate::kTooManyConnections, .message = counted.error()});
    }
    if (!session) {
        self->shared_->keys.remove(cancel_key);
        if (counted && !self->service_.is_compiling()) {
            core.ports.log.warn(
                "could not open an SQL session",
                {{"peer", client->connection->peer()}, {"reason", session.error().message}});
        }
        wire::Output output;
        write_report(output, wire::Severity::kFatal, session.error());
        std::vector<port::OutPart> parts;
        parts.emplace_back(output.take());
        (void)co_await client->connection->write(std::move(parts));
        co_return;
    }
    port::Endpoint peer;
    if (port::parse_endpoint(client->connection->peer(), peer) &&
        accepted_client.listener != nullptr) {
        const node::Listener& listener = *accepted_client.listener;
        (*session)->set_addresses(peer,
                                  listener.is_for_tunnel ? listener.advertised : listener.listen);
    }
    self->shared_->keys.set_session(cancel_key, **session);
    {
        ClientConnection connection(self->guard_, *std::move(client), **session);
        const guard::OpenConnections<ClientConnection>::Entry entry(self->connections_, connection);
        // The node may have begun to stop while the session was opened.
        if (core.stopping.is_raised()) connection.close();
        on_abort.call([&connection] { connection.close(); });
        co_await connection.run();
        on_abort.stop_listening();
    }
    self->shared_->keys.clear_session(cancel_key);
    co_await (*session)->close();
    self->shared_->keys.remove(cancel_key);
}

void Gateway::close() {
    acceptor_->close();
    connections_.close_all();
}

}  // namespace dlog::postgres
