/// Writes the records of an SQL transaction.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "client/producer/batch_queue.h"
#include "contract/error.h"
#include "ipc/messages/log.h"
#include "port/task.h"
#include "supervisor/internal_client.h"
#include "supervisor/requests/node_log.h"

namespace dlog::supervisor {

/// The pool of transactional ids that a node uses for SQL. Each is held by one writer at a time.
/// Ids are reused, because coordinators retain every id for a week.
class TransactionNames {
  public:
    /// The prefix of the ids of all nodes.
    static constexpr std::string_view kPrefix = "dlog-sql-";

    /// Returns the prefix of one node's ids. A number follows it.
    [[nodiscard]] static std::string prefix_of(NodeId node) {
        return std::string(kPrefix) + std::to_string(node.value) + "-";
    }

    explicit TransactionNames(NodeId node) : prefix_(prefix_of(node)) {}
    [[nodiscard]] std::string take();
    void give_back(std::string name);
    /// Reserves a transactional id that this node created before it restarted. Returns false for
    /// any other id.
    [[nodiscard]] bool take_orphaned(std::string_view name);

  private:
    const std::string prefix_;
    std::mutex mutex_;
    std::set<std::string> free_;
    std::uint32_t made_ = 0;
};

/// Aborts the transactions that a crashed earlier process of this node left open, because they
/// block readers of their topics.
[[nodiscard]] port::Task<void> abort_orphaned_transactions(InternalClient* client,
                                                           TransactionNames* names);

/// Writes one SQL transaction. Records that arrive with the commit and target one partition form a
/// single batch, which is appended directly if possible and otherwise sent by a producer. All other
/// writes use a Kafka transaction. Belongs to its core. Call `co_await close()` before destroying
/// it.
class TopicWriter {
  public:
    /// Both arguments must outlive this object. The caller checks the user's write access.
    TopicWriter(NodeLog& log, TransactionNames& names);
    TopicWriter(const TopicWriter&) = delete;
    TopicWriter& operator=(const TopicWriter&) = delete;
    ~TopicWriter();

    /// After a commit, readers see all records; after an error, none. Calls must not overlap. Each
    /// record's topic index must be valid in `message`.
    [[nodiscard]] port::Task<contract::Result<void>> write(const ipc::WriteRecords* message);
    /// Where the records were written, if the commit appended them directly, without a Kafka
    /// producer.
    [[nodiscard]] const std::optional<ipc::Appended>& appended() const { return appended_; }
    /// Makes pending operations fail promptly. The outcome of a pending commit is then unknown.
    void end();
    /// Aborts uncommitted writes.
    [[nodiscard]] port::Task<void> close();

  private:
    class Sender;

    /// Tries to append the records directly to a local partition. Returns false if a Kafka producer
    /// must send them instead.
    [[nodiscard]] port::Task<contract::Result<bool>> append(const ipc::WriteRecords* message,
                                                            std::int32_t partition);
    /// Creates the client on first use.
    [[nodiscard]] InternalClient& client();

    NodeLog& log_;
    TransactionNames& names_;
    std::unique_ptr<InternalClient> client_;
    std::unique_ptr<Sender> sender_;
    std::string name_;  ///< the transactional id, if any
    /// The producer of a batch whose direct append had an unknown outcome.
    std::optional<client::ProducerIdentity> undecided_;
    std::optional<ipc::Appended> appended_;
    bool is_ended_ = false;
};

}  // namespace dlog::supervisor
