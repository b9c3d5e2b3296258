/// Answers what one session of the SQL engine asks its node beside the log (engine/node.h).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "base/buffer.h"
#include "channel/frame.h"
#include "engine/error.h"
#include "engine/node.h"
#include "port/sync.h"
#include "port/task.h"
#include "sql/access_calls.h"
#include "sql/engine_link.h"
#include "sql/node_log.h"

namespace dlog::sql {

class EngineLane;
struct Listener;

/// Everything is decided by the session's user, whatever the engine says. Belongs to its core.
/// `co_await close()` before it is destroyed.
class NodeCalls {
  public:
    /// All references outlive it. `on_notification` is as `Listener::on_change`.
    NodeCalls(EngineLane& lane, NodeLog& log, const engine::SessionInfo& info,
              std::function<void()> on_notification);
    NodeCalls(const NodeCalls&) = delete;
    NodeCalls& operator=(const NodeCalls&) = delete;

    [[nodiscard]] static bool takes(const channel::ToNode& question);
    /// Answers a question that it `takes` in its own time. Returns false if no honest engine asks
    /// so.
    [[nodiscard]] bool ask(FromEngine question);

    /// Whether changes of rights are being made, which no interrupt ends.
    [[nodiscard]] bool is_committing() const { return is_committing_; }
    [[nodiscard]] bool holds_locks() const { return holds_locks_; }
    [[nodiscard]] bool is_listening() const;
    [[nodiscard]] bool has_lost_notifications() const;
    /// These two are as in `Notifications`.
    [[nodiscard]] port::Task<void> catch_up();
    [[nodiscard]] Buffer take_notifications();

    /// Answers nothing more, and returns when nothing is under way. The session's statement has
    /// been interrupted.
    [[nodiscard]] port::Task<void> close();
    /// After `close`, and after all that the session has written.
    [[nodiscard]] port::Task<void> release_locks();

  private:
    using Answer = port::Task<engine::Result<channel::ToEngine>>;

    static port::Task<void> answer_alone(NodeCalls* self, FromEngine question);

    Answer answer(channel::TakeLock question);
    Answer answer(channel::ReleaseLock question);
    Answer answer(channel::ReleaseLocks question);
    Answer answer(channel::ListLocks question);
    Answer answer(channel::ListSessions question);
    Answer answer(channel::SignalSession question);
    Answer answer(channel::PrepareToNotify question);
    Answer answer(channel::SetListening question);
    Answer answer(channel::ListRoles question);
    Answer answer(channel::ListGrants question);
    Answer answer(channel::ListRights question);
    Answer answer(channel::StageAccess question);
    Answer answer(channel::CommitAccess question);

    /// The session's coroutine goes to the core of the locks, and comes back.
    [[nodiscard]] port::Hop go_to_locks() const;
    [[nodiscard]] port::Task<void> return_from_locks();
    /// `allowed` says whether the user may do with the topic what it wants.
    [[nodiscard]] port::Task<engine::Result<void>> provide_topic(engine::Result<void> allowed);

    EngineLane& lane_;
    NodeLog& log_;
    const engine::SessionInfo& info_;
    const std::function<void()> on_notification_;
    AccessCalls access_;
    std::shared_ptr<Listener> listener_;  ///< null before the first LISTEN
    bool holds_locks_ = false;
    bool is_committing_ = false;
    bool is_answering_ = false;
    port::Gate calls_;
};

}  // namespace dlog::sql
