/// One SQL user's access to the log.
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
#include "client/admin/admin.h"
#include "contract/error.h"
#include "contract/read_mark.h"
#include "node/metadata_snapshot.h"
#include "port/task.h"
#include "supervisor/internal_client.h"
#include "supervisor/privileges.h"
#include "supervisor/requests/mirror_cuts.h"
#include "wire/ipc/log_messages.h"
#include "wire/ipc/messages/log.h"

namespace dlog::supervisor {

/// Reads topic metadata from the node, and does everything else as a Kafka client on behalf of the
/// user. An operation must be allowed both by the current ACLs and by those at session start,
/// because the engine is shared by users with those `privileges`. Belongs to its core. It must
/// outlive its tasks, and be closed before it is destroyed.
class NodeLog {
  public:
    NodeLog(node::Core& core, const InternalAccess& access, Privileges privileges)
        : core_(core), access_(access), privileges_(std::move(privileges)) {}
    NodeLog(const NodeLog&) = delete;
    NodeLog& operator=(const NodeLog&) = delete;

    /// The version of the topic metadata. It changes with every topic field except `secrecy`, and
    /// is 0 until the metadata is loaded.
    [[nodiscard]] std::int64_t version() const;
    /// Lists the topics that the user may describe, sorted by name. The message points into the
    /// core's metadata, so it must be encoded before any other task runs.
    [[nodiscard]] ipc::TopicList list_topics() const;
    [[nodiscard]] ipc::TopicList list_dropped() const;
    /// Lists one topic, which may be hidden, without a privilege check.
    [[nodiscard]] ipc::TopicList list_one(TopicId id) const;
    /// See `contract::Log::find_at`. The message also points into `earlier`.
    [[nodiscard]] contract::Result<ipc::TopicList> find_topic_at(std::string_view name,
                                                                 HybridTime time,
                                                                 node::TopicView& earlier) const;
    /// True if a pending change may alter the topic to which the name refers.
    [[nodiscard]] bool is_changing(std::string_view name) const;
    /// See `node::is_current_enough`. If not, the `check` functions fail with 57P03.
    [[nodiscard]] bool is_current_enough(access::Operation operation, std::string_view topic) const;
    [[nodiscard]] contract::Result<void> check_current(access::Operation operation,
                                                       std::string_view action,
                                                       std::string_view topic) const;
    /// Waits while `is_changing`. The change may have committed, and its rows may be visible.
    [[nodiscard]] port::Task<contract::Result<void>> await_settled(std::string name);
    /// Call it before reporting `contract::outdated_definition`, so that the next lookups of these
    /// names are at least as recent as the leader's that has rejected them.
    [[nodiscard]] port::Task<void> await_definitions(std::vector<std::string> names);
    /// See `contract::Log::await_drops`.
    [[nodiscard]] port::Task<contract::Result<void>> await_drops();
    /// See `contract::Log::find`. The message has the same lifetime limit as in `list_topics`.
    [[nodiscard]] ipc::TopicList find_topic(std::string_view name) const;
    /// Returns whether the user may learn whether a topic with this name exists.
    [[nodiscard]] bool may_know(std::string_view name) const;
    /// Whether the topic is a live query that runs as the session's user.
    [[nodiscard]] bool owns_live_query(const node::TopicView& view) const;
    /// See `contract::Log::is_granted`. Returns false for topics hidden from the session.
    [[nodiscard]] bool is_granted(std::string_view user, contract::Privilege privilege,
                                  std::string_view topic) const;
    [[nodiscard]] bool may(access::Operation operation, std::string_view topic) const;
    [[nodiscard]] const Privileges& privileges() const { return privileges_; }

    /// Replaces each reserved name by its topic's last name, if the user may know that.
    [[nodiscard]] contract::Error with_table_names(contract::Error error) const;

    // These fail if the user lacks the privilege.

