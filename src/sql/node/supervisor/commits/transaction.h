/// One Kafka transaction of a pooled producer.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "base/time.h"
#include "metadata/catalog/definition.h"
#include "port/task.h"
#include "supervisor/commits/context.h"
#include "supervisor/commits/producers.h"
#include "supervisor/commits/records.h"
#include "wire/ipc/messages/log.h"

namespace dlog::supervisor {

/// Call `prepare` and `write` one or more times, and then `commit`. Calls must not overlap. After a
/// failure, call `abort`. Belongs to its core.
class KafkaTransaction {
  public:
    KafkaTransaction(ProducerPool& producers, ObservedTimes& observed)
        : producers_(producers), observed_(observed) {}
    KafkaTransaction(const KafkaTransaction&) = delete;
    KafkaTransaction& operator=(const KafkaTransaction&) = delete;
    ~KafkaTransaction() { abort(); }

    /// Adds all new partitions of `commits` in one call, and packs their records for `write`.
    [[nodiscard]] port::Task<CommitAttempt> prepare(CommitContext* context,
                                                    std::span<const RoutedRecords* const> commits,
                                                    Instant give_up);
    /// Writes the prepared batches. Those for the partitions in `first` go before the others, and
    /// only the others are limited by `patience`.
    [[nodiscard]] port::Task<CommitAttempt> write(CommitContext* context,
                                                  std::set<Destination> first, Duration patience);
    /// Validates the topics in `message->unchanged` and the locks, commits, and waits for the
    /// markers.
    [[nodiscard]] port::Task<CommitAttempt> commit(CommitContext* context,
                                                   const ipc::WriteRecords* message);
    /// The three steps of `commit`, for DDL. The producer is not reused before `complete`, so
    /// the coordinator keeps the outcome.
    [[nodiscard]] port::Task<CommitAttempt> validate(CommitContext* context,
                                                     const ipc::WriteRecords* message);
    [[nodiscard]] port::Task<CommitAttempt> decide(CommitContext* context);
    [[nodiscard]] port::Task<void> complete(CommitContext* context);
    /// Makes the remaining batches the rows of a pending change. Call it after the last `prepare`.
    [[nodiscard]] metadata::Committer join(metadata::ChangeId change);
    /// Leaves the transaction to whoever finishes that change.
    void abandon();
    /// Starts to abort the transaction, unless it is committed.
    void abort();
    /// Waits until the aborted records no longer block their keys, in the partitions of `records`
    /// or, if that is null, in all. Several members of a group may call this at once.
    [[nodiscard]] port::Task<void> await_abort(CommitContext* context, const RoutedRecords* records,
                                               Instant deadline) const;

    [[nodiscard]] const WrittenSpans& written() const { return written_; }
    /// The partitions that were unavailable when `write` failed.
    [[nodiscard]] const std::set<Destination>& unavailable() const { return unavailable_; }

  private:
    ProducerPool& producers_;
    ObservedTimes& observed_;
    ProducerPool::ProducerPtr producer_;
    coordination::Producer identity_;
    /// The time of the last call that added partitions.
    Instant added_at_;
    /// The time of the first write to a topic that is not hidden, and so may have consumers.
    std::optional<Instant> blocks_since_;
    std::vector<CommitBatch> prepared_;
    WrittenSpans written_;
    std::set<Destination> unavailable_;
    std::shared_ptr<ProducerReset> reset_;
};

}  // namespace dlog::supervisor
