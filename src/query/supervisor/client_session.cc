#include "supervisor/client_session.h"

#include <utility>
#include <variant>

namespace dlog::supervisor {

ClientSession::ClientSession(port::Spawn& home, FindLane find_lane,
                             std::shared_ptr<EngineLane> lane, Privileges privileges,
                             wire::SessionKind kind)
    : home_(home), find_lane_(std::move(find_lane)) {
    held_->session = open_session(lane, privileges, kind);
    if (std::holds_alternative<wire::PostgresClient>(kind)) {
        opening_.emplace(std::move(privileges), std::move(kind));
    }
}

port::Task<wire::Response> ClientSession::advance(Buffer input) {
    wire::Response answer = co_await held_->session->advance(std::move(input));
    const auto opening = std::exchange(opening_, std::nullopt);
    if (!opening || !held_->session->is_lost_unused()) co_return answer;
    auto lane = co_await find_lane_();
    if (!lane) co_return answer;
    const auto old =
        std::exchange(held_->session, open_session(*lane, opening->privileges, opening->kind));
    old->watch_end(nullptr);
    held_->session->set_addresses(old->info().addresses);
    held_->session->watch_end(watcher_);
    co_await old->close();
    co_return co_await held_->session->advance({});
}

void ClientSession::interrupt(wire::Interrupt reason) {
    port::start_detached(interrupt_at_home(&home_, held_, reason));
}

port::Task<void> ClientSession::interrupt_at_home(port::Spawn* home, std::shared_ptr<Held> held,
                                                  wire::Interrupt reason) {
    co_await port::yield(*home);
    if (held->session != nullptr) held->session->interrupt(reason);
}

port::Task<void> ClientSession::close() {
    // Clear the pointer so that in-flight interrupts become no-ops.
    const std::shared_ptr<EngineSession> session = std::exchange(held_->session, nullptr);
    co_await session->close();
}

void ClientSession::watch_end(port::Notifier* changed) {
    watcher_ = changed;
    held_->session->watch_end(changed);
}

void ClientSession::set_addresses(const port::Endpoint& client, const port::Endpoint& server) {
    held_->session->set_addresses({client.host, client.port, server.host, server.port});
}

bool ClientSession::has_ended() const {
    return held_->session->has_ended();
}

}  // namespace dlog::supervisor