    [[nodiscard]] contract::Result<void> check_read(std::string_view topic) const;
    [[nodiscard]] contract::Result<void> check_write(std::string_view topic) const;
    /// `action` is a verb for the error, such as "read".
    [[nodiscard]] contract::Result<void> check(access::Operation operation, std::string_view action,
                                               std::string_view topic) const;
    [[nodiscard]] contract::Result<void> check_create(std::string_view topic) const;
    [[nodiscard]] contract::Result<void> check_delete(std::string_view topic) const;
    /// Also fails if the node does not delete topics.
    [[nodiscard]] contract::Result<void> check_drop(std::string_view topic) const;

    [[nodiscard]] port::Task<contract::Result<std::vector<std::int64_t>>> find_offsets(
        std::string topic, std::int64_t timestamp_ms);
    [[nodiscard]] port::Task<contract::Result<bool>> still_has(std::string topic,
                                                               std::int32_t partition,
                                                               contract::ReadMark read);
    /// See `contract::Log::charge`. An interrupt cancels the wait.
    [[nodiscard]] port::Task<void> charge(std::size_t bytes);
    [[nodiscard]] port::Task<contract::Result<void>> create(ipc::CreateTopic wanted);
    [[nodiscard]] port::Task<contract::Result<void>> drop(std::string topic);
    [[nodiscard]] port::Task<contract::Result<void>> alter(
        std::string topic, std::vector<client::SettingChange> changes, bool is_check);
    [[nodiscard]] port::Task<contract::Result<void>> truncate(ipc::TruncateTopic wanted);

    /// Returns the Kafka client for the user's requests. It is replaced after an interrupt.
    [[nodiscard]] InternalClient& client();
    /// The user with the privileges to write to all topics, and to use the node's transactional
    /// ids.
    [[nodiscard]] access::Caller writing_caller() const;
    /// Returns a new client for `writing_caller`.
    [[nodiscard]] std::unique_ptr<InternalClient> make_writing_client();
    [[nodiscard]] node::Core& core() const { return core_; }
    [[nodiscard]] MirrorCuts& mirror_cuts() { return mirror_cuts_; }

    /// While set, a statement that waits for the log fails promptly.
    void set_interrupted(bool is_interrupted) { *is_interrupted_ = is_interrupted; }
    [[nodiscard]] bool is_interrupted() const { return *is_interrupted_; }
    [[nodiscard]] std::shared_ptr<const std::atomic<bool>> interruption() const {
        return is_interrupted_;
    }
    /// Makes all further calls fail.
    void end();
    /// Waits until the clients are no longer in use.
    [[nodiscard]] port::Task<void> close();

  private:
    [[nodiscard]] bool has_fetch_quota() const;
    [[nodiscard]] ipc::TopicList empty_list() const;
    /// Returns the last name of a hidden topic, to which its ACLs refer, and any other name itself.
    [[nodiscard]] std::string_view last_name(std::string_view topic) const;
    /// CreateTopics and DeleteTopics also accept the privilege on the cluster.
    [[nodiscard]] contract::Result<void> check_on_topic_or_cluster(access::Operation operation,
                                                                   std::string_view action,
                                                                   std::string_view topic) const;
    /// Fails if the operation is allowed only by an ACL created after the session started. `action`
    /// is a verb for the error, such as "read".
    [[nodiscard]] contract::Result<void> check_not_new(access::Operation operation,
                                                       const std::string& action,
                                                       std::string_view topic) const;
    [[nodiscard]] ipc::TopicList::TopicData describe(const node::TopicView& view) const;

    node::Core& core_;
    const InternalAccess& access_;
    const Privileges privileges_;
    const std::shared_ptr<std::atomic<bool>> is_interrupted_ =
        std::make_shared<std::atomic<bool>>(false);
    MirrorCuts mirror_cuts_;
    std::unique_ptr<InternalClient> client_;  ///< created lazily
    /// Clients shut down by an interrupt. Cursors may still refer to them.
    std::vector<std::unique_ptr<InternalClient>> ended_clients_;
};

/// Converts the request to a `client::NewTopic` or a `metadata::NewTopic`.
template <class NewTopic>
[[nodiscard]] NewTopic new_topic_in(ipc::CreateTopic request);

}  // namespace dlog::supervisor
