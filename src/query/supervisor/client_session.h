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
#include "wire/frames.h"

namespace dlog::supervisor {

/// If the engine exits before sending the startup response, the session moves to a new engine.
class ClientSession final : public Session {
  public:
    using FindLane = std::function<port::Task<wire::Result<std::shared_ptr<EngineLane>>>()>;

    /// `home` must belong to the same core as `lane`, the connection to the engine process.
    ClientSession(port::Spawn& home, FindLane find_lane, std::shared_ptr<EngineLane> lane,
                  Privileges privileges, wire::SessionKind kind);

    [[nodiscard]] port::Task<wire::Response> advance(Buffer input) override;
    [[nodiscard]] bool lend(port::Connection& connection, const Buffer& input) override {
        opening_.reset();
        return held_->session->lend(connection, input);
    }
    [[nodiscard]] port::Task<wire::Returned> take_back(Instant latest) override {
        return held_->session->take_back(latest);
    }
    void interrupt(wire::Interrupt reason) override;
    [[nodiscard]] port::Task<void> close() override;
    void watch_end(port::Notifier* changed) override;
    [[nodiscard]] bool has_ended() const override;
    void set_addresses(const port::Endpoint& client, const port::Endpoint& server) override;
    [[nodiscard]] Buffer take_notifications() override {
        return held_->session->take_notifications();
    }
    [[nodiscard]] bool may_rest() const override { return held_->session->may_rest(); }

  private:
    /// The session pointer, shared with in-flight interrupts so that they can outlive this object.
    /// Accessed only on the owning core.
    struct Held {
        std::shared_ptr<EngineSession> session;
    };

    static port::Task<void> interrupt_at_home(port::Spawn* home, std::shared_ptr<Held> held,
                                              wire::Interrupt reason);

    port::Spawn& home_;
    const FindLane find_lane_;
    const std::shared_ptr<Held> held_ = std::make_shared<Held>();
    /// The arguments that opened the session, kept until the startup response is sent so that
    /// opening can be retried. Statements are never retried.
    struct Opening {
        Privileges privileges;
        wire::SessionKind kind;
    };
    std::optional<Opening> opening_;
    port::Notifier* watcher_ = nullptr;
};

}  // namespace dlog::supervisor
