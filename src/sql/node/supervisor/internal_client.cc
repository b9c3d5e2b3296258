#include "supervisor/internal_client.h"

#include <utility>

#include "base/sqlstate.h"
#include "port/clock.h"
#include "protocol/range_client.h"
#include "supervisor/errors.h"

namespace dlog::supervisor {

namespace {

/// The maximum delay between an interrupt and the client's shutdown.
constexpr Duration kInterruptPollInterval = milliseconds(50);
/// The maximum retry backoff. A retrying call notices a shutdown within this time.
constexpr Duration kBackoffMax = milliseconds(250);

/// `route_records` follows hash ranges.
std::string routing_client_id() {
    return std::string(protocol::kRangeClientPrefix).append(kClientId);
}

}  // namespace

InternalClient::InternalClient(node::Core& core, const InternalAccess& access,
                               access::Caller caller,
                               std::shared_ptr<const std::atomic<bool>> is_interrupted)
    : core_(core),
      is_interrupted_(std::move(is_interrupted)),
      net_(access.connect(core.id(), std::move(caller))),
      ports_{.clock = core.ports.clock,
             .disk = core.ports.disk,
             .net = *net_,
             .spawn = core.ports.spawn,
             .entropy = core.ports.entropy,
             .log = core.ports.log},
      cluster_(ports_, {.bootstrap = {access.address_of(core.config.node_id)},
                        .connection = {.client_id = routing_client_id()},
                        .backoff_max = kBackoffMax}) {}

void InternalClient::end() {
    is_ended_ = true;
    cluster_.close();
}

contract::Error InternalClient::error_of(const client::Error& error) const {
    if (!is_ended_) return engine_error(error);
    if (error.kind == client::ErrorKind::kClosed) return statement_cancelled();
    return {.sqlstate = sqlstate::kQueryCanceled,
            .message = "canceling statement due to user request",
            .detail = "It was waiting to retry after: " + error.text()};
}

void EndAtInterrupt::fired() {
    port::Clock& clock = client_.core().ports.clock;
    if (client_.is_interrupted()) {
        client_.end();
    } else {
        clock.arm(*this, clock.now() + kInterruptPollInterval);
    }
}

port::Task<void> InternalClient::close() {
    cluster_.close();
    while (users_.held() > 0) co_await users_.left().wait();
    // Yield so that the connections closed above can finish on this core.
    co_await port::yield(core_.ports.spawn);
}

}  // namespace dlog::supervisor
