#include "supervisor/internal_client.h"

#include <utility>

#include "port/clock.h"
#include "supervisor/errors.h"

namespace dlog::supervisor {

namespace {

/// The time in which the client ends after an interrupt.
constexpr Duration kInterruptPollInterval = milliseconds(50);
/// The longest pause of a call that is tried again and again, which then returns.
constexpr Duration kBackoffMost = milliseconds(250);

}  // namespace

InnerClient::InnerClient(node::Core& core, const InnerAccess& access, access::Caller caller,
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
      cluster_(ports_, {.bootstrap = {access.own_address},
                        .connection = {.client_id = std::string(kClientId)},
                        .backoff_max = kBackoffMost}) {}

void InnerClient::end() {
    is_ended_ = true;
    cluster_.close();
}

contract::Error InnerClient::error_of(const client::Error& error) const {
    if (!is_ended_) return engine_error(error);
    return {.sqlstate = "57014",  // query_canceled
            .message = "canceling statement due to user request",
            .detail = "It waited for this to change: " + error.text()};
}

void EndAtInterrupt::fired() {
    port::Clock& clock = client_.core().ports.clock;
    if (client_.is_interrupted()) {
        client_.end();
    } else {
        clock.arm(*this, clock.now() + kInterruptPollInterval);
    }
}

port::Task<void> InnerClient::close() {
    cluster_.close();
    while (users_.held() > 0) co_await users_.left().wait();
    // Connections that were closed above end by themselves on this core.
    co_await port::yield(core_.ports.spawn);
}

}  // namespace dlog::supervisor
