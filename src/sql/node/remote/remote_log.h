/// One engine session's access to the log, from outside the node process.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "contract/commit_lock.h"
#include "contract/cut_pins.h"
#include "contract/log.h"
#include "remote/node_link.h"
#include "remote/node_pages.h"
#include "remote/remote_locks.h"
#include "remote/remote_objects.h"
#include "wire/ipc/messages/log.h"

namespace dlog::remote {

/// Sends requests to the node, which knows the session's user and enforces privileges. Thread-safe;
/// calls block. `link` must outlive this object and everything it returns.
class RemoteLog final : public contract::Log,
                        public contract::CommitLock,
                        public contract::CutPins {
  public:
    /// Without `waits`, the log has no locks.
    RemoteLog(NodeLink& link, std::int64_t session, NodePages pages,
              std::shared_ptr<contract::Node> node = nullptr, WaitHooks waits = {})
        : link_(link),
          session_(session),
          pages_(pages),
          node_(std::move(node)),
          waits_(std::move(waits)) {}

    /// Call it before the first statement.
    void set_database(std::string name) { database_ = std::move(name); }
    /// Treats cached topic metadata of this version as valid until the next call.
    void trust_topics(std::int64_t version) { trusted_version_ = version; }

    contract::Result<std::vector<contract::TopicPtr>> topics() override;
    contract::Result<contract::TopicPtr> find(std::string_view name) override;
    bool was_missing(std::string_view name) override;
    contract::Result<contract::TopicPtr> find_at(std::string_view name,
                                                 std::int64_t time_ns) override;
    contract::Result<std::vector<contract::TopicPtr>> dropped_topics() override;
    std::string_view database() override { return database_; }
    contract::Result<bool> may_know(std::string_view name) override;
    contract::Result<bool> is_granted(std::string_view user, contract::Privilege privilege,
                                      std::string_view topic) override;
    contract::Result<std::vector<std::vector<contract::OffsetRange>>> ranges(
        std::span<const contract::TopicPtr> topics) override;
    contract::Result<contract::SnapshotRanges> ranges_at(
        std::span<const contract::TopicPtr> topics,
        const std::optional<contract::Snapshot>& snapshot) override;
    contract::Result<contract::OffsetRange> range_of(const contract::TopicPtr& topic,
                                                     std::int32_t partition) override;
    contract::Result<std::vector<std::int64_t>> first_at(const contract::TopicPtr& topic,
                                                         std::int64_t timestamp_ms) override;
    std::unique_ptr<contract::Cursor> read(contract::Scan scan) override;
    contract::Result<bool> still_has(const contract::TopicPtr& topic, std::int32_t partition,
                                     const contract::ReadMark& read) override;
    contract::Result<contract::CommitTimes> commit_times(const contract::TopicPtr& topic,
                                                         std::int32_t partition,
                                                         std::int64_t from) override;
    std::unique_ptr<contract::TableCopy> find_copy(const contract::TopicPtr& topic,
                                                   const std::string& version,
                                                   std::int64_t least) override;
    void charge(std::int64_t bytes) override;
    std::unique_ptr<contract::Writer> write() override;
    std::shared_ptr<contract::Locks> begin_locks() override;
    void lock_at_commit(Acquire acquire) override;
    contract::Result<contract::TopicPtr> create_hidden(contract::NewTopic topic) override;
    contract::Result<void> create(contract::NewTopic topic) override;
    contract::Result<void> drop(const contract::TopicPtr& topic) override;
    contract::Result<void> alter(const contract::TopicPtr& topic,
                                 contract::TopicChange change) override;
    contract::Result<void> delete_before(const contract::TopicEnds& ends) override;
    contract::Result<void> check_create(const contract::NewTopic& topic) override;
    contract::Result<void> check_drop(const contract::TopicPtr& topic) override;
    contract::Result<void> check_alter(const contract::TopicPtr& topic,
                                       contract::TopicChange change) override;
    contract::Result<void> check_change(const contract::CatalogChange& change) override;
    contract::Result<void> check_current(const contract::Topic& topic) override;
    contract::Result<void> await_drops() override;
    void forget_topics() override { trust_topics(-1); }
    contract::Node* node() override { return node_.get(); }
    contract::Objects* objects() override { return &objects_; }
    void pin(std::string topic_id, std::vector<contract::OffsetRange> cuts) override;
    void unpin(const std::string& topic_id) override;

  private:
    /// Adds `topics` to the request, and sends it to the node.
    contract::Result<contract::SnapshotRanges> request_ranges(
        std::span<const contract::TopicPtr> topics, ipc::FindRanges request);
    /// Returns the topic's subjects without a message. `known` saves their transfer.
    contract::Result<contract::Subjects> request_subjects(const std::string& topic_id,
                                                          const contract::Subjects& known,
                                                          bool is_current);
    /// Converts a topic of a response, and adds its subjects. Clears `*is_lasting`, if given, if
    /// the result can change without a new metadata version.
    contract::Result<contract::TopicPtr> complete_topic(const ipc::TopicList::TopicData& message,
                                                        bool* is_lasting = nullptr);
    /// Like `complete_topic`, but a topic whose subjects cannot be read is listed as unreadable.
    std::vector<contract::TopicPtr> complete_topics(const ipc::TopicList& list,
                                                    bool* is_lasting = nullptr);
    /// Returns the Protobuf message of one of the topic's records, or an empty string.
    contract::Result<std::string> peek_message(const contract::TopicPtr& topic,
                                               const decoding::TopicSchemas& schemas);

    NodeLink& link_;
    const std::int64_t session_;
    const NodePages pages_;
    const std::shared_ptr<contract::Node> node_;
    const WaitHooks waits_;
    std::string database_;
    RemoteObjects objects_{link_, session_};
    /// The last id assigned to a cursor, writer, lock set or copy.
    std::atomic<std::int64_t> last_number_ = 0;

    struct KnownTopic {
        std::int64_t version = 0;
        contract::TopicPtr topic;
        bool is_writable = false;
    };
    /// Returns the topic's cached metadata, if it is still valid.
    [[nodiscard]] std::optional<KnownTopic> known(std::string_view name);
    /// Returns whether the node has served cuts of these definitions in its present metadata
    /// version, and so would serve the ranges that were just read from the shared page. Every core
    /// publishes a new version before a DDL commit passes its barrier.
    [[nodiscard]] bool has_read(std::span<const contract::TopicPtr> topics);
    void note_read(std::span<const contract::TopicPtr> topics, std::int64_t metadata_version);

    std::atomic<std::int64_t> trusted_version_ = 0;
    std::atomic<Instant> metadata_lease_end_ = Instant{};
    /// Whether the user has a quota. Topic lookups refresh this flag, because a quota change bumps
    /// the metadata version.
    std::atomic<bool> is_metered_ = false;
    std::mutex mutex_;
    Acquire acquire_lock_;                                  ///< for the next writer
    std::map<std::string, KnownTopic, std::less<>> known_;  ///< keyed by the requested name
    std::map<std::string, contract::Subjects> subjects_;    ///< keyed by topic id
    /// The metadata version at which a name was not found.
    std::map<std::string, std::int64_t, std::less<>> missing_;
    /// The last result of `topics`, and its metadata version.
    std::optional<std::pair<std::int64_t, std::vector<contract::TopicPtr>>> listed_;
    /// For each topic id, the versions of the metadata and of the definition at its last cut.
    std::map<std::string, std::pair<std::int64_t, std::int64_t>> read_;
    std::map<std::string, std::vector<contract::OffsetRange>> pinned_;  ///< keyed by topic id
    std::atomic<bool> has_pins_ = false;
};

}  // namespace dlog::remote
