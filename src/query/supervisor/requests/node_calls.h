/// Answers what one session of the SQL engine asks its node beside the log (contract/node.h).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "base/buffer.h"
#include "ipc/frame.h"
#include "contract/error.h"
#include "contract/node.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/requests/access_calls.h"
#include "supervisor/engine_link.h"
#include "supervisor/requests/node_log.h"

namespace dlog::supervisor {

class EngineLane;
struct Listener;

/// Everything is decided by the session's user, whatever the engine says. Belongs to its core.
/// `co_await close()` before it is destroyed.
class NodeCalls {
  public:
    /// All references outlive it. `on_notification` is as `Listener::on_change`.
    NodeCalls(EngineLane& lane, NodeLog& log, const contract::SessionInfo& info,
              std::function<void()> on_notification);
    NodeCalls(const NodeCalls&) = delete;
    NodeCalls& operator=(const NodeCalls&) = delete;

    [[nodiscard]] static bool takes(const ipc::ToNode& question);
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
    using Answer = port::Task<contract::Result<ipc::ToEngine>>;

    static port::Task<void> answer_alone(NodeCalls* self, FromEngine question);

    Answer answer(ipc::TakeLock question);
    Answer answer(ipc::ReleaseLock question);
    Answer answer(ipc::ReleaseLocks question);
    Answer answer(ipc::ListLocks question);
    Answer answer(ipc::ListSessions question);
    Answer answer(ipc::SignalSession question);
    Answer answer(ipc::PrepareToNotify question);
    Answer answer(ipc::SetListening question);
    Answer answer(ipc::ListRoles question);
    Answer answer(ipc::ListGrants question);
    Answer answer(ipc::ListRights question);
    Answer answer(ipc::StageAccess question);
    Answer answer(ipc::CommitAccess question);

    /// The session's coroutine goes to the core of the locks, and comes back.
    [[nodiscard]] port::Hop go_to_locks() const;
    [[nodiscard]] port::Task<void> return_from_locks();
    /// `allowed` says whether the user may do with the topic what it wants.
    [[nodiscard]] port::Task<contract::Result<void>> provide_topic(contract::Result<void> allowed);

    EngineLane& lane_;
    NodeLog& log_;
    const contract::SessionInfo& info_;
    const std::function<void()> on_notification_;
    AccessCalls access_;
    std::shared_ptr<Listener> listener_;  ///< null before the first LISTEN
    bool holds_locks_ = false;
    bool is_committing_ = false;
    bool is_answering_ = false;
    port::Gate calls_;
};

}  // namespace dlog::supervisor
