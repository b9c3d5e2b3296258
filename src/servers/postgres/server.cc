#include "postgres/server.h"

#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "guard/listen.h"
#include "protocol/security_protocol.h"

namespace dlog::postgres {

Server::Server(supervisor::Service& service, std::optional<node::Listener> listener)
    : service_(service) {
    if (!listener) return;
    rules_ = {.requires_sasl = requires_sasl(listener->protocol),
              .needs_encryption = is_encrypted(listener->protocol)};
    // A connection starts in plaintext and switches to TLS when its client requests it.
    listener->protocol = protocol::SecurityProtocol::kPlaintext;
    listeners_.push_back(*std::move(listener));
}

port::Task<port::NetResult<port::Endpoint>> Server::bind(node::Core* home) {
    DLOG_ASSERT(listeners_.size() == 1, listeners_.size());
    DLOG_CO_TRY(co_await guard::listen_on_all_cores<Gateway>(home, &listeners_.front()));
    co_return listeners_.front().listen;
}

port::Task<void> Server::open(node::Core* home) {
    return guard::open_acceptors<Gateway>(home, &listeners_);
}

}  // namespace dlog::postgres
