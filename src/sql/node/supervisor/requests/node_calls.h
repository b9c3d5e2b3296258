/// Handles one SQL engine session's requests that do not concern the log (contract/node.h).
#pragma once

#include <functional>
#include <memory>

#include "base/buffer.h"
#include "contract/error.h"
#include "contract/node.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/engine_link.h"
#include "supervisor/requests/access_calls.h"
#include "supervisor/requests/node_log.h"
#include "wire/ipc/frame.h"

namespace dlog::supervisor {

class EngineLane;
class Notifications;
struct Listener;

/// Every request is authorized as the session's user, whatever the engine claims. Belongs to its
/// core. Call `co_await close()` before destroying it.
class NodeCalls {
  public:
    /// All references must outlive this object. For `on_notification`, see `Listener::on_change`.
    NodeCalls(EngineLane& lane, NodeLog& log, AccessCalls& access,
              const contract::SessionInfo& info, std::function<void()> on_notification);
    NodeCalls(const NodeCalls&) = delete;
    NodeCalls& operator=(const NodeCalls&) = delete;

    [[nodiscard]] static bool takes(const ipc::ToNode& question);
    /// Handles a request that `takes` accepts, asynchronously. Returns false on a protocol
    /// violation.
    [[nodiscard]] bool ask(FromEngine question);

    /// Returns whether refreshes are being committed, which delays an interrupt.
    [[nodiscard]] bool is_committing() const { return is_committing_; }
    [[nodiscard]] bool holds_locks() const { return holds_locks_; }
    [[nodiscard]] bool is_listening() const;
    [[nodiscard]] bool has_lost_notifications() const;
    /// See `Notifications` for these two methods.
    [[nodiscard]] port::Task<void> catch_up();
    [[nodiscard]] Buffer take_notifications();

    /// Rejects new requests and waits for pending ones. The session's statement must already have
    /// been interrupted.
    [[nodiscard]] port::Task<void> close();
    /// Call it after `close`, once all of the session's writes have finished.
    [[nodiscard]] port::Task<void> release_locks();

  private:
    using ReplyTask = port::Task<contract::Result<ipc::ToEngine>>;

    static port::Task<void> serve_request(NodeCalls* self, FromEngine question);

    ReplyTask answer(ipc::TakeLock question);
    ReplyTask answer(ipc::ReleaseLock question);
    ReplyTask answer(ipc::ReleaseLocks question);
    ReplyTask answer(ipc::ListLocks question);
    ReplyTask answer(ipc::ListSessions question);
    ReplyTask answer(ipc::SignalSession question);
    ReplyTask answer(ipc::PrepareToNotify question);
    ReplyTask answer(ipc::SetListening question);
    ReplyTask answer(ipc::FindWatched request);
    ReplyTask answer(ipc::RefreshViews request);
    ReplyTask answer(ipc::CheckModule request);
    ReplyTask answer(ipc::GenerateValues request);
    ReplyTask answer(ipc::ChangeLease request);
    ReplyTask answer(ipc::ListRoles question);
    ReplyTask answer(ipc::ListGrants question);
    ReplyTask answer(ipc::ListPrivileges question);
    ReplyTask answer(ipc::StageAccess question);

    /// These move the coroutine to the core that owns the lock table, and back.
    [[nodiscard]] port::Hop go_to_locks() const;
    [[nodiscard]] port::Task<void> return_from_locks();
    /// Creates the notifications topic if needed. `allowed` is the result of the user's ACL check.
    [[nodiscard]] port::Task<contract::Result<void>> provide_topic(contract::Result<void> allowed);

    /// Returns the tenant of the user or of the database. It is fixed at the first call.
    [[nodiscard]] const std::string& tenant();
    [[nodiscard]] Notifications& notifications();
    /// Converts between the session's lock and the node's, in either direction.
    [[nodiscard]] contract::Lock masked(contract::Lock lock);

    std::optional<std::string> tenant_;
    EngineLane& lane_;
    NodeLog& log_;
    const contract::SessionInfo& info_;
    const std::function<void()> on_notification_;
    AccessCalls& access_;
    std::shared_ptr<Listener> listener_;  ///< null before the first LISTEN
    bool holds_locks_ = false;
    bool is_committing_ = false;
    bool is_answering_ = false;
    port::Gate calls_;
};

}  // namespace dlog::supervisor
