/// The log as one user of SQL sees it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "access/rule.h"
#include "ipc/log_messages.h"
#include "ipc/messages/log.h"
#include "client/admin/admin.h"
#include "contract/error.h"
#include "contract/read_mark.h"
#include "node/metadata_snapshot.h"
#include "port/task.h"
#include "supervisor/internal_client.h"
#include "supervisor/privileges.h"

namespace dlog::supervisor {

/// Asks the node for what it knows of topics, and all else as a Kafka client in the user's name.
/// It allows what the rules allow now, and allowed when the session began: others share the engine
/// by these `rights`. Belongs to its core. It outlives its tasks, and is closed before it is
/// destroyed.
class NodeLog {
  public:
    NodeLog(node::Core& core, const InnerAccess& access, Rights rights)
        : core_(core), access_(access), rights_(std::move(rights)) {}
    NodeLog(const NodeLog&) = delete;
    NodeLog& operator=(const NodeLog&) = delete;

    /// Changes with everything that the node tells of topics, but for `secrecy`; 0 before it knows
    /// any.
    [[nodiscard]] std::int64_t version() const {
        return core_.view == nullptr ? 0 : static_cast<std::int64_t>(core_.view->version());
    }
    /// The topics that the user may know of, in order of name. The message views the core's topics:
    /// it is encoded before anything else runs.
    [[nodiscard]] ipc::TopicList list_topics() const;
    /// As `contract::Log::find`. The message is as that of `list_topics`.
    [[nodiscard]] ipc::TopicList find_topic(std::string_view name) const;
    /// Whether the user may know if there is a topic of this name.
    [[nodiscard]] bool may_know(std::string_view name) const;
    /// As `contract::Log::is_granted`. False for topics that are hidden from the session.
    [[nodiscard]] bool is_granted(std::string_view user, contract::Privilege privilege,
                                  std::string_view topic) const;
    [[nodiscard]] bool may(access::Operation operation, std::string_view topic) const;
    [[nodiscard]] const Rights& rights() const { return rights_; }

    // The error: the user may not do it.

    [[nodiscard]] contract::Result<void> check_read(std::string_view topic) const;
    [[nodiscard]] contract::Result<void> check_write(std::string_view topic) const;
    [[nodiscard]] contract::Result<void> check_drop(std::string_view topic) const;

    [[nodiscard]] port::Task<contract::Result<ipc::TopicRanges>> find_ranges(
        ipc::FindRanges question);
    [[nodiscard]] port::Task<contract::Result<std::vector<std::int64_t>>> find_offsets(
        std::string topic, std::int64_t timestamp_ms);
    [[nodiscard]] port::Task<contract::Result<bool>> still_has(std::string topic,
                                                             std::int32_t partition,
                                                             contract::ReadMark read);
    /// As `contract::Log::charge`. An interrupt ends its wait.
    [[nodiscard]] port::Task<void> charge(std::size_t bytes);
    [[nodiscard]] port::Task<contract::Result<void>> create(ipc::CreateTopic wanted);
    [[nodiscard]] port::Task<contract::Result<void>> drop(std::string topic);
    [[nodiscard]] port::Task<contract::Result<void>> alter(std::string topic,
                                                         std::vector<client::SettingChange> changes,
                                                         bool is_check);
    [[nodiscard]] port::Task<contract::Result<void>> truncate(ipc::TruncateTopic wanted);

    /// The client for the user's questions. Another one replaces it after an interrupt.
    [[nodiscard]] InnerClient& client();
    /// A client that may write to all topics, and use the node's transactional ids.
    [[nodiscard]] std::unique_ptr<InnerClient> make_writing_client();
    /// Appends the records by a call, with the rights of such a client. After `kUndecided`, only
    /// the caller has the producer that is returned with it.
    [[nodiscard]] port::Task<std::pair<node::InnerAppended, node::InnerProducer>> append(
        TopicId topic, std::int32_t partition, record::BatchBuilder records);
    [[nodiscard]] node::Core& core() const { return core_; }

    /// While this is set, a statement that waits for the log fails soon.
    void set_interrupted(bool is_interrupted) { *is_interrupted_ = is_interrupted; }
    [[nodiscard]] std::shared_ptr<const std::atomic<bool>> interruption() const {
        return is_interrupted_;
    }
    /// Every call fails from now on.
    void end();
    /// Returns when nobody uses the clients any more.
    [[nodiscard]] port::Task<void> close();

  private:
    [[nodiscard]] access::Caller writing_caller() const;
    [[nodiscard]] bool has_fetch_quota() const;
    /// Refuses what only a rule allows that is newer than the session. `action` as in "read".
    [[nodiscard]] contract::Result<void> check_not_new(access::Operation operation,
                                                     const std::string& action,
                                                     std::string_view topic) const;
    [[nodiscard]] ipc::TopicList::TopicData describe(const node::TopicView& view) const;

    node::Core& core_;
    const InnerAccess& access_;
    const Rights rights_;
    const std::shared_ptr<std::atomic<bool>> is_interrupted_ =
        std::make_shared<std::atomic<bool>>(false);
    node::InnerProducer producer_;         ///< for the next call of `append`
    std::unique_ptr<InnerClient> client_;  ///< made when first needed
    /// The clients that an interrupt has ended. Cursors may still hold them.
    std::vector<std::unique_ptr<InnerClient>> ended_clients_;
};

}  // namespace dlog::supervisor
