/// Writes the records of an SQL transaction.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "ipc/messages/log.h"
#include "client/producer/batch_queue.h"
#include "contract/error.h"
#include "port/task.h"
#include "supervisor/internal_client.h"
#include "supervisor/requests/node_log.h"

namespace dlog::supervisor {

/// The transactional ids that a node uses for SQL. Each is one writer's at a time, and used again:
/// coordinators remember every id for a week.
class TransactionNames {
  public:
    /// All names of all nodes begin so.
    static constexpr std::string_view kPrefix = "dlog-sql-";

    /// All names of the node begin so, and a number follows.
    [[nodiscard]] static std::string prefix_of(NodeId node) {
        return std::string(kPrefix) + std::to_string(node.value) + "-";
    }

    explicit TransactionNames(NodeId node) : prefix_(prefix_of(node)) {}
    [[nodiscard]] std::string take();
    void give_back(std::string name);
    /// Takes a name that an earlier process of the node has made. False for all others.
    [[nodiscard]] bool take_left(std::string_view name);

  private:
    const std::string prefix_;
    std::mutex mutex_;
    std::set<std::string> free_;
    std::uint32_t made_ = 0;
};

/// Ends the transactions that an earlier process of the node left open when it died: readers of
/// their topics wait for that.
[[nodiscard]] port::Task<void> end_left_transactions(InnerClient* client, TransactionNames* names);

/// Writes one SQL transaction. Records that come with the commit and go to one partition are one
/// batch, which a call appends if it can, and else a producer sends. Anything else is a Kafka
/// transaction. Belongs to its core. `co_await close()` before it is destroyed.
class TopicWriter {
  public:
    /// Both outlive it. The caller checks that the user may write.
    TopicWriter(NodeLog& log, TransactionNames& names);
    TopicWriter(const TopicWriter&) = delete;
    TopicWriter& operator=(const TopicWriter&) = delete;
    ~TopicWriter();

    /// After a commit every reader sees all records; after an error, none. One call at a time. The
    /// topic of each record is one of the message.
    [[nodiscard]] port::Task<contract::Result<void>> write(const ipc::WriteRecords* message);
    /// Where the records are, after a commit that a call has appended.
    [[nodiscard]] const std::optional<ipc::Appended>& appended() const { return appended_; }
    /// What is under way fails soon; a commit then has an unknown end.
    void end();
    /// Aborts what was not committed.
    [[nodiscard]] port::Task<void> close();

  private:
    class Sender;

    /// Returns false if a producer has to send the records.
    [[nodiscard]] port::Task<contract::Result<bool>> append(const ipc::WriteRecords* message,
                                                          std::int32_t partition);
    /// Made when it is first needed.
    [[nodiscard]] InnerClient& client();

    NodeLog& log_;
    TransactionNames& names_;
    std::unique_ptr<InnerClient> client_;
    std::unique_ptr<Sender> sender_;
    std::string name_;  ///< of the Kafka transaction, if there is one
    /// The producer of a batch that a call may have appended.
    std::optional<client::ProducerIdentity> undecided_;
    std::optional<ipc::Appended> appended_;
    bool is_ended_ = false;
};

}  // namespace dlog::supervisor
