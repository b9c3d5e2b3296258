/// Writes the records of an SQL transaction.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "contract/error.h"
#include "metadata/catalog/changes.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/commits/committer.h"
#include "supervisor/commits/context.h"
#include "supervisor/commits/ddl.h"
#include "supervisor/commits/transaction.h"
#include "wire/ipc/messages/log.h"

namespace dlog::supervisor {

/// Writes one SQL transaction. If all its records arrive with the commit, the committer takes them.
/// A larger write, or one with DDL, has a Kafka transaction of its own, which cannot be retried:
/// each message is written while the engine prepares the next. Belongs to its core. Call `co_await
/// close()` before destroying it.
class TopicWriter {
  public:
    /// `committer` must outlive this object. The caller checks the user's write access.
    TopicWriter(Committer& committer, CommitUser user)
        : committer_(committer), user_(std::move(user)) {}
    TopicWriter(const TopicWriter&) = delete;
    TopicWriter& operator=(const TopicWriter&) = delete;
    ~TopicWriter();

    /// After a commit, readers see all records; after an error, none. Returns the locations of
    /// committed records where they are known. Calls must not overlap. Each record's topic index
    /// must be valid in `message`. A commit also applies `change`, unless that is null (ddl.h). It
    /// must then have a record, if an earlier message had one.
    [[nodiscard]] port::Task<contract::Result<ipc::Appended>> write(
        const ipc::WriteRecords* message, const metadata::Prepare* change = nullptr);
    /// Call these before the `write` that commits.
    void change_access(AccessPlanner planner) { plan_access_ = std::move(planner); }
    void rely_on_locks(LockCheck check) { user_.check_locks = std::move(check); }
    /// Aborts uncommitted writes.
    [[nodiscard]] port::Task<void> close();

  private:
    [[nodiscard]] port::Task<contract::Result<void>> stream(const ipc::WriteRecords* message,
                                                            const metadata::Prepare* change);
    [[nodiscard]] port::Task<void> write_prepared();

    Committer& committer_;
    CommitUser user_;
    AccessPlanner plan_access_;
    /// Null unless the write is streamed, or has DDL.
    std::unique_ptr<KafkaTransaction> transaction_;
    /// The context of the latest streamed message.
    std::optional<CommitContext> context_;
    port::Gate writing_;
    /// The first error of a streamed write. It fails all later messages.
    std::optional<contract::Error> failure_;
};

}  // namespace dlog::supervisor
