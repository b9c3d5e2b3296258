/// For tests: sessions of the testing engine.
#pragma once

#include <memory>
#include <utility>

#include "backend/conversation.h"
#include "backend/testing_engine.h"
#include "port/spawn.h"
#include "supervisor/service.h"

namespace dlog::supervisor::testing {

class TestServiceSession final : public Session {
  public:
    TestServiceSession(port::Spawn& home, backend::testing::SharedState& state,
                       wire::SessionKind kind)
        : home_(home),
          session_(state),
          conversation_(backend::make_conversation(std::move(kind))) {}

    [[nodiscard]] port::Task<wire::Response> advance(Buffer input) override {
        wire::Response answer;
        co_await home_.offload(
            [&] { answer = conversation_->advance(session_, std::move(input)); });
        co_return answer;
    }
    void interrupt(wire::Interrupt reason) override {
        conversation_->interrupted(reason);
        session_.interrupt();
    }
    [[nodiscard]] port::Task<void> close() override {
        co_await home_.offload([&] { conversation_->close(session_); });
    }

  private:
    port::Spawn& home_;
    backend::testing::TestSession session_;
    const std::unique_ptr<backend::Conversation> conversation_;
};

/// All sessions share `state`.
class TestService final : public Service {
  public:
    [[nodiscard]] port::Task<wire::Result<std::unique_ptr<Session>>> connect(
        port::Spawn& home, access::Caller caller, wire::SessionKind kind) override {
        last_caller = std::move(caller);
        co_return std::make_unique<TestServiceSession>(home, state, std::move(kind));
    }

    backend::testing::SharedState state;
    access::Caller last_caller;
};

}  // namespace dlog::supervisor::testing
