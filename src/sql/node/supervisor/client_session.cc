#include "supervisor/client_session.h"

#include <utility>
#include <variant>

#include "base/sqlstate.h"
#include "supervisor/shared_services.h"
#include "wire/output.h"
#include "wire/report.h"

namespace dlog::supervisor {

ClientSession::ClientSession(port::Spawn& home, FindLane find_lane,
                             std::shared_ptr<EngineLane> lane, Privileges privileges,
                             wire::SessionKind kind)
    : home_(home), services_(lane->services()), find_lane_(std::move(find_lane)) {
    if (const auto* const client = std::get_if<wire::PostgresClient>(&kind)) client_ = *client;
    open(lane, privileges, kind);
}

std::shared_ptr<EngineSession> ClientSession::open(const std::shared_ptr<EngineLane>& lane,
                                                   const Privileges& privileges,
                                                   const wire::SessionKind& kind) {
    const std::shared_ptr<EngineSession> session = open_session(lane, privileges, kind);
    session->watch_end(watcher_);
    if (client_) {
        session->suspend = [this] {
            if (suspending_.held() == 0) home_.spawn(suspend(suspending_.enter()));
        };
    }
    return std::exchange(held_->session, session);
}

port::Task<wire::Response> ClientSession::advance(Buffer input) {
    while (suspending_.held() > 0) co_await suspending_.left().wait();
    if (suspended_) {
        // A pool that closes an idle connection needs no engine.
        if (as_text(input.view()).starts_with(wire::from_client::kTerminate))
            co_return wire::Response();
        held_->is_resuming = true;
        auto last = co_await resume();
        held_->is_resuming = false;
        if (last) co_return *std::move(last);
        if (const auto reason = std::exchange(held_->deferred, std::nullopt)) interrupt(*reason);
    }
    wire::Response answer = co_await held_->session->advance(std::move(input));
    if (std::exchange(has_started_, true) || !client_ || !held_->session->is_lost_unused())
        co_return answer;
    auto lane = co_await find_lane_();
    if (!lane) co_return answer;
    const auto old = open(*lane, held_->session->privileges(), *client_);
    old->watch_end(nullptr);
    held_->session->set_addresses(old->info().addresses);
    co_await old->close();
    co_return co_await held_->session->advance({});
}

bool ClientSession::lend(port::Connection& connection, const Buffer& input) {
    has_started_ = true;
    return !suspended_ && suspending_.held() == 0 && held_->session->lend(connection, input);
}

port::Task<void> ClientSession::suspend(port::Gate::Hold /*hold*/) {
    if (Buffer state = co_await held_->session->save(); !state.empty()) {
        const std::shared_ptr<EngineSession> old = std::exchange(held_->session, nullptr);
        old->watch_end(nullptr);
        suspended_ = std::make_shared<SuspendedSession>(old->info(), old->privileges(),
                                                        std::move(state), watcher_);
        services_.suspended(home_.core())[suspended_->info.process] = suspended_;
        co_await old->close();
    }
    // `has_ended` was false while the state was requested.
    if (watcher_ != nullptr) watcher_->notify_all();
}

port::Task<std::optional<wire::Response>> ClientSession::resume() {
    wire::Result<std::shared_ptr<EngineLane>> lane;
    // Unlike a new session, it waits for a free engine until the client cancels or disconnects.
    while (!suspended_->loss) {
        lane = co_await find_lane_();
        if (lane || lane.error().sqlstate != sqlstate::kTooManyConnections || held_->deferred)
            break;
    }
    if (suspended_->loss || !lane) {
        wire::Output output;
        write_report(output, wire::Severity::kFatal, lane ? *suspended_->loss : lane.error());
        co_return wire::Response{.bytes = output.take()};
    }
    const std::shared_ptr<SuspendedSession> saved = std::exchange(suspended_, nullptr);
    services_.suspended(home_.core()).erase(saved->info.process);
    saved->watcher = nullptr;
    open(*lane, saved->privileges, *client_);
    held_->session->continue_as(saved->info);
    wire::Response startup = co_await held_->session->advance(saved->state);
    if (startup.next != wire::Next::kInput) co_return startup;
    co_return std::nullopt;
}

void ClientSession::interrupt(wire::Interrupt reason) {
    port::start_detached(interrupt_at_home(&home_, held_, reason));
}

port::Task<void> ClientSession::interrupt_at_home(port::Spawn* home, std::shared_ptr<Held> held,
                                                  wire::Interrupt reason) {
    co_await port::yield(*home);
    if (held->is_resuming) {
        held->deferred = reason;
    } else if (held->session != nullptr) {
        held->session->interrupt(reason);
    }
}

port::Task<void> ClientSession::close() {
    while (suspending_.held() > 0) co_await suspending_.left().wait();
    if (suspended_) {
        services_.suspended(home_.core()).erase(suspended_->info.process);
        co_return;
    }
    // Clear the pointer so that in-flight interrupts become no-ops.
    const std::shared_ptr<EngineSession> session = std::exchange(held_->session, nullptr);
    co_await session->close();
}

void ClientSession::watch_end(port::Notifier* changed) {
    watcher_ = changed;
    if (suspended_) {
        suspended_->watcher = changed;
    } else {
        held_->session->watch_end(changed);
    }
}

void ClientSession::set_addresses(const port::Endpoint& client, const port::Endpoint& server) {
    held_->session->set_addresses({client.host, client.port, server.host, server.port});
}

bool ClientSession::has_ended() const {
    return suspended_ ? suspended_->loss.has_value() : held_->session->has_ended();
}

}  // namespace dlog::supervisor
