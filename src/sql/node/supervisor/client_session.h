/// A listener's handle to an SQL engine session.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "port/spawn.h"
#include "port/task.h"
#include "supervisor/engine_lane.h"
#include "supervisor/engine_session.h"
#include "supervisor/privileges.h"
#include "supervisor/service.h"
#include "supervisor/suspended_session.h"
#include "wire/frames.h"

namespace dlog::supervisor {

/// If the engine exits before sending the startup response, the session moves to a new engine. An
/// idle session is suspended when its engine is to stop, and resumes with the client's next
/// message.
class ClientSession final : public Session {
  public:
    using FindLane = std::function<port::Task<wire::Result<std::shared_ptr<EngineLane>>>()>;

    /// `home` must belong to the same core as `lane`, the connection to the engine process.
    ClientSession(port::Spawn& home, FindLane find_lane, std::shared_ptr<EngineLane> lane,
                  Privileges privileges, wire::SessionKind kind);

    [[nodiscard]] port::Task<wire::Response> advance(Buffer input) override;
    [[nodiscard]] bool lend(port::Connection& connection, const Buffer& input) override;
    [[nodiscard]] port::Task<wire::Returned> take_back(Instant latest) override {
        return held_->session->take_back(latest);
    }
    void interrupt(wire::Interrupt reason) override;
    [[nodiscard]] port::Task<void> close() override;
    void watch_end(port::Notifier* changed) override;
    [[nodiscard]] bool has_ended() const override;
    void set_addresses(const port::Endpoint& client, const port::Endpoint& server) override;
    [[nodiscard]] Buffer take_notifications() override {
        return suspended_ ? Buffer() : held_->session->take_notifications();
    }
    [[nodiscard]] bool may_rest() const override {
        return !suspended_ && held_->session->may_rest();
    }

  private:
    /// The session pointer, shared with in-flight interrupts so that they can outlive this object.
    /// Accessed only on the owning core.
    struct Held {
        std::shared_ptr<EngineSession> session;
        /// An interrupt that arrives while the session resumes is meant for its next statement.
        bool is_resuming = false;
        std::optional<wire::Interrupt> deferred;
    };

    static port::Task<void> interrupt_at_home(port::Spawn* home, std::shared_ptr<Held> held,
                                              wire::Interrupt reason);

    /// Opens an engine session, and returns the previous one.
    std::shared_ptr<EngineSession> open(const std::shared_ptr<EngineLane>& lane,
                                        const Privileges& privileges,
                                        const wire::SessionKind& kind);
    [[nodiscard]] port::Task<void> suspend(port::Gate::Hold hold);
    /// Returns the session's last response if it cannot continue.
    [[nodiscard]] port::Task<std::optional<wire::Response>> resume();

    port::Spawn& home_;
    SharedServices& services_;
    const FindLane find_lane_;
    const std::shared_ptr<Held> held_ = std::make_shared<Held>();
    std::optional<wire::PostgresClient> client_;
    /// Only the startup is retried, and never a statement.
    bool has_started_ = false;
    /// While this is set, there is no engine session.
    std::shared_ptr<SuspendedSession> suspended_;
    port::Gate suspending_;
    port::Notifier* watcher_ = nullptr;
};

}  // namespace dlog::supervisor
