#include "web/gateway.h"

#include <memory>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "port/stop_signal.h"
#include "web/connection_handler.h"

namespace dlog::web {

Gateway::Gateway(node::Core& core, std::vector<Route> routes, std::function<bool()> is_serving)
    : guard_(core.part<guard::CoreGuard>()),
      routes_(std::move(routes)),
      is_serving_(std::move(is_serving)),
      acceptor_(
          guard_,
          [this](guard::AcceptedClient accepted_client) { receive(std::move(accepted_client)); },
          guard::Acceptor::Limits::kLater),
      server_(core.ports) {}

port::Task<port::NetResult<port::Endpoint>> Gateway::start(Config config) {
    DLOG_ASSERT(listeners_.empty());
    admits_anonymous_ = config.admits_anonymous;
    speaks_http2_ = config.speaks_http2;
    site_ = std::move(config.site);
    DLOG_CO_TRY_ASSIGN(config.listener.listen, co_await acceptor_.listen(config.listener));
    if (guard_.core.stopping.is_raised()) co_return unexpected(port::NetError::kClosed);
    listeners_.push_back(std::move(config.listener));
    guard_.core.stopping.add(*this);
    acceptor_.open(listeners_);
    co_return listeners_.front().listen;
}

void Gateway::receive(guard::AcceptedClient accepted_client) {
    port::ConnectionPtr connection = std::move(accepted_client.connection);
    auto handler =
        std::make_unique<ConnectionHandler>(*this, connection->peer(), std::move(accepted_client));
    server_.serve(std::move(connection), std::move(handler));
}

void Gateway::close() {
    acceptor_.close();
    server_.close();
}

port::Task<void> Gateway::stop() {
    stop_listening();
    close();
    co_await acceptor_.drain();
    co_await server_.drain();
}

}  // namespace dlog::web
